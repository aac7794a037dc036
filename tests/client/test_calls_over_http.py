"""Calls of tools are recorded and recalled through REST, mem0's routes and MCP. The sentences are model-written."""

import json

import pytest

from tests.harness.film_shop import create_holder, open_http
from tests.harness.partitions import open_tenant
from tests.harness.servers.rest_clients import RestClient, create_key
from tests.releases.sample_calls import create_turn

pytestmark = pytest.mark.slow

REFUND = create_turn("Please refund my kettle.", "refund", {"order": "KT-4417"}, {"amount": 784})
QUESTION = "Did you already refund order KT-4417?"
CALLS = "MATCH (c:AgentCall) RETURN c.tool AS tool, c.result AS result ORDER BY tool"
FAILURE = {"tool": "ship", "arguments": {"order": "B-2", "speed": "fast"}, "result": {"error": "unknown speed"}}
SUCCESS = {"tool": "ship", "arguments": {"order": "B-2", "speed": "express"}, "result": "shipped"}


@pytest.fixture(scope="module", params=[None, 2], ids=["whole", "partitions"])
def db(memql_server, request):
    with open_tenant(memql_server, request.param) as database:
        yield database


@pytest.fixture(scope="module")
def rest(db):
    headers = {"authorization": f"Bearer {create_key(db, 'app', 'SERVICE')}"}
    with RestClient(base_url=db.url, headers=headers, trust_env=False, timeout=120) as client:
        yield client


@pytest.fixture
def connect_model(db):
    """Return a function that gives a user's model, which calls a tool and gets the text of its result."""
    with open_http(db) as http:

        def connect(user):
            holder = create_holder(db, http, user)

            def call(name, /, *, fails=False, **arguments):
                result = json.loads(holder.call_tool(name, **arguments))["result"]
                assert result.get("isError", False) is fails, result
                return result["content"][0]["text"]

            return call

        yield connect


def test_rest_records_calls_and_returns_a_recap(rest):
    rest.ok("POST /api/messages", user="ann", conversation="c1", messages=REFUND)
    assert "784" in rest.ok("POST /api/context", user="ann", question=QUESTION)["text"]

    recap = rest.ok("POST /api/recap", user="ann", conversation="c1")
    assert all(words in recap["text"] for words in ("Please refund my kettle.", "KT-4417", "784"))
    rest.ok("POST /api/answers", user="ann", text="Yes [S1].", given_items=recap["given_items"])

    assert rest.ok("POST /api/recap", user="ann", conversation="unknown")["text"] == ""
    assert rest.refused("POST /api/recap", user="ann", max_tokens=0) == (400, "INVALID_VALUE", "max_tokens")


def test_rest_returns_a_lesson_for_the_same_error(rest):
    failure = create_turn("Ship my lamp.", *FAILURE.values())
    success = create_turn("", *SUCCESS.values())
    rest.ok("POST /api/messages", user="bea", messages=[*failure[:3], *success[1:]])

    assert "express" in rest.ok("POST /api/lessons", user="bea", **FAILURE)["text"]
    assert rest.ok("POST /api/lessons", user="bea", tool="ship", result="Error: the depot is closed")["text"] == ""
    assert rest.refused("POST /api/lessons", user="bea", tool="ship") == (400, "INVALID_VALUE", "result")


def test_mem0_records_calls(db, rest):
    rest.ok("POST /v1/memories/", user_id="cleo", messages=REFUND)
    assert list(db.user("cleo").query(CALLS)) == [{"tool": "refund", "result": '{"amount":784}'}]


def test_model_records_finds_and_counts_calls(db, connect_model):
    dora = connect_model("dora")
    refund = {"tool": "refund", "arguments": {"order": "KT-4417"}, "result": {"amount": 784}}
    dora("record_events", stream="c1", events=[{"content": "Refund my kettle, and ship my lamp."}, refund, FAILURE])
    dora("record_events", stream="c1", events=[SUCCESS])
    db.graphql("{ position(waitForMemories: true) }")

    assert "784" in dora("search", text=QUESTION)
    assert "784" in dora("search", text="refund", kinds=["AgentCall"])
    counts = dora("query", memql="MATCH (c:AgentCall) RETURN c.tool AS tool, count(*) AS calls ORDER BY tool")
    assert json.loads(counts)["rows"] == [{"tool": "refund", "calls": 1}, {"tool": "ship", "calls": 2}]
    assert "KT-4417" in dora("recap", conversation="c1")
    assert "express" in dora("lessons", **FAILURE)

    stranger = connect_model("eve")
    for name, arguments in (("recap", {"conversation": "c1"}), ("lessons", FAILURE), ("search", {"text": QUESTION})):
        assert stranger(name, **arguments).startswith("Nothing was found.")


def test_forms_of_a_call_in_record_events(db, connect_model):
    fay = connect_model("fay")
    events = [
        {"tool": "a", "content": "its output"},
        {"tool": "b", "role": "assistant", "content": "I am asking the depot."},
        {"tool": "c", "result": ""},
        {"tool": "hidden", "result": "secret", "consolidate": False},
    ]
    fay("record_events", stream="c1", events=events)
    db.graphql("{ position(waitForMemories: true) }")
    assert [tuple(row.values()) for row in db.user("fay").query(CALLS)] == [("a", "its output"), ("b", None), ("c", "")]
    assert [memory.text for memory in db.user("fay").memories()] == ["I am asking the depot."]

    for event, message in (
        ({}, "`content` is required"),
        ({"content": "Hi", "result": "x"}, "need `tool`"),
        ({"tool": " "}, "`tool` is empty"),
        ({"tool": "a", "role": "user"}, "assistant or tool"),
    ):
        assert message in fay("record_events", fails=True, stream="c1", events=[event])


def test_own_tool_keeps_the_name_of_a_later_built_in_one(memql_db):
    memql_db.apply_typedefs("""
        type Course @node { name: String }
        type Query { "Counts them." lessons(name: String): Int @tool @cypher(statement: "RETURN size($name)") }
    """)
    with open_http(memql_db) as http:
        ann = create_holder(memql_db, http, "ann")
        assert json.loads(ann.call_tool("lessons", name="oboe"))["result"]["structuredContent"]["result"] == 4
        assert "Nothing was found." in ann.call_tool("lessons_2", **FAILURE)
