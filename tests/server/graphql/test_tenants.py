"""Tenants over GraphQL: which exist, how they are created, and their maintenance while the server runs."""

import asyncio
import shutil
from collections.abc import Callable
from typing import Any

import pytest

from engine.database.journal.recovery import verify_journal
from tests.harness.waiting import MAX_SECONDS
from tests.server.conftest import needs_owner, needs_single_journal

REMEMBER = 'mutation { answer: remember(input: {text: "tea"}) { __typename ... on Error { problems { hint } } } }'
MAINTAIN = """mutation ($name: String!) {{ answer: {mutation}(input: {{name: $name}}) {{
    __typename ... on Error {{ problems {{ code message hint }} }} }} }}"""


async def maintain(caller: Any, mutation: str, name: str) -> dict[str, Any]:
    answer: dict[str, Any] = (await caller.ask(MAINTAIN.format(mutation=mutation), None, name=name))["answer"]
    return answer


async def test_default_tenant_needs_no_creation(caller: Any) -> None:
    """Neither for the first read nor for the first write."""
    assert await caller.ask("{ position }") == {"position": 0}
    assert (await caller.ask(REMEMBER))["answer"]["__typename"] == "RememberPayload"


async def test_unknown_tenant_is_refused_with_the_existing_ones(caller: Any) -> None:
    """A mistyped name creates no tenant, unless `create_tenants` is set."""
    for name in ("demo", "research"):
        assert (await maintain(caller, "createTenant", name))["__typename"] == "CreateTenantPayload"
    (error,) = await caller.errors("{ position }", "dmeo")
    (problem,) = error["extensions"]["problems"]
    assert (problem["code"], problem["message"]) == ("NOT_FOUND", "there is no tenant `dmeo`")
    assert problem["hint"] == "did you mean `demo`? To create it: memql tenants create dmeo"
    (problem,) = (await caller.ask(REMEMBER, "xyzzy"))["answer"]["problems"]
    assert problem["hint"] == "the tenants are demo, research. To create it: memql tenants create xyzzy"
    assert {each["name"] for each in (await caller.ask("{ tenants { name } }"))["tenants"]} == {"demo", "research"}


async def test_writes_can_create_tenants(open_server: Callable[..., Any]) -> None:
    async with open_server(create_tenants=True) as caller:
        assert (await caller.errors("{ position }", "team"))[0]["extensions"]["code"] == "NOT_FOUND"
        assert (await caller.ask(REMEMBER, "team"))["answer"]["__typename"] == "RememberPayload"
        assert await caller.ask("{ tenants { name position } }") == {"tenants": [{"name": "team", "position": 1}]}


async def test_tenant_admin_learns_nothing_of_other_tenants(caller: Any) -> None:
    """It can neither list nor maintain them, but rebuild the stores of its own."""
    for name in ("own", "other"):
        await maintain(caller, "createTenant", name)
    document = "mutation ($i: CreateKeyInput!) { k: createKey(input: $i) { ... on KeyPayload { secret } } }"
    data = await caller.ask(document, "own", i={"name": "a", "principal": "a", "role": "ADMIN"})
    caller.http.headers["authorization"] = f"Bearer {data['k']['secret']}"
    assert await caller.ask("{ tenants { name } }") == {"tenants": [{"name": "own"}]}
    for mutation in ("createTenant", "deleteTenant", "recoverTenant"):
        assert (await maintain(caller, mutation, "other"))["__typename"] == "Forbidden"
    rebuild = (
        'mutation { answer: rebuildStores(input: {stores: ["texts"]}) { ... on RebuildStoresPayload { stores } } }'
    )
    assert await caller.ask(rebuild) == {"answer": {"stores": ["texts"]}}


@needs_single_journal
async def test_tenant_in_use_can_be_deleted(caller: Any) -> None:
    """Its last requests are completed, and later ones refused. Its subscriptions end."""
    await caller.do("remember", text="tea")
    tenant = caller.tenants.acquire("default", create=False)
    feed = asyncio.ensure_future(anext(tenant.feed()))
    deletion = asyncio.ensure_future(maintain(caller, "deleteTenant", "default"))
    with pytest.raises(StopAsyncIteration):
        await feed
    assert (await caller.errors("{ position }"))[0]["extensions"]["code"] == "TENANT_IN_MAINTENANCE"
    assert not deletion.done()
    caller.tenants.release("default")
    assert (await deletion)["__typename"] == "DeleteTenantPayload"
    assert await caller.ask("{ position }") == {"position": 0}
    assert (await maintain(caller, "deleteTenant", "none"))["__typename"] == "NotFound"


async def test_operation_can_delete_the_tenant_that_it_uses(caller: Any) -> None:
    document = """mutation { remember(input: {text: "tea"}) { __typename }
        deleteTenant(input: {name: "default"}) { __typename } }"""
    data = await asyncio.wait_for(caller.ask(document), MAX_SECONDS)
    assert data["deleteTenant"] == {"__typename": "DeleteTenantPayload"}


@needs_owner
async def test_damaged_tenant_can_be_recovered(caller: Any) -> None:
    """The server keeps serving other tenants."""
    await caller.do("remember", text="tea")
    with caller.tenants.maintain("default"):
        directory = caller.tenants.directory("default")
        shutil.copy(directory / "journal.db", directory / "journal.old")
    await caller.do("remember", text="lost")
    with caller.tenants.maintain("default"):
        shutil.move(directory / "journal.old", directory / "journal.db")
    assert (await caller.errors("{ position }"))[0]["extensions"]["code"] == "RECORDS_LOST"
    assert (await caller.http.get("/readyz")).status_code == 503
    assert (await maintain(caller, "recoverTenant", "default"))["__typename"] == "RecoverTenantPayload"
    assert await caller.ask("{ position }") == {"position": 3}
    assert (await caller.http.get("/readyz")).status_code == 200
    assert verify_journal(directory).is_intact
