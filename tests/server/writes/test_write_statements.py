"""MemQL statements that write, through GraphQL: by a mutation, once for each idempotency key, and previewed by a
query."""

from typing import Any

from tests.harness.clients.statements import CURATE_MUTATION, run_query, run_statement

REMEMBER_STATEMENT = """
    REMEMBER (m:Memory {text: $text})-[:ABOUT]->(e:Entity {name: $name})
    FROM $event BECAUSE 'said so' RETURN m, e.name AS who
"""


async def test_statement_returns_what_it_wrote(caller: Any) -> None:
    """With a receipt, and with the items among its rows."""
    event_receipt = await caller.do("recordEvents", stream={"key": "talk"}, events=[{"content": "I like tea"}])
    (event,) = event_receipt["ids"]
    result = await run_statement(caller, REMEMBER_STATEMENT, text="Ada likes tea", name="Ada", event=event)
    assert result["__typename"] == "MemqlResult", result
    ((memory, name),) = result["rows"]
    assert (memory["text"], name) == ("Ada likes tea", "Ada")
    assert result["receipt"] == {
        "position": result["position"], "repeated": False, "ids": result["receipt"]["ids"]
    }  # fmt: skip
    assert result["receipt"]["ids"][0] == memory["id"]
    (node,) = result["nodes"]
    assert node["provenance"] == {"command": "memqlWrite", "reason": "said so"}
    assert node["sources"] == [{"content": "I like tea"}]


async def test_statement_can_create_the_tenant(caller: Any) -> None:
    """Like every other mutation."""
    result = await run_statement(caller, "REMEMBER (m:Memory {text: 'first'})")
    assert result["rows"] == [[1, 0, 0, 0, 0]]
    assert [column["name"] for column in result["columns"]] == [
        "remembered", "linked", "corrected", "superseded", "forgotten",
    ]  # fmt: skip
    assert result["position"] == result["receipt"]["position"] == 1


async def test_query_field_refuses_to_write(caller: Any) -> None:
    """The hint names the mutation, also if the tenant does not exist yet."""
    first = await run_query(caller, "REMEMBER (m:Memory {text: 'x'})")
    await run_statement(caller, "REMEMBER (m:Memory {text: 'tea'})")
    second = await run_query(caller, "MATCH (m:Memory) FORGET m")
    for result in (first, second):
        (problem,) = result["problems"]
        assert (problem["code"], problem["line"]) == ("Q503", 1)
        assert "`memqlWrite`" in problem["hint"]
    assert (await run_query(caller, "MATCH (m:Memory) RETURN m.text"))["rows"] == [["tea"]]


async def test_explain_previews_the_changes(caller: Any) -> None:
    """The query and the mutation return the same preview, and neither changes anything."""
    await run_statement(caller, "UNWIND range(1, 12) AS n REMEMBER (m:Memory {text: 'tea ' + toString(n)})")
    preview = "EXPLAIN MATCH (m:Memory) FORGET m"
    by_query, by_mutation = await run_query(caller, preview), await run_statement(caller, preview)
    assert by_query == by_mutation
    assert by_query["rows"] == []
    assert by_query["receipt"] is None
    assert "would be 12 forgotten" in by_query["plan"]
    assert "… and 2 more" in by_query["plan"]
    assert (len(by_query["changes"]), by_query["changeCount"]) == (10, 12)
    assert {(each["action"], each["kind"]) for each in by_query["changes"]} == {("FORGOTTEN", "Memory")}
    assert all(
        each["id"].startswith("mem_") and each["summary"].startswith('(Memory "tea') for each in by_query["changes"]
    )
    assert (await run_query(caller, "MATCH (m:Memory) RETURN count(*) AS n"))["rows"] == [[12]]


async def test_repeated_key_returns_the_first_result(caller: Any) -> None:
    """Nothing is written again, whatever was written since."""
    await run_statement(caller, "UNWIND ['a', 'b'] AS t REMEMBER (m:Memory {text: t})")
    statement = (
        "MATCH (m:Memory) FORGET m REMEMBER (n:Insight {text: 'about ' + m.text}) RETURN m.text AS was, n.id AS id"
    )
    first = await run_statement(caller, statement, key="k")
    await run_statement(caller, "REMEMBER (m:Memory {text: 'c'})")
    repeated = await run_statement(caller, statement, key="k")
    assert not first["receipt"]["repeated"]
    assert repeated["receipt"] == first["receipt"] | {"repeated": True}
    assert repeated["rows"] == first["rows"]
    assert repeated["position"] == first["position"]
    assert (await run_query(caller, "MATCH (i:Insight) RETURN count(*) AS n"))["rows"] == [[2]]
    conflict = await run_statement(caller, "MATCH (m:Memory) FORGET m", key="k")
    assert (conflict["__typename"], conflict["problems"][0]["code"]) == ("Conflict", "KEY_REUSED")


async def test_errors_of_a_statement_have_a_place(caller: Any) -> None:
    """Those of the compiler and those of the command."""
    invalid = await run_statement(caller, "REMEMBER (m:Memory {txet: 'x'})")
    assert invalid["__typename"] == "MemqlError"
    assert [problem["code"] for problem in invalid["problems"]] == ["Q314", "Q102"]
    refusal = await run_statement(
        caller, "REMEMBER (m:Memory {text: 'x'})\nREMEMBER (n:Memory {text: 'x', confidence: 7})"
    )
    assert refusal["__typename"] == "InvalidInput"
    (problem,) = refusal["problems"]
    assert (problem["code"], problem["place"]) == ("OUT_OF_RANGE", "line 2, column 10")
    params = (await caller.ask(CURATE_MUTATION, None, input={"statement": "RETURN 1", "params": [1]}))["memqlWrite"]
    assert params["problems"][0]["code"] == "INVALID_TYPE"


async def test_mutation_accepts_a_query(caller: Any) -> None:
    """Clients that may write need not distinguish the two."""
    result = await run_statement(caller, "RETURN 1 AS one")
    assert (result["rows"], result["receipt"]) == ([[1]], None)
