"""Events that are only part of a transcript, such as the calls of tools: nothing is derived from them."""

from engine.model.state import ItemState


def is_transcript_only(event: ItemState) -> bool:
    """Return whether an event was recorded with `consolidate` false, or with a payload and no content."""
    properties = event.properties
    if properties.get("consolidate") is False:
        return True
    return "payload" in properties and not str(properties.get("content", "")).strip()
