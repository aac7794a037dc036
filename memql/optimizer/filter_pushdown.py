"""Filter pushdown: test conditions as early as possible."""

from collections.abc import Set
from dataclasses import replace

from memql import ir
from memql.catalog.statistics import UNKNOWN, Statistics
from memql.ir import Expression, Variable, visitor
from memql.planner import operators, traversal
from memql.planner.operators import Operator
from memql.planner.traversal import transform_plan


def push_down_filters(operator: Operator, _: Statistics = UNKNOWN) -> Operator:
    """Test each condition as soon as its variables are bound, so that rejected rows aren't expanded."""
    return transform_plan(operator, _push_down_conditions)


def _push_down_conditions(operator: Operator) -> Operator:
    if not isinstance(operator, operators.Filter):
        return operator
    source, remaining = operator.source, []
    for condition in operator.conditions:
        pushed = _push_condition(source, condition) if cannot_fail(condition) else None
        if pushed is None:
            remaining.append(condition)
        else:
            source = pushed
    return operators.Filter(source, tuple(remaining)) if remaining else source


def _push_condition(operator: Operator, condition: Expression) -> Operator | None:
    """Return the plan with `condition` tested as far down as possible, or None if it belongs directly above
    `operator`."""
    required = visitor.free_variables(condition)
    match operator:
        case operators.Filter():
            below = _push_condition(operator.source, condition)
            is_unmoved = below is None or (isinstance(below, operators.Filter) and below.source is operator.source)
            if is_unmoved or below is None:
                return replace(operator, conditions=(*operator.conditions, condition))
            return replace(operator, source=below)
        case operators.PathSelection():
            return _push_into_selector(operator, condition)
        case operators.Scan() | operators.Expand() | operators.Repeat():
            if required <= traversal.row_variables(operator.source) and not isinstance(
                operator.source, operators.Unit | operators.Argument
            ):
                below = _push_condition(operator.source, condition)
                return replace(operator, source=below or operators.Filter(operator.source, (condition,)))
            return operators.Filter(operator, (condition,))
        case (
            operators.PathConstruction()
            | operators.AcyclicFilter()
            | operators.VisibilityCheck()
            | operators.Unwind()
            | operators.OptionalMatch()
            | operators.Apply()
            | operators.SubqueryApply()
            | operators.SemiJoin()
        ):
            can_pass = required <= traversal.row_variables(operator.source)
        case operators.Project(keeps_input=True):
            new_variables = {variable for variable, _ in operator.items}
            # If an expression fails for a row, the query must fail, even if the condition would reject that row.
            can_pass = required <= traversal.row_variables(operator.source) - new_variables and all(
                always_has_value(expression) for _, expression in operator.items
            )
        case operators.Search(ranks_rows=False) | operators.PathSearch():
            can_pass = required <= traversal.row_variables(operator.source)
        case _:
            return None
    if not can_pass or isinstance(operator.source, operators.Unit | operators.Argument):
        return None
    below = _push_condition(operator.source, condition)
    return replace(operator, source=below or operators.Filter(operator.source, (condition,)))


def _push_into_selector(operator: operators.PathSelection, condition: Expression) -> Operator | None:
    """Push a condition below a path selector. The selector chooses among the paths of each pair of ends separately, so
    a condition on the ends may be tested before it. A condition on any other part of the path applies to the selected
    paths only."""
    required, outer_variables = visitor.free_variables(condition), traversal.row_variables(operator.source)
    if required <= outer_variables:
        if isinstance(operator.source, operators.Unit | operators.Argument):
            return None
        below = _push_condition(operator.source, condition)
        return replace(operator, source=below or operators.Filter(operator.source, (condition,)))
    if not required <= outer_variables | {*operator.ends}:
        return None
    inner = _push_condition(operator.inner, condition) or operators.Filter(operator.inner, (condition,))
    return replace(
        operator, inner=transform_plan(inner, lambda part: _extend_argument(part, required & outer_variables))
    )


def _extend_argument(operator: Operator, extra_variables: Set[Variable]) -> Operator:
    if not isinstance(operator, operators.Argument):
        return operator
    return operators.Argument(
        tuple(sorted({*operator.variables, *extra_variables}, key=lambda variable: variable.number))
    )


_TOTAL_FUNCTIONS = frozenset(
    "IS NULL,IS NOT NULL,STARTS WITH,ENDS WITH,CONTAINS,id,elementId,kind,labels,type,size,toLower,toUpper,trim,"
    "coalesce,exists,valid_from,valid_to,recorded_at,retired_at,tx_from,tx_to,keys,properties,head,last,stream".split(
        ","
    )
)
"""Functions that return a value for every argument of their type."""


def cannot_fail(condition: Expression) -> bool:
    """Return whether `condition` evaluates without an error for any row, so that it may be tested for more rows than
    before."""
    return condition.type.name in ("boolean", "null") and always_has_value(condition)


def always_has_value(expression: Expression) -> bool:
    """Return whether an expression evaluates without an error for any row."""
    for part in visitor.subexpressions(expression):
        match part:
            case ir.Call(function="IN", arguments=(_, members)):
                if members.type.name != "list":
                    return False
            case ir.Call(function=function, arguments=arguments):
                accepts_any_type = function in (
                    "IS NULL", "IS NOT NULL", "coalesce", "exists", "STARTS WITH", "ENDS WITH", "CONTAINS"
                )  # fmt: skip
                has_known_types = all(operand.type.name != "any" for operand in arguments)
                if function not in _TOTAL_FUNCTIONS or not (accepts_any_type or has_known_types):
                    return False
            case ir.Property(operand=of):
                if of.type.name not in ("node", "relation", "map", "date", "datetime"):
                    return False
            case ir.Index(operand=of, index=ir.Constant(value=str())) if of.type.name in ("node", "relation"):
                pass
            case ir.BooleanOperation(operands=operands):
                if any(operand.type.name not in ("boolean", "null") for operand in operands):
                    return False
            case ir.Constant() | ir.Parameter() | ir.Local() | ir.LabelTest() | ir.Comparison():
                pass
            case ir.ListLiteral() | ir.MapLiteral() | ir.VersionOverlap():
                pass
            case _:
                return False
    return True
