"""Collect the labels, relation types and properties that plain nodes use, separately for those who see them.

Queries are compiled with the names of their principal, so that no warning or completion tells of a hidden node.
"""

import threading
from collections import defaultdict
from collections.abc import Iterator
from dataclasses import replace
from typing import TypeAlias

import numpy as np
from cachetools import LRUCache

from engine.database.journal.item_index import ItemIndex
from engine.database.journal.journal import Journal
from engine.database.projections.columns.adjacency import Adjacency
from engine.database.projections.columns.visibility import Columns, Numbers, visible_owners
from engine.limits import Limits
from engine.model.commands import Principal
from engine.model.references import DOMAINS
from memql.catalog.catalog import Catalog
from memql.types.plain_nodes import PLAIN_KIND, PlainNames

_Audience: TypeAlias = frozenset[str]
"""The owners for all of whom a principal must act to see something; none for items of the organization."""
_ROWS_PER_READ = 2_000
_MAX_PRINCIPALS = 256
_NO_NAMES = PlainNames()


class PlainNameCollector:
    """The names of one tenant. Readers bring them up to date, so that they cost writers nothing. Thread-safe."""

    def __init__(self, journal: Journal, columns: Columns, adjacency: Adjacency, limits: Limits) -> None:
        self._journal, self._columns, self._adjacency, self._limits = journal, columns, adjacency, limits
        self._by_audience: dict[_Audience, PlainNames] = {}
        self._by_viewer: LRUCache[frozenset[str] | None, PlainNames] = LRUCache(_MAX_PRINCIPALS)
        self._catalogs: LRUCache[tuple[int, PlainNames], Catalog] = LRUCache(_MAX_PRINCIPALS)
        self._next_dense = self._next_row = 1
        self._erased_versions = columns.erased_dense_ids
        self._lock = threading.Lock()

    def extend_catalog(self, catalog: Catalog, principal: Principal) -> Catalog:
        """Return the catalog with the names that the principal sees. Equal results are one object, and share plans."""
        with self._lock:
            names = self._find_names(principal) if PLAIN_KIND in self._columns.codes else _NO_NAMES
            if catalog.types.nodes:
                names = names.union(catalog.types.names)
            if not names.has_nodes and not self._limits.allows_plain_nodes(is_admin=principal.admin):
                return catalog
            if (key := (catalog.version, names)) not in self._catalogs:
                self._catalogs[key] = replace(catalog, plain_names=names)
            return self._catalogs[key]

    def _find_names(self, principal: Principal) -> PlainNames:
        self._discard_erased()
        self._read_new_versions()
        if (owners := visible_owners(principal)) not in self._by_viewer:
            parts = (names for audience, names in self._by_audience.items() if owners is None or audience <= owners)
            self._by_viewer[owners] = _NO_NAMES.union(*parts)
        return self._by_viewer[owners]

    def _discard_erased(self) -> None:
        """Start again if a plain node was erased: its labels and the names of its properties are content."""
        columns, erased_versions = self._columns, self._columns.erased_dense_ids
        if erased_versions is not self._erased_versions:
            if columns.has_plain_nodes(np.fromiter(erased_versions - self._erased_versions, np.int64)):
                self._next_dense = self._next_row = 1
                for cache in (self._by_audience, self._by_viewer, self._catalogs):
                    cache.clear()
            self._erased_versions = erased_versions

    def _read_new_versions(self) -> None:
        columns, adjacency = self._columns, self._adjacency
        # A record's relations appear before its items: leave out one that is being applied.
        row_count = int(adjacency.column("born").searchsorted(columns.position, "right"))
        kinds, code = columns.column("kind"), columns.codes[PLAIN_KIND]
        versions = np.flatnonzero(kinds[self._next_dense :] == code) + self._next_dense
        sources, targets = (adjacency.column(end)[self._next_row : row_count] for end in ("source", "target"))
        rows = np.flatnonzero((kinds[sources] == code) | (kinds[targets] == code)) + self._next_row
        if len(versions) or len(rows):
            with self._journal.read_connection() as db:
                self._add_names(ItemIndex(db), versions, rows[~adjacency.column("erased")[rows]])
        self._next_dense, self._next_row = len(kinds), row_count

    def _add_names(self, index: ItemIndex, versions: Numbers, rows: Numbers) -> None:
        new_names: defaultdict[_Audience, list[PlainNames]] = defaultdict(list)
        items = (item for part in _split(versions) for item in self._columns.read_items(index, part).values())
        node_shapes = {
            (each.owner, each.domain, each.labels, *each.properties): each for each in items if not each.erased
        }
        for item in node_shapes.values():
            names = PlainNames(True, frozenset(item.labels), node_properties=frozenset(item.properties))
            new_names[self._find_audience(item.root)].append(names)
        relations = (relation for part in _split(rows) for relation in index.relations(part).values())
        shapes = {
            (self._find_audience(each.source, each.target), each.kind, tuple(each.properties)) for each in relations
        }
        for audience, kind, properties in shapes:
            names = PlainNames(True, relation_types=frozenset({kind}), relation_properties=frozenset(properties))
            new_names[audience].append(names)
        for audience, parts in new_names.items():
            old_names = self._by_audience.get(audience, _NO_NAMES)
            if (names := old_names.union(*parts)) != old_names:
                self._by_audience[audience] = names
                self._by_viewer.clear()

    def _find_audience(self, *roots: int) -> _Audience:
        owners, domains = self._columns.column("owner"), self._columns.column("domain")
        return frozenset(
            self._columns.names[owners[root]] for root in roots if DOMAINS[domains[root]] != "organization"
        )


def _split(numbers: Numbers) -> Iterator[list[int]]:
    return (numbers[start : start + _ROWS_PER_READ].tolist() for start in range(0, len(numbers), _ROWS_PER_READ))
