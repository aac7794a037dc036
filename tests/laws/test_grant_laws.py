"""Sharing in random worlds: no door shows a row, a count, a score or a message without a grant at that moment, whatever
time it is asked about, and an erased user leaves nothing behind.

The doors are the documents of `tests/server/auth`, which has some for every root field. MCP, the clients and the
console use these fields.
"""

import asyncio
import random
from collections import Counter
from collections.abc import Callable
from pathlib import Path
from typing import Any

import pytest

from engine.model.principal import Principal
from memql.types.values import iso
from tests.harness.clients.answers import rows
from tests.harness.clients.field_queries import HISTORY_NAMES, QUERIES, REQUEST_LIMITS, WITH_GRAPH_STORE, shared_schema
from tests.harness.clients.field_subscriptions import MessageRecorder, wait_until_quiet
from tests.harness.clients.grants import AUTOMATIC
from tests.harness.example_counts import list_seeds
from tests.harness.files import read_files
from tests.harness.hash_embedder import HashEmbedder
from tests.harness.servers.tenant_pair import TenantClient, create_keys
from tests.harness.waiting import until
from tests.harness.worlds.live_tenant import ManualClock
from tests.harness.worlds.sharing import MARKER, OWNERS, SharingWorld
from tests.server.conftest import Caller

pytestmark = [pytest.mark.slow, pytest.mark.timeout(300)]

ROUNDS, STEPS_PER_ROUND = 3, 20
READER = frozenset({"alice", "team"})
"""The owners of the key `curator`."""
KINDS = "Event|Memory|Fact|AgentAnswer"
LIVE_MEMORIES = 'memqlLive query: """LIVE MATCH (m:Memory) RETURN m.id AS id, m.text AS text ORDER BY m.text"""'


async def check_rows(world: SharingWorld, reader: Caller) -> None:
    """The reader has exactly the versions of the model; at an earlier time, those that were recorded by then."""
    versions = f"MATCH (m:{KINDS}) {{}} WITH HISTORY RETURN m.id, m.version"
    readable = world.find_readable(READER).keys()
    assert set(map(tuple, await rows(reader, versions.format("")))) == readable
    past = versions.format(f"AS OF datetime('{iso(world.rng.choice(world.times))}')")
    assert set(map(tuple, await rows(reader, past))) == readable & set(map(tuple, await rows(world.server, past)))


async def check_counts(world: SharingWorld, reader: Caller) -> None:
    readable = world.find_readable(READER)
    items = [item for item in world.items if item.is_current and (item.id, len(item.versions)) in readable]
    fields = {"Event": "events", "Memory": "memories", "Fact": "facts", "AgentAnswer": "answers"}
    counts = await reader.ask("{" + " ".join(f"{kind}: {name} {{ totalCount }}" for kind, name in fields.items()) + "}")
    assert Counter({kind: page["totalCount"] for kind, page in counts.items()}) == Counter(item.kind for item in items)
    query = "MATCH (:Memory|Fact)-[r:DERIVED_FROM]->() RETURN count(r)"
    assert await rows(reader, query) == [[sum((each.id, 1) in readable for item in items for each in item.sources)]]


async def check_scores(world: SharingWorld, reader: Caller, tenant: str) -> None:
    """Words weigh as in a tenant that has nothing but the texts which the reader may read."""
    kinds = {item.id: item.kind for item in world.items}
    texts = [text for (id_, _), text in world.find_readable(READER).items() if kinds[id_] != "AgentAnswer"]
    memories = {text for (text,) in await rows(reader, "MATCH (m:Memory) RETURN m.text")}
    texts.append("Ada zqe0x")  # The reader's entity.
    writes = [{"remember" if text in memories else "rememberInsight": {"text": text}} for text in texts]
    world.server.tenants.create(tenant)
    mutation = "mutation ($writes: [WriteInput!]!) { writeBatch(input: {writes: $writes}) { __typename } }"
    await world.server.ask(mutation, tenant, writes=writes)
    document = """{ memql(query: "SEARCH m:Memory MATCHES 'secret tea cup' LIMIT 999 SCORE AS s RETURN m.text, s") {
        ... on MemqlResult { rows } } }"""
    scores, expected = [
        dict((await caller.ask(document, name))["memql"]["rows"])
        for caller, name in ((reader, None), (world.server, tenant))
    ]
    assert scores == pytest.approx(expected, abs=1e-5)


async def read_all_doors(world: SharingWorld, client: TenantClient) -> set[str]:
    """Return the marked words in responses of every root field, about random items and times."""
    # With the generator of the world, each new root field would change the history that a seed gives.
    rng = random.Random(world.rng.random())
    words = set()
    past = f"asOf: {{position: {rng.choice(world.positions)}}}"
    for field, documents in QUERIES.items():
        for document in rng.sample(documents, min(len(documents), 8 if field == "memql" else 2)):
            client.ids = {name: rng.choice(world.items).id for name in HISTORY_NAMES}
            at_past = (
                document.replace("input: {", f"input: {{{past}, ", 1)
                if "input: {" in document
                else document.replace(f"{field}(", f"{field}({past}, ", 1)
            )
            for text in {document, at_past}:
                response = await client.execute("curator", text)
                assert "INTERNAL" not in str(response), (text, response)
                words.update(MARKER.findall(str(response)))
    return words


async def replay_subscriptions(client: TenantClient, url: str, cursors: dict[str, str]) -> set[str]:
    recorder = MessageRecorder(client, "curator", url, cursors)
    async with recorder.subscribe():
        await until(lambda: bool(recorder.messages["memoryChanged "]))
        await wait_until_quiet([recorder], 0.3)
    return set(MARKER.findall(str(recorder.messages)))


def read_live_texts(recorder: MessageRecorder) -> set[str]:
    """Return the rows that a subscriber has after all its messages."""
    texts: dict[str, str] = {}
    for message in recorder.messages[LIVE_MEMORIES]:
        data = message["payload"]["data"]["memqlLive"]
        texts = {key: text for key, text in texts.items() if "rows" not in data and key not in data.get("removed", ())}
        texts |= {row["key"]: row["row"][1] for name in ("rows", "added", "changed") for row in data.get(name, ())}
    return set(texts.values())


@pytest.mark.parametrize("seed", list_seeds(1))
async def test_no_door_shows_anything_without_a_grant(open_server: Callable[..., Any], seed: int) -> None:
    clock = ManualClock()
    limits = AUTOMATIC | ({} if seed % 2 else WITH_GRAPH_STORE)
    options = {"requests": REQUEST_LIMITS, "schema": shared_schema(), "limits": limits}
    async with open_server(model=HashEmbedder(), clock=clock, **options) as server, server.listening() as url:
        world, reader = SharingWorld(server, clock, seed), server.acting_as(Principal("alice", READER))
        await world.start()
        client = TenantClient(server.http, server.tenants, "default")
        await create_keys(server, client)
        recorder, ever_readable, shown = MessageRecorder(client, "curator", url), set(), set()
        async with recorder.subscribe():
            await until(lambda: all(recorder.messages.values()))
            for round_ in range(ROUNDS):
                for _ in range(STEPS_PER_ROUND):
                    await world.step()
                    await check_rows(world, reader)
                    ever_readable.update(MARKER.findall(str(world.find_readable(READER))))
                await client.wait_for_stores()
                await check_counts(world, reader)
                await check_scores(world, reader, f"reference-{round_}")
                words = await read_all_doors(world, client)
                assert not words & world.find_hidden_markers(READER)
                shown |= words
                expected = {text for (text,) in await rows(reader, "MATCH (m:Memory) RETURN m.text")}
                await until(lambda expected=expected: read_live_texts(recorder) == expected)
            await wait_until_quiet([recorder], 0.2)
        hidden = world.find_hidden_markers(READER)
        assert not set(MARKER.findall(str(recorder.messages))) & hidden - ever_readable
        assert not await replay_subscriptions(client, url, recorder.start_cursors()) & hidden
        assert shown & ever_readable - world.markers["alice"], "nothing was shared with the reader"


@pytest.mark.parametrize("seed", list_seeds(2))
async def test_erased_user_leaves_no_byte(open_server: Callable[..., Any], tmp_path: Path, seed: int) -> None:
    """Also not in the answers of others, in grants, in feedback, or in what consolidation and learning have derived."""
    clock = ManualClock()
    limits = {**WITH_GRAPH_STORE, **AUTOMATIC, "usage_gather_ms": 0, "user_sharing": "organization"}
    async with open_server(model=HashEmbedder(), clock=clock, consolidate=True, limits=limits) as server:
        world = SharingWorld(server, clock, seed, are_end_users=True)
        await world.start()
        owners = {}
        while len(world.positions) < 90 or not owners:
            await world.step()
            all_owners = {item.id: item.owner for item in world.items}
            owners = {all_owners[id_] for item in world.items for id_, _ in item.given if all_owners[id_] != item.owner}
        user = world.rng.choice(sorted(owners))
        await server.ask("{ position(waitForMemories: true) }")
        for name, caller in world.callers.items():
            await caller.ask(
                "query ($t: String!) { search(input: {text: $t}) { totalCount } }", t=min(world.markers[name])
            )
        client = TenantClient(server.http, server.tenants, "default")
        await client.wait_for_stores()

        def find_stored_words() -> set[str]:
            return {word for _, data in read_files(tmp_path) for word in MARKER.findall(data.decode("latin-1"))}

        assert await asyncio.to_thread(find_stored_words) >= world.markers[user]
        await (world.callers[user] if seed % 2 else server).do("erase", selection={"owner": user})
        await client.wait_for_stores()
        assert not await asyncio.to_thread(find_stored_words) & world.markers[user]
        for other in set(OWNERS) - {user}:
            remaining = {text for (text,) in await rows(world.callers[other], "MATCH (e:Event) RETURN e.content")}
            assert remaining >= {
                each.versions[0].text for each in world.items if (each.kind, each.owner) == ("Event", other)
            }
