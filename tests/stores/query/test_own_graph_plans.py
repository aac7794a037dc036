"""Plans for plain nodes follow their labels, keys and degrees, and arrays answer without reading items."""

from contextlib import closing

import pytest

from engine.database.projections.columns import statistics
from engine.database.query.lazy_values import LazyGraph
from engine.model.principal import Principal
from tests.harness.worlds.consolidation import ADMIN, BO
from tests.harness.worlds.harbour import Harbour

SHIPS = 1_024
PORTS = 16
LARGE = 2**62


@pytest.fixture(scope="module")
def fleet(tmp_path_factory):
    """Each ship calls at one port, and signals the next eight ships. Bo has some private ships."""
    harbour = Harbour(tmp_path_factory.mktemp("fleet"), embedder=None, pattern_store="cache")
    ships = f"UNWIND range(0, {SHIPS - 1}) AS n"
    statements = [
        "CREATE CONSTRAINT FOR (s:Ship) REQUIRE s.code IS UNIQUE",
        f"UNWIND range(0, {PORTS - 1}) AS n CREATE (:Port {{id: n, domain: 'organization'}})",
        f"{ships} CREATE (:Ship {{code: n, id: {LARGE} + n, domain: 'organization'}})",
        f"{ships} MATCH (s:Ship {{code: n}}), (p:Port {{id: n % {PORTS}}}) CREATE (s)-[:CALLS {{days: n % 2}}]->(p)",
        *(
            f"{ships} MATCH (a:Ship {{code: n}}), (b:Ship {{code: (n + {step}) % {SHIPS}}}) CREATE (a)-[:SIGNALS]->(b)"
            for step in range(1, 9)
        ),
    ]
    with closing(harbour.tenant):
        for statement in statements:
            harbour.run(statement, ADMIN)
        harbour.run(f"MATCH (p:Port {{id: 0}}) {ships} CREATE (:Ship:Yacht)-[:MOORS]->(p)", BO)
        yield harbour


@pytest.mark.parametrize(
    ("query", "start", "estimate"),
    [
        ("MATCH (s:Ship)-[:CALLS]->(p:Port) RETURN s", "Scan (p)", "about 16 rows"),
        ("MATCH (p:Port)<-[:CALLS]-(s:Ship {code: 5}) RETURN p", "Lookup (s) by code = 5", "about 1 row"),
        ("MATCH (s:Ship) WHERE s.code IN [1, 2, 3] RETURN s", "Lookup (s) by code in [1, 2, 3]", "about 3 rows"),
        (
            "MATCH (s:Ship) WHERE s.code = 1 OR s.id = 2 RETURN s",
            "Lookup (s) by code in [1] or id in [2]",
            "about 2 rows",
        ),
    ],
)
@pytest.mark.slow
def test_plan_starts_at_the_fewest_nodes(fleet, query, start, estimate):
    last_line = fleet.run(f"EXPLAIN {query}").plan_text.splitlines()[-1]
    assert start in last_line
    assert estimate in last_line


@pytest.mark.parametrize(
    ("query", "part", "rows"),
    [
        (
            "MATCH p = shortestPath((:Ship {code: 0})-[:SIGNALS*]-(:Ship {code: 30})) RETURN length(p)",
            "closing",
            [(4,)],
        ),
        (
            "MATCH (:Ship)-[:SIGNALS]-(:Ship)-[:SIGNALS]-(:Ship) RETURN count(*)",
            "sum(matches - repeated)",
            [(SHIPS * 16 * 15,)],
        ),
    ],
)
@pytest.mark.slow
def test_plan_does_not_list_all_matches(fleet, query, part, rows):
    assert part in fleet.run(f"EXPLAIN {query}").plan_text
    assert fleet.rows(query) == rows


@pytest.mark.slow
def test_counts_that_users_share_have_nothing_private(fleet, monkeypatch):
    now = fleet.tenant.clock.now()
    alone = fleet.tenant.statistics.statistics(Principal("usr_first"), now)
    monkeypatch.setattr(statistics, "_MIN_SHARED_ITEMS", 0)
    with_yachts = fleet.tenant.statistics.statistics(Principal("agent", owners=frozenset({BO.id})), now)
    assert with_yachts.item_count(with_yachts.kinds_with_labels({"Ship"})) == 2 * SHIPS
    assert with_yachts.relation_count(None, ("MOORS",), "out") == SHIPS
    assert fleet.tenant.statistics.statistics(Principal("usr_second"), now) == alone
    assert "Yacht" not in repr(alone)
    assert "MOORS" not in repr(alone)


@pytest.mark.parametrize(
    ("query", "row"),
    [
        (f"MATCH (s:Ship) WHERE s.id > {LARGE + 1} RETURN min(s.id), count(DISTINCT s.id)", (LARGE + 2, SHIPS - 2)),
        ("MATCH (s:Ship)-[r:CALLS]->(p:Port) WHERE s.code % 16 = p.id RETURN sum(r.days * 3)", (SHIPS // 2 * 3,)),
        ("MATCH (s:Ship) WITH collect(s) AS ships UNWIND ships AS s WITH * WHERE s IN ships RETURN count(s)", (SHIPS,)),
        ("MATCH p = (:Ship)-[:SIGNALS*1..2]->(:Ship) RETURN sum(length(p))", (SHIPS * (8 + 2 * 64),)),
        # More rows than the default of `query_steps`.
        ("MATCH (:Ship)-[:SIGNALS*4]->(s)-[:CALLS]->(p) RETURN max(p.id)", (PORTS - 1,)),
    ],
)
@pytest.mark.slow
def test_analytic_query_reads_no_items(fleet, monkeypatch, query, row):
    monkeypatch.delattr(LazyGraph, "_read")
    assert fleet.rows(query) == [row]


@pytest.mark.slow
def test_verb_returns_collected_nodes_without_its_closed_view(fleet, monkeypatch):
    lags = []
    read_nodes = LazyGraph._read_nodes

    def note_lag(graph, *arguments):
        lags.append(fleet.tenant.columns.count - graph.view.scope.count)
        return read_nodes(graph, *arguments)

    monkeypatch.setattr(LazyGraph, "_read_nodes", note_lag)
    statement = "MATCH (p:Port) WITH collect(p) AS ports REMEMBER (:Memory {text: 'All ports are open.'}) RETURN ports"
    assert len(fleet.rows(statement)[0][0]) == PORTS
    assert not any(lags)


@pytest.mark.slow
def test_shortest_path_without_a_direction_finds_a_cycle(fleet):
    assert fleet.rows("MATCH (s:Ship {code: 0}) MATCH p = shortestPath((s)-[:SIGNALS*]-(s)) RETURN length(p)") == [(3,)]
