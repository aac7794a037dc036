"""The actions of expressions, from operators down to names and literals."""

import re
from collections.abc import Sequence
from dataclasses import replace
from typing import Literal, cast

from memql.errors import Span
from memql.syntax import ast
from memql.syntax.actions.rule import ACTIONS, Action, Role, RuleResult, action, role_value, syntax_error
from memql.syntax.lexer import Token
from memql.types.values import check_printable

_QUANTIFIERS = frozenset({"all", "any", "none", "single"})
_ESCAPES = {"b": "\b", "f": "\f", "n": "\n", "r": "\r", "t": "\t"}
_ESCAPE = re.compile(r"\\(u[0-9A-Fa-f]{4}|U[0-9A-Fa-f]{8}|.)", re.DOTALL)
_PARAMETER = re.compile(r"\$(`[^`]+`|\w+)(?:\s*::\s*(\w+)(\s*\[\s*\])?\s*(\?)?)?\Z")


# Operators


def _boolean_action(operator: Literal["AND", "OR", "XOR"]) -> Action:
    return lambda parts, span: ast.BooleanOperation(operator, tuple(parts), span=span)


def _binary_action(operator: str) -> Action:
    return lambda parts, span: ast.Binary(operator, parts[0], parts[1], span=span)


def _unary_action(operator: str) -> Action:
    return lambda parts, span: ast.Unary(operator, parts[0], span=span)


for rule, word in {"or": "OR", "xor": "XOR", "and": "AND"}.items():
    ACTIONS[rule] = _boolean_action(cast(Literal["AND", "OR", "XOR"], word))
for rule, word in {
    "starts_with": "STARTS WITH", "ends_with": "ENDS WITH", "contains": "CONTAINS", "in": "IN", "like": "=~",
    "add": "+", "subtract": "-", "concatenate": "||", "multiply": "*", "divide": "/", "remainder": "%", "raise": "^",
}.items():  # fmt: skip
    ACTIONS[rule] = _binary_action(word)
for rule, word in {"not": "NOT", "positive": "+", "is_null": "IS NULL", "is_not_null": "IS NOT NULL"}.items():
    ACTIONS[rule] = _unary_action(word)
for rule, word in {
    "equal": "=", "unequal": "<>", "less": "<", "at_most": "<=", "greater": ">", "at_least": ">=",
}.items():  # fmt: skip
    ACTIONS[rule] = lambda parts, span, word=word: word  # type: ignore[misc]


@action()
def compare(parts: list[RuleResult], span: Span) -> RuleResult:
    return ast.Comparison(tuple(parts[1::2]), tuple(parts[::2]), span=span)


@action()
def negative(parts: list[RuleResult], span: Span) -> RuleResult:
    """Make the sign a part of the literal: the smallest 64-bit integer has no positive counterpart."""
    operand = parts[0]
    value = operand.value if isinstance(operand, ast.Literal) else None
    if isinstance(value, int | float) and not isinstance(value, bool) and value >= 0:
        return ast.Literal(-value, span=span)
    return ast.Unary("-", operand, span=span)


# Access and calls


ACTIONS["property"] = lambda parts, span: ast.Property(parts[0], parts[1].name, span=span)
ACTIONS["index"] = lambda parts, span: ast.Index(parts[0], parts[1], span=span)
ACTIONS["slice"] = lambda parts, span: ast.Slice(parts[0], parts[1], parts[2], span=span)
ACTIONS["slice_from"] = lambda parts, span: ast.Slice(parts[0], parts[1], None, span=span)
ACTIONS["slice_to"] = lambda parts, span: ast.Slice(parts[0], None, parts[1], span=span)
ACTIONS["slice_all"] = lambda parts, span: ast.Slice(parts[0], None, None, span=span)
ACTIONS["bracketed"] = lambda parts, span: parts[0]
ACTIONS["count_all"] = lambda parts, span: ast.CountAll(span=span)
ACTIONS["args"] = lambda parts, span: tuple(parts)
ACTIONS["no_arguments"] = lambda parts, span: Role("plain", ())
ACTIONS["plain_arguments"] = lambda parts, span: Role("plain", parts[0])
ACTIONS["distinct_arguments"] = lambda parts, span: Role("distinct", parts[1])
ACTIONS["quantifier_arguments"] = lambda parts, span: Role("quantified", tuple(parts))
ACTIONS["reduce_arguments"] = lambda parts, span: Role("reduce", (*parts[0], parts[1]))


@action()
def labelled(parts: list[RuleResult], span: Span) -> RuleResult:
    operand, labels = parts
    if isinstance(operand, ast.LabelTest):
        return ast.LabelTest(
            operand.operand, ast.LabelOperation("&", (operand.labels, labels), span=labels.span), span=span
        )
    return ast.LabelTest(operand, labels, span=span)


@action()
def method(parts: list[RuleResult], span: Span) -> RuleResult:
    """A call with a dot in the function's name, such as `date.truncate(…)`."""
    namespace, name, arguments = parts
    words = [name.name]
    while isinstance(namespace, ast.Property):
        words.insert(0, namespace.name)
        namespace = namespace.operand
    if not isinstance(namespace, ast.Name):
        message = "a function is called by its name"
        raise syntax_error("Q006", message, f"write {name.name}(…) around the value", name.span)
    return create_call(".".join([namespace.name, *words]), arguments, span)


def create_call(name: str, arguments: Role, span: Span) -> ast.Expression:
    """Return the call of a function, or the quantifier or `reduce` that it stands for."""
    match arguments.role:
        case "quantified":
            if name.lower() not in _QUANTIFIERS:
                hint = "only all, any, none and single have a condition; otherwise filter a list: [x IN list WHERE …]"
                raise syntax_error("Q006", f"`{name}` cannot have a WHERE", hint, span)
            variable, source = _split_membership(arguments.value[0], f"{name.lower()}(x IN list WHERE …)")
            return ast.Quantifier(name.lower(), variable, source, arguments.value[1], span=span)
        case "reduce":
            return _create_reduce(name, arguments.value, span)
        case _ if name.lower() in _QUANTIFIERS:
            hint = f"write {name.lower()}(x IN list WHERE condition)"
            raise syntax_error("Q006", f"`{name}` needs a condition", hint, span)
    return ast.Call(name, arguments.value, arguments.role == "distinct", span=span)


def _create_reduce(name: str, arguments: tuple[ast.Expression, ...], span: Span) -> ast.Reduce:
    example = "reduce(total = 0, x IN list | total + x)"
    start = arguments[0]
    if (
        name.lower() == "reduce"
        and len(arguments) == 3
        and isinstance(start, ast.Comparison)
        and start.operators == ("=",)
    ):
        total, value = start.operands
        if isinstance(total, ast.Name):
            variable, source = _split_membership(arguments[1], example)
            return ast.Reduce(total, value, variable, source, arguments[2], span=span)
    raise syntax_error("Q006", "invalid arguments of reduce", f"write {example}", span)


def _split_membership(syntax: ast.Expression, example: str) -> tuple[ast.Name, ast.Expression]:
    """Return the variable and the list of `variable IN list`."""
    if isinstance(syntax, ast.Binary) and syntax.operator == "IN" and isinstance(syntax.left, ast.Name):
        return syntax.left, syntax.right
    raise syntax_error("Q006", "`variable IN list` is expected here", f"write {example}", syntax.span)


@action()
def path_value(parts: list[RuleResult], span: Span) -> RuleResult:
    """The path variable of `[p = (a)-->(b) | p]`. In other places the binder refuses it."""
    variable, pattern = parts
    if not isinstance(variable, ast.Name):
        raise syntax_error("Q006", "a pattern cannot be compared", "use EXISTS { … } to test for it", span)
    return replace(pattern, paths=(replace(pattern.paths[0], variable=variable, span=span),), span=span)


# Lists, maps, CASE


@action("list")
def list_(parts: list[RuleResult], span: Span) -> RuleResult:
    members = parts[0]
    single_member = members[0] if len(members) == 1 else None
    if (
        isinstance(single_member, ast.Binary)
        and single_member.operator == "IN"
        and isinstance(single_member.left, ast.Name)
    ):
        return ast.ListComprehension(single_member.left, single_member.right, span=span)
    return ast.ListLiteral(members, span=span)


def _comprehension(parts: Sequence[RuleResult], where: RuleResult, element: RuleResult, span: Span) -> RuleResult:
    head = parts[0]
    if isinstance(head, ast.Comparison) and head.operators == ("=",) and element is not None:
        variable_name, value = head.operands
        if isinstance(variable_name, ast.Name) and isinstance(value, ast.PathValue):
            return ast.PatternComprehension(replace(value.path, variable=variable_name), where, element, span=span)
    if isinstance(head, ast.PatternSubquery) and head.bare:
        if element is None:
            raise syntax_error("Q006", "a pattern comprehension needs a result", "such as [(a)-->(b) | b.name]", span)
        return ast.PatternComprehension(head.paths[0], where, element, span=span)
    variable, source = _split_membership(parts[0], "[x IN list WHERE condition | x]")
    return ast.ListComprehension(variable, source, where, element, span=span)


ACTIONS["empty_list"] = lambda parts, span: ast.ListLiteral((), span=span)
ACTIONS["filtered"] = lambda parts, span: _comprehension(parts, parts[1], None, span)
ACTIONS["mapped"] = lambda parts, span: _comprehension(parts, None, parts[1], span)
ACTIONS["filtered_mapped"] = lambda parts, span: _comprehension(parts, parts[1], parts[2], span)
ACTIONS["map"] = lambda parts, span: ast.MapLiteral(*_entries(parts), span=span)
ACTIONS["entry"] = lambda parts, span: Role("entry", (parts[0].name, parts[1], parts[0].span))
ACTIONS["own_property"] = lambda parts, span: Role("entry", (parts[0].name, None, parts[0].span))
ACTIONS["all_properties"] = lambda parts, span: Role("entry", ("*", None, span))
ACTIONS["variable_entry"] = lambda parts, span: Role("entry", (parts[0].name, parts[0], parts[0].span))


def _entries(parts: Sequence[RuleResult]) -> tuple[RuleResult, tuple[Span, ...]]:
    """Return the entries of a map, and the places of their names."""
    return tuple(part.value[:2] for part in parts), tuple(part.value[2] for part in parts)


@action()
def map_projection(parts: list[RuleResult], span: Span) -> RuleResult:
    return ast.MapProjection(parts[0], *_entries(parts[1:]), span=span)


@action("searched_case", "simple_case")
def case(parts: list[RuleResult], span: Span) -> RuleResult:
    first = parts[0]
    branches = tuple(part for part in parts if isinstance(part, ast.Branch))
    subject = None if isinstance(first, ast.Branch) else first
    return ast.Case(subject, branches, role_value(parts, "otherwise"), span=span)


ACTIONS["branch"] = lambda parts, span: ast.Branch(parts[0], parts[1], span=span)


# Words and literals


@action("variable", "name", "alias")
def name(parts: list[RuleResult], span: Span) -> RuleResult:
    if isinstance(parts[0], ast.Name):
        return parts[0]
    text = parts[0].text
    return ast.Name(text[1:-1].replace("``", "`") if text[0] == "`" else text, span=span)


@action()
def integer(parts: list[RuleResult], span: Span) -> RuleResult:
    """An integer literal. 2^63 is valid only after a minus; the binder refuses it elsewhere."""
    return ast.Literal(parse_integer(parts[0], 2**63), span=span)


def parse_integer(token: Token, maximum: int = 2**63 - 1) -> int:
    """Return the value of an integer token, which may be hexadecimal or octal."""
    text, base = token.text.lower(), {"0x": 16, "0o": 8}.get(token.text[:2].lower(), 10)
    digits = text[0 if base == 10 else 2 :].lstrip("0") or "0"
    # Python refuses to convert thousands of digits.
    value = int(digits, base) if len(digits) < 30 else maximum + 1
    if value > maximum:
        raise syntax_error("Q007", "this number does not fit in 64 bits", "write it as a float: 1.0e30", token.span)
    return value


@action("float")
def float_(parts: list[RuleResult], span: Span) -> RuleResult:
    value = float(parts[0].text)
    if value == float("inf"):
        raise syntax_error("Q007", "this number is too large for a float", "", span)
    return ast.Literal(value, span=span)


@action()
def string(parts: list[RuleResult], span: Span) -> RuleResult:
    text = _ESCAPE.sub(lambda match: _unescape(match, span), parts[0].text[1:-1])
    if mismatch := check_printable(text):
        raise syntax_error("Q003", f"this string contains a {mismatch.message}", "remove it", span)
    return ast.Literal(text, span=span)


def _unescape(match: re.Match[str], span: Span) -> str:
    code = match[1]
    if code[0] in "uU" and len(code) > 1:
        number = int(code[1:], 16)
        if number > 0x10FFFF:
            raise syntax_error("Q003", f"\\{code} is not a character", "the last one is \\U0010FFFF", span)
        return chr(number)
    if code in _ESCAPES:
        return _ESCAPES[code]
    if code in "\\'\"`":
        return code
    raise syntax_error("Q003", f"unknown escape sequence \\{code}", "for a backslash write \\\\", span)


@action()
def time(parts: list[RuleResult], span: Span) -> RuleResult:
    type_name, _, text = parts[0].text.partition("'")
    return ast.TemporalLiteral(cast(ast.TemporalTypeName, type_name.lower()), text[:-1], span=span)


ACTIONS["true"] = lambda parts, span: ast.Literal(True, span=span)
ACTIONS["false"] = lambda parts, span: ast.Literal(False, span=span)
ACTIONS["null"] = lambda parts, span: ast.Literal(None, span=span)


@action()
def parameter(parts: list[RuleResult], span: Span) -> RuleResult:
    match = _PARAMETER.match(parts[0].text)
    assert match is not None
    parameter_name, type_name, is_list, optional = match.groups()
    type_ = type_name.lower() + ("[]" if is_list else "") if type_name else ""
    return ast.Parameter(parameter_name.strip("`"), type_, bool(optional), span=span)
