"""The queue of contexts under simulated load. The clock moves only when a test moves it."""

import asyncio
from collections import deque
from contextlib import asynccontextmanager

import pytest

from engine.runtime.cancellation import Cancellation
from engine.runtime.priorities import Priorities, Priority
from server.config.request_limits import RequestLimits
from server.graphql.context_queue import CHAT_BACKLOG, ContextQueue, OverloadError
from server.graphql.types.errors import RefusalError
from tests.harness.fake_clock import FakeClock


class Server:
    """Finishes one context in each `step`. `waits` has the seconds until each was answered or refused."""

    def __init__(self, **limits):
        self.clock = FakeClock()
        self.priorities = Priorities(self.clock)
        self.queue = ContextQueue(
            self.priorities, self.clock, RequestLimits(**{"context_queue_ms": 1_000, **limits}), 2
        )
        self.running, self.tasks, self.answered, self.refused, self.waits = deque(), [], [], [], []

    async def ask(self, count=1, key=None):
        for _ in range(count):
            self.tasks.append(asyncio.create_task(self._request(len(self.tasks) if key is None else key)))
        await self._settle()

    async def step(self, seconds):
        self.clock.wait(seconds)
        if self.running:
            self.running.popleft().set()
        await self._settle()

    async def drain(self, seconds):
        while self.running:
            await self.step(seconds)

    async def _settle(self):
        for _ in range(3):
            await asyncio.sleep(0)

    async def _request(self, key):
        start = self.clock.monotonic()
        try:
            async with self.queue.take_turn(self.queue.admit(key)):
                self.running.append(is_done := asyncio.Event())
                await is_done.wait()
            self.answered.append(key)
        except OverloadError:
            self.refused.append(key)
        self.waits.append(self.clock.monotonic() - start)


@asynccontextmanager
async def run(**limits):
    server = Server(**limits)
    yield server
    for task in server.tasks:
        task.cancel()
    await asyncio.gather(*server.tasks, return_exceptions=True)


async def overload(server, capacity, seconds, factor=2):
    for _ in range(capacity * seconds):
        await server.ask(factor)
        await server.step(1 / capacity)


@pytest.mark.parametrize(("capacity", "factor"), [(8, 2), (30, 2), (8, 5)])
async def test_an_overload_keeps_the_throughput_and_short_waits(capacity, factor):
    async with run() as server:
        await overload(server, capacity, 30, factor)
        assert len(server.answered) == capacity * 30
        assert sorted(server.waits)[int(len(server.waits) * 0.95)] < 2
        assert server.queue.refused_count == len(server.refused) > 0


@pytest.mark.parametrize("seconds", [0.02, 0.4])
async def test_a_burst_is_served_in_order_and_so_is_a_request_after_it(seconds):
    async with run() as server:
        for _ in range(4):
            await server.ask(25)
            await server.step(seconds)
        for _ in range(50):
            await server.step(seconds)
        await server.ask()
        await server.drain(seconds)
        assert server.answered == list(range(101))


async def test_nothing_is_refused_while_the_first_request_loads_the_models():
    async with run() as server:
        for _ in range(100):
            await server.ask()
            server.clock.wait(0.1)
        await server.drain(0.1)
        assert len(server.answered) == 100


async def test_a_program_may_keep_many_requests_running():
    async with run() as server:
        await server.ask(64)
        for _ in range(300):
            await server.step(0.1)
            await server.ask()
        assert server.refused == []


async def test_a_retry_is_served_while_new_requests_are_refused():
    async with run() as server:
        while not server.refused:
            await overload(server, 1, 1, factor=2)
        await server.ask(20)
        await server.step(0.45)
        await server.ask(key="again")
        assert server.refused[-1] == "again"
        await server.ask(key="again")
        await overload(server, 8, 5)
        assert (server.refused.count("again"), server.answered.count("again")) == (1, 1)


async def test_a_burst_is_served_again_after_an_overload():
    async with run() as server:
        await overload(server, 8, 5)
        await server.drain(0.1)
        await server.step(10)
        server.refused.clear()
        await server.ask(100)
        await server.drain(0.1)
        assert server.refused == []


async def test_refusals_can_be_turned_off_but_the_queue_has_an_end():
    async with run(context_queue_ms=0, waiting_contexts=100) as server:
        await overload(server, 8, 10)
        assert server.refused == []
        await server.ask(50)
        assert (server.queue.waiting_count, bool(server.refused)) == (100, True)


async def test_contexts_start_as_fast_as_consolidation_proceeds():
    async with run() as server:
        server.priorities.report("worker", Priority.CHAT, 2 * CHAT_BACKLOG)
        await server.ask(5)
        await server.drain(0)
        assert len(server.answered) == 1  # Some context always starts.
        server.priorities.count_consolidated(4)
        await server.ask()
        await server.drain(0)
        assert len(server.answered) == 3
        server.priorities.report("worker", Priority.CHAT, 0)
        await server.ask()
        await server.drain(0)
        assert len(server.answered) == 7


@pytest.mark.parametrize(("seconds", "is_refused"), [(0.06, True), (0.005, False)])
async def test_only_fast_arrivals_are_a_burst_while_consolidation_holds_contexts_back(seconds, is_refused):
    async with run() as server:
        server.priorities.report("worker", Priority.CHAT, 2 * CHAT_BACKLOG)
        for _ in range(round(1.5 / seconds)):
            await server.ask()
            await server.step(seconds)
        assert bool(server.refused) is is_refused


async def test_a_request_keeps_its_place_while_it_waits_for_memories():
    async with run() as server:
        turn = server.queue.take_turn(server.queue.admit("early"))
        await server.step(0.1)
        await server.ask(5)
        entering = asyncio.create_task(turn.__aenter__())
        await server.ask(0)
        await server.step(0.1)
        assert (entering.done(), server.queue.waiting_count) == (True, 3)
        await turn.__aexit__(None, None, None)


async def test_in_an_overload_the_wait_for_memories_counts():
    async with run() as server:
        turn = server.queue.take_turn(server.queue.admit("early"))
        await overload(server, 8, 5)
        entering = asyncio.create_task(turn.__aenter__())
        await server.ask(0)
        for seconds, is_refused in ((0.2, False), (0.1, True)):
            server.clock.wait(seconds)
            await asyncio.sleep(0.05)
            assert entering.done() is is_refused
        assert isinstance(entering.exception(), OverloadError)


async def test_cancelled_requests_take_no_turn():
    async with run() as server:
        await server.ask(3)
        with Cancellation().activate() as cancellation:
            await server.ask()
        await server.ask()
        server.tasks[2].cancel()
        cancellation.cancel()
        await server.drain(0)
        with pytest.raises(RefusalError, match="cancelled"):
            await server.tasks[3]
        assert (server.answered, server.queue.abandoned_count) == ([0, 1, 4], 2)
        assert server.priorities.count(Priority.CONTEXT) == 0


async def test_imports_give_way_while_a_context_waits_for_its_stores():
    async with run() as server:
        with server.queue.await_stores(), server.queue.await_stores():
            assert server.priorities.count(Priority.CONTEXT) == 2
        assert server.priorities.count(Priority.CONTEXT) == 0


@pytest.mark.parametrize(("seconds_since_context", "pauses"), [(1, True), (6, False)])
async def test_a_sync_pauses_after_a_batch_only_while_users_chat(seconds_since_context, pauses):
    async with run() as server:
        await server.ask()
        await server.step(seconds_since_context)
        async with server.queue.share_time():
            server.clock.wait(0.2)

        async def write_batch():
            async with server.queue.share_time():
                pass

        next_batch = asyncio.create_task(write_batch())
        await server.ask(0)
        assert next_batch.done() is not pauses
        await next_batch
