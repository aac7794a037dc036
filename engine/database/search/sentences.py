"""Compare a query with single sentences of long texts, before they are left out as irrelevant.

The vector of a passage is an average. One sentence about a cello after ten about a budget leaves little trace in it.
"""

import math
from dataclasses import replace

import numpy as np

from engine.database.read.read_view import ReadView
from engine.database.search.passages import find_passages
from engine.database.search.query_vectors import QueryVectors
from engine.database.search.ranking import MIN_BEST_RELEVANCE, Ranking
from engine.text.sentences import split_sentences

MAX_TEXTS, MAX_SENTENCES = 3, 16
"""Texts whose best passage is embedded again, and sentences of each: a tenth of a second for a local model."""
_MIN_CHARACTERS = 300
"""Length of a passage or text from which one of its sentences may be lost in it."""
_TOP_HITS = 10
"""If other items are relevant, a text is compared again only if it has one of these first ranks."""


def rescore_long_texts(view: ReadView, ranking: Ranking, query_vectors: QueryVectors) -> Ranking:
    """Return the ranking in which long texts that would be left out by default have the relevance of their best
    sentence, if that would be a hit by itself. The order doesn't change."""
    query, is_empty = ranking.passage_query, ranking.default_min_relevance == math.inf
    rows = np.flatnonzero(ranking.relevances[: None if is_empty else _TOP_HITS] < ranking.default_min_relevance)
    cosines = next((part.raw for part in ranking.parts if part.name == "meaning"), None)
    if query.vector is None or cosines is None or not len(rows):
        return ranking
    rows = rows[np.argsort(-cosines[rows], kind="stable")]
    items = view.items(ranking.dense_ids[rows].tolist())
    long_texts = [
        (row, item)
        for row, item in zip(rows.tolist(), items, strict=True)
        if cosines[row] and len(view.catalog.text_of(item.kind, item.properties)) >= _MIN_CHARACTERS
    ][:MAX_TEXTS]
    passages = find_passages(view, query, [item for _, item in long_texts])
    sentences = [
        (row, sentence)
        for (row, _), passage in zip(long_texts, passages, strict=True)
        for sentence in split_sentences(passage.text if passage else "")[:MAX_SENTENCES]
    ]
    vectors = query_vectors.embed_sentences([sentence for _, sentence in sentences])
    if vectors is None:
        return ranking
    matches = np.minimum(query_vectors.calibration.convert_matches(vectors @ query.vector), 1)
    if matches.max() < MIN_BEST_RELEVANCE:
        return ranking
    relevances = ranking.relevances.copy()
    np.maximum.at(relevances, [row for row, _ in sentences], np.where(matches >= MIN_BEST_RELEVANCE, matches, 0))
    # The other candidates haven't become any better.
    return replace(
        ranking, relevances=relevances, default_min_relevance=min(ranking.default_min_relevance, MIN_BEST_RELEVANCE)
    )
