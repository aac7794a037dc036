"""Enforce uniqueness constraints on the events of a whole record, so that they hold for every command.

A node conflicts only with nodes of its owner and of the organization, and only with those that the writer sees: a
refusal must not tell of a hidden node. So the organization can take a key that a private node has already. That node
can still be changed, since only a version that takes a key is checked. A key that is unique in the tenant conflicts
with all nodes, and only the staff writes one.
"""

from collections import defaultdict
from collections.abc import Callable, Iterator, Mapping, Sequence, Set
from functools import lru_cache

import numpy as np

from engine.database.journal.item_index import ItemIndex
from engine.database.projections.columns.key_index import KeyIndex, KeyIndexes, hash_keys, read_key
from engine.database.projections.columns.version_columns import Columns, Numbers, isin_codes
from engine.database.write.decide.decision import Decision, DecisionView, with_step_number
from engine.model.commands import CommandRequest, Curate
from engine.model.events import IndexDeclared, ItemRecorded, ItemRetired
from engine.model.principal import Principal
from engine.model.record_format import Record
from engine.model.references import DOMAINS
from engine.model.state import NEVER, ItemState, create_item_state
from memql.catalog.catalog import Catalog
from memql.catalog.indexes import IndexDefinition
from memql.catalog.prompt_rules import PromptRules
from memql.errors import Problem, Refusal, conflict
from memql.functions.function import describe_value
from memql.types.comparison import is_equal
from memql.types.field_values import to_comparable
from memql.types.graph_values import Node, entity_property
from memql.types.plain_nodes import ACCESS_PROPERTIES, PLAIN_KIND

Key = tuple[object, ...]
_ROWS_PER_READ = 2_000
_DUPLICATE_HINT = "choose another value, or change that node: with an upsert in GraphQL, or a MERGE by the key alone"
"""The same refusal reaches callers of MemQL, of the typed API and of tools."""


def _has_label(item: ItemState, label: str) -> bool:
    return label == item.kind or label in item.labels


def _read_unique_key(constraint: IndexDefinition, item: ItemState) -> Key | None:
    """Return the key of a version; None if it is retired, or lacks the label or one of the properties."""
    if item.retired or not _has_label(item, constraint.label):
        return None
    key = read_key(item, constraint.keys)
    return None if None in key else key


def _hash_plain_keys(constraint: IndexDefinition, events: Sequence[ItemRecorded]) -> Numbers | None:
    """Return the hash of each version's key, if all are plain nodes with the label and a key, as in most loads."""
    if not all(event.kind == PLAIN_KIND and constraint.label in event.labels for event in events):
        return None
    columns = [[event.properties.get(name) for event in events] for name in constraint.keys]
    if any(None in column for column in columns) or not set(constraint.keys).isdisjoint(ACCESS_PROPERTIES):
        return None
    return hash_keys(columns)


def _list_labels(events: Sequence[ItemRecorded]) -> set[str]:
    return {event.kind for event in events}.union(*{tuple(event.labels) for event in events})


class CommittedKeys:
    """An index of committed versions for each constraint, updated when it is needed. Needs the commit lock.

    The committer has its own hash indexes: those of queries have all labels, and any reader can lock or evict them.
    """

    def __init__(self, columns: Columns, key_indexes: KeyIndexes, read_rules: Callable[[str], PromptRules]) -> None:
        self.columns = columns
        self.read_rules = lru_cache(maxsize=1)(read_rules)
        self.key_indexes = key_indexes
        self._indexes: dict[IndexDefinition, KeyIndex] = {}
        self._next_dense = 1

    def update_indexes(self, index: ItemIndex, catalog: Catalog) -> Mapping[IndexDefinition, KeyIndex]:
        if tuple(self._indexes) != catalog.constraints:
            versions = self._list_current(catalog, {constraint.label for constraint in catalog.constraints}, 1)
            self._indexes = self.key_indexes.build_for_constraints(catalog.constraints, versions, index)
            self._next_dense = self.columns.count
        for items in self.read_current(index, catalog, {each.label for each in self._indexes}, self._next_dense):
            for constraint, key_index in self._indexes.items():
                # Also those that the open transaction has retired: it may be rolled back.
                key_index.add(item for item in items if _has_label(item, constraint.label))
        self._next_dense = self.columns.count
        return self._indexes

    def add_record(self, record: Record) -> None:
        """Add the versions of a record that was just committed, if they come next. That spares reading them again."""
        events = record.item_events
        if not self._indexes or not events or events[0].dense != self._next_dense:
            return
        labels = _list_labels(events)
        for constraint, key_index in self._indexes.items():
            if constraint.label not in labels:
                continue
            if (hashes := _hash_plain_keys(constraint, events)) is not None:
                key_index.add_hashes([(hashes, np.arange(len(events)) + events[0].dense)])
            else:
                items = (create_item_state(event, record.position, record.recorded_at) for event in events)
                key_index.add(item for item in items if _has_label(item, constraint.label))
        self._next_dense = events[-1].dense + 1

    def read_current(
        self, index: ItemIndex, catalog: Catalog, labels: Set[str], start: int
    ) -> Iterator[list[ItemState]]:
        """Yield batches of the current versions that may have one of these labels, from the dense id `start` on."""
        versions = self.key_indexes.narrow_to_labels(self._list_current(catalog, labels, start), labels)
        for first in range(0, len(versions), _ROWS_PER_READ):
            yield list(self.columns.read_items(index, versions[first : first + _ROWS_PER_READ].tolist()).values())

    def read_shared_history(self, index: ItemIndex, catalog: Catalog, labels: Set[str]) -> Iterator[ItemState]:
        """Yield the organization's versions with one of these labels, also those that have ended."""
        column = self.columns.column
        mask = (column("domain") == DOMAINS.index("organization")) & ~column("erased")
        mask &= isin_codes(column("kind"), self.columns.find_codes(catalog.list_own_kinds()))

        versions = self.key_indexes.select_labelled(np.flatnonzero(mask), labels, index)
        for first in range(0, len(versions), _ROWS_PER_READ):
            yield from self.columns.read_items(index, versions[first : first + _ROWS_PER_READ].tolist()).values()

    def _list_current(self, catalog: Catalog, labels: Set[str], start: int) -> Numbers:
        columns, kind_sets = self.columns, [catalog.kinds_with_labels((label,)) for label in labels]
        mask = columns.column("died")[start:] == NEVER
        if None not in kind_sets:
            codes = {columns.codes.get(kind, -1) for kinds in kind_sets for kind in kinds or ()}
            mask &= isin_codes(columns.column("kind")[start:], list(codes))
        return np.flatnonzero(mask) + start


class GroupKeys:
    """The keys as one commit group sees them. `count` is always the dense id after the group's last version."""

    def __init__(self, committed: CommittedKeys, index: ItemIndex) -> None:
        self.committed = committed
        self.index = index
        self.columns = committed.columns
        self._uncommitted: defaultdict[tuple[IndexDefinition, Key | None], list[int]] = defaultdict(list)
        self._next_dense: dict[IndexDefinition, int] = {}

    def scan_labels(self, catalog: Catalog, labels: Set[str], count: int) -> Iterator[ItemState]:
        """Yield versions among which are all current ones with one of the labels."""
        for items in self.committed.read_current(self.index, catalog, labels, 1):
            yield from items
        yield from self.index.items(range(self.columns.count, count)).values()

    def find_user_properties(self, catalog: Catalog) -> dict[str, str]:
        """Return the keys that have the IDs of users, by label. They are read from the text of the types, so that the
        rule of `@user` also holds for a file whose stored constraints lack it."""
        nodes = self.committed.read_rules(catalog.typedefs).summary.nodes
        return {node.name: node.user_property for node in nodes if node.user_property}

    def scan_shared_history(self, catalog: Catalog, labels: Set[str]) -> Iterator[ItemState]:
        """Yield all committed versions of the organization's nodes with one of the labels."""
        return self.committed.read_shared_history(self.index, catalog, labels)

    def read_current(self, roots: Set[int]) -> dict[int, ItemState]:
        """Return the newest committed versions of these items, by root."""
        versions = self.columns.newest_versions(np.fromiter(roots, np.int64), self.columns.position)
        return {item.root: item for item in self.index.items(versions.tolist()).values()}

    def are_unused(self, view: DecisionView, constraint: IndexDefinition, events: Sequence[ItemRecorded]) -> bool:
        """Return whether their hashes alone show that no other version has the key of one of these."""
        if view.next_dense != self.columns.count or (hashes := _hash_plain_keys(constraint, events)) is None:
            return False
        hashes.sort()
        key_index = self.committed.update_indexes(self.index, view.catalog)[constraint]
        _, holders = key_index.find_hashes(hashes, self.columns.count)
        return not len(holders) and bool((hashes[1:] != hashes[:-1]).all())

    def find_holders(
        self, catalog: Catalog, constraint: IndexDefinition, keys: Sequence[Key], owners: Set[str], count: int
    ) -> list[ItemState]:
        """Return versions among which are all current ones with these keys, of these owners or of the organization."""
        columns = self.columns
        _, versions = self.committed.update_indexes(self.index, catalog)[constraint].find(keys, columns.count)
        mask = isin_codes(columns.column("owner")[versions], [columns.codes.get(owner, -1) for owner in owners])
        mask |= columns.column("domain")[versions] == DOMAINS.index("organization")
        mask |= constraint in catalog.types.tenant_keys
        dense_ids = set(versions[mask & (columns.column("died")[versions] == NEVER)].tolist())
        for item in self.index.items(range(self._next_dense.get(constraint, columns.count), count)).values():
            self._uncommitted[constraint, _read_unique_key(constraint, item)].append(item.dense)
        self._next_dense[constraint] = count
        dense_ids.update(dense for key in keys for dense in self._uncommitted.get((constraint, key), ()))
        return list(self.index.items(sorted(dense_ids)).values())


def check_uniqueness(
    view: DecisionView, keys: GroupKeys, request: CommandRequest, decision: Decision
) -> Refusal | None:
    """Return a refusal if a constraint would not hold after the decision. `view` is the state before it."""
    match decision.events:
        case (IndexDeclared(type="unique") as declaration,):
            return _check_existing_nodes(view, keys, declaration.definition)
    if not (constraints := view.catalog.constraints):
        return None
    versions = [event for event in decision.events if type(event) is ItemRecorded]
    labels = _list_labels(versions)
    doubtful = [key for key in constraints if key.label in labels and not keys.are_unused(view, key, versions)]
    if not doubtful:
        return None

    results: dict[int, ItemState | None] = {}
    for event in decision.events:
        if type(event) is ItemRecorded:
            results[event.root] = create_item_state(event, 0, view.recorded_at)
        elif type(event) is ItemRetired:
            results[event.root] = None
    for constraint in doubtful:
        if item := next(_find_duplicates(view, keys, constraint, results, request.principal), None):
            message = f"another `{constraint.label}` has {_describe_key(constraint, item)}, which {constraint} forbids"
            refusal = conflict("NOT_UNIQUE", message, "", _DUPLICATE_HINT)
            is_step = isinstance(request.command, Curate) and item.id in decision.ids
            return with_step_number(refusal, decision.ids.index(item.id)) if is_step else refusal
    return None


def _find_duplicates(
    view: DecisionView, keys: GroupKeys, constraint: IndexDefinition, results: Mapping[int, ItemState | None],
    principal: Principal,
) -> Iterator[ItemState]:  # fmt: skip
    """Yield the new versions that take the key of another node. `results` has the last version of each item that the
    record changes, by root; None if it is retired."""
    written = [(key, item) for item in results.values() if item and (key := _read_unique_key(constraint, item))]
    if not written:
        return
    owners = {item.owner for _, item in written}
    distinct_keys = list(dict(written))
    stored = keys.find_holders(view.catalog, constraint, distinct_keys, owners, view.next_dense)
    if not stored and len(distinct_keys) == len(written):
        return
    previous = {(_read_unique_key(constraint, item), item.root): item for item in stored}
    unchanged = [(key, item) for (key, root), item in previous.items() if key and root not in results]
    holders: defaultdict[tuple[Key, str | None], list[ItemState]] = defaultdict(list)
    for key, item in (*unchanged, *written):
        is_known = principal.can_read(item) or constraint in view.catalog.types.tenant_keys
        for space in _list_key_spaces(view, constraint, item) if is_known else ():
            holders[key, space].append(item)
    for key, item in reversed(written):
        before = previous.get((key, item.root))
        if before and not _have_equal_values(view, constraint, before, item):
            before = None
        if before and before.valid_from <= max(item.valid_from, view.recorded_at) and item.valid_to <= before.valid_to:
            continue
        if any(
            _conflict(view, constraint, item, other)
            for space in (item.owner, None)
            for other in holders.get((key, space), ())
        ):
            yield item


def _check_existing_nodes(view: DecisionView, keys: GroupKeys, constraint: IndexDefinition) -> Refusal | None:
    """Return a refusal if one owner, or the organization, has a key twice. It is for an administrator, who sees all."""
    finder = DuplicateFinder(view, constraint)
    for item in keys.scan_labels(view.catalog, {constraint.label}, view.next_dense):
        if problem := finder.add(item):
            return conflict(problem.code, problem.message, "", problem.hint)
    return None


class DuplicateFinder:
    """Finds the existing nodes that break a constraint, while it is shown one after the other."""

    def __init__(self, view: DecisionView, constraint: IndexDefinition) -> None:
        self._view, self._constraint = view, constraint
        self._roots: defaultdict[tuple[Key, str | None], list[int]] = defaultdict(list)

    def add(self, item: ItemState) -> Problem | None:
        """Return a problem if an earlier node has the key of this one. Its place is the name of the constraint."""
        view, constraint = self._view, self._constraint
        if item.valid_to <= view.recorded_at or not (key := _read_unique_key(constraint, item)):
            return None
        for space in _list_key_spaces(view, constraint, item):
            for other in map(view.item_by_root, self._roots[key, space]):
                if _conflict(view, constraint, item, other):
                    message = f"`{other.id}` and `{item.id}` both have {_describe_key(constraint, item)}"
                    return Problem("NOT_UNIQUE", message, constraint.name, "change or delete the duplicates first")
            self._roots[key, space].append(item.root)
        return None


def _list_key_spaces(view: DecisionView, constraint: IndexDefinition, item: ItemState) -> tuple[str | None, ...]:
    """Return for whom a node holds its key: its owner, and None for the organization."""
    is_for_all = item.domain == "organization" or constraint in view.catalog.types.tenant_keys
    return (item.owner, None) if is_for_all else (item.owner,)


def _conflict(view: DecisionView, constraint: IndexDefinition, one: ItemState, other: ItemState) -> bool:
    """Return whether two nodes with one key are valid at the same time, now or later, and have equal values."""
    start = max(one.valid_from, other.valid_from, view.recorded_at)
    if one.root == other.root or start >= min(one.valid_to, other.valid_to):
        return False
    return _have_equal_values(view, constraint, one, other)


def _have_equal_values(view: DecisionView, constraint: IndexDefinition, one: ItemState, other: ItemState) -> bool:
    """Compare two nodes with one key. Two spellings of a time are different strings, unless a type makes them times."""
    if scalar := view.catalog.types.key_scalars.get(constraint):
        (name,) = constraint.keys
        return bool(
            to_comparable(scalar, one.properties.get(name)) == to_comparable(scalar, other.properties.get(name))
        )
    return all(is_equal(one.properties.get(name), other.properties.get(name)) is not False for name in constraint.keys)


def _describe_key(constraint: IndexDefinition, item: ItemState) -> str:
    node = Node(item.id, item.kind, item.labels, item.properties, item)
    return " and ".join(f"`{name}` = {describe_value(entity_property(node, name))}" for name in constraint.keys)
