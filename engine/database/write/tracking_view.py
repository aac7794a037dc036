"""The view on which a command is decided while others are committed. It notes all that is read, for the check in
`prepared_decision`. A decision whose reads have changed is discarded, so the view needs no snapshot, and can cache."""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass, field
from typing import Literal

from engine.database.write.commit_group import CommitGroup
from engine.database.write.decide.decision import Decision
from engine.database.write.prepared_decision import FIRST_PROVISIONAL, UNREAD_RELATIONS, ReadSet
from engine.model.commands import CommandRequest
from engine.model.grant import GrantResponse
from engine.model.item_names import NameQuery, normalize_name
from engine.model.principal import Principal
from engine.model.record_format import Record, StoredRecord
from engine.model.state import ItemState, RelationState
from memql.errors import Refusal


@dataclass
class TrackingView(CommitGroup):
    """A group without records, whose index only reads."""

    reads: ReadSet = field(kw_only=True)

    def _check_constraints(self, request: CommandRequest, decision: Decision | Refusal) -> Decision | Refusal:
        """Leave this to the group that commits the decision: the index of keys needs the lock."""
        return decision

    def _note(self, item: ItemState) -> ItemState:
        self.reads.items.add(item.root)
        self.items_by_root[item.root] = self.read_items[item.id] = item
        return item

    def item(self, id_: str) -> ItemState | None:
        return self._note(item) if (item := super().item(id_)) else None

    def item_by_root(self, root: int) -> ItemState:
        return self._note(super().item_by_root(root))

    def recorded_versions(self, root: int) -> list[ItemState]:
        self.reads.items.add(root)
        return super().recorded_versions(root)

    def stored_record(self, position: int) -> StoredRecord:
        """Return a record of the journal, whose `position` may still be that before a commit which the index shows."""
        return self.journal.read_records(position - 1, 1)[0]

    def root_by_key(self, scope: str, key: str) -> int:
        self.reads.names.add(normalize_name(key))
        return super().root_by_key(scope, key)

    def items_named(self, query: NameQuery) -> list[ItemState]:
        self.reads.names.add(normalize_name(query.name))
        return list(map(self._note, super().items_named(query)))

    def stream_items(self, stream: int, last: int = 0) -> list[int]:
        self.reads.streams.add(stream)
        # Its items are read next, and one query for all takes a fraction of the time.
        versions = self.columns.by_stream.find([stream], self.columns.count)
        newest = self.columns.newest_versions(self.columns.column("root")[versions], self.reads.position)
        for item in self.index.items(newest).values():
            self._note(item)
        return super().stream_items(stream, last)

    def relation(self, id_: str) -> RelationState | None:
        if relation := super().relation(id_):
            self.reads.relation_ends.add(relation.source)
            self.reads.is_complete &= relation.kind not in UNREAD_RELATIONS
        return relation

    def current_neighbours(
        self, kind: str, root: int, direction: Literal["out", "in"] = "out"
    ) -> list[tuple[int, int]]:
        self.reads.relation_ends.add(root)
        self.reads.is_complete &= kind not in UNREAD_RELATIONS
        return super().current_neighbours(kind, root, direction) if root < FIRST_PROVISIONAL else []

    def relations_at(self, root: int) -> list[RelationState]:
        self.reads.relation_ends.add(root)
        relations = super().relations_at(root) if root < FIRST_PROVISIONAL else []
        return [relation for relation in relations if relation.kind not in UNREAD_RELATIONS]

    # These reads are not tracked, so a command that needs one is decided again with the lock.

    def records_after(self, position: int) -> Iterator[Record]:
        self.reads.is_complete = False
        return iter(())

    def are_current(self, versions: Sequence[int]) -> bool:
        self.reads.is_complete = False
        return False

    def is_granted(self, version: ItemState, principal: Principal) -> bool:
        self.reads.is_complete = False
        return False

    def is_withheld(self, answer: ItemState, principal: Principal) -> bool:
        self.reads.is_complete = False
        return True

    def find_responses(self, response: GrantResponse) -> set[int]:
        self.reads.is_complete = False
        return set()

    def count_grants(self, owner: str) -> int:
        self.reads.is_complete = False
        return 0
