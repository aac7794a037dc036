"""A limit on the time of several requests together, for a caller who would rather go on without their result."""

import math
import time
from collections.abc import Iterator
from contextlib import contextmanager
from contextvars import ContextVar

OVERLOADED = "OVERLOADED"
"""The code with which an overloaded server refuses a context. Under a deadline, that request is not repeated."""

_deadline: ContextVar[float] = ContextVar("deadline", default=math.inf)


@contextmanager
def limit_time(seconds: float) -> Iterator[None]:
    """Let the requests in the block, with their retries, raise `ResponseTimeoutError` after `seconds`."""
    token = _deadline.set(time.monotonic() + seconds)
    try:
        yield
    finally:
        _deadline.reset(token)


def remaining_seconds() -> float:
    """Return the time that is left, which is infinite without a limit."""
    return _deadline.get() - time.monotonic()
