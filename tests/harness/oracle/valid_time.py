"""From when reads at a valid time return a version, as the documentation says."""

from engine.model.state import ItemState, RelationState

_ALWAYS = -(2**63)


def existence_start(version: ItemState | RelationState) -> int:
    """Return the start of the valid time, in microseconds. Entities existed before somebody mentioned them, and
    an event that is at most a day ahead of the server's clock exists at once."""
    is_ahead = 0 < version.valid_from - version.recorded_at <= 24 * 3_600 * 10**6
    if isinstance(version, ItemState) and version.kind == "Event" and is_ahead:
        return version.recorded_at
    is_older = isinstance(version, ItemState) and version.kind == "Entity" and version.valid_from <= version.recorded_at
    return _ALWAYS if is_older else version.valid_from
