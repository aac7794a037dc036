"""Give deferred sections their vectors, a batch at a time. The vector worker does this."""

from collections.abc import Callable, Sequence
from itertools import islice

import numpy as np
import structlog

from engine.database.projections.columns.version_columns import Numbers
from engine.database.read.read_options import ANY_TIME, ReadOptions
from engine.database.tenant_interface import TenantInterface
from engine.database.write.recorded_vectors import VECTOR_POSITION
from engine.embedding.contract import Embedder
from engine.embedding.minilm import MiniLM
from engine.embedding.passage_embedding import Passages, embed_sections
from engine.memory.lifecycle.batch import WORKER
from engine.memory.lifecycle.deferred_sections import DeferredSections
from engine.model.commands import Embedding, RecordVectors, VectorInput
from engine.model.state import ItemState
from engine.runtime.priorities import Priority
from engine.runtime.refusals import describe_for_log, unwrap
from memql.errors import Refusal

log = structlog.get_logger(__name__)

_LOCAL_SECTIONS, _API_SECTIONS = 128, 512
"""Sections of a batch: half a second of work for a local model, and enough for several calls of an API."""
_SECTIONS_PER_RECORD = 128
_MAX_KEPT_BYTES = 24_000_000
"""The vectors of the latest passages, which later pages may repeat."""
_POLL_SECONDS = 0.2
"""Time after which the worker looks for wanted documents again, while it leaves the processors to a sync."""


class SectionEmbedder:
    """Embeds the sections of one tenant. Only `forget_passages` may be called by another thread."""

    def __init__(self, tenant: TenantInterface, embedder: Embedder, deferred: DeferredSections) -> None:
        self._tenant = tenant
        self._embedder = embedder
        self._deferred = deferred
        self._batch_size = _LOCAL_SECTIONS if isinstance(embedder, MiniLM) else _API_SECTIONS
        self._passages: Passages = {}
        self._wanted: Numbers = np.empty(0, np.int64)
        """The rest of the sections that go first."""

    def forget_passages(self) -> None:
        """Drop the texts and vectors in memory. A batch that is under way keeps them until it ends."""
        self._passages = {}

    def find_unembedded(self) -> None:
        """Note the sections that have no vector of the model, after the tenant was opened."""
        options = ReadOptions(at_least=self._tenant.position, valid_at=None, stores=("vectors",))
        with self._tenant.read_view(WORKER, options) as view:
            memories = np.flatnonzero(view.scope.visible_of_kinds("Memory"))
            missing = view.stores.vectors.find_missing(self._embedder.model, memories)
            if view.stores.vectors.position < view.position:
                return  # A rebuild has just cleared the store, so vectors only seem to be missing.
            sections = missing[view.scope.columns.are_put_sections(missing)]
        self._deferred.mark_unembedded(sections)

        # A partition may have copied vectors since the read began.
        added_at = self._tenant.columns.state.get(VECTOR_POSITION, {})
        roots = self._tenant.columns.column("root")[sections].tolist()
        self._deferred.mark_embedded(sections[[added_at.get(root, 0) > view.position for root in roots]])
        self._deferred.is_scanned = True
        self._deferred.announce()

    def embed_batch(self, is_closing: Callable[[], bool]) -> float | None:
        """Record the vectors of the next sections. Return the seconds until the next batch; None if none is left."""
        waiting = self._tenant.columns.remove_copies(self._deferred.list_unembedded())
        if not len(waiting):
            self.forget_passages()
            return None

        versions = self._select_wanted(waiting)
        if not len(versions):
            if pause := self._deferred.seconds_until_quiet:
                return min(pause, _POLL_SECONDS)
            versions = waiting[: self._batch_size]

        started_at = self._tenant.clock.monotonic()
        passages = self._passages  # Before the read, so that no erased text gets into a new one.
        with self._tenant.read_view(WORKER, ANY_TIME) as view:
            sections = [each for each in view.items(versions.tolist()) if not each.erased]
        embeddings = self._embed(sections, passages, is_closing)
        if embeddings is None:
            return 0.0

        self._record(sections, embeddings)
        self._deferred.mark_embedded(versions)  # Also those that were refused, or have changed meanwhile.
        self._deferred.embedding_pace.add(self._tenant.clock.monotonic() - started_at, len(versions))
        if not self._deferred.awaits_vectors:
            self._deferred.announce()
        return 0.0

    def _select_wanted(self, waiting: Numbers) -> Numbers:
        """Return the next sections of the documents that searches have found, as far as the store can take them."""
        self._wanted = np.intersect1d(self._wanted, waiting) if len(self._wanted) else self._wanted
        if not len(self._wanted) and (streams := self._deferred.take_wanted()):
            with self._tenant.read_view(
                WORKER, ReadOptions(at_least=self._tenant.position, stores=("vectors",))
            ) as view:
                bound = view.stores.vectors.find_order_bound(self._embedder.model, self._embedder.width)
            self._wanted = waiting[np.isin(self._tenant.columns.column("stream")[waiting], streams) & (waiting > bound)]
        return self._wanted[: self._batch_size]

    def _embed(
        self, sections: Sequence[ItemState], passages: Passages, is_closing: Callable[[], bool]
    ) -> list[Embedding | Refusal] | None:
        """Return the embedding of each section, or None if the tenant is closed meanwhile."""
        surplus = len(passages) - _MAX_KEPT_BYTES // (4 * self._embedder.width)
        for passage in list(islice(passages, max(surplus, 0))):
            del passages[passage]

        work = embed_sections(self._embedder, [str(each.properties["text"]) for each in sections], passages)
        while not is_closing():
            self._tenant.priorities.begin_turn(Priority.IMPORT)
            try:
                next(work)
            except StopIteration as end:
                embeddings: list[Embedding | Refusal] = unwrap(end.value)
                return embeddings
        return None

    def _record(self, sections: Sequence[ItemState], embeddings: Sequence[Embedding | Refusal]) -> None:
        vectors = []
        for section, embedding in zip(sections, embeddings, strict=True):
            if isinstance(embedding, Refusal):
                log.warning("item not embedded", id=section.id, problem=describe_for_log(embedding))
            else:
                vectors.append(VectorInput(id=section.id, dense=section.dense, embedding=embedding))

        for start in range(0, len(vectors), _SECTIONS_PER_RECORD):
            command = RecordVectors(vectors=tuple(vectors[start : start + _SECTIONS_PER_RECORD]))
            unwrap(self._tenant.write_sync(command, WORKER))
