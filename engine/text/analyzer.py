"""Fold texts and separate them into words, in every script. The text index, queries, the search in properties, the
gazetteer and the parser of questions use these functions, so that they agree on what the same word is.

Folding removes what people vary or leave out when they type: case, accents, vowel points, the width of characters and
the script of digits. Chinese, Japanese, Thai, Lao, Khmer and Burmese have no spaces between words, and Korean appends
particles to them. Their texts become single characters and pairs of adjacent ones. That needs no dictionary, and finds
a word wherever it is.
"""

import re
import unicodedata
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from functools import cache
from itertools import pairwise

from engine.text.control_characters import remove_control_characters
from engine.text.english import read_words

STOP_WORDS = read_words("words.analyzer.stop_words")

# Scripts, as parts of character classes

_SOUTHEAST_ASIAN = "\u0e01-\u0eff\u1000-\u109f\ua9e0-\ua9ff\uaa60-\uaa7f\u1780-\u17ff"
"""Thai, Lao, Burmese and Khmer."""
_HANGUL = "\u1100-\u11ff\ua960-\ua97f\uac00-\ud7ff"
_KATAKANA = "\u30a1-\u30ff\u31f0-\u31ff"
_UNSPACED = (
    f"{_SOUTHEAST_ASIAN}{_HANGUL}{_KATAKANA}\u2e80-\u2fdf\u3005-\u3007\u3041-\u309f\u3100-\u312f\u31a0-\u31bf"
    "\u3400-\u4dbf\u4e00-\u9fff\uf900-\ufaff\U00020000-\U0003ffff"
)
_INDIC = "\u0900-\u0963\u0966-\u0dff"
"""Scripts whose marks are letters, but don't match `\\w`."""

# Folding

_OPTIONAL_MARK = re.compile(
    "[\u0300-\u036f\u0483-\u0489\u0591-\u05bd\u05bf\u05c1\u05c2\u05c4\u05c5\u05c7\u0610-\u061a\u064b-\u065f\u0670"
    "\u06d6-\u06dc\u06df-\u06e8\u06ea-\u06ed\u093c\u1ab0-\u1aff\u1dc0-\u1dff\u20d0-\u20ff\ufe00-\ufe0f\ufe20-\ufe2f"
    "\U000e0100-\U000e01ef]"
)
"""Accents, the vowel points of Hebrew and Arabic, the nukta of Hindi, and selectors of variants. Other marks are
letters: without them, a Hindi or Thai word is another one."""
_SAME_LETTERS = str.maketrans(
    {"æ": "ae", "œ": "oe", "ø": "o", "đ": "d", "ð": "d", "þ": "th", "ħ": "h", "ı": "i", "ł": "l", "ŋ": "n", "ŧ": "t",
     "ё": "е", "ی": "ي", "ى": "ي", "ک": "ك", "ة": "ه", "ـ": ""}
)  # fmt: skip
"""Letters that people type as others, and that don't consist of those and a mark."""
_HALF_WIDTH = re.compile("[\uff61-\uff9f]+")


class _FoldingTable(dict[int, str]):
    """Maps each character to its folded form, which is computed when the character first occurs."""

    def __init__(self, *, separates_words: bool) -> None:
        self._separates_words = separates_words

    def __missing__(self, code: int) -> str:
        character = chr(code)
        category = unicodedata.category(character)
        if category in ("Cn", "Co", "Cs"):
            return " "  # Not cached: there are a million of them.
        if category[0] in "LMN":
            folded = _fold_letter(character)
        elif category == "Cf" and character != "\N{ZERO WIDTH NON-JOINER}":
            folded = ""
        else:
            folded = " " if self._separates_words or category[0] in "ZC" else character
        self[code] = folded
        return folded


def _fold_letter(character: str) -> str:
    folded = unicodedata.normalize("NFKC", character).casefold()
    if not "\u0400" <= folded <= "\u052f":  # In Cyrillic, й is another letter than и.
        folded = unicodedata.normalize("NFD", folded)
    folded = unicodedata.normalize("NFC", _OPTIONAL_MARK.sub("", folded)).translate(_SAME_LETTERS)
    return "".join(str(unicodedata.decimal(each, each)) for each in folded)


_FOLDED = _FoldingTable(separates_words=False)
_FOLDED[ord("’")] = "'"
_FOLDED_WORDS = _FoldingTable(separates_words=True)


def compose(text: str) -> str:
    """Return the text with each letter as one character where Unicode has one."""
    if text.isascii():
        return text
    return _HALF_WIDTH.sub(lambda match: unicodedata.normalize("NFKC", match[0]), unicodedata.normalize("NFC", text))


@dataclass(frozen=True, slots=True)
class FoldedText:
    """A text in folded form, with its punctuation. `offsets` are the places in the composed text from which the
    characters come, and its length."""

    text: str
    offsets: Sequence[int]


def fold(text: str) -> FoldedText:
    """Fold a composed text. Two texts that differ only in how they are typed have the same folded form."""
    if text.isascii():
        return FoldedText(text.lower(), range(len(text) + 1))
    parts = [_FOLDED[ord(character)] for character in text]
    offsets = [offset for offset, part in enumerate(parts) for _ in part]
    return FoldedText("".join(parts), [*offsets, len(text)])


# Words

_UNSPACED_RUN = re.compile(f"[{_UNSPACED}]+")
_ATTACHED = (
    "\u0e31\u0e34-\u0e3a\u0e47-\u0e4e\u0eb1\u0eb4-\u0ebc\u0ec8-\u0ece\u102b-\u103e\u1056-\u1059\u105e-\u1060"
    "\u1062-\u1064\u1067-\u106d\u1071-\u1074\u1082-\u108d\u108f\u109a-\u109d\u17b4-\u17d3\u17dd"
)
"""Vowels and tones above, below and beside the character before them."""
_CHARACTER = re.compile(f"[^{_ATTACHED}][{_ATTACHED}]*|[{_ATTACHED}]+")


def separate_words(text: str) -> str:
    """Return the words of a text, folded and separated by spaces."""
    words = compose(remove_control_characters(text)).translate(_FOLDED_WORDS)
    return words if words.isascii() else _UNSPACED_RUN.sub(_split_run, words)


_IDENTIFIER_JOINT = re.compile(r"_+|(?<=[a-z\d])(?=[A-Z])")


def split_identifier(name: str) -> str:
    """Return a name of a program, such as `unitPrice` or `IN_CATEGORY`, as words."""
    return _IDENTIFIER_JOINT.sub(" ", name)


def _split_run(run: re.Match[str]) -> str:
    """Return the characters of a text without spaces, and each pair of adjacent ones."""
    characters = _CHARACTER.findall(run[0])
    return f" {' '.join((*characters, *map(''.join, pairwise(characters))))} "


_KOREAN_PARTICLES = (
    "은|는|이|가|을|를|의|에|와|과|도|만|로|으로|랑|께|님|씨|네|들|야|아|여|라|한테|하고|처럼|보다|부터|까지|마다"
)
_WORD_EDGES = (
    (re.compile(f"[{_KATAKANA}]"), f"(?<![{_KATAKANA}])", f"(?![{_KATAKANA}])"),
    (re.compile(f"[{_HANGUL}]"), f"(?<![{_HANGUL}])", f"(?!(?!{_KOREAN_PARTICLES})[{_HANGUL}])"),
    (re.compile(f"[{_UNSPACED}]"), "", f"(?![{_ATTACHED}])"),
    (re.compile(""), rf"(?<![^\W{_UNSPACED}])(?<![{_INDIC}])", rf"(?![^\W{_UNSPACED}]|[{_INDIC}])"),
)
"""For the first character of a word, what may not precede it; for the last, what may not follow."""
WORD_START = re.compile(rf"[{_UNSPACED}]|[^\W_{_UNSPACED}]+")
"""Finds the places in a folded text where a word can begin: each character of a script without spaces, and each word of
others."""
WHOLE_WORD = f"[{_INDIC}]+|{WORD_START.pattern}"
"""A pattern for the same, but it doesn't split an Indic word at its vowels."""


def whole_words_pattern(words: str) -> str:
    """Return a regular expression that finds these folded words in a folded text, but not as a part of longer words. In
    most scripts without spaces, any character can be the last of a word."""
    before, after = _find_edges(words)
    return before + _adjacent_words_pattern(words) + after


def _find_edges(words: str) -> tuple[str, str]:
    """Return what may not precede the first character of these words, and what may not follow the last."""
    before = next(before for characters, before, _ in _WORD_EDGES if characters.match(words[0]))
    after = next(after for characters, _, after in _WORD_EDGES if characters.match(words[-1]))
    return before, after


def _adjacent_words_pattern(words: str) -> str:
    return r"\s+".join(map(re.escape, words.split()))


_compile_edge: Callable[[str], re.Pattern[str]] = cache(re.compile)


def has_word_edges(text: str, start: int, end: int) -> bool:
    """Return whether some characters of a text are whole words, as for `whole_words_pattern`. Such a pattern takes
    milliseconds to compile, since it lists the letters of many scripts. Here, all words share those of the edges."""
    before, after = map(_compile_edge, _find_edges(text[start:end]))
    return bool(before.match(text, start) and after.match(text, end))
