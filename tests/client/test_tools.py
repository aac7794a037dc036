"""The tools of a user, as a language model calls them."""

import asyncio
import json
import re

import pytest

import memql
from memql.client import AsyncDatabase, AuthenticationError, tool_definitions
from memql.client.tool_definitions import NO_TYPES_NOTE, SHARED_NOTE, TOOLS, TYPES_TOOL
from server.mcp.tools import create_mcp_server
from tests.harness.repository import ROOT

BAD_CALLS = [json.loads(line) for line in (ROOT / "tests/client/bad_tool_calls.jsonl").read_text("utf-8").splitlines()]
"""The name of a tool, its arguments, and a part of the error. The TypeScript client is tested with them too."""


def test_model_searches_remembers_and_forgets(ann):
    tools = ann.tools()
    ann.add("I keep bees on the roof.")
    text = tools.call("search", '{"query": "bees"}')
    (source,) = re.findall(r"^\[1\] (mem_\w+)$", text, re.MULTILINE)
    assert "bees on the roof" in text

    result = tools.call("remember", {"text": "Honey is a good gift", "sources": [source], "importance": None})
    memory = ann.get(json.loads(result)["memory"]["id"])
    assert (memory.text, memory.id in tools.call("search", {"text": "honey"})) == ("Honey is a good gift", True)

    result = tools.call("forget", {"id": memory.id, "reason": "not asked for"})
    assert (json.loads(result), ann.get(memory.id)) == (
        {"forgotten": memory.id, "restatements": [], "echoes": []},
        None,
    )
    assert tools.call("forget", {"item": memory.id, "reason": "again"}).startswith("Error, nothing was done: ")
    assert "Nothing was found." in tools.call("search", {"text": "zeppelin", "max_tokens": 200.0, "profile": False})


def test_forgetting_names_what_tells_the_same(ann):
    ann.add(["I am allergic to peanuts.", ("assistant", "Noted: you are allergic to peanuts.")])
    memory, _ = ann.memories()
    note = {"text": "Avoids peanuts", "sources": [ann.conversation().events()[0].id]}
    note_id = json.loads(ann.tools().call("remember", note))["memory"]["id"]
    result = json.loads(ann.tools().call("forget", {"item": memory.id, "reason": "wrong"}))
    assert result["restatements"] == [{"id": note_id, "text": "Avoids peanuts"}]
    assert (result["echoes"], [each.id for each in ann.memories()]) == ([], [note_id]), "the echo has gone with it"


def test_tasks_have_local_times(ann):
    texts = ["I need to buy a dog crate.", "I need to renew my passport by 10 July."]
    ann.add([{"role": "user", "content": text, "time": "2026-06-01T20:00:00-07:00"} for text in texts])
    passport, crate = ann.tasks()
    first = {"id": passport.id, "title": "Renew my passport", "status": "open", "due": "Fri 2026-07-10"}
    assert json.loads(ann.tools().call("tasks", {"limit": 1})) == {"tasks": [first], "total_count": 2}
    ann.finish_task(crate.id)
    assert json.loads(ann.tools().call("tasks")) == {"tasks": [first], "total_count": 1}
    done = json.loads(ann.tools().call("tasks", {"status": "done"}))["tasks"]
    assert done == [{"id": crate.id, "title": "Buy a dog crate", "status": "done"}]


@pytest.mark.slow
def test_no_tool_reaches_another_user(memql_db, ann):
    secret = ann.remember("The vault is behind the painting")
    ann.add("I need to open the vault.")
    tools = memql_db.user("bob").tools()
    assert "painting" not in tools.call("search", {"text": "vault"})
    assert json.loads(tools.call("tasks")) == {"tasks": [], "total_count": 0}
    query = {"memql": "MATCH (m:Memory|Event) WHERE m.owner = $name RETURN m.text", "parameters": {"name": "ann"}}
    assert json.loads(tools.call("query", query))["rows"] == []
    for name, arguments in (
        ("forget", {"item": secret.id, "reason": "x"}),
        ("remember", {"text": "x", "sources": [secret.id]}),
    ):
        assert tools.call(name, arguments).endswith("; a search returns the IDs of items")
    assert ann.get(secret.id).text == secret.text

    memql_db.user("bob").accept(ann.share("bob", ids=[secret.id]).id)
    assert json.loads(tools.call("query", query)) == {"rows": [{"m.text": secret.text}], "notes": [SHARED_NOTE]}
    assert tools.call("forget", {"item": secret.id, "reason": "x"}).startswith("Error, nothing was done: ")


def test_bad_call_changes_nothing_and_says_what_to_do(ann):
    memory = ann.remember("The roof is tin")
    for name, arguments, expected in BAD_CALLS:
        text = ann.tools().call(name, arguments)
        assert (text.startswith("Error, nothing was done: "), expected in text) == (True, True), text
    assert [(each.id, each.version) for each in ann.memories()] == [(memory.id, 1)]


def test_result_is_limited_and_has_no_secret(ann):
    query = "UNWIND range(1, 900) AS n RETURN n, $text AS text"
    result = json.loads(ann.tools().call("query", {"memql": query, "parameters": {"text": "x" * 80}}))
    assert result["notes"] == ["Only 203 of 900 rows fit. Count them, or return less of each."]
    secret = "ghp_" + "a1B2c3" * 6
    assert secret not in ann.tools().call("query", {"memql": "RETURN $s", "parameters": {"s": secret}})


def test_options(ann):
    ann.remember("The oven of the bakery is broken")
    scope = {"metadata": {"project": "kiln"}, "where": {"metadata.project": "kiln"}}
    tools = ann.tools(names=["search", "remember"], prefix="memory_", **scope)
    tools.call("memory_remember", {"text": "The oven reaches 1200 degrees"})
    assert re.findall("1200|bakery", tools.call("memory_search", {"text": "oven"})) == ["1200"]
    assert tools.call("forget").endswith("there is no tool `forget`; use one of memory_search, memory_remember")
    named = {"name": "memory_search", "description": TOOLS["search"].description}
    schema = TOOLS["search"].schema
    assert [tools.definitions(api)[0] for api in ("openai", "openai_responses", "anthropic")] == [
        {"type": "function", "function": {**named, "parameters": schema}},
        {"type": "function", **named, "parameters": schema, "strict": False},
        {**named, "input_schema": schema},
    ]
    with pytest.raises(ValueError, match="there is no tool 'erase'"):
        ann.tools(names=["erase"])
    with pytest.raises(TypeError, match="tools have no option `name`"):
        ann.tools(name=["search"])


def test_without_types_their_tool_is_offered_only_by_name(ann):
    assert [tool.name for tool in ann.tools(names=["query"])] == ["query"]
    assert [tool.name for tool in ann.tools(names=["describe_types"])] == ["describe_types"]
    assert ann.tools().call("describe_types") == NO_TYPES_NOTE


def test_failure_of_the_program_is_raised(memql_server):
    async def call():
        async with AsyncDatabase.connect(memql_server.url, key="mk_unknown") as database:
            await database.user("ann").tools().call("tasks")

    with memql.connect(memql_server.url, key="mk_unknown") as database, pytest.raises(AuthenticationError):
        database.user("ann").tools().call("tasks")
    with pytest.raises(AuthenticationError):
        asyncio.run(call())


async def test_mcp_has_the_same_definitions():
    served = {tool.name: tool for tool in await create_mcp_server(execute=None).list_tools()}
    for name, tool in TOOLS.items():
        assert served[name].description.startswith(tool.description)
        assert served[name].input_schema.get("required", []) == list(tool.required)
        for argument, expected in tool.properties.items():
            schema = served[name].input_schema["properties"][argument]
            schema = {"default": None, **schema, **schema.get("anyOf", [{}])[0]}
            assert {key: schema.get(key) for key in ("default", *expected)} == {"default": None, **expected}


def test_typescript_has_the_same_definitions(request):
    tools = {
        name: {"description": tool.description, "parameters": tool.schema, "synonyms": tool.synonyms}
        for name, tool in TOOLS.items()
    }
    constants = {"TOOLS": tools, "TYPES_TOOL": {"description": TYPES_TOOL.description, "parameters": TYPES_TOOL.schema}}
    for name in ("TYPES_TOOL_NAME", "MAX_NAME_CHARACTERS", "REWORDINGS", "SHARED_NOTE", "TYPES_NOTE", "NO_TYPES_NOTE"):
        constants[name] = getattr(tool_definitions, name)
    text = "// Generated from memql/client/tool_definitions.py by tests/client/test_tools.py. Do not edit.\n" + "".join(
        f"\n// prettier-ignore\nexport const {name} = {json.dumps(value, indent=2)};\n"
        for name, value in constants.items()
    )
    path = ROOT / "clients/typescript/src/tool_definitions.ts"
    if request.config.getoption("--rewrite"):
        path.write_text(text, "utf-8")
    assert path.read_text("utf-8") == text, f"run `./run test {request.node.path} --rewrite`"
