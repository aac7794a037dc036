"""The worker that has the reader go through the messages that were consolidated without it: by steps that had none, or
before MiniLM was installed. It starts when a tenant is opened, and reads each message once, the oldest first."""

import time
from collections.abc import Sequence

import numpy as np

from engine.database.projections.columns.version_columns import Numbers
from engine.database.read.read_options import ANY_TIME
from engine.database.read.read_view import ReadView
from engine.database.tenant_interface import TenantInterface
from engine.memory.lifecycle.batch import WORKER, StepContext, write_state
from engine.memory.lifecycle.revision.derivation import revise_events
from engine.memory.lifecycle.runs import ANNOTATED_STATE, VERSIONS_WITH_READER, read_annotated_through
from engine.memory.lifecycle.state import ConsolidationState
from engine.memory.lifecycle.tracking.steps import track_again
from engine.model.commands import StateInput, Values
from engine.model.record_format import Record
from engine.runtime.refusals import unwrap
from engine.runtime.worker import RetryingWorker, WorkerPhase, WorkerStatus
from engine.text.annotation import ANNOTATION_PROPERTY, Reader
from memql.catalog.kinds import RUN_KIND

_EVENTS_PER_TURN = 64
_REST = 1.0
"""Pause after a turn, as a multiple of the time that it took: half of the processor stays free for requests."""


class RereadingWorker(RetryingWorker):
    """Reads the older messages of one tenant again."""

    name = "rereading"

    def __init__(self, tenant: TenantInterface, reader: Reader) -> None:
        super().__init__(self.name, "messages not read again")
        self._context = StepContext(tenant, tenant.embedder, tenant.extractor, ConsolidationState())
        self._reader = reader
        self._remaining: Numbers | None = None
        """The versions that are still to be read; None until they are listed."""
        self._position = 0

    def notify(self, records: Sequence[Record]) -> None:
        """Do nothing: new messages are annotated when they are consolidated."""

    def status(self) -> WorkerStatus | None:
        """Return the progress, or None if no message is known to be left."""
        if self._remaining is None or not len(self._remaining):
            return None
        target = self._context.tenant.position
        return WorkerStatus(self.name, WorkerPhase.FOLLOWING, self._position, target, self._problem)

    # The thread

    def _take_turn(self) -> bool:
        tenant, start = self._context.tenant, time.perf_counter()
        with tenant.read_view(WORKER, ANY_TIME) as view:
            remaining = self._remaining = _list_events(view) if self._remaining is None else self._remaining
            events = view.items(remaining[:_EVENTS_PER_TURN].tolist())
            streams = view.last_known_items(each.stream for each in events)
        if not events:
            return False
        unwrap(self._reader.load())
        revise_events(self._context, [event.dense for event in events])
        # `reread_through` alone doesn't tell where to continue: the reports before it may lack annotations.
        progress: Values = dict.fromkeys((ANNOTATED_STATE, "reread_through"), events[-1].dense)
        write_state(self._context.tenant, [StateInput(id=each.id, set=progress) for each in streams[:1]])
        track_again(self._context, events, int(remaining[-1]))
        self._remaining, self._position = remaining[_EVENTS_PER_TURN:], events[-1].born
        return self._sleep(_REST * (time.perf_counter() - start))


def _list_events(view: ReadView) -> Numbers:
    """Return the events from before the last run without the reader ended, as far as they aren't done."""
    runs = view.items(np.flatnonzero(view.scope.visible_of_kinds(RUN_KIND)))
    older = [run for run in runs if run.properties.get("steps_version") not in VERSIONS_WITH_READER]
    if not older or view.catalog.is_redeclared("Memory", ANNOTATION_PROPERTY):
        return np.empty(0, np.int64)
    end = next((run.dense for run in runs if run.dense > older[-1].dense), None)
    events = view.scope.columns.remove_copies(np.flatnonzero(view.scope.visible_of_kinds("Event")[:end]))
    return events[events > read_annotated_through(view)]
