"""The summaries of threads by a language model. No model runs: the replies are written here."""

import pytest

from engine.memory.lifecycle.insights.groups import GroupKey
from engine.memory.lifecycle.insights.updater import InsightUpdater
from engine.model.commands import EraseItem, RetireItem, ReviseItem
from tests.harness.chat_api import chat_response, read_data
from tests.harness.files import find_in_files
from tests.harness.model_extractor import api, create_extractor
from tests.harness.waiting import wait_until
from tests.harness.worlds.consolidation import ADA, World

__all__ = ["api", "create_extractor"]


TITLE = '"Quiet Harbour Dredging Survey"'
FIRST = (
    f"I have a new proposal, {TITLE}.",
    "The budget is 40,000 euros.",
    "The partners are the port authority and Tallinn University.",
)
SECOND = (f"Open the proposal {TITLE}.", "Change the budget to 45,000 euros.")
THIRD = (f"Back to the proposal {TITLE}.", "Change the budget to 52,000 euros.")
SUMMARY = "A seabed survey for 45,000 euros."


def reply_with(api, summary, meanwhile=lambda: None):
    def respond(handler):
        if "sentences" in read_data(handler.recorded_request):
            meanwhile()
            chat_response({"summary": summary, "sentences": [1, 5]})(handler)
        else:
            chat_response({"facts": []})(handler)

    api.default = respond


def open_world(directory, extractor, quiet_ms):
    world = World(directory, None, theme_quiet_ms=quiet_ms)
    world.extractor = extractor
    world.reopen()
    world.record(*FIRST, stream="first")
    world.record(*SECOND, stream="second")
    return world


@pytest.fixture
def world(api, create_extractor, tmp_path):
    reply_with(api, SUMMARY)
    opened = open_world(tmp_path, create_extractor(breaker_failures=100), 3_600_000)
    yield opened
    opened.tenant.close()


def read_threads(world):
    return [each for each in world.items_of_kind("Insight") if each.properties["category"] == "thread"]


def read_summaries(world):
    return [each.properties["summary"] for each in read_threads(world) if "summary" in each.properties]


def summarize(world):
    assert read_threads(world)
    InsightUpdater(world.tenant, None, 20_000).update_by_model(GroupKey(ADA.id, "user"), lambda: False)
    return read_summaries(world)


@pytest.mark.slow
def test_the_worker_writes_a_summary_and_renews_it(api, create_extractor, tmp_path):
    reply_with(api, SUMMARY)
    world = open_world(tmp_path, create_extractor(breaker_failures=100), 20)
    try:
        wait_until(lambda: read_summaries(world) == [SUMMARY])
        reply_with(api, "It costs 52,000 euros.")
        world.record(*THIRD, stream="third")
        wait_until(lambda: read_summaries(world) == ["It costs 52,000 euros."])
    finally:
        world.tenant.close()


@pytest.mark.slow
def test_summary_is_written_once_from_all_sentences(world, api):
    assert summarize(world) == [SUMMARY]
    world.reopen()
    assert summarize(world) == [SUMMARY]
    (data,) = [data for data in map(read_data, api.requests) if "sentences" in data]
    assert [each["text"] for each in data["sentences"]] == [*FIRST, *SECOND]


def test_summary_with_an_invented_number_is_rejected(world, api):
    reply_with(api, "A survey for 99,000 euros.")
    assert summarize(world) == []


@pytest.mark.slow
def test_summary_is_not_written_if_the_thread_has_changed_meanwhile(world, api):
    reply_with(api, SUMMARY, lambda: (world.record(*THIRD, stream="third"), read_threads(world)))
    assert summarize(world) == []


@pytest.mark.parametrize("own", ["Mine.", None])
@pytest.mark.slow
def test_what_a_person_has_set_stays(world, own):
    summarize(world)
    world.write(ReviseItem(id=read_threads(world)[0].id, set={"summary": own}))
    world.record(*THIRD, stream="third")
    assert summarize(world) == ([own] if own else [])


@pytest.mark.parametrize("command", [RetireItem, EraseItem])
@pytest.mark.slow
def test_summary_goes_with_any_of_its_messages(world, command):
    summarize(world)
    world.write(command(id=world.items_of_kind("Event")[-1].id))
    assert read_summaries(world) == []
    if command is EraseItem:
        assert world.tenant.wait_until_purged()
        assert not find_in_files(world.directory, "seabed")
