"""Goals and tasks: how their status changes, and what is done first."""

from datetime import timedelta
from typing import Any

import pytest

from engine.model.commands import (
    AcceptProposal,
    AddTask,
    Curate,
    Propose,
    Relate,
    Remember,
    RetireItem,
    ReviseItem,
    ReviseRelation,
    SetGoal,
    SupersedeItem,
)
from engine.model.principal import Principal
from memql.types.values import instant
from tests.harness.ledger import ME, Ledger

OTHER = Principal("usr_other")


def add_task(ledger: Ledger, title: str = "task", **fields: Any) -> str:
    return ledger.write(AddTask(title=title, **fields)).ids[0]


def set_status(id_: str, status: str) -> ReviseItem:
    return ReviseItem(id=id_, set={"status": status})


def status(ledger: Ledger, id_: str) -> object:
    item = ledger.index.item(id_)
    assert item
    return item.properties["status"]


def test_a_task_is_done_after_what_it_depends_on(ledger: Ledger) -> None:
    plan, buy = add_task(ledger, "plan"), add_task(ledger, "buy")
    cook = add_task(ledger, "cook", depends_on=(plan, buy))
    refusal = ledger.try_write(set_status(cook, "done"))
    assert f"depends on what is not done: `{plan}` (open), `{buy}` (open)" in str(refusal)
    ledger.write(set_status(plan, "done"))
    assert ledger.expect_refusal(set_status(cook, "done")) == [("BLOCKED", "status")]
    ledger.write(set_status(buy, "abandoned"))
    ledger.write(set_status(cook, "done"))


def test_a_new_task_can_not_be_done_before_its_dependencies(ledger: Ledger) -> None:
    plan = add_task(ledger)
    assert ledger.expect_refusal(AddTask(title="cook", status="done", depends_on=(plan,))) == [("BLOCKED", "status")]
    cook = add_task(ledger, "cook", status="done")
    assert ledger.expect_refusal(Relate(source=cook, kind="DEPENDS_ON", target=plan)) == [("BLOCKED", "target")]


def test_a_dependency_stays_done_while_a_task_that_needed_it_is(ledger: Ledger) -> None:
    plan = add_task(ledger, status="done")
    cook = add_task(ledger, status="done", depends_on=(plan,))
    assert ledger.expect_refusal(set_status(plan, "open")) == [("DEPENDENTS_DONE", "status")]
    ledger.write(set_status(cook, "active"))
    ledger.write(set_status(plan, "open"))


@pytest.mark.parametrize("end", ["forget", "end relation"])
def test_what_has_ended_blocks_nothing(ledger: Ledger, end: str) -> None:
    plan = add_task(ledger)
    cook = add_task(ledger)
    relation = ledger.write(Relate(source=cook, kind="DEPENDS_ON", target=plan)).ids[0]
    now = ledger.clock.now()
    ledger.write(
        RetireItem(id=plan) if end == "forget" else ReviseRelation(id=relation, valid_to=instant(now))
    )  # fmt: skip
    ledger.write(set_status(cook, "done"))


def test_a_replacement_takes_over_what_depends_on_the_old_task(ledger: Ledger) -> None:
    goal = ledger.write(SetGoal(title="party")).ids[0]
    plan = add_task(ledger, part_of=goal)
    cook = add_task(ledger, depends_on=(plan,))
    new_plan = add_task(ledger)
    ledger.write(SupersedeItem(id=plan, by=new_plan))
    assert f"`{new_plan}`" in str(ledger.try_write(set_status(cook, "done")))
    roots = {id_: ledger.index.item(id_).root for id_ in (goal, new_plan)}  # type: ignore[union-attr]
    assert [end for _, end in ledger.adjacency.current_neighbours("PART_OF", roots[new_plan])] == [roots[goal]]


def test_a_replacement_can_not_depend_on_what_depends_on_it(ledger: Ledger) -> None:
    plan = add_task(ledger)
    cook = add_task(ledger, depends_on=(plan,))
    new_plan = add_task(ledger, depends_on=(cook,))
    assert ledger.expect_refusal(SupersedeItem(id=plan, by=new_plan)) == [("CYCLE", "by")]


@pytest.mark.parametrize(
    ("old", "new", "is_possible"),
    [("open", "done", True), ("active", "blocked", True), ("done", "open", True), ("abandoned", "active", True),
     ("blocked", "done", False), ("done", "abandoned", False), ("abandoned", "done", False)],
)  # fmt: skip
def test_a_status_can_not_skip_a_step(ledger: Ledger, old: str, new: str, is_possible: bool) -> None:
    task = add_task(ledger, status=old)
    if is_possible:
        ledger.write(set_status(task, new))
    else:
        refusal = ledger.try_write(set_status(task, new))
        assert f"`{task}` is {old}, and cannot become {new}" in str(refusal)
        assert "first set its status to `open` or `active`" in str(refusal)


def test_other_changes_of_a_task_are_possible_whatever_it_depends_on(ledger: Ledger) -> None:
    task = add_task(ledger, status="blocked", assignee="Bo", remind_at=instant(1) + timedelta(days=1))
    ledger.write(ReviseItem(id=task, set={"title": "cook", "assignee": "Cy"}))
    assert status(ledger, task) == "blocked"


def test_a_statement_can_finish_tasks_in_any_order(ledger: Ledger) -> None:
    """The rules apply to its result."""
    plan = add_task(ledger)
    cook = add_task(ledger, depends_on=(plan,))
    steps = (set_status(cook, "done"), set_status(plan, "done"))
    statement = Curate(statement="finish", read_at=0, read=(), steps=steps)
    ledger.write(statement)
    assert status(ledger, cook) == status(ledger, plan) == "done"


def test_an_error_names_the_step_of_a_statement(ledger: Ledger) -> None:
    cook = add_task(ledger, depends_on=(add_task(ledger),))
    steps = (Remember(text="tea"), set_status(cook, "done"))
    statement = Curate(statement="finish", read_at=0, read=(), steps=steps)
    assert ledger.expect_refusal(statement) == [("BLOCKED", "steps[1].status")]


def test_an_accepted_proposal_follows_the_rules(ledger: Ledger) -> None:
    cook = add_task(ledger, depends_on=(add_task(ledger),))
    change = {"id": cook, "set": {"status": "done"}}
    proposal = ledger.write(Propose(text="finish", command="ReviseItem", input=change)).ids[0]
    assert ledger.expect_refusal(AcceptProposal(id=proposal)) == [("BLOCKED", "status")]


def test_an_error_shows_no_task_of_others(ledger: Ledger) -> None:
    private_task = ledger.write(AddTask(title="secret"), OTHER).ids[0]
    shared_task = ledger.write(AddTask(title="t", domain="organization", depends_on=(private_task,)), OTHER).ids[0]
    refusal = str(ledger.try_write(set_status(shared_task, "done"), ME))
    assert "1 that you may not see" in refusal
    assert private_task not in refusal
