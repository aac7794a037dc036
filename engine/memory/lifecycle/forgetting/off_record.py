"""Keep the rest of a conversation out of memory, after a plea such as "Don't remember anything from this chat".

Its stream gets `consolidate` false, so later messages are only part of the transcript. Those that were recorded before
that are hidden. A conversation to which the application has given no key never ends, and to mark it would turn a user's
memory off for good. There, messages are hidden until the next long pause.
"""

from collections.abc import Sequence

import numpy as np

from engine.database.read.read_view import ReadView
from engine.memory.forgetting.chat import SITTING
from engine.memory.forgetting.chat_reader import ChatReader
from engine.memory.lifecycle.forgetting.commands import find_proposals, plan_hiding, plan_hiding_alone
from engine.memory.tracking.turns import PhraseModel
from engine.model.commands import Command, Curate, FoldState, ReviseItem, StateInput
from engine.model.pleas import OFF_RECORD_STATE
from engine.model.state import ItemState

_DEFAULT_KEY = "default"


def plan_going_off_record(view: ReadView, plea: ItemState, hiding: Sequence[Curate]) -> list[Command]:
    """Return the first commands of a plea with those that make it last. To undo the plea takes the mark back."""
    (stream,), first = view.last_known_items([plea.stream]), hiding[0]
    if not _is_endless(stream, plea):
        first = first.model_copy(update={"steps": (*first.steps, ReviseItem(id=stream.id, set={"consolidate": False}))})
    return [FoldState(items=(StateInput(id=stream.id, set={OFF_RECORD_STATE: plea.root}),)), first, *hiding[1:]]


def plan_staying_off_record(view: ReadView, events: Sequence[ItemState], model: PhraseModel) -> list[Command]:
    """Return the commands that hide those of a stream's new events which are off the record."""
    (stream,) = view.last_known_items([events[0].stream])
    if not (since := int(view.state_values(stream.root)[OFF_RECORD_STATE])):
        return []
    (plea,) = view.last_known_items([since])
    is_proposed = any(not each.retired for each in find_proposals(view, plea)[:1])
    if not (is_proposed or plea.erased):
        return []
    reader = ChatReader(view, stream.owner, stream.domain, model)
    roots = reader.list_events(stream.root)
    roots = roots[roots >= plea.root]
    if stream.properties.get("consolidate") is not False:
        pauses = np.flatnonzero(
            np.diff(np.maximum.accumulate(view.scope.columns.column("valid_from")[roots])) > SITTING
        )
        roots = roots[: pauses[0] + 1 if len(pauses) else None] if _is_endless(stream, events[0]) else roots[:0]
    sentences = {each: each.text.sentences for each in (reader.read(it) for it in events if it.root in roots)}
    return list(
        plan_hiding(view, reader, plea, sentences) if is_proposed else plan_hiding_alone(view, reader, sentences)
    )


def _is_endless(stream: ItemState, event: ItemState) -> bool:
    """mem0's routes have one conversation for all that is said to an agent or an app outside of runs."""
    metadata = event.properties.get("metadata")
    scopes = metadata if isinstance(metadata, dict) else {}
    agent = "/".join(str(scopes[name]) for name in ("app_id", "agent_id") if name in scopes)
    return stream.properties.get("external_key") in (_DEFAULT_KEY, agent)
