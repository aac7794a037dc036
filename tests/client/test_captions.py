"""All interfaces give a node the same caption."""

import pytest
from typer.testing import CliRunner

from server.cli.main import app

pytestmark = pytest.mark.slow

TYPES = "type Singer @node { alias: String @name }  type Account @node { email: String @unique }"
CAPTIONS = {
    "Person {title: 'Dr', name: 'Omar Reyes'}": "Omar Reyes",
    "Person {title: 'Sales Manager', fullName: 'Nancy Davolio'}": "Nancy Davolio",
    "Singer {name: 'Ann Berg', alias: 'Nightjar'}": "Nightjar",
    "Singer {name: 'Bo Lind'}": "Bo Lind",
    "Account {plan: 'free', email: 'bo@example.org'}": "bo@example.org",
    "Order {status: 'shipped', customerId: 3, orderId: 10248}": "10248",
    "Berth {side: 'north', id: 0}": "0",
    "Recipe {minutes: 40, dish: 'Caldo verde'}": "Caldo verde",
}


def test_client_graph_and_command_line_agree(memql_db, memql_server):
    memql_db.apply_typedefs(TYPES)
    ann = memql_db.user("ann")
    expected = {ann.execute(f"CREATE (n:{node}) RETURN id(n) AS id")[0]["id"]: text for node, text in CAPTIONS.items()}
    assert {id_: ann.get(id_).caption for id_ in expected} == expected
    assert ann.get(next(iter(expected))).text == "Dr", "as it was released"

    graph = ann.graphql('{ graph(kinds: ["Plain node"]) { nodes { id label } } }')["graph"]
    assert {node["id"]: node["label"] for node in graph["nodes"]} == expected

    options = ["--data", str(memql_server.path), "--tenant", memql_db._connection._identity_headers["x-memql-tenant"]]
    output = CliRunner().invoke(app, ["query", "MATCH (n) RETURN n", *options]).output
    assert all(f"{id_} {text}" in output for id_, text in expected.items()), output


def test_caption_has_only_what_the_view_shows(memql_db, ann):
    ann.add("My bike is green. I have diabetes and take insulin.")
    ann.execute("CREATE (:Note {name: 'I have diabetes and take insulin.'})")
    ann.memories()
    memql_db.graphql('mutation { configureTenant(input: {withheldLabels: ["health"]}) { __typename } }')
    fields = (
        '{ memql(query: "MATCH (n) RETURN n") { ... on MemqlResult { captions nodes { ... on Item { caption } } } } }'
    )
    assert "diabetes" in str(ann.graphql(f"query {fields}"))

    shown = str(ann.graphql(f"query @forModel {fields}"))
    assert "My bike is green" in shown
    assert "diabetes" not in shown
