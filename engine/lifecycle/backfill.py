"""Find facts and tracked items in events that were consolidated before, by another method or an earlier release.

Each call reads as many events as one batch of consolidation. What exists is not written again, so a backfill can be
interrupted and repeated.
"""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field

import numpy as np

from engine.lifecycle.batch import WORKER, Batch, StepContext
from engine.lifecycle.fact_steps import plan_missing_facts, write_facts
from engine.lifecycle.runs import write_run
from engine.lifecycle.state import ConsolidationState
from engine.lifecycle.tracking.steps import track_again
from engine.model.commands import RememberFact
from engine.model.state import ItemState
from engine.read.read_options import ReadOptions
from engine.refusals import RefusedError
from engine.tenant_interface import TenantInterface
from memql.errors import not_found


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


def backfill_facts(
    tenant: TenantInterface, after: str | None = None, *, max_model_calls: int, dry_run: bool = False
) -> Backfill:
    """Read the next events after the one with the id `after`, and record the facts that are missing. With `dry_run`,
    only return them. The first call starts a run of consolidation.

    Raise `RefusedError` if there is no such event, if the facts can't be found or written now, or if a language model
    would be called more than `max_model_calls` times.
    """
    extractor = tenant.extractor.limit_calls(max_model_calls)
    context = StepContext(tenant, tenant.embedder, extractor, ConsolidationState())
    batch, remaining_count = _read_batch(context, after)
    if batch.events and after is None and not dry_run:
        write_run(context)
    plan_missing_facts(context, batch)
    if batch.events and not dry_run:
        write_facts(context, batch, event_count=len(batch.events))
        track_again(context, batch.events)
    return Backfill(
        len(batch.events),
        remaining_count,
        batch.events[-1].id if batch.events else None,
        [(plan.event, fact) for plan in batch.plans for fact in plan.facts],
        batch.usage.calls,
        batch.rejections,
    )


def _read_batch(context: StepContext, after: str | None) -> tuple[Batch, int]:
    """Return the next events, and the number of those that remain. Only events with a memory are read for facts."""
    with context.tenant.read_view(WORKER, ReadOptions(valid_at=None)) as view:
        last_event = view.index.item(after) if after else None
        if after and (last_event is None or last_event.kind != "Event"):
            raise RefusedError(not_found("event", after[:80], "after"))
        context.state.update_entities(view)
        context.state.update_run(view)
        dense_ids = np.flatnonzero(view.scope.visible_of_kinds("Event"))
        dense_ids = dense_ids[dense_ids > (last_event.dense if last_event else 0)]
        events = view.items(dense_ids[: view.limits.consolidation_events].tolist())
        return Batch(events, (), context.state.find_remembered(view, events)), len(dense_ids) - len(events)
