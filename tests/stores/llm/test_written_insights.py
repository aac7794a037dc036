"""Titles of themes and summaries of entities by a language model. No model runs: the replies are written here."""

import pytest

from engine.memory.lifecycle.insights.updater import InsightUpdater
from engine.model.commands import EraseItem, NameEntity, Relate, Remember, RememberFact, RetireItem, ReviseItem
from engine.runtime.refusals import unwrap
from tests.harness.chat_api import chat_response, requests
from tests.harness.embedding_api import status_response
from tests.harness.model_extractor import api, create_extractor
from tests.harness.worlds.consolidation import ADA, BO, World

__all__ = ["api", "create_extractor"]


SUMMARY = {"summary": "Mina likes chess and rowing.", "facts": [1, 2]}


@pytest.fixture
def world(create_extractor, tmp_path):
    new_world = World(tmp_path, None)
    new_world.extractor = create_extractor(breaker_failures=100)
    new_world.reopen(consolidate=False)
    yield new_world
    new_world.tenant.close()


def update(world):
    """Update all insights, and return those that Ada sees."""
    updater = InsightUpdater(world.tenant, None, 20_000)
    for key in updater.find_groups():
        updater.update(key)
        updater.update_by_model(key, lambda: False)
    return read_insights(world)


def read_insights(world, principal=ADA):
    return unwrap(world.tenant.read_sync(lambda view: view.page(["Insight"], limit=100), principal))


def add_facts(world):
    mina = world.write(NameEntity(name="Mina"))
    hobbies = ("chess", "rowing", "opera")
    return mina, [world.write(RememberFact(subject=mina, predicate="likes", object=hobby)) for hobby in hobbies]


@pytest.mark.slow
def test_summary_cites_its_facts_and_is_erased_with_any(world, api):
    api.default = chat_response(SUMMARY)
    mina, facts = add_facts(world)
    (summary,) = update(world)
    assert (summary.properties["text"], summary.properties["metadata"]["model"]) == (SUMMARY["summary"], "m")

    def read_links(view):
        steps = (("out", "DERIVED_FROM"), ("in", "SUPPORTS"), ("out", "ABOUT"))
        ends = (unwrap(view.expand([summary.root], direction, [kind])).ends.tolist() for direction, kind in steps)
        return [{item.id for item in view.last_known_items(roots)} for roots in ends]

    assert world.tenant.read_sync(read_links, ADA) == [set(facts), set(facts[:2]), {mina}]
    assert not read_insights(world, BO)
    assert (update(world), len(api.requests)) == ([summary], 1)
    world.write(EraseItem(id=facts[2]))
    assert world.tenant.read_sync(lambda view: view.last_known_items([summary.root])[0].erased, ADA) is True


def test_summary_leaves_out_a_possibly_outdated_fact(world, api):
    api.default = chat_response(SUMMARY)
    mina, facts = add_facts(world)
    world.write(RememberFact(subject=mina, predicate="likes", object="tea"))
    (summary,) = update(world)
    world.write(Relate(source=facts[2], kind="POSSIBLY_OUTDATED_BY", target=world.record("Too loud for her.")[0]))
    assert update(world)[0].id != summary.id
    assert "opera" not in str(requests(api)[-1])


@pytest.mark.slow
def test_outdated_summary_ends_even_if_the_model_fails(world, api):
    api.default = chat_response(SUMMARY)
    mina, _ = add_facts(world)
    assert update(world)
    api.default = status_response(503)
    world.write(RememberFact(subject=mina, predicate="likes", object="tea"))
    assert not update(world)
    api.default = chat_response(SUMMARY)
    assert update(world)


@pytest.mark.parametrize("is_forgotten", [True, False])
@pytest.mark.slow
def test_summary_stays_as_a_person_left_it(world, api, is_forgotten):
    api.default = chat_response(SUMMARY)
    mina, _ = add_facts(world)
    (summary,) = update(world)
    world.write(RetireItem(id=summary.id) if is_forgotten else ReviseItem(id=summary.id, set={"text": "Mine."}))
    world.write(RememberFact(subject=mina, predicate="likes", object="tea"))
    assert [insight.properties["text"] for insight in update(world)] == ([] if is_forgotten else ["Mine."])
    assert len(api.requests) == 1


@pytest.mark.parametrize("changes", [{"summary": "Mina plays chess in Oslo."}, {"facts": []}, {"facts": [4]}])
@pytest.mark.slow
def test_invalid_summary_is_not_written_or_requested_again(world, api, changes):
    api.default = chat_response(SUMMARY | changes)
    add_facts(world)
    assert (update(world), update(world), len(api.requests)) == ([], [], 1)


@pytest.mark.slow
def test_theme_has_its_extractive_title_until_the_model_writes_one(world, api):
    for subject in ("haul rope splice", "tearoom scone oven", "pump valve gasket"):
        for number in range(8):
            world.write(Remember(text=f"We checked the {subject} again in week {number}."))
    api.default = status_response(503)
    themes = update(world)
    assert themes
    assert all(theme.properties["title"] and "metadata" not in theme.properties for theme in themes)
    api.default = chat_response({"title": "Weekly checks"})
    api.requests.clear()
    for _ in range(2):
        titles = [(theme.properties["title"], theme.properties["metadata"]) for theme in update(world)]
        assert titles == [("Weekly checks", {"title_model": "m"})] * len(themes)
    assert sorted(data["quotations"] for data in requests(api)) == sorted(each.properties["text"] for each in themes)
    sources = world.tenant.read_sync(
        lambda view: view.last_known_items(
            unwrap(view.expand([themes[0].root], "out", ["DERIVED_FROM"])).ends.tolist()
        ),
        ADA,
    )
    world.write(EraseItem(id=sources[0].id))
    assert world.tenant.read_sync(lambda view: view.last_known_items([themes[0].root])[0].erased, ADA) is True


def test_fact_that_is_forgotten_before_its_call_is_not_sent(world, api):
    _, facts = add_facts(world)
    updater = InsightUpdater(world.tenant, None, 20_000)
    for key in updater.find_groups():
        updater.update_by_model(key, lambda: not world.write(RetireItem(id=facts[2])))
    assert world.tenant.read_sync(lambda view: view.item(facts[2]), ADA) is None
    assert requests(api) == []
