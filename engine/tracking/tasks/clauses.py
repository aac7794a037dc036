"""Cut a person's sentences into the parts that may each name a task, and reduce these to comparable words."""

import re
from collections.abc import Iterator
from dataclasses import dataclass
from functools import lru_cache

from engine.text.analyzer import STOP_WORDS
from engine.text.annotated_text import AnnotatedSentence
from engine.text.english import tasks as english

_WORD = re.compile(r"[^\W\d_][\w'-]*")
_DOUBLED = re.compile(r"(\w)\1\Z")


@dataclass(frozen=True, slots=True)
class Clause:
    """Characters of a message between commas or conjunctions. `text` has them in lower case, with spaces in place of
    quotations, and `link` is what separates them from the clause before."""

    start: int
    end: int
    text: str
    link: str

    @property
    def is_joined(self) -> bool:
        """Whether it may be the next item of a list."""
        return english.JOINT.fullmatch(self.link) is not None

    @property
    def is_name(self) -> bool:
        """Whether it only names something, and says nothing of it."""
        return len(self.text.split()) <= 4 and not (english.FINITE.search(self.text) or english.PAST.search(self.text))

    def cut(self, start: int, end: int | None = None) -> "Clause":
        """Return the part between these characters of `text`."""
        text = self.text[start:end]
        return Clause(self.start + start, self.start + start + len(text), text, self.link)


def lower(text: str) -> str:
    """Return the text as the patterns expect it, with the same positions."""
    return text.replace("İ", "I").lower().replace("’", "'")


def split_clauses(sentence: AnnotatedSentence) -> Iterator[Clause]:
    text, spoken = lower(sentence.sincere_words), sentence.message.sincere_words[sentence.start : sentence.end]
    start = previous_end = bullet.end() if (bullet := english.BULLET.match(text)) else 0
    for end, following in (*(each.span() for each in english.SEPARATOR.finditer(text)), (len(text), 0)):
        part = spoken[start:end]
        if any(map(str.isalnum, part)):
            first, last = end - len(part.lstrip()), start + len(part.rstrip(" .!\t"))
            yield Clause(sentence.start + first, sentence.start + last, text[first:last], text[previous_end:first])
            previous_end = last
        start = max(start, following)


def split_words(text: str) -> list[str]:
    return _WORD.findall(text)


@lru_cache(4096)
def stem(word: str) -> str:
    """Return what the forms of a word have in common."""
    word = english.ENDING.sub("", english.BASIC_FORMS.get(word, word).rstrip("'"))
    return _DOUBLED.sub(r"\1", english.VERB_ENDING.sub("", word))


def find_terms(text: str) -> tuple[str, ...]:
    """Return the stems of the words that tell one matter from another, in order."""
    words = (word for word in split_words(lower(text)) if word not in STOP_WORDS and word not in english.EMPTY_WORDS)
    return tuple(dict.fromkeys(map(stem, words)))
