"""A plan as a tree: which store each step reads and as of when, whether it filters before or after a search, and its
cost."""

from memql.catalog.catalog import Catalog
from memql.compiler import CompiledQuery, compile_query
from memql.explain.plan_tree import VISIBILITY, PlanNode, explain_query, plan_tree, walk_nodes
from memql.explain.store_calls import StoreCall
from memql.optimizer.cardinality import Estimate
from memql.planner.traversal import walk_operators as operators


def compile_text(text: str) -> CompiledQuery:
    result = compile_query(text, Catalog())
    assert isinstance(result, CompiledQuery), result
    return result


def nodes_by_operator(text: str) -> dict[str, PlanNode]:
    """Return the nodes of the plan by operator. If an operator occurs several times, this is its last node."""
    return {node.operator: node for _, node in walk_nodes(plan_tree(compile_text(text).plan))}


def test_node_has_the_store_that_it_reads() -> None:
    """Stores have the names that the documentation uses. An operator that only processes rows has no store and no
    visibility."""
    nodes = nodes_by_operator("MATCH (m:Memory {id: $id})-[:MENTIONS]->(e) WHERE e.name = 'Ada' RETURN e.name AS name")
    assert (nodes["Lookup"].engine, nodes["Expand"].engine, nodes["Filter"].engine) == ("index", "adjacency", "")
    assert (nodes["Lookup"].visibility, nodes["Filter"].visibility) == (VISIBILITY, "")
    assert nodes_by_operator("MATCH (e:Entity) RETURN e")["Scan"].engine == "columns"


def test_filters_before_and_after_a_search_are_marked() -> None:
    """WHERE in a SEARCH filters before the search, as do the steps below it. MATCH and WHERE after a SEARCH filter its
    results."""
    before = "SEARCH m:Memory MATCHES $q WHERE m.importance > 0.5"
    tree = plan_tree(compile_text(f"{before} MATCH (m)-[:MENTIONS]->(e) WHERE e.name = 'Ada' RETURN e").plan)
    filters = {
        (node.operator, node.filtering, node.search_variables, node.role)
        for _, node in walk_nodes(tree)
        if node.filtering
    }
    assert ("Scan", "pre", ("m",), "") in filters
    assert ("Filter", "pre", ("m",), "pre-filter") in filters
    assert ("Expand", "post", ("m",), "") in filters


def test_node_has_its_read_time() -> None:
    """It is the current time unless the query specifies one."""
    assert nodes_by_operator("MATCH (m:Memory) RETURN m")["Scan"].time == "now"
    nodes = nodes_by_operator("AS OF $then MATCH (m:Memory) RETURN m")
    assert (nodes["Scan"].time, nodes["Project"].time) == ("as of $then", "")


def test_node_has_its_estimate_reason_and_store_query() -> None:
    """They are passed by operator, and the text of the plan includes them."""
    compiled_query = compile_text("MATCH (m:Memory) RETURN m.text")
    scan = next(operator for operator in operators(compiled_query.plan) if type(operator).__name__ == "Scan")
    estimates = {id(scan): Estimate(1200, "fewest rows of its kind")}
    calls = {id(scan): [StoreCall("graph", "no column yet", "MATCH (m) RETURN m.dense")]}
    (node,) = (
        node
        for _, node in walk_nodes(plan_tree(compiled_query.plan, None, estimates, calls))
        if node.operator == "Scan"
    )
    assert (node.estimated_rows, node.reason) == (1200, "fewest rows of its kind")
    assert (node.engine, node.store_query) == ("columns, graph", "MATCH (m) RETURN m.dense")
    compiled_query.__dict__["estimates"] = estimates
    lines = [line.strip() for line in explain_query(compiled_query, "", None, calls).splitlines()]
    assert lines[-3].endswith("about 1,200 rows  [columns, graph]  fewest rows of its kind")
    assert lines[-2:] == ["| graph: no column yet", "| MATCH (m) RETURN m.dense"]


def test_time_of_a_step_excludes_its_inputs() -> None:
    compiled_query = compile_text("MATCH (m:Memory) RETURN m.text")
    project, scan = next(operators(compiled_query.plan)), [*operators(compiled_query.plan)][-2]
    top = plan_tree(compiled_query.plan, {id(project): (2, 0.005), id(scan): (3, 0.003)})
    assert (top.rows, top.ms, top.total_ms) == (2, 2.0, 5.0)
    assert [node.rows for _, node in walk_nodes(top)] == [2, 3]
