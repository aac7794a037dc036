"""Insights from facts, questions and recurring subjects: which there are, and how they follow the data."""

from collections.abc import Iterator
from datetime import UTC, datetime, timedelta
from pathlib import Path
from typing import Any

import pytest

from engine.database.read.read_options import ReadOptions
from engine.database.read.read_view import ReadView
from engine.memory.lifecycle.insights.derivations import DERIVATIONS
from engine.memory.lifecycle.insights.group_data import GroupData
from engine.memory.lifecycle.insights.reconciliation import InsightChange, Reconciler
from engine.memory.lifecycle.insights.updater import InsightUpdater
from engine.memory.lifecycle.insights.worker import InsightWorker
from engine.model.catalog_commands import DeclarePredicate
from engine.model.commands import EraseItem, EventInput, NameEntity, RecordEvents, RememberFact, RetireItem, ReviseItem
from engine.model.principal import Principal
from engine.model.state import ItemState
from engine.runtime.refusals import unwrap
from tests.harness.waiting import wait_until
from tests.harness.worlds.consolidation import ADMIN, World

START = datetime(2026, 3, 2, 9, tzinfo=UTC)
"""A Monday."""


class Talk:
    """A tenant with conversations. Its insights are updated on request."""

    def __init__(self, directory: Path, **limits: Any) -> None:
        self.world = World(directory, None, **limits)
        self.updater = InsightUpdater(self.world.tenant, None, 20_000)

    def say(self, *lines: str, day: float = 0, stream: str = "talk") -> list[str]:
        """Record lines such as "Ada: I live in Porto.", a minute apart. Return the ids of their events."""
        moment = START + timedelta(days=day)
        events = tuple(
            EventInput(content=text, author=author, occurred_at=moment + timedelta(minutes=number))
            for number, (author, _, text) in enumerate(line.partition(": ") for line in lines)
        )
        return list(unwrap(self.world.tenant.write_sync(RecordEvents(stream=stream, events=events), ADMIN)).ids)

    def update(self) -> list[InsightChange]:
        self.world.read(lambda view: None)  # waits for the memories
        return [change for key in self.updater.find_groups() for change in self.updater.update(key)]

    def insights(self) -> list[ItemState]:
        return self.world.items_of_kind("Insight")

    def texts(self) -> list[str]:
        return [str(insight.properties["text"]) for insight in self.insights()]

    def derive(self) -> list[str]:
        self.update()
        return self.texts()


@pytest.fixture
def talk(tmp_path: Path) -> Iterator[Talk]:
    new_talk = Talk(tmp_path, theme_quiet_ms=3_600_000)
    yield new_talk
    new_talk.world.tenant.close()


@pytest.mark.slow
def test_a_change_says_what_was_before_and_who_said_so(talk: Talk) -> None:
    old, new = talk.say("Ada: I live in Porto, and I love jazz.") + talk.say("Ada: I moved to Lisbon!", day=40)
    (change,) = talk.update()
    assert (change.action, change.category, change.memory_count) == ("created", "change", 2)
    (insight,) = talk.insights()
    assert str(insight.properties["text"]).splitlines() == [
        "Ada moved from Porto to Lisbon.",
        "Ada, 2 March 2026: “I live in Porto, and I love jazz.”",
        "Ada, 11 April 2026: “I moved to Lisbon!”",
    ]

    def read_evidence(view: ReadView) -> tuple[list[str], list[str]]:
        memories = view.last_known_items(unwrap(view.expand([insight.root], "in", ["SUPPORTS"])).ends)
        events = unwrap(view.sources([insight.root]))[insight.root]
        return [str(memory.properties["external_key"]) for memory in memories], [event.id for event in events]

    assert talk.world.read(read_evidence) == ([old, new], [old, new])
    assert talk.update() == []
    talk.world.write(EraseItem(id=old), ADMIN)
    assert talk.derive() == []


@pytest.mark.parametrize(
    ("before", "after", "statement"),
    [
        ("I work at Acme.", "I got a new job at Kestrel Labs.", "Ada moved from Acme to Kestrel Labs."),
        ("My favourite tea is mint.", "My favourite tea is black.", "Ada's favourite tea changed from mint to black."),
        ("My email is a@one.org.", "My email is a@two.org.", "Ada's email changed from a@one.org to a@two.org."),
        ("I live in Porto.", "I live in Portugal.", None),
        ("I work at Acme.", "I started working at a bakery.", None),
        ("I work at Google.", "I work at Google DeepMind now.", None),
        ("My favourite book is Dune.", "My favourite book is Dune by Frank Herbert.", None),
        ("My order number is 4711.", "My order number is 4712.", None),
        ("I'm 33.", "I'm 34.", None),
    ],
)  # fmt: skip
@pytest.mark.slow
def test_only_certain_changes_are_insights(talk: Talk, before: str, after: str, statement: str | None) -> None:
    talk.say(f"Ada: {before}")
    talk.say(f"Ada: {after}", day=40)
    assert [text.splitlines()[0] for text in talk.derive()] == ([statement] if statement else [])


def test_the_next_employer_replaces_one_that_somebody_left(talk: Talk) -> None:
    talk.say("Ada: I work at Acme.")
    talk.say("Ada: I left Acme last week.", day=30)
    assert talk.derive() == []
    talk.say("Ada: I work at Kestrel Labs.", day=60)
    (text,) = talk.derive()
    assert text.startswith("Ada moved from Acme to Kestrel Labs.")


def test_a_contradiction_lasts_until_something_newer_is_said(talk: Talk) -> None:
    talk.say("Tom: My sister Mina is allergic to peanuts.")
    talk.say("Mina: I'm not allergic to peanuts.", day=20)
    (text,) = talk.derive()
    assert text.splitlines() == [
        "Two statements about Mina contradict each other.",
        "Tom, 2 March 2026: “My sister Mina is allergic to peanuts.”",
        "Mina, 22 March 2026: “I'm not allergic to peanuts.”",
    ]
    facts = talk.world.tenant.read_sync(lambda view: view.page(["Fact"], limit=10), ADMIN, ReadOptions(valid_at=None))
    (old,) = (fact for fact in unwrap(facts) if fact.properties["text"] == "Mina is allergic to peanuts")
    talk.world.write(RetireItem(id=old.id), ADMIN)
    assert talk.derive() == []


@pytest.mark.parametrize(
    ("first", "second", "day", "is_contradiction"),
    [
        ("Ada: My birthday is 12 May.", "Ada: My birthday is May 14.", 30, True),
        ("Ada: My birthday is 12 May.", "Ada: My birthday is on May 12.", 30, False),
        ("Ada: I'm vegetarian.", "Ada: I'm not vegetarian.", 30, False),
        ("Ada: I'm allergic to nuts.", "Ada: I'm not allergic to nuts.", 0.1, False),
        ("Ada: I love jazz.", "Ada: I don't love jazz.", 30, False),
    ],
)
@pytest.mark.slow
def test_only_certain_contradictions_are_insights(
    talk: Talk, first: str, second: str, day: float, *, is_contradiction: bool
) -> None:
    talk.say(first)
    talk.say(second, day=day)
    assert len(talk.derive()) == is_contradiction


def test_two_values_for_one_moment_contradict_each_other(talk: Talk) -> None:
    """If they come from different principals, and the predicate has one object at a time."""
    unwrap(talk.world.tenant.write_sync(DeclarePredicate(name="state", category="attribute", functional=True), ADMIN))
    talk.world.write(NameEntity(name="Pump Two"), ADMIN)
    for principal, state in ((ADMIN, "running"), (Principal("agt_pump", owners=frozenset({ADMIN.id})), "stopped")):
        fact = RememberFact(subject="Pump Two", predicate="state", object=state, valid_from=START, owner=ADMIN.id)
        talk.world.write(fact, principal)
    (text,) = talk.derive()
    assert text.splitlines()[1:] == [
        "root, 2 March 2026: “Pump Two state running”",
        "agt_pump, 2 March 2026: “Pump Two state stopped”",
    ]


def test_a_question_is_open_until_its_subject_comes_up(talk: Talk) -> None:
    question = "Tom: We need papers for the ferry. Which vaccine does the dog need for Norway?"
    talk.say("Ada: Norway will be lovely.", question, stream="travel")
    assert talk.derive() == []
    talk.say("Ada: The choir sang well tonight.", day=2)
    expected = "Nobody has answered Tom since 2 March 2026: “Which vaccine does the dog need for Norway?”"
    assert talk.derive() == [expected]
    talk.say("Ada: The vet says the dog needs the rabies vaccine.", day=3)
    assert talk.derive() == []


@pytest.mark.parametrize(
    "question",
    [
        "Would you like me to book the ferry to Norway?",
        "Shall we take the early ferry to Norway tomorrow?",
        "How are you?",
        "The ferry to Norway is expensive.",
        "Can I help you with the ferry tickets?",
    ],
)
@pytest.mark.slow
def test_not_every_last_word_is_an_open_question(talk: Talk, question: str) -> None:
    talk.say("Ada: Norway will be lovely.", f"Tom: {question}", stream="travel")
    talk.say("Tom: Which vaccine does the dog need for Norway?", stream="notes of Tom")
    talk.say("Ada: The choir sang well tonight.", day=2)
    assert talk.derive() == []


@pytest.mark.slow
def test_a_pattern_is_what_chance_does_not_explain(talk: Talk) -> None:
    """A subject of every Thursday, among others on all days. It keeps its identity as memories are added, and ends."""
    subjects = ("The garden needs water.", "I cooked a big soup.", "The train was late.", "Our neighbour plays chess.")
    for day in range(70):
        lines = [f"Ada: {subjects[day * day % 4]}"]
        talk.say(*lines, *(["Ada: The choir rehearsal went well."] if day % 7 == 3 else []), day=day)
    (text,) = (text for text in talk.derive() if text.endswith("days."))
    (insight,) = (each for each in talk.insights() if each.properties["category"] == "pattern")
    assert text == "Choir usually comes up on Thursdays."
    assert insight.properties["tags"] == ["choir", "rehearsal"]
    assert (insight.properties["memory_count"], insight.properties["confidence"]) == (10, 1.0)
    talk.say("Ada: The choir rehearsal was long.", day=73)
    talk.update()
    (later,) = (each for each in talk.insights() if each.properties["category"] == "pattern")
    assert (later.id, later.properties["memory_count"]) == (insight.id, 11)
    talk.say("Ada: The garden needs water.", day=100)
    assert [change.action for change in talk.update() if change.category == "pattern"] == ["retired"]


def test_updates_at_the_same_time_create_an_insight_once(talk: Talk) -> None:
    """The second one has read the data before the first one wrote."""
    talk.say("Ada: I live in Porto.", "Ben: Nice!")
    talk.say("Ada: I moved to Lisbon last week.", day=30)
    talk.world.read(lambda view: None)
    (key,) = talk.updater.find_groups()

    def plan_after_update(view: ReadView) -> list[InsightChange]:
        assert talk.updater.update(key)
        derivation = next(each for each in DERIVATIONS if each.category == "change")
        insights = derivation.derive(GroupData(view, key, lambda position: ""))
        return list(Reconciler(view, key, lambda position: "").plan_changes("change", insights, ""))

    assert talk.world.read(plan_after_update) == []


def test_decisions_of_people_stay(talk: Talk) -> None:
    talk.say("Ada: I live in Porto. My favourite colour is green.")
    talk.say("Ada: I moved to Lisbon! My favourite colour is blue.", day=40)
    talk.update()
    corrected, forgotten = talk.insights()
    talk.world.write(ReviseItem(id=corrected.id, set={"text": "Ada lives by the river now."}), ADMIN)
    talk.world.write(RetireItem(id=forgotten.id), ADMIN)
    assert talk.derive() == ["Ada lives by the river now."]


def test_the_worker_derives_insights_from_a_few_memories(tmp_path: Path) -> None:
    talk = Talk(tmp_path, theme_quiet_ms=50)
    talk.say("Ada: I live in Porto.")
    talk.say("Ada: I moved to Lisbon!", day=40)
    wait_until(lambda: len(talk.texts()) == 1)
    talk.world.tenant.close()


def test_turns_of_a_chat_update_insights_only_if_they_tell_a_fact(tmp_path: Path, monkeypatch) -> None:
    """The test takes the part of the worker's thread, which would wait for an hour."""
    talk, updates = Talk(tmp_path, theme_quiet_ms=3_600_000), []
    tenant, update_quickly = talk.world.tenant, InsightUpdater.update_quickly
    monkeypatch.setattr(InsightUpdater, "update_quickly", lambda *it: updates.append(it[1]) or update_quickly(*it))
    worker = InsightWorker(tenant, None, set)

    def take_turn(line: str, day: int) -> int:
        position = tenant.position
        talk.say(line, day=day)
        items = [*talk.world.items_of_kind("Memory"), *talk.world.items_of_kind("Fact")]
        worker._update([each.root for each in items if each.born > position], ())
        return len(updates)

    tenant.priorities.note_chat(tenant.name, [ADMIN.id])
    lines = ["Ada: I live in Porto.", "Bot: The quay is old.", "Ada: I moved to Lisbon!", "Bot: Trams are yellow."]
    assert [take_turn(line, 40 * number) for number, line in enumerate(lines)] == [1, 1, 2, 2]
    assert len(talk.texts()) == 1
    (key,) = set(updates)
    assert worker._visits == worker._resting_until
    worker._resting_until[key] = 0  # The time has come.
    worker._update((), ())
    assert len(updates) == 3
    tenant.close()
