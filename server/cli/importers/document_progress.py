"""Show the work that follows a sync: vectors, and then entities, facts and links."""

import asyncio
import sys
from collections.abc import Awaitable, Mapping
from typing import Any

from rich.console import Console
from rich.text import Text

from memql.errors import Refusal
from server.cli.connection import Client
from server.cli.output import print_note

PROGRESS_QUERY = "{ documentProgress { sections sectionsWithoutVectors unreadSections secondsLeft problem } }"
TERMINAL_SECONDS = 1.0
"""Time between two looks at the progress."""
LOG_SECONDS = 30.0
"""The same without a terminal, where each is a line."""


async def show_document_progress[T](client: Client, request: Awaitable[T]) -> T:
    """Return the result of a request that waits for documents. Meanwhile, show what is left and how long it takes."""
    task = asyncio.ensure_future(request)
    is_terminal = sys.stderr.isatty()
    interval = TERMINAL_SECONDS if is_terminal else LOG_SECONDS

    status = Console(stderr=True).status("")
    try:
        while not (await asyncio.wait([task], timeout=interval))[0]:
            if (progress := await _read_progress(client)) is None:
                break
            text = f"waiting for {describe_progress(progress) or 'the last steps'}"
            if is_terminal:
                status.update(Text(text))
                status.start()
            else:
                print_note(text)
    finally:
        status.stop()
    return await task


async def print_remaining_work(client: Client, *, is_large: bool) -> None:
    """Say what follows in the background. The entities of a small sync take only moments, and aren't mentioned."""
    progress = await _read_progress(client)
    if progress is None or not (is_large or progress["sectionsWithoutVectors"]):
        return

    if text := describe_progress(progress):
        when = "once a server runs" if client.is_in_process else "in the background"
        print_note(f"all is stored and found by its words; to follow {when}: {text}")
        print_note("to watch that, repeat this command with --wait, or open Documents in the console")


def describe_progress(progress: Mapping[str, Any]) -> str:
    """Return what is left to do, or an empty text.

    >>> describe_progress({"sectionsWithoutVectors": 1200, "unreadSections": 0, "secondsLeft": 150, "problem": None})
    'vectors of 1,200 sections (about 2 min left)'
    """
    steps = []
    if count := progress["sectionsWithoutVectors"]:
        steps.append(f"vectors of {_count_sections(count)}")
    if count := progress["unreadSections"]:
        steps.append(f"entities, facts and links of {_count_sections(count)}")
    if not steps:
        return ""

    outlook = progress["problem"] or f"about {_format_duration(progress['secondsLeft'])} left"
    return f"{', then '.join(steps)} ({outlook})"


def _count_sections(count: int) -> str:
    return "1 section" if count == 1 else f"{count:,} sections"


def _format_duration(seconds: int) -> str:
    if seconds < 90:
        return f"{seconds} s"
    return f"{seconds / 60:.0f} min" if seconds < 90 * 60 else f"{seconds / 3600:.1f} h"


async def _read_progress(client: Client) -> Mapping[str, Any] | None:
    response = await client.execute(PROGRESS_QUERY)
    return None if isinstance(response, Refusal) else response["documentProgress"]
