"""REQUIRE in queries, in subqueries, and before, between and after writes."""

import pytest

from engine.database.query.operators.requirements import FALSE_CONDITION, MAX_MESSAGE_CHARACTERS, NO_ROW
from engine.database.query.queries import execute, run
from memql.compiler import compile_query
from memql.errors import REQUIREMENT_FAILED, Reason
from tests.harness.worlds.consolidation import ADA, BO
from tests.harness.worlds.harbour import Harbour, harbour, with_settings

__all__ = ["harbour"]

BOATS = "UNWIND range(1, 3) AS id CREATE (b:Boat {id: id, crew: 0}) WITH b WHERE b.id < 3 CREATE (b)-[:HAS]->(:Sail)"
CREWS = "MATCH (b:Boat) RETURN b.crew ORDER BY b.id"
MANY = "UNWIND range(1, 40000) AS i"
"""More rows than one batch has."""


@pytest.fixture(scope="module")
def boats(tmp_path_factory):
    world = Harbour(tmp_path_factory.mktemp("boats"), embedder=None)
    world.run(BOATS)
    yield world
    world.tenant.close()


@pytest.mark.parametrize(
    ("text", "message"),
    [
        ("MATCH (b:Boat) REQUIRE b.id <> 2 ELSE 'boat ' + b.id RETURN b", "boat 2"),
        ("MATCH (b:Boat) REQUIRE b.crew = null ELSE 'null' RETURN b", "null"),
        ("MATCH (b:Boat {id: 9}) REQUIRE true ELSE 'none' RETURN count(*)", "none"),
        ("MATCH (b:Boat {id: 9}) REQUIRE true ELSE 'boat ' + b.id RETURN b", NO_ROW),
        ("MATCH (b:Boat {id: 9}) REQUIRE true ELSE coalesce(b.name, 'no') + COUNT { (b)-->() } RETURN b", NO_ROW),
        ("MATCH (b:Boat) REQUIRE false ELSE b.crew RETURN b", FALSE_CONDITION),
        ("MATCH (b:Boat) REQUIRE (b)-->() ELSE 'sails: ' + COUNT { (b)-->() } RETURN b", "sails: 0"),
        (
            "REQUIRE false ELSE reduce(t = 'x', i IN range(1, 11) | t + t) RETURN 1",
            "x" * (MAX_MESSAGE_CHARACTERS - 1) + "…",
        ),
        # Each row needs a match, and the message has the values of that row.
        ("MATCH (b:Boat {id: 9}) ELSE 'none' RETURN count(*)", "none"),
        ("UNWIND [1, 7, 2] AS id MATCH (b:Boat {id: id}) ELSE 'no boat ' + id SET b.crew = 1", "no boat 7"),
        ("MATCH (b:Boat) MATCH (b)-->(s) WHERE s:Sail ELSE 'bare ' + b.id RETURN s LIMIT 0", "bare 3"),
        ("MATCH (b:Boat) CALL (b) { MATCH (b)-->(s) ELSE 'bare' SET s.a = 1 } IN TRANSACTIONS", "bare"),
        # What follows changes nothing.
        (f"{MANY} REQUIRE i < 40000 ELSE 'last' RETURN i LIMIT 1", "last"),
        (f"{MANY} REQUIRE i < 40000 ELSE 'first' REQUIRE false ELSE 'second' RETURN i", "first"),
        (f"{MANY} REQUIRE i < 40000 ELSE 'last' RETURN 1 / 0", "last"),
        ("REQUIRE false ELSE 'no' RETURN 1 LIMIT 0", "no"),
        ("MATCH (b:Boat) REQUIRE b.id < 3 ELSE 'no' MATCH (b)-->(s) WHERE b.id = 1 RETURN s", "no"),
        ("MATCH (b:Boat) REQUIRE b.id < 3 ELSE 'no' MATCH (b {id: 1}) RETURN b", "no"),
        ("CALL { RETURN 1 AS a UNION ALL REQUIRE false ELSE 'no' RETURN 2 AS a } RETURN a LIMIT 1", "no"),
        # A subquery has to hold for each outer row.
        ("MATCH (b:Boat) CALL (b) { MATCH (b)-->() REQUIRE true ELSE 'boat ' + b.id } RETURN b LIMIT 0", "boat 3"),
        ("MATCH (b:Boat) CALL (b) { REQUIRE b.id < 3 ELSE 'no' } MATCH (b) WHERE b.id = 1 RETURN b", "no"),
        ("MATCH (b:Boat) OPTIONAL CALL (b) { MATCH (b)-->(s) REQUIRE true ELSE 'no' RETURN s } RETURN s", "no"),
        ("MATCH (b:Boat) WITH b WHERE b.id = 1 AND EXISTS { REQUIRE b.id < 3 ELSE 'no' } RETURN b", "no"),
        ("MATCH (b:Boat) RETURN COLLECT { WITH 1 AS x REQUIRE b.id < 3 ELSE 'no' RETURN x } LIMIT 1", "no"),
        (f"RETURN EXISTS {{ {MANY} REQUIRE i < 40000 ELSE 'last' }}", "last"),
        # Writes
        ("MATCH (b:Boat) REQUIRE b.id < 3 ELSE 'before' SET b.crew = 1", "before"),
        ("MATCH (b:Boat) SET b.crew = b.id REQUIRE b.crew < 3 ELSE 'crew ' + b.crew CREATE (:Quay)", "crew 3"),
        ("MATCH (b:Boat) SET b.crew = b.id REQUIRE b.crew < 3 ELSE 'after' RETURN b LIMIT 0", "after"),
        ("MATCH (b:Boat {id: 9}) SET b.crew = 1 REQUIRE true ELSE 'none'", "none"),
        ("CREATE (:Boat) REQUIRE COUNT { (:Boat) } < 4 ELSE 'full'", "full"),
        ("UNWIND range(1, 50) AS i CREATE (q:Quay {i: i}) REQUIRE q.i < 50 ELSE 'bulk' RETURN count(*)", "bulk"),
        ("REQUIRE false ELSE 'verb' REMEMBER (:Memory {text: 'Tern'})", "verb"),
        ("EXPLAIN MATCH (b:Boat) REQUIRE false ELSE 'preview' SET b.crew = 1", "preview"),
        ("MATCH (b:Boat) REQUIRE b.id < 3 ELSE 'no' CALL (b) { SET b.crew = 1 } IN TRANSACTIONS OF 1 ROW", "no"),
    ],
    ids=lambda value: value[:60],
)
def test_refusal_has_its_message_and_writes_nothing(boats, text, message):
    problem = boats.refuse(text)
    assert (problem.code, problem.message) == (REQUIREMENT_FAILED, message)
    with boats.tenant.read_view(ADA) as view:
        if not (plain := compile_query(text, boats.tenant.catalog_for(ADA), ())).writes:
            assert execute(view, plain, {}).problems == (problem,)


@pytest.mark.parametrize(
    ("text", "rows"),
    [
        ("MATCH (b:Boat) REQUIRE b.id > 0 ELSE toString(1 / 0) RETURN b.id ORDER BY b.id LIMIT 2", [(1,), (2,)]),
        ("MATCH (b:Boat) WITH b ORDER BY b.id LIMIT 2 REQUIRE b.id < 3 ELSE 'no' RETURN count(*)", [(2,)]),
        ("MATCH (b:Boat) REQUIRE true ELSE 'no' MATCH (b) WHERE b.id = 9 RETURN b", []),
        ("MATCH (b:Boat) CALL (b) { MATCH (c:Boat) REQUIRE c.crew = b.crew ELSE 'no' } RETURN count(*)", [(3,)]),
        ("MATCH (b:Boat {id: 9}) CALL (b) { REQUIRE false ELSE 'no' } RETURN b", []),
        ("WITH true AS require REQUIRE require ELSE 'no' RETURN require", [(True,)]),
        ("RETURN COUNT { require = (:Boat)-->() }, {require: 1}.require", [(2, 1)]),
    ],
)
def test_rows_pass_unchanged(boats, text, rows):
    assert boats.rows(text) == rows


@pytest.mark.parametrize(
    ("text", "code"),
    [
        ("REQUIRE true RETURN 1", "Q001"),
        ("FOREACH (i IN [1] | REQUIRE true ELSE 'no' CREATE ())", "Q001"),
        ("REQUIRE true ELSE 'no'", "Q006"),
        ("OPTIONAL MATCH (b:Boat) ELSE 'no' RETURN b", "Q006"),
        ("MATCH (b:Boat) ELSE b.name RETURN b", "Q104"),
        ("MATCH (b:Boat) WHERE EXISTS { MATCH (b)-->() ELSE 'no' } RETURN b", "Q501"),
        ("REQUIRE EXISTS { MATCH (b:Boat) REQUIRE false ELSE b.name } ACROSS USERS ELSE 'no' RETURN 1", "Q501"),
        ("REQUIRE 1 ELSE 'no' RETURN 1", "Q201"),
        ("REQUIRE true ELSE 1 RETURN 1", "Q201"),
        ("MATCH (b:Boat) REQUIRE count(*) > 0 ELSE 'no' RETURN 1", "Q301"),
        ("MATCH (b:Boat) REQUIRE b.crew ELSE 'no' RETURN 1", "Q213"),
        ("REMEMBER (:Memory {text: 'Tern'}) REQUIRE false ELSE 'no' RETURN 1", "Q312"),
        ("REMEMBER (:Memory {text: 'Tern'}) RETURN COUNT { REQUIRE false ELSE 'no' }", "Q312"),
        ("MATCH (b:Boat) CALL (b) { MATCH (b)-->(s) REQUIRE true ELSE 'no' SET s.a = 1 } IN TRANSACTIONS", "Q312"),
        ("MATCH (b:Boat) WHERE EXISTS { REQUIRE true ELSE 'no' } RETURN b", "Q501"),
        ("RETURN CASE WHEN false THEN COUNT { REQUIRE false ELSE 'no' } END", "Q501"),
    ],
)
def test_mistake_is_named(boats, text, code):
    assert boats.refuse(text).code == code


def test_refusal_is_a_conflict_at_its_clause_and_sees_only_the_callers_data(boats):
    refusal = run(boats.tenant, "MATCH (b:Boat)\nREQUIRE true ELSE $why RETURN b", {"why": "none"}, BO)
    assert (refusal.reason, refusal.is_temporary) == (Reason.CONFLICT, False)
    assert str(refusal) == "REQUIREMENT_FAILED at line 2, column 1: none"


def test_statement_may_end_with_it(harbour):
    harbour.run(BOATS)
    result = harbour.run("PROFILE MATCH (b:Boat) SET b.crew = 1 REQUIRE b.crew = 1 ELSE 'no'")
    assert (result.rows, harbour.rows(CREWS)) == ([(0, 0, 3, 0, 0)], [(1,)] * 3)
    assert "Require b.crew = 1 ELSE 'no'" in result.plan_text


def test_retry_returns_its_result_although_the_condition_no_longer_holds(harbour):
    text = "REQUIRE NOT EXISTS { (:Quay) } ELSE 'taken' CREATE (q:Quay {id: 1}) RETURN q.id"
    assert harbour.run(text, key="k").rows == harbour.run(text, key="k").rows == [(1,)]
    assert harbour.refuse(text).message == "taken"


def test_transactions_before_a_refused_one_stay_written(harbour):
    call = "CALL (b) { SET b.crew = 1 REQUIRE b.id < 3 ELSE 'no' } IN TRANSACTIONS OF 2 ROWS"
    assert harbour.rows(f"MATCH (b:Boat) {call}") == [(0, 0, 0, 0, 0)]

    harbour.run(BOATS)
    (problem,) = run(harbour.tenant, f"MATCH (b:Boat) WITH b ORDER BY b.id {call}", {}, ADA).problems
    assert (problem.message, problem.hint[:34]) == ("no", "the first 2 of 3 rows stay written")
    assert harbour.rows(CREWS) == [(1,), (1,), (0,)]


@with_settings(query_rows_held=100)
def test_rows_count_towards_the_limit_once(harbour):
    text = "UNWIND range(1, $n) AS i REQUIRE i > 0 ELSE 'no' REQUIRE i < 999 ELSE 'no' RETURN i"
    assert len(harbour.rows(text, n=100)) == 100
    assert "query_rows_held" in harbour.refuse(text, n=101).message
