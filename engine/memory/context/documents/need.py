"""Decide whether a request needs the documents. Among the many sections of a handbook, some resemble any message.

The request alone is compared with the sections: together with its conversation, every aside would match.
"""

import math
from collections.abc import Mapping
from typing import NamedTuple

import numpy as np

from engine.database.projections.columns.version_columns import Mask, Numbers
from engine.database.projections.texts.terms import tokenize_query
from engine.database.projections.texts.word_query import WordQuery
from engine.database.read.read_view import ReadView
from engine.database.search.query_vectors import QueryVectors
from engine.database.search.signals import Vector
from engine.database.search.weights import DOCUMENT_NEED_WEIGHTS, SELECTION_WEIGHTS, WORD_NEED_WEIGHTS
from engine.memory.context.documents.turns import Turns
from engine.memory.context.documents.word_need import (
    NEAREST_SECTIONS,
    can_tell_by_words,
    match_any_section,
    read_word_signals,
)
from engine.runtime.refusals import unwrap

_CHANCE_WORDS = 0.3
"""The share of a request's words that some section has by chance. Less is no sign against it: the request may be in
other words, or in another language."""
_USUAL_SECTIONS = 1_000
"""The weights were fitted on handbooks up to about this size. A larger one counts as this, so that the gate doesn't
close further than was measured."""


class DocumentNeed(NamedTuple):
    """The signals of `DOCUMENT_NEED_WEIGHTS`, those of `WORD_NEED_WEIGHTS`, and the sections that come nearest to the
    request. The first are empty if no section has a vector, and the second if all have."""

    signals: dict[str, float]
    word_signals: dict[str, float]
    nearest: Numbers

    @property
    def is_likely(self) -> bool:
        return _is_likely(self.signals, DOCUMENT_NEED_WEIGHTS) or _is_likely(self.word_signals, WORD_NEED_WEIGHTS)

    @property
    def continuity(self) -> float:
        """From about -0.5 for a new topic to 0.5 for a follow-up: how much nearer the request is to the turns than to
        any section by itself."""
        signals = self.signals
        if "after turns" not in signals:
            return 0
        return signals["meaning of the turns"] + signals["words of their sections"] - signals["meaning"]


def _is_likely(signals: Mapping[str, float], weights: Mapping[str, float]) -> bool:
    log_odds = sum(weights[name] * value for name, value in signals.items())
    return bool(signals) and log_odds >= SELECTION_WEIGHTS["documents"]


def measure_need(
    view: ReadView, query_vectors: QueryVectors, text: str, sections: Mask, turns: Turns
) -> DocumentNeed | None:
    """Compare a prepared text with the mask `sections`. Return None if vectors are missing and words can't tell."""
    words = view.word_query(text)
    by_words, _ = words.search(mask=sections, limit=NEAREST_SECTIONS)

    need = _measure_meaning(view, query_vectors, text, words, by_words, sections, turns)
    if need and not _lacks_vectors(view, query_vectors, by_words):
        return need
    if not can_tell_by_words(text, int(np.count_nonzero(sections))):
        return None

    word_signals = read_word_signals(view, text, words, by_words, sections, turns)
    return need._replace(word_signals=word_signals) if need else DocumentNeed({}, word_signals, by_words)


def _lacks_vectors(view: ReadView, query_vectors: QueryVectors, by_words: Numbers) -> bool:
    """Return whether vectors are still to come, or most of the best matches have none."""
    has_vector = view.stores.vectors.unit_vectors(query_vectors.model, query_vectors.width, by_words).any(axis=1)
    return bool(query_vectors.missing_count or 2 * has_vector.sum() < len(by_words))


def _measure_meaning(
    view: ReadView,
    query_vectors: QueryVectors,
    text: str,
    words: WordQuery,
    by_words: Numbers,
    sections: Mask,
    turns: Turns,
) -> DocumentNeed | None:
    """Return the need by the sections that have vectors; None if none has, or if the request has none."""
    vector = query_vectors.vector_of(text) if query_vectors.can_read(text) else None
    if vector is None:
        return None

    vector = vector / np.linalg.norm(vector)
    by_meaning, cosines = _find_nearest(view, query_vectors, vector, sections)
    if not len(by_meaning):
        return None

    nearest = np.union1d(by_meaning, by_words)
    best_words = float((words.find_words(nearest) @ _list_shares(words)).max())

    term_count = len(tokenize_query(text))
    signals = {
        "bias": 1.0,
        "meaning": float(cosines.max()),
        "words": max(best_words - _CHANCE_WORDS, 0),
        "length": math.log1p(term_count),
        "few sections": max(math.log(_USUAL_SECTIONS / np.count_nonzero(sections)), 0),
    }
    if turns.vector is not None:
        discussed, _ = _find_nearest(view, query_vectors, turns.vector, sections)
        similarity = query_vectors.calibration.convert_matches(turns.vector[None] @ vector)
        signals["after turns"] = 1.0
        signals["short, after turns"] = 1 / math.sqrt(1 + term_count)
        signals["meaning of the turns"] = similarity.item()
        signals["words of their sections"] = match_any_section(words, discussed)
    return DocumentNeed(signals, {}, nearest)


def _find_nearest(
    view: ReadView, query_vectors: QueryVectors, vector: Vector, sections: Mask
) -> tuple[Numbers, Vector]:
    """Return the nearest sections, and their cosines on the scale of the reference model."""
    vectors = view.stores.vectors
    rows = view.scope.rows
    hits = vectors.search(query_vectors.model, vector, mask=sections, limit=NEAREST_SECTIONS, within=rows)
    dense_ids, cosines = unwrap(hits)
    return dense_ids, query_vectors.calibration.convert_matches(cosines)


def _list_shares(words: WordQuery) -> Vector:
    return np.array(list(words.word_shares.values()), np.float32)
