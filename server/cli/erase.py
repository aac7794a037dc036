"""The command `memql erase`: permanently remove items, and what was derived from them alone."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import TYPE_CHECKING, Annotated, Any

import typer

from server.cli.import_ import DateOrderOption, EncodingOption, SourceFormatOption, create_read_options
from server.cli.options import ConnectionOptions, ExitCode, exit_with_problems
from server.cli.output import FormatOption, print_note, print_rows, summarize_item

if TYPE_CHECKING:
    from memql.errors import Refusal
    from server.cli.connection import Client
    from server.importers.sources import ReadOptions

MAX_EFFECTS = 1_000
"""Effects that a dry run lists: as many rows as a tenant returns by default."""

PREVIEW_FIELDS = """
    position isEmpty counts { outcome kind count }
    effects {
        outcome reason origin lostValues
        node {
            __typename id ... on Item { kind validFrom properties ... on Event { stream { name } } }
            ... on CustomItem { captionProperty }
            ... on Relation { kind }
        }
    }
"""
PREVIEW_QUERY = f"""
    query ($selection: ErasureSelection!, $keepMentionedEntities: Boolean!, $first: Int!) {{
        erasurePreview(selection: $selection, keepMentionedEntities: $keepMentionedEntities, first: $first) {{
            {PREVIEW_FIELDS}
        }}
    }}
"""
ERASE_MUTATION = f"""
    mutation ($input: EraseInput!) {{
        answer: erase(input: $input) {{
            __typename ... on Error {{ problems {{ code message place hint }} }}
            ... on ErasePayload {{ position ids unpurgedPlaces mayLeaveFragments remaining {{ {PREVIEW_FIELDS} }} }}
        }}
    }}
"""
SIGNED_ERASE_MUTATION = ERASE_MUTATION.replace("unpurgedPlaces", "unpurgedPlaces signedReceipt")
"""The server signs a receipt only if it is selected."""

EFFECT_COLUMNS = ("outcome", "reason", "kind", "id", "who", "text", "origin", "loses")
COUNT_COLUMNS = ("outcome", "kind", "items")


def erase(
    connection: ConnectionOptions,
    ids: Annotated[
        list[str] | None, typer.Argument(metavar="ID...", help="Items to erase. A stream includes its events.")
    ] = None,
    author: Annotated[str | None, typer.Option(metavar="NAME", help="Erase what this author said or wrote.")] = None,
    owner: Annotated[
        str | None, typer.Option(metavar="PRINCIPAL", help="Erase what belongs to this principal.")
    ] = None,
    imported: Annotated[
        list[str] | None,
        typer.Option("--import", metavar="FILE", help="Erase what was imported from this file. May be repeated."),
    ] = None,
    stream: Annotated[
        str | None, typer.Option(metavar="NAME", help="With --import: the --stream with which the file was imported.")
    ] = None,
    time_zone: Annotated[
        str | None, typer.Option(metavar="ZONE", help="With --import: the --time-zone with which it was imported.")
    ] = None,
    date_order: DateOrderOption = None,
    encoding: EncodingOption = None,
    source_format: SourceFormatOption = None,
    derived: Annotated[
        bool, typer.Option("--derived-from-erased", help="Erase what earlier erasures left because they could not.")
    ] = False,
    reason: Annotated[str | None, typer.Option(metavar="TEXT", help="Reason; recorded with the erasure.")] = None,
    receipt: Annotated[
        Path | None, typer.Option(metavar="FILE", help="Add a signed receipt of the erasure to this file.")
    ] = None,
    dry_run: Annotated[
        bool, typer.Option("--dry-run", help="List what would be erased, and why, but erase nothing.")
    ] = False,
    yes: Annotated[bool, typer.Option("--yes", help="Confirm that the content will be removed permanently.")] = False,
    output_format: FormatOption = "table",
) -> None:
    """Permanently remove items, and what was derived from them alone.

    This includes memories, insights, entities that no remaining text names, relations, vectors and old versions. What
    has other sources stays. Afterwards no file of the tenant holds the content, apart from backups. It can't be undone.

    With [bold]--import[/bold], give the file that was imported, with the same options for reading it and the same
    --owner.

    Exit codes: 0 done · 1 refused, or nothing matches · 2 wrong usage · 4 something stays that you may not erase,
    or a file still holds it.

    [bold]memql erase evt_01J9ZQ4T6N --dry-run[/bold]

    [bold]memql erase --author "Ada Lovelace" --reason "she asked for it" --yes[/bold]

    [bold]memql erase --import talk.jsonl --yes[/bold]
    """
    selectors = {"ids": ids, "author": author, "owner": None if imported else owner, "derivedFromErased": derived}
    selection = {name: value for name, value in selectors.items() if value}
    if len(selection) + bool(imported) != 1:
        raise typer.BadParameter("give IDs, or one of --author, --owner, --import and --derived-from-erased")
    if not dry_run and not yes:
        exit_with_problems(
            ["this permanently removes content; see the effects with --dry-run, then confirm with --yes"],
            ExitCode.USAGE,
        )
    if receipt and not dry_run:
        _append_text(receipt, "")  # Find out before anything is erased whether the file can be written.

    async def run(client: Client) -> _Erasure | Refusal:
        from memql.errors import Refusal, invalid

        arguments: dict[str, Any] = {"selection": selection, "keepMentionedEntities": bool(imported)}
        if imported:
            options = create_read_options(connection, stream, owner, time_zone, date_order, encoding, source_format)
            imported_ids = await _find_imported_items(client, imported, options)
            if isinstance(imported_ids, Refusal):
                return imported_ids
            if not imported_ids:
                hint = "give the --stream, --owner and --tenant of the import"
                return invalid(
                    "NOTHING_SELECTED", "nothing was erased: no item comes from these files", "--import", hint
                )
            arguments["selection"] = {"ids": imported_ids}
        response = await client.execute(PREVIEW_QUERY, **arguments, first=MAX_EFFECTS)
        if isinstance(response, Refusal):
            return response
        erasure = _Erasure(response["erasurePreview"])
        arguments |= {"allowResending": True} if imported else {}
        return erasure if dry_run else await _erase_all(client, {**arguments, "reason": reason}, erasure, receipt)

    erasure = connection.run("erase", run)
    if dry_run:
        print_rows([_to_row(effect) for effect in erasure.preview["effects"]], output_format, EFFECT_COLUMNS)
    else:
        print_rows(_count_rows(erasure.preview), output_format, COUNT_COLUMNS)
    raise typer.Exit(_print_notes(erasure))


@dataclass(slots=True)
class _Erasure:
    """The effects of an erasure as computed before it, and its result: the last position written (0: none), what
    remains, and the places where the content may be left."""

    preview: Mapping[str, Any]
    position: int = 0
    remaining: Mapping[str, Any] | None = None
    unpurged_places: Sequence[str] = ()
    may_leave_fragments: bool = False


async def _find_imported_items(client: Client, files: list[str], options: ReadOptions) -> list[str] | Refusal:
    """Return the IDs of the items that were imported from these files."""
    from dataclasses import replace
    from datetime import UTC

    from server.cli.importers.imported_items import find_imported_items
    from server.cli.importers.input_files import InputFiles

    inputs = InputFiles(files, replace(options, zone=options.zone or UTC))
    inputs.check_readable()
    return await find_imported_items(client, inputs.read_valid_lines(), options.owner, has_time_zone=bool(options.zone))


async def _erase_all(
    client: Client, input_: Mapping[str, Any], erasure: _Erasure, receipt: Path | None
) -> _Erasure | Refusal:
    """Repeat the request until nothing of the selection is left, since the server erases a limited number at once."""
    from memql.client.hook_files import delete_hook_files
    from memql.errors import Refusal
    from server.graphql_calls import parse_refusal

    mutation = SIGNED_ERASE_MUTATION if receipt else ERASE_MUTATION
    while True:
        response = await client.execute(mutation, input=input_)
        if isinstance(response, Refusal):
            return response
        payload = response["answer"]
        if refusal := parse_refusal(payload):
            return refusal
        delete_hook_files(payload["ids"])
        if receipt:
            _append_text(receipt, f"{payload['signedReceipt']}\n")
        erasure.position, erasure.remaining = payload["position"], payload["remaining"]
        erasure.unpurged_places = payload["unpurgedPlaces"]
        erasure.may_leave_fragments = payload["mayLeaveFragments"]
        if erasure.remaining["isEmpty"] or not payload["ids"]:
            return erasure


def _append_text(path: Path, text: str) -> None:
    try:
        with path.open("a", encoding="ascii") as file:
            file.write(text)
    except OSError as error:
        exit_with_problems([f"{path} can't be written ({error.strerror}); choose another file with --receipt"])


def _to_row(effect: Mapping[str, Any]) -> dict[str, Any]:
    node = effect["node"]
    summary = summarize_item(node) if "properties" in node else {"who": None, "text": None}
    return {
        "outcome": effect["outcome"].lower(),
        "reason": effect["reason"].lower().replace("_", " "),
        "kind": node["kind"],
        "id": node["id"],
        "who": summary["who"],
        "text": summary["text"],
        "origin": effect["origin"],
        "loses": ", ".join(effect["lostValues"]) or None,
    }


def _count_rows(preview: Mapping[str, Any]) -> list[dict[str, Any]]:
    return [
        {"outcome": each["outcome"].lower(), "kind": each["kind"], "items": each["count"]} for each in preview["counts"]
    ]


def _print_notes(erasure: _Erasure) -> ExitCode:
    """Print what the table leaves out, and return the exit code."""
    effects = (erasure.remaining or erasure.preview)["effects"]
    has_forbidden_items = any(effect["reason"] == "NOT_PERMITTED" for effect in effects)
    total = sum(each["count"] for each in erasure.preview["counts"])
    if erasure.remaining is None:
        if total > MAX_EFFECTS:
            print_note(f"note: these are the first {MAX_EFFECTS:,} of {total:,} effects")
        print_note("nothing was erased" if total else "nothing was erased, and there is nothing to erase")
        return ExitCode.OK
    is_new = not erasure.preview["isEmpty"]
    print_note(f"erased at position {erasure.position}" if is_new else "nothing was left to erase")
    if effects and not has_forbidden_items:
        count = sum(each["count"] for each in erasure.remaining["counts"])
        print_note(f"note: {count:,} items stay that may repeat it; the same command with --dry-run lists them")
    if sources := [effect["node"]["id"] for effect in effects if effect["reason"] == "SOURCE"]:
        print_note(f"note: its sources stay; to erase them too: memql erase {' '.join(sources)}")
    if has_forbidden_items:
        print_note("note: what others derived from it stays, because you may not erase it; ask an administrator")
    if erasure.unpurged_places:
        print_note(
            f"note: the content may be left in {', '.join(erasure.unpurged_places)}; the server continues to remove "
            "it. Only you can delete `evidence`, the copies of damaged files in the tenant's directory"
        )
    if erasure.may_leave_fragments:
        print_note("note: fragments may stay in a graph's file; `memql doctor` on the server says how to prevent that")
    return ExitCode.PARTLY if erasure.unpurged_places or has_forbidden_items else ExitCode.OK
