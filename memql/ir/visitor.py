"""Traverse and rewrite bound expressions."""

from collections.abc import Iterator
from dataclasses import fields, is_dataclass, replace
from typing import Any

from memql.errors import Span
from memql.ir import (
    BooleanOperation,
    Call,
    Constant,
    Expression,
    GroupStep,
    ListComprehension,
    ListLiteral,
    Local,
    Parameter,
    Pattern,
    PatternSubquery,
    Quantifier,
    Reduce,
    RelationStep,
    Selection,
    TypedExpression,
    Variable,
)
from memql.ir.updates import UpdatePart
from memql.syntax import ast
from memql.types.expression_types import Type


def children(expression: Any) -> Iterator[Expression]:
    """Yield the expressions directly inside an expression."""
    for name in _expression_fields(expression):
        yield from _direct_expressions(getattr(expression, name))


def _expression_fields(expression: Any) -> tuple[str, ...]:
    """Return the names of the fields that may hold expressions."""
    expression_type = type(expression)
    if (field_names := _EXPRESSION_FIELDS.get(expression_type)) is None:
        field_names = _EXPRESSION_FIELDS[expression_type] = tuple(
            each.name for each in fields(expression_type) if each.name not in ("type", "span")
        )
    return field_names


_EXPRESSION_FIELDS: dict[type, tuple[str, ...]] = {}


def _direct_expressions(value: Any) -> Iterator[Expression]:
    if isinstance(value, TypedExpression):
        yield value  # type: ignore[misc]
    elif isinstance(value, tuple):
        for member in value:
            yield from _direct_expressions(member)
    elif isinstance(value, UpdatePart):
        yield from children(value)
    elif isinstance(value, Pattern):
        yield from value.conditions
        if value.selection is not None:
            yield from value.selection.conditions
        for step in value.steps:
            if isinstance(step, GroupStep):
                yield from _direct_expressions(step.pattern)
            elif step.element_condition is not None:
                yield step.element_condition


def subexpressions(expression: Expression) -> Iterator[Expression]:
    """Yield the expression and all expressions inside it."""
    yield expression
    for child in children(expression):
        yield from subexpressions(child)


def count_steps(*expressions: Expression | None) -> int:
    """Return the steps that an evaluation of these expressions takes: one for each part, about half a microsecond."""
    steps = 0
    pending = [expression for expression in expressions if expression is not None]
    while pending:
        steps += 1
        match part := pending.pop():
            case Call(function="IN", arguments=(value, ListLiteral(members=members))) if all(
                isinstance(member, Constant | Parameter) for member in members
            ):
                steps += 1  # The list is built once for all rows.
                pending.append(value)
            case _:
                pending += children(part)
    return steps


def free_variables(expression: Expression) -> set[Variable]:
    """Return the free variables of an expression: those that it reads from the row.

    Variables that it binds itself, such as that of a list comprehension, are left out.
    """
    used: set[Variable] = set()
    local_variables: set[Variable] = set()
    for part in subexpressions(expression):
        match part:
            case Local(variable=variable):
                used.add(variable)
            case ListComprehension(variable=variable) | Quantifier(variable=variable):
                local_variables.add(variable)
            case Reduce(total=total, variable=variable):
                local_variables |= {total, variable}
            case PatternSubquery(pattern=pattern):
                used |= pattern.prior_variables
                local_variables |= pattern_variables(pattern)
    return used - local_variables


def walk_ir(value: object) -> Iterator[Any]:
    """Yield every node of a bound query or a part of it: clauses, patterns, expressions, variables."""
    pending: list[Any] = [value]
    while pending:
        item = pending.pop()
        if isinstance(item, tuple | frozenset):
            pending += item
        elif is_dataclass(item) and not isinstance(item, ast.SyntaxNode | Type | Span):
            yield item
            pending += [getattr(item, field.name) for field in fields(item)]


def pattern_variables(pattern: Pattern) -> set[Variable]:
    """Return the variables that a pattern binds, including those of its groups."""
    variables = {*pattern.nodes, *(path.variable for path in (*pattern.paths, *pattern.acyclic_paths))}
    for step in pattern.steps:
        variables.add(step.variable)
        if isinstance(step, GroupStep):
            variables |= {list_variable for _, list_variable in step.lists} | pattern_variables(step.pattern)
        elif step.element is not None:
            variables.add(step.element)
    return variables - pattern.prior_variables


def pattern_inputs(pattern: Pattern) -> set[Variable]:
    """Return the variables that a pattern reads from the row before it."""
    variables = {*pattern.prior_variables}
    for expression in _direct_expressions(pattern):
        variables |= free_variables(expression)
    return variables - pattern_variables(pattern)


def rewrite_expression[E](expression: E, replace_part: Any) -> E:
    """Return the expression with some of its parts replaced, from the outside in.

    `replace_part` returns the replacement of a part, or None to keep the part and continue inside it.
    """
    replacement = replace_part(expression)
    if replacement is not None:
        return replacement  # type: ignore[no-any-return]
    changes = {}
    for name in _expression_fields(expression):
        old_value = getattr(expression, name)
        new_value = _rewrite_value(old_value, replace_part)
        if new_value is not old_value:
            changes[name] = new_value
    return replace(expression, **changes) if changes else expression  # type: ignore[type-var]


def _rewrite_value(value: Any, replace_part: Any) -> Any:
    if isinstance(value, TypedExpression | Pattern | RelationStep | GroupStep | Selection | UpdatePart):
        return rewrite_expression(value, replace_part)
    if isinstance(value, tuple):
        members = tuple(_rewrite_value(member, replace_part) for member in value)
        if any(new_member is not old_member for new_member, old_member in zip(members, value, strict=True)):
            return members
    return value


def conjuncts(condition: Expression) -> Iterator[Expression]:
    """Yield the conditions that AND joins, or the condition itself."""
    if isinstance(condition, BooleanOperation) and condition.operator == "AND":
        for operand in condition.operands:
            yield from conjuncts(operand)
    else:
        yield condition
