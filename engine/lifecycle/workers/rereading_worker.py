"""The worker that has the reader go through the messages that were consolidated without it: by an earlier release, or
before MiniLM was installed. It starts when a tenant is opened, and reads each message once, the oldest first."""

import time
from collections.abc import Sequence

import numpy as np

from engine.lifecycle.batch import WORKER, StepContext
from engine.lifecycle.proposals.proposal_writer import write_once
from engine.lifecycle.proposals.verdicts import is_open
from engine.lifecycle.rereading import plan_rereading
from engine.lifecycle.runs import VERSIONS_WITH_READER
from engine.lifecycle.state import ConsolidationState
from engine.lifecycle.workers.retrying_worker import RetryingWorker
from engine.model.commands import FoldState, StateInput
from engine.model.documents import is_section
from engine.model.record_format import Record
from engine.model.state import ItemState
from engine.projections.columns.visibility import Numbers
from engine.read.read_options import ReadOptions
from engine.read.read_view import ReadView
from engine.refusals import unwrap
from engine.tenant_interface import TenantInterface
from engine.text.annotation import ANNOTATION_PROPERTY, Reader
from engine.text.speakers import is_from_person
from engine.worker import WorkerPhase, WorkerStatus
from memql.catalog.catalog import RUN_KIND
from memql.compiler import Store

PROGRESS_STATE = "reread_through"
_MEMORIES_PER_TURN = 64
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
        with tenant.read_view(WORKER, ReadOptions(valid_at=None)) as view:
            remaining = self._remaining = _list_memories(view) if self._remaining is None else self._remaining
            memories = view.items(remaining[:_MEMORIES_PER_TURN].tolist())
        if not memories:
            return False
        unwrap(self._reader.load())
        for memory in memories:
            if self._is_closing:
                return False
            self._reread(memory)
        with tenant.read_view(WORKER, ReadOptions(valid_at=None)) as view:
            streams = view.last_known_items({each.stream for each in memories})
        progress = tuple(StateInput(id=each.id, set={PROGRESS_STATE: memories[-1].dense}) for each in streams[:1])
        unwrap(tenant.write_sync(FoldState(items=progress), WORKER))
        self._remaining, self._position = remaining[_MEMORIES_PER_TURN:], memories[-1].born
        with self._condition:
            return not self._condition.wait_for(lambda: self._is_closing, _REST * (time.perf_counter() - start))

    def _reread(self, memory: ItemState) -> None:
        if not is_from_person(memory) or is_section(memory) or ANNOTATION_PROPERTY in memory.properties:
            return
        stores: list[Store] = ["vectors"] if self._context.embedder else []
        with self._context.tenant.read_view(WORKER, ReadOptions(valid_at=None, stores=stores)) as view:
            (current,) = view.last_known_items([memory.root])
            is_unchanged = view.find_last_revision(current).version == 1 and is_open(view, current)
            is_unchanged &= ANNOTATION_PROPERTY not in current.properties
            command = plan_rereading(view, self._reader, current) if is_unchanged else None
        if command:
            write_once(self._context, command)


def _list_memories(view: ReadView) -> Numbers:
    """Return the memories of streams from before the last run without the reader ended, as far as they aren't done."""
    columns = view.scope.columns
    runs = view.items(np.flatnonzero(view.scope.visible_of_kinds(RUN_KIND)))
    older = [run for run in runs if run.properties.get("steps_version") not in VERSIONS_WITH_READER]
    if not older or view.catalog.is_redeclared("Memory", ANNOTATION_PROPERTY):
        return np.empty(0, np.int64)
    end = next((run.dense for run in runs if run.dense > older[-1].dense), None)
    done = max([*columns.state.get(PROGRESS_STATE, {}).values()], default=0)
    memories = np.flatnonzero(view.scope.visible_of_kinds("Memory")[:end])
    is_due = (memories > done) & (columns.column("stream")[memories] > 0) & (columns.column("version")[memories] == 1)
    due: Numbers = memories[is_due]
    return due
