"""Turn a statement with LOAD CSV into one that takes the rows as a parameter, so that the server opens no file.

Before: LOAD CSV WITH HEADERS FROM 'file:///a.csv' AS row MERGE (:A {id: row.id})
After:  UNWIND $csv_rows AS row MERGE (:A {id: row.id})
"""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace
from typing import Any

from memql.binder.row_dependence import (
    find_label_read_and_written,
    find_operation_over_rows,
    returns_only_counts,
    walk_syntax,
)
from memql.errors import suggest_name
from memql.syntax import ast
from memql.syntax.quoting import quote_name
from server.cli.scripts.constants import evaluate_constant
from server.cli.scripts.csv_files import CsvFile, ImportDirectory
from server.cli.scripts.source import Edit, SourceText, UnreadableFileError
from server.cli.scripts.transactions import BATCH_ROWS, unwrap_transactions
from server.importers.lines import RefusedInputError


@dataclass(frozen=True, slots=True)
class CsvLoad:
    """How to send the rows of a file.

    - `row_indexes`: the rows to send, counted from 0.
    - `may_grow`: the statement names no size of batches, so that they can be larger than `batch_rows`.
    - `indivisible_because`: why they must be sent in one request; empty if they can be sent in batches.
    - `returns_counts`: the results of the batches must be added up.
    """

    file: CsvFile
    parameter: str
    row_indexes: range
    batch_rows: int
    may_grow: bool
    indivisible_because: str
    returns_counts: bool


def prepare_load(
    source: SourceText, params: Mapping[str, Any], directory: ImportDirectory
) -> tuple[SourceText, CsvLoad | None]:
    """Return the statement to send, and how to send its rows if it has LOAD CSV. Raise `ScriptError`."""
    source, batch_rows = unwrap_transactions(source, params)
    statement = source.parse()
    loads = [node for node in walk_syntax(statement) if isinstance(node, ast.LoadCsv)]
    if not loads:
        return source, None
    load, clauses = loads[-1], statement.query.parts[0].clauses
    if len(loads) > 1 or len(statement.query.parts) > 1 or load not in clauses:
        message = "a statement can have one LOAD CSV, outside of subqueries and UNION"
        raise source.create_error("LOAD_CSV", message, load.span, "end each statement with ;")
    before, after = clauses[: clauses.index(load)], clauses[clauses.index(load) + 1 :]
    if not after:
        hint = f"go on with CREATE, MERGE or RETURN {quote_name(load.variable.name)}"
        raise source.create_error("LOAD_CSV", "nothing uses the rows of this file", load.span, hint)
    file = _open_file(source, load, before, params, directory)
    _check_columns(source, load, after, file)
    parameter = "csv_rows"
    while parameter in source.text:
        parameter += "_"
    unwind = Edit(load.span.start, load.span.end, f"UNWIND ${parameter} AS {quote_name(load.variable.name)} ")
    row_indexes, edits = range(file.row_count), list[Edit]()
    returns_counts = returns_only_counts(after[-1])
    if statement.prefix == "profile":
        reason = "it has PROFILE"
    elif not all(isinstance(clause, ast.With) for clause in before):
        reason = "the clauses before LOAD CSV would run for each batch; move them after it"
    else:
        first_clause, row_indexes, edits = _apply_skip_and_limit(after[0], row_indexes)
        after = (first_clause, *after[1:])
        reason = _explain_indivisible(after[:-1] if returns_counts else after, asks_for_batches=bool(batch_rows))
    plan = CsvLoad(file, parameter, row_indexes, batch_rows or BATCH_ROWS, not batch_rows, reason, returns_counts)
    return source.edit(unwind, *edits), plan


def _open_file(
    source: SourceText,
    load: ast.LoadCsv,
    earlier_clauses: Sequence[ast.Clause],
    params: Mapping[str, Any],
    directory: ImportDirectory,
) -> CsvFile:
    items = [
        item for clause in earlier_clauses[-1:] if isinstance(clause, ast.With) for item in clause.projection.items
    ]
    variables = {item.alias.name: item.expression for item in items if item.alias}
    address = evaluate_constant(source, load.source, params, variables)
    if not isinstance(address, str):
        raise source.create_error("LOAD_CSV", "this is not a string", load.source.span, "write 'file:///name.csv'")
    delimiter = evaluate_constant(source, load.separator, params, variables) if load.separator else ","
    if not isinstance(delimiter, str) or len(delimiter) != 1 or delimiter in '"\r\n\0':
        message = "FIELDTERMINATOR is one character, and no quote or line break"
        raise source.create_error("LOAD_CSV", message, (load.separator or load).span, r"such as ';' or '\t'")
    try:
        return directory.open(address, delimiter, has_header=load.headers)
    except RefusedInputError as error:
        problem = error.problems[0]
        message = f"line {error.line} of {address}: {problem.message}" if error.line else problem.message
        raise UnreadableFileError(source.render(replace(problem, message=message, span=load.source.span))) from None


def _check_columns(source: SourceText, load: ast.LoadCsv, clauses: Sequence[ast.Clause], file: CsvFile) -> None:
    """Warn of columns that the statement reads and the file lacks. Raise `ScriptError` if the header was misread, or if
    the statement writes: it would succeed with nulls, and so remove stored values."""
    if not file.columns:
        return
    names: set[str] = set()
    for node in walk_syntax(clauses):
        match node:
            case ast.ProjectionItem(alias=variable) | ast.Unwind(variable=variable) if variable == load.variable:
                break  # From here on, the name means something else.
            case ast.Property(operand, name) | ast.Index(operand, ast.Literal(str(name))) if operand == load.variable:
                names.add(name)
    missing_names = sorted(names - {*file.columns})
    delimiters = [each for each in ";\t|," if len(file.columns) == 1 and each in file.columns[0]]
    if len(missing_names) == len(names) and (names or (delimiters and not load.separator)):
        header = ", ".join(map(repr, file.columns))[:200]
        message = (
            f"{file.path} has {f'no column `{missing_names[0]}`' if names else 'one column'}; its header is {header}"
        )
        hint = f"write FIELDTERMINATOR {delimiters[0]!r}" if delimiters else suggest_name(min(names), file.columns)
        raise source.create_error("NO_COLUMN", message, load.span, hint or "its first line must name the columns")
    if missing_names and any(isinstance(node, ast.WritingClause) for node in walk_syntax(clauses)):
        message = f"{file.path} has no column `{missing_names[0]}`"
        hint = suggest_name(missing_names[0], file.columns) or "add the column, or remove it from the statement"
        raise source.create_error("NO_COLUMN", message, load.span, hint)
    for name in missing_names:
        file.warnings.append(
            f"it has no column `{name}`, so that is null; {suggest_name(name, file.columns)}".strip("; ")
        )


def _apply_skip_and_limit(clause: ast.Clause, rows: range) -> tuple[ast.Clause, range, list[Edit]]:
    """Apply SKIP and LIMIT directly after LOAD CSV to the file, which may be too large for one request. Return the
    clause without them, the remaining rows, and the edits that keep the server from skipping again."""
    if isinstance(clause, ast.With | ast.Return):
        projection = clause.projection
        plain_clause = replace(clause, projection=replace(projection, skip=None, limit=None))
        match projection.skip or ast.Literal(0), projection.limit or ast.Literal(len(rows)):
            case ast.Literal(int(skip)) as literal, ast.Literal(int(limit)) if min(skip, limit) >= 0:
                if not find_operation_over_rows([plain_clause]):
                    edits = [Edit(literal.span.start, literal.span.end, "0")] if skip else []
                    return plain_clause, rows[skip : skip + limit], edits
    return clause, rows, []


def _explain_indivisible(clauses: Sequence[ast.Clause], *, asks_for_batches: bool) -> str:
    if operation := find_operation_over_rows(clauses):
        return f"{operation} needs all of them; load the rows first, and use it in a second statement"
    if not asks_for_batches and (label := find_label_read_and_written(clauses)):
        return (
            f"the statement both matches and creates `{label}`; make it two statements, or allow batches with "
            "CALL (row) { … } IN TRANSACTIONS"
        )
    return ""
