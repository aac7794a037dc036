"""Evaluate the expressions that are needed before anything is sent: names of files, and values of `:param`."""

from collections.abc import Mapping
from typing import Any

from memql.syntax import ast
from server.cli.scripts.source import SourceText


def evaluate_constant(
    source: SourceText, expression: ast.Expression, params: Mapping[str, Any], variables: Mapping[str, ast.Expression]
) -> Any:
    """Return the value of literals, parameters and `variables`, or of strings joined by `+`. Raise `ScriptError` for
    any other expression."""

    def evaluate(part: ast.Expression) -> Any:
        match part:
            case ast.Literal(value=value):
                return value
            case ast.Unary(operator="-", operand=ast.Literal(value=int() | float() as number)):
                return -number
            case ast.ListLiteral(members=members):
                return [evaluate(member) for member in members]
            case ast.MapLiteral(entries=entries):
                return {key: evaluate(entry) for key, entry in entries}
            case ast.Parameter(name=name):
                if name not in params:
                    hint = f"give it with --param {name}=VALUE"
                    raise source.create_error("NO_PARAMETER", f"`${name}` has no value", part.span, hint)
                return params[name]
            case ast.Name(name=name) if name in variables:
                return evaluate_constant(source, variables[name], params, {})
            case ast.Binary(operator="+" | "||"):
                left, right = evaluate(part.left), evaluate(part.right)
                if isinstance(left, str) and isinstance(right, str):
                    return left + right
        hint = "write a literal, a parameter, or strings joined by +"
        raise source.create_error("NOT_CONSTANT", "this value must be known before the script runs", part.span, hint)

    return evaluate(expression)
