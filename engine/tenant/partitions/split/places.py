"""Where each version in a journal belongs under a map, and digests by which a split is verified.

A place is the number of a partition, or one of the constants here.
"""

import hashlib
from collections import Counter
from collections.abc import Iterator

import orjson

from engine.database.journal.item_index import ItemIndex
from engine.model.partitions import is_local, is_shared
from engine.model.state import ItemState, RelationState
from engine.tenant.partitions.copy_check import list_numbers
from memql.catalog.partitions import PartitionMap
from memql.types.values import properties_to_json

SHARED, RUNS, NOWHERE = -1, -2, -3
"""Every journal gets the shared items, and the runs of consolidation, which say how its memories were made. None gets a
relation between two partitions."""


def place_item(partitions: PartitionMap, item: ItemState) -> int:
    return SHARED if is_shared(item) else RUNS if is_local(item) else partitions.partition_of(item.owner)


def place_relation(source: int, target: int) -> int:
    """Return the place of a relation, given those of its ends."""
    return NOWHERE if min(source, target) >= 0 and source != target else max(source, target)


def walk_items(index: ItemIndex) -> Iterator[tuple[ItemState, ItemState | None]]:
    """Yield each version of an item in order, with the first version of its stream."""
    for numbers in list_numbers(index, "items"):
        items = index.items(numbers)
        streams = index.items({item.stream for item in items.values()})
        yield from ((item, streams.get(item.stream)) for _, item in sorted(items.items()))


def walk_relations(index: ItemIndex) -> Iterator[tuple[RelationState, ItemState, ItemState]]:
    """Yield each version of a relation in order, with the first versions of its ends."""
    for numbers in list_numbers(index, "relations"):
        relations = index.relations(numbers)
        ends = index.items({end for each in relations.values() for end in (each.source, each.target)})
        yield from ((each, ends[each.source], ends[each.target]) for _, each in sorted(relations.items()))


def digest_places(index: ItemIndex, partitions: PartitionMap, *, has_positions: bool) -> Counter[int]:
    """Return for each place the sum of the digests of its versions. With `has_positions`, these include when a version
    was recorded and retired."""
    sums = Counter[int]()

    def add(place: int, it: ItemState | RelationState, *fields: object) -> None:
        history = (it.born, it.died, it.recorded_at, it.retired_at) if has_positions else it.retired
        content = it.id, it.version, it.kind, it.valid_from, it.valid_to, properties_to_json(it.properties), history
        sums[place] += int.from_bytes(hashlib.sha256(orjson.dumps((*content, *fields))).digest())

    for item, stream in walk_items(index):
        place = place_item(partitions, item)
        stream_id = stream.id if stream and place_item(partitions, stream) in (place, SHARED) else None
        add(place, item, item.owner, item.domain, item.labels, item.erased, stream_id)
    for relation, source, target in walk_relations(index):
        place = place_relation(place_item(partitions, source), place_item(partitions, target))
        add(place, relation, source.id, target.id, relation.weight, relation.read_version)
    return sums
