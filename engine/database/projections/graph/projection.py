"""The graph store of one tenant, a projection of the journal: the newest version of each item with its text and its
declared scalars, and the weighted relations.

It also contains retired items and relations, and handles neither time nor visibility: reads return numbers, which the
caller masks. The engine's own recovery is never used. On opening, its write-ahead log is deleted, the file must match
its seal, and the journal is applied from the sealed position. For the same reason no transaction is rolled back: a
store that failed to apply a record is invalid until it is cleared.
"""

import shutil
from collections.abc import Callable, Mapping, Sequence
from contextlib import suppress
from pathlib import Path
from threading import RLock, Timer
from typing import Any, NamedTuple

import numpy as np
import numpy.typing as npt
import orjson
import pyarrow as pa
import structlog

from engine.database.journal.store_seal import StoreSeal, read_seal
from engine.database.projections.contract import Projection, ProjectionError
from engine.database.projections.graph import cypher
from engine.database.projections.graph.allocator import return_free_memory
from engine.database.projections.graph.database import (
    EngineUnavailableError,
    GraphError,
    GraphFile,
    installed_version,
    to_arrow,
)
from engine.database.projections.graph.file_copy import CopyInterruptedError, copy_graph, create_schema
from engine.database.projections.graph.write_buffer import (
    PAGE_CACHE_BYTES_PER_ROW,
    ROWS_PER_NODE,
    VERSION_BYTES,
    NodeRow,
    RelationRows,
    WriteBuffer,
    columns_with_values,
    nodes_to_arrow,
)
from engine.graph_engines import GraphEngine
from engine.limits import Limits
from engine.model.events import EVENTS, RelationRecorded
from engine.model.record_format import Record
from engine.runtime import tracing
from memql.catalog.kinds import KINDS

log = structlog.get_logger(__name__)

type IdLookup = Callable[[Sequence[int]], Sequence[str]]
"""Returns the public ids of roots, in their order."""

_MAX_SINGLE_WRITES = 200
"""Up to this many rows are written by one prepared statement each (0.2 to 0.5 ms); more, by one Arrow table."""

_MAX_SINGLE_NODES = 4
"""The same limit for new nodes, for which an Arrow table is cheap: 1.5 ms."""

_MAX_SINGLE_ERASURES = 16
"""The same limit for erased nodes. A statement that sets every column takes 3 ms."""

_MIN_COPIED_NODES = 10_000
"""From this number on, new nodes are written by COPY."""

_MAX_CACHED_IDS = 200_000
"""Ids cached while the store catches up, so that a rebuild need not look them up again for its relations."""

_SPILL_FILE = "graph.kuzu.tmp"
"""The engine creates it when a COPY exceeds the page cache, and deletes it on closing, which is after the last seal."""

QUICK_CHECK_BYTES = 32 << 20
"""A file up to this size is checked in some hundredths of a second, for which a query may wait."""

CHECK_DELAY_MS = 10_000
"""Time from opening until a larger file is checked, unless it is needed before. No search reads it."""

_COMPACTION_GROWTH, _BUSY_COMPACTION_GROWTH = 1.5, 2.0
"""The file is compacted once it has grown by this factor since the last time. The engine doubles the room of a column
that is full, and leaves the old room unused, so a file that is still being written soon has some of that again."""
_MIN_LOADED_ROWS = 100_000
"""So many new rows in one write are packed about as tightly as a copy would pack them."""
_LOADED_BYTES_PER_ROW = 24
"""A little less than such a row takes: 209,000 nodes and 964,000 relations took 58 MiB, and 57 after a compaction."""
_MIN_COMPACTED_BYTES, _MIN_BUSY_COMPACTED_BYTES = 8 << 20, 64 << 20
"""A smaller file gains little."""
_MIN_COMPACTED_BYTES_ON_CLOSING, _MAX_COMPACTED_BYTES_ON_CLOSING = 32 << 20, 256 << 20
"""Less isn't worth delaying the end of a program, and more could delay it by more than some seconds."""


class GraphRows(NamedTuple):
    """The result of a read, in columns, and the position that the file showed."""

    columns: list[npt.NDArray[np.int64]]
    position: int


class GraphStore(Projection):
    """The graph store, in one file. One thread at a time changes it; any number of threads read between its writes.

    A small tenant has no file until it is opened for a query: the store keeps what it has applied in its buffer.
    `lookup_ids` returns the public ids of roots: relations name their ends by root, and the engine finds nodes by id.
    """

    name = "graph"

    def __init__(
        self, directory: Path, *, tenant: str, engine: GraphEngine, limits: Limits, lookup_ids: IdLookup
    ) -> None:
        self._engine, self._limits, self._lookup_ids = engine, limits, lookup_ids
        self._is_needed = limits.pattern_store == "graph"
        self._gather_ms = 0 if self._is_needed else limits.graph_gather_ms
        self.flush_delay_ms = min(limits.graph_delay_ms, self._gather_ms // 2)
        self.idle_delay_ms = limits.graph_idle_ms
        self.joins_relations = engine == "kuzu"
        """Whether patterns of several relations may be sent. Ladybug (0.22) loses matches of some, without an error."""
        format_version = f"{engine} {installed_version(engine)}, schema {cypher.SCHEMA}"
        self._seal = StoreSeal(
            directory / "graph.seal",
            tenant=tenant,
            file_format=format_version,
            base=directory,
            pattern="graph.kuzu*",
            optional_files=(_SPILL_FILE,),
        )
        self._file = GraphFile(directory / "graph.kuzu", engine, limits, self._initialize)
        self._stale_marker = directory / "graph.kuzu.stale"
        """Exists, and is sealed, while the file has stale bytes. To read this from the file would mean to open it."""
        self._compact_size_file = directory / "graph.kuzu.size"
        """Has the bytes of the file after its last compaction, plus those of later loads. It is sealed with it."""
        self._lock = RLock()
        self._open_timer: Timer | None = None
        self._is_checked = self._is_closed = False
        seal_state = read_seal(self._seal.path)
        is_large = seal_state and sum(size for size, _ in seal_state.files.values()) > QUICK_CHECK_BYTES
        self.load_delay_ms = CHECK_DELAY_MS if is_large and not self._is_needed else 0
        self._reset(seal_state.position if seal_state else 0)  # For reports of progress, until `load` confirms it.

    def _reset(self, position: int) -> None:
        """Reset the state in memory to that of an unopened file at `position`."""
        self._is_loaded = False
        self.position = self._applied_position = self.written_position = self._sealed_position = position
        """The file shows the journal up to `written_position`."""
        self._buffer = WriteBuffer(self._limits.graph_buffer // PAGE_CACHE_BYTES_PER_ROW)
        self._declarations: list[tuple[str, Any]] = []
        self._columns: set[str] = set()
        self._id_cache: dict[int, str] = {}
        self._has_unsealed_writes = False
        self._unsealed_rows = self._unsealed_versions = 0
        self._is_invalid = False
        self._failed_copy_size = 0
        """Bytes of the file when its last copy failed. Each failure leaks a database, so the next try must wait."""

    def _initialize(self, is_new: bool) -> None:
        """Create the schema of a new file, then load columns and declarations. Called when the file is opened, also
        after `release_memory`, when they are still known."""
        if self._is_loaded:
            return
        if is_new:
            built_in = {name: None for kind in KINDS for name in cypher.columns_of(kind.graph_properties())}
            create_schema(self._file, built_in)
            self._has_unsealed_writes = True
        self._columns = {
            name for (name,) in self._file.fetch_rows(cypher.LIST_COLUMNS) if name not in cypher.NODE_COLUMNS
        }
        ((declarations,),) = self._file.fetch_rows(cypher.READ_META)
        for tag, fields in orjson.loads(declarations):
            self._declarations.append((tag, fields))
            self._buffer.declare(EVENTS[tag](**fields))  # type: ignore[arg-type]
        self._is_loaded = True

    # The contract

    @property
    def unread_delay_ms(self) -> int:
        return self._gather_ms

    @property
    def has_files(self) -> bool:
        return self._file.path.exists()

    @property
    def has_stale_bytes(self) -> bool:
        return self._stale_marker.exists()

    def load(self) -> None:
        """Check the file, unless that was done. It is opened when it is first used."""
        with self._lock:
            if self._is_checked or self._is_closed:
                return
            if self._seal.restore() is None:
                self.clear()
            self._is_checked = True

    def apply(self, records: Sequence[Record]) -> None:
        """Buffer the records, and write whenever the buffer is full. `settle` writes the rest."""
        with self._lock:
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
        with self._lock:
            self._require_valid()
            is_small = max(self._applied_position, self._buffer.last_dense + 1) <= self._limits.small_tenant_items
            if is_small and not self._is_needed and not self.has_files:
                self.position = self._applied_position
                return
            self._write()
            self._id_cache.clear()

    def seal(self) -> None:
        with self._lock:
            self._require_valid()
            self._write()
            self._id_cache.clear()
            self._checkpoint()

    def purge(self) -> bool:
        """Remove stale bytes from the files in one step. The engine never overwrites what it has deleted."""
        with self._lock:
            self._require_valid()
            if not self.has_files:
                return True
            self._open_to_write()
            self._write()
            if (copy := self._copy_file(lambda: False)) is None:
                raise self._invalidate("the graph could not be copied to a new file")
            self._replace_file(copy)
            return True

    def _copy_file(self, is_interrupted: Callable[[], bool]) -> Path | None:
        """Copy the rows to a new file while reads continue, and return its path; None if that failed or was
        interrupted. The new file is in no seal, so it is deleted after a crash."""
        new_path = self._file.path.with_name("graph.kuzu.new")
        new_file = GraphFile(new_path, self._engine, self._limits, lambda _: None)
        try:
            new_file.open()
            copy_graph(self._file, new_file, sorted(self._columns), self._buffer.max_rows, is_interrupted)
            new_file.close()
        except CopyInterruptedError:
            new_file.close()
        except Exception as error:  # The engine and Arrow raise many types, for example on a full disk.
            if new_file.is_open:
                new_file.close(is_broken=True)
            self._failed_copy_size = self._file.path.stat().st_size
            log.warning("store not copied", store=self.name, problem=type(error).__name__)
        else:
            self._failed_copy_size = 0
            return new_path
        for path in new_path.parent.glob(f"{new_path.name}*"):
            path.unlink()
        return None

    def _replace_file(self, copy: Path) -> None:
        """Continue with a copy of the file. A crash between the replacement and the seal costs a rebuild."""
        try:
            self._file.release(interrupt_reads=self._is_closed, replacement=copy)
        except (RuntimeError, OSError) as error:
            raise self._invalidate("the graph's file could not be replaced") from error
        self._compact_size_file.write_text(str(self._file.path.stat().st_size))
        self._stale_marker.unlink(missing_ok=True)
        self._write_seal()
        return_free_memory()

    def compact(self, *, is_idle: bool, is_interrupted: Callable[[], bool]) -> None:
        with self._lock:
            if not self._file.is_open or self._is_invalid:
                return
            if is_idle:
                self._checkpoint()  # This is when the file grows.
            if is_idle and not self._buffer:
                self._compact(_MIN_COMPACTED_BYTES, _COMPACTION_GROWTH, is_interrupted)
            else:
                self._compact(_MIN_BUSY_COMPACTED_BYTES, _BUSY_COMPACTION_GROWTH, is_interrupted)
            if not is_idle:
                self._open_to_write()  # Otherwise the next query would have to.

    def _compact(self, min_bytes: int, growth: float, is_interrupted: Callable[[], bool]) -> None:
        """Replace the open file by a copy without unused space, if that is due. Buffered records stay buffered."""
        size = self._file.path.stat().st_size
        if size < max(min_bytes, growth * self._failed_copy_size) or is_interrupted():
            return
        compact_size = self._read_compact_size()
        # A copy that filled the disk would make the journal refuse writes.
        if growth * compact_size <= size < shutil.disk_usage(self._file.path).free:
            self._checkpoint()  # So that a crash during the copy costs no rebuild.
            if copy := self._copy_file(is_interrupted):
                self._replace_file(copy)

    def _read_compact_size(self) -> int:
        return int(self._compact_size_file.read_text()) if self._compact_size_file.exists() else 0

    def release_memory(self) -> None:
        """Close the file after the reads that are running; its engine takes most of the memory of an idle tenant."""
        with self._lock:
            if self._file.is_open and not self._is_invalid:
                self._checkpoint()
                self._file.release(interrupt_reads=False)
                return_free_memory()

    def clear(self) -> None:
        with self._lock:
            self._file.release(is_broken=self._is_invalid)
            for path in self._seal.files().values():
                path.unlink()
            self._seal.remove()
            self._reset(0)
            self._is_checked = True

    def close(self) -> None:
        """Close the store permanently and abort running reads."""
        self._is_closed = True
        if timer := self._open_timer:
            timer.cancel()
        with self._lock:
            try:
                if self._is_checked and not self._is_invalid:
                    self.seal()
                    if self._file.is_open and self._file.path.stat().st_size <= _MAX_COMPACTED_BYTES_ON_CLOSING:
                        self._compact(_MIN_COMPACTED_BYTES_ON_CLOSING, _COMPACTION_GROWTH, lambda: False)
            finally:
                self._file.close(is_broken=self._is_invalid)

    # Opening for queries

    def open(self) -> None:
        """Open the file. If there is none, create it with the records that were applied."""
        with self._lock:
            self.load()
            if self._is_closed:
                raise GraphError("GRAPH_CLOSED", "the graph was closed")
            if self._is_invalid or self._file.is_open:
                return
            self._is_needed = True
            self._open_to_write()
            self._write()

    def create_soon(self) -> None:
        """If there is no file, create it in the background after `limits.graph_delay_ms`, unless the store is closed
        before."""
        if not self._file.is_open and self._open_timer is None and not self.has_files:
            timer = self._open_timer = Timer(self._limits.graph_delay_ms / 1000, self._open_in_background)
            timer.name, timer.daemon = "create-graph", True
            timer.start()

    def _open_in_background(self) -> None:
        try:
            self.open()
        except (GraphError, ProjectionError, EngineUnavailableError, OSError) as error:
            # The cache goes on answering. An invalid store is rebuilt when it gets its next record.
            if not self._is_closed:
                log.error("store not opened", store=self.name, problem=type(error).__name__)
        finally:
            self._open_timer = None

    # Reads of queries, which wait for nothing but the check of a small file

    @property
    def unavailability(self) -> str:
        """Why a query can't read the store now, to follow the words "the graph store"; empty if it can."""
        if not self._is_checked and not self.load_delay_ms:
            with suppress(OSError):  # The worker meets the same error, and reports it.
                self.load()
        if not self._is_checked:
            return "is not checked yet"
        if self._is_invalid:
            return "has failed"
        if self._file.is_readable:
            return ""
        if self._file.is_open:
            return "is being written"
        return "" if self.has_files else "has no file yet"

    def read_columns(self, statement: str, parameters: Mapping[str, object], *, deadline_ms: int) -> GraphRows:
        """Run one generated read statement and return its columns, which must be integers. Raise `GraphError` at once
        if the store is unavailable."""

        def convert(result: Any) -> GraphRows:
            self._require_readable()
            return GraphRows([column.to_numpy() for column in to_arrow(result).columns], self.written_position)

        self._require_readable()
        _require_read_statement(statement, parameters)
        if not self._file.is_open:
            self._open_idle_file()
        # The statement has no values: they are its parameters.
        attributes = {"memql.store": self.name, "db.system.name": self._engine, "db.query.text": statement}
        with tracing.trace("match in graph store", attributes):
            return self._file.read(statement, parameters, deadline_ms, convert, waits=False)

    def _open_idle_file(self) -> None:
        """Open the file, unless there is no checked one or another thread is changing the store."""
        if not self._lock.acquire(blocking=False):
            return
        try:
            if self._is_checked and self.has_files:
                self._file.open()
        except EngineUnavailableError as error:
            raise GraphError("GRAPH_UNOPENED", str(error)) from error
        finally:
            self._lock.release()

    # Reads that inspect the file, and open it if necessary

    def run(
        self, statement: str, parameters: Mapping[str, object], *, deadline_ms: int, limit: int
    ) -> list[tuple[Any, ...]]:
        """Run one generated read statement and return its first `limit` rows. It is interrupted at the deadline."""
        _require_read_statement(statement, parameters)
        if not self._file.is_open:
            self.open()
        self._require_readable()
        rows = self._file.read(statement, parameters, deadline_ms, lambda result: result.get_n(limit), waits=True)
        return [tuple(row) for row in rows]

    def dump(self) -> tuple[list[tuple[Any, ...]], list[tuple[Any, ...]]]:
        """Return all nodes and all relations, sorted by root. The result depends neither on the engine nor on how they
        were written. Tests compare stores by it."""

        def read_all(statement: str) -> list[tuple[Any, ...]]:
            return self.run(statement, {}, deadline_ms=self._limits.read_ms, limit=2**62)

        self.open()
        columns, fixed = sorted(self._columns), len(cypher.NODE_COLUMNS)
        nodes, all_roots = [], range(2**62)
        for row in read_all(cypher.read_nodes(columns, all_roots)):
            public_id, root, dense, kind, labels, erased, retired = row[:fixed]
            values = [(name, value) for name, value in zip(columns, row[fixed:], strict=True) if value is not None]
            nodes.append((root, public_id, dense, kind, tuple(labels), erased, retired, tuple(values)))
        relations = [
            (root, row, kind[0] if kind else table, source, target, weight)
            for table in cypher.TABLES
            for source, target, root, row, weight, *kind in read_all(cypher.read_relations(table, all_roots))
        ]
        return sorted(nodes), sorted(relations)

    def _require_readable(self) -> None:
        if self._is_invalid:
            raise GraphError("GRAPH_VOID", "the graph failed to apply a record, and is to be rebuilt")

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
        new_rows = ROWS_PER_NODE * len(buffer.nodes) + sum(map(len, buffer.relations.values()))
        if buffer:
            self._open_to_write()
            # In Kùzu, COPY ends with a checkpoint, which fails while a read is running. Without a transaction beside
            # it, a read also knows the position that it sees.
            with self._file.exclusive(interrupt_reads=self._is_closed):
                try:
                    self._has_unsealed_writes = True
                    self._add_columns(buffer)
                    self._write_transaction(buffer)
                # After any error of the engine or of Arrow, the store no longer matches the journal.
                except Exception as error:
                    raise self._invalidate(
                        f"records {self.written_position + 1} to {self._applied_position} were not taken"
                    ) from error
                self.written_position = self._applied_position
            self._unsealed_rows += buffer.row_count
            self._unsealed_versions += buffer.version_count
            buffer.clear()
        self.position = self.written_position = self._applied_position
        if new_rows >= _MIN_LOADED_ROWS:
            self._compact_size_file.write_text(str(self._read_compact_size() + new_rows * _LOADED_BYTES_PER_ROW))
            self._checkpoint()
        # Until a checkpoint, Ladybug keeps what was written in its page cache, and fails when that is full. Kùzu keeps
        # each version for readers that began before it, whether there are any or not.
        is_full = self._unsealed_rows >= buffer.max_rows
        if is_full or self._unsealed_versions * VERSION_BYTES >= self._limits.graph_versions:
            self._checkpoint()

    def _checkpoint(self) -> None:
        if self.written_position == self._sealed_position and not self._has_unsealed_writes:
            return
        if self._has_unsealed_writes:
            try:
                with self._file.exclusive(interrupt_reads=self._is_closed):
                    self._file.checkpoint()
            except RuntimeError as error:
                raise self._invalidate("the graph's file could not be checkpointed") from error
        self._write_seal()

    def _write_seal(self) -> None:
        self._seal.write(self.written_position)
        self._sealed_position, self._has_unsealed_writes = self.written_position, False
        self._unsealed_rows = self._unsealed_versions = 0

    def _add_columns(self, buffer: WriteBuffer) -> None:
        """Add the columns that the buffered rows need and the file does not have yet: those of declarations, and
        those of built-in properties that a stored file lacks."""
        for name in sorted({name for columns in buffer.columns.values() for name in columns} - self._columns):
            self._file.execute(cypher.add_column(name))
            self._file.clear_statements()
            self._columns.add(name)

    def _write_transaction(self, buffer: WriteBuffer) -> None:
        self._file.execute(cypher.BEGIN)
        self._create_nodes(list(buffer.nodes.values()))
        self._erase_nodes(buffer)
        self._update_nodes(list(buffer.updated_nodes.values()), buffer)
        self._retire_nodes(list(buffer.retired_ids.values()))
        self._prepare_relation_copies(buffer)
        for table, relations in buffer.relations.items():
            self._create_relations(table, relations)
        self._update_relations(list(buffer.updated_relations.values()))
        if buffer.declarations:
            self._declarations += [(event.tag, event) for event in buffer.declarations]
            self._file.execute(cypher.WRITE_META, {"declarations": orjson.dumps(self._declarations).decode()})
        self._file.commit()

    def _prepare_relation_copies(self, buffer: WriteBuffer) -> None:
        """In Ladybug, commit the new nodes before relations are copied.

        Its COPY (0.24) reads 2,048 rows at a time. If only some of them end at uncommitted nodes, it reads the next
        ones from freed memory. The extra commit is safe: reads wait for the whole write, and a crash discards it.
        """
        has_copies = any(len(relations) > _MAX_SINGLE_WRITES for relations in buffer.relations.values())
        if self._engine == "ladybug" and buffer.nodes and has_copies:
            self._file.commit()
            self._file.execute(cypher.BEGIN)

    def _erase_nodes(self, buffer: WriteBuffer) -> None:
        """Remove erased content from the rows, and note whether its bytes stay in the file."""
        columns, ids = sorted(self._columns), list(buffer.erased_ids.values())
        were_erased = (self._file.fetch_rows(cypher.READ_ERASED, {"id": public_id})[0][0] for public_id in ids)
        if buffer.erased_versions or not all(were_erased):
            self._stale_marker.touch()
        for event in buffer.erased_versions:
            ((_, dense),) = self._file.fetch_rows(cypher.READ_ERASED, {"id": event.id})
            if dense in event.versions:
                ids.append(event.id)
        if len(ids) > _MAX_SINGLE_ERASURES:
            self._file.load_rows(cypher.load_erasures(columns), pa.table({"c_id": pa.array(ids, pa.string()).unique()}))
            return
        for public_id in ids:
            self._file.execute(cypher.erase_node(columns), {"id": public_id})

    def _retire_nodes(self, ids: Sequence[str]) -> None:
        if len(ids) > _MAX_SINGLE_WRITES:
            self._file.load_rows(cypher.LOAD_RETIREMENTS, pa.table({"c_id": pa.array(ids, pa.string())}))
            return
        for public_id in ids:
            self._file.execute(cypher.RETIRE_NODE, {"id": public_id})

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
        """Write new versions, without the strings that stay the same. If a string is set, Kùzu's next checkpoint
        appends those of the nodes around it to the column once more, and most revisions keep the text."""
        for kind in {node.kind for node in nodes}:
            columns = sorted(buffer.columns.get(kind, {}))
            strings = [name for name in columns if cypher.engine_type(name) == "STRING"]
            others = [name for name in columns if name not in strings]
            kind_nodes = [node for node in nodes if node.kind == kind]
            if len(nodes) > _MAX_SINGLE_WRITES:
                self._load_node_updates(kind_nodes, strings, others)
                continue
            for node in kind_nodes:
                self._update_node(node, [*others, *self._find_changed_columns(node, strings)])

    def _find_changed_columns(self, node: NodeRow, columns: Sequence[str]) -> list[str]:
        if not columns:
            return []
        (values,) = self._file.fetch_rows(cypher.read_values(columns), {"id": node.id})
        return [name for name, value in zip(columns, values, strict=True) if node.values.get(name) != value]

    def _update_node(self, node: NodeRow, columns: Sequence[str]) -> None:
        value_columns = [name for name in columns if name in node.values]
        null_columns = [name for name in columns if name not in node.values]
        parameters = {"id": node.id, "dense": node.dense, "labels": list(node.labels), "retired": node.retired}
        statement = cypher.update_node(value_columns, null_columns, erased=node.erased)
        self._file.execute(statement, parameters | _value_parameters(node, value_columns))

    def _load_node_updates(self, nodes: Sequence[NodeRow], strings: Sequence[str], others: Sequence[str]) -> None:
        names = [*(f"c_{name}" for name in cypher.NODE_COLUMNS), *(f"c{index}" for index in range(len(others)))]
        rows = nodes_to_arrow(nodes, others, names)
        self._file.load_rows(cypher.load_node_updates(others), rows)
        # Compared here: with the comparison in the statement that sets them, Kùzu leaves wrong values.
        stored = self._file.fetch_table(cypher.read_many_values(strings), {"rows": rows.select(["c_id"])})
        ids = stored.column(0).to_pylist()
        for name, column in zip(strings, stored.columns[1:], strict=True):
            old_values = dict(zip(ids, column.to_pylist(), strict=True))
            if changed := [node for node in nodes if node.values.get(name) != old_values[node.id]]:
                values = pa.array([node.values.get(name) for node in changed], pa.string())
                changes = pa.table({"c_id": [node.id for node in changed], "c0": values})
                self._file.load_rows(cypher.load_values(name), changes)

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
            self._write_relation(cypher.create_relation(table), parameters)

    def _update_relations(self, events: Sequence[RelationRecorded]) -> None:
        for event in events:
            source, target = self._ids_of([event.source, event.target])
            parameters: dict[str, object] = {"root": event.root, "row": event.row, "weight": event.weight}
            statement = cypher.update_relation(cypher.table_of(event.kind))
            self._write_relation(statement, parameters | {"source": source, "target": target})

    def _write_relation(self, statement: str, parameters: Mapping[str, object]) -> None:
        if len(self._file.fetch_rows(statement, parameters)) != 1:
            raise LookupError("an end of a relation is missing in the graph")

    def _ids_of(self, roots: Sequence[int]) -> list[str]:
        missing_roots = [root for root in roots if root not in self._id_cache]
        loaded_ids = dict(zip(missing_roots, self._lookup_ids(missing_roots), strict=True)) if missing_roots else {}
        return [self._id_cache.get(root) or loaded_ids[root] for root in roots]


def _require_read_statement(statement: str, parameters: Mapping[str, object]) -> None:
    if problem := cypher.statement_problem(statement, parameters):
        raise GraphError("GRAPH_STATEMENT", problem)


def _value_parameters(node: NodeRow, columns: Sequence[str]) -> dict[str, object]:
    return {f"p{index}": node.values[name] for index, name in enumerate(columns)}
