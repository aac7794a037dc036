"""Give the memory and the facts of an edited message what people had set for those of its earlier version.

An edit is a new event, and is consolidated like any other. Another principal than consolidation then repeats the
overrides, so that they still count as a person's.
"""

from collections.abc import Iterator
from functools import partial

import numpy as np

from engine.database.read.edited_messages import find_replaced_events
from engine.database.read.read_view import ReadView
from engine.memory.lifecycle.batch import Batch, StepContext
from engine.memory.lifecycle.proposals.proposal_writer import write_planned
from engine.memory.reads.overrides import find_overrides, has_overridden_end, is_untouched
from engine.model.commands import Curate, ReviseItem
from engine.model.principal import EDITS_ID, Principal
from engine.model.state import ItemState
from engine.model.tracked_items import quotes_event
from engine.text.corrections import differ_by_typos, join_words, repeat_correction
from memql.catalog.kinds import ANNOTATION_PROPERTY
from memql.types.values import instant

_REASON = "it was set by hand before its message was edited"
_COMPUTED = frozenset(("external_key", "subject", "negated", ANNOTATION_PROPERTY))


def carry_over_edits(context: StepContext, batch: Batch) -> None:
    """Repeat the overrides for the edits among the events, whose memories and facts are written."""
    for event in (each for each in batch.events_with_memories if "message_id" in each.properties):
        write_planned(context, partial(_plan, event), Principal(EDITS_ID, frozenset([event.owner])))


def _plan(event: ItemState, view: ReadView) -> Iterator[Curate]:
    earlier = [item for root in find_replaced_events(view, event.root) for item in _read_derived(view, root)]
    steps = list[ReviseItem]()
    for item in _read_derived(view, event.root) if earlier else ():
        old = next((each for each in earlier if _is_same(view, each, item)), None)
        if old and old.retired and old.version > 1 and is_untouched(view, item):
            steps += _plan_overrides(view, old, item)
    if read := tuple(str(step.id) for step in steps):
        yield Curate(statement="carryOverEdit", read_at=view.position, read=read, steps=tuple(steps))


def _read_derived(view: ReadView, event: int) -> list[ItemState]:
    """Return the memory and then the facts of an event, as far as they have lasted as long as it."""
    rows = view.adjacency.find_current(np.array([event]), "in", "DERIVED_FROM", view.position)
    (source,), items = view.last_known_items([event]), view.last_known_items(view.adjacency.column("source")[rows])
    own = [it for it in items if it.owner == source.owner and it.died >= source.died and not it.erased]
    return [it for it in own if it.kind == "Memory" and quotes_event(it)] + [it for it in own if it.kind == "Fact"]


def _is_same(view: ReadView, old: ItemState, new: ItemState) -> bool:
    one, other = (each.properties for each in view.items([old.root, new.root]))
    is_alike = all(one.get(name) == other.get(name) for name in ("subject", "predicate", "qualifier", "negated"))
    return is_alike and differ_by_typos(*(join_words(str(each.get("object"))) for each in (one, other)))


def _plan_overrides(view: ReadView, old: ItemState, new: ItemState) -> Iterator[ReviseItem]:
    names = find_overrides(view, old)
    values = {name: old.properties.get(name) for name in names - _COMPUTED}
    if "negated" in names:  # It follows from the text only if no object is given.
        values.pop("object", None)
    if new.kind == "Memory" and values.pop("text", None):
        text = repeat_correction(*(str(each.properties["text"]) for each in (*view.items([old.root]), old, new)))
        values |= {"text": text} if text != new.properties["text"] else {}
    has_end = new.valid_from < old.valid_to < new.valid_to and has_overridden_end(view, old)
    if values or has_end:
        end = instant(old.valid_to) if has_end else None
        yield ReviseItem(id=new.id, set=values, valid_from=instant(new.valid_from), valid_to=end, reason=_REASON)
