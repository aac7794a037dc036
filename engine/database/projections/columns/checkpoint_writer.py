"""Write the checkpoint of a tenant's columns: in the background while it grows, and when it is closed."""

import threading
from collections.abc import Callable
from contextlib import AbstractContextManager, suppress
from pathlib import Path

import structlog

from engine.database.journal.journal import Journal
from engine.database.projections.columns.checkpoint import (
    FILE_NAME,
    Checkpoint,
    OpenedColumns,
    erase_authors,
    measure_size,
)
from engine.runtime.worker import Worker

log = structlog.get_logger(__name__)

MIN_GROWTH = 4_096
"""New rows and records from which a checkpoint is written. Reading as many from the index takes 20 ms."""
_OPEN_SHARE, _CLOSING_SHARE = 32, 512
"""The same as a share of all, one in this many. The first bounds the replay after a crash; from the second on, writing
takes less time than the replay would."""
_DELAY_SECONDS = 10.0
"""Time between the need and the writing, so that an import doesn't cause one checkpoint after another."""


class CheckpointWriter(Worker):
    """Keeps the checkpoint of one tenant up to date. No record is committed within `pause_commits`."""

    def __init__(
        self,
        directory: Path,
        journal: Journal,
        opened: OpenedColumns,
        pause_commits: Callable[[], AbstractContextManager[None]],
    ) -> None:
        super().__init__("checkpoint")
        self._path = directory / FILE_NAME
        self._staged_path = directory / f"{FILE_NAME}.staged"
        self._journal = journal
        self._columns, self._adjacency, self._written_size = opened
        self._pause_commits = pause_commits
        self._file_lock = threading.Lock()
        self._purged_erasures = 0
        self.is_enabled = True
        """False once the columns may be wrong."""
        self._staged_path.unlink(missing_ok=True)
        self.notify()

    def notify(self) -> None:
        """Look for work after a commit."""
        if self._is_due(_OPEN_SHARE) or (self._written_size and self._has_erased()):
            self.wake()

    def purge(self) -> None:
        """Remove from the file what was erased so far. Raise `OSError` if that fails."""
        with self._file_lock:
            if (erasure_count := self._columns.erasure_count) != self._purged_erasures:
                self._staged_path.unlink(missing_ok=True)
                erase_authors(self._path, self._columns)
                self._purged_erasures = erasure_count

    def write(self) -> None:
        """Replace the checkpoint. It needs no sync: one that a power failure damages fails its checksums."""
        with self._file_lock:
            with self._pause_commits():
                self._written_size = measure_size(self._columns, self._adjacency)
                if not self.is_enabled or self._columns.position != self._journal.position:
                    return
                checkpoint = Checkpoint.capture(self._journal, self._columns, self._adjacency)
            try:
                with self._staged_path.open("wb") as file:
                    checkpoint.write(file)
                self._staged_path.replace(self._path)
            except (OSError, ValueError) as error:
                log.warning("checkpoint not written", problem=type(error).__name__)
                with suppress(OSError):
                    self._staged_path.unlink()

    def close(self) -> None:
        super().close()
        self._update(is_due=self._is_due(_CLOSING_SHARE))

    def _is_due(self, share: int) -> bool:
        size = measure_size(self._columns, self._adjacency)
        return size - self._written_size >= max(MIN_GROWTH, size // share)

    def _has_erased(self) -> bool:
        return self._columns.erasure_count != self._purged_erasures

    def _run(self) -> None:
        while True:
            with self._condition:
                self._condition.wait_for(lambda: self._is_closing or self._is_due(_OPEN_SHARE) or self._has_erased())
                if not self._sleep(_DELAY_SECONDS):
                    return
            self._update(is_due=self._is_due(_OPEN_SHARE))

    def _update(self, *, is_due: bool) -> None:
        if is_due:
            self.write()
        try:
            self.purge()
        except OSError as error:
            log.error("checkpoint not purged", problem=type(error).__name__)
