"""The command `memql undo`: give items and relations back what records of the journal changed."""

from typing import TYPE_CHECKING, Annotated, Any

import typer

from server.cli.options import ConnectionOptions
from server.cli.output import FormatOption, print_note, print_rows

if TYPE_CHECKING:
    from memql.errors import Refusal
    from server.cli.connection import Client

PREVIEW_QUERY = """
    query ($position: Position, $through: Position, $run: ID) {
        undoPreview(position: $position, through: $through, run: $run, first: 1000) {
            totalCount
            effects { outcome summary node { __typename id ... on Item { kind } ... on Relation { kind } } }
        }
    }
"""
UNDO_MUTATION = """
    mutation ($input: UndoInput!) {
        answer: undo(input: $input) {
            __typename ... on Error { problems { code message place hint } } ... on UndoPayload { position }
        }
    }
"""
COLUMNS = ("outcome", "kind", "id", "change")


def undo(
    connection: ConnectionOptions,
    position: Annotated[
        int | None, typer.Argument(min=1, help="Position of the record, as every write prints it.")
    ] = None,
    through: Annotated[
        int | None, typer.Option(min=1, help="Also undo what the same principal wrote after it, up to this position.")
    ] = None,
    run: Annotated[
        str | None, typer.Option(metavar="ID", help="Instead, undo all that a run of consolidation made.")
    ] = None,
    reason: Annotated[str | None, typer.Option(metavar="TEXT", help="Reason; recorded with the change.")] = None,
    dry_run: Annotated[bool, typer.Option("--dry-run", help="List what would change, but change nothing.")] = False,
    output_format: FormatOption = "table",
) -> None:
    """Undo records of the journal: what they changed becomes what it was before.

    This works for every write but an erasure: a statement, a correction, a supersession, an accepted proposal, a memory
    made by consolidation. If anything has changed since, it is refused, and says what. An undo can be undone too.

    [bold]memql undo 1042 --dry-run[/bold]

    [bold]memql undo 1042 --through 1100[/bold]
    """
    selection = {"position": position, "through": through, "run": run}

    async def send(client: Client) -> dict[str, Any] | Refusal:
        from memql.errors import Refusal
        from server.graphql_calls import parse_refusal

        response = await client.execute(PREVIEW_QUERY, **selection)
        if isinstance(response, Refusal) or dry_run:
            return response
        result = await client.execute(UNDO_MUTATION, input={**selection, "reason": reason})
        if isinstance(result, Refusal):
            return result
        return parse_refusal(result["answer"]) or {**response, **result}

    response = connection.run("undo", send)
    preview = response["undoPreview"]
    print_rows([_to_row(effect) for effect in preview["effects"]], output_format, COLUMNS)
    if len(preview["effects"]) < preview["totalCount"]:
        print_note(f"these are the first {len(preview['effects']):,} of {preview['totalCount']:,} changes")
    if not preview["totalCount"]:
        print_note("this has been undone before")
    else:
        print_note("nothing was changed" if dry_run else f"undone at position {response['answer']['position']}")


def _to_row(effect: dict[str, Any]) -> dict[str, Any]:
    return {
        "outcome": effect["outcome"].lower(),
        "kind": effect["node"]["kind"],
        "id": effect["node"]["id"],
        "change": effect["summary"],
    }
