"""Time expressions: sentences with the times that people find in them, and laws for any text."""

import time
import timeit
from collections.abc import Callable
from datetime import UTC, datetime, timedelta
from itertools import pairwise
from zoneinfo import ZoneInfo

import pytest
from hypothesis import example, given
from hypothesis import strategies as st

from engine.text.annotated_text import AnnotatedText
from engine.text.facts import Speech, extract_facts
from engine.text.time_expressions import find_time_expressions, mentions_time, to_datetime
from tests.harness.text_cases import read_time_cases

MIN_ACCURACY = 0.97
MAX_INVENTIONS = 3
"""Sentences without a time in which one is found."""
THURSDAY = datetime(2023, 8, 17, 10, tzinfo=UTC)


def test_time_expressions_are_found_and_resolved() -> None:
    """A sentence is right if all of its expressions are, with their characters, and there are no others."""
    cases = list(read_time_cases())
    problems = [(case, times) for case in cases if (times := case.find_times()) != case.times]
    report = "\n".join(f"{case.text}\n  expected {case.times}\n  result   {times}" for case, times in problems)
    assert len(problems) <= (1 - MIN_ACCURACY) * len(cases), report
    assert sum(not case.times for case, _ in problems) <= MAX_INVENTIONS, report


@pytest.mark.parametrize(
    ("text", "year"),
    [
        ("She died on 7 September 1687.", 1687),
        ("The town was founded in March 1200.", 1200),
        ("He was born on May 3, 812.", 812),
        ("Dentist on 7 September 1530.", 2023),
        ("I paid the rent in March 1200.", 2023),
        ("On June 3, 1512 guests came.", 2023),
    ],
)
def test_a_year_before_1900_is_told_from_other_numbers(text: str, year: int) -> None:
    (expression,) = find_time_expressions(text, THURSDAY)
    assert to_datetime(expression.time_span.start).year == year


@pytest.mark.parametrize("zone", ["UTC", "Asia/Kathmandu", "America/New_York"])
def test_days_are_those_of_the_speaker(zone: str) -> None:
    """On the night in which clocks change, a day has 23 hours."""
    moment = datetime(2024, 3, 11, 0, 30, tzinfo=ZoneInfo(zone))
    (expression,) = find_time_expressions("It broke yesterday.", moment)
    hours = (expression.time_span.end - expression.time_span.start) / 3_600_000_000
    assert hours == (23 if zone == "America/New_York" else 24)


WORDS = st.sampled_from(
    "on in at the last next this since until from to between and for a two 3 31 2024 24th may march monday friday week "
    "weekend months year ago before after of end early summer christmas yesterday tonight 5pm noon , . i went will go "
    "half past every İ 2024-02-30 29 february".split()
)


@example("from June until last Monday", datetime(2023, 8, 16))
@given(st.one_of(st.text(), st.lists(WORDS, max_size=12).map(" ".join)), st.datetimes(datetime(2, 1, 1)))
def test_expressions_of_any_text_are_ordered_and_not_empty(text: str, moment: datetime) -> None:
    """Whatever the text and the moment: each expression ends after it starts, in the text and in time."""
    expressions = find_time_expressions(text, moment.replace(tzinfo=UTC))
    assert all(each.start < each.end <= len(text) for each in expressions)
    assert all(each.time_span.start < each.time_span.end for each in expressions)
    assert all(first.end <= second.start for first, second in pairwise(expressions))


def test_duration_counts_as_a_mentioned_time() -> None:
    """Although it has no place in the calendar: it answers "how long"."""
    assert find_time_expressions("We had him for ten years.", THURSDAY) == []
    assert mentions_time("We had him for ten years.")
    assert mentions_time("We got him yesterday.")
    assert not mentions_time("We miss him.")


def test_a_time_without_a_year_is_resolved_to_each_given_year() -> None:
    expressions = find_time_expressions("between 3 May and 5 May", None, [2022, 2023])
    starts = [datetime(1970, 1, 1) + timedelta(microseconds=each.time_span.start) for each in expressions]
    assert starts == [datetime(2022, 5, 3), datetime(2023, 5, 3)]


@pytest.mark.parametrize("phrase", ["january 1 ", "last week ", "from monday to ", "for a couple of ", "12 ", " "])
@pytest.mark.parametrize(
    "parse",
    [
        lambda text: find_time_expressions(text, THURSDAY),
        lambda text: extract_facts(Speech(AnnotatedText(f"I love {text}", "Ada"), "Ada", THURSDAY)),
    ],
)
@pytest.mark.slow
def test_long_repetitive_texts_take_linear_time(parse: Callable[[str], list[object]], phrase: str) -> None:
    """Sixteen times the text takes 256 times as long if a pattern backtracks. The ratio of CPU times depends neither on
    the machine nor on its load."""

    def measure(length: int) -> float:
        texts = (phrase * (length // len(phrase) + extra) for extra in range(3))  # None is in a cache.
        return min(timeit.repeat(lambda: parse(next(texts)), timer=time.thread_time, repeat=3, number=1))

    assert measure(48_000) < 64 * measure(3_000) + 0.05


@pytest.mark.parametrize(
    ("text", "start"),
    [
        ("I signed a lease with Norda until April.", "2027-04-01"),
        ("They extended my contract until March.", "2027-03-01"),
        ("The hearing was postponed until 12 February.", "2027-02-12"),
        ("I got a visa till June.", "2027-06-01"),
        ("We have rented the flat until May.", "2027-05-01"),
        ("I put the move off until Monday.", "2026-10-12"),
        ("I booked the cabin for saturday jan 9.", "2027-01-09"),
        ("I booked a table for two on Jan 9.", "2027-01-09"),
        ("We made a reservation for the whole family on 2 December.", "2026-12-02"),
        ("I reserved it for 7pm on Monday.", "2026-10-12"),
        ("I lived in Porto until April.", "2026-04-01"),
        ("I was enrolled there until April.", "2026-04-01"),
        ("I hadn't signed the lease until April.", "2026-04-01"),
        ("I signed a lease that ran until April.", "2026-04-01"),
        ("I signed up and stayed until April.", "2026-04-01"),
        ("I waited until 5pm on Monday.", "2026-10-05"),
        ("I booked the cabin on Jan 9.", "2026-01-09"),
        ("I booked a table for two on 20 September.", "2026-09-20"),
        ("I cooked for ten on Jan 9.", "2026-01-09"),
    ],
)
def test_what_was_arranged_in_the_past_is_for_the_future(text: str, start: str) -> None:
    (expression,) = find_time_expressions(text, datetime(2026, 10, 9, 10, tzinfo=UTC))
    assert f"{to_datetime(expression.time_span.start):%Y-%m-%d}" == start
