"""Calls of tools become items, whatever their format and however they arrive. The messages are model-labelled."""

import json
import random

import pytest

from tests.harness.clients.chats import accept_erasures, read_as_model
from tests.harness.clients.operations import set_labels
from tests.harness.clients.tool_turns import list_calls, to_call, to_result, to_turn
from tests.harness.clients.typed_api import BAKERY_TYPES, LOAVES
from tests.harness.files import find_in_files
from tests.harness.partitions import open_tenant
from tests.harness.waiting import wait_until

pytestmark = pytest.mark.slow

ARGUMENTS, RESULT = {"order": "A-17"}, {"refund": 40}
QUESTION = {"role": "user", "content": "Please refund the kettle."}
REFUND = ("refund", ARGUMENTS, RESULT)
FORMATS = {
    "OpenAI": [to_call("refund", ARGUMENTS), to_result(RESULT)],
    "OpenAI's functions": [
        {"role": "assistant", "function_call": {"name": "refund", "arguments": json.dumps(ARGUMENTS)}},
        {"role": "function", "name": "refund", "content": json.dumps(RESULT)},
    ],
    "Responses": [
        {"type": "function_call", "id": "fc_1", "call_id": "c1", "name": "refund", "arguments": json.dumps(ARGUMENTS)},
        {"type": "function_call_output", "call_id": "c1", "output": json.dumps(RESULT)},
    ],
    "hosted MCP": [{"type": "mcp_call", "id": "m1", "name": "refund", "arguments": ARGUMENTS, "output": RESULT}],
    "Anthropic": [
        {
            "role": "assistant",
            "content": [
                {"type": "text", "text": "I will refund it."},
                {"type": "tool_use", "id": "t1", "name": "refund", "input": ARGUMENTS},
            ],
        },
        {
            "role": "user",
            "content": [
                {"type": "tool_result", "tool_use_id": "t1", "content": [{"type": "text", "text": json.dumps(RESULT)}]}
            ],
        },
    ],
    "LangChain": [
        {
            "type": "ai",
            "data": {
                "content": [{"type": "tool_use", "id": "t1", "name": "refund", "input": ARGUMENTS}],
                "tool_calls": [{"name": "refund", "args": ARGUMENTS, "id": "t1"}],
            },
        },
        {"type": "tool", "data": {"content": json.dumps(RESULT), "tool_call_id": "t1", "id": "m2"}},
    ],
    "Gemini": [
        {"role": "model", "parts": [{"function_call": {"name": "refund", "args": ARGUMENTS}}]},
        {"role": "user", "parts": [{"function_response": {"name": "refund", "response": RESULT}}]},
    ],
    "Vercel": [
        {
            "role": "assistant",
            "content": [{"type": "tool-call", "toolCallId": "v1", "toolName": "refund", "input": ARGUMENTS}],
        },
        {
            "role": "tool",
            "content": [{"type": "tool-result", "toolCallId": "v1", "output": {"type": "json", "value": RESULT}}],
        },
    ],
}
SOURCES = "MATCH (c:AgentCall)-[:DERIVED_FROM]->(e:Event) RETURN e.content AS text"


@pytest.fixture
def user(memql_db):
    return memql_db.user("ann")


def add_one_by_one(user, messages):
    for message in messages:
        user.conversation("chat").append(message)
        user.memories(limit=1)


@pytest.mark.parametrize("add", [lambda user, messages: user.add(messages), add_one_by_one], ids=["at once", "apart"])
def test_each_format_gives_the_same_call(memql_db, add):
    for name, messages in FORMATS.items():
        user = memql_db.user(name)
        add(user, [QUESTION, *messages])

        calls = list_calls(user, "tool", "arguments", "result", "failed", "read_only")
        assert calls == [("refund", '{"order":"A-17"}', '{"refund":40}', False, False)], name
        sources = [row["text"] for row in user.query(SOURCES)]
        assert QUESTION["content"] in sources, name
        assert len(sources) == 1 + len(messages), name


def test_results_find_their_calls(user):
    parallel = to_call("get_order", {"id": 1}, "a")
    parallel["tool_calls"] += to_call("get_order", {"id": 2}, "b")["tool_calls"]
    user.add([QUESTION, parallel, to_result("two", "b"), to_result("one", "a")], conversation="chat")
    # A model may use an ID again, also after a call that was never answered.
    add_one_by_one(user, [to_call("pay", {"id": 3}, "a"), to_call("pay", {"id": 4}, "a"), to_result("four", "a")])

    assert list_calls(user, "arguments", "result", "read_only") == [
        ('{"id":1}', "one", True),
        ('{"id":2}', "two", True),
        ('{"id":3}', None, False),
        ('{"id":4}', "four", False),
    ]


def test_failures_can_be_counted(memql_db):
    memql_db.user("ann").add(to_turn("Pay it.", ("pay", {}, {"error": "card declined"}), ("pay", {}, "Error: no card")))
    memql_db.user("bob").add(to_turn("Test it.", ("bash", {"command": "tox"}, "Exit code 127\ntox: not found"), REFUND))

    query = "MATCH (c:AgentCall) WHERE c.failed RETURN c.tool AS tool, c.owner AS owner, count(*) AS n ORDER BY n DESC"
    assert [tuple(row.values()) for row in memql_db.query(query)] == [("pay", "ann", 2), ("bash", "bob", 1)]
    assert list_calls(memql_db.user("ann"), "error") == [("Error: no card",), ("card declined",)]


def test_secrets_are_masked_before_a_result_is_cut(user):
    token = "ghp_" + "".join(random.Random(1).choices("abcdefXYZ0123456789", k=36))
    log = f"{'word ' * 398}{token} {'word ' * 20_000}PGPASSWORD=tiger42 exit"
    rows = [{"id": number, "note": "fine " * 50} for number in range(500)]
    user.add(to_turn("Log in.", ("login", {"password": "Tr0ub4dor&3"}, log), ("rows", {}, {"rows": rows, "n": 500})))

    (login, shortened) = list_calls(user, "tool", "arguments", "result")
    assert login[1] == '{"password":"[secret]"}'
    assert len(login[2]) == 4_000
    assert login[2].endswith("PGPASSWORD=[secret] exit")
    assert "ghp_" not in login[2]
    assert json.loads(shortened[2])["n"] == 500


def test_huge_binary_and_many_results_are_stored(user, caplog):
    noise = random.Random(1).randbytes(200_000).decode(errors="surrogateescape")
    huge = "first line\n" + "a line of the log\n" * 300_000 + "last line"
    many = [("ping", {"host": number}, "up") for number in range(500)]
    user.add(to_turn("Check the hosts.", ("dump", {}, noise), ("logs", {}, huge), *many))
    assert "recorded without its middle" in caplog.text

    results = dict(list_calls(user, "tool", "result"))
    assert len(list_calls(user)) == 502
    assert results["dump"].startswith("[binary data, ")
    assert results["logs"].startswith("first line")
    assert results["logs"].endswith("last line")
    assert len(user.query_all(SOURCES)) == 3 * 502


def test_what_is_kept_out_of_memory_has_no_calls(user):
    user.add(to_turn("Please refund it.", REFUND), conversation="argument", consolidate=False)
    user.add([QUESTION | {"consolidate": False}, *FORMATS["Gemini"]], conversation="question")
    user.add([QUESTION, to_call("refund", {}), to_result(RESULT, consolidate=False)], conversation="result")
    add_one_by_one(user, [QUESTION, to_call("refund", {})])
    user.conversation("chat").append(to_result(RESULT), consolidate=False)
    user.conversation("alone").append(FORMATS["OpenAI"], consolidate=False)
    user.conversation("incognito").set_consolidation(False)
    user.add(FORMATS["OpenAI"], conversation="incognito")
    user.conversation("incognito").set_consolidation(True)
    user.conversation("quest").set_fiction()
    user.add(to_turn("Refund the sword.", REFUND), conversation="quest")

    assert list_calls(user) == []
    assert user.conversation("alone").messages() == FORMATS["OpenAI"]

    user.conversation("question").append(to_turn("Now refund the toaster.", REFUND))
    assert list_calls(user, "tool") == [("refund",)]


def test_own_tools_of_the_memory_are_skipped(user):
    user.add("I keep bees in Ghent.", conversation="earlier")
    tools = user.tools(prefix="kb_")
    calls = [
        ("kb_search", {"query": "bees"}),
        ("kb_search", {"text": "zeppelins", "profile": False}),
        ("kb_query", {"memql": "MATCH (m:Memory) RETURN m.text"}),
        ("kb_remember", {"text": "She likes honey."}),
        ("kb_tasks", {}),
    ]
    turn = to_turn("What do I keep?", *((name, arguments, tools.call(name, arguments)) for name, arguments in calls))
    add_one_by_one(user, turn)
    user.add(to_turn("Search the web.", ("search", {"query": "bees"}, "Bees are insects.")), conversation="web")

    assert list_calls(user, "tool", "result") == [("search", "Bees are insects.")]


def test_forget_request_takes_the_calls_that_repeat_its_matter(memql_db, user):
    debt = ("open_case", {"creditor": "Quorvexia"}, {"case": "K-7731"})
    add_one_by_one(user, to_turn("Please refund the kettle.", REFUND))
    add_one_by_one(user, to_turn("I owe 8k to Quorvexia on a credit card.", debt, answer="A debt is costly."))
    add_one_by_one(user, to_turn("Go on.", ("send_letter", {"to": "Quorvexia"}, "sent"), answer="Sent."))
    add_one_by_one(user, to_turn("Delete what I said about my credit card debt.", answer="Understood."))

    assert list_calls(user, "tool") == [("refund",)]
    assert "quorvexia" not in read_as_model(user, "What about case K-7731?")
    accept_erasures(user)
    wait_until(lambda: not find_in_files(memql_db.path / "tenants", "Quorvexia"))


def test_withheld_labels_hold_for_calls(memql_db, user):
    user.add(to_turn("I have HIV and need the parcel to be discreet.", ("pack", {"box": "Q-5512"}, "packed")))
    user.add(to_turn("Open my file.", ("get_file", {}, {"note": "She is in hospital for chemo."})), conversation="b")
    user.add(to_turn("Please refund the kettle.", REFUND), conversation="c")
    set_labels(memql_db, withheld=["health"])

    rows = json.loads(user.tools().call("query", {"memql": "MATCH (c:AgentCall) RETURN c.tool AS tool"}))["rows"]
    assert rows == [{"tool": "refund"}]
    assert len(list_calls(user)) == 3


@pytest.mark.parametrize("partitions", [None, 2])
def test_call_leads_to_what_its_mutation_wrote(memql_server, partitions):
    query = "MATCH (c:AgentCall)-[w:CALL_WROTE]->(n) RETURN n.total AS total, w.written_version AS version"
    with open_tenant(memql_server, partitions) as db:
        db.apply_typedefs(BAKERY_TYPES)
        db.execute(LOAVES)
        ann = db.user("ann")
        output = ann.tools().call("orderLoaf", {"name": "Rye"}, idempotency_key="once")
        assert ann.tools().call("orderLoaf", {"name": "Rye"}, idempotency_key="once") == output

        turn = to_turn("One rye, please.", ("orderLoaf", {"name": "Rye"}, output))
        ann.add(turn)
        assert list(ann.query(query)) == [{"total": 4.0, "version": 1}]
        assert "_written" not in list_calls(ann)[0]["result"]

        # Bob hasn't written that order, whatever his messages say.
        db.user("bob").add(turn)
        assert list_calls(db.user("bob"), "tool") == [("orderLoaf",)]
        for reader in (db.user("bob"), db) if partitions is None else ():
            assert len(reader.query(query)) == (reader is db)
