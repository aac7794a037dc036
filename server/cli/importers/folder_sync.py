"""`memql import --sync`: sync a folder, and print its changes and the answers that they make outdated."""

from collections.abc import Sequence
from dataclasses import dataclass
from itertools import count
from pathlib import Path
from typing import Any, get_args

import typer
from rich.progress import TextColumn, TimeRemainingColumn

from memql.errors import Reason, Refusal
from server.cli.connection import Client
from server.cli.importers.document_progress import print_remaining_work, show_document_progress
from server.cli.importers.input_files import print_refused_line, print_skipped
from server.cli.options import ConnectionOptions, ExitCode, exit_with_problems
from server.cli.outdated_answers import print_outdated_answers
from server.cli.output import OutputFormat, create_progress_bar, print_note, print_rows
from server.documents.sync.broken_links import FileLink, list_broken_links
from server.documents.sync.collection_names import choose_collection
from server.documents.sync.plan import SyncPlan, plan_sync
from server.documents.sync.stored_documents import (
    REMOVED_QUERY,
    StoredDocument,
    check_not_moved,
    choose_domain,
    count_documents,
    list_documents,
)
from server.documents.sync.writer import SECTION_COUNTS, Outcome, SyncTarget, SyncWriter
from server.importers.inputs import decode_path
from server.importers.lines import RefusedInputError
from server.importers.previews import TEXT_CHARACTERS
from server.importers.recorder import ImportAbortedError, wait_for_memories
from server.importers.sources import ReadOptions
from server.importers.stored_items import find_by_keys, find_principal

SYNC_COLUMNS = ("folder", *get_args(Outcome))
PRINTED_LINKS = 20
"""Broken links that are printed. The result in JSON has all."""
MAX_RECHECKED_FILES = 500
"""Files of an unchanged folder whose links are checked again by default. For that, the server reads all their text."""
RESPONSE_SECONDS = 1_800.0
"""Timeout for a response. The largest document takes minutes on busy cores."""


@dataclass(frozen=True, slots=True)
class FolderSync:
    """A folder to sync, with the options of the command. `domain` is spelled as in GraphQL."""

    folder: Path
    options: ReadOptions
    domain: str | None = None
    collection: str | None = None
    is_dry_run: bool = False
    is_strict: bool = False
    waits: bool | None = None
    always: bool | None = None
    checks_links: bool | None = None
    adopts: bool | None = None

    async def run(self, client: Client) -> dict[str, Any]:
        """Sync the folder and return its row of the result. Exit if that can't be done."""
        client.wait_up_to(RESPONSE_SECONDS)
        try:
            plan, target = await self._plan(client)
            if self.is_strict and not self.is_dry_run:
                check = SyncWriter(client, target, True, lambda *_: None, lambda *_: None, print_refused_line)
                await check.apply(plan)
                if check.counts["refused"]:
                    exit_with_problems(["STRICT: files have errors, so nothing was changed"], ExitCode.PARTLY)
        except ImportAbortedError as error:
            exit_with_problems(error.refusal.problems)
        except RefusedInputError as error:
            exit_with_problems(error.problems)
        writer = await self._apply(client, plan, target)
        links = await self._check_links(client, plan, target) if self._wants_links(plan, writer) else None

        waits = client.is_in_process and writer.position > 0 if self.waits is None else self.waits
        if waits and not self.is_dry_run:
            if refusal := await show_document_progress(client, wait_for_memories(client, writer.position)):
                exit_with_problems(refusal.problems)
        elif writer.position and not self.is_dry_run:
            await print_remaining_work(client, is_large=writer.is_large)

        row = {"folder": decode_path(self.folder), **{name: writer.counts[name] for name in get_args(Outcome)}}
        sections = {name: writer.counts[name] for name in SECTION_COUNTS}
        summary = {**row, **sections, "outdatedAnswerIds": sorted(writer.outdated_answer_ids)}
        return {**summary, "brokenLinks": links} if links else summary

    def _wants_links(self, plan: SyncPlan, writer: SyncWriter) -> bool:
        if self.is_dry_run or self.checks_links is not None:
            return bool(self.checks_links) and not self.is_dry_run
        if not writer.position and len(plan.unchanged) > MAX_RECHECKED_FILES:
            print_note("nothing has changed, so the links were not checked again; --links checks them")
            return False
        return True

    async def _check_links(self, client: Client, plan: SyncPlan, target: SyncTarget) -> list[dict[str, Any]] | None:
        """Print the links that lead nowhere, and return them for the result; None if they couldn't be checked."""
        filters = {"collection": target.collection, "domain": target.domain}
        owner = target.owner or (None if target.domain == "ORGANIZATION" else await find_principal(client))
        if isinstance(owner, str):
            filters["owner"] = owner

        try:
            with create_progress_bar() as bar:
                bar.add_task("Checking links", total=None)
                links = await list_broken_links(client, self.folder, plan.paths, **filters)
        except ImportAbortedError as error:  # The files are synced all the same.
            print_note(f"the links were not checked: {error.refusal.problems[0].message}")
            return None

        _print_broken_links(links)
        return [{"file": link.file, "target": link.target, "isAmbiguous": link.is_ambiguous} for link in links]

    async def _plan(self, client: Client) -> tuple[SyncPlan, SyncTarget]:
        name = self.collection or decode_path(self.folder.resolve())
        owner = self.options.owner or await find_principal(client)
        if isinstance(owner, Refusal):
            raise ImportAbortedError(owner)
        documents = await list_documents(client, owner=owner)
        collection = choose_collection(name, {each.collection for each in documents})
        domain = choose_domain(documents, collection, self.domain)
        is_shared = domain == "ORGANIZATION" and not self.options.owner
        if is_shared:  # A colleague may have synced the folder before.
            own_count = sum(each.domain == domain for each in documents)
            if not own_count or await count_documents(client, domain) != own_count:
                shared = await list_documents(client, domain=domain)
                documents += [each for each in shared if each.owner != owner]
        removed = await list_documents(client, REMOVED_QUERY, domain=domain, **({} if is_shared else {"owner": owner}))

        # A colleague's documents, or the removed ones, may be the only ones that have the name.
        collection = choose_collection(name, {each.collection for each in (*documents, *removed)})
        own, removed = (
            [each for each in listed if (each.collection, each.domain) == (collection, domain) and each.is_synced]
            for listed in (documents, removed)
        )
        plan = await plan_sync(client, self.folder, own, removed, {each.key for each in documents}, self.options)
        print_skipped(decode_path(self.folder), plan.skipped)
        if not plan.has_documents and not plan.refused:
            exit_with_problems([f"NO_FILE: {self.folder}: it has no documents, so nothing was changed"], ExitCode.USAGE)
        new_keys = {str(file.source.path): file.keys[0] for file in plan.changed if not file.stored}
        if not self.collection:
            check_not_moved(documents, self.folder.resolve(), collection, new_keys)
        own_set = set(own)
        _print_namesakes([each for each in documents if each.source in new_keys and each not in own_set])

        wanted_keys = [key for file in plan.changed if not file.stored for key in file.keys]
        imported_keys = await _find_stream_keys(client, owner, wanted_keys)
        return plan, SyncTarget(collection, self.options.owner, domain, imported_keys, self.always, self.adopts)

    async def _apply(self, client: Client, plan: SyncPlan, target: SyncTarget) -> SyncWriter:
        # The time left follows from the bytes, since files differ so much in size.
        sizes = {str(file.source.path): file.source.size or 0 for file in plan.changed}
        total = len(plan.changed) + len(plan.deleted) + len(plan.refused)
        done = count(1)
        with create_progress_bar(TextColumn("{task.fields[files]}"), TimeRemainingColumn(), TextColumn("left")) as bar:
            task = bar.add_task("Syncing", total=sum(sizes.values()) + total, files=f"0 of {total:,} files")

            def print_outcome(path: str, outcome: Outcome) -> None:
                bar.update(task, advance=sizes.get(path, 0) + 1, files=f"{min(next(done), total):,} of {total:,} files")
                if outcome != "refused" and (self.is_dry_run or outcome != "added"):
                    _print_notice(path, f"would be {outcome}" if self.is_dry_run else outcome)

            writer = SyncWriter(client, target, self.is_dry_run, print_outcome, _print_notice, print_refused_line)
            try:
                await writer.apply(plan)
            except ImportAbortedError as error:
                next_step = "what was synced stays; run the same command again to continue"
                exit_with_problems([*error.refusal.problems, next_step])
        print_skipped(decode_path(self.folder), writer.skipped)
        if any(sections := [writer.counts[name] for name in SECTION_COUNTS]):
            print_note("sections: {:,} added, {:,} kept, {:,} removed".format(*sections))
        await print_outdated_answers(client, sorted(writer.outdated_answer_ids))
        if self.is_dry_run:
            print_note("this was a dry run, so nothing was changed")
        return writer


def sync_folders(connection: ConnectionOptions, syncs: Sequence[FolderSync], output_format: OutputFormat) -> ExitCode:
    """Check the options, sync each folder, and print a row for each."""
    for sync in syncs:
        if not sync.folder.is_dir():
            raise typer.BadParameter("it takes folders: give the one that has the file", param_hint="--sync")
        if sync.options.stream or sync.options.format not in (None, "notes"):
            raise typer.BadParameter("it takes no --stream, and no --from but `notes`", param_hint="--sync")
        if sync.collection and len(syncs) > 1:
            raise typer.BadParameter("it names one folder: sync each by itself", param_hint="--collection")

    async def run_all(client: Client) -> list[dict[str, Any]]:
        return [await sync.run(client) for sync in syncs]

    try:
        rows = connection.run("import", run_all)
    except KeyboardInterrupt:
        exit_with_problems(["INTERRUPTED: what was synced stays; run the same command again to continue"])
    print_rows(rows, output_format, SYNC_COLUMNS)
    return ExitCode.PARTLY if any(row["refused"] for row in rows) else ExitCode.OK


async def _find_stream_keys(client: Client, owner: str, keys: Sequence[str]) -> set[str]:
    """Return those of the keys that a current stream has. Raise `ImportAbortedError`."""
    stream_keys: set[str] = set()
    async for node in find_by_keys(client, "Stream", owner, keys, "retiredAt"):
        if not isinstance(node, Refusal):
            if not node["retiredAt"]:
                stream_keys.add(node["externalKey"])
        elif node.reason is not Reason.NOT_FOUND:  # The first write may create the tenant.
            raise ImportAbortedError(node)
    return stream_keys


def _print_notice(path: str, text: str) -> None:
    print_note(f"{path}: {text}")


def _print_broken_links(links: Sequence[FileLink]) -> None:
    if links:
        print_note(f"links that lead nowhere: {len(links):,}")
    for link in links[:PRINTED_LINKS]:
        target = " ".join(link.target.split())[:TEXT_CHARACTERS]
        print_note(f"  {link.file} → {target}{' (it fits several documents)' if link.is_ambiguous else ''}")
    if len(links) > PRINTED_LINKS:
        print_note(f"  and {len(links) - PRINTED_LINKS:,} more, which --format json lists")


def _print_namesakes(documents: Sequence[StoredDocument]) -> None:
    for collection, path in {document.collection: document.source for document in documents}.items():
        origin = f"the collection {collection}" if collection else "no collection"
        print_note(f"{path}: a document of {origin} has this file name too; both are kept")
