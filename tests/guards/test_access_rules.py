"""Each role tries each door against each rule. What counts is the data afterwards, as an administrator reads it.

A mutation, tool or route that writes must be in `DOORS`, or else in `WITHOUT_NODES`.
"""

import itertools
import json
from collections.abc import Callable
from types import SimpleNamespace
from typing import NamedTuple

import pytest
from typer.testing import CliRunner

import memql
from server.cli.main import app
from server.graphql.types.mutations import MUTATIONS
from server.http.rest import api
from server.http.rest.mem0 import handlers
from tests.harness.film_shop import KeyHolder, create_holder, open_http
from tests.harness.partitions import open_tenant

pytestmark = pytest.mark.slow

WAIT = "{ position(waitForMemories: true) }"
SERVERS = {"service", "admin"}
STAFF = {*SERVERS, "member", "curator"}
OWNERS = {"owner", "service for owner", "owner's agent"}
TEAM = {"teammate"}
WRITERS = {*STAFF, *OWNERS, *TEAM, "stranger"}
ROLES = sorted({*WRITERS, "reader", "contributor"})
"""The last two have the owner's ID, and lack the scope to write."""


class Rule(NamedTuple):
    """The directives of a type and of its field `text`, and who may do what with a node of the owner or the team."""

    directives: str
    create: set[str]
    update: set[str]
    delete: set[str]
    field_directives: str = ""
    update_text: set[str] | None = None


MEMBERS = {*STAFF, "owner's agent"}
RULES = {
    "Film": Rule("@node(domain: ORGANIZATION)", MEMBERS, MEMBERS, MEMBERS),
    "Order": Rule(
        "@node @access(read: STAFF, create: STAFF, update: STAFF, delete: STAFF)",
        create=STAFF,
        update=STAFF,
        delete=STAFF,
        field_directives="@access(update: OWNER)",
        update_text=STAFF | OWNERS,
    ),
    "Review": Rule(
        "@node(domain: ORGANIZATION) @access(create: USER, update: OWNER, delete: OWNER)",
        create=WRITERS,
        update=STAFF | OWNERS,
        delete=STAFF | OWNERS,
    ),
    "Ticket": Rule(
        '@node @access(team: "support", read: TEAM, update: [OWNER, TEAM], delete: TEAM)',
        create=WRITERS,
        update=SERVERS | OWNERS | TEAM,
        delete=SERVERS | TEAM,
        field_directives="@access(update: TEAM)",
        update_text=SERVERS | TEAM,
    ),
    "Note": Rule('@node(team: "support") @access(create: TEAM, update: TEAM)', SERVERS | TEAM, SERVERS | TEAM, SERVERS),
}
TYPES = "type Shelf @node(domain: ORGANIZATION) { key: String! @unique }" + "".join(
    f"""
    type {label} {rule.directives} {{
        key: String! @unique
        id: String
        size: Int @range(max: 9)
        text: String {rule.field_directives}
        shelves: [Shelf!]! @relationship(type: "ON", direction: OUT)
    }}
    extend type Mutation {{
        resize{label}(key: String!): Int @tool
            @cypher(statement: "MATCH (n:{label} {{key: $key}}) SET n.size = 2 RETURN n.size")
    }}"""
    for label, rule in RULES.items()
)


def match(node):
    return f"MATCH (n:{node.label} {{key: '{node.key}'}})"


def typed(template):
    def run(caller, node):
        body = caller.post(f"mutation {{ {template % vars(node)} }}")
        assert all("code" in error["extensions"] for error in body.get("errors", ())), body

    return run


def cypher(clauses):
    return lambda caller, node: caller.execute(f"{match(node)} {clauses}")


def create_item(caller, node):
    domain = "ORGANIZATION" if "ORGANIZATION" in RULES[node.label].directives else "USER"
    caller.send("rememberItem", kind="Plain node", labels=[node.label], domain=domain, properties={"key": node.key})


def accept_own_proposal(caller, node):
    for id_ in caller.send("propose", text="Resize it", command="correctItem", input=resize(node)).get("ids", ()):
        caller.send("acceptProposal", id=id_)


def undo_resizing(caller, node):
    admin = node.world.callers["admin"]
    caller.send("undo", position=admin.send("correctItem", id=node.id, set={"size": 0})["position"])


def resize(node):
    return {"id": node.id, "set": {"size": 2}}


def call_tool(caller, node):
    document = "mutation ($input: CallToolInput!) { callTool(input: $input) { __typename } }"
    caller.post(document, "/graphql", input={"name": f"resize{node.label}", "arguments": {"key": node.key}})


def forget_by_client_tool(caller, node):
    with memql.connect(node.world.db.url, key=caller.key, http=open_http(node.world.db)) as db:
        db.user("ann").tools().call("forget", {"item": node.id, "reason": "asked"})


def run_command(caller, node, *arguments, stdin=None):
    options = ["--url", node.world.db.url, *(["--as", caller.id] if caller.headers else [])]
    result = CliRunner().invoke(app, [*arguments, *options], input=stdin, env={"MEMQL_KEY": caller.key})
    assert isinstance(result.exception, SystemExit | None), result.exception


def import_graphml(caller, node):
    graph = f'<graph edgedefault="directed"><node id="1"><data key="key">{node.key}</data></node></graph>'
    run_command(caller, node, "import", "-", "--label", node.label, stdin=f"<graphml>{graph}</graphml>")


def load_csv(caller, node):
    path = node.world.folder / "sizes.csv"
    path.write_text("size\n2\n")
    statement = (
        f"LOAD CSV WITH HEADERS FROM 'file:///{path.name}' AS row {match(node)} SET n.size = toInteger(row.size)"
    )
    script = path.with_suffix(".cypher")
    script.write_text(statement)
    run_command(caller, node, "query", str(script))


class Door(NamedTuple):
    """`right` is the field of `Rule` that says whom it admits; None for nobody. Unless `is_exact`, it may refuse more
    of them, for reasons of its own."""

    name: str
    right: str | None
    run: Callable[[KeyHolder, SimpleNamespace], object]
    is_exact: bool = True


def send(mutation, right, make_input, *, is_exact=True):
    return Door(mutation, right, lambda caller, node: caller.send(mutation, **make_input(node)), is_exact)


def route(address, right, make_body):
    method, path = address.split()

    def run(caller, node):
        assert caller.request(method, path.format(memory_id=node.id), make_body(node)).status_code < 500

    return Door(address, right, run, is_exact=False)


def tool(name, right, *, is_exact=True, **arguments):
    return Door(name, right, lambda caller, node: caller.call_tool(name, item=node.id, **arguments), is_exact)


MEM0_PATHS = ("/v1/memories/{memory_id}/", "/memories/{memory_id}")
DOORS = [
    Door("createFilm", "create", typed('create%(label)s(input: {key: "%(key)s"}) { __typename }')),
    Door("createFilms", "create", typed('create%(label)ss(input: [{key: "%(key)s"}]) { __typename }')),
    Door("upsertFilm", "create", typed('upsert%(label)s(input: {key: "%(key)s"}) { __typename }')),
    Door("updateFilm", "update", typed('update%(label)s(key: "%(key)s", input: {size: 2}) { __typename }')),
    Door("updateFilm", "update_text", typed('update%(label)s(key: "%(key)s", input: {text: "x"}) { __typename }')),
    Door("deleteFilm", "delete", typed('delete%(label)s(key: "%(key)s") { __typename }')),
    Door("resizeFilm", "update", typed('resize%(label)s(key: "%(key)s")')),
    Door("callTool", "update", call_tool, is_exact=False),  # A model doesn't see the reviews of others.
    Door("memqlWrite", "create", lambda caller, node: caller.execute(match(node).replace("MATCH", "MERGE"))),
    Door("memqlWrite", "update_text", cypher("SET n.text = 'x'")),
    Door("memqlWrite", None, cypher("SET n.size = 10")),
    Door("memqlWrite", "update", cypher("MATCH (n)-[r:ON]->() DELETE r")),
    Door("memqlWrite", "delete", cypher("DETACH DELETE n")),
    Door("rememberItem", "create", create_item),
    send("correctItem", "update", resize),
    send("correctItem", "delete", lambda node: {"id": node.id, "validTo": "2099-01-01T00:00:00Z"}, is_exact=False),
    send("writeBatch", "update", lambda node: {"atomic": True, "writes": [{"correctItem": resize(node)}]}),
    send("forgetItem", "delete", lambda node: {"id": node.id}),
    send("supersedeItem", "delete", lambda node: {"id": node.id, "by": {"id": node.shelf}}, is_exact=False),
    send("link", "update", lambda node: {"source": {"id": node.id}, "kind": "ON", "target": {"id": node.shelf}}),
    send("correctRelation", "update", lambda node: {"id": node.relation, "weight": 0.5}),
    send("forgetRelation", "update", lambda node: {"id": node.relation}),
    send("erase", "delete", lambda node: {"selection": {"ids": [node.id]}, "waitUntilPurged": False}, is_exact=False),
    Door("acceptProposal", "update", accept_own_proposal),
    Door("undo", "update", undo_resizing),
    tool("correct", "update", properties={"size": 2}, reason="asked"),
    tool("forget", "delete", reason="asked"),
    Door("forget", "delete", forget_by_client_tool, is_exact=False),
    route("POST /api/forget", "delete", lambda node: {"user": "ann", "id": node.id}),
    route("POST /api/update", "update_text", lambda node: {"user": "ann", "id": node.id, "text": "x"}),
    *(route(f"PUT {path}", "update_text", lambda _: {"text": "x"}) for path in MEM0_PATHS),
    *(route(f"DELETE {path}", "delete", lambda _: None) for path in MEM0_PATHS),
    route("PUT /v1/batch/", "update_text", lambda node: {"memories": [{"memory_id": node.id, "text": "x"}]}),
    route("DELETE /v1/batch/", "delete", lambda node: {"memories": [{"memory_id": node.id}]}),
    Door("memqlWrite", "create", import_graphml),
    Door("memqlWrite", "update", load_csv),
]
WITHOUT_NODES = {
    "They write items of the built-in kinds, or refuse all others": """
        createStream recordEvents remember rememberFact rememberInsight rememberGoal rememberTask rememberEntity
        recordAnswer rateAnswer ask propose rejectProposal pinItem undoChange putDocument removeDocument setTimeZone
        putDocuments createGrant acceptGrant revokeGrant blockSharer unblockSharer
        record_events remember_task record_answer rate_answer pin
        /api/messages /api/answers /api/memories /api/pin /api/unpin /api/undo /api/documents
        /v3/memories/add/ /v1/memories/ /memories""",
    "They only read": """
        search profile recent show query describe_types tasks analytics /api/context /api/search /api/changes /api/query
        recap lessons /api/recap /api/lessons
        /v3/memories/search/ /v2/memories/search/ /search /v3/memories/ /v2/memories/""",
    "They erase a whole user, which test_film_shop.py tries": "/api/erase /v2/entities/user/{user_id}/",
    "They administer": """
        declareRelationKind declareProperty declareLabel declarePredicate setCatalog configureTenant
        applyTypedefs changeTeam createKey rotateKey revokeKey createAccount inviteAccount resetAccount updateAccount
        deleteAccount createWebhook deleteWebhook createTenant deleteTenant restoreTenant recoverTenant rebuildStores
        updateInsights applyRetentionRules consolidate changeClusterNode moveTenant""",
}


@pytest.fixture(scope="module")
def world(memql_server, tmp_path_factory):
    with open_tenant(memql_server, None) as db, open_http(db) as http:
        db.apply_typedefs(TYPES.replace("@node(", "@node(vectors: false, ").replace("@node ", "@node(vectors: false) "))
        db.execute("CREATE (:Shelf {key: 'top'})")
        db.team("support").add("teammate")
        callers = {role: create_holder(db, http, role, role.upper()) for role in STAFF}
        callers |= {role: create_holder(db, http, "ann", role.upper()) for role in ("reader", "contributor")}
        callers |= {role: create_holder(db, http, role) for role in ("teammate", "stranger")}
        callers["owner"] = create_holder(db, http, "ann")
        callers["owner's agent"] = create_holder(db, http, "agent", "MEMBER", owners=["ann"], kind="AGENT")
        callers["service for owner"] = callers["service"].acting_for("ann")
        folder = tmp_path_factory.mktemp("imports")
        yield SimpleNamespace(db=db, callers=callers, folder=folder, keys=map(str, itertools.count()))


def create_nodes(world, label, keys):
    owner = "" if label == "Note" else ", owner: 'ann'"
    statement = f"""MATCH (s:Shelf) UNWIND $keys AS key CREATE (n:{label} {{key: key, size: 1{owner}}})-[r:ON]->(s)
        RETURN id(n) AS id, id(r) AS relation, id(s) AS shelf"""
    return [dict(row) for row in world.db.execute(statement, keys=keys)]


def read_states(world, label, keys):
    text = f"""MATCH (n:{label}) WHERE n.key IN $keys OPTIONAL MATCH (n)-[r:ON]->()
        RETURN n.key AS key, n.size AS size, provenance(n).version AS version,
            collect([id(r), r.weight]) AS relations"""
    return {row["key"]: dict(row) for row in world.db.query(text, keys=keys)}


def find_successful_roles(world, door, label):
    keys = list(itertools.islice(world.keys, len(ROLES)))
    rows = [{}] * len(keys) if door.right == "create" else create_nodes(world, label, keys)
    before = read_states(world, label, keys)
    for role, key, row in zip(ROLES, keys, rows, strict=True):
        door.run(world.callers[role], SimpleNamespace(world=world, label=label, key=key, **row))

    after = read_states(world, label, keys)
    if door.name == "undo":
        return {role for role, key in zip(ROLES, keys, strict=True) if after[key]["size"] == 1}
    return {role for role, key in zip(ROLES, keys, strict=True) if before.get(key) != after.get(key)}


@pytest.mark.parametrize("door", DOORS, ids=[f"{door.name}-{door.right}" for door in DOORS])
def test_door_admits_those_whom_the_rule_names(world, door):
    successful = {label: find_successful_roles(world, door, label) for label in RULES}
    permitted = {
        label: (getattr(rule, door.right) or rule.update) if door.right else set() for label, rule in RULES.items()
    }
    if door.is_exact:
        assert successful == permitted
    else:
        assert {label: roles & permitted[label] for label, roles in successful.items()} == successful
        assert any(successful.values()), "the door was used wrongly"


def forget_in_chat(caller, conversation):
    messages = [{"role": "user", "content": "Please forget what I said about my parcel."}]
    caller.request("POST", "/api/messages", {"user": "ann", "conversation": conversation, "messages": messages})


def forget_all_by_mem0(caller, conversation):
    caller.request("DELETE", "/v1/memories/?user_id=ann")


@pytest.mark.parametrize("forget", [forget_in_chat, forget_all_by_mem0])
def test_forgetting_a_message_takes_no_derived_node_that_its_writer_may_not_delete(world, forget):
    """Consolidation carries out a forget request with an administrator's rights, whoever has sent it."""
    conversation = next(world.keys)
    world.db.user("ann").conversation(conversation).append([{"role": "user", "content": "My parcel arrived soaked."}])
    world.db.graphql(WAIT)
    for label in RULES:
        create_nodes(world, label, [conversation])
    world.db.execute(
        """MATCH (m:Memory), (n {key: $key}) WHERE m.text CONTAINS 'soaked' AND id(n) <> id(m) AND n.size = 1
        CREATE (n)-[:DERIVED_FROM]->(m)""",
        key=conversation,
    )

    for role in ("reader", "contributor", "stranger", "teammate", *sorted(OWNERS)):
        forget(world.callers[role], conversation)
    world.db.graphql(WAIT)

    assert not world.db.user("ann").query("MATCH (m:Memory) WHERE m.text CONTAINS 'soaked' RETURN m")
    remaining = {label for label in RULES if read_states(world, label, [conversation])}
    assert remaining >= {label for label, rule in RULES.items() if rule.delete.isdisjoint(OWNERS)}


def test_table_has_every_mutation_tool_and_route(world):
    admin = world.callers["admin"]
    fields = admin.ask('{ __type(name: "Mutation") { fields(includeDeprecated: true) { name } } }')["fields"]
    response = admin.request("POST", "/mcp", {"jsonrpc": "2.0", "id": 1, "method": "tools/list"})
    tools = [definition["name"] for definition in json.loads(response.text)["result"]["tools"]]
    tools += [definition.name for definition in world.db.user("ann").tools()]

    names = {entry.name for entry in MUTATIONS} | {field["name"] for field in fields if "Film" in field["name"]}
    names |= {name for name in tools if not name.startswith("resize")}
    names |= {entry.path for entry in (*api.routes.entries, *handlers.routes.entries) if entry.method != "GET"}
    assert names == {door.name.split()[-1] for door in DOORS} | set(" ".join(WITHOUT_NODES.values()).split())
