"""Read consolidated events for facts, for the worker and for a backfill alike.

A segment is a series of one owner's events in one stream, with none of that owner's other events between them. Each is
written before the owner's next one is read, so a call sees the same findings whenever it is made.
"""

from collections.abc import Iterable, Iterator, Sequence
from contextlib import contextmanager
from itertools import groupby

from engine.lifecycle.batch import WORKER, Batch, StepContext, write_state
from engine.lifecycle.fact_steps import plan_missing_facts, write_facts
from engine.lifecycle.ignored_sentences import find_ignored
from engine.lifecycle.reading_progress import plan_read, read_state
from engine.lifecycle.state import ConsolidationState
from engine.model.commands import StateInput
from engine.projections.columns.visibility import Columns
from engine.read.read_options import ReadOptions
from engine.tenant_interface import TenantInterface
from engine.text.fact_extractor import FactExtractor

_ANY_TIME = ReadOptions(valid_at=None)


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


def split_segments(columns: Columns, events: Iterable[int]) -> list[list[int]]:
    """Divide the ascending dense ids of events into segments, in the order of their first events."""
    owners, streams = columns.column("owner"), columns.column("stream")
    return sorted(list(segment) for _, segment in groupby(sorted(events, key=owners.item), key=streams.item))


def plan_events(context: StepContext, dense_ids: Sequence[int]) -> Batch:
    """Plan the missing facts of those events that still exist. Only events with a memory are read."""
    while True:
        with context.tenant.read_view(WORKER, _ANY_TIME) as view:
            context.state.update_entities(view)
            context.state.update_run(view)
            events = [event for event in view.items(dense_ids) if not (event.retired or event.erased)]
            batch = Batch(events, (), context.state.find_remembered(view, events))
        plan_missing_facts(context, batch)
        if not context.extractor.is_slow:
            return batch
        with context.tenant.read_view(WORKER, _ANY_TIME) as view:  # Labels may have changed while the model answered.
            if find_ignored(view, batch.events_with_memories, batch.annotations) == batch.ignored:
                return batch


def read_events(context: StepContext, dense_ids: Sequence[int], *, counts_events: bool = False) -> Batch:
    """Find and write the missing facts of events. With a slow extractor they must be a segment, whose locks the caller
    holds, and the progress is recorded. With `counts_events`, they are added to the events of the run."""
    tenant, columns = context.tenant, context.tenant.columns
    stream = int(columns.column("stream")[dense_ids[0]])
    end = read_state(columns, "consolidated", stream)
    batch = plan_events(context, dense_ids)
    write_facts(context, batch, event_count=len(batch.events) if counts_events else 0)
    if context.extractor.is_slow and (consolidated := [dense for dense in dense_ids if dense <= end]):
        with tenant.read_view(WORKER, _ANY_TIME) as view:
            values = plan_read(view.scope, stream, consolidated)
            updates = [StateInput(id=each.id, set=values) for each in view.last_known_items([stream]) if values]
        write_state(context, updates)
    return batch
