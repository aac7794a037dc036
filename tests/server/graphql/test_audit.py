"""The audit log: every command that changed something the reader may see, with its principal and reason, and nothing
else."""

from typing import Any

from engine.model.principal import Principal
from tests.harness.clients.statements import run_statement

AUDIT = """
    query (
        $target: ID, $actor: String, $command: String, $since: DateTime, $until: DateTime,
        $first: Int, $after: String, $last: Int, $asOf: AsOf
    ) {
        audit(
            target: $target, actor: $actor, command: $command, since: $since, until: $until,
            first: $first, after: $after, last: $last, asOf: $asOf
        ) {
            totalCount pageInfo { hasNextPage endCursor }
            nodes {
                position recordedAt actor command reason statement undonePositions
                changes {
                    action id name reason
                    node { id ... on Memory { text version } ... on Relation { kind version } }
                    before { ... on Memory { text version } }
                }
            }
        }
    }
"""


async def make_changes(caller: Any) -> tuple[str, str, str]:
    """Correct, link and supersede a memory, and declare a label. Return the ids of the memory, of its successor and
    of the relation."""
    (memory,) = (await caller.do("remember", text="one"))["ids"]
    await caller.do("correctItem", id=memory, set={"text": "two"}, reason="a slip")
    (successor,) = (await caller.do("remember", text="other", domain="ORGANIZATION"))["ids"]
    (relation,) = (await caller.do("link", source={"id": memory}, kind="ABOUT", target={"id": successor}))["ids"]
    await caller.do("supersedeItem", id=memory, by={"id": successor}, reason="better")
    await caller.do("declareLabel", label="Urgent")
    return memory, successor, relation


async def read_audit(caller: Any, **arguments: Any) -> list[dict[str, Any]]:
    page = (await caller.ask(AUDIT, None, **arguments))["audit"]
    assert page["totalCount"] >= len(page["nodes"])
    nodes: list[dict[str, Any]] = page["nodes"]
    return nodes


async def test_audit_has_every_record(caller: Any) -> None:
    """The latest is first. Each change has the version before and after it."""
    memory, _, _ = await make_changes(caller)
    nodes = await read_audit(caller)
    assert [(node["position"], node["command"]) for node in nodes] == [
        (6, "declareLabel"), (5, "supersedeItem"), (4, "link"), (3, "remember"), (2, "correctItem"), (1, "remember"),
    ]  # fmt: skip
    assert nodes[0]["changes"] == [
        {"action": "DECLARED", "id": None, "name": "Urgent", "reason": None, "node": None, "before": None}
    ]
    superseded, linked = nodes[1]["changes"]
    if superseded["action"] == "LINKED":
        superseded, linked = linked, superseded
    assert (superseded["action"], superseded["id"], superseded["reason"]) == ("SUPERSEDED", memory, "better")
    assert linked["node"]["kind"] == "SUPERSEDES"
    assert nodes[1]["reason"] == "better"
    (corrected,) = nodes[4]["changes"]
    assert (corrected["action"], corrected["node"]["text"], corrected["before"]) == (
        "CORRECTED", "two", {"text": "one", "version": 1},
    )  # fmt: skip
    assert {node["actor"] for node in nodes} == {"local"}
    assert [node["position"] for node in await read_audit(caller, asOf={"position": 2})] == [2, 1]


async def test_entry_has_no_reason_that_the_caller_did_not_give(caller: Any) -> None:
    (source,) = (await caller.do("remember", text="one"))["ids"]
    (derived,) = (await caller.do("remember", text="two"))["ids"]
    await caller.do("link", source={"id": derived}, kind="DERIVED_FROM", target={"id": source})
    await caller.do("forgetItem", id=source)
    entry = (await read_audit(caller))[0]
    assert entry["reason"] is None
    assert [change["id"] for change in entry["changes"] if change["reason"]][:1] == [derived]


async def test_audit_is_filtered_by_target_actor_and_command(caller: Any) -> None:
    """The changes of an item include those of its relations."""
    memory, successor, relation = await make_changes(caller)
    ben = caller.acting_as(Principal("usr_ben", admin=True))
    await ben.do("correctRelation", id=relation, weight=0.5)
    for arguments, expected in (
        ({"target": memory}, [7, 5, 4, 2, 1]),
        ({"target": successor}, [7, 5, 4, 3]),
        ({"target": relation}, [7, 4]),
        ({"target": "mem_nobody"}, []),
        ({"actor": "usr_ben"}, [7]),
        ({"actor": "local", "command": "remember"}, [3, 1]),
        ({"target": memory, "command": "correctItem"}, [2]),
        ({"command": "Forget"}, []),
    ):
        assert [node["position"] for node in await read_audit(caller, **arguments)] == expected, arguments
    await ben.http.aclose()


async def test_audit_has_erasures_but_no_erased_content(caller: Any) -> None:
    """Also if the item had been retired before."""
    memory, _, _ = await make_changes(caller)
    await caller.do("erase", selection={"ids": [memory]}, reason="asked to")
    nodes = await read_audit(caller, target=memory)
    assert nodes[0]["command"] == "erase"
    assert nodes[0]["changes"][-1] | {"node": None} == {
        "action": "ERASED", "id": memory, "name": None, "reason": None, "node": None, "before": None,
    }  # fmt: skip
    assert "two" not in repr(nodes)
    assert nodes[-1]["changes"][0]["node"]["text"] is None


async def test_audit_is_filtered_by_time(caller: Any) -> None:
    """`since` is included, `until` is not."""
    await make_changes(caller)
    times = {node["position"]: node["recordedAt"] for node in await read_audit(caller)}
    for arguments, expected in (
        ({"since": times[3]}, [6, 5, 4, 3]),
        ({"until": times[3]}, [2, 1]),
        ({"since": times[2], "until": times[5], "command": "remember"}, [3]),
        ({"since": "2100-01-01"}, []),
        ({"until": "2000-01-01"}, []),
    ):
        assert [node["position"] for node in await read_audit(caller, **arguments)] == expected, arguments


async def test_audit_names_the_record_that_was_undone(caller: Any) -> None:
    await make_changes(caller)
    await caller.do("undo", position=5)
    undo, previous = (await read_audit(caller))[:2]
    assert (undo["undonePositions"], previous["undonePositions"]) == ([5], [])


async def test_pages_of_the_audit_are_read_at_one_position(caller: Any) -> None:
    """Records that are written between two pages are not on any of them."""
    await make_changes(caller)
    positions: list[int] = []
    after, has_more = None, True
    while has_more:
        page = (await caller.ask(AUDIT, None, first=4, after=after))["audit"]
        positions += [node["position"] for node in page["nodes"]]
        has_more, after = page["pageInfo"]["hasNextPage"], page["pageInfo"]["endCursor"]
        await caller.do("remember", text="later")
    assert positions == [6, 5, 4, 3, 2, 1]
    assert [node["position"] for node in await read_audit(caller, last=1)] == [1]


async def test_audit_is_limited_to_visible_changes(caller: Any) -> None:
    """This applies to records, changes, relations and counts. The text of a statement is visible only to its author and
    to administrators."""
    memory, successor, relation = await make_changes(caller)
    statement = (
        'MATCH (m:Memory {text: "other"}) REMEMBER (n:Memory {text: "secret"}) LINK (n)-[:ABOUT]->(m) '
        "CORRECT m SET m.importance = 0.5 RETURN n.text"
    )
    selection = "__typename ... on MemqlError { problems { rendered } }"
    document = f"mutation ($i: MemqlWriteInput!) {{ memqlWrite(input: $i) {{ {selection} }} }}"
    data = await caller.ask(document, None, i={"statement": statement})
    assert data["memqlWrite"]["__typename"] == "MemqlResult", data
    ben = caller.acting_as(Principal("usr_ben"))
    nodes = await read_audit(ben)
    assert [(node["position"], [each["action"] for each in node["changes"]]) for node in nodes] == [
        (7, ["CORRECTED"]), (3, ["REMEMBERED"]),
    ]  # fmt: skip
    assert nodes[0]["statement"] is None
    assert "secret" not in repr(nodes)
    for target in (memory, relation):
        assert await read_audit(ben, target=target) == []
    assert (await read_audit(caller))[0]["statement"] == statement
    assert len(await read_audit(ben, target=successor)) == 2
    await ben.http.aclose()


async def test_changes_are_counted_and_paged(caller: Any) -> None:
    """Counts have only what the reader sees, and no label of what was erased."""
    await run_statement(
        caller, "CREATE (:Quay {domain: 'organization'})<-[:MOORS_AT]-(:Boat {name: 'Tern'})-[:TOWS]->(:Boat)"
    )
    query = """query ($offset: Int!) { audit(command: "memqlWrite") { nodes {
        counts { action kind count } all: changes { id } page: changes(first: 2, offset: $offset) { id }
        nodes: changes(withoutRelations: true) { id node { ... on Item { labels } } }
    } } }"""

    async def read_record(reader: Any) -> tuple[dict[str, Any], dict[str, int]]:
        (record,) = (await reader.ask(query, None, offset=1))["audit"]["nodes"]
        return record, {each["kind"]: each["count"] for each in record["counts"]}

    record, counts = await read_record(caller)
    assert counts == {"Quay": 1, "Boat": 2, "MOORS_AT": 1, "TOWS": 1}
    assert (len(record["all"]), record["page"], len(record["nodes"])) == (5, record["all"][1:3], 3)
    ben = caller.acting_as(Principal("usr_ben"))
    assert (await read_record(ben))[1] == {"Quay": 1}
    await ben.http.aclose()
    quay = next(each["id"] for each in record["nodes"] if each["node"]["labels"] == ["Quay"])
    await caller.do("erase", selection={"ids": [quay]}, reason="asked to")
    assert "Quay" not in repr(await read_record(caller))
    refused = await caller.http.post("/graphql", json={"query": query, "variables": {"offset": -1}})
    assert "can't be negative" in refused.text
