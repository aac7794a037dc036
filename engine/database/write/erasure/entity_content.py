"""Find what an entity loses when texts that mention it are erased.

Each value of an entity was first set by one of its versions. If that version took it from erased items, the value is
lost, except for names that a remaining text contains too. An entity without any name left is erased.
"""

import re
from collections.abc import Callable, Iterable, Iterator, Sequence, Set

import numpy as np
import orjson

from engine.database.projections.columns.version_columns import Mask
from engine.database.write.erasure.origins import find_origins
from engine.database.write.erasure.plan import ReducedItem, locate_values, removes_any
from engine.database.write.erasure.stored_items import StoredItems, remaining_roots
from engine.model.commands import SupersedeItem
from engine.model.events import REASON_PLACE, ValuePlace
from engine.model.principal import CONSOLIDATION_ID
from engine.model.state import ItemState
from engine.text.analyzer import compose, fold, whole_words_pattern
from engine.text.gazetteer import external_key, fold_for_lookup, has_name
from memql.types.values import Value, to_json

EntityValue = tuple[str, str]
"""A property and its value, or a member of it if it is a list, as text."""
_NAME_PROPERTIES = ("name", "aliases")
QUOTING_PROPERTIES = frozenset({*_NAME_PROPERTIES, "external_key"})
"""The properties that repeat words of the text in which consolidation found the entity."""
_REFERENCES = frozenset({"external_key", "reply_to"})
"""Properties that refer to other items or systems, and are not text."""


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
    told_versions: set[int] = set()
    for version in versions:
        if version.erased:
            continue
        values, affected_properties = set(_values_of(version)), find_affected_properties(version)
        for value in values - previous_values:
            if value[0] in affected_properties:
                lost_values.add(value)
                told_versions.add(version.dense)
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
    affected_versions = [version for version in versions if not lost_values.isdisjoint(_values_of(version))]
    if not affected_versions:
        return None

    emptied: list[int] = []
    places: dict[int, tuple[ValuePlace, ...]] = {}
    for version in affected_versions:
        own = locate_values(version, lambda name, member: (name, _as_text(member)) in lost_values)
        if removes_any(own, ["name"]) or any(("labels", label) in lost_values for label in version.labels):
            emptied.append(version.dense)
        else:
            places[version.dense] = (*own, REASON_PLACE) if version.dense in told_versions else own
    return ReducedItem(
        newest,
        tuple(emptied),
        tuple(sorted({text for name, text in lost_values if name != "external_key"})),
        _remaining_properties(newest, lost_values),
        tuple(label for label in newest.labels if ("labels", label) not in lost_values),
        places=places,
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


class RemainingNames:
    """The names that a tenant has without the items for which `is_erased` is true, by root: those in texts that
    mention an entity, those of authors, and the name of an entity to which somebody has linked an item."""

    def __init__(self, data: StoredItems, is_erased: Mask) -> None:
        self._data = data
        self._is_erased = is_erased
        self._authors: Set[str] | None = None

    def forget_authors(self) -> None:
        """Read the names of authors again when they are next needed, since more items are erased."""
        self._authors = None

    def find(self, entity: ItemState, names: Iterable[str]) -> set[str]:
        """Return those of an entity's names that remain."""
        missing_names = set(names)
        remaining_names = {name for name in missing_names if fold_for_lookup(name) in self._author_names()}
        for text in self._texts_about(entity.root):
            missing_names -= remaining_names
            if not missing_names:
                return remaining_names
            remaining_names |= {name for name in missing_names if _contains_name(text, name)}
        name = entity.properties.get("name")
        if name in missing_names - remaining_names and self._is_linked_by_somebody(entity.root):
            remaining_names.add(str(name))
        return remaining_names

    def _author_names(self) -> Set[str]:
        """Return the names of all remaining authors, and their first names, which are aliases of their entities."""
        if self._authors is None:
            columns = self._data.columns
            codes = np.unique(columns.column("author")[~self._is_erased[columns.column("root")]])
            full_names = [fold_for_lookup(columns.names[code]) for code in codes.tolist() if code]
            self._authors = {name for full_name in full_names for name in (full_name, full_name.partition(" ")[0])}
        return self._authors

    def _texts_about(self, entity: int) -> Iterator[str]:
        """Yield the texts of the remaining items that are related to the entity, in all versions, newest items
        first."""
        column = self._data.relation_column
        rows = self._data.current_relation_rows([entity])
        # A typed node has the name too, but only the erased texts may have told that the owner knows it.
        rows = rows[column("kind")[rows] != self._data.columns.codes.get("SAME_AS", -1)]
        roots = remaining_roots(np.concatenate([column("source")[rows], column("target")[rows]]), self._is_erased)
        for root in roots[~self._data.are_of_kind(roots, "Entity")][::-1].tolist():
            for version in self._data.index.read_versions(root):
                yield from _texts_of(version)

    def _is_linked_by_somebody(self, entity: int) -> bool:
        """Return whether somebody has linked a remaining item to the entity. Links of consolidation don't count: it
        found the name in a text. Nor do those that an item took over from the one that it supersedes: only the link of
        that one does."""
        rows = self._data.current_relation_rows([entity])
        ends = np.stack([self._data.relation_column(name)[rows] for name in ("source", "target")])
        has_erased_end = self._is_erased[ends].any(axis=0)
        positions = np.unique(self._data.relation_column("born")[rows[~has_erased_end]])
        for position in self._data.positions_of_others(positions, CONSOLIDATION_ID):
            record = self._data.record(position)
            if record.command == SupersedeItem.__name__:
                continue
            origins = find_origins(record, [entity])
            if not origins or not all(self._is_erased[origin] for origin in origins):
                return True
        return False


def _texts_of(version: ItemState) -> Iterator[str]:
    for name, value in version.properties.items():
        if name not in _REFERENCES:
            yield from (member for member in (value if isinstance(value, list) else [value]) if isinstance(member, str))


def _contains_name(text: str, name: str) -> bool:
    """Return whether the text has the name as separate words, even in an address, or as the gazetteer finds it."""
    words = fold_for_lookup(name)
    is_literal = bool(words) and re.search(whole_words_pattern(words), fold(compose(text)).text) is not None
    return is_literal or has_name(text, name)
