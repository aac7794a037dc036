"""What was derived from a forgotten or corrected item alone follows it in the same record."""

from datetime import UTC, datetime

import pytest

from engine.memory.lifecycle.batch import WORKER
from engine.memory.lifecycle.insights.updater import InsightUpdater
from engine.memory.lifecycle.revision.backfill import backfill_facts
from engine.model.commands import (
    AddTask,
    Curate,
    DeriveInsight,
    EventInput,
    Link,
    RecordEvents,
    Remember,
    RetireItem,
    ReviseItem,
    SupersedeItem,
    Undo,
)
from engine.text.corrections import still_says
from tests.harness.worlds.consolidation import ADA, BO, World

BOTH = "I live in Tartu. I am allergic to walnuts."


@pytest.fixture
def world(tmp_path):
    world = World(tmp_path, None, theme_quiet_ms=3_600_000, dependent_items=12)
    yield world
    world.tenant.close()


def say(world, *texts, stream="s", month=1):
    """Record events of Lea, and return their ids once they are consolidated."""
    events = tuple(
        EventInput(content=text, author="Lea", occurred_at=datetime(2026, month + number, 1, tzinfo=UTC))
        for number, text in enumerate(texts)
    )
    ids = world.tenant.write_sync(RecordEvents(stream=stream, events=events), ADA).ids
    world.memory_texts()
    return ids


def texts(world, kind):
    return sorted(item.properties["text"] for item in world.items_of_kind(kind))


def memory_of(event):
    return {"kind": "Memory", "key": event}


def derived_from(*ids):
    return tuple(Link(kind="DERIVED_FROM", target=id_) for id_ in ids)


def update_insights(world):
    updater = InsightUpdater(world.tenant, None, 20_000)
    for key in updater.find_groups():
        updater.update(key)


def test_correction_forgets_the_facts_of_the_changed_sentence(world):
    (event,) = say(world, BOTH)
    command = ReviseItem(**memory_of(event), set={"text": "I live in Tartu! I am allergic to pecans."})
    assert [each.id[:4] for each in world.tenant.preview(command, ADA).events] == ["mem_", "fact"]
    position = world.tenant.write_sync(command, ADA).position
    assert texts(world, "Fact") == ["Lea lives in Tartu"]
    assert backfill_facts(world.tenant, max_model_calls=0).facts == []
    world.write(Undo(position=position))
    assert texts(world, "Fact") == ["Lea is allergic to walnuts", "Lea lives in Tartu"]


def test_fact_that_was_corrected_in_the_same_way_stays(world):
    (event,) = say(world, "I am allergic to walnuts.")
    world.write(ReviseItem(id=world.items_of_kind("Fact")[0].id, set={"object": "pecans"}))
    world.write(ReviseItem(**memory_of(event), set={"text": "I am allergic to pecans."}))
    assert texts(world, "Fact") == ["Lea is allergic to pecans"]


def test_fact_stays_until_its_last_source_is_gone(world):
    first, second, third = say(world, "I like rowing.", "I really like rowing.", "I like rowing. Do you?")
    world.write(ReviseItem(**memory_of(first), set={"text": "I like sailing."}))
    world.write(RetireItem(**memory_of(second)))
    assert texts(world, "Fact") == ["Lea likes rowing"]
    world.write(RetireItem(id=third))
    assert texts(world, "Fact") == []


def test_stream_is_forgotten_with_all_that_came_of_it_and_undone(world):
    say(world, BOTH, "I have a cat.")
    say(world, "I like rowing.", stream="other")
    before = {kind: texts(world, kind) for kind in ("Memory", "Fact")}
    position = world.tenant.write_sync(RetireItem(kind="Stream", key="s"), ADA).position
    assert (texts(world, "Memory"), texts(world, "Fact")) == (["I like rowing."], ["Lea likes rowing"])
    assert len(world.items_of_kind("Event")) == 1
    world.write(Undo(position=position))
    assert {kind: texts(world, kind) for kind in before} == before
    assert len(world.items_of_kind("Event")) == 3


def test_names_are_still_recognized_after_their_stream_is_forgotten(world):
    say(world, BOTH)
    world.write(RetireItem(kind="Stream", key="s"))
    say(world, "I live in Tartu.", stream="other")
    assert texts(world, "Fact") == ["Lea lives in Tartu"]


def test_fact_continues_if_what_ended_it_is_forgotten(world):
    _, move = say(world, "I live in Tartu.", "I moved to Narva.")
    position = world.tenant.write_sync(RetireItem(id=move), ADA).position
    assert texts(world, "Fact") == ["Lea lives in Tartu"]
    world.write(Undo(position=position))
    assert texts(world, "Fact") == ["Lea lives in Narva", "Lea moves to Narva"]


@pytest.mark.slow
def test_insight_that_quotes_a_corrected_sentence_goes_and_returns_once(world):
    first, _ = say(world, "I live in Tartu.", "I moved to Narva.")
    update_insights(world)
    (insight,) = texts(world, "Insight")
    position = world.tenant.write_sync(RetireItem(id=first), ADA).position
    assert texts(world, "Insight") == []
    world.write(Undo(position=position))
    update_insights(world)
    assert texts(world, "Insight") == [insight]


def test_facts_of_a_superseded_memory_end_with_it(world):
    (event,) = say(world, BOTH)
    successor = world.write(Remember(text="I live in Tartu. I am allergic to pecans."))
    world.write(SupersedeItem(**memory_of(event), by=successor))
    assert texts(world, "Fact") == ["Lea lives in Tartu"]


def test_conclusions_follow_their_only_source_and_tasks_survive_a_correction(world):
    source, other = world.write(Remember(text="The ferry leaves at six.")), world.write(Remember(text="It rains."))
    world.write(DeriveInsight(text="only", links=derived_from(source)))
    world.write(DeriveInsight(text="both", links=derived_from(source, other)))
    world.write(AddTask(title="Book it", links=derived_from(source)))
    world.write(ReviseItem(id=source, set={"importance": 0.9, "text": "The ferry leaves at six! Bring a coat."}))
    assert texts(world, "Insight") == ["both", "only"]
    world.write(ReviseItem(id=source, set={"text": "The ferry leaves at seven."}))
    assert (texts(world, "Insight"), len(world.items_of_kind("Task"))) == (["both"], 1)
    world.write(RetireItem(id=source))
    assert (texts(world, "Insight"), len(world.items_of_kind("Task"))) == (["both"], 0)


def test_summary_stays_if_it_is_written_in_the_same_record_or_kept(world):
    first, second = world.write(Remember(text="one")), world.write(Remember(text="two"))
    steps = (Remember(text="of one", links=derived_from(first)), RetireItem(id=first))
    world.write(Curate(statement="summarize", read_at=world.tenant.position, read=(), steps=steps))
    world.write(Remember(text="of two", links=derived_from(second)))
    world.write(RetireItem(id=second, keep_derived=True))
    assert texts(world, "Memory") == ["of one", "of two"]


def test_private_items_of_others_stay(world):
    source = world.write(Remember(text="The office is closed.", domain="organization"))
    world.write(Remember(text="I can sleep in.", links=derived_from(source)), BO)
    world.write(RetireItem(id=source))
    assert texts(world, "Memory") == ["I can sleep in."]


def test_consolidation_derives_nothing_from_a_withdrawn_sentence(world):
    """As when a slow extractor finishes after the correction."""
    (event,) = say(world, BOTH)
    world.write(RetireItem(id=event))
    refusal = world.tenant.write_sync(Remember(text=BOTH, owner=ADA.id, links=derived_from(event)), WORKER)
    assert refusal.problems[0].code == "SOURCE_WITHDRAWN"


def test_too_many_dependents_are_refused_and_nothing_is_forgotten(world):
    say(world, *(f"The gauge reads {number} today." for number in range(7)))
    refusal = world.tenant.write_sync(RetireItem(kind="Stream", key="s"), ADA)
    assert "limits.dependent_items" in str(refusal)
    assert len(world.memory_texts()) == 7


@pytest.mark.parametrize(
    ("correction", "is_said"),
    [
        ("i owe  Lea 20 €", True),
        ("Hello.\nI owe Lea 20 €!", True),
        ("I owe Lea -20 €.", False),
        ("I owe Lea 20 $.", False),
        ("I owe Lea 20 €?", False),
        ("It is not true that I owe Lea 20 €.", False),
        ("", False),
    ],
)
def test_sentence_is_compared_by_its_words(correction, is_said):
    assert still_says(correction, "Good morning. I owe Lea 20 €.", (16, 25)) is is_said
