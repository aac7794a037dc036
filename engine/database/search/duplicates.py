"""Find the hits of a question that only repeat a better one: a stock reply, or what a user asks in every chat."""

from collections.abc import Callable, Sequence

import numpy as np

from engine.database.projections.columns.visibility import Mask, isin_codes
from engine.database.projections.texts.documents import Hits
from engine.database.read.read_view import ReadView
from engine.database.search.ranking import DenseIds, Scores
from engine.model.state import ItemState
from engine.runtime.refusals import RefusedError
from engine.text.noise_filter import detect_noise
from engine.text.questions import question_share
from engine.text.roles import read_role

MAX_COMPARED_MATCHES = 5_120
"""The best matches of a signal among which duplicates are skipped. Each duplicate has to be read."""
_MIN_CROWD = 8
"""Matches with one score from which they may crowd out others. Fewer aren't worth another search."""


def search_distinct(view: ReadView, search: Callable[[int], Hits], limit: int) -> Hits:
    """Return the best `limit` matches of a signal, and one more for each duplicate among them, so that a text that was
    often repeated can't take all places. `search` returns a given number of matches, best first."""
    count = limit
    while True:
        dense_ids, scores = search(count)
        if len(dense_ids) < limit:
            return dense_ids, scores
        is_distinct = ~find_duplicates(view, dense_ids, scores.round(5), _MIN_CROWD)
        if is_distinct.sum() >= limit or len(dense_ids) < count or count >= MAX_COMPARED_MATCHES or view.is_overdue():
            is_chosen = is_distinct & (is_distinct.cumsum() <= limit)
            # These duplicates stay candidates: each has other neighbours, and one of those may be the answer.
            is_chosen[:limit] = True
            return dense_ids[is_chosen], scores[is_chosen]
        count = min(4 * count, MAX_COMPARED_MATCHES)


def find_duplicates(view: ReadView, dense_ids: DenseIds, fingerprints: Scores, min_count: int = 2) -> Mask:
    """Return which of these hits, best first, are duplicates of an earlier one: memories of events with the same text,
    owner, author, role and metadata. Only hits of which `min_count` share a fingerprint are read.

    "I ran today" on two days tells of two runs, and "Yes." answers another question each time, so these all stay.
    """
    is_duplicate = np.zeros(len(dense_ids), np.bool_)
    indexes = np.flatnonzero(is_quotation(view, dense_ids))
    if len(indexes) - len(set(fingerprints[indexes].tolist())) + 1 < min_count:
        return is_duplicate
    _, groups, counts = np.unique(fingerprints[indexes], return_inverse=True, return_counts=True)
    indexes = indexes[counts[groups] >= min_count]
    repeats: dict[tuple[object, ...], list[tuple[int, ItemState]]] = {}
    for index, memory in zip(indexes.tolist(), view.items(dense_ids[indexes].tolist()), strict=True):
        text, author, happened = (memory.properties.get(name) for name in ("text", "author", "happened_from"))
        repeats.setdefault((text, memory.owner, author, happened), []).append((index, memory))
    groups_of_repeats = [group for key, group in repeats.items() if len(group) > 1 and not detect_noise(str(key[0]))]
    events = iter(read_events(view, [memory for group in groups_of_repeats for _, memory in group]))
    for group in groups_of_repeats:
        # Metadata may say what a statement is about, such as a project. A question tells nothing either way.
        is_question = question_share(str(group[0][1].properties.get("text"))) == 1
        first_roots: dict[tuple[object, ...], int] = {}
        for (index, memory), event in zip(group, events, strict=False):
            metadata = None if is_question else repr([each.properties.get("metadata") for each in (memory, event)])
            first_root = first_roots.setdefault((read_role(event.properties.get("role")), metadata), memory.root)
            # Versions of one memory, in a search WITH HISTORY, all stay too.
            is_duplicate[index] = first_root != memory.root
    return is_duplicate


def is_quotation(view: ReadView, dense_ids: DenseIds) -> Mask:
    """Return which of these versions are memories of a message in a stream."""
    columns = view.scope.columns
    is_memory = isin_codes(columns.column("kind")[dense_ids], [columns.codes.get("Memory", -1)])
    mask: Mask = is_memory & (columns.column("stream")[dense_ids] > 0)
    return mask


def read_events(view: ReadView, memories: Sequence[ItemState]) -> list[ItemState]:
    """Return the event that each memory quotes, or the memory itself if none can be read."""
    try:
        sources = view.sources(memory.root for memory in memories) if memories else {}
    except RefusedError:
        return list(memories)
    return [next(iter(sources[memory.root]), memory) for memory in memories]
