"""The pictures, recordings and files in the payload of an event, and the tags by which its memory tells of them."""

import json

from engine.model.state import ItemState
from engine.text.roles import read_role
from memql.text.attachments import KINDS, Attachment, find_attachments, read_fields

TRANSCRIPTION, DESCRIPTION, UNREAD = "transcription", "image_description", "unread_attachment"
"""The categories of the memories that have a model's words for an attachment, or say why there are none."""
READING_PREFIX = "attachment/"
"""Begins the external keys of these memories."""
READABLE_TAGS = {"image": "attachment:image:data", "audio": "attachment:audio:data"}
"""The tags of a message with an attachment that a model could read, by its kind."""


def read_attachments(event: ItemState) -> list[Attachment]:
    """Return the attachments of a person's or an assistant's message."""
    payload = event.properties.get("payload")
    if not isinstance(payload, str) or read_role(event.properties.get("role")) not in ("user", "assistant"):
        return []
    try:
        message = json.loads(payload)
    except ValueError, RecursionError:
        return []
    return find_attachments(read_fields(message)) if isinstance(message, dict) else []


def is_readable(attachment: Attachment) -> bool:
    return attachment.kind in READABLE_TAGS and bool(attachment.data) and not attachment.transcript


def create_tags(event: ItemState) -> tuple[str, ...]:
    """Return the tags of an event's memory, such as `attachment:image`."""
    attachments = read_attachments(event)
    tags = [f"attachment:{each.kind}" for each in attachments]
    return tuple(dict.fromkeys(tags + [READABLE_TAGS[each.kind] for each in attachments if is_readable(each)]))


def read_tags(memory: ItemState) -> list[str]:
    tags = memory.properties.get("tags")
    return [str(tag) for tag in tags] if isinstance(tags, list) and memory.kind == "Memory" and memory.stream else []


def read_attached_kinds(memory: ItemState) -> list[str]:
    """Return the kinds of the attachments of the message that a memory quotes."""
    tags = read_tags(memory)
    return [kind for kind in KINDS if f"attachment:{kind}" in tags]


def read_reading_category(item: ItemState) -> str:
    """Return the category of a memory about an attachment; empty for any other item."""
    is_reading = item.kind == "Memory" and str(item.properties.get("external_key")).startswith(READING_PREFIX)
    return str(item.properties.get("category")) if is_reading and item.stream else ""
