"""Shortest paths with conditions, and the distinct ends of chains, compared with a list of all paths."""

import random
from collections import Counter

import pytest

from tests.harness.example_counts import list_seeds
from tests.harness.worlds.consolidation import ADA, BO
from tests.harness.worlds.harbour import harbour, with_settings

__all__ = ["harbour"]

LINK = """
    UNWIND $links AS link MERGE (a:Buoy {n: link[0]}) MERGE (b:Buoy {n: link[1]})
    CREATE (a)-[:LANE {depth: link[2]}]->(b)
"""
LADDER = [[n, m, m - n] for n in range(1, 41) for m in range(n + 1, min(n + 3, 40) + 1)]
"""Forty buoys, each with lanes to the next three: billions of paths."""
ENDS = "(a:Buoy {n: 1})-[r:LANE*]->(b:Buoy {n: 40})"


def create_random_graph(harbour, seed):
    rng = random.Random(seed)
    links = [[rng.randrange(6), rng.randrange(6), rng.randrange(3)] for _ in range(rng.randrange(4, 9))]
    harbour.run(LINK, links=links)


@pytest.mark.parametrize("seed", list_seeds(6))
def test_shortest_path_is_the_shortest_that_meets_the_conditions(harbour, seed):
    create_random_graph(harbour, seed)
    conditions = [
        "none(x IN nodes(p) WHERE x.n = 2)", "all(x IN r WHERE x.depth > 0)", "any(x IN nodes(p) WHERE x.n = 3)",
        "NOT all(x IN relationships(p) WHERE x.depth > 0) AND single(x IN nodes(p) WHERE x.n = 1)", "length(p) > 1",
        "3 = size(r)", "length(p) IN [2, 4] AND NOT 4 IN [x IN nodes(p) | x.n]", "length(p) <= 2", "length(p) % 2 = 0",
        "all(x IN nodes(p)[1..-1] WHERE x.n % 2 = 1)", "none(x IN tail(nodes(p)) WHERE x.n < a.n)",
        "none(x IN nodes(p) WHERE (x)-[:LANE {depth: 2}]->())", "reduce(s = 0, x IN r | s + x.depth) > 2 OR b.n = 1",
    ]  # fmt: skip
    for condition in conditions:
        for pattern in ("(a:Buoy)-[r:LANE*]->(b)", "(a:Buoy)-[r*0..4]-(b)", "(a)<-[r:LANE* {depth: 1}]-(b:Buoy)"):
            rest = f"WHERE ({condition}) RETURN a.n, b.n, [x IN r | id(x)]"
            paths = [(a, b, tuple(chain)) for a, b, chain in harbour.rows(f"MATCH p = {pattern} {rest}")]
            lengths = {(a, b): len(chain) for a, b, chain in sorted(paths, key=lambda path: -len(path[2]))}
            expected = Counter(path for path in paths if len(path[2]) == lengths[path[:2]])
            rows = harbour.rows(f"UNWIND [1, 1] AS twice MATCH p = allShortestPaths({pattern}) {rest}")
            assert Counter((a, b, tuple(chain)) for a, b, chain in rows) == expected + expected, (pattern, condition)
            rows = harbour.rows(f"MATCH p = shortestPath({pattern}) {rest}")
            assert sorted(row[:2] for row in rows) == sorted(lengths), (pattern, condition)
            assert all((a, b, tuple(chain)) in expected for a, b, chain in rows)


@pytest.mark.parametrize(("condition", "length"), [
    ("all(x IN r WHERE x.depth < 3)", 20),
    ("none(x IN nodes(p) WHERE x.n % 3 = 1 AND x <> a AND x <> b)", 14),
    ("none(x IN nodes(p) WHERE x.n IN [20, 21, 22])", None),
    ("none(x IN nodes(p)[1..-1] WHERE x.n IN [1, 20, 21, 22])", None),
    ("none(x IN nodes(p) WHERE (x)<-[:LANE]-({n: 19}))", None),
    ("any(x IN nodes(p) WHERE x.n = 20) AND any(x IN nodes(p) WHERE x.n = 21)", 15),
    ("any(x IN nodes(p) WHERE x.n = 41)", None),
    ("NOT c IN nodes(p)", 14),
    ("length(p) > 30", 31),
    ("length(p) > 39", None),
    ("length(p) < 13", None),
    ("size(nodes(p)) < 14", None),
    ("size(nodes(p)) = 26", 25),
    ("length(p) = $absent", None),
])  # fmt: skip
def test_conditions_narrow_a_search_among_billions_of_paths(harbour, condition, length):
    harbour.run(LINK, links=LADDER)
    query = f"OPTIONAL MATCH (c:Buoy {{n: 4}}), p = shortestPath({ENDS}) WHERE {condition} RETURN length(p)"
    assert harbour.rows(query, absent=None) == [(length,)]


def test_condition_after_with_filters_the_chosen_path(harbour):
    harbour.run(LINK, links=LADDER)
    assert harbour.rows(f"MATCH p = shortestPath({ENDS}) WITH p WHERE length(p) > 13 RETURN p") == []


def test_condition_may_read_an_end_that_an_earlier_match_binds(harbour):
    harbour.run(LINK, links=LADDER)
    query = """MATCH (a:Buoy {n: 1}), (b:Buoy) MATCH p = shortestPath((a)-[:LANE*]->(b))
               WHERE all(x IN nodes(p) WHERE x.n % 2 = b.n % 2) RETURN count(*), max(length(p))"""
    assert harbour.rows(query) == [(19, 19)]


@with_settings(query_steps=100_000)
def test_search_that_must_try_every_path_ends_at_a_limit(harbour):
    harbour.run(LINK, links=LADDER)
    problem = harbour.refuse(f"MATCH p = shortestPath({ENDS}) WHERE reduce(s = 0, x IN r | s + x.depth) = 1 RETURN p")
    assert (problem.code, "`query_steps`" in problem.message, "after WITH" in problem.hint) == ("Q404", True, True)


def test_detour_passes_no_hidden_or_deleted_node(harbour):
    harbour.run("CREATE (:Buoy {n: 1, domain: 'organization'})-[:LANE]->(:Buoy {n: 2, domain: 'organization'})")
    harbour.run("MATCH (a {n: 1}), (b {n: 2}) CREATE (a)-[:LANE]->(:Buoy {n: 3})-[:LANE]->(b)", ADA)
    query = "MATCH p = shortestPath((:Buoy {n: 1})-[*]->(:Buoy {n: 2})) WHERE length(p) > 1 RETURN length(p)"
    assert (harbour.rows(query, ADA), harbour.rows(query, BO)) == ([(2,)], [])
    harbour.run("MATCH (b:Buoy {n: 3}) DETACH DELETE b", ADA)
    assert harbour.rows(query, ADA) == []


@pytest.mark.parametrize("seed", list_seeds(10))
def test_distinct_ends_are_those_of_all_paths(harbour, seed):
    create_random_graph(harbour, seed)
    chains = [f"-[{kind}*{bounds}]{head}" for kind in ("", ":LANE") for head in ("-", "->") for bounds in
              ("", "0..", "2..", "..3", "3..4", "5..", "4")]  # fmt: skip
    for chain in (*chains, "((x)-[:LANE]-(y) WHERE y.n <> 2)+", "((x)<-[:LANE]-(y)){0,3}", "-[*{depth: 1}]-"):
        expected = set(harbour.rows(f"MATCH (a:Buoy){chain}(b) RETURN a.n, b.n"))
        assert set(harbour.rows(f"MATCH (a:Buoy){chain}(b) RETURN DISTINCT a.n, b.n")) == expected, chain
        query = f"MATCH (a:Buoy), (b:Buoy) WHERE EXISTS {{ (a){chain}(b) }} RETURN a.n, b.n"
        assert set(harbour.rows(query)) == expected, chain


@pytest.mark.parametrize(("query", "count"), [
    ("MATCH (:Buoy {n: 1})-[:LANE*]->(b) RETURN count(DISTINCT b)", 39),
    ("MATCH p = (:Buoy {n: 1})-[r*]-(b) WITH DISTINCT b RETURN count(*)", 40),
    ("MATCH (:Buoy {n: 1})-[:LANE*20..]->(b) RETURN size(collect(DISTINCT b.n))", 20),
    ("MATCH (:Buoy {n: 1})-[:LANE*4..30]-(b) RETURN count(DISTINCT b.n)", 40),
    ("MATCH (:Buoy {n: 1})-[:LANE]->+(b) RETURN max(b.n)", 40),
    ("MATCH (:Buoy {n: 1})((x)-[:LANE]->(y) WHERE y.n <> 7)+(b) RETURN count(DISTINCT b)", 38),
    ("MATCH (a:Buoy) WHERE (a)-[:LANE*]->(:Buoy {n: 40}) RETURN count(*)", 39),
    ("MATCH (a:Buoy) WHERE NOT EXISTS { MATCH (a)-[:LANE*]->(a) } RETURN count(*)", 40),
    ("MATCH (a:Buoy) OPTIONAL MATCH (a)-[:LANE*]->(b) WITH a, count(DISTINCT b) AS n RETURN sum(n)", 780),
    ("MATCH (a:Buoy {n: 1}) RETURN COUNT { MATCH (a)-[:LANE*]->(b) RETURN DISTINCT b }", 39),
    ("MATCH (:Buoy {n: 1})-[:LANE*]->(b) MATCH (b)-[:LANE]->(c) RETURN count(DISTINCT c)", 38),
])  # fmt: skip
def test_distinct_ends_of_billions_of_paths(harbour, query, count):
    harbour.run(LINK, links=LADDER)
    assert harbour.rows(query) == [(count,)]


@pytest.mark.parametrize("rest", [
    "RETURN count(DISTINCT b) * 0 + count(*)", "RETURN count(DISTINCT r)", "WITH rand() AS x RETURN count(DISTINCT x)",
])  # fmt: skip
def test_each_path_counts_where_the_result_depends_on_it(harbour, rest):
    harbour.run(LINK, links=LADDER)
    assert harbour.rows(f"MATCH (:Buoy {{n: 35}})-[r:LANE*]->(b) {rest}") == [(27,)]
