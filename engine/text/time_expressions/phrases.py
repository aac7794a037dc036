"""Find the simple time phrases of an English text, such as a weekday, a date, "last week" and "two days ago", and the
tense in which each stands. `time_expressions` combines and resolves them."""

import re
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from typing import Literal

from engine.text.english import read_words
from engine.text.english.grammar import CLAUSE_START, FIRST_PERSON
from engine.text.english.times import (
    HABIT,
    NAMED,
    ORDINAL,
    OTHER_PREPOSITIONS,
    PHRASES_BY_KIND,
    PREPOSITION,
    PREPOSITIONS,
    RANGED,
    TENSE_CUE,
    TIME_CUE,
)

type Tense = Literal["past", "perfect", "present", "future"]

_SENTENCE_END = re.compile(r"[.!?;\n](?!\w)")
_MAX_DISTANCE = 200
"""Characters on each side of a phrase that are searched for a verb."""


def _qualify_groups(kind: str, pattern: str) -> str:
    """Make the names of the groups of a pattern unique, and name the whole."""
    prefix = kind.replace(" ", "_")
    pattern = pattern.replace("(?P<", f"(?P<{prefix}__").replace("(?P=", f"(?P={prefix}__")
    return f"(?P<{prefix}>{pattern})"


_PHRASE = re.compile(rf"{PREPOSITION}(?:" + "|".join(_qualify_groups(*item) for item in PHRASES_BY_KIND.items()) + ")")
_GROUPS = {
    kind: [
        (name.partition("__")[2], index)
        for name, index in _PHRASE.groupindex.items()
        if name.startswith(kind.replace(" ", "_") + "__")
    ]
    for kind in PHRASES_BY_KIND
}
_MAX_BEFORE_CUE = 28
"""Characters of a phrase before its first cue: "for at least a couple of " is the longest."""
_WORD_START = re.compile(r"(?<![\w$€£#/.@-])[\w'’]")

_FOLLOWERS = read_words("words.phrases.followers")
_NEXT_WORD = re.compile(r"[ \t]+([a-z][\w'’]*)|-\w")
_NEEDS_PREPOSITION = frozenset(
    ["ordinal", "month", "year", "season", "decade", "quarter", "holiday", "weekend", "counted"]
)
"""Kinds that are no times without a preposition, a year, or a part such as "early"."""
_HOMONYMS = read_words("words.phrases.homonyms")

_FIRST_MODERN_YEAR = 1900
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
    end = tried = 0
    for cue in TIME_CUE.finditer(lower):
        start = max(end, tried, cue.start() - _MAX_BEFORE_CUE)
        tried = cue.end()  # The words before one cue are often before the next too.
        for word in _WORD_START.finditer(lower, start, tried):
            if word.start() >= end and (match := _PHRASE.match(lower, word.start())):
                phrase = _create_phrase(match, text, lower)
                if phrase and _has_doubtful_year(phrase, lower):
                    match = _PHRASE.match(lower, word.start(), phrase.end - len(phrase.groups["year"])) or match
                    phrase = _create_phrase(match, text, lower)
                end = match.end()
                if phrase:
                    yield phrase


def _has_doubtful_year(phrase: Phrase, lower: str) -> bool:
    """Return whether an early year may be an amount or a time of day, as in "Dentist on 7 May 1530". A round number is
    a year only in the past tense, and not in the writer's own life."""
    year = int(phrase.groups.get("year", _FIRST_MODERN_YEAR))
    if year >= _FIRST_MODERN_YEAR or year % 5:
        return False
    is_own_life = any(map(FIRST_PERSON.search, split_sentence(lower, phrase.start, phrase.end)))
    return is_own_life or find_tense(lower, phrase.start, phrase.end) not in ("past", "perfect")


def _create_phrase(match: re.Match[str], text: str, lower: str) -> Phrase | None:
    """Return the phrase, or None if its words mean something else."""
    name = match.lastgroup or ""
    kind, preposition, start = name.replace("_", " "), match["preposition"] or "", match.start()
    groups = {name: value for name, index in _GROUPS[kind] if (value := match[index])}
    if preposition not in PREPOSITIONS.get(kind, OTHER_PREPOSITIONS):
        preposition, start = "", match.start("article" if match["article"] else name)
    phrase = Phrase(kind, groups, start, match.end(), preposition, match["article"] is not None)
    if not _is_time(phrase, text):
        return None
    if kind in _REGULAR and "year" not in groups and any(map(HABIT.search, split_sentence(lower, start, match.end()))):
        return None
    return phrase


def _is_time(phrase: Phrase, text: str) -> bool:
    """Return whether words that may mean something else are a time here."""
    groups, kind, preposition = phrase.groups, phrase.kind, phrase.preposition
    word = (groups.get("month") or groups.get("name") or "").rstrip(".")
    if word in _HOMONYMS and not (kind == "month" and preposition in ("in", "since", "until", "during")):
        words = text[phrase.start : phrase.end]
        if word in words and not ORDINAL.search(words):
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


def is_date(group: Sequence[Phrase], text: str) -> bool:
    """Return whether a group of phrases is a time when it isn't part of a range. `text` is in lower case."""
    phrase = group[0]
    if len(group) > 1 or phrase.kind not in ("weekday", "month", "year", "season", "decade"):
        return True
    if phrase.kind != "weekday":
        return phrase.preposition not in RANGED or "year" in phrase.groups or "part" in phrase.groups
    if phrase.preposition not in ("", "and"):
        return phrase.preposition not in ("between", "through")
    previous_word = text[max(0, phrase.start - 20) : phrase.start].split()[-1:]
    return (
        not phrase.has_article
        and not _NO_DATE_AFTER.issuperset(previous_word or [""])
        and not NAMED.match(text, phrase.end)
        and not is_adjective(text, phrase.end)
    )


def find_tense(text: str, start: int, end: int) -> Tense | None:
    """Return the tense of the verb that a phrase of the text belongs to. The text must be in lower case. This is the
    last verb before the phrase in its sentence, or the first one after it if the phrase begins a clause. There is no
    dictionary of all verbs: a clause without a familiar form has no tense."""
    before, after = split_sentence(text, start, end)
    verb = next(reversed(list(TENSE_CUE.finditer(before))), None)
    if verb is None or CLAUSE_START.search(before, verb.end()):
        following = TENSE_CUE.search(after)
        if following and (verb is None or not CLAUSE_START.search(after, 0, following.start())):
            verb = following
    return verb.lastgroup if verb else None  # type: ignore[return-value]


def split_sentence(text: str, start: int, end: int) -> tuple[str, str]:
    """Return the rest of the sentence before and after a phrase."""
    before = _SENTENCE_END.split(text[max(0, start - _MAX_DISTANCE) : start])[-1]
    after = _SENTENCE_END.split(text[end : end + _MAX_DISTANCE], maxsplit=1)[0]
    return before.replace("’", "'"), after.replace("’", "'")
