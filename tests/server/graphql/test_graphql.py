"""GraphQL over HTTP: reads after writes, versions, relations, pages, refusals, limits, and the published schema."""

import asyncio
from collections.abc import Callable
from typing import Any

import pytest
import structlog
from graphql import GraphQLSchema, build_client_schema, build_schema, get_introspection_query

from server.graphql.schema import schema_text
from tests.harness.repository import ROOT

SEARCH = """
    query ($input: SearchInput!, $first: Int! = 10, $after: String) {
        search(input: $input, first: $first, after: $after) {
            embedder notices position
            edges { score node { __typename id ... on Memory { text } } sources { id externalKey content } }
            pageInfo { hasNextPage endCursor }
        }
    }
"""


async def record_example(caller: Any) -> tuple[dict[str, Any], dict[str, Any]]:
    """Record two events, and a memory that is derived from the first. Return both receipts."""
    events = await caller.do(
        "recordEvents",
        stream={"key": "talk"},
        events=[
            {"content": "Ada: I always drink green tea.", "role": "user", "externalKey": "m1"},
            {"content": "Noted.", "role": "assistant", "replyTo": {"key": "m1"}},
        ],
    )
    memory = await caller.do(
        "remember",
        text="Ada prefers green tea to coffee.",
        tags=["drinks"],
        importance=0.7,
        links=[{"kind": "DERIVED_FROM", "target": {"id": events["ids"][0]}}],
    )
    return events, memory


async def test_search_finds_a_memory_right_after_its_write(caller: Any) -> None:
    """The search waits for the position of the receipt. The hit has the event that the memory is derived from."""
    events, memory = await record_example(caller)
    search_input = {"text": "what does Ada drink?", "kinds": ["Memory"], "atLeast": memory["position"]}
    result = (await caller.ask(SEARCH, None, input=search_input))["search"]
    (edge,) = result["edges"]
    assert (result["embedder"], len(result["notices"])) == ("none", 1)
    assert result["position"] >= memory["position"]
    assert edge["node"] == {
        "__typename": "Memory",
        "id": memory["ids"][0],
        "text": "Ada prefers green tea to coffee.",
    }
    assert edge["sources"] == [
        {"id": events["ids"][0], "externalKey": "m1", "content": "Ada: I always drink green tea."}
    ]


async def test_mutation_returns_the_written_items(caller: Any) -> None:
    """They are in the order of the input. An event with a known external key is returned, but not written again."""
    document = """
        mutation ($input: RecordEventsInput!) {
            recordEvents(input: $input) {
                ... on RecordEventsPayload {
                    position repeated ids
                    events {
                        id kind version content role domain owner validTo retiredAt stream { name } replyTo { id }
                    }
                }
            }
        }
    """
    first = {"content": "one", "externalKey": "k1"}
    events_input = {
        "stream": {"key": "talk"},
        "events": [first, {"content": "two", "replyTo": {"key": "k1"}}],
        "idempotencyKey": "a",
    }
    payload = (await caller.ask(document, None, input=events_input))["recordEvents"]
    assert [event["content"] for event in payload["events"]] == ["one", "two"]
    assert [event["id"] for event in payload["events"]] == payload["ids"]
    assert payload["events"][1]["replyTo"]["id"] == payload["ids"][0]
    assert payload["events"][0] == {
        "id": payload["ids"][0], "kind": "Event", "version": 1, "content": "one", "role": None, "domain": "USER",
        "owner": "local", "validTo": None, "retiredAt": None, "stream": {"name": "talk"}, "replyTo": None,
    }  # fmt: skip
    repeated = (await caller.ask(document, None, input=events_input))["recordEvents"]
    assert repeated == payload | {"repeated": True}
    events_input = {"stream": {"key": "talk"}, "events": [{"content": "three"}, first]}
    mixed = (await caller.ask(document, None, input=events_input))["recordEvents"]
    assert [event["content"] for event in mixed["events"]] == ["three", "one"]
    events_input = {"stream": {"key": "talk"}, "events": [first, {"content": "four"}, first, {"content": "five"}]}
    mixed = (await caller.ask(document, None, input=events_input))["recordEvents"]
    assert [event["content"] for event in mixed["events"]] == ["one", "four", "one", "five"]


async def test_earlier_versions_can_be_read(caller: Any) -> None:
    """By position or time, and in the history of the item."""
    _, memory = await record_example(caller)
    (id_,) = memory["ids"]
    receipt = await caller.do("correctItem", id=id_, set={"text": "Ada prefers black tea."}, ifVersion=1)
    query = """
        query ($id: ID!, $asOf: AsOf) {
            memory(id: $id, asOf: $asOf) { version text retiredAt history { version ... on Memory { text } } }
        }
    """
    current = (await caller.ask(query, None, id=id_))["memory"]
    assert (current["version"], current["text"]) == (2, "Ada prefers black tea.")
    assert [each["version"] for each in current["history"]] == [1, 2]
    for as_of in ({"position": memory["position"]}, {"time": memory["recordedAt"]}):
        earlier = (await caller.ask(query, None, id=id_, asOf=as_of))["memory"]
        assert (earlier["version"], earlier["text"], earlier["retiredAt"]) == (
            1,
            "Ada prefers green tea to coffee.",
            None,
        )
        assert [each["version"] for each in earlier["history"]] == [1]
    assert (await caller.ask(query, None, id=id_, asOf={"time": "2020-01-01"}))["memory"] is None
    assert receipt["ids"] == [id_]


async def test_relations_are_returned_with_both_ends(caller: Any) -> None:
    """They can be read from either end, by kind and in pages, and each is a node of its own."""
    _, memory = await record_example(caller)
    (tea,) = memory["ids"]
    entities = [(await caller.do("rememberEntity", name=name))["ids"][0] for name in ("Ada", "tea", "coffee")]
    relations = [
        (await caller.do("link", source={"id": tea}, kind="MENTIONS", target={"id": entity}, weight=0.5))["ids"][0]
        for entity in entities
    ]
    query = """
        query ($id: ID!, $after: String) {
            node(id: $id) {
                ... on Item {
                    mentioned: relations(direction: OUT, kinds: ["MENTIONS"], first: 2, after: $after) {
                        totalCount
                        edges { cursor node { id kind weight source { id } } other { ... on Entity { name } } }
                        pageInfo { hasNextPage hasPreviousPage endCursor }
                    }
                    all: relations { totalCount nodes { kind target { kind } } }
                    none: relations(direction: IN) { totalCount }
                }
            }
        }
    """
    first = (await caller.ask(query, None, id=tea))["node"]
    assert first["mentioned"]["totalCount"] == 3
    assert [edge["other"]["name"] for edge in first["mentioned"]["edges"]] == ["Ada", "tea"]
    assert first["mentioned"]["edges"][0]["node"] == {
        "id": relations[0], "kind": "MENTIONS", "weight": 0.5, "source": {"id": tea},
    }  # fmt: skip
    assert [node["target"]["kind"] for node in first["all"]["nodes"]] == ["Event", "Entity", "Entity", "Entity"]
    assert first["none"]["totalCount"] == 0
    page = first["mentioned"]["pageInfo"]
    assert (page["hasNextPage"], page["hasPreviousPage"]) == (True, False)
    second = (await caller.ask(query, None, id=tea, after=page["endCursor"]))["node"]["mentioned"]
    assert [edge["other"]["name"] for edge in second["edges"]] == ["coffee"]
    assert second["pageInfo"]["hasNextPage"] is False
    relation_query = (
        "query ($id: ID!) { node(id: $id) { id ... on Relation { kind target { ... on Entity { name } } } } }"
    )
    relation = (await caller.ask(relation_query, None, id=relations[1]))["node"]
    assert relation == {"id": relations[1], "kind": "MENTIONS", "target": {"name": "tea"}}


@pytest.mark.parametrize("operation", ["{ }", "mutation { }"])
async def test_operation_without_fields_has_an_empty_result(caller: Any, operation: str) -> None:
    assert await caller.ask(operation) == {}


async def test_selections_of_the_same_field_are_merged(caller: Any) -> None:
    """Fragments may request different subfields of it. Other types may use the same alias with other arguments."""
    _, memory = await record_example(caller)
    query = """
        query ($id: ID!, $no: Boolean!) {
            node(id: $id) {
                ... on Memory { links: relations(first: 1) { edges { other { id } } } }
                ...Rest
                ... on Goal { links: relations(first: 7) { totalCount } }
                ... on Item @skip(if: true) { sources { id } }
                ... on Item { history @include(if: $no) { id } }
            }
        }
        fragment Rest on Memory {
            links: relations(first: 1) { edges { node { kind } other { ... on Event { stream { name } } } } }
        }
    """
    node = (await caller.ask(query, None, id=memory["ids"][0], no=False))["node"]
    (edge,) = node["links"]["edges"]
    assert edge["node"] == {"kind": "DERIVED_FROM"}
    assert edge["other"]["stream"] == {"name": "talk"}
    assert node.keys() == {"links"}


async def test_pages_are_not_affected_by_later_writes(caller: Any) -> None:
    """All pages are read at the position of the first."""
    for n in range(5):
        await caller.do("remember", text=f"fact {n}")
    query = """
        query ($after: String) {
            memories(first: 2, after: $after) { nodes { text } position pageInfo { hasNextPage endCursor } }
        }
    """
    texts, after, positions, has_more = [], None, set(), True
    while has_more:
        page = (await caller.ask(query, None, after=after))["memories"]
        texts += [node["text"] for node in page["nodes"]]
        positions.add(page["position"])
        after, has_more = page["pageInfo"]["endCursor"], page["pageInfo"]["hasNextPage"]
        await caller.do("remember", text="written meanwhile")
    assert texts == [f"fact {n}" for n in range(5)]
    assert len(positions) == 1


async def test_events_are_filtered_by_stream(caller: Any) -> None:
    """The stream is given by its key or ID. An unknown one is an error, not an empty page."""
    await record_example(caller)
    await caller.do("recordEvents", stream={"key": "other"}, events=[{"content": "elsewhere"}])
    query = "query ($stream: ItemReference) { events(stream: $stream) { nodes { content stream { id } } } }"
    nodes = (await caller.ask(query, None, stream={"key": "talk"}))["events"]["nodes"]
    assert len(nodes) == 2
    by_id = (await caller.ask(query, None, stream=nodes[0]["stream"]))["events"]["nodes"]
    assert by_id == nodes
    assert len((await caller.ask(query, None))["events"]["nodes"]) == 3
    (error,) = await caller.errors(query, None, stream={"key": "tlak"})
    assert error["extensions"]["code"] == "NOT_FOUND"
    assert "`tlak`" in error["message"]


async def test_declaration_of_a_kind_is_refused_with_its_successor(caller: Any) -> None:
    (error,) = await caller.errors('mutation { declareKind(input: {name: "Paper"}) { __typename } }')
    assert error["message"].endswith("on type 'Mutation'. Define a type with `applyTypedefs` instead.")


async def test_audit_log_names_a_stored_declaration_of_a_kind(caller: Any) -> None:
    await caller.store_kind("Paper", {"title": "string"})
    audit = (await caller.ask('{ audit(command: "declareKind") { nodes { command } } }'))["audit"]
    assert audit["nodes"] == [{"command": "declareKind"}]


async def test_every_command_has_its_mutation(caller: Any) -> None:
    """From the declaration of a property to the erasure of an item, which the payload of the erasure still has."""
    await caller.do("createStream", name="mine", domain="AGENT", metadata={"from": "a test"})
    await caller.store_kind("Paper", {"title": "string"}, text="title")
    await caller.do("declareProperty", kind="Paper", name="year", type="INTEGER")
    await caller.do("declareProperty", kind="Paper", name="seen", type="DATETIME")
    await caller.do("declareRelationKind", name="CITES", acyclic=True)
    await caller.do("declareLabel", label="Read")
    paper = {"kind": "Paper", "labels": ["Read"]}
    one, two = [
        (await caller.do("rememberItem", **paper, properties={"title": title, "year": 2024}))["ids"][0]
        for title in ("On Memory", "On Forgetting")
    ]
    await caller.do("correctItem", id=one, set={"seen": "2026-03-14T09:26:53+02:00"}, reason="read it again")
    (cites,) = (await caller.do("link", source={"id": one}, kind="CITES", target={"id": two}))["ids"]
    await caller.do("correctRelation", id=cites, weight=0.25)
    await caller.do("forgetRelation", id=cites)
    await caller.do("supersedeItem", id=two, by={"id": one})
    (goal,) = (await caller.do("rememberGoal", title="Read more", status="ACTIVE", dueAt="2027-01-01"))["ids"]
    await caller.do("rememberTask", title="Buy a lamp", partOf={"id": goal}, progress=0.5)
    await caller.do("rememberInsight", text="Papers cite papers.", embedding={"model": "toy", "vector": [1, 0]})
    await caller.do("forgetItem", id=goal)
    await caller.do("setCatalog", open=True)
    await caller.do("rememberItem", kind="Poem", properties={"line": "so much depends"})
    item_query = "query ($id: ID!) { node(id: $id) { ... on CustomItem { kind labels version properties } } }"
    assert (await caller.ask(item_query, None, id=one))["node"] == {
        "kind": "Paper", "labels": ["Read"], "version": 2,
        "properties": {"title": "On Memory", "year": 2024, "seen": "2026-03-14T07:26:53Z"},
    }  # fmt: skip
    goal_query = "query ($id: ID!, $as: AsOf) { node(id: $id, asOf: $as) { ... on Goal { status dueAt retiredAt } } }"
    assert (await caller.ask(goal_query, None, id=goal))["node"]["retiredAt"]
    erase_mutation = """
        mutation ($id: ID!) {
            erase(input: {selection: {ids: [$id]}}) { ... on ErasePayload { items { erased retiredAt properties } } }
        }
    """
    (item,) = (await caller.ask(erase_mutation, None, id=one))["erase"]["items"]
    assert item["erased"] is True
    assert item["retiredAt"] is not None
    assert item["properties"] == {}


async def test_refusals_are_typed_results(caller: Any) -> None:
    """Each has a type of its own, and the path in the input as the caller wrote it."""
    error = await caller.refused(
        "recordEvents", stream={"key": "s"}, events=[{"content": ""}, {"content": "x", "role": ""}]
    )
    assert error["__typename"] == "InvalidInput"
    assert [problem["place"] for problem in error["problems"]] == ["events[0].content", "events[1].role"]
    error = await caller.refused("link", source={"id": "mem_x"}, kind="MENTIONS", target={"id": "mem_y"})
    assert (error["__typename"], error["problems"][0]["code"]) == ("NotFound", "NOT_FOUND")
    (id_,) = (await caller.do("remember", text="one", externalKey="k"))["ids"]
    error = await caller.refused("remember", text="two", externalKey="k")
    assert error["__typename"] == "Conflict"
    assert error["problems"][0]["place"] == "externalKey"
    error = await caller.refused("correctItem", id=id_, set={"not_declared": 1}, ifVersion=1)
    assert error["problems"][0]["place"] == "set.not_declared"
    error = await caller.refused("recordEvents", stream={"key": "s"}, events=[{"content": "x"}] * 1001)
    assert error["__typename"] == "LimitExceeded"
    error = await caller.refused("remember", text="x", metadata="no map")
    assert error["problems"][0]["place"] == "metadata"


async def test_tenants_are_isolated(caller: Any) -> None:
    """A header names the tenant, which must exist."""
    caller.tenants.create("one")
    document = 'mutation { remember(input: {text: "of one"}) { ... on Receipt { ids } } }'
    (id_,) = (await caller.ask(document, "one"))["remember"]["ids"]
    query = "query ($id: ID!) { memory(id: $id) { text } memories { nodes { id } } }"
    assert (await caller.ask(query, "one", id=id_))["memory"] == {"text": "of one"}
    (error, _) = await caller.errors(query, "two", id=id_)
    assert error["extensions"]["code"] == "NOT_FOUND"
    assert "`two`" in error["message"]
    caller.tenants.create("two")
    await caller.ask(document, "two")
    assert (await caller.ask(query, "two", id=id_))["memory"] is None
    (error,) = await caller.errors("{ position }", "../one")
    assert error["extensions"]["code"] == "BAD_TENANT"
    mutation = 'mutation { declareLabel(input: {label: "x"}) { __typename ... on Error { message } } }'
    payload = (await caller.ask(mutation, "No"))["declareLabel"]
    assert payload["__typename"] == "InvalidInput"
    assert caller.tenants.names() == ["one", "two"]


async def test_wait_for_a_future_position_times_out(open_server: Callable[..., Any]) -> None:
    async with open_server(limits={"wait_ms": 50}) as caller:
        await caller.do("remember", text="x")
        (error,) = await caller.errors("{ memories(atLeast: 99) { position } }")
        assert error["extensions"]["code"] == "NOT_YET"
        assert "99" in error["message"]


async def test_exceeded_limit_names_its_setting(open_server: Callable[..., Any]) -> None:
    async with open_server(
        requests={"depth": 6, "tokens": 60, "aliases": 2, "body_bytes": 4_096, "rows": 5}, limits={"read_rows": 10}
    ) as caller:
        await record_example(caller)
        deep_query = "{ items { nodes { relations { nodes { target { relations { totalCount } } } } } } }"
        for query, name in (
            (deep_query, "requests.depth"),
            ("{ a: position b: position c: position }", "requests.aliases"),
            ("{" + " position" * 60 + "}", "requests.tokens"),
            ("{ items(first: 5) { nodes { relations(first: 5) { nodes { id } } } } }", "requests.rows"),
            ("{ memories(first: 10) { position } }", "read_rows"),
            ('{ search(input: {text: "x"}, first: 10) { position } }', "read_rows"),
        ):
            (error,) = await caller.errors(query)
            assert error["extensions"]["code"] == "LIMIT_EXCEEDED", query
            assert f"`{name}`" in error["message"]
        response = await caller.post("{ position }", None, padding="x" * 5_000)
        assert response.status_code == 413
        assert "`requests.body_bytes`" in response.json()["errors"][0]["message"]


async def test_unknown_kind_is_refused_with_a_suggestion(caller: Any) -> None:
    """An open catalog accepts any name."""
    _, memory = await record_example(caller)
    query = 'query ($id: ID!) { node(id: $id) { ... on Item { relations(kinds: "MENTION") { totalCount } } } }'
    for document, code, hint in (
        ('{ items(kinds: "Memery") { position } }', "UNKNOWN_KIND", "did you mean `Memory`?"),
        ('{ search(input: {text: "x", kinds: "Goals"}) { position } }', "UNKNOWN_KIND", "did you mean `Goal`?"),
        (query, "UNKNOWN_RELATION", "did you mean `MENTIONS`?"),
    ):
        (error,) = await caller.errors(document, None, **({"id": memory["ids"][0]} if "$id" in document else {}))
        (problem,) = error["extensions"]["problems"]
        assert (problem["code"], problem["place"], problem["hint"]) == (code, "kinds", hint)
    await caller.do("setCatalog", open=True)
    assert (await caller.ask(query, None, id=memory["ids"][0]))["node"] == {"relations": {"totalCount": 0}}


@pytest.mark.slow
async def test_schema_can_be_introspected(caller: Any) -> None:
    """Tools that generate clients need all of it."""
    data = await caller.ask(get_introspection_query(input_value_deprecation=True, specified_by_url=True))
    assert len(build_client_schema(data).type_map) > 100


async def test_nested_fragments_are_refused_in_linear_time(caller: Any) -> None:
    """Each fragment is measured once, however often it is spread."""
    fragments = "".join(f"fragment F{n} on Query {{ ...F{n + 1} ...F{n + 1} }} " for n in range(60))
    errors = await caller.errors(f"{{ ...F0 }} {fragments} fragment F60 on Query {{ a: position }}")
    assert errors[0]["extensions"]["code"] == "LIMIT_EXCEEDED"


async def test_internal_errors_are_masked(caller: Any, monkeypatch: pytest.MonkeyPatch) -> None:
    """The caller gets the id of the request; the cause is in the log."""
    await record_example(caller)

    def raise_error(*_: object, **__: object) -> None:
        raise KeyError("secret=42")

    monkeypatch.setattr("engine.database.read.read_view.ReadView.items", raise_error)
    with structlog.testing.capture_logs() as lines:
        response = await caller.post("{ memories { position } }")
    (error,) = response.json()["errors"]
    assert "secret" not in response.text
    assert "KeyError" not in response.text
    assert error["extensions"]["code"] == "INTERNAL"
    assert error["extensions"]["requestId"] == response.headers["x-request-id"]
    assert [line["exc_info"].args for line in lines if line["log_level"] == "error"] == [("secret=42",)]


async def test_concurrent_writes_get_their_own_results(caller: Any) -> None:
    """Writes that wait at the same time are committed together."""
    receipts = await asyncio.gather(*(caller.do("remember", text=f"fact {n}") for n in range(40)))
    assert len({receipt["position"] for receipt in receipts}) == 40
    query = "query ($id: ID!) { memory(id: $id) { text } }"
    for n, receipt in enumerate(receipts):
        assert (await caller.ask(query, None, id=receipt["ids"][0]))["memory"]["text"] == f"fact {n}"


# The published schema


@pytest.fixture(scope="module")
def schema() -> GraphQLSchema:
    return build_schema(schema_text())


def test_schema_file_is_current() -> None:
    """Run `./run schema > schema.graphql` after a change."""
    assert (ROOT / "schema.graphql").read_text("utf-8") == schema_text()


@pytest.mark.slow
def test_every_part_of_the_schema_has_a_description(schema: GraphQLSchema) -> None:
    """Types, fields, arguments and enum values."""
    undescribed = []
    for name, type_ in schema.type_map.items():
        if name.startswith("__") or name in ("String", "Int", "Float", "Boolean", "ID"):
            continue
        undescribed += [] if type_.description else [name]
        for field, definition in getattr(type_, "fields", {}).items():
            undescribed += [] if definition.description else [f"{name}.{field}"]
            undescribed += [
                f"{name}.{field}({a})" for a, each in getattr(definition, "args", {}).items() if not each.description
            ]
        undescribed += [
            f"{name}.{value}" for value, each in getattr(type_, "values", {}).items() if not each.description
        ]
    assert undescribed == []


@pytest.mark.parametrize(
    ("query", "hint"),
    [
        ('{ entity(key: "Ada") { facts { size } } }', "`FactConnection` has edges, nodes,"),
        ('{ entity(called: "Ada") { id } }', "`entity` takes id, key,"),
        ('{ search(input: {text: "tea", size: 3}) { position } }', "`SearchInput` has text,"),
        ('{ memories(where: {text: "tea"}) { totalCount } }', "`StringFilter` has eq,"),
        (
            'mutation { remember(input: {text: "tea"}) { id } }',
            "`RememberResult` needs `... on` one of RememberPayload,",
        ),
    ],
)
async def test_invalid_document_is_answered_with_the_names_that_exist(caller: Any, query: str, hint: str) -> None:
    """Clients without the schema, such as a language model, can then correct it."""
    messages = [error["message"] for error in await caller.errors(query)]
    assert any(hint in message for message in messages), messages


@pytest.mark.parametrize(
    ("variables", "hint"),
    [
        ({"search": {"text": "tea", "size": 3}}, "`SearchInput` has text,"),
        ({"where": {"or": [{"text": "tea"}]}}, "`StringFilter` has eq,"),
        ({"where": {"text": "tea"}}, "`StringFilter` has eq,"),
        ({"domain": "TEAM"}, "`Domain` has AGENT, USER, ORGANIZATION."),
        ({"domain": 3}, "`Domain` has AGENT, USER, ORGANIZATION."),
    ],
)
async def test_invalid_variable_is_answered_with_the_names_that_exist(
    caller: Any, variables: dict[str, Any], hint: str
) -> None:
    query = """query ($search: SearchInput = {text: "tea"}, $where: ItemFilter, $domain: Domain) {
        search(input: $search) { position }
        items(where: $where) { position }
        entity(key: "Ada", domain: $domain) { id }
    }"""
    (error,) = await caller.errors(query, **variables)
    assert hint in error["message"]


async def test_stored_property_wins_over_the_state_value_of_its_name(caller):
    """Only an open catalog lets an item have such a property."""
    await caller.do("setCatalog", open=True)
    for properties in ({"name": "Ada", "rank": "captain", "access_count": 7}, {"name": "Ben"}):
        await caller.do("rememberItem", kind="Sailor", properties=properties)
    query = "MATCH (s:Sailor) RETURN s.rank, s.access_count ORDER BY s.name"
    data = await caller.ask("query ($q: String!) { memql(query: $q) { ... on MemqlResult { rows } } }", None, q=query)
    assert data["memql"]["rows"] == [["captain", 7], [None, 0]]
