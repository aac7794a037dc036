"""The subscription `reminders`: what comes due is sent once, also to clients that were away."""

from collections.abc import AsyncGenerator, AsyncIterator, Callable
from contextlib import asynccontextmanager
from typing import Any

import orjson
import pytest

from memql.types.values import iso
from server.auth.identity import LOCAL
from server.config.request_limits import RequestLimits
from server.graphql.subscriptions.operation_stream import Caller as StreamCaller
from server.graphql.subscriptions.operation_stream import Operation as StreamOperation
from server.graphql.tenant_access import TenantAccess
from server.http.graphql_http import Endpoint
from tests.harness.worlds.live_tenant import ManualClock
from tests.server.conftest import Caller, fixed_identity

REMINDERS = """subscription ($after: String, $assignee: String, $requested: Boolean! = false) {
  reminders(after: $after, assignee: $assignee, includeRequested: $requested) {
    __typename ... on Message { cursor } ... on ResumeAfter { after } ... on Error { problems { code } }
    ... on RemindersDue { reminders { isDue item { ... on Task { title } ... on Goal { title } } } }
} }"""
HOUR = 3_600_000_000

Subscribe = Callable[..., Any]


@pytest.fixture
def clock() -> ManualClock:
    return ManualClock()


@pytest.fixture
async def caller(open_server: Callable[..., Any], clock: ManualClock) -> AsyncIterator[Caller]:
    async with open_server(clock=clock) as server_caller:
        yield server_caller


@pytest.fixture
def subscribe(caller: Caller) -> Subscribe:
    return create_subscribe(caller)


def create_subscribe(caller: Caller) -> Subscribe:
    endpoint = Endpoint(TenantAccess(caller.tenants), fixed_identity(LOCAL), "default", RequestLimits())

    @asynccontextmanager
    async def open_subscription(**variables: Any) -> AsyncIterator[AsyncGenerator[dict[str, Any]]]:
        stream = endpoint.streams.run(StreamOperation(REMINDERS, variables), StreamCaller(LOCAL, "default", "one"))

        async def messages() -> AsyncGenerator[dict[str, Any]]:
            async for message in stream:
                yield orjson.loads(message.text)["data"]["reminders"]

        try:
            yield messages()
        finally:
            await stream.aclose()

    return open_subscription


def hours_later(clock: ManualClock, hours: int) -> str:
    return iso(clock.now() + hours * HOUR)


def titles(message: dict[str, Any]) -> list[tuple[str, bool]]:
    assert message["__typename"] == "RemindersDue", message
    return [(each["item"]["title"], each["isDue"]) for each in message["reminders"]]


async def test_reminders_are_sent_when_they_come_due(caller: Caller, subscribe: Subscribe, clock: ManualClock) -> None:
    """First at `remindAt`, then at `dueAt`. What is finished before needs none."""
    await caller.do("rememberTask", title="old", dueAt="2020-01-01")
    (finished_task,) = (await caller.do("rememberTask", title="done", dueAt=hours_later(clock, 1)))["ids"]
    async with subscribe() as messages:
        assert (await anext(messages))["__typename"] == "SubscriptionStarted"
        await caller.do("correctItem", id=finished_task, set={"status": "done"})
        await caller.do("rememberGoal", title="tea", remindAt=hours_later(clock, 2), dueAt=hours_later(clock, 4))
        clock.advance(3 * HOUR)
        assert titles(await anext(messages)) == [("tea", False)]
        clock.advance(3 * HOUR)
        assert titles(await anext(messages)) == [("tea", True)]
        await caller.do("rememberTask", title="late", dueAt="2021-01-01")
        assert titles(await anext(messages)) == [("late", True)]


async def test_derived_task_is_sent_only_if_its_user_has_asked(
    open_server: Callable[..., Any], clock: ManualClock
) -> None:
    async with open_server(clock=clock, consolidate=True) as caller:
        for text in ("I need to call the bank in 10 minutes.", "Remind me in 20 minutes to take the bread out."):
            await caller.do("recordEvents", stream={"key": "chat"}, events=[{"role": "user", "content": text}])
        subscribe = create_subscribe(caller)
        await caller.ask("{ position(waitForMemories: true) }")
        async with subscribe(requested=True) as requested, subscribe() as plain:
            await anext(requested), await anext(plain)
            await caller.do("rememberTask", title="tea", dueAt=hours_later(clock, 1))
            clock.advance(2 * HOUR)
            assert titles(await anext(requested)) == [("Take the bread out", True), ("tea", True)]
            assert titles(await anext(plain)) == [("tea", True)]


async def test_reminder_of_an_old_history_is_not_sent(open_server: Callable[..., Any], clock: ManualClock) -> None:
    async with (
        open_server(clock=clock, consolidate=True) as caller,
        create_subscribe(caller)(requested=True) as messages,
    ):
        await anext(messages)
        for hours, chore in ((-200 * 24, "check the oven"), (-1, "take the bread out")):
            event = {
                "role": "user",
                "content": f"Remind me in 20 minutes to {chore}.",
                "occurredAt": hours_later(clock, hours),
            }
            await caller.do("recordEvents", stream={"key": chore}, events=[event])
            await caller.ask("{ position(waitForMemories: true) }")
        assert titles(await anext(messages)) == [("Take the bread out", True)]


async def test_client_that_was_away_gets_what_came_due(
    caller: Caller, subscribe: Subscribe, clock: ManualClock
) -> None:
    """Once, and in one message. What it received before isn't repeated."""
    await caller.do("rememberTask", title="first", dueAt=hours_later(clock, 1))
    async with subscribe() as messages:
        await anext(messages)
        clock.advance(2 * HOUR)
        first = await anext(messages)
        assert titles(first) == [("first", True)]
    await caller.do("rememberTask", title="second", dueAt="2021-01-02")
    await caller.do("rememberTask", title="third", dueAt="2021-01-01")
    async with subscribe(after=first["cursor"]) as messages:
        second = await anext(messages)
        assert titles(second) == [("third", True), ("second", True)]
        await caller.do("rememberTask", title="fourth", dueAt="2021-01-01")
        assert titles(await anext(messages)) == [("fourth", True)]
    async with subscribe(after=second["cursor"]) as messages:
        assert titles(await anext(messages)) == [("fourth", True)]


async def test_postponed_task_is_due_again(caller: Caller, subscribe: Subscribe, clock: ManualClock) -> None:
    """And an assignee gets only their own tasks."""
    async with subscribe(assignee="Ada") as messages:
        await anext(messages)
        await caller.do("rememberTask", title="his", dueAt="2021-01-01", assignee="Bo")
        (task,) = (await caller.do("rememberTask", title="hers", dueAt="2021-01-01", assignee="Ada"))["ids"]
        assert titles(await anext(messages)) == [("hers", True)]
        await caller.do("correctItem", id=task, set={"due_at": hours_later(clock, 1)})
        clock.advance(2 * HOUR)
        assert titles(await anext(messages)) == [("hers", True)]


async def test_cursor_of_another_tenant_is_refused(subscribe: Subscribe) -> None:
    for cursor in ("l1-1000000-1", "x"):
        async with subscribe(after=cursor) as messages:
            assert (await anext(messages))["problems"] == [{"code": "BAD_CURSOR"}]
