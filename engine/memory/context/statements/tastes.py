"""Read what a sentence likes, dislikes or gives up, and whether a later one has the last word on that."""

from typing import NamedTuple
from weakref import WeakKeyDictionary

import numpy as np

from engine.memory.context.messages import NEGATIONS, Sentence, find_terms
from engine.memory.context.statements.statement import OTHER_TOPIC, FindNeighbour, Statement
from engine.text.english import circumstances as english
from engine.text.english import cues
from engine.text.folding import fold
from engine.text.labels.labels import MIN_PROBABILITY, Act, Probabilities, Subject

SUBJECTS = (
    Subject.FOOD, Subject.DRINK, Subject.SCREEN, Subject.MUSIC, Subject.READING, Subject.GAMES, Subject.TRAVEL,
    Subject.HOBBIES, Subject.EXERCISE, Subject.CLOTHES,
)  # fmt: skip
_MIN_TASTE, _LIKELY_TASTE, _CLEAR_TASTE, _CERTAIN_TASTE = 0.2, 0.45, 0.6, 0.75
_POSSIBLE_SUBJECT, _MIN_SUBJECT, _MEDIUM = 0.11, 0.25, 0.3
_NAMING_TERMS = 3
"""After so many terms, a pronoun may mean one of them."""
_MAX_CHAT_CHARACTERS = 400
"""In a longer message, a liking without "I" is usually that of a character."""
_ASIDE_REACH = 6
"""Messages before a sentence whose taste its pronoun may mean."""
NO_THINGS = find_terms(" ".join(english.NO_THINGS)) | NEGATIONS
_BORROWED = 0.8
"""What the subject of the reply counts. The classifier knows no titles or artists, but a reply often explains them."""


class Things(NamedTuple):
    """The terms of what a sentence likes or dislikes now, and of what it no longer likes."""

    present: frozenset[str]
    given_up: frozenset[str]


_things: WeakKeyDictionary[Sentence, Things] = WeakKeyDictionary()


def may_tell_taste(sentence: Sentence) -> bool:
    """A title may be in quotation marks, but not the liking."""
    has_label = sentence.labels[Act.TASTE] >= _MIN_TASTE or sentence.annotation[Act.TASTE] >= _CERTAIN_TASTE
    is_change = sentence.labels.find_max((Act.CHANGE, Act.CORRECTION)) >= MIN_PROBABILITY
    if sentence.is_question or not (has_label or is_change):
        return False
    own = fold(sentence.sincere_words)
    if english.GIVING_UP.search(own) or english.STRONG_LIKING.search(own):
        return True
    is_whole = sentence.sincere_words == sentence.message.text[sentence.start : sentence.end]
    return has_label and (is_whole or english.LIKING.search(own) is not None)


def read_taste(sentence: Sentence, find_neighbour: FindNeighbour) -> Statement | None:
    """Return the statement of a sentence that clearly tells a taste or its end."""
    taste = read_possible_taste(sentence, find_neighbour)
    return taste if taste and _is_clear(taste) else None


def read_possible_taste(sentence: Sentence, find_neighbour: FindNeighbour) -> Statement | None:
    if not may_tell_taste(sentence) or _refers_back(sentence, find_neighbour):
        return None
    probabilities, things = read_subjects(sentence, find_neighbour), read_things(sentence)
    subjects = [each for each, value in zip(SUBJECTS, probabilities, strict=True) if value >= _POSSIBLE_SUBJECT]
    topic = SUBJECTS[int(probabilities.argmax())].name.lower() if probabilities.max() >= _MIN_SUBJECT else OTHER_TOPIC
    return Statement(sentence, Act.TASTE, topic, subjects, bool(things.given_up) and not things.present)


def read_things(sentence: Sentence) -> Things:
    if (things := _things.get(sentence)) is None:
        present, given_up = _split_things(sentence.lower)
        present |= sentence.names - given_up - NO_THINGS  # "I read Emma, and I love how it ends."
        things = _things[sentence] = Things(present, given_up)
    return things


def _split_things(text: str) -> tuple[frozenset[str], frozenset[str]]:
    things: set[str] = set()
    given_up: set[str] = set()
    clauses = [each for each in english.CLAUSE_END.split(text) if each.strip()]
    for clause in clauses:
        liking = english.LIKING.search(clause)
        terms = _find_things(clause[liking.end() :] if liking else clause)
        if english.GIVING_UP.search(clause):
            given_up |= terms
        elif liking and not english.PRONOUN.match(clause[liking.end() :].lstrip()):
            things |= terms  # In "I used to like jazz, but I can't get into it", nothing new is liked.
    is_whole = not (things or given_up or english.GIVING_UP.search(text))
    return frozenset(_find_things(text) if is_whole else things - given_up), frozenset(given_up)


def _find_things(text: str) -> frozenset[str]:
    return find_terms(english.LIKING.sub(" ", english.GIVING_UP.sub(" ", text))) - NO_THINGS


def read_subjects(sentence: Sentence, find_neighbour: FindNeighbour) -> Probabilities:
    """Return the probability of each of `SUBJECTS`."""
    reply = find_neighbour(sentence.message, True)
    subjects = np.array([sentence.labels[subject] for subject in SUBJECTS], np.float32)
    for name, cue in english.MEDIA.items():
        subjects[SUBJECTS.index(Subject(name))] += _MEDIUM * sentence.has(cue)
    for other in [*sentence.message.sentences, *(reply.sentences[:2] if reply and not reply.is_by_person else ())]:
        if subjects.max() < 2 * MIN_PROBABILITY:
            subjects = np.maximum(subjects, [_BORROWED * other.labels[each] for each in SUBJECTS], dtype=np.float32)
    return subjects


def _refers_back(sentence: Sentence, find_neighbour: FindNeighbour) -> bool:
    """Return whether a sentence only says more about an earlier one: "I find his style too frantic"."""
    if sentence.names or not sentence.has(english.PRONOUN):
        return False
    earlier, message = sentence.message.sentences[: sentence.number], sentence.message
    for _ in range(_ASIDE_REACH):
        if previous := find_neighbour(message, False):
            earlier, message = earlier + previous.sentences * previous.is_by_person, previous
    pronoun = (english.PRONOUN if any(map(may_tell_taste, earlier)) else english.PERSON_PRONOUN).search(sentence.lower)
    return pronoun is not None and len(_find_things(sentence.lower[: pronoun.start()])) < _NAMING_TERMS


def _is_clear(taste: Statement) -> bool:
    sentence, has_subject = taste.sentence, taste.topic != OTHER_TOPIC
    probability = sentence.labels[Act.TASTE]
    if not any(read_things(sentence)) or english.OTHER_PERSON.match(sentence.lower):
        return False
    if sentence.has(cues.REFERENCE) and not sentence.names:
        return False
    if (
        not (sentence.is_about_speaker or sentence.message.is_note)
        and len(sentence.message.text) > _MAX_CHAT_CHARACTERS
    ):
        return False
    if sentence.annotation[Act.TASTE] >= _CERTAIN_TASTE and sentence.is_about_speaker:
        return True
    if Act.SMALLTALK in sentence.labels or (not has_subject and probability < _CLEAR_TASTE and not sentence.names):
        return False
    if sentence.has(english.STRONG_LIKING) or sentence.has(english.GIVING_UP):
        return bool(sentence.names) or probability >= _MIN_TASTE
    if sentence.asks:
        return False
    if not has_subject:
        return min(probability, 2 * sentence.annotation[Act.TASTE]) >= _CLEAR_TASTE
    if sentence.has(english.LIKING):
        return probability >= MIN_PROBABILITY
    return probability >= _LIKELY_TASTE and sentence.labels.find_max(taste.subjects) >= _MIN_SUBJECT


def has_last_word(later: Sentence, earlier: Sentence) -> bool:
    """Return whether a later sentence is about all that an earlier one is. If that names two authors and the later only
    one, both stay."""
    old, new = read_things(earlier), read_things(later)
    matter = old.present or old.given_up
    if names := matter & earlier.names - NO_THINGS:
        return 3 * len(names & later.terms) >= 2 * len(names)
    others = (new.given_up, new.present if Act.CHANGE in later.labels else frozenset())
    return any(2 * len(matter & each) > min(len(matter), len(each)) for each in others)


def is_emphatic(sentence: Sentence) -> bool:
    return bool(sentence.names) or sentence.has(english.STRONG_LIKING) or sentence.labels[Act.TASTE] >= _CLEAR_TASTE
