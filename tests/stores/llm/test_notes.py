"""A language model's notes on facts. The replies are written here, and the embedder only compares words."""

import pytest

from engine.memory.lifecycle.revision.backfill import backfill_facts
from engine.memory.llm.background import MAX_KNOWN_FACTS
from engine.model.commands import EraseItem, RetireItem, ReviseItem
from tests.harness.chat_api import fact
from tests.harness.files import find_in_files
from tests.harness.hash_embedder import HashEmbedder
from tests.harness.worlds.scripted_model import open_scripted_world

OLD = "My mortgage has a variable rate."
NOTE = "repayments of the home loan fluctuate; refinancing the home loan"
FACT = fact(OLD, predicate="has", object="variable rate", object_type=None, text="Ada's mortgage has a variable rate.")


@pytest.fixture
def world(tmp_path):
    with open_scripted_world(tmp_path, HashEmbedder()) as opened:
        opened.say(OLD, facts=[FACT | {"is_vital": False, "note": f"{NOTE} Norvik 900"}])
        yield opened


def read_notes(world):
    return [each.properties["text"] for each in world.items_of_kind("ModelReading")]


@pytest.mark.slow
def test_note_is_stored_once_and_without_foreign_names(world):
    world.reopen()
    backfill_facts(world.tenant, max_model_calls=5)
    assert read_notes(world) == [f"{FACT['text']}\n{NOTE}"]


@pytest.mark.parametrize("kind", ["Event", "Memory", "Fact"])
@pytest.mark.parametrize("command", [RetireItem, EraseItem])
@pytest.mark.slow
def test_note_goes_with_its_message(world, kind, command):
    world.write(command(id=world.items_of_kind(kind)[0].id))
    assert read_notes(world) == []
    if command is EraseItem:
        assert world.tenant.wait_until_purged()
        assert not find_in_files(world.directory, "fluctuate")


def test_note_is_forgotten_with_a_correction(world):
    world.write(ReviseItem(id=world.items_of_kind("Memory")[0].id, set={"text": "I rent."}))
    backfill_facts(world.tenant, max_model_calls=5)
    assert read_notes(world) == []


@pytest.mark.slow
def test_notes_choose_known_facts(world):
    texts = [f"I like refinancing tune {number}." for number in range(MAX_KNOWN_FACTS + 5)]
    likes = {"predicate": "likes", "category": "preference", "object_type": None}
    world.say(*texts, facts=[fact(text, object=text[7:-1], text=f"Ada likes {text[7:]}", **likes) for text in texts])
    world.say("Done refinancing the home loan.")
    assert FACT["text"] in [each["text"] for each in world.documents[-1]["known"]]
