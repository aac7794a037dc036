"""The general words for what an amount is about: a latte is coffee, which is eating out, which is food."""

import re
from collections.abc import Iterable, Iterator, Sequence

import numpy as np

from engine.memory.tracking.turns import PhraseModel
from engine.text.english.amount_words import ACCOUNTING_WORDS, EMPTY_WORDS, KINDS, MEASURED_KINDS, UNIT_KINDS
from engine.text.labels.labels import Subject

OCCASION_MARK = "for:"
"""The beginning of the tag that names what an amount is part of, such as `for:house move`."""
MIN_SIMILARITY = 0.41
"""Of a purpose and the description of its kind, with the bonus for its subject."""
_SUBJECT_BONUS = 0.25
_DESCRIBING_WORDS = 7
_MAX_PHRASE_WORDS = 3

_WORD = re.compile(r"[^\W\d_]+(?:['-][^\W\d_]+)*")
_WORDS = {name: [name, *kind.words.split(", ")] for name, kind in KINDS.items()}
EXPENSE_KINDS = [name for name, kind in KINDS.items() if kind.is_expense]
_GUESSED = [name for name in EXPENSE_KINDS if not KINDS[name].is_only_named]
_DESCRIPTIONS = [", ".join(_WORDS[name][:_DESCRIBING_WORDS]) for name in _GUESSED]


def stem(word: str) -> str:
    """Return what a noun has in common with its plural and its possessive."""
    word = word.removesuffix("'s")
    word = word.removesuffix("s") if len(word) > 3 else word
    if len(word) <= 4:  # "Fare" isn't "far".
        return word
    return word[:-1] + "i" if word.endswith("y") else word.removesuffix("e")


def find_stems(text: str) -> list[str]:
    return [stem(word) for word in _WORD.findall(text)]


_KIND_OF_PHRASE = {tuple(find_stems(word)): name for name, words in _WORDS.items() for word in words}


def find_content_words(text: str) -> list[re.Match[str]]:
    """Return the words of a folded text that may tell what it is about."""
    return [word for word in _WORD.finditer(text) if len(word[0]) > 1 and word[0] not in EMPTY_WORDS]


def find_topic(text: str) -> set[str]:
    """Return the stems of a folded text that name what is summed or aimed at."""
    return {stem(word[0]) for word in find_content_words(text) if word[0] not in ACCOUNTING_WORDS}


def _read_phrases(text: str) -> Iterator[tuple[str, str | None]]:
    """Iterate over the words of a folded text, with the kinds that they name. The longest phrase counts: "dog food"."""
    words, stems, position = _WORD.findall(text), find_stems(text), 0
    while position < len(stems):
        for length in range(_MAX_PHRASE_WORDS, 0, -1):
            if kind := _KIND_OF_PHRASE.get(tuple(stems[position : position + length])):
                break
        yield words[position], kind
        position += length


def find_kinds(text: str) -> list[str]:
    """Return the kinds that the words of a folded text name, in order."""
    return list(dict.fromkeys(kind for _, kind in _read_phrases(text) if kind))


def find_fitting_kinds(text: str, unit: str) -> list[str]:
    """Return those kinds of a folded text for which amounts in a unit count."""
    wanted = MEASURED_KINDS.get(unit)
    return [kind for kind in find_kinds(text) if not wanted or wanted.intersection(add_parents([kind]))]


def remove_kinds(text: str) -> str:
    """Return the words of a folded text that name no kind."""
    return " ".join(word for word, kind in _read_phrases(text) if not kind)


def guess_kinds(purpose: str, model: PhraseModel) -> list[str]:
    """Return the kind that is nearest in meaning, if one is near."""
    if not purpose or not (vector := model.embed_one(purpose)).size:
        return []
    labels = model.classify(purpose)
    subjects = np.array([labels[Subject(each)] if (each := KINDS[name].subject) else 0 for name in _GUESSED])
    scores = model.embed(_DESCRIPTIONS) @ vector + _SUBJECT_BONUS * subjects
    return [_GUESSED[int(scores.argmax())]] if scores.max() >= MIN_SIMILARITY else []


def find_unit_kinds(unit: str) -> list[str]:
    """Return the kind that a unit implies, such as walking for steps."""
    return [UNIT_KINDS[unit]] if unit in UNIT_KINDS else []


def iterate_parents(kind: str) -> Iterator[str]:
    while kind in KINDS and (kind := KINDS[kind].parent):
        yield kind


def add_parents(kinds: Iterable[str]) -> tuple[str, ...]:
    """Return the kinds with the more general ones, the narrowest first."""
    kinds = list(kinds)
    parents = [parent for kind in kinds for parent in iterate_parents(kind)]
    general = sorted(parents, key=lambda kind: -len([*iterate_parents(kind)]))
    return tuple(dict.fromkeys([*(kind for kind in kinds if kind not in parents), *general]))


def keep_distinct(kinds: Sequence[str]) -> list[str]:
    """Return the kinds that aren't part of another of them."""
    return [kind for kind in kinds if set(kinds).isdisjoint(iterate_parents(kind))]
