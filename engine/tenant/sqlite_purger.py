"""The worker that removes the last copies of erased content from a tenant's journal and its file of analyses."""

import sqlite3
import threading

import structlog

from engine.database.projections.analysis_file import AnalysisFile
from engine.database.write.committer import Committer
from engine.environment import Environment
from engine.runtime.worker import Worker

log = structlog.get_logger(__name__)

_REST_FACTOR = 10
"""A purge reads both files, so the next one waits for this multiple of its time."""
_MAX_REST_SECONDS = 60.0


class SqlitePurger(Worker):
    """Purges shortly after an erasure, or at once for somebody who waits."""

    def __init__(self, committer: Committer, analyses: AnalysisFile, environment: Environment) -> None:
        super().__init__("purge")
        self._committer = committer
        self._analyses = analyses
        self._clock = environment.clock
        self._min_delay = environment.limits.purge_delay_ms / 1000
        self._purge_lock = threading.Lock()
        self._erasure_count = 0
        self._purged_count: int | None = None
        """None before the first purge, since the last process may have left one undone."""

    def note_erasure(self) -> None:
        with self._condition:
            self._erasure_count += 1
            self.wake()

    def purge(self) -> bool:
        """Return whether both files are free of what was erased so far."""
        with self._purge_lock:
            with self._committer.paused():  # An erasure is noted within its commit.
                count = self._erasure_count
            if count == self._purged_count:
                return True
            try:
                self._analyses.purge()
                if self._committer.purge_journal():
                    self._purged_count = count
            except (OSError, sqlite3.Error) as error:
                log.error("journal not purged", problem=type(error).__name__)
            return count == self._purged_count

    def _run(self) -> None:
        rest = 0.0
        while True:
            with self._condition:
                self._condition.wait_for(lambda: self._is_closing or self._erasure_count != self._purged_count)
            if not self._sleep(max(self._min_delay, min(rest, _MAX_REST_SECONDS))):
                return
            started_at = self._clock.monotonic()
            is_purged = self.purge()
            rest = _REST_FACTOR * (self._clock.monotonic() - started_at) if is_purged else _MAX_REST_SECONDS
