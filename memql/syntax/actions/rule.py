"""Register the actions of grammar rules, and find parts of a rule.

A part is the result of another rule, or a token. Some mistakes cannot be expressed in the grammar, such as a number
that is too large: actions raise `InvalidSyntaxError` for them, which the parser turns into a refusal.
"""

from collections.abc import Callable, Sequence
from dataclasses import dataclass
from typing import Any

from memql.errors import Problem, Span
from memql.syntax import ast
from memql.syntax.lexer import Token

RuleResult = Any
"""The result of a rule. Its type depends on the grammar."""
Action = Callable[[list[RuleResult], Span], RuleResult]
ACTIONS: dict[str, Action] = {}
LABELS = (ast.Label, ast.AnyLabel, ast.LabelNegation, ast.LabelOperation)


class InvalidSyntaxError(Exception):
    """The text fits the grammar but is invalid."""

    def __init__(self, problem: Problem) -> None:
        self.problem = problem


def syntax_error(code: str, message: str, hint: str, span: Span) -> InvalidSyntaxError:
    """Return the exception for a problem at `span`."""
    return InvalidSyntaxError(Problem(code, message, hint=hint, span=span))


@dataclass(frozen=True, slots=True)
class WhereClause:
    """The condition of a WHERE, to tell it from other expressions among the parts."""

    condition: ast.Expression


@dataclass(frozen=True, slots=True)
class Role:
    """A part with a name, by which the rule above finds it."""

    role: str
    value: Any


def action(*names: str) -> Callable[[Action], Action]:
    """Register the decorated function for these rules, or for the rule that has the function's name."""

    def register(function: Action) -> Action:
        for name in names or (function.__name__.rstrip("_"),):
            ACTIONS[name] = function
        return function

    return register


def register_roles(*names: str) -> None:
    """Register rules that only give a name to their last part."""
    for name in names:
        ACTIONS[name] = lambda parts, span, name=name: Role(name, parts[-1])  # type: ignore[misc]


def find_part[T](parts: Sequence[RuleResult], part_type: type[T]) -> T | None:
    """Return the first part of this type."""
    return next((part for part in parts if isinstance(part, part_type)), None)


def labels_of(parts: Sequence[RuleResult]) -> ast.LabelExpression | None:
    return next((part for part in parts if isinstance(part, LABELS)), None)


def properties_of(parts: Sequence[RuleResult]) -> ast.MapLiteral | ast.Parameter | None:
    return next((part for part in parts if isinstance(part, ast.MapLiteral | ast.Parameter)), None)


def where_condition(parts: Sequence[RuleResult]) -> ast.Expression | None:
    clause = find_part(parts, WhereClause)
    return clause.condition if clause else None


def role_value(parts: Sequence[RuleResult], name: str) -> Any:
    """Return the value of the part with this name."""
    return next((part.value for part in parts if isinstance(part, Role) and part.role == name), None)


def has_token(parts: Sequence[RuleResult], terminal: str) -> bool:
    """Whether the parts contain a token of this terminal."""
    return any(isinstance(part, Token) and part.type == terminal for part in parts)
