"""Filters: every page and search accepts the same ones, with the semantics of MemQL. Invalid ones are refused with a
place."""

from collections.abc import Callable
from typing import Any

import pytest

from engine.model.principal import Principal

PAGE = """
    query ($where: ItemFilter, $kinds: [String!], $first: Int! = 100, $after: String, $atLeast: Position) {
        items(where: $where, kinds: $kinds, first: $first, after: $after, atLeast: $atLeast) {
            nodes { kind properties id } pageInfo { hasNextPage endCursor }
        }
    }
"""
INVISIBLE_HINT = "check the id, and whether you may read it"
MARCH, JUNE = "2026-03-01T00:00:00Z", "2026-06-01T00:00:00Z"


async def create_items(caller: Any) -> dict[str, str]:
    """Create items of every kind. Return their ids by text, title or name."""
    events = await caller.do(
        "recordEvents",
        stream={"key": "talk"},
        events=[
            {"content": "e1", "author": "Ada", "role": "user", "externalKey": "k1", "occurredAt": MARCH},
            {"content": "e2", "author": "Ben", "importance": 0.2},
        ],
    )
    await caller.do("recordEvents", stream={"key": "other"}, events=[{"content": "e3", "author": "Ada"}])
    (ada,) = (await caller.do("rememberEntity", name="Ada", aliases=["Countess"], category="person"))["ids"]
    (tea,) = (await caller.do("rememberEntity", name="Tea"))["ids"]
    links = [{"kind": "MENTIONS", "target": {"id": ada}}, {"kind": "DERIVED_FROM", "target": {"id": events["ids"][0]}}]
    await caller.do(
        "remember", text="m1", tags=["a", "b"], importance=0.9, confidence=0.5, category="fact", author="Ada",
        validFrom=MARCH, links=links,
    )  # fmt: skip
    links = [{"kind": "MENTIONS", "target": {"id": tea}}, {"kind": "MENTIONS", "target": {"id": ada}}]
    await caller.do("remember", text="m2", tags=["b"], importance=0.3, validTo="2099-01-01", links=links)
    await caller.do("remember", text="M3", domain="ORGANIZATION")
    await caller.do("rememberInsight", text="i1", confidence=0.8, tags=[])
    await caller.do("declareLabel", label="Urgent")
    await caller.do("rememberGoal", title="g1", status="ACTIVE", priority=3, dueAt=JUNE, labels=["Urgent"])
    receipt = await caller.do("rememberTask", title="t1", progress=0.5)
    nodes = (await caller.ask(PAGE, None, atLeast=receipt["position"]))["items"]["nodes"]
    return {item_text(node): node["id"] for node in nodes}


def item_text(node: dict[str, Any]) -> str:
    properties = node["properties"]
    return str(next(properties[name] for name in ("content", "text", "title", "name") if name in properties))


async def find_texts(caller: Any, where: Any, kinds: list[str] | None = None) -> str:
    position = (await caller.ask("{ position }"))["position"]
    page = (await caller.ask(PAGE, None, where=where, kinds=kinds, atLeast=position))["items"]
    return " ".join(item_text(node) for node in page["nodes"] if node["kind"] != "Stream")


@pytest.mark.slow
async def test_filter_has_every_field_and_operator(caller: Any) -> None:
    """All given conditions must hold. A missing value matches only `isNull`."""
    ids = await create_items(caller)
    (talk,) = [ids[name] for name in ids if name == "talk"]
    for where, expected in (
        ({}, "e1 e2 e3 Ada Tea m1 m2 M3 i1 g1 t1"),
        ({"id": {"eq": ids["m1"]}}, "m1"),
        ({"id": {"in": [ids["m2"], ids["e1"], "nobody"]}}, "e1 m2"),
        ({"id": {"ne": ids["m1"]}, "kind": {"eq": "Memory"}}, "m2 M3"),
        ({"kind": {"in": ["Goal", "Task"]}}, "g1 t1"),
        ({"text": {"startsWith": "m"}}, "m1 m2"),
        ({"text": {"contains": "3"}}, "e3 M3"),
        ({"text": {"containsIgnoreCase": "M"}}, "m1 m2 M3"),
        ({"text": {"in": ["e1", "g1", "Ada"]}}, "e1 Ada g1"),
        ({"author": {"eq": "Ada"}}, "e1 e3 m1"),
        ({"author": {"ne": "Ada"}}, "e2"),
        ({"author": {"isNull": True}, "kind": {"eq": "Memory"}}, "m2 M3"),
        ({"role": {"eq": "user"}}, "e1 m1"),
        ({"category": {"isNull": False}}, "Ada m1"),
        ({"tags": {"has": "b"}}, "m1 m2"),
        ({"tags": {"hasAll": ["a", "b"]}}, "m1"),
        ({"tags": {"hasAny": ["a", "x"]}}, "m1"),
        ({"tags": {"isEmpty": True}, "kind": {"in": ["Memory", "Insight"]}}, "M3 i1"),
        ({"tags": {"isEmpty": False}}, "m1 m2"),
        ({"tags": {"hasAny": []}}, ""),
        ({"labels": {"has": "Urgent"}}, "g1"),
        ({"importance": {"gt": 0.2}}, "m1 m2"),
        ({"importance": {"gte": 0.2, "lt": 0.9}}, "e2 m2"),
        ({"confidence": {"lte": 0.5}}, "m1"),
        ({"importance": {"in": [0.2, 0.9]}}, "e2 m1"),
        ({"status": {"eq": "ACTIVE"}}, "g1"),
        ({"status": {"ne": "ACTIVE"}}, "t1"),
        ({"priority": {"gte": 3}}, "g1"),
        ({"progress": {"eq": 0.5}}, "t1"),
        ({"dueAt": {"lte": JUNE}}, "g1"),
        ({"validFrom": {"lte": MARCH}}, "e1 m1"),
        ({"validTo": {"isNull": False}}, "m2"),
        ({"validTo": {"gt": "2030-01-01"}}, "m2"),
        ({"recordedAt": {"gt": "2099-01-01"}}, ""),
        ({"owner": {"eq": "local"}, "domain": {"eq": "ORGANIZATION"}}, "M3"),
        ({"externalKey": {"eq": "k1"}}, "e1"),
        ({"stream": {"key": "talk"}}, "e1 e2 m1"),
        ({"or": [{"stream": {"key": "other"}}, {"stream": {"id": talk}}]}, "e1 e2 e3 m1"),
        ({"mentions": {"eq": "ada"}}, "m1 m2"),
        ({"mentions": {"eq": "COUNTESS"}, "importance": {"lt": 0.5}}, "m2"),
        ({"mentions": {"in": ["Tea", "nobody"]}}, "m2"),
    ):
        assert await find_texts(caller, where) == expected, where


async def test_filters_are_combined_by_and_or_and_not(caller: Any) -> None:
    """They can be nested. A condition on a missing value is neither true nor false, also beneath several negations."""
    await create_items(caller)
    important = {"importance": {"gt": 0.5}}
    talk, ada, tea = ({"stream": {"key": "talk"}}, {"mentions": {"eq": "Ada"}}, {"mentions": {"eq": "Tea"}})
    for where, expected in (
        ({"or": [important, {"kind": {"eq": "Goal"}}]}, "m1 g1"),
        ({"or": []}, ""),
        ({"and": []}, "e1 e2 e3 Ada Tea m1 m2 M3 i1 g1 t1"),
        ({"not": important}, "e2 m2"),
        ({"not": {"not": important}}, "m1"),
        ({"not": {"or": []}}, "e1 e2 e3 Ada Tea m1 m2 M3 i1 g1 t1"),
        ({"not": talk}, "e3"),
        ({"not": {"not": talk}, "kind": {"eq": "Event"}}, "e1 e2"),
        ({"and": [ada, {"not": tea}]}, "m1"),
        ({"not": ada, "kind": {"eq": "Memory"}}, "M3"),
        ({"or": [talk, tea]}, "e1 e2 m1 m2"),
        ({"not": {"or": [talk, tea, {"kind": {"ne": "Event"}}]}}, "e3"),
        ({"not": {"and": [ada, important]}}, "e1 e2 e3 Ada Tea m2 M3 i1 g1 t1"),
        ({"not": {"and": [talk, important, {"not": tea}]}}, "e2 e3 m2"),
        ({"or": [{"and": [talk, {"author": {"eq": "Ben"}}]}, {"and": [important, ada]}]}, "e2 m1"),
    ):
        assert await find_texts(caller, where) == expected, where


async def test_every_page_accepts_the_same_filter(caller: Any) -> None:
    """The next page continues among the items that match."""
    await create_items(caller)
    query = """
        query ($where: ItemFilter!, $after: String) {
            memories(where: $where) { nodes { text } }
            events(where: $where, stream: {key: "talk"}) { nodes { content } }
            entities(where: $where) { nodes { name } } goals(where: $where) { nodes { title } }
            page: items(where: $where, first: 1, after: $after) { nodes { id } pageInfo { endCursor hasNextPage } }
        }
    """
    pages = await caller.ask(query, None, where={"author": {"eq": "Ada"}})
    assert pages["memories"]["nodes"] == [{"text": "m1"}]
    assert pages["events"]["nodes"] == [{"content": "e1"}]
    assert pages["entities"]["nodes"] == pages["goals"]["nodes"] == []
    nodes, has_more, after = [], True, None
    while has_more:
        page = (await caller.ask(query, None, where={"author": {"eq": "Ada"}}, after=after))["page"]
        nodes += page["nodes"]
        has_more, after = page["pageInfo"]["hasNextPage"], page["pageInfo"]["endCursor"]
    assert len(nodes) == 3


async def test_search_filters_before_it_ranks(caller: Any) -> None:
    """The page is full, even if few of the best hits match the filter."""
    for n in range(60):
        receipt = await caller.do("remember", text="tea tea tea" if n % 20 else "tea", importance=float(n % 20 == 0))
    query = """
        query ($input: SearchInput!, $first: Int! = 2, $after: String) {
            search(input: $input, first: $first, after: $after) {
                edges { node { ... on Memory { text importance } } } pageInfo { hasNextPage endCursor }
            }
        }
    """
    search_input = {"text": "tea", "where": {"importance": {"eq": 1}}, "atLeast": receipt["position"]}
    first = (await caller.ask(query, None, input=search_input))["search"]
    assert [edge["node"]["importance"] for edge in first["edges"]] == [1, 1]
    after = first["pageInfo"]["endCursor"]
    rest = (await caller.ask(query, None, input=search_input, after=after))["search"]
    assert (len(rest["edges"]), rest["pageInfo"]["hasNextPage"]) == (1, False)
    (error,) = await caller.errors(query, None, input={**search_input, "where": {"importance": {"eq": 0}}}, after=after)
    assert error["extensions"]["code"] == "BAD_CURSOR"


@pytest.mark.parametrize(
    ("where", "code", "place", "hint"),
    [
        ({"kind": {"in": ["Goal", "Memroy"]}}, "UNKNOWN_KIND", "where.kind.in", "did you mean `Memory`?"),
        ({"and": [{}, {"not": {"kind": {"eq": "X"}}}]}, "UNKNOWN_KIND", "where.and[1].not.kind.eq", None),
        ({"author": {"eq": None}}, "INVALID_VALUE", "where.author.eq", "leave it out, or ask for `isNull`"),
        ({"validFrom": None}, "INVALID_VALUE", "where.validFrom", "leave it out, or ask for `isNull`"),
        ({"or": [{"stream": {"key": "x"}}]}, "NOT_FOUND", "where.or[0].stream", INVISIBLE_HINT),
        ({"year": {"gt": 3}}, "GRAPHQL_INVALID", None, None),
        ({"importance": {"gt": "much"}}, "GRAPHQL_INVALID", None, None),
        ({"validFrom": {"gt": "soon"}}, "GRAPHQL_INVALID", None, None),
    ],
)  # fmt: skip
@pytest.mark.slow
async def test_invalid_filter_is_refused_with_its_place(
    caller: Any, where: Any, code: str, place: str, hint: str
) -> None:
    """The place is the path in the input, and the hint says how to correct it."""
    await create_items(caller)
    (error,) = await caller.errors(PAGE, None, where=where)
    assert error["extensions"]["code"] == code, error
    if place:
        (problem,) = error["extensions"]["problems"]
        assert (problem["place"], problem["hint"] or None) == (place, hint)


@pytest.mark.slow
async def test_size_and_depth_of_a_filter_are_limited(open_server: Callable[..., Any]) -> None:
    """Nesting that would exceed Python's stack is an error like any other."""
    async with open_server(requests={"conditions": 10}) as caller:
        await caller.do("remember", text="x")
        (error,) = await caller.errors(PAGE, None, where={"id": {"in": ["x"] * 10}})
        assert error["extensions"]["code"] == "LIMIT_EXCEEDED"
        assert "`requests.conditions`" in error["message"]
    async with open_server() as caller:
        for levels in (40, 400, 40_000):
            where = '{"not":' * levels + '{"text": {"eq": "x"}}' + "}" * levels
            query = "query ($w: ItemFilter) { items(where: $w) { position } }"
            body = f'{{"query": "{query}", "variables": {{"w": {where}}}}}'
            response = await caller.http.post("/graphql", content=body, headers={"content-type": "application/json"})
            (error,) = response.json()["errors"]
            assert error["extensions"]["code"] in ("TOO_DEEP", "LIMIT_EXCEEDED", "INVALID_JSON"), levels


async def test_filter_reveals_no_hidden_items(caller: Any) -> None:
    """Neither by the name of an entity or stream, nor by an id."""
    ids = await create_items(caller)
    await caller.do(
        "remember", text="for all", domain="ORGANIZATION", links=[{"kind": "MENTIONS", "target": {"id": ids["Ada"]}}]
    )
    ben = caller.acting_as(Principal("usr_ben"))
    assert await find_texts(ben, {}) == "M3 for all"
    for where in ({"mentions": {"eq": "Ada"}}, {"id": {"eq": ids["m1"]}}, {"author": {"eq": "Ada"}}):
        assert await find_texts(ben, where) == ""
    for stream in ({"key": "talk"}, {"id": ids["talk"]}):
        (error,) = await ben.errors(PAGE, None, where={"stream": stream})
        assert error["extensions"]["code"] == "NOT_FOUND"
    await ben.http.aclose()


async def test_declared_kinds_can_be_filtered(caller: Any) -> None:
    """`text` is the text property of the kind. A declared property may have the name of a built-in one and another
    type."""
    await caller.store_kind("Paper", dict.fromkeys(("headline", "importance", "tags"), "string"), text="headline")
    await caller.do("rememberItem", kind="Paper", properties={"headline": "On Tea", "importance": "much"})
    await caller.do("remember", text="On coffee", importance=1.0)
    query = "query ($where: ItemFilter, $kinds: [String!]) { items(where: $where, kinds: $kinds) { nodes { kind } } }"

    async def find_kinds(where: Any, *kinds: str) -> list[str]:
        nodes = (await caller.ask(query, None, where=where, kinds=kinds or None))["items"]["nodes"]
        return [node["kind"] for node in nodes]

    assert await find_kinds({"text": {"startsWith": "On"}}) == ["Paper", "Memory"]
    assert await find_kinds({"importance": {"gt": 0.5}}) == ["Memory"]
    (error,) = await caller.errors(query, None, where={"tags": {"has": "x"}}, kinds=["Paper"])
    (problem,) = error["extensions"]["problems"]
    assert (problem["code"], problem["place"]) == ("Q201", "where.tags.has")
    await caller.do("setCatalog", open=True)
    await caller.do("rememberItem", kind="Note", properties={"tags": "no list", "text": "On tags"})
    assert await find_kinds({"tags": {"has": "x"}}, "Memory") == []
    (error,) = await caller.errors(query, None, where={"tags": {"has": "x"}}, kinds=["Note"])
    assert error["extensions"]["problems"][0]["place"] == "where"
    assert await find_kinds({"text": {"eq": "On tags"}}) == ["Note"]


async def test_lifecycle_selects_ended_upcoming_and_forgotten_items(caller: Any) -> None:
    """Each in its last version. A filter, the total and the groups apply to them, too; erased items stay away."""

    async def remember(text: str, **input_: Any) -> str:
        return str((await caller.do("remember", text=text, **input_))["ids"][0])

    await remember("current")
    await remember("upcoming", validFrom="2999-01-01")
    forgotten = await remember("forgoten")
    await caller.do("correctItem", id=forgotten, set={"text": "forgotten"})
    await caller.do("forgetItem", id=forgotten)
    await caller.do("supersedeItem", id=await remember("ended"), by={"id": await remember("current too")})
    await caller.do("erase", selection={"ids": [await remember("erased")]})
    query = """
        query ($lifecycle: [Lifecycle!]! = [CURRENT], $where: ItemFilter) {
            items(lifecycle: $lifecycle, kinds: ["Memory"], where: $where) {
                totalCount nodes { ... on Memory { text } } aggregate { groups(by: [KIND]) { nodes { count } } }
            }
        }
    """

    async def texts(**variables: Any) -> list[str]:
        page = (await caller.ask(query, None, **variables))["items"]
        assert len(page["nodes"]) == page["totalCount"] == sum(g["count"] for g in page["aggregate"]["groups"]["nodes"])
        return [node["text"] for node in page["nodes"]]

    assert await texts() == ["current", "current too"]
    for stage in ("upcoming", "forgotten", "ended"):
        assert await texts(lifecycle=[stage.upper()]) == [stage]
    assert await texts(lifecycle=["CURRENT", "FORGOTTEN"], where={"text": {"ne": "current"}}) == [
        "forgotten",
        "current too",
    ]


@pytest.mark.parametrize(
    ("kind", "names", "fields"),
    [
        ("Task", ("category", "method", "speaker"), "category method speaker"),
        (
            "Goal",
            ("target", "unit", "period", "is_maximum", "tags"),
            "target unit period isMaximum tags periods {unit}",
        ),
        ("Insight", ("value", "unit", "day", "summary", "speaker"), "value unit day summary speaker"),
    ],
)
async def test_tracked_fields_ignore_values_of_other_types(
    caller: Any, kind: str, names: tuple[str, ...], fields: str
) -> None:
    """A tenant could declare these properties before they were built in."""
    for name in names:
        await caller.do("declareProperty", kind=kind, name=name, type="MAP")
    text = {"text" if kind == "Insight" else "title": "Tea"}
    await caller.do(f"remember{kind}", **text, properties={name: {"a": 1} for name in names})
    query = f"{{ items(where: {{isDerived: false}}) {{ nodes {{ ... on {kind} {{ {fields} }} }} }} }}"
    (node,) = (await caller.ask(query))["items"]["nodes"]
    assert node
    assert all(value in (None, []) for value in node.values())
