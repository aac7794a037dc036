"""Items and relations as values for expressions, read lazily and cached.

Items are read in large batches when an expression first needs one, and cached for the rest of the query.
"""

from collections.abc import Callable, Mapping, Sequence
from copy import copy
from datetime import datetime
from itertools import islice
from typing import Self

import numpy as np

from engine.database.projections.columns.version_columns import Numbers
from engine.database.query.importance import find_importance_reasons
from engine.database.read import authors
from engine.database.read.activation import read_activation
from engine.database.read.read_view import ReadView
from engine.model.state import ItemState, RelationState
from memql.catalog.kinds import COUNTERS, STATE
from memql.functions import UndefinedResultError
from memql.types.graph_values import Change, Node, Relation
from memql.types.plain_nodes import PLAIN_KIND
from memql.types.values import instant

type ChangeKey = tuple[int, bool, type, int]
"""The read time and type of a version, whether its end is meant, and its number."""

READ_BATCH_SIZE = 2_000
"""Items read between two checks of the deadline; about twenty milliseconds."""
CHANGE_BATCH_SIZE = 100
"""Further versions whose records are read along with a requested one."""
MAX_CACHED_ITEMS = 200_000
"""Items cached in memory; 200 MB at most for texts of usual length."""


class LazyGraph:
    """The `GraphAccess` of expressions for the read views of one query."""

    is_read_only = True
    """Whether its nodes and relations stay as they are during the query."""

    def __init__(
        self, view: ReadView, now: int, entropy: Callable[[int], bytes] | None = None, *, past: bool = False
    ) -> None:
        self.view = view
        self.views = [view]
        """One view per read time of the query; the first is that of the query itself."""
        self._is_past = [past]
        self._entropy = entropy
        self.query_time: datetime = instant(now)
        self._nodes: dict[int, dict[int, Node]] = {}
        self._relations: dict[int, dict[int, Relation]] = {}
        self._changes: dict[ChangeKey, Change | None] = {}
        self._end_versions: dict[tuple[int, int], Numbers] = {}

    def add_view(self, view: ReadView, *, past: bool) -> int:
        """Add a view for another read time and return its index. `past` is True for AS OF."""
        self.views.append(view)
        self._is_past.append(past)
        return len(self.views) - 1

    def map_views(self, change: Callable[[ReadView], ReadView]) -> Self:
        """Return a graph with changed views. What it reads doesn't get into the caches of this one."""
        graph = copy(self)
        graph.views = list(map(change, self.views))
        graph.view = graph.views[0]
        graph._is_past = list(self._is_past)

        graph._nodes = {}
        graph._relations = {}
        graph._changes = {}
        graph._end_versions = {}
        return graph

    def check(self) -> None:
        """Raise `RefusedError` if the query has exceeded its deadline or was cancelled."""
        self.view.check_deadline()

    def nodes(self, dense_ids: Numbers, time: int = 0) -> list[Node | None]:
        """Return these item versions as values, as known at that read time; None for 0."""
        return self._read(dense_ids.tolist(), time, self._nodes, self._read_nodes)

    def relations(self, rows: Numbers, time: int = 0) -> list[Relation | None]:
        return self._read(rows.tolist(), time, self._relations, self._read_relations)

    def _read[T](
        self,
        numbers: list[int],
        time: int,
        cache: dict[int, dict[int, T]],
        read: Callable[[list[int], int], dict[int, T]],
    ) -> list[T | None]:
        cached = cache.setdefault(time, {})
        missing = sorted({number for number in numbers if number} - cached.keys())
        if missing:
            if sum(map(len, cache.values())) + len(missing) > MAX_CACHED_ITEMS:
                cache.clear()
                cached = cache[time] = {}
                missing = sorted({number for number in numbers if number})
            for start in range(0, len(missing), READ_BATCH_SIZE):
                self.check()
                cached.update(read(missing[start : start + READ_BATCH_SIZE], time))
        return [cached[number] if number else None for number in numbers]

    def _read_nodes(self, dense_ids: list[int], time: int) -> dict[int, Node]:
        return {state.dense: as_node(state, time) for state in self.views[time].items(dense_ids)}

    def _read_relations(self, rows: list[int], time: int) -> dict[int, Relation]:
        return {state.row: self.as_relation(state, time) for state in self.views[time].relations(rows)}

    def as_relation(self, state: RelationState, time: int = 0) -> Relation:
        columns, is_plain = self.view.scope.columns, False
        if code := columns.codes.get(PLAIN_KIND):
            kinds = columns.column("kind")
            is_plain = code in (kinds[state.source], kinds[state.target])
        return Relation(state.id, state.kind, state.weight, state.properties, state, time, is_plain)

    # GraphAccess

    def random_number(self) -> float | None:
        return None if self._entropy is None else (int.from_bytes(self._entropy(8)) >> 11) * 2.0**-53

    def endpoints(self, relation: Relation) -> tuple[Node | None, Node | None]:
        state, scope = relation.state, self.views[relation.time].scope
        key = relation.time, state.row
        if (versions := self._end_versions.get(key)) is None:
            versions = scope.last_known_versions(np.array([state.source, state.target]))
            if self.is_read_only and len(self._end_versions) < MAX_CACHED_ITEMS:
                self._end_versions[key] = versions
        source, target = self.nodes(versions, relation.time)
        return source, target

    def stream(self, node: Node) -> Node | None:
        view = self.views[node.time]
        roots = np.array([node.state.stream])
        if view.reads:
            view.reads.note_items(roots)
        return self.nodes(view.scope.last_known_versions(roots), node.time)[0]

    def sources(self, node: Node) -> Sequence[Node]:
        events = self.views[node.time].sources([node.state.root])
        return [as_node(state, node.time) for state in events[node.state.root]]

    def history(self, version: Node | Relation) -> Sequence[Node | Relation]:
        view = self.views[version.time]
        if isinstance(version, Node):
            return [as_node(state, version.time) for state in view.history(version.id)]
        return [self.as_relation(state, version.time) for state in view.relation_history(version.state.root)]

    def change(self, version: Node | Relation, *, retirement: bool) -> Change | None:
        if (key := _change_key(version, retirement)) not in self._changes:
            self._read_changes(version, retirement)
        return self._changes[key]

    def _read_changes(self, version: Node | Relation, retirement: bool) -> None:
        """Read who made the change and why, also for other cached versions, which are likely to be requested next."""
        if len(self._changes) > MAX_CACHED_ITEMS:
            self._changes.clear()
        cache = self._nodes if isinstance(version, Node) else self._relations
        further = (
            item for item in cache.get(version.time, {}).values() if _change_key(item, retirement) not in self._changes
        )
        states = {_change_key(item, retirement): item.state for item in (version, *islice(further, CHANGE_BATCH_SIZE))}
        read = authors.read_endings if retirement else authors.read_creations
        records = read(self.view, list(states.values()))
        for key in states:
            record = records.get(key[-1])
            self._changes[key] = Change(record.actor, record.reason) if record else None

    def similarity(self, left: Node, right: Node) -> float | None:
        """Return the cosine similarity in the space of the tenant's own model, else in the first space with vectors of
        both nodes."""
        vectors, embedder = self.view.stores.vectors, self.view.embedder
        spaces = sorted(vectors.spaces(), key=lambda space: (embedder is None or space[0] != embedder.model, space))
        dense_ids = np.array([left.state.dense, right.state.dense])
        for model, width in spaces:
            rows = vectors.unit_vectors(model, width, dense_ids).astype(np.float64)
            if rows.any(axis=1).all():
                return float(rows[0] @ rows[1])
        return None

    def importance_reasons(self, node: Node) -> list[tuple[str, float]]:
        self.check()
        if self._is_past[node.time]:
            hint = "it depends on the present use of the item: remove AS OF, or this function"
            raise UndefinedResultError("Q307", "importance is not estimated AS OF an earlier time", hint)
        return find_importance_reasons(self.views[node.time], node.state)

    def labelled_sentences(self, node: Node) -> Sequence[tuple[str, Mapping[str, float]]]:
        self.check()
        view = self.views[node.time]
        return view.label_sentences(view, node.state)

    def state_value(self, node: Node, name: str) -> int | float | datetime | None:
        if self._is_past[node.time]:
            hint = "it is derived from the present state and not versioned: remove AS OF, or this property"
            raise UndefinedResultError("Q307", f"`{name}` is not available AS OF an earlier time", hint)
        if name == "activation":
            return read_activation(self.view, node.state.root)
        return convert_state(name, self.view.state_values(node.state.root).get(name))

    def is_past(self, time: int) -> bool:
        """Return whether a read time is AS OF an earlier one."""
        return self._is_past[time]


def convert_state(name: str, number: float | None) -> int | float | datetime | None:
    """Return the state value `name` of an item, given the number that is stored for it, if any."""
    value = 0.0 if number is None and name in COUNTERS else number
    if value is None or STATE[name] == "float":
        return value
    return instant(int(value)) if STATE[name] == "datetime" else int(value)


def _change_key(version: Node | Relation, retirement: bool) -> ChangeKey:
    number = version.state.dense if isinstance(version, Node) else version.state.row
    return version.time, retirement, type(version), number


def as_node(state: ItemState, time: int = 0) -> Node:
    return Node(state.id, state.kind, state.labels, state.properties, state, time)
