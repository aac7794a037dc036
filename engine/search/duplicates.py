"""Find the hits of a question that only repeat a better one: a stock reply, or what a user asks in every chat."""

import numpy as np

from engine.projections.columns.visibility import Mask, isin_codes
from engine.read.read_view import ReadView
from engine.search.ranking import DenseIds, Scores
from engine.text.noise_filter import detect_noise


def find_duplicates(view: ReadView, dense_ids: DenseIds, fingerprints: Scores) -> Mask:
    """Return which of these hits, best first, are duplicates of an earlier one: memories of events with the same
    text, owner and author. Only hits that share their fingerprint with another one are read.

    "I ran today" on two days tells of two runs, and "Yes." answers another question each time, so these all stay.
    """
    columns, is_duplicate = view.scope.columns, np.zeros(len(dense_ids), np.bool_)
    is_quotation = isin_codes(columns.column("kind")[dense_ids], [columns.codes.get("Memory", -1)])
    indexes = np.flatnonzero(is_quotation & (columns.column("stream")[dense_ids] > 0))
    _, groups, counts = np.unique(fingerprints[indexes], return_inverse=True, return_counts=True)
    indexes = indexes[counts[groups] > 1]
    first_roots: dict[tuple[object, ...], int] = {}
    for index, memory in zip(indexes.tolist(), view.items(dense_ids[indexes].tolist()), strict=True):
        text, author, happened = (memory.properties.get(name) for name in ("text", "author", "happened_from"))
        # Versions of one memory, in a search WITH HISTORY, all stay too.
        first_root = first_roots.setdefault((text, memory.owner, author, happened), memory.root)
        is_duplicate[index] = first_root != memory.root and detect_noise(str(text)) is None
    return is_duplicate
