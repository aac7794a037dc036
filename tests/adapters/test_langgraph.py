"""The store for LangGraph, compared with its `InMemoryStore`."""

import asyncio
import random
import time
from typing import TypedDict

import pytest
from langgraph.graph import START, StateGraph
from langgraph.store.base import GetOp, InvalidNamespaceError, PutOp
from langgraph.store.memory import InMemoryStore

from memql.adapters.langgraph import MemQLStore
from memql.client import AuthenticationError

LABELS = ["a", "ab", "A", 'é"\\ %']
KEYS = ["k", "k.1", "", " \x1b\x00😀"]
VALUES = [None, True, "tea", " ", "\x1b[31m\x00", 2**70, 0.5, [1, {"x": 2}], {"x": 1, "y": None}, {"x": "tea"}, {}]
FILTERS = [
    None, None, {"v": "tea"}, {"v": None}, {"v": {"x": 1}}, {"v": {}}, {"v": [1, {"x": {"$ne": 3}}]},
    {"v": {"$ne": "tea"}}, {"v": {"$eq": 2**70}}, {"n": {"$gt": 0, "$lte": 2}}, {"n": {"$gte": 1}, "v": True},
    {"n": {"$lt": "2"}},
]  # fmt: skip


def describe(item):
    return item and (item.namespace, item.key, item.value)


@pytest.mark.parametrize("seed", range(3))
def test_random_operations_give_the_results_of_the_in_memory_store(ann, seed):
    chance, store, reference = random.Random(seed), MemQLStore(ann), InMemoryStore()

    def choose_path(labels, least):
        return tuple(chance.choices(labels, k=chance.randint(least, 3 if chance.random() < 0.3 else 1)))

    for _ in range(50):
        namespace, key = choose_path(LABELS, 1), chance.choice(KEYS)
        value = None if chance.random() < 0.3 else {"v": chance.choice(VALUES), "n": chance.randrange(4)}
        batch = [PutOp(namespace, key, value, chance.choice([None, False, ["v"]])), GetOp(namespace, key)]
        assert list(map(describe, store.batch(batch))) == list(map(describe, reference.batch(batch)))
        assert describe(store.get(namespace, key)) == describe(reference.get(namespace, key))

        prefix, conditions = choose_path(LABELS, 0), chance.choice(FILTERS)
        found, expected = (each.search(prefix, filter=conditions, limit=99) for each in (store, reference))
        assert sorted(map(describe, found)) == sorted(map(describe, expected))  # No order is specified.
        if len(found) > 2:
            assert store.search(prefix, filter=conditions, offset=1, limit=2) == found[1:3]

        # `InMemoryStore` also lists namespaces that were only read, or are empty again.
        occupied = InMemoryStore()
        occupied.batch([PutOp(item.namespace, item.key, {}) for item in reference.search((), limit=99)])
        paths = {name: choose_path([*LABELS, "*"], 0) for name in ("prefix", "suffix")}
        page = {
            "max_depth": chance.choice([None, 1, 2]),
            "offset": chance.randrange(2),
            "limit": chance.choice([2, 99]),
        }
        assert store.list_namespaces(**paths, **page) == occupied.list_namespaces(**paths, **page)


def test_query_ranks_the_indexed_fields_within_prefix_and_filter(ann):
    store = MemQLStore(ann)
    store.put(("notes",), "both", {"text": "green tea", "day": "2026-05-02"})
    store.put(("notes", "old"), "one", {"text": "black tea", "day": "2025-01-01"})
    store.put(("notes",), "unindexed", {"text": "green tea"}, index=False)
    store.put(("notes",), "other field", {"title": "invoices", "text": "green tea"}, index=["title"])
    store.put(("notes2",), "elsewhere", {"text": "green tea"})
    store.put(("notes",), "empty", {})
    ann.remember("green tea")

    def search(query, **options):
        return [item.key for item in store.search(("notes",), query=query, **options)]

    assert search("green tea") == ["both", "one", "other field"]  # As in LangGraph, all that is indexed is ranked.
    assert search("green tea", offset=1) == ["one", "other field"]
    assert search("green tea", limit=1, filter={"day": {"$lt": "2026"}}) == ["one"]
    assert search("green tea", filter={"day": "never"}) == search("green tea", limit=0) == []
    assert search("invoices", limit=1) == ["other field"]
    first, second = store.search(("notes",), query="green tea", limit=2)
    assert first.score > second.score
    assert store.get(("notes",), "empty").value == {}


def test_filter_that_many_items_match_is_applied_after_the_ranking(ann, monkeypatch):
    monkeypatch.setattr("memql.adapters.langgraph.FILTERED_IDS", 1)
    store = MemQLStore(ann)
    store.batch([PutOp(("a",), str(number), {"text": "tea", "n": number}) for number in range(3)])
    assert {item.key for item in store.search((), query="tea", filter={"n": {"$ne": 1}}, limit=5_000)} == {"0", "2"}


def test_replacing_keeps_the_time_of_creation_and_a_ttl_ends_an_item(ann):
    store = MemQLStore(ann)
    store.put(("a",), "k", {"n": 1})
    first = store.get(("a",), "k")
    store.put(("a",), "k", {"n": 2}, ttl=60)
    second = store.get(("a",), "k")
    assert second.created_at == first.created_at <= first.updated_at < second.updated_at
    store.put(("a",), "k", {"n": 3}, ttl=0.01)
    time.sleep(0.7)
    assert (store.get(("a",), "k"), store.search(("a",)), store.list_namespaces()) == (None, [], [])
    store.delete(("a",), "k")
    store.put(("a",), "k", {"n": 4})
    assert store.get(("a",), "k").value == {"n": 4}


def test_each_run_has_the_store_of_its_user(memql_db):
    class State(TypedDict):
        visits: int

    async def count(state, runtime):
        item = await runtime.store.aget(("visits",), "count")
        visits = item.value["n"] + 1 if item else 1
        await runtime.store.aput(("visits",), "count", {"n": visits})
        return {"visits": visits}

    store = MemQLStore(lambda runtime: memql_db.user(runtime.context["user"]))
    graph = StateGraph(State).add_node(count).add_edge(START, "count").compile(store=store)
    runs = [asyncio.run(graph.ainvoke({"visits": 0}, context={"user": user})) for user in ("ann", "ann", "bob")]
    assert [run["visits"] for run in runs] == [1, 2, 1]


def test_mistakes_and_failures_are_raised(ann, memql_db, refused_db):
    store = MemQLStore(ann)
    with pytest.raises(InvalidNamespaceError):
        store.batch([PutOp(("a",), "k", {}), PutOp(("a.b",), "k", {})])
    assert store.search(()) == []
    store.put(("a",), "k", {"n": 1})
    with pytest.raises(ValueError, match=r"unknown operator \$in"):
        store.search((), filter={"n": {"$in": [1]}})
    with pytest.raises(TypeError, match=r"expected db\.user"):
        MemQLStore(memql_db).get(("a",), "k")
    with pytest.raises(AuthenticationError):
        MemQLStore(refused_db.user("ann")).delete(("a",), "k")


def test_docstring_example(run_docstrings):
    builder = StateGraph(dict).add_node("idle", lambda state: state).add_edge(START, "idle")
    names = run_docstrings("memql.adapters.langgraph", builder=builder)
    assert names["store"].get(("notes",), "seat")
