"""Results as graphs of networkx, the algorithms against its own, and GraphML to it and back."""

import subprocess

import igraph
import networkx as nx
import pytest

from memql.client.local_server import find_program


def test_nodes_relations_and_paths_become_a_graph(ann):
    ann.execute(
        "CREATE (a:P {id: 1, source: 's'})-[:TO {km: 2, key: 'k'}]->(b:P {id: 2}), (a)-[:TO]->(b), (:P {id: 3})"
    )
    graph = ann.query("MATCH (a:P) OPTIONAL MATCH p = (a)-[r]->() RETURN a, {paths: [p]}, r").to_networkx()
    ids = dict(graph.nodes(data="id"))
    assert sorted(ids.values()) == [1, 2, 3]
    assert {(ids[a], ids[b], km) for a, b, km in graph.edges(data="km")} == {(1, 2, 2), (1, 2, None)}
    table = ann.query("MATCH (a:P) OPTIONAL MATCH (a)-[r {km: 2}]->(b) RETURN a.id AS a, b.id AS b, r.key AS key")
    graph = table.to_networkx("a", "b")
    assert (sorted(graph), list(graph.edges(data=True))) == ([1, 2, 3], [(1, 2, {"key": "k"})])
    for columns in ((), ("a", "c")):
        with pytest.raises(ValueError, match="`source` and `target`"):
            table.to_networkx(*columns)


def test_algorithms_agree_with_networkx(ann):
    graph = nx.MultiDiGraph(nx.scale_free_graph(200, seed=1))
    nx.set_edge_attributes(graph, {edge: 1 + sum(edge) % 7 for edge in graph.edges}, "km")
    ann.execute("UNWIND range(0, 199) AS n CREATE (:P {n: n})")
    edges = [list(edge) for edge in graph.edges(data="km")]
    ann.execute(
        "UNWIND $edges AS e MATCH (a:P {n: e[0]}), (b:P {n: e[1]}) CREATE (a)-[:TO {km: e[2]}]->(b)", edges=edges
    )

    def call(procedure, columns):
        query = f"MATCH (a:P {{n: 0}}) CALL {procedure} YIELD {columns} AS value RETURN node.n AS n, value"
        return {row["n"]: row["value"] for row in ann.query(query)}

    costs = call("path.shortestFrom(a, ['P'], null, {weight: 'km'})", "target AS node, cost")
    assert costs == nx.single_source_dijkstra_path_length(graph, 0, weight="km")
    ranks = call("centrality.pageRank(['P'], null, {weight: 'km', sources: [a]})", "node, score")
    assert ranks == pytest.approx(nx.pagerank(graph, personalization={0: 1}, weight="km", tol=1e-11), abs=1e-6)
    groups = call("community.strongComponents(['P'])", "node, community")
    assert set(map(frozenset, nx.utils.groups(groups).values())) == set(
        map(frozenset, nx.strongly_connected_components(graph))
    )


def test_graphml_comes_back_as_it_was(memql_server, tmp_path):
    graph = nx.MultiDiGraph()
    graph.add_nodes_from(
        [("a & b", {"count": 2**40, "size": 2**40, "open": False}), ("é", {"count": "many", "area": 1.0})]
    )
    graph.add_edges_from([("a & b", "é", {"weight": 0.1}), ("a & b", "é", {"note": "<b>"}), ("é", "é", {})])
    nx.write_graphml(graph, path := tmp_path / "graph.graphml")
    for command in ("import", "export"):
        subprocess.run([*find_program(), command, path, "--data", memql_server.path], check=True)
    nx.set_node_attributes(graph, ":Node", "labels")
    nx.set_edge_attributes(graph, "EDGE", "label")
    nx.set_node_attributes(graph, {node: node for node in graph}, "id")
    graph.nodes["a & b"]["count"] = str(2**40)  # A name has one key, and the other node has a string.
    result = nx.read_graphml(path)
    assert dict(result.nodes(data=True)) == dict(graph.nodes(data=True))
    assert list(result.edges(data=True)) == list(graph.edges(data=True))


def test_igraph_reads_an_export_with_mixed_types(memql_server, tmp_path):
    path = tmp_path / "teas.graphml"
    create = "CREATE (:Tea {price: 5, labels: 'own'})-[:LIKE {label: 'own'}]->(:Tea {price: 4.5})"
    memql_server.graphql('mutation { createTenant(input: {name: "teas"}) { __typename } }')
    for command in (("query", create), ("export", path)):
        subprocess.run([*find_program(), *command, "--data", memql_server.path, "--tenant", "teas"], check=True)
    graph = igraph.Graph.Read_GraphML(str(path))
    assert graph.vs["price"] == [5, 4.5]
    assert (graph.es["label"], graph.es["label_"]) == (["own"], ["LIKE"])
