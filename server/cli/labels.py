"""The commands `memql labels`: which labels of sentences a tenant ignores, pins and withholds."""

from typing import Annotated

import typer

from server.cli.options import ConnectionOptions
from server.cli.output import FormatOption, print_json, print_note, print_rows

_EFFECTS = {
    "withdrawn": "withdrawn", "readAgain": "read again", "pinned": "pinned", "unpinned": "unpinned",
    "withheld": "withheld",
}  # fmt: skip
SETTINGS_QUERY = "{ catalog { settings { ignoredLabels pinnedLabels withheldLabels } } }"
PREVIEW_QUERY = f"""
    query ($ignoredLabels: [String!], $pinnedLabels: [String!], $withheldLabels: [String!], $first: Int!) {{
        labelPreview(
            ignoredLabels: $ignoredLabels, pinnedLabels: $pinnedLabels, withheldLabels: $withheldLabels, first: $first
        ) {{
            isCountExact
            {" ".join(f"{name} {{ itemCount items {{ id kind owner properties caption }} }}" for name in _EFFECTS)}
        }}
    }}
"""

Ignored = Annotated[str | None, typer.Option(metavar="LABELS", help="Labels from which nothing is derived.")]
Pinned = Annotated[str | None, typer.Option(metavar="LABELS", help="Labels of what is in every prompt.")]
Withheld = Annotated[str | None, typer.Option(metavar="LABELS", help="Labels of what never reaches a prompt.")]


def show_labels(connection: ConnectionOptions, output_format: FormatOption = "table") -> None:
    """Show which labels of sentences the tenant ignores, pins and withholds.

    [bold]memql labels show[/bold]
    """
    settings = connection.run("labels show", lambda client: client.execute(SETTINGS_QUERY))["catalog"]["settings"]
    if output_format == "json":
        print_json(settings)
        return
    rows = [{"setting": name.removesuffix("Labels"), "labels": ",".join(it) or "none"} for name, it in settings.items()]
    print_rows(rows, output_format, ("setting", "labels"))


def preview_labels(
    connection: ConnectionOptions, ignored: Ignored = None, pinned: Pinned = None, withheld: Withheld = None,
    first: Annotated[int, typer.Option("--first", min=0, help="Maximum number of examples of each effect.")] = 5,
    output_format: FormatOption = "table",
) -> None:  # fmt: skip
    """Show what other labels would withdraw, pin, unpin and withhold. Nothing is changed.

    [bold]memql labels preview --withheld health,@money[/bold]
    """
    labels = _read_labels(ignored, pinned, withheld)
    response = connection.run("labels preview", lambda client: client.execute(PREVIEW_QUERY, first=first, **labels))
    preview = response["labelPreview"]
    if output_format == "json":
        print_json(preview)
        return
    rows = [
        {
            "effect": effect, "kind": item["kind"], "owner": item["owner"],
            "text": item["caption"],
        }
        for name, effect in _EFFECTS.items()
        for item in preview[name]["items"]
    ]  # fmt: skip
    print_rows(rows, output_format, ("effect", "kind", "owner", "text"))
    counts = ", ".join(f"{preview[name]['itemCount']:,} {effect}" for name, effect in _EFFECTS.items())
    print_note(counts if preview["isCountExact"] else f"{counts}; there may be more, since a limit was reached")


def set_labels(
    connection: ConnectionOptions, ignored: Ignored = None, pinned: Pinned = None, withheld: Withheld = None
) -> None:
    """Set which labels of sentences the tenant ignores, pins and withholds, also in existing data.

    Each option replaces its list. Separate labels with commas, and write [bold]none[/bold] for an empty list.

    [bold]memql labels set --withheld health --pinned instruction[/bold]
    """
    if not (labels := _read_labels(ignored, pinned, withheld)):
        raise typer.BadParameter("give at least one of --ignored, --pinned and --withheld")
    selection = "... on ConfigureTenantPayload { position }"
    connection.run("labels set", lambda client: client.mutate("configureTenant", selection, labels))
    show_labels(connection)


def _read_labels(ignored: str | None, pinned: str | None, withheld: str | None) -> dict[str, list[str]]:
    """An empty option is an unknown label: a shell variable that isn't set must not end the withholding."""
    options = {"ignoredLabels": ignored, "pinnedLabels": pinned, "withheldLabels": withheld}
    return {
        name: [] if value == "none" else [label.strip() for label in value.split(",")]
        for name, value in options.items()
        if value is not None
    }
