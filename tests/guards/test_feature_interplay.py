"""All features that take something away, in a random order, through the client. The stories have the laws.

MEMQL_EXAMPLES is the number of seeds, and MEMQL_STEPS that of the steps.
"""

import math
import os

import pytest

from tests.harness.example_counts import is_full_run, list_seeds
from tests.harness.servers.clocked_server import NEEDS_MODELS, ClockedServer
from tests.harness.worlds.chat_story import ChatStory
from tests.harness.worlds.override_story import OverrideStory
from tests.harness.worlds.profile_story import ProfileStory
from tests.harness.worlds.story import Story

pytestmark = [*NEEDS_MODELS, pytest.mark.slow]

STEPS_PER_CHAPTER = 20
"""Each chapter is a test with a timeout of its own. It continues the story of the chapters that ran before."""
STEP_COUNT = int(os.environ.get("MEMQL_STEPS", "60" if is_full_run() else "40"))
"""Two thirds of the steps, with one of two seeds, are a third of the full run."""
CHAPTER_COUNT = math.ceil(STEP_COUNT / STEPS_PER_CHAPTER)

# Even and odd seeds have different limits. With one seed for each story, the offsets give the run both.
STORIES = [
    pytest.param((story_type, seed + offset), id=f"{story_type.__name__}-{seed + offset}")
    for story_type, offset in ((Story, 1), (ChatStory, 0), (ProfileStory, 0), (OverrideStory, 1))
    for seed in list_seeds(2)
]


@pytest.fixture(scope="module", params=STORIES)
def story(request, tmp_path_factory):
    story_type, seed = request.param
    limits = {"theme_quiet_ms": 3_600_000, "usage_gather_ms": 3_600_000, "retention_items": 3 if seed % 2 else 1_000}
    with pytest.MonkeyPatch.context() as patch:
        # The steps do what the workers would do at any time between a preview and its run.
        patch.setattr("engine.memory.lifecycle.retention.worker.START_SECONDS", 3_600)
        with ClockedServer(tmp_path_factory.mktemp("story"), **limits) as server:
            yield story_type(server, seed)


@pytest.mark.parametrize("chapter", range(CHAPTER_COUNT))
def test_nothing_is_lost_by_surprise(story, chapter):
    for _ in range(STEPS_PER_CHAPTER):
        try:
            story.take_step()
        except Exception as error:
            error.add_note(f"steps until chapter {chapter}: {', '.join(story.steps)}")
            raise
