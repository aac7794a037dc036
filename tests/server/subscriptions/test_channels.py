"""Subscriptions with several listeners: each event is executed once for all of them."""

import asyncio
from collections import Counter
from contextlib import AsyncExitStack, aclosing
from typing import Any

import orjson
import pytest

from server.auth.identity import LOCAL
from server.config.request_limits import RequestLimits
from server.graphql.execution.executor.executor import CompilingExecutor
from server.graphql.subscriptions.operation_stream import Caller as StreamCaller
from server.graphql.subscriptions.operation_stream import Operation as StreamOperation
from server.graphql.tenant_access import TenantAccess
from server.http.graphql_http import Endpoint
from tests.server.conftest import Caller, fixed_identity

MEMORY_CHANGES = """subscription { memoryChanged {
    __typename ... on Message { cursor } ... on ResumeAfter { after }
    ... on MemoryChanged { action memory { id text sources { content } relations { totalCount } } }
} }"""


async def test_subscription_is_compiled_once(caller: Caller, monkeypatch: pytest.MonkeyPatch) -> None:
    """Each event is one run of the compiled selection, whatever the number of listeners, and the caches do not grow
    with the events."""
    endpoint = Endpoint(TenantAccess(caller.tenants), fixed_identity(LOCAL), "default", RequestLimits())
    executor_class: Any = endpoint.schema.execution_context_class
    counts: Counter[str] = Counter()
    real_try, real_run, real_execute = executor_class._try, executor_class._run, executor_class.execute_field

    def count_try(self: CompilingExecutor, *args: Any) -> Any:
        counts["compiled"] += 1
        return real_try(self, *args)

    def count_run(self: CompilingExecutor, *args: Any) -> Any:
        result = real_run(self, *args)
        counts["ran"] += result is not None
        assert len(self._runs) + len(self._parts) + len(self._relevant_sub_fields) == 1
        return result

    def count_execute_field(self: CompilingExecutor, *args: Any) -> Any:
        counts["walked"] += args[3].prev is not None
        return real_execute(self, *args)

    await caller.do("remember", text="before")
    for name, wrapper in (("_try", count_try), ("_run", count_run), ("execute_field", count_execute_field)):
        monkeypatch.setattr(executor_class, name, wrapper)
    async with AsyncExitStack() as stack:
        streams = []
        for name in ("one", "other"):
            messages = endpoint.streams.run(StreamOperation(MEMORY_CHANGES), StreamCaller(LOCAL, "default", name))
            streams.append(await stack.enter_async_context(aclosing(messages)))
            assert "SubscriptionStarted" in (await anext(messages)).text
        assert counts == {"compiled": 1, "ran": 2, "walked": 0}
        for n in range(1, 6):
            await caller.do("remember", text=f"{n}")
            first, second = [(await anext(messages)).text for messages in streams]
            assert first == second
            assert orjson.loads(first)["data"]["memoryChanged"]["memory"]["text"] == f"{n}"
            assert counts == {"compiled": 1, "ran": 2 + n, "walked": 0}


async def test_subscription_sends_only_what_it_selects(caller: Caller) -> None:
    """A client that selects changes alone gets no empty message at the start. The early end is then an error with the
    cursor."""
    endpoint = Endpoint(TenantAccess(caller.tenants), fixed_identity(LOCAL), "default", RequestLimits())
    await caller.do("remember", text="before")
    query = "subscription { memoryChanged { __typename ... on MemoryChanged { memory { text } } } }"
    subscription = endpoint.streams.run(StreamOperation(query), StreamCaller(LOCAL, "default", "one"))
    async with aclosing(subscription) as messages:
        first = asyncio.ensure_future(anext(messages))
        while not endpoint.streams.channel_count:  # noqa: ASYNC110 - another task subscribes
            await asyncio.sleep(0.01)
        await caller.do("remember", text="after")
        changed = {"__typename": "MemoryChanged", "memory": {"text": "after"}}
        assert orjson.loads((await first).text)["data"] == {"memoryChanged": changed}
        await endpoint.streams.close(0)
        last = orjson.loads((await anext(messages)).text)
    (error,) = last["errors"]
    assert (last["data"], error["extensions"]["code"], error["extensions"]["retryable"]) == (
        None, "SUBSCRIPTION_ENDED", True,
    )  # fmt: skip
    assert error["extensions"]["after"].startswith("c1-2-")


async def test_subscription_is_charged_once(caller: Caller) -> None:
    """A client whose quota is used up still receives the cursor to resume from."""
    limits = RequestLimits(cost_per_minute=1_000, limit_local=True)
    endpoint = Endpoint(TenantAccess(caller.tenants), fixed_identity(LOCAL), "default", limits)
    await caller.do("remember", text="before")
    subscription = endpoint.streams.run(StreamOperation(MEMORY_CHANGES), StreamCaller(LOCAL, "default", "one"))
    async with aclosing(subscription) as messages:
        assert "SubscriptionStarted" in (await anext(messages)).text
        rate_limiter = endpoint.schema.rate_limiter
        assert rate_limiter.spend(LOCAL.key, rate_limiter.remaining(LOCAL.key)) == 0
        await endpoint.streams.close(0)
        assert "ResumeAfter" in (await anext(messages)).text
