"""Bind what verbs record: the values of properties, and the details FROM, BECAUSE and VALID.

The expressions of a verb are evaluated for one row of data read before the first write. They cannot read what the
statement creates.
"""

from collections.abc import Mapping
from dataclasses import dataclass, field

from memql.binder.expressions import bind_expression
from memql.binder.names import list_properties
from memql.binder.scope import BindingContext, VariableScope
from memql.binder.type_checker import check_operand, check_time, describe_type
from memql.catalog.kinds import ADDED_STATE, RESERVED, STATE
from memql.errors import Span
from memql.ir import Constant, Expression, Local, Parameter, Variable, visitor
from memql.ir.write_steps import ALL_PROPERTIES, WriteStep
from memql.syntax import ast
from memql.types.expression_types import Type, parse_type

_RESERVED_HINTS = {
    "valid_from": "write VALID … after the pattern",
    "valid_to": "write VALID … TO … after the pattern",
    "labels": "write labels after the kind: (m:Memory:Label)",
    "kind": "write the kind after a colon: (m:Memory)",
}


@dataclass(slots=True)
class WriteBuilder:
    """The steps of a statement under construction, and the variables that they create."""

    context: BindingContext
    scope: VariableScope
    steps: list[WriteStep] = field(default_factory=list)
    new_variables: set[Variable] = field(default_factory=set)


@dataclass(frozen=True, slots=True)
class WriteDetails:
    """The details of a verb: BECAUSE, VALID … TO … and FROM."""

    reason: Expression | None = None
    valid_from: Expression | None = None
    valid_to: Expression | None = None
    sources: tuple[Expression, ...] = ()


def bind_details(
    builder: WriteBuilder, details: ast.Details, verb: str, *, allows_valid_time: bool = True
) -> WriteDetails:
    """Bind the details of a verb. `allows_valid_time`: whether it may have a VALID."""
    reason = bind_write_expression(builder, details.reason)
    if reason is not None:
        reason = check_value_type(builder.context, reason, "string", "BECAUSE")
    times: list[Expression | None] = []
    for clause_name, syntax in (("VALID", details.valid_from), ("TO", details.valid_to)):
        time = bind_write_expression(builder, syntax)
        if time is not None:
            check_time(builder.context, clause_name, time)
            if not allows_valid_time and clause_name == "VALID":
                hint = "use CORRECT m VALID m.valid_from TO $until to set when it ceased to be true"
                builder.context.add_problem("Q316", f"{verb} cannot have a VALID", time.span, hint)
        times.append(time)
    return WriteDetails(reason, times[0], times[1], tuple(_bind_source(builder, syntax) for syntax in details.sources))


def _bind_source(builder: WriteBuilder, syntax: ast.Expression) -> Expression:
    """Bind a source: an item, its id, or a list of them. An item that this statement created before may be one."""
    if isinstance(syntax, ast.Name) and (existing := builder.scope.variables.get(syntax.name)) in builder.new_variables:
        assert existing is not None
        return Local(existing, type=existing.type, span=syntax.span)
    source = bind_write_expression(builder, syntax)
    assert source is not None
    check_operand(builder.context, "FROM", source, "string|node|list")
    return source


def bind_write_expression(builder: WriteBuilder, syntax: ast.Expression | None) -> Expression | None:
    """Bind an expression of a verb, which cannot read what the statement creates."""
    if syntax is None:
        return None
    with builder.context.allow_aggregates(False):
        expression = bind_expression(builder.context, builder.scope, syntax)
    if created := visitor.free_variables(expression) & builder.new_variables:
        names = ", ".join(sorted(f"`{variable.name}`" for variable in created))
        hint = "write the value itself; RETURN can read the new item"
        builder.context.add_problem(
            "Q315", f"{names} is created by this statement, and cannot be read here", expression.span, hint
        )
    return expression


# Values


def bind_properties(
    builder: WriteBuilder, syntax: ast.MapLiteral | ast.Parameter | None, property_types: Mapping[str, str], owner: str
) -> tuple[tuple[str, Expression], ...]:
    """Bind the property map of a pattern. `property_types`: the properties that it may set."""
    if syntax is None:
        return ()
    if isinstance(syntax, ast.Parameter):
        value = bind_write_expression(builder, syntax)
        assert value is not None
        return ((ALL_PROPERTIES, check_value_type(builder.context, value, "map", "the properties")),)
    values = []
    for (name, syntax_value), key in zip(syntax.entries, syntax.key_locations, strict=True):
        value = bind_write_expression(builder, syntax_value)
        assert value is not None
        values.append((name, check_property(builder.context, name, key, value, property_types, owner)))
    return tuple(values)


def check_property(
    context: BindingContext, name: str, key: Span, value: Expression, property_types: Mapping[str, str], owner: str
) -> Expression:
    """Check that the property exists and may be set, and return its value. `key` is the place of the name."""
    if name == "external_key" and name not in property_types:
        context.add_problem("Q313", "`external_key` cannot be changed", key, "it identifies the item")
    elif name in RESERVED and name not in property_types:
        hint = _RESERVED_HINTS.get(name, "MemQL sets it")
        context.add_problem("Q313", f"`{name}` cannot be set", key, hint)
    elif name in property_types:
        return check_value_type(context, value, property_types[name], f"`{name}`")
    elif name in STATE and not (context.catalog.open and name in ADDED_STATE):
        context.add_problem("Q313", f"`{name}` cannot be set", key, "it is a state value, which MemQL derives")
    else:
        hint = list_properties(property_types)
        context.add_unknown_name("Q102", f"property `{name}` on {owner}", name, key, property_types, hint)
    return value


def check_value_type(context: BindingContext, value: Expression, type_name: str, description: str) -> Expression:
    """Check the type of a value, and return the value. A parameter without a type takes the expected one."""
    expected = parse_type(type_name)
    if isinstance(value, Parameter) and value.type.name == "any" and type_name != "any":
        context.declare_parameter(value.name, expected)
        return Parameter(value.name, type=expected, span=value.span)
    if not _fits(value.type, expected):
        hint = "use a value of it, such as its id" if value.type.name in ("node", "relation", "path") else ""
        context.add_problem(
            "Q203",
            f"{description} must be {describe_type(expected)}, not {describe_type(value.type)}",
            value.span,
            hint,
        )
    return value


def _fits(value_type: Type, expected: Type) -> bool:
    """Whether the value can be stored as the expected type, for example an integer as a float, or a string as a
    date."""
    if expected.name == "any":
        return value_type.name not in ("node", "relation", "path")
    if value_type.name in ("any", "null", expected.name):
        members = value_type.member and expected.member and _fits(value_type.member, expected.member)
        return members is not False
    conversions = {("integer", "float"), ("string", "datetime"), ("string", "date"), ("date", "datetime")}
    return (value_type.name, expected.name) in conversions


def check_text(context: BindingContext, kind: str, name: str, values: Mapping[str, Expression], span: Span) -> None:
    """Check that a new item has the text property that its kind requires."""
    value = values.get(name)
    if value is None or (isinstance(value, Constant) and value.value is None):
        context.add_problem("Q314", f"`{kind}` needs a {name}", span, f"({kind[0].lower()}:{kind} {{{name}: ${name}}})")
