"""Record the amounts and plans that a language model has read in each message, for the trackers to fold.

An item is named by its message and first character. So an entry begins where the rules' mention of the same thing does,
and the item stays the same one, with all that a person has set in it.
"""

import re
from collections.abc import Callable, Collection, Iterator, Sequence
from contextlib import suppress
from datetime import datetime

import numpy as np

from engine.database.read.read_options import ANY_TIME, ReadOptions
from engine.database.read.read_view import ReadView
from engine.database.read.tracked_items import find_linked_memories, read_tags, read_tracked_items
from engine.memory.lifecycle.batch import WORKER, Batch, StepContext
from engine.memory.lifecycle.facts.comparison import plan_annotations
from engine.memory.lifecycle.facts.noted_facts import (
    READING_STATEMENT,
    create_reading,
    find_read_memory,
    plan_sentence_notes,
)
from engine.memory.lifecycle.insights.groups import GroupKey
from engine.memory.lifecycle.proposals.proposal_writer import check_result
from engine.memory.lifecycle.proposals.verdicts import find_memory
from engine.memory.lifecycle.store_reads import read_when_ready
from engine.memory.lifecycle.tracking.derived_item import read_origin
from engine.memory.lifecycle.tracking.stored_readings import find_reading
from engine.memory.lifecycle.tracking.turn_reader import TurnReader
from engine.memory.llm.background import KnownAmount, KnownPlan
from engine.memory.llm.findings import EventEntries, FoundAmount, FoundPlan, Source
from engine.memory.llm.grounding import find_stems
from engine.memory.llm.reply_facts import MAX_NAME_CHARACTERS
from engine.memory.tracking.amounts.goals import may_concern_goals, track_goals
from engine.memory.tracking.amounts.kinds import OCCASION_MARK
from engine.memory.tracking.amounts.mentions import read_mentions
from engine.memory.tracking.amounts.tracker import WINDOW
from engine.memory.tracking.readings import AmountEntry, Place, PlanEntry, Reading
from engine.memory.tracking.tasks.tracker import may_concern_tasks, track_tasks
from engine.memory.tracking.turns import PhraseModel, Turn
from engine.model.commands import Command, Curate, ReviseItem, Values
from engine.model.key_scopes import item_scope
from engine.model.local_time import to_local, utc_offset
from engine.model.state import ItemState
from engine.runtime.refusals import RefusedError
from engine.runtime.turns import finish
from engine.text.event_text import read_content
from engine.text.gazetteer import ORGANIZATION
from engine.text.time_expressions import DAY
from memql.catalog.kinds import FINISHED_STATUSES, READING_KIND, WORK_KINDS
from memql.types.values import micros

_WORD = re.compile(r"\b\w")
_TRACKING_MS = 10_000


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


def read_known_amounts(view: ReadView, key: GroupKey, events: Sequence[ItemState]) -> Iterator[KnownAmount]:
    """Yield the tracked amounts that these events may correct or refund, the newest first. Each has its value from
    before them: the rules may have applied a correction already."""
    first = min((event.valid_from, (find_memory(view, event) or event).root) for event in events)
    amounts = read_tracked_items(view, key.owner, ["Insight"]).get("amount", [])
    recent = [it for it in amounts if it.domain == key.domain and 0 <= first[0] - it.valid_from < WINDOW.days * DAY]
    links, times = find_linked_memories(view, recent), view.scope.columns.column("valid_from")
    for item in reversed(recent):
        origin = read_origin(item)
        if (item.valid_from, view.root_of(origin.memory)) < first:
            is_changed = any((times[root], root) >= first for root in links.get(item.root, ()))
            yield KnownAmount(origin.place, _describe_amount(view, item, is_changed=is_changed)[:MAX_NAME_CHARACTERS])


def _describe_amount(view: ReadView, item: ItemState, *, is_changed: bool) -> str:
    origin = read_origin(item)
    memory = view.item(origin.memory) if is_changed else None
    entries = (find_reading(view, memory).amounts or ()) if memory else ()
    told = (f"{it.value:.10g} {it.unit} for {it.purpose}" for it in entries if it.start == origin.start)
    occasions = (
        f" (occasion: {it.removeprefix(OCCASION_MARK)})" for it in read_tags(item) if it.startswith(OCCASION_MARK)
    )
    return next(told, str(item.properties.get("text"))) + next(occasions, "")


def write_entries(context: StepContext, batch: Batch) -> None:
    """Record the entries and annotations of a batch, together so that the trackers follow once."""
    tenant, commands = context.tenant, list[Curate]()
    if batch.findings.entries and tenant.limits.tracking:
        plan = _Planner(TurnReader(context.embedder, tenant.reader), batch).plan
        commands += finish(read_when_ready(tenant, ["vectors"] if context.embedder else [], plan))
    with tenant.read_view(WORKER, ANY_TIME) as view:
        commands += plan_annotations(view, batch)
    for result in tenant.write_batch([(each, None) for each in commands], WORKER) if commands else ():
        check_result(context, result)


def wait_for_tracking(context: StepContext, batch: Batch) -> None:
    """Give the trackers time for what a model has read, since the next call lists their results."""
    if batch.findings.entries or batch.model_annotations:
        owners = frozenset(event.owner for event in batch.events)
        options = ReadOptions(wait_for_memories=True, wait_ms=_TRACKING_MS, awaited_owners=owners)
        with suppress(RefusedError), context.tenant.read_view(WORKER, options):
            pass


class _Planner:
    def __init__(self, reader: TurnReader, batch: Batch) -> None:
        self._reader, self._batch = reader, batch
        self._places: dict[FoundPlan | FoundAmount, Place] = {}

    def plan(self, view: ReadView) -> list[Curate]:
        events, commands = {event.id: event for event in self._batch.events}, list[Curate]()
        for entries in self._batch.findings.entries:
            memory = find_read_memory(view, event := events[entries.event], self._batch.sent_texts.get(event.id))
            # Entries for a part of a message would still stand for all of it when nothing is ignored any more.
            if memory is None or memory.domain == ORGANIZATION or entries.event in self._batch.ignored:
                continue
            with self._reader.use(view, GroupKey(memory.owner, memory.domain)):  # type: ignore[arg-type]
                turns = self._reader.read(np.array([memory.dense]))
                reading = self._create_reading(turns[0], entries, read_content(event)) if turns else None
            if reading:
                commands += _plan_reading(view, memory, reading)
            if reading and memory.properties.get("text") == read_content(event):
                commands += plan_sentence_notes(view, memory, entries.plans or ())
        return commands

    def _create_reading(self, turn: Turn, entries: EventEntries, content: str) -> Reading | None:
        """Return None if the reading would change nothing, as for most messages. `content` is the event's text."""
        model = self._reader.model
        mentions = [(each.span[0], each.value) for each in read_mentions(turn, model)]
        found_amounts = {it: moved for it in entries.amounts or () if (moved := _move(it.entry, content, turn))}
        found_plans = {it: plan for it in entries.plans or () if (plan := _move(it.entry, content, turn))}
        aligned = _align(turn, [*found_amounts.values()], mentions, lambda entry, value: entry.value == value)
        amounts = self._link(turn, dict(zip(found_amounts, aligned, strict=True)))
        new = [each for each in found_plans if not each.changes]
        new_entries = _align(turn, [found_plans[each] for each in new], _list_plans(turn, model), _count_shared_words)
        plans = self._link(turn, dict([*found_plans.items(), *zip(new, new_entries, strict=True)]))
        replaces_amounts = entries.amounts is not None and bool(amounts or mentions)
        replaces_plans = bool(plans) or (
            entries.plans == () and (may_concern_tasks(turn, model) or may_concern_goals(turn, model))
        )
        if not (replaces_amounts or replaces_plans):
            return None
        return Reading(
            amounts=tuple(amounts) if replaces_amounts else None, plans=tuple(plans) if replaces_plans else None
        )

    def _link[Entry: (AmountEntry, PlanEntry)](
        self, turn: Turn, entries: dict[FoundPlan | FoundAmount, Entry]
    ) -> list[Entry]:
        """Return the entries with the places of what they change. That may be in the same message."""
        self._places |= {found: (turn.id, entry.start) for found, entry in entries.items() if not found.changes}
        linked = []
        for found, entry in entries.items():
            old = found.changes
            place = self._places.get(old) if isinstance(old, FoundPlan | FoundAmount) else old
            linked += [entry.model_copy(update={"changes": place})] if place or not old else []
        return linked


def _plan_reading(view: ReadView, memory: ItemState, reading: Reading) -> Iterator[Curate]:
    """Yield the command that records a reading, or replaces the parts of an earlier one that it has."""
    old = find_reading(view, memory)
    if (reading := old.model_copy(update={name: part for name, part in reading if part is not None})) == old:
        return
    properties: Values = {"entries": reading.model_dump_json(), "length": len(str(memory.properties["text"]))}
    step: Command = create_reading(memory, properties, [Source(memory.id)])
    if root := view.index.root_by_key(item_scope(READING_KIND, memory.owner), memory.id):
        step = ReviseItem(id=view.items([root])[0].id, set=properties)
    yield Curate(statement=READING_STATEMENT, read_at=view.position, read=(memory.id,), steps=(step,))


def _move[Entry: (AmountEntry, PlanEntry)](entry: Entry, content: str, turn: Turn) -> Entry | None:
    """Return an entry at its characters in a memory that may have lost sentences; None if it has lost this one."""
    start = entry.start if turn.text.text == content else turn.text.text.find(content[entry.start : entry.end])
    return entry.model_copy(update={"start": start, "end": start + entry.end - entry.start}) if start >= 0 else None


def _list_plans(turn: Turn, model: PhraseModel) -> list[tuple[int, str]]:
    """Return the first characters and the titles of the tasks and goals that the rules find in a message."""
    return [
        *((each.sources[0].start, each.title) for each in track_tasks([turn], model)),
        *((each.sources[0].start, each.title) for each in track_goals([turn])),
    ]


def _count_shared_words(entry: PlanEntry, title: str) -> int:
    return len(find_stems(entry.title) & find_stems(title))


def _align[Entry: (AmountEntry, PlanEntry), Detail](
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
