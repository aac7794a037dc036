"""Reminders and expenses as people say them, on the defaults. The sentences are model-written."""

from datetime import UTC, datetime, timedelta, timezone

import pytest

from tests.harness.servers.default_server import open_with_defaults
from tests.harness.waiting import wait_until

pytestmark = pytest.mark.slow

START = datetime(2026, 6, 1, 15, tzinfo=UTC)


@pytest.fixture
def ann(memql_db):
    return memql_db.user("ann", name="Ann")


def say(user, *texts, start=START):
    """Add each text a day after the one before it, in a conversation of its own."""
    for number, text in enumerate(texts):
        time = start + timedelta(number)
        user.add({"role": "user", "content": text, "time": time.isoformat()}, conversation=f"{time:%j}")
        user.memories(limit=1)


def list_tasks(user):
    return sorted((f"{each.due_at:%m-%d}", each.status) for each in user.tasks(status=None))


@pytest.mark.parametrize(
    ("text", "offset", "due_at"),
    [
        ("Remind me in 20 minutes to take the bread out.", 0, "06-01 15:20"),
        ("Remind me at 7am to take out the bins.", 2, "06-02 05:00"),
        ("I have a meeting with Ben on 12 June at 3pm Eastern time.", -7, "06-12 19:00"),
        ("can u remind me tomorrow morning about the parking permit", 0, "06-02 09:00"),
    ],
)
def test_task_is_due_at_the_time_that_was_meant(ann, text, offset, due_at):
    say(ann, text, start=START.astimezone(timezone(timedelta(hours=offset))))
    assert [f"{each.due_at.astimezone(UTC):%m-%d %H:%M}" for each in ann.tasks()] == [due_at]


def test_plain_sentences_count_whatever_their_nouns(ann):
    say(
        ann, "I need to update the recipient list.", "I need to write a report titled Spring Sales.",
        "My goal is to make the swim team this year.", "My goal is to learn to code this year.",
    )  # fmt: skip
    assert sorted(map(str, ann.tasks())) == ["Update the recipient list", "Write a report titled Spring Sales"]
    assert sorted(map(str, ann.goals())) == ["Learn to code this year", "Make the swim team this year"]


def test_finishing_brings_the_next_occurrence_and_cancelling_ends_the_series(ann):
    say(ann, "Remind me to water the plants every Thursday.")
    (task,) = ann.tasks()
    assert (task.title, task.recurrence, task.is_reminder) == ("Water the plants", "FREQ=WEEKLY;BYDAY=TH", True)
    say(ann, "I watered the plants.", start=START + timedelta(3))
    assert list_tasks(ann) == [("06-04", "done"), ("06-11", "open")]
    say(ann, "Delete my reminder to water the plants.", start=START + timedelta(5))
    assert list_tasks(ann) == [("06-04", "done"), ("06-11", "abandoned")]


def test_finishing_by_hand_brings_the_next_occurrence_until_it_is_reopened(ann):
    say(ann, "Remind me to water the plants every Thursday.", start=datetime.now(UTC))
    for _ in range(2):
        (task,) = ann.tasks()
        ann.finish_task(task.id)
        wait_until(ann.tasks)
        assert [each.due_at for each in ann.tasks()] == [task.due_at + timedelta(7)]
    ann.reopen_task(task.id)
    wait_until(lambda: [each.id for each in ann.tasks()] == [task.id])


def test_refund_reduces_the_sum(ann):
    say(
        ann, "Spent €80 on shoes.", "Spent €12 on lunch.", "I play the oboe.", "Paid €9 for a taxi.",
        "Groceries were €31.", "My sister is visiting next month.", "Coffee was €4.",
        "I returned the shoes and got a full refund.",
    )  # fmt: skip
    context = ann.context("How much have I spent this month?", now=START + timedelta(9), explain=True)
    assert "all spending: €56 in" in context.text
    assert "refund of shoes -€80" in context.text
    assert ann.query(context.lines[0].query)[0]["total"] == 56
    ann.forget(ann.memories()[0].id)
    wait_until(lambda: sorted(each.value for each in ann.amounts()) == [4, 9, 12, 31])


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        ("I spent 1 250,50 € on groceries today.", [(1250.5, "EUR")]),
        ("I paid CHF 1'250.50 for the sofa.", [(1250.5, "CHF")]),
        ("I paid ₹1,15,000 in school fees.", [(115_000, "INR")]),
        ("I paid ¥3000 (about $20) for lunch.", [(3000, "JPY")]),
        ("Dinner was £90, split three ways.", [(30, "GBP")]),
        ("we upgraded to 3.12 and the build broke", []),
    ],
)
def test_expense_counts_once_and_with_the_writers_share(ann, text, expected):
    say(ann, text)
    assert [(each.value, each.unit) for each in ann.amounts()] == expected


def test_small_budget_has_the_list_or_the_sum_that_was_asked_for(ann):
    rules = [f"Always {each}." for each in ("answer briefly", "use metric units", "cite your sources", "avoid emoji")]
    chores = [f"I need to {each}." for each in ("descale the kettle", "renew my passport", "call the plumber")]
    say(ann, "I am allergic to peanuts.", "I have asthma.", "I live in Porto.", *rules, *chores)
    say(ann, "Spent €12 on lunch.", "Paid €9 for a taxi.", start=START + timedelta(12))
    assert "[S1] " in ann.context("go through my reminders with me", max_tokens=150).text
    assert "€21" in ann.context("How much have I spent?", max_tokens=150).text


def test_sum_is_only_of_the_things_that_were_asked_for(ann):
    say(ann, "I paid $60 for boots.", "I paid $15 for a scarf.", "I paid $200 for a coat.", "I ran 5 km today.")
    text = ann.context("How much did I spend on the boots and the scarf?").text
    assert "$75" in text
    assert "$275" not in text
    assert not ann.context("How far have I run in total?").has_computed_lines


def test_few_amounts_are_not_summed_for_another_question(ann):
    say(ann, "I ran 5 km today.", "I ran 8 km today.")
    assert "13 km" in ann.context("How far have I run in total?").text
    assert not ann.context("How many medals have I won for running?").has_computed_lines


def test_what_was_tracked_stays_when_the_reader_is_installed(tmp_path):
    def read_state(user):
        return [(each.id, each.status) for each in user.tasks(status=None)], [each.id for each in user.amounts()]

    with open_with_defaults(tmp_path, embedder="none") as db:
        ann = db.user("ann", name="Ann")
        say(ann, "So I need to buy a crate and call mum.", "I spent £12 on lunch.", "I bought the crate.")
        before = read_state(ann)
        assert (sorted(status for _, status in before[0]), len(before[1])) == (["done", "open"], 1)
    with open_with_defaults(tmp_path) as db:
        say(ann := db.user("ann", name="Ann"), "What is the capital of Peru?", start=START - timedelta(1))
        assert read_state(ann) == before
        ann.forget(next(each.id for each in ann.memories() if "bought" in each.text))
        wait_until(lambda: len(ann.tasks()) == 2)
