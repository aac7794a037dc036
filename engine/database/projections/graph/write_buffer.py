"""Events that were applied to the graph store and are not yet written, folded into the rows to write.

If an item has several new versions before a write, only the last one is written. Relations are stored as packed
numbers, so that a rebuild can buffer many of them.
"""

import struct
from collections.abc import Sequence
from dataclasses import dataclass, replace
from operator import attrgetter

import numpy as np
import numpy.typing as npt
import pyarrow as pa

from engine.database.projections.graph import cypher
from engine.model.events import (
    Event,
    ItemErased,
    ItemRecorded,
    ItemRetired,
    KindDeclared,
    PropertyDeclared,
    RelationKindDeclared,
    RelationRecorded,
    VersionsErased,
    apply_declaration,
)
from memql.catalog.catalog import Catalog

type Declaration = KindDeclared | RelationKindDeclared | PropertyDeclared

PAGE_CACHE_BYTES_PER_ROW = 256
"""Bytes of the store's page cache per buffered relation: Ladybug keeps in it what a transaction has written.

With 256 MiB a million relations can be buffered. Large writes pay off, because each COPY into Kùzu rewrites much of a
table: a million relations of four kinds and 100,000 items took 3.8 s of CPU in one write, 4.5 s in writes of half a
million, and 6.1 s in writes of a quarter of a million.
"""

ROWS_PER_NODE = 5
"""A buffered node counts as this many relations, by the memory it uses."""

CHARACTERS_PER_ROW = 16
"""So many characters of text count as one relation: the page cache holds them too, in up to four bytes each, and more
than once during a checkpoint."""

_NODES_PER_VECTOR = 2_048
"""Nodes that Kùzu stores together. If a transaction sets a value of one of them, Kùzu keeps a version of all their
values."""

VERSION_BYTES = 310_000
"""Memory of such a version until the next checkpoint, measured for a revised task. A table that gets relations costs as
much."""

_ROW_FORMAT = struct.Struct("=qqqqd")
_ROW_TYPE = np.dtype([("root", "i8"), ("row", "i8"), ("source", "i8"), ("target", "i8"), ("weight", "f8")])

_ARROW_TYPES = {
    "BOOL": pa.bool_(),
    "INT64": pa.int64(),
    "DOUBLE": pa.float64(),
    "STRING": pa.string(),
    "STRING[]": pa.list_(pa.string()),
}


@dataclass(slots=True)
class NodeRow:
    """A node to be written; `values` has the columns that are not null. Treat it as immutable: it is not frozen only
    because a rebuild creates one for every item."""

    id: str
    root: int
    dense: int
    kind: str
    labels: tuple[str, ...]
    erased: bool
    retired: bool
    values: dict[str, bool | int | float | str]

    def without_content(self) -> NodeRow:
        return replace(self, labels=(), erased=True, values={})


class RelationRows:
    """New relations of one table, packed. `kinds` is only filled for the shared table."""

    __slots__ = ("_packed", "kinds")

    def __init__(self) -> None:
        self._packed = bytearray()
        self.kinds: list[str] = []

    def __len__(self) -> int:
        return len(self._packed) // _ROW_FORMAT.size

    def append(self, event: RelationRecorded) -> None:
        self._packed += _ROW_FORMAT.pack(event.root, event.row, event.source, event.target, event.weight)

    def rows(self) -> npt.NDArray[np.void]:
        """Return a view of the rows. Nothing can be added while it exists."""
        return np.frombuffer(self._packed, _ROW_TYPE)

    def update(self, event: RelationRecorded) -> bool:
        """Replace a buffered relation by its new version. Return False if it is not buffered. Roots ascend, as in the
        journal."""
        rows = self.rows()
        index = int(np.searchsorted(rows["root"], event.root))
        if index == len(rows) or rows["root"][index] != event.root:
            return False
        rows["row"][index], rows["weight"][index] = event.row, event.weight
        return True

    def to_arrow(self, roots: npt.NDArray[np.int64], ids: pa.Array) -> pa.Table:
        """Return the table for COPY. `ids` are the public ids of the sorted `roots`."""
        rows = self.rows()
        columns = {
            "from": ids.take(pa.array(np.searchsorted(roots, rows["source"]))),
            "to": ids.take(pa.array(np.searchsorted(roots, rows["target"]))),
        }
        columns |= {name: pa.array(np.ascontiguousarray(rows[name])) for name in ("root", "row", "weight")}
        if self.kinds:
            columns["kind"] = pa.array(self.kinds, pa.string())
        return pa.table(columns)


class WriteBuffer:
    """The rows of the next transaction. `catalog` is as of the last event added; `row_count` is the size of the
    buffer."""

    def __init__(self, max_rows: int) -> None:
        self.catalog = Catalog()
        self.max_rows = max_rows
        self.columns = {name: cypher.columns_of(kind.graph_properties()) for name, kind in self.catalog.kinds.items()}
        self._empty_versions: set[int] = set()
        """Versions that were erased before they were added."""
        self.last_dense = 0
        """The dense id of the last version that was added."""
        self.clear()

    def clear(self) -> None:
        """Remove all rows after they have been written. The catalog stays."""
        self.declarations: list[Declaration] = []
        self.nodes: dict[int, NodeRow] = {}
        self.updated_nodes: dict[int, NodeRow] = {}
        self.erased_ids: dict[int, str] = {}
        self.retired_ids: dict[int, str] = {}
        self.erased_versions: list[VersionsErased] = []
        """Erasures of single versions whose content the file may hold."""
        self.relations: dict[str, RelationRows] = {}
        self.updated_relations: dict[int, RelationRecorded] = {}
        self.row_count = 0

    def __bool__(self) -> bool:
        return bool(
            self.nodes
            or self.updated_nodes
            or self.relations
            or self.updated_relations
            or self.erased_ids
            or self.retired_ids
            or self.erased_versions
            or self.declarations
        )

    @property
    def is_full(self) -> bool:
        return self.row_count >= self.max_rows

    def add_event(self, event: Event) -> None:
        """Add one event. The graph ignores retirements of relations, label declarations, state and accepted losses."""
        if type(event) is RelationRecorded:  # Most events of a load; a pattern takes longer to match.
            self._add_relation(event)
            return
        match event:
            case ItemRecorded():
                self._add_item(event)
            case ItemErased():
                self._add_erasure(event)
            case ItemRetired():
                self._add_retirement(event)
            case VersionsErased():
                self._add_erased_versions(event)
            case KindDeclared() | RelationKindDeclared() | PropertyDeclared():
                self.declare(event)
                self.declarations.append(event)

    @property
    def version_count(self) -> int:
        """How many versions of Kùzu's vectors the transaction creates, at most. Nodes are stored in the order of their
        roots, and the new relations of a table next to each other."""
        updated_vectors = {
            root // _NODES_PER_VECTOR for root in (*self.updated_nodes, *self.erased_ids, *self.retired_ids)
        }
        relation_vectors = sum(1 + len(relations) // _NODES_PER_VECTOR for relations in self.relations.values())
        return len(updated_vectors) + relation_vectors + len(self.updated_relations)

    def declare(self, event: Declaration) -> None:
        self.catalog = apply_declaration(self.catalog, event)
        name = event.kind if isinstance(event, PropertyDeclared) else event.name
        if name in self.catalog.kinds:
            self.columns[name] = cypher.columns_of(self.catalog.kinds[name].graph_properties())

    def _add_item(self, event: ItemRecorded) -> None:
        values = {}
        for column, declaration in self.columns.get(event.kind, {}).items():
            property_value = event.properties.get(declaration.name)
            if (
                property_value is not None
                and (value := cypher.to_engine_value(property_value, declaration.type)) is not None
            ):
                values[column] = value
                self.row_count += len(value) // CHARACTERS_PER_ROW if isinstance(value, str) else 0
        if event.erased:
            self._empty_versions.add(event.dense)
        node = NodeRow(event.id, event.root, event.dense, event.kind, event.labels, event.erased, False, values)
        self.retired_ids.pop(event.root, None)
        self.last_dense = event.dense
        self.row_count += ROWS_PER_NODE
        if event.previous == 0 or event.root in self.nodes:
            self.nodes[event.root] = node
        else:
            self.updated_nodes[event.root] = node

    def _add_retirement(self, event: ItemRetired) -> None:
        for nodes in (self.nodes, self.updated_nodes):
            if event.root in nodes:
                nodes[event.root] = replace(nodes[event.root], retired=True)
                return
        self.retired_ids[event.root] = event.id

    def _add_erased_versions(self, event: VersionsErased) -> None:
        for nodes in (self.nodes, self.updated_nodes):
            if event.root in nodes and nodes[event.root].dense in event.versions:
                nodes[event.root] = nodes[event.root].without_content()
        if event.root not in self.nodes and not self._empty_versions.issuperset(event.versions):
            self.erased_versions.append(event)

    def _add_erasure(self, event: ItemErased) -> None:
        if event.root in self.nodes:
            self.nodes[event.root] = self.nodes[event.root].without_content()
            return
        self.erased_ids[event.root] = event.id
        if event.root in self.updated_nodes:
            self.updated_nodes[event.root] = self.updated_nodes[event.root].without_content()

    def _add_relation(self, event: RelationRecorded) -> None:
        self.row_count += 1
        table = cypher.table_of(event.kind)
        table_rows = self.relations.get(table)
        if event.previous:
            if table_rows is None or not table_rows.update(event):
                self.updated_relations[event.root] = event
            return
        if table_rows is None:
            table_rows = self.relations[table] = RelationRows()
        table_rows.append(event)
        if table == cypher.SHARED_TABLE:
            table_rows.kinds.append(event.kind)


def nodes_to_arrow(nodes: Sequence[NodeRow], columns: Sequence[str], names: Sequence[str]) -> pa.Table:
    """Return the nodes as an Arrow table with the fixed columns first, then `columns`. `names` are the names in the
    table."""
    fixed = [
        pa.array(list(map(attrgetter(name), nodes)), _ARROW_TYPES[type_name])
        for name, type_name in cypher.NODE_COLUMNS.items()
    ]
    values = [node.values for node in nodes]
    properties = [
        pa.array([node_values.get(name) for node_values in values], _ARROW_TYPES[cypher.engine_type(name)])
        for name in columns
    ]
    return pa.table([*fixed, *properties], names=list(names))


def columns_with_values(nodes: Sequence[NodeRow]) -> list[str]:
    """Return the columns in which at least one of the nodes has a value."""
    return sorted(set().union(*(node.values.keys() for node in nodes)))
