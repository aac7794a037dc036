"""The cache of the graph store: relations in memory, as compressed sparse rows (CSR) for both directions, plus a small
delta of recent relations.

Expanding from many start nodes takes half a millisecond here and fifty milliseconds in Cypher.
"""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from typing import Any, Literal

import numpy as np
from numpy.typing import NDArray

from engine.journal.index_rows import RELATION_COLUMNS
from engine.journal.item_index import ItemIndex
from engine.model.events import RelationRecorded, RelationRetired, RelationsErased
from engine.model.record_format import Record
from engine.model.state import NEVER
from engine.projections.columns.visibility import Columns, Mask, Numbers, Scope, isin_codes, load_numbers
from memql.catalog.catalog import LASTING

Direction = Literal["out", "in", "any"]
_COLUMN_TYPES = {
    "source": np.int64,
    "target": np.int64,
    "kind": np.int32,
    "weight": np.float64,
    "root": np.int64,
    "born": np.int64,
    "died": np.int64,
    "valid_from": np.int64,
    "valid_to": np.int64,
}
BLOCK_ROWS = 65_536
"""Relations that are read at once when all are: their columns fit in the processor's cache."""
_MAX_DELTA_ROWS = 4_096
"""Relations that may stay outside the compressed rows: scanning this many costs some ten microseconds."""


@dataclass(frozen=True, slots=True)
class RelationSteps:
    """Relations followed from start nodes: row numbers of the relations, and the roots where each step starts and
    ends."""

    rows: Numbers
    origins: Numbers
    ends: Numbers
    weights: NDArray[np.float64]


_NO_ROWS = np.empty(0, np.int64)
_NO_STEPS = RelationSteps(_NO_ROWS, _NO_ROWS, _NO_ROWS, np.empty(0, np.float64))


@dataclass(frozen=True, slots=True)
class _CompressedRows:
    """Row numbers of relations sorted by one end: those of root r are `rows[starts[r]:starts[r + 1]]`. Holds all rows
    below `end_row`."""

    starts: Numbers
    rows: Numbers
    end_row: int

    def rows_of(self, roots: Numbers) -> Numbers:
        roots = roots[roots < len(self.starts) - 1]
        begins = self.starts[roots]
        lengths = self.starts[roots + 1] - begins
        ends = np.cumsum(lengths)
        if not len(ends) or not ends[-1]:
            return np.empty(0, np.int64)
        rows: Numbers = self.rows[np.repeat(begins - ends + lengths, lengths) + np.arange(ends[-1])]
        return rows


@dataclass(frozen=True, slots=True)
class _BlockBounds:
    """Bounds of the values of a block, by which most blocks need no check of each row."""

    change_count: int
    last_born: np.int64
    first_died: np.int64
    last_valid_from: np.int64
    first_valid_to: np.int64
    kinds: frozenset[int]
    has_erased: bool

    def all_current(self, scope: Scope, codes: Sequence[int] | None) -> bool:
        """Return whether all relations are current in the scope, and of one of these kinds."""
        return bool(
            not self.has_erased
            and (codes is None or self.kinds.issubset(codes))
            and self.last_born <= scope.position < self.first_died
            and scope.matches_valid_time(self.last_valid_from, self.first_valid_to)
        )


class Adjacency:
    """Every version of every relation by row number, as of `position`. Only the committer's thread writes it."""

    def __init__(self, index: ItemIndex, columns: Columns, position: int) -> None:
        numbers = load_numbers(index.db, "relations", RELATION_COLUMNS)
        self.position = position
        self.count = len(numbers) + 1
        self._columns = columns
        self._arrays: dict[str, NDArray[Any]] = {}
        for name, dtype in _COLUMN_TYPES.items():
            column = np.zeros(max(1024, self.count * 5 // 4), dtype)
            values = numbers[:, RELATION_COLUMNS.index(name)]
            column[1 : self.count] = values.view(np.float64) if name == "weight" else values
            self._arrays[name] = column
        self._arrays["erased"] = np.zeros(len(self._arrays["root"]), np.bool_)
        erased_rows = index.db.execute("SELECT row FROM relations WHERE length(body) = 0").fetchall()
        self._arrays["erased"][[row for (row,) in erased_rows]] = True
        self._out, self._in = self._compress()
        self._bounds: dict[int, _BlockBounds] = {}
        self._block_changes: dict[int, int] = {}
        """How often relations of a block have ended or were erased."""

    def column(self, name: str) -> NDArray[Any]:
        """Return the column `name`, one value per row number."""
        return self._arrays[name][: self.count]

    def _compress(self) -> tuple[_CompressedRows, _CompressedRows]:
        return self._compress_by("source"), self._compress_by("target")

    def _compress_by(self, end: str) -> _CompressedRows:
        ends = self._arrays[end][1 : self.count]
        rows = np.argsort(ends, kind="stable").astype(np.int64) + 1
        counts = np.bincount(ends, minlength=self._columns.count + 1)
        return _CompressedRows(np.concatenate([[0], np.cumsum(counts)]).astype(np.int64), rows, self.count)

    def apply(self, record: Record) -> None:
        """Add the relations of a committed record, and mark those that it ends."""
        for event in record.events:
            match event:
                case RelationRecorded():
                    self._add_relation(event, record.position)
                case RelationRetired():
                    self._end_relation(event.row, record.position)
                case RelationsErased():
                    self._erase_relations(event.roots)
        self.position = record.position
        if self.count - self._out.end_row > max(_MAX_DELTA_ROWS, self.count // 16):
            self._out, self._in = self._compress()

    def _add_relation(self, event: RelationRecorded, position: int) -> None:
        if event.row >= len(self._arrays["root"]):
            for name, array in self._arrays.items():
                self._arrays[name] = np.concatenate([array, np.zeros(len(array), array.dtype)])
        arrays = self._arrays
        arrays["source"][event.row] = event.source
        arrays["target"][event.row] = event.target
        arrays["kind"][event.row] = self._columns.code(event.kind)
        arrays["weight"][event.row] = event.weight
        arrays["root"][event.row] = event.root
        arrays["born"][event.row] = position
        arrays["died"][event.row] = NEVER
        arrays["valid_from"][event.row] = event.valid_from
        arrays["valid_to"][event.row] = event.valid_to
        if event.previous and arrays["died"][event.previous] == NEVER:
            self._end_relation(event.previous, position)
        self.count = max(self.count, event.row + 1)

    def _erase_relations(self, roots: Sequence[int]) -> None:
        """Hide these relations from all reads, unless they show provenance."""
        rows = np.flatnonzero(np.isin(self.column("root"), roots))
        lasting_codes = [self._columns.codes[kind] for kind in LASTING if kind in self._columns.codes]
        self._arrays["erased"][rows] = ~isin_codes(self._arrays["kind"][rows], lasting_codes)
        for block in np.unique(rows // BLOCK_ROWS).tolist():
            self._block_changes[block] = self._block_changes.get(block, 0) + 1

    def rows_at(self, roots: Numbers) -> Numbers:
        """Return all versions of the relations that start or end at these identities, regardless of visibility, without
        erased ones."""
        delta = np.arange(self._out.end_row, self.count)
        is_at_root = np.isin(self._arrays["source"][delta], roots) | np.isin(self._arrays["target"][delta], roots)
        rows = np.unique(np.concatenate([self._out.rows_of(roots), self._in.rows_of(roots), delta[is_at_root]]))
        remaining_rows: Numbers = rows[~self._arrays["erased"][rows]]
        return remaining_rows

    def expand(
        self, scope: Scope, roots: Numbers, direction: Direction = "out", kinds: Sequence[str] | None = None, *,
        max_relations: int, include_retired_sources: bool = False,
    ) -> RelationSteps:  # fmt: skip
        """Return the visible relations from `roots`, in the order of the given roots and then of row numbers.

        A relation is visible if it is current and valid and both its ends are visible. For provenance, followed from
        source to target, the ends may also be retired or no longer valid; with `include_retired_sources` this also
        holds from target to source. Raise `OverflowError` if there are more than `max_relations` relations.
        """
        if not len(roots):
            return _NO_STEPS
        parts = [
            self._expand_direction(scope, roots, side, kinds, max_relations, include_retired_sources)
            for side in (("out", "in") if direction == "any" else (direction,))
        ]
        return parts[0] if len(parts) == 1 else _merge_directions(parts)

    def _find_rows(self, roots: Numbers, direction: Direction) -> Numbers:
        """Return all versions of the relations from these identities, or to them if `direction` is "in"."""
        csr, near_end = (self._out, "source") if direction == "out" else (self._in, "target")
        count = self.count
        rows = csr.rows_of(roots)
        if csr.end_row < count:
            # The last value stands for items beyond: while a record is applied, its relations precede its items.
            is_start = np.zeros(self._columns.count + 1, np.bool_)
            is_start[roots[roots < len(is_start) - 1]] = True
            delta = np.flatnonzero(is_start.take(self._arrays[near_end][csr.end_row : count], mode="clip"))
            rows = np.concatenate([rows, delta + csr.end_row])
        return rows

    def find_adjacent(self, scope: Scope, roots: Numbers, kind: str, max_relations: int) -> tuple[Numbers, Numbers]:
        """Return for each identity the visible version to which a visible relation of this kind leads, and the one from
        which such a relation comes: 0 if there is none, and the last of several. The kind is not one of `LASTING`.

        Equivalent to two calls of `expand`, in half the time. Raise `OverflowError` as it does.
        """
        outgoing, incoming = self._find_rows(roots, "out"), self._find_rows(roots, "in")
        if max(len(outgoing), len(incoming)) > max_relations:
            raise OverflowError(max(len(outgoing), len(incoming)))
        code = self._columns.codes.get(kind, -1)
        outgoing, incoming = (rows[self._arrays["kind"][rows] == code] for rows in (outgoing, incoming))
        source, target = self._arrays["source"], self._arrays["target"]
        origins = np.concatenate([source[outgoing], target[incoming]])
        ends = np.concatenate([target[outgoing], source[incoming]])
        versions, end_versions = np.split(scope.visible_versions(np.concatenate([roots, ends])), [len(roots)])
        order = np.argsort(roots)
        indexes = order[np.searchsorted(roots, origins, sorter=order)]
        is_visible = self.is_current(scope, np.concatenate([outgoing, incoming])) & (end_versions > 0)
        is_visible &= versions[indexes] > 0
        indexes[len(outgoing) :] += len(roots)
        adjacent = np.zeros(2 * len(roots), np.int64)
        adjacent[indexes[is_visible]] = end_versions[is_visible]
        return adjacent[: len(roots)], adjacent[len(roots) :]

    def _expand_direction(
        self, scope: Scope, roots: Numbers, direction: Direction, kinds: Sequence[str] | None,
        max_relations: int, include_retired_sources: bool,
    ) -> RelationSteps:  # fmt: skip
        is_outgoing = direction == "out"
        near_end, far_end = ("source", "target") if is_outgoing else ("target", "source")
        rows = self._find_rows(roots, direction)
        if len(rows) > max_relations:
            raise OverflowError(len(rows))
        if kinds is not None:
            codes = [self._columns.codes[kind] for kind in kinds if kind in self._columns.codes]
            rows = rows[isin_codes(self._arrays["kind"][rows], codes)]
        rows = rows[self.is_current(scope, rows)]
        origins, ends = self._arrays[near_end][rows], self._arrays[far_end][rows]
        is_visible = self.has_visible_ends(scope, rows, origins, ends, is_outgoing or include_retired_sources, kinds)
        return RelationSteps(
            rows[is_visible], origins[is_visible], ends[is_visible], self._arrays["weight"][rows[is_visible]]
        )

    def has_visible_ends(
        self, scope: Scope, rows: Numbers, origins: Numbers, ends: Numbers, reaches_retired: Mask | bool,
        kinds: Sequence[str] | None,
    ) -> Mask:  # fmt: skip
        """Return which of these relations of `kinds` may be followed from their origins to their ends. Provenance may
        start at a retired item, and with `reaches_retired` also lead to one."""
        is_visible: Mask
        is_origin_visible: Mask
        is_visible, is_origin_visible = (scope.visible_versions(np.concatenate([ends, origins])) > 0).reshape(2, -1)
        if kinds is None or not LASTING.isdisjoint(kinds):
            codes = [self._columns.codes[kind] for kind in LASTING if kind in self._columns.codes]
            is_provenance = isin_codes(self._arrays["kind"][rows], codes)
            # A path that reached a retired item by such a relation continues from it, or provenance would end there.
            is_origin_visible[is_provenance] |= scope.last_known_versions(origins[is_provenance]) > 0
            is_provenance &= reaches_retired
            is_visible[is_provenance] |= scope.last_known_versions(ends[is_provenance]) > 0
        return is_visible & is_origin_visible

    def current_rows(self, scope: Scope, block: int, kinds: Sequence[str] | None) -> Numbers | slice:
        """Return the rows of a block of `BLOCK_ROWS` that are current relations of these kinds, whether or not their
        ends are visible: as a slice if these are all of its rows."""
        rows = slice(max(block * BLOCK_ROWS, 1), min((block + 1) * BLOCK_ROWS, self.count))
        codes = None if kinds is None else [self._columns.codes[kind] for kind in kinds if kind in self._columns.codes]
        if rows.stop == (block + 1) * BLOCK_ROWS and self._block_bounds(block, rows).all_current(scope, codes):
            return rows
        mask = self.is_current(scope, rows)
        if codes is not None:
            mask &= isin_codes(self._arrays["kind"][rows], codes)
        return np.flatnonzero(mask) + rows.start

    def candidate_rows(self, scope: Scope) -> Numbers | None:
        """Return rows outside of which the principal may see no relation, ascending; None unless these are few."""
        if isinstance(scope.rows, slice):
            return None
        return np.sort(self._find_rows(np.unique(self._columns.column("root")[scope.rows]), "out"))

    def current_batches(self, scope: Scope, kinds: Sequence[str] | None) -> Iterator[Numbers | slice]:
        """Yield the current relations of these kinds in the order of their rows, as `current_rows` returns them. Some
        whose ends are not visible are left out."""
        candidates = self.candidate_rows(scope)
        if candidates is None:
            yield from (self.current_rows(scope, block, kinds) for block in range(-(-self.count // BLOCK_ROWS)))
            return
        if kinds is not None:
            codes = [self._columns.codes.get(kind, -1) for kind in kinds]
            candidates = candidates[isin_codes(self._arrays["kind"][candidates], codes)]
        candidates = candidates[self.is_current(scope, candidates)]
        yield from (candidates[start : start + BLOCK_ROWS] for start in range(0, len(candidates), BLOCK_ROWS))

    def _block_bounds(self, block: int, rows: slice) -> "_BlockBounds":
        """Return the bounds of a complete block. They are computed again after one of its relations has ended."""
        change_count = self._block_changes.get(block, 0)
        bounds = self._bounds.get(block)
        if bounds is None or bounds.change_count != change_count:
            arrays = self._arrays
            bounds = self._bounds[block] = _BlockBounds(
                change_count, arrays["born"][rows].max(), arrays["died"][rows].min(), arrays["valid_from"][rows].max(),
                arrays["valid_to"][rows].min(), frozenset(np.unique(arrays["kind"][rows]).tolist()),
                bool(arrays["erased"][rows].any()),
            )  # fmt: skip
        return bounds

    def _end_relation(self, row: int, position: int) -> None:
        self._arrays["died"][row] = position
        # Only afterwards: bounds that a reader computes meanwhile are then not used again.
        self._block_changes[row // BLOCK_ROWS] = self._block_changes.get(row // BLOCK_ROWS, 0) + 1

    def is_current(self, scope: Scope, rows: Numbers | slice) -> Mask:
        """Return which of these rows are the current version of a relation and valid at the valid time of `scope`."""
        arrays = self._arrays
        matches_position = scope.matches_position(arrays["born"][rows], arrays["died"][rows])
        matches_validity = scope.matches_valid_time(arrays["valid_from"][rows], arrays["valid_to"][rows])
        mask: Mask = matches_position & matches_validity & ~arrays["erased"][rows]
        return mask

    def connections_of(self, root: int, max_relations: int) -> frozenset[tuple[int, int]] | None:
        """Return all relations that the identity has or ever had, regardless of visibility, as distinct pairs: the code
        of the kind and the root of the other end. None if there are more than `max_relations`."""
        count = self.count
        connections: set[tuple[int, int]] = set()
        for csr, near_end, far_end in ((self._out, "source", "target"), (self._in, "target", "source")):
            rows = csr.rows_of(np.array([root]))
            delta = np.arange(csr.end_row, count)
            rows = np.concatenate([rows, delta[self._arrays[near_end][delta] == root]])
            if len(rows) > max_relations:
                return None
            connections.update(
                zip(self._arrays["kind"][rows].tolist(), self._arrays[far_end][rows].tolist(), strict=True)
            )
        return frozenset(connections)

    def current_neighbours(
        self, kind: str, root: int, direction: Literal["out", "in"] = "out"
    ) -> list[tuple[int, int]]:
        """Return the row number and the other end of the current relations of `kind` from or to `root`, regardless of
        visibility. Decisions on commands use it."""
        csr, near_end, far_end = (
            (self._out, "source", "target") if direction == "out" else (self._in, "target", "source")
        )
        rows = csr.rows_of(np.array([root]))
        delta = np.arange(csr.end_row, self.count)
        rows = np.concatenate([rows, delta[self._arrays[near_end][delta] == root]])
        code = self._columns.codes.get(kind, -1)
        is_current = (self._arrays["died"][rows] == NEVER) & ~self._arrays["erased"][rows]
        rows = rows[(self._arrays["kind"][rows] == code) & is_current]
        return list(zip(rows.tolist(), self._arrays[far_end][rows].tolist(), strict=True))


def _merge_directions(parts: Sequence[RelationSteps]) -> RelationSteps:
    """Merge the steps of both directions. A relation from a root to itself counts as one step."""
    rows, first = np.unique(
        np.stack([np.concatenate([p.rows for p in parts]), np.concatenate([p.origins for p in parts])]),
        axis=1, return_index=True,
    )  # fmt: skip
    ends = np.concatenate([p.ends for p in parts])[first]
    weights = np.concatenate([p.weights for p in parts])[first]
    return RelationSteps(rows[0], rows[1], ends, weights)
