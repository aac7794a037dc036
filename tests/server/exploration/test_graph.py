"""The fields `graph` and `shortestPaths`."""

import itertools
import random
from typing import Any

import pytest

from engine.model.principal import Principal
from tests.harness.example_counts import list_seeds

GRAPH = """
    query ($around: [ID!], $query: String, $hops: Int! = 1, $kinds: [String!], $relationKinds: [String!],
           $minWeight: Float! = 0, $maxNodes: Int! = 99, $maxRelations: Int! = 99) {
        graph(around: $around, query: $query, hops: $hops, kinds: $kinds, relationKinds: $relationKinds,
              minWeight: $minWeight, maxNodes: $maxNodes, maxRelations: $maxRelations) {
            nodeTotal relationTotal
            nodes { id kind label degree x y }
            relations { relationId kind source target weight }
        }
    }
"""
PATHS = """
    query ($from: ID!, $to: ID!, $maxHops: Int! = 6, $first: Int! = 100, $kinds: [String!]) {
        shortestPaths(from: $from, to: $to, maxHops: $maxHops, first: $first, relationKinds: $kinds) {
            items { id } relations { source { id } target { id } }
        }
    }
"""


async def create_chain(caller: Any) -> list[str]:
    """Create memories 0 to 5, each linked to the next, the later ones more strongly, and 0 to 3. Return their ids."""
    ids = [(await caller.do("remember", text=f"memory\n {n}"))["ids"][0] for n in range(6)]
    for source, target in ((0, 1), (1, 2), (2, 3), (3, 4), (4, 5), (0, 3)):
        link = {"source": {"id": ids[source]}, "kind": "EXTENDS", "target": {"id": ids[target]}}
        await caller.do("link", **link, weight=target / 10)
    return ids


async def read_graph(caller: Any, **variables: Any) -> tuple[str, str]:
    """Return the numbers of the nodes and the relations of a graph."""
    graph = (await caller.ask(GRAPH, None, **variables))["graph"]
    names = [node["label"].removeprefix("memory ") for node in graph["nodes"]]
    links = [f"{names[relation['source']]}-{names[relation['target']]}" for relation in graph["relations"]]
    return " ".join(names), " ".join(links)


@pytest.mark.slow
async def test_graph_has_the_strongest_part_or_what_is_around_items(caller: Any) -> None:
    ids = await create_chain(caller)
    assert await read_graph(caller) == ("0 1 2 3 4 5", "0-1 1-2 2-3 3-4 4-5 0-3")
    assert await read_graph(caller, maxNodes=3) == ("3 4 5", "3-4 4-5")
    assert await read_graph(caller, maxRelations=1) == ("0 1 2 3 4 5", "4-5")
    assert await read_graph(caller, around=[ids[1]]) == ("0 1 2", "0-1 1-2")
    assert await read_graph(caller, around=[ids[1]], hops=2, minWeight=0.2) == ("1 2 3", "1-2 2-3")
    assert await read_graph(caller, around=[ids[1]], relationKinds=["ABOUT"]) == ("1", "")
    assert await read_graph(caller, around=[ids[1]], kinds=["Entity"]) == ("1", "")
    query = f"MATCH (a {{id: '{ids[0]}'}})-[r]->(b) RETURN b, r"
    assert await read_graph(caller, query=query, hops=0) == ("1 3", "")
    graph = (await caller.ask(GRAPH, None, maxNodes=2, maxRelations=0))["graph"]
    assert (graph["nodeTotal"], graph["relationTotal"]) == (6, 1)
    assert [node["degree"] for node in graph["nodes"]] == [3, 2]
    for variables, code in (({"maxNodes": 5001}, "LIMIT_EXCEEDED"), ({"hops": -1}, "INVALID_VALUE"),
                            ({"query": "MATCH"}, "Q001"), ({"kinds": ["Memry"]}, "UNKNOWN_KIND")):  # fmt: skip
        (error,) = await caller.errors(GRAPH, None, **variables)
        assert error["extensions"]["code"] == code, error


async def test_nodes_stay_where_they_are(caller: Any) -> None:
    """Also if others are added beside them. Each caller's positions depend only on what that caller sees."""
    await create_chain(caller)
    first, second = [(await caller.ask(GRAPH))["graph"]["nodes"] for _ in range(2)]
    assert first == second
    assert len({(node["x"], node["y"]) for node in first}) == 6
    (id_,) = (await caller.do("remember", text="new", links=[{"kind": "EXTENDS", "target": {"id": first[0]["id"]}}]))[
        "ids"
    ]
    nodes = (await caller.ask(GRAPH))["graph"]["nodes"]
    places = [(node["id"], node["x"], node["y"]) for node in nodes]
    assert places[:6] == [(node["id"], node["x"], node["y"]) for node in first]
    assert places[6][0] == id_
    other = caller.acting_as(Principal("somebody"))
    assert (await other.ask(GRAPH))["graph"]["nodes"] == []


async def test_shortest_paths_connect_two_items(caller: Any) -> None:
    """In any direction of the relations."""
    ids = await create_chain(caller)

    async def find(start: int, end: int, **variables: Any) -> list[str]:
        paths = (await caller.ask(PATHS, None, **{"from": ids[start], "to": ids[end], **variables}))["shortestPaths"]
        for path in paths:
            pairs = zip(path["relations"], itertools.pairwise(path["items"]), strict=True)
            assert all(
                {relation["source"]["id"], relation["target"]["id"]} == {a["id"], b["id"]} for relation, (a, b) in pairs
            )
        return ["".join(str(ids.index(item["id"])) for item in path["items"]) for path in paths]

    assert await find(0, 5) == ["0345"]
    assert await find(5, 1) == ["54301", "54321"]
    assert await find(5, 1, first=1) == ["54301"]
    assert await find(2, 2) == ["2"]
    assert await find(0, 5, maxHops=2) == await find(0, 5, kinds=["ABOUT"]) == []
    (error,) = await caller.errors(PATHS, None, **{"from": ids[0], "to": "mem_00000000000000000000000000"})
    assert error["extensions"]["problems"][0]["place"] == "to"


@pytest.mark.parametrize("seed", list_seeds(3))
@pytest.mark.slow
async def test_paths_equal_those_of_memql(caller: Any, seed: int) -> None:
    """On a random graph, with several relations between the same items."""
    rng = random.Random(seed)
    items = [{"remember": {"text": str(n)}} for n in range(12)]
    document = """mutation ($input: WriteBatchInput!) { writeBatch(input: $input) {
        ... on WriteBatchPayload { results { ... on Receipt { ids } } } } }"""
    results = (await caller.ask(document, None, input={"writes": items}))["writeBatch"]["results"]
    ids = [result["ids"][0] for result in results]
    pairs = [rng.sample(ids, 2) for _ in range(16)]
    links = [{"link": {"source": {"id": a}, "kind": "SUPPORTS", "target": {"id": b}}} for a, b in pairs]
    await caller.ask(document, None, input={"writes": links})
    query = "MATCH p = ALL SHORTEST (a {id: $a})-[*1..6]-(b {id: $b}) RETURN [n IN nodes(p) | n.id] AS ids"
    for start, end in itertools.islice(itertools.combinations(ids, 2), 0, None, 7):
        paths = (await caller.ask(PATHS, None, **{"from": start, "to": end}))["shortestPaths"]
        memql = "query ($q: String!, $p: JSON) { memql(query: $q, params: $p) { ... on MemqlResult { rows } } }"
        rows = (await caller.ask(memql, None, q=query, p={"a": start, "b": end}))["memql"]["rows"]
        assert sorted([item["id"] for item in path["items"]] for path in paths) == sorted(row[0] for row in rows)


async def test_sections_of_documents_are_labelled_without_markdown(caller: Any) -> None:
    """Other texts stay as they were written."""
    markdown = f"Tell the **[Workshop team](https://example.org/{'long/' * 80})** at once."
    await caller.do("putDocument", key="gas", title="Gas safety", text=f"## Leaks\n\n{markdown}")
    await caller.do("remember", text="Write **bold** as [this](a.md)")

    graph = (await caller.ask(GRAPH, None, query="MATCH (n:Memory|Event) RETURN n", hops=0))["graph"]
    assert {node["label"] for node in graph["nodes"]} == {
        "Tell the Workshop team at once.",
        "Gas safety › Leaks: Tell the Workshop team at once.",
        "Write **bold** as [this](a.md)",
    }


FACT_GRAPH = """
    query ($around: [ID!], $maxNodes: Int! = 99) {
        graph(factsAsRelations: true, around: $around, maxNodes: $maxNodes) {
            nodes { label category x y } relations { label factId source target }
        }
    }
"""


async def test_graph_of_facts_has_entities_and_their_current_facts(caller: Any) -> None:
    """Its nodes keep a distance, and it has no fact that the caller may not see."""
    ids = {
        name: (await caller.do("rememberEntity", name=name, category="person", domain="ORGANIZATION"))["ids"][0]
        for name in ("Ada", "Mina", "Porto", "Lisbon", "Tom")
    }
    bob = caller.acting_as(Principal("bob"))
    for writer, subject, predicate, object_, fields in (
        (bob, "Ada", "lives_in", "Porto", {"validFrom": "2020-01-01T00:00:00Z"}),
        (bob, "Ada", "lives_in", "Lisbon", {}),
        (bob, "Ada", "family", "Mina", {"qualifier": "sister"}),
        (bob, "Mina", "likes", "Tom", {"negated": True}),
        (caller, "Tom", "visits", "Porto", {}),
    ):
        ends = {"subject": {"id": ids[subject]}, "objectEntity": {"id": ids[object_]}}
        await writer.do("rememberFact", predicate=predicate, **ends, **fields)

    async def read_facts(**variables: Any) -> list[str]:
        graph = (await bob.ask(FACT_GRAPH, None, **variables))["graph"]
        names = [node["label"] for node in graph["nodes"]]
        return [f"{names[each['source']]} {each['label']} {names[each['target']]}" for each in graph["relations"]]

    assert await read_facts() == ["Ada lives in Lisbon", "Ada sister Mina", "Mina not likes Tom"]
    assert await read_facts(around=[ids["Tom"]]) == ["Mina not likes Tom"]
    assert await read_facts(maxNodes=2) == ["Ada sister Mina"]
    graph = (await bob.ask(FACT_GRAPH))["graph"]
    assert [node["category"] for node in graph["nodes"]] == ["person"] * len(ids)
    assert all(relation["factId"].startswith("fact_") for relation in graph["relations"])
    places = [complex(node["x"], node["y"]) for node in graph["nodes"]]
    distances = [abs(one - other) for one, other in itertools.combinations(places, 2)]
    assert max(distances) < 4 * min(distances)
