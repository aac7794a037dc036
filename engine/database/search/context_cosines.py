"""Compare items with the vector of a query: each alone, and averaged with its neighbours in the stream."""

from collections.abc import Callable
from typing import NamedTuple

import numpy as np

from engine.database.read.read_view import ReadView
from engine.database.search.ranking import DenseIds, Scores, Signal
from engine.database.search.signals import Vector
from engine.database.search.weights import SEARCH_WEIGHTS
from engine.embedding.calibration import REFERENCE, Calibration

NEIGHBOUR_WEIGHT = SEARCH_WEIGHTS["neighbour"]

FindNeighbours = Callable[[DenseIds], tuple[DenseIds, DenseIds]]


class _Cosines(NamedTuple):
    own: Scores
    around: Scores
    calibrated_around: Scores


class CosineSignals:
    """The signals of one unit vector of a model. A long text counts with its nearest passage, and an item without a
    vector has the score 0."""

    def __init__(self, view: ReadView, model: str, query: Vector, calibration: Calibration) -> None:
        self._view = view
        self._model = model
        self._query = query
        self._calibration = calibration
        self._cache: dict[bytes, _Cosines] = {}

    def create_signal(self, weight: float) -> Signal:
        """Return the signal for a search without context."""
        return self._create_own_signal(weight, lambda dense_ids: self._read_vectors(dense_ids) @ self._query)

    def create_question_signals(self, weight: float, context_weight: float, neighbours: FindNeighbours) -> list[Signal]:
        """Return the signals of an item's own vector, and of its average with those of its neighbours."""
        return [
            self._create_own_signal(weight, lambda dense_ids: self._compare(dense_ids, neighbours).own),
            Signal(
                "meaning around",
                context_weight,
                lambda dense_ids: self._compare(dense_ids, neighbours).around,
                1.0,
                lambda dense_ids: self._compare(dense_ids, neighbours).calibrated_around,
            ),
        ]

    def _create_own_signal(self, weight: float, cosines: Callable[[DenseIds], Scores]) -> Signal:
        if self._calibration == REFERENCE:
            return Signal("meaning", weight, cosines, 1.0)
        convert = self._calibration.convert_matches
        return Signal("meaning", weight, cosines, 1.0, lambda dense_ids: convert(cosines(dense_ids)))

    def _read_vectors(self, dense_ids: DenseIds) -> Vector:
        return self._view.stores.vectors.unit_vectors(self._model, len(self._query), dense_ids, self._query)

    def _compare(self, dense_ids: DenseIds, neighbours: FindNeighbours) -> _Cosines:
        if (cached := self._cache.get(dense_ids.tobytes())) is not None:
            return cached
        rows = self._read_vectors(np.concatenate([dense_ids, *neighbours(dense_ids)]))
        rows = rows.reshape(3, len(dense_ids), len(self._query))
        has_vector = None if self._calibration == REFERENCE else rows.any(axis=2)
        vectors, mean, following = rows
        # In place: each of these arrays is as large as the processor's cache.
        mean += following
        mean *= np.float32(NEIGHBOUR_WEIGHT)
        mean += vectors
        lengths = np.sqrt(np.einsum("ij,ij->i", mean, mean))
        around = calibrated = mean @ self._query / np.where(lengths > 0, lengths, np.float32(1))
        if has_vector is not None:
            weights = np.array([1, NEIGHBOUR_WEIGHT, NEIGHBOUR_WEIGHT], np.float32) @ has_vector
            calibrated = self._calibration.convert_sums(around * lengths, lengths, weights)
        cosines = self._cache[dense_ids.tobytes()] = _Cosines(vectors @ self._query, around, calibrated)
        return cosines
