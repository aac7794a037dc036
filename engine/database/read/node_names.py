"""An index in memory of the names of typed nodes: the values of the properties that their types mark with `@name`.

It has the names of all versions and owners, so callers check visibility. Whoever uses it next adds the versions that
were committed since.
"""

import threading
from array import array
from collections.abc import Callable, Iterator, Sequence
from functools import lru_cache
from typing import NamedTuple

import numpy as np

from engine.database.journal.item_index import ItemIndex
from engine.database.projections.columns.version_columns import Columns, Numbers, isin_codes
from engine.model.state import ItemState
from engine.text.names.forms import Name
from engine.text.names.index import NameIndex
from memql.catalog.catalog import Catalog
from memql.catalog.type_constraints import NameProperty

ORGANIZATION = ""
"""The audience of the organization's nodes. That of any other node is its owner."""
MAX_NAME_CHARACTERS = 200
"""A longer value is a description, which nobody types."""
_VERSIONS_PER_UPDATE = 2_000
_MAX_LOCK_SECONDS = 0.1
_MAX_PARSED_NAMES = 4_096
_NEVER = 2**62

type _Origin = tuple[NameProperty, str, bool]


class NodeName(NamedTuple):
    """A name of a node. `is_alias`: it is a member of a list."""

    text: str
    source: NameProperty
    audience: str
    is_alias: bool


class NameTable:
    """The names under one set of type definitions, each with a number. One thread adds to it, and any may read.

    It is stored by columns: an object for each of a million names would slow every garbage collection.
    """

    def __init__(self, sources: Sequence[NameProperty]) -> None:
        self.sources = sources
        self.next_dense = 1
        """The first version of the tenant that was not considered yet."""
        self.namings = array("q")
        """The versions with which a node has got or lost a name, ascending."""
        self.indexes: dict[str, NameIndex] = {}
        """By audience."""
        self.parse = lru_cache(maxsize=_MAX_PARSED_NAMES)(Name)
        self._rows = np.zeros((64, 4), np.int64)
        """Of each name: the root of its node, the versions from which and before which that has it, and the number of
        the node's previous name."""
        self._texts: list[str] = []
        self._origins: list[_Origin] = []
        self._distinct_origins: dict[_Origin, _Origin] = {}
        self._last_by_root: dict[int, int] = {}
        self._by_word: dict[str, dict[tuple[str, str], list[int]]] = {}
        """For each label that was asked for, the numbers of its names by their audience and each of their words."""
        self._indexed_counts: dict[str, int] = {}
        self._word_lock = threading.Lock()

    def add(self, item: ItemState, *, is_restored: bool) -> None:
        """Add a version. `is_restored`: it follows a deletion of its node."""
        names = dict.fromkeys(self._read_names(item))
        earlier = {self.read(number): number for number in self.list_numbers(item.root, item.dense)}
        if names.keys() == earlier.keys() and not (is_restored and names):
            return
        for name in earlier.keys() - names.keys():
            self._rows[earlier[name], 2] = item.dense
        for name in names:
            if name not in earlier:
                self._append(name, item)
        self.namings.append(item.dense)

    def _append(self, name: NodeName, item: ItemState) -> None:
        number = len(self._texts)
        if number == len(self._rows):
            self._rows = np.concatenate([self._rows, np.zeros_like(self._rows)])
        self._rows[number] = item.root, item.dense, _NEVER, self._last_by_root.get(item.root, -1)
        self._texts.append(name.text)
        self._origins.append(self._distinct_origins.setdefault(name[1:], name[1:]))

        # Readers find a number only when its row is complete.
        self._last_by_root[item.root] = number
        if name.audience not in self.indexes:
            self.indexes[name.audience] = NameIndex()
        self.indexes[name.audience].add(Name(name.text), number)

    def _read_names(self, item: ItemState) -> Iterator[NodeName]:
        audience = ORGANIZATION if item.domain == "organization" else item.owner
        for source in self.sources:
            value = item.properties.get(source.name) if source.label in (item.kind, *item.labels) else None
            for text in value if isinstance(value, list) else (value,):
                if isinstance(text, str) and len(text) <= MAX_NAME_CHARACTERS:
                    yield NodeName(text, source, audience, isinstance(value, list))

    def find_by_word(self, label: str, audience: str, key: str) -> Sequence[int]:
        """Return the numbers of the names that have a word with a key anywhere, such as a surname. Only the types that
        texts fill need this, so their names are indexed at the first call."""
        with self._word_lock:
            postings = self._by_word.setdefault(label, {})
            count = len(self._origins)
            for number in range(self._indexed_counts.get(label, 0), count):
                if (name := self.read(number)).source.label == label:
                    for own_key in {word.key for word in Name(name.text).words}:
                        postings.setdefault((name.audience, own_key), []).append(number)
            self._indexed_counts[label] = count
            return postings.get((audience, key), [])[:]

    def read(self, number: int) -> NodeName:
        return NodeName(self._texts[number], *self._origins[number])

    def read_periods(self, numbers: Numbers) -> tuple[Numbers, Numbers, Numbers]:
        """Return the roots of the nodes with these names, and the versions from and before which they have them."""
        rows = self._rows.take(numbers, axis=0)
        return rows[:, 0], rows[:, 1], rows[:, 2]

    def list_roots(self) -> Numbers:
        """Return the nodes that have or had a name."""
        rows = self._rows[: len(self._texts)]
        roots: Numbers = rows[rows[:, 3] < 0, 0]
        return roots

    def list_numbers(self, root: int, dense: int | None = None) -> Iterator[int]:
        """Yield the names that a node had when the version `dense`, of any item, was recorded; without one, ever."""
        number = self._last_by_root.get(root, -1)
        while number >= 0:
            _, first, end, previous = self._rows[number].tolist()
            if dense is None or first <= dense < end:
                yield number
            number = previous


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
        namings = np.array(self._table.namings, np.int64)
        is_reduced = np.isin(namings, self._columns.reduced_versions)
        return bool((self._columns.column("erased")[namings] | is_reduced).any())


def list_own_nodes(columns: Columns, catalog: Catalog, first: int, end: int) -> Numbers:
    """Return the versions of such nodes in a range of dense ids, without erased ones."""
    is_own = isin_codes(columns.column("kind")[first:end], columns.find_codes(catalog.list_own_kinds()))
    versions: Numbers = np.flatnonzero(is_own & ~columns.column("erased")[first:end]) + first
    return versions
