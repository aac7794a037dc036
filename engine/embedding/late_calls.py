"""Keep reads from waiting for an embedding API that accepts requests and stays silent.

Background work has minutes of patience, but somebody waits for a read. So a read leaves its call after a short time.
The call goes on: a model that is only loading then serves the next read, and the circuit breaker learns of a failure.
"""

import contextvars
import threading
from collections.abc import Callable, Iterator
from concurrent.futures import Future
from contextlib import contextmanager
from dataclasses import dataclass

from engine.runtime.clock import Clock
from memql.errors import Refusal, unavailable

MAX_ABANDONED_CALLS = 8
"""Calls that reads have left, and that still run. Further reads do without a vector at once: each call has a thread."""
_SHORT_CALL_CHARACTERS = 5_000
"""A call with longer texts may take proportionally longer before the API counts as stalled."""


@dataclass(frozen=True, slots=True)
class TimedCall[T]:
    """A call on its own thread, and the monotonic time until which reads wait for it."""

    future: Future[T | Refusal]
    deadline: float


class LateCalls:
    """Tracks the calls of one API. A read waits `read_seconds` for one. Safe to use from any thread."""

    def __init__(self, clock: Clock, read_seconds: float) -> None:
        self._clock = clock
        self._read_seconds = read_seconds
        self._lock = threading.Lock()
        self._abandoned: set[object] = set()
        self._stall_times: dict[object, float] = {}
        message = f"the embedding API did not respond within `embedding.read_seconds` ({read_seconds:g})"
        self._refusal = unavailable("EMBEDDER_LATE", message, "try again later, or raise that setting")

    def start[T](self, work: Callable[[], T | Refusal], turns: int = 1) -> TimedCall[T]:
        """Start the work of a read, which may take `turns` times the usual wait."""
        future: Future[T | Refusal] = Future()

        def run() -> None:
            try:
                future.set_result(work())
            except BaseException as error:
                future.set_exception(error)

        if len(self._abandoned) >= MAX_ABANDONED_CALLS:
            future.set_result(self._refusal)
        else:
            context = contextvars.copy_context()  # It has the trace of the request.
            threading.Thread(target=context.run, args=(run,), name="embedding for a read", daemon=True).start()
        return TimedCall(future, self._clock.monotonic() + turns * self._read_seconds)

    def wait[T](self, call: TimedCall[T]) -> T | Refusal:
        """Return the result of a call, or a refusal at its deadline."""
        try:
            return call.future.result(max(0.0, call.deadline - self._clock.monotonic()))
        except TimeoutError:
            self._abandoned.add(call.future)
            call.future.add_done_callback(self._abandoned.discard)
            return self._refusal

    @contextmanager
    def watch(self, characters: int) -> Iterator[None]:
        """Count the API as stalled if the block, which embeds texts of this length, takes twice a read's wait."""
        token = object()
        seconds = 2 * self._read_seconds * max(1, characters / _SHORT_CALL_CHARACTERS)
        with self._lock:
            self._stall_times[token] = self._clock.monotonic() + seconds
        try:
            yield
        finally:
            with self._lock:
                del self._stall_times[token]

    @property
    def is_stalled(self) -> bool:
        now = self._clock.monotonic()
        with self._lock:
            return any(stall_time < now for stall_time in self._stall_times.values())
