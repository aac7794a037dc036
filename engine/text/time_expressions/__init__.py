"""Time expressions in English texts: "last Tuesday", "two weeks ago", "since March", "on 3 May 2024 at noon", resolved
against the time and the zone of the text.

Patterns find simple phrases. Adjacent ones are combined, the finer within the coarser: "on Tuesday" and "last week".
Where the words leave several possibilities, the tense of the verb decides: "I went on Friday" is about the last one,
"I'll go on Friday" about the next.

It is better to miss a time than to invent one. A word that may mean something else ("may", "fall", "second") counts
only in a position where it can't, and a time without a date ("at noon", "in the morning") isn't one.

Of other languages, the common words of time are translated and resolved in the same way.
"""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass, replace
from datetime import UTC, datetime, timedelta, tzinfo

from engine.text.english import read_words
from engine.text.english.times import DURATION, ONWARD, RELATIONS, Relation
from engine.text.languages.detection import find_language
from engine.text.time_expressions.other_languages import translate_times
from engine.text.time_expressions.periods import Period, Precision, Selector
from engine.text.time_expressions.phrases import Phrase, find_phrases, is_date
from engine.text.time_expressions.resolution import PhraseResolver

DAY = 86_400_000_000
"""Microseconds of a day."""
_EPOCH = datetime(1970, 1, 1, tzinfo=UTC)
_MICROSECOND = timedelta(microseconds=1)


@dataclass(frozen=True, slots=True)
class TimeSpan:
    """A span of time in microseconds since 1970. `end` is exclusive."""

    start: int
    end: int

    def overlaps(self, other: TimeSpan, slack: int = 0) -> bool:
        """Return whether the two spans overlap or are less than `slack` apart."""
        return self.start - slack < other.end and other.start < self.end + slack


@dataclass(frozen=True, slots=True)
class TimeExpression:
    """A time that a text names.

    `start` and `end` are the characters of the expression with its preposition, so that the text can be read without
    it. `time_span` is the time itself: for "since March", March. `relation` is how the text relates to it, here
    `from`, and `precision` the unit in which it is given."""

    start: int
    end: int
    time_span: TimeSpan
    relation: Relation
    precision: Precision


_RANGE_STARTS = frozenset(["from", "between"])
_RANGE_ENDS = read_words("words.phrases.range_ends")
_MAX_GROUP = 4
"""Phrases that name one time together: "at 8pm", "on Friday", "evening" and "next week"."""


def find_time_expressions(
    text: str, moment: datetime | None, years: Sequence[int] = (), *, selector: Selector | None = None
) -> list[TimeExpression]:
    """Return the times that a text names, in order. `moment` is when it was said, in the zone of the speaker. Without a
    moment, relative times are left out. A time without a year ("in July") is the one that the tense suggests, or if
    `years` are given, there is one expression for each. A `selector` such as "future" overrides the tense."""
    english = _find_english_times(text, moment, years, selector)
    if not (language := find_language(text)):
        return english
    # Any language may have an ISO date, and people mix languages.
    local = find_local_times(text, language, moment, years, selector=selector)
    others = (each for each in english if not any(each.start < one.end and one.start < each.end for one in local))
    return sorted([*local, *others], key=lambda each: each.start)


def find_local_times(
    text: str, language: str, moment: datetime | None, years: Sequence[int] = (), *, selector: Selector | None = None
) -> list[TimeExpression]:
    """Do the same as `find_time_expressions` in another language. Neither its tenses nor its prepositions are known,
    so a weekday counts only with a `selector`, a date is otherwise the nearest one, and each relation is `during`."""
    return [
        replace(expression, start=each.start, end=each.end, relation="during")
        for each in translate_times(text, language)
        if selector or not each.is_open
        for expression in _find_english_times(each.english, moment, years, selector or "nearest")
    ]


def _find_english_times(
    text: str, moment: datetime | None, years: Sequence[int], selector: Selector | None
) -> list[TimeExpression]:
    lower = _lower(text)
    phrases = list(find_phrases(text, lower))
    if not phrases:
        return []
    zone = moment.tzinfo if moment and moment.tzinfo else UTC
    resolver = PhraseResolver(lower, moment.replace(tzinfo=UTC) if moment else None, zone, years, selector)
    return [
        _create_expression(group, period, lower, zone)
        for group, periods in _resolve_groups(phrases, lower, resolver)
        for period in periods
    ]


def has_time_phrase(text: str) -> bool:
    """Return whether the text has a phrase that may name a time. Without one, `find_time_expressions` finds nothing."""
    if (language := find_language(text)) and translate_times(text, language):
        return True
    return any(True for _ in find_phrases(text, _lower(text)))


def _lower(text: str) -> str:
    """Return the text in lower case, unless that has other positions: some capital letters become two small ones."""
    lower = text.lower()
    return lower if len(lower) == len(text) else text


def _resolve_groups(
    phrases: list[Phrase], text: str, resolver: PhraseResolver
) -> Iterator[tuple[list[Phrase], list[Period]]]:
    """Iterate over groups of phrases that name a time together, with this time in each possible year."""
    while phrases:
        if _starts_range(phrases, text):
            year = phrases[1].groups.get("year")
            start_resolver = replace(resolver, years=[int(year)]) if year else resolver
            group = [phrases.pop(0)]  # Without the end, which would fit to it in "from June until last Monday".
            starts = start_resolver.resolve(group)
            end_group, _ = _take_group(phrases, text, resolver)
            group += end_group
            ends = [resolver.resolve_range_end(period.start, end_group) for period in starts]
            periods = [
                Period(start.start, end.end, end.precision)
                for start, end in zip(starts, ends, strict=True)
                if end and start.start < end.end
            ]
        else:
            group, periods = _take_group(phrases, text, resolver)
            if not is_date(group, text):
                continue
        if periods:
            yield group, periods


def _starts_range(phrases: Sequence[Phrase], text: str) -> bool:
    """Return whether the first two phrases are the ends of a range: "from March" and "to May"."""
    return (
        len(phrases) > 1
        and phrases[0].preposition in _RANGE_STARTS
        and phrases[1].preposition in _RANGE_ENDS
        and _are_adjacent(phrases[0], phrases[1], text)
    )


def _take_group(phrases: list[Phrase], text: str, resolver: PhraseResolver) -> tuple[list[Phrase], list[Period]]:
    """Remove the longest group of adjacent phrases that fit together, and return it with its periods."""
    group = [phrases.pop(0)]
    periods = resolver.resolve(group)
    while phrases and len(group) < _MAX_GROUP and _are_adjacent(group[-1], phrases[0], text):
        longer = resolver.resolve([*group, phrases[0]])
        if not longer:
            break
        group.append(phrases.pop(0))
        periods = longer
    return group, periods


def _are_adjacent(phrase: Phrase, following: Phrase, text: str) -> bool:
    return not text[phrase.end : following.start].strip(" ,")


def _create_expression(group: list[Phrase], period: Period, text: str, zone: tzinfo) -> TimeExpression:
    preposition, end = group[0].preposition, group[-1].end
    relation = RELATIONS.get(preposition, "during")
    if preposition == "for" and group[0].kind == "counted":
        relation = "from"
    elif preposition == "from" and (onward := ONWARD.match(text, end)):
        relation, end = "from", onward.end()
    span = TimeSpan(_microseconds(period.start, zone), _microseconds(period.end, zone))
    return TimeExpression(group[0].start, end, span, relation, period.precision)


def _microseconds(local: datetime, zone: tzinfo) -> int:
    return (local.replace(tzinfo=zone) - _EPOCH) // _MICROSECOND


def find_time_spans(text: str, moment: int | None) -> list[TimeSpan]:
    """Return the time spans that a text names, like `find_time_expressions`. `moment` is in microseconds since 1970."""
    said_at = None if moment is None else to_datetime(moment)
    return [expression.time_span for expression in find_time_expressions(text, said_at)]


def to_datetime(moment: int) -> datetime:
    """Return the time in UTC of a number of microseconds since 1970."""
    return _EPOCH + timedelta(microseconds=moment)


def mentions_time(text: str) -> bool:
    """Return whether the text names a time, or how long something lasted."""
    return DURATION.search(text) is not None or bool(find_time_expressions(text, _EPOCH))
