"""Find what a version of an entity, or a relation, was written for: the items that the same record derived it from, or
created with it.

A statement such as `REMEMBER (m:Memory …)-[:ABOUT]->(e:Entity …), (e)-[:PART_OF]->(f:Entity …) FROM event` writes the
entities and the relation between them for the memory.
"""

from collections import defaultdict
from collections.abc import Iterable

from engine.model.events import ItemRecorded, RelationRecorded
from engine.model.record_format import Record

_SOURCE_RELATIONS = frozenset({"DERIVED_FROM", "SUPERSEDES"})
"""An entity takes over the names of one that it supersedes."""


def find_origins(record: Record, roots: Iterable[int]) -> frozenset[int]:
    """Return the items for which the record wrote something about these identities; none if it was written for its own
    sake.

    These are the items that it says they are derived from, or else the new items that its relations connect with them
    in the fewest steps.
    """
    frontier = visited = frozenset(roots)
    relations = [event for event in record.events if isinstance(event, RelationRecorded)]
    sources = {each.target for each in relations if each.kind in _SOURCE_RELATIONS and each.source in frontier}
    if sources:
        return frozenset(sources)
    neighbours: dict[int, set[int]] = defaultdict(set)
    for relation in relations:
        neighbours[relation.source].add(relation.target)
        neighbours[relation.target].add(relation.source)
    new_items = {
        event.root
        for event in record.events
        if isinstance(event, ItemRecorded) and event.version == 1 and event.kind != "Entity"
    }
    while frontier:
        frontier = frozenset(end for root in frontier for end in neighbours[root]) - visited
        if origins := frontier & new_items:
            return origins
        visited |= frontier
    return frozenset()
