"""Carry out the plan of a sync. Each put is one record with the file's digest, and nothing else keeps state, so a sync
that was killed is completed by the next. Removals come last: text that another file has now is never missing."""

import asyncio
from collections import Counter, deque
from collections.abc import AsyncIterator, Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from typing import Any, Literal

from memql.errors import Problem, Reason, Refusal
from server.documents.reading import Document, read_document
from server.documents.sync.plan import ChangedFile, SyncPlan, digest_file
from server.documents.sync.puts import REMOVE_MUTATION, Result, put_documents, send_mutation
from server.documents.sync.stored_documents import StoredDocument
from server.graphql_calls import GraphQLClient
from server.importers.conversations import MAX_TITLE_CHARACTERS
from server.importers.documents.sections import Section
from server.importers.fields import clean_name
from server.importers.lines import Location, RefusedInputError, RefusedLine, Skipped
from server.importers.recorder import ImportAbortedError
from server.importers.skip_counts import SkipCounts

SECTION_COUNTS = ("addedSections", "keptSections", "removedSections")

FOREGROUND_CHARACTERS = 500_000
"""New text up to which a sync waits for its vectors: a handbook, which takes some ten seconds."""
BATCH_CHARACTERS = 250_000
"""Text of one request. Other writers wait for a tenth of a second while it is committed."""
FOREGROUND_BATCH_CHARACTERS = 50_000
"""The same while the server embeds it. With its headings, it stays below the default `limits.foreground_characters`."""
BATCH_DOCUMENTS = 100
CONCURRENT_BATCHES = 2
"""The server decides one batch while it commits and indexes the other. The command reads a third meanwhile."""

Outcome = Literal["added", "adopted", "changed", "unchanged", "removed", "refused", "moved"]
"""What happens to a file. It is adopted if a plain import has recorded a note with its path."""

_NOTE_EXISTS = Problem(
    "NOTE_EXISTS",
    "an imported note has this path, and may be another file, so it was not replaced",
    "",
    "add --adopt if it is an earlier version of this file, or --no-adopt to keep both",
)


@dataclass(frozen=True, slots=True)
class SyncTarget:
    """Where documents are put. `imported_keys` are those of the streams there that are no documents yet.
    Without `always`, each document keeps its flag. Without `adopts`, a file replaces an imported note only if it has
    all of its paragraphs."""

    collection: str
    owner: str | None
    domain: str
    imported_keys: set[str]
    always: bool | None = None
    adopts: bool | None = None


@dataclass(frozen=True, slots=True)
class _ReadFile:
    """A file with the input of its put, which lacks the key."""

    file: ChangedFile
    input: Mapping[str, Any]
    characters: int


@dataclass(slots=True)
class SyncWriter:
    """Puts and removes the documents of one collection. `on_outcome` and `on_notice` get the path of a file."""

    client: GraphQLClient
    target: SyncTarget
    is_dry_run: bool
    on_outcome: Callable[[str, Outcome], None]
    on_notice: Callable[[str, str], None]
    on_refused: Callable[[RefusedLine], None]
    counts: Counter[str] = field(default_factory=Counter)
    """The files by their outcome, and the `SECTION_COUNTS`."""
    skipped: SkipCounts = field(default_factory=SkipCounts)
    outdated_answer_ids: set[str] = field(default_factory=set)
    position: int = 0
    new_characters: int = 0
    """The new text, as far as it is known: that of new files counts from the start, and that of others once put."""
    _emptied: list[StoredDocument] = field(default_factory=list)
    """The documents whose files have no text anymore."""

    @property
    def is_large(self) -> bool:
        """Whether the vectors are left to the background."""
        return self.new_characters > FOREGROUND_CHARACTERS

    async def apply(self, plan: SyncPlan) -> None:
        """Make the changes, or in a dry run let the server decide them without writing. Raise `ImportAbortedError`."""
        flagged = [each for each in plan.unchanged if self.target.always not in (None, each.always)]
        self.counts["unchanged"] = len(plan.unchanged) - len(flagged)
        for line in plan.refused:
            self._refuse([line])

        self.new_characters = sum(file.source.size or 0 for file in plan.changed if _is_new_note(file))
        await self._put_files(plan.changed)

        for start in range(0, len(flagged), BATCH_DOCUMENTS):
            await self._set_always(flagged[start : start + BATCH_DOCUMENTS])
        for document in (*self._emptied, *plan.deleted):
            result = await send_mutation(self.client, REMOVE_MUTATION, self._complete_input({}, document.key))
            self._count_change(document, result, "removed")

    async def _put_files(self, files: Sequence[ChangedFile]) -> None:
        tasks: deque[asyncio.Task[None]] = deque()
        try:
            async for batch in self._read_batches(files):
                if len(tasks) == CONCURRENT_BATCHES:
                    await tasks.popleft()
                tasks.append(asyncio.create_task(self._put_batch(batch)))
            while tasks:
                await tasks.popleft()
        finally:
            for task in tasks:
                task.cancel()
            await asyncio.gather(*tasks, return_exceptions=True)

    async def _read_batches(self, files: Sequence[ChangedFile]) -> AsyncIterator[list[_ReadFile]]:
        batch: list[_ReadFile] = []
        characters = 0
        for file in files:
            await asyncio.sleep(0)  # Lets the requests for earlier batches proceed.
            if (read_file := self._try_reading(file)) is None:
                continue

            maximum = BATCH_CHARACTERS if self.is_large else FOREGROUND_BATCH_CHARACTERS
            if batch and (characters + read_file.characters > maximum or len(batch) == BATCH_DOCUMENTS):
                yield batch
                batch = []
                characters = 0
            batch.append(read_file)
            characters += read_file.characters
        if batch:
            yield batch

    def _try_reading(self, file: ChangedFile) -> _ReadFile | None:
        """Read a file. Return None if it is refused, or has no text."""
        path = str(file.source.path)
        try:
            # The digest comes first: if the file is saved in between, the next sync reads it again.
            digest = digest_file(file.source, file.options)
            document = read_document(file.source, file.options)
        except RefusedInputError as error:
            self._refuse(error.to_lines(file.source.locate()))
            return None

        for notice in document.notices:
            self.on_notice(path, notice.text)
        for reason in document.omissions:
            self.skipped.add(Skipped(reason, location=file.source.locate()))
        if not document.sections:
            self.skipped.add(Skipped("files without text", location=file.source.locate()))
            self._emptied += filter(None, [file.stored])
            return None

        input_ = {**_to_input(document), "source": path, "collection": self.target.collection, "digest": digest}
        if self.target.always is not None:
            input_["always"] = self.target.always
        return _ReadFile(file, input_, sum(len(section.text) for section in document.sections))

    async def _put_batch(self, batch: Sequence[_ReadFile]) -> None:
        batch = list(self._avoid_notes(batch))
        if self.target.adopts is None:
            batch = await self._refuse_losses(batch)

        results = await self._put([(each.input, each.file.keys[0]) for each in batch])
        for read_file, result in zip(batch, results, strict=True):
            await self._finish_file(read_file, result)

    def _avoid_notes(self, batch: Sequence[_ReadFile]) -> Iterator[_ReadFile]:
        """Yield the files without the keys of notes that they may not adopt. A spare key is never that of their own."""
        for read_file in batch:
            file = read_file.file
            adoptable_keys = () if self.target.adopts is False else file.keys[:1]
            keys = [key for key in file.keys if key in adoptable_keys or key not in self.target.imported_keys]
            if keys:
                yield replace(read_file, file=replace(file, keys=keys))
            else:
                self._refuse([RefusedLine(file.source.locate(), replace(_NOTE_EXISTS, hint="rename the file"))])

    async def _refuse_losses(self, batch: Sequence[_ReadFile]) -> list[_ReadFile]:
        """Return the files that end no paragraph of an imported note, and finish the others. An import doesn't record
        its folder, so nothing tells an earlier version of a file from another file with the same path."""
        imported_keys = self.target.imported_keys
        safe_files = [each for each in batch if each.file.keys[0] not in imported_keys]
        adopting_files = [each for each in batch if each.file.keys[0] in imported_keys]

        previews = await self._put([(each.input, each.file.keys[0]) for each in adopting_files], is_preview=True)
        for read_file, preview in zip(adopting_files, previews, strict=True):
            if isinstance(preview, Refusal):
                await self._finish_file(read_file, preview)
            elif preview["removedSections"]:
                self._refuse([RefusedLine(read_file.file.source.locate(), _NOTE_EXISTS)])
            else:
                safe_files.append(read_file)
        return safe_files

    async def _finish_file(self, read_file: _ReadFile, result: Result) -> None:
        """Count the result of a file's put. If a conversation has its key, try the others."""
        file = read_file.file
        path = str(file.source.path)
        key, *spare_keys = file.keys
        while spare_keys and isinstance(result, Refusal) and result.problems[0].code == "STREAM_EXISTS":
            key = spare_keys.pop(0)
            (result,) = await self._put([(read_file.input, key)])

        section_count = len(read_file.input["sections"])
        if refusal := self._add_result(path, result, section_count):
            self._refuse(RefusedInputError(*refusal.problems).to_lines(file.source.locate()))
            return

        if not (isinstance(result, Refusal) or _is_new_note(file)):
            self.new_characters += read_file.characters * result["addedSections"] // section_count
        if file.stored:
            self._count(path, "changed" if file.stored.source == path else "moved")
        else:
            self._count(path, "adopted" if key in self.target.imported_keys else "added")

    async def _set_always(self, documents: Sequence[StoredDocument]) -> None:
        results = await self._put([({"always": self.target.always}, document.key) for document in documents])
        for document, result in zip(documents, results, strict=True):
            self._count_change(document, result, "changed")

    async def _put(self, inputs: Sequence[tuple[Mapping[str, Any], str]], *, is_preview: bool = False) -> list[Result]:
        if not inputs:
            return []

        documents = [self._complete_input(input_, key) for input_, key in inputs]
        if is_preview:
            documents = [{**document, "dryRun": True} for document in documents]
        return await put_documents(self.client, documents, in_background=self.is_large)

    def _complete_input(self, input_: Mapping[str, Any], key: str) -> dict[str, Any]:
        target = self.target
        return {**input_, "key": key, "owner": target.owner, "domain": target.domain, "dryRun": self.is_dry_run}

    def _count_change(self, document: StoredDocument, result: Result, outcome: Outcome) -> None:
        path = document.source or document.key
        if refusal := self._add_result(path, result, 0):
            self._refuse([RefusedLine(Location(path), problem) for problem in refusal.problems])
        else:
            self._count(path, outcome)

    def _add_result(self, path: str, result: Result, section_count: int) -> Refusal | None:
        """Count the sections of a receipt. Return a refusal that concerns only this file, and raise
        `ImportAbortedError` for any other."""
        if not isinstance(result, Refusal):
            self.position = max(self.position, result["position"])
            self.counts.update({name: result.get(name, 0) for name in SECTION_COUNTS})
            self.outdated_answer_ids.update(result["outdatedAnswerIds"])
            return None

        if self.is_dry_run and result.reason is Reason.NOT_FOUND and result.problems[0].place == "tenant":
            self.counts["addedSections"] += section_count  # The first write creates it.
            return None
        if self.is_dry_run and result.reason is Reason.FORBIDDEN:
            self.on_notice(path, f"not checked, as you may not write it: {result}")
            return None
        if result.reason in (Reason.UNAVAILABLE, Reason.FORBIDDEN) or result.problems[0].place == "tenant":
            raise ImportAbortedError(result)
        return result

    def _refuse(self, lines: list[RefusedLine]) -> None:
        for line in lines:
            self.on_refused(line)
        self._count(lines[0].location.file, "refused")

    def _count(self, path: str, outcome: Outcome) -> None:
        self.counts[outcome] += 1
        self.on_outcome(path, outcome)


def _is_new_note(file: ChangedFile) -> bool:
    """Return whether the size of a file tells how much new text it has."""
    return file.stored is None and file.options.format == "notes"


def _to_input(document: Document) -> dict[str, Any]:
    details = {name: value for name, value in (("author", document.author), ("date", document.time)) if value}
    return {
        "title": clean_name(document.title)[:MAX_TITLE_CHARACTERS],
        "sections": [_to_section_input(each) for each in document.sections],
        "metadata": {**document.metadata, **details},
    }


def _to_section_input(section: Section) -> dict[str, Any]:
    links = [{"target": it.target, "start": it.start, "end": it.end, "isWiki": it.is_wiki} for it in section.links]
    return {
        "text": section.text,
        "headings": section.headings,
        "headingMarkup": section.heading_markup,
        "page": section.page,
        "links": links,
    }
