"""Find facts, tracked items, links and calls of tools in events that were consolidated before: by another method, by
earlier steps, or while calls weren't read.

Each call reads as many events as one batch of consolidation. What exists is not written again, so a backfill can be
interrupted and repeated. A language model reads them as its worker does: each owner's in order, and owners at once.
"""

from collections import Counter, defaultdict
from collections.abc import Iterator, Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass, field
from functools import partial
from itertools import chain, takewhile

import numpy as np

from engine.database.read.read_options import ANY_TIME
from engine.database.tenant_interface import TenantInterface
from engine.memory.lifecycle.batch import WORKER, Batch
from engine.memory.lifecycle.calls.step import record_calls
from engine.memory.lifecycle.claims.step import read_claims
from engine.memory.lifecycle.documents.update import link_again
from engine.memory.lifecycle.lesson_step import record_lessons
from engine.memory.lifecycle.reading_progress import find_lock_keys, group_documents, split_segments
from engine.memory.lifecycle.revision.derivation import ContextPool, derive_from_documents, plan_events
from engine.memory.lifecycle.runs import write_run
from engine.memory.lifecycle.tracking.steps import track_again
from engine.model.commands import RememberFact
from engine.model.state import ItemState
from engine.runtime.refusals import RefusedError
from engine.runtime.turns import finish
from memql.errors import not_found

_CALLS_PER_SEGMENT = 2
"""More than segments take on average."""


@dataclass(frozen=True, slots=True)
class Backfill:
    """The result of one call: the new facts, each with the event that tells it, and how often a language model was
    called for them. The next call continues after `last_event`, which is None if there was no event left."""

    event_count: int
    remaining_count: int
    last_event: str | None
    facts: Sequence[tuple[ItemState, RememberFact]]
    model_calls: int = 0
    rejections: Mapping[str, int] = field(default_factory=dict)
    """The number of facts that were left out, by their reason in `REJECTION_REASONS`."""
    claim_count: int = 0
    tool_call_count: int = 0


def backfill_facts(
    tenant: TenantInterface,
    after: str | None = None,
    *,
    max_model_calls: int,
    dry_run: bool = False,
    only_types: bool = False,
) -> Backfill:
    """Read the next events after the one with the id `after`, and record the facts that are missing. With `dry_run`,
    only return them. With `only_types`, read them for claims alone. Else the first call starts a run of consolidation.

    A language model is called at most `max_model_calls` times, and fewer events are read if that isn't enough. Raise
    `RefusedError` if it isn't enough for any, if there is no such event, or if the facts can't be found or written now.
    """
    events, total_count = list_next_events(tenant, after)
    if not events:
        return Backfill(0, 0, None, [])
    reading = _Reading(tenant, ContextPool(tenant, tenant.extractor.limit_calls(max_model_calls)), dry_run, only_types)
    if after is None and not (dry_run or only_types):
        with reading.contexts.borrow() as context:
            write_run(context)
    try:
        reading.read([event.dense for event in events], max_model_calls)
        min_calls = 0
    except RefusedError as error:
        events, min_calls = list(takewhile(lambda event: event.dense in reading.finished, events)), max_model_calls
        if not events or error.refusal.problems[0].place != "maxModelCalls":
            raise
    tool_call_count = 0
    if not (dry_run or only_types):
        with reading.contexts.borrow() as context:
            tool_call_count = finish(record_calls(context, events))
            finish(record_lessons(context, events))
            link_again(context, reading.batches)
            track_again(context, events)
    plans = sorted((plan for batch in reading.batches for plan in batch.plans), key=lambda plan: plan.event.dense)
    return Backfill(
        len(events),
        total_count - len(events),
        events[-1].id,
        [(plan.event, fact) for plan in plans for fact in plan.facts],
        max(sum(batch.usage.calls for batch in reading.batches), min_calls),
        sum((batch.rejections for batch in reading.batches), Counter[str]()),
        sum(batch.claim_count for batch in reading.batches),
        tool_call_count,
    )


def list_next_events(tenant: TenantInterface, after: str | None) -> tuple[list[ItemState], int]:
    """Return the next events, and the number of all that follow the one with the id `after`."""
    with tenant.read_view(WORKER, ANY_TIME) as view:
        last_event = view.index.item(after) if after else None
        if after and (last_event is None or last_event.kind != "Event"):
            raise RefusedError(not_found("event", after[:80], "after"))
        dense_ids = view.scope.columns.remove_copies(np.flatnonzero(view.scope.visible_of_kinds("Event")))
        dense_ids = dense_ids[dense_ids > (last_event.dense if last_event else 0)]
        return view.items(dense_ids[: view.limits.consolidation_events].tolist()), len(dense_ids)


@dataclass(slots=True)
class _Reading:
    """Reads the events of one call. `batches` and `finished` have what was read, also after a failure."""

    tenant: TenantInterface
    contexts: ContextPool
    is_dry_run: bool
    has_only_types: bool
    batches: list[Batch] = field(default_factory=list)
    finished: set[int] = field(default_factory=set)

    def read(self, events: list[int], max_model_calls: int) -> None:
        columns = self.tenant.columns
        segments = split_segments(columns, events) if self.tenant.extractor.is_slow else [events]
        # The next call repeats all that follows the first unfinished event, so scarce calls go to the oldest.
        if len(segments) == 1 or max_model_calls < _CALLS_PER_SEGMENT * len(segments):
            for segment in segments:
                self._read_in_order([segment])
            return
        queues = defaultdict(list)
        for segment in segments:
            queues[columns.column("owner")[segment[0]]].append(segment)
        concurrency = self.tenant.limits.model_concurrency
        read = partial(self._read_in_order, parallel_calls=max(concurrency // len(queues), 1))
        with ThreadPoolExecutor(concurrency, "backfill") as executor:
            list(executor.map(read, queues.values()))

    def _read_in_order(self, segments: Sequence[list[int]], parallel_calls: int = 1) -> None:
        keys = find_lock_keys(self.tenant.columns, chain(*segments))
        with self.tenant.model_locks.hold(keys), self.contexts.borrow() as context:
            for group in group_documents(self.tenant.columns, segments):
                if self.has_only_types:
                    self.batches.append(read_claims(context, [*chain(*group)], parallel_calls))
                    self.finished.update(*group)
                    continue

                batches: Iterator[Batch]
                if self.is_dry_run:
                    batches = (plan_events(context, segment) for segment in group)
                else:
                    batches = derive_from_documents(context, group, parallel_calls, counts_events=True)
                for segment, batch in zip(group, batches, strict=True):
                    self.batches.append(batch)
                    self.finished.update(segment)
