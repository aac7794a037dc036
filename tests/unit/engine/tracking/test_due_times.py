"""When a task is due, from the words of its time. They are said on Monday, 1 June 2026 at 17:00 in Berlin."""

from datetime import UTC, datetime

import pytest

from engine.tracking.tasks.dates import read_time
from engine.tracking.tasks.repetitions import find_next
from memql.types.temporal.zones import load_zone

SAID_AT = datetime(2026, 6, 1, 17, tzinfo=load_zone("Europe/Berlin"))


def describe(moment):
    return moment and f"{moment:%m-%d %H:%M}".removesuffix(" 23:59")


@pytest.mark.parametrize(
    ("words", "expected"),
    [
        ("in 20 minutes", "06-01 17:20"),
        ("in 45m", "06-01 17:45"),
        ("in half an hour", "06-01 17:30"),
        ("in an hour and a half", "06-01 18:30"),
        ("two hours from now", "06-01 19:00"),
        ("in two weeks at 9am", "06-15 09:00"),
        ("in 3 days", "06-04"),
        ("at 7am", "06-02 07:00"),
        ("at 8", "06-01 20:00"),
        ("at 4", "06-02 16:00"),
        ("at 6 in the morning", "06-02 06:00"),
        ("tomorrow at 8", "06-02 08:00"),
        ("at noon on friday", "06-05 12:00"),
        ("quarter to six", "06-01 17:45"),
        ("at 630pm", "06-01 18:30"),
        ("on january 13", "01-13"),
        ("on the 20", "06-20"),
        ("on 12 june at 3pm eastern time", "06-12 21:00"),
        ("on 12 june at 9am tokyo time", "06-12 02:00"),
        ("on 12 june at 9:00 utc-3", "06-12 14:00"),
        ("on 12 june at 3pm dinner time", "06-12 15:00"),
        ("when i get home", None),
    ],
)
def test_time_is_the_next_one_by_the_speakers_clock(words, expected):
    assert describe(read_time(words, SAID_AT, words).resolve(SAID_AT)) == expected


@pytest.mark.parametrize(
    ("words", "rule", "first"),
    [
        ("every thursday", "FREQ=WEEKLY;BYDAY=TH", "06-04"),
        ("on mondays and thursdays at 9am", "FREQ=WEEKLY;BYDAY=MO,TH", "06-04 09:00"),
        ("every weekday at 8am", "FREQ=WEEKLY;BYDAY=MO,TU,WE,TH,FR", "06-02 08:00"),
        ("every other week", "FREQ=WEEKLY;INTERVAL=2", "06-01"),
        ("every morning at 6", "FREQ=DAILY", "06-02 06:00"),
        ("every 3 hours", "FREQ=HOURLY;INTERVAL=3", "06-01 20:00"),
        ("on the 5th of every month", "FREQ=MONTHLY;BYMONTHDAY=5", "06-05"),
        ("the last friday of each month", "FREQ=MONTHLY;BYDAY=-1FR", "06-26"),
        ("every year on may 20", "FREQ=YEARLY", "05-20"),
        ("daily until friday", "FREQ=DAILY;UNTIL=20260605T215959Z", "06-01"),
        ("every 0 days", "", None),
    ],
)
def test_repetition_is_a_rule_with_a_first_occurrence(words, rule, first):
    due = read_time(words, SAID_AT, words)
    assert (due.rule, describe(due.resolve(SAID_AT))) == (rule, first)


@pytest.mark.parametrize(("day", "expected"), [(21, "10-29 07:00"), (22, "10-29 07:00"), (29, "11-05 07:00")])
def test_next_occurrence_keeps_its_hour_when_the_clocks_change(day, expected):
    due_at = SAID_AT.replace(month=10, day=22, hour=7)
    assert describe(find_next("FREQ=WEEKLY;BYDAY=TH", due_at, datetime(2026, 10, day, 3, tzinfo=UTC))) == expected
