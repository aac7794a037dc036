"""Loads that run in bulk: repeated requests, other writers, types, and types without vectors or words."""

import pytest

from engine.database.query import execution
from engine.database.query.queries import run
from engine.database.read.read_options import ReadOptions
from engine.model.catalog_commands import DeclareRelationKind, DeclareTypes
from engine.model.commands import EraseItem, RetireItem
from engine.runtime.refusals import unwrap
from server.typedefs.parser import parse_typedefs
from tests.harness.hash_embedder import EMBEDDER_FAILURE, HashEmbedder
from tests.harness.waiting import MAX_SECONDS, wait_until
from tests.harness.worlds.consolidation import ADMIN, World
from tests.harness.worlds.memory_vectors import use_embedder

pytestmark = pytest.mark.slow

PORTS = "UNWIND range(1, 120) AS i MERGE (p:Port {id: i}) SET p.name = 'port ' + toString(i)"
ROUTES = "UNWIND range(1, 120) AS i MATCH (a:Port {id: i}), (b:Port {id: i % 120 + 1}) MERGE (a)-[:ROUTE]->(b)"


@pytest.fixture
def world(tmp_path):
    new_world = World(tmp_path, None)
    yield new_world
    new_world.tenant.close()


def ask(world, text, key=None, **parameters):
    return unwrap(run(world.tenant, text, parameters, ADMIN, key=key)).rows


def apply_types(world, text):
    command = DeclareTypes(text=text, constraints=parse_typedefs(text).build_constraints())
    unwrap(world.tenant.write_sync(command, ADMIN))


def overtake(world, monkeypatch, write):
    """Let `write` come between the draft of the next statement and its commit. It may return that one's result."""

    def write_late(command, *arguments):
        assert command.bulk
        monkeypatch.undo()
        return write(command) or world.tenant.write_sync(command, *arguments)

    monkeypatch.setattr(world.tenant, "write_sync", write_late)


def test_a_repeated_request_returns_the_same_ids(world):
    text = "UNWIND range(1, 400) AS i CREATE (a:Port {id: i})-[r:ROUTE]->(b:Buoy) RETURN i, id(a), id(r), id(b)"
    rows = ask(world, text, "once")
    assert ask(world, text, "once") == rows
    assert ask(world, "MATCH (a)-[r]->(b) RETURN a.id, id(a), id(r), id(b) ORDER BY a.id") == rows


@pytest.mark.parametrize("command_type", [RetireItem, EraseItem])
def test_no_relation_leads_to_a_node_that_has_gone_meanwhile(world, monkeypatch, command_type):
    """The retirement is committed in the same group as the load."""
    ((id_,), *_) = ask(world, f"{PORTS} RETURN id(p)")
    removal = (command_type(id=id_), None)
    overtake(world, monkeypatch, lambda load: world.tenant.write_batch([removal, (load, None)], ADMIN)[1])
    assert ask(world, f"{ROUTES} RETURN count(*)") == [(118,)]


def test_merge_finds_what_another_writer_has_created_meanwhile(world, monkeypatch):
    for text in (PORTS, ROUTES):
        overtake(world, monkeypatch, lambda _, text=text: ask(world, text) and None)
        assert not any(ask(world, text)[0])
    assert ask(world, "MATCH (:Port)-[r]->() RETURN count(r)") == [(120,)]


@pytest.mark.parametrize("pattern", ["(a)-[:ROUTE]-(b)", "(b)-[:ROUTE]-(a)"])
def test_merge_without_a_direction_finds_stored_relations_of_either(world, pattern):
    ask(world, PORTS)
    ask(world, ROUTES)
    ask(world, ROUTES.replace("(a)-[:ROUTE]->(b)", pattern))
    assert ask(world, "MATCH (:Port)-[r]->() RETURN count(r)") == [(120,)]


def test_a_kind_that_was_declared_meanwhile_holds(world, monkeypatch):
    ask(world, PORTS)
    declaration = (DeclareRelationKind(name="ROUTE", acyclic=True), None)
    overtake(world, monkeypatch, lambda load: world.tenant.write_batch([declaration, (load, None)], ADMIN)[1])
    assert run(world.tenant, ROUTES, {}, ADMIN).problems[0].code == "CYCLE"


def test_types_hold(world):
    route = 'next: Port @relationship(type: "ROUTE", direction: OUT)'
    apply_types(world, f"type Port @node(domain: ORGANIZATION) {{ id: Int! @unique name: String! {route} }}")
    ask(world, PORTS)
    ask(world, ROUTES)
    assert ask(world, "MATCH (p:Port)-->() RETURN p.domain, count(*)") == [("organization", 120)]

    for text, code in {
        ROUTES.replace("MERGE", "CREATE"): "TYPE_VIOLATION",
        "UNWIND range(200, 300) AS i CREATE (:Port {id: i})": "TYPE_VIOLATION",
        "UNWIND range(120, 300) AS i CREATE (:Port {id: i, name: 'new'})": "NOT_UNIQUE",
    }.items():
        assert run(world.tenant, text, {}, ADMIN).problems[0].code == code


@pytest.mark.parametrize("count", [1, 130])
def test_a_weight_of_negative_zero_is_no_damage(world, count):
    ask(world, "UNWIND $weights AS w CREATE (:Port)-[:ROUTE {weight: w}]->(:Port)", weights=[-0.0] * count)
    world.reopen()
    assert [relation.weight for (relation,) in ask(world, "MATCH ()-[r]->() RETURN r")] == [0] * count


def test_fields_of_many_rows_equal_those_of_the_interpreter(world, monkeypatch):
    columns = (
        ["1", "007", "٣"],
        ["9" * 19, "1"],
        ["9" * 18, "010", "0"],
        ["1", "", "2"],
        ["-1", " 2", "2.5", "1_0", "", None, "²"],
        [1, 1.0, True, "1", 2**63 - 1],
    )
    endings = (
        "RETURN toInteger(row.a)",
        "RETURN toFloat(row['a'])",
        "WITH row WHERE row.a = row.b RETURN row.a, row.c",
    )

    def evaluate_all():
        tables = [[{"a": a, "b": b} for a in values for b in values] * 20 for values in columns]
        results = (
            run(world.tenant, f"UNWIND $rows AS row {ending}", {"rows": rows}, ADMIN)
            for rows in tables
            for ending in endings
        )
        return [repr(getattr(result, "rows", result)) for result in results]

    by_column = evaluate_all()
    monkeypatch.setattr(execution, "MIN_COLUMN_ROWS", 10**9)
    assert by_column == evaluate_all()


def test_a_type_without_words_is_not_indexed(world):
    def find_labels():
        result = run(
            world.tenant,
            "SEARCH n MATCHES 'port' RETURN labels(n)",
            {},
            ADMIN,
            ReadOptions(at_least=world.tenant.position),
        )
        return sorted(label for ((label,),) in unwrap(result).rows)

    apply_types(world, "type Port @node(words: false) { name: String }")
    ask(world, "CREATE (:Buoy {name: 'port side'})")
    assert find_labels() == ["Buoy"]
    world.reopen()
    ask(world, PORTS)
    assert find_labels() == ["Buoy"]

    apply_types(world, "type Port @node { name: String }")
    ask(world, "MATCH (p:Port {id: 1}) SET p.name = 'old port'")
    assert find_labels() == ["Buoy", "Port"]
    world.tenant.rebuild(["texts"])
    assert find_labels() == ["Buoy", "Port"]


def test_a_type_without_vectors_is_not_embedded_and_others_show_their_progress(world):
    def is_embedding():
        return any(status.name == "embedding" for status in world.tenant.statuses())

    apply_types(world, "type Port @node(vectors: false) { name: String }")
    embedder = HashEmbedder()
    embedder.failure = EMBEDDER_FAILURE
    use_embedder(world, embedder)
    ask(world, "CREATE (:Port {name: 'a single port'})")
    ask(world, PORTS)
    ask(world, "UNWIND range(1, 20) AS i CREATE (:Buoy {name: 'buoy ' + toString(i)})")
    wait_until(is_embedding)

    embedder.failure = None
    wait_until(lambda: not is_embedding())
    assert {text.split()[0] for texts in embedder.calls for text in texts} == {"buoy"}
    assert world.tenant.wait_for_stores(MAX_SECONDS)
    result = unwrap(run(world.tenant, "SEARCH p:Port MATCHES '7', SIMILAR TO '7' RETURN p.id", {}, ADMIN))
    assert result.rows == [(7,)]
    assert [notice.partition(":")[0] for notice in result.notices] == ["none of the searched items has a vector"]
    assert not unwrap(run(world.tenant, "SEARCH p:Port|Buoy SIMILAR TO '7' RETURN p.id", {}, ADMIN)).notices


def test_ends_that_one_row_names_get_no_warning(world):
    def list_codes(key):
        text = f"UNWIND [{{a: 1, b: 2}}] AS row MATCH (a:Port {{id: row.a}}), (b:Port {key}) RETURN count(*)"
        return [notice[:4] for notice in unwrap(run(world.tenant, text, {}, ADMIN)).notices]

    ask(world, PORTS)
    assert list_codes("{id: row.b}") == []
    assert list_codes("") == ["Q910"]


@pytest.mark.parametrize("other_key", [7, 7.0, "7"])
def test_keys_from_text_match_only_equal_values(world, other_key):
    """5 has the same hash as 2**61 + 4, and a string of digits the same as its number."""
    keys = [*range(10, 300), 2**61 + 4, 2**53 + 1, other_key]
    ask(world, "UNWIND $keys AS key CREATE (:Port {id: key}), (:Buoy {id: key})", keys=keys)
    wanted = [*range(300), 2**53, 2**53 + 1]
    text = "UNWIND $rows AS row MATCH (p:Port {id: toInteger(row.id)}) RETURN p.id"
    assert ask(world, text, rows=[{"id": str(key)} for key in wanted]) == [(key,) for key in wanted if key in keys]
