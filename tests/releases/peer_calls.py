"""Record the calls between the journals of a tenant, in a new format: `python -m tests.releases.peer_calls`."""

import asyncio
import json
import lzma
import tempfile
from contextlib import asynccontextmanager
from pathlib import Path
from unittest.mock import patch

from server.routing.peers import CALL_VERSION
from tests.releases.release_files import FOLDER, unpack
from tests.server.conftest import run_server

_TYPES = "type Tea @node(domain: ORGANIZATION) { name: String } type Cart @node { code: Int @unique }"
_RESULT = "{ __typename ... on Error { problems { code } } }"
_MERGED_FIELDS = (
    'memories(orderBy: [{property: "text"}]) { edges { node { text } } pageInfo { hasNextPage } }',
    "memories { aggregate { importance { avg } groups(by: [DOMAIN]) { nodes { count keys { by value } } } } }",
    "users { nodes { id } }",
    "documents { totalCount }",
    "catalog { labels }",
    "audit(first: 2) { nodes { actor partition } }",
    "analytics(interval: MONTH) { memoryUse { neverUsed { text } } embeddings { memories } }",
    "operations { partitions { name } }",
    "webhooks { id }",
    'node(id: "mem_none") { id }',
    'labelPreview(withheldLabels: ["health"]) { withheld { itemCount } }',
    'erasurePreview(selection: {owner: "user3"}) { counts { outcome kind count } }',
    'retentionPreview(rule: {query: "MATCH (m:Memory) RETURN m", allOwners: true}) { itemCount }',
)
_REQUESTS = (
    *(("/graphql", None, f"{{ {field} }}") for field in _MERGED_FIELDS),
    ("/graphql", "each", '{ memql(query: "MATCH (m:Memory) RETURN m.text") { ... on MemqlResult { rows } } }'),
    ("/graphql", None, f'mutation {{ forgetItem(input: {{id: "mem_none"}}) {_RESULT} }}'),
    ("/graphql", "home", f'mutation {{ applyTypedefs(input: {{text: "{_TYPES}"}}) {_RESULT} }}'),
    (
        "/graphql",
        "home",
        'mutation { memqlWrite(input: {statement: "MATCH (t:Tea) SET t.n = COUNT { (:Memory) }", idempotencyKey: "k"}) '
        f"{_RESULT} }}",
    ),
    ("/graphql", "home", "{ undoPreview(position: 5) { totalCount } }"),
    ("/graphql/app", None, "{ teas { totalCount } }"),
    ("/graphql/app", None, "{ cart(code: 1) { code } }"),
)
BACKGROUND_HANDLERS = "copy", "open"
"""Timers decide when these are called."""


@asynccontextmanager
async def serve_tenant(data, schema=None):
    """Yield a client of a server with the first partitioned tenant, and the server's `Peers`."""
    unpack(FOLDER / "partitions-1.tar.xz", data / "tenants")
    # A migration would take the positions that the recorded calls name.
    with patch("engine.tenant.tenant.needs_migration", return_value=False):
        async with run_server(data, schema=schema, processes=1) as caller:
            yield caller, caller._app.state.tenants.peers


async def send_request(caller, path, partition, query):
    headers = {"x-memql-partition": partition} if partition else {}
    body = (await caller.http.post(path, json={"query": query}, headers=headers)).json()
    assert "errors" not in body, body
    return body["data"]


async def record(data):
    """Return each request with its answer, and with the calls that it has caused and their responses."""
    exchanges = []
    async with serve_tenant(data) as (caller, peers):

        async def send(journal, body, is_repeatable):
            response = await peers.respond(body)
            exchanges[-1]["calls"].append([json.loads(body), json.loads(response)])
            return response

        peers.send = send
        for request in _REQUESTS:
            exchanges.append({"request": request, "calls": []})
            exchanges[-1]["answer"] = await send_request(caller, *request)
    return exchanges


if __name__ == "__main__":
    with tempfile.TemporaryDirectory() as directory:
        text = json.dumps(asyncio.run(record(Path(directory))), indent=1)
    with lzma.open(FOLDER / f"calls-{CALL_VERSION}.json.xz", "xt") as file:
        file.write(text)
