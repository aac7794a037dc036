"""Tell what a person or a program has changed in an item that consolidation derives."""

from collections.abc import Mapping
from itertools import pairwise

from engine.journal.provenance import read_creations
from engine.model.commands import CONSOLIDATION_ID
from engine.model.state import ItemState
from engine.read.read_view import ReadView
from memql.types.values import Value


def find_set_by_others(view: ReadView, item: ItemState) -> set[str]:
    """Return the properties whose values differ from the last ones that consolidation wrote."""
    versions = view.history(item.id) if item.version > 1 else [item]
    creations = read_creations(view.index.db, versions[1:]) if item.version > 1 else {}
    written: dict[str, Value] = dict(versions[0].properties)
    for before, after in pairwise(versions):
        if creations[after.dense].actor == CONSOLIDATION_ID:
            written |= {name: after.properties.get(name) for name in _compare(before.properties, after.properties)}
    return _compare(written, item.properties)


def _compare(one: Mapping[str, Value], other: Mapping[str, Value]) -> set[str]:
    return {name for name in one.keys() | other.keys() if one.get(name) != other.get(name)}


def has_end_by_others(view: ReadView, item: ItemState) -> bool:
    """Return whether somebody else than consolidation was the last to set or remove the end of its validity."""
    changes = [after for before, after in pairwise(view.history(item.id)) if before.valid_to != after.valid_to]
    return any(each.actor != CONSOLIDATION_ID for each in read_creations(view.index.db, changes[-1:]).values())
