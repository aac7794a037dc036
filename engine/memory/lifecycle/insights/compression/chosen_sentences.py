"""Choose the sentences that summarize a conversation, without a language model.

As in SumBasic, a sentence counts by the words that the conversation repeats, and a word
counts only until a chosen sentence has it. As in contexts, it comes with what it needs and with its later statements.
"""

import math
from collections import Counter
from collections.abc import Mapping

import numpy as np

from engine.memory.context.history import Histories
from engine.memory.context.later_statements import LaterStatements
from engine.memory.context.messages import Sentence, find_terms
from engine.memory.context.surroundings import find_needed
from engine.memory.lifecycle.insights.compression.transcript import Transcript
from engine.text.english import cues
from engine.text.english.grammar import FIRST_PERSON
from engine.text.labels.labels import LASTING, TASKS, Act

_MIN_CHARACTERS, _MAX_CHARACTERS, _SHARE = 300, 1_000, 0.2
"""Bounds of the space for sentences, and between them its share of the conversation."""
_MIN_TERMS, _USUAL_TERMS, _MAX_SENTENCE_CHARACTERS = 3, 8, 300
_MAX_ATTEMPTS = 20
_MIN_SCORE_SHARE = 0.25
"""Share of the best score below which a sentence only fills space."""
_CUE_FACTORS = (FIRST_PERSON, 1.4), (cues.NUMBER, 1.2), (cues.REFERENCE, 0.6)
_LABEL_FACTORS = (
    ((*LASTING, *TASKS), 2.0),
    ((Act.DECISION, Act.CHANGE), 1.4),
    ((Act.EVENT,), 1.5),
    ((Act.SMALLTALK,), 0.2),
)
"""The factor for a sentence that is certain to have one of these labels."""
_NAME_FACTOR, _QUESTION_FACTOR, _REPLY_FACTOR = 1.3, 0.5, 0.3


def choose_sentences(transcript: Transcript) -> list[Sentence]:
    """Return the sentences in the order in which they were said."""
    messages = [message for message in transcript.messages if message not in transcript.logs]
    counts = Counter(term for message in messages for term in {t for each in message.sentences for t in each.terms})
    speakers = find_terms(" ".join(message.author for message in messages))
    weights = {term: math.log1p(count) for term, count in counts.items() if term not in speakers}
    factors = {each: _rate(each) for message in messages for each in message.sentences if _can_stand_alone(each)}
    space = np.clip(_SHARE * sum(len(message.text) for message in messages), _MIN_CHARACTERS, _MAX_CHARACTERS)
    later = LaterStatements(Histories(transcript.corpus))
    chosen: set[Sentence] = set()
    min_score = _MIN_SCORE_SHARE * max((factors[each] * _weigh(each, weights) for each in factors), default=0)
    for _ in range(min(_MAX_ATTEMPTS, len(factors))):
        best = max(factors, key=lambda each: factors[each] * _weigh(each, weights))
        if factors.pop(best) * _weigh(best, weights) <= min_score:
            break
        unit = _complete(transcript, later, best) - chosen
        if (size := sum(len(each.text) for each in unit)) <= space and unit.isdisjoint(transcript.outdated):
            chosen, space = chosen | unit, space - size
            weights |= {term: 0 for each in unit for term in each.terms}
    return sorted(chosen, key=lambda each: (each.message.order, each.number))


def _can_stand_alone(sentence: Sentence) -> bool:
    is_pasted = sentence.message.is_by_person and not sentence.is_own
    is_heading = sentence.text.startswith("#") or sentence.text.rstrip("*").endswith(":")
    has_size = len(sentence.text) <= _MAX_SENTENCE_CHARACTERS and len(sentence.terms) >= _MIN_TERMS
    return has_size and sentence.is_prose and not (is_pasted or is_heading)


def _rate(sentence: Sentence) -> float:
    """Return the factor for what a sentence does: people's decisions and news count most."""
    factor = _QUESTION_FACTOR if sentence.is_question else 1
    if not sentence.message.is_by_person:
        return factor * _REPLY_FACTOR
    factor *= _NAME_FACTOR if sentence.names else 1
    factor *= math.prod(each ** sentence.labels.find_max(labels) for labels, each in _LABEL_FACTORS)
    return factor * math.prod(each for cue, each in _CUE_FACTORS if sentence.has(cue))


def _weigh(sentence: Sentence, weights: Mapping[str, float]) -> float:
    total = math.fsum(weights.get(term, 0) for term in sentence.terms)
    return total / math.sqrt(max(len(sentence.terms), _USUAL_TERMS))


def _complete(transcript: Transcript, later: LaterStatements, sentence: Sentence) -> set[Sentence]:
    """Return a sentence with those that it needs, and with all that may have changed any of them."""
    unit: set[Sentence] = set()
    pending = [sentence]
    while pending:
        needed = set(find_needed(transcript.corpus, pending.pop())) - unit
        unit |= needed
        statements = (statement for each in needed if each.is_own for statement in later.find(each))
        pending += (each.sentence for each in statements if each.is_likely or Act.CHANGE in each.sentence.labels)
    return unit
