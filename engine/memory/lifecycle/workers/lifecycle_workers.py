"""All background work on the contents of one tenant: consolidation, facts, attachments, insights and more."""

from collections.abc import Iterator, Sequence

import numpy as np

from engine.database.journal.record_log import NOT_OWNER
from engine.database.projections.columns.version_columns import Numbers
from engine.database.read.read_view import ReadView
from engine.database.tenant_interface import TenantInterface
from engine.embedding.recent_results import RecentResults
from engine.memory.lifecycle.deferred_sections import DeferredSections
from engine.memory.lifecycle.insights.worker import InsightWorker
from engine.memory.lifecycle.retention.usage import UsageWorker
from engine.memory.lifecycle.retention.worker import RetentionWorker
from engine.memory.lifecycle.workers.attachment_worker import AttachmentWorker
from engine.memory.lifecycle.workers.fact_worker import FactWorker
from engine.memory.lifecycle.workers.filling_worker import FillingWorker
from engine.memory.lifecycle.workers.mention_worker import MentionWorker
from engine.memory.lifecycle.workers.rereading_worker import RereadingWorker
from engine.memory.lifecycle.workers.vector_worker import VectorWorker
from engine.memory.lifecycle.workers.worker import ConsolidationWorker
from engine.model.record_format import Record
from engine.openai_api.attachment_reader import AttachmentReader
from engine.runtime.refusals import RefusedError
from engine.runtime.worker import WorkerStatus

type _LifecycleWorker = (
    ConsolidationWorker | FactWorker | InsightWorker | VectorWorker | RetentionWorker | UsageWorker | AttachmentWorker
    | RereadingWorker | MentionWorker | FillingWorker
)  # fmt: skip


class LifecycleWorkers:
    """The workers of a tenant; without `consolidate`, only the one that embeds deferred sections."""

    def __init__(self, tenant: TenantInterface, *, consolidate: bool, readers: Sequence[AttachmentReader] = ()) -> None:
        self._recent_results = RecentResults(tenant.columns)
        self.deferred = DeferredSections(tenant)
        self.consolidation = ConsolidationWorker(tenant, self.deferred) if consolidate else None
        # A put may leave its vectors to the background even if nothing is consolidated.
        self._vectors = (
            VectorWorker(tenant, tenant.embedder, self.deferred, only_sections=not consolidate)
            if tenant.embedder
            else None
        )
        self.deferred.listeners += [worker.wake for worker in (self.consolidation, self._vectors) if worker]
        self._rereading = RereadingWorker(tenant, tenant.reader) if consolidate and tenant.reader else None
        self.usage = UsageWorker(tenant) if consolidate else None
        self._attachments = [AttachmentWorker(tenant, reader) for reader in readers if consolidate]
        self.facts = FactWorker(tenant) if consolidate and tenant.extractor.is_slow else None
        self.mentions = MentionWorker(tenant) if consolidate else None
        self.filling = FillingWorker(tenant) if consolidate else None
        workers: list[_LifecycleWorker | None] = [
            self.mentions, self.filling, self.consolidation, self._vectors, self._rereading, self.usage,
        ]  # fmt: skip
        if self.consolidation:
            insights = InsightWorker(tenant, tenant.embedder, self.consolidation.find_deferred_groups)
            workers += [*self._attachments, insights, RetentionWorker(tenant), self.facts]
        self.workers = [worker for worker in workers if worker]

    def pause(self) -> None:
        """Let no worker start until `resume`: another process does their work."""
        for worker in self.workers:
            worker.is_paused = True

    def resume(self) -> None:
        """Continue with what was left when the tenant was closed, or by another process."""
        if self.consolidation:
            self.consolidation.find_interrupted_work()
        if self.mentions:
            self.mentions.resume()
        if self.filling:
            self.filling.resume()
        for worker in self.workers:
            worker.is_paused = False
            worker.wake()

    def notify(self, records: Sequence[Record]) -> None:
        """Process committed records."""
        if any(record.erases_content for record in records):
            self._recent_results.clear()
        self.deferred.notify(records)
        for worker in self.workers:
            worker.notify(records)

    @property
    def missing_vector_count(self) -> int:
        """Items other than sections that have no vector of the present embedding model yet."""
        return self._vectors.remaining_count if self._vectors else 0

    def select_early_messages(self, view: ReadView) -> Numbers:
        return self.consolidation.early_messages.select(view) if self.consolidation else np.empty(0, np.int64)

    def list_pleaded_events(self, view: ReadView) -> Numbers:
        if (worker := self.consolidation) is None:
            return np.empty(0, np.int64)
        return worker.early_messages.list_pleaded(view, worker.list_backlog(view.scope.principal.id))

    def statuses(self) -> Iterator[WorkerStatus]:
        """Yield the progress of embedding and of reading older texts while these last, and that of consolidation and
        of the models that are on. Raise `RefusedError` if another process does their work."""
        if any(worker.is_paused for worker in self.workers):
            raise RefusedError(NOT_OWNER)
        if self._vectors and (embedding := self._vectors.status()):
            yield embedding
        if self._rereading and (rereading := self._rereading.status()):
            yield rereading
        if self.consolidation:
            yield self.consolidation.status()
        if self.mentions and (mentions := self.mentions.status()):
            yield mentions
        if self.filling and (filling := self.filling.status()):
            yield filling
        if self.facts:
            yield self.facts.status()
        yield from (worker.status() for worker in self._attachments)

    def close(self) -> None:
        """Stop all workers after their current steps."""
        for worker in reversed(self.workers):
            worker.close()
