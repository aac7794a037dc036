"""Decide what follows for a new event from those before it: whether it stays out of memory, and who has written it."""

from collections.abc import Iterator, Mapping, Sequence
from itertools import islice

from engine.database.write.decide.decision import DecisionView
from engine.model.commands import EventInput
from engine.model.events import ItemRecorded
from engine.model.state import ItemState, create_item_state
from engine.text.roles import read_message_role, read_role
from engine.text.speakers import GROUP_MEMBER_KEY, Authorship, find_author_name, has_doubtful_name, judge_authorship
from memql.types.values import Value

_TURN_EVENTS = 2_000
"""How far before a reply its question is looked for. Calls of tools lie between them."""
_COMPARED_EVENTS = 60


def inherits_transcript_only(
    view: DecisionView, stream: int, new_events: Sequence[ItemRecorded], entry: EventInput, edited: ItemState | None
) -> bool:
    """Return whether an event without its own `consolidate` is the edit of a message that was kept out of memory, or an
    assistant's reply to one: a reply may repeat it, and an edit mostly does. `new_events` precede it in its command."""
    if entry.consolidate is not None:
        return False
    if edited:
        return edited.properties.get("consolidate") is False
    if read_role(entry.role or entry.author) != "assistant":
        return False
    has_question = False
    for event in _read_backwards(view, stream, new_events):
        properties = event.properties
        if event.kind != "Event" or not str(properties.get("content", "")).strip():
            continue
        role, is_kept_out = (
            read_message_role(properties),
            properties.get("consolidate") is False,
        )
        if role == "user" and is_kept_out:
            return True
        if role == "assistant" and (has_question or not is_kept_out):
            break
        has_question |= role == "user"  # One reply may answer several messages.
    return False


def _read_backwards(
    view: DecisionView, stream: int, new_events: Sequence[ItemRecorded]
) -> Iterator[ItemRecorded | ItemState]:
    yield from reversed(new_events)
    if stream < view.next_dense:
        stored = map(view.item_by_root, reversed(view.stream_items(stream, _TURN_EVENTS)))
        yield from (event for event in stored if not event.retired)


def mark_group_member(
    view: DecisionView, stream: int, new_events: Sequence[ItemRecorded], properties: Mapping[str, Value]
) -> dict[str, Value]:
    """Return the properties of a new event that change. `new_events` precede it in its command.

    A member of a group who is called "User" differs from the user whom an application calls so, if the user speaks in
    the conversation under their own name. That is settled here, once, and noted in the metadata. So each reader can
    still judge a message by itself.
    """
    if not has_doubtful_name(properties):
        return {}
    earlier = islice(_read_backwards(view, stream, new_events), _COMPARED_EVENTS)
    events = (
        create_item_state(it, 0, 0) if isinstance(it, ItemRecorded) else it for it in earlier if it.kind == "Event"
    )
    if not any(find_author_name(each) and judge_authorship(each) is Authorship.OWN for each in events):
        return {}
    metadata = properties.get("metadata")
    return {"metadata": {**(metadata if isinstance(metadata, dict) else {}), GROUP_MEMBER_KEY: True}}
