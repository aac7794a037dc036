"""Show the progress of consolidation while a command waits for memories."""

import sys
from collections.abc import Awaitable, Callable
from typing import Any

PROGRESS_QUERY = "{ consolidation { pendingEvents } }"
PROGRESS_SECONDS = 0.5
"""Time before the first look at the progress, and between two of them. Most waits are shorter."""


async def show_consolidation[T](execute: Callable[[str], Awaitable[Any]], request: Awaitable[T]) -> T:
    """Return the result of a request that waits for memories. Meanwhile a terminal shows how many events are
    left, which `execute` asks the server."""
    import asyncio

    task = asyncio.ensure_future(request)
    if (await asyncio.wait([task], timeout=PROGRESS_SECONDS))[0] or not sys.stderr.isatty():
        return await task
    from rich.console import Console

    with Console(stderr=True).status("consolidating events into memories …") as status:
        while not task.done():
            response = await execute(PROGRESS_QUERY)
            if isinstance(response, dict) and response["consolidation"]:
                count = response["consolidation"]["pendingEvents"]
                status.update(f"consolidating events into memories … {count:,} left")
            await asyncio.wait([task], timeout=PROGRESS_SECONDS)
    return await task
