"""Check that some words can tell a value. The checks find what a model has invented, not what it has misunderstood."""

import re
from collections.abc import Sequence
from datetime import date, datetime, timedelta
from decimal import Decimal

from rapidfuzz.distance import OSA

from engine.memory.llm.grounding import SourceWords, find_details, find_stems
from engine.text.analyzer import STOP_WORDS, separate_words
from engine.text.english.times import DAY_WORDS
from engine.text.number_readings import list_readings, spell_in_digits
from engine.text.time_expressions import find_time_expressions, mentions_time, to_datetime
from engine.text.time_expressions.possible_days import list_possible_days
from memql.catalog.extraction_rules import ExtractedProperty
from memql.types.values import Value

_DATE = re.compile(r"\d{4}-\d\d-\d\d")
_YEAR = re.compile(r"(?<!\d)[12]\d{3}(?!\d)")
_CODE = re.compile(r"[\d\s()+./-]{5,}")
"""A number that is kept as a text, such as that of a telephone. People group its digits as they like."""
_MIN_TYPO_LETTERS, _MIN_SHORT_LETTERS = 5, 3
_MIN_CORRECTED_DIGITS = 2
_NEARBY = timedelta(days=366)
"""How far from its text a date may be that has no written year."""
_DAY_PRECISIONS = ("day", "part of day", "hour", "minute")
_THOUSAND = Decimal(1_000)


def is_confirmed(field: ExtractedProperty, value: Value, words: str, moment: datetime, old: Value = None) -> bool:
    """Return whether some words, written at a moment, can tell a value, or change the `old` one into it. No check can
    say that of a choice or a truth value."""
    if field.value.choices or isinstance(value, bool):
        return True
    if isinstance(value, int | float):
        return _tells_number(words, abs(Decimal(str(value))), old)
    if field.value.scalar != "string" or _DATE.match(str(value)):
        return _tells_time(words, str(value), moment)
    if _CODE.fullmatch(str(value)):
        return _tells_code(words, _read_digits(str(value)), _read_digits(str(old or "")))
    return tells_text(f"{words}\n{old or ''}", str(value))


def _tells_number(words: str, number: Decimal, old: Value) -> bool:
    readings = list_readings(words)
    if number in readings:
        return True
    if not isinstance(old, int | float) or not old:
        return False

    # "a thousand off", and "58.5" after 64,000
    before = abs(Decimal(str(old)))
    is_alike = before / 10 < number < before * 10
    is_shortened = is_alike and not readings.isdisjoint((number / _THOUSAND, number / _THOUSAND**2))
    return is_shortened or abs(number - before) in readings


def _tells_code(words: str, digits: str, old: str) -> bool:
    runs = [run for spelling in spell_in_digits(words) for run in re.findall(r"\d[\d\s(),./-]*", spelling)]
    told = [_read_digits(run) for run in runs]
    if any(digits in each for each in told):
        return True

    # "it ends in 4126"
    parts = (part for run in runs for part in re.findall(rf"\d{{{_MIN_CORRECTED_DIGITS},}}", run))
    return any(digits == old[:start] + part + old[start + len(part) :] for part in parts for start in range(len(old)))


def _read_digits(text: str) -> str:
    return "".join(filter(str.isdecimal, text))


def tells_text(words: str, text: str) -> bool:
    """Return whether most words of a text, and all its names and numbers, are among some words. A model may have
    corrected a typo, or written out an abbreviation."""
    if text.casefold() in words.casefold():
        return True

    told = separate_words(words).split()
    respelled = [word for word in separate_words(text).split() if any(is_spelling(each, word) for each in told)]
    complete = " ".join([words, *spell_in_digits(words), *respelled, *_list_expansions(told, text)])

    stems = find_stems(text)
    has_most_words = 2 * len(stems & find_stems(complete)) > len(stems)
    return has_most_words and all(map(SourceWords([complete]).has_detail, find_details(text)))


def is_spelling(written: str, word: str) -> bool:
    """Return whether a folded word may be another with a typo, or without some of its letters: "tmrw", "mgr"."""
    if not (written.isalpha() and word.isalpha()) or written in STOP_WORDS:
        return False
    if max(len(written), len(word)) >= _MIN_TYPO_LETTERS and OSA.distance(written, word, score_cutoff=1) <= 1:
        return True
    letters = iter(word)
    return len(written) >= _MIN_SHORT_LETTERS and written[0] == word[0] and all(each in letters for each in written)


def _list_expansions(told: Sequence[str], text: str) -> list[str]:
    """Return the words of a text if its initials are told: "cfo" for "chief financial officer"."""
    words = [word for word in separate_words(text).split() if word not in STOP_WORDS]
    return words if len(words) > 1 and "".join(word[0] for word in words) in told else []


def _tells_time(words: str, time: str, moment: datetime) -> bool:
    """A model works out "next Friday" itself, but must not change a date that is written."""
    if not (written := _DATE.match(time)):
        return mentions_time(words) or bool(list_readings(words))
    try:
        day = date.fromisoformat(written[0])
    except ValueError:
        return written[0] in words
    if written[0] in words or day in _list_written_days(words, moment):
        return True

    # What has a year of its own says nothing about another day.
    dated = [each for each in find_time_expressions(words, None) if each.precision in _DAY_PRECISIONS]
    rest = words
    for expression in dated:
        rest = rest[: expression.start].ljust(expression.end) + rest[expression.end :]

    if str(day.year) in _YEAR.findall(rest):
        return day.day in list_readings(rest) or _may_name_day(_YEAR.sub("", rest))
    return abs(day - moment.date()) <= _NEARBY and _may_name_day(_YEAR.sub("", rest))


def _list_written_days(words: str, moment: datetime) -> set[date]:
    """Return the days that a text names in any of its readings."""
    days = list_possible_days(words, moment)

    # A long text has the year in one sentence, and the day in another.
    years = [int(year) for year in _YEAR.findall(words)]
    for expression in find_time_expressions(words, moment, years):
        if expression.precision in _DAY_PRECISIONS:
            days.add(to_datetime(expression.time_span.start).astimezone(moment.tzinfo).date())
    return days


def _may_name_day(words: str) -> bool:
    if mentions_time(words) or any(map(str.isdigit, words)):
        return True
    return any(word == name or is_spelling(word, name) for word in separate_words(words).split() for name in DAY_WORDS)
