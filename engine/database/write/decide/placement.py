"""Keep every record of a partitioned tenant within the one journal to which all of its changes belong.

This is checked on the events of a whole record, so it holds for every command, and for what one changes indirectly.
"""

from collections.abc import Iterator, Sequence

from engine.database.write.decide.decision import DecisionView
from engine.database.write.decide.staged_view import StagedView
from engine.model.commands import Command, Curate
from engine.model.events import (
    DECLARATION_EVENTS,
    Event,
    ItemErased,
    ItemRecorded,
    ItemRetired,
    RelationRecorded,
    RelationRetired,
    VersionsErased,
)
from engine.model.partitions import MisplacedWrite, is_local, is_shared
from engine.model.state import ItemState
from memql.catalog.kinds import GRANT_KIND
from memql.catalog.partitions import HOME, Partition, PartitionMap, describe_partition
from memql.catalog.type_constraints import TypeConstraints
from memql.errors import Problem, Reason, Refusal, invalid

WRONG_PARTITION, SPANS_PARTITIONS = "WRONG_PARTITION", "SPANS_PARTITIONS"
_GROUPS_HINT = "put the users into one group: see docs/guides/scaling.md"


def check_placement(view: DecisionView, command: Command, events: Sequence[Event]) -> Refusal | None:
    """Return a refusal if the events don't belong to this journal. `view` is the state before them."""
    if (partitions := view.catalog.partitions) is None:
        return None
    result = StagedView(view, events)
    places = {place for event in events for place in find_places(result, partitions, event)}
    if places == {HOME} and isinstance(command, Curate):
        # At home, the statement would not find the private items that it has read, and quietly write less.
        read_items = filter(None, map(view.item, command.read))
        places |= {place for item in read_items for place in _place_items(partitions, item)}
    if len(places) > 1:
        names = " and ".join(map(describe_partition, sorted(places, key=str)[-2:]))
        hint = "write the organization's items, and those of each user, in requests of their own"
        return invalid(SPANS_PARTITIONS, f"this write concerns {names} of the tenant, and can't be atomic", "", hint)
    if places and (place := places.pop()) != view.catalog.partition:
        return refuse_misplaced(place)
    return next(filter(None, (_check_sharing(result, partitions, event) for event in events)), None)


def find_partition_problems(types: TypeConstraints) -> Iterator[Problem]:
    """Yield the rules that no single journal can enforce. The place of each is a label or a field."""
    for node in (node for node in types.nodes if node.is_private):
        if "team" in node.access.read:
            message = f"with partitions, a team can't read the private nodes of `{node.label}`"
            yield Problem(SPANS_PARTITIONS, message, node.label, "use STAFF, or a tenant without partitions")
        for field in (field for field in node.properties if field.is_unique_in_tenant):
            message = f"with partitions, `{field.field}` can't be unique in the tenant"
            yield Problem(SPANS_PARTITIONS, message, field.field, "use `@id`, or a tenant without partitions")


def refuse_misplaced(place: Partition) -> MisplacedWrite:
    hint = f"send it in a request of its own, or with the header `X-MemQL-Partition: {place}`"
    problem = Problem(WRONG_PARTITION, f"this write belongs to {describe_partition(place)} of the tenant", "", hint)
    return MisplacedWrite(Reason.INVALID, (problem,), place)


def find_places(view: DecisionView, partitions: PartitionMap, event: Event) -> Iterator[Partition]:
    """Yield the journals to which an event belongs; none if any may have it. `view` is the state after the event."""
    match event:
        case ItemRecorded():
            yield from _place_items(partitions, event)
        case ItemRetired() | ItemErased() | VersionsErased():
            yield from _place_items(partitions, view.item_by_root(event.root))
        case RelationRecorded() | RelationRetired():
            # A relation to a copy stays with its private end.
            yield from _place_items(partitions, *_read_ends(view, event))
        case _ if isinstance(event, DECLARATION_EVENTS):
            yield HOME


def _read_ends(view: DecisionView, event: RelationRecorded | RelationRetired) -> list[ItemState]:
    relation = event if isinstance(event, RelationRecorded) else view.relation(event.id)
    return [view.item_by_root(relation.source), view.item_by_root(relation.target)] if relation else []


def _place_items(partitions: PartitionMap, *items: ItemState | ItemRecorded) -> set[Partition]:
    if items and all(map(is_shared, items)):
        return {HOME}
    return {partitions.partition_of(item.owner) for item in items if not (is_shared(item) or is_local(item))}


def _check_sharing(view: DecisionView, partitions: PartitionMap, event: Event) -> Refusal | None:
    """Refuse what connects users that only share their partition by chance: the next split would part them."""
    if isinstance(event, ItemRecorded) and event.kind == GRANT_KIND and view.catalog.is_built_in(GRANT_KIND, event.id):
        recipient = event.properties.get("recipient")
        if not isinstance(recipient, str):
            message = "a partitioned tenant has no grants to the whole organization"
            return invalid(SPANS_PARTITIONS, message, "organization", "write the items in the domain ORGANIZATION")
        if not partitions.are_grouped((event.owner, recipient)):
            message = "in a partitioned tenant, only the users of one group can share with each other"
            return invalid(SPANS_PARTITIONS, message, "recipient", _GROUPS_HINT)
    if isinstance(event, RelationRecorded) and event.version == 1:
        owners = (end.owner for end in _read_ends(view, event) if not (is_shared(end) or is_local(end)))
        if not partitions.are_grouped(owners):
            message = "in a partitioned tenant, a relation can't connect the private items of different groups"
            return invalid(SPANS_PARTITIONS, message, "", _GROUPS_HINT)
    return None
