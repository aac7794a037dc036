"""How much of each text is questions, how many names it has, and how many passages and words, in memory: every
search needs this of many versions, and it never changes."""

from typing import BinaryIO, TypeVar

import numpy as np
from numpy.typing import NDArray

from engine.database.projections.texts.documents import DenseIds, DocumentNumbers, Scores

_MAX_PERCENT = 100

Trait = TypeVar("Trait", np.int8, np.int32)


class TextTraits:
    """The traits of all versions in the index, by dense id; 0 for versions without text. One thread writes, and any may
    read."""

    def __init__(self) -> None:
        # The last row stays 0: it stands for all versions beyond.
        self._question_percents = np.zeros(1, np.int8)
        self._name_counts = np.zeros(1, np.int8)
        self._passage_counts = np.zeros(1, np.int32)
        self._word_counts = np.zeros(1, np.int32)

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
        self._word_counts[versions] = np.bincount(indexes, documents.length)
        self._question_percents[versions] = least_percents
        self._name_counts[versions] = most_names
        self._passage_counts[versions] = np.bincount(indexes)

    def remove(self, dense_ids: DenseIds) -> None:
        for values in (self._question_percents, self._name_counts, self._passage_counts, self._word_counts):
            values[dense_ids] = 0

    def find_end(self) -> int:
        """Return the dense id after that of the last text."""
        return int(np.flatnonzero(self._passage_counts).max(initial=-1)) + 1

    def write(self, file: BinaryIO) -> None:
        length = self.find_end() + 1
        for values in (self._question_percents, self._name_counts, self._passage_counts, self._word_counts):
            np.save(file, values[:length])

    def read(self, file: BinaryIO) -> None:
        """Replace all traits by those that `write` has written."""
        self._question_percents, self._name_counts = np.load(file), np.load(file)
        self._passage_counts, self._word_counts = np.load(file), np.load(file)

    def question_shares(self, dense_ids: DenseIds) -> Scores:
        """Return how much of each version is questions, from 0 to 1."""
        shares: Scores = (self._question_percents.take(dense_ids, mode="clip") / _MAX_PERCENT).astype(np.float32)
        return shares

    def name_counts(self, dense_ids: DenseIds) -> Scores:
        counts: Scores = self._name_counts.take(dense_ids, mode="clip").astype(np.float32)
        return counts

    def has_passages(self, dense: int) -> bool:
        return bool(self._passage_counts.take(dense, mode="clip") > 1)

    def passage_counts(self, dense_ids: DenseIds) -> NDArray[np.int32]:
        return self._passage_counts.take(dense_ids, mode="clip")

    def word_counts(self, dense_ids: DenseIds) -> NDArray[np.int32]:
        return self._word_counts.take(dense_ids, mode="clip")


def _extend(values: NDArray[Trait], length: int) -> NDArray[Trait]:
    return np.concatenate([values, np.zeros(length - len(values), values.dtype)])
