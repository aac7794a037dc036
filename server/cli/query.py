"""The command `memql query`: run a MemQL query or a statement that writes."""

import re
import sys
from collections.abc import Mapping, Sequence
from typing import TYPE_CHECKING, Annotated, Any

import orjson
import typer

from server.cli.options import ConnectionOptions, ExitCode, Wait, exit_with_problems, parse_parameter
from server.cli.output import (
    FormatOption,
    OutputFormat,
    main_text,
    print_json,
    print_note,
    print_rows,
    replace_control_characters,
)
from server.cli.query_files import is_query_file, read_text_or_exit
from server.text_files import decode_text, read_text

if TYPE_CHECKING:
    from memql.errors import Refusal
    from server.cli.connection import Client

_OUTCOME_FIELDS = """
            __typename
            ... on MemqlResult {
                columns { name type } rows position notices plan
                planNodes {
                    parent role operator detail engine filtering searchVariables time visibility estimatedRows reason
                    storeQuery storeCalls { store reason query } rows ms totalMs
                }
                receipt { position recordedAt repeated ids }
                changes { action kind id summary }
            }
            ... on MemqlError { problems { code message line column hint rendered } }
            ... on Error { retryable problems { code message place hint } }
"""
READ_OPERATION = f"""
    query ($query: String!, $params: JSON, $waitForMemories: Boolean!) {{
        answer: memql(query: $query, params: $params, waitForMemories: $waitForMemories) {{ {_OUTCOME_FIELDS} }}
    }}
"""
WRITE_OPERATION = f"""
    mutation ($query: String!, $params: JSON, $waitForMemories: Boolean!) {{
        answer: memqlWrite(input: {{statement: $query, params: $params, waitForMemories: $waitForMemories}}) {{
            {_OUTCOME_FIELDS}
        }}
    }}
"""
WRITES_CODE = "Q503"
"""The error code of the field `memql` for a statement that writes."""

EXPLAIN_PREFIX = re.compile(r"\s*(EXPLAIN|PROFILE)\b", re.IGNORECASE)


def query(
    connection: ConnectionOptions,
    text: Annotated[
        str, typer.Argument(metavar="TEXT|FILE.memql|-", help="The query, a file that contains it, or - for stdin.")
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
    wait: Wait = True,
    output_format: FormatOption = "table",
) -> None:
    """Run a MemQL query, or a statement that writes.

    Statements that write are REMEMBER, CORRECT, SUPERSEDE, LINK and FORGET: with --explain, first see what one would
    change. An error in a query is shown below its place.

    Exit codes: 0 done · 1 the query has an error or was refused · 2 a file or parameter can't be read.

    [bold]memql query "MATCH (m:Memory) RETURN m.text ORDER BY m.valid_from DESC LIMIT 5"[/bold]

    [bold]memql query report.memql --param who=Ada --param since='"2026-09-01"' --format json[/bold]
    """
    statement = _read_query(text)
    if explain and not EXPLAIN_PREFIX.match(statement):
        statement = f"EXPLAIN {statement}"
    parameters = _read_parameters(param or [], params)
    result = connection.run(
        "query", lambda client: run_statement(client, statement, parameters, wait_for_memories=wait and not explain)
    )
    if result["__typename"] == "MemqlError":
        for problem in result["problems"]:
            typer.echo(replace_control_characters(problem["rendered"]), err=True)
        raise typer.Exit(ExitCode.FAILED)
    print_result(result, output_format)


def _read_query(source: str) -> str:
    if source == "-" or is_query_file(source):
        return read_text_or_exit(source, is_stdin=source == "-")
    return source


def _read_parameters(assignments: list[str], file: str | None) -> dict[str, Any]:
    params: dict[str, Any] = {}
    if file is not None:
        try:
            data = orjson.loads(decode_text(sys.stdin.buffer.read()) if file == "-" else read_text(file))
        except (OSError, ValueError):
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


async def run_statement(
    client: "Client", statement: str, params: Mapping[str, Any], *, wait_for_memories: bool = True
) -> "dict[str, Any] | Refusal":
    """Run a MemQL statement and return a `MemqlResult`, or a `MemqlError` if the statement has errors.

    With `wait_for_memories`, it covers the memories of all events recorded so far; if they are not ready, the result
    covers those that are and has a notice.
    """
    from memql.errors import Refusal
    from server.graphql_calls import parse_refusal

    variables = {"query": statement, "params": params, "waitForMemories": False}
    complete_variables = variables | {"waitForMemories": wait_for_memories}
    response, notices = await client.execute_with_fallback(READ_OPERATION, complete_variables, variables)
    if isinstance(response, dict) and any(
        problem["code"] == WRITES_CODE for problem in response["answer"].get("problems", ())
    ):
        response, notices = await client.execute_with_fallback(WRITE_OPERATION, complete_variables, variables)
    if isinstance(response, Refusal):
        return response
    result: dict[str, Any] = response["answer"]
    if "notices" in result:
        result["notices"] += notices
    return parse_refusal(result) or result


def print_result(result: Mapping[str, Any], output_format: OutputFormat) -> None:
    """Print the rows of a MemQL result, or its plan if it has one."""
    columns = [column["name"] for column in result["columns"]]
    if output_format == "json":
        rows = [dict(zip(columns, row, strict=True)) for row in result["rows"]]
        metadata = {
            name: result[name] for name in ("position", "notices", "plan", "receipt") if result[name] is not None
        }
        if result["changes"]:
            metadata["changes"] = result["changes"]
        if result["planNodes"]:
            metadata["plan_tree"] = _build_plan_tree(result["planNodes"])
        print_json({"columns": result["columns"], "rows": rows, **metadata})
        return
    if result["plan"] and output_format == "table":
        typer.echo(replace_control_characters(result["plan"].rstrip()))
    elif result["plan"] and not result["rows"]:
        columns, result = ["plan"], {**result, "rows": [[line] for line in result["plan"].splitlines()]}
    elif not result["rows"]:
        typer.echo("no rows", err=True)
    rows_as_shown = [[_to_cell(value) for value in row] if output_format == "table" else row for row in result["rows"]]
    print_rows([dict(zip(columns, row, strict=True)) for row in rows_as_shown], output_format, columns)
    if receipt := result["receipt"]:
        repetition = " by an earlier request with the same key" if receipt["repeated"] else ""
        print_note(f"written at position {receipt['position']}{repetition}")
    for notice in result["notices"]:
        print_note(f"note: {notice}")


def _build_plan_tree(nodes: Sequence[Mapping[str, Any]]) -> dict[str, Any]:
    """Nest the steps of a plan below the first one, without the fields that are empty."""
    steps: list[dict[str, Any]] = []
    for node in nodes:
        steps.append({name: value for name, value in node.items() if name != "parent" and value not in (None, "", [])})
        if node["parent"] is not None:
            steps[node["parent"]].setdefault("children", []).append(steps[-1])
    return steps[0]


def _to_cell(value: Any) -> Any:
    """Return the value of a table cell. An item is shown by its kind, ID and text."""
    if isinstance(value, dict) and "id" in value and "kind" in value:
        return f"{value['kind']} {value['id']} {main_text(value) or ''}".rstrip()
    return value
