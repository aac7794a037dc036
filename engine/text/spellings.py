"""Recognize other forms of a name: spellings that differ in punctuation, and abbreviations that a text defines."""

import re
from collections.abc import Iterator

from engine.text.analyzer import STOP_WORDS, compose, fold

_MAX_DEFINITION_CHARACTERS = 120
_ABBREVIATION = r"[A-Z](?:[a-z&]?[A-Z\d]){1,7}"
_SHORT_AFTER_LONG = re.compile(rf"(?<=[\w*_\]])\s?\([\"“*`]{{0,2}}({_ABBREVIATION})(s?)[\"”*`]{{0,2}}\)")
_LONG_AFTER_SHORT = re.compile(rf"(?<![\w-])({_ABBREVIATION}) \((\w[\w &'’-]{{4,{_MAX_DEFINITION_CHARACTERS}}})\)")
_LAST_WORDS = re.compile(r"(?:[\w'’&-]+\s)*[\w'’&-]+(?=[*_\]]*\Z)")
_SEPARATOR = re.compile(r"(?<=[^\W\d_])[.,_–-]+|(?<=\w[a-z])(?=[A-Z][a-z])|(?<=[A-Z]{2})s\Z")
_BETWEEN_INITIALS = re.compile(r"(?<=\b[^\W\d_]) (?=[^\W\d_]\b)")


def fold_spelling(name: str) -> str:
    """Return a form that the spellings of a name share. Addresses have only one spelling.

    >>> [fold_spelling(each) for each in ("U.S.A.", "Coca-Cola", "LiHua", "RFCs", "Python 3.1")]
    ['usa', 'coca cola', 'li hua', 'rfc', 'python 3.1']
    """
    words = name if "/" in name or "@" in name else _SEPARATOR.sub(" ", name)
    return _BETWEEN_INITIALS.sub("", " ".join(fold(compose(words)).text.split()))


def find_abbreviations(text: str) -> Iterator[tuple[int, str, str]]:
    """Yield the start, the name and the abbreviation of each definition: "Baltic Grid Agency (BGA)" or "BGA (Baltic
    Grid Agency)". The letters must be the initials of the name, which may leave out its stop words."""
    if "(" not in text:
        return
    for match in _SHORT_AFTER_LONG.finditer(text):
        phrase = _LAST_WORDS.search(text, max(0, match.start() - _MAX_DEFINITION_CHARACTERS), match.start())
        if phrase is None:
            continue
        for word in reversed(list(re.finditer(r"\S+", phrase[0]))):
            if _has_initials(name := " ".join(phrase[0][word.start() :].split()), match[1]):
                yield phrase.start() + word.start(), name.removesuffix(match[2]), match[1]
                break
    for match in _LONG_AFTER_SHORT.finditer(text):
        if _has_initials(name := match[2].strip(), match[1]):
            yield match.start(2), name, match[1]


def _has_initials(name: str, abbreviation: str) -> bool:
    words = re.findall(r"\w[\w'’]*", name.lower())
    if len(words) < 2 or words[0] in STOP_WORDS:
        return False
    initials = "".join(re.escape(word[0]) + "?" * (word in STOP_WORDS) for word in words)
    return re.fullmatch(initials, abbreviation.lower().replace("&", "")) is not None
