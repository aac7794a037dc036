"""GraphML in `memql import` and `memql export`."""

import json
import shlex
import tracemalloc
from datetime import date
from xml.etree import ElementTree

import pytest
from typer.testing import CliRunner

from engine.runtime.refusals import RefusedError
from server.cli.importers.graphml_file import BATCH_ROWS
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


TYPES = """
type Port @node(domain: ORGANIZATION) { name: String @unique  next: Port @relationship(type: "NEXT", direction: OUT) }
type Boat @node { name: String!  home: Port @relationship(type: "HOME", direction: OUT, properties: "Home") }
type Trip @node { name: DateTime @unique }
type Home @relationshipProperties { berth: Int }
"""


def node(id_: str, label: str, name: str = "", key: str = "name") -> str:
    return f'<node id="{id_}" labels=":{label}"><data key="{key}">{name or id_}</data></node>'


def edge(source: str, type_: str, target: str, data: str = "") -> str:
    return f'<edge source="{source}" target="{target}" label="{type_}">{data}</edge>'


def apply_types(memql: CommandLine) -> None:
    result = memql.run("typedefs", "apply", memql.write_file("types.graphql", TYPES))
    assert result.exit_code == ExitCode.OK, result.output


@pytest.mark.slow
def test_a_dry_run_refuses_what_the_import_does_and_neither_writes(memql: CommandLine) -> None:
    apply_types(memql)
    query_rows(memql, "CREATE (:Port {name: 'Stored'})")
    query_rows(memql, "CREATE CONSTRAINT FOR (n:Buoy) REQUIRE n.name IS UNIQUE")
    state = ("query", "MATCH (n) RETURN count(n)", "--format", "json")
    before = memql.run(*state).stdout
    valid = node("a", "Port") + node("b", "Port") + node("t", "Boat") + node("u", "Boat") + edge("t", "HOME", "a")
    whole_batch = "".join(node(str(number), "Buoy") for number in range(BATCH_ROWS))
    faults = [
        (node("c", "Port", "a"), "NOT_UNIQUE"),
        (node("c", "Port", "Stored"), "NOT_UNIQUE"),
        (whole_batch + node("c", "Buoy", "0"), "NOT_UNIQUE"),
        (node("c", "Boat", key="colour"), "Boat.name"),
        (node("c", "Trip", "2026-03-02T05:00:00Z") + node("d", "Trip", "2026-03-02T00:00:00-05:00"), "NOT_UNIQUE"),
        (node("c", "Trip", "soon") + node("d", "Trip", "later"), "Trip.name"),
        (node("c", "Task"), "MyTask"),
        (edge("t", "HOME", "b"), "Boat.home"),
        (edge("a", "HOME", "b"), "don't allow"),
        (edge("u", "HOME", "a", '<data key="berth">north</data>'), "Home.berth"),
    ]
    for fault, message in faults:
        path = memql.write_file("a.xml", write_file(f"{valid}\n{fault}", "\n"))
        for options in (["--dry-run"], []):
            result = memql.run("import", path, *options)
            assert result.exit_code == ExitCode.FAILED, result.output
            assert all(part in result.output for part in ("a.xml:7", message, "nothing was imported")), result.output
    assert memql.run(*state).stdout == before, "it has the position of the journal too"


@pytest.mark.slow
def test_a_cycle_of_tasks_is_refused_but_not_one_of_plain_nodes(memql: CommandLine) -> None:
    for label, code in (("Task", ExitCode.FAILED), ("Step", ExitCode.OK)):
        body = "".join(node(id_, label, key="title") + edge(id_, "DEPENDS_ON", to) for id_, to in ("ab", "bc", "ca"))
        text = write_file(body, "").replace("<graph ", '<graph memql.ids="built-in" ')
        result = memql.run("import", memql.write_file("a.xml", text), "--dry-run")
        assert (result.exit_code, "CYCLE" in result.output) == (code, label == "Task"), result.output


@pytest.mark.slow
@pytest.mark.parametrize("is_partitioned", [False, True])
def test_a_private_type_stays_private_and_the_import_can_be_undone(memql: CommandLine, is_partitioned: bool) -> None:
    apply_types(memql)
    if is_partitioned:
        split = memql.run("tenants", "split", "default", "--partitions", "2")
        assert split.exit_code == ExitCode.OK, split.output
    note = '<data key="note">new</data>'
    body = node("a", "Port") + node("b", "Port") + node("t", "Boat") + node("u", "Boat")
    body += edge("t", "HOME", "a", note) + edge("u", "HOME", "a", note)
    body += edge("a", "NEXT", "b", note) + edge("b", "NEXT", "a", note)
    path = memql.write_file("a.xml", write_file(body, ""))
    assert "`Port` shows its nodes to all users" in memql.run("import", path, "--owner", "ann", "--dry-run").output

    result = memql.run("import", path, "--owner", "ann", "--domain", "organization")
    assert result.exit_code == ExitCode.OK, result.output
    assert "`Boat` is private" in result.output
    assert query_rows(memql, "MATCH (n) RETURN n.name ORDER BY n.name", "--as", "bob") == [["a"], ["b"]]
    assert query_rows(memql, "MATCH ()-->() RETURN count(*)", "--as", "ann") == [[4]]

    for command in result.output.split("back: memql ")[1:]:
        undo = CliRunner().invoke(app, shlex.split(command.splitlines()[0]))
        assert undo.exit_code == ExitCode.OK, undo.output
    assert query_rows(memql, "MATCH (n) RETURN count(n)", "--as", "ann") == [[0]]


@pytest.mark.slow
def test_a_write_that_is_refused_after_the_check_undoes_the_earlier_ones(memql: CommandLine) -> None:
    """The search for a cycle exceeds its limit only among stored relations."""
    body = "".join(node(id_, "Task", key="title") for id_ in "abcdef")
    body += "".join(edge(source, "DEPENDS_ON", target) for source, target in ("ab", "cd", "de", "ef", "bc"))
    text = write_file(body, "").replace("<graph ", '<graph memql.ids="built-in" ')
    result = memql.run("import", memql.write_file("a.xml", text), "--set", "limits.dependency_steps=2")
    assert (result.exit_code, "dependency_steps" in result.output) == (ExitCode.FAILED, True), result.output
    assert query_rows(memql, "MATCH (n:Task) RETURN count(n)") == [[0]]


@pytest.mark.slow
def test_events_get_another_label_and_a_dry_run_needs_the_tenant(memql: CommandLine) -> None:
    path = memql.write_file("a.xml", write_file(node("t", "Boat") + node("r", "Event") + edge("t", "SAILS_IN", "r")))
    assert "there is no tenant" in memql.run("import", path, "--tenant", "new", "--dry-run").output

    result = memql.run("import", path, "--tenant", "new", "--set", "create_tenants=true")
    assert "imported as `GraphmlEvent`" in result.output
    assert query_rows(memql, "MATCH (:Boat)-[:SAILS_IN]->(e:GraphmlEvent) RETURN e.name", "--tenant", "new") == [["r"]]


@pytest.mark.slow
def test_an_export_has_one_key_for_a_name_and_comes_back_whole(memql: CommandLine) -> None:
    first = "{id: 'a', price: 9007199254740993, sizes: [1], days: [date('2026-01-01')], any: [true], labelV: 'own'}"
    second = "{id: 'b', price: 4.5, sizes: [1.5], days: [], any: date('2026-01-01'), labels: ':own'}"
    query_rows(memql, f"CREATE (:Tea {first})-[:LIKE {{label: 'x', labelE: 'y'}}]->(:Tea {second})")
    path = memql.folder / "teas.graphml"
    memql.run("export", path)
    keys = ElementTree.parse(path).findall("{*}key")
    types = {key.get("attr.name"): (key.get("attr.type"), key.get("attr.list")) for key in keys}
    assert len(types) == len(keys)
    assert types["id"] == types["any"] == ("string", None)
    assert types["price"] == ("double", None)
    assert (types["sizes"], types["days"]) == (("string", "double"), ("string", "string"))

    query = (
        "MATCH (a:Tea)-[r:LIKE]->(b:Tea) RETURN properties(a), properties(r), properties(b), a.days[0].year, b.any.day"
    )
    before = query_rows(memql, query)
    memql.data = memql.folder / "other"
    memql.import_files(path)
    assert json.dumps(query_rows(memql, query), sort_keys=True) == json.dumps(before, sort_keys=True)


def test_keys_are_read_as_version_0_6_wrote_them() -> None:
    keys = """<key id="labels" for="node" attr.name="labels" attr.type="string"/>
        <key id="d0" for="node" attr.name="v" attr.type="long"/>
        <key id="d1" for="node" attr.name="v" attr.type="string" attr.list="date"/>
        <key id="d2" for="node" attr.name="labels" attr.type="string"/>"""
    body = node("a", "A", "5", "d0") + node("b", "A", '["2026-01-02"]', "d1") + node("c", "A", ":own", "d2")
    graph = read_graphml(write_file(body, keys).encode(), "f")
    assert [element.properties for element in graph.nodes] == [
        {"id": "a", "v": 5},
        {"id": "b", "v": [date(2026, 1, 2)]},
        {"id": "c", "labels": ":own"},
    ]


def test_reading_takes_less_than_ten_times_the_size_of_the_file() -> None:
    body = "\n".join(node(f"n{number}", "Port") + edge(f"n{number}", "TO", "n0") for number in range(1_000))
    data = write_file(body).encode()
    tracemalloc.start()
    try:
        read_graphml(data, "f")
        _, peak = tracemalloc.get_traced_memory()
    finally:
        tracemalloc.stop()
    assert peak < 10 * len(data)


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
