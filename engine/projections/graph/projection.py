"""The graph store of one tenant, a projection of the journal: identities, current declared scalars, and relations.

It also contains retired items and relations, and handles neither time nor visibility: reads return dense ids, which the
caller masks. The engine's own recovery is never used. On opening, its write-ahead log is deleted, the file must match
its seal, and the journal is applied from the sealed position. For the same reason no transaction is rolled back: a
store that failed to apply a record is invalid until it is cleared.
"""

from collections.abc import Callable, Mapping, Sequence
from pathlib import Path
from typing import Any, TypeAlias, TypeVar

import numpy as np
import numpy.typing as npt
import orjson
import pyarrow as pa

from engine.environment import GraphEngine
from engine.journal.store_seal import StoreSeal
from engine.limits import Limits
from engine.model.events import EVENTS, RelationRecorded
from engine.model.record_format import Record
from engine.projections.contract import ProjectionError
from engine.projections.graph import cypher
from engine.projections.graph.database import GraphError, GraphFile, installed_version, return_free_memory
from engine.projections.graph.write_buffer import (
    PAGE_CACHE_BYTES_PER_ROW,
    VERSION_BYTES,
    NodeRow,
    RelationRows,
    WriteBuffer,
    columns_with_values,
    nodes_to_arrow,
)
from memql.catalog.catalog import KINDS, Catalog
from memql.types.values import Value, ValueMismatch, convert_value

T = TypeVar("T")
IdLookup: TypeAlias = Callable[[Sequence[int]], Sequence[str]]
"""Returns the public ids of roots, in their order."""

_MAX_SINGLE_WRITES = 200
"""Up to this many rows are written by one prepared statement each (0.2 to 0.5 ms); more, by one Arrow table."""

_MAX_SINGLE_NODES = 4
"""The same limit for new nodes, for which an Arrow table is cheap: 1.5 ms."""

_MIN_COPIED_NODES = 10_000
"""From this number on, new nodes are written by COPY."""

_MAX_CACHED_IDS = 200_000
"""Ids cached while the store catches up, so that a rebuild need not look them up again for its relations."""


class GraphStore:
    """The graph store, in one file. One thread applies records; any number of threads read concurrently.

    `lookup_ids` returns the public ids of roots: relations name their ends by root, and the engine finds nodes by id.
    """

    name = "graph"
    flush_delay_ms = 0
    needs_seal = False

    def __init__(
        self, directory: Path, *, tenant: str, engine: GraphEngine, limits: Limits, lookup_ids: IdLookup
    ) -> None:
        self._limits, self._lookup_ids = limits, lookup_ids
        self.unread_delay_ms = limits.graph_gather_ms
        self.idle_delay_ms: int | None = limits.graph_idle_ms
        format_version = f"{engine} {installed_version(engine)}, schema {cypher.SCHEMA}"
        self._seal = StoreSeal(
            directory / "graph.seal", tenant=tenant, file_format=format_version, base=directory, pattern="graph.kuzu*"
        )
        self._file = GraphFile(directory / "graph.kuzu", engine, limits, self._initialize)
        self._is_invalid = False
        sealed_position = self._seal.restore()
        if sealed_position is None:
            self.clear()
        else:
            self._reset(sealed_position)

    def _reset(self, position: int) -> None:
        """Reset the state in memory to that of an unopened file at `position`."""
        self._is_loaded = False
        self._position = self._applied_position = self._sealed_position = position
        self._buffer = WriteBuffer(Catalog(), self._limits.graph_buffer // PAGE_CACHE_BYTES_PER_ROW)
        self._declarations: list[tuple[str, Any]] = []
        self._columns: set[str] = set()
        self._tables: set[str] = set()
        self._id_cache: dict[int, str] = {}
        self._has_stale_bytes = False
        self._has_unsealed_writes = False
        self._unsealed_rows = self._unsealed_versions = 0
        self._is_invalid = False

    def _initialize(self, is_new: bool) -> None:
        """Create the schema of a new file, then load columns, tables and declarations. Called when the file is opened,
        also after `release_memory`, when they are still known."""
        if self._is_loaded:
            return
        if is_new:
            built_in = {name: None for kind in KINDS for name in cypher.columns_of(kind.graph_properties())}
            for statement in (cypher.create_node_table(built_in), cypher.CREATE_META, cypher.START_META):
                self._file.execute(statement)
            self._has_unsealed_writes = True
        self._columns = {
            name for (name,) in self._file.fetch_rows(cypher.LIST_COLUMNS) if name not in cypher.NODE_COLUMNS
        }
        self._tables = {name for name, table_type in self._file.fetch_rows(cypher.LIST_TABLES) if table_type == "REL"}
        ((self._has_stale_bytes, declarations),) = self._file.fetch_rows(cypher.READ_META)
        for tag, fields in orjson.loads(declarations):
            self._declarations.append((tag, fields))
            self._buffer.declare(EVENTS[tag](**fields))  # type: ignore[arg-type]
        self._is_loaded = True

    # The contract

    @property
    def position(self) -> int:
        return self._position

    @property
    def has_files(self) -> bool:
        return self._file.path.exists()

    @property
    def has_stale_bytes(self) -> bool:
        if not self._is_loaded and self.has_files:
            self._file.open()
        return self._has_stale_bytes

    def load(self) -> None:
        """Do nothing: opening defers no work."""

    def apply(self, records: Sequence[Record]) -> None:
        """Buffer the records, and write whenever the buffer is full. `settle` writes the rest."""
        self._require_valid()
        if not self._is_loaded and self.has_files:
            self._open_to_write()  # Reading events requires the declarations stored in the file.
        for record in records:
            if record.position <= self._applied_position:
                continue
            for event in record.events:
                self._buffer.add_event(event)
            self._applied_position = record.position
            if self._buffer.is_full:
                self._write()

    def settle(self) -> None:
        self._require_valid()
        self._write()
        self._id_cache.clear()

    def seal(self) -> None:
        self.settle()
        self._checkpoint()

    def purge(self) -> bool:
        raise ProjectionError("the graph is rebuilt to remove erased content")

    def release_memory(self) -> None:
        """Close the file after the reads that are running; its engine takes most of the memory of an idle tenant."""
        if self._file.is_open and not self._is_invalid:
            self._checkpoint()
            self._file.release(interrupt_reads=False)
            return_free_memory()

    def clear(self) -> None:
        self._file.release(is_broken=self._is_invalid)
        for path in self._seal.files().values():
            path.unlink()
        self._seal.remove()
        self._reset(0)

    def close(self) -> None:
        """Close the store permanently and abort running reads."""
        try:
            if not self._is_invalid:
                self.seal()
        finally:
            self._file.close(is_broken=self._is_invalid)

    # Reads

    def run(
        self, statement: str, parameters: Mapping[str, object], *, deadline_ms: int, limit: int
    ) -> list[tuple[Any, ...]]:
        """Run one generated read statement and return its first `limit` rows. It is interrupted at the deadline."""
        if problem := cypher.statement_problem(statement, parameters):
            raise GraphError("GRAPH_STATEMENT", problem)
        rows = self._read(statement, parameters, deadline_ms, lambda result: result.get_n(limit))
        return [tuple(row) for row in rows]

    def scan(self, kind: str, equals: Mapping[str, Value], *, deadline_ms: int | None = None) -> npt.NDArray[np.int64]:
        """Return the dense ids, sorted, of the current versions of `kind` whose declared properties have these
        values."""
        self._file.open()
        kind_definition = self._buffer.catalog.kinds.get(kind)
        definitions = kind_definition.graph_properties() if kind_definition else ()
        types = {definition.name: definition.type for definition in definitions}
        columns: list[str] = []
        parameters: dict[str, object] = {"kind": kind}
        for name, value in equals.items():
            if name not in types:
                raise GraphError("GRAPH_STATEMENT", f"the graph does not hold `{name}` of {kind}")
            type_name = types[name]
            column_value = convert_value(value, type_name)
            if (
                column_value is None
                or isinstance(column_value, ValueMismatch)
                or cypher.column_name(name, type_name) not in self._columns
            ):
                return np.empty(0, np.int64)
            parameters[f"p{len(columns)}"] = cypher.to_engine_value(column_value, type_name)
            columns.append(cypher.column_name(name, type_name))
        table = self._read(
            cypher.scan_nodes(columns),
            parameters,
            self._limits.read_ms if deadline_ms is None else deadline_ms,
            lambda result: result.get_as_arrow(),
        )
        return np.sort(table.column(0).to_numpy())

    def read_columns(self, statement: str, parameters: Mapping[str, object]) -> list[npt.NDArray[np.int64]]:
        """Run one generated read statement and return its columns, which must be integers."""
        if problem := cypher.statement_problem(statement, parameters):
            raise GraphError("GRAPH_STATEMENT", problem)
        table = self._read(statement, parameters, self._limits.read_ms, lambda result: result.get_as_arrow())
        return [column.to_numpy() for column in table.columns]

    def dump(self) -> tuple[list[tuple[Any, ...]], list[tuple[Any, ...]]]:
        """Return all nodes and all relations, sorted by root. The result depends neither on the engine nor on how they
        were written. Tests compare stores by it."""
        self._file.open()
        columns = sorted(self._columns)
        fixed = len(cypher.NODE_COLUMNS)

        def read_all(statement: str) -> list[list[Any]]:
            rows: list[list[Any]] = self._read(statement, {}, self._limits.read_ms, lambda result: result.get_all())
            return rows

        nodes = []
        for row in read_all(cypher.read_nodes(columns)):
            public_id, root, dense, kind, labels, erased = row[:fixed]
            values = [(name, value) for name, value in zip(columns, row[fixed:], strict=True) if value is not None]
            nodes.append((root, public_id, dense, kind, tuple(labels), erased, tuple(values)))
        relations = []
        for table in sorted(self._tables):
            for root, row, source, target, weight, *kind in read_all(cypher.read_relations(table)):
                relations.append((root, row, kind[0] if kind else table, source, target, weight))
        return sorted(nodes), sorted(relations)

    def _read(
        self, statement: str, parameters: Mapping[str, object], deadline_ms: int, convert: Callable[[Any], T]
    ) -> T:
        if self._is_invalid:
            raise GraphError("GRAPH_VOID", "the graph failed to apply a record, and is to be rebuilt")
        return self._file.read(statement, parameters, deadline_ms, convert)

    # Writes

    def _require_valid(self) -> None:
        if self._is_invalid:
            raise ProjectionError("the graph failed to apply an earlier record, and must be cleared")

    def _open_to_write(self) -> None:
        try:
            self._file.open()
        except GraphError as error:
            raise self._invalidate(str(error)) from error

    def _invalidate(self, reason: str) -> ProjectionError:
        """Mark the store as invalid and return the error to raise. The transaction stays open: in Kùzu, rolling back a
        COPY empties its target table."""
        self._is_invalid = True
        return ProjectionError(reason)

    def _write(self) -> None:
        buffer = self._buffer
        if buffer:
            self._open_to_write()
            try:
                self._has_unsealed_writes = True
                self._extend_schema(buffer)
                is_bulk = len(buffer.nodes) >= _MIN_COPIED_NODES or any(
                    len(new) > _MAX_SINGLE_WRITES for new in buffer.relations.values()
                )
                if is_bulk:
                    # In Kùzu, COPY ends with a checkpoint, which fails while a read is running.
                    with self._file.exclusive():
                        self._write_transaction(buffer)
                else:
                    self._write_transaction(buffer)
            # After any error of the engine or of Arrow, the store no longer matches the journal.
            except Exception as error:
                raise self._invalidate(
                    f"records {self._position + 1} to {self._applied_position} were not taken"
                ) from error
            self._unsealed_rows += buffer.row_count
            self._unsealed_versions += buffer.version_count
            buffer.clear()
        self._position = self._applied_position
        # Until a checkpoint, Ladybug keeps what was written in its page cache, and fails when that is full. Kùzu keeps
        # each version for readers that began before it, whether there are any or not.
        is_full = self._unsealed_rows >= buffer.max_rows
        if is_full or self._unsealed_versions * VERSION_BYTES >= self._limits.graph_versions:
            self._checkpoint()

    def _checkpoint(self) -> None:
        if self._position == self._sealed_position and not self._has_unsealed_writes:
            return
        if self._has_unsealed_writes:
            try:
                with self._file.exclusive():
                    self._file.execute(cypher.CHECKPOINT)
            except RuntimeError as error:
                raise self._invalidate("the graph's file could not be checkpointed") from error
        self._seal.write(self._position)
        self._sealed_position, self._has_unsealed_writes = self._position, False
        self._unsealed_rows = self._unsealed_versions = 0

    def _extend_schema(self, buffer: WriteBuffer) -> None:
        """Add the columns and tables that the buffered rows need and the file does not have yet."""
        column_sets = buffer.columns.values() if buffer.declarations else ()
        new_columns = {name for columns in column_sets for name in columns} - self._columns
        new_tables = buffer.relations.keys() - self._tables
        for name in sorted(new_columns):
            self._file.execute(cypher.add_column(name))
            self._columns.add(name)
        for table in sorted(new_tables):
            self._file.execute(cypher.create_relation_table(table))
            self._tables.add(table)
        if new_columns or new_tables:
            self._file.clear_statements()

    def _write_transaction(self, buffer: WriteBuffer) -> None:
        self._file.execute(cypher.BEGIN)
        self._create_nodes(list(buffer.nodes.values()))
        has_stale_bytes = self._has_stale_bytes or buffer.has_erased_versions
        for public_id in buffer.erased_ids.values():
            ((erased,),) = self._file.fetch_rows(cypher.READ_ERASED, {"id": public_id})
            has_stale_bytes = has_stale_bytes or not erased
            self._file.execute(cypher.erase_node(sorted(self._columns)), {"id": public_id})
        self._update_nodes(list(buffer.updated_nodes.values()), buffer)
        for table, relations in buffer.relations.items():
            self._create_relations(table, relations)
        self._update_relations(list(buffer.updated_relations.values()))
        if buffer.declarations or has_stale_bytes != self._has_stale_bytes:
            self._declarations += [(event.tag, event) for event in buffer.declarations]
            declarations = orjson.dumps(self._declarations).decode()
            self._file.execute(cypher.WRITE_META, {"stale": has_stale_bytes, "declarations": declarations})
        self._file.execute(cypher.COMMIT)
        self._has_stale_bytes = has_stale_bytes

    def _create_nodes(self, nodes: Sequence[NodeRow]) -> None:
        if len(self._id_cache) + len(nodes) > _MAX_CACHED_IDS:
            self._id_cache.clear()
        self._id_cache.update((node.root, node.id) for node in nodes)
        if len(nodes) <= _MAX_SINGLE_NODES:
            for node in nodes:
                columns = sorted(node.values)
                fixed = {name: getattr(node, name) for name in cypher.NODE_COLUMNS} | {"labels": list(node.labels)}
                self._file.execute(cypher.create_node(columns), fixed | _value_parameters(node, columns))
            return
        columns = columns_with_values(nodes)
        rows = nodes_to_arrow(nodes, columns, [*cypher.NODE_COLUMNS, *columns])
        statement = cypher.copy_nodes if len(nodes) >= _MIN_COPIED_NODES else cypher.load_nodes
        self._file.load_rows(statement(columns), rows)

    def _update_nodes(self, nodes: Sequence[NodeRow], buffer: WriteBuffer) -> None:
        if len(nodes) <= _MAX_SINGLE_WRITES:
            for node in nodes:
                columns = sorted(node.values)
                null_columns = sorted(buffer.columns.get(node.kind, {}).keys() - node.values.keys())
                parameters = {"id": node.id, "dense": node.dense, "labels": list(node.labels)}
                statement = cypher.update_node(columns, null_columns, erased=node.erased)
                self._file.execute(statement, parameters | _value_parameters(node, columns))
            return
        for kind in {node.kind for node in nodes}:
            columns = sorted(buffer.columns.get(kind, {}))
            names = [*(f"c_{name}" for name in cypher.NODE_COLUMNS), *(f"c{index}" for index in range(len(columns)))]
            rows = nodes_to_arrow([node for node in nodes if node.kind == kind], columns, names)
            self._file.load_rows(cypher.load_node_updates(columns), rows)

    def _create_relations(self, table: str, relations: RelationRows) -> None:
        rows = relations.rows()
        roots = np.unique(np.concatenate([rows["source"], rows["target"]]))
        ids = self._ids_of(roots.tolist())
        if len(relations) > _MAX_SINGLE_WRITES:
            self._file.load_rows(cypher.copy_relations(table), relations.to_arrow(roots, pa.array(ids, pa.string())))
            return
        id_by_root = dict(zip(roots.tolist(), ids, strict=True))
        for index, (root, row, source, target, weight) in enumerate(rows.tolist()):
            parameters = {"root": root, "row": row, "weight": weight}
            parameters |= {"source": id_by_root[source], "target": id_by_root[target]}
            if relations.kinds:
                parameters["kind"] = relations.kinds[index]
            self._require_one_row(self._file.fetch_rows(cypher.create_relation(table), parameters))

    def _update_relations(self, events: Sequence[RelationRecorded]) -> None:
        for event in events:
            source, target = self._ids_of([event.source, event.target])
            parameters = {
                "source": source,
                "target": target,
                "root": event.root,
                "row": event.row,
                "weight": event.weight,
            }
            self._require_one_row(
                self._file.fetch_rows(cypher.update_relation(cypher.table_of(event.kind)), parameters)
            )

    def _require_one_row(self, rows: Sequence[Any]) -> None:
        if len(rows) != 1:
            raise LookupError("an end of a relation is missing in the graph")

    def _ids_of(self, roots: Sequence[int]) -> list[str]:
        missing_roots = [root for root in roots if root not in self._id_cache]
        loaded_ids = dict(zip(missing_roots, self._lookup_ids(missing_roots), strict=True)) if missing_roots else {}
        return [self._id_cache.get(root) or loaded_ids[root] for root in roots]


def _value_parameters(node: NodeRow, columns: Sequence[str]) -> dict[str, object]:
    return {f"p{index}": node.values[name] for index, name in enumerate(columns)}
