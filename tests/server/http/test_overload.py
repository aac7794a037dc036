"""A server whose contexts have to wait. The tests take all turns, and the clock stands still, so nothing is timed."""

import asyncio
from contextlib import AsyncExitStack, asynccontextmanager

import httpx
import pytest

import memql
from engine.database.journal.directory_lock import DirectoryLock
from engine.runtime.clock import SystemClock
from memql.adapters.prompts import MISSING_CONTEXT, recall_context
from memql.client import Retries, ServerBusyError
from server.config.settings import Settings
from server.diagnosis.load import check_load
from server.graphql.context_queue import LOCAL_CONCURRENCY
from tests.harness.waiting import MAX_SECONDS, until
from tests.server.conftest import needs_owner

CONTEXT = '{ promptContext(input: {text: "tea"}) { text } }'
MCP_SEARCH = {
    "json": {
        "jsonrpc": "2.0", "id": 1, "method": "tools/call", "params": {"name": "search", "arguments": {"text": "tea"}},
    },
    "headers": {"accept": "application/json, text/event-stream", "x-memql-principal": "ann"},
}  # fmt: skip


class StoppedClock(SystemClock):
    def monotonic(self):
        return 1_000.0


@pytest.fixture
async def caller(open_server):
    async with open_server(clock=StoppedClock(), requests={"waiting_contexts": 1}) as caller:
        await caller.http.post("/api/memories", json={"user": "ann", "text": "Ann likes tea"})
        yield caller


@pytest.fixture
async def url(caller):
    async with caller.listening() as url:
        yield url.removesuffix("/graphql")


@asynccontextmanager
async def take_all_turns(caller):
    async with AsyncExitStack() as stack:
        for number in range(LOCAL_CONCURRENCY):
            await stack.enter_async_context(caller.contexts.take_turn(caller.contexts.admit(number)))
        yield


@asynccontextmanager
async def fill_queue(caller):
    async with take_all_turns(caller):
        waiting = asyncio.create_task(caller.ask(CONTEXT))
        await until(lambda: caller.contexts.waiting_count)
        yield
    assert "promptContext" in await waiting


async def test_every_interface_refuses_contexts_and_still_writes(caller):
    async with fill_queue(caller):
        for response in (
            await caller.post(CONTEXT),
            await caller.http.post("/api/context", json={"user": "ann", "question": "tea"}),
            await caller.http.post("/v2/memories/search/", json={"query": "tea", "filters": {"user_id": "ann"}}),
        ):
            assert (response.status_code, response.headers["retry-after"]) == (429, "1")
            assert response.json()["errors"][0]["extensions"]["code"] == "OVERLOADED"
        result = (await caller.http.post("/mcp", **MCP_SEARCH)).json()["result"]
        assert (result["isError"], "retry in 1 s" in result["content"][0]["text"]) == (True, True)
        receipt = await caller.do("recordEvents", stream={"key": "s"}, events=[{"content": "Hi"}] * 20)
        assert len(receipt["ids"]) == 20


@needs_owner
async def test_contexts_that_wait_for_a_position_hold_up_no_other(open_server):
    async with open_server(clock=StoppedClock()) as caller:
        position = (await caller.do("remember", text="Tea"))["position"]
        query = f'{{ promptContext(input: {{text: "tea", atLeast: {position + 1}}}) {{ text }} }}'
        early = [asyncio.create_task(caller.ask(query)) for _ in range(LOCAL_CONCURRENCY)]
        for _ in range(2):
            assert "Tea" in (await caller.ask(CONTEXT))["promptContext"]["text"]
        await caller.do("remember", text="More tea")
        assert all("More tea" in each["promptContext"]["text"] for each in await asyncio.gather(*early))


async def test_the_client_retries(caller, url):
    async with memql.connect_async(url) as db, memql.connect_async(url, retries=Retries(max_retries=0)) as impatient:
        async with fill_queue(caller):
            with pytest.raises(ServerBusyError) as refusal:
                await impatient.user("ann").context("tea")
            context = asyncio.create_task(db.user("ann").context("tea"))
            await until(lambda: caller.contexts.refused_count > 1)
        assert (refusal.value.code, refusal.value.retry_after) == ("OVERLOADED", 1)
        assert "Ann likes tea" in (await context).text


@pytest.mark.parametrize(("path", "options"), [("/graphql", {"json": {"query": CONTEXT}}), ("/mcp", MCP_SEARCH)])
async def test_a_caller_who_has_left_gets_no_turn(caller, url, path, options):
    async with take_all_turns(caller), httpx.AsyncClient(trust_env=False, timeout=MAX_SECONDS) as http:
        request = asyncio.create_task(http.post(url + path, **options))
        await until(lambda: caller.contexts.waiting_count)
        request.cancel()
        await until(lambda: caller.contexts.abandoned_count)
        assert caller.contexts.waiting_count == 0


@pytest.mark.parametrize(("delay", "seconds"), [(take_all_turns, 0.05), (fill_queue, MAX_SECONDS)])
async def test_an_adapter_goes_on_without_a_context(caller, url, caplog, delay, seconds):
    with memql.connect(url) as db:
        ann = db.user("ann")
        recall = await asyncio.to_thread(recall_context, ann, "tea", {"context_timeout": MAX_SECONDS})
        assert "Ann likes tea" in recall.text
        async with delay(caller):
            recall = await asyncio.to_thread(recall_context, ann, "tea", {"context_timeout": seconds})
        assert (MISSING_CONTEXT in recall.text, recall.record) == (True, None)
        assert "the turn goes on without a context" in caplog.text
        assert caller.contexts.refused_count == (delay is fill_queue)
        assert "Ann likes tea" in (await asyncio.to_thread(ann.context, "tea")).text


@needs_owner
async def test_metrics_and_doctor_show_an_overload(caller, url, tmp_path):
    lock = DirectoryLock.acquire(tmp_path, "memql serve", url)

    async def diagnose():
        (finding,) = await asyncio.to_thread(list, check_load(Settings(data=tmp_path)))
        return finding

    assert (await diagnose()).status == "ok"
    async with fill_queue(caller):
        await caller.post(CONTEXT)
        metrics = (await caller.http.get("/metrics")).text
        assert {"memql_waiting_contexts 1.0", "memql_refused_contexts_total 1.0"} <= set(metrics.splitlines())
        assert (await caller.http.get("/readyz")).status_code == 200
    finding = await diagnose()
    assert (finding.status, "was overloaded" in finding.message) == ("warning", True)
    lock.close()
    assert list(check_load(Settings(data=tmp_path))) == []
