"""The shape of each version of a plain node or of a relation at one: its labels or type, and its property names.

Shapes are counted for each audience. An erasure subtracts its rows, so the names that remain are known without reading
any other item.
"""

from collections import Counter
from collections.abc import Iterable, Mapping

import numpy as np
from numpy.typing import NDArray

from engine.database.projections.columns.version_columns import Numbers

type Shape = tuple[tuple[str, ...], tuple[str, ...]]
"""The labels of a node or the type of a relation, and the names of the properties."""
type ShapeUse = tuple[int, ...]
"""The code of a shape, then that of the owner of the node or of each end; 0 for the organization."""


class ShapeTable:
    """The shapes of either nodes or relations. Not thread-safe."""

    def __init__(self, shapes: Mapping[int, Shape] | None = None, codes: NDArray[np.int32] | None = None) -> None:
        self.shapes = dict(shapes or {})
        self.codes = np.zeros(1, np.int32) if codes is None else codes
        """The code of each row's shape; 0 if it is not plain, erased, or not known yet."""
        self.counts: Counter[ShapeUse] = Counter()
        self.next_row = 1
        """The first row that `counts` does not cover."""
        self._code_by_shape = {shape: code for code, shape in self.shapes.items()}
        self._last_code = max(self.shapes, default=0)

    def copy(self) -> ShapeTable:
        """Return a table with the shapes of the counted rows, which has counted none."""
        return ShapeTable(self.shapes, self.codes[: self.next_row].copy())

    def reserve(self, count: int) -> None:
        """Let `codes` have at least so many rows."""
        if count > len(self.codes):
            larger = np.zeros(2 * count, np.int32)
            larger[: len(self.codes)] = self.codes
            self.codes = larger

    def assign(self, shapes: Mapping[int, Shape]) -> None:
        """Set the shapes of rows that are not counted."""
        for shape in set(shapes.values()).difference(self._code_by_shape):
            self._last_code += 1
            self._code_by_shape[shape] = self._last_code
            self.shapes[self._last_code] = shape

        self.reserve(max(shapes, default=0) + 1)
        self.codes[list(shapes)] = [self._code_by_shape[shape] for shape in shapes.values()]

    def fill(self, rows: Numbers, shape: Shape) -> None:
        """Like `assign`, for ascending rows of one shape."""
        if len(rows):
            self.assign({int(rows[-1]): shape})
            self.codes[rows] = self._code_by_shape[shape]

    def add(self, rows: Numbers, owners: Iterable[Numbers]) -> list[ShapeUse]:
        """Count rows that have shapes. Return the uses that are new."""
        counts = self._count(rows, owners)
        new_uses = [use for use in counts if use not in self.counts]
        self.counts.update(counts)
        return new_uses

    def remove(self, rows: Numbers, owners: Iterable[Numbers]) -> None:
        """Subtract counted rows, and drop the shapes that no counted row has any more."""
        self.counts -= self._count(rows, owners)
        self.codes[rows] = 0
        for code in self.shapes.keys() - {use[0] for use in self.counts}:
            del self._code_by_shape[self.shapes.pop(code)]

    def _count(self, rows: Numbers, owners: Iterable[Numbers]) -> Counter[ShapeUse]:
        parts = [self.codes[rows].astype(np.int64), *owners]
        sizes = [int(part.max(initial=0)) + 1 for part in parts]
        keys, counts = np.unique(np.ravel_multi_index(parts, sizes), return_counts=True)
        uses = zip(*(part.tolist() for part in np.unravel_index(keys, sizes)), strict=True)
        return Counter(dict(zip(uses, counts.tolist(), strict=True)))
