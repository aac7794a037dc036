"""A user's present tastes in their own words: of all that they have said about one thing, the latest sentence."""

from collections.abc import Sequence
from dataclasses import dataclass
from functools import cached_property

import numpy as np

from engine.context.history import History
from engine.context.messages import NEGATIONS, Sentence, find_terms
from engine.context.own_sentences import is_withdrawn, read_own_sentences
from engine.profiles.profile import Profile
from engine.text.english import circumstances as english
from engine.text.english import cues
from engine.text.folding import fold
from engine.text.labels.labels import MIN_PROBABILITY, Act, Labels, Probabilities, Subject, to_signal

SUBJECTS = (
    Subject.FOOD, Subject.DRINK, Subject.SCREEN, Subject.MUSIC, Subject.READING, Subject.GAMES, Subject.TRAVEL,
    Subject.HOBBIES, Subject.EXERCISE, Subject.CLOTHES,
)  # fmt: skip
_MAX_SENTENCES = 300
_MIN_TASTE, _LIKELY_TASTE, _CLEAR_TASTE, _MIN_SUBJECT = 0.2, 0.45, 0.6, 0.25
_MIN_MATCH, _MEDIUM = 0.1, 0.3
_NAMING_TERMS = 3
"""After so many terms, a pronoun may mean one of them."""
_MAX_UNPLACED = 5
"""Tastes of no known subject that come with those of a request."""
_MAX_PRAISE_READ, _PRAISED, _MIN_PRAISE = 60, 0.4, 0.08
_NO_THINGS = find_terms(" ".join(english.NO_THINGS)) | NEGATIONS
_BORROWED = 0.8
"""What the subject of the reply counts. The classifier knows no titles or artists, but a reply often explains them."""


@dataclass(eq=False)
class Taste:
    """`subjects` has the probability of each of `SUBJECTS`. `things` are the terms of what it likes or dislikes
    now, and `given_up` those of what it no longer likes."""

    sentence: Sentence
    subjects: Probabilities
    things: frozenset[str]
    given_up: frozenset[str]
    is_outdated: bool = False

    @cached_property
    def subject(self) -> Subject | None:
        return SUBJECTS[int(self.subjects.argmax())] if self.subjects.max() >= _MIN_SUBJECT else None

    @property
    def is_present(self) -> bool:
        """Whether it tells of a taste that holds, and not only of the end of one."""
        return bool(self.things) or not self.given_up


def find_tastes(history: History, profile: Profile | None) -> list[Taste]:
    """Return the sentences about tastes that can be understood alone, the latest first."""
    sentences = sorted(_read_sentences(history, profile), key=lambda each: (each.message.order, each.number))
    history.corpus.load_neighbours([each.message.item.dense for each in sentences])
    tastes: list[Taste] = []
    previous = None
    for sentence in sentences:
        things, given_up = _read_things(sentence.lower)
        if not (things - sentence.names or given_up) and sentence.has(english.GIVING_UP):
            things, given_up = frozenset(), sentence.names  # "As for Verdi, I used to like him."
        things |= sentence.names - given_up - _NO_THINGS  # "I read Emma, and I love how it ends."
        taste = Taste(sentence, _read_subjects(history, sentence), things, given_up)
        is_aside = previous is not None and previous.message.item.stream == sentence.message.item.stream
        previous = sentence
        pronoun = (english.PRONOUN if is_aside else english.PERSON_PRONOUN).search(sentence.lower)
        refers = pronoun and len(_find_things(sentence.lower[: pronoun.start()])) < _NAMING_TERMS
        if refers and not sentence.names and not _names_its_end(sentence):
            continue  # It only says more about the one before: "I find his style too frantic."
        outdated = [each for each in tastes if _is_outdated(each, taste)]
        for each in outdated:
            each.is_outdated, taste.subjects = True, np.maximum(taste.subjects, each.subjects)
        if outdated or _is_taste(taste):
            taste.is_outdated = bool(things) and is_withdrawn(history.corpus, sentence, Act.TASTE)
            tastes.append(taste)
    return tastes[::-1]


def _read_sentences(history: History, profile: Profile | None) -> list[Sentence]:
    is_possible = history.read_probabilities(Act.TASTE) >= _MIN_TASTE
    is_possible |= history.read_probabilities(Act.CHANGE, Act.CORRECTION) >= MIN_PROBABILITY
    for _, rows, _ in history.find_terms(sorted(find_terms(" ".join(english.TASTE_WORDS)))):
        is_possible[rows] = True
    rows = np.flatnonzero(is_possible & ~history.rows["question"])
    rows = rows[np.argsort(history.read_column("valid_from")[rows], kind="stable")][-_MAX_SENTENCES:]
    return list(filter(_may_tell_taste, read_own_sentences(history, profile, rows, None)))


def _may_tell_taste(sentence: Sentence) -> bool:
    """A title may be in quotation marks, but not the liking."""
    own = fold(sentence.sincere_words)
    if english.GIVING_UP.search(own) or english.STRONG_LIKING.search(own):
        return True
    is_whole = sentence.sincere_words == sentence.message.text[sentence.start : sentence.end]
    return sentence.labels[Act.TASTE] >= _MIN_TASTE and (is_whole or english.LIKING.search(own) is not None)


def _read_things(text: str) -> tuple[frozenset[str], frozenset[str]]:
    """Return the terms of what a sentence likes or dislikes now, and of what it gives up."""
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
    return find_terms(english.LIKING.sub(" ", english.GIVING_UP.sub(" ", text))) - _NO_THINGS


def _read_subjects(history: History, sentence: Sentence) -> Probabilities:
    reply = history.corpus.find_neighbour(sentence.message, is_next=True)
    subjects = np.array([sentence.labels[subject] for subject in SUBJECTS], np.float32)
    for name, cue in english.MEDIA.items():
        subjects[SUBJECTS.index(Subject(name))] += _MEDIUM * sentence.has(cue)
    for other in [*sentence.message.sentences, *(reply.sentences[:2] if reply and not reply.is_by_person else ())]:
        if subjects.max() < 2 * MIN_PROBABILITY:
            subjects = np.maximum(subjects, [_BORROWED * other.labels[each] for each in SUBJECTS], dtype=np.float32)
    return subjects


def _names_its_end(sentence: Sentence) -> bool:
    """Return whether the first clause of a sentence gives up something that it names."""
    clause = english.CLAUSE_END.split(sentence.lower)[0]
    return bool(english.GIVING_UP.search(clause) and _find_things(clause) and not english.PRONOUN.search(clause))


def _is_taste(taste: Taste) -> bool:
    sentence, probability = taste.sentence, taste.sentence.labels[Act.TASTE]
    if not (taste.things or taste.given_up) or english.OTHER_PERSON.match(sentence.lower):
        return False
    if sentence.has(cues.REFERENCE) and not sentence.names:
        return False
    if Act.SMALLTALK in sentence.labels or (
        taste.subject is None and probability < _CLEAR_TASTE and not sentence.names
    ):
        return False
    if sentence.has(english.STRONG_LIKING) or sentence.has(english.GIVING_UP):
        return bool(sentence.names) or probability >= _MIN_TASTE or taste.subject is not None
    if sentence.asks or taste.subject is None:
        return not sentence.asks and probability >= _CLEAR_TASTE
    if sentence.has(english.LIKING):
        return probability >= MIN_PROBABILITY
    return probability >= _LIKELY_TASTE and sentence.labels[taste.subject] >= _MIN_SUBJECT


def _is_outdated(earlier: Taste, later: Taste) -> bool:
    """Return whether a later sentence has the last word on all that an earlier one is about. If that names two authors
    and the later only one, both stay."""
    matter = earlier.things or earlier.given_up
    if names := matter & earlier.sentence.names - _NO_THINGS:
        return 3 * len(names & later.sentence.terms) >= 2 * len(names)
    others = (later.given_up, later.things if Act.CHANGE in later.sentence.labels else frozenset())
    return any(2 * len(matter & each) > min(len(matter), len(each)) for each in others)


def select_tastes(tastes: Sequence[Taste], request: Labels) -> list[Taste]:
    """Return the last words on the tastes of a request's subjects: first the present ones, and of those first what has
    a name, since "I prefer something mellow" fits many answers."""
    wanted = _weigh_subjects(request)
    current = [each for each in tastes if not each.is_outdated]
    selected = [each for each in current if (each.subjects * wanted).max() >= _MIN_MATCH]
    unplaced = [each for each in current if each.subject is None and each.is_present and each not in selected]
    unplaced = [each for each in unplaced if _is_emphatic(each.sentence)]
    unplaced.sort(key=lambda each: -each.sentence.labels[Act.TASTE])
    selected.sort(key=lambda each: (not each.is_present, not each.sentence.names))
    return [*selected, *unplaced[: _MAX_UNPLACED * bool(wanted.any())]]


def _weigh_subjects(request: Labels) -> Probabilities:
    return np.array([request[subject] * (subject in request) for subject in SUBJECTS], np.float32)


def _is_emphatic(sentence: Sentence) -> bool:
    return bool(sentence.names) or sentence.has(english.STRONG_LIKING) or sentence.labels[Act.TASTE] >= _CLEAR_TASTE


def find_praise(history: History, profile: Profile | None, request: Labels) -> list[Sentence]:
    """Return what the user has said on a request's subjects that may tell a taste in passing, the likeliest first."""
    wanted = _weigh_subjects(request)
    liking = to_signal(history.read_probabilities(Act.TASTE))
    for _, rows, _ in history.find_terms(sorted(find_terms(" ".join(english.TASTE_WORDS)))):
        liking[rows] += _PRAISED
    ranks = liking + to_signal(history.read_probabilities(*request.select(SUBJECTS)))
    ranks[history.rows["question"]] = 0
    sentences = read_own_sentences(history, profile, history.sort_rows(ranks)[:_MAX_PRAISE_READ], None)
    history.corpus.load_neighbours([each.message.item.dense for each in sentences])
    scores = {}
    for each in sentences:
        match = to_signal(float((_read_subjects(history, each) * wanted).max()))
        scores[each] = match * (to_signal(each.labels[Act.TASTE]) + _PRAISED * each.has(english.PRAISE))
    return sorted((each for each in scores if scores[each] >= _MIN_PRAISE), key=lambda each: -scores[each])
