"""Walk through plans, and rewrite them."""

from collections.abc import Callable, Iterator
from dataclasses import fields, replace
from typing import Any

from memql import ir
from memql.ir import Expression, RelationStep, Variable, updates, visitor
from memql.ir.write_steps import WriteStep
from memql.planner.operators import (
    Aggregate,
    Apply,
    Argument,
    Expand,
    Operator,
    OptionalMatch,
    PathConstruction,
    PathSearch,
    PathSelection,
    ProcedureCall,
    Project,
    ReadTime,
    Repeat,
    Scan,
    Search,
    SubqueryApply,
    Union,
    Unit,
    Unwind,
    Update,
    Write,
)
from memql.planner.path_routes import Route

Rule = Callable[[Operator], Operator]


def inputs(operator: Operator) -> Iterator[tuple[str, Operator]]:
    """Yield the operators directly below, each with the name of the field that holds it."""
    for name in field_names(operator):
        value = getattr(operator, name)
        if isinstance(value, Operator):
            yield name, value
        elif isinstance(value, tuple):
            yield from ((name, member) for member in value if isinstance(member, Operator))


def field_names(value: Any) -> tuple[str, ...]:
    """Return the names of the fields of a dataclass instance."""
    value_type = type(value)
    if (names := _FIELD_NAMES.get(value_type)) is None:
        names = _FIELD_NAMES[value_type] = tuple(field.name for field in fields(value_type))
    return names


_FIELD_NAMES: dict[type, tuple[str, ...]] = {}


def walk_operators(operator: Operator) -> Iterator[Operator]:
    yield operator
    for _, child in inputs(operator):
        yield from walk_operators(child)


def expressions(operator: Operator) -> Iterator[Expression]:
    """Yield the expressions that the operator itself evaluates, without their subexpressions."""
    for field in fields(operator):  # type: ignore[arg-type]
        yield from _expressions_in(getattr(operator, field.name))


def _expressions_in(value: Any) -> Iterator[Expression]:
    if isinstance(value, ir.TypedExpression):
        yield value  # type: ignore[misc]
    elif isinstance(value, tuple):
        for member in value:
            yield from _expressions_in(member)
    elif isinstance(value, ir.Sort):
        yield value.expression
    elif isinstance(value, ir.SearchSignal):
        yield from (item for item in (value.query, value.weight, value.max_distance) if item is not None)
    elif isinstance(value, ir.Fusion):
        yield from _expressions_in((value.option, value.boosts))
    elif isinstance(value, ReadTime):
        yield from (item for item in (value.as_of, value.valid_at, value.during, value.until) if item is not None)
    elif isinstance(value, WriteStep):
        yield from value.expressions()
    elif isinstance(value, updates.UpdatePart):
        yield from visitor.children(value)
    elif isinstance(value, RelationStep):
        yield from _expressions_in(value.element_condition)
    elif isinstance(value, Route):
        for conditions in (
            *(step.conditions for step in value.steps),
            *(item.conditions for item in value.final_states),
        ):
            yield from conditions


def transform_plan(operator: Operator, rule: Rule) -> Operator:
    """Return the plan with each operator replaced by the result of `rule`, from the bottom up."""
    changes: dict[str, Any] = {}
    for field in fields(operator):  # type: ignore[arg-type]
        value = getattr(operator, field.name)
        if isinstance(value, Operator):
            new_value: Any = transform_plan(value, rule)
        elif isinstance(value, tuple) and any(isinstance(member, Operator) for member in value):
            new_value = tuple(transform_plan(member, rule) for member in value)
        else:
            continue
        if new_value is not value and new_value != value:
            changes[field.name] = new_value
    return rule(replace(operator, **changes) if changes else operator)  # type: ignore[type-var]


def row_variables(operator: Operator) -> frozenset[Variable]:
    """Return the variables that the rows of the operator have."""
    match operator:
        case Argument(variables=variables) | Union(columns=variables):
            return frozenset(variables)
        case Scan() | Unwind() | SubqueryApply():
            return row_variables(operator.source) | {operator.variable}
        case Expand(source=source, step=step, end=end):
            return row_variables(source) | {step.variable, end}
        case Repeat(source=source, step=step, end=end):
            return row_variables(source) | {step.variable, end, *(list_variable for _, list_variable in step.lists)}
        case PathSelection() | PathSearch() | OptionalMatch() | Apply():
            return row_variables(operator.source) | {*operator.variables}
        case ProcedureCall(source=source, outputs=outputs):
            return row_variables(source) | {variable for _, variable in outputs}
        case PathConstruction(source=source, path=path):
            return row_variables(source) | {path.variable}
        case Search(source=source, variable=variable, score=score, total=total):
            return row_variables(source) | {variable, score} | ({total} if total else set())
        case Project(source=source, items=items, keeps_input=extend):
            return frozenset(variable for variable, _ in items) | (row_variables(source) if extend else frozenset())
        case Aggregate(keys=keys, aggregates=aggregates):
            return frozenset(variable for variable, _ in (*keys, *aggregates))
        case Write(source=source, steps=steps):
            return row_variables(source) | {step.subject for step in steps if step.creates_subject}
        case Update(source=source, clauses=clauses):
            return row_variables(source).union(*map(updates.new_variables, clauses))
        case Unit():
            return frozenset()
    return row_variables(operator.source)  # type: ignore[attr-defined]
