"""Look up the nodes that have exactly the name of a thing, or had it: in the linker's index, or by a key."""

from functools import cache
from typing import NamedTuple

import numpy as np

from engine.database.projections.columns.key_index import create_key
from engine.database.read.node_names import NameTable
from engine.database.read.read_view import ReadView
from engine.model.claims import Thing, read_audience
from engine.model.state import ItemState
from engine.text.names.identity import create_identity_key
from memql.catalog.extraction_rules import ExtractedType, find_audience


class Holders(NamedTuple):
    """The last versions of the nodes that have a name, of those whose main name it was, and of deleted ones."""

    current: list[ItemState]
    renamed: list[ItemState]
    deleted: list[ItemState]


def load_names(view: ReadView) -> NameTable:
    while (table := view.node_names.update(view.catalog, view.index, view.scope.count)) is None:
        continue
    return table


def exists(view: ReadView, node: ItemState) -> bool:
    return not (node.retired or node.erased) and node.valid_to > view.now


class NodeLookup:
    def __init__(self, view: ReadView, table: NameTable) -> None:
        self._view = view
        self._table = table
        self.find = cache(self._find)

    def get_type(self, label: str) -> ExtractedType:
        """Claims outlast their type, and are withdrawn all the same."""
        return self._view.prompt_rules.extraction.get(label) or ExtractedType(label)

    def list_names(self, node: ItemState, label: str) -> list[str]:
        """Return the names of a node, the main one first."""
        identifier = self.get_type(label).identifier
        properties = [identifier.name] if identifier else []
        properties += (source.name for source in self._table.sources if source.label == label)
        values = (node.properties.get(name) for name in dict.fromkeys(properties))
        names = (name for value in values for name in (value if isinstance(value, list) else [value]))
        return [str(name) for name in names if name is not None]

    def _find(self, thing: Thing) -> Holders:
        holders = Holders([], [], [])
        identity = create_identity_key(thing.name)
        audience = read_audience(thing.key)
        main_holders, alias_holders = self._find_roots(thing, audience) if identity else (set(), set())

        for node in self._view.last_known_items(sorted(main_holders | alias_holders)):
            is_of_type = thing.label in (node.kind, *node.labels)
            if node.erased or not is_of_type or find_audience(node.owner, node.domain) != audience:
                continue
            has_name = identity in map(create_identity_key, self.list_names(node, thing.label))
            if has_name or node.root in main_holders:
                group = holders.current if has_name else holders.renamed
                (group if exists(self._view, node) else holders.deleted).append(node)
        return holders

    def _find_roots(self, thing: Thing, audience: str) -> tuple[set[int], set[int]]:
        """Return the nodes that have ever had a name as their main one, and as an alias."""
        view, table = self._view, self._table
        roots: tuple[set[int], set[int]] = (set(), set())
        identity = create_identity_key(thing.name)

        index = table.indexes.get(audience)
        numbers = np.array(index.find_whole(table.parse(thing.name)) if index else (), np.int64)
        for number, root in zip(numbers.tolist(), table.read_periods(numbers)[0].tolist(), strict=True):
            name = table.read(number)
            is_same = name.source.label == thing.label and create_identity_key(name.text) == identity
            if is_same and root < view.scope.count:
                roots[name.is_alias].add(root)

        # The linker has no keys, and no names that are numbers.
        identifier = self.get_type(thing.label).identifier
        if identifier and not (table.parse(thing.name).parts and view.catalog.types.has_names([thing.label])):
            keys = view.key_indexes.get_index(None, (identifier.name,), view.scope.count, view.index, lambda: None)
            _, versions = keys.find([create_key([thing.name])], view.scope.count)
            for version in view.items(versions):
                if str(version.properties.get(identifier.name)) == thing.name:
                    roots[0].add(version.root)
        return roots
