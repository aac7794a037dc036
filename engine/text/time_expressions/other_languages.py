"""Find the common words of time in other languages, and translate them for the English resolver.

The words are those of dateparser and of `engine/text/languages/times.toml`. dateparser's own search isn't used: it
takes abbreviations such as "die" and "so" for days.
"""

import re
from bisect import bisect_left
from collections.abc import Iterable, Iterator, Mapping, Sequence
from functools import cache
from typing import Any, NamedTuple

from engine.text.english.times import MONTHS, WEEKDAYS, WEEKS, translate_distance
from engine.text.folding import fold
from engine.text.languages.cues import UNSPACED_LANGUAGES, compile_phrases, read_cue, read_phrases
from engine.text.languages.detection import OTHER, read_local_table
from engine.text.languages.numbers import create_count_pattern, read_count

_REACH = 12
"""Characters beside a weekday in which a word may say that it is past."""
_UNSPACED_DATE = re.compile(r"(?:(?P<year>\d{4})年)?(?P<month>1[0-2]|0?[1-9])月(?P<day>\d\d?)[日号]")
_NUMERIC_DATE = re.compile(r"(?<![\d.,])(?P<day>[0-3]?\d)\.(?P<month>1[0-2]|0?[1-9])\.(?P<year>\d{4})?(?!\d)")
"""With points, the day comes first."""
_NUMBER = re.compile(r"\(\\d.*?\)")
_COUNT = "N"


class Translation(NamedTuple):
    """Some characters of a text, in English. `is_open`: it is a weekday, which may be past or to come."""

    start: int
    end: int
    english: str
    is_open: bool = False


class _Vocabulary(NamedTuple):
    distances: list[tuple[re.Pattern[str], str]]
    """Patterns with their English. Where that has `_COUNT`, the group that matches has the number, which is else 1."""
    weekdays: list[tuple[re.Pattern[str], str]]
    date: re.Pattern[str]
    months: Mapping[str, str]


def translate_times(text: str, language: str) -> list[Translation]:
    """Return the relative days, weeks, months and years of a text, its weekdays and its dates, in order."""
    if language == OTHER:
        return []
    text = read_cue(language, "no_time").sub(lambda match: " " * len(match[0]), fold(text))
    distances = _select_longest(_find_distances(text, language))
    return _select_longest([*distances, *_find_weekdays(text, language, distances), *_find_dates(text, language)])


def _select_longest(translations: Iterable[Translation]) -> list[Translation]:
    result: list[Translation] = []
    for each in sorted(translations, key=lambda each: (each.start, -each.end)):
        if not result or result[-1].end <= each.start:
            result.append(each)
    return result


def _find_distances(text: str, language: str) -> Iterator[Translation]:
    for pattern, english in _load_vocabulary(language).distances:
        for match in pattern.finditer(text):
            number = match[match.lastindex] if match.lastindex else "1"
            count = read_count(number, language)
            # For one day people say "yesterday". Before a day, "one" is an article: "hace un día precioso".
            if count != 1 or number.isdecimal() or language in UNSPACED_LANGUAGES or "day" not in english:
                yield Translation(*match.span(), english.replace(_COUNT, str(count)))


def _find_weekdays(text: str, language: str, distances: Sequence[Translation]) -> Iterator[Translation]:
    """Yield each weekday, and also together with a week beside it. In 下周三, the two share a character."""
    weeks = [each for each in distances if each.english in WEEKS]
    for pattern, day in _load_vocabulary(language).weekdays:
        for start, end in (match.span() for match in pattern.finditer(text)):
            is_past = read_cue(language, "last", "times").search(text[max(0, start - _REACH) : end + _REACH])
            yield Translation(start, end, f"last {day}" if is_past else f"on {day}", is_open=not is_past)
            index = bisect_left(weeks, start, key=lambda week: week.start)
            for week in weeks[max(0, index - 1) : index + 1]:
                gap = text[min(end, week.end) : max(start, week.start)].strip(" ")
                if not gap or read_cue(language, "of_week", "times").fullmatch(gap):
                    yield Translation(min(start, week.start), max(end, week.end), f"on {day} {week.english}")


def _find_dates(text: str, language: str) -> Iterator[Translation]:
    vocabulary = _load_vocabulary(language)
    for match in (*vocabulary.date.finditer(text), *_NUMERIC_DATE.finditer(text)):
        month = vocabulary.months.get(match["month"]) or MONTHS[int(match["month"]) - 1]
        yield Translation(*match.span(), f"on {match['day']} {month.title()} {match['year'] or ''}")


@cache
def _load_vocabulary(language: str) -> _Vocabulary:
    from dateparser.languages.loader import default_loader  # It takes most of a second.

    words: Mapping[str, Any] = default_loader.get_locale(language).info
    is_unspaced = language in UNSPACED_LANGUAGES
    declined = read_phrases("times", language, "weekdays")
    weekdays = []
    for index, day in enumerate(WEEKDAYS):
        names = _escape(words[day] if is_unspaced else [max(words[day], key=len)])
        weekdays.append((compile_phrases(language, names + declined[index : index + 1]), day))
    months = {fold(name): month for month in MONTHS for name in words[month]}
    date = rf"(?P<day>\d\d?)(?:\.|er|º)? ?(?:de? )?(?P<month>{'|'.join(map(re.escape, months))})"
    return _Vocabulary(
        list(_compile_distances(language, words)),
        weekdays,
        _UNSPACED_DATE if is_unspaced else compile_phrases(language, [date + r"(?: (?:de )?(?P<year>\d{4}))?"]),
        months,
    )


def _compile_distances(language: str, words: Mapping[str, Any]) -> Iterator[tuple[re.Pattern[str], str]]:
    # A word with two meanings has the last.
    meanings = {phrase: distance for distance, local in words["relative-type"].items() for phrase in _escape(local)}
    for distance, patterns in words["relative-type-regex"].items():
        counted = (_NUMBER.sub(_COUNT, each) for each in patterns if _NUMBER.search(each))
        meanings |= dict.fromkeys(counted, distance.replace(r"\1", _COUNT))
    for distance in filter(translate_distance, read_local_table("times").get(language, {})):
        meanings |= dict.fromkeys(read_phrases("times", language, distance), distance)
    count = f"({create_count_pattern(language)})"
    for distance in filter(translate_distance, dict.fromkeys(meanings.values())):
        phrases = sorted((each for each in meanings if meanings[each] == distance), key=len, reverse=True)
        yield compile_phrases(language, [each.replace(_COUNT, count) for each in phrases]), translate_distance(distance)


def _escape(phrases: Iterable[str]) -> list[str]:
    return [re.escape(fold(each)) for each in phrases if len(each) > 1]
