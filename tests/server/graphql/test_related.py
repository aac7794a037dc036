"""Filters by relations, orders, pages in both directions and aggregates. They have the semantics of MemQL."""

from collections.abc import Callable
from typing import Any

import pytest

from engine.model.principal import Principal

ITEMS = """
    query ($where: ItemFilter, $kinds: [String!], $order: [ItemOrder!], $first: Int, $last: Int, $after: String,
           $before: String, $atLeast: Position) {
        items(where: $where, kinds: $kinds, orderBy: $order, first: $first, last: $last, after: $after,
              before: $before, atLeast: $atLeast) {
            nodes { kind properties }
            pageInfo { hasNextPage hasPreviousPage startCursor endCursor }
            totalCount
        }
    }
"""


def item_text(node: dict[str, Any]) -> str:
    properties = node["properties"]
    return str(next(properties[name] for name in ("content", "text", "title", "name") if name in properties))


async def create_items(caller: Any) -> dict[str, str]:
    """Create a goal with two tasks, memories that mention entities, and an insight with evidence for and against it.
    Return ids by name."""
    ids: dict[str, str] = {}

    async def create(name: str, mutation: str, **input_: Any) -> None:
        field = {"rememberEntity": "name", "remember": "text", "rememberInsight": "text"}.get(mutation, "title")
        (ids[name],) = (await caller.do(mutation, **{field: name}, **input_))["ids"]

    await create("Ada", "rememberEntity", category="person")
    await create("Ben", "rememberEntity", category="person", domain="ORGANIZATION")
    await create("Tea", "rememberEntity", category="thing")
    await create("m1", "remember", importance=0.9, tags=["a", "b"], category="fact", validFrom="2026-03-02T08:00:00Z")
    await create("m2", "remember", importance=0.3, tags=["b"], domain="ORGANIZATION", validFrom="2026-03-08T08:00:00Z")
    await create("m3", "remember", validFrom="2026-03-09T08:00:00Z", confidence=0.5)
    await create("i1", "rememberInsight", confidence=0.8)
    await create("g1", "rememberGoal", priority=2)
    await create("g2", "rememberGoal", priority=1, dueAt="2026-06-01T00:00:00Z")
    for name, status in (("t1", "DONE"), ("t2", "OPEN")):
        await create(name, "rememberTask", partOf={"id": ids["g1"]}, status=status, progress=0.5)
    for source, kind, target, weight in (
        ("m1", "MENTIONS", "Ada", 0.9),
        ("m1", "MENTIONS", "Tea", 0.2),
        ("m2", "MENTIONS", "Ben", 0.4),
        ("m2", "MENTIONS", "Ada", 1.0),
        ("m1", "SUPPORTS", "i1", 0.7),
        ("m3", "CONTRADICTS", "i1", 0.1),
        ("g1", "DEPENDS_ON", "g2", 1.0),
        ("g1", "DEPENDS_ON", "t1", 1.0),
    ):
        await caller.do("link", source={"id": ids[source]}, kind=kind, target={"id": ids[target]}, weight=weight)
    return ids


async def find_texts(caller: Any, where: Any, **options: Any) -> str:
    position = (await caller.ask("{ position }"))["position"]
    page = (await caller.ask(ITEMS, None, where=where, atLeast=position, first=100, **options))["items"]
    assert page["totalCount"] == len(page["nodes"])
    return " ".join(item_text(node) for node in page["nodes"])


async def test_items_are_filtered_by_their_relations(caller: Any) -> None:
    """By `some`, `every` or `none` of them, with conditions on direction, kind, weight, times and the item at the other
    end."""
    await create_items(caller)
    ada, person = {"text": {"eq": "Ada"}}, {"category": {"eq": "person"}}
    mentions = {"direction": "OUT", "kinds": ["MENTIONS"]}
    for relations_filter, expected in (
        ({**mentions, "some": {}}, "m1 m2"),
        ({**mentions, "some": {"other": ada}}, "m1 m2"),
        ({**mentions, "some": {"other": ada, "weight": {"gte": 1}}}, "m2"),
        ({**mentions, "some": {"weight": {"lt": 0.3}}}, "m1"),
        ({**mentions, "every": {"other": person}, "some": {}}, "m2"),
        ({**mentions, "every": {"weight": {"gt": 0.3}}, "some": {}}, "m2"),
        ({**mentions, "none": {"other": {"not": person}}, "some": {}}, "m2"),
        ({**mentions, "some": {"or": [{"other": {"text": {"eq": "Tea"}}}, {"weight": {"eq": 1}}]}}, "m1 m2"),
        ({**mentions, "some": {"not": {"other": person}}}, "m1"),
        ({"direction": "IN", "some": {"kind": {"eq": "MENTIONS"}, "other": {"text": {"eq": "m1"}}}}, "Ada Tea"),
        ({"direction": "IN", "kinds": ["MENTIONS"], "some": {"other": {"mentions": {"eq": "ben"}}}}, "Ada Ben"),
        ({"some": {"kind": {"in": ["SUPPORTS", "CONTRADICTS"]}}}, "m1 m3 i1"),
        ({"direction": "OUT", "some": {"kind": {"ne": "MENTIONS"}}}, "m1 m3 g1 t1 t2"),
        ({"none": {}}, ""),
        ({"direction": "OUT", "none": {}}, "Ada Ben Tea i1 g2"),
        ({"direction": "IN", "kinds": ["PART_OF"], "some": {"other": {"status": {"eq": "OPEN"}}}}, "g1"),
        (
            {"direction": "OUT", "kinds": ["SUPPORTS"], "some": {"other": {"relations": {
                "direction": "IN", "kinds": ["CONTRADICTS"], "some": {"other": {"confidence": {"lt": 0.6}}}}}}},
            "m1",
        ),
        ({"some": {"validTo": {"isNull": False}}}, ""),
        ({"direction": "OUT", "some": {"recordedAt": {"gt": "2099-01-01"}}}, ""),
    ):  # fmt: skip
        assert await find_texts(caller, {"relations": relations_filter}) == expected, relations_filter
    assert await find_texts(caller, {"not": {"relations": {**mentions, "some": {}}}, "kind": {"eq": "Memory"}}) == "m3"


async def test_only_provenance_leads_to_retired_items(caller: Any) -> None:
    """As in MemQL, a filter follows DERIVED_FROM to a retired item, but not MENTIONS."""
    ids = await create_items(caller)
    links = [{"kind": "DERIVED_FROM", "target": {"id": ids["m3"]}}, {"kind": "MENTIONS", "target": {"id": ids["Tea"]}}]
    await caller.do("remember", text="m4", links=links)
    for name in ("m3", "Tea"):
        await caller.do("forgetItem", id=ids[name], keepDerived=True)
    for kind, name, expected in (("DERIVED_FROM", "m3", "m4"), ("MENTIONS", "Tea", "")):
        where = {"relations": {"kinds": [kind], "some": {"other": {"text": {"eq": name}}}}}
        assert await find_texts(caller, where) == expected
        condition = f"(a)-[:{kind}]->(b) WHERE coalesce(b.text, b.name) = '{name}'"
        text = f"MATCH (a) WHERE EXISTS {{ {condition} }} RETURN a.text"
        query = "query ($q: String!) { memql(query: $q) { ... on MemqlResult { rows } } }"
        rows = await caller.ask(query, None, q=text)
        assert rows["memql"]["rows"] == ([[expected]] if expected else [])


async def test_filter_uses_only_visible_relations(caller: Any) -> None:
    """Neither a condition on a hidden item nor its negation reveals a relation."""
    await create_items(caller)
    ben = caller.acting_as(Principal("usr_ben"))
    assert await find_texts(ben, {}) == "Ben m2"
    relations_filter = {"direction": "OUT", "kinds": ["MENTIONS"]}
    assert await find_texts(ben, {"relations": {**relations_filter, "some": {"other": {"text": {"eq": "Ada"}}}}}) == ""
    assert (
        await find_texts(ben, {"relations": {**relations_filter, "every": {"other": {"text": {"eq": "Ben"}}}}})
        == "Ben m2"
    )
    await ben.http.aclose()


async def test_relations_of_an_item_are_filtered_and_sorted(caller: Any) -> None:
    ids = await create_items(caller)
    query = """
        query ($id: ID!, $where: RelationFilter, $order: [RelationOrder!], $first: Int, $last: Int, $after: String) {
            memory(id: $id) {
                relations(direction: OUT, where: $where, orderBy: $order, first: $first, last: $last, after: $after) {
                    totalCount pageInfo { hasNextPage hasPreviousPage endCursor }
                    edges { node { kind weight } other { kind ... on Entity { name } } }
                }
            }
        }
    """

    async def read_page(**arguments: Any) -> Any:
        return (await caller.ask(query, None, id=ids["m1"], **arguments))["memory"]["relations"]

    order = [{"field": "WEIGHT", "direction": "DESC"}]
    all_relations = await read_page(order=order)
    assert [edge["node"]["weight"] for edge in all_relations["edges"]] == [0.9, 0.7, 0.2]
    assert (all_relations["totalCount"], all_relations["pageInfo"]["hasNextPage"]) == (3, False)
    last = await read_page(order=order, last=1)
    assert [edge["node"]["weight"] for edge in last["edges"]] == [0.2]
    assert (last["pageInfo"]["hasPreviousPage"], last["pageInfo"]["hasNextPage"]) == (True, False)
    first = await read_page(order=order, first=2)
    rest = await read_page(order=order, first=2, after=first["pageInfo"]["endCursor"])
    assert [*first["edges"], *rest["edges"]] == all_relations["edges"]
    matching = await read_page(where={"kind": {"eq": "MENTIONS"}, "other": {"category": {"eq": "person"}}})
    assert [edge["other"]["name"] for edge in matching["edges"]] == ["Ada"]
    assert matching["totalCount"] == 1


async def test_declared_properties_can_be_filtered(caller: Any) -> None:
    """By the operators of their types; those of relations too."""
    properties = {"headline": "string", "year": "integer", "open": "boolean", "topics": "string[]"}
    await caller.store_kind("Paper", properties, text="headline")
    await caller.do("declareRelationKind", name="CITES", properties=[{"name": "page", "type": "INTEGER"}])
    ids: list[str] = []
    for name, year, open_ in (("p1", 2019, True), ("p2", 2024, False)):
        values = {"headline": name, "year": year, "open": open_, "topics": [name, "all"]}
        ids += (await caller.do("rememberItem", kind="Paper", properties=values))["ids"]
    await caller.do("link", source={"id": ids[1]}, kind="CITES", target={"id": ids[0]}, properties={"page": 7})
    query = "query ($where: ItemFilter) { items(where: $where) { nodes { properties } } }"

    async def find_papers(where: Any) -> str:
        page = (await caller.ask(query, None, where=where))["items"]["nodes"]
        return " ".join(node["properties"]["headline"] for node in page)

    for property_, expected in (
        ({"name": "year", "number": {"gt": 2020}}, "p2"),
        ({"name": "open", "boolean": {"eq": True}}, "p1"),
        ({"name": "headline", "string": {"startsWith": "p"}}, "p1 p2"),
        ({"name": "topics", "list": {"has": "p2"}}, "p2"),
        ({"name": "year", "number": {"isNull": True}}, ""),
    ):
        assert await find_papers({"kind": {"eq": "Paper"}, "properties": [property_]}) == expected, property_
    relations_filter = {"direction": "OUT", "some": {"properties": [{"name": "page", "number": {"eq": 7}}]}}
    assert await find_papers({"relations": relations_filter}) == "p2"
    for where, code, place, hint in (
        ({"properties": [{"name": "yaer", "number": {"eq": 1}}]}, "UNKNOWN_PROPERTY", "where.properties[0]",
         "did you mean `year`?"),
        ({"properties": [{"name": "year", "string": {"eq": "x"}}]}, "INVALID_TYPE", "where.properties[0].string",
         "use `number`"),
        ({"relations": {"kinds": ["CITE"], "some": {}}}, "UNKNOWN_RELATION", "where.relations.kinds",
         "did you mean `CITES`?"),
        ({"relations": {"direction": "OUT"}}, "MISSING", "where.relations", "give `some`, `every` or `none`"),
        ({"relations": {"some": {"kind": {"eq": "CITE"}}}}, "UNKNOWN_RELATION", "where.relations.some.kind.eq",
         "did you mean `CITES`?"),
    ):  # fmt: skip
        (error,) = await caller.errors(query, None, where=where)
        (problem,) = error["extensions"]["problems"]
        assert (problem["code"], problem["place"], problem["hint"]) == (code, place, hint)


async def test_items_are_sorted_by_fields_and_properties(caller: Any) -> None:
    """Nulls are last by default. Equal items are in the order of recording."""
    await create_items(caller)
    memories = {"kind": {"eq": "Memory"}}
    for where, order, expected in (
        (memories, [{"field": "IMPORTANCE"}], "m2 m1 m3"),
        (memories, [{"field": "IMPORTANCE", "direction": "DESC"}], "m1 m2 m3"),
        (memories, [{"field": "IMPORTANCE", "direction": "DESC", "nulls": "FIRST"}], "m3 m1 m2"),
        (memories, [{"field": "IMPORTANCE", "nulls": "FIRST"}], "m3 m2 m1"),
        (memories, [{"field": "VALID_FROM", "direction": "DESC"}], "m3 m2 m1"),
        (memories, [{"field": "CATEGORY"}, {"field": "TEXT", "direction": "DESC"}], "m1 m3 m2"),
        (memories, [{"property": "confidence"}], "m3 m1 m2"),
        ({"kind": {"in": ["Goal", "Task"]}}, [{"field": "PRIORITY"}], "g2 g1 t1 t2"),
        ({"kind": {"in": ["Goal", "Task"]}}, [{"field": "KIND", "direction": "DESC"}], "t1 t2 g1 g2"),
        ({"kind": {"in": ["Goal", "Task"]}}, [{"field": "DUE_AT"}, {"field": "PROGRESS"}], "g2 t1 t2 g1"),
    ):
        assert await find_texts(caller, where, order=order) == expected, order
    for invalid_order, code in (
        ([{}], "INVALID_VALUE"),
        ([{"field": "TEXT", "property": "text"}], "INVALID_VALUE"),
        ([{"property": "importanze"}], "UNKNOWN_PROPERTY"),
        ([{"field": "TEXT"}] * 9, "LIMIT_EXCEEDED"),
    ):
        (error,) = await caller.errors(ITEMS, None, order=invalid_order)
        assert error["extensions"]["code"] == code


async def test_pages_can_be_read_in_both_directions(caller: Any) -> None:
    """Each page says whether there are more on either side, also while other items are written."""
    await create_items(caller)
    for order in (None, [{"field": "IMPORTANCE", "direction": "DESC"}]):
        arguments = {"where": {"kind": {"in": ["Memory", "Goal", "Task"]}}, "order": order}
        all_nodes = (await caller.ask(ITEMS, None, **arguments))["items"]["nodes"]
        forward: list[Any] = []
        after = None
        while True:
            page = (await caller.ask(ITEMS, None, **arguments, first=3, after=after))["items"]
            assert page["pageInfo"]["hasPreviousPage"] == bool(forward)
            forward += page["nodes"]
            after = page["pageInfo"]["endCursor"]
            assert page["totalCount"] == len(all_nodes)
            if not page["pageInfo"]["hasNextPage"]:
                break
            await caller.do("remember", text="new", importance=0.99)
        assert forward == all_nodes
        (last_page,) = [(await caller.ask(ITEMS, None, **arguments, last=1))["items"]]
        assert last_page["pageInfo"]["hasNextPage"] is False
        backward: list[Any] = []
        before = after
        while True:
            page = (await caller.ask(ITEMS, None, **arguments, last=3, before=before))["items"]
            assert page["pageInfo"]["hasNextPage"] is True
            backward = page["nodes"] + backward
            before = page["pageInfo"]["startCursor"]
            if not page["pageInfo"]["hasPreviousPage"]:
                break
        assert backward == all_nodes[:-1]
    for invalid_arguments, code in (
        ({"first": 1, "last": 1}, "INVALID_VALUE"),
        ({"last": -1}, "INVALID_VALUE"),
        ({"last": 1000}, "LIMIT_EXCEEDED"),
        ({"last": 1, "before": "x"}, "BAD_CURSOR"),
        ({"first": 1, "after": after}, "BAD_CURSOR"),
    ):
        (error,) = await caller.errors(ITEMS, None, **invalid_arguments)
        assert error["extensions"]["code"] == code


async def test_ordered_pages_continue_after_an_erased_item(caller: Any) -> None:
    """The value that the item was sorted by is erased too. The next page neither skips nor repeats an item."""
    ids = [(await caller.do("remember", text=f"m{n}", importance=n / 10))["ids"][0] for n in range(6)]
    arguments = {"where": {"kind": {"eq": "Memory"}}, "order": [{"field": "IMPORTANCE"}]}
    first = (await caller.ask(ITEMS, None, **arguments, first=3))["items"]
    await caller.do("erase", selection={"ids": [ids[2]]})
    rest = (await caller.ask(ITEMS, None, **arguments, first=3, after=first["pageInfo"]["endCursor"]))["items"]
    assert [node["properties"].get("text") for node in rest["nodes"]] == ["m3", "m4", "m5"]


@pytest.mark.slow
async def test_aggregates_cover_all_pages(caller: Any) -> None:
    """They include the visible items that match the filter."""
    await create_items(caller)
    query = """
        query ($where: ItemFilter) {
            memories(where: $where, first: 1) {
                totalCount
                aggregate {
                    count importance { avg min max sum } confidence { avg sum } priority { max sum }
                    validFrom { min max } property(name: "importance") { max }
                    groups(by: [TAG]) { totalCount nodes { keys { by value } count importance { avg } } }
                    weeks: groups(by: [VALID_WEEK, DOMAIN]) { nodes { keys { value } count } }
                    entities: groups(by: [ENTITY], first: 1) {
                        totalCount nodes { count keys { node { ... on Entity { name } } } }
                    }
                }
            }
        }
    """
    result = (await caller.ask(query))["memories"]
    aggregate = result["aggregate"]
    assert (result["totalCount"], aggregate["count"]) == (3, 3)
    assert aggregate["importance"] == {"avg": 0.6, "min": 0.3, "max": 0.9, "sum": 1.2}
    assert aggregate["confidence"] == {"avg": 0.5, "sum": 0.5}
    assert aggregate["priority"] == {"max": None, "sum": 0}
    assert aggregate["validFrom"] == {"min": "2026-03-02T08:00:00Z", "max": "2026-03-09T08:00:00Z"}
    assert aggregate["property"] == {"max": 0.9}
    assert aggregate["groups"] == {
        "totalCount": 2,
        "nodes": [
            {"keys": [{"by": "TAG", "value": "b"}], "count": 2, "importance": {"avg": 0.6}},
            {"keys": [{"by": "TAG", "value": "a"}], "count": 1, "importance": {"avg": 0.9}},
        ],
    }
    assert [([key["value"] for key in group["keys"]], group["count"]) for group in aggregate["weeks"]["nodes"]] == [
        (["2026-03-02", "ORGANIZATION"], 1), (["2026-03-02", "USER"], 1), (["2026-03-09", "USER"], 1),
    ]  # fmt: skip
    assert aggregate["entities"] == {"totalCount": 3, "nodes": [{"count": 2, "keys": [{"node": {"name": "Ada"}}]}]}
    empty = (await caller.ask(query, None, where={"text": {"eq": "nothing"}}))["memories"]["aggregate"]
    assert (empty["count"], empty["importance"]["avg"], empty["groups"]["nodes"]) == (0, None, [])
    ben = caller.acting_as(Principal("usr_ben"))
    result = (await ben.ask(query))["memories"]["aggregate"]
    assert (result["count"], result["importance"]["sum"], result["entities"]["totalCount"]) == (1, 0.3, 1)
    await ben.http.aclose()


async def test_items_are_grouped_by_every_key(caller: Any) -> None:
    """Items without a value are a group of their own, except for keys that are lists, such as labels."""
    await create_items(caller)
    await caller.do(
        "recordEvents", stream={"key": "talk"}, events=[{"content": "e1", "author": "Ada"}, {"content": "e2"}]
    )
    query = """
        query ($by: [GroupBy!]!) {
            items { aggregate { groups(by: $by) { nodes { count keys { value node { kind } } } } } }
        }
    """

    async def read_groups(*by: str) -> list[Any]:
        nodes = (await caller.ask(query, None, by=by))["items"]["aggregate"]["groups"]["nodes"]
        return [(*(key["value"] for key in node["keys"]), node["count"]) for node in nodes]

    assert await read_groups("KIND") == [
        ("Entity", 3), ("Memory", 3), ("Event", 2), ("Goal", 2), ("Task", 2), ("Insight", 1), ("Stream", 1),
    ]  # fmt: skip
    assert await read_groups("AUTHOR") == [(None, 13), ("Ada", 1)]
    assert await read_groups("STATUS", "KIND") == [
        (None, "Entity", 3), (None, "Memory", 3), ("OPEN", "Goal", 2), (None, "Event", 2), ("DONE", "Task", 1),
        ("OPEN", "Task", 1), (None, "Insight", 1), (None, "Stream", 1),
    ]  # fmt: skip
    assert await read_groups("OWNER") == [("local", 14)]
    assert await read_groups("LABEL") == []
    assert [count for _, count in await read_groups("STREAM")] == [12, 2]
    assert len(await read_groups("RECORDED_MONTH")) == 1
    for by, code in (([], "MISSING"), (["KIND"] * 5, "LIMIT_EXCEEDED")):
        (error,) = await caller.errors(query, None, by=by)
        assert error["extensions"]["code"] == code


async def test_relations_have_shorthand_fields(caller: Any) -> None:
    await create_items(caller)
    query = """
        {
            goals { nodes { title tasks { title goal { title } } blockedBy { ... on Goal { title } } } }
            insights { nodes { supportedBy { ... on Memory { text } } contradictedBy { ... on Memory { text } } } }
            memories(first: 1) { nodes { entities { name mentions(first: 1) {
                totalCount nodes { ... on Memory { text } } pageInfo { hasNextPage } aggregate { count }
            } } } }
        }
    """
    data = await caller.ask(query)
    tasks = [{"title": name, "goal": {"title": "g1"}} for name in ("t1", "t2")]
    assert data["goals"]["nodes"] == [
        {"title": "g1", "tasks": tasks, "blockedBy": [{"title": "g2"}]},
        {"title": "g2", "tasks": [], "blockedBy": []},
    ]
    assert data["insights"]["nodes"] == [{"supportedBy": [{"text": "m1"}], "contradictedBy": [{"text": "m3"}]}]
    (memory,) = data["memories"]["nodes"]
    ada, tea = memory["entities"]
    assert (ada["name"], ada["mentions"]["totalCount"], ada["mentions"]["nodes"]) == ("Ada", 2, [{"text": "m1"}])
    assert (ada["mentions"]["pageInfo"], ada["mentions"]["aggregate"]) == ({"hasNextPage": True}, {"count": 2})
    assert tea["mentions"]["totalCount"] == 1


async def test_default_page_size_and_group_limit_are_settings(open_server: Callable[..., Any]) -> None:
    async with open_server(requests={"page": 2, "groups": 1}) as caller:
        await create_items(caller)
        assert len((await caller.ask("{ items { nodes { id } } }"))["items"]["nodes"]) == 2
        query = "{ items { aggregate { groups(by: [KIND], first: 2) { totalCount } } } }"
        (error,) = await caller.errors(query)
        assert "`requests.groups`" in error["message"]


async def test_relation_has_a_history(caller: Any) -> None:
    ids = await create_items(caller)
    (relation,) = (await caller.do("link", source={"id": ids["g2"]}, kind="ABOUT", target={"id": ids["Ada"]}))["ids"]
    await caller.do("correctRelation", id=relation, weight=0.5)
    query = """
        query ($id: ID!) { node(id: $id) { ... on Relation {
            history { version weight provenance { command } retirement { command } source { kind } }
        } } }
    """
    history = (await caller.ask(query, None, id=relation))["node"]["history"]
    assert [(each["version"], each["weight"], each["provenance"]["command"]) for each in history] == [
        (1, 1.0, "link"), (2, 0.5, "correctRelation"),
    ]  # fmt: skip
    assert history[0]["retirement"] == {"command": "correctRelation"}
    assert history[0]["source"] == {"kind": "Goal"}


async def test_mentions_of_an_entity_are_filtered(caller: Any) -> None:
    await create_items(caller)
    query = """query ($where: ItemFilter) {
        entity(key: "Ada") { mentions(where: $where) { totalCount nodes { ... on Memory { text } } } } }"""
    for where, texts in (({}, ["m1", "m2"]), ({"text": {"eq": "m2"}}, ["m2"]), ({"kind": {"eq": "Goal"}}, [])):
        page = (await caller.ask(query, None, where=where))["entity"]["mentions"]
        assert [node["text"] for node in page["nodes"]] == texts
        assert page["totalCount"] == len(texts)


async def test_an_event_has_a_context(caller: Any) -> None:
    """The events around it in its own stream, without forgotten ones, in the order of recording."""
    for name in "abcde":
        for stream in ("talk", "other"):
            ids = (await caller.do("recordEvents", stream={"key": stream}, events=[{"content": f"{stream} {name}"}]))[
                "ids"
            ]
            if (stream, name) == ("talk", "b"):
                await caller.do("forgetItem", id=ids[0])
    query = """query ($distance: Int!) { events(stream: {key: "talk"}) { nodes {
        content context(distance: $distance) { content } } } }"""

    async def read_contexts(distance: int) -> list[str]:
        nodes = (await caller.ask(query, None, distance=distance))["events"]["nodes"]
        return ["".join(event["content"][-1] for event in node["context"]) for node in nodes]

    assert await read_contexts(0) == ["a", "c", "d", "e"]
    assert await read_contexts(1) == ["ac", "acd", "cde", "de"]
    assert await read_contexts(9) == ["acde"] * 4
    for distance, code in ((-1, "INVALID_VALUE"), (501, "LIMIT_EXCEEDED")):
        (error,) = await caller.errors(query, None, distance=distance)
        assert error["extensions"]["code"] == code
