"""Find events that aren't worth a memory, by their text alone. A yes or a no is one of them, unless it answers a
question, which consolidation checks.

Noise stays an event and is flagged with the reason, but makes no memory. The test is conservative: one word with a
meaning (a name, a number, "Tokyo" alone) is enough to keep an event. That is why entropy only serves to find
repetition: every short text has few distinct characters, also "Yes, on Friday".
"""

import math
import re
from collections import Counter
from enum import IntEnum

from engine.text.analyzer import STOP_WORDS
from engine.text.english import read_words
from engine.text.english.sincerity import LAUGHTER


class Noise(IntEnum):
    """Why an event makes no memory. The number is the value of the item's state `noise`."""

    SYMBOLS = 1
    """It has neither words nor numbers, only emoji or punctuation."""
    REPETITION = 2
    """It repeats a few characters."""
    PLEASANTRY = 3
    """It has only greetings, thanks, farewells, agreement or laughter."""
    EMPTY_WORDS = 4
    """It has only words that mean nothing without others."""
    TRANSCRIPT_ONLY = 5
    """It isn't noise: it was recorded only as a part of the transcript."""
    REFUSED = 9
    """It isn't noise: its memory was refused for a permanent reason, which was logged."""


MAX_PLEASANTRY_LENGTH = 160
"""Characters of the longest pleasantry. Longer texts are only tested for repetition."""
MIN_ENTROPY = 2.5
"""Entropy in bits per character below which a text is a repetition; sentences have about four."""
MIN_REPETITION_LENGTH = 12
"""Characters from which the entropy is tested: shorter texts can't have much more than that."""

_GREETINGS = read_words("words.noise_filter.greetings")
_ASSENT = read_words("words.noise_filter.assent")
_YES_AND_NO = read_words("words.noise_filter.yes_and_no")
_FILLERS = read_words("words.noise_filter.fillers")
_NON_LATIN = read_words("words.noise_filter.non_latin")
UNINFORMATIVE_WORDS = STOP_WORDS | _GREETINGS | _ASSENT | _FILLERS | _NON_LATIN
"""Words that mean nothing by themselves."""
_SOCIAL = _GREETINGS | _ASSENT | _NON_LATIN

_WORD = re.compile(r"[^\W_]+")
_CONTENT = re.compile(r"https?://|www\.|[\w.+-]@\w|\d|[#$€£%]\w|\w[/\\_]\w")
"""Text that isn't a word but has a meaning: an address, a number, a tag, a path."""


def detect_noise(text: str) -> Noise | None:
    """Return the reason why the text is noise, or None if it isn't."""
    stripped = text.strip()
    if stripped in ("+1", "-1"):
        return Noise.PLEASANTRY
    words = list(_WORD.finditer(stripped))
    if not words:
        return Noise.SYMBOLS
    if _CONTENT.search(stripped):
        return None
    if len(stripped) >= MIN_REPETITION_LENGTH and entropy(stripped.casefold()) < MIN_ENTROPY:
        return Noise.REPETITION
    if len(stripped) > MAX_PLEASANTRY_LENGTH:
        return None
    is_social = False
    previous: re.Match[str] | None = None
    for word in words:
        folded = word[0].casefold()
        is_laughter = LAUGHTER.fullmatch(folded) is not None
        if folded not in UNINFORMATIVE_WORDS and not is_laughter and not _is_addressee(stripped, previous, word):
            return None
        is_social = is_social or is_laughter or folded in _SOCIAL
        previous = word
    return Noise.PLEASANTRY if is_social else Noise.EMPTY_WORDS


def is_yes_or_no(text: str) -> bool:
    """Return whether a text begins with a word that answers a question by itself."""
    word = _WORD.search(text)
    return word is not None and word[0].casefold() in _YES_AND_NO


def _is_addressee(text: str, previous: re.Match[str] | None, word: re.Match[str]) -> bool:
    """Return whether the word is the name of a person who is greeted: "Hey Ada", "Bye, Jon!"."""
    if previous is None or not word[0][:1].isupper() or previous[0].casefold() not in _GREETINGS:
        return False
    separator, rest = text[previous.end() : word.start()].strip(), text[word.end() :].lstrip()
    return separator in ("", ",") and not _WORD.match(rest)


def entropy(text: str) -> float:
    """Return the entropy of the characters of the text, in bits per character."""
    total = len(text)
    return -sum(count / total * math.log2(count / total) for count in Counter(text).values())
