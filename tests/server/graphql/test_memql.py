"""MemQL queries through GraphQL: rows with their items, limited to what the caller may see, and errors with their
location."""

from collections.abc import Callable
from typing import Any

import pytest

from engine.model.principal import Principal

MEMQL_QUERY = """
    query ($query: String!, $params: JSON, $atLeast: Position) {
        memql(query: $query, params: $params, atLeast: $atLeast) {
            __typename
            ... on MemqlResult {
                columns { name type } rows position notices plan
                nodes {
                    id ... on Memory { text sources { content } relations { totalCount } provenance { command } }
                }
            }
            ... on MemqlError { problems { code message line column length hint rendered } }
            ... on Error { message problems { code place hint } }
        }
    }
"""
SAVED_QUERIES = """{ items(kinds: ["SavedQuery"]) { nodes {
    id owner version ... on SavedQuery { name query parameters description } } } }"""


async def run_query(caller: Any, query: str, /, at_least: int | None = None, **params: Any) -> Any:
    return (await caller.ask(MEMQL_QUERY, None, query=query, params=params, atLeast=at_least))["memql"]


async def record_drinks(caller: Any) -> tuple[list[str], int]:
    """Record three events, a memory of each, and a person whom one memory mentions. Return the ids of the memories and
    the last position."""
    events = await caller.do("recordEvents", stream={"key": "talk"}, events=[{"content": f"tea {n}"} for n in range(3)])
    ids = []
    for n, event in enumerate(events["ids"]):
        links = [{"kind": "DERIVED_FROM", "target": {"id": event}}]
        ids += (await caller.do("remember", text=f"tea {n}", importance=n / 4, links=links))["ids"]
    (person,) = (await caller.do("rememberEntity", name="Ada"))["ids"]
    receipt = await caller.do("link", source={"id": ids[1]}, kind="MENTIONS", target={"id": person})
    return ids, receipt["position"]


async def test_result_has_rows_and_their_items(caller: Any) -> None:
    """Columns have types, rows are JSON, and each item is listed once, with every field of its type."""
    ids, position = await record_drinks(caller)
    query = """
        MATCH (m:Memory)-[:MENTIONS]->(e:Entity)
        WHERE m.importance >= $minimum
        RETURN m, e.name AS who, m.importance AS weight, m.valid_from < $till AS early, m AS again
    """
    result = await run_query(caller, query, position, minimum=0.25, till="2100-01-01T00:00:00Z")
    assert result["__typename"] == "MemqlResult", result
    assert [column["name"] for column in result["columns"]] == ["m", "who", "weight", "early", "again"]
    assert [column["type"] for column in result["columns"]][:3] == ["node", "string", "float"]
    (row,) = result["rows"]
    assert (row[0]["id"], row[0]["kind"], row[0]["text"], *row[1:4]) == (ids[1], "Memory", "tea 1", "Ada", 0.25, True)
    assert result["nodes"] == [
        {
            "id": ids[1], "text": "tea 1", "sources": [{"content": "tea 1"}], "relations": {"totalCount": 2},
            "provenance": {"command": "remember"},
        }
    ]  # fmt: skip
    assert (result["position"], result["notices"], result["plan"]) == (position, [], None)


async def test_search_clause_finds_new_items(caller: Any) -> None:
    """It waits for the given position. Nulls are values of a row."""
    ids, position = await record_drinks(caller)
    query = "SEARCH m:Memory MATCHES $q WHERE m.importance > 0.1 LIMIT 5 SCORE AS s RETURN m.id AS id, m.category AS c"
    result = await run_query(caller, query, position, q="tea")
    assert sorted(result["rows"]) == sorted([[ids[1], None], [ids[2], None]])


async def test_errors_have_a_location(caller: Any) -> None:
    """As line, column and length for editors, and as text for people."""
    await record_drinks(caller)
    result = await run_query(caller, "MATCH (m:Memory)\nWHERE m.txet = 'tea'\nRETURN m")
    assert result["__typename"] == "MemqlError"
    (problem,) = result["problems"]
    assert (problem["code"], problem["line"], problem["column"], problem["length"]) == ("Q102", 2, 9, 4)
    assert "text" in problem["hint"]
    assert problem["rendered"].splitlines()[2] == "2 | WHERE m.txet = 'tea'"
    for query, code in (("MATCH (m", "Q0"), ("RETURN $missing", "Q2"), ("", "Q0")):
        (problem,) = (await run_query(caller, query))["problems"]
        assert problem["code"].startswith(code), problem
        assert problem["rendered"].startswith("error[Q")


async def test_errors_outside_the_query_have_their_usual_types(open_server: Callable[..., Any]) -> None:
    """An unknown tenant, parameters that are not a map, a position that is not reached, and a result above the
    limit."""
    async with open_server(limits={"wait_ms": 50}, requests={"rows": 2}) as caller:
        missing = (await caller.ask(MEMQL_QUERY, "unknown", query="RETURN 1"))["memql"]
        assert (missing["__typename"], missing["problems"][0]["code"]) == ("NotFound", "NOT_FOUND")
        await record_drinks(caller)
        invalid = (await caller.ask(MEMQL_QUERY, None, query="RETURN 1", params=[1]))["memql"]
        assert (invalid["__typename"], invalid["problems"][0]["place"]) == ("InvalidInput", "params")
        unavailable = await run_query(caller, "RETURN 1", 99)
        assert (unavailable["__typename"], unavailable["problems"][0]["code"]) == ("Unavailable", "NOT_YET")
        too_large = await run_query(caller, "MATCH (m:Memory) RETURN m")
        assert too_large["__typename"] == "LimitExceeded"
        assert "`requests.rows`" in too_large["message"]


async def test_query_reads_only_visible_items(caller: Any) -> None:
    """This applies to rows, counts and relations."""
    await record_drinks(caller)
    await caller.do("remember", text="for all", domain="ORGANIZATION")
    ben = caller.acting_as(Principal("usr_ben"))
    assert (await run_query(ben, "MATCH (m:Memory) RETURN m.text AS t"))["rows"] == [["for all"]]
    assert (await run_query(ben, "MATCH (n) RETURN count(*) AS n"))["rows"] == [[1]]
    assert (await run_query(ben, "MATCH (a)-[r]->(b) RETURN count(r) AS n"))["rows"] == [[0]]
    assert (await run_query(caller, "MATCH (a)-[r]->(b) RETURN count(r) AS n"))["rows"] == [[4]]
    await ben.http.aclose()


@pytest.mark.slow
async def test_query_can_be_explained_and_read_as_of_a_time(caller: Any) -> None:
    """EXPLAIN returns only the plan. AS OF is a part of the query."""
    await record_drinks(caller)
    receipt = await caller.do("remember", text="later")
    result = await run_query(caller, "EXPLAIN MATCH (m:Memory) RETURN m")
    assert result["rows"] == []
    assert "Memory" in result["plan"]
    current = await run_query(caller, "MATCH (m:Memory) RETURN count(*) AS n", receipt["position"])
    assert current["rows"] == [[4]]
    recorded_at = (await caller.ask("{ memories { nodes { recordedAt } } }"))["memories"]["nodes"][2]["recordedAt"]
    earlier = await run_query(caller, "AS OF $moment MATCH (m:Memory) RETURN count(*) AS n", moment=recorded_at)
    assert earlier["rows"] == [[3]]


async def test_plan_is_returned_as_a_tree(caller: Any) -> None:
    """Each step names its parent and its store. PROFILE adds the rows and times; without a plan there are no steps."""
    await record_drinks(caller)
    query = """query ($query: String!) { memql(query: $query) { ... on MemqlResult {
        planNodes {
            number parent depth operator detail engine time visibility filtering searchVariables rows ms totalMs
        }
    } } }"""

    async def read_steps(text: str) -> Any:
        return (await caller.ask(query, None, query=text))["memql"]["planNodes"]

    match_query = "MATCH (m:Memory) WHERE EXISTS { (m)-[:MENTIONS]->(:Entity) } RETURN m.text"
    profile = await read_steps(f"PROFILE {match_query}")
    assert [step["number"] for step in profile] == list(range(len(profile)))
    steps_by_number = {step["number"]: step for step in profile}
    assert profile[0]["parent"] is None
    assert all(steps_by_number[step["parent"]]["depth"] == step["depth"] - 1 for step in profile[1:])
    assert {step["operator"]: step["engine"] for step in profile}["Expand"] == "adjacency"
    (scan,) = (step for step in profile if step["operator"] == "Scan")
    assert (scan["rows"], scan["time"], scan["detail"]) == (3, "now", "(m:Memory)")
    assert all(0 <= step["ms"] <= step["totalMs"] for step in profile)
    assert [step["rows"] for step in await read_steps(f"EXPLAIN {match_query}")] == [None] * len(profile)
    assert await read_steps(match_query) == await read_steps(f"EXPLAIN BOUND {match_query}") == []


TIME_QUERY = """
    query ($query: String!, $asOf: AsOf, $validAt: DateTime, $first: Int) {
        memql(query: $query, asOf: $asOf, validAt: $validAt, first: $first) {
            __typename
            ... on MemqlResult { rows truncated position columns { name type nullable fullType } nodes { id } }
            ... on MemqlError { problems { code } }
            ... on Error { problems { code place } }
        }
    }
"""


async def test_query_is_read_at_the_given_time(caller: Any) -> None:
    """Like every other read. AS OF within the query can't go beyond the position of the argument."""
    await caller.do("remember", text="tea", validFrom="2026-01-01", validTo="2026-02-01")
    (id_,) = (await caller.do("remember", text="rain"))["ids"]
    await caller.do("correctItem", id=id_, set={"text": "snow"})
    query = "MATCH (m:Memory) RETURN m.text AS text ORDER BY text"
    for arguments, rows in (
        ({}, [["snow"]]),
        ({"asOf": {"position": 2}}, [["rain"]]),
        ({"validAt": "2026-01-15"}, [["tea"]]),
        ({"asOf": {"time": "2026-01-01"}}, []),
        ({"asOf": {"position": 2}, "query": f"AS OF '2099-01-01' {query}"}, [["rain"]]),
    ):
        result = (await caller.ask(TIME_QUERY, None, **({"query": query} | arguments)))["memql"]
        assert result.get("rows") == rows, (arguments, result)
    query = "MATCH (m:Memory) RETURN m.strength"
    result = (await caller.ask(TIME_QUERY, None, query=query, asOf={"position": 2}))["memql"]
    assert result["__typename"] == "MemqlError", "state values have no versions"


async def test_truncated_result_is_marked(caller: Any) -> None:
    for n in range(3):
        await caller.do("remember", text=f"m{n}")
    query = "MATCH (m:Memory) RETURN m, m.text AS text, 1 AS one ORDER BY text"
    result = (await caller.ask(TIME_QUERY, None, query=query, first=2))["memql"]
    assert (len(result["rows"]), len(result["nodes"]), result["truncated"]) == (2, 2, True)
    assert result["columns"] == [
        {"name": "m", "type": "node", "nullable": False, "fullType": "Memory"},
        {"name": "text", "type": "string", "nullable": True, "fullType": "string?"},
        {"name": "one", "type": "integer", "nullable": False, "fullType": "integer"},
    ]
    assert (await caller.ask(TIME_QUERY, None, query=query, first=3))["memql"]["truncated"] is False
    invalid = (await caller.ask(TIME_QUERY, None, query=query, first=-1))["memql"]
    assert invalid["problems"] == [{"code": "INVALID_VALUE", "place": "first"}]


async def test_statement_is_described_without_running_it(caller: Any) -> None:
    """A statement that writes changes nothing when it is described or explained."""
    await caller.do("remember", text="tea")
    query = """
        query ($query: String!) {
            memqlDescribe(query: $query) {
                ... on MemqlDescription {
                    parameters { name type optional inferred } columns { name fullType } rows statementType
                    kinds labels relations properties warnings
                }
                ... on MemqlError { problems { code line column } }
            }
            memqlExplain(query: $query) {
                ... on MemqlPlan { text estimatedRows nodes { operator rows } }
                ... on MemqlError { problems { code line column } }
            }
        }
    """
    text = "MATCH (m:Memory {id: $id})-[:MENTIONS]->(e) WHERE e.name = $name::string RETURN m.text AS text LIMIT 1"
    data = await caller.ask(query, None, query=text)
    description = data["memqlDescribe"]
    assert {each["name"]: each["type"] for each in description["parameters"]} == {"id": "string", "name": "string"}
    assert (description["rows"], description["statementType"]) == ("AT_MOST_ONE", "READ")
    assert description["columns"] == [{"name": "text", "fullType": "string?"}]
    assert description["relations"] == ["MENTIONS"]
    assert "Project" in {node["operator"] for node in data["memqlExplain"]["nodes"]}
    assert all(node["rows"] is None for node in data["memqlExplain"]["nodes"])
    data = await caller.ask(query, None, query='REMEMBER (m:Memory {text: "x"}) RETURN m')
    assert data["memqlDescribe"]["statementType"] == "WRITE"
    data = await caller.ask(query, None, query="MATCH (m:Memroy) RETURN m")
    assert data["memqlDescribe"] == data["memqlExplain"]
    assert data["memqlDescribe"]["problems"][0]["line"] == 1
    assert (await caller.ask("{ memories { totalCount } position }")) == {"memories": {"totalCount": 1}, "position": 1}


async def test_queries_are_saved_privately_or_for_everybody(caller: Any) -> None:
    """Saved queries are items: they have an owner, a domain and a history."""
    properties = {
        "name": "by author",
        "query": "MATCH (m:Memory {author: $author}) RETURN m",
        "parameters": {"author": "Ada"},
    }
    (own, *_) = (await caller.do("rememberItem", kind="SavedQuery", properties=properties))["ids"]
    (shared, *_) = (
        await caller.do("rememberItem", kind="SavedQuery", properties={"query": "RETURN 1"}, domain="ORGANIZATION")
    )["ids"]
    await caller.do("correctItem", id=own, set={"description": "What somebody said."})
    nodes = (await caller.ask(SAVED_QUERIES))["items"]["nodes"]
    assert nodes[1] == {"id": own, "owner": "local", "version": 2, "description": "What somebody said.", **properties}
    shared_nodes = (await caller.acting_as(Principal("somebody")).ask(SAVED_QUERIES))["items"]["nodes"]
    assert [node["id"] for node in shared_nodes] == [shared]
    error = await caller.refused("rememberItem", kind="SavedQuery", properties={"name": "without a query"})
    assert error["problems"][0]["place"] == "query"
