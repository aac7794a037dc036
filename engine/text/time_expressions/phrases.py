"""Find the simple time phrases of an English text: a weekday, a date, "last week", "two days ago". `time_expressions`
combines and resolves them.

To teach the parser a phrase, add a pattern to `_PATTERNS`, and its meaning to `engine.text.time_expressions`.
"""

import re
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass

from engine.text.english import read_words
from engine.text.tense import split_sentence
from engine.text.time_expressions.periods import DAY_PARTS, HOLIDAYS, MONTHS, SEASONS, WEEKDAYS

COUNTS = {
    "a": 1, "an": 1, "one": 1, "couple": 2, "two": 2, "three": 3, "few": 3, "four": 4, "several": 4, "five": 5,
    "six": 6, "seven": 7, "eight": 8, "nine": 9, "ten": 10, "eleven": 11, "twelve": 12, "fifteen": 15, "twenty": 20,
    "thirty": 30,
}  # fmt: skip


def _any_of(words: Mapping[str, object] | list[str]) -> str:
    return "(?:" + "|".join(sorted(words, key=len, reverse=True)) + ")"


_MONTH = rf"(?:{_any_of(MONTHS)}\b|(?:jan|feb|mar|apr|jun|jul|aug|sept?|oct|nov|dec)\b(?:\.(?=\s+\d))?)"
_WEEKDAY = rf"(?:{_any_of(WEEKDAYS)}|mon|tues?|wed|thur?s?|fri|sat|sun)\b"
_SEASON = rf"{_any_of(SEASONS)}\b"
_HOLIDAY = rf"{_any_of(HOLIDAYS)}(?!\w|\s+eve\b)"
_YEAR = r"(?:19|20)\d\d\b(?![-/.]\d|\s*%)"
_UNIT = r"(?:minute|min|hour|day|week|weekend|month|quarter|year|decade)"
_COUNT = (
    r"(?:(?:about|around|almost|nearly|over|exactly|just|only|roughly|maybe|at\s+least|more\s+than)\s+){0,2}"
    rf"(?P<count>half\s+an?|(?:an?\s+)?(?:couple(?:\s+of)?|few)|{_any_of(COUNTS)}|\d{{1,3}})"
)
_COUNTED = rf"{_COUNT}\s+(?P<unit>{_UNIT})s?(?P<half>\s+and\s+a\s+half)?\b"
_PART = (
    r"(?:(?P<part>early|mid|late|(?:beginning|start|middle|end|(?:first|second|third|last)\s+week(?:end)?)\s+of)"
    r"[\s-]+(?:the\s+)?)?"
)

_DAY = r"(?P<day>\d{1,2})(?:st|nd|rd|th)?"
_LAST_DAY = r"(?P<last>\d{1,2})(?:st|nd|rd|th)?"
_OF_YEAR = rf"(?:,?\s+(?:of\s+)?(?P<year>{_YEAR}))?"
_PERIOD = r"(?:week|weekend|month|quarter|year|decade)"

_PATTERNS = {
    "iso": r"(?P<text>(?:19|20)\d\d-\d\d(?:-\d\d(?:[t\s]\d\d:\d\d(?::\d\d(?:\.\d+)?)?(?:z|[+-]\d\d:\d\d)?)?)?)"
    r"(?![\w-])",
    "numeric": r"(?P<text>\d{4}/\d{1,2}/\d{1,2}|\d{1,2}(?P<separator>[./])\d{1,2}(?P=separator)\d{4})(?![\w/-])",
    "date": rf"{_DAY}(?:\s*(?:-|–|to|until|through|and)\s*{_LAST_DAY})?\s+(?:of\s+)?(?P<month>{_MONTH}){_OF_YEAR}",
    "month date": rf"(?P<month>{_MONTH})\s+{_DAY}\b(?![:%])(?:\s*(?:-|–|to|until|through)\s*{_LAST_DAY}\b)?{_OF_YEAR}",
    "ordinal": r"(?P<day>\d{1,2})(?:st|nd|rd|th)\b",
    "day": r"(?P<word>yesterday|today|tomorrow|tonight|day\s+before\s+yesterday|day\s+after\s+tomorrow|other\s+day"
    r"|(?:late\s+)?last\s+night)\b",
    "distance": rf"{_COUNTED}\s+(?P<way>ago|back|from\s+now)\b",
    "window": rf"(?P<way>last|past|next|coming)\s+{_COUNTED}(?!\s+of\b)",
    "selected": r"(?P<which>(?:this\s+)?(?:last|past|previous|next|coming|upcoming)|(?:(?:earlier|later)\s+)?this)\s+"
    rf"(?P<name>{_PERIOD}|{_any_of(DAY_PARTS)}|{_WEEKDAY}|{_MONTH}|{_SEASON}|{_HOLIDAY})\b(?!\s+of\b|-)",
    "second": rf"(?P<name>{_PERIOD}|{_WEEKDAY}|{_SEASON})\s+(?P<which>before\s+last|after\s+next)\b",
    "counted": rf"{_COUNTED}(?:'s?\s+time)?",
    "part": r"(?P<part>beginning|start|middle|end)\s+of\s+(?:(?:the|this)\s+|(?P<which>last|next)\s+)"
    rf"(?P<name>{_PERIOD})\b",
    "month": rf"{_PART}(?P<month>{_MONTH}){_OF_YEAR}",
    "season": rf"{_PART}(?P<season>{_SEASON}){_OF_YEAR}",
    "quarter": rf"q(?P<number>[1-4])\b{_OF_YEAR}",
    "decade": rf"{_PART}(?P<decade>(?:(?:19|20)\d|'?[2-9])0)'?s\b",
    "year": rf"{_PART}(?P<year>{_YEAR})",
    "holiday": rf"(?P<name>{_HOLIDAY}){_OF_YEAR}",
    "weekend": r"weekend\b",
    "weekday": rf"(?P<name>{_WEEKDAY})(?!\s+{_any_of(DAY_PARTS)}s)",
    "clock": r"(?P<hour>\d{1,2})(?::(?P<minute>\d\d))?\s*(?P<half>[ap]m\b|[ap]\.m\.)"
    r"|(?P<text>[0-2]?\d:[0-5]\d)(?![:\w])|(?P<word>noon|midnight)\b",
    "day part": rf"(?P<name>{_any_of(DAY_PARTS)})\b",
}
"""The phrases by kind. The first pattern that matches at a position wins. Texts are in lower case."""

_PREPOSITION = (
    r"(?:(?P<preposition>on|in|at|over|during|for|to|since|until|till|by|before|after|from|starting|through|between|and|of"
    r"|around|within)\s+)?(?:(?P<article>the|these)\s+)?"
)


def _qualify_groups(kind: str, pattern: str) -> str:
    """Make the names of the groups of a pattern unique, and name the whole."""
    prefix = kind.replace(" ", "_")
    pattern = pattern.replace("(?P<", f"(?P<{prefix}__").replace("(?P=", f"(?P={prefix}__")
    return f"(?P<{prefix}>{pattern})"


_PHRASE = re.compile(rf"{_PREPOSITION}(?:" + "|".join(_qualify_groups(*item) for item in _PATTERNS.items()) + ")")
_GROUPS = {
    kind: [
        (name.partition("__")[2], index)
        for name, index in _PHRASE.groupindex.items()
        if name.startswith(kind.replace(" ", "_") + "__")
    ]
    for kind in _PATTERNS
}
_CUE = re.compile(
    r"\d\d|\d\s?[ap]\.?m\b|\d(?:st|nd|rd|th)\b"
    r"|\b(?:yesterday|today|tomorrow|tonight|last|next|past|coming|this|ago|back|now|hour|day|week|month|quarter|year"
    r"|decade|noon|midnight|morning|afternoon|evening|night|q[1-4]|christmas|halloween|thanksgiving|valentine|new\syear"
    r"|fourth\sof\sjuly|boxing\sday|spring|summer|autumn|fall|winter"
    r"|mon|tue|wed|thu|fri|sat|sun|jan|feb|mar|apr|may|jun|jul|aug|sep|oct|nov|dec)"
)
"""What every time phrase contains. Most sentences have none, and need no closer look."""
_MAX_BEFORE_CUE = 28
"""Characters of a phrase before its first cue: "for at least a couple of " is the longest."""
_WORD_START = re.compile(r"(?<![\w$€£#/.@-])[\w'’]")

_FOLLOWERS = read_words("words.phrases.followers")
_NEXT_WORD = re.compile(r"[ \t]+([a-z][\w'’]*)|-\w")
_EDGES = read_words("words.phrases.edges")
_RANGED = read_words("words.phrases.ranged")
_DATED = _EDGES | _RANGED | {"on"}
_PLACED = _EDGES | _RANGED | {"in", "during", "around"}
_PREPOSITIONS = {
    "iso": _DATED | {"at"}, "numeric": _DATED | {"at"}, "date": _DATED, "month date": _DATED, "ordinal": _DATED,
    "weekday": _DATED, "month": _PLACED - {"for"} | {"at"}, "year": _PLACED - {"for"}, "decade": _PLACED - {"for"},
    "season": _PLACED | {"over"}, "quarter": _PLACED, "holiday": _DATED | {"at", "over", "around", "during"},
    "weekend": _DATED | {"at", "over", "during"}, "day": _EDGES, "clock": _DATED | {"at", "around"},
    "day part": _DATED | {"in", "at", "during"}, "window": _PLACED | {"over", "within"}, "part": _PLACED | {"at"},
    "counted": frozenset(["in", "within", "for"]), "distance": _EDGES,
}  # fmt: skip
"""The prepositions that belong to a phrase of each kind."""
_OTHER_PREPOSITIONS = _DATED | {"of", "in", "during", "over"}
_NEEDS_PREPOSITION = frozenset(
    ["ordinal", "month", "year", "season", "decade", "quarter", "holiday", "weekend", "counted"]
)
"""Kinds that are no times without a preposition, a year, or a part such as "early"."""
_HOMONYMS = read_words("words.phrases.homonyms")

_ORDINAL = re.compile(r"\d(?:st|nd|rd|th)")
_HABIT = re.compile(r"\b(?:every|each|usually|always|often|normally|typically|generally)\b")
_REGULAR = frozenset(["weekday", "weekend", "month", "season", "holiday"])
"""What isn't a date in a sentence about a habit: "On Fridays we always …"."""


@dataclass(frozen=True, slots=True)
class Phrase:
    """A phrase of the text with its preposition. `groups` are the named parts of the pattern of its kind."""

    kind: str
    groups: Mapping[str, str]
    start: int
    end: int
    preposition: str
    has_article: bool


def find_phrases(text: str, lower: str) -> Iterator[Phrase]:
    """Iterate over the time phrases of a text. `lower` is the same text in lower case."""
    end = 0
    for cue in _CUE.finditer(lower):
        for word in _WORD_START.finditer(lower, max(end, cue.start() - _MAX_BEFORE_CUE), cue.end()):
            if word.start() >= end and (match := _PHRASE.match(lower, word.start())):
                end = match.end()
                if phrase := _create_phrase(match, text, lower):
                    yield phrase


def _create_phrase(match: re.Match[str], text: str, lower: str) -> Phrase | None:
    """Return the phrase, or None if its words mean something else."""
    name = match.lastgroup or ""
    kind, preposition, start = name.replace("_", " "), match["preposition"] or "", match.start()
    groups = {name: value for name, index in _GROUPS[kind] if (value := match[index])}
    if preposition not in _PREPOSITIONS.get(kind, _OTHER_PREPOSITIONS):
        preposition, start = "", match.start("article" if match["article"] else name)
    phrase = Phrase(kind, groups, start, match.end(), preposition, match["article"] is not None)
    if not _is_time(phrase, text):
        return None
    if kind in _REGULAR and "year" not in groups and any(map(_HABIT.search, split_sentence(lower, start, match.end()))):
        return None
    return phrase


def _is_time(phrase: Phrase, text: str) -> bool:
    """Return whether words that may mean something else are a time here."""
    groups, kind, preposition = phrase.groups, phrase.kind, phrase.preposition
    word = (groups.get("month") or groups.get("name") or "").rstrip(".")
    if word in _HOMONYMS and not (kind == "month" and preposition in ("in", "since", "until", "during")):
        words = text[phrase.start : phrase.end]
        if word in words and not _ORDINAL.search(words):
            return False
    if kind in ("ordinal", "weekend") and not phrase.has_article:
        return False
    if kind == "day" and groups["word"].startswith("other") and not phrase.has_article:
        return False
    if kind == "season" and groups["season"] == "fall" and not (phrase.has_article or "year" in groups):
        return False
    if kind in ("ordinal", "year", "season", "holiday") and is_adjective(text, phrase.end):
        return False
    if preposition == "at" and kind == "month" and "part" not in groups:
        return False
    return (
        bool(preposition) or kind not in _NEEDS_PREPOSITION or "part" in groups or ("year" in groups and kind != "year")
    )


def is_adjective(text: str, end: int) -> bool:
    """Return whether the words before `end` describe the noun that comes after them: "2019 dollars"."""
    following = _NEXT_WORD.match(text, end)
    return following is not None and (following[1] or "").replace("’", "'") not in _FOLLOWERS


_NO_DATE_AFTER = read_words("words.phrases.no_date_after")
_NAMED = re.compile(r"\s+(?:is|was|has|had|says?|said)\b|\s*['’]|-")


def is_date(group: Sequence[Phrase], text: str) -> bool:
    """Return whether a group of phrases is a time when it isn't part of a range. `text` is in lower case."""
    phrase = group[0]
    if len(group) > 1 or phrase.kind not in ("weekday", "month", "year", "season", "decade"):
        return True
    if phrase.kind != "weekday":
        return phrase.preposition not in _RANGED or "year" in phrase.groups or "part" in phrase.groups
    if phrase.preposition not in ("", "and"):
        return phrase.preposition not in ("between", "through")
    previous_word = text[max(0, phrase.start - 20) : phrase.start].split()[-1:]
    return (
        not phrase.has_article
        and not _NO_DATE_AFTER.issuperset(previous_word or [""])
        and not _NAMED.match(text, phrase.end)
        and not is_adjective(text, phrase.end)
    )
