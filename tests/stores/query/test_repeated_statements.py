"""A statement that is repeated with its idempotency key returns its first result, or says that it can't."""

import pytest

from engine.database.query.writes.statement import RESULT_LOST, WriteStatement
from engine.model.commands import EraseItem
from engine.model.events import StatementExecuted
from tests.harness.worlds.harbour import harbour

__all__ = ["harbour"]

BOOK = "CREATE (b:Booking {code: randomUUID(), at: datetime(), luck: rand()})"


def has_seed(harbour, result):
    events = harbour.tenant.record(result.position).events
    return any(isinstance(event, StatementExecuted) and event.seed for event in events)


@pytest.mark.parametrize("statement", [
    f"{BOOK} RETURN b.code, b.at, b.luck, randomUUID(), timestamp()",
    "UNWIND range(1, 40) AS n WITH randomUUID() AS c CREATE (:Ticket {code: c, luck: rand()}) RETURN c, rand()",
    "UNWIND range(1, 40) AS n CREATE (t:Ticket {code: randomUUID()}) SET t.luck = rand() RETURN t.code, t.luck",
    "MATCH (b:Berth) SET b.code = randomUUID(), b.luck = rand() RETURN b.id, b.code, b.luck",
    "REMEMBER (m:Memory {text: randomUUID()}) RETURN m.text, rand(), datetime()",
])  # fmt: skip
def test_random_values_and_times_are_repeated(harbour, statement):
    harbour.run("UNWIND range(1, 40) AS id CREATE (:Berth {id: id})")
    first = harbour.run(statement, key="k")
    assert harbour.run(statement, key="other").rows != first.rows

    harbour.reopen()
    second = harbour.run(statement, key="k")
    assert (second.rows, second.position) == (first.rows, first.position)


@pytest.mark.parametrize("condition", ["WHERE s.count > 0", "REQUIRE s.count > 0 ELSE 'Sold out.'"])
def test_request_that_has_overtaken_itself_is_not_refused(harbour, monkeypatch, condition):
    harbour.run("CREATE (:Stock {count: 1})")
    sell = f"MATCH (s:Stock) {condition} SET s.count = s.count - 1 RETURN s.count"
    find_previous = harbour.tenant.find_previous

    is_overtaken = False

    def find_before_the_rival(*arguments):
        nonlocal is_overtaken
        record = find_previous(*arguments)
        if not is_overtaken:
            is_overtaken = True
            harbour.run(sell, key="k")
        return record

    monkeypatch.setattr(harbour.tenant, "find_previous", find_before_the_rival)
    assert harbour.run(sell, key="k").rows == [(0,)]


def test_only_a_result_that_may_vary_stores_its_seed(harbour):
    assert has_seed(harbour, harbour.run(f"{BOOK} RETURN b.code", key="a"))
    assert not has_seed(harbour, harbour.run(f"{BOOK} RETURN b.code"))
    assert not has_seed(harbour, harbour.run(BOOK, key="b"))
    assert not has_seed(harbour, harbour.run("CREATE (b:Booking {on: date('2031-02-03')}) RETURN b.on", key="c"))


def test_erasure_removes_the_seed(harbour):
    statement = f"{BOOK} RETURN id(b), b.code"
    first = harbour.run(statement, key="k")
    seed = harbour.tenant.record(first.position).events[0].seed.encode()
    assert seed in harbour.tenant.journal.read_records(first.position - 1, 1)[0].frames

    harbour.write(EraseItem(id=first.rows[0][0]))
    assert seed not in harbour.tenant.journal.read_records(first.position - 1, 1)[0].frames
    second = harbour.run(statement, key="k")
    assert (second.rows, second.notices[-1]) == ([], RESULT_LOST)


def test_result_is_not_computed_anew_from_what_an_erasure_has_left(harbour):
    invoice = "OPTIONAL MATCH (i:Invoice) WITH count(i) + 1 AS n CREATE (i:Invoice {number: n}) RETURN id(i), n"
    ((first_id, _),) = harbour.run(invoice).rows
    second = harbour.run(invoice, key="k")
    assert harbour.run(invoice, key="k").rows == second.rows

    harbour.write(EraseItem(id=first_id))
    repeated = harbour.run(invoice, key="k")
    assert (repeated.rows, repeated.notices[-1]) == ([], RESULT_LOST)


def test_values_of_each_type_are_repeated(harbour):
    statement = """CREATE (b:Booking {on: date('2031-02-03'), at: datetime('2031-02-03T06:45[Europe/Lisbon]'), n: 1.0,
        nights: duration('P2D'), guests: ['Ada', 'Bo'], metadata: {floor: 2}, note: $note}) RETURN properties(b)"""
    note = "password: hunter2hunter2, \u00e9"
    assert harbour.run(statement, key="k", note=note).rows == harbour.run(statement, key="k", note=note).rows != []


def test_without_a_seed_only_a_result_that_needs_none_is_repeated(harbour, monkeypatch):
    """So it is for records before version 10, and for imported ones."""
    statements = {"node": f"{BOOK} RETURN b", "code": f"{BOOK} RETURN b.code", "time": f"{BOOK} RETURN b.at"}
    with monkeypatch.context() as patch:
        patch.setattr(WriteStatement, "may_vary", lambda statement, draft: False)
        first = {key: harbour.run(statement, key=key) for key, statement in statements.items()}

    second = {key: harbour.run(statement, key=key) for key, statement in statements.items()}
    assert second["node"].rows == first["node"].rows
    assert [(second[key].rows, second[key].notices[-1]) for key in ("code", "time")] == [([], RESULT_LOST)] * 2
    assert harbour.rows("MATCH (b:Booking) RETURN count(b)") == [(3,)]
