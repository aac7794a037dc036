"""GraphML in `memql import` and `memql export`."""

import json
import shlex

import pytest
from typer.testing import CliRunner

from engine.runtime.refusals import RefusedError
from server.cli.main import app
from server.cli.options import ExitCode
from server.graphml.reader import is_graphml, read_graphml
from tests.harness.clients.command_line import CommandLine, memql

__all__ = ["memql"]

KEYS = """<key id="n" for="node" attr.name="seats" attr.type="int"><default>2</default></key>
<key id="w" attr.name="weight" attr.type="double"/><key id="l" for="edge" attr.name="label"/>"""


def write_file(body: str, keys: str = KEYS, prolog: str = '<?xml version="1.0" encoding="UTF-8"?>') -> str:
    namespaces = 'xmlns="http://graphml.graphdrawing.org/xmlns" xmlns:y="http://www.yworks.com/xml/graphml"'
    return f'{prolog}\n<graphml {namespaces}>\n{keys}\n<graph edgedefault="undirected">\n{body}\n</graph></graphml>'


def query_rows(memql: CommandLine, *arguments: str) -> list[list[object]]:
    result = memql.run("query", *arguments, "--format", "json")
    assert result.exit_code == ExitCode.OK, result.output
    return [list(row.values()) for row in json.loads(result.stdout)["rows"]]


def test_an_export_is_imported_with_its_labels_and_types(memql: CommandLine) -> None:
    values = """{id: 7, name: ' <Café> & "Co"\\r\\n', open: true, area: 2.0, since: date('2020-02-29'),
        tags: ['a', 'b,c'], at: datetime('2026-03-14T09:00:00+01:00[Europe/Paris]'), wait: duration('P1M2D'),
        days: [date('2026-01-01')], flags: [true], none: [], mixed: [1, 'a'], metadata: {a: {b: 1}},
        labels: ':own', empty: ''}"""
    links = (
        "(a)-[:NEAR {label: 'own', weight: 0.5}]->(b), (a)-[:NEAR]->(b), (a)-[:IN]->(:Memory {text: 'Not exported'})"
    )
    query_rows(memql, f"CREATE (a:Shop:`Tea room` {values}), (b:Shop {{id: 'b', area: 'small'}}), {links}")
    path = memql.folder / "shops.graphml"
    assert "2 nodes and 2 relations" in memql.run("export", path).output
    assert "1 nodes and 0 relations" in memql.run("export", "--to", "graphml", "--label", "Memory").output
    memql.data = memql.folder / "other"
    assert memql.import_files(path) == [{"file": str(path), "nodes": 2, "relations": 2}]
    query = f"""MATCH (a:Shop:`Tea room`)-[r:NEAR]->(b:Shop) RETURN properties(a) = {values}, toString(a.area),
        properties(r), properties(b) ORDER BY r.weight"""
    shop = {"id": "b", "area": "small"}
    assert query_rows(memql, query) == [[True, "2.0", {"label": "own", "weight": 0.5}, shop], [True, "2.0", {}, shop]]


def test_a_file_without_labels_gets_those_of_the_options_and_decides_no_access(memql: CommandLine) -> None:
    text = write_file("""<edge source="a" target="b"><data key="w"> 1e1 </data><data key="l">by boat</data></edge>
        <node id="a"><data key="n">5</data><data key="domain">organization</data></node><node id="b"/>""")
    result = memql.run(
        "import", "-", "--label", "Port", "--type", "FERRY", "--owner", "ann", stdin=text.encode("utf-16")
    )
    assert "graphml_domain" in result.output
    assert "undirected" in result.output
    query = "MATCH (a:Port)-[r:FERRY]->(b) RETURN a.id, a.seats, b.seats, a.owner, a.domain, r.weight, r.label"
    assert query_rows(memql, query) == [["a", 5, 2, "ann", "user", 10.0, "by boat"]]
    assert '<node id="a"' in memql.run("export", "--to", "graphml").stdout


def test_batches_shrink_to_the_limits_and_find_ends_without_a_scan(memql: CommandLine) -> None:
    body = "".join(f'<node id="{n}"/><edge source="{n}" target="0"/>' for n in range(300))
    memql.import_files(memql.write_file("star.graphml", write_file(body)), "--set", "limits.query_steps=400")
    assert query_rows(memql, "MATCH (a)-[:EDGE]->({id: '0'}) RETURN count(DISTINCT a)") == [[300]]


def test_a_node_that_the_server_refuses_is_named_and_the_rest_is_undone(memql: CommandLine) -> None:
    query_rows(memql, "CREATE CONSTRAINT FOR (n:Node) REQUIRE n.seats IS UNIQUE")
    path = memql.write_file("a.xml", write_file('<node id="a"/>\n<node id="b"/>'))
    assert memql.import_files(path, "--dry-run")[0]["nodes"] == 2
    result = memql.run("import", path)
    assert result.exit_code == ExitCode.PARTLY
    assert "a.xml:7" in result.output
    undo = CliRunner().invoke(app, shlex.split(result.output.partition("back: memql ")[2].splitlines()[0]))
    assert undo.exit_code == ExitCode.OK, undo.output
    assert query_rows(memql, "MATCH (n) RETURN count(n)") == [[0]]


def test_labels_lists_captions_and_groups_are_read_as_other_programs_write_them() -> None:
    keys = """<key id="v" for="node" attr.name="sizes" attr.type="string" attr.list="long"/>
        <key id="g" for="node" yfiles.type="nodegraphics"/>"""
    body = """<node id="a" labels=":A:B"><data key="labels">:A:B</data><data key="v">[1,2]</data></node>
        <node id="b"><data key="g"><y:GroupNode><y:NodeLabel>Group<y:LabelModel/></y:NodeLabel></y:GroupNode></data>
        <graph><node id="b::c"><data key="labelV">C</data></node></graph></node>
        <edge source="a" target="b" label="R"/><edge source="a" target="b::c"><data key="labelE">s</data></edge>"""
    graph = read_graphml(write_file(body, keys, '<!DOCTYPE graphml SYSTEM "graphml.dtd">').encode(), "f")
    assert [(each.names, each.properties) for each in graph.nodes + graph.edges] == [
        (("A", "B"), {"id": "a", "sizes": [1, 2]}),
        ((), {"id": "b", "label": "Group"}),
        (("C",), {"id": "b::c"}),
        (("R",), {}),
        (("s",), {}),
    ]
    assert not is_graphml("A note about <graphml>")


@pytest.mark.parametrize(
    ("text", "line", "message"),
    [
        (write_file("", prolog='<!DOCTYPE g [<!ENTITY a "b"><!ENTITY c "&a;&a;">]>'), 1, "entities"),
        (write_file("&a;", prolog='<!DOCTYPE g [<!ENTITY a SYSTEM "notes.txt">]>'), 1, "entities"),
        (write_file("&a;", prolog='<!DOCTYPE g SYSTEM "graphml.dtd">'), 6, "entities"),
        (
            write_file("<node/>" * 4_000, "".join(f'<key id="{n}"><default/></key>' for n in range(4_000))),
            2,
            "defaults",
        ),
        (write_file('<node id="a">'), 7, "not XML"),
        ("<gexf/>", 1, "begins with <gexf>"),
        (write_file("<node/>"), 6, "no id"),
        (write_file('<node id="a"/>\n<node id="a"/>'), 7, "line 6 has the same id"),
        (write_file('<node id="a"/><edge source="a" target="b"/>'), 6, "target of the edge, 'b'"),
        (write_file("<hyperedge/>"), 6, "hyperedges"),
        (write_file('<node id="a"><data key="w">1,5</data></node>'), 6, "`weight` has the type double, but is '1,5'"),
        (write_file(f'<node id="a"><data key="n">{2**63}</data></node>'), 6, "`seats` has the type int"),
    ],
    ids=lambda value: str(value)[:20],
)
def test_a_mistake_is_reported_with_its_line(text: str, line: int, message: str) -> None:
    with pytest.raises(RefusedError) as error:
        read_graphml(text.encode(), "f")
    (problem,) = error.value.refusal.problems
    assert (problem.code, problem.place) == ("INVALID_GRAPHML", f"f:{line}")
    assert message in problem.message
