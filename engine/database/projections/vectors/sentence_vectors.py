"""Find where the vectors of some sentences are stored, so that a reader unpacks only those that it needs."""

from collections.abc import Iterator, Sequence
from functools import cached_property

import numpy as np

from engine.database.projections.columns.version_columns import Rows
from engine.database.projections.vectors.nearest import DenseIds, Mask, Offsets, Scores, UnitVectors
from engine.database.projections.vectors.snapshot import ALL_ROWS, SpaceSnapshot

_MAX_UNPACKED = 1_000
"""Up to so many vectors are unpacked once for all products, which costs less than finding them for each."""


class SentenceVectors:
    """For a character of each version, the vector of the sentence that begins there in one of `sentence_spaces`, or
    else that of its passage in one of `passage_spaces`, or zeros."""

    def __init__(
        self,
        sentence_spaces: Sequence[SpaceSnapshot],
        passage_spaces: Sequence[SpaceSnapshot],
        width: int,
        dense_ids: DenseIds,
        starts: Offsets,
    ) -> None:
        self._width = width
        self._spaces: list[tuple[SpaceSnapshot, Offsets]] = []
        """Each with the offset of each sentence's vector in it, or -1."""
        self.has_vector: Mask = np.zeros(len(starts), np.bool_)

        for number, space in enumerate((*sentence_spaces, *passage_spaces)):
            missing = np.flatnonzero(~self.has_vector)
            if not len(missing):
                break

            is_exact = number < len(sentence_spaces)
            offsets = np.full(len(starts), -1)
            offsets[missing] = space.locate_characters(dense_ids[missing], starts[missing], is_exact=is_exact)
            self._spaces.append((space, offsets))
            self.has_vector |= offsets >= 0

    def read(self) -> UnitVectors:
        vectors = np.zeros((len(self.has_vector), self._width), np.float32)
        for space, is_here, offsets in self._locate(ALL_ROWS):
            vectors[is_here] = space.read_row_vectors(offsets)
        return vectors

    def multiply(self, query: UnitVectors, rows: Rows = ALL_ROWS) -> Scores:
        """Return the products of the vectors of these sentences with a query, without a copy of very many."""
        if len(self.has_vector) <= _MAX_UNPACKED:
            unpacked_products: Scores = self._unpacked[rows] @ query
            return unpacked_products

        products = np.zeros(len(self.has_vector[rows]), np.float32)
        for space, is_here, offsets in self._locate(rows):
            products[is_here] = space.multiply_rows(offsets, query)
        return products

    @cached_property
    def _unpacked(self) -> UnitVectors:
        return self.read()

    def _locate(self, rows: Rows) -> Iterator[tuple[SpaceSnapshot, Mask, Offsets]]:
        """Yield each space that has vectors of these sentences, of which it has them, and where."""
        for space, all_offsets in self._spaces:
            offsets = all_offsets[rows]
            if (is_here := offsets >= 0).any():
                yield space, is_here, offsets[is_here]
