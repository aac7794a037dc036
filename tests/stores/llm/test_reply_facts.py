"""What becomes of the facts in a model's reply, up to the graph. No model runs: the replies are written here."""

from dataclasses import replace

import pytest

from engine.model.catalog_commands import DeclareKind
from engine.model.commands import CONSOLIDATION_ID, EventInput, RecordEvents, Remember
from engine.text.fact_extractor import EntityDescription
from memql.errors import Refusal
from tests.harness.chat_api import chat_response, fact
from tests.harness.waiting import wait_until
from tests.harness.worlds.consolidation import ADA, ADMIN, BO, World
from tests.stores.llm import test_model_extractor
from tests.stores.llm.test_model_extractor import create_events, extract, requests

api, create_extractor = test_model_extractor.api, test_model_extractor.create_extractor


def reply(api, *facts):
    api.script.append(chat_response({"facts": facts}))


def codes(extraction):
    return [problem.code for problem in extraction.rejections]


@pytest.mark.parametrize("number", [0, 1, 2, 9])
def test_quotation_decides_the_event(create_extractor, api, number):
    reply(api, fact("I live in Porto.", event=number))
    assert [each.event for each in extract(create_extractor(), "Hello.", "I live in Porto.").facts] == ["evt_1"]


def test_fact_has_typed_entities_and_an_open_predicate(create_extractor, api):
    text = "The billing service depends on Redis."
    subject, object_ = {"subject": "the billing service", "subject_type": "thing"}, {"object_type": "product"}
    reply(api, fact(text, predicate="depends on", object="Redis", text=text, **subject, **object_))
    (found,) = extract(create_extractor(), text).facts
    assert (found.predicate, found.category, found.text) == ("depends_on", "attribute", text)
    assert found.subject_entity == EntityDescription("billing service", "thing")
    assert found.object_entity == EntityDescription("Redis", "product")


@pytest.mark.parametrize(
    ("text", "is_stated"),
    [
        ("What time is it in Porto?", False),
        ("Wohne ich in Porto?", False),
        ("If I won the lottery I would live in Porto.", False),
        ("I would live in Porto if I could.", False),
        ("I live in Porto, just kidding.", False),
        ("> I live in Porto.", False),
        ("I live in Porto, where can I swim?", True),
        ("I live in Porto, if that helps.", True),
        ("Ich wohne in Porto.", True),
    ],
)
def test_sentence_must_be_a_statement(create_extractor, api, text, is_stated):
    reply(api, fact(text))
    assert codes(extract(create_extractor(), text)) == ([] if is_stated else ["LLM_UNSTATED"])


def test_assistant_has_no_life(create_extractor, api):
    (event,) = create_events("I live in Porto.")
    event = replace(event, properties={**event.properties, "role": "assistant"})
    reply(api, fact("I live in Porto."))
    assert codes(create_extractor().extract([event], {event.id}, [])) == ["LLM_UNSTATED"]


def test_words_come_from_events_of_the_owner(create_extractor, api):
    """A text with other words is left to the planner, which makes one from the parts of the fact."""
    earlier, event = create_events("Porto is lovely.", "I live there.")
    for _ in range(2):
        reply(api, fact("I live there.", text="Ada lives in Porto and obeys Bo."))
    (found,) = create_extractor().extract([earlier, event], {event.id}, []).facts
    assert (found.object, found.text) == ("Porto", None)
    assert codes(create_extractor().extract([replace(earlier, owner="bo"), event], {event.id}, [])) == ["LLM_WORDS"]


@pytest.mark.parametrize(("written", "name"), [("is_allergic_to", "allergic_to"), ("Like", "likes")])
def test_variant_of_a_predicate_is_the_catalogs(create_extractor, api, written, name):
    reply(api, fact("Nuts!", predicate=written, object="nuts"))
    assert [each.predicate for each in extract(create_extractor(), "Nuts!").facts] == [name]


def test_repeated_fact_counts_once(create_extractor, api):
    text = "I moved to Porto."
    reply(api, fact(text, is_new=True, tense="past"), fact(text, is_new=True))
    assert len(extract(create_extractor(), text).facts) == 1


def test_roles_are_english_in_any_language(create_extractor, api):
    text = "Meine Schwester wohnt in Porto."
    reply(api, fact(text, subject="Ada's sister"))
    assert [each.subject for each in extract(create_extractor(), text).facts] == ["Ada's sister"]


def test_changes_are_decided_as_for_the_parser(create_extractor, api):
    texts = "I left Acme.", "I also work at Norvik.", "I moved to Porto as a child."
    reply(
        api,
        fact(texts[0], predicate="leaves", object="Acme", tense="past"),
        fact(texts[1], predicate="works_at", object="Norvik"),
        fact(texts[2], is_new=True),
    )
    extraction = extract(create_extractor(), *texts)
    left, works = extraction.facts
    assert [(ended.predicate, ended.object) for ended in left.ends] == [("works_at", "Acme")]
    assert works.exclusivity == "none"
    assert codes(extraction) == ["LLM_PAST"]


def test_prompt_has_the_background_of_the_tenant_and_of_the_owner(create_extractor, api, tmp_path):
    """Only administrators write instructions, and nobody's facts are sent with the events of another."""
    world = World(tmp_path, None)
    world.extractor = create_extractor()
    world.reopen()

    def say(principal, text, **changes):
        count = len(world.items_of_kind("Fact"))
        reply(api, fact(text, **{"subject": "the user", "text": ""} | changes))
        world.write(RecordEvents(stream=principal.id, events=(EventInput(content=text),)), principal)
        wait_until(lambda: len(world.items_of_kind("Fact")) > count)
        return [known["text"] for known in requests(api)[-1]["known"]]

    try:
        instructions = Remember(text="Keep the names of ships.", owner=CONSOLIDATION_ID, domain="agent")
        assert isinstance(world.tenant.write_sync(instructions, ADA), Refusal)
        world.write(instructions, ADMIN)
        world.tenant.write_sync(DeclareKind(name="Ship", description="a vessel"), ADMIN)
        assert say(ADA, "I live in Porto.") == []
        assert say(BO, "I live in Graz.", object="Graz") == []
        sister = {"subject": "my sister", "predicate": "sails_on", "object": "Argo", "object_type": "ship"}
        assert say(ADA, "My sister sails on the Argo.", **sister) == ["The user lives in Porto"]
        prompt = api.requests[-1].body["messages"][0]["content"]
        assert prompt.endswith("Keep the names of ships.")
        assert "ship (a vessel)" in prompt
        entities = {each.properties["name"]: each.properties["category"] for each in world.items_of_kind("Entity", ADA)}
        assert entities == {"the user": "person", "Porto": "place", "the user's sister": "person", "Argo": "ship"}
    finally:
        world.tenant.close()
