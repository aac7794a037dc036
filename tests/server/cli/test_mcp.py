"""`memql mcp`, used by a real client of the Model Context Protocol, which starts the command as applications do."""

import asyncio
import re
import subprocess
import sys
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from pathlib import Path
from typing import Any

import orjson
import pytest
from mcp import Client, MCPError
from mcp.client.stdio import StdioServerParameters
from mcp.types import INVALID_PARAMS, Implementation, TextContent, TextResourceContents

from engine.database.journal.directory_lock import DirectoryInUse, DirectoryLock
from server.mcp.tools import create_mcp_server
from tests.harness.repository import ROOT
from tests.harness.servers.opened_directory import forked_program
from tests.harness.waiting import MAX_SECONDS


class Application:
    """An application with a language model, which calls tools."""

    def __init__(self, client: Client) -> None:
        self.client = client

    async def call(self, tool: str, **arguments: Any) -> Any:
        return orjson.loads(await self.call_for_text(tool, **arguments))

    async def call_for_text(self, tool: str, **arguments: Any) -> str:
        text, is_error = await self._call(tool, arguments)
        assert not is_error, text
        return text

    async def call_and_fail(self, tool: str, **arguments: Any) -> str:
        text, is_error = await self._call(tool, arguments)
        assert is_error, text
        return text

    async def _call(self, tool: str, arguments: dict[str, Any]) -> tuple[str, bool]:
        result = await self.client.call_tool(tool, arguments)
        assert isinstance(result.content[0], TextContent)
        if not result.is_error:
            assert result.structured_content.get("result") == (result.content[0].text if tool == "search" else None)
        return result.content[0].text, bool(result.is_error)


@asynccontextmanager
async def start_application(data: Path, *options: str, name: str = "program") -> AsyncIterator[Application]:
    program, *arguments = [*forked_program(), "mcp", "--data", str(data), "--set", "embedder=none", *options]
    # A search must find what was just recorded, also if the machine is busy.
    environment = {"PYTHONPATH": str(ROOT), "MEMQL_LIMITS__RECENT_MEMORY_WAIT_MS": "60000"}
    environment["PYTHONPYCACHEPREFIX"] = sys.pycache_prefix or ""
    command = StdioServerParameters(command=program, args=arguments, env=environment)
    async with Client(command, client_info=Implementation(name=name, version="1")) as client:
        yield Application(client)


@pytest.mark.asyncio
@pytest.mark.slow
async def test_search_has_a_sum_with_its_id_and_query(tmp_path: Path) -> None:
    async with start_application(tmp_path) as application:
        events = [{"content": f"I spent £{price} on coffee today.", "role": "user"} for price in ("4.20", "3.50")]
        await application.call("record_events", stream="money", events=events)
        text = await application.call_for_text("search", text="How much have I spent on coffee?", profile=False)
        assert text.startswith("[S1] coffee: £7.70 in 2 amounts")
        assert "Nothing was found" not in text
        assert re.search(r"^\[S1\] ins_\w+$", text, re.MULTILINE)
        (query,) = re.findall(r"^Query of \[S1\]: (.*)$", text, re.MULTILINE)
        assert (await application.call("query", query=query))["rows"] == [{"count": 2, "total": pytest.approx(7.7)}]


@pytest.mark.asyncio
@pytest.mark.slow
async def test_language_model_records_finds_and_corrects(tmp_path: Path) -> None:
    """The first application starts a server, and a second one uses it. When both have ended, so has the server."""
    async with start_application(tmp_path) as first, start_application(tmp_path) as second:
        message = {"content": "No milk in any drink for me, I am vegan.", "author": "Ada", "role": "user"}
        event_id = (await first.call("record_events", stream="tea", events=[message]))["events"][0]["id"]
        hits = await second.call_for_text("search", text="what does Ada drink?")
        assert f"[1] Ada: {message['content']}" in hits
        assert hits.startswith("Profile of Ada\n")
        (line_id,) = re.findall(r"^\[P1\] (fact_\w+)$", hits, re.MULTILINE)
        assert (await second.call_for_text("search", text="zeppelins", profile=False)).startswith("Nothing was found.")
        (hit_id,) = re.findall(r"^\[1\] (mem_\w+)$", hits, re.MULTILINE)
        assert [source["id"] for source in (await second.call("show", item=hit_id))["sources"]] == [event_id]

        memory = (await first.call("remember", text="Offer Ada tea", sources=[hit_id], importance=0.5))["memory"]
        await first.call(
            "correct", item=memory["id"], properties={"text": "Offer Ada green tea"}, reason="more precise"
        )
        item = await first.call("show", item=memory["id"])
        assert [version["text"] for version in item["history"]] == ["Offer Ada tea", "Offer Ada green tea"]
        assert [source["id"] for source in item["sources"]] == [event_id]
        resource = (await first.client.read_resource(f"memql://items/{memory['id']}")).contents[0]
        assert isinstance(resource, TextResourceContents)
        assert orjson.loads(resource.text) == item

        entity = await first.call("show", item="Ada")
        assert list(entity)[:3] == ["id", "kind", "profile"]
        assert entity["profile"]["sections"][0]["lines"][0]["fact"]["id"] == line_id
        assert "Fact" in {edge["other"]["kind"] for edge in entity["relations"]["edges"]}

        assert "answers" not in await first.call("show", item=line_id)
        answer = (await first.call("record_answer", answer="Green tea.", sources=[line_id]))["recorded"]["id"]
        await first.call("rate_answer", answer=answer, feedback="helpful")
        assert [each["id"] for each in (await first.call("show", item=line_id))["answers"]["nodes"]] == [answer]
        shown = await first.call("show", item=answer)
        assert (shown["feedback"], shown["givenItems"][0]["item"]["id"]) == ("helpful", line_id)

        figures = (await first.client.call_tool("analytics", {"interval": "month"})).structured_content
        assert [figures["totals"][name] for name in ("events", "searches", "emptySearches", "answers")] == [1, 2, 1, 1]
        assert (figures["series"][0]["events"], figures["authors"]) == (1, [{"author": "Ada", "events": 1}])
        assert "multiple of 900" in await first.call_and_fail("analytics", utc_offset=2)

        await first.call("remember_task", title="buy tea", due="2031-05-02T09:00:00Z")
        (task,) = (await first.client.call_tool("tasks", {})).structured_content["tasks"]
        assert (task["title"], task["due"]) == ("buy tea", "Fri 2031-05-02 09:00")
        done = (await first.client.call_tool("tasks", {"status": "done"})).structured_content
        assert done == {"tasks": [], "total_count": 0}
        query = "MATCH (t:Task) WHERE t.title = $title RETURN t.status"
        assert (await first.call("query", memql=query, parameters={"title": "buy tea"}))["rows"] == [
            {"t.status": "open"}
        ]
        await first.call("forget", item=memory["id"], reason="it was a test")
        (fact_id,) = (await first.call("query", memql="MATCH (f:Fact) RETURN f.id AS id"))["rows"][0].values()
        restatements = (await first.call("forget", item=fact_id, reason="she stopped"))["item"]["restatements"]
        assert restatements == []
        assert "there is no item" in await first.call_and_fail("show", item=hit_id)
        await check_errors(second)

        async with start_application(tmp_path, "--as", "ève") as other:
            assert message["content"] not in await other.call_for_text("search", text="what does Ada drink?")
    lock = DirectoryLock.acquire(tmp_path, "test")
    assert not isinstance(lock, DirectoryInUse), "the server has ended"
    lock.close()


async def check_errors(application: Application) -> None:
    """They say what is wrong, and often how to write it."""
    assert "did you mean `text`?" in await application.call_and_fail("query", memql="MATCH (m:Memory) RETURN m.txt")
    for statement in ("MATCH (m:Memory) FORGET m", "MATCH (m:Memory) DETACH DELETE m", "MERGE (b:Boat) RETURN b"):
        assert "Q503" in await application.call_and_fail("query", memql=statement)
    assert "NOT_FOUND" in await application.call_and_fail("forget", item="mem_1", reason="test")
    assert "there is no item mem_1" in await application.call_and_fail("show", item="mem_1")


def test_every_tool_is_documented() -> None:
    async def execute(document: str, **variables: Any) -> dict[str, Any]:
        raise AssertionError

    tools = asyncio.run(create_mcp_server(execute).list_tools())
    documented_tools = re.findall(r"^\| `(\w+)` \|", (ROOT / "docs/guides/mcp.md").read_text(), re.MULTILINE)
    assert [tool.name for tool in tools] == documented_tools


async def find_nothing(document, **variables):
    assert document.lstrip().startswith("query ($"), "nothing is written"
    return {"node": None, "entity": None}


@pytest.mark.asyncio
async def test_unknown_arguments_are_refused_by_name():
    """That holds for every tool and for the events of `record_events`, and the schemas say so."""
    async with Client(create_mcp_server(find_nothing)) as client:
        application = Application(client)
        error = await application.call_and_fail("remember_task", title="Mow", due_date="2031-05-02", who="Kim")
        assert re.search(r"no argument `due_date`.*`who`.*title, due, assignee, depends_on", error)
        error = await application.call_and_fail("record_events", stream="s", events=[{"content": "Hi", "name": "Kim"}])
        assert re.search(r"events\.0.*no argument `name`.*content, author, role, time", error, re.DOTALL)
        for tool in (await client.list_tools()).tools:
            assert tool.input_schema["additionalProperties"] is False
            assert "no argument `extra`" in await application.call_and_fail(tool.name, extra=1)


@pytest.mark.asyncio
async def test_missing_resource_is_an_error_of_the_parameters():
    async with Client(create_mcp_server(find_nothing)) as client:
        with pytest.raises(MCPError, match="there is no item mem_1") as error:
            await client.read_resource("memql://items/mem_1")
    assert error.value.code == INVALID_PARAMS


@pytest.mark.slow
async def test_running_server_with_other_settings_is_refused(tmp_path):
    async with start_application(tmp_path):
        command = [*forked_program(), "mcp", "--data", str(tmp_path), "--set", "limits.read_rows=7"]
        result = await asyncio.to_thread(
            subprocess.run, command, input="", capture_output=True, text=True, timeout=MAX_SECONDS
        )
    assert result.returncode
    assert re.search(r"SETTINGS_DIFFER.*`limits.read_rows` is \d+, not 7", result.stderr, re.DOTALL)


@pytest.mark.slow
def test_signal_ends_the_command_and_its_server_while_the_input_is_open(tmp_path):
    command = [sys.executable, "-m", "server.cli", "mcp", "--data", str(tmp_path), "--set", "embedder=none"]
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, cwd=ROOT) as process:
        process.stdin.write(b'{"jsonrpc": "2.0", "id": 1, "method": "ping"}\n')
        process.stdin.flush()
        assert orjson.loads(process.stdout.readline())["id"] == 1
        process.terminate()
        assert process.wait(MAX_SECONDS) == 0
    lock = DirectoryLock.acquire(tmp_path, "test")
    assert not isinstance(lock, DirectoryInUse), "the server has ended"
    lock.close()


@pytest.mark.slow
@pytest.mark.parametrize(("name", "options"), [("claude-code", ()), ("other", ("--results", "text"))])
async def test_model_gets_the_text_once(tmp_path: Path, name: str, options: tuple[str, ...]) -> None:
    async with start_application(tmp_path, "--set", "port=0", *options, name=name) as application:
        await application.client.call_tool("remember", {"text": "The quagga grazes."})
        result = await application.client.call_tool("search", {"text": "quagga"})
    assert result.model_dump_json().count("The quagga grazes.") == 1


@pytest.mark.asyncio
@pytest.mark.slow
async def test_events_and_streams_are_kept_out_of_memory(tmp_path: Path) -> None:
    async with start_application(tmp_path) as application:
        await application.call("record_events", stream="a", events=[{"content": "Hello."}], consolidate_stream=False)
        await application.call("record_events", stream="a", events=[{"content": "I have gout."}])
        events = [{"content": "My gout hurts.", "consolidate": False}, {"content": "I keep bees.", "role": None}]
        await application.call("record_events", stream="b", events=events)
        text = await application.call_for_text("search", text="bees gout")
        assert ("bees" in text, "gout" in text) == (True, False)


@pytest.mark.asyncio
async def test_optional_arguments_have_plain_types() -> None:
    for tool in await create_mcp_server(None).list_tools():
        assert b'"null"' not in orjson.dumps(tool.input_schema), tool.name


@pytest.mark.asyncio
@pytest.mark.slow
async def test_language_model_pins_and_unpins(tmp_path: Path) -> None:
    async with start_application(tmp_path) as application:
        note = (await application.call("remember", text="Desk 9"))["memory"]["id"]
        for pinned in (True, False):
            await application.call("pin", id=note, pinned=pinned)
            assert ("Desk 9" in await application.call_for_text("search", text="Convert miles to km")) == pinned
