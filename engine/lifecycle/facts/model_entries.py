"""Record the amounts and plans that a language model has read in each message, for the trackers to fold.

An item is named by its message and first character. So an entry begins where the rules' mention of the same thing does,
and the item stays the same one, with all that a person has set in it.
"""

import re
from collections.abc import Callable, Collection, Iterator, Sequence
from contextlib import suppress
from datetime import datetime
from typing import TypeVar

import numpy as np

from engine.lifecycle.batch import WORKER, Batch, StepContext
from engine.lifecycle.facts.noted_facts import find_read_memory, plan_reading
from engine.lifecycle.insights.groups import GroupKey
from engine.lifecycle.proposals.proposal_writer import write_once
from engine.lifecycle.proposals.verdicts import find_memory
from engine.lifecycle.store_reads import read_when_ready
from engine.lifecycle.tracking.derived_item import read_origin
from engine.lifecycle.tracking.turn_reader import TurnReader
from engine.llm.background import KnownPlan
from engine.llm.findings import EventEntries, FoundPlan
from engine.llm.grounding import find_stems
from engine.llm.reply_facts import MAX_NAME_CHARACTERS
from engine.model.commands import Curate
from engine.model.local_time import to_local, utc_offset
from engine.model.state import ItemState
from engine.read.read_options import ReadOptions
from engine.read.read_view import ReadView
from engine.read.tracked_items import find_linked_memories, read_tracked_items
from engine.refusals import RefusedError
from engine.text.gazetteer import ORGANIZATION
from engine.tracking.amounts.goals import may_concern_goals, track_goals
from engine.tracking.amounts.mentions import read_mentions
from engine.tracking.readings import AmountEntry, Place, PlanEntry, Reading
from engine.tracking.tasks.tracker import may_concern_tasks, track_tasks
from engine.tracking.turns import PhraseModel, Turn
from engine.turns import finish
from memql.catalog.catalog import FINISHED_STATUSES, WORK_KINDS
from memql.types.values import micros

_WORD = re.compile(r"\b\w")
_AFTER_TRACKING = ReadOptions(wait_for_memories=True, wait_ms=3_000)

Entry = TypeVar("Entry", AmountEntry, PlanEntry)
Detail = TypeVar("Detail")


def read_known_plans(view: ReadView, key: GroupKey, events: Sequence[ItemState]) -> Iterator[KnownPlan]:
    """Yield the tracked tasks and goals that these events may change, the newest first. The rules have read the events
    already: what they have added is left out, and what they may have finished is not."""
    stored = read_tracked_items(view, key.owner, WORK_KINDS)
    items = sorted(
        (it for each in stored.values() for it in each if it.domain == key.domain), key=lambda it: -it.valid_from
    )
    own = {memory.id for event in events if (memory := find_memory(view, event))}
    links, times = find_linked_memories(view, items), view.scope.columns.column("valid_from")
    first, last = min(each.valid_from for each in events), max(each.valid_from for each in events)
    for item in items:
        values = item.properties
        origin = read_origin(item)
        was_open = values.get("status") not in FINISHED_STATUSES or (times[[*links.get(item.root, ())]] >= first).any()
        if was_open and origin.memory not in own and item.valid_from <= last:
            sort = (
                "goal" if item.kind == "Goal" else "appointment" if values.get("category") == "appointment" else "todo"
            )
            due_at = values.get("due_at")
            day = to_local(micros(due_at), utc_offset(events[0])).date() if isinstance(due_at, datetime) else None
            yield KnownPlan(origin.place, sort, str(values.get("title"))[:MAX_NAME_CHARACTERS], day)


def write_entries(context: StepContext, batch: Batch) -> None:
    """Record the entries of a batch. Then give the trackers time for them, since the next call lists their results."""
    tenant = context.tenant
    if not (batch.findings.entries and tenant.limits.tracking):
        return
    plan = _Planner(TurnReader(context.embedder, tenant.reader), batch).plan
    commands = finish(read_when_ready(tenant, ["vectors"] if context.embedder else [], plan))
    if [command for command in commands if write_once(context, command)]:
        with suppress(RefusedError), tenant.read_view(WORKER, _AFTER_TRACKING):
            pass


class _Planner:
    def __init__(self, reader: TurnReader, batch: Batch) -> None:
        self._reader, self._batch = reader, batch
        self._places: dict[FoundPlan, Place] = {}

    def plan(self, view: ReadView) -> list[Curate]:
        events, commands = {event.id: event for event in self._batch.events}, []
        for entries in self._batch.findings.entries:
            memory = find_read_memory(view, events[entries.event])
            # Entries for a part of a message would still stand for all of it when nothing is ignored any more.
            if memory is None or memory.domain == ORGANIZATION or entries.event in self._batch.ignored:
                continue
            with self._reader.use(view, GroupKey(memory.owner, memory.domain)):  # type: ignore[arg-type]
                turns = self._reader.read(np.array([memory.dense]))
                reading = self._create_reading(turns[0], entries) if turns else None
            if reading:
                commands.append(plan_reading(view.position, memory, memory.id, {"entries": reading.model_dump_json()}))
        return commands

    def _create_reading(self, turn: Turn, entries: EventEntries) -> Reading | None:
        """Return None if the reading would change nothing, as for most messages."""
        model, found = self._reader.model, entries.plans or ()
        mentions = [(each.span[0], each.value) for each in read_mentions(turn, model)]
        amounts = _align(turn, entries.amounts or (), mentions, lambda entry, value: entry.value == value)
        new = [each for each in found if not each.changes]
        new_entries = _align(turn, [each.entry for each in new], _list_plans(turn, model), _count_shared_words)
        aligned = dict(zip(new, new_entries, strict=True))
        self._places |= {plan: (turn.id, entry.start) for plan, entry in aligned.items()}
        places = {
            each: self._places.get(each.changes) if isinstance(each.changes, FoundPlan) else each.changes
            for each in found
        }
        plans = [
            aligned.get(each) or each.entry.model_copy(update={"changes": places[each]})
            for each in found
            if each in aligned or places[each]
        ]
        replaces_amounts = entries.amounts is not None and bool(amounts or mentions)
        replaces_plans = bool(plans) or (
            entries.plans == () and (may_concern_tasks(turn, model) or may_concern_goals(turn, model))
        )
        if not (replaces_amounts or replaces_plans):
            return None
        return Reading(
            amounts=tuple(amounts) if replaces_amounts else None, plans=tuple(plans) if replaces_plans else None
        )


def _list_plans(turn: Turn, model: PhraseModel) -> list[tuple[int, str]]:
    """Return the first characters and the titles of the tasks and goals that the rules find in a message."""
    return [
        *((each.sources[0].start, each.title) for each in track_tasks([turn], model)),
        *((each.sources[0].start, each.title) for each in track_goals([turn], model)),
    ]


def _count_shared_words(entry: PlanEntry, title: str) -> int:
    return len(find_stems(entry.title) & find_stems(title))


def _align(
    turn: Turn, entries: Sequence[Entry], mentions: Sequence[tuple[int, Detail]], fit: Callable[[Entry, Detail], int]
) -> list[Entry]:
    """Return the entries with distinct first characters: that of the mention in its sentence that fits each best, or
    else that of a word at which no other entry begins."""
    starts: dict[int, int] = {}
    pairs = (
        (-fit(entry, detail), number, start)
        for number, entry in enumerate(entries)
        for start, detail in mentions
        if entry.start <= start < entry.end
    )
    for _, number, start in sorted(pairs):
        if number not in starts and start not in starts.values():
            starts[number] = start
    for number, entry in enumerate(entries):
        starts.setdefault(number, _find_free_start(turn.text.text, entry.start, entry.end, starts.values()))
    return [entry.model_copy(update={"start": starts[number]}) for number, entry in enumerate(entries)]


def _find_free_start(text: str, start: int, end: int, used: Collection[int]) -> int:
    words = [each.start() for each in _WORD.finditer(text, start, end)]
    return next((each for each in (start, *words, *range(start, end)) if each not in used), start)
