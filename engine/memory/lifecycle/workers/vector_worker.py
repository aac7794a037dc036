"""The worker that computes the vectors that items lack: deferred sections, those written without an embedder or with
another model, and loaded plain nodes. It starts when a tenant is opened, and again after such a write.

It goes through the current versions from the oldest to the newest, and then through the sections, of which those go
first that searches have found. Until then, searches find their texts by words. Memories that quote messages also get
their relations to similar ones, and those with a single vector the vectors of their sentences.
"""

import time
from collections.abc import Sequence

import numpy as np
import orjson
import structlog

from engine.database.projections.columns.properties import LABELS, STRING_LIST
from engine.database.projections.columns.version_columns import Numbers
from engine.database.projections.vectors.projection import SENTENCES
from engine.database.read.read_options import ReadOptions
from engine.database.read.read_view import ReadView
from engine.database.tenant_interface import TenantInterface
from engine.embedding.contract import Embedder
from engine.embedding.passage_embedding import embed_accepted_texts
from engine.memory.lifecycle.batch import WORKER, PendingEvent, is_temporary
from engine.memory.lifecycle.deferred_sections import DeferredSections
from engine.memory.lifecycle.documents.section_vectors import SectionEmbedder
from engine.memory.lifecycle.similar_memories import relate_memories
from engine.model.commands import Curate, RecordVectors, VectorInput
from engine.model.record_format import Record
from engine.model.state import ItemState
from engine.runtime.priorities import Priority
from engine.runtime.refusals import RefusedError, unwrap
from engine.runtime.worker import BUG_PROBLEM, Worker, WorkerPhase, WorkerStatus, increase_backoff
from engine.text.annotated_text import AnnotatedText
from engine.text.annotation import read_annotation
from engine.text.model_inputs import find_embedded_sentences
from engine.text.outline import is_outlined
from engine.text.speakers import is_from_person
from memql.catalog.kinds import CALL_KIND, RUN_KIND
from memql.errors import Refusal
from memql.types.plain_nodes import PLAIN_KIND

log = structlog.get_logger(__name__)

_WITHOUT_VECTORS = frozenset({"Event", "Entity", "Stream", "Fact", RUN_KIND})
"""Kinds that are found by their words alone."""
_BATCH_ITEMS = 64
"""Items whose vectors become one record: half a second of work for a local model."""
_SCANNED_ITEMS = 512
"""Items among which a batch is chosen: many memories have only one sentence, and need nothing."""
_FIRST_STEPS_WITH_SENTENCES = 3
_REST = 1.0
"""Pause after a batch, as a multiple of the time that it took: half of the processor stays free for requests."""


class VectorWorker(Worker):
    """Computes the missing vectors of one tenant, then ends."""

    name = "embedding"

    def __init__(
        self, tenant: TenantInterface, embedder: Embedder, deferred: DeferredSections, *, only_sections: bool = False
    ) -> None:
        super().__init__(self.name)
        self._deferred = deferred
        self._sections = SectionEmbedder(tenant, embedder, deferred)
        self._only_sections = only_sections
        self._has_other_items = not only_sections
        """Whether items that are no sections may lack vectors."""
        self._tenant = tenant
        self._embedder = embedder
        self._last_dense = 0
        """The last version that was embedded, or that the embedder refused."""
        self._position = 0
        """The position up to which all versions have vectors."""
        self.remaining_count = 0
        """Items whose vectors are still missing, without plain nodes and sections: searches show this to all users."""
        self._is_behind = False
        """Whether any vectors are missing, also those of plain nodes."""
        self._problem = ""

    def notify(self, records: Sequence[Record]) -> None:
        """Start again for sections and plain nodes without a vector, and for the items of a statement, which gets none
        while it holds back other writes. Other texts are embedded when they are written."""
        for record in records:
            if record.erases_content:
                self._sections.forget_passages()
            kinds = {item.kind for item in record.item_events if item.vector is None}
            if PLAIN_KIND in kinds or (record.command == Curate.__name__ and kinds - _WITHOUT_VECTORS):
                self._has_other_items = not self._only_sections
                self.wake()
            elif "Memory" in kinds and self._deferred.has_unembedded(record):
                self.wake()

    def status(self) -> WorkerStatus | None:
        """Return the progress, or None if no vectors are missing."""
        columns = self._tenant.columns
        positions = (columns.column("born")[self._deferred.list_unembedded()[:1]] - 1).tolist()
        positions += [self._position] if self._is_behind else []
        if not positions:
            return None
        return WorkerStatus(self.name, WorkerPhase.FOLLOWING, min(positions), self._tenant.position, self._problem)

    # The thread

    def _run(self) -> None:
        backoff = 0.0
        while not self._is_closing:
            self._tenant.priorities.begin_turn(Priority.IMPORT)
            self._has_news = False  # The next batch sees all that was committed until now.
            try:
                pause = self._take_turn()
                backoff = 0.0
                self._report_problem("")
                if pause is None and self._finish():
                    return
            except RefusedError as error:
                pause = backoff = increase_backoff(backoff)
                self._report_problem(error.refusal.problems[0].message, is_blocking=not _is_store_behind(error))
                log.warning("vectors not computed", problem=self._problem, seconds=backoff)
            except Exception:  # Those who wait for vectors go on without them, until the restart has succeeded.
                self._report_problem(BUG_PROBLEM)
                raise
            self._sleep(pause or 0.0)

    def _take_turn(self) -> float | None:
        """Embed one batch. Return the seconds until the next, or None if no vectors are missing."""
        if not self._deferred.is_scanned:
            self._sections.find_unembedded()
            return 0.0

        start = time.perf_counter()
        if self._has_other_items:
            self._has_other_items = False  # Before the read, so that a write during it sets this again.
            has_more = True
            try:
                has_more = self._embed_batch()
            finally:
                self._has_other_items |= has_more
            if has_more:
                return _REST * (time.perf_counter() - start)
        return self._sections.embed_batch(lambda: self._is_closing)

    def _report_problem(self, problem: str, *, is_blocking: bool = True) -> None:
        self._problem = problem
        if is_blocking and problem != self._deferred.embedding_problem:
            self._deferred.embedding_problem = problem
            self._deferred.announce()

    def _finish(self) -> bool:
        """Return whether the thread ends, in which case `wake` starts another."""
        with self._condition:
            if not self._has_news:
                self._thread = None
            return not self._has_news

    def _embed_batch(self) -> bool:
        """Record the vectors of the next items. Return whether any were missing."""
        options = ReadOptions(at_least=self._tenant.position, valid_at=None, stores=("vectors",))
        with self._tenant.read_view(WORKER, options) as view:
            kinds = [kind.name for kind in view.catalog.kinds.values() if kind.name not in _WITHOUT_VECTORS]
            kinds = [kind for kind in kinds if kind != CALL_KIND or view.catalog.is_declared(kind)]
            dense_ids = view.scope.columns.remove_copies(
                np.flatnonzero(view.scope.visible_of_kinds(*kinds, PLAIN_KIND))
            )
            missing = view.stores.vectors.find_missing(self._embedder.model, dense_ids[dense_ids > self._last_dense])
            missing = missing[~view.scope.columns.are_put_sections(missing)]
            if view.stores.vectors.position < view.position:
                return True  # A rebuild has just cleared the store, so vectors only seem to be missing.
            missing = _remove_exempt(view, missing)
            scanned = view.items(np.union1d(missing, self._find_older_messages(view))[:_SCANNED_ITEMS].tolist())
            exempt = {item.dense for item in scanned if not view.catalog.gets_vectors(item.kind, item.labels)}
            without_vector = set(missing[:_SCANNED_ITEMS].tolist()) - exempt
            items = [item for item in scanned if item.dense in without_vector or _has_sentences(item)][:_BATCH_ITEMS]
            texts = [view.catalog.text_of(item.kind, item.properties) for item in items]
        columns = self._tenant.columns
        missing_count = int((columns.column("kind")[missing] != columns.codes.get(PLAIN_KIND, -1)).sum())
        if not self.remaining_count and missing_count:
            log.info("computing missing vectors", items=missing_count, model=self._embedder.model)
        self.remaining_count = missing_count
        self._is_behind = len(missing) > 0
        if not scanned:
            return False
        with_text = [(item, text) for item, text in zip(items, texts, strict=True) if text.strip()]
        if vectors := self._embed(with_text):
            # The relations come first: an item with a vector is not read again.
            self._relate_memories([item for item in items if item.dense in without_vector], vectors)
            unwrap(self._tenant.write_sync(RecordVectors(vectors=tuple(vectors)), WORKER))
        last = items[-1] if len(items) == _BATCH_ITEMS else scanned[-1]
        self._last_dense, self._position = last.dense, last.born
        return True

    def _find_older_messages(self, view: ReadView) -> Numbers:
        """Return the memories of events from before consolidation embedded sentences, as far as they aren't done."""
        runs = view.items(np.flatnonzero(view.scope.visible_of_kinds(RUN_KIND)))
        older = [run for run in runs if run.properties.get("steps_version") in range(_FIRST_STEPS_WITH_SENTENCES)]
        end = next((run.dense for run in runs if not older or run.dense > older[-1].dense), None)
        memories = view.scope.columns.remove_copies(np.flatnonzero(view.scope.visible_of_kinds("Memory")[:end]))
        memories = memories[(memories > self._last_dense) & (view.scope.columns.column("stream")[memories] > 0)]
        memories = memories[~view.scope.columns.are_put_sections(memories)]
        return view.stores.vectors.find_missing(self._embedder.model + SENTENCES, memories)

    def _relate_memories(self, items: Sequence[ItemState], vectors: Sequence[VectorInput]) -> None:
        embeddings = {vector.id: vector.embedding for vector in vectors}
        memories = [
            PendingEvent(item, embeddings[item.id])
            for item in items
            if item.id in embeddings and str(item.properties.get("external_key")).startswith("evt_")
        ]
        with self._tenant.read_view(WORKER, ReadOptions(valid_at=None, stores=("vectors",))) as view:
            relations = relate_memories(view, self._embedder, memories) if memories else []
        for result in self._tenant.write_batch([(relation, None) for relation in relations], WORKER):
            if isinstance(result, Refusal) and is_temporary(result):
                raise RefusedError(result)

    def _embed(self, items: Sequence[tuple[ItemState, str]]) -> list[VectorInput]:
        """Return the vectors of these items, without those whose text the embedder refuses."""
        spoken = [_read_message(item) for item, _ in items if _has_sentences(item)]
        outlined = {text for item, text in items if is_outlined(item, text)}
        results = unwrap(embed_accepted_texts(self._embedder, [text for _, text in items], spoken, outlined))
        vectors = []
        for (item, _), result in zip(items, results, strict=True):
            if isinstance(result, Refusal):
                log.warning("item not embedded", id=item.id, problem=str(result))
            else:
                vectors.append(VectorInput(id=item.id, dense=item.dense, embedding=result))
        return vectors


def _is_store_behind(error: RefusedError) -> bool:
    """Return whether a failure passes by itself, so that nobody needs to go on without vectors."""
    return error.refusal.problems[0].code in ("STORE_BEHIND", "STORE_REBUILDING")


def _remove_exempt(view: ReadView, versions: Numbers) -> Numbers:
    """Leave out the nodes whose types do without vectors, as far as columns tell that. Each start would read them."""
    exempt_labels = view.catalog.types.labels_without_vectors
    if not exempt_labels or not len(versions):
        return versions
    columns = view.scope.columns
    is_exempt = columns.are_of_kinds(versions, list(filter(view.catalog.is_own_kind, exempt_labels)))

    labels = view.properties.get_column(LABELS, view.scope.count, len(versions), view.index, lambda: None)
    if labels is not None:
        lists = [number for number, text in enumerate(labels.texts) if not exempt_labels.isdisjoint(orjson.loads(text))]
        has_label = (labels.type_codes[versions] == STRING_LIST) & np.isin(labels.numbers[versions], lists)
        is_exempt |= has_label & columns.are_of_kinds(versions, [PLAIN_KIND])
    return versions[~is_exempt]


def _has_sentences(item: ItemState) -> bool:
    """Return whether an item quotes a person's message with sentences that get vectors of their own."""
    is_spoken = item.kind == "Memory" and item.stream > 0 and is_from_person(item)
    return is_spoken and bool(find_embedded_sentences(_read_message(item)))


def _read_message(memory: ItemState) -> AnnotatedText:
    return AnnotatedText(str(memory.properties.get("text")), "", annotation=read_annotation(memory.properties))
