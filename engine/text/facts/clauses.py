"""Split English texts into sentences and words, and read the verbs of their clauses: tense, negation and mood.

This isn't a grammar of English. It reads the simple clauses in which people tell facts, and gives up on others.
"""

import re
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass, replace
from typing import Literal

from engine.text.english import read_words
from engine.text.english.grammar import AUXILIARIES, CONTRACTION
from engine.text.facts.vocabulary import Inflection, inflect

type Tense = Literal["past", "present", "future"]

_TOKEN = re.compile(
    r"`[^`\n]*`|\"[^\"\n]*\"|“[^”\n]*”|https?://\S+|[\w.+-]+@[\w-]+(?:\.[\w-]+)+"
    r"|[^\W_]+(?:[-'’&/:][^\W_]+|\.[^\W_]+)*|\n|\S"
)
"""Words, quotations, addresses and punctuation marks."""
ABBREVIATIONS = read_words("words.verb_groups.abbreviations")
_STOPS = frozenset(".!?…\n")


@dataclass(frozen=True, slots=True)
class Word:
    """A word or a punctuation mark. Contractions are two words: "do" and "n't"."""

    text: str
    lower: str
    start: int
    end: int

    @property
    def is_capitalized(self) -> bool:
        return self.text[:1].isupper()

    @property
    def is_word(self) -> bool:
        return self.text[0].isalnum()

    @property
    def is_adverb(self) -> bool:
        return self.lower in _ADVERBS or (self.lower.endswith("ly") and len(self.lower) > 4)


_CLOSING_MARKS = frozenset(")]”’»")


def split_sentences(text: str) -> Iterator[list[Word]]:
    """Iterate over the sentences of a text. Each ends with its punctuation mark, if it has one. A bracket that closes
    after the mark belongs to no sentence.

    Unlike `find_sentences`, this also cuts at an ellipsis and after an initial. The released results of the rules
    depend on that: "I live in Oslo... do you?" has a fact."""
    sentence: list[Word] = []
    is_complete, end = False, 0
    for word in _split_words(text):
        if is_complete and word.text in _CLOSING_MARKS and word.start == end:
            end = word.end
            continue
        end = word.end
        is_stop = word.text in _STOPS and not (word.text == "." and sentence and sentence[-1].lower in ABBREVIATIONS)
        if is_complete and not is_stop:
            yield sentence
            sentence = []
        sentence.append(word)
        is_complete = is_stop
    if sentence:
        yield sentence


def _split_words(text: str) -> Iterator[Word]:
    for match in _TOKEN.finditer(text):
        word, start = match[0], match.start()
        contraction = CONTRACTION.search(word) if word[0].isalnum() else None
        if contraction and contraction.start():
            middle = start + contraction.start()
            yield _create_word(word[: contraction.start()], start)
            yield _create_word(contraction[0], middle)
        else:
            yield _create_word(word, start)


def _create_word(text: str, start: int) -> Word:
    return Word(text, text.lower().replace("’", "'"), start, start + len(text))


# Verbs

_PAST_AUXILIARIES = read_words("words.verb_groups.past_auxiliaries")
_THIRD_PERSON = read_words("words.verb_groups.third_person")
_ADVERBS = read_words("words.verb_groups.adverbs")


@dataclass(frozen=True, slots=True)
class VerbGroup:
    """The verb of a clause with its auxiliaries: "haven't been living". `verb` is in its basic form, `end` the index of
    the word after it. `is_simple`: it is in the simple present, and `is_third_person` tells in which form.
    `is_ended`: "used to"."""

    verb: str
    end: int
    tense: Tense = "present"
    is_negated: bool = False
    is_perfect: bool = False
    is_simple: bool = False
    is_third_person: bool = False
    is_ended: bool = False


class VerbReader:
    """Reads verb groups with the given verbs, in their basic forms."""

    def __init__(self, verbs: Iterable[str]) -> None:
        self._inflections: dict[str, list[tuple[str, Inflection]]] = {}
        for verb in verbs:
            for word, inflection in inflect(verb):
                self._inflections.setdefault(word, []).append((verb, inflection))

    def is_past(self, word: Word) -> bool:
        """Return whether a word is a verb in the past tense."""
        return any(inflection == "past" for _, inflection in self._inflections.get(word.lower, ()))

    def read(self, words: Sequence[Word]) -> list[VerbGroup]:
        """Return the verb groups that the words may begin with, the longest first. "Is working" is one of "work" and
        one of "be". Return nothing for what isn't said to be true: "would live", "might live"."""
        groups: list[VerbGroup] = []
        group, auxiliary = VerbGroup("", 0), ""
        for index, word in enumerate(words):
            pair = (word.lower, words[index + 1].lower if index + 1 < len(words) else "")
            kind = AUXILIARIES.get(word.lower, "")
            if kind == "would":
                return [replace(group, verb="can't", end=index + 2)] if pair in _CANNOT else []
            if kind == "not" or pair == ("no", "longer"):
                group = replace(group, is_negated=True)
                if groups:  # "I'm not married", "she is no longer vegetarian"
                    groups[-1] = replace(groups[-1], is_negated=True, end=index + (1 if kind else 2))
            elif pair == ("used", "to") and auxiliary != "be":
                group, auxiliary = replace(group, tense="past", is_ended=True), "will"
            elif pair == ("going", "to") and auxiliary == "be" and group.tense == "past":
                return []  # "We were going to move."
            elif kind == "will" or (pair == ("going", "to") and auxiliary == "be"):
                group, auxiliary = replace(group, tense="future"), "will"
            elif kind and not (kind == auxiliary == "have"):
                is_simple = kind == "have" and auxiliary in ("", "do") and word.lower != "had"
                group = replace(
                    group,
                    tense="past" if word.lower in _PAST_AUXILIARIES else group.tense,
                    is_perfect=group.is_perfect or word.lower == "been",
                    is_third_person=group.is_third_person or word.lower in _THIRD_PERSON,
                )
                if kind != "do":
                    groups.append(replace(group, verb=kind, end=index + 1, is_simple=is_simple))
                auxiliary = kind
            elif word.lower in self._inflections or not (
                word.is_adverb or (word.lower == "to" and auxiliary == "will")
            ):
                groups += self._read_main_verb(replace(group, end=index + 1), auxiliary, word)
                break
        return groups[::-1]

    def _read_main_verb(self, group: VerbGroup, auxiliary: str, word: Word) -> Iterator[VerbGroup]:
        for verb, inflection in self._inflections.get(word.lower, ()):
            match auxiliary, inflection:
                case "", "base" | "third person":
                    yield replace(group, verb=verb, is_simple=True, is_third_person=inflection == "third person")
                case "", "past":
                    yield replace(group, verb=verb, tense="past")
                case "do", "base":
                    yield replace(group, verb=verb, is_simple=group.tense == "present")
                case "have", "participle":
                    yield replace(group, verb=verb, is_perfect=True)
                case ("will", "base") | ("be", "progressive"):
                    yield replace(group, verb=verb)


_CANNOT = frozenset([("ca", "n't"), ("can", "not")])
