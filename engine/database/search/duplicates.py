"""Find the hits that match a question well and tell nothing new.

A duplicate repeats a better hit, such as what a user asks in every chat. A filler is an assistant's stock reply, such
as "I don't have any information about that", or an earlier attempt of the user to ask the same.
"""

from collections.abc import Callable, Sequence

import numpy as np

from engine.database.projections.columns.version_columns import Mask, isin_codes
from engine.database.projections.texts.documents import Hits
from engine.database.read.read_view import ReadView
from engine.database.search.question_parser import Question
from engine.database.search.ranking import DenseIds, Ranking, Scores
from engine.model.state import ItemState
from engine.runtime.refusals import RefusedError
from engine.text.english.grammar import CONTRAST
from engine.text.english.questions import COURTESY, NO_KNOWLEDGE
from engine.text.measures import question_share
from engine.text.noise_filter import detect_noise
from engine.text.roles import read_role
from engine.text.sentences import split_sentences

MAX_COMPARED_MATCHES = 5_120
"""The best matches of a signal among which duplicates are skipped. Each duplicate has to be read."""
_MIN_CROWD = 8
"""Matches with one score from which they may crowd out others. Fewer aren't worth another search."""
MIN_REPEAT_RELEVANCE = 0.5
"""Relevance from which an earlier question that nobody answered is taken to ask the same."""
_MAX_STOCK_CHARACTERS = 400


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


def is_stock_reply(text: str) -> bool:
    """Return whether an English text says that its speaker doesn't know, and beside that only apologizes, asks or
    offers help. "I have no access to your calendar, but you said Friday" tells something."""
    text = text[: _MAX_STOCK_CHARACTERS + 1].replace("’", "'")
    # Every search tests hundreds of texts, and this is much faster than the pattern.
    is_negated = "n't" in text or "not" in text or " no " in text or "never" in text or "unable" in text
    if len(text) > _MAX_STOCK_CHARACTERS or not is_negated or not NO_KNOWLEDGE.search(text):
        return False
    clauses = (clause for sentence in split_sentences(text) for clause in CONTRAST.split(sentence))
    return all(
        NO_KNOWLEDGE.search(clause) or COURTESY.match(clause) or question_share(clause) or detect_noise(clause)
        for clause in clauses
    )


def find_stock_replies(view: ReadView, dense_ids: DenseIds) -> Mask:
    """Return which of these versions are stock replies of an assistant."""
    is_stock = np.zeros(len(dense_ids), np.bool_)
    indexes = np.flatnonzero(is_quotation(view, dense_ids) & (view.stores.texts.traits.passage_counts(dense_ids) == 1))
    if not len(indexes):
        return is_stock
    memories = {
        index: memory
        for index, memory in zip(indexes.tolist(), view.items(dense_ids[indexes].tolist()), strict=True)
        if is_stock_reply(str(memory.properties.get("text")))
    }
    events = read_events(view, list(memories.values()))
    is_stock[list(memories)] = [read_role(event.properties.get("role")) == "assistant" for event in events]
    return is_stock


def find_fillers(
    view: ReadView, question: Question, ranking: Ranking, following: DenseIds, stock_replies: DenseIds
) -> Mask:
    """Return which hits are stock replies or questions without an answer, except for the best reply and the best
    question of each speaker: that something was asked before is worth knowing once. `following` has the next item of
    each hit in its stream, or 0."""
    dense_ids = ranking.dense_ids
    is_question = view.stores.texts.traits.question_shares(dense_ids) == 1
    if not len(stock_replies) and not is_question.any():
        return np.zeros(len(dense_ids), np.bool_)
    is_stock, is_unanswered = np.isin(dense_ids, stock_replies), np.isin(following, stock_replies)
    if question_share(question.text):  # Keywords may look for questions, as in the tickets of a help desk.
        is_unanswered |= (following == 0) & (ranking.relevances >= MIN_REPEAT_RELEVANCE)
    is_unanswered &= is_question & ~is_stock
    is_filler = is_stock & (is_stock.cumsum() > 1)
    indexes = np.flatnonzero(is_unanswered & is_quotation(view, dense_ids))
    first_roots: dict[tuple[object, ...], int] = {}
    for index, memory in zip(indexes.tolist(), view.items(dense_ids[indexes].tolist()), strict=True):
        # "I moved to Graz. Where do I register?" tells something.
        if all(map(question_share, split_sentences(str(memory.properties.get("text"))))):
            speaker = memory.owner, memory.properties.get("author")
            is_filler[index] = first_roots.setdefault(speaker, memory.root) != memory.root
    return is_filler
