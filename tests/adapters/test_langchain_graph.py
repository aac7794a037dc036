"""The graph, in LangChain's `GraphCypherQAChain` with a scripted model."""

import re

import pytest
from langchain_core.documents import Document
from langchain_core.language_models import GenericFakeChatModel
from langchain_neo4j import GraphCypherQAChain
from langchain_neo4j.graphs.graph_document import GraphDocument, Node, Relationship

from memql.adapters.langchain_graph import MemQLGraph
from memql.client import StatementError

HARBOUR = (
    "CREATE (:Boat {id: 'Tern', built: date('1999-05-04')})-[:MOORS_AT {since: 2020}]->(:`Old Quay` {`full name`: 'N'})"
)


class ScriptedModel(GenericFakeChatModel):
    prompts: list

    def _generate(self, messages, *arguments, **options):
        self.prompts.append(messages[-1].text)
        return super()._generate(messages, *arguments, **options)


def ask(graph, statement, **options):
    """Return the schema and the rows that the model is shown if it writes this statement."""
    model = ScriptedModel(messages=iter([f"```cypher\n{statement}\n```", "Done."]), prompts=[])
    chain = GraphCypherQAChain.from_llm(model, graph=graph, allow_dangerous_requests=True, **options)
    assert chain.invoke({"query": "Well?"})["result"] == "Done."
    schema = re.search(r"Schema:\n(.*)\nNote:", model.prompts[0], re.DOTALL)[1]
    return schema, re.search(r"Information:\n(.*)\n", model.prompts[1])[1]


def read_values(source, query):
    return [tuple(row.values()) for row in source.query(query)]


def test_own_graph_is_described_and_its_rows_are_plain(ann):
    ann.execute(HARBOUR)
    graph = MemQLGraph(ann)
    schema, rows = ask(graph, "MATCH (b:Boat)-->(q) RETURN b, [q] AS quays, datetime('2026-05-04T10:00Z') AS at;")
    assert schema == graph.get_schema
    assert schema.splitlines() == [
        "Node properties:",
        "Boat {built: DATE, id: STRING}",
        "Old Quay {`full name`: STRING}",
        "Relationship properties:",
        "MOORS_AT {since: INTEGER}",
        "The relationships:",
        "(:Boat)-[:MOORS_AT]->(:Old Quay)",
    ]
    boat = {"id": "Tern", "built": "1999-05-04"}
    assert rows == str([{"b": boat, "quays": [{"full name": "N"}], "at": "2026-05-04T10:00:00+00:00"}])
    assert graph.query("RETURN $s AS password", {"s": "tiger-1234"}) == [{"password": "[secret]"}]


def test_facts_are_described_to_their_user_alone(memql_db, ann):
    ann.add("I am allergic to peanuts. I live in Porto. I need to buy a dog crate.")
    ann.execute(HARBOUR)
    query = "MATCH (f:Fact {predicate: 'allergic_to'})-[:SUBJECT]->(e:Entity) RETURN e.name, f.object"
    graph = MemQLGraph(ann)
    schema, rows = ask(graph, query, validate_cypher=True)
    assert "predicate: STRING (such as 'allergic_to', 'lives_in', 'wants')" in schema
    assert "status: STRING (such as 'open')" in schema
    assert rows == str([{"e.name": "Ann", "f.object": "peanuts"}])
    for label, properties in graph.get_structured_schema["node_props"].items():
        columns = ", ".join(f"n.{each['property']}" for each in properties)
        assert ann.query(f"MATCH (n:`{label}`) RETURN {columns}").notices == ()
    nothing = "Node properties:\n\nRelationship properties:\n\nThe relationships:\n"
    assert ask(MemQLGraph(memql_db.user("bob")), query) == (nothing, "[]")
    assert ask(MemQLGraph(memql_db), query)[1] == rows


def test_chain_selects_types_and_corrects_directions(ann):
    ann.add("I live in Porto.")
    ann.execute(HARBOUR)
    graph, query = MemQLGraph(ann), "MATCH (b:Boat)<-[r:MOORS_AT]-(:`Old Quay`) RETURN r.since"
    schema, rows = ask(graph, query, include_types=["Boat", "Old Quay", "MOORS_AT"], validate_cypher=True)
    assert ("Fact" in schema, "(:Boat)-[:MOORS_AT]" in schema, rows) == (False, True, "[{'r.since': 2020}]")
    schema, rows = ask(graph, query, exclude_types=["Boat"])
    assert ("Fact" in schema, "Boat" in schema, rows) == (True, False, "[]")


def test_example(run_example):
    assert run_example("adapters/langchain_graph_qa.py") == "[{'fact': 'Ann is allergic to peanuts'}]\n"


@pytest.mark.parametrize(
    "statement",
    [
        "MATCH (n) DETACH DELETE n",
        "MATCH (n) FORGET n",
        "PROFILE MATCH (n) CALL (n) { DETACH DELETE n } IN TRANSACTIONS",
        "CREATE INDEX FOR (b:Boat) ON (b.id)",
    ],
)
def test_server_refuses_what_writes(memql_db, statement):
    memql_db.execute(HARBOUR)
    with pytest.raises(StatementError, match=r"(?s)a query cannot write.*allow_writes=True"):
        ask(MemQLGraph(memql_db), statement)
    assert read_values(memql_db, "MATCH (b:Boat) RETURN b.id") == [("Tern",)]


def test_statement_writes_if_that_is_allowed(ann):
    graph = MemQLGraph(ann, allow_writes=True)
    assert ask(graph, "CREATE (b:Boat {id: 'Tern'}) RETURN b.id")[1] == "[{'b.id': 'Tern'}]"
    assert graph.query("MATCH (b:Boat) RETURN b") == [{"b": {"id": "Tern"}}]


@pytest.mark.parametrize("has_base_label", [False, True])
def test_documents_are_merged(memql_db, ann, has_base_label):
    ada = Node(id="Ada", type="Person", properties={"domain": "maths", "born": {"year": 1815}})
    talk = Node(id=7, type="Event")
    links = [Relationship(source=ada, target=talk, type="spoke` at", properties={"minutes": 5})]
    source = Document("Ada spoke.", metadata={"id": "d1", "page": 2})
    documents = [GraphDocument(nodes=[ada], relationships=links, source=source)]
    ann.execute("CREATE (:Person:__Entity__ {id: 'Ada'})")
    with pytest.raises(PermissionError, match="allow_writes=True"):
        MemQLGraph(memql_db).add_graph_documents(documents)
    graph = MemQLGraph(memql_db, allow_writes=True, domain="organization")
    for _ in range(2):
        graph.add_graph_documents(documents, include_source=True, baseEntityLabel=has_base_label)
    reader = MemQLGraph(memql_db.user("bob"))
    assert reader.query("MATCH (d:Document)-[:MENTIONS]->(p:Person)-[r]->(e:MyEvent) RETURN d, p, r.minutes, e") == [
        {
            "d": {"id": "d1", "page": 2, "text": "Ada spoke."},
            "p": {"id": "Ada", "my_domain": "maths", "born": '{"year": 1815}'},
            "r.minutes": 5,
            "e": {"id": 7},
        }
    ]
    assert reader.get_schema.splitlines()[-2:] == [
        "(:Document)-[:MENTIONS]->(:Person)",
        "(:Person)-[:SPOKE`_AT]->(:MyEvent)",
    ]
    assert read_values(ann, "MATCH (p:Person {owner: 'ann'}) RETURN properties(p)") == [({"id": "Ada"},)]


def test_user_adds_a_large_document_for_themselves(memql_db, ann):
    nodes = [Node(id=number, type="Stop") for number in range(1_200)]
    links = [Relationship(source=nodes[0], target=node, type="NEXT") for node in nodes[1:]]
    MemQLGraph(ann, allow_writes=True).add_graph_documents([GraphDocument(nodes=nodes, relationships=links)])
    query = "MATCH (:Stop {id: 0})-[r]->() RETURN count(r)"
    assert (read_values(ann, query), read_values(memql_db.user("bob"), query)) == ([(1_199,)], [(0,)])


def test_docstring_example(run_docstrings):
    model = ScriptedModel(messages=iter(["MATCH (f:Fact) RETURN f.text", "Nothing."]), prompts=[])
    run_docstrings("memql.adapters.langchain_graph", GraphCypherQAChain=GraphCypherQAChain, model=model)
    assert len(model.prompts) == 2
