"""Type checks of bound expressions: arguments of functions, operands of operators, conditions, counts and times.

Only what can never work is refused. An expression whose type is known only when the query runs is accepted.
"""

from collections.abc import Sequence

from memql.binder.scope import BindingContext
from memql.errors import Span
from memql.functions import Function
from memql.ir import Constant, Expression, Parameter
from memql.types.expression_types import ANY, BOOLEAN, DATE, DATETIME, Type, describe_types, fits_type, list_of
from memql.types.values import TIME_TYPES


def check_call(context: BindingContext, function: Function, arguments: Sequence[Expression], span: Span) -> None:
    """Check the number and the types of the arguments of a function."""
    if not function.accepts_count(len(arguments)):
        minimum, maximum = len(function.parameter_types) - function.optional_count, len(function.parameter_types)
        expected = f"{minimum}" if minimum == maximum else f"{minimum} to {maximum}"
        expected = f"{minimum} or more" if function.is_variadic else expected
        message = f"`{function.name}` takes {expected} argument{'' if expected == '1' else 's'}, not {len(arguments)}"
        context.add_problem("Q206", message, span, function.signature())
        return
    if function.name == "+" and any(argument.type.name == "list" for argument in arguments):
        return  # A list accepts a value of any type.
    if function.name == "+" and any(each.type.name == "string" for each in arguments):
        for time in (each for each in arguments if each.type.name in TIME_TYPES):
            context.add_problem("Q213", "`+` cannot join a string and a time", time.span, "convert it with toString(…)")
    for index, argument in enumerate(arguments):
        expected = function.expected_type(index)
        if not fits_type(argument.type, expected):
            message = f"`{function.name}` takes {describe_types(expected)}, not {describe_type(argument.type)}"
            hint = function.signature() if function.name[0].isalpha() else ""
            if function.name == "length":
                hint = "size(x) is the length of a string or a list"
            if function.name == "-" and fits_type(argument.type, "temporal"):
                hint = "for the time between two dates or times use duration.between(a, b)"
            context.add_problem("Q201", message, argument.span, hint)


def check_operand(
    context: BindingContext, operator: str, operand: Expression, expected: str, string_hint: str = ""
) -> None:
    """Check that the operand is of one of the `expected` types, separated by `|`. `string_hint`: what to write for a
    string."""
    if not fits_type(operand.type, expected):
        message = f"`{operator}` takes {describe_types(expected)}, not {describe_type(operand.type)}"
        hint = "compare it: x <> 0, x <> '', x IS NOT NULL" if expected == "boolean" else ""
        context.add_problem("Q201", message, operand.span, string_hint if operand.type.name == "string" else hint)


def check_condition(context: BindingContext, condition: Expression) -> None:
    """Check that the condition of a WHERE is a boolean."""
    if not fits_type(condition.type, "boolean"):
        hint = "compare it: x = 1, x <> '', x IS NOT NULL"
        context.add_problem(
            "Q201", f"a condition is expected, not {describe_type(condition.type)}", condition.span, hint
        )


def check_comparison(
    context: BindingContext, operator: str, left: Expression, right: Expression
) -> tuple[Expression, Expression]:
    """Check both sides of a comparison and return them.

    A parameter without a type takes that of the date or time that it is compared with, so that JSON can carry its
    value. A string compared with a date or time is refused: the two are never equal.
    """
    for operand, other_operand in ((left, right), (right, left)):
        if operand.type.name not in ("date", "datetime"):
            continue
        if isinstance(other_operand, Parameter) and other_operand.type.name == "any":
            parameter_type = DATETIME if operand.type.name == "datetime" else DATE
            context.declare_parameter(other_operand.name, parameter_type)
            typed_parameter = Parameter(other_operand.name, type=parameter_type, span=other_operand.span)
            return (operand, typed_parameter) if operand is left else (typed_parameter, operand)
        if other_operand.type.name == "string":
            example = (isinstance(other_operand, Constant) and other_operand.value) or "2026-03-14"
            hint = f"write {operand.type.name}'{example}'"
            context.add_problem("Q202", f"a {operand.type.name} is never equal to a string", other_operand.span, hint)
            return left, right
    _warn_if_undecidable(context, operator, left, right)
    return left, right


def _warn_if_undecidable(context: BindingContext, operator: str, left: Expression, right: Expression) -> None:
    """Warn about a comparison with null, and of types that are never equal or have no order."""
    if any(isinstance(each, Constant) and each.type.name == "null" for each in (left, right)):
        hint = "write x IS NULL or x IS NOT NULL"
        context.add_warning("Q912", "a comparison with null is never true", left.span.through(right.span), hint)
        return
    names = {"number" if each.type.name in ("integer", "float") else each.type.name for each in (left, right)}
    if names & {"any", "null"}:
        return
    if "string" in names and names.intersection(TIME_TYPES):
        message, hint = "a string is compared with a time, which works only if it is in ISO 8601", "convert the string"
    elif len(names) > 1:
        message = f"{describe_type(left.type)} and {describe_type(right.type)} are never equal and have no order"
        hint = next((hint for types, hint in _CONVERSION_HINTS if types <= names), "convert one of them")
    elif operator not in ("=", "<>") and names & _TYPES_WITHOUT_ORDER:
        message = f"{describe_type(left.type)} has no order, so this comparison is never true"
        hint = (
            "compare dates and times: a < b + duration'P30D'" if names == {"duration"} else "compare a property of it"
        )
    else:
        return
    context.add_warning("Q912", message, left.span.through(right.span), hint)


_TYPES_WITHOUT_ORDER = frozenset({"duration", "map", "node", "relation", "path"})
"""Types whose values can only be compared for equality. Months have no fixed length, and so durations have no order."""
_CONVERSION_HINTS = (
    ({"date", "datetime"}, "convert the date with datetime(…)"),
    ({"list"}, "write x IN list to look for a member"),
    ({"number", "string"}, "convert one of them: toInteger(x), toFloat(x), toString(x)"),
)
"""What to write instead of a comparison of these types."""


def check_membership(context: BindingContext, value: Expression, members: Expression) -> tuple[Expression, Expression]:
    """Check both sides of IN like those of a comparison, and return them."""
    members = as_list(context, members, value.type.as_nullable() if value.type.name in ("date", "datetime") else ANY)
    member_type = members.type.member
    if member_type is None or member_type.name == "any":
        return value, members
    value, _ = check_comparison(context, "=", value, Constant(None, type=member_type, span=members.span))
    return value, members


def as_list(context: BindingContext, members: Expression, member_type: Type = ANY) -> Expression:
    """Return the operand of UNWIND, IN or FOREACH. A parameter without a type becomes a list of `member_type`."""
    if isinstance(members, Parameter) and members.type.name == "any":
        value_type = list_of(member_type)
        context.declare_parameter(members.name, value_type)
        return Parameter(members.name, type=value_type, span=members.span)
    return members


def check_count(context: BindingContext, clause_name: str, count: Expression) -> None:
    """Check that SKIP or LIMIT has a non-negative integer."""
    if not fits_type(count.type, "integer"):
        context.add_problem("Q201", f"{clause_name} takes a whole number, not {describe_type(count.type)}", count.span)
    elif isinstance(count, Constant) and isinstance(count.value, int) and count.value < 0:
        context.add_problem("Q201", f"{clause_name} cannot be negative", count.span)


def check_time(context: BindingContext, clause_name: str, time: Expression) -> None:
    """Check that a clause such as AS OF has a date, a time or a string."""
    if not fits_type(time.type, "string|temporal"):
        message = f"{clause_name} takes a date or a time, not {describe_type(time.type)}"
        context.add_problem("Q201", message, time.span, "such as datetime'2026-03-14T09:00:00Z'")


def check_span(context: BindingContext, span: Expression) -> None:
    """Check the value of a VALID DURING that has both its ends in one value."""
    if not fits_type(span.type, "list|map"):
        message = f"VALID DURING takes two times, not {describe_type(span.type)}"
        context.add_problem("Q201", message, span.span, "VALID DURING a TO b, [a, b] or {from: a, to: b}")


def boolean_type(*operands: Type) -> Type:
    """Return the type of a boolean result, which is nullable if an operand is."""
    return BOOLEAN if any(operand.nullable for operand in operands) else BOOLEAN.as_non_null()


def describe_type(value_type: Type) -> str:
    """Return the name of the type with its article, as in "an integer"."""
    name = str(value_type)
    return name if name == "null" else f"{'an' if name[0] in 'aeiou' else 'a'} {name}"
