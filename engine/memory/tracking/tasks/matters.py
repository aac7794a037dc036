"""Reduce the name of a matter to words that can be compared."""

import re
from collections.abc import Collection, Iterable, Sequence
from dataclasses import dataclass
from functools import lru_cache
from itertools import product

from engine.text.analyzer import STOP_WORDS
from engine.text.english import tasks as english
from engine.text.folding import fold

_WORD = re.compile(r"[^\W\d_][\w'-]*")
_DOUBLED = re.compile(r"(\w)\1\Z")


@dataclass(frozen=True, slots=True)
class Matter:
    """The stems of "the pet insurance for Rex". `core` has those before the first preposition. `pairs` has
    those that follow each other or a preposition: "pet insurance" and "for rex"."""

    text: str
    terms: frozenset[str]
    core: frozenset[str]
    pairs: Sequence[tuple[str, str]]

    def __bool__(self) -> bool:
        return bool(self.terms)

    def spell_out(self, other: Matter) -> Matter:
        """Return this matter with the words of the other in place of their initials: "PE kit"."""
        for first, second in other.pairs:
            if (initials := first[0] + second[0]) in self.terms - other.terms and first in other.terms:
                terms, core = ((each - {initials}) | {first, second} for each in (self.terms, self.core))
                return Matter(self.text, terms, core, [each for each in self.pairs if initials not in each])
        return self

    def conflicts_with(self, other: Matter) -> bool:
        """Return whether each names another thing of the same sort: "pet insurance" and "car insurance", or "dog
        food" and "dog bed"."""
        return any(
            (first == other_first) != (second == other_second)
            and not {first, second} - english.PREPOSITIONS <= other.terms
            and not {other_first, other_second} - english.PREPOSITIONS <= self.terms
            for (first, second), (other_first, other_second) in product(self.pairs, other.pairs)
        )


def read_matter(text: str, verbs: Collection[str] = ()) -> Matter:
    """Return the matter that some words name, without these stems."""
    terms: list[str] = []
    core: list[str] = []
    pairs: list[tuple[str, str]] = []
    previous = preposition = ""
    for word in _WORD.findall(fold(text)):
        if word in STOP_WORDS or word in english.EMPTY_WORDS or (term := stem(word)) in verbs or term in _OCCASIONS:
            previous = ""
            if word in english.PREPOSITIONS and terms:
                preposition, core = word, core or terms.copy()
            continue
        if previous or preposition:
            pairs.append((previous or preposition, term))
        terms.append(term)
        previous, preposition = term, ""
    return Matter(text, frozenset(terms), frozenset(core or terms), pairs)


@lru_cache(4096)
def stem(word: str) -> str:
    """Return what the forms of a word have in common."""
    word = english.ENDING.sub("", english.BASIC_FORMS.get(word, word).rstrip("'"))
    return _DOUBLED.sub(r"\1", english.VERB_ENDING.sub("", word))


def stem_all(words: Iterable[str]) -> frozenset[str]:
    return frozenset(map(stem, words))


_OCCASIONS = stem_all(english.OCCASIONS)
