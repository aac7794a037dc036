"""How a plea to forget is recorded: as one proposal, which names the messages that were hidden for it."""

from collections.abc import Mapping, Sequence

from engine.model.commands import EraseItem, Values
from engine.model.state import ItemState
from memql.types.values import Value

PLEAS_ID = "memql:pleas"
"""The id of the principal that forgets what a user has asked to forget."""
PLEA_CATEGORY = "plea"
OFF_RECORD_STATE = "off_record_since"
"""The state value of a stream with the root of the plea that keeps it out of memory. It outlasts the plea's erasure."""
PLEA_REASON = "the user asked to forget it"


def create_plea_key(event_id: str, part: int = 0) -> str:
    """Return the external key of the proposal for the plea in an event. One about a long chat has further parts."""
    return f"{event_id}/plea/{part}" if part else f"{event_id}/plea"


def to_erasure_input(event_ids: Sequence[str]) -> Values:
    return {"selection": {"ids": list(event_ids)}}


def is_erasure_proposal(properties: Mapping[str, Value]) -> bool:
    """Only `PLEAS_ID` can write such a proposal."""
    return properties.get("command") == EraseItem.__name__


def read_erased_ids(item: ItemState) -> tuple[str, ...]:
    """Return the events that an item proposes to erase; none if it is no such proposal."""
    fields = item.properties.get("input") if item.kind == "Proposal" and is_erasure_proposal(item.properties) else None
    selection = fields.get("selection") if isinstance(fields, dict) else None
    ids = selection.get("ids") if isinstance(selection, dict) else None
    return tuple(map(str, ids)) if isinstance(ids, list) else ()


def read_target_ids(item: ItemState) -> tuple[str, ...]:
    """Return what a proposal of a plea would erase or forget; nothing for another item."""
    fields = item.properties.get("input")
    if item.kind != "Proposal" or item.properties.get("category") != PLEA_CATEGORY or not isinstance(fields, dict):
        return ()
    return (str(fields["id"]),) if "id" in fields else read_erased_ids(item)
