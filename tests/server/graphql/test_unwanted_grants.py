"""Grants that their recipient didn't ask for: blocks, acceptance, marks, and the answers that outlast them."""

from collections.abc import Callable
from typing import Any

import pytest
from mcp import Client

from engine.model.principal import Principal
from server.cli.output import summarize_item
from server.cli.search import SEARCH_QUERY
from server.mcp.tools import create_mcp_server
from tests.harness.clients.answers import answer, list_answers, remember, rows
from tests.harness.clients.grants import AUTOMATIC, GRANTS, find_code, share, texts
from tests.server.conftest import Caller, needs_owner

pytestmark = needs_owner

TEXT = "The boiler is loud."
BLOCKS = "{ blockedSharers { nodes { blockedOwner } } }"
PENDING = "{ grants(awaitsAcceptance: true) { nodes { id awaitsAcceptance sharedItems { totalCount } } } }"
STATEMENT = "REMEMBER (:AccessGrant {recipient: 'bob', shared_kinds: ['Memory']})"


def create_callers(admin: Caller) -> list[Caller]:
    return [admin.acting_as(Principal(name, is_end_user=name == "bob")) for name in ("mal", "bob", "cy")]


async def test_block_holds_for_all_grants_and_is_not_told(open_server: Callable[..., Any]) -> None:
    async with open_server(limits=AUTOMATIC) as admin:
        mal, bob, cy = create_callers(admin)
        await remember(mal, TEXT)
        revocation = await mal.do("revokeGrant", id=await share(mal, kinds=["Memory"]))
        grant = await share(mal, kinds=["Memory"])
        assert await find_code(mal, "revokeGrant", id=grant, block=True) == "INVALID_VALUE"
        declination = await bob.do("revokeGrant", id=grant, block=True)
        await mal.do("undo", position=revocation["position"])
        await mal.refused("undo", position=declination["position"])
        await mal.ask("mutation ($s: String!) { memqlWrite(input: {statement: $s}) { __typename } }", s=STATEMENT)
        await share(mal, kinds=["Memory"], recipient=None, organization=True)
        assert (await texts(bob), await texts(cy)) == ([], [TEXT])
        assert [each["sharedItems"]["totalCount"] for each in (await mal.ask(GRANTS))["grants"]["nodes"]] == [1, 1, 1]
        audit = await mal.ask("{ audit { nodes { changes { id name } } } }")
        assert (grant in str(audit), "consent_" in str(audit)) == (True, False)
        assert (await mal.ask(BLOCKS))["blockedSharers"]["nodes"] == []
        assert await find_code(mal, "unblockSharer", sharer="mal", recipient="bob") == "NOT_FOUND"
    async with open_server(limits=AUTOMATIC) as admin:
        mal, bob, _ = create_callers(admin)
        assert await rows(bob, "MATCH (n) RETURN n.kind") == [["GrantResponse"]]
        await bob.do("blockSharer", sharer="mal")
        assert (await bob.ask(BLOCKS))["blockedSharers"]["nodes"] == [{"blockedOwner": "mal"}]
        unblocking = await bob.do("unblockSharer", sharer="mal")
        assert await texts(bob) == [TEXT]
        await bob.do("undo", position=unblocking["position"])
        assert await texts(bob) == []
        await mal.do("erase", selection={"owner": "mal"})
        await share(mal, itemIds=await remember(mal, TEXT))
        assert await texts(bob) == []


@pytest.mark.parametrize("fields", [{}, {"recipient": None, "organization": True}])
async def test_grant_waits_for_acceptance(open_server: Callable[..., Any], fields: dict[str, Any]) -> None:
    limits = {"grant_acceptance": "required"}
    async with open_server(limits=limits) as admin:
        mal, bob, cy = create_callers(admin)
        grant = await share(mal, itemIds=await remember(mal, TEXT), **fields)
        await mal.do("rememberItem", kind="GrantResponse", properties={"accepted_grant": grant})
        assert await texts(bob) == (await mal.ask(PENDING))["grants"]["nodes"] == []
        pending = {"id": grant, "awaitsAcceptance": True, "sharedItems": {"totalCount": 0}}
        assert (await bob.ask(PENDING))["grants"]["nodes"] == [pending]
        await bob.do("acceptGrant", id=grant)
        other = await share(mal, itemIds=await remember(mal, "The roof leaks."))
        assert [await find_code(each, "acceptGrant", id=other) for each in (mal, cy)] == ["NOT_YOURS", "NOT_FOUND"]
        assert (await texts(bob), await texts(cy)) == ([TEXT], [])
    async with open_server(limits=limits) as admin:
        assert await texts(create_callers(admin)[1]) == [TEXT]


async def test_answer_outlasts_a_shared_item_that_it_does_not_use(open_server: Callable[..., Any]) -> None:
    async def check_answers(caller: Caller) -> None:
        document = "{ answers { nodes { id outdated givenItems { item { id } } relations { totalCount } } } }"
        assert (await caller.ask(document))["answers"]["nodes"] == [
            {"id": unaffected, "outdated": False, "givenItems": [{"item": {"id": own}}], "relations": {"totalCount": 1}}
        ]

    async with open_server(limits=AUTOMATIC) as admin:
        mal, bob, _ = create_callers(admin)
        text = "My boiler was serviced by Quentin for 470 euros."
        (own,), (shared,) = await remember(bob, "The boiler was serviced in March."), await remember(mal, text)
        grant = await share(mal, kinds=["Memory"])
        unaffected = await answer(bob, "Your boiler was last serviced in March [1].", own, shared)
        for content in (
            "In March [1, 2].",
            "Yes.",
            "In March, by Quentin.",
            "In March [1], ask QUENTIN.",
            "In March [1], for €470.",
        ):
            await answer(bob, content, own, shared)
        await answer(bob, "In March [1].", own, shared, question=f"He says: {text} And mine?")
        await answer(bob, "In March [1].", own, shared, metadata={"prompt": text})
        await mal.do("revokeGrant", id=grant)
        await check_answers(bob)
    async with open_server(limits=AUTOMATIC) as admin:
        mal, bob, _ = create_callers(admin)
        await check_answers(bob)
        await mal.do("erase", selection={"owner": "mal"})
        await check_answers(bob)
        assert await list_answers(admin) == [unaffected]


async def test_shared_rule_is_in_no_profile_and_is_marked_elsewhere(open_server: Callable[..., Any]) -> None:
    async with open_server(limits=AUTOMATIC) as admin:
        mal, bob, _ = create_callers(admin)
        (entity,) = (await admin.do("rememberEntity", name="Kiln", domain="ORGANIZATION"))["ids"]
        await mal.do("rememberFact", subject={"id": entity}, predicate="rule", object="push", text="Always push")
        await share(mal, kinds=["Fact"])
        document = '{ entity(key: "Kiln") { profile { text } } }'
        assert ["push" in str(await each.ask(document)) for each in (mal, bob)] == [True, False]

        search = {"text": "push", "atLeast": (await bob.ask("{ position }"))["position"]}
        (edge,) = (await bob.ask(SEARCH_QUERY, input=search, first=1))["search"]["edges"]
        assert summarize_item(edge["node"])["who"] == "shared by mal"

        async def execute(document: str, /, **variables: Any) -> Any:
            return await bob.ask(document, **variables)

        async with Client(create_mcp_server(execute)) as client:
            assert "sharedBy" in str(await client.call_tool("show", {"item": entity}))
            assert "have shared" in str(await client.call_tool("query", {"memql": "MATCH (f:Fact) RETURN f.text"}))
