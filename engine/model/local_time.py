"""The times of an event: in the time zone of its speaker, and if the speaker's clock is ahead of the server's."""

from datetime import datetime, timedelta, timezone

from engine.model.state import ItemState
from memql.types.values import FOREVER, instant

MAX_CLOCK_SKEW = 86_400_000_000
"""Microseconds by which an event may be ahead of the server's clock, and count as present all the same. A day also
covers a local time that was sent as UTC. It is no setting, since every replay must give the same answers."""


def utc_offset(item: ItemState) -> int:
    """Return the seconds by which the local time of an event, or of its memory, is ahead of UTC; 0 if unknown."""
    offset = item.properties.get("utc_offset")
    return offset if isinstance(offset, int) and abs(offset) < 86_400 else 0


def local_time(item: ItemState) -> datetime:
    """Return when an event happened, in the time zone of its speaker."""
    return to_local(item.valid_from, utc_offset(item))


def to_local(time: int, offset: int) -> datetime:
    """Return a time in microseconds at an offset from UTC in seconds; in UTC if its year is out of range there."""
    try:
        return instant(time).astimezone(timezone(timedelta(seconds=offset)))
    except OverflowError:
        return instant(time)


def known_until(event: ItemState) -> datetime | None:
    """Return when an event ends, and with it what is derived from it alone; None if it has no end."""
    return None if event.valid_to == FOREVER else instant(event.valid_to)


def known_from(event: ItemState) -> int:
    """Return from when what an event says is valid: when it happened, or when it was recorded if that is only a little
    earlier."""
    return event.recorded_at if 0 < event.valid_from - event.recorded_at <= MAX_CLOCK_SKEW else event.valid_from
