"""What the words of one sentence tell about a matter: which they name, and whether they change it."""

import re
from collections.abc import Mapping
from dataclasses import dataclass
from functools import cached_property
from weakref import WeakKeyDictionary

from engine.database.projections.texts.terms import ANALYZER, normalize_words, tokenize
from engine.text.annotated_text import AnnotatedSentence
from engine.text.english import threads as english
from engine.text.folding import fold
from engine.text.noise_filter import UNINFORMATIVE_WORDS

MAX_CHARACTERS = 1_000
"""What is read of one sentence."""
_PLAIN_TERMS = frozenset(tokenize(" ".join(english.PLAIN_WORDS)))
MATTER_TERMS = frozenset(tokenize(english.MATTERS)) - {"e"}
_INNER = r"(?<= )'[^']{1,120}'(?= )|(?<=\w)'(?=\w)|(?<=s)'(?= \w)"
"""A quotation within a quotation, or an apostrophe."""
_QUOTATION = re.compile(rf"""(?<!\w)(?:["“][^"“”]{{3,400}}["”]|['‘](?:[^'‘]|{_INNER}){{3,400}}?'(?!\w))""")


def find_words(text: str) -> dict[str, str]:
    """Return the words that may tell one matter from another, in order, by their terms in the text index."""
    words: dict[str, str] = {}
    for word in dict.fromkeys(normalize_words(text[:MAX_CHARACTERS]).split()):
        if word not in UNINFORMATIVE_WORDS and (len(word) > 1 or word.isdigit()):
            for term in ANALYZER.analyze(word):
                if term not in _PLAIN_TERMS or term in MATTER_TERMS:
                    words.setdefault(term, word)
    return words


@dataclass(frozen=True)
class Wording:
    """The words of a sentence. `text` is in lower case."""

    text: str

    @cached_property
    def words(self) -> Mapping[str, str]:
        return find_words(self.text)

    @cached_property
    def terms(self) -> frozenset[str]:
        """Those of `words` that say more than the sort of a matter."""
        return frozenset(self.words) - MATTER_TERMS

    @cached_property
    def quotations(self) -> list[frozenset[str]]:
        """The terms of each phrase in quotation marks."""
        return [terms for each in _QUOTATION.finditer(self.text) if (terms := frozenset(find_words(each[0])))]

    @cached_property
    def unquoted(self) -> str:
        return _QUOTATION.sub('""', self.text)

    def has(self, cue: re.Pattern[str]) -> bool:
        return cue.search(self.unquoted) is not None

    @cached_property
    def is_change(self) -> bool:
        """Whether it removes or replaces something."""
        return self.has(english.REMOVAL) or self.has(english.REPLACEMENT)

    @cached_property
    def is_edit(self) -> bool:
        return self.is_change or self.has(english.ADDITION)

    @cached_property
    def is_opening(self) -> bool:
        """Whether it speaks of a matter as a new one."""
        return self.has(english.NEW_MATTER) and not (self.has(english.KNOWN_MATTER) or self.is_change)

    @cached_property
    def references(self) -> list[str]:
        """The phrases that may name a matter: a noun such as "the letter", and first words that stand alone."""
        return [each[0] for cue in (english.KNOWN_MATTER, english.HEADING) if (each := cue.search(self.unquoted))]

    @cached_property
    def may_return(self) -> bool:
        """Whether it may take up an earlier matter."""
        is_other = self.is_opening or self.has(english.OWN_LIST)
        return (self.is_edit or self.has(english.KNOWN_MATTER)) and not is_other


_WORDINGS: WeakKeyDictionary[AnnotatedSentence, Wording] = WeakKeyDictionary()


def read_wording(sentence: AnnotatedSentence) -> Wording:
    """Return the wording of a sentence, which is kept as long as the sentence is."""
    if (wording := _WORDINGS.get(sentence)) is None:
        wording = _WORDINGS[sentence] = Wording(fold(sentence.text[:MAX_CHARACTERS]))
    return wording
