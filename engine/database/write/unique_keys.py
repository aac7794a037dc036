"""Find the current versions that have a key of a uniqueness constraint, committed or not.

The committer has its own hash indexes: those of queries have all labels, and any reader can lock or evict them.
"""

from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence, Set
from typing import TypeAlias

import numpy as np

from engine.database.journal.item_index import ItemIndex
from engine.database.projections.columns.key_index import KeyIndex, read_key
from engine.database.projections.columns.visibility import Columns, isin_codes
from engine.model.references import DOMAINS
from engine.model.state import NEVER, ItemState
from memql.catalog.catalog import Catalog
from memql.catalog.indexes import IndexDefinition

Key: TypeAlias = tuple[object, ...]
_ROWS_PER_READ = 2_000


def has_label(item: ItemState, label: str) -> bool:
    return label == item.kind or label in item.labels


def read_unique_key(constraint: IndexDefinition, item: ItemState) -> Key | None:
    """Return the key of a version; None if it is retired, or lacks the label or one of the properties."""
    if item.retired or not has_label(item, constraint.label):
        return None
    key = read_key(item, constraint.keys)
    return None if None in key else key


class CommittedKeys:
    """An index of committed versions for each constraint, updated when it is needed. Needs the commit lock."""

    def __init__(self, columns: Columns) -> None:
        self.columns = columns
        self._indexes: dict[IndexDefinition, KeyIndex] = {}
        self._next_dense = 1

    def update_indexes(self, index: ItemIndex, catalog: Catalog) -> Mapping[IndexDefinition, KeyIndex]:
        if tuple(self._indexes) != catalog.constraints:
            self._indexes, self._next_dense = {each: KeyIndex(each.keys) for each in catalog.constraints}, 1
        for items in self.read_current(index, catalog, {each.label for each in self._indexes}, self._next_dense):
            for constraint, key_index in self._indexes.items():
                # Also those that the open transaction has retired: it may be rolled back.
                key_index.add(item for item in items if has_label(item, constraint.label))
        self._next_dense = self.columns.count
        return self._indexes

    def read_current(
        self, index: ItemIndex, catalog: Catalog, labels: Set[str], start: int
    ) -> Iterator[list[ItemState]]:
        """Yield batches of the current versions that may have one of these labels, from the dense id `start` on."""
        columns, kind_sets = self.columns, [catalog.kinds_with_labels((label,)) for label in labels]
        mask = columns.column("died")[start:] == NEVER
        if None not in kind_sets:
            codes = {columns.codes.get(kind, -1) for kinds in kind_sets for kind in kinds or ()}
            mask &= isin_codes(columns.column("kind")[start:], list(codes))
        versions = np.flatnonzero(mask) + start
        for first in range(0, len(versions), _ROWS_PER_READ):
            yield list(columns.read_items(index, versions[first : first + _ROWS_PER_READ].tolist()).values())


class GroupKeys:
    """The keys as one commit group sees them. `count` is always the dense id after the group's last version."""

    def __init__(self, committed: CommittedKeys, index: ItemIndex) -> None:
        self._committed, self._index, self._columns = committed, index, committed.columns
        self._uncommitted: defaultdict[tuple[IndexDefinition, Key | None], list[int]] = defaultdict(list)
        self._next_dense: dict[IndexDefinition, int] = {}

    def scan_label(self, catalog: Catalog, label: str, count: int) -> Iterator[ItemState]:
        """Yield versions among which are all current ones with the label."""
        for items in self._committed.read_current(self._index, catalog, {label}, 1):
            yield from items
        yield from self._index.items(range(self._columns.count, count)).values()

    def find_holders(
        self, catalog: Catalog, constraint: IndexDefinition, keys: Sequence[Key], owners: Set[str], count: int
    ) -> list[ItemState]:
        """Return versions among which are all current ones with these keys, of these owners or of the organization."""
        columns = self._columns
        _, versions = self._committed.update_indexes(self._index, catalog)[constraint].find(keys, columns.count)
        mask = isin_codes(columns.column("owner")[versions], [columns.codes.get(owner, -1) for owner in owners])
        mask |= columns.column("domain")[versions] == DOMAINS.index("organization")
        dense_ids = set(versions[mask & (columns.column("died")[versions] == NEVER)].tolist())
        for item in self._index.items(range(self._next_dense.get(constraint, columns.count), count)).values():
            self._uncommitted[constraint, read_unique_key(constraint, item)].append(item.dense)
        self._next_dense[constraint] = count
        dense_ids.update(dense for key in keys for dense in self._uncommitted.get((constraint, key), ()))
        return list(self._index.items(sorted(dense_ids)).values())
