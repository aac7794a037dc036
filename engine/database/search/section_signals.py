"""Signals for the sections of documents, which differ from messages: they have a place, and may lack a vector."""

import numpy as np

from engine.database.projections.columns.version_columns import Mask
from engine.database.projections.texts.terms import tokenize
from engine.database.projections.texts.word_query import WordQuery
from engine.database.read.read_view import ReadView
from engine.database.search.ranking import DenseIds, Scores
from engine.model.documents import read_folder, read_metadata

_UNRELATED_COSINE, _COSINE_OF_WORDS = 0.3, 0.35
"""The line that tells a cosine from a share of the request's words, on the scale of the reference model. It was
fitted on the candidates for 300 questions about knowledge bases."""
_MIN_COMPARED = 5
"""The number of known cosines that move that line halfway to their own level."""


def match_sections(view: ReadView, words: WordQuery, dense_ids: DenseIds) -> Scores:
    """Return the share of the words that each section has anywhere, or in the names of its folders. BM25 scores single
    passages, so a row of a table gets nothing there for its header, its headings or its product."""
    shares = words.all_shares
    has_word = np.zeros((len(dense_ids), len(shares)), np.bool_)
    has_word[:, : len(words.word_shares)] = words.find_words(dense_ids)

    folder_words: dict[str, list[bool]] = {}
    for row, item in enumerate(view.items(dense_ids.tolist())):
        if folder := read_folder(read_metadata(item)):
            if folder not in folder_words:
                terms = set(tokenize(folder))
                folder_words[folder] = [term in terms for term in shares]
            has_word[row] |= np.array(folder_words[folder], np.bool_)

    matches: Scores = has_word.astype(np.float32) @ np.array(list(shares.values()), np.float32)
    return matches


def estimate_cosines(cosines: Scores, has_vector: Mask, word_shares: Scores) -> Scores:
    """Return the cosines, with the one that its share of the words suggests for each text without a vector. With 0, the
    first pages that get vectors would come before all others.

    >>> estimate_cosines(np.zeros(2), np.array([False, False]), np.array([0, 1])).round(2).tolist()
    [0.3, 0.65]
    """
    estimates = _UNRELATED_COSINE + _COSINE_OF_WORDS * word_shares

    # The level of cosines differs from one request to the next.
    residuals = (cosines - estimates)[has_vector]
    level = residuals.sum() / (len(residuals) + _MIN_COMPARED)
    return np.where(has_vector, cosines, estimates + level)
