"""The background workers of a tenant: how their threads start, retry and stop, and how they report their progress."""

import threading
import time
from abc import ABC, abstractmethod
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from dataclasses import dataclass
from enum import StrEnum

import structlog

from engine.runtime.refusals import RefusedError, describe_bug, describe_for_log

log = structlog.get_logger(__name__)

MAX_BACKOFF = 300.0
"""Seconds between the attempts of a worker whose model has long been unavailable."""
BUG_PROBLEM = "an internal error, which is in the log"


def increase_backoff(seconds: float, minimum: float = 1.0, maximum: float = MAX_BACKOFF) -> float:
    """Return the seconds to wait after a failure: twice those after the last one, which are 0 after a success."""
    return min(max(seconds * 2, minimum), maximum)


def run_with_restarts(name: str, run: Callable[[], object], sleep: Callable[[float], bool]) -> None:
    """Call `run` until it returns, so that no unexpected error ends a thread. `sleep` waits for the seconds of a
    backoff, and returns False if the thread is to end instead."""
    backoff = 0.0
    while True:
        started_at = time.perf_counter()
        try:
            run()
            return
        except Exception as error:
            has_recovered = time.perf_counter() - started_at > MAX_BACKOFF
            backoff = increase_backoff(0.0 if has_recovered else backoff)
            with suppress(Exception):  # The error may have been one of the log.
                log.error("worker stopped, and is restarted", worker=name, seconds=backoff, **describe_bug(error))
        if not sleep(backoff):
            return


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
        self.thread_name = thread_name
        self._thread: threading.Thread | None = None
        self._condition = threading.Condition()
        self._is_closing = False
        self._has_news = False
        """Whether the worker has been woken since its thread last reset this."""
        self._listeners: set[Callable[[], object]] = set()
        self.is_paused = False
        """Whether the thread must not start yet."""
        self.is_stopped = False
        """Whether the thread waits for its restart after an unexpected error."""

    def wake(self) -> None:
        """Wake the thread because there may be something to do. If the process can't start another thread now, the next
        call tries again."""
        with self._condition:
            self._has_news = True
            if self._thread is None and not self._is_closing and not self.is_paused:
                arguments = self.thread_name, self._run, self._wait_for_restart
                thread = threading.Thread(target=run_with_restarts, args=arguments, name=self.thread_name, daemon=True)
                try:
                    thread.start()
                    self._thread = thread
                except RuntimeError as error:
                    log.error("worker not started", worker=self.thread_name, problem=str(error))
            self._condition.notify_all()

    def close(self) -> None:
        """Stop the thread after its current step, and wait for its end."""
        with self._condition:
            self._is_closing = True
            self._condition.notify_all()
            thread = self._thread
        if thread:
            thread.join()

    @contextmanager
    def report_progress(self, listener: Callable[[], object]) -> Iterator[None]:
        """During the block, call `listener` on the worker's thread whenever it reports progress. It must not wait."""
        with self._condition:
            self._listeners.add(listener)
        try:
            yield
        finally:
            with self._condition:
                self._listeners.discard(listener)

    def _sleep(self, seconds: float) -> bool:
        """Wait for this time whatever the news. Return False, and at once, if the worker is closed."""
        with self._condition:
            return not self._condition.wait_for(lambda: self._is_closing, seconds)

    def _wait_for_restart(self, seconds: float) -> bool:
        self.is_stopped = True
        is_open = self._sleep(seconds)
        self.is_stopped = False
        self._has_news = True  # The failed turn may have taken the last ones.
        return is_open

    @abstractmethod
    def _run(self) -> None:
        """Work until `_is_closing`. This is the thread. After an error, it is called again."""


class RetryingWorker(Worker):
    """A worker whose work may fail for a while. Whenever it is woken, it takes turns until nothing is left. It
    logs a failure as `failure_message`, and ignores news until its retry."""

    def __init__(self, thread_name: str, failure_message: str) -> None:
        super().__init__(thread_name)
        self._failure_message = failure_message
        self._problem = ""
        """Why the last turn failed, if it did."""

    @abstractmethod
    def _take_turn(self) -> bool:
        """Do some work, and return whether there may be more. Raise `RefusedError` if it can't be done now."""

    def _seconds_to_wait(self) -> float | None:
        """Return the seconds until work is due without any news, or None if there is no such work."""
        return None

    def _run(self) -> None:
        backoff = 0.0
        while True:
            with self._condition:
                if backoff:
                    self._sleep(backoff)
                else:
                    self._condition.wait_for(lambda: self._is_closing or self._has_news, self._seconds_to_wait())
                if self._is_closing:
                    return
                self._has_news = False
            try:
                has_more = True
                while has_more:
                    has_more = self._take_turn()
                    backoff, self._problem = 0.0, ""
            except RefusedError as error:
                backoff, self._problem = increase_backoff(backoff), error.refusal.problems[0].message
                log.warning(self._failure_message, problem=describe_for_log(error.refusal), seconds=backoff)
            except Exception as error:  # A bug: the same work is tried again after a while.
                log.error(self._failure_message, **describe_bug(error))
                backoff, self._problem = MAX_BACKOFF, BUG_PROBLEM
