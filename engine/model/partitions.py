"""Which journal of a partitioned tenant an item belongs to, and how one journal's events are numbered in another."""

from collections.abc import Callable
from dataclasses import dataclass, replace

from engine.model.events import (
    DependentsFollowed,
    Event,
    ItemErased,
    ItemRecorded,
    ItemRetired,
    RecordUndone,
    RelationRecorded,
    RelationRetired,
    RelationsErased,
    StatementExecuted,
    VectorRecorded,
    VersionsErased,
)
from engine.model.principal import CONSOLIDATION_ID
from engine.model.state import ItemState
from memql.catalog.access_rules import is_team_owner
from memql.catalog.kinds import RULE_KIND, RUN_KIND
from memql.catalog.partitions import Partition
from memql.errors import Refusal

SPLIT_COMMAND, FURTHER_SPLIT_COMMAND = "SplitTenant", "SplitTenantAgain"
"""The commands of the records that a split adds. The last one has the second if the split has given new positions."""


def is_shared(item: ItemState | ItemRecorded) -> bool:
    """Return whether an item is written at home, and copied into every partition. Besides the organization's items,
    these are those of teams, and what governs all users: retention rules, and the instructions for a language
    model."""
    is_instruction = item.owner == CONSOLIDATION_ID and item.kind != RUN_KIND
    return item.domain == "organization" or item.kind == RULE_KIND or is_instruction or is_team_owner(item.owner)


def is_local(item: ItemState | ItemRecorded) -> bool:
    """Return whether an item is about the journal that has it, and so belongs to none of the others."""
    return item.kind == RUN_KIND


@dataclass(frozen=True, slots=True)
class MisplacedWrite(Refusal):
    """The refusal of a write that belongs to another journal of the tenant, and can be repeated there."""

    partition: Partition


@dataclass(frozen=True, slots=True)
class Renumbering:
    """Functions from the dense ids, relation rows and positions of one journal to those of another. Each keeps 0."""

    version: Callable[[int], int]
    row: Callable[[int], int]
    position: Callable[[int], int]

    def apply(self, event: Event) -> Event:
        """Return the event with the other journal's numbers. Those in state values are left to the caller."""
        version, row, position = self.version, self.row, self.position
        match event:
            case ItemRecorded():
                return replace(
                    event, root=version(event.root), dense=version(event.dense), previous=version(event.previous),
                    stream=version(event.stream), by=version(event.by),
                )  # fmt: skip
            case VectorRecorded():
                return replace(
                    event, root=version(event.root), dense=version(event.dense), previous=position(event.previous)
                )
            case ItemRetired():
                return replace(event, root=version(event.root), dense=version(event.dense), by=version(event.by))
            case ItemErased():
                return replace(event, root=version(event.root), positions=tuple(map(position, event.positions)))
            case VersionsErased():
                versions, positions = tuple(map(version, event.versions)), tuple(map(position, event.positions))
                return replace(event, root=version(event.root), versions=versions, positions=positions)
            case RelationRecorded():
                return replace(
                    event, root=row(event.root), row=row(event.row), previous=row(event.previous),
                    source=version(event.source), target=version(event.target),
                )  # fmt: skip
            case RelationRetired():
                return replace(event, root=row(event.root), row=row(event.row))
            case RelationsErased():
                return RelationsErased(tuple(map(row, event.roots)), tuple(map(position, event.positions)))
            case DependentsFollowed():
                return DependentsFollowed(tuple(map(version, event.roots)))
            case StatementExecuted():
                return replace(event, read=position(event.read))
            case RecordUndone():
                return RecordUndone(position(event.position))
        return event
