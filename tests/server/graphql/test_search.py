"""Search: the score and the sources of each hit, pages, signals with their weights, and visibility."""

import sqlite3
from collections.abc import Callable, Sequence
from typing import Any

import numpy as np
import pytest
from numpy.typing import NDArray

from engine.model.principal import Principal
from memql.errors import Refusal, unavailable
from tests.harness.hash_embedder import HashEmbedder

SEARCH = """
    query ($input: SearchInput!, $first: Int! = 10, $after: String) {
        search(input: $input, first: $first, after: $after) {
            embedder notices position
            edges {
                cursor score relevance node { __typename id ... on Memory { text } } sources { id content }
                explanation { parts { signal raw rank weight normalized share } }
            }
            nodes { id } totalCount
            pageInfo { hasNextPage hasPreviousPage endCursor }
        }
    }
"""


class DrinkEmbedder(HashEmbedder):
    """An embedder for texts about three drinks: a vector tells which of them the text names."""

    model, width, digest = "drinks@1", 3, "1"

    def __init__(self, is_down: bool = False) -> None:
        self.is_down = is_down

    def embed(self, texts: Sequence[str]) -> NDArray[np.float32] | Refusal:
        if self.is_down:
            return unavailable("EMBEDDER_DOWN", "the embedder does not respond", "retry later")
        names = (("tea", "leaves"), ("coffee", "beans"), ("water", "rain"))
        rows = [[0.1 + any(name in text for name in drink) for drink in names] for text in texts]
        return np.array([np.array(row) / np.linalg.norm(row) for row in rows], np.float32)


async def remember_texts(caller: Any, *texts: str) -> list[str]:
    """Record each text as an event and as a memory derived from it. Return the ids of the memories."""
    events = await caller.do("recordEvents", stream={"key": "talk"}, events=[{"content": text} for text in texts])
    ids = []
    for text, event in zip(texts, events["ids"], strict=True):
        links = [{"kind": "DERIVED_FROM", "target": {"id": event}}]
        ids += (await caller.do("remember", text=text, links=links))["ids"]
    return ids


async def search(caller: Any, text: str, /, first: int = 10, after: str | None = None, **input_: Any) -> Any:
    position = (await caller.ask("{ position }"))["position"]
    input_ = {"text": text, "atLeast": position} | input_
    return (await caller.ask(SEARCH, None, input=input_, first=first, after=after))["search"]


def hit_texts(page: Any) -> list[str]:
    return [edge["node"]["text"] for edge in page["edges"]]


async def test_shares_add_up_to_the_score(open_server: Callable[..., Any]) -> None:
    """Every hit has all signals, each with its raw score, rank and weight."""
    async with open_server(model=DrinkEmbedder()) as caller:
        ids = await remember_texts(caller, "Ada likes green tea.", "Leaves need hot rain.", "Coffee is for Ben.", "No.")
        page = await search(caller, "tea for Ada?")
    assert (page["embedder"], page["notices"]) == ("drinks@1", [])
    assert page["edges"][0]["node"]["id"] == ids[0]
    assert [node["id"] for node in page["nodes"]] == [edge["node"]["id"] for edge in page["edges"]]
    signals = [[part["signal"] for part in edge["explanation"]["parts"]] for edge in page["edges"]]
    assert signals[0][:1] == ["TEXT"]
    assert "VECTOR" in signals[0]
    assert all(each == signals[0] for each in signals)
    for edge in page["edges"]:
        parts = edge["explanation"]["parts"]
        assert sum(part["share"] for part in parts) == pytest.approx(edge["score"])
        assert all(part["share"] == pytest.approx(part["weight"] * part["normalized"]) for part in parts)
    best = {part["signal"]: part for part in page["edges"][0]["explanation"]["parts"]}
    assert (best["TEXT"]["rank"], best["VECTOR"]["rank"]) == (1, 1)
    assert best["VECTOR"]["raw"] == pytest.approx(1.0, abs=0.01)
    unmatched = {part["signal"]: part for part in page["edges"][-1]["explanation"]["parts"]}
    assert page["edges"][0]["sources"][0]["content"] == "Ada likes green tea."
    assert unmatched["TEXT"]["normalized"] < best["TEXT"]["normalized"]


async def test_a_hit_shows_the_passage_that_matches(caller: Any) -> None:
    """The best part of a long text, or a short text as it is."""
    long_text = "The weather was grey and nobody came. " * 200 + "In the attic, Mia practises the cello."
    await remember_texts(caller, "Mia plays chess.", long_text)
    document = '{ search(input: {text: "cello or chess"}) { edges { passage { text start end } } } }'
    edges = (await caller.ask(document, None))["search"]["edges"]
    long, short = sorted((edge["passage"] for edge in edges), key=lambda passage: -passage["start"])
    assert short == {"text": "Mia plays chess.", "start": 0, "end": 16}
    assert long["text"].endswith("Mia practises the cello.")
    assert len(long["text"]) < 600
    assert long_text[long["start"] : long["end"]] == long["text"]


async def test_search_without_an_embedder_has_a_notice(caller: Any) -> None:
    """It finds only texts with the same words."""
    await remember_texts(caller, "Ada likes green tea.", "Ben likes leaves.")
    page = await search(caller, "tea")
    assert page["embedder"] == "none"
    assert len(page["notices"]) == 1
    assert "words alone" in page["notices"][0]
    assert hit_texts(page)[0] == "Ada likes green tea."


async def test_search_with_a_failing_embedder_has_a_notice(open_server: Callable[..., Any]) -> None:
    """It still finds texts with the same words."""
    embedder = DrinkEmbedder()
    async with open_server(model=embedder) as caller:
        await remember_texts(caller, "Ada likes green tea.")
        embedder.is_down = True
        page = await search(caller, "tea")
    assert hit_texts(page) == ["Ada likes green tea."]
    assert page["embedder"] == "none"
    (notice,) = page["notices"]
    assert "the embedder does not respond" in notice


async def test_search_works_before_anything_is_embedded(open_server: Callable[..., Any]) -> None:
    """A new tenant has events before it has memories."""
    async with open_server(model=DrinkEmbedder()) as caller:
        await caller.do("recordEvents", stream={"key": "talk"}, events=[{"content": "tea"}])
        page = await search(caller, "tea", kinds=["Event"])
    assert [edge["sources"][0]["content"] for edge in page["edges"]] == ["tea"]


@pytest.mark.slow
async def test_search_finds_events_only_if_their_kind_is_given(caller: Any) -> None:
    """By default it finds what was derived from them. An event is its own source."""
    await remember_texts(caller, "green tea")
    await caller.do("rememberEntity", name="tea")
    await caller.do("rememberGoal", title="less tea")
    assert {edge["node"]["__typename"] for edge in (await search(caller, "tea"))["edges"]} == {"Memory", "Goal"}
    (edge,) = (await search(caller, "tea", kinds=["Event"]))["edges"]
    assert edge["sources"][0]["id"] == edge["node"]["id"]


@pytest.mark.parametrize("rankings", [128, 0])
async def test_search_pages_are_not_affected_by_later_writes(open_server: Callable[..., Any], rankings: int) -> None:
    """All pages have the position and the order of the first, also if its ranking is not cached."""
    async with open_server(requests={"rankings": rankings}) as caller:
        await remember_texts(caller, *(f"tea number {n}" + " tea" * (n % 4) for n in range(11)))
        single_page = await search(caller, "tea", first=20)
        pages, after = [], None
        while True:
            page = await search(caller, "tea", first=3, after=after)
            pages.append(page)
            after = page["pageInfo"]["endCursor"]
            if not page["pageInfo"]["hasNextPage"]:
                break
            await remember_texts(caller, "tea", "more tea", "nothing")
    assert [edge["node"] for page in pages for edge in page["edges"]] == [edge["node"] for edge in single_page["edges"]]
    assert [len(page["edges"]) for page in pages] == [3, 3, 3, 2]
    assert {page["position"] for page in pages} == {single_page["position"]}
    assert [page["pageInfo"]["hasPreviousPage"] for page in pages] == [False, True, True, True]


async def test_cursor_is_valid_only_for_its_own_search(caller: Any) -> None:
    """Cursors of another search or of another field are refused like invalid ones."""
    await remember_texts(caller, "green tea", "black tea", "no tea")
    page = await search(caller, "tea", first=1)
    after = page["pageInfo"]["endCursor"]
    memories = "{ memories(first: 1) { pageInfo { endCursor } } }"
    other_cursor = (await caller.ask(memories))["memories"]["pageInfo"]["endCursor"]
    for text, cursor in (("tee", after), ("tea", other_cursor), ("tea", "abc"), ("tea", "ñ")):
        (error,) = await caller.errors(SEARCH, None, input={"text": text}, after=cursor)
        assert error["extensions"]["code"] == "BAD_CURSOR"


async def test_erased_item_is_not_on_later_pages(caller: Any) -> None:
    """Even though the ranking was computed before the erasure."""
    ids = await remember_texts(caller, "green tea", "black tea", "white tea")
    page = await search(caller, "tea", first=1)
    last = (await search(caller, "tea"))["edges"][-1]["node"]["id"]
    await caller.do("erase", selection={"ids": [last]})
    rest = await search(caller, "tea", after=page["pageInfo"]["endCursor"])
    assert {edge["node"]["id"] for edge in rest["edges"]} == {*ids} - {last, page["edges"][0]["node"]["id"]}


async def test_search_finds_only_visible_items(caller: Any) -> None:
    """Also with the cursor of a principal who may see more."""
    for domain in ("USER", "ORGANIZATION"):
        for n in range(2):
            await caller.do("remember", text=f"tea of {domain.lower()} {n}", domain=domain)
    assert len((await search(caller, "tea"))["edges"]) == 4
    ben = caller.acting_as(Principal("usr_ben"))
    page = await search(ben, "tea")
    assert sorted(hit_texts(page)) == ["tea of organization 0", "tea of organization 1"]
    local_page = await search(caller, "tea", first=1)
    rest = await search(ben, "tea", after=local_page["pageInfo"]["endCursor"])
    assert set(hit_texts(rest)) <= set(hit_texts(page))
    await ben.http.aclose()


async def test_hits_are_read_with_a_fixed_number_of_statements(caller: Any, monkeypatch: pytest.MonkeyPatch) -> None:
    """It does not depend on the number of hits, and a further page does not need more."""
    statements: list[str] = []
    original = sqlite3.connect

    def connect(*args: Any, **kwargs: Any) -> Any:
        db = original(*args, **kwargs)
        db.set_trace_callback(statements.append)
        return db

    monkeypatch.setattr("engine.database.journal.journal.sqlite3.connect", connect)
    await remember_texts(caller, *(f"tea number {n}" for n in range(40)))
    await search(caller, "tea")
    counts, after = [], None
    for first in (2, 30, 5):
        position = (await caller.ask("{ position }"))["position"]
        statements.clear()
        input_ = {"text": "tea", "atLeast": position}
        page = (await caller.ask(SEARCH, None, input=input_, first=first, after=after))["search"]
        assert len(page["edges"]) == first
        assert all(edge["sources"][0]["content"] == edge["node"]["text"] for edge in page["edges"])
        counts.append(sum("SELECT" in statement for statement in statements))
        after = page["pageInfo"]["endCursor"] if first == 30 else None
    assert max(counts) <= 6
    assert counts[2] <= counts[1]


async def test_search_limits_name_their_setting(open_server: Callable[..., Any]) -> None:
    """There are limits for the length of the text and for the number of hits."""
    async with open_server(limits={"search_characters": 100, "read_rows": 10}) as caller:
        await remember_texts(caller, "tea")
        for input_, first, name in (({"text": "x" * 101}, 5, "search_characters"), ({"text": "x"}, 10, "read_rows")):
            (error,) = await caller.errors(SEARCH, None, input=input_, first=first)
            assert error["extensions"]["code"] == "LIMIT_EXCEEDED"
            assert f"`{name}`" in error["message"]
        (error,) = await caller.errors(SEARCH, None, input={"text": "tea"}, first=-1)
        assert error["extensions"]["code"] == "INVALID_VALUE"
        assert (await search(caller, "", first=3))["edges"] == []


async def test_signals_are_weighted_and_combined(open_server: Callable[..., Any]) -> None:
    """A signal of weight 0 finds nothing, and `near` is a signal of its own. By every method, the score is the sum of
    the shares."""
    async with open_server(model=DrinkEmbedder()) as caller:
        ids = await remember_texts(caller, "green tea", "leaves", "coffee", "rain")
        await caller.do("link", source={"id": ids[2]}, kind="ABOUT", target={"id": ids[3]}, weight=0.8)
        options: Any
        for options, expected in (
            ({"weights": {"vector": 0.0}}, {"green tea"}),
            ({"weights": {"text": 0.0}, "fuse": {"method": "LINEAR"}}, {"green tea", "leaves", "coffee", "rain"}),
            ({"weights": {"text": 0.0}, "minRelevance": 0.5}, {"green tea", "leaves"}),
            ({"weights": {"text": 0.0, "vector": 0.0}, "near": [ids[3]], "nearHops": 1}, {"rain", "coffee"}),
            ({"weights": {"text": 0.0, "vector": 0.0}}, set()),
        ):
            hits = (await search(caller, "tea", **options))["edges"]
            assert (await search(caller, "tea", first=1, **options))["totalCount"] == len(hits)
            assert {edge["node"]["text"] for edge in hits} == expected, options
        near: Any = {"near": [ids[3]], "weights": {"graph": 9.0}}
        for fuse in ({"method": "RRF", "k": 10}, {"method": "LINEAR", "normalize": "ZSCORE"}, {"method": "ZSUM"}):
            edges = (await search(caller, "tea", fuse=fuse, **near))["edges"]
            assert edges[0]["node"]["text"] == "rain", fuse
            parts = edges[0]["explanation"]["parts"]
            assert edges[0]["score"] == pytest.approx(sum(part["share"] for part in parts), abs=1e-6)
            assert "GRAPH" in {part["signal"] for part in parts}


@pytest.mark.parametrize(
    ("options", "place"),
    [
        ({"weights": {"text": -1.0}}, "weights.text"),
        ({"minRelevance": 1.5}, "minRelevance"),
        ({"nearHops": 0}, "nearHops"),
        ({"nearHops": 100}, "nearHops"),
        ({"fuse": {"method": "RRF", "k": -1.0}}, "fuse.k"),
    ],
)
async def test_invalid_search_options_are_refused(caller: Any, options: Any, place: str) -> None:
    await remember_texts(caller, "tea")
    (error,) = await caller.errors(SEARCH, None, input={"text": "tea"} | options)
    assert error["extensions"]["problems"][0]["place"] == place


async def test_unrelated_text_finds_nothing(open_server: Callable[..., Any]) -> None:
    """Some item is always the most similar one. It is a hit only if it is relevant, or if any relevance will do."""
    async with open_server(model=DrinkEmbedder()) as caller:
        await remember_texts(caller, "green tea", "coffee")
        page = await search(caller, "rain")
        assert page["edges"] == []
        assert "relevant enough" in page["notices"][0]
        edges = (await search(caller, "rain", minRelevance=0.0))["edges"]
        assert [edge["relevance"] < 0.3 for edge in edges] == [True, True]
        (edge,) = (await search(caller, "leaves", minRelevance=0.5))["edges"]
        assert (edge["node"]["text"], edge["relevance"]) == ("green tea", pytest.approx(1, abs=1e-5))


async def test_near_does_not_use_hidden_items(caller: Any) -> None:
    """Neither as the item that the hits should be near to, nor by their relations."""
    (visible,) = (await caller.do("remember", text="tea", domain="ORGANIZATION"))["ids"]
    (hidden,) = (await caller.do("remember", text="secret"))["ids"]
    await caller.do("link", source={"id": visible}, kind="ABOUT", target={"id": hidden})
    ben = caller.acting_as(Principal("usr_ben"))
    options: Any = {"near": [hidden], "weights": {"text": 0.0, "vector": 0.0}}
    assert (await search(caller, "x", **options))["edges"]
    assert (await search(ben, "x", **options))["edges"] == []
    await ben.http.aclose()


async def test_search_pages_are_sorted_by_score(caller: Any) -> None:
    """Items with equal scores are in the order of recording. No item is repeated."""
    for n in range(7):
        await caller.do("remember", text="tea " * (1 + n % 3))
    hits: list[tuple[float, str]] = []
    after, has_more = None, True
    while has_more:
        page = await search(caller, "tea", first=3, after=after)
        hits += [(-edge["score"], edge["node"]["id"]) for edge in page["edges"]]
        after, has_more = page["pageInfo"]["endCursor"], page["pageInfo"]["hasNextPage"]
    assert len(hits) == 7
    assert hits == sorted(hits)


@pytest.mark.parametrize("mutation", ["remember", "rememberInsight"])
async def test_similar_items_are_of_the_same_kind(caller: Any, mutation: str) -> None:
    """The most similar is first, and the item itself is not included."""
    for text, vector in (("tea", [1.0, 0.0]), ("chai", [0.9, 0.1]), ("rain", [0.0, 1.0])):
        await caller.do(mutation, text=text, embedding={"model": "own", "vector": vector})
    field = "memories" if mutation == "remember" else "insights"
    query = f"{{ {field} {{ nodes {{ text similar(first: 1) {{ score node {{ properties }} }} }} }} }}"
    nodes = (await caller.ask(query))[field]["nodes"]
    assert [node["similar"][0]["node"]["properties"]["text"] for node in nodes] == ["chai", "tea", "chai"]
    assert nodes[0]["similar"][0]["score"] == pytest.approx(0.9 / (0.82**0.5), abs=1e-4)


async def test_payload_has_the_items_that_are_similar_to_a_new_one(caller: Any) -> None:
    """The vector of the new item is not in the store when the write is acknowledged."""
    await caller.do("remember", text="tea", embedding={"model": "own", "vector": [1.0, 0.0]})
    mutation = """mutation ($input: RememberInput!) {
        remember(input: $input) { ... on RememberPayload {
            memory { similar(first: 1) { node { ... on Memory { text } } } } } } }"""
    input_ = {"text": "chai", "embedding": {"model": "own", "vector": [0.9, 0.1]}}
    memory = (await caller.ask(mutation, input=input_))["remember"]["memory"]
    assert [each["node"]["text"] for each in memory["similar"]] == ["tea"]


async def test_question_about_a_time_finds_what_was_true_then(caller: Any) -> None:
    """Also what is no longer true. Without a time in the question, only what is true now is found."""
    for text, start, end in (("Acme", 2023, 2025), ("Best", 2025, None)):
        validity = {"validFrom": f"{start}-01-01T00:00:00Z"} | ({"validTo": f"{end}-01-01T00:00:00Z"} if end else {})
        await caller.do("remember", text=f"Ada works at {text}", **validity)

    async def find_texts(question: str, **input_: Any) -> set[str]:
        return {edge["node"]["text"] for edge in (await search(caller, question, **input_))["edges"]}

    assert await find_texts("where does Ada work?") == {"Ada works at Best"}
    assert await find_texts("where did Ada work in 2024?") == {"Ada works at Acme", "Ada works at Best"}
    assert (await search(caller, "where did Ada work in 2024?"))["edges"][0]["node"]["text"] == "Ada works at Acme"
    assert await find_texts("where did Ada work in 2022?") == {"Ada works at Best"}
    now = "2026-01-01T00:00:00Z"
    assert await find_texts("where did Ada work in 2024?", validAt=now) == {"Ada works at Best"}
