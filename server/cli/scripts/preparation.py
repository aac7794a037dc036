"""Check a script and the files that it names before anything is written, and return what to send."""

import re
from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any, NamedTuple

from memql.errors import Refusal, Span
from memql.syntax import ast
from memql.syntax.parser import parse_expression
from server.cli.scripts.constants import evaluate_constant
from server.cli.scripts.csv_files import ImportDirectory
from server.cli.scripts.large_statements import move_data_to_parameters
from server.cli.scripts.load_csv import CsvLoad, prepare_load
from server.cli.scripts.source import Edit, ScriptError, SourceText
from server.cli.scripts.splitting import split_script
from server.cli.statement_results import EXPLAIN_PREFIX

_COMMAND = re.compile(r":\s*(\w*)")
_PARAMETER_NAME = re.compile(r"\s*(\w+|`[^`]+`)\s*(?:=>|:)?")
_COMMAND_HINTS = {
    "rollback": "each statement is committed by itself; `memql undo` takes it back",
    "use": "remove it, and choose the tenant with --tenant",
    "source": "run that file with `memql query`",
}
_TRANSACTION_WARNING = ":begin and :commit have no effect: each statement is committed by itself"


class StartPoint(NamedTuple):
    """The first statement to run, and the first row of its file. Both are counted from 1."""

    statement: int = 1
    row: int = 1


@dataclass(frozen=True, slots=True)
class ScriptStatement:
    """A statement to send. `title` is its beginning as the user wrote it."""

    number: int
    place: str
    title: str
    source: SourceText
    params: Mapping[str, Any]
    load: CsvLoad | None


@dataclass(frozen=True, slots=True)
class Script:
    """The statements from `start` on, and the parameters after the last of them."""

    statements: list[ScriptStatement]
    start: StartPoint
    params: Mapping[str, Any]
    warnings: list[str]


def prepare_script(
    script: SourceText,
    given_params: Mapping[str, Any],
    directory: ImportDirectory,
    start: StartPoint,
    *,
    explain: bool = False,
    keeps_given_params: bool = True,
) -> Script:
    """Parse the statements from `start` on, and read their files. Raise `ScriptError` at the first problem.

    With `keeps_given_params`, `:param` only sets defaults for `given_params`.
    """
    statements: list[ScriptStatement] = []
    params, warnings, number = dict(given_params), list[str](), 0
    for part in split_script(script.text):
        source, load = script.slice(part.start, part.end), None
        if part.is_command:
            params = {
                **params,
                **_read_command(source, params, warnings),
                **(given_params if keeps_given_params else {}),
            }
            continue
        number += 1
        if number < start.statement:
            continue
        title = source.text.partition("\n")[0]
        if explain:
            prefix = EXPLAIN_PREFIX.match(source.text)
            source = source.edit(Edit(0, prefix.end() if prefix else 0, "EXPLAIN "))
        source, own_params = move_data_to_parameters(source, params)
        if part.has_load_csv:
            source, load = prepare_load(source, own_params, directory)
        source.parse()
        if load:
            warnings += [f"{load.file.path}: {warning}" for warning in load.file.warnings]
        place = f"{script.file}:{part.line}" if script.file else f"line {part.line}"
        statements.append(ScriptStatement(number, place, title, source, own_params, load))
    if start != StartPoint():
        _check_start(start, statements)
    return Script(statements, start, params, list(dict.fromkeys(warnings)))


def _check_start(start: StartPoint, statements: list[ScriptStatement]) -> None:
    if not statements:
        raise ScriptError(f"memql: --start-at: the script has no statement {start.statement}")
    load = statements[0].load
    # The row after the last is allowed: the user may have removed the one that failed.
    if start.row > 1 and (not load or load.indivisible_because or start.row > load.file.row_count + 1):
        raise ScriptError(f"memql: --start-at: statement {start.statement} has no batch with row {start.row}")


def _read_command(source: SourceText, params: Mapping[str, Any], warnings: list[str]) -> dict[str, Any]:
    """Return the parameters that a command of cypher-shell sets, and add its warnings."""
    command = _COMMAND.match(source.text)
    assert command
    name = command[1].lower()
    if name in ("param", "params"):
        return _read_parameters(source.slice(command.end(), len(source.text)), params)
    if name not in ("auto", "begin", "commit") or command.end() < len(source.text):
        hint = _COMMAND_HINTS.get(name, "a script can have :param, :auto, :begin and :commit, each in its own line")
        raise source.create_error(
            "SHELL_COMMAND", "this command is not supported", Span(1, 1, len(source.text), 0), hint
        )
    if name != "auto":
        warnings.append(_TRANSACTION_WARNING)
    return {}


def _read_parameters(source: SourceText, params: Mapping[str, Any]) -> dict[str, Any]:
    if name := _PARAMETER_NAME.match(source.text):
        source = source.slice(name.end(), len(source.text))
    expression = parse_expression(source.text, any_length=True)
    if isinstance(expression, Refusal):
        raise ScriptError(source.render(expression.problems[0]))
    if not name and not isinstance(expression, ast.MapLiteral):
        raise source.create_error("SHELL_COMMAND", "this value has no name", expression.span, "write :param name => 1")
    value = evaluate_constant(source, expression, params, {})
    return {name[1].strip("`"): value} if name else dict(value)
