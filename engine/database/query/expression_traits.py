"""Properties of expressions that decide how they are evaluated, computed once for all executions of a plan."""

from collections.abc import Mapping, MutableMapping
from dataclasses import dataclass

from engine.database.query.columns.identities import as_stream_condition
from memql import ir
from memql.ir import Expression, Variable, visitor
from memql.optimizer.rules import cannot_fail
from memql.syntax import ast


@dataclass(frozen=True, slots=True)
class ExpressionTraits:
    """Properties of an expression that hold for every execution.

    `tested_kinds` are the kinds of a pure label test such as `n:A|B`. `is_columnar_safe` is True where the expression
    may be evaluated for rows that the reference evaluator would skip. `stream_condition` is set if it only depends on
    the stream of the variable.
    """

    variables: tuple[Variable, ...]
    positions: Mapping[Variable, int]
    is_condition: bool
    tested_kinds: tuple[str, ...] | None
    is_columnar_safe: bool
    stream_condition: Expression | None
    steps: int
    """The steps that its evaluation takes for one row."""


def analyze_expression(expression: Expression, cache: MutableMapping[int, object]) -> ExpressionTraits:
    """Return the traits of an expression. `cache` belongs to the plan that contains it."""
    cached = cache.get(id(expression))
    if isinstance(cached, ExpressionTraits):
        return cached
    variables = tuple(sorted(visitor.free_variables(expression), key=lambda variable: variable.number))
    traits = ExpressionTraits(
        variables,
        {variable: position for position, variable in enumerate(variables)},
        expression.type.name in ("boolean", "any", "null"),
        _tested_kinds(expression),
        # An expression that can fail must be evaluated in query order, to fail exactly where the reference does.
        len(variables) == 1 and cannot_fail(expression),
        as_stream_condition(expression),
        visitor.count_steps(expression),
    )
    cache[id(expression)] = traits
    return traits


def _tested_kinds(expression: Expression) -> tuple[str, ...] | None:
    """Return the kinds that `n:A|B` tests for, or None where the expression tests anything else."""
    if not isinstance(expression, ir.LabelTest) or not isinstance(expression.operand, ir.Local):
        return None
    kinds = expression.operand.type.kinds
    names = _label_names(expression.labels)
    if names is None or kinds is None or not set(names) <= kinds or expression.operand.type.name != "node":
        return None
    return tuple(names)


def _label_names(labels: ast.LabelExpression) -> list[str] | None:
    match labels:
        case ast.Label(name=name):
            return [name]
        case ast.LabelOperation(operator="|", operands=operands):
            operand_names = [_label_names(operand) for operand in operands]
            return None if None in operand_names else [name for names in operand_names if names for name in names]
    return None
