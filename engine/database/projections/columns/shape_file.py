"""The shapes of plain nodes and their relations on disk, so that a start reads none of these for their names.

The file is derived. One that is damaged or of another journal is deleted. Names are content, so it is written again
after an erasure, also if the process ended in between.
"""

import threading
from contextlib import suppress
from pathlib import Path

import numpy as np
import orjson
import structlog

from engine.database.journal.journal import JOURNAL_READ_ERRORS, Journal
from engine.database.projections.columns.adjacency import Adjacency
from engine.database.projections.columns.array_file import map_arrays, write_arrays
from engine.database.projections.columns.plain_names import PlainNameCollector, ShapeSnapshot
from engine.database.projections.columns.shapes import ShapeTable
from engine.database.projections.columns.version_columns import Columns
from engine.runtime.worker import Worker
from memql.types.plain_nodes import PLAIN_KIND

log = structlog.get_logger(__name__)

FILE_NAME = "shapes.checkpoint"
_FORMAT = 1
MIN_GROWTH = 4_096
"""New versions of items and relations from which the file is written."""
_OPEN_SHARE = 64
"""The same as a share of all, one in this many, until the tenant is closed. It bounds what is read after a crash."""
_DELAY_SECONDS = 10.0
"""Time between the need and the writing, so that an import doesn't cause one file after another."""


class ShapeFile(Worker):
    """Restores the shapes of a new collector, and keeps their file up to date."""

    def __init__(
        self, directory: Path, journal: Journal, columns: Columns, adjacency: Adjacency, collector: PlainNameCollector
    ) -> None:
        super().__init__("shapes")
        self._path = directory / FILE_NAME
        self._staged_path = directory / f"{FILE_NAME}.staged"
        self._journal = journal
        self._columns = columns
        self._adjacency = adjacency
        self._collector = collector
        self._file_lock = threading.RLock()
        self._written_size = 0
        self._written_removals = 0
        self._purged_erasures = 0

        self._staged_path.unlink(missing_ok=True)
        try:
            self._restore()
        except FileNotFoundError:
            return
        except (OSError, ValueError, LookupError) as error:
            log.warning("shapes not used", problem=type(error).__name__)
            self._path.unlink()
        self._purge_file()

    def notify(self) -> None:
        """Look for work after a commit."""
        if self._has_work():
            self.wake()

    def purge(self) -> None:
        """Remove from the file what was erased so far. Raise `OSError` if that fails."""
        with self._file_lock:
            erasure_count = self._columns.erasure_count
            if erasure_count != self._purged_erasures:
                self._purge_file()
                self._purged_erasures = erasure_count

    def close(self) -> None:
        was_open = not self._is_closing
        super().close()
        if was_open:
            # A stop must not wait for a whole rebuild.
            self._update(is_due=self._has_grown(0) and self._collector.is_in_use)

    def _measure_size(self) -> int:
        return self._columns.count + self._adjacency.count

    def _has_grown(self, rows: int) -> bool:
        return PLAIN_KIND in self._columns.codes and self._measure_size() - self._written_size >= max(MIN_GROWTH, rows)

    def _is_due(self) -> bool:
        return self._has_grown(self._written_size // _OPEN_SHARE)

    def _has_work(self) -> bool:
        return self._is_due() or (self._written_size > 0 and self._columns.erasure_count != self._purged_erasures)

    def _run(self) -> None:
        while True:
            with self._condition:
                self._condition.wait_for(lambda: self._is_closing or self._has_work())
                if not self._sleep(_DELAY_SECONDS):
                    return
            self._update(is_due=self._is_due())

    def _update(self, *, is_due: bool) -> None:
        try:
            if is_due:
                self._replace()
            self.purge()
        except OSError as error:
            log.error("shapes not purged", problem=type(error).__name__)

    def _purge_file(self) -> None:
        if not self._path.exists():
            return
        with suppress(*JOURNAL_READ_ERRORS):  # Replacing the file then fails too, and deletes it.
            if self._collector.count_removals() == self._written_removals:
                return
        self._replace()

    def _replace(self) -> None:
        """Replace the file, or else delete it. It needs no sync: a damaged one fails its checksums."""
        with self._file_lock:
            self._written_size = self._measure_size()
            try:
                snapshot = self._collector.snapshot()
                self._write_staged(snapshot)
                self._staged_path.replace(self._path)
                self._written_removals = snapshot.removal_count
            except (*JOURNAL_READ_ERRORS, OSError) as error:
                log.warning("shapes not written", problem=type(error).__name__)
                self._staged_path.unlink(missing_ok=True)
                self._path.unlink(missing_ok=True)

    def _identify(self, lengths: dict[str, int]) -> list[object]:
        """After a loss, new rows may have the numbers of lost ones, but not their positions."""
        node_position = self._columns.column("born")[lengths["nodes.codes"] - 1]
        relation_position = self._adjacency.column("born")[lengths["relations.codes"] - 1]
        return [_FORMAT, self._journal.uid.hex(), int(node_position), int(relation_position)]

    def _write_staged(self, snapshot: ShapeSnapshot) -> None:
        arrays = {}
        for name, table in (("nodes", snapshot.nodes), ("relations", snapshot.relations)):
            arrays[f"{name}.codes"] = table.codes.astype(np.min_scalar_type(table.codes.max()))
            arrays[f"{name}.shapes"] = np.frombuffer(orjson.dumps(list(table.shapes.items())), np.uint8)

        lengths = {name: len(array) for name, array in arrays.items()}
        with self._staged_path.open("wb") as file:
            write_arrays(file, {"identity": self._identify(lengths), "lengths": lengths}, arrays)

    def _restore(self) -> None:
        metadata, mapped_arrays = map_arrays(self._path)
        if metadata["identity"] != self._identify(metadata["lengths"]):
            raise ValueError("it has another format or journal")

        arrays = {name: mapped_arrays[name][:length] for name, length in metadata["lengths"].items()}
        tables = []
        for name in ("nodes", "relations"):
            entries = orjson.loads(arrays[f"{name}.shapes"].tobytes())
            shapes = {code: (tuple(labels), tuple(properties)) for code, (labels, properties) in entries}
            tables.append(ShapeTable(shapes, arrays[f"{name}.codes"].astype(np.int32)))
        self._written_size = sum(len(table.codes) for table in tables)
        self._collector.restore(*tables)
