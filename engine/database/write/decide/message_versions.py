"""Decide what follows when an application edits or takes back a message.

Events can't be changed. An edit is a new event with the same `message_id`, which supersedes the earlier one.
"""

from collections.abc import Mapping, Sequence

from engine.database.write.decide.decision import DecisionView
from engine.database.write.decide.dependents import follow_sources
from engine.database.write.decide.staged_view import StagedView
from engine.model.events import Event, ItemRecorded, ItemRetired
from engine.model.item_names import NameQuery, message_name
from engine.model.principal import Principal
from engine.model.state import ItemState
from memql.types.values import Value

EDITED = "the message was edited"
WITHDRAWN = "withdrawn by the application"
"""The reason with which the clients forget a message that `pop` removes, or that a regenerated answer replaces."""
_SAME_MESSAGE = ("message_id", "role", "author")


def find_earlier_version(
    view: DecisionView, stream: int, owner: str, properties: Mapping[str, Value]
) -> ItemState | None:
    """Return the current event of a stream that a new one with these properties is an edit of."""
    if not isinstance(message_id := properties.get("message_id"), str):
        return None
    events = view.items_named(NameQuery(message_name(message_id), ("Event",), frozenset([owner]), stream=stream))
    versions = (
        event
        for event in events
        if event.stream == stream and not event.retired
        if all(event.properties.get(name) == properties.get(name) for name in _SAME_MESSAGE)
    )
    return max(versions, key=lambda event: event.root, default=None)


def is_withdrawn(view: DecisionView, event: ItemState) -> bool:
    """Return whether an event was edited or taken back. Its key is then free, since the application may well send it
    again. That of one that somebody has forgotten on purpose is not."""
    if not event.retired or isinstance(view, StagedView):  # A statement may have retired it, in no record yet.
        return False
    endings = (each for each in view.record(event.died).events if isinstance(each, ItemRetired))
    return any(each.root == event.root and each.reason in (EDITED, WITHDRAWN) for each in endings)


def replace_versions(
    view: DecisionView, recorded: Sequence[Event], edits: Sequence[tuple[ItemState, ItemRecorded]], principal: Principal
) -> list[Event]:
    """Return the events that follow the `recorded` ones: the earlier version of each edit ends, with what was derived
    from it alone."""
    result = StagedView(view)
    result.add_events([*recorded, *(ItemRetired(old.id, old.root, old.dense, new.root, EDITED) for old, new in edits)])
    # The relations come last: what is derived from a superseded item would stay.
    result.add_events(follow_sources(view, result.events, [old.root for old, _ in edits], principal))
    for old, new in edits:
        result.relate(new.root, "SUPERSEDES", old.root, view.recorded_at)
    return result.events[len(recorded) :]
