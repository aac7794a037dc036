"""The roles of messages, under the names that agent frameworks use."""

from collections.abc import Mapping
from typing import Literal

Role = Literal["user", "assistant", "tool", "system", "document"]

ROLE_NAMES: dict[str, Role] = {
    "user": "user",
    "human": "user",
    "assistant": "assistant",
    "ai": "assistant",
    "model": "assistant",
    "bot": "assistant",
    "agent": "assistant",
    "tool": "tool",
    "function": "tool",
    "system": "system",
    "developer": "system",
    "document": "document",
}


def read_role(name: object) -> Role:
    """Return the role that the `role` of an event stands for. One that is missing or unknown is a person's."""
    return ROLE_NAMES.get(name.strip().casefold(), "user") if isinstance(name, str) else "user"


def read_message_role(properties: Mapping[str, object]) -> Role:
    """Return the role of an event or its memory. Some applications put it into the field of the author."""
    return read_role(properties.get("role") or properties.get("author"))
