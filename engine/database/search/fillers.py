"""Find the hits that match a question well and tell nothing: an assistant's stock replies, such as "I don't have any
information about that", and the user's earlier attempts to ask the same."""

import numpy as np

from engine.database.projections.columns.visibility import Mask
from engine.database.read.read_view import ReadView
from engine.database.search.duplicates import is_quotation, read_events
from engine.database.search.question_parser import Question
from engine.database.search.ranking import DenseIds, Ranking
from engine.text.english.grammar import CONTRAST
from engine.text.english.questions import COURTESY, NO_KNOWLEDGE
from engine.text.noise_filter import detect_noise
from engine.text.questions import question_share
from engine.text.roles import read_role
from engine.text.sentences import split_sentences

MIN_REPEAT_RELEVANCE = 0.5
"""Relevance from which an earlier question that nobody answered is taken to ask the same."""
_MAX_STOCK_CHARACTERS = 400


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
