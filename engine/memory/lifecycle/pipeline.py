"""The steps by which a batch of events becomes memories; `consolidate` has their order.

The writes are durable before the progress is recorded. After a crash the worker repeats some of them, and the external
keys of memories and entities make that harmless. So no event is lost and no memory is made twice, whenever the process
ends.

A step raises `RefusedError` if the batch can't continue now. What it has written is found by the next attempt.
"""

from collections.abc import Callable, Iterator, Sequence, Set
from dataclasses import replace

import structlog

from engine.embedding.passage_embedding import embed_in_turns
from engine.embedding.recent_results import MAX_TEXTS, RecentResults
from engine.memory.lifecycle.analysis_step import store_analyses
from engine.memory.lifecycle.annotation_step import annotate_events
from engine.memory.lifecycle.batch import (
    GONE_SOURCE_CODES,
    WORKER,
    Batch,
    EventPlan,
    PendingEvent,
    StepContext,
    is_temporary,
    write_state,
)
from engine.memory.lifecycle.calls.step import record_calls
from engine.memory.lifecycle.documents.subjects import name_subjects
from engine.memory.lifecycle.documents.update import link_documents
from engine.memory.lifecycle.edits import carry_over_edits
from engine.memory.lifecycle.entities.aliases import merge_own_entities, propose_aliases, read_own_names
from engine.memory.lifecycle.entities.entity_names import find_new_names, parse_events
from engine.memory.lifecycle.facts.fact_finder import plan_facts
from engine.memory.lifecycle.facts.outdated_facts import link_outdated_facts
from engine.memory.lifecycle.facts.replacement_proposals import propose_replacements
from engine.memory.lifecycle.forgetting.step import honour_pleas
from engine.memory.lifecycle.ignored_sentences import ignore_sentences, mark_ignored
from engine.memory.lifecycle.lesson_step import record_lessons
from engine.memory.lifecycle.planning.memory_planner import plan_memories
from engine.memory.lifecycle.proposals.work_proposals import propose_tasks
from engine.memory.lifecycle.reading_progress import plan_unread, plan_waiting
from engine.memory.lifecycle.runs import count_results, start_run
from engine.memory.lifecycle.similar_memories import find_similar_memories
from engine.memory.lifecycle.tracking.steps import track_batch
from engine.memory.lifecycle.tracking.turn_reader import TurnReader
from engine.model.commands import StateInput
from engine.model.messages import is_transcript_only
from engine.model.record_format import Receipt
from engine.model.state import ItemState
from engine.runtime.priorities import current_turn
from engine.runtime.refusals import RefusedError, describe_for_log, unwrap
from engine.runtime.turns import TURN_CHARACTERS, InTurns
from engine.text.endings import is_bare_retraction
from engine.text.event_text import clean_content, read_content, read_memory_text
from engine.text.measures import question_share
from engine.text.model_inputs import find_embedded_sentences
from engine.text.noise_filter import Noise, detect_noise, is_yes_or_no
from engine.text.outline import is_outlined
from engine.text.speakers import is_from_person
from memql.errors import Refusal

log = structlog.get_logger(__name__)

MAX_ATTEMPTS = 3
"""How often an event is planned: with the known state, with the state read again, and finally without links."""
_PLANS_PER_COMMIT = 32
"""Memories that are committed together, which takes about 15 ms."""
_EXISTS_CODE = "EXTERNAL_KEY_TAKEN"
"""The code of the refusal if the memory already exists."""


def read_batch(
    context: StepContext, max_events: int, only: Set[str] | None, excluded: Set[str], *, are_deferred: bool = False
) -> Batch:
    """Return the next unprocessed events of the owners in `only`, or else of all, except for the `excluded`."""
    state, recent_results = context.state, RecentResults(context.tenant.columns)
    with context.read_view() as view:
        state.update_entities(view)
        state.update_run(view)
        state.update_backlog(view.scope)
        events = state.next_events(view, max_events, only, excluded, are_deferred=are_deferred)
        state.update_streams(view, events)
        remembered_ids = state.find_remembered(view, events)
        remembered = [event for event in events if event.id in remembered_ids]
        committed_ids = state.find_committed(view, remembered)
    for event in remembered:
        state.set_last_memory(event)
    pending = [
        PendingEvent(event, without_links=state.attempts[event.id] >= MAX_ATTEMPTS - 1)
        for event in events
        if event.id not in remembered_ids
    ]
    return Batch(events, pending, remembered_ids, committed_ids, recent_results=recent_results)


def consolidate(context: StepContext, reader: TurnReader, batch: Batch) -> InTurns[None]:
    """Take a batch through all steps. If it has much text, other batches may run between them, and between the turns
    of embedding and parsing. Their writes are like those of clients, which can come at any time."""
    batch.texts = [clean_content(event) for event in batch.events if not is_transcript_only(event)]
    flag_noise(context, batch)
    yield from annotate_events(context, batch)
    yield from embed_events(context, batch)
    ignore_sentences(context, batch)
    yield from parse_events(context, batch)
    yield from find_similar_memories(context, batch)
    is_long = sum(len(each.text) for each in batch.texts) > TURN_CHARACTERS
    for step in CONSOLIDATION_STEPS:
        if is_long and step in _SLOW_STEPS:
            yield
        current_turn().give_way()
        step(context, batch)
    yield from record_calls(context, batch.events)
    yield from record_lessons(context, batch.events)
    yield from link_documents(context, batch)
    yield from honour_pleas(context, reader.model, batch)
    yield from store_analyses(context, batch)
    yield from track_batch(context, reader, batch)
    record_progress(context, batch)


def flag_noise(context: StepContext, batch: Batch) -> None:
    """Leave out events that are not worth a memory. A bare yes or no is worth one if it answers a question, and so
    are the few words with which a person takes something back."""
    previous_events: dict[int, ItemState] = {}
    for event in (pending.event for pending in batch.pending):
        flag = Noise.TRANSCRIPT_ONLY if is_transcript_only(event) else detect_noise(read_memory_text(event))
        if flag in (Noise.PLEASANTRY, Noise.EMPTY_WORDS) and is_from_person(event):
            flag = None if is_bare_retraction(read_content(event)) else flag
        if flag is Noise.PLEASANTRY and is_yes_or_no(read_content(event)):
            previous = previous_events.get(event.stream) or _read_last_quoted_event(context, event.stream)
            if previous and _asks_somebody_else(previous, event):
                flag = None
        if flag is None:
            previous_events[event.stream] = event
        else:
            batch.flags[event.id] = flag
    batch.pending = [pending for pending in batch.pending if pending.event.id not in batch.flags]


def _read_last_quoted_event(context: StepContext, stream: int) -> ItemState | None:
    """Return the last event of a stream that has a memory."""
    with context.read_view() as view:
        return view.index.item(context.state.last_memories.get(stream, ""))


def _asks_somebody_else(question: ItemState, reply: ItemState) -> bool:
    speakers = {(event.properties.get("author"), event.properties.get("role")) for event in (question, reply)}
    return len(speakers) > 1 and question_share(read_content(question)) == 1


def embed_events(context: StepContext, batch: Batch) -> InTurns[None]:
    """Add the vectors of the texts. An event whose text the embedder refuses gets none."""
    if not context.embedder:
        return
    texts = [read_memory_text(pending.event) for pending in batch.pending]
    people = [each.event for each in batch.pending if is_from_person(each.event)]
    spoken = [(event.owner, read_content(event)) for event in people]
    sentences = {read_content(event): find_embedded_sentences(batch.messages[event.id]) for event in people}
    recent = batch.recent_results if context.embedder.is_symmetric and len(spoken) <= MAX_TEXTS else None
    vectors = {text: vector for owner, text in spoken if recent and (vector := recent.find_vector(owner, text))}
    outlined = {text for each, text in zip(batch.pending, texts, strict=True) if is_outlined(each.event, text)}
    work = embed_in_turns(context.embedder, texts, sentences, outlined, vectors)
    results = unwrap((yield from work))
    for owner, text in spoken:
        if recent and text in vectors:
            recent.add(owner, text, vectors[text])
    embedded_events = []
    for pending, result in zip(batch.pending, results, strict=True):
        if isinstance(result, Refusal):
            log.warning("event not embedded", id=pending.event.id, problem=describe_for_log(result))
        embedded_events.append(pending if isinstance(result, Refusal) else replace(pending, embedding=result))
    batch.pending = embedded_events


def write_memories(context: StepContext, batch: Batch) -> None:
    """Write the planned memories and facts. If a memory is refused, the batch ends before its event, which is then
    planned again."""
    state = context.state
    for plan, results in _commit_plans(context, batch.plans):
        event = plan.event
        batch.fact_counts[event.id] += _count_written_facts(batch, plan, results)
        if plan.memory is None:
            continue
        result = results[-1]
        if isinstance(result, Receipt):
            state.memory_position = max(state.memory_position, result.position)
            state.set_last_memory(event)
            continue
        code = result.problems[0].code
        if code == _EXISTS_CODE:
            state.set_last_memory(event)
        elif is_temporary(result):
            raise RefusedError(result)
        elif code not in GONE_SOURCE_CODES:
            state.attempts[event.id] += 1
            if state.attempts[event.id] < MAX_ATTEMPTS:
                state.forget_last_memories([plan.event for plan in batch.plans])
                batch.events = batch.events[: batch.events.index(event)]
                return
            log.error("event not remembered", id=event.id, problem=describe_for_log(result))
            batch.flags[event.id] = Noise.REFUSED


def _count_written_facts(batch: Batch, plan: EventPlan, results: Sequence[Receipt | Refusal]) -> int:
    """Return how many facts of a plan were written. One that is refused for good is left out."""
    count = 0
    for result in results[len(plan.entities) :][: len(plan.facts)]:
        if isinstance(result, Receipt):
            count += 1
        elif is_temporary(result):
            raise RefusedError(result)
        elif result.problems[0].code not in GONE_SOURCE_CODES:
            batch.rejections["refused"] += 1
            log.warning("fact not recorded", id=plan.event.id, problem=describe_for_log(result))
    return count


def _commit_plans(
    context: StepContext, plans: Sequence[EventPlan]
) -> Iterator[tuple[EventPlan, Sequence[Receipt | Refusal]]]:
    """Commit a few plans at a time, so that other writers don't wait for long, and return the results of each."""
    for start in range(0, len(plans), _PLANS_PER_COMMIT):
        chunk = plans[start : start + _PLANS_PER_COMMIT]
        commands = [(command, None) for plan in chunk for command in plan.commands]
        results = iter(context.tenant.write_batch(commands, WORKER))
        for plan in chunk:
            yield plan, [next(results) for _ in plan.commands]


def record_progress(context: StepContext, batch: Batch) -> None:
    """Record how far each stream is processed, and which events of the batch make no memory."""
    last_events = {event.stream: event.dense for event in batch.events}
    updates = [
        StateInput(id=event.id, set={"noise": int(batch.flags[event.id])})
        for event in batch.events
        if event.id in batch.flags
    ]
    # These come first, so that no other thread sees consolidated events that don't wait for the model yet.
    updates += [
        StateInput(id=context.state.streams[stream], set=values)
        for stream in last_events
        if (values := _fact_progress(context, batch, stream))
    ]
    updates += [
        StateInput(id=context.state.streams[stream], set={"consolidated": dense})
        for stream, dense in last_events.items()
    ]
    updates += batch.tracking_progress
    memory_count = sum(event.id not in batch.flags for event in batch.events)
    updates += count_results(context, batch, event_count=len(batch.events), memory_count=memory_count)
    write_state(context.tenant, updates)
    context.state.mark_processed(batch.events)


def _fact_progress(context: StepContext, batch: Batch, stream: int) -> dict[str, int]:
    """Return the state values by which a stream's new events wait for a slow extractor, or else count as unread."""
    events = [event.dense for event in batch.events if event.stream == stream]
    if context.extractor.is_slow:
        return plan_waiting(context.tenant.columns, stream, events[0])
    return plan_unread(context.tenant.columns, stream, events[-1])


CONSOLIDATION_STEPS: tuple[Callable[[StepContext, Batch], None], ...] = (
    propose_tasks,
    find_new_names,
    name_subjects,
    read_own_names,
    merge_own_entities,
    plan_memories,
    plan_facts,
    start_run,
    mark_ignored,
    write_memories,
    carry_over_edits,
    propose_aliases,
    propose_replacements,
    link_outdated_facts,
)
_SLOW_STEPS = (propose_tasks, find_new_names, plan_memories, plan_facts, write_memories)
"""Those whose time grows with the text."""
