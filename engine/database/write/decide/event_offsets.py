"""Give an event that comes in UTC, or without a time, the offset of its owner's time zone."""

from engine.database.write.decide.decision import DecisionView
from engine.model.key_scopes import item_scope
from engine.model.time_zones import TIME_ZONE_KEY, offset_in, read_zone
from memql.types.values import Value


def find_local_offset(view: DecisionView, owner: str, occurred_at: int) -> dict[str, Value]:
    """Return the property `utc_offset` for that time; nothing if the owner has no zone, or it is at UTC then."""
    root = view.root_by_key(item_scope("Entity", owner), TIME_ZONE_KEY)
    zone = read_zone(view.item_by_root(root)) if root else None
    return {"utc_offset": offset} if zone and (offset := offset_in(zone, occurred_at)) else {}
