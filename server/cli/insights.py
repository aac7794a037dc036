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
        updatedGroups totalGroups pendingTexts skippedTexts problem
        changes { action category id title text tags memoryCount }
    }
"""
COLUMNS = ("action", "category", "memories", "title", "tags", "text", "id")


def update_insights(
    connection: ConnectionOptions,
    dry_run: Annotated[bool, typer.Option("--dry-run", help="Print what would change, but write nothing.")] = False,
    output_format: FormatOption = "table",
) -> None:
    """Derive the insights now, and print what changed.

    These are themes, patterns, changes, contradictions, open questions, summaries and procedures. The server updates
    them by itself. This command waits for the memories of all events first, and for a language model as long as it
    writes. It says how many texts remain if the model fails.

    [bold]memql insights update --dry-run[/bold]
    """
    from server.cli.data_directory import show_progress

    async def run(client: Client) -> list[dict[str, Any]] | Refusal:
        if not isinstance(response := await client.execute("{ position(waitForMemories: true) }"), dict):
            return response
        client.wait_without_limit()
        payloads: list[dict[str, Any]] = []
        updated, total, pending, change_count = 0, 1, 0, 0
        with show_progress("updating insights") as on_progress:
            while updated < total:
                input_ = {"dryRun": dry_run, "skip": updated, "resume": pending > 0}
                payload = await client.mutate("updateInsights", SELECTION, input_)
                if not isinstance(payload, dict):
                    return payload
                payloads.append(payload)
                updated, total, pending = payload["updatedGroups"], payload["totalGroups"], payload["pendingTexts"]
                change_count += len(payload["changes"])
                on_progress(updated + change_count, total + change_count + pending)
        return payloads

    payloads = connection.run("insights update", run)
    changes = [change for payload in payloads for change in payload["changes"]]
    rows = [
        {
            "action": change["action"].lower(), "category": change["category"], "memories": change["memoryCount"],
            "title": change["title"], "tags": ", ".join(change["tags"]), "text": change["text"], "id": change["id"],
        }
        for change in changes
    ]  # fmt: skip
    if rows:
        print_rows(rows, output_format, COLUMNS)
    if skipped := sum(payload["skippedTexts"] for payload in payloads):
        problem = next((payload["problem"] for payload in payloads if payload["problem"]), "the time ran out")
        print_note(f"titles and summaries that remain to be written: {skipped:,} ({problem})")
        print_note("to continue: memql insights update")
    elif not rows:
        print_note("the insights are up to date")
