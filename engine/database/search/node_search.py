"""Search typed nodes by a text."""

import numpy as np

from engine.database.projections.columns.version_columns import Mask, Numbers
from engine.database.read.read_view import ReadView
from engine.database.search.search import SearchSession, question_signals

_SHARE_OF_BEST = 0.6
_MIN_RELEVANCE_WITHOUT_WORDS = 0.35
"""What a hit needs by default: a share of the best one's relevance, and a minimum if it has no word of the text. Short
names are all a little similar in meaning, so the threshold of memories would list most of a catalogue for any word."""


def search_nodes(view: ReadView, mask: Mask, text: str, min_relevance: float | None) -> Numbers:
    """Return the versions in the mask that match, the best first. An empty text lists all, in the order of creation."""
    if not text.strip():
        versions = np.flatnonzero(mask)
        return versions[np.argsort(view.scope.columns.column("root")[versions])]

    ranking = SearchSession(view).search(question_signals(text), mask, min_relevance=min_relevance)
    if min_relevance is None:
        is_close = ranking.relevances >= _MIN_RELEVANCE_WITHOUT_WORDS
        for part in (part for part in ranking.parts if part.name == "words"):
            is_close |= part.raw > 0
        ranking = ranking.select(is_close & (ranking.relevances >= _SHARE_OF_BEST * ranking.relevances.max(initial=0)))
    return ranking.dense_ids.astype(np.int64)
