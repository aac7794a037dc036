"""Compare the files of a folder with its stored documents. A file whose digest is unchanged is not parsed."""

import hashlib
import os
from collections.abc import Sequence
from contextlib import suppress
from dataclasses import dataclass, field, replace
from functools import partial
from itertools import chain, count
from pathlib import Path, PurePosixPath

from memql.errors import Problem
from server.documents.reading import is_document, read_document
from server.documents.sync.moves import MoveDetection
from server.documents.sync.stored_documents import DIGEST_PREFIX, StoredDocument, read_section_texts
from server.graphql_calls import GraphQLClient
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
    """What a sync has to do. `deleted` are the documents whose files are gone. `paths` are those of all files
    in the folder."""

    skipped: SkipCounts
    refused: list[RefusedLine]
    unchanged: list[StoredDocument] = field(default_factory=list)
    changed: list[ChangedFile] = field(default_factory=list)
    deleted: list[StoredDocument] = field(default_factory=list)
    paths: Sequence[str] = ()

    @property
    def has_documents(self) -> bool:
        return bool(self.changed or self.unchanged)


async def plan_sync(
    client: GraphQLClient, folder: Path, stored: Sequence[StoredDocument], removed: Sequence[StoredDocument],
    taken_keys: set[str], options: ReadOptions,
) -> SyncPlan:  # fmt: skip
    """Return the changes to a folder's documents, which are `stored`. A file gets the key of one that was `removed` if
    it has the same bytes, and avoids `taken_keys`. Raise `RefusedInputError` if the folder has too many files."""
    sources, skipped, unreadable = list_folder(folder, options)
    if len(sources) > options.import_limits.files:
        message = f"it contains more than {options.import_limits.files:,} files"
        raise RefusedInputError(create_limit_problem(message, "imports.files", "sync its parts one by one"))
    # An interrupted sync of files that have swapped their names leaves two documents with one path.
    by_path = {str(source.path): source for source in sources}
    unchanged = {
        it.source: it for it in stored if it.source in by_path and has_digest(by_path[it.source], it.digest, options)
    }
    others = [source for path, source in by_path.items() if path not in unchanged]
    plan = SyncPlan(skipped, list(unreadable), list(unchanged.values()), paths=list(by_path))
    files = {
        str(source.path): ChangedFile(source, replace(options, format=format_), (), None)
        for source, format_ in _select_documents(others, plan, options)
    }
    refused, unread = {line.location.file for line in plan.refused}, by_path.keys() - files.keys() - unchanged.keys()
    for path in sorted(unread & {str(document.source) for document in stored}):
        if by_path[path].name not in refused:
            plan.refused.append(RefusedLine(by_path[path].locate(), _NO_LONGER_DOCUMENT))
    if not (files or unchanged):  # A drive that is not mounted looks like an empty folder.
        return plan
    closed = {Path(line.location.file) for line in unreadable}
    outdated = [
        document
        for document in sorted(set(stored) - set(unchanged.values()), key=lambda each: (each.source, each.key))
        if document.source in files or (document.source not in unread and _was_listed(folder, document, closed))
    ]
    digests = {path: _try_digest(file) if outdated or removed else "" for path, file in files.items()}
    detection = MoveDetection(lambda path: _read_texts(files[path]), partial(read_section_texts, client))
    matches = await detection.match(digests, outdated)
    earlier_keys = {each.digest: each.key for each in removed}
    taken_keys = set(taken_keys)
    for path, file in files.items():
        document = matches.get(path)
        keys = [document.key] if document else _choose_keys(file.source, earlier_keys.get(digests[path]), taken_keys)
        plan.changed.append(replace(file, keys=keys, stored=document))
    continued = set(matches.values())
    plan.deleted += (document for document in outdated if document not in continued)
    return plan


def _was_listed(folder: Path, document: StoredDocument, closed: set[Path]) -> bool:
    """Return whether the listing of the folder would have found the file of a document."""
    parents = [folder / parent for parent in PurePosixPath(str(document.source)).parents[:-1]]
    return closed.isdisjoint(parents) and not any(map(os.path.islink, parents))


def _try_digest(file: ChangedFile) -> str:
    with suppress(RefusedInputError):  # It is reported when the file is put.
        return digest_file(file.source, file.options) if file.source.size else ""
    return ""


def _read_texts(file: ChangedFile) -> tuple[str, set[str]]:
    with suppress(RefusedInputError):
        document = read_document(file.source, file.options)
        return document.title, {section.text.strip() for section in document.sections}
    return "", set()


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
    # Of a.md and a.pdf, the note gets the key `a`: a plain import stores it in that stream.
    return sorted(documents, key=lambda each: (each[1] != "notes", each[0].path))


def _choose_keys(source: Source, earlier_key: str | None, taken_keys: set[str]) -> list[str]:
    """Return a free key, if possible the earlier one or that of the plain import, and a spare one.
    Add both to `taken_keys`."""
    numbered = (f"{source.path} ({number})" for number in count(2))
    names = chain(filter(None, [earlier_key]), [source.path_key, str(source.path)], numbered)
    keys: list[str] = []
    while len(keys) < 2:
        if (key := Conversation(next(names)).key) not in taken_keys:
            keys.append(key)
            taken_keys.add(key)
    return keys
