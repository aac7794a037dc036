"""While one journal of a partitioned tenant can't be opened, no answer is partial, and other users go on."""

import httpx
import pytest

from tests.harness.partitions import CREATE, name_users
from tests.harness.servers.server_process import ServerProcess
from tests.harness.waiting import MAX_SECONDS

pytestmark = pytest.mark.slow

USERS = name_users(2)
REMEMBER = """mutation ($owner: String, $domain: Domain!, $text: String!) {
    remember(input: {text: $text, owner: $owner, domain: $domain}) { __typename }
}"""
MERGED_FIELDS = (
    "memories { totalCount }", "memories { nodes { id } }", "audit { nodes { actor } }",
    "consolidation { pendingEvents }", "documents { nodes { key } }", "webhooks { id }",
    "position(waitForMemories: true)",
)  # fmt: skip


@pytest.fixture(params=["shop.1", "shop"])
def server(request, tmp_path):
    """Yield a server on which the journal of the second user, or the home, is damaged."""
    server = ServerProcess(tmp_path / "data", processes=2)
    server.start()
    server.execute(CREATE, input={"name": "shop", "partitions": 2})
    server.execute(REMEMBER, "shop", text="closes at six", domain="ORGANIZATION")
    for user in USERS:
        server.execute(REMEMBER, "shop", text="tea", owner=user, domain="USER")
    server.stop()
    (server.data / "tenants" / request.param / "journal.db").write_bytes(b"damaged" * 1000)
    server.start()
    yield server
    server.stop()


def send(server, query, variables=None, **headers):
    headers = {f"x-memql-{name}": value for name, value in {"tenant": "shop", **headers}.items()}
    body = {"query": query, "variables": variables}
    return httpx.post(server.url, json=body, headers=headers, timeout=MAX_SECONDS, trust_env=False).json()


def test_merged_fields_fail_and_other_users_go_on(server):
    rows = '{ memql(query: "MATCH (m:Memory) RETURN m.text") { ... on MemqlResult { rows } } }'
    responses = [*(send(server, f"{{ {each} }}") for each in MERGED_FIELDS), send(server, rows, partition="each")]
    for response in responses:
        assert not any((response.get("data") or {}).values())
        assert response["errors"][0]["extensions"]["code"] == "JOURNAL_UNREADABLE"
    users = send(server, "{ users { nodes { id } } }")["data"]  # It needs no home.
    assert users is None or {each["id"] for each in users["users"]["nodes"]} == set(USERS)

    written = send(server, REMEMBER, {"text": "coffee", "domain": "USER"}, principal=USERS[0])
    assert written["data"] == {"remember": {"__typename": "RememberPayload"}}
    memories = send(server, "{ memories { nodes { text } } }", principal=USERS[0])["data"]["memories"]["nodes"]
    assert {each["text"] for each in memories} == {"closes at six", "tea", "coffee"}
