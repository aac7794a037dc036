"""The procedures for degree, betweenness and closeness."""

import pytest

from engine.database.query.queries import run
from engine.runtime.refusals import unwrap
from memql.types.values import iso
from tests.harness.worlds.statements import ADMIN, ANN, BOB, execute, open_tenant, refuse, tenant

__all__ = ["tenant"]

PATH = "CREATE (:P {name: 'a'})-[:TO]->(:P {name: 'b'})<-[:TO]-(:P {name: 'c'})-[:TO]->(:P {name: 'd'})"
SCORES = {
    "degree": [1 / 3, 2 / 3, 2 / 3, 1 / 3],
    "betweenness": [0, 2 / 3, 2 / 3, 0],
    "closeness": [1 / 2, 3 / 4, 3 / 4, 1 / 2],
}
ENDS = "MATCH (a:P {name: 'a'}), (d:P {name: 'd'}) "


def check_path(tenant, arguments="", principal=ADMIN, prefix=""):
    for name, scores in SCORES.items():
        query = f"{prefix} CALL centrality.{name}({arguments}) YIELD node, score RETURN score ORDER BY node.name"
        assert [score for (score,) in execute(tenant, query, principal).rows] == pytest.approx(scores), name


def test_loops_parallel_relations_and_old_versions_do_not_count(tenant):
    execute(tenant, PATH)
    check_path(tenant)
    execute(tenant, "MATCH (a)-[:TO]->(b) CREATE (b)-[:BACK]->(a)-[:SELF]->(a) SET a.seen = true")
    check_path(tenant)


def test_labels_and_types_select_the_graph(tenant):
    execute(tenant, PATH)
    execute(tenant, ENDS + "CREATE (a)-[:TO]->(:Q)-[:TO]->(d)-[:BACK]->(a)")
    check_path(tenant, "['P'], ['TO']")
    ring = run(tenant, "CALL centrality.betweenness(null, $types) YIELD score", {"types": ["TO"]}, ADMIN)
    assert unwrap(ring).rows == [(pytest.approx(1 / 6),)] * 5
    assert execute(tenant, "CALL centrality.degree(['Q']) YIELD score").rows == [(0,)]
    assert execute(tenant, "CALL centrality.degree(['Unknown'], [])").rows == []


def test_hidden_and_deleted_items_change_no_score(tenant):
    time = iso(execute(tenant, PATH.replace("}", ", domain: 'organization'}")).receipt.recorded_at)
    execute(tenant, ENDS + "CREATE (a)-[:TO]->(:P {name: 'hidden'})-[:TO]->(d)", ANN)
    check_path(tenant, principal=BOB)
    check_path(tenant, "['P']", BOB)
    check_path(tenant, prefix=f"AS OF datetime'{time}'")
    execute(tenant, ENDS + "CREATE (a)-[:BACK]->(d)")
    execute(tenant, "MATCH (n:P {name: 'hidden'}), ()-[r:BACK]->() DETACH DELETE n, r")
    check_path(tenant)


def test_nodes_are_passed_to_other_clauses(tenant):
    assert execute(tenant, "CALL centrality.closeness()").rows == []
    execute(
        tenant, "REMEMBER (:Memory {text: 'a'})-[:MENTIONS]->(:Entity {name: 'Ed'})<-[:MENTIONS]-(:Memory {text: 'b'})"
    )
    call = "CALL centrality.betweenness(['Memory', 'Entity']) YIELD node, score "
    assert execute(tenant, call + "RETURN node.name, score LIMIT 1").rows == [("Ed", 1)]
    assert execute(tenant, call + "WHERE score > 0 MATCH (node)--(m) RETURN count(m)").rows == [(2,)]
    execute(tenant, PATH)
    execute(tenant, "CALL centrality.closeness(['P']) YIELD node, score SET node.closeness = score")
    query = "CALL centrality.degree(['P']) YIELD node RETURN max(node.closeness)"
    assert execute(tenant, query).rows == [(0.75,)]
    assert "centrality.degree(['P'])" in execute(tenant, f"EXPLAIN {query}").plan_text


def test_bad_arguments_and_large_graphs_are_refused(tmp_path):
    small = open_tenant(tmp_path, query_steps=2_000)
    execute(small, "UNWIND range(1, 200) AS n CREATE ()")
    assert len(execute(small, "CALL centrality.degree()").rows) == 200
    for query, message in {
        "CALL centrality.betweenness()": "200 nodes",
        "CALL centrality.closeness()": "query_steps",
        "CALL centrality.degree('P')": "takes a list",
        "CALL centrality.degree([1])": "lists of strings",
        "UNWIND ['P'] AS l CALL centrality.degree([l]) YIELD score RETURN score": "cannot depend on a row",
    }.items():
        assert message in str(refuse(small, query))
    small.close()
