"""The command `memql query`: run a MemQL query, a statement that writes, or a script."""

import re
import sys
from pathlib import Path
from typing import TYPE_CHECKING, Annotated, Any

import orjson
import typer

from server.cli.options import ConnectionOptions, ExitCode, Wait, exit_with_problems, parse_parameter
from server.cli.output import FormatOption, OutputFormat, replace_control_characters
from server.cli.query_files import SCRIPT_SUFFIXES, is_query_file, read_text_or_exit
from server.cli.statement_results import EXPLAIN_PREFIX, find_transactions, print_result, run_statement
from server.text_files import decode_text, read_text

if TYPE_CHECKING:
    from memql.errors import Refusal
    from server.cli.connection import Client
    from server.cli.scripts.preparation import Script


def query(
    connection: ConnectionOptions,
    text: Annotated[
        str, typer.Argument(metavar="TEXT|FILE|-", help="The statements, a .memql or .cypher file, or - for stdin.")
    ],
    param: Annotated[
        list[str] | None,
        typer.Option(metavar="NAME=VALUE", help="A parameter; the value is JSON or else text. May be repeated."),
    ] = None,
    params: Annotated[
        str | None, typer.Option(metavar="FILE", help="JSON object with parameters; --param takes precedence.")
    ] = None,
    explain: Annotated[
        bool, typer.Option("--explain", help="Show the plan, or what a statement would change, without running it.")
    ] = False,
    import_dir: Annotated[
        str | None,
        typer.Option(
            metavar="DIR", help="Folder with the files of LOAD CSV. Default: the script's, or the current one."
        ),
    ] = None,
    encoding: Annotated[
        str | None, typer.Option(metavar="NAME", help="Encoding of CSV files that are not Unicode, such as cp1251.")
    ] = None,
    start_at: Annotated[
        str | None,
        typer.Option(metavar="STATEMENT[:ROW]", help="Continue a script at this statement, and this row of its file."),
    ] = None,
    wait: Wait = True,
    output_format: FormatOption = "table",
) -> None:
    """Run a MemQL query, a statement that writes, or a script.

    With --explain, first see what a statement would change. An error in a query is shown below its place.

    The statements of a script end with ; and are committed one by one. For LOAD CSV, this command reads the file and
    sends its rows in batches. A script stops at its first error, and prints how to continue and how to undo it.

    Exit codes: 0 done · 1 the query has an error or was refused · 2 a file or parameter can't be read · 4 a script,
    or a statement IN TRANSACTIONS, stopped after it had written.

    [bold]memql query "MATCH (m:Memory) RETURN m.text ORDER BY m.valid_from DESC LIMIT 5"[/bold]

    [bold]memql query report.memql --param who=Ada --param since='"2026-09-01"' --format json[/bold]

    [bold]memql query shop.cypher --import-dir exports[/bold]
    """
    from server.cli.scripts.splitting import is_script

    file = text if is_query_file(text) else ""
    statement = read_text_or_exit(text, is_stdin=not file) if file or text == "-" else text
    parameters = _read_parameters(param or [], params)
    if file.lower().endswith(SCRIPT_SUFFIXES) or start_at or is_script(statement):
        script = _prepare_script(statement, file, parameters, import_dir, encoding, start_at, explain=explain)
        raise typer.Exit(_run_script(connection, script, output_format, wait=wait and not explain))
    if explain and not EXPLAIN_PREFIX.match(statement):
        statement = f"EXPLAIN {statement}"

    async def send(client: Client) -> dict[str, Any] | Refusal:
        outcome = await run_statement(client, statement, parameters, wait_for_memories=wait and not explain)
        if not isinstance(outcome, dict) and find_transactions(problem.hint for problem in outcome.problems):
            exit_with_problems(outcome.problems, ExitCode.PARTLY)
        return outcome

    result = connection.run("query", send)
    if result["__typename"] == "MemqlError":
        for problem in result["problems"]:
            typer.echo(replace_control_characters(problem["rendered"]), err=True)
        has_written = find_transactions(problem["hint"] for problem in result["problems"])
        raise typer.Exit(ExitCode.PARTLY if has_written else ExitCode.FAILED)
    print_result(result, output_format)


def _prepare_script(
    text: str,
    file: str,
    params: dict[str, Any],
    import_dir: str | None,
    encoding: str | None,
    start_at: str | None,
    *,
    explain: bool,
) -> Script:
    """Check a script, its files and its options. Exit if it can't be run."""
    from server.cli.scripts.csv_files import ImportDirectory
    from server.cli.scripts.preparation import StartPoint, prepare_script
    from server.cli.scripts.source import ScriptError, SourceText, UnreadableFileError
    from server.importers.sources import is_encoding

    if not (numbers := re.fullmatch(r"([1-9]\d{0,11})(?::([1-9]\d{0,11}))?", start_at or "1")):
        raise typer.BadParameter("write a statement such as 3, or with a row, such as 3:1200", param_hint="--start-at")
    if encoding and not is_encoding(encoding):
        raise typer.BadParameter(f"there is no encoding {encoding!r}: use one such as cp1251", param_hint="--encoding")
    directory = ImportDirectory(Path(import_dir or Path(file).parent), encoding)
    start = StartPoint(*map(int, numbers.groups("1")))
    try:
        script = prepare_script(SourceText(text, file), params, directory, start, explain=explain)
    except ScriptError as error:
        typer.echo(replace_control_characters(f"{error}\nno statement was run"), err=True)
        raise typer.Exit(ExitCode.USAGE if isinstance(error, UnreadableFileError) else ExitCode.FAILED) from None
    if not script.statements:
        exit_with_problems([f"{file or 'the script'} has no statement"])
    return script


def _run_script(connection: ConnectionOptions, script: Script, output_format: OutputFormat, *, wait: bool) -> ExitCode:
    from engine.runtime.clock import SystemClock
    from server.cli.scripts.requests import RequestSender
    from server.cli.scripts.runner import ScriptRun

    async def run(client: Client) -> ExitCode:
        sender = RequestSender(client, SystemClock())
        if await ScriptRun(script, sender, output_format, connection.arguments, wait).execute():
            return ExitCode.OK
        return ExitCode.PARTLY if sender.positions else ExitCode.FAILED

    return connection.run("query", run)


def _read_parameters(assignments: list[str], file: str | None) -> dict[str, Any]:
    params: dict[str, Any] = {}
    if file is not None:
        try:
            data = orjson.loads(decode_text(sys.stdin.buffer.read()) if file == "-" else read_text(file))
        except OSError, ValueError:
            data = None
        if not isinstance(data, dict):
            exit_with_problems([f"NO_PARAMETERS: {file} is not a JSON object"], ExitCode.USAGE)
        params |= data
    for assignment in assignments:
        name, equals, value = assignment.partition("=")
        if not equals or not name:
            raise typer.BadParameter(f"{assignment!r} has no value: write NAME=VALUE", param_hint="--param")
        params[name.strip().removeprefix("$")] = parse_parameter(value)
    return params
