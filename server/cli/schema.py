"""The command `memql schema`: print the GraphQL schema, or what would break its clients."""

from pathlib import Path
from typing import Annotated

import typer

from server.cli.options import ExitCode, exit_with_problems
from server.cli.query_files import read_text_or_exit


def print_schema(
    against: Annotated[
        Path | None,
        typer.Option(metavar="FILE", help="Print instead what would break clients of the schema in this file."),
    ] = None,
) -> None:
    """Print the GraphQL schema.

    With --against, print the changes that would break clients of the schema in FILE, with exit code 4, or nothing
    if there are none. Save the schema that your program was written against, and compare it before you upgrade.

    [bold]memql schema > schema.graphql[/bold]

    [bold]memql schema --against schema.graphql[/bold]
    """
    from server.graphql.schema import schema_text

    if against is None:
        typer.echo(schema_text(), nl=False)
        return
    from graphql import GraphQLError, build_schema, find_breaking_changes

    if not against.is_file():
        exit_with_problems([f"NOT_FOUND: there is no file {against}"])
    try:
        saved_schema = build_schema(read_text_or_exit(str(against)), assume_valid=True)
    except GraphQLError, TypeError:  # The library raises `TypeError` for a schema whose types don't fit together.
        exit_with_problems([f"NO_SCHEMA: {against} is not a GraphQL schema (save one with `memql schema > FILE`)"])

    breaking_changes = find_breaking_changes(saved_schema, build_schema(schema_text()))
    for description in sorted(change.description for change in breaking_changes):
        typer.echo(description)
    raise typer.Exit(ExitCode.PARTLY if breaking_changes else ExitCode.OK)
