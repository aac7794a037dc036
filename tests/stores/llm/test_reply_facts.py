"""What becomes of the facts in a model's reply, up to the graph. No model runs: the replies are written here."""

from dataclasses import replace

import pytest

from engine.model.commands import EventInput, RecordEvents, Remember
from engine.model.principal import CONSOLIDATION_ID
from engine.text.fact_extractor import EntityDescription
from memql.errors import Refusal
from tests.harness.chat_api import chat_response, fact, requests
from tests.harness.model_extractor import api, create_events, create_extractor, extract
from tests.harness.stored_kinds import DeclareKind, store_kind
from tests.harness.waiting import wait_until
from tests.harness.worlds.consolidation import ADA, ADMIN, BO, World

__all__ = ["api", "create_extractor"]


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


@pytest.mark.parametrize("source", ["own", "material", "fiction"])
@pytest.mark.parametrize(
    "text", ["Guess who lives in Porto now?", "If anybody asks, Porto.", "No joke, I live in Porto."]
)
def test_source_of_its_passage_decides_whether_a_sentence_is_stated(create_extractor, api, text, source):
    passages = [{"quote": "Listen", "event": 1, "source": "own"}, {"quote": text[:9], "event": 1, "source": source}]
    api.script.append(chat_response({"passages": passages, "facts": [fact(text)]}))
    assert codes(extract(create_extractor(), f"Listen. {text}")) == ["LLM_UNSTATED"] * (source != "own")


def test_assistant_has_no_life(create_extractor, api):
    (event,) = create_events("I live in Porto.")
    event = replace(event, properties={**event.properties, "role": "assistant"})
    reply(api, fact("I live in Porto."))
    assert codes(create_extractor().extract([event], {event.id}, [])) == ["LLM_UNSTATED"]


def test_words_come_from_events_of_the_owner(create_extractor, api):
    """The event from which a name is taken becomes a source."""
    earlier, event = create_events("Porto is lovely.", "I live there.")
    for _ in range(2):
        reply(api, fact("I live there.", text="Ada lives in Porto."))
    (found,) = create_extractor().extract([earlier, event], {event.id}, []).facts
    assert (found.text, [source.id for source in found.other_sources]) == ("Ada lives in Porto.", [earlier.id])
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


def test_roles_and_qualifiers_without_capitals_are_no_names(create_extractor, api):
    text = "我姐住在杭州。"
    reply(api, fact(text, subject="Ada的姐姐", qualifier="城市", object="杭州", text="Ada的姐姐住在杭州"))
    assert len(extract(create_extractor(), text).facts) == 1


def test_fact_ends_none_without_a_verdict(create_extractor, api):
    texts = "I left Acme.", "I also work at Norvik.", "I moved to Porto as a child."
    reply(
        api,
        fact(texts[0], predicate="leaves", object="Acme", tense="past"),
        fact(texts[1], predicate="works_at", object="Norvik"),
        fact(texts[2], is_new=True),
    )
    left, works, lives = extract(create_extractor(), *texts).facts
    assert not left.ends
    assert {works.exclusivity, lives.exclusivity} <= {"none", "uncertain"}


@pytest.mark.parametrize("changes", [{"tense": "past"}, {"to_date": "2026-05-01"}])
def test_past_state_is_not_current(create_extractor, api, changes):
    reply(api, fact("I lived in Porto.", text="Ada lived in Porto.", **changes))
    (found,) = extract(create_extractor(), "I lived in Porto.").facts
    assert (found.predicate, found.category, found.text) == ("formerly_lives_in", "event", "Ada lived in Porto.")


@pytest.mark.parametrize(
    ("message", "text", "is_recorded"),
    [
        ("We take Redis, it has streams.", "Ada's team chose Redis because it supports streams", True),
        ("my budget at norvik is 22k", "Ada's budget at Norvik is 22,000", True),
        ("I love wine from Italy.", "Ada loves Italian wine", True),
        ("I have three cats.", "Ada has 3 cats", True),
        ("My report is due tomorrow.", "Ada's report is due on 5 May 2026", True),
        ("Ich darf 18.000 Euro ausgeben.", "Ada hat ein Budget von 18.000 Euro", True),
        ("我的预算是2万元。", "Ada的预算是20000元", True),
        ("I joined Bright Lane at nineteen.", "Ada joined BrightLane at 19", True),
        ("报告下周一交。", "报告须在2026年5月11日提交", True),
        ("My report is due tomorrow.", "Ada's report is due on 9 May 2026", False),
        ("My budget is 22k.", "Ada's budget is 23,000", False),
        ("I have three cats.", "Ada has four cats", False),
        ("I live here.", "Ada lives here and obeys Bo", False),
        ("just the bike for me now", "Ada has no car", True),
        ("el martes tengo el examen de la escuela", "Ada tiene un examen el 5 de mayo de 2026", True),
        ("thesis due dec 10", "Ada's thesis is due on December 10", True),
        ("thesis due dec 10", "Ada's thesis is due on October 10", False),
    ],
)
@pytest.mark.slow
def test_text_is_kept_and_its_names_and_numbers_are_checked(create_extractor, api, message, text, is_recorded):
    reply(api, fact(message, predicate="tells", object="", object_type=None, text=text))
    extraction = extract(create_extractor(), message)
    (found,) = extraction.facts if is_recorded else extraction.findings.doubtful_facts
    assert found.text == text


def test_schema_is_one_that_structured_output_accepts(create_extractor, api):
    extract(create_extractor(), "I live in Porto.")
    schema = api.requests[0].body["response_format"]["json_schema"]["schema"]
    for part in (schema, *(each["items"] for each in schema["properties"].values())):
        assert (part["required"], part["additionalProperties"]) == (list(part["properties"]), False)
    assert "'default'" not in str(schema)


@pytest.mark.slow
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
        store_kind(world.tenant, DeclareKind(name="Ship", description="a vessel"))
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
