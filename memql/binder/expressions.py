"""Bind expressions: resolve names and functions, and determine types."""

from collections.abc import Callable
from datetime import date
from typing import Any

from memql import ir
from memql.binder.names import can_have_stream, check_labels, check_relation_kinds, is_plain_property, property_type
from memql.binder.scope import BindingContext, VariableScope
from memql.binder.type_checker import (
    as_list,
    boolean_type,
    check_call,
    check_comparison,
    check_condition,
    check_membership,
    check_operand,
    describe_type,
)
from memql.catalog.kinds import STATE
from memql.errors import Span, suggest_name
from memql.functions import FUNCTIONS, OPERATORS, Function
from memql.ir import Expression, visitor
from memql.syntax import ast
from memql.types.expression_types import (
    ANY,
    BOOLEAN,
    DATE,
    DATETIME,
    FLOAT,
    INTEGER,
    MAP,
    NULL,
    STRING,
    common_type,
    list_of,
    parse_type,
)
from memql.types.graph_values import NODE_PROPERTIES, RELATION_PROPERTIES, TIME_PROPERTIES
from memql.types.plain_nodes import ACCESS_PROPERTIES
from memql.types.temporal import InvalidTimeError, parse_temporal, to_python
from memql.types.values import INT64, PARAMETER_TYPES, ValueMismatch, instant, parse_instant

Binder = Callable[[BindingContext, VariableScope, Any], Expression]
_PARAMETER_TYPES = {"str": "string", "int": "integer", "bool": "boolean", "vector": "float[]", "list": "any",
                    "node": ""}  # fmt: skip


def bind_expression(context: BindingContext, scope: VariableScope, syntax: ast.Expression) -> Expression:
    """Return the bound expression for a node of the syntax tree."""
    if is_bare_pattern(syntax):
        hint = "EXISTS { … } tests for it, COUNT { … } counts its matches, [p = (a)-->(b) | p] returns its paths"
        context.add_problem("Q006", "a pattern can be a condition, but not a value", syntax.span, hint)
        return ir.Constant(None, type=ANY, span=syntax.span)
    return BINDERS[type(syntax)](context, scope, syntax)


def is_bare_pattern(syntax: ast.Expression) -> bool:
    """Return whether the expression is a pattern without a keyword, as in `WHERE (a)-->(b)`."""
    return isinstance(syntax, ast.PatternSubquery) and syntax.bare


def bind_predicate(context: BindingContext, scope: VariableScope, syntax: ast.Expression) -> Expression:
    """Bind an expression whose value must be true or false. Only here can it be a pattern, such as `(a)-->(b)`."""
    return BINDERS[type(syntax)](context, scope, syntax)


def bind_condition(context: BindingContext, scope: VariableScope, syntax: ast.Expression) -> Expression:
    """Bind the condition of a WHERE, which cannot contain aggregates."""
    with context.allow_aggregates(False):
        condition = bind_predicate(context, scope, syntax)
    check_condition(context, condition)
    return condition


def refuse_subqueries(context: BindingContext, clause_name: str, expression: Expression) -> None:
    """Report patterns and subqueries in an expression that is evaluated before there are rows."""
    for part in visitor.subexpressions(expression):
        if isinstance(part, ir.PatternSubquery | ir.Subquery):
            hint = "WITH … AS x before it, then use x" if clause_name in ("SEARCH", "CALL") else "use a separate query"
            context.add_problem("Q501", f"a pattern or query inside {clause_name} is not supported", part.span, hint)


# Literals, parameters, variables


def _bind_literal(context: BindingContext, scope: VariableScope, syntax: ast.Literal) -> Expression:
    value = syntax.value
    if isinstance(value, int) and value not in INT64:
        context.add_problem("Q007", "this number does not fit in 64 bits", syntax.span, "write it as a float: 1.0e30")
    types = {type(None): NULL, bool: BOOLEAN, int: INTEGER, float: FLOAT, str: STRING}
    value_type = types[type(value)]
    return ir.Constant(value, type=value_type if value is None else value_type.as_non_null(), span=syntax.span)


def _bind_time(context: BindingContext, scope: VariableScope, syntax: ast.TemporalLiteral) -> Expression:
    if syntax.type == "date":
        try:
            return ir.Constant(date.fromisoformat(syntax.text), type=DATE.as_non_null(), span=syntax.span)
        except ValueError:
            message = f"`{syntax.text[:40]}` is not an ISO 8601 date"
            context.add_problem("Q007", message, syntax.span, "such as date'2026-03-14'")
            return ir.Constant(None, type=DATE, span=syntax.span)
    if syntax.type != "datetime":
        value_type = parse_type(syntax.type)
        try:
            return ir.Constant(
                to_python(parse_temporal(syntax.type, syntax.text)), type=value_type.as_non_null(), span=syntax.span
            )
        except InvalidTimeError as error:
            context.add_problem("Q007", error.message, syntax.span, error.hint)
            return ir.Constant(None, type=value_type, span=syntax.span)
    micros = parse_instant(syntax.text)
    if isinstance(micros, ValueMismatch):
        context.add_problem("Q007", micros.message, syntax.span)
        return ir.Constant(None, type=DATETIME, span=syntax.span)
    return ir.Constant(instant(micros), type=DATETIME.as_non_null(), span=syntax.span)


def _bind_parameter(context: BindingContext, scope: VariableScope, syntax: ast.Parameter) -> Expression:
    scalar, is_list = syntax.type.removesuffix("[]"), syntax.type.endswith("[]")
    type_name = _PARAMETER_TYPES.get(scalar, scalar) + ("[]" if is_list else "")
    if syntax.type and type_name.replace("[]", "") not in PARAMETER_TYPES:
        known_types = ("str", "int", "bool", "vector", *PARAMETER_TYPES)
        hint = suggest_name(scalar, known_types) or f"one of {', '.join(known_types)}, or a list such as string[]"
        context.add_problem("Q105", f"unknown type `{syntax.type}`", syntax.span, hint)
        type_name = "any"
    value_type = parse_type(type_name) if type_name else ANY
    known_type = context.parameters.get(syntax.name)
    if type_name and known_type and known_type.name not in ("any", value_type.name):
        message = f"`${syntax.name}` is {describe_type(known_type)} elsewhere, and {describe_type(value_type)} here"
        context.add_problem("Q202", message, syntax.span, "use one type")
    if not type_name and known_type:
        value_type = known_type
    value_type = value_type if syntax.optional or not syntax.type else value_type.as_non_null()
    context.declare_parameter(syntax.name, value_type)
    if syntax.optional:
        context.optional_parameters.add(syntax.name)
    return ir.Parameter(syntax.name, type=value_type, span=syntax.span)


def _bind_name(context: BindingContext, scope: VariableScope, syntax: ast.Name) -> Expression:
    return ir.local(context.resolve_variable(syntax, scope), syntax.span)


# Access


def _bind_property(context: BindingContext, scope: VariableScope, syntax: ast.Property) -> Expression:
    operand = bind_expression(context, scope, syntax.operand)
    span = Span(syntax.span.line, syntax.span.column, syntax.span.length, syntax.span.start)
    if (end := syntax.span.end) and syntax.span.length > len(syntax.name):
        shift = syntax.span.length - len(syntax.name)
        on_one_line = "\n" not in context.text[syntax.span.start : end]
        span = Span(span.line, span.column + shift, len(syntax.name), end - len(syntax.name)) if on_one_line else span
    if syntax.name == "stream" and can_have_stream(context, operand.type):
        return new_call(context, FUNCTIONS["stream"], (operand,), syntax.span)
    return bind_property_read(context, operand, syntax.name, span, syntax.span)


def bind_property_read(context: BindingContext, operand: Expression, name: str, key: Span, span: Span) -> Expression:
    """Return the expression `operand.name`. `key` is the place of the name."""
    built_in_names = NODE_PROPERTIES if operand.type.name == "node" else RELATION_PROPERTIES
    # A time keeps its type as long as it can: the texts of parameters are converted by it.
    is_built_in = name in ACCESS_PROPERTIES or (
        name in TIME_PROPERTIES and name not in context.plain_properties(operand.type)
    )
    if name in built_in_names and not is_built_in and context.may_be_plain(operand.type):
        return ir.Index(operand, ir.Constant(name, type=STRING.as_non_null()), type=ANY, span=span)
    declared_type = property_type(context, operand.type, name, key)
    if declared_type is None:
        state = ir.StateValue(operand, name, type=parse_type(STATE[name]), span=span)
        if not context.catalog.open and not is_plain_property(context, operand.type, name):
            return state
        # A property may have any name, and the user's value wins.
        return new_call(context, FUNCTIONS["coalesce"], (ir.Property(operand, name, type=ANY, span=span), state), span)
    value_type = declared_type.as_nullable() if operand.type.nullable else declared_type
    return ir.Property(operand, name, type=value_type, span=span)


def _bind_index(context: BindingContext, scope: VariableScope, syntax: ast.Index) -> Expression:
    operand, index = bind_expression(context, scope, syntax.operand), bind_expression(context, scope, syntax.index)
    check_operand(context, "[…]", operand, "list|map|entity", "substring(x, 0, 1) is the first character")
    check_operand(context, "[…]", index, "integer" if operand.type.name == "list" else "integer|string")
    member = (operand.type.member or ANY).as_nullable() if operand.type.name == "list" else ANY
    return ir.Index(operand, index, type=member, span=syntax.span)


def _bind_slice(context: BindingContext, scope: VariableScope, syntax: ast.Slice) -> Expression:
    operand = bind_expression(context, scope, syntax.operand)
    check_operand(context, "[…..…]", operand, "list", "left(x, 10) and substring(x, 2, 10) are parts of a string")
    ends = [None if end is None else bind_expression(context, scope, end) for end in (syntax.first, syntax.last)]
    for end in ends:
        if end is not None:
            check_operand(context, "[…..…]", end, "integer")
    nullable = operand.type.as_nullable() if any(end and end.type.nullable for end in ends) else operand.type
    return ir.Slice(operand, *ends, type=nullable, span=syntax.span)


def _bind_label_test(context: BindingContext, scope: VariableScope, syntax: ast.LabelTest) -> Expression:
    operand = bind_expression(context, scope, syntax.operand)
    check_operand(context, ":", operand, "entity")
    if operand.type.name == "relation":
        check_relation_kinds(context, syntax.labels)
    else:
        check_labels(context, syntax.labels)
    return ir.LabelTest(operand, syntax.labels, type=boolean_type(operand.type), span=syntax.span)


def new_call(context: BindingContext, function: Function, arguments: tuple[Expression, ...], span: Span) -> Expression:
    """Return the call of a function or an operator, after a check of its arguments."""
    check_call(context, function, arguments, span)
    count_fits = function.accepts_count(len(arguments))
    value_type = function.infer_type([argument.type for argument in arguments]) if count_fits else ANY
    return ir.Call(function.name, arguments, type=value_type, span=span)


# Operators


def _bind_unary(context: BindingContext, scope: VariableScope, syntax: ast.Unary) -> Expression:
    bind = bind_predicate if syntax.operator == "NOT" else bind_expression
    operand = bind(context, scope, syntax.operand)
    match syntax.operator:
        case "NOT":
            check_operand(context, "NOT", operand, "boolean")
            return ir.BooleanOperation("NOT", (operand,), type=boolean_type(operand.type), span=syntax.span)
        case "IS NULL" | "IS NOT NULL":
            value_type = BOOLEAN.as_non_null()
            return ir.Call(syntax.operator, (operand,), type=value_type, span=syntax.span)
    name = "negative" if syntax.operator == "-" else "positive"
    check_operand(context, syntax.operator, operand, "number")
    is_number = operand.type.name in ("any", "null", "integer", "float")
    return new_call(context, OPERATORS[name], (operand,), syntax.span) if is_number else operand


def _bind_binary(context: BindingContext, scope: VariableScope, syntax: ast.Binary) -> Expression:
    left, right = bind_expression(context, scope, syntax.left), bind_expression(context, scope, syntax.right)
    if syntax.operator == "IN":
        left, right = check_membership(context, left, right)
    return new_call(context, OPERATORS[syntax.operator], (left, right), syntax.span)


def _bind_boolean(context: BindingContext, scope: VariableScope, syntax: ast.BooleanOperation) -> Expression:
    operands = tuple(bind_predicate(context, scope, operand) for operand in syntax.operands)
    for operand in operands:
        check_operand(context, syntax.operator, operand, "boolean")
    value_type = boolean_type(*(operand.type for operand in operands))
    return ir.BooleanOperation(syntax.operator, operands, type=value_type, span=syntax.span)


def _bind_comparison(context: BindingContext, scope: VariableScope, syntax: ast.Comparison) -> Expression:
    """Bind a chain of comparisons: `a < b < c` means `a < b AND b < c`."""
    operands = [bind_expression(context, scope, operand) for operand in syntax.operands]
    comparisons = []
    for index, operator in enumerate(syntax.operators):
        left, right = check_comparison(context, operator, operands[index], operands[index + 1])
        operands[index + 1] = right
        span = left.span.through(right.span) if len(syntax.operators) > 1 else syntax.span
        comparisons.append(ir.Comparison(operator, left, right, type=BOOLEAN, span=span))
    if len(comparisons) == 1:
        return comparisons[0]
    return ir.BooleanOperation("AND", tuple(comparisons), type=BOOLEAN, span=syntax.span)


def _bind_case(context: BindingContext, scope: VariableScope, syntax: ast.Case) -> Expression:
    subject = bind_expression(context, scope, syntax.subject) if syntax.subject is not None else None
    bind_when = bind_expression if subject is not None else bind_predicate
    branches = []
    for branch in syntax.branches:
        whens = [bind_when(context, scope, condition) for condition in branch.when]
        if subject is None:
            for condition in whens:
                check_operand(context, "WHEN", condition, "boolean")
        else:
            pairs = [check_comparison(context, "=", subject, condition) for condition in whens]
            whens = [ir.Comparison("=", *pair, type=BOOLEAN, span=pair[1].span) for pair in pairs]
        when = whens[0] if len(whens) == 1 else ir.BooleanOperation("OR", tuple(whens), type=BOOLEAN, span=branch.span)
        branches.append((when, bind_expression(context, scope, branch.then)))
    default = bind_expression(context, scope, syntax.default) if syntax.default is not None else None
    value_type = common_type([result.type for _, result in branches] + ([default.type] if default else [NULL]))
    return ir.Case(tuple(branches), default, type=value_type, span=syntax.span)


# Lists and maps


def _bind_list(context: BindingContext, scope: VariableScope, syntax: ast.ListLiteral) -> Expression:
    members = tuple(bind_expression(context, scope, each) for each in syntax.members)
    member = common_type(each.type for each in members) if members else ANY
    return ir.ListLiteral(members, type=list_of(member).as_non_null(), span=syntax.span)


def _bind_map(context: BindingContext, scope: VariableScope, syntax: ast.MapLiteral) -> Expression:
    entries = tuple((name, bind_expression(context, scope, value)) for name, value in syntax.entries)
    return ir.MapLiteral(entries, type=MAP.as_non_null(), span=syntax.span)


def _bind_map_projection(context: BindingContext, scope: VariableScope, syntax: ast.MapProjection) -> Expression:
    operand = bind_expression(context, scope, syntax.operand)
    check_operand(context, "{ }", operand, "map|entity")
    entries = []
    for (name, value), key in zip(syntax.entries, syntax.key_locations, strict=True):
        if value is not None:
            entries.append((name, bind_expression(context, scope, value)))
        elif name != "*":
            property_syntax = ast.Property(syntax.operand, name, span=key)
            entries.append((name, bind_expression(context, scope, property_syntax)))
    all_properties = any(name == "*" and value is None for name, value in syntax.entries)
    value_type = MAP if operand.type.nullable else MAP.as_non_null()
    return ir.MapProjection(operand, all_properties, tuple(entries), type=value_type, span=syntax.span)


def _bind_source(
    context: BindingContext, scope: VariableScope, name: ast.Name, source: ast.Expression
) -> tuple[Expression, ir.Variable]:
    members = as_list(context, bind_expression(context, scope, source))
    check_operand(context, "IN", members, "list")
    return members, context.create_variable(name.name, (members.type.member or ANY).as_nullable())


def _bind_comprehension(context: BindingContext, scope: VariableScope, syntax: ast.ListComprehension) -> Expression:
    source, variable = _bind_source(context, scope, syntax.variable, syntax.source)
    inner_scope = scope.with_variables(variable)
    where = bind_condition(context, inner_scope, syntax.where) if syntax.where is not None else None
    with context.allow_aggregates(False):
        element = bind_expression(context, inner_scope, syntax.element) if syntax.element is not None else None
    member = element.type if element is not None else variable.type
    value_type = list_of(member) if source.type.nullable else list_of(member).as_non_null()
    return ir.ListComprehension(variable, source, where, element, type=value_type, span=syntax.span)


def _bind_quantifier(context: BindingContext, scope: VariableScope, syntax: ast.Quantifier) -> Expression:
    source, variable = _bind_source(context, scope, syntax.variable, syntax.source)
    where = bind_condition(context, scope.with_variables(variable), syntax.where)
    return ir.Quantifier(syntax.quantifier, variable, source, where, type=BOOLEAN, span=syntax.span)


def _bind_reduce(context: BindingContext, scope: VariableScope, syntax: ast.Reduce) -> Expression:
    start = bind_expression(context, scope, syntax.start)
    source, variable = _bind_source(context, scope, syntax.variable, syntax.source)
    total = context.create_variable(syntax.total.name, ANY)
    with context.allow_aggregates(False):
        step = bind_expression(context, scope.with_variables(total, variable), syntax.step)
    loop_variables = {total, variable}
    for part in visitor.subexpressions(step):
        if isinstance(part, ir.PatternSubquery | ir.Subquery) and visitor.free_variables(part) & loop_variables:
            hint = "collect the results of the patterns in a list first, and reduce that"
            context.add_problem("Q501", "a pattern inside reduce is not supported", part.span, hint)
    return ir.Reduce(total, start, variable, source, step, type=ANY, span=syntax.span)


# The binder of each type of syntax node. The modules of patterns and clauses add those that depend on them.
BINDERS: dict[type, Binder] = {
    ast.Literal: _bind_literal,
    ast.TemporalLiteral: _bind_time,
    ast.Parameter: _bind_parameter,
    ast.Name: _bind_name,
    ast.Property: _bind_property,
    ast.Index: _bind_index,
    ast.Slice: _bind_slice,
    ast.LabelTest: _bind_label_test,
    ast.Unary: _bind_unary,
    ast.Binary: _bind_binary,
    ast.BooleanOperation: _bind_boolean,
    ast.Comparison: _bind_comparison,
    ast.Case: _bind_case,
    ast.ListLiteral: _bind_list,
    ast.MapLiteral: _bind_map,
    ast.MapProjection: _bind_map_projection,
    ast.ListComprehension: _bind_comprehension,
    ast.Quantifier: _bind_quantifier,
    ast.Reduce: _bind_reduce,
}
