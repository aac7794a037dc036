"""Queries on random data: the rows equal those of a slow and simple oracle, with all optimizer rules and with none, for
each principal, now and AS OF any position. No query, however it is altered, ends in anything but rows or a refusal."""

import itertools
import random
import re
import tempfile
from collections import Counter
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path

import pytest
from hypothesis import given
from hypothesis import strategies as st

from engine.database.query.operators import scan
from engine.database.query.queries import run
from engine.database.read.read_options import ReadOptions
from engine.database.read.read_view import ReadView
from engine.model.principal import Principal
from engine.model.state import ItemState, RelationState
from engine.tenant.tenant import Tenant
from memql.errors import Refusal
from tests.harness.cases import CASE_QUERIES
from tests.harness.oracle.comparison import apply_single_rules
from tests.harness.oracle.valid_time import existence_start
from tests.harness.worlds.commands import STEPS, Step
from tests.harness.worlds.law_queries import (
    CONDITIONS,
    PATTERNS,
    PRINCIPALS,
    RULE_TEST_QUERIES,
    ChainPattern,
    compile_valid_query,
    execute_query,
    laws,
    open_world,
    run_query,
)

KINDS_WITH_RETIRED_TARGETS = ("DERIVED_FROM", "SUPERSEDES")


@pytest.fixture(autouse=True, scope="module")
def use_graph_store() -> Iterator[None]:
    """Query the graph store even if there are few items."""
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(scan, "MIN_GRAPH_SCAN_ITEMS", 0)
        yield


# The oracle: plain lists, of which it tries all combinations


@dataclass(frozen=True)
class Graph:
    """What a principal sees: the latest versions of all items, those that a default read returns, and relations."""

    latest_items: dict[int, ItemState]
    current_items: dict[int, ItemState]
    relations: list[RelationState]


def read_graph(view: ReadView, principal: Principal) -> Graph:
    scope, index = view.scope, view.index
    latest_items: dict[int, ItemState] = {}
    for item in index.items(range(1, scope.count)).values():
        if item.born <= scope.position and principal.can_see(item.owner, item.domain):
            previous = latest_items.get(item.root)
            latest_items[item.root] = item if previous is None or previous.dense < item.dense else previous
    latest_dense_ids: dict[int, int] = {}
    for item in index.items(range(1, scope.count)).values():
        if item.born <= scope.position:
            latest_dense_ids[item.root] = max(latest_dense_ids.get(item.root, 0), item.dense)
    latest_items = {root: item for root, item in latest_items.items() if latest_dense_ids[root] == item.dense}
    valid_at = scope.valid_at
    assert valid_at is not None
    current_items = {
        root: item for root, item in latest_items.items()
        if item.died > scope.position and existence_start(item) <= valid_at < item.valid_to
    }  # fmt: skip
    all_relations = index.relations(range(1, view.adjacency.count)).values()
    relations = [
        relation
        for relation in all_relations
        if relation.born <= scope.position < relation.died
        and relation.valid_from <= valid_at < relation.valid_to
        and relation.source in current_items
        and (
            relation.target in current_items
            or (relation.kind in KINDS_WITH_RETIRED_TARGETS and relation.target in latest_items)
        )
    ]
    return Graph(latest_items, current_items, relations)


def expected_rows(graph: Graph, pattern: ChainPattern) -> Counter[str]:
    """Try all combinations of relations and directions, and count the rows that match."""
    rows: Counter[str] = Counter()
    if not pattern.relation_steps:
        for item in graph.current_items.values():
            if matches_node(pattern, 0, item):
                rows[repr((item.id,))] += 1
        return rows
    choices = [
        [
            (relation, *pair)
            for relation in graph.relations
            if not kinds or relation.kind in kinds
            for pair in traversals(relation, direction)
        ]
        for direction, kinds in pattern.relation_steps
    ]
    for combination in itertools.product(*choices):
        roots = [combination[0][1], *(step[2] for step in combination)]
        if any(previous[2] != following[1] for previous, following in itertools.pairwise(combination)):
            continue
        if len({step[0].id for step in combination}) < len(combination):
            continue
        items = [graph.latest_items[root] for root in roots]
        id_by_name: dict[str, str] = {}
        if all(
            id_by_name.setdefault(name, item.id) == item.id for name, item in zip(pattern.names, items, strict=True)
        ) and all(matches_node(pattern, index, item) for index, item in enumerate(items)):
            rows[repr((*id_by_name.values(), *(step[0].id for step in combination)))] += 1
    return rows


def traversals(relation: RelationState, direction: str) -> set[tuple[int, int]]:
    forward, backward = (relation.source, relation.target), (relation.target, relation.source)
    return {"out": {forward}, "in": {backward}, "any": {forward, backward}}[direction]


def matches_node(pattern: ChainPattern, index: int, item: ItemState) -> bool:
    kinds = pattern.kinds[index]
    return (not kinds or item.kind in kinds) and CONDITIONS[pattern.conditions[index]](item)


@laws
@given(STEPS, st.lists(PATTERNS, min_size=1, max_size=6), st.integers(0, 3), st.integers(0, 1_000))
@pytest.mark.slow
def test_patterns_have_the_same_rows_as_in_the_oracle(
    steps: list[Step], patterns: list[ChainPattern], principal_index: int, position_seed: int
) -> None:
    """For any pattern, principal and position, with all optimizer rules and with none."""
    principal = PRINCIPALS[principal_index]
    with open_world(steps) as tenant:
        position = 1 + position_seed % tenant.position if position_seed % 2 else tenant.position

        def check(view: ReadView) -> None:
            graph = read_graph(view, principal)
            for pattern in patterns:
                rows = expected_rows(graph, pattern)
                assert run_query(view, pattern.text) == rows, pattern.text
                assert run_query(view, pattern.text, ()) == rows, pattern.text

        tenant.read_sync(check, principal, ReadOptions(as_of=position))


@laws
@given(STEPS, st.integers(0, 3))
@pytest.mark.slow
def test_optimizer_rules_preserve_the_rows(steps: list[Step], principal_index: int) -> None:
    """Each rule alone and all of them, for clauses that the random patterns don't have."""
    principal = PRINCIPALS[principal_index]
    with open_world(steps) as tenant:

        def check(view: ReadView) -> None:
            for text in RULE_TEST_QUERIES:
                unoptimized = compile_valid_query(view, text, ())
                unoptimized_rows = execute_query(view, unoptimized)
                assert run_query(view, text) == unoptimized_rows, text
                for rule, query in apply_single_rules(unoptimized):
                    assert execute_query(view, query) == unoptimized_rows, (text, rule)

        tenant.read_sync(check, principal, ReadOptions(stores=("texts",), at_least=tenant.journal.position))


EQUIVALENT_QUERIES = (
    (
        "MATCH (m) WITH m, [(m)-[r]->(x) WHERE x.domain = m.domain | r.id + x.id] AS found UNWIND found AS f "
        "RETURN m.id AS m, f",
        "MATCH (m)-[r]->(x) WHERE x.domain = m.domain RETURN m.id AS m, r.id + x.id AS f",
    ),
    (
        "MATCH (m) RETURN m.id AS m, COUNT { MATCH (m)-->(x) RETURN DISTINCT x } AS n",
        "MATCH (m) OPTIONAL MATCH (m)-->(x) RETURN m.id AS m, count(DISTINCT x) AS n",
    ),
    (
        "MATCH (m) CALL (m) { MATCH (m)-->(x) RETURN x.id AS x UNION ALL MATCH (m)<--(x) RETURN x.id AS x } "
        "RETURN m.id AS m, x",
        "MATCH (m) MATCH (m)-->(x) RETURN m.id AS m, x.id AS x "
        "UNION ALL MATCH (m) MATCH (m)<--(x) RETURN m.id AS m, x.id AS x",
    ),
    (
        "MATCH (m) WHERE EXISTS { MATCH (m)-->(x) WITH count(x) AS n WHERE n > 1 } RETURN m.id AS m",
        "MATCH (m)-->(x) WITH m, count(x) AS n WHERE n > 1 RETURN m.id AS m",
    ),
    (
        "MATCH (a) MATCH p = allShortestPaths((a)-[*..3]->(b)) RETURN a.id AS a, [r IN relationships(p) | r.id] AS r",
        "MATCH (a) MATCH p = (a)-[*..3]->(b) WITH a, b, min(length(p)) AS n, collect(p) AS ps UNWIND ps AS p "
        "WITH a, p, n WHERE length(p) = n RETURN a.id AS a, [r IN relationships(p) | r.id] AS r",
    ),
    (
        "MATCH (a:Memory) MATCH (b:Event) MATCH p = shortestPath((a)-[*0..3]-(b)) RETURN a.id, b.id, length(p) AS n",
        "MATCH (a:Memory) MATCH (b:Event) MATCH p = (a)-[*0..3]-(b) RETURN a.id, b.id, min(length(p)) AS n",
    ),
    (
        "MATCH (m) WITH collect(m) AS ms UNWIND [m IN ms WHERE (m)-->() | m.id] AS m RETURN m",
        "MATCH (m) WHERE (m)-->() RETURN m.id AS m",
    ),
)


@laws
@given(STEPS, st.integers(0, 3))
@pytest.mark.slow
def test_subqueries_have_the_same_rows_as_plain_queries(steps: list[Step], principal_index: int) -> None:
    """Pattern comprehensions, subqueries in braces and CALL are compared with queries without them."""
    with open_world(steps) as tenant:

        def check(view: ReadView) -> None:
            for nested, plain in EQUIVALENT_QUERIES:
                assert run_query(view, nested) == run_query(view, nested, ()) == run_query(view, plain), nested

        tenant.read_sync(check, PRINCIPALS[principal_index])


@laws
@given(st.sampled_from(CASE_QUERIES), st.randoms(use_true_random=False))
def test_altered_query_returns_rows_or_a_refusal(query: str, rng: random.Random) -> None:
    """With words swapped, removed and duplicated, and parameters of any type."""
    words = re.findall(r"\w+|\s+|[^\w\s]", query)
    for _ in range(rng.randrange(4)):
        index, other_index = rng.randrange(len(words)), rng.randrange(len(words))
        words[index] = rng.choice([words[other_index], "", words[index] * 2])
    values = [None, True, 1, -1, 2.5, "tea", "2026-03-14", [], ["a", 1], {"a": 1}]
    names = set(re.findall(r"\$(\w+)", query))
    params = {name: rng.choice(values) for name in names if rng.random() < 0.9}
    result = run(tavern_tenant(), "".join(words), params, rng.choice(PRINCIPALS))
    if isinstance(result, Refusal):
        for problem in result.problems:
            assert re.fullmatch(r"Q\d\d\d|[A-Z_]+", problem.code), problem
            assert not re.search(r"Traceback|Error\b|object at|lark|kuzu", str(problem), re.IGNORECASE), problem


_TAVERN_TENANTS: list[Tenant] = []


def tavern_tenant() -> Tenant:
    """Return the tenant of the test cases. It is created on first use."""
    if not _TAVERN_TENANTS:
        from tests.harness.worlds.tavern import Tavern

        _TAVERN_TENANTS.append(Tavern(Path(tempfile.mkdtemp()) / "tavern").tenant)
    return _TAVERN_TENANTS[0]


def teardown_module() -> None:
    for tenant in _TAVERN_TENANTS:
        tenant.close()
