"""Scopes in which external keys are unique."""

from engine.model.events import ItemRecorded
from engine.model.state import ItemState


def item_scope(kind: str, owner: str) -> str:
    """Return the scope in which an external key is unique. It contains the owner: trying keys must not reveal the items
    of others."""
    return f"{kind}/{owner}"


def event_scope(stream: int) -> str:
    return f"Event/{stream}"


def scoped_key(item: ItemRecorded | ItemState) -> tuple[str, str] | None:
    """Return the external key of an item, after its scope; None if the item has none."""
    key = item.properties.get("external_key")
    if not isinstance(key, str):
        return None
    return (event_scope(item.stream) if item.kind == "Event" else item_scope(item.kind, item.owner)), key


def holder_rank(item: ItemState) -> tuple[bool, int, int]:
    """Return the rank of an item among those that have had the same key in turn. The key names the highest one."""
    return not item.retired, 0 if item.retired else item.valid_to, item.root
