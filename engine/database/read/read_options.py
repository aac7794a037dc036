"""The options of a read: which state of the tenant it shows, and what it waits for."""

from collections.abc import Sequence
from dataclasses import dataclass
from typing import Literal

from memql.compiler import Store


@dataclass(frozen=True, slots=True)
class ReadOptions:
    """Which state of a tenant is read, and what the read waits for. Times are in microseconds.

    - `as_of` reads at that position, `as_of_time` at the last position recorded by that time. Without either, the
      latest position that all `stores` have reached is read.
    - `valid_at` selects the versions that are valid at that time; None selects all of them.
    - `now` replaces the clock's time. With the position of an earlier read in `as_of`, it repeats that read.
    - `at_least` is a position that the read waits for.
    - `session_position` is the highest position that the client has seen. If it is not None, the read waits for that
      one and for the last write of its principal; with `omits_events`, for the last one that did more than record
      events.
    - `wait_for_memories` waits for the memories of all events up to there, or of all events so far.
    - `skips_mentions` leaves out of that wait the links to typed nodes, which an import of nodes may delay.
    - `awaited_owners`, if there are any, limit that to their events.
    - `wait_ms` bounds the wait; None means the limits `wait_ms` and `memory_wait_ms`.
    """

    as_of: int | None = None
    as_of_time: int | None = None
    valid_at: int | Literal["now"] | None = "now"
    now: int | None = None
    stores: Sequence[Store] = ()
    at_least: int = 0
    session_position: int | None = None
    omits_events: bool = False
    wait_for_memories: bool = False
    wait_ms: int | None = None
    awaited_owners: frozenset[str] = frozenset()
    skips_mentions: bool = False


LATEST = ReadOptions()
"""Read the latest state, without waiting."""
ANY_TIME = ReadOptions(valid_at=None)
"""The same, with the items of all valid times."""
