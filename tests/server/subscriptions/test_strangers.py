"""A private write gives no work to the subscribers who can't see it, and still reaches all who can."""

import asyncio
from collections import Counter
from contextlib import AsyncExitStack, aclosing, asynccontextmanager

import pytest

from engine.database.projections.columns.rights import Rights
from server.auth.identity import ROLES, Identity, Role, make_principal
from server.graphql.subscriptions.operation_stream import APP_PATH, MAIN_PATH, Operation
from server.graphql.subscriptions.operation_stream import Caller as StreamCaller
from tests.harness.clients.typed_api import TypedApi
from tests.harness.hash_embedder import HashEmbedder
from tests.harness.waiting import MAX_SECONDS, until
from tests.server.conftest import needs_owner

pytestmark = needs_owner

TYPES = """type Note @node @access(team: "support", read: [STAFF, TEAM]) { text: String! }"""
STARTED = "... on SubscriptionStarted { cursor }"
LIVE = """subscription { memqlLive(query: "LIVE MATCH (n) RETURN n.text") {
    ... on LiveSnapshot { rows { row } } ... on LiveDelta { added { row } } } }"""
ITEMS = f"subscription {{ itemChanged {{ {STARTED} ... on ItemChanged {{ item {{ properties }} }} }} }}"
TYPED = f"subscription {{ noteChanged {{ {STARTED} ... on NoteChanged {{ note {{ text }} }} }} }}"
SUBSCRIPTIONS = {"typed": (APP_PATH, TYPED), "plain": (MAIN_PATH, ITEMS), "live": (MAIN_PATH, LIVE)}


@asynccontextmanager
async def subscribe(caller, kind, name, role=Role.USER):
    """Yield a function that returns the messages up to the first one with a text."""
    path, document = SUBSCRIPTIONS[kind]
    identity = Identity(make_principal(name, frozenset(), ROLES[role], role), ROLES[role], key=name, role=role)
    stream = caller.streams.run(Operation(document), StreamCaller(identity, "default", name, path=path))

    async def read_until(text):
        received = ""
        async with asyncio.timeout(MAX_SECONDS):
            while text not in received:
                received += (await anext(messages)).text
                assert "errors" not in received, received
        return received

    async with aclosing(stream) as messages:
        await read_until("data")
        yield read_until


@pytest.mark.parametrize("kind", SUBSCRIPTIONS)
async def test_private_write_gives_strangers_no_work(open_server, monkeypatch, kind):
    """Each read, and each check whether there is something to read, begins by resolving the reader's rights."""
    resolved, resolve = Counter(), Rights.resolve

    def count_resolve(rights, principal, catalog):
        resolved[principal.id] += 1
        return resolve(rights, principal, catalog)

    async with open_server(model=HashEmbedder(), consolidate=True) as caller, AsyncExitStack() as stack:
        admin = TypedApi(caller.http)
        await admin.apply(TYPES)
        readers = {name: await stack.enter_async_context(subscribe(caller, kind, name)) for name in ("jon", "ida")}

        async def write(user, text):
            await admin.acting_for(user, is_end_user=True).run("CREATE (:Note {text: $text})", text=text)
            received = await readers[user](text)
            with caller.tenants.use("default") as tenant:
                await until(lambda: not any(each.position < each.target for each in tenant.statuses()))
                await until(lambda: kind != "live" or tenant.live_queries.is_idle)
            return received

        await write("ida", "first")
        monkeypatch.setattr(Rights, "resolve", count_resolve)
        for number in range(5):
            await write("ida", f"secret {number}")

        assert resolved["ida"] > 0
        assert resolved["jon"] == 0
        assert "secret" not in await write("jon", "his own")


@pytest.mark.parametrize("kind", SUBSCRIPTIONS)
async def test_private_write_reaches_the_staff_and_the_team(caller, kind):
    admin = TypedApi(caller.http)
    await admin.apply(TYPES)
    await caller.ask('mutation { changeTeam(input: {team: "support", add: ["hana"]}) { __typename } }')
    async with subscribe(caller, kind, "lena", Role.MEMBER) as lena, subscribe(caller, kind, "hana") as hana:
        await admin.acting_for("ida", is_end_user=True).run("CREATE (:Note {text: 'Pages are missing'})")
        await lena("Pages are missing")
        await hana("Pages are missing")


@pytest.mark.parametrize("kind", ["plain", "live"])
async def test_subscriber_wakes_for_a_grant_and_a_team_that_come_later(caller, kind):
    await caller.do("declareLabel", label="Pinned")
    await caller.do("remember", text="unshared", owner="ida")
    async with subscribe(caller, kind, "jon") as jon:
        await caller.do("remember", text="unshared too", owner="ida")
        await caller.do("createGrant", owner="ida", recipient="jon", labels=["Pinned"])
        await caller.do("remember", text="by a grant", owner="ida", labels=["Pinned"])
        assert "unshared" not in await jon("by a grant")

        await caller.ask('mutation { changeTeam(input: {team: "hr", add: ["jon"]}) { __typename } }')
        await caller.do("remember", text="of the team", owner="memql:team:hr")
        await jon("of the team")
