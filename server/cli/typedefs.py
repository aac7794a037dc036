"""The commands `memql typedefs`: apply, infer and print the type definitions of a tenant's own graph."""

import sys
from collections.abc import Mapping, Sequence
from dataclasses import replace
from typing import TYPE_CHECKING, Annotated, Any, NoReturn

import typer

from server.cli.options import ConnectionOptions, ExitCode, exit_with_problems
from server.cli.output import print_note, replace_control_characters
from server.cli.query_files import read_text_or_exit

if TYPE_CHECKING:
    from memql.errors import Problem
    from server.cli.connection import Client

APPLY_MUTATION = """
    mutation ($input: ApplyTypedefsInput!) { answer: applyTypedefs(input: $input) {
        ... on ApplyTypedefsPayload {
            position isChanged additions breakingChanges brokenOperations notices
            access {
                name domain readers publicNodeCount promptFields isScreened
                rights { operation fieldName who isDeclared }
            }
        }
        ... on Error { problems { code message hint line column length } }
    } }
"""
Preview = Annotated[bool, typer.Option("--preview", help="Check everything and show what would change, but don't.")]
Force = Annotated[bool, typer.Option("--force", help="Go ahead even if that can break clients.")]
AcceptExposure = Annotated[
    bool,
    typer.Option(
        "--accept-exposure",
        help="Go ahead even if nodes keep more readers than their type says, or show their authors.",
    ),
]


def apply_typedefs(
    connection: ConnectionOptions,
    file: Annotated[str, typer.Argument(metavar="FILE.graphql", help="The type definitions.")],
    preview: Preview = False,
    force: Force = False,
    accept_exposure: AcceptExposure = False,
) -> None:
    """Give your own graph types. They hold for every write, and /graphql/app serves their API.

    The file replaces the present definitions. It is refused if data doesn't fit it, or without --force if it can break
    a client. No data is changed, and [bold]memql undo[/bold] takes it back. The command shows who can read each type,
    and what a prompt can get of it.

    [bold]memql typedefs apply shop.graphql[/bold]
    """
    _apply(connection, file, read_text_or_exit(file), preview=preview, force=force, accept_exposure=accept_exposure)


def remove_typedefs(
    connection: ConnectionOptions,
    preview: Preview = False,
    force: Force = False,
    accept_exposure: AcceptExposure = False,
) -> None:
    """Remove the type definitions, with their constraints and their API. The data stays.

    [bold]memql typedefs remove --force[/bold]
    """
    _apply(connection, "", None, preview=preview, force=force, accept_exposure=accept_exposure)


def infer_typedefs(connection: ConnectionOptions) -> None:
    """Print type definitions for the nodes and relations that the tenant has. Read them before you apply them.

    [bold]memql typedefs infer > shop.graphql[/bold]
    """
    _print_file(_read_field(connection, "infer", "inferred"))


def show_typedefs(connection: ConnectionOptions) -> None:
    """Print the type definitions that were applied.

    [bold]memql typedefs show[/bold]
    """
    _print_file(_read_field(connection, "show", "text"))


def print_app_schema(
    connection: ConnectionOptions,
    file: Annotated[
        str | None, typer.Argument(metavar="[FILE.graphql]", help="Type definitions. Default: those of the tenant.")
    ] = None,
) -> None:
    """Print the GraphQL schema of /graphql/app, for tools such as GraphQL Code Generator. With a file, this needs no
    server.

    [bold]memql typedefs schema shop.graphql > schema.graphql[/bold]
    """
    _print_file(_read_field(connection, "schema", "schema") if file is None else generate_schema(file))


def generate_schema(file: str) -> str:
    """Return the schema of the typed API for a file of type definitions. Exit with its problems if it has any."""
    from memql.errors import Refusal
    from server.graphql.app.schemas import find_types
    from server.graphql.schema_printer import format_schema

    schema = find_types(text := read_text_or_exit(file))
    if isinstance(schema, Refusal):
        exit_with_places(schema.problems, text, file)
    return format_schema(schema)


def _read_field(connection: ConnectionOptions, command: str, field: str) -> str:
    response = connection.run(f"typedefs {command}", lambda client: client.execute(f"{{ typedefs {{ {field} }} }}"))
    text: str | None = response["typedefs"][field]
    if text is None:
        exit_with_problems(["NO_TYPEDEFS: this tenant has no type definitions (`memql typedefs infer` suggests some)"])
    return text


def _print_file(text: str) -> None:
    """Print a text as it is into a file, and without control characters to a terminal."""
    shown = replace_control_characters(text.expandtabs(2)) if sys.stdout.isatty() else text
    typer.echo(shown.removesuffix("\n"))


def _apply(
    connection: ConnectionOptions, file: str, text: str | None, *, preview: bool, force: bool, accept_exposure: bool
) -> None:
    input_ = {"text": text, "dryRun": preview, "force": force, "acceptExposure": accept_exposure}

    async def request(client: Client) -> Any:
        client.wait_without_limit()  # All typed data is checked.
        data = await client.execute(APPLY_MUTATION, input=input_)
        return (data["answer"], client.last_partition) if isinstance(data, dict) else data

    result, partition = connection.run("typedefs apply", request)
    if "problems" in result:
        exit_with_places([_to_problem(each) for each in result["problems"]], text or "", file)
    if not result["isChanged"]:
        typer.echo("The tenant has these definitions already." if text else "The tenant has no definitions.")
        _print_effects(result)
        return
    sections = {"Adds": "additions", "Can break clients": "breakingChanges", "Breaks": "brokenOperations"}
    for title, lines in ((title, result[name]) for title, name in sections.items() if result[name]):
        typer.echo("\n".join([f"{title}:", *(f"  {replace_control_characters(line)}" for line in lines)]))
    _print_effects(result)
    if preview:
        print_note("The data fits. Nothing was changed.")
        if result["breakingChanges"] and not force:
            print_note("Without --force, this change will be refused, since it can break clients.")
    else:
        undo = " ".join(["memql undo", str(result["position"]), *replace(connection, partition=partition).arguments])
        print_note(f"{'Applied: the API is at /graphql/app' if text else 'Removed'}. To take it back: {undo}")


def _print_effects(result: Mapping[str, Any]) -> None:
    _print_access(result["access"])
    if result["notices"]:
        typer.echo("\n".join(["Notices:", *(f"  {replace_control_characters(line)}" for line in result["notices"])]))


def _print_access(types: Sequence[Mapping[str, Any]]) -> None:
    if types:
        typer.echo("Access (readers get all fields by a query, and so does their agent's tool `query`):")
    for access in types:
        readers = access["readers"]
        if access["domain"] != "ORGANIZATION" and (count := access["publicNodeCount"]):
            readers += f", but EVERY USER for {count:,} of the present nodes"
        fields = ", ".join(access["promptFields"]) or "nothing"
        screening = "" if access["isScreened"] else "; withheld labels don't apply"
        typer.echo(f"  {access['name']}\n    read by: {readers}\n    a prompt can get: {fields}{screening}")
        # Beside a rule, the defaults show what it has left open.
        if any(right["isDeclared"] for right in access["rights"]):
            for right in access["rights"]:
                typer.echo(f"    {' '.join(filter(None, (right['operation'], right['fieldName'])))}: {right['who']}")


def _to_problem(details: Mapping[str, Any]) -> Problem:
    from memql.errors import Problem, Span

    span = Span(details["line"], details["column"], details["length"], 0) if details["line"] else None
    hint = (details["hint"] or "").replace("`force`", "--force").replace("`acceptExposure`", "--accept-exposure")
    return Problem(details["code"], details["message"], "", hint, span)


def exit_with_places(problems: Sequence[Problem], text: str, file: str) -> NoReturn:
    from dataclasses import replace

    from memql.errors import render_problem

    for index, problem in enumerate(problems):
        is_repeated = problem.span is None and any(each.hint == problem.hint for each in problems[index + 1 :])
        shown = replace(problem, hint="") if is_repeated else problem
        typer.echo(replace_control_characters(render_problem(shown, text, file if problem.span else "")), err=True)
    raise typer.Exit(ExitCode.FAILED)
