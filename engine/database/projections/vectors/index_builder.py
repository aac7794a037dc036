"""Build the missing parts of a tenant's vector indexes, one after the other, on a thread that ends with the last."""

import threading
from collections.abc import Iterable

import structlog

from engine.database.projections.vectors.space import Space

log = structlog.get_logger(__name__)


class IndexBuilder:
    """Thread-safe. Searches don't depend on it: they compare the rows that no part has."""

    def __init__(self) -> None:
        self._lock = threading.Lock()
        self._thread: threading.Thread | None = None
        self._spaces: tuple[Space, ...] = ()
        self._is_paused = False
        self.has_backlog = False
        """Whether many more rows are about to come."""
        self.has_failed = False
        """Whether the last attempt failed, as on a full disk. Nothing is built until this is reset."""

    def start(self, spaces: Iterable[Space]) -> None:
        """Begin to build what these spaces lack, if anything."""
        with self._lock:
            if self._is_paused:
                return
            self._spaces = tuple(spaces)
            if self._thread is None and self._find_next():
                thread = threading.Thread(target=self._run, name="index-vectors", daemon=True)
                thread.start()
                self._thread = thread

    def pause(self, seconds: float | None) -> bool:
        """Begin no further part until `resume`, and `wait` for the present one."""
        with self._lock:
            self._is_paused, self._spaces = True, ()
        return self.wait(seconds)

    def resume(self) -> None:
        self._is_paused = False

    def wait(self, seconds: float | None) -> bool:
        """Wait up to `seconds` until nothing is being built. Return whether that is so."""
        if thread := self._thread:
            thread.join(seconds)
        return thread is None or not thread.is_alive()

    def _find_next(self) -> tuple[Space, range] | None:
        due = ((space, rows) for space in self._spaces for rows in space.find_unindexed(has_backlog=self.has_backlog))
        return None if self.has_failed else next(due, None)

    def _run(self) -> None:
        while True:
            with self._lock:
                if (step := self._find_next()) is None:
                    self._thread = None
                    return
            space, rows = step
            try:
                space.build_part(rows)
            except Exception as error:  # If this thread ended, no other would be started.
                self.has_failed = True
                log.error("vector index not built", problem=type(error).__name__, exc_info=error)
