"""Expressions of a bound query as MemQL text, and a bound query as an indented tree."""

from collections.abc import Iterator, Sequence
from dataclasses import fields, is_dataclass
from datetime import datetime
from typing import Any

from memql import ir
from memql.ir import Expression, Variable
from memql.syntax import ast
from memql.syntax.quoting import labels_text, quote_member, quote_string
from memql.types.temporal import TEMPORAL_TYPES, from_python, type_name
from memql.types.values import iso, micros


def name_of(variable: Variable) -> str:
    """Return the name of a variable; one without a name is shown by its number."""
    return variable.name or f"_{abs(variable.number)}"


_PRECEDENCE = {"OR": 1, "XOR": 2, "AND": 3, "NOT": 4, "IN": 6, "+": 7, "-": 7, "||": 7, "*": 8, "/": 8, "%": 8, "^": 9}


def as_text(expression: Expression, level: int = 0) -> str:
    """Return an expression as MemQL text, in brackets if it binds less tightly than `level`."""
    match expression:
        case ir.Constant(value=value):
            return _value_text(value)
        case ir.Parameter(name=name):
            return f"${name}"
        case ir.Local(variable=variable):
            return name_of(variable)
        case ir.Property(operand=of, name=name) | ir.StateValue(operand=of, name=name):
            return f"{as_text(of, 11)}.{quote_member(name)}"
        case ir.LabelTest(operand=of, labels=labels):
            return f"{as_text(of, 11)}:{labels_text(labels)}"
        case ir.Comparison(operator=operator, left=left, right=right):
            return _with_brackets(f"{as_text(left, 6)} {operator} {as_text(right, 6)}", 5, level)
        case ir.BooleanOperation(operator="NOT", operands=(operand,)):
            return _with_brackets(f"NOT {as_text(operand, 4)}", 4, level)
        case ir.BooleanOperation(operator=operator, operands=operands):
            own_level = _PRECEDENCE[operator]
            return _with_brackets(
                f" {operator} ".join(as_text(each, own_level + 1) for each in operands), own_level, level
            )
        case ir.Call():
            return _call_text(expression, level)
        case ir.AggregateCall(function=function, operand=operand, distinct=distinct, second=second):
            inside = "*" if operand is None else f"{'DISTINCT ' if distinct else ''}{as_text(operand)}"
            inside += f", {as_text(second)}" if second is not None else ""
            return f"{function}({inside})"
        case ir.Case(branches=branches, default=otherwise):
            parts = [f"WHEN {as_text(when)} THEN {as_text(then)}" for when, then in branches]
            parts += [f"ELSE {as_text(otherwise)}"] if otherwise is not None else []
            return f"CASE {' '.join(parts)} END"
    return _compound_text(expression)


def _call_text(call: ir.Call, level: int) -> str:
    arguments = call.arguments
    if call.function in ("IS NULL", "IS NOT NULL"):
        return _with_brackets(f"{as_text(arguments[0], 6)} {call.function}", 6, level)
    if call.function in ("negative", "positive"):
        return _with_brackets(f"{'-' if call.function == 'negative' else '+'}{as_text(arguments[0], 11)}", 10, level)
    if not call.function[0].isalpha() or (call.function.isupper() and len(arguments) == 2):
        own_level = _PRECEDENCE.get(call.function, 6)
        return _with_brackets(
            f"{as_text(arguments[0], own_level)} {call.function} {as_text(arguments[1], own_level + 1)}",
            own_level,
            level,
        )
    return f"{call.function}({', '.join(as_text(each) for each in arguments)})"


def _compound_text(expression: Expression) -> str:
    match expression:
        case ir.ListLiteral(members=members):
            return f"[{', '.join(as_text(value) for value in members)}]"
        case ir.MapLiteral(entries=entries):
            return f"{{{', '.join(f'{quote_member(name)}: {as_text(value)}' for name, value in entries)}}}"
        case ir.MapProjection(operand=of, all_properties=all_properties, entries=entries):
            parts = ([".*"] if all_properties else []) + [
                f"{quote_member(name)}: {as_text(value)}" for name, value in entries
            ]
            return f"{as_text(of)} {{{', '.join(parts)}}}"
        case ir.Index(operand=of, index=at):
            return f"{as_text(of, 11)}[{as_text(at)}]"
        case ir.Slice(operand=of, first=first, last=last):
            from_text, to_text = (as_text(value) if value is not None else "" for value in (first, last))
            return f"{as_text(of, 11)}[{from_text}..{to_text}]"
        case ir.ListComprehension(variable=variable, source=source, where=where, element=value):
            where_text = f" WHERE {as_text(where)}" if where is not None else ""
            value_text = f" | {as_text(value)}" if value is not None else ""
            return f"[{name_of(variable)} IN {as_text(source)}{where_text}{value_text}]"
        case ir.Quantifier(quantifier=quantifier, variable=variable, source=source, where=where):
            return f"{quantifier}({name_of(variable)} IN {as_text(source)} WHERE {as_text(where)})"
        case ir.Reduce(total=total, start=start, variable=variable, source=source, step=step):
            loop = f"{name_of(variable)} IN {as_text(source)} | {as_text(step)}"
            return f"reduce({name_of(total)} = {as_text(start)}, {loop})"
        case ir.PatternSubquery(operation=operation) | ir.Subquery(operation=operation):
            return f"{operation.upper()} {{ … }}"
        case ir.VersionOverlap(versions=versions):
            return f"{', '.join(map(as_text, versions))} known at the same time"
    raise AssertionError(f"{type(expression)} is no expression")


def _value_text(value: Any) -> str:
    if isinstance(value, str):
        return quote_string(value)
    if value is None or isinstance(value, bool):
        return {None: "null", True: "true", False: "false"}[value]
    if type(value) is datetime:
        return f"datetime'{iso(micros(value))}'"
    return f"{type_name(value)}'{from_python(value)}'" if type(value) in TEMPORAL_TYPES else repr(value)


def _with_brackets(inside: str, own_level: int, level: int) -> str:
    return f"({inside})" if own_level < level else inside


# A query as a tree


def bound_query_text(query: ir.Query) -> str:
    """Return a bound query as an indented tree."""
    return "\n".join(_tree(query, 0))


def _tree(value: Any, depth: int, name: str = "") -> Iterator[str]:
    """Iterate over the lines of any frozen value as an indented tree, with expressions on one line."""
    pad = "  " * depth + (f"{name}: " if name else "")
    if isinstance(value, ir.TypedExpression):
        yield f"{pad}{as_text(value)} :: {_type_text(value.type)}"  # type: ignore[arg-type]
    elif isinstance(value, Variable):
        yield f"{pad}{name_of(value)} :: {_type_text(value.type)}"
    elif is_dataclass(value) and not isinstance(value, ast.SyntaxNode):
        yield f"{pad}{type(value).__name__}"
        for part in (field for field in fields(value) if field.repr):
            yield from _tree(getattr(value, part.name), depth + 1, part.name)
    elif isinstance(value, tuple | frozenset) and value:
        yield f"{pad.rstrip()}" if name else f"{pad}-"
        for each in _as_sequence(value):
            yield from _tree(each, depth + 1)
    elif value is not None and value != () and value is not False:
        yield f"{pad}{value}"


def _as_sequence(value: Any) -> Sequence[Any]:
    return sorted(value, key=str) if isinstance(value, frozenset) else value


def _type_text(type_: Any) -> str:
    kinds = f"({'|'.join(sorted(type_.kinds))})" if type_.kinds else ""
    return f"{type_}{kinds}{'?' if type_.nullable else ''}"
