"""The rules hold on every transport and with several processes, and the commands and REST routes work with them."""

import json

import httpx
import pytest
from typer.testing import CliRunner
from websockets.sync.client import connect as connect_socket

from server.cli.main import app
from server.graphql.execution.documents import document_id
from tests.harness.partitions import name_users, open_tenant, post, read
from tests.harness.servers.default_server import open_with_defaults
from tests.harness.servers.rest_clients import connect, create_key, service
from tests.harness.waiting import MAX_SECONDS

__all__ = ["connect", "service"]
pytestmark = pytest.mark.slow

NAMES = name_users(3)
COUNT = '{ memories(orderBy: [{property: "text", direction: DESC}]) { totalCount nodes { text } } }'
COUNTED = {"memories": {"totalCount": 3, "nodes": [{"text": name} for name in sorted(NAMES, reverse=True)]}}


@pytest.fixture(scope="module")
def two_processes(tmp_path_factory):
    """A tenant with a memory of each user, whose journals are in two processes."""
    folder = tmp_path_factory.mktemp("documents")
    (folder / "trusted.json").write_text(json.dumps({document_id(COUNT): COUNT}))
    settings = {
        "processes": 2, "embedder": "none", "fact_extractor": "rules", "requests.documents": str(folder),
        "requests.cost_per_minute": 100_000,
    }  # fmt: skip
    with open_with_defaults(settings=settings) as server, open_tenant(server, 3) as db:
        for name in NAMES:
            db.user(name).remember(name)
        yield db


def test_every_transport_gets_the_merged_answer(two_processes):
    db = two_processes
    headers = {"authorization": f"Bearer {create_key(db, 'boss', 'ADMIN')}"}
    with httpx.Client(base_url=db.url, headers=headers, trust_env=False, timeout=MAX_SECONDS) as http:
        assert http.get("/graphql", params={"query": COUNT}).json()["data"] == COUNTED
        assert http.post("/graphql", json={"documentId": document_id(COUNT)}).json()["data"] == COUNTED
        events = http.post("/graphql", json={"query": COUNT}, headers={"accept": "text/event-stream"}).text
        assert json.loads(events.split("data: ")[1].splitlines()[0])["data"] == COUNTED
    with connect_socket(f"ws{db.url[4:]}/graphql", subprotocols=["graphql-transport-ws"], proxy=None) as socket:
        socket.send(json.dumps({"type": "connection_init", "payload": headers}))
        socket.recv(30)
        socket.send(json.dumps({"type": "subscribe", "id": "1", "payload": {"query": COUNT}}))
        assert json.loads(socket.recv(30))["payload"]["data"] == COUNTED
        socket.recv(30)
        live = 'subscription { memqlLive(query: "LIVE MATCH (m:Memory) RETURN m") { __typename } }'
        socket.send(json.dumps({"type": "subscribe", "id": "2", "payload": {"query": live}}))
        assert json.loads(socket.recv(30))["payload"][0]["extensions"]["code"] == "PARTITION_REQUIRED"


def test_merged_field_is_admitted_and_charged_once(two_processes):
    db = two_processes

    def spend(**headers):
        headers["authorization"] = f"Bearer {create_key(db, f'boss{len(headers)}', 'ADMIN')}"
        with httpx.Client(base_url=db.url, headers=headers, trust_env=False, timeout=MAX_SECONDS) as http:
            limits = [http.post("/graphql", json={"query": COUNT}).headers["ratelimit"] for _ in range(2)]
        before, after = (int(each.split(";")[1][2:]) for each in limits)
        return before - after

    assert spend() == spend(**{"x-memql-partition": "home"}) > 0
    erase = f'mutation {{ erase(input: {{selection: {{owner: "{NAMES[0]}"}}}}) {{ __typename }} }}'
    assert post(db, erase, key=create_key(db, NAMES[0], "READER"))["errors"][0]["extensions"]["code"] == "FORBIDDEN"


def test_objects_of_other_processes_are_merged(two_processes):
    data = read(
        two_processes,
        """{
            users { totalCount } catalog { kinds { properties { type } } } analytics { interval totals { memories } }
            memories { aggregate { groups(by: [OWNER]) { totalCount } } } documents { totalCount }
            erasurePreview(selection: {author: "nobody"}) { isEmpty } position(waitForMemories: true)
        }""",
    )
    counts = data["users"], data["memories"]["aggregate"]["groups"], data["analytics"]["totals"]
    assert counts == ({"totalCount": 3}, {"totalCount": 3}, {"memories": 3})
    rebuild = 'mutation { rebuildStores(input: {stores: ["texts"]}) { ... on RebuildStoresPayload { stores } } }'
    assert read(two_processes, rebuild) == {"rebuildStores": {"stores": ["texts"]}}


@pytest.fixture
def run(memql_db):
    def run_command(*arguments, code=0):
        options = ["--data", str(memql_db.path), "--tenant", memql_db.tenant_name]
        result = CliRunner().invoke(app, [*map(str, arguments), *options])
        assert result.exit_code == code, result.output
        return json.loads(result.stdout) if "json" in arguments else result.output

    return run_command


def test_commands_cover_all_partitions(run, tmp_path):
    lines = [
        {"stream": "chat", "content": "I live in Lisbon.", "role": "user", "externalKey": "1"},
        {"goal": {"title": "Move", "externalKey": "move"}},
    ]
    (file := tmp_path / "chat.jsonl").write_text("".join(f"{json.dumps(each)}\n" for each in lines))
    for name in (*NAMES, NAMES[0]):
        run("import", file, "--owner", name, "--wait")
    assert [each["owner"] for each in run("streams", "--format", "json")] == NAMES[::-1]
    assert "3 events read" in run("consolidate")
    run("insights", "update")
    query = "MATCH (e:Event) RETURN e.id AS id"
    assert "--partition" in run("query", query, code=1)
    rows = run("query", query, "--partition", "each", "--format", "json")["rows"]
    assert [each["partition"] for each in rows] == ["0", "1", "2"]
    assert "Lisbon" in run("show", rows[2]["id"])
    assert "Lisbon" in run("search", "Lisbon", "--partition", f"user:{NAMES[1]}")
    assert "Lisbon" in run("context", "Where do I live?", "--as", NAMES[1])
    run("retention", "add", "goals", "MATCH (g:Goal {title: 'none'}) RETURN g", "--all-owners")
    assert [each["rule"] for each in run("retention", "apply", "--dry-run", "--format", "json")] == ["goals"]
    run("retention", "remove", "goals")
    run("erase", "--owner", NAMES[0], "--yes", "--receipt", tmp_path / "receipt")
    run("erase", "--import", file, "--owner", NAMES[1], "--yes")
    assert [each["owner"] for each in run("streams", "--format", "json")] == NAMES[2:]
    assert 3 in [each["partitions"] for each in run("tenants", "list", "--format", "json")]


def test_commands_say_which_journal_undoes_them(run, tmp_path, memql_db):
    def undo(output):
        words = output.split("memql undo ")[1].split()
        run("undo", words[0], *words[words.index("--partition") :][:2], *(words[1:3] if "--through" in words else ()))

    (types := tmp_path / "types.graphql").write_text("type Lamp @node { name: String }")
    undo(run("typedefs", "apply", types))
    assert memql_db.typedefs() is None
    (graph := tmp_path / "a.graphml").write_text(
        '<graphml xmlns="http://graphml.graphdrawing.org/xmlns"><graph edgedefault="directed">'
        '<node id="a"/><node id="b"/><edge source="a" target="b"/></graph></graphml>'
    )
    output, user = run("import", graph, "--owner", NAMES[2]), memql_db.user(NAMES[2])
    assert len(user.query("MATCH (a)-->(b) RETURN a")) == 1
    undo(output)
    assert len(user.query("MATCH (a) RETURN a")) == 0


def test_folder_is_synced_for_the_organization_and_for_a_user(run, tmp_path, users):
    (tmp_path / "hours.md").write_text("The desk opens at nine.")
    for options in (["--domain", "organization"], ["--owner", NAMES[1]]) * 2:
        run("import", tmp_path, "--sync", *options)
    assert [len(user.documents()) for user in users] == [1, 2, 1]


def test_rest_and_mem0_find_each_user(memql_db, connect, service):
    admin = connect("boss", "ADMIN")
    for name in NAMES:
        (memory,) = service.ok("POST /v3/memories/add/", messages=f"{name} likes tea", user_id=name, infer=False)[
            "results"
        ]
        assert service.ok(f"GET /v1/memories/{memory['id']}/")["user_id"] == name
        assert admin.ok(f"GET /v1/memories/{memory['id'].split('.')[0]}/")["user_id"] == name
        memql_db.user(name).remember("Imported", key=f"uuid-{name}")
        assert admin.ok(f"GET /v1/memories/uuid-{name}/")["user_id"] == name
        admin.ok(f"DELETE /v1/memories/uuid-{name}/")
        assert [each.text for each in memql_db.user(name).memories()] == [f"{name} likes tea"]
    rows = admin.ok("POST /api/query", query="MATCH (m:Memory) RETURN m.owner AS owner", all_users=True)["rows"]
    assert rows == [{"partition": str(number), "owner": name} for number, name in enumerate(NAMES)]


def test_mcp_and_imports_act_for_a_user(memql_db, connect):
    def call(client, name, **arguments):
        message = {"jsonrpc": "2.0", "id": 1, "method": "tools/call", "params": {"name": name, "arguments": arguments}}
        return client.post("/mcp", json=message, headers={"accept": "application/json, text/event-stream"}).text

    user, admin = connect(NAMES[2], "USER"), connect("boss", "ADMIN")
    call(user, "remember", text="The spare key is under the fern")
    assert "fern" in call(user, "search", query="spare key")
    assert "partitions" in call(admin, "search", query="spare key")
    line = json.dumps({"stream": "chat", "content": "I keep bees."})
    headers = {"content-type": "application/octet-stream", "x-memql-principal": NAMES[1]}
    response = admin.post("/imports", params={"name": "a.jsonl"}, content=line, headers=headers)
    assert response.status_code == 200, response.text
    assert read(memql_db, "{ events { nodes { owner } } }")["events"]["nodes"] == [{"owner": NAMES[1]}]
