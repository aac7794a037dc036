"""The time zone that an owner has chosen. It is the metadata of an entity, so it needs no record of its own, and is
exported, restored and erased with the owner's other items."""

from datetime import UTC, datetime, timedelta, tzinfo

from engine.model.documents import read_metadata
from engine.model.local_time import local_time, utc_offset
from engine.model.state import ItemState
from memql.types.temporal.zones import load_zone, zone_names
from memql.types.values import instant

TIME_ZONE_KEY = "memql:time-zone"
"""The name and the external key of that entity."""


def read_zone(entity: ItemState | None) -> tzinfo | None:
    """Return the zone that the entity holds; None if it was forgotten, or holds none."""
    name = read_metadata(entity).get("time_zone") if entity and not entity.retired else None
    return load_zone(name) if isinstance(name, str) and name in zone_names() else None


def to_zone(time: int, zone: tzinfo) -> datetime:
    """Return a time in microseconds in a zone; in UTC if its year is out of range there."""
    try:
        return instant(time).astimezone(zone)
    except OverflowError:
        return instant(time)


def offset_in(zone: tzinfo, time: int) -> int:
    """Return the seconds by which a zone is ahead of UTC at a time in microseconds."""
    return (to_zone(time, zone).utcoffset() or timedelta()) // timedelta(seconds=1)


def shown_offset(item: ItemState, zone: tzinfo) -> int:
    """Return the offset at which a reader in `zone` is told the day of an item: its own, unless it came in UTC."""
    return utc_offset(item) or offset_in(zone, item.valid_from)


def prefer_zone(moment: datetime, zone: tzinfo | None) -> datetime:
    """Return a moment in `zone` if it has the same offset there. Days that are counted from it then follow the zone's
    clock changes. With another offset, its speaker was elsewhere."""
    try:
        return zoned if zone and (zoned := moment.astimezone(zone)).utcoffset() == moment.utcoffset() else moment
    except OverflowError:
        return moment


def speaker_zone(item: ItemState, zone: tzinfo | None) -> tzinfo:
    """Return the zone in which an event or its memory was said. `zone` is that of its owner."""
    return prefer_zone(local_time(item), zone).tzinfo or UTC
