"""Whether a tenant reads the calls of tools."""

from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any


@dataclass(frozen=True, slots=True)
class CallSettings:
    """With `read`, the calls of tools become items, and may reach prompts, apart from those of the `unread_tools`."""

    read: bool
    unread_tools: tuple[str, ...]

    @classmethod
    def parse(cls, settings: Mapping[str, Any]) -> CallSettings:
        return cls(settings["readCalls"], tuple(settings["unreadTools"]))
