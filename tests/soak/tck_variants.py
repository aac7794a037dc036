"""Run openCypher's conformance scenarios in equivalent forms. The verdicts must be the same.

`LiteralsAsParameters` passes every literal of a query as a parameter, so that its value is unknown during compilation.
`LiteralsAsProperties` stores the literals as properties of a node that the query matches first, to test conditions on
stored values. Both also test the printer.
"""

from collections.abc import Callable, Mapping
from dataclasses import Field, fields, replace
from typing import Any

from engine.database.query.queries import QueryResult
from engine.model.commands import AddItem
from memql.errors import Refusal
from memql.functions import AGGREGATES
from memql.syntax import ast
from memql.syntax.parser import parse_statement
from memql.syntax.printer import print_tree
from memql.types.plain_nodes import PLAIN_KIND
from tests.soak.tck_adapter import MemQL

LiteralReplacement = Callable[[ast.Literal], ast.Expression]
_UNCHANGED_FIELDS = frozenset({"span", "keys", "skip", "limit", "hops"})
"""Fields of syntax nodes without expressions, or without expressions that may depend on a row."""


class LiteralsAsParameters(MemQL):
    """Literals become parameters. Equal literals become the same parameter, so that equal columns stay equal."""

    name = "memql, literals as parameters"
    strict_errors = False

    def run_query(self, query: str, params: Mapping[str, Any]) -> QueryResult | Refusal:
        names: dict[tuple[type, object], str] = {}

        def to_parameter(literal: ast.Literal) -> ast.Expression:
            return ast.Parameter(names.setdefault((type(literal.value), literal.value), f"literal_{len(names)}"))

        statement = parse_statement(query)
        if isinstance(statement, Refusal):
            return statement
        new_query = print_tree(_replace_literals(statement, to_parameter))
        return super().run_query(new_query, {**params, **{name: value for (_, value), name in names.items()}})


class LiteralsAsProperties(MemQL):
    """Literals become properties of one node, which is matched where it is needed. Only for queries without a graph:
    their own patterns would also match this node."""

    name = "memql, literals as properties"
    strict_errors = False

    def run_query(self, query: str, params: Mapping[str, Any]) -> QueryResult | Refusal:
        statement = parse_statement(query)
        if isinstance(statement, Refusal):
            return statement
        properties: dict[str, Any] = {}
        parts = tuple(
            replace(part, clauses=_move_literals_to_node(part.clauses, properties)) for part in statement.query.parts
        )
        if properties:
            result = self.tenant.write_sync(
                AddItem(kind=PLAIN_KIND, labels=("Literals",), properties=properties), self._principal
            )
            if isinstance(result, Refusal):
                return super().run_query(query, params)
        return super().run_query(print_tree(replace(statement, query=replace(statement.query, parts=parts))), params)


def _move_literals_to_node(clauses: tuple[ast.Clause, ...], properties: dict[str, Any]) -> tuple[ast.Clause, ...]:
    """Replace literals by properties of a node, and add a MATCH of that node before the first clause that needs it.
    Collects the literals in `properties`."""
    new_clauses: list[ast.Clause] = []
    literals_variable = ""
    for index, clause in enumerate(clauses):
        variable = literals_variable or f"literals_{index}"

        def to_property(literal: ast.Literal, variable: str = variable) -> ast.Expression:
            name = f"p{len(properties)}"
            properties[name] = literal.value
            return ast.Property(ast.Name(variable), name)

        count = len(properties)
        new_clause = _replace_in_clause(clause, to_property)
        if len(properties) > count and not literals_variable:
            pattern = ast.PathPattern((ast.NodePattern(ast.Name(variable), ast.Label("Literals")),), ())
            new_clauses.append(ast.Match((pattern,)))
            literals_variable = variable
        new_clauses.append(new_clause)
        if isinstance(clause, ast.With):
            literals_variable = ""
    return tuple(new_clauses)


def _replace_in_clause(clause: ast.Clause, replacement: LiteralReplacement) -> ast.Clause:
    """Replace the literals of a clause by expressions that depend on a row, where these are allowed.

    They are not allowed next to an aggregate, or after an aggregate or DISTINCT. A clause with `*` stays unchanged,
    because it would also return the node.
    """
    if not isinstance(clause, ast.With | ast.Return):
        return _replace_literals(clause, replacement)  # type: ignore[no-any-return]
    projection = clause.projection
    if projection.star:
        return clause
    if any(map(_has_aggregate, projection.items)):
        items = tuple(_replace_in_aggregates(item, replacement) for item in projection.items)
        return replace(clause, projection=replace(projection, items=items))
    if projection.distinct:
        return replace(clause, projection=replace(projection, items=_replace_literals(projection.items, replacement)))
    return _replace_literals(clause, replacement)  # type: ignore[no-any-return]


def _has_aggregate(tree: Any) -> bool:
    if isinstance(tree, ast.CountAll) or (isinstance(tree, ast.Call) and tree.name.lower() in AGGREGATES):
        return True
    children = (
        tree if isinstance(tree, tuple) else [getattr(tree, each.name) for each in _fields_with_expressions(tree)]
    )
    return any(map(_has_aggregate, children))


def _replace_in_aggregates(tree: Any, replacement: LiteralReplacement) -> Any:
    if isinstance(tree, ast.Call) and tree.name.lower() in AGGREGATES:
        return replace(tree, arguments=(_replace_literals(tree.arguments[0], replacement), *tree.arguments[1:]))
    if isinstance(tree, tuple):
        return tuple(_replace_in_aggregates(each, replacement) for each in tree)
    changes = {
        each.name: _replace_in_aggregates(getattr(tree, each.name), replacement)
        for each in _fields_with_expressions(tree)
    }
    return replace(tree, **changes) if changes else tree


def _fields_with_expressions(tree: Any) -> list[Field[Any]]:
    return (
        [each for each in fields(tree) if each.name not in _UNCHANGED_FIELDS]
        if isinstance(tree, ast.SyntaxNode)
        else []
    )


def _replace_literals(tree: Any, replacement: LiteralReplacement) -> Any:
    """Replace all literals of a syntax tree, except where only a literal is allowed."""
    if isinstance(tree, ast.Literal):
        return tree if tree.value is None else replacement(tree)
    if isinstance(tree, tuple):
        return tuple(_replace_literals(each, replacement) for each in tree)
    changes = {
        each.name: _replace_literals(getattr(tree, each.name), replacement) for each in _fields_with_expressions(tree)
    }
    return replace(tree, **changes) if changes else tree
