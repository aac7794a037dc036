"""The activity of streams: how many events each has, and when the first and the last of them happened."""

from dataclasses import dataclass

import numpy as np

from engine.database.projections.columns.version_columns import Numbers
from engine.database.projections.columns.visibility import Scope


@dataclass(frozen=True, slots=True)
class StreamActivity:
    """The visible events of all streams, by the root of the stream. Times are in microseconds, 0 without events."""

    event_count: Numbers
    first_event_at: Numbers
    last_event_at: Numbers


def measure_activity(scope: Scope) -> StreamActivity:
    """Return the activity of all streams in one pass over the events."""
    events = np.flatnonzero(scope.visible_of_kinds("Event"))
    streams = scope.columns.column("stream")[events]
    times = scope.columns.column("valid_from")[events]
    # In the order of their times, the last assignment to a stream wins.
    order = np.argsort(times, kind="stable")
    first, last = np.zeros(scope.count, np.int64), np.zeros(scope.count, np.int64)
    last[streams[order]] = times[order]
    newest_first = order[::-1]
    first[streams[newest_first]] = times[newest_first]
    return StreamActivity(np.bincount(streams, minlength=scope.count), first, last)
