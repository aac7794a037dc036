"""Find what an entity loses when texts that mention it are erased.

Each value of an entity was first set by one of its versions. If that version took it from erased items, the value is
lost, except for names that a remaining text contains too. An entity without any name left is erased.
"""

from collections.abc import Callable, Iterable, Iterator, Sequence, Set

import orjson

from engine.database.write.erasure.plan import ReducedItem
from engine.model.state import ItemState
from engine.text.gazetteer import external_key
from memql.types.values import Value, to_json

EntityValue = tuple[str, str]
"""A property and its value, or a member of it if it is a list, as text."""
_NAME_PROPERTIES = ("name", "aliases")
QUOTING_PROPERTIES = frozenset({*_NAME_PROPERTIES, "external_key"})
"""The properties that repeat words of the text in which consolidation found the entity."""


def reduce_entity(
    versions: Sequence[ItemState],
    find_affected_properties: Callable[[ItemState], Set[str]],
    find_remaining_names: Callable[[Iterable[str]], set[str]],
    is_restored: Callable[[ItemState], bool],
) -> ReducedItem | None:
    """Return what remains of an entity, given all of its versions, or None if it loses nothing. Without a remaining
    name, `properties` are empty.

    `find_affected_properties` returns the properties that a version took from erased items, `find_remaining_names`
    those of some names that remaining texts contain. `is_restored` tells the versions of an undo, whose values keep
    the origins that they had.
    """
    lost_values: set[EntityValue] = set()
    previous_values: set[EntityValue] = set()
    for version in versions:
        if version.erased:
            continue
        values, affected_properties = set(_values_of(version)), find_affected_properties(version)
        for value in values - previous_values:
            if value[0] in affected_properties:
                lost_values.add(value)
            elif value in lost_values and not is_restored(version):
                lost_values.discard(value)
        previous_values = values
    newest = versions[-1]
    if lost_names := {text for name, text in lost_values if name in _NAME_PROPERTIES}:
        remaining_names = find_remaining_names(lost_names)
        # Consolidation makes the external key of the name.
        remaining_names |= {external_key(name, newest.domain) for name in remaining_names}
        lost_values = {
            (name, text) for name, text in lost_values if name not in QUOTING_PROPERTIES or text not in remaining_names
        }
    affected_versions = tuple(version.dense for version in versions if not lost_values.isdisjoint(_values_of(version)))
    if not affected_versions:
        return None
    return ReducedItem(
        newest,
        affected_versions,
        tuple(sorted({text for name, text in lost_values if name != "external_key"})),
        _remaining_properties(newest, lost_values),
        tuple(label for label in newest.labels if ("labels", label) not in lost_values),
    )


def _values_of(version: ItemState) -> Iterator[EntityValue]:
    yield from (("labels", label) for label in version.labels)
    for name, value in version.properties.items():
        for member in value if isinstance(value, list) else (value,):
            yield name, _as_text(member)


def _as_text(value: Value) -> str:
    return value if isinstance(value, str) else orjson.dumps(to_json(value)).decode()


def _remaining_properties(newest: ItemState, lost_values: set[EntityValue]) -> dict[str, Value]:
    """Return the properties of the newest version without the lost values. If the name is lost, the first alias takes
    its place; without an alias nothing remains."""
    properties: dict[str, Value] = {}
    for name, value in newest.properties.items():
        if isinstance(value, list):
            properties[name] = [member for member in value if (name, _as_text(member)) not in lost_values]
        elif (name, _as_text(value)) not in lost_values:
            properties[name] = value
    aliases = properties.get("aliases")
    if "name" not in properties:
        if not isinstance(aliases, list) or not aliases:
            return {}
        properties["name"], *aliases = aliases
        properties["aliases"] = aliases
    if not properties.get("aliases"):
        properties.pop("aliases", None)
    return properties
