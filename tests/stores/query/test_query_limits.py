"""Queries that would take too much time, memory or stack are refused, and the refusal names the limit."""

import re
from collections.abc import Iterator
from pathlib import Path

import pytest

from engine.database.query.queries import QueryResult, run
from engine.environment import Environment
from engine.limits import Limits
from engine.model.commands import Link, Remember
from engine.model.principal import Principal
from engine.model.record_format import Receipt
from engine.runtime.clock import SystemClock
from engine.tenant.tenant import Tenant

ME = Principal("usr_me")
MAX_MEGABYTES = 250
"""Memory that a query may use beyond what the process had before, with the default limits."""
HUGE_RANGE = "range(1, 1000000000)"
LONG_LISTS = "WITH range(1, 900000) AS s UNWIND range(1, 9000) AS x WITH s, x"
TEXT = "a" * 90_000 + "b"


@pytest.fixture(scope="module")
def tenant(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Tenant]:
    """A hundred memories with five relations each. The deadline is long, so that it never ends a query first."""
    limits = Limits(read_ms=600_000)
    tenant = Tenant.open("t", tmp_path_factory.mktemp("limits") / "t", Environment(SystemClock(), limits))
    assert isinstance(tenant, Tenant)
    ids: list[str] = []
    for number in range(100):
        links = tuple(
            Link(kind="ABOUT", target=ids[(number * 7 + step * 13) % number]) for step in range(min(number, 5))
        )
        receipt = tenant.write_sync(Remember(text=f"memory {number}", links=links), ME)
        assert isinstance(receipt, Receipt), receipt
        ids.append(receipt.ids[0])
    yield tenant
    tenant.close()


def used_megabytes(name: str) -> float:
    """Return the memory of this process: `VmRSS` that it uses now, `VmHWM` the most since the last reset."""
    match = re.search(rf"{name}:\s+(\d+)", Path("/proc/self/status").read_text("ascii"))
    assert match is not None
    return int(match[1]) / 1024


@pytest.mark.parametrize(
    ("query", "limit"),
    [
        # Rows
        ("MATCH (a), (b), (c), (d), (e) RETURN count(*) AS n", "query_steps"),
        ("MATCH (a), (b), (c), (d), (e) RETURN a.id AS a, b.id AS b", "query_rows"),
        ("MATCH (a), (b), (c), (d), (e) WHERE a.text + b.text + c.text = '' RETURN a", "query_steps"),
        ("MATCH (a), (b), (c), (d), (e) RETURN collect(a.id) AS ids", "query_rows_held"),
        ("MATCH (a)-[*12]-(b) RETURN count(*) AS n", "query_steps"),
        (f"MATCH (){'--()' * 12} RETURN count(*) AS n", "query_steps"),
        ("MATCH (a)((x)--(y)){12}(b) RETURN count(*) AS n", "query_steps"),
        # Lists
        (f"UNWIND {HUGE_RANGE} AS x RETURN count(x) AS n", "query_steps"),
        (f"UNWIND {HUGE_RANGE} AS x WITH x WHERE x % 7 = 8 RETURN x", "query_steps"),
        ("UNWIND range(1, 10000) AS x UNWIND range(1, 1000000) AS y RETURN count(*) AS n", "query_steps"),
        ("UNWIND range(1, 9000) AS x RETURN range(1, 100000) AS list", "query_steps"),
        (f"RETURN {HUGE_RANGE} AS x", "value_length"),
        (f"RETURN reduce(t = 0, x IN {HUGE_RANGE} | t + x) AS x", "query_steps"),
        ("RETURN size([x IN range(1, 900000) | [y IN range(1, 900000) | x]]) AS n", "query_steps"),
        ("RETURN any(x IN range(1, 90000) WHERE any(y IN range(1, 90000) WHERE x < 0)) AS n", "query_steps"),
        # The same long list in many rows
        (f"{LONG_LISTS} WHERE -x IN s[x..] RETURN count(*) AS n", "query_steps"),
        (f"{LONG_LISTS} WHERE s + [x] = s RETURN count(*) AS n", "query_steps"),
        (f"{LONG_LISTS} WHERE size(s + [x]) = 0 RETURN count(*) AS n", "query_steps"),
        (f"{LONG_LISTS} ORDER BY s RETURN x", "query_characters_held"),
        (f"{LONG_LISTS} RETURN DISTINCT s, x", "query_steps"),
        (f"{LONG_LISTS} RETURN s, count(x) AS n", "query_steps"),
        (f"{LONG_LISTS} RETURN count(DISTINCT s) AS n", "query_steps"),
        ("UNWIND range(1, 9000) AS x WITH x WHERE $text =~ '.*a.*b.*c.*d' + x RETURN x", "query_steps"),
        # Values that double
        ("RETURN size(reduce(s = 'a', x IN range(1, 60) | s + s)) AS n", "value_length"),
        ("RETURN size(reduce(s = [1], x IN range(1, 60) | s + s)) AS n", "value_length"),
        ("RETURN reduce(s = [1], x IN range(1, 60) | [s, s]) AS x", "value_length"),
        ("RETURN reduce(s = {a: 1}, x IN range(1, 60) | {a: s, b: s}) AS x", "value_length"),
        ("WITH reduce(s = [1], x IN range(1, 60) | [s, s]) AS x RETURN DISTINCT x", "value_length"),
        ("RETURN reduce(s = [1], x IN range(1, 60) | CASE WHEN s <> [0] THEN [s, s] END) AS x", "value_length"),
        ("RETURN reduce(s = [1], x IN range(1, 60) | CASE WHEN NOT s IN [0] THEN [s, s] END) AS x", "value_length"),
        ("RETURN reduce(s = 1, x IN range(1, 100000) | {a: s}) AS x", "value_depth"),
        ("UNWIND range(1, 1000000) AS x RETURN collect({a: toString(x) + $text}) AS x", "query_steps"),
        ("RETURN size(replace($text, 'a', $text)) AS n", "value_length"),
        # Regular expressions
        ("RETURN $text =~ '(a+)+$' AS x", ""),
        ("RETURN $text =~ '((a|a))*b' AS x", ""),
        ("RETURN $text =~ '(.?){1000}b' AS x", "pattern_steps"),
        # The text of a query
        (f"RETURN {'(' * 100_000}1{')' * 100_000} AS x", "query_bytes"),
        (f"RETURN {'(' * 30_000}1{')' * 30_000} AS x", "query_depth"),
        (f"RETURN {'{a: ' * 12_000}1{'}' * 12_000} AS x", "query_depth"),
        (f"RETURN {'[' * 190}{']' * 190} AS x", ""),
        (f"RETURN {'[x IN [1] | ' * 180}1{']' * 180} AS x", ""),
        (f"RETURN {'reduce(t = ' * 90}1{', x IN [1] | t + x)' * 90} AS x", ""),
        (f"RETURN {'reduce(t = 1, x IN [1] | t + ' * 90}1{')' * 90} AS x", ""),
        (f"MATCH (){'--()' * 10_000} RETURN 1 AS x", "query_clauses"),
        (f"UNWIND [1] AS x {'WITH x ' * 5_000} RETURN x", "query_clauses"),
        (f"UNWIND [1] AS x {'WITH x ORDER BY x LIMIT 1 ' * 35} RETURN x", ""),
        (f"{'RETURN 1 AS a UNION ' * 2_000} RETURN 1 AS a", "query_clauses"),
        (f"MATCH (m) WHERE {' AND '.join(['EXISTS {(m)--()}'] * 2_000)} RETURN m", "query_clauses"),
        (f"MATCH (m) WHERE {' AND '.join(['(m)--()'] * 40)} RETURN m", ""),
    ],
)  # fmt: skip
@pytest.mark.slow
def test_resources_of_a_query_are_limited(tenant: Tenant, query: str, limit: str) -> None:
    """However the query is written. Without a `limit` it returns rows."""
    Path("/proc/self/clear_refs").write_text("5", "ascii")  # Reset the maximum.
    megabytes_before = used_megabytes("VmRSS")
    result = run(tenant, query, {"text": TEXT} if "$text" in query else {}, ME)
    assert used_megabytes("VmHWM") - megabytes_before < MAX_MEGABYTES
    if limit:
        assert not isinstance(result, QueryResult)
        assert f"`{limit}`" in result.problems[0].message
    else:
        assert isinstance(result, QueryResult), result


@pytest.mark.parametrize(
    "clauses",
    [
        f"WHERE {' + '.join(['a.importance * b.importance'] * 20)} < 0 RETURN count(*)",
        f"RETURN {', '.join(f'max(a.importance + b.importance + {number})' for number in range(20))}",
        f"RETURN {', '.join(f'a.importance + b.importance + {number}' for number in range(20))}, count(*)",
    ],
)
def test_work_on_arrays_counts_beside_their_rows(tenant: Tenant, monkeypatch: pytest.MonkeyPatch, clauses: str) -> None:
    monkeypatch.setattr(tenant, "limits", Limits(read_ms=600_000, query_steps=10_000))
    assert isinstance(run(tenant, "MATCH (a), (b) RETURN max(a.importance + b.importance)", {}, ME), QueryResult)
    assert "`query_steps`" in str(run(tenant, f"MATCH (a), (b) {clauses}", {}, ME))


def test_members_of_a_range_exist_only_when_they_are_read(tenant: Tenant) -> None:
    """A range can therefore be larger than any list."""
    for query, rows in {
        f"UNWIND {HUGE_RANGE} AS i RETURN i LIMIT 3": [(1,), (2,), (3,)],
        f"UNWIND {HUGE_RANGE} AS i WITH i SKIP 20000 LIMIT 1 RETURN i": [(20_001,)],
        f"RETURN size({HUGE_RANGE}) AS n": [(1_000_000_000,)],
        f"RETURN 7 IN {HUGE_RANGE} AS a, 0.5 IN {HUGE_RANGE} AS b, 2.0 IN {HUGE_RANGE} AS c": [(True, False, True)],
        f"CALL () {{ UNWIND {HUGE_RANGE} AS i RETURN i LIMIT 2 }} RETURN sum(i) AS n": [(3,)],
    }.items():
        result = run(tenant, query, {}, ME)
        assert isinstance(result, QueryResult), result
        assert result.rows == rows
