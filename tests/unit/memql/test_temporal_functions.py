"""Dates, times and durations in queries: functions, operators, components, order and errors. No store is needed."""

from collections.abc import Mapping
from datetime import UTC, date, datetime
from typing import Any

import pytest

from memql.binder.binder import bind
from memql.catalog.catalog import Catalog
from memql.errors import Refusal
from memql.interpreter import EvaluationError, Evaluator
from memql.ir import Project
from memql.syntax.parser import parse_statement
from memql.types.comparison import compare, group_key, is_equal, sort_key
from memql.types.graph_values import EmptyGraph
from memql.types.temporal import TEMPORAL_TYPES, DateTime, Duration, create_temporal, from_python

QUERY_TIME = datetime(2026, 3, 14, 15, 9, 26, tzinfo=UTC)
NOW = from_python(QUERY_TIME)


def evaluate(expression: str, parameters: Mapping[str, Any] | None = None) -> Any:
    """Return the value of an expression, with dates and times as text, or the text of its problem: code, message and
    hint."""
    text = f"RETURN {expression} AS x"
    statement = parse_statement(text)
    assert not isinstance(statement, Refusal), str(statement)
    query = bind(statement, Catalog(), text)
    if isinstance(query, Refusal):
        return str(query.problems[0])
    project = query.parts[0].clauses[0]
    assert isinstance(project, Project)
    try:
        value = Evaluator(EmptyGraph(QUERY_TIME), parameters or {}).evaluate_constant(project.items[0][1])
    except EvaluationError as error:
        return str(error.problem)
    return str(from_python(value)) if type(value) in TEMPORAL_TYPES else value


@pytest.mark.parametrize(
    ("expression", "value"),
    [
        ("date()", "2026-03-14"), ("localtime()", "15:09:26"), ("time.realtime('+02:00')", "17:09:26+02:00"),
        ("datetime() = datetime.statement()", True), ("date.transaction('Pacific/Kiritimati')", "2026-03-15"),
        ("date(null)", None), ("duration.between(null, date())", None), ("date.truncate('month', null)", None),
        ("DateTime({year: 2024}).epochMillis", 1704067200000), ("date('2024-02-29').weekDay", 4),
        ("date.truncate('month').day", 1), ("datetime.fromEpoch(1, 5)", "1970-01-01T00:00:01.000000005Z"),
        ("datetime.fromepochmillis(1)", "1970-01-01T00:00:00.001Z"), ("timestamp()", 1773500966000),
        ("date('2024-01-31') + duration('P1M')", "2024-02-29"), ("duration('P1D') + date('2024-01-31')", "2024-02-01"),
        ("datetime'2024-03-01T00:00:00Z' - duration({hours: 1})", "2024-02-29T23:00Z"),
        ("duration('P1D') - duration('PT1H')", "P1DT-1H"), ("duration('PT1H') * 1.5", "PT1H30M"),
        ("2 * duration('P1D')", "P2D"), ("duration('P1D') / 2", "PT12H"), ("duration('P1D') + null", None),
        ("[date('2024-01-01')] + date('2024-01-02') = [date('2024-01-01'), date('2024-01-02')]", True),
        ("date('2024-01-01') IN [date({year: 2024})]", True), ("time('09:00Z') < time('09:00-01:00')", True),
        ("localtime('09:00') = time('09:00')", False), ("localtime('09:00') < time('09:00')", None),
        ("duration('P1D') = duration('PT24H')", False), ("duration('PT1H') = duration('PT60M')", True),
        ("duration('P1D') < duration('P2D')", None), ("toString(duration('PT90M'))", "PT1H30M"),
        ("datetime({datetime: datetime('2024-07-01T09:00Z'), timezone: 'Europe/Paris'}).timezone", "Europe/Paris"),
        ("datetime('2024-07-01T09:00+02:00') < datetime('2024-07-01T08:00Z')", True),
        ("duration.inDays(date('2024-01-01'), date('2024-12-25')).weeks", 51),
    ],
)  # fmt: skip
def test_expressions_have_the_values_of_opencypher(expression: str, value: object) -> None:
    assert evaluate(expression) == value


@pytest.mark.parametrize(
    ("expression", "problem"),
    [
        ("date('2024-13')", "Q213 at line 1, column 8: a month must be from 1 to 12, not 13"), ("date(1)", "Q201"),
        ("date() - date()", "Q201"), ("$d - $d", "Q213"), ("date() + 1", "Q213"), ("'a' + date()", "Q213"),
        ("duration('P1D') / 0", "Q212"), ("duration('P1D') * 'x'", "Q201"), ("duration('P1D').hour", "Q102"),
        ("date('2024').hours", "Q102"), ("date('+999999999') + duration('P1Y')", "Q213"),
        ("duration({years: 9.0e18}) * 9", "Q211"),
        ("datetime.fromEpoch(9223372036854775807)", "Q211"), ("date.truncate('hour', datetime())", "Q213"),
        ("localtime(date())", "Q213"), ("duration.between(date(), duration('P1D'))", "Q201"), ("duration(1)", "Q201"),
    ],
)  # fmt: skip
def test_invalid_expression_is_refused(expression: str, problem: str) -> None:
    assert str(evaluate(expression, {"d": date(2024, 2, 29)})).startswith(problem)


def test_subtraction_of_dates_suggests_duration_between() -> None:
    """Whether the types are known before the query runs or not."""
    assert "duration.between(a, b)" in evaluate("date() - date()")
    assert "duration.between(a, b)" in evaluate("$d - $d", {"d": date(2024, 2, 29)})


def test_values_in_python_types_and_own_types_have_one_order() -> None:
    """Datetimes are ordered by instant, both in ORDER BY and by comparison operators. Durations are ordered only in
    ORDER BY, by their average length."""
    stored = datetime(2024, 7, 1, 9, tzinfo=UTC)
    texts = ("2024-07-01T09:00:00.000000001Z", "2024-07-01T11:00+02:00")
    values = [create_temporal(DateTime, text, NOW) for text in texts]  # type: ignore[arg-type]
    assert sort_key(stored) == sort_key(values[1]) < sort_key(values[0])
    assert compare(stored, "<", values[0]) is True
    assert [is_equal(stored, other) for other in (*values, stored)] == [False, True, True]
    lengths = [Duration(seconds=86_401), Duration(days=30), Duration(months=1), Duration(days=31)]
    assert sorted([lengths[-1], *lengths[:-1]], key=sort_key) == lengths
    assert len({group_key(each) for each in (*values, stored, *lengths, lengths[0])}) == 6  # Two are one instant.
