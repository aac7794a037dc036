"""The cache of the graph store: relations in memory, as columns with an index for each direction.

Expanding from many start nodes takes half a millisecond here and fifty milliseconds in Cypher.
"""

from collections.abc import Iterable, Iterator, Sequence, Set
from copy import copy
from dataclasses import dataclass
from typing import Any, Literal, Self

import numpy as np
from numpy.typing import NDArray

from engine.database.journal.index_rows import RELATION_COLUMNS
from engine.database.journal.item_index import ItemIndex
from engine.database.journal.journal import JournalError
from engine.database.journal.relation_blocks import RelationBlock, count_block_rows, scan_blocks
from engine.database.projections.columns.array_file import Arrays
from engine.database.projections.columns.end_index import MAX_UNSORTED_ROWS, EndIndex
from engine.database.projections.columns.typed_lists import TypedListCache, TypedLists
from engine.database.projections.columns.version_columns import (
    Columns,
    Mask,
    Numbers,
    Table,
    copy_rows,
    double_capacity,
    isin_codes,
    load_table,
)
from engine.database.projections.columns.visibility import Scope
from engine.model.events import RelationRecorded, RelationRetired, RelationsErased
from engine.model.record_format import Record
from engine.model.relation_runs import RelationRun, collapse_column
from engine.model.state import NEVER, RelationState
from memql.catalog.kinds import LASTING
from memql.types.values import FOREVER

Direction = Literal["out", "in", "any"]
_COLUMN_TYPES: dict[str, type[np.generic]] = {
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
_FAR_ENDS: dict[Direction, str] = {"out": "target", "in": "source"}
BLOCK_ROWS = 65_536
"""Relations that are read at once when all are: their columns fit in the processor's cache."""


@dataclass(frozen=True, slots=True)
class RelationSteps:
    """Relations followed from start nodes: row numbers of the relations, and the roots where each step starts and
    ends."""

    rows: Numbers
    origins: Numbers
    ends: Numbers
    weights: NDArray[np.float64]

    def take(self, selection: Numbers | Mask) -> RelationSteps:
        return RelationSteps(
            self.rows[selection], self.origins[selection], self.ends[selection], self.weights[selection]
        )


_NO_ROWS = np.empty(0, np.int64)
_NO_STEPS = RelationSteps(_NO_ROWS, _NO_ROWS, _NO_ROWS, np.empty(0, np.float64))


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


def _load_relations(index: ItemIndex) -> Table:
    table = load_table(index.db, "relations", RELATION_COLUMNS, _COLUMN_TYPES, count_block_rows(index.db))
    for block in scan_blocks(index.db):
        if block.rows.stop <= table.count:
            _fill_rows(table.arrays, block.first_row, block, block.kinds, block.born, block.valid_from)
    if not table.arrays["root"][1 : table.count].all():
        raise JournalError("rows of relations are missing")

    is_erased = table.arrays["erased"] = np.zeros(len(table.arrays["root"]), np.bool_)
    is_erased[[row for (row,) in index.db.execute("SELECT row FROM relations WHERE length(body) = 0")]] = True
    return table


def _fill_rows(
    arrays: Arrays, first_row: int, relations: RelationBlock | RelationRun, kinds: list[int], born: int, valid_from: int
) -> None:
    """Set the columns of consecutive first versions. A single kind is that of all."""
    rows = slice(first_row, first_row + len(relations.sources))
    arrays["source"][rows] = relations.sources
    arrays["target"][rows] = relations.targets
    arrays["kind"][rows] = kinds
    arrays["weight"][rows] = collapse_column(relations.weights)
    arrays["root"][rows] = np.arange(rows.start, rows.stop)
    arrays["born"][rows] = born
    arrays["died"][rows] = NEVER
    arrays["valid_from"][rows] = valid_from
    arrays["valid_to"][rows] = FOREVER


class Adjacency:
    """Every version of every relation by row number, as of `position`. Only the committer's thread writes it."""

    def __init__(
        self, index: ItemIndex, columns: Columns, position: int, checkpoint: Table | None = None,
        ends: dict[str, EndIndex] | None = None,
    ) -> None:  # fmt: skip
        self.position = position
        self._columns = columns
        table = checkpoint or _load_relations(index)
        self.count, self._arrays = table.count, table.arrays
        self.ends = ends or {end: EndIndex.build(self.column(end)) for end in ("source", "target")}
        """Replaced instead of changed, since reads run concurrently."""
        self._bounds: dict[int, _BlockBounds] = {}
        self._block_changes: dict[int, int] = {}
        """How often relations of a block have ended or were erased."""
        self._typed_lists: TypedListCache | None = TypedListCache()

    def column(self, name: str) -> NDArray[Any]:
        """Return the column `name`, one value per row number."""
        return self._arrays[name][: self.count]

    def are_of_kinds(self, rows: Numbers | slice, kinds: Iterable[str]) -> Mask:
        return isin_codes(self._arrays["kind"][rows], self._columns.find_codes(kinds))

    def snapshot(self) -> Arrays:
        """Return all columns, with copies of those that later records change."""
        arrays = {name: self.column(name) for name in self._arrays}
        return arrays | {name: arrays[name].copy() for name in ("died", "erased")}

    def copy_with(self, columns: Columns, relations: Sequence[RelationState], deleted: Set[int]) -> Self:
        """Return a copy with these new or changed versions and without the deleted ones, for a `DraftView`."""
        result = copy(self)
        result.count = max([self.count, *(relation.row + 1 for relation in relations)])
        result._columns, result._bounds, result._block_changes = columns, {}, {}
        result._typed_lists = None
        arrays = result._arrays = copy_rows(self._arrays, self.count, result.count)
        for relation in relations:
            for name in _COLUMN_TYPES:
                arrays[name][relation.row] = columns.codes[relation.kind] if name == "kind" else getattr(relation, name)
        arrays["died"][list(deleted)] = columns.position
        return result

    def apply(self, record: Record) -> None:
        """Add the relations of a committed record, and mark those that it ends."""
        for event in record.list_runs_and_events():
            match event:
                case RelationRecorded():
                    self._add_relation(event, record.position)
                case RelationRun():
                    self._add_run(event, record.position)
                case RelationRetired():
                    self._end_relation(event.row, record.position)
                case RelationsErased():
                    self._erase_relations(event.roots)
        self.position = record.position
        if self.count - self.ends["source"].end_row > MAX_UNSORTED_ROWS:
            self.ends = {end: index.extend(self.column(end)) for end, index in self.ends.items()}

    def _add_run(self, run: RelationRun, position: int) -> None:
        first = run.events[0]
        end = first.row + len(run.events)
        while end > len(self._arrays["root"]):
            double_capacity(self._arrays)

        kinds = list(map(self._columns.code, collapse_column(run.kinds)))
        _fill_rows(self._arrays, first.row, run, kinds, position, first.valid_from)
        self.count = max(self.count, end)

    def _add_relation(self, event: RelationRecorded, position: int) -> None:
        if event.row >= len(self._arrays["root"]):
            double_capacity(self._arrays)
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
        rows = self.versions(roots)
        self._arrays["erased"][rows] = ~self.are_of_kinds(rows, LASTING)
        for block in np.unique(rows // BLOCK_ROWS).tolist():
            self._block_changes[block] = self._block_changes.get(block, 0) + 1

    def versions(self, roots: Sequence[int] | Numbers) -> Numbers:
        """Return the rows of all versions of these relations, ascending. The ends of a relation never change."""
        first_rows = np.asarray(roots, np.int64)
        rows = self._find_rows(np.unique(self._arrays["source"][first_rows[first_rows < self.count]]), "out")
        return np.sort(rows[np.isin(self._arrays["root"][rows], first_rows)])

    def count_at(self, roots: Numbers) -> int:
        """Return how many versions of relations start or end at these identities, regardless of visibility."""
        return len(self._find_rows(roots, "out")) + len(self._find_rows(roots, "in"))

    def estimate_counts(self, roots: Numbers) -> Numbers:
        """Return about how many versions of relations end at each identity, regardless of visibility."""
        return self.ends["target"].count(roots)

    def estimate_degrees(self, roots: Numbers, direction: Direction) -> Numbers:
        """Like `estimate_counts`, for any direction."""
        if direction == "any":
            return self.ends["source"].count(roots) + self.ends["target"].count(roots)
        return self.ends["source" if direction == "out" else "target"].count(roots)

    def find_typed_lists(self, roots: Numbers, direction: Direction, kinds: Sequence[str] | None) -> TypedLists | None:
        """Return the lists of these kinds for a step from `roots`; None while `expand` is cheaper."""
        if self._typed_lists is None:
            return None

        def estimate_rows() -> int:
            return len(roots) + int(self.estimate_degrees(roots, direction).sum())

        codes = None if kinds is None else tuple(sorted(self._columns.find_codes(kinds)))
        return self._typed_lists.get_lists((codes, direction), self.column, self.count, estimate_rows)

    def find_hubs(self, scope: Scope, roots: Numbers, kind: str, max_relations: int) -> Numbers:
        """Return those of the distinct identities to which more than `max_relations` visible relations of a kind lead.
        The newest relations usually tell that, so the time doesn't grow with their number."""
        hubs, source, target = roots[:0], self._arrays["source"], self.column("target")
        for limit in (4 * max_relations, 0):
            rows = self.ends["target"].find(target, np.setdiff1d(roots, hubs), limit)
            rows = rows[self.are_of_kinds(rows, [kind]) & self.is_current(scope, rows)]
            has_visible_source = scope.visible_versions(source[rows]) > 0
            ends, counts = np.unique(target[rows[has_visible_source]], return_counts=True)
            hubs = np.union1d(hubs, ends[counts > max_relations])
            if self.estimate_counts(np.setdiff1d(roots, hubs)).max(initial=0) <= limit:
                break
        return hubs

    def rows_at(self, roots: Numbers) -> Numbers:
        """Return all versions of the relations that start or end at these identities, regardless of visibility, without
        erased ones."""
        rows = np.union1d(self._find_rows(roots, "out"), self._find_rows(roots, "in"))
        remaining_rows: Numbers = rows[~self._arrays["erased"][rows]]
        return remaining_rows

    def find_current(self, roots: Numbers, direction: Direction, kind: str, position: int) -> Numbers:
        """Return the rows of the relations of a kind from or to these identities that are current at a position,
        regardless of the visibility of their ends."""
        rows = self._find_rows(roots, direction)
        rows = rows[self._arrays["kind"][rows] == self._columns.codes.get(kind, -1)]
        current: Numbers = rows[(self._arrays["born"][rows] <= position) & (self._arrays["died"][rows] > position)]
        return current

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
        end = "source" if direction == "out" else "target"
        return self.ends[end].find(self.column(end), roots)

    def find_adjacent(self, scope: Scope, roots: Numbers, kind: str, max_relations: int) -> tuple[Numbers, Numbers]:
        """Return for each identity the visible version to which a visible relation of this kind leads, and the one from
        which such a relation comes: 0 if there is none, and the last of several. The kind is not one of `LASTING`.

        Equivalent to two calls of `expand`, in half the time. Raise `OverflowError` as it does.
        """
        if (code := self._columns.codes.get(kind)) is None:
            return np.zeros(len(roots), np.int64), np.zeros(len(roots), np.int64)
        outgoing, incoming = self._find_rows(roots, "out"), self._find_rows(roots, "in")
        if max(len(outgoing), len(incoming)) > max_relations:
            raise OverflowError(max(len(outgoing), len(incoming)))
        outgoing, incoming = (rows[self._arrays["kind"][rows] == code] for rows in (outgoing, incoming))
        source, target = self._arrays["source"], self._arrays["target"]
        origins = np.concatenate([source[outgoing], target[incoming]])
        ends = np.concatenate([target[outgoing], source[incoming]])
        versions = scope.visible_versions(np.concatenate([roots, ends]))
        end_versions = versions[len(roots) :]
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
            rows = rows[self.are_of_kinds(rows, kinds)]
        rows = rows[self.is_current(scope, rows)]
        origins, ends = self._arrays[near_end][rows], self._arrays[far_end][rows]
        is_visible = self.has_visible_ends(scope, rows, origins, ends, is_outgoing or include_retired_sources, kinds)
        rows = rows[is_visible]
        return RelationSteps(rows, origins[is_visible], ends[is_visible], self._arrays["weight"][rows])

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
            is_provenance = self.are_of_kinds(rows, LASTING)
            # A path that reached a retired item by such a relation continues from it, or provenance would end there.
            is_origin_visible[is_provenance] |= scope.last_known_versions(origins[is_provenance]) > 0
            is_provenance &= reaches_retired
            is_visible[is_provenance] |= scope.last_known_versions(ends[is_provenance]) > 0
        return is_visible & is_origin_visible

    def current_rows(self, scope: Scope, block: int, kinds: Sequence[str] | None) -> Numbers | slice:
        """Return the rows of a block of `BLOCK_ROWS` that are current relations of these kinds, whether or not their
        ends are visible: as a slice if these are all of its rows."""
        rows = slice(max(block * BLOCK_ROWS, 1), min((block + 1) * BLOCK_ROWS, self.count))
        codes = None if kinds is None else self._columns.find_codes(kinds)
        if rows.stop == (block + 1) * BLOCK_ROWS:
            bounds = self._block_bounds(block)
            if bounds.all_current(scope, codes):
                return rows
            if codes is not None and bounds.kinds.isdisjoint(codes):
                return _NO_ROWS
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
            candidates = candidates[self.are_of_kinds(candidates, kinds)]
        candidates = candidates[self.is_current(scope, candidates)]
        yield from (candidates[start : start + BLOCK_ROWS] for start in range(0, len(candidates), BLOCK_ROWS))

    def _block_bounds(self, block: int) -> _BlockBounds:
        """Return the bounds of a complete block. They are computed again after one of its relations has ended."""
        change_count = self._block_changes.get(block, 0)
        bounds = self._bounds.get(block)
        if bounds is None or bounds.change_count != change_count:
            arrays = self._arrays
            rows = slice(max(block * BLOCK_ROWS, 1), (block + 1) * BLOCK_ROWS)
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
        if isinstance(rows, slice) or len(rows) <= BLOCK_ROWS // 8:
            return self._test_current(scope, rows)

        blocks = rows // BLOCK_ROWS
        is_block_current = np.zeros(blocks.max() + 1, np.bool_)
        for block in range(blocks.min(), min(len(is_block_current), self.count // BLOCK_ROWS)):
            is_block_current[block] = self._block_bounds(block).all_current(scope, None)
        mask: Mask = is_block_current.take(blocks) & (rows > 0)
        others = np.flatnonzero(~mask)
        mask[others] = self._test_current(scope, rows[others])
        return mask

    def _test_current(self, scope: Scope, rows: Numbers | slice) -> Mask:
        arrays = self._arrays
        matches_position = scope.matches_position(arrays["born"][rows], arrays["died"][rows])
        matches_validity = scope.matches_valid_time(arrays["valid_from"][rows], arrays["valid_to"][rows])
        mask: Mask = matches_position & matches_validity & ~arrays["erased"][rows]
        return mask

    def connections_of(self, root: int, max_relations: int) -> frozenset[tuple[int, int]] | None:
        """Return all relations that the identity has or ever had, regardless of visibility, as distinct pairs: the code
        of the kind and the root of the other end. None if there are more than `max_relations`."""
        connections: set[tuple[int, int]] = set()
        for direction, far_end in _FAR_ENDS.items():
            rows = self._find_rows(np.array([root]), direction)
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
        rows, far_end = self._find_rows(np.array([root]), direction), _FAR_ENDS[direction]
        code = self._columns.codes.get(kind, -1)
        is_current = (self._arrays["died"][rows] == NEVER) & ~self._arrays["erased"][rows]
        rows = rows[(self._arrays["kind"][rows] == code) & is_current]
        return list(zip(rows.tolist(), self._arrays[far_end][rows].tolist(), strict=True))


def _merge_directions(parts: Sequence[RelationSteps]) -> RelationSteps:
    """Merge the steps of both directions. A relation from a root to itself counts as one step."""
    outgoing, incoming = parts
    steps = RelationSteps(
        np.concatenate([outgoing.rows, incoming.rows]),
        np.concatenate([outgoing.origins, incoming.origins]),
        np.concatenate([outgoing.ends, incoming.ends]),
        np.concatenate([outgoing.weights, incoming.weights]),
    )
    keys = 2 * steps.rows + (steps.origins > steps.ends)
    return steps.take(np.unique(keys, return_index=True)[1])
