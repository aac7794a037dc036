"""Summaries of conversations and procedures: their life, with and without a model. The replies are written here."""

from datetime import timedelta

import pytest

from engine.memory.lifecycle.insights.updater import InsightUpdater
from engine.model.commands import EraseItem, EventInput, RecordEvents, Relate, RetireItem, ReviseItem, Undo
from engine.model.tracked_items import is_tracked
from engine.runtime.refusals import unwrap
from tests.harness.chat_api import chat_response, requests
from tests.harness.embedding_api import status_response
from tests.harness.model_extractor import api, create_extractor
from tests.harness.summarized_chat import FILLER, SUMMARY, TALK
from tests.harness.waiting import wait_until
from tests.harness.worlds.consolidation import ADA, ADMIN, BO, NOON, World

__all__ = ["api", "create_extractor"]


LOG = "\n".join(
    ["$ make up", *["10:00:01 INFO waiting"] * 3_000, "ERROR port 80 is busy", "$ make up PORT=81", "ready"]
)


@pytest.fixture
def world(tmp_path):
    new_world = World(tmp_path, None, summary_quiet_ms=0)
    new_world.record(*TALK)
    new_world.memory_texts()
    yield new_world
    new_world.tenant.close()


@pytest.fixture
def use_model(world, api, create_extractor):
    def use():
        world.memory_texts()
        world.extractor = create_extractor(breaker_failures=100)
        world.reopen(consolidate=False)

    api.default = chat_response(SUMMARY)
    return use


def read(world, kind="Insight", principal=ADA):
    items = unwrap(world.tenant.read_sync(lambda view: view.page([kind], limit=200), principal))
    return [item for item in items if kind != "Insight" or (item.stream and not is_tracked(item))]


def update(world):
    updater = InsightUpdater(world.tenant, None, 20_000)
    for key in updater.find_groups():
        updater.compress(key, lambda: False)
        updater.update_by_model(key, lambda: False)
    return read(world)


def is_erased(world, item):
    return world.tenant.read_sync(lambda view: view.last_known_items([item.root])[0].erased, ADMIN) is True


def test_summary_has_the_last_state_of_a_decision_and_is_written_once(world):
    (summary,) = update(world)
    text, position = summary.properties["text"], world.tenant.position
    assert "dropped Redis" in text
    assert (update(world), world.tenant.position) == ([summary], position)
    assert not read(world, principal=BO)


@pytest.mark.slow
def test_chosen_decision_comes_with_its_change(world):
    world.record(*TALK[:4], "actually drop Redis", TALK[5], FILLER, principal=BO)
    world.memory_texts()
    update(world)
    text = read(world, principal=BO)[0].properties["text"]
    assert text.index("use Redis") < text.index("drop Redis")


@pytest.mark.parametrize("change", ["replaced", "doubted", "forgotten", "erased"])
@pytest.mark.slow
def test_sentence_of_a_changed_fact_is_left_out(world, api, use_model, change):
    assert "Harbour" in update(world)[0].properties["text"]
    fact = next(each for each in read(world, "Fact") if "Harbour" in each.properties["text"])
    world.record("Is the kiln hot?" + FILLER)
    (later,) = world.record("I live in Porto." if change == "replaced" else "The boxes are unpacked.", stream="other")
    if change == "doubted":
        world.write(Relate(source=fact.id, kind="POSSIBLY_OUTDATED_BY", target=later))
    elif change != "replaced":
        world.write((RetireItem if change == "forgotten" else EraseItem)(id=fact.id))
    world.memory_texts()
    assert "Harbour" not in update(world)[0].properties["text"]
    use_model()
    update(world)
    assert "Harbour" not in str(requests(api)[-1]["messages"])


@pytest.mark.slow
def test_change_in_another_conversation_outdates_a_summary(world):
    update(world)
    world.record("I live in Porto.", stream="other")
    world.memory_texts()
    assert ["Harbour" in each.properties["text"] for each in update(world)] == [False]


def test_summary_follows_a_forgotten_message_and_its_undo(world):
    (summary,) = update(world)
    position = unwrap(world.tenant.write_sync(RetireItem(id=read(world, "Event")[4].id), ADA)).position
    assert not read(world)
    world.write(Undo(position=position))
    assert [each.id for each in read(world)] == [summary.id]
    assert [each.properties["text"] for each in update(world)] == [summary.properties["text"]]


@pytest.mark.slow
def test_undone_fact_is_erased_with_its_message(world):
    fact = read(world, "Fact")[0]
    world.write(Undo(position=fact.born), ADMIN)
    world.write(EraseItem(id=read(world, "Event")[0].id))
    assert is_erased(world, fact)


@pytest.mark.parametrize("action", ["undo", "forget", "correct"])
@pytest.mark.slow
def test_summary_stays_as_a_person_left_it_and_is_still_erased(world, action):
    (summary,) = update(world)
    commands = {
        "undo": Undo(position=summary.born),
        "forget": RetireItem(id=summary.id),
        "correct": ReviseItem(id=summary.id, set={"text": "Mine."}),
    }
    world.write(commands[action], ADMIN)
    world.record("The kiln is fired on Tuesdays.")
    world.memory_texts()
    assert [each.properties["text"] for each in update(world)] == (["Mine."] if action == "correct" else [])
    world.write(EraseItem(id=read(world, "Event")[4].id))
    assert is_erased(world, summary)


@pytest.mark.parametrize("is_undone", [False, True])
@pytest.mark.slow
def test_models_summary_replaces_the_quotations_and_is_erased_with_an_uncited_message(world, api, use_model, is_undone):
    (quoted,) = update(world)
    use_model()
    (written,) = update(world)
    assert written.properties["text"].endswith(f":\n{SUMMARY['summary']}")
    cited = world.tenant.read_sync(lambda view: view.expand([written.root], "in", ["SUPPORTS"]).ends.tolist(), ADA)
    assert cited == [read(world, "Memory")[index].root for index in (1, 4)]
    if is_undone:
        world.write(Undo(position=written.born), ADMIN)
    assert [each.id for each in update(world)] == [(quoted if is_undone else written).id]
    assert sum("messages" in data for data in requests(api)) == 1
    world.write(EraseItem(id=read(world, "Event")[5].id))
    assert is_erased(world, written)


@pytest.mark.slow
def test_nothing_is_written_from_a_message_that_is_erased_during_the_call(world, api, use_model):
    def respond(handler):
        world.write(EraseItem(id=read(world, "Event")[5].id))
        chat_response(SUMMARY)(handler)

    use_model()
    api.default = respond
    assert all(each.properties["method"] == "extractive" for each in update(world))
    assert api.requests


@pytest.mark.parametrize(
    "response",
    [
        status_response(503),
        *map(chat_response, ("banana", {"summary": 7}, SUMMARY | {"messages": [0, 9]}, SUMMARY | {"messages": []})),
        *(chat_response(SUMMARY | {"summary": text}) for text in ("They chose Kafka.", "a\x1bb", "so " * 500, "")),
    ],
)
@pytest.mark.slow
def test_quotations_stay_if_the_model_fails_or_answers_nonsense(world, api, use_model, response):
    quoted = update(world)
    use_model()
    api.default = response
    assert update(world) == quoted


@pytest.mark.parametrize("port", [81, 99])
@pytest.mark.slow
def test_procedure_is_written_from_a_shortened_log(world, api, use_model, port):
    world.record(LOG, stream="deploy")
    use_model()
    steps = {"failed": "`make up`, as port 80 is busy.", "worked": f"`make up PORT={port}`."}
    api.default = chat_response({"steps": [{"text": v, "outcome": k, "messages": [1]} for k, v in steps.items()]})
    (procedure,) = (each for each in update(world) if each.properties["category"] == "procedure")
    quoted = ["> $ make up", "> ERROR port 80 is busy", "> $ make up PORT=81", "> ready"]
    written = [f"Failed: {steps['failed']}", f"Worked: {steps['worked']}"]
    assert procedure.properties["text"].splitlines()[1:] == (written if port == 81 else quoted)
    assert max(str(data).count("waiting") for data in requests(api)) == 1


@pytest.mark.slow
def test_pauses_divide_a_conversation_and_temporary_messages_are_left_out(world):
    for day, valid_to in enumerate([None, None, NOON.replace(year=2999)]):
        events = (EventInput(content=text, occurred_at=NOON + timedelta(day), valid_to=valid_to) for text in TALK)
        world.write(RecordEvents(stream="long", events=tuple(events)), BO)
    world.memory_texts()
    update(world)
    headings = sorted(each.properties["text"].splitlines()[0] for each in read(world, principal=BO))
    assert headings == ["Conversation of 2026-03-14:", "Conversation of 2026-03-15:"]


def test_server_summarizes_once_the_conversation_is_quiet(tmp_path):
    world = World(tmp_path, None, theme_quiet_ms=0, summary_quiet_ms=1_000)
    try:
        world.record(*TALK)
        wait_until(lambda: read(world))
        assert read(world)[0].recorded_at - read(world, "Event")[-1].recorded_at >= 1_000_000
    finally:
        world.tenant.close()
