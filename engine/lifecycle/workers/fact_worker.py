"""The worker that finds facts with a slow extractor, such as a language model, after the memories exist.

Events therefore become memories at once, whether the extractor is available or not. The state `facts_read` of a stream
says how far its facts are found. Everything between that and `consolidated` is still to be read. The streams
take turns, so that one whose events have to wait doesn't hold up the others.
"""

from collections.abc import Sequence
from dataclasses import replace

from engine.lifecycle.batch import WORKER, Batch, StepContext
from engine.lifecycle.doubts.arbitration import Arbitration
from engine.lifecycle.fact_steps import plan_missing_facts, write_facts
from engine.lifecycle.ignored_sentences import find_ignored
from engine.lifecycle.state import ConsolidationState
from engine.lifecycle.workers.retrying_worker import RetryingWorker
from engine.llm.model_extractor import ModelFactExtractor
from engine.model.commands import FoldState, StateInput
from engine.model.record_format import Record
from engine.read.read_options import ReadOptions
from engine.read.read_view import ReadView
from engine.refusals import RefusedError, unwrap
from engine.tenant_interface import TenantInterface

_TURNS_PER_ARBITRATION = 16
"""Turns after which doubtful pairs come first, so that they are settled in a tenant that is never idle."""
_LATE_CODES = ("LLM_LATE", "LLM_RESTS")


class FactWorker(RetryingWorker):
    """Finds the facts of one tenant, one stream after the other."""

    def __init__(self, tenant: TenantInterface) -> None:
        super().__init__("facts", "facts not found")
        self._context = StepContext(tenant, tenant.embedder, tenant.extractor, ConsolidationState())
        self._arbitration = Arbitration(self._context)
        self._turn = 0
        self._last_stream = 0
        """The root of the stream that was read last."""
        self._gathering_until: dict[int, float] = {}
        """For streams that were just read to their end, when their next events are read together."""
        self._fallback_progress: dict[int, int] = {}
        """For streams that wait for a late model, up to which event the parser has read them."""

    def notify(self, records: Sequence[Record]) -> None:
        """Look for consolidated events when consolidation has recorded its progress."""
        if any(record.command == FoldState.__name__ for record in records):
            self.wake()

    def close(self) -> None:
        self._context.state.is_closing = True
        super().close()

    # The thread

    def _seconds_to_wait(self) -> float | None:
        due_at = min(self._gathering_until.values(), default=None)
        return due_at and due_at - self._context.tenant.clock.monotonic()

    def _take_turn(self) -> bool:
        """Read a stream, or else settle the doubtful pairs that have gathered. Return whether there was any work."""
        self._turn += 1
        is_arbitration_due = self._turn % _TURNS_PER_ARBITRATION == 0
        settle = self._arbitration.settle_batch
        return (is_arbitration_due and settle()) or self._process_stream() or settle()

    def _process_stream(self) -> bool:
        """Find the facts in the next events of one stream. Return whether there were any."""
        context = self._context
        if context.state.is_closing:
            return False
        now = context.tenant.clock.monotonic()
        self._gathering_until = {root: time for root, time in self._gathering_until.items() if time > now}
        with context.tenant.read_view(WORKER, ReadOptions(valid_at=None)) as view:
            state = view.scope.columns.state
            facts_read, consolidated = state.get("facts_read", {}), state.get("consolidated", {})
            streams = [root for root, dense in list(facts_read.items()) if dense < consolidated.get(root, 0)]
            streams = [root for root in streams if root not in self._gathering_until]
            if not streams:
                return False
            stream = self._last_stream = min(streams, key=lambda root: (root <= self._last_stream, root))
            after, end = int(facts_read[stream]), int(consolidated[stream])
            batch, last = self._read_batch(view, stream, after, end)
            last_known_items = view.last_known_items([stream])
        try:
            plan_missing_facts(context, batch)
        except RefusedError as error:
            if error.refusal.problems[0].code in _LATE_CODES:
                self._read_with_fallback()
            raise
        with context.tenant.read_view(WORKER, ReadOptions(valid_at=None)) as view:
            if find_ignored(view, batch.events_with_memories, batch.annotations) != batch.ignored:
                return True  # The settings have changed while the model answered.
        write_facts(context, batch, event_count=0)
        if facts_read[stream] < after:  # Earlier events are to be read again.
            return True
        progress = StateInput(id=last_known_items[0].id, set={"facts_read": last})
        unwrap(context.tenant.write_sync(FoldState(items=(progress,)), WORKER))
        if last == end:
            self._gathering_until[stream] = now + view.limits.model_gather_ms / 1000
            self._fallback_progress.pop(stream, None)
        return True

    def _read_with_fallback(self) -> None:
        """Record what the parser finds in all waiting events. They go on waiting, and the model adds to it later."""
        extractor = self._context.extractor
        if not (isinstance(extractor, ModelFactExtractor) and extractor.fallback):
            return
        context = replace(self._context, extractor=extractor.fallback)
        state = context.tenant.columns.state
        for stream, facts_read in list(state.get("facts_read", {}).items()):
            last = max(int(facts_read), self._fallback_progress.get(stream, 0))
            end = int(state["consolidated"].get(stream, 0))
            while last < end and not context.state.is_closing:
                with context.tenant.read_view(WORKER, ReadOptions(valid_at=None)) as view:
                    batch, last = self._read_batch(view, stream, last, end)
                plan_missing_facts(context, batch)
                write_facts(context, batch, event_count=0)
                self._fallback_progress[stream] = last

    def _read_batch(self, view: ReadView, stream: int, after: int, end: int) -> tuple[Batch, int]:
        """Return a stream's next events up to the dense id `end`, and the dense id that the batch reaches."""
        state, size = self._context.state, view.limits.consolidation_events
        state.update_entities(view)
        state.update_run(view)
        versions = view.scope.visible_in_stream(stream, "Event")
        dense_ids = versions[(versions > after) & (versions <= end)][:size].tolist()
        events = view.items(dense_ids)
        return Batch(events, (), state.find_remembered(view, events)), dense_ids[-1] if len(events) == size else end
