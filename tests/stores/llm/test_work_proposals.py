"""Goals, tasks and their changes in a model's reply. The replies are written here."""

import pytest

from engine.memory.lifecycle.revision.backfill import backfill_facts
from engine.model.commands import AcceptProposal, EraseItem, RejectProposal, ReviseItem
from tests.harness.files import find_in_files
from tests.harness.worlds.consolidation import ADA
from tests.harness.worlds.scripted_model import open_scripted_world

PLAN, CHANGE = "We want a kiln, and Bo buys the bricks.", "Zoltan takes over the bricks, until 2 June 2099."
GOAL = {"quote": PLAN, "event": 1, "id": "t1", "sort": "goal", "assignee": "team", "title": "Build a kiln"}
TASK = GOAL | {"id": "t2", "sort": "todo", "title": "Buy bricks", "assignee": "Bo", "goal": "t1"}
HANDOVER = TASK | {"quote": CHANGE, "id": "Buy bricks", "assignee": "Zoltan", "due_date": "2099-06-02", "goal": None}


@pytest.fixture
def world(tmp_path):
    with open_scripted_world(tmp_path) as opened:
        opened.say(PLAN, plans=[GOAL, TASK])
        yield opened


def accept_last(world):
    world.write(AcceptProposal(id=max(world.proposals("commitment"), key=lambda each: each.root).id))


@pytest.mark.parametrize("decision", [None, AcceptProposal, RejectProposal])
@pytest.mark.slow
def test_task_is_part_of_its_goal_unless_that_was_rejected(world, decision):
    backfill_facts(world.tenant, max_model_calls=5)
    goal, _ = world.proposals("commitment")
    assert not world.items_of_kind("Task")
    if decision:
        world.write(decision(id=goal.id))
    accept_last(world)
    assert len(world.links("PART_OF")) == len(world.items_of_kind("Goal")) == (decision is not RejectProposal)


@pytest.mark.parametrize("is_accepted", [False, True])
@pytest.mark.slow
def test_change_reaches_a_task_or_its_proposal(world, is_accepted):
    if is_accepted:
        accept_last(world)
    world.say(CHANGE, plans=[HANDOVER])
    accept_last(world)
    (task,) = world.items_of_kind("Task")
    assert (task.properties["assignee"], str(task.properties["due_at"])) == ("Zoltan", "2099-06-02 23:59:59+00:00")


@pytest.mark.parametrize("is_accepted", [False, True])
@pytest.mark.slow
def test_change_is_erased_with_its_message(world, is_accepted):
    if is_accepted:
        accept_last(world)
    event = world.say(CHANGE, plans=[HANDOVER])
    accept_last(world)
    world.write(EraseItem(id=event))
    assert world.tenant.wait_until_purged()
    assert not find_in_files(world.directory, "Zoltan") + find_in_files(world.directory, "takes over")


@pytest.mark.parametrize("order", [1, -1])
@pytest.mark.slow
def test_erased_changes_leave_the_status_and_what_a_person_has_set(world, order):
    accept_last(world)
    events, done = [], "Yorick has bought the bricks."
    for change in (HANDOVER, HANDOVER | {"quote": done, "assignee": "Yorick", "status": "done", "due_date": None}):
        events.append(world.say(change["quote"], plans=[change]))
        accept_last(world)
    task = world.write(ReviseItem(id=world.items_of_kind("Task")[0].id, set={"title": "Get bricks"}))
    for event in events[::order]:
        world.write(EraseItem(id=event))
    assert task in [each.item.id for each in world.tenant.plan_erasure(EraseItem(id=events[1]), ADA).retained]
    world.reopen()
    values = world.items_of_kind("Task")[0].properties
    assert [values.get(name) for name in ("title", "assignee", "due_at", "status")] == [
        "Get bricks",
        "Bo",
        None,
        "done",
    ]
    assert world.tenant.wait_until_purged()
    assert not find_in_files(world.directory, "Zoltan") + find_in_files(world.directory, "Yorick")


def test_task_of_the_rules_is_not_proposed_twice(world):
    text = "I'll send the drawing by tomorrow."
    world.say(text, plans=[TASK | {"quote": text, "title": "Send it", "assignee": "I"}])
    assert len(world.proposals("commitment")) == 3


def test_own_plan_is_tracked_and_not_proposed(world):
    text = "Ich muss noch Futter holen."
    world.say(text, plans=[{"quote": text, "event": 1, "id": "q1", "sort": "todo", "title": "Futter holen"}])
    assert (len(world.items_of_kind("Task")), len(world.proposals("commitment"))) == (1, 2)


def test_commitment_that_the_model_does_not_find_is_withdrawn(world):
    world.say("I'll send the drawing by tomorrow.", plans=[])
    assert len(world.proposals("commitment")) == 2
