"""All features that take something away, in a random order, through the client. The stories have the laws.

MEMQL_EXAMPLES is the number of seeds, and MEMQL_STEPS that of the steps.
"""

import os

import pytest

from tests.harness.servers.clocked_server import NEEDS_MODELS, ClockedServer
from tests.harness.worlds.chat_story import ChatStory
from tests.harness.worlds.override_story import OverrideStory
from tests.harness.worlds.profile_story import ProfileStory
from tests.harness.worlds.story import Story

pytestmark = NEEDS_MODELS


@pytest.mark.parametrize("story_type", [Story, ChatStory, ProfileStory, OverrideStory])
@pytest.mark.parametrize("seed", range(int(os.environ.get("MEMQL_EXAMPLES", "2"))))
@pytest.mark.slow
def test_nothing_is_lost_by_surprise(tmp_path, monkeypatch, seed, story_type):
    # The steps do what the workers would do at any time between a preview and its run.
    monkeypatch.setattr("engine.memory.lifecycle.retention.worker.START_SECONDS", 3_600)
    limits = {"theme_quiet_ms": 3_600_000, "usage_gather_ms": 3_600_000, "retention_items": 3 if seed % 2 else 1_000}
    with ClockedServer(tmp_path, **limits) as server:
        story = story_type(server, seed)
        for _ in range(int(os.environ.get("MEMQL_STEPS", "60"))):
            try:
                story.take_step()
            except Exception as error:
                error.add_note(f"steps: {', '.join(story.steps)}")
                raise
