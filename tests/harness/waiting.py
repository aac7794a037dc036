"""Wait in tests until something has happened, however busy the machine is."""

import asyncio
import time
from collections.abc import Callable

MAX_SECONDS = 120
"""Longest wait for anything that takes a few seconds on a quiet machine. It is also the deadline of test servers."""
_POLL_SECONDS = 0.01


def wait_until(condition: Callable[[], object]) -> None:
    """Block until the condition is true."""
    deadline = time.monotonic() + MAX_SECONDS
    while not condition():
        assert time.monotonic() < deadline, "the condition did not become true in time"
        time.sleep(_POLL_SECONDS)


async def until(condition: Callable[[], object]) -> None:
    """Wait like `wait_until`, while other tasks run."""
    async with asyncio.timeout(MAX_SECONDS):
        while not condition():  # noqa: ASYNC110 - anything may change the condition
            await asyncio.sleep(_POLL_SECONDS)
