"""A change of the ignored labels survives an interruption, and holds for a language model."""

import pytest

from engine.memory.lifecycle.batch import StepContext
from engine.memory.lifecycle.insights.groups import GroupKey
from engine.memory.lifecycle.revision.label_changes import find_outdated_streams, revise_group
from engine.memory.lifecycle.state import ConsolidationState
from engine.memory.lifecycle.tracking.turn_reader import TurnReader
from engine.model.catalog_commands import ConfigureTenant
from engine.model.commands import EventInput, RecordEvents
from engine.runtime.refusals import unwrap
from tests.harness.chat_api import fact
from tests.harness.waiting import wait_until
from tests.harness.worlds.consolidation import ADA, ADMIN, World
from tests.harness.worlds.scripted_model import open_scripted_world

pytestmark = pytest.mark.slow


def ignore(world, *labels):
    unwrap(world.tenant.write_sync(ConfigureTenant(ignored_labels=labels), ADMIN))


def list_objects(world):
    wait_until(lambda: not find_outdated_streams(world.tenant))
    return sorted(each.properties["object"] for each in world.items_of_kind("Fact"))


@pytest.mark.parametrize(("labels", "objects"), [(["health"], ["Porto"]), ([], ["Porto", "peanuts", "shellfish"])])
@pytest.mark.parametrize("turn_count", [0, 1, 2])
def test_interrupted_change_is_finished_or_taken_back(tmp_path, turn_count, labels, objects):
    world = World(tmp_path, None)
    try:
        for number, text in enumerate(["I am allergic to peanuts. I live in Porto.", "I am allergic to shellfish."]):
            world.write(RecordEvents(stream=f"s{number}", events=(EventInput(content=text, author="Ada"),)))
        assert len(list_objects(world)) == 3
        world.reopen(consolidate=False)
        ignore(world, "health")
        context = StepContext(world.tenant, None, world.extractor, ConsolidationState())
        turns = revise_group(context, TurnReader(None, None), GroupKey(ADA.id, "user"))
        for _ in range(turn_count):
            next(turns)
        ignore(world, *labels)
        world.reopen()
        assert list_objects(world) == objects
    finally:
        world.tenant.close()


def test_model_reads_an_ignored_sentence_only_after_the_label_is_taken_out(tmp_path):
    sentence = "I am allergic to peanuts."
    allergy = fact(
        sentence, predicate="allergic_to", object="peanuts", object_type=None, text="Ada is allergic to peanuts."
    )
    with open_scripted_world(tmp_path) as world:
        ignore(world, "health")
        world.say(f"{sentence} I live in Porto.", facts=[allergy, fact("I live in Porto.")])
        assert list_objects(world) == ["Porto"]
        assert "peanuts" not in str(world.documents)
        ignore(world)
        wait_until(lambda: list_objects(world) == ["Porto", "peanuts"])
        ignore(world, "health")
        assert list_objects(world) == ["Porto"]
