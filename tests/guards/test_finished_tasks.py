"""No edit, undo or retention rule takes back what was finished or corrected. The sentences are model-written."""

from datetime import UTC, datetime, timedelta

import pytest

from tests.releases.sample_chats import mutate

pytestmark = pytest.mark.slow

CHORES = "I need to buy a crate and call mum."
REPORTS = "I need to renew my passport.", "passport renewed", "I need to buy a crate.", "crate bought"


@pytest.fixture
def ann(memql_db):
    return memql_db.user("ann", name="Ann")


def say(text, id_="m0", **fields):
    return {"role": "user", "content": text, "id": id_, **fields}


def tell_long_ago(user, *texts):
    for day, text in enumerate(texts):
        user.add(say(text, f"m{day}", time=(datetime.now(UTC) - timedelta(days=200 - day)).isoformat()))
    user.memories(limit=1)


def wait_for_changes(user):
    """The client's lists wait only for messages that it has added."""
    user.graphql("{ position(waitForMemories: true) }")


def list_tasks(user):
    return sorted((task.title, task.status) for task in user.tasks(status=None))


def apply_rule(db, query):
    mutate(db, "rememberItem", kind="RetentionRule", properties={"name": "rule", "query": query, "all_owners": True})
    db.graphql("mutation { applyRetentionRules(input: {}) { __typename } }")
    wait_for_changes(db)


@pytest.fixture(params=["edit", "correction"])
def reword(request, ann):
    """Return a function that gives the first message, or only its memory, another text."""

    def correct(text):
        ann.update(ann.memories()[0].id, text)
        wait_for_changes(ann)

    return correct if request.param == "correction" else lambda text: ann.add(say(text))


def test_ready_rule_leaves_what_finishes_a_task(memql_db, ann):
    tell_long_ago(ann, *REPORTS, "rainy weather outside")
    apply_rule(memql_db, memql_db.preview_retention("trivial").query)
    assert list_tasks(ann) == [("Buy a crate", "done"), ("Renew my passport", "done")]
    assert tuple(memory.text for memory in ann.memories()) == REPORTS


def test_ready_rule_leaves_what_corrects_an_amount(memql_db, ann):
    tell_long_ago(ann, "I spent £12 on lunch.", "Sorry, that was £14, not £12.")
    mutate(memql_db, "correctItem", id=ann.memories()[1].id, set={"importance": 0.1})
    apply_rule(memql_db, memql_db.preview_retention("unimportant").query)
    assert [amount.value for amount in ann.amounts()] == [14]


@pytest.mark.parametrize("pattern", ["m:Memory {text: 'crate bought'}", "m:Event {content: 'crate bought'}"])
def test_task_stays_done_when_any_rule_forgets_its_report(memql_db, ann, pattern):
    tell_long_ago(ann, *REPORTS[2:])
    apply_rule(memql_db, f"MATCH ({pattern}) RETURN m")
    assert (len(ann.memories()), list_tasks(ann)) == (1, [("Buy a crate", "done")])
    ann.add(say("I need to buy a crate.", "again"))
    assert list_tasks(ann) == [("Buy a crate", "done"), ("Buy a crate", "open")]
    mutate(memql_db, "consolidate")
    assert list_tasks(ann) == [("Buy a crate", "done"), ("Buy a crate", "open")]


def test_task_finished_by_hand_stays_done_when_its_first_mention_is_too_old(memql_db, ann):
    tell_long_ago(ann, "I need to buy a crate.")
    ann.add(say("I still need to buy a crate.", "again"))
    ann.finish_task(ann.tasks()[0].id)
    apply_rule(memql_db, memql_db.preview_retention("old", days=100).query)
    assert list_tasks(ann) == [("Buy a crate", "done")]


@pytest.mark.parametrize("waits", [True, False])
def test_edit_keeps_its_place_among_messages_of_one_call(ann, waits):
    texts = (
        "I need to buy a crate tomorow.",
        "I spent £12 on lnch.",
        "Sorry, that was £14, not £12.",
        "I bought the crate.",
    )
    ann.add([say(text, f"m{number}") for number, text in enumerate(texts)])
    for end in ".!":
        if waits:
            ann.memories(limit=1)
        ann.add(say(f"I need to buy a crate tomorrow{end}"))
        ann.add(say(f"I spent £12 on lunch{end}", "m1"))
        assert (list_tasks(ann), [each.value for each in ann.amounts()]) == ([("Buy a crate", "done")], [14])
        assert "bought" in ann.tasks(status="done")[0].sentences[-1].text
        context = ann.context("What about the crate?").text
        assert context.find("need to buy") < context.find("bought")


def test_edit_with_a_later_time_reopens_nothing(ann):
    tell_long_ago(ann, *REPORTS[2:])
    ann.add(say("I need to buy a crate!", time=datetime.now(UTC).isoformat()))
    assert list_tasks(ann) == [("Buy a crate", "done")]


@pytest.mark.parametrize("removal", ["forget", "erase"])
def test_what_was_set_by_hand_outlasts_new_wordings(ann, reword, removal):
    ann.add(say(CHORES))
    crate, mum = ann.tasks()
    ann.finish_task(crate.id)
    getattr(ann, removal)(mum.id)
    for text in (CHORES.replace(".", "!"), f"What a week. {CHORES}", "I need to call mum and buy a crate."):
        reword(text)
        assert list_tasks(ann) == [("Buy a crate", "done")], text


def test_typo_is_the_same_task_and_other_words_are_a_new_one(ann, reword):
    ann.add(say("I need to call mum and buy a crtae."))
    mum, crate = ann.tasks()
    ann.finish_task(crate.id)
    ann.forget(mum.id)
    reword("I need to call the plumber and buy a crate.")
    assert list_tasks(ann) == [("Buy a crate", "done"), ("Call the plumber", "open")]
    ann.reopen_task(ann.tasks(status="done")[0].id)
    reword("I need to call the plumber and buy a crate!")
    assert list_tasks(ann) == [("Buy a crate", "open"), ("Call the plumber", "open")]


def test_other_properties_follow_messages_after_an_edit(ann):
    ann.add(say("I need to buy a crate."))
    values = {"title": "Buy a big crate", "priority": 2, "due_at": "2030-01-01T00:00:00Z", "metadata": {"shop": 1}}
    mutate(ann, "correctItem", id=ann.tasks()[0].id, set=values)
    for message in (say("I need to buy a crate!"), say("I bought the crate.", "m1")):
        ann.add(message)
        (task,) = ann.tasks(status=None)
    assert (task.title, task.status, task.due_at.year) == ("Buy a big crate", "done", 2030)
    assert (ann.get(task.id).properties["priority"], ann.get(task.id).metadata["shop"]) == (2, 1)


def test_corrected_amount_stays_until_its_figure_is_edited(ann, reword):
    ann.add(say("I spent £12 on lnch and £30 on petrol."))
    amounts = {each.value: each.id for each in ann.amounts()}
    mutate(ann, "correctItem", id=amounts[12], set={"value": 14.0})
    ann.forget(amounts[30])
    for figure, expected in ((12, 14), (13, 13)):
        reword(f"I spent £{figure} on lunch and £30 on petrol.")
        assert [each.value for each in ann.amounts()] == [expected]


def test_undo_brings_tasks_back_as_they_were(memql_db, ann):
    (event,) = ann.add(say("I need to buy a crate, call mum and wash the car.")).ids
    ann.add("I washed the car.")
    crate, mum = ann.tasks()
    ann.finish_task(crate.id)
    ann.forget(mum.id)
    forget = "mutation ($id: ID!) { forgetItem(input: {id: $id}) { ... on Receipt { position } } }"
    position = ann.graphql(forget, {"id": event})["forgetItem"]["position"]
    assert list_tasks(ann) == []
    mutate(memql_db, "undo", position=position)
    wait_for_changes(ann)
    assert list_tasks(ann) == [("Buy a crate", "done"), ("Wash the car", "done")]
