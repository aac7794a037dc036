"""Find the last change of an item or relation that still has an effect.

An undo records new versions, so their numbers don't tell whether an item is as some record has left it.
"""

from bisect import bisect_left
from collections import defaultdict
from collections.abc import Callable, Collection, Set

import numpy as np

from engine.database.journal.provenance import VersionState
from engine.database.projections.columns.version_columns import Numbers
from engine.database.write.erasure.stored_items import StoredItems
from engine.model.commands import Undo
from engine.model.events import RecordUndone
from engine.model.state import ItemState, RelationState


class ChangeHistory:
    """The positions at which some items and relations got a version or were retired.

    They are read for all of `states` at once, since the versions of a relation are found among those at its source.
    """

    def __init__(self, data: StoredItems, states: Collection[VersionState]) -> None:
        self._data = data
        self._undone_positions: dict[int, Set[int]] = {}

        item_roots = np.array([state.root for state in states if isinstance(state, ItemState)], np.int64)
        _, versions = data.columns.versions(item_roots, data.columns.position)
        self._item_changes = _group_changes(data.columns.column, versions)

        relation_roots = np.array([state.root for state in states if isinstance(state, RelationState)], np.int64)
        rows = data.relation_versions(relation_roots)
        self._relation_changes = _group_changes(data.relation_column, rows)

    def find_lasting_change(self, state: VersionState, after: int, before: int) -> int:
        """Return the position of the last change before the position `before`, or 0 if there is none. An undo that is
        later than `after` doesn't count, and neither do the changes that it took back."""
        changes_by_root = self._item_changes if isinstance(state, ItemState) else self._relation_changes
        changes = changes_by_root.get(state.root, [])

        index = bisect_left(changes, before) - 1
        while index >= 0 and changes[index] > after:
            first_undone = self._find_first_undone(changes, index)
            if first_undone is None:
                break
            index = first_undone - 1
        return changes[index] if index >= 0 else 0

    def _find_first_undone(self, changes: list[int], index: int) -> int | None:
        """Return the index of the first of the changes that the one at `index` took back; None if it took none back."""
        record = self._data.record(changes[index])
        if record.position not in self._undone_positions:
            undone_events = (event for event in record.events if isinstance(event, RecordUndone))
            self._undone_positions[record.position] = {event.position for event in undone_events}
        undone_positions = self._undone_positions[record.position]

        # An undo of single nodes names no record. It takes back their deletion, which was their last change.
        if record.command == Undo.__name__ and not undone_positions:
            return index - 1 if index else None
        return next((earlier for earlier in range(index) if changes[earlier] in undone_positions), None)


def _group_changes(read_column: Callable[[str], Numbers], versions: Numbers) -> dict[int, list[int]]:
    """Return the positions at which these versions began or ended, ascending, by their root."""
    roots, starts, ends = (read_column(name)[versions].tolist() for name in ("root", "born", "died"))
    positions: defaultdict[int, set[int]] = defaultdict(set)
    for root, start, end in zip(roots, starts, ends, strict=True):
        positions[root].update((start, end))
    return {root: sorted(changes) for root, changes in positions.items()}


def has_same_content(first: VersionState, second: VersionState) -> bool:
    """Return whether two versions of one item or relation agree in all that an undo restores."""
    return _describe_content(first) == _describe_content(second)


def _describe_content(state: VersionState) -> tuple[object, ...]:
    labels_or_weight = state.labels if isinstance(state, ItemState) else state.weight
    return labels_or_weight, state.valid_from, state.valid_to, state.properties
