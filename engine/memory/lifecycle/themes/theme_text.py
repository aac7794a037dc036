"""Describe a theme with the words of its memories: keywords, and the sentences that say most about it."""

import math
import re
from collections import Counter
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from functools import cached_property

from engine.text.analyzer import separate_words
from engine.text.english import read_words
from engine.text.noise_filter import UNINFORMATIVE_WORDS
from engine.text.sentences import split_sentences

_GENERAL_WORDS = read_words("words.themes.general_words")
_FILLER_WORDS = read_words("words.rules.links") | read_words("words.objects.trailing")
"""Words around a clause, such as "btw" and "now". They show how somebody writes, and not about what."""
_IGNORED_WORDS = UNINFORMATIVE_WORDS | _GENERAL_WORDS | _FILLER_WORDS
_SPEAKER_WORDS = read_words("words.themes.speaker_words")
_ADDRESSEE_WORDS = read_words("words.themes.addressee_words")
_REPLY_WEIGHT = 0.4
"""What a sentence counts that is about the listener and not the speaker: it is a reply to what says more."""
_MIN_WORD_LENGTH = 3
_MAX_KEYWORDS, _MAX_QUOTES = 4, 3
_MIN_KEYWORD_LIFT = 2.0
"""How much more often a keyword occurs in the theme than elsewhere."""
_STEM_LENGTH = 4
"""Letters after which words with the same beginning count as forms of one word."""
_DESCRIPTION = re.compile(r"\[[^\[\]\n]*\]?")
_MIN_SENTENCE_WORDS, _MAX_SENTENCE_LENGTH = 5, 240
_REPEATED_SHARE = 0.3
"""What a keyword still counts for a further sentence when an earlier one has it."""
_CODE_BLOCK = re.compile(r"(```|~~~).*?(?:\1|\Z)", re.DOTALL)
_CODE_LINE = re.compile(
    r"^(?:[ \t]*(?:def |class \w+[:(]|import \w|from [\w.]+ import |[\w.]+\(|[\w.]+ = |[$@#] ?[a-z]|</?\w).*"
    r"|.*(?:[{}]|\);)[ \t,]*)$",
    re.MULTILINE,
)
"""A line of a program outside of a fence."""
_MARKUP = re.compile(r"[`{}|]|\*\*|\w\(|\w_\w|[=-]>|\A#|\A[-*] ")
"""What shows code within a sentence, a heading or an entry of a list."""


def remove_code(text: str) -> str:
    """Return a text without its blocks and lines of code."""
    return _CODE_LINE.sub("", _CODE_BLOCK.sub("\n", text))


def informative_words(text: str) -> list[str]:
    """Return the different words of a text that say what it is about, in order."""
    words = dict.fromkeys(separate_words(text).split())
    return [word for word in words if word not in _IGNORED_WORDS and _is_informative(word)]


def _is_informative(word: str) -> bool:
    """Return whether a word is neither a number nor, in scripts with spaces, too short to say much."""
    return not word.isdecimal() and (len(word) >= _MIN_WORD_LENGTH or not word.isascii())


@dataclass(frozen=True)
class Vocabulary:
    """The words of all memories of a group; `words` has those of each memory."""

    words: Sequence[Sequence[str]]

    @cached_property
    def frequencies(self) -> Counter[str]:
        return Counter(word for words in self.words for word in words)

    def weigh_keywords(self, members: Sequence[int]) -> dict[str, float]:
        """Return the words that are frequent among these memories and rare elsewhere, with their weights."""
        counts = Counter(word for member in members for word in self.words[member])
        weights: dict[str, float] = {}
        for word, count in sorted(counts.items()):
            lift = count * len(self.words) / (len(members) * self.frequencies[word])
            if count > 1 and lift >= _MIN_KEYWORD_LIFT:
                weights[word] = count / len(members) * math.log(lift)
        return weights


@dataclass(frozen=True, slots=True)
class Quote:
    """A sentence of a memory, which is given by its number."""

    memory: int
    sentence: str
    words: frozenset[str]
    weight: float
    is_by_person: bool

    def has_phrase(self, phrase: str) -> bool:
        """Return whether the sentence has a phrase, and not only as a part of other words."""
        return phrase in self.sentence and self.words.issuperset(informative_words(phrase))


def find_quotes(memory: int, text: str, is_by_person: bool) -> Iterator[Quote]:
    """Yield the statements of a memory, without questions and without sentences that have code or markup."""
    for sentence in find_prose_sentences(text):
        is_statement = not sentence.endswith(("?", "？")) and not _MARKUP.search(sentence)
        has_words = len(sentence.split()) >= _MIN_SENTENCE_WORDS or not sentence.isascii()
        if is_statement and has_words and len(sentence) <= _MAX_SENTENCE_LENGTH:
            words = frozenset(informative_words(sentence))
            yield Quote(memory, sentence, words, _sentence_weight(sentence) / (5 + len(words)), is_by_person)


def find_prose_sentences(text: str) -> list[str]:
    """Return the sentences of a text, without descriptions in brackets and data such as JSON."""
    return [each for part in _DESCRIPTION.split(text) for each in split_sentences(part) if not each.startswith("{")]


def select_quotes(
    candidates: Sequence[Quote], centrality: Mapping[int, float], keywords: Mapping[str, float], phrases: Sequence[str]
) -> list[Quote]:
    """Return the sentences that say most about a theme: statements of central memories with keywords that the sentences
    before them don't have. People come before assistants, and each memory is quoted once if possible.

    Each of `phrases` is in one of them, so that a title has no words but those of the theme's sources.
    """
    weights = dict(keywords)
    quotes: list[Quote] = []

    def score(quote: Quote) -> float:
        return quote.weight * (1 + centrality[quote.memory]) * sum(weights.get(word, 0) for word in sorted(quote.words))

    while len(quotes) < _MAX_QUOTES:
        missing = next((each for each in phrases if not any(quote.has_phrase(each) for quote in quotes)), None)
        matching = [each for each in candidates if not missing or each.has_phrase(missing)]
        new = [
            each
            for each in matching
            if score(each) and not any(each.memory == quote.memory or each.words == quote.words for quote in quotes)
        ]
        if not new and not missing:
            break
        quote = max(new or matching, key=lambda each: (each.is_by_person, score(each), -each.memory))
        quotes.append(quote)
        for word in quote.words & weights.keys():
            weights[word] *= _REPEATED_SHARE
    return quotes


def _sentence_weight(sentence: str) -> float:
    words = set(sentence.casefold().replace("’", "'").replace(",", " ").split())
    return _REPLY_WEIGHT if words & _ADDRESSEE_WORDS and not words & _SPEAKER_WORDS else 1.0


def select_tags(keywords: Mapping[str, float], quotes: Sequence[Quote]) -> list[str]:
    """Return the keywords with the highest weights that the quotes contain, one form of each word."""
    tags: dict[str, str] = {}
    for word in sorted(keywords, key=lambda word: (-keywords[word], word)):
        if any(word in quote.words for quote in quotes):
            tags.setdefault(word_stem(word), word)
    return list(tags.values())[:_MAX_KEYWORDS]


def word_stem(word: str) -> str:
    """Return what the forms of a word have in common."""
    return word.removesuffix("s")[:_STEM_LENGTH]
