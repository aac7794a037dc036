"""Compare the files of a folder with its stored documents. A file whose digest is unchanged is not parsed."""

import hashlib
import os
from collections.abc import Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, field, replace
from itertools import chain, count
from pathlib import Path, PurePosixPath

from memql.errors import Problem
from server.documents.reading import is_document
from server.documents.sync.stored_documents import DIGEST_PREFIX, StoredDocument
from server.importers.conversations import Conversation
from server.importers.formats import FORMATS
from server.importers.inputs import list_folder
from server.importers.lines import RefusedInputError, RefusedLine, Skipped, create_limit_problem
from server.importers.members import select_members
from server.importers.skip_counts import SkipCounts
from server.importers.sources import ReadOptions, Source

_TEXT_FORMATS = ("notes", "transcript", "whatsapp")
"""What `--from notes` reads as notes."""
_NO_LONGER_DOCUMENT = Problem(
    "NOT_A_DOCUMENT",
    "this file can't be read as a document anymore, so its last version stays",
    "",
    "repair or delete it; if it is a note that looks like a chat, use --from notes",
)


@dataclass(frozen=True, slots=True)
class ChangedFile:
    """A file to put. `keys` are tried in their order, since a conversation may have one of them."""

    source: Source
    options: ReadOptions
    keys: Sequence[str]
    stored: StoredDocument | None


@dataclass(slots=True)
class SyncPlan:
    """What a sync has to do. `deleted` are the documents whose files are gone."""

    skipped: SkipCounts
    refused: list[RefusedLine]
    unchanged_count: int = 0
    changed: list[ChangedFile] = field(default_factory=list)
    deleted: list[StoredDocument] = field(default_factory=list)

    @property
    def has_documents(self) -> bool:
        return bool(self.changed or self.unchanged_count)


def plan_sync(
    folder: Path, stored: Mapping[str, StoredDocument], taken_keys: set[str], options: ReadOptions
) -> SyncPlan:
    """Return the changes to a folder's documents, which `stored` has by their paths. New ones avoid `taken_keys`.
    Raise `RefusedInputError` if it has too many files."""
    sources, skipped, unreadable = list_folder(folder, options)
    if len(sources) > options.import_limits.files:
        message = f"it contains more than {options.import_limits.files:,} files"
        raise RefusedInputError(create_limit_problem(message, "imports.files", "sync its parts one by one"))
    others = [
        source
        for source in sources
        if not ((document := stored.get(str(source.path))) and has_digest(source, document.digest, options))
    ]
    plan, taken_keys = SyncPlan(skipped, list(unreadable), len(sources) - len(others)), set(taken_keys)
    for source, format_ in _select_documents(others, plan, options):
        document = stored.get(str(source.path))
        keys = [document.key] if document else _choose_keys(source, taken_keys)
        plan.changed.append(ChangedFile(source, replace(options, format=format_), keys, document))
    handled = {file.source.name for file in plan.changed} | {line.location.file for line in plan.refused}
    for source in others:
        if str(source.path) in stored and source.name not in handled:
            plan.refused.append(RefusedLine(source.locate(), _NO_LONGER_DOCUMENT))
    if plan.has_documents:  # A drive that is not mounted looks like an empty folder.
        closed = {Path(line.location.file) for line in unreadable}
        for path in sorted(stored.keys() - {str(source.path) for source in sources}):
            parents = [folder / parent for parent in PurePosixPath(path).parents[:-1]]
            if closed.isdisjoint(parents) and not any(map(os.path.islink, parents)):
                plan.deleted.append(stored[path])
    return plan


def digest_file(source: Source, options: ReadOptions) -> str:
    """Return the SHA-256 of a file, and the encoding if one is given: the same bytes are then another text."""
    checksum = hashlib.sha256()
    with source.open() as file:
        while chunk := file.read(65_536):
            checksum.update(chunk)
    return DIGEST_PREFIX + checksum.hexdigest() + (f";{options.encoding}" if options.encoding else "")


def has_digest(source: Source, expected: str | None, options: ReadOptions) -> bool:
    """Return whether a file is the one from which a document was put. Pipes and devices have no size, and no end."""
    with suppress(RefusedInputError):  # It is reported when the file is read.
        return bool(source.size) and digest_file(source, options) == expected
    return False


def _select_documents(sources: Sequence[Source], plan: SyncPlan, options: ReadOptions) -> list[tuple[Source, str]]:
    """Return the documents with their formats, and add the other files to what the plan skips or refuses."""
    selection, documents = select_members(sources, None), list[tuple[Source, str]]()
    selection.skip(".zip files, which --sync doesn't open", *selection.archives)
    selection.skipped.move_to(plan.skipped)
    plan.refused += (line for source, error in selection.unreadable for line in error.to_lines(source.locate()))
    for format_, members in selection.groups:
        for source in members:
            try:
                if options.format and format_ in _TEXT_FORMATS:
                    documents.append((source, options.format))
                elif is_document(source):
                    documents.append((source, format_))
                else:
                    reason = f"files that are no documents and need an import without --sync ({FORMATS[format_].title})"
                    plan.skipped.add(Skipped(reason, location=source.locate()))
            except RefusedInputError as error:
                plan.refused += error.to_lines(source.locate())
    # Of a.md and a.pdf, the note gets the key `a`: release 0.2.0 has imported it into that stream.
    return sorted(documents, key=lambda each: (each[1] != "notes", each[0].path))


def _choose_keys(source: Source, taken_keys: set[str]) -> list[str]:
    """Return a free key, that of the plain import if possible, and a spare one. Add both to `taken_keys`."""
    numbered = (f"{source.path} ({number})" for number in count(2))
    names = chain([source.path_key, str(source.path)], numbered)
    keys: list[str] = []
    while len(keys) < 2:
        if (key := Conversation(next(names)).key) not in taken_keys:
            keys.append(key)
            taken_keys.add(key)
    return keys
