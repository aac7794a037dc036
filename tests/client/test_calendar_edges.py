"""Dates without any item that could give them a year, and times at the ends of the calendar.

Programs send the first and the last day as placeholders. The sentences are model-written.
"""

from datetime import UTC, datetime

import pytest

pytestmark = pytest.mark.slow

FIRST_TIME = datetime(1, 1, 1, tzinfo=UTC)
LAST_TIME = datetime(9999, 12, 31, 23, 59, 59, tzinfo=UTC)
REQUEST = "move my flight to July 2"

_RECORD = """mutation ($events: [EventInput!]!) {
    recordEvents(input: {stream: {key: "chat"}, events: $events}) { __typename }
}"""


def say_at(user, time, *texts):
    events = [{"content": text, "role": "user", "occurredAt": time.isoformat()} for text in texts]
    assert user.graphql(_RECORD, {"events": events})["recordEvents"]["__typename"] == "RecordEventsPayload"


def test_a_new_user_can_name_a_date_without_a_year(ann):
    assert ann.context(REQUEST).text == ""
    assert not ann.search(REQUEST)


@pytest.mark.parametrize("time", [FIRST_TIME, LAST_TIME], ids=["first", "last"])
def test_an_item_at_an_end_of_the_calendar_leaves_dates_searchable(ann, time):
    say_at(ann, time, "I like tea.")
    ann.remember("The flight is on July 2.")

    assert ann.search(REQUEST)[0].text == "The flight is on July 2."


@pytest.mark.parametrize("now", [FIRST_TIME, LAST_TIME], ids=["first", "last"])
def test_a_context_can_be_asked_for_at_an_end_of_the_calendar(ann, now):
    ann.add("I have to call the dentist.")

    assert "dentist" in ann.context("What do I have to do?", now=now).text


@pytest.mark.parametrize("words", ["in 3 weeks", "on Friday", "in 20 minutes"])
def test_a_task_that_is_due_after_the_calendar_has_no_date(ann, words):
    """The error also cost the tasks of the messages that were consolidated together with it."""
    ann.add("I have to call the dentist.")
    say_at(ann, LAST_TIME, f"I have to renew my passport {words}.")

    assert len(ann.tasks()) == 1
    rows = ann.query("MATCH (t:Task) WITH HISTORY WHERE t.title CONTAINS 'passport' RETURN t.due_at AS due_at")
    assert [row["due_at"] for row in rows] == [None]
