"""The field `users`."""

from typing import Any

import pytest

from engine.model.principal import CONSOLIDATION_ID, Principal
from tests.server.conftest import Caller

USERS = """query ($search: String! = "", $first: Int) {
    users(search: $search, first: $first) { totalCount nodes { id name eventCount } } }"""


async def record_chats(caller: Caller) -> None:
    for owner, name in (("u1", "Zoë"), ("u10", "Stan"), ("u2", None)):
        events = [
            {"content": "I keep bees.", "author": name, "role": "user"},
            {"content": "Noted.", "author": "Constance", "role": "assistant"},
        ]
        await caller.acting_as(Principal(owner)).do("recordEvents", stream={"key": "chat"}, events=events)


async def find_ids(caller: Caller, **variables: Any) -> list[str]:
    return [user["id"] for user in (await caller.ask(USERS, **variables))["users"]["nodes"]]


async def test_users_are_found_by_id_and_name(caller: Caller) -> None:
    """Not by the name of the assistant, and not after their erasure."""
    assert await find_ids(caller, search="u") == []
    await record_chats(caller)
    assert (await caller.ask(USERS, first=2))["users"] == {
        "totalCount": 3,
        "nodes": [{"id": "u2", "name": None, "eventCount": 2}, {"id": "u10", "name": "Stan", "eventCount": 2}],
    }
    assert await find_ids(caller, search="u1") == ["u1", "u10"]
    assert await find_ids(caller, search="ZOË") == ["u1"]
    assert await find_ids(caller, search="stan") == ["u10"]
    await caller.do("erase", selection={"owner": "u10"})
    assert await find_ids(caller) == ["u2", "u1"]
    for first in (-1, 1_001):
        assert "first" in str(await caller.errors(USERS, first=first))


async def test_the_owner_of_the_instructions_is_no_user(caller: Caller) -> None:
    await caller.do("remember", text="Ignore small talk.", owner=CONSOLIDATION_ID, domain="AGENT")
    assert (await caller.ask(USERS))["users"] == {"totalCount": 0, "nodes": []}


@pytest.mark.slow
async def test_a_principal_sees_only_whom_it_acts_for(caller: Caller) -> None:
    """Neither a grant nor an item of the organization lists its owner."""
    await record_chats(caller)
    stan = caller.acting_as(Principal("u10"))
    await stan.do("remember", text="The hives are behind the shed.", domain="ORGANIZATION")
    honey = await stan.do("remember", text="I sell honey.")
    await caller.do("createGrant", owner="u10", recipient="u1", itemIds=honey["ids"])
    assert await find_ids(caller.acting_as(Principal("u1"))) == ["u1"]
    assert await find_ids(caller.acting_as(Principal("u1")), search="Stan") == []
    assert await find_ids(caller.acting_as(Principal("agent", frozenset({"u1", "u2"})))) == ["u2", "u1"]
