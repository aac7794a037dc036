"""What searches need to know about the documents of the text index, in memory: the size of each audience, and the
traits of each text, which are its share of questions, its numbers of names, passages and words, and whether it is a
section of a document.

A checkpoint has both, so that opening the index reads only later documents.
"""

from collections.abc import Iterable, Mapping
from dataclasses import dataclass
from functools import cached_property
from pathlib import Path
from typing import BinaryIO, NamedTuple

import numpy as np
from numpy.typing import NDArray
from tantivy import Searcher

from engine.database.projections.texts.documents import DenseIds, DocumentNumbers, Scores, read_numbers, read_pages

_MAX_PERCENT = 100
CHECKPOINT_FILE = "statistics-2.arrays"
"""Format 2: arrays in NumPy's format. The first has audience, documents and words in each row; the traits follow."""
MAX_LATER_DOCUMENTS = 10_000
"""Documents after which the file is written again. Opening reads so many in a hundredth of a second."""


class CorpusSize(NamedTuple):
    """A number of documents, and of the words in them."""

    documents: int = 0
    words: int = 0


type AudienceSizes = Mapping[int, CorpusSize]


@dataclass(frozen=True)
class TextSnapshot:
    """One commit of the index. `sizes` has the audiences with documents. `has_deleted` says whether Tantivy's
    statistics count deleted ones."""

    searcher: Searcher
    sizes: AudienceSizes
    has_deleted: bool

    @cached_property
    def total_size(self) -> CorpusSize:
        return add_sizes(self.sizes.values())


def add_sizes(sizes: Iterable[CorpusSize]) -> CorpusSize:
    return CorpusSize(*map(sum, zip(*sizes, strict=True)))


def count_documents(sizes: dict[int, CorpusSize], documents: DocumentNumbers, sign: int = 1) -> None:
    """Add these documents to the sizes of their audiences, or with `sign` -1 subtract them."""
    audiences, indexes, counts = np.unique(documents.audience, return_inverse=True, return_counts=True)
    lengths = np.bincount(indexes, documents.length).astype(np.int64)
    for audience, count, length in zip(audiences.tolist(), counts.tolist(), lengths.tolist(), strict=True):
        old = sizes.pop(audience, CorpusSize())
        if remaining_count := old.documents + sign * count:
            sizes[audience] = CorpusSize(remaining_count, old.words + sign * length)


class TextTraits:
    """The traits of all versions in the index, by dense id; 0 for versions without text. One thread writes, and any may
    read."""

    def __init__(self) -> None:
        # The last row stays 0: it stands for all versions beyond.
        self._question_percents = np.zeros(1, np.int8)
        self._name_counts = np.zeros(1, np.int8)
        self._passage_counts = np.zeros(1, np.int32)
        self._word_counts = np.zeros(1, np.int32)
        self._section_flags = np.zeros(1, np.int8)

    @property
    def _arrays(self) -> list[NDArray[np.integer]]:
        return [
            self._question_percents,
            self._name_counts,
            self._passage_counts,
            self._word_counts,
            self._section_flags,
        ]

    def add(self, documents: DocumentNumbers) -> None:
        """Add the traits of these documents, with all passages of a long text: it has those of the passage that asks
        least, and of the one with the most names."""
        if not len(documents.dense):
            return
        versions, indexes = np.unique(documents.dense, return_inverse=True)
        least_percents, most_names = np.full(len(versions), _MAX_PERCENT, np.int8), np.zeros(len(versions), np.int8)
        np.minimum.at(least_percents, indexes, documents.question_percent.astype(np.int8))
        np.maximum.at(most_names, indexes, documents.names.astype(np.int8))
        if (count := int(versions[-1]) + 2) > len(self._question_percents):
            self._question_percents = _extend(self._question_percents, count * 5 // 4)
            self._name_counts = _extend(self._name_counts, count * 5 // 4)
            self._passage_counts = _extend(self._passage_counts, count * 5 // 4)
            self._word_counts = _extend(self._word_counts, count * 5 // 4)
            self._section_flags = _extend(self._section_flags, count * 5 // 4)
        self._section_flags[documents.dense] = documents.is_section
        self._word_counts[versions] = np.bincount(indexes, documents.length)
        self._question_percents[versions] = least_percents
        self._name_counts[versions] = most_names
        self._passage_counts[versions] = np.bincount(indexes)

    def remove(self, dense_ids: DenseIds) -> None:
        for values in self._arrays:
            values[dense_ids] = 0

    def find_end(self) -> int:
        """Return the dense id after that of the last text."""
        return int(np.flatnonzero(self._passage_counts).max(initial=-1)) + 1

    def write(self, file: BinaryIO) -> None:
        length = self.find_end() + 1
        for values in self._arrays:
            np.save(file, values[:length])

    def read(self, file: BinaryIO) -> None:
        """Replace all traits by those that `write` has written."""
        self._question_percents, self._name_counts = np.load(file), np.load(file)
        self._passage_counts, self._word_counts = np.load(file), np.load(file)
        self._section_flags = np.load(file)

    def question_shares(self, dense_ids: DenseIds) -> Scores:
        """Return how much of each version is questions, from 0 to 1; of a long text, of the passage that asks least."""
        shares: Scores = (self._question_percents.take(dense_ids, mode="clip") / _MAX_PERCENT).astype(np.float32)
        return shares

    def name_counts(self, dense_ids: DenseIds) -> Scores:
        """Return the number of names in each version; in a long text, in the passage with the most of them."""
        counts: Scores = self._name_counts.take(dense_ids, mode="clip").astype(np.float32)
        return counts

    def are_sections(self, dense_ids: DenseIds) -> NDArray[np.bool_]:
        return self._section_flags.take(dense_ids, mode="clip").astype(np.bool_)

    def has_passages(self, dense: int) -> bool:
        return bool(self._passage_counts.take(dense, mode="clip") > 1)

    def passage_counts(self, dense_ids: DenseIds) -> NDArray[np.int32]:
        return self._passage_counts.take(dense_ids, mode="clip")

    def word_counts(self, dense_ids: DenseIds) -> NDArray[np.int32]:
        return self._word_counts.take(dense_ids, mode="clip")


def _extend[Trait: (np.int8, np.int32)](values: NDArray[Trait], length: int) -> NDArray[Trait]:
    return np.concatenate([values, np.zeros(length - len(values), values.dtype)])


class StatisticsCheckpoint:
    """The checkpoint in the folder of one index. The seal of the index covers the file, and deletes it if it is damaged
    or belongs to another index."""

    def __init__(self, folder: Path) -> None:
        self._path = folder / CHECKPOINT_FILE
        self._document_count = 0

    def load(self, searcher: Searcher) -> tuple[TextTraits, AudienceSizes]:
        """Return the statistics of all documents: from the file if there is one, and the rest from the index."""
        traits, sizes = TextTraits(), {}
        if has_file := self._path.exists():
            with self._path.open("rb") as file:
                sizes = {audience: CorpusSize(*size) for audience, *size in np.load(file).tolist()}
                traits.read(file)
        self._document_count = add_sizes(sizes.values()).documents
        for addresses in read_pages(searcher, traits.find_end()):
            documents = read_numbers(searcher, addresses)
            traits.add(documents)
            count_documents(sizes, documents)
        # A release that doesn't know the file seals it unchanged after an erasure.
        if has_file and add_sizes(sizes.values()).documents != searcher.num_docs:
            self.remove()
            return self.load(searcher)
        return traits, sizes

    def update(self, traits: TextTraits, sizes: AudienceSizes, document_count: int) -> None:
        """Write the file if it lacks too many documents."""
        if document_count - self._document_count > MAX_LATER_DOCUMENTS:
            with self._path.open("wb") as file:
                np.save(file, np.array([(audience, *size) for audience, size in sizes.items()], np.int64))
                traits.write(file)
            self._document_count = document_count

    def remove(self) -> None:
        self._path.unlink(missing_ok=True)
        self._document_count = 0
