"""Count the last step of a large pattern once for each node, instead of listing its matches for each row.

Aggregate count(*)                       Aggregate sum(matches)
  Expand (b)-[:LIKES]->(c)          →      Filter matches > 0
    Expand (a)-[:KNOWS]->(b)                 Count matches of (b)-[:LIKES]->(c)
                                               Expand (a)-[:KNOWS]->(b)
"""

from collections.abc import Iterator
from dataclasses import replace
from itertools import count

from memql import ir
from memql.catalog.statistics import UNKNOWN, Statistics
from memql.ir import Expression, Variable, visitor
from memql.optimizer.cardinality import estimate_degree, rows_processed
from memql.optimizer.filter_pushdown import always_has_value, cannot_fail
from memql.planner import operators
from memql.planner.operators import Operator
from memql.planner.required_columns import used_variables
from memql.planner.traversal import transform_plan, walk_operators
from memql.types.expression_types import BOOLEAN, INTEGER

MIN_ROWS = 50_000
MIN_DEGREE = 4
"""With fewer matches, or fewer for each node, listing them is as fast."""


def push_down_counts(operator: Operator, statistics: Statistics = UNKNOWN) -> Operator:
    """Replace the last step below an aggregate that only counts, if the keys don't read that step."""
    if not statistics.label_sets:
        return operator
    if any(isinstance(part, operators.TimeScope) and part.time.history for part in walk_operators(operator)):
        return operator
    numbers = _list_free_numbers(operator)
    return transform_plan(operator, lambda part: _push_down_count(part, statistics, numbers))


def _list_free_numbers(plan: Operator) -> Iterator[int]:
    yield from count(1 + max(variable.number for part in walk_operators(plan) for variable in used_variables(part)))


def _push_down_count(operator: Operator, statistics: Statistics, numbers: Iterator[int]) -> Operator:
    if not isinstance(operator, operators.Aggregate):
        return operator
    last = operator.source
    expand = last.source if isinstance(last, operators.Filter) else last
    conditions = last.conditions if isinstance(last, operators.Filter) else ()
    if not isinstance(expand, operators.Expand) or not _can_count(operator, expand, conditions):
        return operator
    degree = estimate_degree(expand.step, expand.origin, expand.direction, statistics)
    if degree < MIN_DEGREE or rows_processed(expand, statistics)[0] < MIN_ROWS:
        return operator

    def add_count(rows: Operator, step: Operator, name: str) -> tuple[Operator, Expression]:
        variable = Variable(next(numbers), name, INTEGER)
        inner = operators.Filter(step, conditions) if conditions else step
        return operators.SubqueryApply(rows, inner, "count", variable), ir.local(variable)

    step = replace(expand, source=operators.Argument((expand.origin,)), distinct_from=(), reads_all=False)
    rows, matches = add_count(expand.source, step, "matches")
    for used in expand.distinct_from:  # A match has no relation twice.
        arguments = operators.Argument((expand.origin, used))
        binding = operators.Project(arguments, ((expand.step.variable, ir.local(used)),), keeps_input=True)
        rows, repeated = add_count(rows, replace(step, source=binding, relation_is_bound=True), "repeated")
        matches = ir.Call("-", (matches, repeated), type=INTEGER)

    if operator.keys:  # Rows without a match make no group.
        rows = operators.Filter(rows, (ir.Comparison(">", matches, ir.Constant(0, type=INTEGER), type=BOOLEAN),))
    sums = tuple((variable, replace(call, function="sum", operand=matches)) for variable, call in operator.aggregates)
    return replace(operator, source=rows, aggregates=sums)


def _can_count(aggregate: operators.Aggregate, expand: operators.Expand, conditions: tuple[Expression, ...]) -> bool:
    if expand.step.repetition or expand.end_is_bound or expand.relation_is_bound or expand.time is not None:
        return False
    new_variables = {expand.step.variable, expand.end}
    never_null = [None, *map(ir.local, new_variables)]
    return (
        all(used.type.name == "relation" for used in expand.distinct_from)
        and all(
            cannot_fail(test) and visitor.free_variables(test) <= {*new_variables, expand.origin} for test in conditions
        )
        and all(
            always_has_value(key) and new_variables.isdisjoint(visitor.free_variables(key)) for _, key in aggregate.keys
        )
        and all(
            call.function == "count" and not call.distinct and call.operand in never_null
            for _, call in aggregate.aggregates
        )
    )
