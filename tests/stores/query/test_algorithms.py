"""The procedures for weighted paths, PageRank, sampled betweenness, components and communities."""

import random
from itertools import product

import numpy as np
import pytest

from engine.database.query.queries import run
from engine.model.commands import EraseItem
from engine.runtime.refusals import unwrap
from memql.types.values import iso
from tests.harness.worlds.live_tenant import write_command
from tests.harness.worlds.statements import ADMIN, ANN, BOB, execute, open_tenant, refuse, tenant

__all__ = ["tenant"]

ENDS = "MATCH (a:P {n: 0}), (b:P {n: 3}) "
ROADS = [(0, 3, 10), (0, 1, 5), (0, 1, 2), (1, 2, 0), (2, 1, 0), (2, 3, 1.5), (3, 3, 1), (4, 0, 1)]
CALLS = (
    "MATCH (a:P {n: 0}) CALL path.shortestFrom(a, null, null, {weight: 'km'}) YIELD target, cost RETURN target.n, cost",
    "CALL centrality.pageRank(['P'], null, {weight: 'km'}) YIELD node, score RETURN node.n, score",
    "CALL centrality.betweenness(null, null, {samples: 3}) YIELD node, score RETURN node.n, score",
    *(
        f"CALL community.{name}() YIELD node, community, size RETURN node.n, community, size"
        for name in ("components", "strongComponents", "leiden")
    ),
)


def load(tenant, edges, count=6):
    execute(tenant, f"UNWIND range(0, {count - 1}) AS n CREATE (:P {{n: n, domain: 'organization'}})")
    text = "UNWIND $edges AS e MATCH (a:P {n: e[0]}), (b:P {n: e[1]}) CREATE (a)-[:TO {km: e[2]}]->(b)"
    return iso(unwrap(run(tenant, text, {"edges": [list(edge) for edge in edges]}, ADMIN)).receipt.recorded_at)


def find_path(tenant, options, ends="a, b"):
    call = f"CALL path.shortest({ends}, ['P'], ['TO'], {options}) YIELD path, cost "
    return execute(
        tenant, ENDS + call + "RETURN [x IN nodes(path) | x.n], [r IN relationships(path) | r.km], cost"
    ).rows


def find_groups(tenant, call):
    return execute(
        tenant, f"CALL community.{call} YIELD node, community, size RETURN community, size, collect(node.n)"
    ).rows


def test_the_cheapest_path_takes_the_lightest_of_parallel_relations(tenant):
    load(tenant, ROADS)
    assert find_path(tenant, "{weight: 'km'}") == [([0, 1, 2, 3], [2, 0, 1.5], 3.5)]
    assert find_path(tenant, "null") == [([0, 3], [10], 1)]
    assert find_path(tenant, "{}", "a, a") == [([0], [], 0)]
    assert find_path(tenant, "{}", "b, a") == find_path(tenant, "{}", "a, null") == []
    for direction in ("in", "both"):
        assert find_path(tenant, f"{{weight: 'km', direction: '{direction}'}}", "b, a")[0][0] == [3, 2, 1, 0]
    assert execute(tenant, ENDS + "CALL path.shortest(a, b, ['Q']) YIELD cost RETURN cost").rows == []


def test_weights_follow_changes_and_may_be_the_built_in_ones(tenant):
    load(tenant, ROADS)
    assert find_path(tenant, "{weight: 'km'}")[0][2] == 3.5
    execute(tenant, "MATCH ()-[r {km: 10}]->() SET r.km = 3.5, r.weight = 7")
    assert find_path(tenant, "{weight: 'km'}") == [([0, 3], [3.5], 3.5)]  # Of equal costs, the fewest relations.
    assert find_path(tenant, "{weight: 'weight'}")[0][2] == 3
    assert find_path(tenant, "{weight: 'toll', defaultWeight: 2}")[0][2] == 2
    execute(tenant, "CREATE (:Memory {text: 'a'})-[:MENTIONS {weight: 0.25}]->(:Entity {name: 'Ed'})")
    query = "MATCH (m:Memory) CALL path.shortestFrom(m, null, null, {weight: 'weight'}) YIELD cost RETURN cost"
    assert execute(tenant, query).rows == [(0,), (0.25,)]


def test_arguments_come_from_rows_also_in_subqueries(tenant):
    load(tenant, ROADS)
    query = """UNWIND ['out', 'in'] AS way MATCH (a:P) WHERE a.n IN [0, 5]
        CALL (a, way) { CALL path.shortestFrom(a, null, null, {direction: way}) YIELD target RETURN count(*) AS c }
        RETURN way, a.n, c ORDER BY way, a.n"""
    assert execute(tenant, query).rows == [("in", 0, 2), ("in", 5, 1), ("out", 0, 4), ("out", 5, 1)]
    execute(tenant, ENDS + "CALL path.shortest(a, b) YIELD path UNWIND relationships(path) AS r SET r.used = true")
    assert execute(tenant, "MATCH ()-[r {used: true}]->() RETURN r.km").rows == [(10,)]


@pytest.mark.parametrize("direction", ["out", "in", "both"])
def test_paths_and_page_rank_agree_with_their_definitions(tenant, direction):
    """Floyd and Warshall's algorithm gives the costs, and a linear equation the ranks."""
    chance, count = random.Random(direction), 70
    edges = [(chance.randrange(count), chance.randrange(count), chance.randrange(9) / 4) for _ in range(140)]
    load(tenant, edges, count)
    costs, flows = np.where(np.eye(count), 0, np.inf), np.zeros((count, count))
    for a, b, km in edges:
        for pair in {"out": {(a, b)}, "in": {(b, a)}, "both": {(a, b), (b, a)}}[direction]:
            costs[pair], flows[pair] = min(costs[pair], km), flows[pair] + km
    for via in range(count):
        costs = np.minimum(costs, costs[:, [via]] + costs[[via]])
    arguments = f"['P'], ['TO'], {{weight: 'km', direction: '{direction}'"
    query = f"""MATCH (a:P) CALL path.shortestFrom(a, {arguments}}}) YIELD target, cost, path
        RETURN a.n, target.n, cost, reduce(total = 0, r IN relationships(path) | total + r.km)"""
    expected = [(*pair, costs[pair], costs[pair]) for pair in product(range(count), repeat=2) if costs[pair] < np.inf]
    assert sorted(execute(tenant, query).rows) == expected
    for source_count, sources in ((count, "null"), (2, "starts")):
        jumps, totals = (np.arange(count) < source_count) / source_count, flows.sum(axis=1, keepdims=True)
        moves = np.where(totals > 0, flows / np.maximum(totals, 1e-9), jumps)
        ranks = np.linalg.solve(np.eye(count) - 0.9 * moves.T, 0.1 * jumps)
        query = f"""MATCH (s:P) WHERE s.n < 2 WITH collect(s) AS starts
            CALL centrality.pageRank({arguments}, damping: 0.9, sources: {sources}}}) YIELD node, score
            RETURN score ORDER BY node.n"""
        assert [score for (score,) in execute(tenant, query).rows] == pytest.approx(ranks, abs=1e-6)


def test_communities_and_components_are_numbered_by_size(tenant):
    triangles = [(0, 1, 1), (1, 2, 1), (2, 0, 1), (3, 4, 1), (4, 5, 1), (5, 3, 1)]
    load(tenant, [*triangles, (2, 3, 50)], 7)
    assert find_groups(tenant, "components()") == [(0, 6, [0, 1, 2, 3, 4, 5]), (1, 1, [6])]
    apart = [(0, 3, [0, 1, 2]), (1, 3, [3, 4, 5]), (2, 1, [6])]
    assert find_groups(tenant, "strongComponents()") == find_groups(tenant, "leiden()") == apart
    assert any({2, 3} <= set(members) for *_, members in find_groups(tenant, "leiden(null, null, {weight: 'km'})"))
    assert len(find_groups(tenant, "leiden(null, null, {resolution: 100})")) == 7
    assert len(find_groups(tenant, "leiden(null, null, {weight: 'none', defaultWeight: 0})")) == 7
    for call in ("community.leiden", "community.components", "centrality.pageRank"):
        assert execute(tenant, f"CALL {call}(['Unknown'])").rows == []


def test_samples_estimate_a_betweenness_that_is_refused(tmp_path):
    small = open_tenant(tmp_path, query_steps=40_000)
    load(small, [(n, (n - 1) // 4, 1) for n in range(1, 341)], 341)
    assert "{samples: 58}" in refuse(small, "CALL centrality.betweenness()").hint
    call = "CALL centrality.betweenness(null, null, {samples: 58, seed: %d}) YIELD node, score RETURN node.n, score"
    first, second = (execute(small, call % seed).rows for seed in (1, 2))
    assert first != second
    assert first == execute(small, call % 1).rows
    assert first[0] == (0, pytest.approx(6 * 85 * 85 / (340 * 339 / 2)))  # The root joins four trees of 85 nodes.
    assert {n for n, _ in first[1:5]} == {1, 2, 3, 4}
    assert "`damping`" in refuse(small, "CALL centrality.pageRank(null, null, {damping: 0.999999})").hint
    small.close()


def test_hidden_and_later_items_change_no_result(tenant):
    """A hidden shortcut is no bridge, and its invalid weight causes no error."""
    time = load(tenant, ROADS)
    expected = [execute(tenant, query, BOB).rows for query in CALLS]
    execute(tenant, ENDS + "CREATE (a)-[:TO {km: 0}]->(h:P {n: 9})-[:TO {km: 0}]->(b), (b)-[:TO {km: 0}]->(h)", ANN)
    assert all(execute(tenant, query, ANN).rows != rows for query, rows in zip(CALLS, expected, strict=True))
    execute(tenant, "MATCH (h:P {n: 9})-[r]->() SET r.km = -1", ANN)
    assert "-1" in refuse(tenant, CALLS[0], ANN).message
    assert [execute(tenant, query, BOB).rows for query in CALLS] == expected
    execute(tenant, "MATCH (a:P {n: 1})-[r]->() SET r.km = 99 REMOVE a:P")
    assert [execute(tenant, f"AS OF datetime'{time}' {query}").rows for query in CALLS] == expected


def test_with_history_a_relation_counts_once(tenant):
    load(tenant, ROADS)
    execute(tenant, "MATCH (a:P {n: 0})-[r {km: 2}]->() SET r.km = 3, a.seen = true")
    for query in CALLS[1:]:
        assert execute(tenant, f"WITH HISTORY {query}").rows == execute(tenant, query).rows


def test_an_erasure_empties_the_cache_of_weights(tenant):
    load(tenant, ROADS)
    find_path(tenant, "{weight: 'km'}")
    assert tenant.relation_cache.find_analysis(("km",)) is not None
    ((node_id,),) = execute(tenant, "MATCH (n:P {n: 1}) RETURN id(n)").rows
    write_command(tenant, EraseItem(id=node_id), ADMIN)
    assert tenant.relation_cache.find_analysis(("km",)) is None
    assert find_path(tenant, "{weight: 'km'}")[0][2] == 10


@pytest.mark.parametrize(
    ("value", "message"), [("-2", "is -2"), ("'3'", "toFloat"), ("true", "is true"), ("null", "`defaultWeight`")]
)
def test_an_invalid_weight_is_refused_with_its_relation(tenant, value, message):
    load(tenant, ROADS)
    ((relation_id,),) = execute(tenant, f"MATCH ()-[r {{km: 5}}]->() SET r.km = {value} RETURN id(r)").rows
    problem = refuse(tenant, CALLS[1])
    assert (problem.code, problem.place) == ("Q213", "line 1, column 39")
    assert relation_id in problem.message
    assert message in str(problem)


def test_bad_arguments_are_refused(tenant):
    load(tenant, ROADS)
    for call, message in {
        "path.shortest(a)": "too few arguments",
        "path.shortest(a, 'b')": "takes a node",
        "path.shortest(a, b.n)": "must be a node",
        "path.shortest(a, b, {weight: 'km'})": "takes a list",
        "path.shortest(a, b, null, null, {wieght: 'km'})": "did you mean `weight`",
        "path.shortest(a, b, null, null, {direction: 'up'})": "'out', 'in' or 'both'",
        "path.shortest(a, b, null, null, {weight: 'x', defaultWeight: 1e308})": "too large",
        "centrality.pageRank(null, null, {damping: 1})": "below 1",
        "centrality.pageRank(null, null, {sources: [1]})": "list of nodes",
        "centrality.pageRank(null, null, {sources: [(a)-->(x) | x]})": "WITH",
        "centrality.pageRank(['Q'], null, {sources: [a]})": "not in the selected graph",
        "centrality.betweenness(null, null, {samples: 0})": "above 1",
        "community.leiden(null, null, {resolution: 5e-324})": "from 0.000001",
        "gds.pageRank.stream('g')": "centrality.pageRank",
    }.items():
        assert message in str(refuse(tenant, f"{ENDS} CALL {call} YIELD * RETURN 1")), call


def test_misspelled_label_or_type_gets_a_notice(tenant):
    execute(tenant, "CREATE (:Harbour)-[:FERRY]->(:Harbour)")
    assert execute(tenant, "CALL centrality.pageRank(['Harbour'], ['FERRY'])").notices == ()
    notices = execute(tenant, "CALL centrality.pageRank(['Harbor'], ['FERY'])").notices
    assert [each.partition("did you mean ")[2].split("?")[0] for each in notices] == ["`Harbour`", "`FERRY`"]
