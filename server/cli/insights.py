"""The command `memql insights update`: derive the insights now."""

from typing import TYPE_CHECKING, Annotated, Any

import typer

from server.cli.options import ConnectionOptions
from server.cli.output import FormatOption, print_note, print_rows

if TYPE_CHECKING:
    from memql.errors import Refusal
    from server.cli.connection import Client

SELECTION = """
    ... on UpdateInsightsPayload {
        updatedGroups totalGroups changes { action category id title text tags memoryCount }
    }
"""
COLUMNS = ("action", "category", "memories", "title", "tags", "text", "id")


def update_insights(
    connection: ConnectionOptions,
    dry_run: Annotated[bool, typer.Option("--dry-run", help="Print what would change, but write nothing.")] = False,
    output_format: FormatOption = "table",
) -> None:
    """Derive the insights now, and print what changed.

    These are themes, patterns, changes, contradictions and open questions. The server updates them by itself. This
    command waits for the memories of all events first.

    [bold]memql insights update --dry-run[/bold]
    """
    from server.cli.data_directory import show_progress

    async def run(client: "Client") -> "list[dict[str, Any]] | Refusal":
        if not isinstance(response := await client.execute("{ position(waitForMemories: true) }"), dict):
            return response
        changes: list[dict[str, Any]] = []
        updated, total = 0, 1
        with show_progress("updating insights") as on_progress:
            while updated < total:
                payload = await client.mutate("updateInsights", SELECTION, {"dryRun": dry_run, "skip": updated})
                if not isinstance(payload, dict):
                    return payload
                changes += payload["changes"]
                updated, total = payload["updatedGroups"], payload["totalGroups"]
                on_progress(updated, total)
        return changes

    changes = connection.run("insights update", run)
    rows = [
        {
            "action": change["action"].lower(), "category": change["category"], "memories": change["memoryCount"],
            "title": change["title"], "tags": ", ".join(change["tags"]), "text": change["text"], "id": change["id"],
        }
        for change in changes
    ]  # fmt: skip
    if rows:
        print_rows(rows, output_format, COLUMNS)
    else:
        print_note("the insights are up to date")
