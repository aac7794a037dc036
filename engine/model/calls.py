"""The items that stand for an agent's calls of tools. engine/memory/lifecycle/calls/ derives them from events."""

from dataclasses import dataclass

from engine.model.state import ItemState
from memql.catalog.kinds import CALL_KIND, is_lookalike

WRITTEN_KEY, MAX_WRITTEN_NODES = "_written", 10
"""The entry in the output of an own mutation with the versions of the nodes that it has written, by their IDs."""


def is_call(item: ItemState) -> bool:
    """Return whether consolidation has made an item of a call. One that a program has added has no stream."""
    return item.kind == CALL_KIND and bool(item.stream) and not is_lookalike(item.kind, item.id)


@dataclass(frozen=True, slots=True)
class StoredCall:
    """The properties of a call. `arguments` and `result` are masked and shortened, and are JSON unless the tool had a
    plain text there. `result` is None until one is recorded."""

    item: ItemState
    tool: str
    call_id: str
    arguments: str
    result: str | None
    has_failed: bool
    error: str
    is_read_only: bool


def read_call(item: ItemState) -> StoredCall:
    properties = item.properties
    result = properties.get("result")
    return StoredCall(
        item,
        tool=str(properties.get("tool", "")),
        call_id=str(properties.get("call_id", "")),
        arguments=str(properties.get("arguments", "")),
        result=result if isinstance(result, str) else None,
        has_failed=properties.get("failed") is True,
        error=str(properties.get("error", "")),
        is_read_only=properties.get("read_only") is True,
    )
