"""The lists of a user's tasks, goals, amounts and threads, and the fields behind them. The sentences are
model-written."""

from dataclasses import astuple
from datetime import date

import pytest

from memql.adapters.prompts import recall_context
from memql.client import InvalidInputError
from tests.harness.servers.default_server import memql_db, memql_server

__all__ = ["memql_db", "memql_server"]

TALK = '"Seed Packets on Library Shelves"'
OPENING = (
    f"I have a new talk, {TALK}. It lasts twenty minutes, opens with the story "
    "of our first seed swap, and explains how readers borrow beans, peas and tomatoes."
)
RETURN = f"Back to the talk {TALK}. Change its length to fifteen minutes."
MONTH = (
    (1, "I need to book the vaccinations for the puppy."),
    (2, "Remind me to buy a dog crate."),
    (3, "I spent £4.20 on coffee this morning."),
    (4, "My budget for coffee is £20 a week."),
    (5, OPENING),
    (8, "I bought the dog crate today."),
    (9, "I paid £3.50 for a coffee."),
    (10, "Lunch cost me £12 today."),
    (11, "I need to renew my passport by 10 July."),
    (16, RETURN),
)
OPEN_TASKS = ["Renew my passport", "Book the vaccinations for the puppy"]
OWNERS = "MATCH (x) WHERE x.id IN $ids RETURN x.owner AS owner"


@pytest.fixture
def ann(memql_db):
    ann = memql_db.user("ann", name="Ann")
    for day, text in MONTH:
        ann.add([{"role": "user", "content": text, "time": f"2026-06-{day:02}T09:00:00Z"}], conversation=f"day {day}")
    return ann


def to_texts(items):
    return list(map(str, items))


@pytest.mark.slow
def test_tasks_are_the_open_ones_and_the_soonest_comes_first(ann):
    assert to_texts(ann.tasks()) == OPEN_TASKS
    assert to_texts(ann.tasks(limit=1)) == OPEN_TASKS[:1]
    assert to_texts(ann.tasks(status=None)) == [*OPEN_TASKS, "Buy a dog crate"]
    (done,) = ann.tasks(status="done")
    assert (done.category, done.is_derived, done.speaker, done.due_at) == ("todo", True, None, None)
    assert [(each.text.rstrip("."), each.said_at.day, each.is_doubt) for each in done.sentences] == [
        ("Remind me to buy a dog crate", 2, False), ("I bought the dog crate today", 8, False),
    ]  # fmt: skip


@pytest.mark.slow
def test_task_is_finished_and_reopened(ann):
    task = ann.tasks()[0]
    assert (ann.finish_task(task.id).status, to_texts(ann.tasks())) == ("done", OPEN_TASKS[1:])
    assert ann.reopen_task(task.id) == task
    with pytest.raises(ValueError, match="not the ID of a task"):
        ann.finish_task(task.sentences[0].memory_id)


def test_goal_has_its_weeks_up_to_the_last_message(ann):
    (goal,) = ann.goals()
    assert (goal.target, goal.unit, goal.period, goal.is_maximum) == (20, "GBP", "week", True)
    assert list(map(astuple, goal.periods)) == [
        (date(2026, 6, 1), date(2026, 6, 7), 4.2, "GBP", 1),
        (date(2026, 6, 8), date(2026, 6, 14), 3.5, "GBP", 1),
        (date(2026, 6, 15), date(2026, 6, 21), 0, "GBP", 0),
    ]
    assert ann.graphql("{ goals { nodes { periods(last: 1) { firstDay } } } }") == {
        "goals": {"nodes": [{"periods": [{"firstDay": "2026-06-15"}]}]}
    }
    with pytest.raises(InvalidInputError, match="`last` can't be -1"):
        ann.graphql("{ goals { nodes { periods(last: -1) { firstDay } } } }")


@pytest.mark.slow
def test_amounts_are_selected_by_kind_and_day(ann):
    assert [(each.value, each.unit, each.day.day) for each in ann.amounts()] == [
        (12, "GBP", 10), (3.5, "GBP", 9), (4.2, "GBP", 3),
    ]  # fmt: skip
    assert [each.value for each in ann.amounts(tag="coffee")] == [3.5, 4.2]
    assert [each.value for each in ann.amounts(since=date(2026, 6, 9), until=date(2026, 6, 9))] == [3.5]


@pytest.mark.slow
def test_thread_has_its_sentences_in_order(ann):
    (thread,) = ann.threads()
    assert (thread.title, to_texts(thread.sentences)) == ("Seed Packets on Library Shelves", [OPENING, RETURN])


@pytest.mark.slow
def test_forgotten_memory_is_no_sentence_of_a_task_that_stays(ann):
    task = ann.finish_task(ann.tasks(status="done")[0].id)
    ann.forget(task.sentences[1].memory_id)
    (task,) = (each for each in ann.tasks(status=None) if each.id == task.id)
    assert [each.said_at.day for each in task.sentences] == [2]


def test_sentences_have_no_secrets(memql_db):
    ann, text = memql_db.user("ann"), "The key is sk-proj-4f9Qx7Lm2Zt8Bv1Nc6Rw3Hy5Kd0Js2Ap."
    memory = {"id": ann.remember(text).id}
    link = {"kind": "DERIVED_FROM", "target": memory, "properties": {"start": 0, "end": len(text)}}
    mutation = "mutation ($input: RememberTaskInput!) { rememberTask(input: $input) { __typename } }"
    ann.graphql(mutation, {"input": {"title": "Rotate the key", "links": [link]}})
    (task,) = ann.tasks()
    assert (task.is_derived, len(task.sentences), "4f9Qx7" in task.sentences[0].text) == (False, 1, False)


@pytest.mark.slow
def test_goal_of_the_organization_shows_no_private_amounts_or_sentences(memql_db, ann):
    memory = {"id": ann.amounts()[0].sentences[0].memory_id}
    goal = {
        "title": "Coffee", "owner": "ann", "domain": "ORGANIZATION", "properties": {"target": 9.0, "unit": "GBP"},
        "links": [{"kind": "DERIVED_FROM", "target": memory, "properties": {"start": 0, "end": 5}}],
    }  # fmt: skip
    mutation = "mutation ($input: RememberGoalInput!) { rememberGoal(input: $input) { ... on Receipt { ids } } }"
    memql_db.graphql(mutation, {"input": goal})
    query = "{ goals(where: {isDerived: false}) { nodes { sentences { text } periods { total } } } }"
    ben = memql_db.user("ben")
    assert ann.graphql(query)["goals"]["nodes"] == [{"sentences": [{"text": "Lunch"}], "periods": [{"total": 19.7}]}]
    assert ben.graphql(query)["goals"]["nodes"] == [{"sentences": [], "periods": [{"total": 0}]}]
    assert (ben.tasks(), ben.goals(), ben.amounts(), ben.threads()) == ([], [], [], [])


@pytest.mark.slow
def test_filter_tells_derived_from_written(ann):
    ann.execute("REMEMBER (:Task {title: 'Pay the rent'})")
    ann.execute("REMEMBER (:Insight {text: 'Rent is due monthly'})")
    assert len(ann.tasks()) == 3
    query = """query ($derived: Boolean!) {
        items(kinds: ["Task", "Goal", "Insight"], where: {isDerived: $derived}) {
            nodes { ... on Task { isDerived } ... on Goal { isDerived } ... on Insight { isDerived } }
        }
    }"""
    derived, written = (ann.graphql(query, {"derived": value})["items"]["nodes"] for value in (True, False))
    assert (derived, written) == ([{"isDerived": True}] * 8, [{"isDerived": False}] * 2)


@pytest.mark.slow
def test_graph_of_an_owner_has_their_items(memql_db, ann):
    memql_db.user("ben", name="Ben").add("I live in Porto. I need to call the vet.")
    ann.add("I live in Leeds.")
    assert len(ann.tasks()) == 2
    query = """{ graph(owner: "ann", factsAsRelations: true) {
        nodes { label } relations { source target label factId }
    } }"""
    graph = memql_db.graphql(query)["graph"]
    labels = [node["label"] for node in graph["nodes"]]
    links = {(labels[each["source"]], each["label"], labels[each["target"]]) for each in graph["relations"]}
    assert {link for link in links if link[1] in ("to do", "goal", "thread", "lives in")} == {
        ("Ann", "lives in", "Leeds"), ("Ann", "thread", "Seed Packets on Library Shelves"),
        ("Ann", "goal", "My budget for coffee is £20 a week"), *(("Ann", "to do", title) for title in OPEN_TASKS),
    }  # fmt: skip
    assert memql_db.user("ben").graphql(query)["graph"] == {"nodes": [], "relations": []}
    nodes = memql_db.graphql('{ graph(owner: "ben") { nodes { id } } }')["graph"]["nodes"]
    assert {row["owner"] for row in memql_db.query(OWNERS, ids=[node["id"] for node in nodes])} == {"ben"}


@pytest.mark.slow
def test_answer_from_computed_lines_alone_is_recorded(ann):
    question = "How much have I spent on coffee?"
    context = ann.context(question, profile=False, explain=True)
    assert (context.has_computed_lines, context.state_text[:18]) == (True, "[S1] coffee: £7.70")
    recall_context(ann, question, {"profile": False}).record("£7.70 [S1].")
    assert {source.label for source in ann.answers()[0].sources} == {"S1"}


THINGS = """
    anchor apron atlas awning axe bagel banjo barrel basket battery bell belt bench bicycle blanket boiler bottle
    brick broom bucket butter cabbage cable camera candle canoe carpet carrot chain chalk cheese chimney clock compass
    cork crate curtain cushion desk drill drum easel fence flour flute fridge funnel garlic globe glue guitar
    hammock helmet honey hose jacket kettle kite ladder lamp lemon magnet mirror mustard napkin oven paddle pencil
    piano pump puzzle radio rake razor ribbon saddle scarf shovel soap sofa spoon tent ticket towel umbrella violin
""".split()


@pytest.mark.parametrize(("head", "separator"), [("My to-do list:\n- ", "\n- "), ("I need to ", ", ")])
@pytest.mark.slow
def test_long_list_is_read_to_its_end(memql_db, head, separator):
    user, chores = memql_db.user("ann"), [f"{verb} the {thing}" for verb in ("buy", "clean") for thing in THINGS][:150]
    user.add(head + separator.join(chores))
    assert sorted(task.title.lower() for task in user.tasks()) == sorted(chores)
