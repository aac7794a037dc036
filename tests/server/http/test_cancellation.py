"""Clients that disconnect before they get a response, and operations that reach their deadline."""

import asyncio
import json
import threading
import time
from collections.abc import Callable
from typing import Any

import pytest

from engine.database.query.execution import QueryExecution
from engine.limits import Limits
from engine.model.commands import Remember
from engine.model.principal import Principal
from engine.tenant.registry import TenantRegistry
from engine.tenant.tenant import Tenant
from server.auth.identity import Identity, Scope
from server.config.request_limits import RequestLimits
from server.graphql.connections.response_builder import ResponseBuilder
from server.graphql.tenant_access import TenantAccess
from server.http.graphql_http import Endpoint
from tests.harness.machine_speed import limit_time
from tests.server.conftest import fixed_identity

ENDLESS_QUERY = "MATCH (a), (b), (c), (d), (e), (f), (g) RETURN count(*) AS n"


@pytest.mark.slow
async def test_query_of_a_disconnected_client_is_cancelled(
    open_server: Callable[..., Any], monkeypatch: pytest.MonkeyPatch
) -> None:
    """The query ends when it next checks for cancellation, and then the tenant is released."""
    query_started, original_count, call_count = threading.Event(), QueryExecution.count, [0]

    def count_calls(self: QueryExecution, rows: int) -> None:
        call_count[0] += 1
        if call_count[0] == 50:
            query_started.set()
        original_count(self, rows)

    monkeypatch.setattr(QueryExecution, "count", count_calls)
    async with open_server(limits=Limits(read_ms=3_600_000, query_steps=2**60)) as caller:
        tenants: TenantRegistry = caller.tenants
        tenant = tenants.acquire("default", create=True)
        assert isinstance(tenant, Tenant)
        for n in range(40):
            tenant.write_sync(Remember(text=f"tea {n}"), Principal("usr_me"))
        tenants.release("default")
        endpoint = Endpoint(
            TenantAccess(tenants),
            fixed_identity(Identity(Principal("usr_me"), frozenset(Scope))),
            "default",
            RequestLimits(),
        )
        query = "query($q: String!) { memql(query: $q) { __typename ... on Error { problems { code } } } }"
        body = json.dumps({"query": query, "variables": {"q": ENDLESS_QUERY}}).encode()
        sent_messages: list[dict[str, Any]] = []
        messages = [{"type": "http.request", "body": body, "more_body": False}]

        async def receive() -> dict[str, Any]:
            if messages:
                return messages.pop()
            await asyncio.to_thread(query_started.wait)
            return {"type": "http.disconnect"}

        async def send(message: Any) -> None:
            sent_messages.append(message)

        headers = [(b"content-type", b"application/json"), (b"host", b"localhost")]
        scope = {
            "type": "http", "method": "POST", "path": "/graphql", "raw_path": b"/graphql", "query_string": b"",
            "headers": headers, "http_version": "1.1", "scheme": "http", "server": ("localhost", 80),
            "client": ("localhost", 1), "root_path": "", "state": {"request_id": "r"},
        }  # fmt: skip
        await endpoint(scope, receive, send)
        response = json.loads(sent_messages[-1]["body"])
        assert response["data"]["memql"]["problems"] == [{"code": "STOPPED"}]


TWO_QUERIES = (
    "query($q: String!) { a: memql(query: $q) { ...R } b: memql(query: $q) { ...R } } fragment R on MemqlOutcome "
)
TWO_QUERIES += "{ __typename ... on Error { message problems { code } } }"


@pytest.mark.slow
async def test_fields_of_an_operation_share_one_deadline(open_server: Callable[..., Any]) -> None:
    """At the deadline the work in the stores ends too, and the error names the limit."""
    engine_limits = Limits(read_ms=3_600_000, query_steps=2**60)
    async with open_server(limits=engine_limits, requests={"deadline_ms": 600}) as caller:
        for n in range(40):
            await caller.do("remember", text=f"tea {n}")
        start = time.monotonic()
        with limit_time(5, time.monotonic):
            data = await caller.ask(TWO_QUERIES, None, q=ENDLESS_QUERY)
        assert time.monotonic() - start > 0.5
        for outcome in data.values():
            assert outcome["problems"] == [{"code": "TOO_SLOW"}]
            assert "`requests.deadline_ms` allows (600 ms)" in outcome["message"]


async def test_deadline_ends_a_field_between_two_levels(
    open_server: Callable[..., Any], monkeypatch: pytest.MonkeyPatch
) -> None:
    """The deadline is also checked when a read that waited for a thread starts."""
    original_items = ResponseBuilder.items

    def load_slowly(self: ResponseBuilder, states: Any, fields: Any = ()) -> Any:
        threading.Event().wait(0.2)
        level_sizes.append(len(states))
        return original_items(self, states, fields)

    monkeypatch.setattr(ResponseBuilder, "items", load_slowly)
    async with open_server(requests={"deadline_ms": 300}) as caller:
        await caller.do("remember", text="tea")
        level_sizes: list[int] = []
        document = "{ memories(first: 1) { nodes { history { history { history { history { history { id } } } } } } } }"
        (error,) = await caller.errors(document)
        assert error["extensions"]["code"] == "TOO_SLOW"
        assert "`requests.deadline_ms`" in error["message"]
        assert len(level_sizes) <= 3


async def test_mutation_completes_after_the_deadline(
    open_server: Callable[..., Any], monkeypatch: pytest.MonkeyPatch
) -> None:
    """Its payload is returned as usual."""
    original_items = ResponseBuilder.items

    def load_slowly(self: ResponseBuilder, states: Any, fields: Any = ()) -> Any:
        threading.Event().wait(0.2)
        return original_items(self, states, fields)

    monkeypatch.setattr(ResponseBuilder, "items", load_slowly)
    async with open_server(requests={"deadline_ms": 50}) as caller:
        query = 'mutation { remember(input: {text: "tea"}) { ... on RememberPayload { memory { text } } } }'
        assert (await caller.ask(query))["remember"] == {"memory": {"text": "tea"}}


async def test_deadline_does_not_affect_fast_reads(open_server: Callable[..., Any]) -> None:
    """The timer of a completed read doesn't cancel later ones."""
    async with open_server(requests={"deadline_ms": 2_000}) as caller:
        await caller.do("remember", text="tea")
        for _ in range(3):
            assert await caller.ask("{ position }") == {"position": 1}
        await asyncio.sleep(2.1)
        assert await caller.ask("{ position }") == {"position": 1}
