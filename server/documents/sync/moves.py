"""Decide which stored document each changed file continues. A file that was moved or renamed stays the same document,
with its key: what was forgotten of it stays so, and the answers that cited it stay current."""

from collections import Counter, defaultdict
from collections.abc import Awaitable, Callable, Collection, Iterator, Mapping, Sequence
from pathlib import PurePosixPath

from server.documents.sync.stored_documents import StoredDocument

_MIN_SHARE = 0.75
"""The part of a document's text that a file with another name and title must have. Two pages of one manual can have
half of their text in common."""


class MoveDetection:
    """Matches changed files, by their paths, with documents. The two functions return the texts of their sections,
    the first one after the title."""

    def __init__(
        self,
        read_file: Callable[[str], tuple[str, set[str]]],
        read_stored: Callable[[StoredDocument], Awaitable[set[str]]],
    ) -> None:
        self._read_file, self._read_stored = read_file, read_stored

    async def match(self, digests: Mapping[str, str], documents: Sequence[StoredDocument]) -> dict[str, StoredDocument]:
        """Return the documents of the files with these digests: by equal bytes, else by the path, else by common
        sections. `documents` are those whose files have changed or are gone."""
        matches: dict[str, StoredDocument] = {}
        unmatched = dict.fromkeys(documents)

        def assign(path: str, document: StoredDocument) -> None:
            if path not in matches and document in unmatched:
                matches[path] = document
                del unmatched[document]

        equal_pairs = sorted(_pair_equal_files(digests, documents), key=lambda pair: not _has_same_name(*pair))
        moved_paths = {path for path, _ in equal_pairs}
        for path, document in equal_pairs:
            source = str(document.source)
            # If an edit of it is still in its place, the other file is a copy, such as one in an archive.
            if source not in digests or source in moved_paths or not await self._pair_similar([source], [document]):
                assign(path, document)
        for document in documents:
            if document.source in digests:
                assign(str(document.source), document)
        for path, document in await self._pair_similar([it for it in digests if it not in matches], list(unmatched)):
            assign(path, document)
        return matches

    async def _pair_similar(
        self, paths: Collection[str], documents: Sequence[StoredDocument]
    ) -> list[tuple[str, StoredDocument]]:
        """Return the files and documents with enough common sections, the most similar first. One is enough for a file
        that has kept its title, or its name in another folder."""
        if not (paths and documents):
            return []
        sizes = Counter[StoredDocument]()
        by_text: defaultdict[str, list[StoredDocument]] = defaultdict(list)
        for document in documents:
            for text in await self._read_stored(document):
                by_text[text].append(document)
                sizes[document] += len(text)
        ranks: dict[tuple[str, StoredDocument], tuple[float, bool]] = {}
        for path in paths:
            (title, texts), shared = self._read_file(path), Counter[StoredDocument]()
            for text in texts:
                shared.update(dict.fromkeys(by_text.get(text, ()), len(text)))
            size = sum(map(len, texts))
            for document, characters in shared.items():
                has_kept_name = path != document.source and _has_same_name(path, document)
                if has_kept_name or title == document.title or characters >= _MIN_SHARE * sizes[document]:
                    ranks[path, document] = characters / max(size, sizes[document]), has_kept_name
        return sorted(ranks, key=lambda pair: (ranks[pair], pair[1].key), reverse=True)


def _pair_equal_files(
    digests: Mapping[str, str], documents: Sequence[StoredDocument]
) -> Iterator[tuple[str, StoredDocument]]:
    by_digest: defaultdict[str | None, list[StoredDocument]] = defaultdict(list)
    for document in documents:
        by_digest[document.digest].append(document)
    return ((path, document) for path, digest in digests.items() for document in by_digest[digest])


def _has_same_name(path: str, document: StoredDocument) -> bool:
    return PurePosixPath(path).name == PurePosixPath(document.source or "").name
