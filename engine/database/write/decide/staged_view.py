"""A view that includes the steps of a statement decided so far, before any of them is written."""

from collections.abc import Iterable, Iterator, Mapping, Sequence, Set
from dataclasses import replace
from typing import Literal

from engine.database.write.decide.decision import Decision, DecisionView
from engine.model.events import Event, ItemRecorded, ItemRetired, RelationRecorded, RelationRetired, Vector
from engine.model.grant import GrantResponse, find_response_roots
from engine.model.item_names import NameQuery, item_names, normalize_name
from engine.model.key_scopes import scoped_key
from engine.model.principal import Principal
from engine.model.record_format import Record
from engine.model.state import NEVER, ItemState, RelationState, create_item_state
from memql.catalog.kinds import STREAM_KINDS

_UNCOMMITTED = 0
"""Position of versions that a step created or ended: any value except `NEVER`."""


class StagedView:
    """A view on top of another view, after `events`. An id `@n` refers to the item that step n created or found."""

    def __init__(self, view: DecisionView, events: Sequence[Event] = ()) -> None:
        self._view = view
        self.recorded_at, self.catalog, self.limits = view.recorded_at, view.catalog, view.limits
        self.next_dense, self.next_row = view.next_dense, view.next_row
        self.events: list[Event] = []
        self.ids: dict[int, str] = {}
        """The id that each step created, found or changed."""
        self.reserved_id = ""
        """The id that the statement has given to what the current step creates."""
        self._items: dict[int, ItemState] = {}
        self._roots: dict[str, int] = {}
        self._relations: dict[str, RelationState] = {}
        self._relation_changes = RelationChanges()
        self._vectors: dict[int, Vector | None] = {}
        self._keys: dict[tuple[str, str], int] = {}
        self._roots_by_name: dict[str, set[int]] = {}
        self.add_events(events)

    def add_decision(self, step: int, decision: Decision) -> None:
        """Add the decision of the step with that number."""
        self.add_events(decision.events)
        self.ids[step] = decision.ids[0]

    def add_events(self, events: Sequence[Event]) -> None:
        for event in events:
            if isinstance(event, RelationRecorded | RelationRetired):
                self._relation_changes.add(event)
            match event:
                case ItemRecorded():
                    self._add_item(event)
                case ItemRetired():
                    retired_item = replace(
                        self.item_by_root(event.root), died=_UNCOMMITTED, retired_at=self.recorded_at
                    )
                    self._items[event.root], self._roots[event.id] = retired_item, event.root
                case RelationRecorded():
                    self._add_relation(event)
                case RelationRetired():
                    relation = self.relation(event.id)
                    assert relation is not None, "a retired relation exists"
                    self._relations[event.id] = replace(relation, died=_UNCOMMITTED, retired_at=self.recorded_at)
        self.events += events

    def relate(self, source: int, kind: str, target: int, valid_from: int) -> None:
        """Add a new relation between the items with these roots, without any check."""
        id_, row = self.generate_id("rel"), self.next_row
        self.add_events([RelationRecorded(id_, row, row, 1, 0, kind, source, target, 1.0, valid_from)])

    def copy_relation(self, original: RelationState) -> None:
        """Add a new relation with the ends and the values of another one, without any check."""
        row = self.next_row
        relation = RelationRecorded(
            self.generate_id("rel"), row, row, 1, 0, original.kind, original.source, original.target, original.weight,
            original.valid_from, original.valid_to, original.read_version, original.properties,
        )  # fmt: skip
        self.add_events([relation])

    def _add_item(self, event: ItemRecorded) -> None:
        state = create_item_state(event, _UNCOMMITTED, self.recorded_at)
        self._items[event.root], self._roots[event.id] = state, event.root
        self._vectors[event.dense] = event.vector
        for name in item_names(event.kind, event.properties):
            self._roots_by_name.setdefault(normalize_name(name), set()).add(event.root)
        self.next_dense = event.dense + 1
        if event.version == 1 and (key := scoped_key(event)):
            self._keys[key] = event.root

    def _add_relation(self, event: RelationRecorded) -> None:
        self._relations[event.id] = RelationState(
            event.id, event.root, event.row, event.version, event.kind, event.source, event.target, event.weight,
            _UNCOMMITTED, NEVER, event.valid_from, event.valid_to, self.recorded_at, NEVER,
            event.read_version, event.properties,
        )  # fmt: skip
        self.next_row = event.row + 1

    def resolve_id(self, id_: str) -> str:
        """Resolve an id `@n`; return any other id unchanged."""
        number = id_[1:]
        return self.ids.get(int(number), id_) if id_.startswith("@") and number.isdecimal() else id_

    # Methods of `DecisionView`

    def generate_id(self, prefix: str) -> str:
        if self.reserved_id.startswith(f"{prefix}_"):
            id_, self.reserved_id = self.reserved_id, ""
            return id_
        return self._view.generate_id(prefix)

    def item(self, id_: str) -> ItemState | None:
        id_ = self.resolve_id(id_)
        return self._items[self._roots[id_]] if id_ in self._roots else self._view.item(id_)

    def item_by_root(self, root: int) -> ItemState:
        return self._items.get(root) or self._view.item_by_root(root)

    def relation(self, id_: str) -> RelationState | None:
        id_ = self.resolve_id(id_)
        return self._relations.get(id_) or self._view.relation(id_)

    def root_by_key(self, scope: str, key: str) -> int:
        # No stored item has the ID of a new one as its key. Each memory of a section has such a key.
        if self._roots.get(key, 0) >= self._view.next_dense:
            return self._keys.get((scope, key), 0)
        return self._keys.get((scope, key)) or self._view.root_by_key(scope, key)

    def items_named(self, query: NameQuery) -> list[ItemState]:
        """Return the matching items of the underlying view, and those to which the steps gave that name."""
        items = {item.root: self._items.get(item.root, item) for item in self._view.items_named(query)}
        for root in self._roots_by_name.get(normalize_name(query.name), ()):
            item = self._items[root]
            if query.includes(item.kind, item.owner, item.domain):
                items[root] = item
        return list(items.values())

    def vector(self, item: ItemState) -> Vector | None:
        return self._vectors[item.dense] if item.dense in self._vectors else self._view.vector(item)

    def content_positions(self, root: int) -> tuple[int, ...]:
        return self._view.content_positions(root)

    def recorded_versions(self, root: int) -> list[ItemState]:
        return self._view.recorded_versions(root)

    def versions(self, dense_ids: Sequence[int]) -> Mapping[int, ItemState]:
        return self._view.versions(dense_ids)

    def records_after(self, position: int) -> Iterator[Record]:
        return self._view.records_after(position)

    def are_current(self, versions: Sequence[int]) -> bool:
        return self._view.are_current(versions)

    def record(self, position: int) -> Record:
        return self._view.record(position)

    def is_granted(self, version: ItemState, principal: Principal) -> bool:
        return self._view.is_granted(version, principal)

    def is_withheld(self, answer: ItemState, principal: Principal) -> bool:
        return self._view.is_withheld(answer, principal)

    def find_responses(self, response: GrantResponse) -> set[int]:
        return self._view.find_responses(response) | find_response_roots(self.events, response)

    def count_grants(self, owner: str) -> int:
        return self._view.count_grants(owner)

    def stream_items(self, stream: int, last: int = 0) -> list[int]:
        staged = (root for root, item in self._items.items() if item.kind in STREAM_KINDS and item.stream == stream)
        return sorted({*self._view.stream_items(stream, last), *staged})

    def ended_events(self, stream: int) -> list[int]:
        return self._view.ended_events(stream)

    def state_values(self, name: str) -> Mapping[int, float]:
        return self._view.state_values(name)

    def current_neighbours(
        self, kind: str, root: int, direction: Literal["out", "in"] = "out"
    ) -> list[tuple[int, int]]:
        earlier = self._view.current_neighbours(kind, root, direction)
        return self._relation_changes.update_neighbours(earlier, kind, root, direction)

    def relations_at(self, root: int) -> list[RelationState]:
        relations = {relation.id: relation for relation in self._view.relations_at(root)}
        relations |= {event.id: self._relations[event.id] for event in self._relation_changes.recorded_at(root)}
        return [each for id_ in relations if not (each := self._relations.get(id_, relations[id_])).retired]


class ViewAfterForgetting(StagedView):
    """A view in which the items with some roots are retired, for the dry run of several records."""

    def __init__(self, view: DecisionView, forgotten: Set[int]) -> None:
        super().__init__(view)
        self._forgotten = forgotten

    def item(self, id_: str) -> ItemState | None:
        return self._mark(item) if (item := super().item(id_)) else None

    def item_by_root(self, root: int) -> ItemState:
        return self._mark(super().item_by_root(root))

    def _mark(self, item: ItemState) -> ItemState:
        return replace(item, died=_UNCOMMITTED, retired_at=self.recorded_at) if item.root in self._forgotten else item


class RelationChanges:
    """The relations that the events of records or steps have recorded and ended since the last commit, in their order.
    Decisions see them on top of the committed ones."""

    def __init__(self) -> None:
        self._by_end: dict[int, list[RelationRecorded]] = {}
        self._ended_rows: set[int] = set()

    def add(self, event: RelationRecorded | RelationRetired) -> None:
        if isinstance(event, RelationRetired):
            self._ended_rows.add(event.row)
            return
        if event.previous:
            self._ended_rows.add(event.previous)
        for root in {event.source, event.target}:
            self._by_end.setdefault(root, []).append(event)

    def recorded_at(self, root: int) -> Sequence[RelationRecorded]:
        """Return the recorded versions of relations that start or end at an item, also those that were ended."""
        return self._by_end.get(root, ())

    def update_neighbours(
        self, neighbours: Iterable[tuple[int, int]], kind: str, root: int, direction: Literal["out", "in"]
    ) -> list[tuple[int, int]]:
        """Return the current relations of `kind` from an item, or to it, each by its row and its other end.
        `neighbours` are those from before these changes."""
        near_end, far_end = ("source", "target") if direction == "out" else ("target", "source")
        recorded = (
            (event.row, getattr(event, far_end))
            for event in self.recorded_at(root)
            if event.kind == kind and getattr(event, near_end) == root
        )
        return [(row, end) for row, end in (*neighbours, *recorded) if row not in self._ended_rows]
