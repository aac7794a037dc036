"""The command `memql query`: run a MemQL query or a statement that writes."""

import sys
from typing import Annotated, Any

import orjson
import typer

from server.cli.options import ConnectionOptions, ExitCode, Wait, exit_with_problems, parse_parameter
from server.cli.output import FormatOption, replace_control_characters
from server.cli.query_files import is_query_file, read_text_or_exit
from server.cli.statement_results import EXPLAIN_PREFIX, print_result, run_statement
from server.text_files import decode_text, read_text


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
