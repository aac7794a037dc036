"""Reminders and expenses as people say them, on the defaults. The sentences are model-written."""

from datetime import UTC, datetime, timedelta, timezone
from zoneinfo import ZoneInfo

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


@pytest.mark.parametrize(
    ("words", "expected"),
    [
        ("every 8 hours for a week", "08-31 20:00, 09-01 04:00, 09-01 12:00"),
        ("every morning for a week", ", ".join(f"09-0{day} 09:00" for day in range(1, 8)) + ", over"),
        ("every day for two weeks", "08-31, 09-01, 09-02"),
        ("every day except Sunday", "08-31, 09-01, 09-03"),
        ("every Monday through Friday at 9am", "09-03 09:00, 09-04 09:00, 09-05 09:00"),
        ("every Monday to Friday", "08-31, 09-03, 09-04"),
        ("every third day", "08-31, 09-03, 09-06"),
        ("every day at 8am and 8pm", "08-31 20:00, 09-01 08:00, 09-01 20:00"),
        ("on the 1st and 15th of each month", "09-01, 09-15, 10-01"),
        ("on the 2nd Tuesday of every month", "09-11, 10-09, 11-13"),
        ("at the end of every month", "08-31, 09-30, 10-31"),
        ("every year on the first Monday of May", "05-06, 05-04, 05-03"),
        ("every second month", "08-31, 10-31, 12-31, 02-28"),
        ("every Friday at 5pm Pacific time", "09-01 02:00, 09-08 02:00, 09-15 02:00"),
        ("on the 30th of every month", "09-30, 10-30, 11-30, 12-30, 01-30, 02-28, 03-30"),
        ("every 6 months", "08-31, 02-28, 08-31"),
    ],
)
def test_series_goes_on_as_it_was_asked_for(memql_db, words, expected):
    """It is asked for on a Friday, and each task is reported as done when it is due."""
    zone, ann, dues = ZoneInfo("Europe/Berlin"), memql_db.user("ann", time_zone="Europe/Berlin"), []
    say(ann, f"Remind me to take my antibiotics {words}.", start=datetime(2018, 8, 31, 12, tzinfo=zone))
    while len(dues) <= expected.count(",") and (tasks := ann.tasks()):
        (due_at,) = (each.due_at.astimezone(zone) for each in tasks)
        dues.append(f"{due_at:%m-%d %H:%M}".removesuffix(" 23:59"))
        ann.add({"role": "user", "content": "I took my antibiotics.", "time": due_at}, conversation=str(due_at))
    assert ", ".join(dues if ann.tasks() else [*dues, "over"]) == expected


def test_series_that_is_finished_by_hand_has_its_length(ann):
    say(ann, "Remind me to take my antibiotics every 8 hours for a day.", start=datetime.now(UTC))
    for _ in range(3):
        wait_until(ann.tasks)
        ann.finish_task(ann.tasks()[0].id)
    say(ann, "I need to buy stamps.", start=datetime.now(UTC))
    dues = sorted(each.due_at for each in ann.tasks(status=None) if each.recurrence)
    assert [each - dues[0] for each in dues] == [timedelta(hours=hours) for hours in (0, 8, 16)]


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
