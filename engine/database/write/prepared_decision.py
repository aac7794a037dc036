"""A decision that was made without the committer's lock, and the check that it still holds (optimistic concurrency
control). It holds if no record since its start has changed anything that it has read."""

from collections.abc import Iterable
from dataclasses import dataclass, field

from engine.database.write.decide.decision import Decision, DecisionView
from engine.model.events import (
    DECLARATION_EVENTS,
    Event,
    ItemErased,
    ItemRecorded,
    ItemRetired,
    RelationRecorded,
    RelationRetired,
    VectorRecorded,
    VersionsErased,
)
from engine.model.item_names import item_names, normalize_name
from memql.catalog.kinds import ANSWERED_FROM, CITED_WITH, LINKS_TO, RETRIEVED_WITH
from memql.errors import Refusal, conflict

FIRST_PROVISIONAL = 2**48
"""The first dense id and row of such a decision. No tenant reaches it, so they can't be taken for committed ones."""
UNREAD_RELATIONS = frozenset({"MENTIONS", "ABOUT", "SIMILAR_TO", LINKS_TO, ANSWERED_FROM, CITED_WITH, RETRIEVED_WITH})
"""Relations that such a decision doesn't see. Nothing follows along them, and a document in use gets more all day."""
OUTDATED = conflict("CHANGED", "another write has changed what this one has read", "", "repeat it")

_ITEM_NUMBERS, _RELATION_NUMBERS = ("root", "dense", "previous", "stream", "by"), ("root", "row", "previous")


@dataclass(slots=True)
class ReadSet:
    """What a decision has read after `position`: items and their relations by root, and names and keys. It is not
    complete if it has also read something else."""

    position: int
    items: set[int] = field(default_factory=set)
    relation_ends: set[int] = field(default_factory=set)
    streams: set[int] = field(default_factory=set)
    names: set[str] = field(default_factory=set)
    is_complete: bool = True

    def is_changed_by(self, writes: WriteSet) -> bool:
        return writes.changes_all or not (
            self.items.isdisjoint(writes.items)
            and self.relation_ends.isdisjoint(writes.relation_ends)
            and self.streams.isdisjoint(writes.streams)
            and self.names.isdisjoint(writes.names)
        )


@dataclass(slots=True)
class WriteSet:
    """What a record has changed, in the terms of a `ReadSet`."""

    items: set[int] = field(default_factory=set)
    relation_ends: set[int] = field(default_factory=set)
    streams: set[int] = field(default_factory=set)
    names: set[str] = field(default_factory=set)
    changes_all: bool = False

    def add(self, event: Event, view: DecisionView) -> None:
        match event:
            case ItemRecorded():
                self.items.add(event.root)
                self.streams.add(event.stream)
                self.names.update(map(normalize_name, item_names(event.kind, event.properties)))
            case ItemRetired() | VectorRecorded() | VersionsErased():
                self.items.add(event.root)
            case RelationRecorded() | RelationRetired():
                relation = event if isinstance(event, RelationRecorded) else view.relation(event.id)
                assert relation, "a retired relation exists"
                if relation.kind not in UNREAD_RELATIONS:
                    self.relation_ends.update((relation.source, relation.target))
            case _:
                # An erasure also removes relations and keys, which its events don't describe.
                self.changes_all |= isinstance(event, (ItemErased, *DECLARATION_EVENTS))


@dataclass(slots=True)
class PreparedDecision:
    """The result of a command at the time `recorded_at`. Its new versions are numbered from `first_dense`, and those of
    relations from `first_row`."""

    result: Decision | Refusal
    reads: ReadSet
    recorded_at: int
    first_dense: int = FIRST_PROVISIONAL
    first_row: int = FIRST_PROVISIONAL

    def confirm(self, view: DecisionView, later_writes: Iterable[WriteSet]) -> Decision | Refusal:
        """Return the result with the numbers and the time of the view's next record, or `OUTDATED`."""
        if any(map(self.reads.is_changed_by, later_writes)):
            return OUTDATED
        for event in self.result.events if isinstance(self.result, Decision) else ():
            self._move(event, view)
        self.recorded_at, self.first_dense, self.first_row = view.recorded_at, view.next_dense, view.next_row
        return self.result

    def _move(self, event: Event, view: DecisionView) -> None:
        """Change the event in place: nobody else has it yet, and other writers are waiting."""
        if isinstance(event, ItemRecorded | ItemRetired):
            _renumber(event, _ITEM_NUMBERS, self.first_dense, view.next_dense)
        else:
            _renumber(event, ("source", "target"), self.first_dense, view.next_dense)
            _renumber(event, _RELATION_NUMBERS, self.first_row, view.next_row)
        if (
            isinstance(event, ItemRecorded | RelationRecorded)
            and event.version == 1
            and event.valid_from == self.recorded_at
        ):
            event.valid_from = view.recorded_at


def _renumber(event: Event, names: tuple[str, ...], old_first: int, new_first: int) -> None:
    for name in names:
        if (number := getattr(event, name, 0)) >= old_first:
            setattr(event, name, number - old_first + new_first)
