"""Storage calls of the fields of Query: their number depends on the levels of the selection, not on the number of
rows."""

import threading
from collections.abc import Iterator
from typing import Any

import pytest

from engine.database.projections.columns.adjacency import Adjacency
from engine.database.read.read_view import ReadView
from engine.database.read.version_cache import VersionCache
from engine.model.state import ItemState
from server.graphql.connections.response_builder import ResponseBuilder
from server.graphql.context import Context


class StorageCalls:
    """The SQL statements of read views, and the number of expansions in memory."""

    def __init__(self) -> None:
        self.statements: list[str] = []
        self.expansions = 0
        self.caches: list[VersionCache[ItemState]] = []

    def reset(self) -> None:
        """Count from 0, with nothing in the cache: writes leave what they created there."""
        self.statements.clear()
        self.expansions = 0
        for cache in self.caches:
            cache._recent, cache._older = {}, {}

    @property
    def counts(self) -> tuple[int, int]:
        return len(self.statements), self.expansions


@pytest.fixture
def calls(monkeypatch: pytest.MonkeyPatch) -> Iterator[StorageCalls]:
    """Count the storage calls of all read views. The stores are real, and their workers read through the same pooled
    connections, so only statements of the threads that serve reads count, without those that read the names of kinds
    and owners once."""
    calls, original_builder, original_expand = StorageCalls(), Context.response_builder, Adjacency.expand
    databases: list[Any] = []

    def add_statement(text: str) -> None:
        if threading.current_thread().name.startswith("read") and "FROM codes" not in text:
            calls.statements.append(text)

    def trace_statements(self: Context, view: ReadView) -> ResponseBuilder:
        view.index.db.set_trace_callback(add_statement)
        databases.append(view.index.db)
        calls.caches.append(view.item_cache)
        return original_builder(self, view)

    def count_expansion(self: Adjacency, *args: Any, **kwargs: Any) -> Any:
        calls.expansions += 1
        return original_expand(self, *args, **kwargs)

    monkeypatch.setattr(Context, "response_builder", trace_statements)
    monkeypatch.setattr(Adjacency, "expand", count_expansion)
    yield calls
    for db in databases:
        db.set_trace_callback(None)


async def create_memories(caller: Any, count: int) -> int:
    """Create events, and from each a memory that follows the previous one. Return the position of the last memory.

    A first read at the end loads the names of kinds and owners, so that later reads don't.
    """
    event_inputs = [{"content": f"Event {n} of tea.", "externalKey": f"e{count}-{n}"} for n in range(count)]
    event_receipt = await caller.do("recordEvents", stream={"key": f"s{count}"}, events=event_inputs)
    previous_id: str | None = None
    position: int = event_receipt["position"]
    for n, event in enumerate(event_receipt["ids"]):
        links = [{"kind": "DERIVED_FROM", "target": {"id": event}}]
        links += [{"kind": "FOLLOWS", "target": {"id": previous_id}}] if previous_id else []
        receipt = await caller.do("remember", text=f"Tea, number {n}.", links=links)
        (previous_id,), position = receipt["ids"], receipt["position"]
    await caller.ask("query ($at: Position!) { memories(first: 1, atLeast: $at) { nodes { id } } }", None, at=position)
    return position


@pytest.mark.parametrize(
    ("selection", "statements", "expansions"),
    [
        ("nodes { id text tags validFrom }", 1, 0),
        ("edges { cursor node { id } } pageInfo { hasNextPage }", 1, 0),
        ("nodes { id relations { totalCount nodes { kind weight } } }", 3, 1),  # items, relations, their ends
        # Those at the other ends of the second level were read before.
        ("nodes { id relations { edges { other { id relations { edges { other { id } } } } } } }", 3, 2),
        ("nodes { id sources { content } }", 2, 2),  # one step to the events, and one that finds no further sources
        ("nodes { id history { version } }", 1, 0),
        ("nodes { id stream { name } }", 2, 0),
    ],
)
@pytest.mark.slow
async def test_each_level_takes_one_storage_call(
    caller: Any, calls: StorageCalls, selection: str, statements: int, expansions: int
) -> None:
    """The number of calls is the same for three and for thirty rows."""
    counts = []
    for count in (3, 30):
        position = await create_memories(caller, count)
        calls.reset()
        query = f"query ($position: Position!) {{ memories(first: 100, atLeast: $position) {{ {selection} }} }}"
        await caller.ask(query, None, position=position)
        counts.append(calls.counts)
    assert counts == [(statements, expansions)] * 2, calls.statements


async def test_search_takes_one_storage_call_per_level(caller: Any, calls: StorageCalls) -> None:
    """The hits are read in one call and their sources in another, both for three and for thirty hits. So are the
    duplicates among them."""
    counts = []
    await create_memories(caller, 1)
    query = """query ($input: SearchInput!) { search(input: $input, first: 30) {
        edges { score node { id } sources { content } explanation { parts { signal share } } }
    } }"""
    for count in (3, 30):
        position = await create_memories(caller, count)
        calls.reset()
        await caller.ask(query, None, input={"text": "tea", "kinds": ["Memory"], "atLeast": position})
        counts.append(calls.counts)
    assert counts[0] == counts[1], calls.statements
