"""Tell a member of a group who is called "User" from the user whom an application calls so.

The client only knows that the name isn't the user's. Whether anybody else speaks in the conversation is settled here,
once, and noted in place of the client's mark. So each reader can still judge an event by itself.
"""

from collections.abc import Mapping, Sequence
from itertools import islice

from engine.model.events import ItemRecorded
from engine.text.speakers import has_doubtful_name, is_from_person, mark_as_other
from engine.write.decide.decision import DecisionView
from engine.write.decide.transcript_only import read_backwards
from memql.types.values import Value

_COMPARED_EVENTS = 60


def mark_group_member(
    view: DecisionView, stream: int, new_events: Sequence[ItemRecorded], properties: Mapping[str, Value]
) -> dict[str, Value]:
    """Return the properties of a new event that change. `new_events` precede it in its command."""
    if not has_doubtful_name(properties):
        return {}
    earlier = islice(read_backwards(view, stream, new_events), _COMPARED_EVENTS)
    people = (each.properties for each in earlier if each.kind == "Event" and is_from_person(each))
    is_group = any(each.get("author") and not has_doubtful_name(each) for each in people)
    return {"payload": mark_as_other(str(properties["payload"]))} if is_group else {}
