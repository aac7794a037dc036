"""When a task is due, from the words of its time. They are said on Monday, 1 June 2026 at 17:00 in Berlin."""

from datetime import UTC, datetime

import pytest

from engine.memory.tracking.tasks.dates import read_time
from engine.memory.tracking.tasks.due import find_next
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


def list_dues(words, count):
    """Return when a series is due if each task is finished on time, up to its end."""
    due = read_time(words, SAID_AT, words)
    moments = [due.resolve(SAID_AT)]
    while len(moments) < count and (following := find_next(due.rule, moments[-1], moments[-1])):
        moments.append(following)
    return [*map(describe, moments)]


@pytest.mark.parametrize(
    ("words", "expected"),
    [
        ("every third day", "06-01, 06-04, 06-07"),
        ("every second month", "06-01, 08-01, 10-01"),
        ("every second tuesday", "06-02, 06-16, 06-30"),
        ("on alternate days", "06-01, 06-03, 06-05"),
        ("every night at 1", "06-02 01:00, 06-03 01:00"),
        ("every half hour", "06-01 17:30, 06-01 18:00"),
        ("every day except tuesday and thursday", "06-01, 06-03, 06-05, 06-06"),
        ("daily, but not on weekends, starting friday", "06-05, 06-08"),
        ("every monday to wednesday", "06-01, 06-02, 06-03, 06-08"),
        ("every sat-mon at 9am", "06-06 09:00, 06-07 09:00, 06-08 09:00, 06-13 09:00"),
        ("every day at 8, 2 and 8", "06-01 20:00, 06-02 08:00, 06-02 14:00"),
        ("every tuesday at 7:30am and 9pm", "06-02 07:30, 06-02 21:00, 06-09 07:30"),
        ("twice a day at 7 in the morning and 10 at night", "06-01 22:00, 06-02 07:00"),
        ("every 4 hours from 9 to 5 on weekdays", "06-02 09:00, 06-02 13:00, 06-02 17:00, 06-03 09:00"),
        ("on the 1st and 15th of each month", "06-01, 06-15, 07-01"),
        ("on the 2nd tuesday of every month", "06-09, 07-14"),
        ("every first and third friday", "06-05, 06-19, 07-03"),
        ("the last working day of each month from october", "10-30, 11-30"),
        ("at the end of every month", "06-30, 07-31"),
        ("at the start of each quarter", "07-01, 10-01, 01-01"),
        ("every year on the first monday of may", "05-03, 05-01"),
        ("the 15th and 30th of every month starting in february", "02-15, 02-28, 03-15, 03-30"),
        ("every 6 months from 31 august", "08-31, 02-28, 08-31, 02-29"),
        ("every year on february 29", "02-28, 02-29, 02-28"),
    ],
)
def test_series_is_due_when_it_was_meant(words, expected):
    assert ", ".join(list_dues(words, expected.count(",") + 1)) == expected


@pytest.mark.parametrize(
    ("words", "count", "last"),
    [
        ("every 8 hours for a week", 21, "06-08 17:00"),
        ("every day for two weeks", 14, "06-14"),
        ("at 8am and 8pm daily for 5 days", 10, "06-06 08:00"),
        ("every friday for the next 6 weeks", 6, "07-10"),
        ("every other week, 4 times", 4, "07-13"),
        ("every day next week", 7, "06-14"),
        ("every sunday in july", 4, "07-26"),
        ("daily from june 10 to june 12", 3, "06-12"),
        ("every day until thursday at 9am", 3, "06-04 09:00"),
        ("every monday until the end of the month", 5, "06-29"),
    ],
)
def test_series_ends(words, count, last):
    dues = list_dues(words, 100)
    assert (len(dues), dues[-1]) == (count, last)


@pytest.mark.parametrize(
    "words",
    [
        "every few days", "every 4 to 6 hours", "twice a day", "three times a day at 8am and 8pm", "every third friday",
        "every monday at 9 and thursday at 5", "every monday or tuesday", "every other weekday", "every day 3 times",
        "every day except holidays", "every week except sunday", "every day until it heals", "every month on friday",
        "the second to last day of every month", "two days before the end of each month", "every year on april 31",
        "every day at 8am and before bed", "every day at 9am narnia time", "every 999 years", "daily for 0 days",
        "every day at 8 and 10pm", "every day except sunday morning",
    ],
)  # fmt: skip
def test_repetition_that_is_not_understood_in_full_gives_no_rule(words):
    due = read_time(words, SAID_AT, words)
    assert (due.rule, due.resolve(SAID_AT)) == ("", None)


@pytest.mark.parametrize(("day", "expected"), [(21, "10-29 07:00"), (22, "10-29 07:00"), (29, "11-05 07:00")])
def test_next_occurrence_keeps_its_hour_when_the_clocks_change(day, expected):
    due_at = SAID_AT.replace(month=10, day=22, hour=7)
    assert describe(find_next("FREQ=WEEKLY;BYDAY=TH", due_at, datetime(2026, 10, day, 3, tzinfo=UTC))) == expected
