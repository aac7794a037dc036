"""What a context leaves out although there is room: sentences that are unlikely to be needed, or tell nothing."""

import math
from collections.abc import Iterator, Sequence
from dataclasses import replace
from enum import Enum

import numpy as np

from engine.database.search.weights import SELECTION_WEIGHTS
from engine.memory.context.candidates import Candidate
from engine.memory.context.corpus import Corpus
from engine.memory.context.messages import Message, Sentence
from engine.memory.context.model_notes import may_have_readings
from engine.memory.context.request import USUAL_TOKENS, Request
from engine.text.annotation.annotation import SURELY_MATERIAL, Attribution
from engine.text.labels.labels import Ask

_ECHO_SHARE = 0.6
"""Share of a sentence's words from which it only repeats the request, or the message to which it replies."""
_MAX_TURN_CHARACTERS = 500


class Omission(Enum):
    """Why a sentence that was scored isn't in a context."""

    IRRELEVANT = "irrelevant"
    REPEATED = "repeated"
    NO_SPACE = "no_space"


def select_likely(request: Request, candidates: Sequence[Candidate]) -> Iterator[Candidate]:
    """Yield those that may be needed, with the score that they had to reach. Scores are log odds, so a clear answer
    leaves little to the others, and a vague request much."""
    weights = SELECTION_WEIGHTS
    is_wide = request.asks_for_several or any(each.is_between_people for each in candidates)
    leniency = weights["several"] * is_wide + 2 * math.log(max(1, request.max_tokens / USUAL_TOKENS))
    total = float(np.logaddexp.reduce([each.score for each in candidates]))
    total -= weights["share, for an order"] * max(each.order for each in candidates)
    # By words alone, even the right sentence may score little.
    floor = -math.inf if request.query.vector is None else weights["floor"]
    for rank, candidate in enumerate(candidates, 1):
        # Each further line needs a larger share than the one before, or a vague request would get everything.
        min_score = max(total + math.log(weights["share"] * rank), -math.inf if candidate.is_close else floor)
        if candidate.score >= min_score - leniency:
            yield replace(candidate, min_score=min_score - leniency)


def find_omission(corpus: Corpus, request: Request, sentence: Sentence) -> Omission | None:
    """Return why a sentence tells nothing, however well it matches: it is small talk, repeats the request, or is an
    assistant's echo of the user."""
    message = sentence.message
    if not message.item.stream or message.is_section or sentence.is_noise:
        return None
    if is_turn_between_people(corpus, message):  # Their questions and compliments lead to what was said.
        return None
    if sentence.is_small_talk or _is_decoy(corpus, request, sentence):
        return Omission.IRRELEVANT
    if message.is_by_person:
        is_same_request = sentence.asks and message.terms <= request.terms and _overlaps(request.terms, message.terms)
        return Omission.REPEATED if is_same_request and not request.question.asks_for_questions else None
    previous = None if request.asks_for_reply else corpus.find_neighbour(message, is_next=False)
    if previous and previous.is_by_person and not any(each.asks for each in previous.sentences):
        return Omission.REPEATED if _overlaps(sentence.terms, previous.terms) else None
    return None


def _is_decoy(corpus: Corpus, request: Request, sentence: Sentence) -> bool:
    """Return whether a request is about the user's life, and a sentence, or the message that it replies to, is surely
    fiction or somebody else's text. That takes a language model, which has checked the doubtful ones."""
    if not (may_have_readings(corpus.view) and request.labels.select((Ask.ADVICE, Ask.PROFILE, Ask.TASKS))):
        return False
    message = sentence.message
    source = message if message.is_by_person else corpus.find_neighbour(message, is_next=False)
    if source is None or source.annotation is None or _overlaps(request.terms, source.terms):
        return False
    read = [sentence.annotation] if source is message else source.annotation.sentences
    return any(each.find_max((Attribution.MATERIAL, Attribution.FICTION)) >= SURELY_MATERIAL for each in read)


def is_turn_between_people(corpus: Corpus, message: Message) -> bool:
    neighbours = (corpus.find_neighbour(message, is_next=is_next) for is_next in (False, True))
    is_turn = message.is_by_person and len(message.text) <= _MAX_TURN_CHARACTERS
    return is_turn and any(each and each.is_by_person and each.author != message.author for each in neighbours)


def _overlaps(terms: frozenset[str], others: frozenset[str]) -> bool:
    return len(terms & others) >= _ECHO_SHARE * len(terms)
