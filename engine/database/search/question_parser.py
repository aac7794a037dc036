"""Parse a question: the speakers and the times that it asks about.

Names of speakers are removed from the text that is searched for: in a conversation they are part of almost every
question, but of few sentences that answer one. Instead they say who should have spoken.
"""

import re
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from datetime import UTC, tzinfo

from engine.model.time_zones import to_zone
from engine.text.analyzer import STOP_WORDS, compose, fold, whole_words_pattern
from engine.text.english import read_words
from engine.text.english.questions import ABOUT_QUESTIONS, LIST_QUESTION, REPLY_QUESTION, TIME_QUESTION
from engine.text.roles import ROLE_NAMES
from engine.text.time_expressions import DAY, TimeExpression, TimeSpan, find_time_expressions

_ROLE_NAMES = frozenset([*ROLE_NAMES, "me", "you"])
"""Names of authors that don't refer to the author when they occur in a question."""
_MIN_NAME_PART = 3
"""Minimum length of a part of a name that stands for the whole name."""
_NO_TOPICS = STOP_WORDS | read_words("words.question_parser.no_topics")
_WORD = re.compile(r"[^\W_]+")
_POSSESSIVE = r"(?:'s\b)?"


@dataclass(frozen=True, slots=True)
class Question:
    """`text` is the question without the names of speakers, or only these if it asks for nothing else. `speakers` are
    the codes of these authors, and `time_spans` the times that it names. `asks_when`: the answer is a time.
    `asks_for_several`: it is a list or a number of things. `has_topic`: it names anything else than speakers and times.
    `is_about_speakers`: it names speakers alone. `asks_for_reply`: it is about what the assistant has said.
    `asks_for_questions`: it is about what was asked. `is_exact`: its times lie within yesterday and today, which
    nobody misremembers."""

    text: str
    speakers: frozenset[int]
    time_spans: tuple[TimeSpan, ...]
    asks_when: bool
    asks_for_several: bool
    has_topic: bool
    is_about_speakers: bool
    asks_for_reply: bool = False
    asks_for_questions: bool = False
    is_exact: bool = False


def find_names(text: str, names: Mapping[int, str]) -> dict[int, str]:
    """Return the names of which the text contains a part, perhaps within a longer word."""
    folded = fold(compose(text)).text
    return {code: name for code, name in names.items() if any(part in folded for part in _name_parts(name))}


def parse_question(
    text: str, authors: Mapping[int, str], now: int | None, years: Sequence[int] | None, zone: tzinfo = UTC
) -> Question:
    """Parse the text of a question asked at `now`, in microseconds, and in `zone`. `authors` are names by code,
    `years` those of the items, or None if the text names no time."""
    composed = compose(text)
    folded = fold(composed)
    speakers, remaining = set(), list(composed)
    for code, name in authors.items():
        for part in _name_parts(name):
            if part not in folded.text:  # Most names aren't, and to compile a pattern for each would take long.
                continue
            for match in re.finditer(whole_words_pattern(part) + _POSSESSIVE, folded.text):
                speakers.add(code)
                start, end = folded.offsets[match.start()], folded.offsets[match.end()]
                remaining[start:end] = " " * (end - start)
    times: list[TimeExpression] = []
    if years is not None:
        times = find_time_expressions(composed, None if now is None else to_zone(now, zone), years)
        # "Plans for the summer" were made before it.
        times = [time for time in times if not composed.startswith("for ", time.start)]
    has_topic = _has_topic("".join(remaining), times)
    is_about_speakers = bool(speakers) and not has_topic and not times
    if not any(map(str.isalnum, remaining)):
        remaining = list(composed)
    elif is_about_speakers:
        remaining = [character if rest == " " else " " for character, rest in zip(composed, remaining, strict=True)]
    return Question(
        " ".join("".join(remaining).split()),
        frozenset(speakers),
        tuple(time.time_span for time in times),
        asks_when=bool(TIME_QUESTION.match(text)),
        asks_for_several=bool(LIST_QUESTION.match(text)),
        has_topic=has_topic,
        is_about_speakers=is_about_speakers,
        asks_for_reply=bool(REPLY_QUESTION.search(text)),
        asks_for_questions=bool(ABOUT_QUESTIONS.search(text)),
        is_exact=now is not None and bool(times) and all(_is_recent_day(time.time_span, now) for time in times),
    )


def _is_recent_day(span: TimeSpan, now: int) -> bool:
    """A day may have 25 hours."""
    return now - 2 * DAY < span.start <= now and span.end - span.start < 2 * DAY


def _has_topic(text: str, times: Sequence[TimeExpression]) -> bool:
    """Return whether a question without the names of speakers is about more than these times."""
    for time in reversed(times):
        text = text[: time.start] + text[time.end :]
    return not _NO_TOPICS.issuperset(_WORD.findall(text.lower()))


def _name_parts(name: str) -> list[str]:
    """Return the full name and the words of it that can stand for it."""
    full_name = fold(compose(name)).text.strip()
    words = [word for word in full_name.split() if len(word) >= _MIN_NAME_PART]
    return [part for part in dict.fromkeys([full_name, *words]) if part and part not in _ROLE_NAMES]
