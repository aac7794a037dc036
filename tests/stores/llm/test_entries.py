"""Amounts, tasks and goals from a language model's replies. No model runs: the replies are written here."""

from datetime import date

import pytest

from engine.memory.lifecycle.batch import WORKER, Batch, StepContext
from engine.memory.lifecycle.revision.backfill import backfill_facts
from engine.memory.lifecycle.revision.derivation import plan_missing_facts, write_facts
from engine.memory.lifecycle.state import ConsolidationState
from engine.model.commands import EraseItem, RetireItem, ReviseItem
from engine.text.rule_extractor import RuleFactExtractor
from tests.harness.chat_api import fact
from tests.harness.files import find_in_files
from tests.harness.worlds.scripted_model import open_scripted_world

PAID, CHORE, DONE = "Gestern 12,50 € für Mittagessen.", "Ich muss noch Futter holen.", "Das ist erledigt."
AMOUNT = {"quote": PAID, "event": 1, "value": 12.5, "unit": "EUR", "purpose": "Mittagessen", "topic": "lunch"}
PLAN = {"quote": CHORE, "event": 1, "id": "q1", "sort": "todo", "title": "Futter besorgen"}
FINISHED = PLAN | {"quote": DONE, "id": "Futter besorgen", "status": "done"}
COFFEE, CRATE = "I spent £4.20 on coffee this morning.", "I need to buy a dog crate."
COFFEE_AMOUNT = AMOUNT | {"quote": COFFEE, "value": 4.2, "unit": "GBP", "purpose": "morning coffee", "topic": "coffee"}
CRATE_PLAN = PLAN | {"quote": CRATE, "title": "Get a crate", "due_date": "2099-06-02"}


@pytest.fixture
def world(tmp_path):
    with open_scripted_world(tmp_path) as opened:
        yield opened


def read(world, kind, *names):
    items = [each for each in world.items_of_kind(kind) if each.properties.get("method") == "extractive"]
    items = [each for each in items if kind != "Insight" or each.properties["category"] == "amount"]
    return [tuple(each.properties.get(name) for name in names) for each in sorted(items, key=lambda each: each.root)]


def say_without_model(world, *texts):
    world.extractor = RuleFactExtractor()
    world.reopen()
    world.record(*texts)
    return [*world.items_of_kind("Task"), *world.items_of_kind("Insight")]


def read_again(world, **reply):
    world.reply = reply
    world.use_model()
    backfill_facts(world.tenant, max_model_calls=5)


def test_question_can_tell_a_task(world):
    text = "Wasn't I going to ring the dentist?"
    world.say(text, plans=[PLAN | {"quote": text, "title": "Ring the dentist"}])
    assert read(world, "Task", "title") == [("Ring the dentist",)]


@pytest.mark.parametrize(
    ("text", "changes", "values"),
    [
        ("Alles zurückbekommen.", {"relation": "refund", "value": None}, [12.5, -12.5]),
        ("Davon kamen 5 € zurück.", {"relation": "refund", "value": 5}, [12.5, -5]),
        ("Das hat doch Bo bezahlt.", {"relation": "correction", "value": 0}, [0]),
        ("Wir haben es geteilt.", {"relation": "correction", "value": None, "factor": 0.5}, [6.25]),
        ("Dann 90 € zu dritt.", {"value": 90, "factor": 0.33}, [12.5, 30]),
        ("Dann 84 € zu zweit.", {"value": 42, "factor": 0.5}, [12.5, 42]),
        ("Dann 3 Karten zu 8 €.", {"value": 8, "factor": 3}, [12.5, 24]),
        ("Dann Karten zu acht (8).", {"value": 8, "factor": 7}, [12.5]),
    ],
)
@pytest.mark.parametrize("is_one_call", [True, False])
@pytest.mark.slow
def test_refunds_and_shares(world, text, changes, values, is_one_call):
    first, second = AMOUNT | {"id": "b1"}, AMOUNT | {"quote": text, "purpose": ""} | changes
    if is_one_call:
        world.say(PAID, text, amounts=[first, second | {"id": "b1"}])
    else:
        world.say(PAID, amounts=[first])
        world.say(text, amounts=[second | {"id": "a1"}])
    assert [value for (value,) in read(world, "Insight", "value")] == values


def test_rest_of_a_partly_forgotten_message_is_read(world):
    say_without_model(world, f"Ich habe Schulden. {PAID}")
    world.write(RetireItem(id=world.items_of_kind("Memory")[0].id, sentence="Ich habe Schulden."))
    read_again(world, amounts=[AMOUNT])
    assert read(world, "Insight", "value", "title") == [(12.5, "mittagessen")]


def test_later_reading_replaces_an_earlier_one(world):
    world.say(COFFEE, amounts=[])
    read_again(world, amounts=[COFFEE_AMOUNT])
    assert read(world, "Insight", "title") == [("morning coffee",)]


def test_rules_stay_if_a_reply_is_silent_on_a_message(world):
    world.say(COFFEE, passages=[], amounts=[], plans=[])
    assert read(world, "Insight", "value") == [(4.2,)]


@pytest.mark.slow
def test_amount_is_tracked_corrected_and_stays_after_a_restart(world):
    world.say(PAID, amounts=[AMOUNT | {"day": "2026-01-02"}])
    assert read(world, "Insight", "value", "unit", "day", "tags") == [
        (12.5, "EUR", date(2026, 1, 2), ["lunch", "eating out", "food"])
    ]
    text, correction = "Nein, es waren 14 €.", {"value": 14, "relation": "correction"}
    world.say(
        "Dann noch 3 € für Kaffee.",
        amounts=[AMOUNT | {"quote": "3 € für Kaffee", "value": 3, "topic": "coffee", "purpose": "Kaffee"}],
    )
    world.reopen()
    world.say(text, amounts=[AMOUNT | correction | {"quote": text, "purpose": "", "topic": ""}])
    assert read(world, "Insight", "value") == [(12.5,), (14,)]


def test_units_are_those_of_the_rules(world):
    text = "Heute 1,5 Stunden gelaufen und 9 km geschafft."
    entry = AMOUNT | {"quote": text, "purpose": "", "topic": "running"}
    world.say(text, amounts=[entry | {"value": 1.5, "unit": "hours"}, entry | {"value": 9, "unit": "km"}])
    assert sorted(read(world, "Insight", "value", "unit")) == [(9, "km"), (90, "minutes")]


@pytest.mark.parametrize("status", ["done", "abandoned"])
@pytest.mark.slow
def test_task_ends_and_returns_if_that_message_is_forgotten(world, status):
    world.say(CHORE, plans=[PLAN])
    event = world.say(DONE, plans=[FINISHED | {"status": status}])
    assert read(world, "Task", "title", "status") == [("Futter besorgen", status)]
    world.write(RetireItem(id=event))
    assert read(world, "Task", "status") == [("open",)]


def test_plans_of_one_sentence_and_one_call_stay_apart(world):
    text, moved = "Montag Zahnarzt und Dienstag Tierarzt.", "Der zweite ist jetzt am 9. um 15 Uhr."
    visit = PLAN | {"quote": text, "sort": "appointment"}
    first = visit | {"title": "Zahnarzt", "due_date": "2099-06-01"}
    second = visit | {"id": "q2", "title": "Tierarzt", "due_date": "2099-06-02"}
    change = second | {"quote": moved, "event": 2, "due_date": "2099-06-09", "due_time": "15:00"}
    world.say(text, moved, plans=[first, second, change])
    assert [(title, f"{due_at:%d %H}") for title, due_at in read(world, "Task", "title", "due_at")] == [
        ("Zahnarzt", "01 23"),
        ("Tierarzt", "09 15"),
    ]


@pytest.mark.slow
def test_goal_is_set_revised_and_abandoned(world):
    text, more = "Höchstens 20 € pro Woche für Kaffee.", "Lieber 25 € für Kaffee."
    target = {"value": 20, "unit": "EUR", "period": "week", "is_maximum": True, "topic": "coffee"}
    goal = PLAN | {"quote": text, "sort": "goal", "title": "20 € für Kaffee", "target": target}
    world.say(text, plans=[goal])
    revision = {"quote": more, "id": goal["title"], "title": "25 € für Kaffee", "target": target | {"value": 25}}
    world.say(more, plans=[goal | revision])
    world.say(
        "Das gebe ich auf.",
        plans=[FINISHED | {"quote": "Das gebe ich auf.", "id": revision["title"], "status": "abandoned"}],
    )
    assert read(world, "Goal", "title", "target", "tags", "status") == [
        ("25 € für Kaffee", 25, ["coffee"], "abandoned")
    ]


@pytest.mark.slow
def test_reading_continues_the_items_of_the_rules_and_keeps_what_a_person_has_set(world):
    task, amount = say_without_model(world, CRATE, COFFEE)
    world.write(ReviseItem(id=task.id, set={"title": "Mine"}))
    read_again(world, amounts=[COFFEE_AMOUNT], plans=[CRATE_PLAN])
    assert [each.id for kind in ("Task", "Insight") for each in world.items_of_kind(kind)] == [task.id, amount.id]
    assert [(title, due_at.year) for title, due_at in read(world, "Task", "title", "due_at")] == [("Mine", 2099)]
    assert read(world, "Insight", "title") == [("morning coffee",)]


def test_task_that_a_person_has_forgotten_does_not_return(world):
    world.write(RetireItem(id=say_without_model(world, CRATE)[0].id))
    read_again(world, plans=[CRATE_PLAN])
    assert read(world, "Task", "title") == []


def test_model_sees_a_task_that_the_rules_have_finished_with_the_new_message(world):
    world.say(CRATE)
    text = "I bought the dog crate today."
    world.say(text, plans=[FINISHED | {"quote": text, "id": "Buy a dog crate"}])
    assert len(world.items_of_kind("ModelReading")) == 1
    assert read(world, "Task", "status") == [("done",)]


@pytest.mark.parametrize("changes", [{"value": 20}, {"quote": "Tea."}, {"purpose": "coffee at Norvik"}, {"unit": "?"}])
@pytest.mark.slow
def test_rules_stay_if_the_entries_are_rejected(world, changes):
    world.say(COFFEE, CRATE, amounts=[COFFEE_AMOUNT | changes], plans=[CRATE_PLAN | {"status": "done"}])
    assert read(world, "Insight", "value", "title") + read(world, "Task", "title") == [
        (4.2, "coffee"),
        ("Buy a dog crate",),
    ]


def test_valid_reply_without_entries_stands(world):
    world.say(COFFEE, CRATE, "The sky is grey.", amounts=[], plans=[])
    assert read(world, "Insight", "value") + read(world, "Task", "title") == []
    assert len(world.items_of_kind("ModelReading")) == 2


def test_rules_stay_if_nothing_in_a_reply_passes(world):
    world.say(COFFEE, facts=[fact("I live in Porto.")], amounts=[], plans=[])
    assert read(world, "Insight", "value") == [(4.2,)]


def test_corrected_message_is_left_to_the_rules(world):
    world.say(COFFEE, amounts=[COFFEE_AMOUNT])
    world.write(ReviseItem(id=world.items_of_kind("Memory")[0].id, set={"text": COFFEE.replace("4.20", "5.20")}))
    assert read(world, "Insight", "value", "title") == [(5.2, "coffee")]


@pytest.mark.parametrize("kind", ["Event", "Memory"])
@pytest.mark.slow
def test_entries_are_erased_with_their_message(world, kind):
    world.say(CHORE, plans=[PLAN])
    world.say(DONE, plans=[FINISHED])
    world.write(EraseItem(id=world.items_of_kind(kind)[0].id))
    assert read(world, "Task", "title") == []
    assert world.tenant.wait_until_purged()
    assert not find_in_files(world.directory, "besorgen")


@pytest.mark.slow
def test_reading_from_before_a_stop_is_applied_at_the_next_start(world):
    say_without_model(world, COFFEE)
    world.use_model()
    world.reopen(consolidate=False)
    world.reply = {"amounts": [COFFEE_AMOUNT]}
    context = StepContext(world.tenant, None, world.extractor, ConsolidationState())
    with world.tenant.read_view(WORKER) as view:
        events = view.items(view.scope.visible_of_kinds("Event").nonzero()[0])
    batch = Batch(events, (), {each.id for each in events})
    plan_missing_facts(context, batch)
    write_facts(context, batch, event_count=0)
    world.reopen()
    assert read(world, "Insight", "title") == [("morning coffee",)]
