"""Searches of a single store through a read view, without ranking: they show what the store has for a principal."""

from collections.abc import Sequence
from typing import NamedTuple

from engine.database.read.read_view import ReadView
from engine.model.state import ItemState
from memql.errors import Refusal


class Hit(NamedTuple):
    """A version, and the store's raw score for it."""

    item: ItemState
    score: float


def search_text(view: ReadView, text: str, kinds: Sequence[str] = (), limit: int = 10) -> list[Hit]:
    """Return the `limit` versions that match the words best, by BM25."""
    mask = view.scope.visible_of_kinds(*kinds) if kinds else view.scope.visible_mask
    return _load_hits(view, *view.word_query(text).search(mask=mask, limit=limit))


def search_vector(view: ReadView, model: str, vector, limit: int = 10) -> list[Hit] | Refusal:
    """Return the `limit` versions nearest to the vector, by cosine."""
    hits = view.stores.vectors.search(model, vector, mask=view.scope.visible_mask, limit=limit)
    return hits if isinstance(hits, Refusal) else _load_hits(view, *hits)


def _load_hits(view: ReadView, dense_ids, scores) -> list[Hit]:
    return [Hit(item, score) for item, score in zip(view.items(dense_ids), scores.tolist(), strict=True)]
