"""The queries of the benchmark. Both systems get the same text, except for the shortest path."""

LOOKUP = "MATCH (p:Person {id: 7}) RETURN p.name"
_TOP = "ORDER BY n DESC, id LIMIT 10"

FROM_ONE_NODE = {
    "a node by its key": LOOKUP,
    "newest posts within two steps": "MATCH (:Person {id: 7})-[:FOLLOWING*1..2]->(p:Person) WITH DISTINCT p "
    f"MATCH (p)-[:WROTE]->(m:Post) RETURN m.id AS id, m.title, m.written AS n {_TOP}",
    "people within four steps": "MATCH (a:Person {id: 7})-[:FOLLOWING*1..4]->(b:Person) RETURN count(DISTINCT b)",
    "a shortest path": "MATCH p = shortestPath((:Person {id: 7})-[:FOLLOWING*]-(:Person {id: 700})) RETURN length(p)",
}
KUZU_TEXTS = {
    "a shortest path": "MATCH p = (:Person {id: 7})-[:FOLLOWING* SHORTEST]-(:Person {id: 700}) RETURN length(p)",
}
ANALYTIC = {
    "groups with means": "MATCH (m:Post) "
    "RETURN m.language AS id, count(*) AS n, avg(m.words), max(m.written) ORDER BY id",
    "groups by an expression": "MATCH (m:Post) RETURN m.words / 100 AS id, "
    "sum(CASE WHEN m.language = 'en' THEN 1 ELSE 0 END) ORDER BY id",
    "a part of a text": "MATCH (m:Post) WHERE m.title CONTAINS 'part 12' RETURN count(*)",
    "the most used tags": f"MATCH (:Post)-[:TAGGED]->(t:Tag) RETURN t.name AS id, count(*) AS n {_TOP}",
    "a property of relations": f"MATCH (:Person)-[r:LIKES]->(m:Post) RETURN m.id AS id, sum(r.stars) AS n {_TOP}",
    "OPTIONAL MATCH": "MATCH (m:Post) OPTIONAL MATCH (m)<-[:REPLIES]-(reply:Post) WITH m, count(reply) AS id "
    f"RETURN id, count(*) AS n {_TOP}",
    "NOT EXISTS": "MATCH (m:Post) WHERE NOT EXISTS { MATCH (m)<-[:LIKES]-(:Person) } RETURN count(*)",
    "all chains of replies": f"MATCH (:Post)-[:REPLIES*1..3]->(m:Post) RETURN m.language AS id, count(*) AS n {_TOP}",
}
JOINS = {
    "all paths of two steps": "MATCH (:Person)-[:FOLLOWING]->(:Person)-[:FOLLOWING]->(:Person) RETURN count(*)",
    "triangles": "MATCH (a:Person)-[:FOLLOWING]->(b:Person)-[:FOLLOWING]->(c:Person), (a)-[:FOLLOWING]->(c) "
    "RETURN count(*)",
    "a cycle of three types": "MATCH (a:Person)-[:LIKES]->(:Post)<-[:WROTE]-(b:Person), (a)-[:FOLLOWING]->(b) "
    "RETURN count(*)",
    "many to many": "MATCH (p:Person)-[:LIKES]->(:Post)-[:TAGGED]->(t:Tag) "
    f"RETURN t.id AS id, count(DISTINCT p.id) AS n {_TOP}",
}
