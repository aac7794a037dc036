"""Whether a message returns to a matter, as a sum of weak signs. None of them decides alone."""

import math
from collections.abc import Mapping

import numpy as np

from engine.memory.tracking.threads import passages
from engine.memory.tracking.threads.thread import Archive, Matter
from engine.memory.tracking.threads.wording import MATTER_TERMS, find_words, read_wording
from engine.memory.tracking.turns import Turn
from engine.text.english import threads as english
from engine.text.labels.labels import TASKS, Act, Ask, Subject, to_signal

_BIAS = -8.6
THREAD_WEIGHTS = {
    "own_words": 2.5,
    "edit_of_own_words": 2.4,
    "name_in_front": 1.9,
    "name_as_heading": 2.0,
    "same_sort": 1.2,
    "similarity": 5.0,
    "both_travel": 5.0,
    "says_again": 1.5,
    "edit": 0.6,
    "change": 1.6,
    "known_matter": 0.6,
    "decision": 1.0,
    "log": -1.0,
    "task": -1.0,
    "taste": -2.0,
    "length": -1.2,
    "question": -3.0,
    "is_thread": 1.1,
    "is_one_message": -2.2,
    "has_details": 2.2,
    "begins_as_matter": 1.4,
    "begins_as_to_do": -3.5,
    "begins_as_other_talk": -1.6,
}
"""Log odds, near those of a logistic regression on model-written chats. A missed return costs three false ones."""
_RARITY_HITS, _MAX_CHECKED_WORDS = 8, 8
_USUAL_SIMILARITY, _MAX_SIMILARITY = 0.35, 0.6
"""Sentences that are more alike than that are a formula, such as a greeting."""
_SHORT_WORDS = 9
"""A longer message has some rare word in common with anything."""
_USUAL_TERMS, _MAX_TERMS = 16, 24
_FIRST_SOURCES, _COMPARED_SOURCES = 2, 8
_LOGS = Act.AMOUNT, Act.TASTE, Act.DONE, Act.HEALTH
_QUESTIONS = Ask.ADVICE, Ask.GENERAL
_DECISIONS = Act.DECISION, Act.CHANGE, Act.CORRECTION, Ask.DRAFT


def score_return(turn: Turn, matter: Matter, archive: Archive) -> float:
    """Return the log odds that a message takes up a matter of other conversations; if they are negative, at most."""
    signs = _read_message(turn) | _read_matter(matter) | _compare(turn, matter)
    words = passages.read_reference(turn) | passages.read_words(turn)
    shared = [term for term in words if term in matter.terms and term.isalpha()][:_MAX_CHECKED_WORDS]

    # Each share takes a search. Most candidates fail before the last one, even if the other words were rare.
    shares = dict.fromkeys(shared, 1.0)
    for term in shared:
        if (score := _add_up(signs | _weigh_words(turn, matter, shares))) <= 0:
            return score
        shares[term] = _measure_share(words[term], matter, turn, archive)
    return _add_up(signs | _weigh_words(turn, matter, shares))


def _add_up(signs: Mapping[str, float]) -> float:
    return _BIAS + sum(THREAD_WEIGHTS[name] * value for name, value in signs.items())


def _read_message(turn: Turn) -> dict[str, float]:
    sentences = passages.list_sentences(turn)
    wordings, labels = [*map(read_wording, sentences)], [each.labels for each in sentences]
    return {
        "edit": any(read_wording(each).is_edit and not passages.is_aside(each) for each in sentences),
        "change": any(each.is_change for each in wordings),
        "known_matter": any(each.has(english.KNOWN_MATTER) for each in wordings),
        "says_again": any(each.has(english.AGAIN) for each in wordings),
        "decision": max(to_signal(each.find_max(_DECISIONS)) for each in labels),
        "log": min(each.find_max(_LOGS) for each in labels),
        "task": max(each.find_max(TASKS) for each in labels),
        "taste": max(each[Act.TASTE] for each in labels),
        "length": math.log(max(1, len(passages.read_words(turn)) / _SHORT_WORDS)),
        "question": max(each.find_max(_QUESTIONS) for each in labels),
    }


def _read_matter(matter: Matter) -> dict[str, float]:
    firsts = [each.turn for each in matter.sources[:_FIRST_SOURCES]]
    labels = [[each.labels for each in passages.list_sentences(turn)] for turn in firsts]
    other = (*_LOGS, *_QUESTIONS, Act.ABOUT, Act.GOAL)
    return {
        "is_thread": len(matter.conversations) > 1,
        "is_one_message": len(matter.sources) == 1,
        "has_details": math.log(max(1, min(len(matter.terms), _MAX_TERMS)) / _USUAL_TERMS),
        "begins_as_matter": any(map(passages.opens_matter, firsts)),
        "begins_as_to_do": sum(max((each[Act.TO_DO] for each in own), default=0) for own in labels) / len(labels),
        "begins_as_other_talk": max((each.find_max(other) for each in labels[0]), default=0),
    }


def _compare(turn: Turn, matter: Matter) -> dict[str, float]:
    vectors = [each.turn.vectors for each in matter.sources[:_COMPARED_SOURCES]]
    cosines = [np.max(each @ turn.vectors.T) for each in vectors if each.size and turn.vectors.size]
    travel = max(to_signal(each.labels[Subject.TRAVEL]) for each in passages.list_sentences(turn))
    return {
        "same_sort": bool(passages.read_reference(turn).keys() & MATTER_TERMS & matter.sorts.keys()),
        "similarity": min(float(max(cosines, default=_USUAL_SIMILARITY)), _MAX_SIMILARITY) - _USUAL_SIMILARITY,
        "both_travel": travel * matter.is_trip,
    }


def _weigh_words(turn: Turn, matter: Matter, shares: Mapping[str, float]) -> dict[str, float]:
    """`shares` tell for each shared term how much it belongs to the matter. A name is a term of its first message."""
    names = {term: shares[term] for term in matter.names & shares.keys()}
    wordings = [*map(read_wording, passages.list_sentences(turn))]
    edits = [each.words for each in wordings if each.is_edit and each.words]
    heading = english.HEADING.match(wordings[0].text)
    return {
        "edit_of_own_words": max((sum(shares.get(term, 0) for term in each) / len(each) for each in edits), default=0),
        "own_words": math.hypot(*shares.values()),
        "name_in_front": max((names.get(term, 0) for term in passages.read_reference(turn)), default=0),
        "name_as_heading": max((names.get(term, 0) for term in find_words(heading[0] if heading else "")), default=0),
    }


def _measure_share(word: str, matter: Matter, before: Turn, archive: Archive) -> float:
    """Return the share of the earlier conversations with a word that are about a matter. What was bought for it
    doesn't count against it, unless the word is only known from purchases, like the name of a shop."""
    hits = [hit for hit in archive.search(word, before, _RARITY_HITS) if hit.conversation != before.conversation]
    own = {hit.conversation for hit in hits} & matter.conversations
    told = {hit.conversation for hit in hits if not _is_amount(hit)}
    others = (told if told & own else {hit.conversation for hit in hits}) - own
    return len(own) / max(1, len(own) + len(others))


def _is_amount(turn: Turn) -> bool:
    return any(Act.AMOUNT in each.labels for each in passages.list_sentences(turn))
