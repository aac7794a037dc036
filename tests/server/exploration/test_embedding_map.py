"""The field `embeddingMap`."""

from collections.abc import AsyncIterator, Callable
from typing import Any

import pytest

from engine.model.principal import Principal
from tests.harness.hash_embedder import HashEmbedder

MAP = """
    query ($question: String, $maxNodes: Int! = 99) {
        embeddingMap(question: $question, maxNodes: $maxNodes) {
            graph { nodeTotal nodes { id label x y } } question { x y } hits { id label } notices
        }
    }
"""
TOPICS = ("green tea leaves", "night train ticket", "violin concert rehearsal")


@pytest.fixture
async def server(open_server: Callable[..., Any]) -> AsyncIterator[Any]:
    async with open_server(model=HashEmbedder()) as caller:
        for number in range(24):
            await caller.do("remember", text=f"{TOPICS[number % 3]} note{number}")
        yield caller


async def read_map(caller: Any, **variables: Any) -> Any:
    return (await caller.ask(MAP, None, **variables))["embeddingMap"]


@pytest.mark.slow
async def test_similar_memories_and_their_question_lie_close(server: Any) -> None:
    result = await read_map(server, question="green tea")
    nodes = result["graph"]["nodes"]

    def nearest_topics(point: Any) -> set[str]:
        nearest = sorted(nodes, key=lambda node: abs(complex(node["x"] - point["x"], node["y"] - point["y"])))
        return {node["label"].split()[0] for node in nearest[:6]}

    assert len(nodes) == 24
    assert all(len(nearest_topics(node)) == 1 for node in nodes)
    assert nearest_topics(result["question"]) == {"green"}
    search = await server.ask('{ search(input: {text: "green tea", kinds: ["Memory"]}) { nodes { id } } }')
    assert [{"id": hit["id"]} for hit in result["hits"]] == search["search"]["nodes"] != []
    assert (await read_map(server))["graph"] == result["graph"], "a question moves no memory"


@pytest.mark.slow
async def test_map_has_only_visible_memories(server: Any) -> None:
    bob = server.acting_as(Principal("bob"))
    empty: dict[str, Any] = {"graph": {"nodeTotal": 0, "nodes": []}, "question": None, "hits": [], "notices": []}
    assert await read_map(bob, question="green tea") == empty
    ids = (await bob.do("remember", text="green tea"))["ids"]
    result = await read_map(bob, question="green tea")
    assert [node["id"] for node in result["graph"]["nodes"]] == [hit["id"] for hit in result["hits"]] == ids


async def test_limited_map_keeps_the_hits_and_says_so(server: Any) -> None:
    result = await read_map(server, question="green tea", maxNodes=12)
    assert {hit["id"] for hit in result["hits"]} < {node["id"] for node in result["graph"]["nodes"]}
    assert "12 of 24 memories" in result["notices"][0]
    assert (await read_map(server, maxNodes=0))["graph"] == {"nodeTotal": 24, "nodes": []}
    assert "requests.graph_nodes" in (await server.errors(MAP, None, maxNodes=5_001))[0]["message"]


async def test_map_without_an_embedder_says_so(caller: Any) -> None:
    await caller.do("remember", text="green tea")
    result = await read_map(caller, question="tea")
    assert (result["graph"]["nodes"], result["question"]) == ([], None)
    assert "has no embedder" in result["notices"][0]
