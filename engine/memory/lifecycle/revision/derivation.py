"""Derive again from events that have their memories: read them, compare, and write what differs.

An upgrade, a changed label, a mark of fiction, a backfill and a language model differ only in the events that they
choose, and in whether facts are extracted. Each step can be repeated after a crash.
"""

from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from dataclasses import replace
from functools import partial

from engine.database.read.read_options import ANY_TIME
from engine.database.read.read_view import ReadView
from engine.database.tenant_interface import TenantInterface
from engine.memory.lifecycle.annotation_step import annotate_events, lacks_annotation
from engine.memory.lifecycle.batch import WORKER, Batch, StepContext, write_state
from engine.memory.lifecycle.claims.step import read_claims, withdraw_ignored_claims
from engine.memory.lifecycle.doubts.reply_verdicts import write_with_verdicts
from engine.memory.lifecycle.edits import carry_over_edits
from engine.memory.lifecycle.entities.aliases import read_own_names
from engine.memory.lifecycle.entities.entity_names import find_new_names, parse_events
from engine.memory.lifecycle.facts.comparison import Comparison
from engine.memory.lifecycle.facts.fact_finder import find_facts
from engine.memory.lifecycle.facts.model_entries import wait_for_tracking, write_entries
from engine.memory.lifecycle.facts.noted_facts import write_notes
from engine.memory.lifecycle.facts.outdated_facts import link_outdated_facts
from engine.memory.lifecycle.facts.replacement_proposals import propose_replacements
from engine.memory.lifecycle.forgetting.step import honour_model_requests
from engine.memory.lifecycle.ignored_sentences import find_ignored, ignore_sentences, mark_ignored
from engine.memory.lifecycle.planning.memory_planner import plan_memories
from engine.memory.lifecycle.proposals.proposal_writer import write_planned
from engine.memory.lifecycle.proposals.work_proposals import propose_work
from engine.memory.lifecycle.reading_progress import plan_read, read_state
from engine.memory.lifecycle.runs import count_results, read_annotated_through
from engine.memory.lifecycle.state import ConsolidationState
from engine.memory.lifecycle.tracking.turn_reader import TurnReader
from engine.model.commands import Command, StateInput
from engine.model.state import ItemState
from engine.runtime.turns import finish
from engine.text.fact_extractor import FactExtractor
from memql.compiler import Store


class ContextPool:
    """Lends each thread a context of its own, since their states aren't thread-safe. A state has the names of all
    entities, so no more are created than are in use at once."""

    def __init__(self, tenant: TenantInterface, extractor: FactExtractor) -> None:
        self._tenant, self._extractor = tenant, extractor
        self._idle: list[StepContext] = []

    @contextmanager
    def borrow(self) -> Iterator[StepContext]:
        try:
            context = self._idle.pop()
        except IndexError:
            context = StepContext(self._tenant, self._tenant.embedder, self._extractor, ConsolidationState())
        try:
            yield context
        finally:
            self._idle.append(context)


def derive_again(
    context: StepContext, dense_ids: Sequence[int], *, counts_events: bool = False, claims: Batch | None = None
) -> Batch:
    """Make the items of events those that they give now. With a slow extractor they must be a segment, whose locks the
    caller holds, and the progress is recorded. With `counts_events`, they are added to the events of the run. If their
    `claims` are read already, these are counted."""
    tenant, columns = context.tenant, context.tenant.columns
    stream = int(columns.column("stream")[dense_ids[0]])
    end = read_state(columns, "consolidated", stream)
    claims = claims or read_claims(context, dense_ids)  # First, since only this is free when a failure repeats it.
    batch = plan_events(context, dense_ids)
    batch.claim_count = claims.claim_count
    batch.usage += claims.usage
    batch.rejections += claims.rejections
    write_facts(context, batch, event_count=len(batch.events) if counts_events else 0)
    if context.extractor.is_slow and (consolidated := [dense for dense in dense_ids if dense <= end]):
        with tenant.read_view(WORKER, ANY_TIME) as view:
            values = plan_read(view.scope, stream, consolidated)
            updates = [StateInput(id=each.id, set=values) for each in view.last_known_items([stream]) if values]
        write_state(context.tenant, updates)
    return batch


def derive_from_documents(
    context: StepContext, segments: Sequence[Sequence[int]], parallel_calls: int, *, counts_events: bool = False
) -> Iterator[Batch]:
    """Do the same for segments of one owner's documents, whose claims are read together. Yield the batch of each."""
    claims = read_claims(context, [dense for segment in segments for dense in segment], parallel_calls)
    for segment in segments:
        yield derive_again(context, segment, counts_events=counts_events, claims=claims)
        claims = Batch(())


def revise_events(context: StepContext, dense_ids: Sequence[int], *, applies_labels: bool = False) -> Batch:
    """Do the same without the extractor, which may be slow or cost money. So no fact is added."""
    batch = replace(_read_batch(context, dense_ids), applies_labels=applies_labels)
    _read_sentences(context, batch)
    _write_differences(context, batch)
    return batch


def plan_events(context: StepContext, dense_ids: Sequence[int]) -> Batch:
    """Plan the missing facts of those events that still exist, and write nothing."""
    while True:
        plan_missing_facts(context, batch := _read_batch(context, dense_ids))
        if not context.extractor.is_slow:
            return batch
        with context.read_view() as view:  # Labels may have changed while the model answered.
            if find_ignored(view, batch.events_with_memories, batch.annotations) == batch.ignored:
                return batch


def _read_batch(context: StepContext, dense_ids: Sequence[int]) -> Batch:
    with context.read_view() as view:
        context.state.update_entities(view)
        context.state.update_run(view)
        events = [event for event in view.items(dense_ids) if not (event.retired or event.erased)]
        start = read_annotated_through(view) if context.tenant.reader else view.scope.count
        unannotated = {event.id for event in events if event.dense > start and lacks_annotation(view, event)}
        return Batch(events, (), context.state.find_remembered(view, events), unannotated=unannotated)


def _read_sentences(context: StepContext, batch: Batch) -> None:
    finish(annotate_events(context, batch))
    ignore_sentences(context, batch)


def plan_missing_facts(context: StepContext, batch: Batch) -> None:
    """Plan the facts in events that have a memory."""
    _read_sentences(context, batch)
    finish(parse_events(context, batch))
    find_new_names(context, batch)
    read_own_names(context, batch)
    plan_memories(context, batch)
    find_facts(context, batch)


def write_facts(context: StepContext, batch: Batch, *, event_count: int) -> None:
    """Write the planned facts that are missing. `event_count` is added to the events of the run."""
    batch.fact_counts.clear()
    _write_differences(context, batch)
    write_with_verdicts(context, batch)
    propose_work(context, batch)
    write_notes(context, batch)
    carry_over_edits(context, batch)
    write_entries(context, batch)
    propose_replacements(context, batch)
    link_outdated_facts(context, batch)
    if batch.findings.forget_requests:
        finish(honour_model_requests(context, TurnReader(context.embedder, context.tenant.reader).model, batch))
    wait_for_tracking(context, batch)
    write_state(context.tenant, count_results(context, batch, event_count=event_count, memory_count=0))


def _write_differences(context: StepContext, batch: Batch) -> None:
    mark_ignored(context, batch)
    withdraw_ignored_claims(context, batch)
    stores: list[Store] = ["vectors"] if batch.unannotated and context.embedder else []
    for event in batch.events:  # Each in a new view, since withdrawing one fact may reopen the next.
        write_planned(context, partial(_compare, batch, event), stores=stores)


def _compare(batch: Batch, event: ItemState, view: ReadView) -> Iterator[Command]:
    return Comparison(view, batch).plan_changes(event)
