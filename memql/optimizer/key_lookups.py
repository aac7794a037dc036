"""Find nodes by the values of their properties in a hash index, for each row."""

from collections.abc import Iterator
from dataclasses import replace

from memql import ir
from memql.binder.names import required_labels
from memql.catalog.statistics import UNKNOWN, Statistics
from memql.functions import FUNCTIONS
from memql.ir import Expression, visitor
from memql.ir.predicates import is_variable, property_name
from memql.planner import operators, traversal
from memql.planner.operators import Operator
from memql.types.graph_values import TIME_PROPERTIES

_PATTERN_OPERATORS = (
    operators.Filter, operators.Scan, operators.Expand, operators.Repeat, operators.VisibilityCheck,
    operators.AcyclicFilter, operators.PathConstruction, operators.PathSearch, operators.SubqueryApply,
    operators.SemiJoin,
)  # fmt: skip
"""Operators whose other rows stay the same if a row of their source is left out."""


def use_key_lookups(operator: Operator, _: Statistics = UNKNOWN) -> Operator:
    """Pass labels and equalities to the scans of plain nodes, and to all scans of a statement with updating clauses.
    The conditions are still tested afterwards.

    Filter p:Product AND p.sku = row.sku          Filter p:Product AND p.sku = row.sku
      Scan (p)                               →      Lookup (p) by sku = row.sku
    """
    parts = list(traversal.walk_operators(operator))
    has_updates = any(isinstance(part, operators.Update) for part in parts)
    if not has_updates and not any(
        isinstance(part, operators.Scan) and part.variable.type.may_be_plain for part in parts
    ):
        return operator

    def pass_down(part: Operator, conditions: tuple[Expression, ...]) -> Operator:
        if not isinstance(part, _PATTERN_OPERATORS):
            return part
        if isinstance(part, operators.Scan) and part.ids is None and (has_updates or part.variable.type.may_be_plain):
            labels = dict.fromkeys((*part.labels, *_find_labels(part, conditions)))
            keys = dict((*part.keys, *_find_keys(part, conditions)))
            part = replace(part, labels=tuple(labels), keys=tuple((name, keys[name]) for name in sorted(keys)))
        return replace(part, source=pass_down(part.source, conditions))

    return traversal.transform_plan(
        operator, lambda part: pass_down(part, part.conditions) if isinstance(part, operators.Filter) else part
    )


def _find_labels(scan: operators.Scan, conditions: tuple[Expression, ...]) -> Iterator[str]:
    for condition in conditions:
        if isinstance(condition, ir.LabelTest) and is_variable(condition.operand, scan.variable):
            yield from required_labels(condition.labels) or ()


def _find_keys(scan: operators.Scan, conditions: tuple[Expression, ...]) -> Iterator[tuple[str, Expression]]:
    bound_variables = traversal.row_variables(scan.source)
    for condition in conditions:
        if isinstance(condition, ir.Comparison) and condition.operator == "=":
            for side, value in ((condition.left, condition.right), (condition.right, condition.left)):
                name = property_name(side, scan.variable)
                if (
                    name
                    and name not in TIME_PROPERTIES
                    and visitor.free_variables(value) <= bound_variables
                    and _is_stable(value)
                ):
                    yield name, value


def _is_stable(expression: Expression) -> bool:
    """Return whether a second evaluation has the same result."""
    calls = (part.function.lower() for part in visitor.subexpressions(expression) if isinstance(part, ir.Call))
    return not any(name in FUNCTIONS and FUNCTIONS[name].is_random for name in calls)
