"""Divide events into requests."""

from __future__ import annotations

import json
from collections.abc import Iterator, Mapping, Sequence
from typing import Any

from .core.errors import ConflictError

BATCH_EVENTS, BATCH_BYTES = 1_000, 8_000_000
"""Events in one request, and their size: what a server with the default limits accepts."""


def split_batches(events: Sequence[Mapping[str, Any]]) -> Iterator[list[Mapping[str, Any]]]:
    batch: list[Mapping[str, Any]] = []
    batch_size = 0
    for event in events:
        size = len(json.dumps(event))
        if batch and (len(batch) == BATCH_EVENTS or batch_size + size > BATCH_BYTES):
            yield batch
            batch, batch_size = [], 0
        batch.append(event)
        batch_size += size
    if batch:
        yield batch


def without_recorded(events: Sequence[Mapping[str, Any]], error: ConflictError) -> list[Mapping[str, Any]]:
    """Return the events without those whose keys are taken: these are the same messages in another form. Raise the
    error if it has another cause."""
    places = {problem.place.partition(".")[0] for problem in error.problems if problem.code == "EXTERNAL_KEY_TAKEN"}
    remaining = [event for index, event in enumerate(events) if f"events[{index}]" not in places]
    if len(remaining) == len(events):
        raise error
    return remaining
