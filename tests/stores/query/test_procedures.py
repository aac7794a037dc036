"""CALL … YIELD, and SHOW."""

from engine.database.query import graph_schema
from memql.types.values import iso
from tests.harness.worlds.statements import ANN, BOB, execute, open_tenant, refuse, tenant

__all__ = ["tenant"]

MOVIES = "CREATE (:Person {name: 'Ed'})-[:ACTED_IN {roles: ['Carl']}]->(:Movie {title: 'Up'}), (:Movie {title: 300})"
CALLS = ("CALL db.labels", "CALL db.relationshipTypes()", "CALL db.propertyKeys() YIELD *", "CALL db.schema()")


def test_schema_has_patterns_counts_types_and_keys(tenant):
    execute(tenant, MOVIES)
    execute(tenant, "CREATE ()-[:`is in`]->(:`a``) b`)")
    execute(tenant, "CREATE CONSTRAINT FOR (m:Movie) REQUIRE m.title IS UNIQUE")
    assert execute(tenant, "CALL db.schema()").rows == [
        ("node", "()", 1, {}, [], ""),
        ("node", "(:Movie)", 2, {"title": "integer | string"}, [["title"]], ""),
        ("node", "(:Person)", 1, {"name": "string"}, [], ""),
        ("node", "(:`a``) b`)", 1, {}, [], ""),
        ("relation", "()-[:`is in`]->(:`a``) b`)", 1, {}, [], ""),
        ("relation", "(:Person)-[:ACTED_IN]->(:Movie)", 1, {"roles": "string[]"}, [], ""),
    ]
    assert execute(tenant, "SHOW CONSTRAINTS WHERE 'title' IN properties RETURN type").rows == [("UNIQUENESS",)]


def test_calls_combine_with_other_clauses(tenant):
    execute(tenant, MOVIES)
    for query, rows in {
        "CALL db.propertyKeys": [("name",), ("roles",), ("title",)],
        "CALL db.labels() YIELD label AS l WHERE l < 'N'": [("Movie",)],
        "UNWIND [1, 2] AS n CALL db.relationshipTypes() YIELD * RETURN *": [(1, "ACTED_IN"), (2, "ACTED_IN")],
        "CALL db.labels() YIELD label MATCH (n) WHERE label IN labels(n) RETURN count(*)": [(3,)],
        "MATCH (n:Movie) RETURN COUNT { CALL db.labels() YIELD label WHERE label IN labels(n) }": [(1,), (1,)],
        "CALL db.awaitIndexes(300)": [],
        "CALL db.awaitIndexes() RETURN 1": [(1,)],
        "CALL db.labels() YIELD label CREATE (t:Tag {name: label}) RETURN t.name": [("Movie",), ("Person",)],
    }.items():
        assert execute(tenant, f"EXPLAIN {query}").plan_text
        assert execute(tenant, query).rows == rows, query


def test_kinds_have_their_declared_properties(tenant):
    execute(tenant, "REMEMBER (:Memory {text: 'tea'})-[:MENTIONS]->(:Entity {name: 'Ed'})")
    properties = dict(execute(tenant, "CALL db.schema() YIELD pattern, properties").rows)
    assert list(properties) == ["(:Entity)", "(:Memory)", "(:Memory)-[:MENTIONS]->(:Entity)"]
    assert properties["(:Memory)"]["tags"] == "string[]"


def test_nothing_hidden_changes_a_result(tenant):
    execute(tenant, "CREATE (:Movie {title: 'Cars', domain: 'organization'})")
    before = [execute(tenant, call, BOB).rows for call in CALLS]
    execute(tenant, MOVIES, ANN)
    execute(tenant, "MATCH (m:Movie {title: 'Cars'}), (p:Person) CREATE (p)-[:SAW {at: 1}]->(m)-[:BORED]->(p)", ANN)
    assert [execute(tenant, call, BOB).rows for call in CALLS] == before


def test_deleted_nodes_are_only_in_the_past(tenant):
    time = iso(execute(tenant, MOVIES).receipt.recorded_at)
    execute(tenant, "MATCH (n) DETACH DELETE n")
    assert not any(execute(tenant, call).rows for call in CALLS)
    assert execute(tenant, f"AS OF datetime'{time}' CALL db.labels()").rows == [("Movie",), ("Person",)]


def test_calls_count_towards_the_limits(tmp_path):
    small = open_tenant(tmp_path, query_steps=100)
    for _ in range(12):
        execute(small, "UNWIND range(1, 10) AS n CREATE ()")
    assert "query_steps" in str(refuse(small, "CALL db.schema()"))
    small.close()


def test_large_graph_is_sampled_with_exact_names_and_counts(tenant, monkeypatch):
    execute(tenant, "UNWIND range(1, 900) AS n CREATE (:Film {n: n})<-[:SAW {stars: n}]-(:Person:Fan)", ANN)
    execute(tenant, "MATCH (f:Film {n: 452})<-[r]-(p) SET f.title = 'Up', r.at = 1.5, p:Critic", ANN)
    execute(tenant, "MATCH (f:Film {n: 7}) DETACH DELETE f", ANN)
    execute(tenant, "REMEMBER (:Memory {text: 'tea'})-[:MENTIONS]->(:Entity {name: 'Ed'})", ANN)
    execute(tenant, MOVIES.replace("300", "'Cars'"), BOB)
    exact = [execute(tenant, call, user) for call in CALLS for user in (ANN, BOB)]
    assert not any(result.notices for result in exact)

    monkeypatch.setattr(graph_schema, "MAX_UNSAMPLED_ROWS", 500)
    sampled = [execute(tenant, call, user) for call in CALLS for user in (ANN, BOB)]
    assert [result.rows for result in sampled] == [result.rows for result in exact]
    assert "sample" in str(execute(tenant, "CALL db.schema()", ANN).notices)
    assert not execute(tenant, "CALL db.schema()", BOB).notices


def test_sampled_rows_alone_count_as_steps(tmp_path, monkeypatch):
    small = open_tenant(tmp_path, query_steps=3_000)
    for _ in range(20):
        execute(small, "UNWIND range(1, 100) AS n CREATE (:Film {n: n})<-[:SAW]-(:Person)")
    assert "query_steps" in str(refuse(small, "CALL db.schema()"))

    monkeypatch.setattr(graph_schema, "MAX_UNSAMPLED_ROWS", 500)
    assert execute(small, "CALL db.schema() YIELD count").rows == [(2_000,), (2_000,), (2_000,)]
    small.close()
