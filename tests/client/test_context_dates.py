"""A context tells when things happened, and which lines were said together."""

import pytest

pytestmark = pytest.mark.slow

WEDNESDAY, QUESTION = "2026-05-13T10:00:00Z", "When did I repaint the kitchen?"


def say(user, text, conversation="c1", time=WEDNESDAY):
    user.add({"role": "user", "content": text, "time": time}, conversation=conversation)


@pytest.mark.parametrize(
    ("words", "days"),
    [
        ("yesterday", "2026-05-12"),
        ("two weeks ago", "2026-04-29"),
        ("last Saturday", "2026-05-09"),
        ("last week", "2026-05-04 to 2026-05-10"),
    ],
)
def test_a_relative_time_gets_its_date(ann, words, days):
    say(ann, f"I repainted the kitchen {words}.")
    assert f"(“{words}”: about {days})" in ann.context(QUESTION).text
    assert days not in ann.context("What colour suits a kitchen?").text


def test_days_are_counted_by_the_speakers_clock(ann):
    say(ann, "I repainted the kitchen yesterday.", time="2026-05-13T01:00:00+09:00")
    assert "about 2026-05-12)" in ann.context(QUESTION).text


@pytest.mark.parametrize(
    "text",
    [
        "I repainted the kitchen today.",
        "I repainted the kitchen on 3 May.",
        "We moved in years back, and I repainted the kitchen on Friday.",
        'Translate this letter into French: "Dear Sam, I repainted the kitchen yesterday. Love, Jo"',
    ],
)
def test_no_date_is_repeated_or_guessed(ann, text):
    say(ann, text)
    context = ann.context(QUESTION).text
    assert "repainted" in context
    assert ": about" not in context


def test_a_match_brings_the_sentence_with_its_time(ann):
    say(ann, "My brother came over three days ago. We repainted the kitchen in a pale green from floor to ceiling. "
        "Which curtains would go with such a colour?")  # fmt: skip
    assert "(“three days ago”: about 2026-05-10)" in ann.context(QUESTION).text


def test_each_conversation_of_a_day_has_its_heading(ann):
    say(ann, "I repainted the kitchen.")
    say(ann, "The paint in the kitchen is still wet.")
    say(ann, "The kitchen needs a second coat of paint.", "c2")
    rows = ann.context(QUESTION, profile=False).text.splitlines()
    assert [row.split()[0] for row in rows] == ["2026-05-13", "[1]", "[2]", "2026-05-13", "[3]"]
