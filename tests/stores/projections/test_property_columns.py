"""Property columns in memory: queries return the same rows with them as by reading every item."""

import random
from collections.abc import Callable, Iterator
from datetime import UTC, datetime
from pathlib import Path
from typing import Any
from unittest import mock

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from engine.database.projections.columns import column_writer, property_cache
from engine.database.projections.columns.column_file import FOLDER_NAME
from engine.database.projections.columns.properties import read_properties
from engine.database.projections.columns.property_cache import PropertyColumns
from engine.database.query import execution as running
from engine.database.query.operators import scan
from engine.database.query.queries import QueryResult, run
from engine.database.read.read_view import ReadView
from engine.environment import Environment
from engine.limits import Limits
from engine.model.catalog_commands import SetCatalog
from engine.model.commands import AddItem, Command, EraseItem, Link, Remember, ReviseItem
from engine.model.principal import Principal
from engine.model.record_format import Receipt
from engine.runtime.clock import SystemClock
from engine.tenant.tenant import Tenant
from tests.harness.example_counts import count_examples, scale_examples
from tests.harness.stored_kinds import DeclareKind, store_kind
from tests.harness.waiting import wait_until

ME = Principal("usr_me", admin=True)
NUMBERS = (
    0,
    1,
    -1,
    0.0,
    -0.0,
    0.5,
    -2.5,
    1e307,
    -1e307,
    5e-324,
    2**53,
    2**53 + 1,
    -(2**53) - 1,
    2**63 - 1,
    -(2**63),
    3,
)
TEXTS = ("", "a", "A", "ä", "a\u0308", "ab", "b", "日本", "\U0001f600", "'; DROP", "0.5", "true", "a" * 300)
TIMES = ("datetime('2026-03-01T00:00:00Z')", "datetime('1066-10-14T09:00:00Z')", "datetime('9000-01-01T00:00:00Z')")
OTHER_VALUES: tuple[Any, ...] = (
    True,
    False,
    [1, 2],
    {"a": 1},
    datetime(2026, 3, 1, tzinfo=UTC),
    datetime(1500, 1, 1, tzinfo=UTC),
    [],
)
TYPED_VALUES: dict[str, list[Any]] = {
    "w": [0.5, -1.0, 0.1, 0.2, 1e300], "i": [1, 2, 2**62, -3], "s": list(TEXTS[1:]), "t": list(OTHER_VALUES[4:6]),
    "b": [True, False], "d": ["2026-03-01", "1999-12-31"], "l": [["a"], ["a", "b"], ["ä", "a"], ['["a"]'], []],
}  # fmt: skip
OPERANDS = (
    "0", "1", "-1", "0.5", "-0.0", "3.0", "9007199254740992", "9007199254740993", "9223372036854775807", "1e308",
    "'a'", "''", "'ä'", "'日本'", "true", "false", "null", "[1, 2]", "date('2026-03-01')",
    "localdatetime('2026-03-01')", "duration('P1D')", *TIMES,
)  # fmt: skip


def write(tenant: Tenant, command: Command) -> str:
    receipt = tenant.write_sync(command, ME)
    assert isinstance(receipt, Receipt), receipt
    return receipt.ids[-1] if receipt.ids else ""


@pytest.fixture(scope="module")
def tenant(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Tenant]:
    """A tenant with items that have `x` of any type and some of `w` (float), `i` (integer), `s` (string), `t`
    (datetime), `b` (boolean), `d` (date) and `l` (list of strings). Some have labels."""
    path: Path = tmp_path_factory.mktemp("properties")
    new_tenant = Tenant.open("t", path, Environment(SystemClock(), Limits()))
    assert isinstance(new_tenant, Tenant)
    property_types = {
        "w": "float",
        "i": "integer",
        "s": "string",
        "t": "datetime",
        "b": "boolean",
        "d": "date",
        "l": "string[]",
    }
    store_kind(new_tenant, DeclareKind(name="Thing", text="s", properties={"x": "any", **property_types}))
    write(new_tenant, SetCatalog(open=True))
    rng, previous_id = random.Random(7), ""
    for n, value in enumerate((*NUMBERS, *TEXTS, *OTHER_VALUES, None, None, *NUMBERS)):
        values: dict[str, Any] = {"x": value} if value is not None else {}
        for name, options in TYPED_VALUES.items():
            if rng.random() < 0.8:
                values[name] = rng.choice(options)
        links = (Link(kind="ABOUT", target=previous_id, weight=n / 7),) if previous_id else ()
        labels = rng.choice([(), (), ("Red",), ("Red", "Old")])
        previous_id = write(new_tenant, AddItem(kind="Thing", properties=values, links=links, labels=labels))
    write(new_tenant, AddItem(kind="Thing", properties={"undeclared": 5}))
    yield new_tenant
    new_tenant.close()


def run_query(tenant: Tenant, text: str) -> object:
    """Return the rows as text, sorted unless the query orders them, or the codes and places of the problems."""
    result = run(tenant, text, {}, ME)
    return (sorted(map(repr, result.rows)) if "ORDER" not in text else list(map(repr, result.rows))) if isinstance(
        result, QueryResult
    ) else [(problem.code, problem.place) for problem in result.problems]  # fmt: skip


def run_with_and_without_columns(tenant: Tenant, text: str) -> tuple[object, object]:
    """Return the result with property columns, and the result of reading every item."""
    results = []
    for min_rows in (0, 10**9):
        with pytest.MonkeyPatch.context() as patch:
            patch.setattr(running, "MIN_COLUMN_ROWS", min_rows)
            results.append(run_query(tenant, text))
    return results[0], results[1]


NAMES = st.sampled_from(["x", "w", "i", "s", "t", "b", "d", "l", "undeclared", "nowhere"])
COMPARISON_SIDES = st.tuples(NAMES, st.sampled_from(OPERANDS), st.booleans())
COMPARISONS = st.builds(
    lambda side, sign: f"{side[1]} {sign} n.{side[0]}" if side[2] else f"n.{side[0]} {sign} {side[1]}",
    COMPARISON_SIDES, st.sampled_from(["=", "<>", "<", "<=", ">", ">="]),
)  # fmt: skip
PREDICATES = st.one_of(
    st.builds("n.{} {} {}".format, NAMES, st.sampled_from(["STARTS WITH", "ENDS WITH", "CONTAINS"]),
              st.sampled_from(["'a'", "''", "'ä'", "1", "null"])),
    st.builds(lambda n, a, b: f"n.{n} IN [{a}, {b}]", NAMES, st.sampled_from(OPERANDS), st.sampled_from(OPERANDS)),
    st.builds(lambda n, null_test: f"n.{n} IS {null_test}", NAMES, st.sampled_from(["NULL", "NOT NULL"])),
    st.builds(lambda n, o: f"toLower(n.s) CONTAINS {o} AND n.{n} IS NOT NULL", NAMES, st.sampled_from(["'a'", "'ä'"])),
    st.builds(lambda n: f"coalesce(n.{n}, 1) = 1", NAMES),
    st.sampled_from(["n.recorded_at > datetime('2020-01-01T00:00:00Z')", "n.version = 1", "n.recorded_at IS NULL"]),
)  # fmt: skip
CONDITIONS = st.recursive(
    st.one_of(COMPARISONS, PREDICATES),
    lambda inner: st.one_of(
        st.builds("NOT ({})".format, inner),
        st.builds("({}) {} ({})".format, inner, st.sampled_from(["AND", "OR", "XOR"]), inner),
    ),
    max_leaves=4,
)


@settings(max_examples=scale_examples(200), deadline=None)
@given(CONDITIONS)
@pytest.mark.slow
def test_conditions_select_the_same_rows_with_and_without_columns(tenant: Tenant, condition: str) -> None:
    """The conditions contain nulls, numbers of any size, texts, times and values that a column cannot store, on either
    side."""
    actual, expected = run_with_and_without_columns(tenant, f"MATCH (n:Thing) WHERE {condition} RETURN n.id AS id")
    assert actual == expected


RETURN_CLAUSES = (
    "n.{0} AS v, count(*) AS c", "DISTINCT n.{0} AS v", "n.{0} AS v, n.{1} AS u, count(n.{1}) AS c",
    "sum(n.w * n.w - 2 * n.w) AS s", "n.b AS b, sum(n.w) AS s, avg(n.w) AS m", "sum(n.w / n.w) AS s",
    "min(n.{0}) AS l, max(n.{0}) AS m", "n.{0} AS v ORDER BY v, n.id", "n.id AS id, count(*) AS c",
    "n.{0} AS v ORDER BY v DESC, n.{1}, n.id LIMIT 5", "n.id AS id ORDER BY n.{0}, n.{1} DESC, id SKIP 2 LIMIT 7",
    "collect(n.{0}) AS l", "DISTINCT n.{0} AS v, n.{1} AS u ORDER BY v DESC, u", "sum(n.i) AS s", "avg(n.i) AS s",
    "n.w + n.i AS s", "count(DISTINCT n.{0}) AS c", "sum(n.w * 1e308 * 10) AS s",
)  # fmt: skip


@settings(max_examples=scale_examples(150), deadline=None)
@given(st.sampled_from(RETURN_CLAUSES), NAMES, NAMES)
@pytest.mark.slow
def test_sorting_and_aggregation_are_the_same_with_and_without_columns(
    tenant: Tenant, columns: str, name: str, other_name: str
) -> None:
    actual, expected = run_with_and_without_columns(
        tenant, f"MATCH (n:Thing) RETURN {columns.format(name, other_name)}"
    )
    assert actual == expected


@pytest.mark.parametrize(
    "columns",
    [
        "sum(r.weight * q.weight) AS s", "a.id AS a, sum(r.weight) AS s ORDER BY s DESC, a LIMIT 3",
        "avg(r.weight) AS m", "c.id AS c, count(*) AS n, max(r.weight + a.w) AS m ORDER BY c",
        "DISTINCT a.id AS a, b.id AS b",
    ],
)  # fmt: skip
def test_weights_are_aggregated_the_same_with_and_without_columns(tenant: Tenant, columns: str) -> None:
    """Also if an OPTIONAL MATCH finds no relation."""
    for match in ("MATCH (b)-[q:ABOUT]->(c)", "OPTIONAL MATCH (b)-[q:ABOUT]->(c:Thing {b: true})"):
        actual, expected = run_with_and_without_columns(
            tenant, f"MATCH (a:Thing)-[r:ABOUT]->(b) {match} RETURN {columns}"
        )
        assert actual == expected


OPERANDS_OF_ROWS = st.one_of(
    NAMES.map("n.{}".format),
    st.sampled_from([
        "n.kind", "n.owner", "n.domain", "n.version", "n.valid_from", "n.valid_to", "n.recorded_at", "n.access_count",
        "n.activation", "m.kind", "m.valid_from", "m.w", "m.access_count", "type(r)", "r.kind", "r.weight",
        "r.valid_from", "r.valid_to", "r.version", "n.t.year", "m.t.dayOfWeek", "n.t.hour", "date(n.t)", "n.x.month",
        "n.labels", "labels(m)", "(n:Red)", "(m:Thing&!Old)", "(r:ABOUT)", "('a' IN n.l)", "size(m.l)",
    ]),
)  # fmt: skip
EXPRESSIONS = st.recursive(
    st.one_of(OPERANDS_OF_ROWS, OPERANDS_OF_ROWS, st.sampled_from([*OPERANDS, "1 / 0", "toUpper('a')"])),
    lambda inner: st.one_of(
        st.builds("({} {} {})".format, inner, st.sampled_from(["=", "<>", "<", ">=", "+", "-", "*", "/"]), inner),
        st.builds("{}({})".format, st.sampled_from(["toString", "toStringOrNull", "date", "abs"]), inner),
        st.builds("coalesce({}, {})".format, inner, inner),
        st.builds("CASE WHEN {} > {} THEN {} END".format, inner, inner, inner),
        st.builds("({} IS NULL OR {} = {})".format, inner, inner, inner),
        st.builds("[each IN [1, {}] WHERE each <> {}]".format, inner, inner),
    ),
    max_leaves=4,
)
USES = (
    "RETURN n.id AS id, {0} AS v", "RETURN {0} AS v, count(*) AS c", "WITH * WHERE {0} RETURN n.id AS id",
    "RETURN n.id AS id ORDER BY {0} DESC, id LIMIT 9", "RETURN min({0}) AS l, count(DISTINCT {0}) AS c",
    "RETURN m, count({0}) AS c", "RETURN sum({0}) AS s", "UNWIND {0} AS v RETURN v, count(*) AS c",
    "WITH n, {0} AS v OPTIONAL MATCH (v)-->(o) RETURN n.id AS id, o",
)  # fmt: skip


@settings(max_examples=count_examples(25) * 12, deadline=None)
@given(EXPRESSIONS, st.sampled_from(USES), st.sampled_from([7, 1_000]))
@pytest.mark.slow
def test_expressions_are_the_same_with_and_without_columns(
    tenant: Tenant, expression: str, use: str, batch_rows: int
) -> None:
    """So are their errors. `m` and `r` are null in some rows, and each batch has columns of its own."""
    query = f"MATCH (n:Thing) OPTIONAL MATCH (n)-[r:ABOUT]->(m:Thing {{b: true}}) {use.format(expression)}"
    with pytest.MonkeyPatch.context() as patch:
        for name in ("FIRST_BATCH_ROWS", "MAX_BATCH_ROWS", "FULL_BATCH_ROWS"):
            patch.setattr(scan, name, batch_rows)
        actual, expected = run_with_and_without_columns(tenant, query)
    assert actual == expected


@pytest.mark.parametrize(
    "query",
    [
        "MATCH (m:Memory) WHERE $category IS NULL OR m.category = $category RETURN count(*)",
        "MATCH (m:Memory) WHERE m.recorded_at > datetime() - duration('P1D') RETURN count(*)",
        "MATCH (m:Memory) WHERE m.importance * m.confidence > 0.1 AND m.access_count = 0 RETURN count(*)",
        "MATCH (m:Memory) RETURN m.owner ORDER BY m.recorded_at DESC LIMIT 1",
        "MATCH (m:Memory) RETURN date(m.valid_from) AS day, m.owner, count(*)",
        "MATCH (n) RETURN n.kind, sum(CASE WHEN n.importance > 0.5 THEN 1 ELSE 0 END)",
        "MATCH ()-[r]->() WHERE r.weight > 0.1 RETURN type(r), count(*)",
        "MATCH (m:Memory) WHERE 'hot' IN m.tags UNWIND m.tags AS tag RETURN tag, count(*)",
        "MATCH (n) RETURN labels(n), count(*)",
    ],
)
def test_common_queries_read_no_items(open_tenant: Callable[..., Tenant], query: str) -> None:
    """Reading them takes a hundred times as long as their columns."""
    tenant, links = open_tenant(), list[Link]()
    for number in range(20):
        id_ = write(
            tenant, Remember(text="tea", category=f"c{number % 2}", importance=0.7, tags=("hot",), links=tuple(links))
        )
        links = [Link(kind="ABOUT", target=id_)]
    parameters = {"category": "c1"} if "$" in query else {}
    with (
        mock.patch.object(ReadView, "items", autospec=True, side_effect=ReadView.items) as read_items,
        mock.patch.object(ReadView, "relations", autospec=True, side_effect=ReadView.relations) as read_relations,
    ):
        result = run(tenant, query, parameters, ME)
    assert isinstance(result, QueryResult), result
    assert result.rows
    assert (read_items.call_count, read_relations.call_count) == (0, 0)


# Writes


@pytest.fixture
def open_tenant(tmp_path: Path) -> Iterator[Callable[..., Tenant]]:
    """Opens tenants with the given limits, which use property columns even for a few rows."""
    tenants: list[Tenant] = []

    def create(**limits: int) -> Tenant:
        tenant = Tenant.open("t", tmp_path / f"t{len(tenants)}", Environment(SystemClock(), Limits(**limits)))
        assert isinstance(tenant, Tenant)
        tenants.append(tenant)
        return tenant

    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(running, "MIN_COLUMN_ROWS", 0)
        yield create
    for tenant in tenants:
        tenant.close()


IMPORTANT_MEMORIES = "MATCH (m:Memory) WHERE m.importance > 0.5 RETURN m.text AS t ORDER BY t"


def test_columns_include_later_writes(open_tenant: Callable[..., Tenant]) -> None:
    """New items, new versions, and versions that are no longer current."""
    tenant = open_tenant()
    ids = [write(tenant, Remember(text=f"m{n}", importance=n / 10)) for n in range(10)]
    assert run_query(tenant, IMPORTANT_MEMORIES) == ["('m6',)", "('m7',)", "('m8',)", "('m9',)"]
    write(tenant, Remember(text="new", importance=0.9))
    write(tenant, ReviseItem(id=ids[9], set={"importance": 0.1}))
    write(tenant, ReviseItem(id=ids[1], set={"importance": 0.7}))
    assert run_query(tenant, IMPORTANT_MEMORIES) == ["('m1',)", "('m6',)", "('m7',)", "('m8',)", "('new',)"]


def test_erased_values_are_removed_from_memory(open_tenant: Callable[..., Tenant]) -> None:
    """Queries do not return them either."""
    tenant = open_tenant()
    secret = write(tenant, Remember(text="secret", category="hidden"))
    write(tenant, Remember(text="open", category="shown"))
    query = "MATCH (m:Memory) WHERE m.category STARTS WITH 'h' RETURN m.id AS id"
    assert len(run_query(tenant, query)) == 1  # type: ignore[arg-type]
    write(tenant, EraseItem(id=secret))
    assert [text for column in tenant.properties._cache.values() for text in column.texts] == ["shown"]
    assert run_query(tenant, query) == []
    assert len(run_query(tenant, query.replace("'h'", "'s'"))) == 1


def test_memory_of_columns_is_limited(open_tenant: Callable[..., Tenant]) -> None:
    """The rows stay the same if no column fits, and if one column evicts the other."""
    for max_bytes in (0, 12_000):
        tenant = open_tenant(property_memory=max_bytes)
        for n in range(10):
            write(tenant, Remember(text=f"m{n}", importance=n / 10, confidence=n / 20))
        assert len(run_query(tenant, IMPORTANT_MEMORIES)) == 4  # type: ignore[arg-type]
        confident = "MATCH (m:Memory) WHERE m.confidence > 0.3 RETURN m.id AS id"
        assert len(run_query(tenant, confident)) == 3  # type: ignore[arg-type]
        columns = tenant.properties._cache
        assert sum(column.size_bytes for column in columns.values()) <= max_bytes
        assert len(columns) == (1 if max_bytes else 0)


def test_columns_make_reading_items_unnecessary(
    open_tenant: Callable[..., Tenant], monkeypatch: pytest.MonkeyPatch
) -> None:
    """Only the items in the result are read, also by the first query, since it needs the property of all items."""
    monkeypatch.setattr(scan, "FIRST_BATCH_ROWS", 2)
    tenant = open_tenant()
    for n in range(20):
        write(tenant, Remember(text=f"m{n}", importance=n / 20, category=f"c{n % 3}"))
    read_ids: list[int] = []
    original = ReadView.items

    def record_items(view: ReadView, dense_ids: Any) -> Any:
        requested_ids = list(dense_ids)
        read_ids.extend(requested_ids)
        return original(view, requested_ids)

    monkeypatch.setattr(ReadView, "items", record_items)
    for text, expected_reads in (
        ("MATCH (m:Memory) WHERE m.importance >= 0.5 AND m.category = 'c1' RETURN count(*) AS n", 0),
        ("MATCH (m:Memory) RETURN m.category AS c, avg(m.importance) AS a ORDER BY a DESC", 0),
        ("MATCH (m:Memory) RETURN m.id AS id, m.importance AS i ORDER BY i DESC LIMIT 2", 2),
        ("MATCH (m:Memory) WHERE m.text CONTAINS '19' RETURN m.id AS id", 1),
        ("MATCH (m:Memory) WHERE m.confidence IS NOT NULL RETURN m.id AS id", 0),
    ):
        read_ids.clear()
        assert isinstance(run(tenant, text, {}, ME), QueryResult)
        assert len(read_ids) == expected_reads, text


def test_query_of_few_rows_loads_no_column(tmp_path: Path) -> None:
    tenant = Tenant.open("t", tmp_path / "t", Environment(SystemClock(), Limits()))
    assert isinstance(tenant, Tenant)
    try:
        for n in range(20):
            write(tenant, Remember(text=f"m{n}", importance=n / 20))
        assert len(run_query(tenant, IMPORTANT_MEMORIES)) == 9  # type: ignore[arg-type]
        assert isinstance(tenant.properties, PropertyColumns)
        assert not tenant.properties._cache
    finally:
        tenant.close()


# On disk


def test_columns_are_written_to_disk_during_writes(
    open_tenant: Callable[..., Tenant], monkeypatch: pytest.MonkeyPatch
) -> None:
    """Some tenants never have a quiet second."""
    monkeypatch.setattr(column_writer, "MIN_NEW_VERSIONS", 5)
    monkeypatch.setattr(column_writer, "_QUIET_SECONDS", 0.05)
    tenant = open_tenant()

    def write_once() -> bool:
        write(tenant, Remember(text="again"))
        return tenant.column_files.version_count > 0

    wait_until(write_once)


@pytest.fixture
def stored_columns(monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> Iterator[Callable[[], Tenant]]:
    """Opens a tenant of ten memories whose columns are on disk, again and again."""
    monkeypatch.setattr(running, "MIN_COLUMN_ROWS", 0)
    monkeypatch.setattr(column_writer, "MIN_NEW_VERSIONS", 5)
    monkeypatch.setattr(column_writer, "_QUIET_SECONDS", 0)
    tenants: list[Tenant] = []

    def reopen() -> Tenant:
        if tenants:
            tenants[-1].close()
        tenant = Tenant.open("t", tmp_path, Environment(SystemClock(), Limits()))
        assert isinstance(tenant, Tenant)
        tenants.append(tenant)
        return tenant

    tenant = reopen()
    for n in range(10):
        write(tenant, Remember(text=f"m{n} ä\U0001f600", importance=n / 10))
    wait_until(lambda: tenant.columns.count - 1 - tenant.column_files.version_count < 5)
    yield reopen
    tenants[-1].close()


LATE_MEMORIES = "MATCH (m:Memory) WHERE m.text >= 'm6' AND m.importance > 0 AND m.confidence IS NULL RETURN m.text"


def test_columns_are_read_from_disk_after_opening(
    stored_columns: Callable[[], Tenant], monkeypatch: pytest.MonkeyPatch
) -> None:
    """Only the versions that are not in the file are read from the items."""
    expected = [f"('m{n} ä\U0001f600',)" for n in range(6, 10)]
    tenant = stored_columns()
    next_dense = tenant.column_files.version_count + 1
    first_versions: list[int] = []
    original = read_properties

    def record_reads(index: Any, first: int, count: int) -> list[dict[str, Any]]:
        first_versions.append(first)
        return original(index, first, count)

    monkeypatch.setattr(property_cache, "read_properties", record_reads)
    assert run_query(tenant, LATE_MEMORIES) == expected
    write(tenant, Remember(text="z", importance=1.0))
    assert run_query(tenant, LATE_MEMORIES) == [*expected, "('z',)"]
    assert min(first_versions) >= next_dense > 5


@pytest.mark.slow
def test_damaged_columns_are_built_again(stored_columns: Callable[[], Tenant], tmp_path: Path) -> None:
    """Whichever byte is damaged, and wherever the file ends."""
    expected = run_query(stored_columns(), LATE_MEMORIES)
    path = tmp_path / FOLDER_NAME / "1.columns"
    content = path.read_bytes()
    for position in range(0, len(content), max(1, len(content) // 12)):
        flipped = content[:position] + bytes([content[position] ^ 1]) + content[position + 1 :]
        for damaged in (content[:position], flipped):
            path.write_bytes(damaged)
            assert run_query(stored_columns(), LATE_MEMORIES) == expected


def test_erased_values_are_removed_from_disk(stored_columns: Callable[[], Tenant], tmp_path: Path) -> None:
    """At once, and also if the process ended between the erasure and the removal."""
    tenant = stored_columns()
    path = tmp_path / FOLDER_NAME / "1.columns"
    content = path.read_bytes()
    assert b"m3 " in content
    result = run(tenant, "MATCH (m:Memory) WHERE m.text CONTAINS 'm3' RETURN m.id", {}, ME)
    assert isinstance(result, QueryResult)
    write(tenant, EraseItem(id=result.rows[0][0]))
    assert not path.exists() or b"m3 " not in path.read_bytes()
    tenant.close()
    path.write_bytes(content)
    stored_columns()
    assert not path.exists() or b"m3 " not in path.read_bytes()
