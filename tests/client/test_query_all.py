"""Results that are too large for one response."""

import pytest

import memql
from memql.client.core.errors import ClientError
from memql.client.core.runtime import StatementError
from tests.harness.servers.opened_directory import SETTINGS, forked_program


@pytest.fixture(scope="module")
def db():
    settings = SETTINGS | {"limits.query_rows": 100, "limits.query_result_characters": 5_000}
    with memql.open(settings=settings, program=forked_program()) as database:
        database.execute("UNWIND range(1, 250) AS n CREATE (:P {n: n})")
        yield database


@pytest.mark.parametrize(
    ("query", "expected"),
    [
        ("MATCH (p:P) WHERE p.n < 3 RETURN p.n", [1, 2]),
        ("MATCH (p:P) RETURN p.n ORDER BY p.n DESC SKIP 1 LIMIT $count;", list(range(249, 49, -1))),
        ("UNWIND range(1, 150) AS n RETURN n UNION ALL MATCH (:P) RETURN 0 AS n", [*range(1, 151), *[0] * 250]),
        ("UNWIND range(1, 3) AS n RETURN range(1, 4000)", [list(range(1, 4001))] * 3),
        ("CALL community.components(['P']) YIELD community", list(range(250))),
    ],
)
def test_all_rows_arrive_in_their_order(db, query, expected):
    assert [value for row in db.query_all(query, count=200) for value in row.values()] == expected


def test_pages_are_from_one_snapshot(db, monkeypatch):
    execute, writer = db._connection.execute, db.user("ann")

    def write_between_pages(document, variables):
        if variables.get("params", {}).get("$page", {}).get("skip"):
            writer.execute("CREATE (:Q {n: 0})")
        return execute(document, variables)

    db.execute("UNWIND range(1, 250) AS n CREATE (:Q {n: n})")
    monkeypatch.setattr(db._connection, "execute", write_between_pages)
    table = db.query_all("MATCH (q:Q) RETURN q.n AS n, datetime() AS now ORDER BY n")
    assert [row["n"] for row in table] == list(range(1, 251))
    assert len({row["now"] for row in table}) == 1
    assert db.query("MATCH (q:Q {n: 0}) RETURN count(q) AS count")[0]["count"] > 1


def test_what_cannot_be_paged_is_an_error(db):
    with pytest.raises(ClientError, match="changed between two pages"):
        db.query_all("MATCH (p:P) RETURN p.n ORDER BY rand()")
    with pytest.raises(StatementError, match="query_result_characters"):
        db.query_all("RETURN range(1, 6000)")
    with pytest.raises(ClientError, match="two whole numbers"):
        db.query("RETURN 1", {"$page": {"skip": -1, "limit": 1}})
