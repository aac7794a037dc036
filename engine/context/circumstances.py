"""A user's work, home and household in their own words. The parser makes a fact of few such sentences."""

import re
from collections.abc import Collection, Iterator
from dataclasses import dataclass
from itertools import islice

import numpy as np

from engine.context.history import History
from engine.context.messages import Sentence, find_terms
from engine.context.own_sentences import find_own_sentences, is_withdrawn, read_own_sentences
from engine.profiles.profile import Profile
from engine.text.english import circumstances as english
from engine.text.english import cues
from engine.text.labels.labels import MIN_PROBABILITY, Act, Ask, Label, Subject, to_signal

_MAX_READ, _MIN_SIGNAL = 60, 0.2
_MIN_SCORE, _CUE, _INTRODUCTION, _CLEAR_ABOUT = 0.65, 0.65, 0.3, 0.9
_OTHER_ACTS = {Act.ABOUT: 0.7, Act.HEALTH: 0.45, Act.GOAL: 0.5}
"""The probabilities that other statements need. A condition is shown even if it is too uncertain for every prompt."""


@dataclass(frozen=True, slots=True)
class Topic:
    """A sentence is about it by its `subjects` or by its `cue`. `words` find those that the labels miss.
    `count` sentences are shown."""

    name: str
    subjects: tuple[Subject, ...]
    cue: re.Pattern[str]
    words: Collection[str]
    count: int


TOPICS = (
    Topic("work", (Subject.WORK, Subject.STUDY), english.WORK, english.WORK_WORDS, 2),
    Topic("home", (Subject.HOME,), english.HOME, english.HOME_WORDS, 2),
    Topic(
        "household", (Subject.PARTNER, Subject.CHILDREN, Subject.PETS), english.HOUSEHOLD, english.HOUSEHOLD_WORDS, 4
    ),
)
LABELS: tuple[Label, ...] = Act.ABOUT, *(subject for topic in TOPICS for subject in topic.subjects)
"""Those for which the older memories of a history have to be searched."""


def find_circumstances(history: History, profile: Profile | None) -> Iterator[tuple[Topic, Sentence]]:
    """Yield the sentences that say most about each topic, the latest first."""
    for topic in TOPICS:
        ranks = to_signal(history.read_annotations(Act.ABOUT)) + to_signal(history.read_probabilities(*topic.subjects))
        for _, rows, _ in history.find_terms(sorted(find_terms(" ".join(topic.words)))):
            ranks[rows] += _CUE
        ranks[history.rows["question"]] = 0
        best = history.sort_rows(ranks)[: min(_MAX_READ, int(np.count_nonzero(ranks)))]
        scores = {each: _score(each, topic) for each in read_own_sentences(history, profile, best, Act.ABOUT)}
        clear = sorted((each for each in scores if scores[each] >= _MIN_SCORE), key=lambda each: -scores[each])
        chosen = islice((each for each in clear if not is_withdrawn(history.corpus, each, Act.ABOUT)), topic.count)
        for sentence in sorted(chosen, key=lambda each: each.message.order, reverse=True):
            yield topic, sentence


def find_other_statements(history: History, profile: Profile | None) -> list[Sentence]:
    """Return the sentences that tell a lasting fact or an aim of the user's life, whatever their subject. They are in
    the order of `_OTHER_ACTS`, and then the latest first."""
    clear: dict[str, Sentence] = {}
    for act, minimum in _OTHER_ACTS.items():
        sentences = find_own_sentences(history, profile, act, minimum)
        for each in sorted(sentences, key=lambda each: each.message.order, reverse=True):
            if each.annotation.is_about_writer and not each.has(cues.REFERENCE):
                clear.setdefault(each.text, each)
    return list(clear.values())


def _score(sentence: Sentence, topic: Topic) -> float:
    if sentence.has(cues.REFERENCE):  # It can't be understood alone.
        return 0
    labels, has_cue = sentence.annotation, sentence.has(topic.cue)
    about, subject = to_signal(labels[Act.ABOUT]), to_signal(labels.find_max(topic.subjects))
    is_introduction = has_cue and english.NAMED_ROLE.search(sentence.text) is not None
    if max(about, subject) < _MIN_SIGNAL and not is_introduction:
        return 0  # The cue has another meaning here: "dentist on the 11th".
    if not has_cue and (about < _CLEAR_ABOUT or sentence.asks or labels.find_max((Act.EVENT, *Ask)) >= MIN_PROBABILITY):
        return 0  # It only touches on the topic: "I met her on my way to work."
    score = about * (subject + has_cue * _CUE) + has_cue * (_CUE + _INTRODUCTION * subject)
    score += has_cue * _INTRODUCTION * to_signal(labels[Act.CHANGE])
    return score + _INTRODUCTION * is_introduction
