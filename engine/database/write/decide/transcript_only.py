"""Decide which events stay out of memory because of an earlier one: a reply may repeat it, and an edit mostly does."""

from collections.abc import Iterator, Sequence

from engine.database.write.decide.decision import DecisionView
from engine.model.commands import EventInput
from engine.model.events import ItemRecorded
from engine.model.state import ItemState
from engine.text.roles import read_role

TURN_EVENTS = 2_000
"""How far before a reply its question is looked for. Calls of tools lie between them."""


def inherits_transcript_only(
    view: DecisionView, stream: int, new_events: Sequence[ItemRecorded], entry: EventInput, edited: ItemState | None
) -> bool:
    """Return whether an event without its own `consolidate` is the edit of a message that was kept out of memory, or an
    assistant's reply to one. `new_events` precede it in its command."""
    if entry.consolidate is not None:
        return False
    if edited:
        return edited.properties.get("consolidate") is False
    if read_role(entry.role or entry.author) != "assistant":
        return False
    has_question = False
    for event in read_backwards(view, stream, new_events):
        properties = event.properties
        if event.kind != "Event" or not str(properties.get("content", "")).strip():
            continue
        role, is_kept_out = (
            read_role(properties.get("role") or properties.get("author")),
            properties.get("consolidate") is False,
        )
        if role == "user" and is_kept_out:
            return True
        if role == "assistant" and (has_question or not is_kept_out):
            break
        has_question |= role == "user"  # One reply may answer several messages.
    return False


def read_backwards(
    view: DecisionView, stream: int, new_events: Sequence[ItemRecorded]
) -> Iterator[ItemRecorded | ItemState]:
    yield from reversed(new_events)
    if stream < view.next_dense:
        stored = map(view.item_by_root, reversed(view.stream_items(stream, TURN_EVENTS)))
        yield from (event for event in stored if not event.retired)
