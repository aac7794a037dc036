"""The command `memql import`: record conversations from files, and print progress and results."""

import sys
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import TYPE_CHECKING, Annotated, Any, Literal

import typer

from server.cli.consolidation import show_consolidation
from server.cli.options import ConnectionOptions, ExitCode, exit_with_problems
from server.cli.output import FormatOption, create_progress_bar, print_note, print_rows, replace_control_characters

if TYPE_CHECKING:
    from memql.errors import Refusal
    from server.cli.connection import Client
    from server.cli.importers.input_files import InputFiles
    from server.importers.inputs import InputFile
    from server.importers.recorder import ImportCounts, LineRecorder
    from server.importers.sources import DateOrder, ReadOptions

COLUMNS = ("file", "recorded", "known", "refused", "position")
PROGRESS_SECONDS = 10.0
"""Seconds between two lines of progress if there is no terminal."""

SourceFormatOption = Annotated[
    str | None,
    typer.Option(
        "--from",
        metavar="FORMAT",
        help="Format of the imported files, such as whatsapp, csv or notes. Default: recognized by their content.",
    ),
]
DateOrderOption = Annotated[
    Literal["dmy", "mdy", "ymd"] | None,
    typer.Option(help="Order of day, month and year in imported dates such as 04/05/26, if a file leaves it open."),
]
EncodingOption = Annotated[
    str | None,
    typer.Option(metavar="NAME", help="Encoding of imported texts and tables that are not Unicode, such as cp1251."),
]


def import_files(
    connection: ConnectionOptions,
    files: Annotated[
        list[str], typer.Argument(metavar="FILE...", help="Files, .zip files or folders; - is standard input.")
    ],
    stream: Annotated[
        str | None,
        typer.Option(metavar="KEY", help="Stream of lines that name none. Default: the file name without its suffix."),
    ] = None,
    owner: Annotated[
        str | None, typer.Option(metavar="PRINCIPAL", help="Owner of the streams and items. Default: you.")
    ] = None,
    team: Annotated[
        str | None, typer.Option(metavar="NAME", help="Team that owns the streams and items, instead of an owner.")
    ] = None,
    domain: Annotated[
        Literal["agent", "user", "organization"] | None,
        typer.Option(help="Domain of the streams. Default: user, or that of an existing stream."),
    ] = None,
    time_zone: Annotated[
        str | None,
        typer.Option(metavar="ZONE", help="Time zone of times that name none, such as Europe/Berlin or +01:00."),
    ] = None,
    date_order: DateOrderOption = None,
    encoding: EncodingOption = None,
    source_format: SourceFormatOption = None,
    sync: Annotated[
        bool,
        typer.Option("--sync", help="Keep a folder's files as documents: replace changed ones, and end deleted ones."),
    ] = False,
    collection: Annotated[
        str | None,
        typer.Option(metavar="NAME", help="With --sync: a name for a folder whose path varies."),
    ] = None,
    adopt: Annotated[
        bool | None,
        typer.Option(
            "--adopt/--no-adopt",
            help="With --sync: whether a file replaces an imported note with its path. Default: if no text is lost.",
        ),
    ] = None,
    always: Annotated[
        bool | None,
        typer.Option(
            "--always/--no-always",
            help="With --sync: whether every context of their readers has the documents. Default: each stays as it is.",
        ),
    ] = None,
    links: Annotated[
        bool | None,
        typer.Option(
            "--links/--no-links",
            help="With --sync: report broken links. Default: yes, unless a folder of over 500 files is unchanged.",
        ),
    ] = None,
    label: Annotated[
        str | None, typer.Option(metavar="NAME", help="For GraphML: label of nodes that have none. Default: Node.")
    ] = None,
    relation_type: Annotated[
        str | None,
        typer.Option("--type", metavar="NAME", help="For GraphML: type of edges that have none. Default: EDGE."),
    ] = None,
    strict: Annotated[bool, typer.Option("--strict", help="Import nothing if any line has an error.")] = False,
    dry_run: Annotated[
        bool, typer.Option("--dry-run", help="Show the format and the first records, and check all; import nothing.")
    ] = False,
    wait: Annotated[
        bool | None,
        typer.Option(
            "--wait/--no-wait",
            help="Wait until everything is consolidated and can be searched. Default: only if no server is running.",
        ),
    ] = None,
    output_format: FormatOption = "table",
) -> None:
    """Import chats, transcripts, tables, notes and other systems' memories, or a tenant from [bold]memql export[/bold].

    The format of a file, a .zip or a folder is recognized by its content: exports of ChatGPT, Claude, Slack, Telegram
    and WhatsApp; transcripts of Claude Code and Codex; OpenAI messages and ShareGPT; CSV and TSV; Markdown and text;
    PDF, DOCX, XLSX, PPTX, ODT, HTML, reStructuredText and mail; scans and photos of text; WebVTT and SRT; records of
    mem0 and of the MCP memory server. What is skipped is counted.

    MemQL's own format is JSONL, or a JSON list. Each line is an event; only its content is required:

      {"stream": "tea", "content": "I only drink green tea.",
       "author": "Ada", "role": "user", "occurredAt": "2026-03-14T09:26:53Z",
       "externalKey": "m1", "replyTo": "m0", "importance": 0.8, "metadata": {},
       "validTo": "2027-01-01T00:00:00Z", "payload": "any text", "consolidate": true}

    or an entity, so that texts that mention it are linked to it, or a memory of another system, a goal or a task:

      {"entity": {"name": "Ada Lovelace", "aliases": ["Ada"]}}
      {"memory": {"text": "Ada drinks tea", "owner": "ada", "validFrom": "2025-11-02T08:00:00Z", "externalKey": "7"}}
      {"goal": {"title": "Open the tearoom", "externalKey": "tearoom", "dueAt": "2026-05-01T00:00:00Z"}}
      {"task": {"title": "Order cups", "partOf": "tearoom", "assignee": "Ada", "status": "active"}}

    Lines that were imported before are skipped: run the same command again to resume an import, or to add new lines.
    They are recognized by their external key, or else by all their values: two tasks with one title are two tasks if
    anything else differs. A line whose key belongs to an item with other values is an error. A line about an entity
    that was imported before adds its aliases to it. A line with an error is reported with its place, and the others
    are imported.

    Times need a time zone, as in the example, or --time-zone, which also gives exported times their offset (default:
    UTC). Files may be UTF-8 or UTF-16; tables and texts also Windows-1252.

    An export of [bold]memql export[/bold] makes a tenant of its own, with the same ids, times and history. It is
    imported completely or not at all, beside the data directory's server if one is running.

    A GraphML file becomes plain nodes and relations. It is checked first, also against the types and keys of the
    tenant, and each import of it creates new ones.

    Exit codes: 0 done · 1 the import was aborted · 2 a file is missing · 4 some lines had errors.

    [bold]memql import talk.jsonl --stream standup[/bold]

    [bold]memql import --sync policies --domain organization[/bold]

    [bold]memql import chatgpt-export.zip --dry-run[/bold]

    [bold]memql import "WhatsApp Chat - Ben.zip" --time-zone Europe/Lisbon --date-order dmy[/bold]

    [bold]memql import tea.jsonl --tenant tea[/bold]
    """
    from server.cli.importers.input_files import InputFiles, count_lines, print_preview, print_refused_line

    if team is not None:
        owner = _to_team_owner(team, owner)
    options = create_read_options(connection, stream, owner, time_zone, date_order, encoding, source_format)
    inputs = InputFiles(files, options)
    inputs.check_readable()
    if sync:
        from server.cli.importers.folder_sync import FolderSync, sync_folders

        syncs = [
            FolderSync(
                Path(file), options, domain and domain.upper(), collection, dry_run, strict, wait, always, links, adopt
            )
            for file in files
        ]
        raise typer.Exit(sync_folders(connection, syncs, output_format))
    if collection:
        raise typer.BadParameter("it needs --sync", param_hint="--collection")
    if adopt is not None:
        raise typer.BadParameter("it needs --sync and a folder", param_hint="--adopt")
    if links is not None:
        raise typer.BadParameter("it needs --sync and a folder", param_hint="--links")
    if always is not None:
        raise typer.BadParameter("it needs --sync and a folder", param_hint="--always")
    if not source_format and (graphs := inputs.find_graphs()):
        if len(files) > 1 or stream or time_zone or date_order or encoding:
            message = "a GraphML file is imported alone, without options for conversations"
            raise typer.BadParameter(message, param_hint=graphs[0].name)
        from server.cli.importers.graphml_file import GraphImport

        graph_import = GraphImport(connection, graphs[0], label or "Node", relation_type or "EDGE", owner, domain)
        print_rows([graph_import.run(dry_run=dry_run)], output_format)
        return
    if label or relation_type:
        raise typer.BadParameter("it needs a GraphML file", param_hint="--label" if label else "--type")
    if exports := inputs.find_exports():
        if len(files) > 1 or stream or owner or domain or time_zone or date_order or encoding or source_format:
            message = "an export makes a tenant as it is: import it alone, without options for conversations"
            raise typer.BadParameter(message, param_hint=exports[0])
        from server.cli.importers.export_file import import_export

        print_rows([import_export(connection, exports[0], dry_run=dry_run, wait=wait)], output_format)
        return

    async def record(client: Client) -> tuple[list[dict[str, Any]], Refusal | None]:
        from server.importers.recorder import LineRecorder

        recorder = LineRecorder(client, print_refused_line, owner, domain and domain.upper(), strict)
        return await _record_files(recorder, inputs, client.is_in_process if wait is None else wait)

    with inputs.copy_stdin(strict):
        previews = inputs.check_lines(strict=strict) if strict or dry_run else []
        if dry_run:
            for input_file, preview in previews:
                print_preview(input_file, preview, to_stderr=output_format != "table")
            rows = [count_lines(*each) for each in previews]
            print_rows(rows, output_format, ("file", "events", "entities", "goals", "tasks", "streams", "refused"))
            raise typer.Exit(ExitCode.PARTLY if any(row["refused"] for row in rows) else ExitCode.OK)
        try:
            rows, wait_refusal = connection.run("import", record)
        except KeyboardInterrupt:
            exit_with_problems(["INTERRUPTED: what was imported stays; run the same command again to continue"])
    print_rows(rows, output_format, COLUMNS)
    if wait_refusal:
        exit_with_problems(wait_refusal.problems)
    raise typer.Exit(ExitCode.PARTLY if any(row["refused"] for row in rows) else ExitCode.OK)


def _to_team_owner(team: str, owner: str | None) -> str:
    from memql.catalog.access_rules import TEAM_NAME_RULE, is_team_name, to_team_owner

    if owner is not None:
        raise typer.BadParameter("give a team or an owner, not both", param_hint="--team")
    if not is_team_name(team):
        raise typer.BadParameter(TEAM_NAME_RULE, param_hint="--team")
    return to_team_owner(team)


def create_read_options(
    connection: ConnectionOptions,
    stream: str | None,
    owner: str | None,
    zone_name: str | None,
    date_order: DateOrder | None,
    encoding: str | None,
    source_format: str | None,
) -> ReadOptions:
    """Check the options that say how to read the files, and return them with the limits."""
    from server.importers.formats import FORMATS
    from server.importers.sources import ReadOptions, is_encoding
    from server.importers.times import parse_zone

    zone = parse_zone(zone_name) if zone_name else None
    if zone_name and not zone:
        hint = "use a name such as UTC or Europe/Berlin, or an offset such as +01:00"
        raise typer.BadParameter(f"there is no time zone {zone_name!r}: {hint}", param_hint="--time-zone")
    if encoding and not is_encoding(encoding):
        message = f"there is no encoding {encoding!r}: use a name such as cp1251, iso8859-2 or shift_jis"
        raise typer.BadParameter(message, param_hint="--encoding")
    if source_format and source_format not in FORMATS:
        message = f"there is no format {source_format!r}: use one of {', '.join(FORMATS)}"
        raise typer.BadParameter(message, param_hint="--from")
    limits = connection.settings.limits
    if connection.url:  # The limits of that server are unknown, so it checks them itself.
        limits = limits.model_copy(
            update=dict.fromkeys(("text_characters", "name_characters", "key_characters"), sys.maxsize)
        )
    return ReadOptions(
        stream,
        zone,
        date_order,
        encoding,
        source_format,
        owner,
        limits=limits,
        import_limits=connection.settings.imports,
    )


async def _record_files(
    recorder: LineRecorder, inputs: InputFiles, waits: bool
) -> tuple[list[dict[str, Any]], Refusal | None]:
    """Record the lines of all files and return the counts of each. With `waits`, also wait until they are consolidated
    into memories, and return the refusal if that fails."""
    from server.cli.importers.input_files import print_remarks
    from server.documents.sync.synced_files import SyncedFiles
    from server.importers.formats import DOCUMENT_FORMATS
    from server.importers.recorder import CHANGED_NOTES, EARLIER_CALLS, EDITED_MESSAGES, ImportAbortedError

    rows: list[dict[str, Any]] = []
    synced = SyncedFiles(recorder.client, recorder.owner, recorder.domain)
    try:
        for input_file in inputs.open_files():
            with _show_progress(input_file) as on_progress:
                lines = input_file.read_lines(keeps_calls=await recorder.reads_calls())
                counts = await recorder.record_lines(lines, on_progress, await synced.compare(input_file))
            if counts.has_changed_streams and input_file.format in DOCUMENT_FORMATS and not input_file.options.stream:
                input_file.notices[CHANGED_NOTES] = None
            if counts.edited_lines:
                input_file.skipped[EDITED_MESSAGES] = counts.edited_lines
            if counts.earlier_calls:
                input_file.skipped[EARLIER_CALLS] = counts.earlier_calls
            print_remarks(input_file)
            rows.append(
                {
                    "file": input_file.name,
                    "recorded": counts.recorded_lines,
                    "known": counts.known_lines,
                    "refused": counts.refused_lines,
                    "position": counts.position,
                }
            )
    except ImportAbortedError as error:
        if recorder.counts.total_lines:
            print_note(f"{input_file.name}: {_format_counts(recorder.counts)}")
        next_steps = [] if recorder.strict else ["what was imported stays; run the same command again to continue"]
        exit_with_problems([*error.refusal.problems, *next_steps])
    return rows, await _wait_for_memories(recorder) if waits else None


def _format_counts(counts: ImportCounts) -> str:
    return f"{counts.recorded_lines:,} recorded, {counts.known_lines:,} known already, {counts.refused_lines:,} refused"


@contextmanager
def _show_progress(input_file: InputFile) -> Iterator[Callable[[ImportCounts], None]]:
    """Show a progress bar on a terminal, or else print a line from time to time."""
    from rich.markup import escape
    from rich.progress import TaskProgressColumn, TextColumn, TimeElapsedColumn

    from engine.runtime.clock import SystemClock

    clock = SystemClock()
    started_at = printed_at = clock.monotonic()
    with create_progress_bar(TaskProgressColumn(), TextColumn("{task.fields[counts]}"), TimeElapsedColumn()) as bar:
        task = bar.add_task(
            escape(replace_control_characters(Path(input_file.name).name)), total=input_file.size, counts=""
        )

        def update(counts: ImportCounts) -> None:
            nonlocal printed_at
            text = _format_counts(counts)
            bar.update(task, completed=input_file.read_bytes, counts=text)
            now = clock.monotonic()
            if bar.disable and now - printed_at >= PROGRESS_SECONDS:
                printed_at = now
                print_note(f"{input_file.name}: {text} in {now - started_at:.0f} s")

        yield update


async def _wait_for_memories(recorder: LineRecorder) -> Refusal | None:
    from server.importers.recorder import wait_for_memories

    return await show_consolidation(recorder.client.execute, wait_for_memories(recorder.client, recorder.position))
