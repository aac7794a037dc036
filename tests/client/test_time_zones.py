"""The user's own day: the offset of `now`, and a time zone that the server keeps."""

import json
import re
from datetime import date, datetime
from zoneinfo import ZoneInfo

import pytest

import memql
from memql.client import InvalidInputError

PACIFIC = "America/Los_Angeles"
at = datetime.fromisoformat


def say(user, time, text):
    user.add({"role": "user", "content": text, "time": time}, conversation=time[:10].replace("-", ""))


def read_zone(user):
    return user.graphql("{ timeZone }")["timeZone"]


def test_offset_of_now_says_which_day_it_is(ann):
    for day, meal in (("03", "a lentil soup"), ("04", "a mushroom risotto"), ("05", "a cheese omelette")):
        say(ann, f"2026-05-{day}T19:00:00-07:00", f"I ate {meal} for dinner.")
    text = ann.context("What did I eat yesterday?", now=at("2026-05-05T22:00:00-07:00"), max_tokens=34).text
    assert text == "2026-05-04\n[1] Ann: I ate a mushroom risotto for dinner.\n(Today is Tuesday, 2026-05-05.)"
    assert "(Today is Wednesday, 2026-05-06.)" in ann.context("dinner", now=at("2026-05-06T14:00:00+09:00")).text
    # UTC says nothing about the user, whose last message does.
    assert "(Today is Tuesday, 2026-05-05.)" in ann.context("dinner", now=at("2026-05-06T05:00:00Z")).text


def test_zone_counts_for_messages_in_utc_and_for_other_clients(memql_db):
    say(memql_db.user("ann", "Ann", time_zone=ZoneInfo(PACIFIC)), "2026-05-05T02:00:00Z", "I ate a risotto for dinner.")
    ann, now = memql_db.user("ann", "Ann"), at("2026-05-06T05:00:00Z")
    say(ann, "2026-05-06T02:00:00Z", "I ate an omelette for dinner.")
    text = ann.context("What did I eat yesterday?", now=now, max_tokens=32).text
    assert text == "2026-05-04\n[1] Ann: I ate a risotto for dinner.\n(Today is Tuesday, 2026-05-05.)"
    assert (read_zone(ann), read_zone(memql_db.user("bob")), len(ann.memories())) == (PACIFIC, None, 2)


def test_each_message_gets_the_offset_of_its_time_unless_it_has_one(memql_db):
    ann = memql_db.user("ann", time_zone=PACIFIC)
    times = ["2026-03-08T09:59:00Z", "2026-03-08T10:00:00Z", "2026-03-09T10:00:00+09:00"]
    ann.add([{"role": "user", "content": "Hello.", "time": time} for time in times])
    memql_db.user("ann", time_zone="Asia/Kolkata").add("I have moved.")
    assert [event.properties["utc_offset"] / 3600 for event in ann.conversation().events()] == [-8, -7, 9, 5.5]


@pytest.mark.slow
def test_due_dates_follow_a_change_of_the_clocks(memql_db):
    ann = memql_db.user("ann", time_zone=PACIFIC)
    say(ann, "2026-03-06T03:00:00Z", "I have a dentist appointment on Monday at 3pm.")
    say(ann, "2026-03-06T03:01:00Z", "I need to renew my passport by 10 March.")
    say(ann, "2026-03-06T03:02:00Z", "I need to call the bank tomorrow.")
    dues = ["2026-03-06T23:59:59-08:00", "2026-03-09T15:00:00-07:00", "2026-03-10T23:59:59-07:00"]
    assert [task.due_at for task in ann.tasks()] == list(map(at, dues))
    tasks = json.loads(ann.tools().call("tasks", {"status": "open"}))["tasks"]
    assert [task["due"] for task in tasks] == ["Fri 2026-03-06", "Mon 2026-03-09 15:00", "Tue 2026-03-10"]
    coming = json.loads(ann.tools().call("tasks"))["tasks"]
    assert [task["title"] for task in coming] == ["Call the bank", "Renew my passport"]
    text = ann.context("What's on my to-do list?", now=at("2026-03-06T04:00:00Z")).text
    assert re.findall(r"\(due (.*)\)", text) == ["Fri 2026-03-06", "Tue 2026-03-10"]


def test_time_that_was_said_before_the_zone_was_known_stays_as_said(memql_db, ann):
    say(ann, "2026-05-04T10:00:00Z", "I need to call the bank on Friday at 3pm.")
    ann.tasks()
    ann.graphql('mutation { rememberTask(input: {title: "Pay", dueAt: "2026-05-08T23:00:00Z"}) { __typename } }')
    tasks = json.loads(memql_db.user("ann", time_zone="Asia/Tokyo").tools().call("tasks"))["tasks"]
    assert [task["due"] for task in tasks] == ["Fri 2026-05-08 15:00", "Sat 2026-05-09 08:00"]


@pytest.mark.parametrize(("period", "total"), [("today", "4"), ("this week", "7"), ("this month", "9")])
@pytest.mark.slow
def test_sums_have_the_days_of_the_user(memql_db, period, total):
    """It is Sunday, 31 May in California, and Monday, 1 June in UTC."""
    ann = memql_db.user("ann", time_zone=PACIFIC)
    for time, price in (("05-01T02", 1), ("05-25T02", 2), ("05-31T02", 3), ("06-01T02", 4)):
        say(ann, f"2026-{time}:00:00Z", f"I spent ${price} on coffee today.")
    assert [amount.day for amount in ann.amounts()] == [
        date(2026, 5, 31),
        date(2026, 5, 30),
        date(2026, 5, 24),
        date(2026, 4, 30),
    ]
    text = ann.context(f"How much have I spent on coffee {period}?", now=at("2026-06-01T04:00:00Z")).text
    assert re.search(r"\[S1\] .*?\$(\d+)", text)[1] == total, text


def test_zone_is_written_once_and_can_be_removed(memql_db):
    def read_position():
        return memql_db.graphql("{ position }")["position"]

    memql_db.user("ann", time_zone=PACIFIC).search("tea")
    position, ann = read_position(), memql_db.user("ann", time_zone=PACIFIC)
    ann.search("tea")
    assert read_position() == position
    ann.graphql("mutation { setTimeZone(input: {}) { __typename } }")
    assert read_zone(ann) is None
    memql_db.user("ann", time_zone="Asia/Tokyo").add("Hello.")
    assert (read_zone(ann), ann.conversation().events()[0].properties["utc_offset"]) == ("Asia/Tokyo", 9 * 3600)

    ann.erase()
    assert (read_zone(ann), len(ann.query("MATCH (n) RETURN n"))) == (None, 0)
    ann.add("Hello again.")
    assert (read_zone(ann), "utc_offset" in ann.conversation().events()[0].properties) == (PACIFIC, True)


@pytest.mark.parametrize(
    ("name", "hint"), [("Europe/Lisboa", "did you mean 'Europe/Lisbon'"), ("+02:00", "IANA"), ("", "IANA")]
)
def test_unknown_zone_is_refused(memql_db, name, hint):
    ann = memql_db.user("ann", time_zone=name)
    with pytest.raises(InvalidInputError, match=f"timeZone: unknown time zone .*{hint}"):
        ann.add("Hello.")
    assert ann.conversations() == []


def test_key_that_only_reads_gets_a_warning(memql_server, memql_db, caplog):
    mutation = """mutation { createKey(input: {name: "r", principal: "ann", role: READER}) {
        ... on KeyPayload { secret } } }"""
    with memql.connect(memql_server.url, key=memql_db.graphql(mutation)["createKey"]["secret"]) as database:
        assert list(database.user("ann", time_zone=PACIFIC).search("tea")) == []
    assert "`time_zone` is ignored" in caplog.text


def test_lease_ends_after_it_is_signed(ann):
    say(ann, "2026-10-09T10:00:00Z", "I signed a lease with Norda until April.")
    assert [fact.text for fact in ann.facts()] == ["Ann signed a lease with Norda until April 2027"]


def test_message_that_came_in_utc_has_the_day_of_its_reader(ann):
    say(ann, "2026-05-05T02:00:00Z", "I ate a risotto for dinner.")
    text = ann.context("What did I eat yesterday?", now=at("2026-05-05T22:00:00-07:00")).text
    assert text == "2026-05-04\n[1] Ann: I ate a risotto for dinner.\n(Today is Tuesday, 2026-05-05.)"


@pytest.mark.parametrize("meals", [("I ate a risotto.", "I ate a curry."), ("Dinner was lasagne.", "Dinner was soup.")])
@pytest.mark.parametrize("offset", ["-07:00", "Z"])
@pytest.mark.slow
def test_yesterday_is_not_today(ann, meals, offset):
    for day, meal in enumerate(meals, 4):
        say(ann, f"2026-05-0{day}T19:00:00{offset}", meal)
    for word, meal in zip(("yesterday", "today"), meals, strict=True):
        text = ann.context(f"What did I eat {word}?", now=at(f"2026-05-05T22:00:00{offset}"), max_tokens=32).text
        assert text.splitlines()[1:-1] == [f"[1] Ann: {meal}"]
