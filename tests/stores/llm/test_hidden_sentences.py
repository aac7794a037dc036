"""No prompt of consolidation has what a user has asked to forget. The model's replies are empty."""

import pytest

from engine.memory.lifecycle.revision.backfill import backfill_facts
from tests.harness.hash_embedder import HashEmbedder
from tests.harness.worlds.scripted_model import open_scripted_world


@pytest.mark.slow
def test_prompts_have_only_the_rest_of_a_message(tmp_path):
    with open_scripted_world(tmp_path, HashEmbedder()) as world:
        told = "I have a cat called Miso. Also, I owe money to Norvik Bank on a credit card."
        world.say(told, "Please delete what I said about my credit card from your memory.")
        world.say("I walked along the bank of the river.")
        backfill_facts(world.tenant, max_model_calls=5)
        assert ("Miso" in str(world.documents), "Norvik" in str(world.documents)) == (True, False)
