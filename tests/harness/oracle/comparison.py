"""Run a question on the engine and on the oracle, with results in a form that can be compared."""

import random
from collections import Counter
from collections.abc import Iterator, Sequence
from dataclasses import replace
from datetime import datetime
from typing import Any

from cachetools import LRUCache

from engine.database.query.parameters import bind_parameters
from engine.database.query.queries import QueryResult, execute
from engine.database.query.result import PathState
from engine.database.read.read_view import ReadView
from engine.model.principal import Principal
from engine.model.state import ItemState, RelationState
from memql.catalog.catalog import Catalog
from memql.catalog.statistics import UNKNOWN, Statistics
from memql.compiler import CompiledQuery, compile_query
from memql.errors import Refusal
from memql.interpreter import EvaluationError
from memql.optimizer.rules import OPTIMIZER_RULES, Rule, optimize_plan
from memql.types.comparison import group_key
from memql.types.graph_values import Node, Path, Relation
from memql.types.values import instant
from tests.harness.oracle.oracle import History, Oracle, OracleView
from tests.harness.worlds.queries import Question
from tests.harness.worlds.tenants import KINDS, RELATIONS

REFUSAL = "refused"


def comparable_value(value: Any) -> object:
    """Convert a value for comparison. An item or a relation becomes the number of its version, 1 equals 1.0, and NaN
    equals NaN."""
    match value:
        case Node() | Relation():
            return comparable_value(value.state)
        case ItemState():
            return ("item", value.dense)
        case RelationState():
            return ("relation", value.row)
        case Path() | PathState():
            return ("path", tuple(map(comparable_value, value.nodes)), tuple(map(comparable_value, value.relations)))
        case list():
            return ("list", *map(comparable_value, value))
        case dict():
            return ("map", *((key, comparable_value(value[key])) for key in sorted(value)))
    return group_key(value)


def comparable_result(question: Question, columns: Sequence[str], rows: Sequence[Sequence[Any]]) -> object:
    """Return the rows in their order if the question defines it, else each row with its count."""
    are_bags = [name.startswith("bag") for name in columns]
    comparable_rows = [
        tuple(
            _comparable_bag(value) if is_bag else comparable_value(value)
            for is_bag, value in zip(are_bags, row, strict=True)
        )
        for row in rows
    ]
    return comparable_rows if question.is_ordered else Counter(comparable_rows)


def _comparable_bag(members: Sequence[Any]) -> tuple[str, ...]:
    return tuple(sorted(repr(comparable_value(member)) for member in members))


def compile_question(
    text: str, catalog: Catalog, rules: Sequence[Rule] = OPTIMIZER_RULES, statistics: Statistics = UNKNOWN
) -> CompiledQuery | Refusal:
    """Compile a query. If a closed catalog refuses it only for unknown properties, compile it with an open one.

    Results are cached, because laws run the same queries on many tenants with equal catalogs.
    """
    key = (text, tuple(rules), statistics)
    previous_catalog, result = _COMPILED_QUESTIONS.get(key, (None, None))
    if result is None or previous_catalog != catalog:
        result = compile_query(text, catalog, rules, statistics)
        if isinstance(result, Refusal) and {problem.code for problem in result.problems} == {"Q102"}:
            result = compile_query(text, catalog.with_open(True), rules, statistics)
        _COMPILED_QUESTIONS[key] = catalog, result
    return result


_COMPILED_QUESTIONS: LRUCache[tuple[object, ...], tuple[Catalog, CompiledQuery | Refusal]] = LRUCache(1_000)


def apply_single_rules(unoptimized: CompiledQuery) -> Iterator[tuple[str, CompiledQuery]]:
    """Yield the query as each optimizer rule changes it alone, with the name of the rule. Rules that leave its plan as
    it is are skipped."""
    for rule in OPTIMIZER_RULES:
        plan = optimize_plan(unoptimized.plan, (rule,), unoptimized.statistics)
        if plan != unoptimized.plan:
            yield rule.__name__, replace(unoptimized, plan=plan)


def random_statistics(rng: random.Random) -> Statistics:
    """Return random statistics. The rows of a query must not depend on them, right or wrong."""
    return Statistics(
        tuple((kind, 1 << rng.randrange(18)) for kind in KINDS),
        tuple((name, kind, "out", 1 << rng.randrange(18)) for name in RELATIONS for kind in KINDS),
    )


def recording_times(view: ReadView) -> list[datetime]:
    """Return the times at which the versions up to the position of the view were recorded."""
    history = History.load(view)
    versions: list[ItemState | RelationState] = [*history.items, *history.relations]
    return [instant(version.recorded_at) for version in versions if version.born <= view.position]


def run_on_oracle(view: ReadView, principal: Principal, query: CompiledQuery, question: Question) -> object:
    """Return the comparable rows, or `REFUSAL` if the query must be refused: for an invalid value, or too many rows."""
    valid_at = view.scope.valid_at
    assert valid_at is not None
    parameters = bind_parameters(query.parameters, question.parameters)
    if isinstance(parameters, Refusal):
        return REFUSAL
    oracle = Oracle(OracleView(History.load(view), principal, view.position, valid_at), valid_at, parameters)
    try:
        rows = oracle.run_query(query.query)
    except EvaluationError:
        return REFUSAL
    if len(rows) > view.limits.query_rows:
        return REFUSAL
    return comparable_result(question, [column.name for column in query.columns], rows)


def run_on_engine(view: ReadView, query: CompiledQuery, question: Question) -> object:
    result = execute(view, query, question.parameters)
    if isinstance(result, QueryResult):
        return comparable_result(question, [column.name for column in query.columns], result.rows)
    return REFUSAL
