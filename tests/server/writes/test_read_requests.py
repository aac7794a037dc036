"""No field that takes a query lets it write, whichever clause it uses. Plain nodes work in the other fields."""

import pytest

from tests.harness.clients.statements import run_query, run_statement

STATEMENTS = [
    "CREATE (b:Boat) RETURN b",
    "MERGE (b:Boat {id: 2}) WITH b LIMIT 0 RETURN b",
    "MATCH (b:Memory) SET b.text = 'x' RETURN b",
    "MATCH (b:Memory) REMOVE b.author RETURN b",
    "PROFILE MATCH (b) DETACH DELETE b RETURN b",
    "MATCH (b) FOREACH (i IN [1] | CREATE ()) RETURN b",
    "MATCH (b) CALL (b) { DELETE b RETURN 1 AS one } RETURN b",
    "MATCH (b:Memory) FORGET b RETURN b",
]
PROBLEMS = "{ ... on Error { problems { code } } }"
OPERATIONS = [
    f"query ($q: String!) {{ memql(query: $q) {PROBLEMS} }}",
    f"query ($q: String!) {{ memqlDiff(query: $q, from: {{position: 1}}) {PROBLEMS} }}",
    "query ($q: String!) { graph(query: $q) { nodeTotal } }",
    "query ($q: String!) { retentionPreview(rule: {query: $q}) { __typename } }",
    f"mutation ($q: String!) {{ createGrant(input: {{organization: true, query: $q}}) {PROBLEMS} }}",
]


@pytest.mark.parametrize("operation", OPERATIONS)
@pytest.mark.slow
async def test_reads_refuse_every_write(caller, operation):
    await run_statement(caller, "CREATE (:Boat {id: 1}), (:Memory {text: 'High tide at six', author: 'Ada'})")
    everything = "MATCH (n:Boat|Memory) RETURN n"
    before = (await run_query(caller, everything))["rows"]
    for statement in STATEMENTS:
        response = (await caller.post(operation, None, q=statement)).text
        assert any(code in response for code in ("Q503", "Q312", "INVALID_RULE", "INVALID_VALUE")), (
            statement,
            response,
        )
    assert (await run_query(caller, everything))["rows"] == before


async def test_graphql_reads_plain_nodes(caller):
    await run_statement(caller, "CREATE (:Boat {id: 1, name: 'Petrel', author: 5})-[:MOORS_AT {id: 2}]->(:Quay)")
    data = await caller.ask(
        """{ items(kinds: ["Plain node"], where: {labels: {has: "Boat"}}) { nodes {
               properties relations(kinds: ["MOORS_AT"]) { nodes { properties } } } }
             search(input: {text: "petrel", kinds: ["Plain node"]}) { edges { node { labels } } }
             graph(relationKinds: ["MOORS_AT"]) { nodes { label category } relations { label } } }"""
    )
    (boat,) = data["items"]["nodes"]
    assert (boat["properties"]["id"], boat["relations"]["nodes"]) == (1, [{"properties": {"id": 2}}])
    assert data["search"]["edges"] == [{"node": {"labels": ["Boat"]}}]
    assert data["graph"]["nodes"][0] == {"label": "Petrel", "category": "Boat"}
    assert data["graph"]["relations"] == [{"label": "MOORS_AT"}]
