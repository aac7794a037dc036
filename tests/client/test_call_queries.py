"""Calls of tools in GraphQL: their type, the ways to them, their counts, and the nodes that they have written."""

import pytest

from memql.client import InvalidInputError
from tests.harness.clients.tool_turns import to_call, to_result, to_turn
from tests.harness.partitions import open_tenant
from tests.harness.stored_kinds import DeclareKind, open_with_kinds

pytestmark = pytest.mark.slow

PAID = ("get_order", {"order": 7}, {"status": "paid"})
LOCKED = ("refund", {"order": 7}, "Error: the order is locked")
FAILED = '{properties: [{name: "failed", boolean: {eq: true}}]}'
PHONE_TYPES = """type AgentCall @node { minutes: Int! part: CallPart }
type CallWrite @node { text: String }  enum CallPart { START END }"""
NOTE_TYPES = """
type Note @node { title: String! @unique  body: String }
type Mutation {
  "Add a note."
  addNote(title: String!): Note! @tool @cypher(statement: "CREATE (n:Note {title: $title}) RETURN n")
  "Fill a note."
  fillNote(title: String!): Note! @tool @cypher(statement: "MATCH (n:Note {title: $title}) SET n.body = 'x' RETURN n")
  "Drop a note."
  dropNote(title: String!): Int! @tool @cypher(statement: "MATCH (n:Note {title: $title}) DELETE n RETURN count(*)")
}"""


def test_call_leads_to_its_events_and_back(memql_db):
    memql_db.user("ann").add([*to_turn("Refund order 7.", PAID, LOCKED)[:-1], to_call("notify", {})], conversation="c")
    memql_db.user("ann").memories()

    data = memql_db.graphql(f"""{{
        streams {{ nodes {{ failed: calls(where: {FAILED}) {{ totalCount }} calls {{ nodes {{
            tool arguments result failed error readOnly stream {{ name }}
            question {{ content }} callEvent {{ role }} resultEvent {{ role }} }} }} }} }}
        events {{ nodes {{ calls {{ totalCount }} made: calls(part: CALL) {{ nodes {{ tool }} }}
            derivedItems(exceptKinds: ["AgentCall"]) {{ kind }} }} }} }}""")

    (stream,) = data["streams"]["nodes"]
    lookup, refund, notice = stream["calls"]["nodes"]
    assert lookup == {
        "tool": "get_order",
        "arguments": '{"order":7}',
        "result": '{"status":"paid"}',
        "failed": False,
        "error": None,
        "readOnly": True,
        "stream": {"name": "c"},
        "question": {"content": "Refund order 7."},
        "callEvent": {"role": "assistant"},
        "resultEvent": {"role": "tool"},
    }
    assert (refund["failed"], refund["error"]) == (True, "Error: the order is locked")
    assert (notice["failed"], notice["result"], notice["resultEvent"]) == (None, None, None)
    assert stream["failed"] == {"totalCount": 1}

    events = data["events"]["nodes"]
    assert [event["calls"]["totalCount"] for event in events] == [3, 1, 1, 1, 1, 1]
    made = [[call["tool"] for call in event["made"]["nodes"]] for event in events]
    assert made == [[], ["get_order"], [], ["refund"], [], ["notify"]]
    assert "AgentCall" not in {item["kind"] for event in events for item in event["derivedItems"]}


@pytest.mark.parametrize("partitions", [None, 2])
def test_failures_are_counted_by_tool_and_user(memql_server, partitions):
    query = f"""{{ items(kinds: ["AgentCall"], where: {FAILED}, first: 0) {{
        aggregate {{ groups(by: [TOOL, OWNER]) {{ nodes {{ count keys {{ value }} }} }} }} }} }}"""

    def count(db):
        groups = db.graphql(query)["items"]["aggregate"]["groups"]["nodes"]
        return [(*(key["value"] for key in group["keys"]), group["count"]) for group in groups]

    with open_tenant(memql_server, partitions) as db:
        for name, calls in (("ann", [PAID, LOCKED]), ("bob", [LOCKED, LOCKED])):
            db.user(name).add(to_turn("Refund order 7.", *calls))
            db.user(name).memories()
        assert count(db) == [("refund", "bob", 2), ("refund", "ann", 1)]
        assert count(db.user("ann")) == [("refund", "ann", 1)]


def test_writes_have_the_versions_before_and_after(memql_db):
    memql_db.apply_typedefs(NOTE_TYPES)
    ann = memql_db.user("ann")
    names = ("addNote", "fillNote", "dropNote")
    calls = [(name, {"title": "Gate"}, ann.tools().call(name, {"title": "Gate"})) for name in names]
    ann.add(to_turn("Try a note.", *calls))
    ann.memories()

    query = """{ items(kinds: ["AgentCall"]) { nodes { ... on AgentCall {
        writes { deleted current { caption } before { version } after { version } } } } } }"""
    note = {"caption": "Gate"}
    assert [call["writes"] for call in ann.graphql(query)["items"]["nodes"]] == [
        [{"deleted": False, "current": note, "before": None, "after": {"version": 1}}],
        [{"deleted": False, "current": note, "before": {"version": 1}, "after": {"version": 2}}],
        [{"deleted": True, "current": note, "before": {"version": 2}, "after": None}],
    ]


@pytest.fixture
def phone_db(memql_server):
    kind = DeclareKind(name="AgentCall", prefix="phone", properties={"tool": "integer"})
    with open_with_kinds(memql_server, kind) as db:
        yield db


def test_tenant_may_have_its_own_kind_of_that_name(phone_db):
    """Its journal may have declared one."""
    ann = phone_db.user("ann")
    ann.add(["Ring me.", to_call("ring", {}), to_result("ok")])
    ann.execute("MATCH (e:Event {role: 'user'}) REMEMBER (:AgentCall {tool: 3}) FROM e")

    data = ann.graphql("""{ items(kinds: ["AgentCall"]) { nodes { __typename properties } }
        streams { nodes { calls { totalCount } } } events(first: 1) { nodes { calls { totalCount } } } }""")
    assert data["items"]["nodes"] == [{"__typename": "CustomItem", "properties": {"tool": 3}}]
    assert data["streams"]["nodes"] == data["events"]["nodes"] == [{"calls": {"totalCount": 0}}]


def test_type_definitions_may_use_the_new_names(memql_db):
    memql_db.apply_typedefs(PHONE_TYPES)
    ann = memql_db.user("ann")
    ann.graphql("mutation { createAgentCall(input: {minutes: 3, part: END}) { __typename } }", typed=True)
    ann.add(to_turn("Refund order 7.", LOCKED))
    ann.memories()

    assert list(ann.query("MATCH (c:AgentCall) RETURN c.minutes AS minutes")) == [{"minutes": 3}]
    assert ann.graphql("{ agentCalls { nodes { part } } }", typed=True) == {"agentCalls": {"nodes": [{"part": "END"}]}}
    data = ann.graphql(f"""{{ items(kinds: ["AgentCall"]) {{ nodes {{ ... on AgentCall {{ tool }} }} }}
        events(first: 1) {{ nodes {{ calls(where: {FAILED}) {{ totalCount }}
            derivedItems(exceptKinds: ["AgentCall"]) {{ id }} }} }} }}""")
    assert not any(data["items"]["nodes"])
    assert data["events"]["nodes"][0]["calls"] == {"totalCount": 0}
    assert "Refund order 7." in ann.context("What about the refund of order 7?").text


def test_type_cannot_take_the_label_of_existing_calls(memql_db):
    memql_db.user("ann").add(to_turn("Refund order 7.", LOCKED))
    memql_db.user("ann").memories()
    with pytest.raises(InvalidInputError, match="`AgentCall` is a built-in kind"):
        memql_db.apply_typedefs(PHONE_TYPES)
