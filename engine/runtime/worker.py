"""The background workers of a tenant: how their threads start and stop, and how they report their progress."""

import threading
from abc import ABC, abstractmethod
from dataclasses import dataclass
from enum import StrEnum

import structlog

log = structlog.get_logger(__name__)

MAX_BACKOFF = 300.0
"""Seconds between the attempts of a worker whose model has long been unavailable."""


def increase_backoff(seconds: float, minimum: float = 1.0, maximum: float = MAX_BACKOFF) -> float:
    """Return the seconds to wait after a failure: twice those after the last one, which are 0 after a success."""
    return min(max(seconds * 2, minimum), maximum)


class WorkerPhase(StrEnum):
    """What a worker is doing."""

    OPENING = "opening"
    FOLLOWING = "following"
    REBUILDING = "rebuilding"
    FAILED = "failed"


@dataclass(frozen=True, slots=True)
class WorkerStatus:
    """Progress of a worker: it has processed the journal up to `position`; the journal is at `target`."""

    name: str
    phase: WorkerPhase
    position: int
    target: int
    problem: str = ""


class Worker(ABC):
    """A thread that starts when it is first woken. `_condition` guards what it shares with other threads."""

    def __init__(self, thread_name: str) -> None:
        self._thread_name = thread_name
        self._thread: threading.Thread | None = None
        self._condition = threading.Condition()
        self._is_closing = False
        self._has_news = False
        """Whether the worker has been woken since its thread last reset this."""
        self.is_paused = False
        """Whether the thread must not start yet."""

    def wake(self) -> None:
        """Wake the thread because there may be something to do. If the process can't start another thread now, the next
        call tries again."""
        with self._condition:
            self._has_news = True
            if self._thread is None and not self._is_closing and not self.is_paused:
                thread = threading.Thread(target=self._run, name=self._thread_name, daemon=True)
                try:
                    thread.start()
                    self._thread = thread
                except RuntimeError as error:
                    log.error("worker not started", worker=self._thread_name, problem=str(error))
            self._condition.notify_all()

    def close(self) -> None:
        """Stop the thread after its current step, and wait for its end."""
        with self._condition:
            self._is_closing = True
            self._condition.notify_all()
            thread = self._thread
        if thread:
            thread.join()

    def _sleep(self, seconds: float) -> bool:
        """Wait for this time whatever the news. Return False, and at once, if the worker is closed."""
        with self._condition:
            return not self._condition.wait_for(lambda: self._is_closing, seconds)

    @abstractmethod
    def _run(self) -> None:
        """Work until `_is_closing`. This is the thread."""
