"""Connections and subscriptions end when their API key does, after `requests.recheck_seconds` at most. Those of other
keys continue."""

import asyncio
import json
import time
from collections.abc import AsyncIterator, Callable
from contextlib import asynccontextmanager
from dataclasses import dataclass, field
from typing import Any

import httpx
import pytest
from starlette.websockets import WebSocketState

from engine.runtime.clock import SystemClock
from memql.types.values import iso
from server.auth.api_keys import KeyRequest, KeyStore
from server.auth.credential_expiry import CredentialMonitor, EndReason
from server.auth.identity import ROLES, Role
from server.config.request_limits import RequestLimits
from tests.harness.servers.server_process import Socket, connect_websocket
from tests.harness.waiting import MAX_SECONDS, until
from tests.harness.worlds.live_tenant import ManualClock

CHANGES = """subscription { memoryChanged { __typename
    ... on SubscriptionStarted { cursor } ... on MemoryChanged { memory { text } }
    ... on ResumeAfter { endReason } } }"""
LIVE = """subscription { memqlLive(query: "LIVE MATCH (m:Memory) RETURN m.text") { __typename
    ... on LiveSnapshot { rows { row } } ... on LiveDelta { added { row } } ... on ResumeAfter { endReason } } }"""
RECHECK_SECONDS = 0.2
"""Seconds between two checks of the keys."""


@dataclass
class KeyedServer:
    """A server whose callers need API keys. A local administrator creates these."""

    caller: Any
    url: str
    ids: dict[str, str] = field(default_factory=dict)

    async def create_key(self, name: str, **options: Any) -> str:
        """Create a key and return its secret."""
        key_input = {"name": name, "principal": "alice", **options}
        selection = "... on KeyPayload { secret key { id } }"
        document = f"mutation ($input: CreateKeyInput!) {{ createKey(input: $input) {{ {selection} }} }}"
        payload = (await self.caller.ask(document, "default", input=key_input))["createKey"]
        self.ids[name] = payload["key"]["id"]
        return str(payload["secret"])

    async def revoke_key(self, name: str) -> None:
        document = "mutation ($id: ID!) { revokeKey(input: {id: $id}) { __typename } }"
        data = await self.caller.ask(document, "default", id=self.ids[name])
        assert data == {"revokeKey": {"__typename": "RevokeKeyPayload"}}

    async def rotate_key(self, name: str, overlap_seconds: int) -> None:
        document = "mutation ($id: ID!, $n: Int!) { rotateKey(input: {id: $id, overlapSeconds: $n}) { __typename } }"
        data = await self.caller.ask(document, "default", id=self.ids[name], n=overlap_seconds)
        assert data == {"rotateKey": {"__typename": "KeyPayload"}}

    async def remember(self, text: str) -> None:
        await self.caller.do("remember", text=text, domain="ORGANIZATION")

    @asynccontextmanager
    async def connect(self, secret: str) -> AsyncIterator[Socket]:
        async with connect_websocket(self.url, {"authorization": f"Bearer {secret}"}) as socket:
            yield socket

    async def read_events(self, secret: str, first_event: asyncio.Event) -> list[tuple[str, Any]]:
        """Subscribe over server-sent events and return the type and data of all events. Set `first_event` when the
        first one arrives."""
        headers = {"accept": "text/event-stream", "authorization": f"Bearer {secret}"}
        events: list[tuple[str, Any]] = []
        async with (
            httpx.AsyncClient(timeout=MAX_SECONDS) as http,
            http.stream("POST", self.url, json={"query": CHANGES}, headers=headers) as response,
        ):
            kind = ""
            async for line in response.aiter_lines():
                name, _, value = line.partition(": ")
                if name == "event":
                    kind = value
                elif name == "data":
                    events.append((kind, json.loads(value) if value else None))
                    first_event.set()
        return events


@pytest.fixture
def clock() -> ManualClock:
    return ManualClock()


@pytest.fixture
async def server(open_server: Callable[..., Any], clock: ManualClock) -> AsyncIterator[KeyedServer]:
    async with (
        open_server(clock=clock, requests=RequestLimits(recheck_seconds=RECHECK_SECONDS)) as caller,
        caller.listening() as url,
    ):
        keyed_server = KeyedServer(caller, url)
        await keyed_server.remember("tea")
        yield keyed_server


async def close_code(socket: Socket) -> tuple[int, str]:
    """Wait until the server closes the connection. Return the close code, and the error code in the reason."""
    code, reason = await socket.wait_until_closed()
    return code, reason.partition(":")[0]


async def test_revoking_a_key_closes_only_its_own_connections(server: KeyedServer) -> None:
    """Both keys share their channels, which the revoked one opened."""
    first, second = await server.create_key("first"), await server.create_key("second")
    async with server.connect(first) as one, server.connect(second) as other:
        for socket in (one, other):
            for query in (CHANGES, LIVE):
                await socket.subscribe(query)
                await socket.data()
        assert server.caller.streams.channel_count == 2
        await server.revoke_key("first")
        assert await close_code(one) == (4403, "REVOKED")
        assert server.caller.streams.channel_count == 2
        await server.remember("cake")
        messages = sorted([await other.data(), await other.data()], key=lambda message: str(message["__typename"]))
        assert messages == [
            {"__typename": "LiveDelta", "added": [{"row": ["cake"]}]},
            {"__typename": "MemoryChanged", "memory": {"text": "cake"}},
        ]


async def test_revoking_a_key_ends_its_event_stream(server: KeyedServer) -> None:
    """The last message has the reason."""
    secret, first_event = await server.create_key("events"), asyncio.Event()
    events_task = asyncio.create_task(server.read_events(secret, first_event))
    await first_event.wait()
    await server.revoke_key("events")
    *_, (kind, last), (last_kind, _) = await events_task
    assert (kind, last["errors"][0]["extensions"]["code"], last_kind) == ("next", "REVOKED", "complete")


async def test_requests_after_the_revocation_are_ignored(server: KeyedServer) -> None:
    """This matters if a client keeps sending after the server has closed the connection."""
    secret = await server.create_key("stubborn")
    async with server.connect(secret) as socket:
        await socket.subscribe(CHANGES)
        await socket.data()
        await server.revoke_key("stubborn")
        (connection,) = server.caller._entry.state.streams.connections
        transport = socket.connection.transport
        transport.pause_reading()
        await until(lambda: connection._socket.application_state is WebSocketState.DISCONNECTED)
        mutation = 'mutation { remember(input: {text: "still here"}) { __typename } }'
        await socket.subscribe(mutation)
        await asyncio.sleep(RECHECK_SECONDS)
        transport.resume_reading()
        assert await close_code(socket) == (4403, "REVOKED")
    texts = (await server.caller.ask("{ memories { nodes { text } } }"))["memories"]["nodes"]
    assert texts == [{"text": "tea"}]


async def test_rotated_key_ends_after_the_overlap(server: KeyedServer, clock: ManualClock) -> None:
    """Until then it works, so that clients have time to change to the new key."""
    secret = await server.create_key("old")
    async with server.connect(secret) as socket:
        await socket.subscribe(CHANGES)
        await socket.data()
        await server.rotate_key("old", 60)
        await server.remember("cake")
        assert (await socket.data())["memory"] == {"text": "cake"}
        clock.advance(60_000_000)
        assert await close_code(socket) == (4403, "REVOKED")


async def test_expired_key_closes_its_connections(server: KeyedServer, clock: ManualClock) -> None:
    """They are closed at the time of expiry, not at the next check."""
    expires_at = iso(clock.now() + 1_000_000)
    secret = await server.create_key("brief", expiresAt=expires_at)
    async with server.connect(secret) as socket:
        await socket.subscribe(CHANGES)
        assert await close_code(socket) == (4403, "EXPIRED")


async def test_deleting_a_tenant_ends_its_subscriptions(server: KeyedServer) -> None:
    """Subscribers get a last message, and the keys of the tenant become invalid."""
    secret, first_event = await server.create_key("member"), asyncio.Event()
    async with server.connect(secret) as socket:
        await socket.subscribe(CHANGES)
        await socket.data()
        events_task = asyncio.create_task(server.read_events(secret, first_event))
        await first_event.wait()
        assert server.caller.keys.delete_tenant_keys("default") is None
        assert await asyncio.to_thread(server.caller.tenants.delete, "default") is None
        assert await socket.data() == {"__typename": "ResumeAfter", "endReason": "CLOSING"}
        assert await close_code(socket) == (4403, "REVOKED")
        assert (await events_task)[-1][0] == "complete"


async def test_all_connected_keys_are_checked_with_one_query(
    server: KeyedServer, monkeypatch: pytest.MonkeyPatch
) -> None:
    """A thousand connections cost one query for each check, and none after they are closed."""
    keys: KeyStore = server.caller.keys
    checked_counts: list[int] = []
    original_valid_ids = KeyStore.valid_ids

    def count_ids(self: KeyStore, ids: frozenset[str]) -> Any:
        checked_counts.append(len(ids))
        return original_valid_ids(self, ids)

    monkeypatch.setattr(KeyStore, "valid_ids", count_ids)
    new_keys = [
        keys.create(KeyRequest(f"key {n}", "default", "alice", Role.MEMBER, ROLES[Role.MEMBER], created_by="local"))
        for n in range(100)
    ]
    credentials = CredentialMonitor(keys, SystemClock(), 0.05)
    end_reasons: list[EndReason] = []
    identities = [new.key.identity for new in new_keys]  # type: ignore[union-attr]
    watches = [credentials.watch(identity, end_reasons.append) for identity in identities for _ in range(10)]
    for watch in watches:
        watch.__enter__()
    started_at = time.monotonic()
    await until(lambda: len(checked_counts) >= 3)
    assert set(checked_counts) == {100}
    assert len(checked_counts) <= 1 + (time.monotonic() - started_at) / 0.05
    assert not end_reasons
    for watch in watches:
        watch.__exit__(None, None, None)
    await asyncio.sleep(0.1)
    checked_counts.clear()
    await asyncio.sleep(0.2)
    assert not checked_counts
