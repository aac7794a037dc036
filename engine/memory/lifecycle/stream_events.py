"""Read the events of a stream that come before one of them, without a pass over the whole tenant."""

from collections.abc import Iterator, Sequence

import numpy as np

from engine.database.read.read_view import ReadView
from engine.model.state import ItemState

_FIRST_CHUNK = 256
"""Versions that are searched first, and then four times as many."""
_EVENTS_PER_READ = 8


def read_backwards(view: ReadView, event: ItemState) -> Iterator[ItemState]:
    """Yield the events before `event` in its stream, the last one first."""
    end, size = event.dense, _FIRST_CHUNK
    while end > event.stream:
        start = max(end - size, event.stream)
        yield from _read_items(view, _find_events(view, event.stream, start, end)[::-1])
        end, size = start, size * 4


def read_forwards(view: ReadView, event: ItemState) -> Iterator[ItemState]:
    """Yield the events before `event` in its stream, the first one first."""
    start, size = event.stream, _FIRST_CHUNK
    while start < event.dense:
        end = min(start + size, event.dense)
        yield from _read_items(view, _find_events(view, event.stream, start, end))
        start, size = end, size * 4


def _find_events(view: ReadView, stream: int, start: int, end: int) -> list[int]:
    columns = view.scope.columns
    is_event = columns.column("stream")[start:end] == stream
    is_event &= columns.column("kind")[start:end] == columns.codes["Event"]
    is_event &= columns.column("died")[start:end] > view.position
    dense_ids: list[int] = (np.flatnonzero(is_event) + start).tolist()
    return dense_ids


def _read_items(view: ReadView, dense_ids: Sequence[int]) -> Iterator[ItemState]:
    for offset in range(0, len(dense_ids), _EVENTS_PER_READ):
        yield from view.items(dense_ids[offset : offset + _EVENTS_PER_READ])
