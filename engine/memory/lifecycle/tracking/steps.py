"""When tracked items are updated: with each batch of consolidation, after a memory has changed, and in a backfill."""

from collections.abc import Iterable, Sequence
from math import inf

import numpy as np

from engine.database.read.tracked_items import list_own_versions
from engine.memory.lifecycle.backlog import AwaitedEvents
from engine.memory.lifecycle.batch import WORKER, Batch, StepContext
from engine.memory.lifecycle.insights.groups import GroupKey
from engine.memory.lifecycle.tracking.turn_reader import TurnReader
from engine.memory.lifecycle.tracking.updater import GroupUpdater
from engine.model.commands import FoldState
from engine.model.references import DOMAINS
from engine.model.state import ItemState
from engine.runtime.refusals import unwrap
from engine.runtime.turns import InTurns, finish
from engine.text.gazetteer import ORGANIZATION


def track_batch(context: StepContext, reader: TurnReader, batch: Batch) -> InTurns[None]:
    """Update the groups of a batch whose memories are written. The progress is recorded with that of the batch."""
    columns, backlog = context.tenant.columns, context.state.backlog
    for key in _list_groups(batch.events) if context.tenant.limits.tracking else ():
        waiting = AwaitedEvents(frozenset([key.owner])).select(columns, backlog.events)
        has_backlog = len(waiting) > sum(event.owner == key.owner for event in batch.events)
        batch.tracking_progress += yield from GroupUpdater(context, reader, key).update(has_backlog=has_backlog)


def track_group(context: StepContext, reader: TurnReader, key: GroupKey, *, reads_all: bool = False) -> InTurns[None]:
    """Bring a group up to date, and record that."""
    updater = GroupUpdater(context, reader, key)
    if context.tenant.limits.tracking and (progress := (yield from updater.update(reads_all=reads_all))):
        unwrap(context.tenant.write_sync(FoldState(items=progress), WORKER))


def track_again(context: StepContext, events: Sequence[ItemState], end: float = inf) -> None:
    """Read all messages of the owners whose last event up to `end` is among these, once all are derived again."""
    reader = TurnReader(context.embedder, context.tenant.reader)
    for owner in sorted({event.owner for event in events}):
        with context.read_view() as view:
            versions = list_own_versions(view.scope, owner, "Event")
            versions = versions[versions <= end]
            domains = np.unique(view.scope.columns.column("domain")[versions]).tolist()
        for domain in (DOMAINS[number] for number in domains if versions[-1] <= events[-1].dense):
            if domain != ORGANIZATION:
                finish(track_group(context, reader, GroupKey(owner, domain), reads_all=True))


def _list_groups(events: Iterable[ItemState]) -> list[GroupKey]:
    """Return the private groups of these events. What colleagues write in a shared channel is nobody's own list."""
    return sorted({GroupKey(event.owner, event.domain) for event in events if event.domain != ORGANIZATION})  # type: ignore[arg-type]
