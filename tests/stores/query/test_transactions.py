"""`CALL { … } IN TRANSACTIONS`, and the errors that name it."""

import re

import pytest

from engine.database.query.queries import run
from memql.types.values import instant
from tests.harness.worlds.consolidation import ADA, BO
from tests.harness.worlds.harbour import harbour, interrupt_commit, with_settings

__all__ = ["harbour"]

BOATS = "UNWIND range(1, 10) AS id CREATE (:Boat {id: id, crew: 0})"
ADD_CREW = "MATCH (b:Boat) CALL (b) { SET b.crew = b.crew + 1 } IN TRANSACTIONS OF 3 ROWS"
CREWS = "MATCH (b:Boat) RETURN b.crew, count(*) ORDER BY b.crew"


def find_statement(problem):
    return re.fullmatch(r"[a-z ]+: (.* IN TRANSACTIONS); or raise .*", problem.hint, re.DOTALL)[1]


@pytest.mark.parametrize(
    "call",
    [
        "CALL (b) { SET b.crew = b.crew + 1 } IN TRANSACTIONS OF 4 ROWS",
        "CALL (*) { SET b.crew = b.crew + 1 } in transactions of $size rows",
        "CALL { WITH b SET b.crew = b.crew + 1 } IN 2 CONCURRENT TRANSACTIONS OF 4 ROW ON ERROR FAIL;",
        "CALL (b) { MATCH (c:Boat {id: b.id}) SET c.crew = b.crew + 1 } IN TRANSACTIONS OF 4 ROWS",
    ],
)
def test_each_row_is_written_once_although_it_still_matches(harbour, call):
    harbour.run(BOATS)
    first = harbour.run(BOATS, BO).position + 1
    result = harbour.run(f"MATCH (b:Boat) {call}", size=4)
    assert result.rows == [(0, 0, 10, 0, 0)]
    assert result.notices == (f"written in 3 transactions; `memql undo {first} --through {first + 2}` takes them back",)
    assert (harbour.rows(CREWS), harbour.rows(CREWS, BO)) == ([(1, 10)], [(0, 10)])


def test_rows_see_what_earlier_transactions_have_written(harbour):
    harbour.run("CREATE (:Boat {crew: 0})-[:AT {days: 0}]->(:Quay)")
    match = "MATCH p = (b:Boat)-[r]->() UNWIND range(1, 3) AS i WITH p, {boats: [b]} AS m, r"
    body = "FOREACH (b IN m.boats | SET b.crew = b.crew + 1) SET r.days = relationships(p)[0].days + 1"
    harbour.run(f"{match} CALL (*) {{ {body} }} IN TRANSACTIONS OF 1 ROW")
    assert harbour.rows("MATCH (b:Boat)-[r]->() RETURN b.crew, r.days") == [(3, 3)]
    delete = "MATCH (n) UNWIND [1, 2] AS i CALL (n) { DETACH DELETE n } IN TRANSACTIONS OF 1 ROW"
    assert harbour.rows(delete) == [(0, 0, 0, 0, 3)]


@pytest.mark.parametrize("match", ["MATCH (old:Boat {id: b.id}) AS OF $time", "WITH b, history(b)[0] AS old"])
def test_earlier_versions_stay_what_they_were(harbour, match):
    time = instant(harbour.run(BOATS).receipt.recorded_at)
    harbour.run(ADD_CREW)
    harbour.run(f"MATCH (b:Boat) {match} CALL (b, old) {{ SET b.crew = old.crew }} IN TRANSACTIONS", time=time)
    assert harbour.rows(CREWS) == [(0, 10)]


def test_subquery_sees_only_what_it_imports(harbour):
    harbour.run(BOATS)
    assert harbour.rows("MATCH (b:Boat) CALL { CREATE (b:Oar) } IN TRANSACTIONS OF 4 ROWS") == [(10, 0, 0, 0, 0)]
    assert harbour.refuse("MATCH (b:Boat) CALL { DELETE b } IN TRANSACTIONS").code == "Q104"


def test_change_of_another_writer_is_not_lost(harbour, monkeypatch):
    harbour.run(BOATS)
    interrupt_commit(harbour, monkeypatch, lambda: harbour.run("MATCH (b:Boat) WHERE b.id IN [1, 9] SET b.crew = 5"))
    harbour.run(ADD_CREW)
    assert harbour.rows(CREWS) == [(1, 8), (6, 2)]


def test_failure_says_what_stays_written(harbour):
    first = harbour.run(BOATS).position + 1
    text = "MATCH (b:Boat) WITH b ORDER BY b.id CALL (b) { SET b.crew = 1 + 0 / (b.id - 8) } IN TRANSACTIONS OF 3 ROWS"
    (problem,) = run(harbour.tenant, text, {}, ADA).problems
    progress = f"the first 6 of 10 rows stay written; `memql undo {first} --through {first + 1}` takes them back"
    assert (problem.message, problem.hint.endswith(progress)) == ("division by zero", True)
    assert harbour.rows(CREWS) == [(0, 4), (1, 6)]


def test_repeated_request_writes_nothing(harbour):
    harbour.run(BOATS)
    harbour.run(ADD_CREW, key="once")
    assert run(harbour.tenant, ADD_CREW, {}, ADA, key="once").problems[0].code == "KEY_REUSED"
    assert harbour.rows(CREWS) == [(1, 10)]


@with_settings(curated_rows=5, curated_steps=10)
def test_errors_name_statements_that_work(harbour):
    harbour.run(BOATS)
    harbour.run("CREATE (:Quay)")
    harbour.run(find_statement(harbour.refuse("MATCH (b:Boat) // all\nSET b.crew = b.crew + 1 RETURN count(*)")))
    assert harbour.rows(CREWS) == [(1, 10)]
    harbour.run(find_statement(harbour.refuse("MATCH (b:Boat), (q:Quay) CREATE (b)-[:AT]->(q), (q)-[:HAS]->(b)")))
    assert harbour.rows(find_statement(harbour.refuse("MATCH (q:Quay) DETACH DELETE q"))) == [(0, 0, 0, 0, 20)]
    statement = find_statement(harbour.refuse("MATCH (n) DETACH DELETE n"))
    assert statement == "MATCH (n) CALL (*) { DETACH DELETE n } IN TRANSACTIONS"
    preview = harbour.run(f"EXPLAIN {statement}")
    assert preview.notices == ("these are the changes of the first transaction, for 5 of 11 rows",)
    assert harbour.rows(statement) == [(0, 0, 0, 0, 11)]


def test_match_of_what_the_subquery_creates_gets_a_warning(harbour):
    harbour.run("CREATE (:Stop {id: 0})")
    text = "UNWIND [1, 2] AS i CALL (i) { MATCH (:Stop {id: i - 1}) CREATE (:Stop {id: i}) } IN TRANSACTIONS"
    assert harbour.run(f"EXPLAIN {text}").notices[0].startswith("Q916")
    assert harbour.rows(f"{text} OF 1 ROW") == [(2, 0, 0, 0, 0)]


@pytest.mark.parametrize(
    ("text", "message"),
    [
        ("CALL (b) { DELETE b } IN TRANSACTIONS RETURN 1", "must end the statement"),
        ("CALL (b) { CALL (b) { DELETE b } IN TRANSACTIONS } IN TRANSACTIONS", "must end the statement"),
        ("WHERE EXISTS { CALL (b) { DELETE b } IN TRANSACTIONS } DELETE b", "must end the statement"),
        ("SET b.crew = 1 CALL (b) { DELETE b } IN TRANSACTIONS", "can't follow a write"),
        ("CALL (b) { DELETE b RETURN 1 AS one } IN TRANSACTIONS", "must end with CREATE"),
        ("CALL (b) { WITH b LIMIT 1 DELETE b } IN TRANSACTIONS", "can't contain LIMIT"),
        ("CALL (b) { DELETE b } IN TRANSACTIONS OF 0 ROWS", "at least 1 row"),
        ("CALL (b) { DELETE b } IN TRANSACTIONS ON ERROR CONTINUE", "not supported"),
    ],
)
def test_what_would_change_its_meaning_is_refused(harbour, text, message):
    harbour.run(BOATS)
    assert message in harbour.refuse(f"MATCH (b:Boat) {text}").message
