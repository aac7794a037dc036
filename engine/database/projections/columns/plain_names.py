"""Collect the labels, relation types and properties that plain nodes use, separately for those who see them.

Queries are compiled with the names of their principal, so that no warning or completion tells of a hidden node.
"""

import threading
from collections import defaultdict
from collections.abc import Iterable, Sequence
from dataclasses import replace
from typing import Literal, NamedTuple

import numpy as np
from cachetools import LRUCache

from engine.database.journal.item_index import ItemIndex
from engine.database.journal.journal import Journal
from engine.database.projections.columns.adjacency import BLOCK_ROWS, Adjacency
from engine.database.projections.columns.shapes import Shape, ShapeTable, ShapeUse
from engine.database.projections.columns.version_columns import Columns, Mask, Numbers
from engine.database.projections.columns.visibility import visible_owners
from engine.limits import Limits
from engine.model.events import RelationRecorded
from engine.model.principal import Principal
from engine.model.record_format import Record
from engine.model.references import DOMAINS
from engine.model.relation_runs import RelationRun, collapse_column
from memql.catalog.catalog import Catalog
from memql.catalog.kinds import LASTING
from memql.types.plain_nodes import PLAIN_KIND, PlainNames

type _Audience = frozenset[str]
"""The owners for all of whom a principal must act to see something; none for items of the organization."""
_ROWS_PER_READ = 2_000
_MAX_PRINCIPALS = 256
_MIN_NOTED_EVENTS = 64
"""Events of a record from which its commit notes their shapes. Reading them later takes ten times as long."""
_NO_NAMES = PlainNames()
_ORGANIZATION = DOMAINS.index("organization")


class ShapeSnapshot(NamedTuple):
    """Copies of the shapes of all rows, after `removal_count` of them were removed by erasures."""

    nodes: ShapeTable
    relations: ShapeTable
    removal_count: int


class PlainNameCollector:
    """The names of one tenant. Readers bring them up to date, so that they cost small writes nothing. Thread-safe."""

    def __init__(self, journal: Journal, columns: Columns, adjacency: Adjacency, limits: Limits) -> None:
        self._journal = journal
        self._columns = columns
        self._adjacency = adjacency
        self._limits = limits
        self._nodes = ShapeTable()
        self._relations = ShapeTable()
        self._by_audience: dict[_Audience, PlainNames] = {}
        self._by_viewer: LRUCache[frozenset[str] | None, PlainNames] = LRUCache(_MAX_PRINCIPALS)
        self._catalogs: LRUCache[tuple[int, bool, PlainNames], Catalog] = LRUCache(_MAX_PRINCIPALS)
        self._erasure_count = -1  # Restored shapes may be from before an erasure.
        self._removal_count = 0
        self._lock = threading.Lock()

    def extend_catalog(self, catalog: Catalog, principal: Principal) -> Catalog:
        """Return the catalog with the names that the principal sees. Equal results are one object, and share plans."""
        with self._lock:
            names = self._find_names(principal) if PLAIN_KIND in self._columns.codes else _NO_NAMES
            if catalog.types.nodes:
                names = names.union(catalog.types.names)
            if not names.has_nodes and not self._limits.allows_plain_nodes(is_admin=principal.admin):
                return catalog
            if (key := (catalog.version, catalog.settings.reads_calls, names)) not in self._catalogs:
                self._catalogs[key] = replace(catalog, plain_names=names)
            return self._catalogs[key]

    def find_shapes(self, kind: Literal["nodes", "relations"], rows: Numbers) -> Numbers:
        """Return a code for each of these versions, which is the same for the same labels or type and the same names of
        properties. It is 0 for what isn't plain."""
        with self._lock:
            self._update()
            table = self._nodes if kind == "nodes" else self._relations
            return table.codes[rows].astype(np.int64)

    @property
    def is_in_use(self) -> bool:
        """Whether any shapes were restored, noted or read."""
        return bool(self._nodes.shapes)

    def restore(self, nodes: ShapeTable, relations: ShapeTable) -> None:
        """Start with the tables of an earlier snapshot. Call this before any other method."""
        self._nodes = nodes
        self._relations = relations

    def snapshot(self) -> ShapeSnapshot:
        with self._lock:
            self._update()
            return ShapeSnapshot(self._nodes.copy(), self._relations.copy(), self._removal_count)

    def count_removals(self) -> int:
        """Return how many rows have lost their shapes by the erasures so far."""
        with self._lock:
            self._update()
            return self._removal_count

    def note_shapes(self, records: Sequence[Record]) -> None:
        """Take the shapes from large records that the columns show already. A commit never waits for a reader here."""
        for record in records if PLAIN_KIND in self._columns.codes else ():
            if len(record.events) >= _MIN_NOTED_EVENTS and self._lock.acquire(blocking=False):
                try:
                    self._note_record(record)
                finally:
                    self._lock.release()

    def _note_record(self, record: Record) -> None:
        nodes = {event.dense: (tuple(event.labels), tuple(event.properties)) for event in record.item_events}
        relations: dict[int, Shape] = {}
        for part in record.list_runs_and_events() if record.relation_events else ():
            if isinstance(part, RelationRecorded):
                relations[part.row] = ((part.kind,), tuple(part.properties))
            elif isinstance(part, RelationRun):
                names = [tuple(event.properties) for event in part.events] if part.has_content else [()]
                if len(collapse_column(part.kinds)) == len(set(names)) == 1:
                    rows = self._select_new(self._relations, np.arange(len(part.events)) + part.events[0].row)
                    self._relations.fill(rows, ((part.kinds[0],), names[0]))
                else:
                    relations |= {event.row: ((event.kind,), tuple(event.properties)) for event in part.events}

        for table, shapes in ((self._nodes, nodes), (self._relations, relations)):
            rows = self._select_new(table, np.fromiter(shapes, np.int64))
            table.assign(shapes if len(rows) == len(shapes) else {row: shapes[row] for row in rows.tolist()})

    def _select_new(self, table: ShapeTable, rows: Numbers) -> Numbers:
        return self._select_plain(table, rows[rows >= table.next_row])

    def _find_names(self, principal: Principal) -> PlainNames:
        self._update()
        if (owners := visible_owners(principal)) not in self._by_viewer:
            parts = (names for audience, names in self._by_audience.items() if owners is None or audience <= owners)
            self._by_viewer[owners] = _NO_NAMES.union(*parts)
        return self._by_viewer[owners]

    def _update(self) -> None:
        columns = self._columns
        erasure_count = columns.erasure_count
        # A record's relations appear before its items: leave out one that is being applied.
        row_count = int(self._adjacency.column("born").searchsorted(columns.position, "right"))
        self._count_new_rows(self._nodes, columns.count)
        self._count_new_rows(self._relations, row_count)

        if erasure_count != self._erasure_count:
            self._discard_erased()
            self._erasure_count = erasure_count

    def _count_new_rows(self, table: ShapeTable, count: int) -> None:
        table.reserve(count)
        for start in range(table.next_row, count, BLOCK_ROWS):
            rows = np.arange(start, min(start + BLOCK_ROWS, count))
            is_unknown = (table.codes[rows] == 0) & ~self._get_erased(table)[rows]
            table.assign(self._read_shapes(table, self._select_plain(table, rows[is_unknown])))

            if len(plain_rows := rows[table.codes[rows] > 0]):
                self._add_names(table, table.add(plain_rows, self._find_owners(table, plain_rows)))
            table.next_row = start + len(rows)

    def _discard_erased(self) -> None:
        """Subtract the erased rows: labels, types and the names of properties are content."""
        previous_count = self._removal_count
        self._discard_erased_provenance()
        for table in (self._nodes, self._relations):
            erased = np.flatnonzero(self._get_erased(table)[: table.next_row])
            self._remove_rows(table, erased[table.codes[erased] > 0])

        if self._removal_count != previous_count:
            for cache in (self._by_audience, self._by_viewer, self._catalogs):
                cache.clear()
            for table in (self._nodes, self._relations):
                self._add_names(table, table.counts)

    def _discard_erased_provenance(self) -> None:
        """Read again the relations that an erasure leaves without properties, since no column marks these."""
        table = self._relations
        codes = [code for code, (types, properties) in table.shapes.items() if properties and types[0] in LASTING]
        if not codes:
            return

        shapes = self._read_shapes(table, np.flatnonzero(np.isin(table.codes, codes)))
        emptied = {row: shape for row, shape in shapes.items() if not shape[1]}
        rows = np.fromiter(emptied, np.int64)
        self._remove_rows(table, rows)
        table.assign(emptied)
        table.add(rows, self._find_owners(table, rows))

    def _remove_rows(self, table: ShapeTable, rows: Numbers) -> None:
        if len(rows):
            table.remove(rows, self._find_owners(table, rows))
            self._removal_count += len(rows)

    def _read_shapes(self, table: ShapeTable, rows: Numbers) -> dict[int, Shape]:
        shapes: dict[int, Shape] = {}
        for start in range(0, len(rows), _ROWS_PER_READ):
            part = rows[start : start + _ROWS_PER_READ].tolist()
            with self._journal.read_connection() as db:
                index = ItemIndex(db)
                if table is self._nodes:
                    for item in self._columns.read_items(index, part).values():
                        shapes[item.dense] = (item.labels, tuple(item.properties))
                else:
                    for relation in index.relations(part).values():
                        shapes[relation.row] = ((relation.kind,), tuple(relation.properties))
        return shapes

    def _add_names(self, table: ShapeTable, uses: Iterable[ShapeUse]) -> None:
        new_names: defaultdict[_Audience, list[PlainNames]] = defaultdict(list)
        for code, *owners in uses:
            labels, properties = map(frozenset, table.shapes[code])
            if table is self._nodes:
                names = PlainNames(True, labels, node_properties=properties)
            else:
                names = PlainNames(True, relation_types=labels, relation_properties=properties)
            new_names[frozenset(self._columns.names[owner] for owner in owners if owner)].append(names)

        for audience, parts in new_names.items():
            old_names = self._by_audience.get(audience, _NO_NAMES)
            if (names := old_names.union(*parts)) != old_names:
                self._by_audience[audience] = names
                self._by_viewer.clear()

    def _get_erased(self, table: ShapeTable) -> Mask:
        return (self._columns if table is self._nodes else self._adjacency).column("erased")

    def _find_roots(self, table: ShapeTable, rows: Numbers) -> list[Numbers]:
        """Return the roots of these nodes, or those of each end of these relations."""
        if table is self._nodes:
            return [self._columns.column("root")[rows]]
        return [self._adjacency.column(end)[rows] for end in ("source", "target")]

    def _select_plain(self, table: ShapeTable, rows: Numbers) -> Numbers:
        ends = [rows] if table is self._nodes else self._find_roots(table, rows)
        is_plain = np.logical_or.reduce([self._columns.are_of_kinds(nodes, [PLAIN_KIND]) for nodes in ends])
        plain_rows: Numbers = rows[is_plain]
        return plain_rows

    def _find_owners(self, table: ShapeTable, rows: Numbers) -> list[Numbers]:
        owners = self._columns.column("owner")
        domains = self._columns.column("domain")
        return [np.where(domains[roots] == _ORGANIZATION, 0, owners[roots]) for roots in self._find_roots(table, rows)]
