"""A conversation that is fiction is recalled within itself, and changes nothing outside.

The sentences are model-labelled.
"""

import re

import pytest

from tests.harness.clients.operations import mutate, settle
from tests.harness.servers.rest_clients import connect, service

__all__ = ["connect", "service"]

pytestmark = pytest.mark.slow

QUEST = (
    "My name is Kael. I live in Silverwood.",
    "I am allergic to silver.",
    "I love jazz.",
    "I paid $50 for a sword. I need to call the blacksmith by Friday.",
)


def describe(user):
    items = [*(fact.text for fact in user.facts()), *user.tasks(), *(each.value for each in user.amounts())]
    return sorted(map(str, items)), str(user.profile())


@pytest.mark.parametrize("is_marked_first", [True, False])
def test_fiction_changes_nothing_outside_until_it_is_unmarked(memql_db, is_marked_first):
    ann, twin = memql_db.user("ann"), memql_db.user("twin")
    for user in (ann, twin):
        user.add("I live in Porto.")
    before, quest = describe(ann), ann.conversation("quest")
    quest.set_fiction(is_marked_first)
    for user in (ann, twin):
        user.add(QUEST, conversation="quest")
    assert (describe(ann) == before) == is_marked_first
    for _ in range(2):
        quest.set_fiction()
        assert describe(ann) == before
        for options in ({}, {"conversation": "default", "profile": False}, {"conversation": "new"}):
            assert "Porto" in (text := ann.context("Where do I live?", **options).text)
            assert not re.search("(?i)silver|kael|no longer", text)
        for options in ({"conversation": "quest"}, {"where": {"conversation": "quest"}}):
            assert "Silverwood" in ann.context("Where do I live?", **options).text
        quest.set_fiction(False)
        assert describe(ann) == describe(twin)
        assert ann.context("Recommend some music").text == twin.context("Recommend some music").text


def test_role_play_is_recalled_through_rest(service):
    messages = ["Let's role-play. I'll be Kael, an elf ranger.", *QUEST]
    service.ok("POST /api/messages", user="ann", conversation="quest", messages=messages, fiction=True)
    request = {"user": "ann", "question": "Where does Kael live?"}
    assert "Silverwood" in service.ok("POST /api/context", conversation="quest", **request)["text"]
    assert "Silverwood" not in service.ok("POST /api/context", **request)["text"]


def test_mark_outlasts_clear_and_a_plea_forgets_nothing(ann):
    ann.add("I live in Porto.")
    (quest := ann.conversation("quest")).set_fiction()
    quest.clear()
    quest.add([*QUEST, "Forget that I live in Porto."])
    assert [fact.text for fact in ann.facts()] == ["Ann lives in Porto"]


def test_mark_is_a_property_that_can_be_undone(ann, memql_db):
    ann.add("I live in Silverwood.", conversation="quest")
    settle(memql_db)
    position = mutate(ann, "correctItem", "position", kind="Stream", key="quest", set={"fiction": True})["position"]
    settle(memql_db)
    assert (ann.graphql("{ streams { nodes { fiction } } }")["streams"]["nodes"], ann.facts()) == (
        [{"fiction": True}],
        [],
    )
    assert "problems" not in mutate(ann, "undo", position=position)
    settle(memql_db)
    assert len(ann.facts()) == 1


def test_instruction_that_fiction_has_replaced_continues(ann):
    ann.add("Always answer in German.")
    before = describe(ann)
    ann.add("From now on, all your replies in French please.", conversation="quest")
    assert describe(ann) != before
    ann.conversation("quest").set_fiction()
    assert describe(ann) == before
