"""Find earlier memories that are similar to those of a batch: stored ones, and others of the batch itself."""

from collections.abc import Sequence
from dataclasses import dataclass, replace

import numpy as np
from numpy.typing import NDArray

from engine.database.projections.columns.version_columns import Mask, Numbers, isin_codes
from engine.database.projections.columns.visibility import Scope
from engine.database.projections.vectors.nearest import (
    Hits,
    UnitVectors,
    find_similar,
    mean_direction,
    normalize,
    rank_newest_first,
)
from engine.database.read.read_view import ReadView
from engine.embedding.contract import Embedder
from engine.memory.lifecycle.batch import Batch, PendingEvent, SimilarMemory, StepContext
from engine.memory.lifecycle.store_reads import read_when_ready
from engine.model.commands import Embedding, Relate
from engine.model.documents import is_section
from engine.model.events import Vector
from engine.model.references import DOMAINS
from engine.model.state import ItemState
from engine.runtime.refusals import unwrap
from engine.runtime.turns import InTurns
from engine.text.event_text import read_content
from engine.text.gazetteer import ORGANIZATION
from engine.text.labels.classifier import load_word_classifier
from engine.text.labels.labels import MIN_SMALL_TALK, Act
from engine.text.outline import is_outlined
from engine.text.sentences import split_sentences
from memql.types.values import instant

_MAX_SMALL_TALK_CHARACTERS = 200


def find_similar_memories(context: StepContext, batch: Batch) -> InTurns[None]:
    """Add to each pending event the similar memories among all earlier ones."""
    embedder = context.embedder
    if embedder is None or not any(pending.embedding for pending in batch.pending):
        return
    events = _EmbeddedEvents.create(batch.pending, embedder.width)
    min_cosine = unwrap(embedder.calibrate()).similar
    similar = yield from read_when_ready(
        context.tenant, ("vectors",), lambda view: _search_similar(view, embedder.model, events, min_cosine)
    )
    batch.pending = [
        replace(pending, similar=memories) for pending, memories in zip(batch.pending, similar, strict=True)
    ]


def relate_memories(view: ReadView, embedder: Embedder, memories: Sequence[PendingEvent]) -> list[Relate]:
    """Return the relations to similar memories for some whose vectors are only now computed, except for those that have
    such relations. Each leads from the newer memory to the older one, as if it had been made with the newer one."""
    steps = view.expand([memory.event.root for memory in memories], "any", ["SIMILAR_TO"])
    unrelated = [memory for memory in memories if memory.event.root not in set(steps.origins.tolist())]
    if not unrelated:
        return []
    events = _EmbeddedEvents.create(unrelated, embedder.width)
    similar = _search_similar(view, embedder.model, events, unwrap(embedder.calibrate()).similar)
    relations: list[Relate] = []
    for memory, similar_memories in zip((each.event for each in unrelated), similar, strict=True):
        for match in similar_memories:
            other = view.index.item(match.id or match.key or "")
            assert other, "the search returns existing memories"
            old, new = sorted((memory, other), key=lambda item: item.root)
            source, target = (new, old) if _can_link(new, old) else (old, new)
            valid_from = instant(new.valid_from)
            relations.append(
                Relate(
                    source=source.id, kind="SIMILAR_TO", target=target.id, weight=match.weight, valid_from=valid_from
                )
            )
    return relations


@dataclass(frozen=True, slots=True)
class _EmbeddedEvents:
    """Events with the unit vectors of their texts; zeros for those without one. A long text is compared with others by
    the mean of its passages, and others with its nearest passage. `passage_events` has the index of the event of each
    passage."""

    events: Sequence[ItemState]
    rows: UnitVectors
    has_vector: Sequence[bool]
    passages: UnitVectors
    passage_events: NDArray[np.intp]

    @classmethod
    def create(cls, pending: Sequence[PendingEvent], width: int) -> _EmbeddedEvents:
        passages = [
            _unit_vectors(_read_passages(event.embedding).reshape(-1, width))
            if event.embedding
            else np.zeros((1, width), np.float32)
            for event in pending
        ]
        rows = np.array([mean_direction(vectors) for vectors in passages])
        passage_events = np.repeat(np.arange(len(pending)), [len(vectors) for vectors in passages])
        return cls(
            [event.event for event in pending],
            rows,
            [bool(row.any()) for row in rows],
            np.concatenate(passages),
            passage_events,
        )


def _read_passages(embedding: Embedding) -> NDArray[np.float32]:
    assert isinstance(embedding.vector, bytes), "it was computed here"
    passages, _ = Vector(embedding.model, embedding.vector, embedding.passages).split_sentences()
    return np.frombuffer(passages.data, "<f4")


def _search_similar(
    view: ReadView, model: str, embedded: _EmbeddedEvents, min_cosine: float
) -> list[list[SimilarMemory]]:
    """Return for each event the most similar earlier memories, best first: stored ones, and those that will be made of
    the events before it."""
    limit = view.limits.similar_relations
    similar: list[list[SimilarMemory]] = [[] for _ in embedded.events]
    numbers_by_scope: dict[tuple[str, str], list[int]] = {}
    for number, event in enumerate(embedded.events):
        if embedded.has_vector[number] and limit and _needs_links(event):
            scope = ("", ORGANIZATION) if event.domain == ORGANIZATION else (event.owner, event.domain)
            numbers_by_scope.setdefault(scope, []).append(number)
    for (owner, domain), numbers in numbers_by_scope.items():
        own_scope = view.scope.for_owner(owner)
        keep = _linkable_mask(own_scope, domain)
        hits = view.stores.vectors.find_similar(
            model, embedded.rows[numbers], mask=keep, min_cosine=min_cosine, limit=limit, within=own_scope.rows
        )
        ids = _item_ids(view, np.unique(np.concatenate([dense_ids for dense_ids, _ in hits])))
        for number, stored in zip(numbers, hits, strict=True):
            similar[number] = _merge_batch_memories(embedded, number, stored, ids, min_cosine, limit)
    return similar


def _needs_links(event: ItemState) -> bool:
    """Return whether to search similar memories for an event or a memory: not for a long reply, and not for small
    talk, since all greetings resemble each other."""
    text = read_content(event) if event.kind == "Event" else str(event.properties.get("text") or "")
    if len(text) > _MAX_SMALL_TALK_CHARACTERS or not event.stream or is_section(event):
        return not is_outlined(event, text)
    labels = map(load_word_classifier().classify, split_sentences(text) or [text])
    return any(each[Act.SMALLTALK] < MIN_SMALL_TALK for each in labels)


def _linkable_mask(scope: Scope, domain: str) -> Mask:
    """Return the mask of the memories of that domain in an owner's scope, and those of the organization."""
    domains = scope.columns.column("domain")
    linkable_domains = [DOMAINS.index(ORGANIZATION), DOMAINS.index(domain)]
    return scope.select(scope.visible_of_kinds("Memory"), lambda rows: isin_codes(domains[rows], linkable_domains))


def _item_ids(view: ReadView, dense_ids: Numbers) -> dict[int, str]:
    return {item.dense: item.id for item in view.items(dense_ids.tolist())}


def _merge_batch_memories(
    embedded: _EmbeddedEvents, number: int, stored: Hits, ids: dict[int, str], min_cosine: float, limit: int
) -> list[SimilarMemory]:
    """Merge the most similar stored memories of an event with those of the same batch, as if all of them were stored
    already."""
    events, rows = embedded.events, embedded.rows
    passage_count = int(np.searchsorted(embedded.passage_events, number))
    is_linkable = np.array(
        [embedded.has_vector[earlier] and _can_link(events[number], events[earlier]) for earlier in range(number)],
        np.bool_,
    )
    # Memories of the batch get dense ids above all stored ones, in the order of their events.
    first_id = int(max(ids, default=0)) + 1
    batch_ids, passages = first_id + embedded.passage_events[:passage_count], embedded.passages[:passage_count]
    offsets = np.flatnonzero(is_linkable[embedded.passage_events[:passage_count]])
    ((batch_ids, batch_weights),) = find_similar(
        batch_ids, passages, rows[number : number + 1], offsets, min_cosine, limit
    )
    best_ids, scores = rank_newest_first(
        np.concatenate([stored[0], batch_ids]), np.concatenate([stored[1], batch_weights]), min_cosine, limit
    )
    return [
        SimilarMemory(round(weight, 4), id=ids[dense])
        if dense < first_id
        else SimilarMemory(round(weight, 4), key=events[dense - first_id].id)
        for dense, weight in zip(best_ids.tolist(), scores.tolist(), strict=True)
    ]


def _can_link(event: ItemState, other: ItemState) -> bool:
    """Return whether a memory of `event` may link to an earlier one of `other`: they share owner and domain, or the
    earlier one belongs to the organization."""
    return other.domain == ORGANIZATION or (event.owner, event.domain) == (other.owner, other.domain)


def _unit_vectors(rows: NDArray[np.float32]) -> UnitVectors:
    """Return unit vectors as the vector store will hold them; zeros for those without a direction."""
    unit_rows = np.zeros(rows.shape, np.float32)
    lengths = np.linalg.norm(rows.astype(np.float64), axis=1)
    has_direction = (lengths > 0) & np.isfinite(lengths)
    if has_direction.any():
        normalized = normalize(rows[has_direction].astype(np.float64))
        assert normalized is not None
        unit_rows[has_direction] = normalized
    return unit_rows
