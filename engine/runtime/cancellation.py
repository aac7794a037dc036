"""Cancel a read whose result is no longer needed: the client disconnected, its deadline passed, or its task was
cancelled.

Python cannot stop a thread from outside. A read therefore checks for cancellation whenever it checks its deadline, and
calls into another engine are interrupted there. Writes do not check: a write that has started is always finished.
"""

import asyncio
import contextvars
import threading
from collections.abc import Callable, Iterator
from contextlib import contextmanager, nullcontext, suppress
from typing import Self

from memql.errors import Refusal, unavailable

_INTERRUPT_INTERVAL = 0.05
"""Seconds between repeated interrupts of an engine: an interrupt between two of its statements has no effect."""
_STOPPED = unavailable("STOPPED", "the read was cancelled", "repeat the request", is_temporary=True)


class Cancellation:
    """A request to cancel work. Any thread can make it, and it cannot be withdrawn; the working threads check it."""

    def __init__(self) -> None:
        self._parent = _CURRENT.get()
        self._is_cancelled = False
        self._reason: Refusal | None = None
        self._callbacks: list[Callable[[], None]] = []
        self._lock = threading.Lock()

    @property
    def is_cancelled(self) -> bool:
        return self._is_cancelled or (self._parent is not None and self._parent.is_cancelled)

    @property
    def refusal(self) -> Refusal:
        """The refusal to return for the cancelled work."""
        return self._reason or (self._parent.refusal if self._parent else _STOPPED)

    def cancel(self, reason: Refusal | None = None) -> None:
        """Cancel the work. `reason` is the refusal to return for it."""
        self._reason = self._reason or reason
        self._is_cancelled = True
        with self._lock:
            has_callbacks = bool(self._callbacks)
        if has_callbacks:
            threading.Thread(target=self._run_callbacks, name="interrupt", daemon=True).start()

    def _run_callbacks(self) -> None:
        """Call the interrupt functions repeatedly, until none is registered."""
        while True:
            with self._lock:
                if not self._callbacks:
                    return
                for callback in self._callbacks:
                    callback()
            threading.Event().wait(_INTERRUPT_INTERVAL)

    @contextmanager
    def on_cancel(self, callback: Callable[[], None]) -> Iterator[None]:
        """Call `callback` from another thread if the work is cancelled while the block runs, to interrupt another
        engine."""
        with self._lock:
            self._callbacks.append(callback)
        try:
            with self._parent.on_cancel(callback) if self._parent else nullcontext():
                yield
        finally:
            with self._lock:
                self._callbacks.remove(callback)

    @contextmanager
    def activate(self) -> Iterator[Self]:
        """Make this the current cancellation for all work started in the block."""
        token = _CURRENT.set(self)
        try:
            yield self
        finally:
            with suppress(ValueError):  # An async generator may be closed in a context that never had the value.
                _CURRENT.reset(token)


_CURRENT: contextvars.ContextVar[Cancellation | None] = contextvars.ContextVar("cancellation", default=None)


def current_cancellation() -> Cancellation:
    """Return the cancellation that applies to this thread, or a new one that is never cancelled."""
    return _CURRENT.get() or Cancellation()


def start_in_thread[T](function: Callable[[], T]) -> asyncio.Future[T]:
    """Start `function` in a thread, with the cancellation that applies here. Its end is that of the future."""
    return asyncio.get_running_loop().run_in_executor(None, contextvars.copy_context().run, function)


async def run_in_thread[T](function: Callable[[], T]) -> T:
    """Run `function` in a thread and return its result. If the task is cancelled, cancel the work and wait for its end,
    so that it uses no resources after the caller continues."""
    with Cancellation().activate() as cancellation:
        task = start_in_thread(function)
    try:
        return await asyncio.shield(task)
    except asyncio.CancelledError:
        cancellation.cancel()
        await asyncio.wait([task])
        if not task.cancelled():
            task.exception()
        raise
