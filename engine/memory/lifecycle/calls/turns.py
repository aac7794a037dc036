"""Find the turn that an event belongs to: a person's message, and all that follows it until the next one."""

from collections.abc import Iterator
from dataclasses import dataclass, replace

import numpy as np

from engine.database.read.read_view import ReadView
from engine.memory.reads.call_questions import find_question
from engine.model.calls import is_call
from engine.model.state import ItemState
from engine.text.speakers import is_from_person, is_kept_out
from memql.catalog.kinds import CALL_KIND, FICTION

_EVENTS_PER_READ = 8


@dataclass(frozen=True, slots=True)
class Turn:
    """`question` is None for an agent that works on its own. The calls of a turn that `is_off_record` aren't read."""

    question: ItemState | None = None
    is_off_record: bool = False
    has_open_secret: bool = False
    """Whether a message that is kept out of memory has no reply yet."""

    def after(self, event: ItemState) -> Turn:
        """Return the turn that holds once this event has come."""
        if not is_from_person(event):
            return replace(self, is_off_record=self.is_off_record or is_kept_out(event), has_open_secret=False)

        # One reply may answer several messages, and repeat any of them. It doesn't answer one that was withdrawn.
        is_gone = event.retired or event.erased
        has_open_secret = self.has_open_secret or (is_kept_out(event) and not is_gone)
        return Turn(event, has_open_secret or is_gone, has_open_secret)


def find_turn_before(view: ReadView, event: ItemState) -> Turn:
    """Return the turn that holds just before an event."""
    turn = Turn()
    passed: list[ItemState] = []
    has_question = False
    for earlier in _read_backwards(view, event):
        if has_question and not _is_question(earlier):
            break
        # A turn with hundreds of calls takes many batches, and each would read it all.
        if not _is_question(earlier) and (call := _find_derived_call(view, earlier)):
            turn = Turn(find_question(view, call))
            break
        has_question |= _is_question(earlier)
        passed.append(earlier)

    for earlier in reversed(passed):
        turn = turn.after(earlier)
    return turn


def is_stream_off_record(view: ReadView, event: ItemState) -> bool:
    """Return whether an event's conversation is fiction, or wasn't remembered when the event came."""
    versions = view.index.read_versions(event.stream)
    earlier = [version for version in versions if version.born <= event.born] or versions[:1]
    return earlier[-1].properties.get("consolidate") is False or versions[-1].properties.get(FICTION) is True


def _is_question(event: ItemState) -> bool:
    """An erased event has no role any more, and may have been a question."""
    return event.erased or is_from_person(event)


def _read_backwards(view: ReadView, event: ItemState) -> Iterator[ItemState]:
    """Yield the events before one in its stream, also those that were forgotten or erased."""
    columns = view.scope.columns
    versions = columns.by_stream.find([event.stream], event.root)
    roots = np.unique(columns.column("root")[versions[columns.are_of_kinds(versions, ["Event"])]])[::-1]
    for start in range(0, len(roots), _EVENTS_PER_READ):
        yield from view.last_known_items(roots[start : start + _EVENTS_PER_READ])


def _find_derived_call(view: ReadView, event: ItemState) -> ItemState | None:
    roots = view.expand([event.root], "in", ["DERIVED_FROM"]).ends
    calls = view.last_known_items(roots[view.scope.columns.are_of_kinds(roots, [CALL_KIND])][:1])
    return next(filter(is_call, calls), None)
