"""Tell a member of a group who is called "User" from the user whom an application calls so.

That depends on whether the user speaks in the conversation under their own name. It is settled here, once, and noted in
the metadata. So each reader can still judge a message by itself.
"""

from collections.abc import Mapping, Sequence
from itertools import islice

from engine.database.write.decide.decision import DecisionView
from engine.database.write.decide.transcript_only import read_backwards
from engine.model.events import ItemRecorded
from engine.model.state import create_item_state
from engine.text.speakers import GROUP_MEMBER_KEY, Authorship, find_author_name, has_doubtful_name, judge_authorship
from memql.types.values import Value

_COMPARED_EVENTS = 60


def mark_group_member(
    view: DecisionView, stream: int, new_events: Sequence[ItemRecorded], properties: Mapping[str, Value]
) -> dict[str, Value]:
    """Return the properties of a new event that change. `new_events` precede it in its command."""
    if not has_doubtful_name(properties):
        return {}
    earlier = islice(read_backwards(view, stream, new_events), _COMPARED_EVENTS)
    events = (
        create_item_state(it, 0, 0) if isinstance(it, ItemRecorded) else it for it in earlier if it.kind == "Event"
    )
    if not any(find_author_name(each) and judge_authorship(each) is Authorship.OWN for each in events):
        return {}
    metadata = properties.get("metadata")
    return {"metadata": {**(metadata if isinstance(metadata, dict) else {}), GROUP_MEMBER_KEY: True}}
