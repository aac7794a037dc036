"""The database file of one tenant's graph, and its engine: Kùzu, or its maintained fork Ladybug.

One connection writes; each running read has its own. Messages of the engine are never passed on: a failed read raises
a `GraphError` with a message of ours, and a failed write raises an exception that makes the whole file invalid.
"""

import ctypes
import importlib.util  # Kùzu reads Arrow tables through `importlib.util`, which it does not import itself.
import os
import sys
from collections.abc import Callable, Iterator, Mapping
from contextlib import closing, contextmanager, nullcontext
from dataclasses import dataclass, field
from importlib import metadata
from pathlib import Path
from threading import Condition
from typing import Any

from engine.database.projections.graph import cypher
from engine.database.projections.graph.allocator import zero_new_memory
from engine.database.projections.machine import find_page_size_problem
from engine.graph_engines import GraphEngine
from engine.limits import Limits
from engine.runtime.cancellation import current_cancellation

_QUERY_THREADS = 2
"""Threads of one query. More gain little on short reads, and every tenant has its own."""

_MIN_BUFFER_BYTES: dict[GraphEngine, int] = {"kuzu": 64 << 20, "ladybug": 128 << 20}
"""With less, a million relations cannot be written: the page cache is full at a copy or a checkpoint."""

_MAX_STATEMENTS = 256
"""Prepared statements that are cached. Each set of columns has its own."""

_MAX_IDLE_READERS, _MAX_READ_STATEMENTS = 2, 64
"""Connections that are kept for later reads, and the statements that each keeps prepared. On a small graph, to plan a
pattern takes as long as to run it."""


class EngineUnavailableError(Exception):
    """The graph engine is not installed or can't run on this machine, or this process already uses the other one."""


class GraphError(Exception):
    """A read of the graph failed. `code` is stable and the message is ours; the engine's error is only the cause."""

    def __init__(self, code: str, message: str) -> None:
        super().__init__(message)
        self.code = code


def installed_version(engine: GraphEngine) -> str:
    """Return the installed version of the engine, without importing it."""
    try:
        return metadata.version(engine)
    except metadata.PackageNotFoundError:
        raise EngineUnavailableError(f"the graph engine {engine} is not installed") from None


def _import_engine(engine: GraphEngine) -> Any:
    """Import the engine's library on first use: it takes 70 ms, and loading both engines in one process crashes it."""
    other_engine = "ladybug" if engine == "kuzu" else "kuzu"
    if sys.modules.get(other_engine) is not None:
        raise EngineUnavailableError(
            f"this process already uses the graph engine {other_engine}, and cannot use {engine} beside it"
        )
    if problem := find_page_size_problem(engine):
        raise EngineUnavailableError(f"{problem.message}; {problem.hint}")
    return importlib.import_module(engine)


def to_arrow(result: Any) -> Any:
    """Return a result of the engine as an Arrow table. By default, the engine reserves room for ten million values.
    While another thread is in `zero_new_memory`, filling that would stop all of Python for tenths of a second."""
    return result.get_as_arrow(max(1, result.get_num_tuples()))


@dataclass(frozen=True, slots=True)
class _Reader:
    """A connection for reads, with its prepared statements by their text."""

    connection: Any
    statements: dict[str, Any] = field(default_factory=dict)


class GraphFile:
    """The file is opened on first use, so that tenants whose graph is never read pay nothing for it.

    `on_open` is called when it is opened, before any read, with whether the file was created just now.
    """

    def __init__(self, path: Path, engine: GraphEngine, limits: Limits, on_open: Callable[[bool], None]) -> None:
        self.path = path
        self._engine = engine
        self._limits = limits
        self._on_open = on_open
        self._condition = Condition()
        self._is_exclusive = False
        self._is_interrupting = False
        self._is_closed = False
        self._is_initialized = False
        self._read_connections: set[Any] = set()
        self._idle_readers: list[_Reader] = []
        self._library: Any = None
        self._database: Any = None
        self._write_connection: Any = None
        self._statements: dict[str, Any] = {}

    @property
    def is_open(self) -> bool:
        return self._database is not None

    @property
    def is_readable(self) -> bool:
        """Whether a read would start at once."""
        return self._is_initialized and not self._is_exclusive

    def open(self) -> None:
        with self._condition:
            if self._database is not None:
                return
            if self._is_closed:
                raise GraphError("GRAPH_CLOSED", "the graph was closed")
            self._library = _import_engine(self._engine)
            is_new = not self.path.exists()
            try:
                with zero_new_memory():
                    self._open_database(is_new=is_new)
            except RuntimeError as error:
                self.release(is_broken=is_new)
                raise GraphError("GRAPH_UNOPENED", "the graph's file could not be opened") from error

    def _open_database(self, *, is_new: bool) -> None:
        self._database = self._library.Database(
            str(self.path),
            buffer_pool_size=max(self._limits.graph_buffer, _MIN_BUFFER_BYTES[self._engine]),
            max_num_threads=_QUERY_THREADS,
            max_db_size=1 << (self._limits.graph_size - 1).bit_length(),  # A power of two is required.
            auto_checkpoint=False,
        )
        self._write_connection = self._library.Connection(self._database)
        # Otherwise Kùzu writes to the file on closing even if nothing changed, and the file no longer matches its seal.
        self.execute(cypher.CLOSE_WITHOUT_CHECKPOINT)
        self._on_open(is_new)
        self._is_initialized = True

    def close(self, *, is_broken: bool = False) -> None:
        """Close the file permanently. Running reads are aborted; nothing changes on disk."""
        self._is_closed = True
        self.release(is_broken=is_broken)

    def release(
        self, *, is_broken: bool = False, interrupt_reads: bool = True, replacement: Path | None = None
    ) -> None:
        """Release the database; the next use opens it again. `is_broken`: a write failed, and the file will be
        deleted. `replacement` is a closed file that takes its place."""
        with self.exclusive(interrupt_reads=interrupt_reads):
            self._is_initialized = False
            self._statements.clear()
            # Ladybug can close a broken database, and refuses to open a path of which it has an open one.
            if is_broken and self._engine == "kuzu":
                self._abandon()
            else:
                if self._write_connection is not None:
                    self._write_connection.close()
                if self._database is not None:
                    self._database.close()
            if replacement is not None:
                self.path.with_name(f"{self.path.name}.wal").unlink(missing_ok=True)
                replacement.replace(self.path)
            with self._condition:  # A read may open the file as soon as there is no database.
                self._library = self._database = self._write_connection = None

    def _abandon(self) -> None:
        """Leak the database instead of closing it. Closing a Kùzu database that failed to write, on a full disk,
        terminates the process because its destructor throws. The file is truncated first, since a deleted file keeps
        its space while open."""
        for handle in (self._write_connection, self._database):
            ctypes.pythonapi.Py_IncRef(ctypes.py_object(handle))
        if self.path.exists():
            os.truncate(self.path, 0)

    @contextmanager
    def exclusive(self, *, interrupt_reads: bool = False) -> Iterator[None]:
        """Wait for running reads, or interrupt them, and block new ones.

        Kùzu's checkpoint holds a lock that reads need to finish: with any read running it waits five seconds and fails.
        """
        with self._condition:
            self._is_exclusive = True
            self._is_interrupting = interrupt_reads
            while self._read_connections:
                if interrupt_reads:
                    # Repeatedly: an engine that is between two statements loses the interrupt.
                    for connection in self._read_connections:
                        connection.interrupt()
                self._condition.wait(0.05 if interrupt_reads else None)
            while self._idle_readers:  # Their plans were made for the data as it was.
                self._idle_readers.pop().connection.close()
        try:
            yield
        finally:
            with self._condition:
                self._is_exclusive = self._is_interrupting = False
                self._condition.notify_all()

    # Writes, by one thread

    def execute(self, text: str, parameters: Mapping[str, object] | None = None) -> None:
        self._run(text, parameters).close()

    def fetch_rows(self, text: str, parameters: Mapping[str, object] | None = None) -> list[list[Any]]:
        with closing(self._run(text, parameters)) as result:
            return result.get_all()  # type: ignore[no-any-return]

    def fetch_table(self, text: str, parameters: Mapping[str, object] | None = None) -> Any:
        """Return the result of a statement as an Arrow table."""
        with closing(self._write_connection.execute(text, parameters)) as result:
            return to_arrow(result)

    def load_rows(self, text: str, rows: object) -> None:
        """Run a statement that reads the Arrow table `$rows`."""
        with zero_new_memory() if text.startswith("COPY") else nullcontext():  # COPY ends with a checkpoint.
            self._write_connection.execute(text, {"rows": rows}).close()

    def commit(self) -> None:
        with zero_new_memory():  # The checkpoint of a COPY within the transaction happens now.
            self.execute(cypher.COMMIT)

    def checkpoint(self) -> None:
        """Move what was written from the write-ahead log to the file."""
        with zero_new_memory():
            self.execute(cypher.CHECKPOINT)

    def clear_statements(self) -> None:
        """Discard all prepared statements. Call it after a change of the schema, for which they are no longer valid."""
        self._statements.clear()

    def _run(self, text: str, parameters: Mapping[str, object] | None) -> Any:
        if parameters is None:
            return self._write_connection.execute(text)
        statement = self._statements.get(text)
        if statement is None:
            if len(self._statements) >= _MAX_STATEMENTS:
                self._statements.clear()
            statement = self._statements[text] = self._library.PreparedStatement(self._write_connection, text)
        return self._write_connection.execute(statement, dict(parameters))

    # Reads, by any thread

    def read[T](
        self, statement: str, parameters: Mapping[str, object], deadline_ms: int, convert: Callable[[Any], T], *,
        waits: bool,
    ) -> T:  # fmt: skip
        """Run a read and return `convert` of the engine's result. Only the engine is interrupted at the deadline, so
        `convert` must be fast. Unless it `waits`, the read is refused while the file is closed or being written."""
        with self._read_session(deadline_ms, waits=waits) as reader:
            connection = reader.connection
            try:
                connection.set_query_timeout(deadline_ms)
                with current_cancellation().on_cancel(connection.interrupt):
                    connection.execute(cypher.BEGIN_READ).close()
                    if statement not in reader.statements:
                        reader.statements[statement] = self._library.PreparedStatement(
                            connection, statement, dict(parameters)
                        )
                    result = connection.execute(reader.statements[statement], dict(parameters))
                try:
                    return convert(result)
                finally:
                    result.close()
                    connection.execute(cypher.COMMIT).close()
            except RuntimeError as error:
                raise self._read_error(str(error), deadline_ms) from error

    @contextmanager
    def _read_session(self, deadline_ms: int, *, waits: bool) -> Iterator[_Reader]:
        """Wait until no write excludes reads, and yield a connection for one read. Raise `GraphError` at the
        deadline."""
        self._refuse_if_busy(waits=waits)  # A thread that opens the file holds the lock meanwhile.
        with self._condition:
            self._refuse_if_busy(waits=waits)
            if not self._condition.wait_for(lambda: not self._is_exclusive, deadline_ms / 1000):
                raise GraphError("GRAPH_DEADLINE", f"the graph was locked by a write for {deadline_ms:,} ms")
            self.open()
            idle_readers = self._idle_readers
            reader = idle_readers.pop() if idle_readers else _Reader(self._library.Connection(self._database))
            self._read_connections.add(reader.connection)
        is_reusable = False
        try:
            yield reader
            is_reusable = len(reader.statements) < _MAX_READ_STATEMENTS
        finally:
            with self._condition:
                if is_reusable and len(idle_readers) < _MAX_IDLE_READERS:
                    idle_readers.append(reader)
                else:
                    reader.connection.close()
                self._read_connections.remove(reader.connection)
                self._condition.notify_all()

    def _refuse_if_busy(self, *, waits: bool) -> None:
        if not (waits or self.is_readable):
            raise GraphError("GRAPH_BUSY", "the graph is closed or being written")

    def _read_error(self, engine_message: str, deadline_ms: int) -> GraphError:
        if "Interrupted" in engine_message:
            if current_cancellation().is_cancelled:
                return GraphError("GRAPH_STOPPED", "the read of the graph was cancelled")
            if self._is_interrupting:
                return GraphError("GRAPH_CLOSED", "the graph was closed during the read")
            return GraphError("GRAPH_DEADLINE", f"the graph was read for {deadline_ms:,} ms and then interrupted")
        if "buffer pool is full" in engine_message:
            return GraphError("GRAPH_MEMORY", "the read needs more memory than `limits.graph_buffer` allows")
        return GraphError("GRAPH_STATEMENT", "the graph could not run this statement")
