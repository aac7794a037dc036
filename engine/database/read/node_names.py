"""An index in memory of the names of typed nodes: the values of the properties that their types mark with `@name`.

It has the names of all versions and owners, so callers check visibility. Whoever uses it next adds the versions that
were committed since.
"""

import threading
from bisect import bisect_right
from collections import defaultdict
from collections.abc import Callable, Iterable, Iterator, Sequence
from typing import NamedTuple

import numpy as np

from engine.database.journal.item_index import ItemIndex
from engine.database.projections.columns.visibility import Columns, Numbers, isin_codes
from engine.model.state import ItemState
from engine.text.name_matching import NameKey, create_key
from memql.catalog.catalog import Catalog
from memql.catalog.type_constraints import NameProperty

ORGANIZATION = ""
"""The audience of the organization's nodes. That of any other node is its owner."""
MAX_NAME_CHARACTERS = 200
"""A longer value is a description, which nobody types."""
_VERSIONS_PER_UPDATE = 2_000
_MAX_LOCK_SECONDS = 0.1


class NodeName(NamedTuple):
    """A name of the node with a root. `is_alias`: it is a member of a list."""

    root: int
    text: str
    source: NameProperty
    audience: str
    is_alias: bool


class Naming(NamedTuple):
    """The names that a node has from a version on."""

    dense: int
    root: int
    names: tuple[NodeName, ...]


class NameTable:
    """The names under one set of type definitions. One thread adds to it, and any may read."""

    def __init__(self, sources: Sequence[NameProperty]) -> None:
        self.sources = sources
        self.next_dense = 1
        """The first version of the tenant that was not considered yet."""
        self.namings: list[Naming] = []
        """In the order of recording. A version with the names of the one before it has none."""
        self.by_root: dict[int, list[Naming]] = {}
        self._by_key: dict[tuple[str, NameKey], list[NodeName]] = {}
        self._lengths: defaultdict[tuple[str, str], frozenset[int]] = defaultdict(frozenset)

    def add(self, item: ItemState, *, is_restored: bool) -> None:
        """Add a version. `is_restored`: it follows a deletion of its node."""
        names, earlier = tuple(self._read_names(item)), self.by_root.get(item.root, [])
        if names == (earlier[-1].names if earlier else ()) and not (is_restored and names):
            return
        self.namings.append(naming := Naming(item.dense, item.root, names))
        self.by_root[item.root] = [*earlier, naming]
        known = {name for each in earlier for name in each.names}
        for name in dict.fromkeys(names):
            if name not in known and (key := create_key(name.text)):
                self._by_key.setdefault((name.audience, key), []).append(name)
                self._lengths[name.audience, key[0]] |= {len(key)}

    def _read_names(self, item: ItemState) -> Iterator[NodeName]:
        audience = ORGANIZATION if item.domain == "organization" else item.owner
        for source in (each for each in self.sources if each.label in (item.kind, *item.labels)):
            value = item.properties.get(source.name)
            for text in value if isinstance(value, list) else (value,):
                if isinstance(text, str) and len(text) <= MAX_NAME_CHARACTERS:
                    yield NodeName(item.root, text, source, audience, isinstance(value, list))

    def find(self, keys: Sequence[str], first: int, audiences: Iterable[str]) -> Iterator[tuple[int, NodeName]]:
        """Yield the names that the words with these keys have from an index on, each after its number of words."""
        for audience in audiences:
            for length in self._lengths.get((audience, keys[first]), ()):
                if first + length <= len(keys):
                    names = self._by_key.get((audience, tuple(keys[first : first + length])), ())
                    yield from ((length, name) for name in names)

    def list_names(self, root: int, dense: int) -> tuple[NodeName, ...]:
        """Return the names that a node had when the version `dense`, of any item, was recorded."""
        namings = self.by_root.get(root, ())
        count = bisect_right(namings, dense, key=lambda each: each.dense)
        return namings[count - 1].names if count else ()


class NodeNames:
    """The names of one tenant. Thread-safe. `is_in_dictionary` tells whether a word in lower case is ordinary."""

    def __init__(self, columns: Columns, is_in_dictionary: Callable[[str], bool]) -> None:
        self._columns, self.is_in_dictionary = columns, is_in_dictionary
        self._table, self._erasure_count = NameTable(()), columns.erasure_count
        self._lock = threading.Lock()

    def update(self, catalog: Catalog, index: ItemIndex, count: int) -> NameTable | None:
        """Return the table with the versions before the dense id `count`. Return None if that takes further calls:
        each reads a limited number."""
        if not self._lock.acquire(timeout=_MAX_LOCK_SECONDS):
            return None
        try:
            if self._table.sources != catalog.types.name_properties or self._has_erased_names():
                self._table = NameTable(catalog.types.name_properties)
            table, column = self._table, self._columns.column
            versions = list_own_nodes(self._columns, catalog, table.next_dense, count if table.sources else 0)
            part = versions[:_VERSIONS_PER_UPDATE]
            items = self._columns.read_items(index, part.tolist())
            are_restored = column("died")[column("previous_version")[part]] < column("born")[part]
            for dense, is_restored in zip(part.tolist(), are_restored.tolist(), strict=True):
                table.add(items[dense], is_restored=is_restored)
            is_complete = len(part) == len(versions)
            table.next_dense = max(table.next_dense, count) if is_complete else int(part[-1]) + 1
            return table if is_complete else None
        finally:
            self._lock.release()

    def _has_erased_names(self) -> bool:
        if self._erasure_count == self._columns.erasure_count:
            return False
        self._erasure_count = self._columns.erasure_count
        return bool(self._columns.column("erased")[[each.dense for each in self._table.namings]].any())


def list_own_nodes(columns: Columns, catalog: Catalog, first: int, end: int) -> Numbers:
    """Return the versions of such nodes in a range of dense ids, without erased ones."""
    is_own = isin_codes(columns.column("kind")[first:end], columns.find_codes(catalog.list_own_kinds()))
    versions: Numbers = np.flatnonzero(is_own & ~columns.column("erased")[first:end]) + first
    return versions
