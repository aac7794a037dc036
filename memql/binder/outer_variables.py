"""Decide what a name in a pattern means if a WITH of its subquery has left out an outer variable of that name.

It is the outer variable, as in Neo4j. Where that would be an error, it is a new one, with a warning: the stored
texts of `@cypher`, saved queries and retention rules may rely on that.

    WITH 'Ada' AS n, o RETURN COUNT { WITH 1 AS x MATCH (o)-->(n) }     `o` is the outer node, and `n` a new one
"""

from collections.abc import Iterator, Sequence
from dataclasses import replace

from memql.binder.paths import variable_names
from memql.binder.scope import BindingContext, VariableScope
from memql.syntax import ast


def resolve_outer_names(
    context: BindingContext, scope: VariableScope, paths: Sequence[ast.PathPattern]
) -> VariableScope:
    """Return the scope in which to bind these paths."""
    if not scope.unlisted_names:
        return scope
    for path in paths:
        for name, type_name in _list_uses(path):
            scope = _resolve_name(context, scope, name, type_name)
    return scope


def resolve_searched_name(context: BindingContext, scope: VariableScope, search: ast.Search) -> VariableScope:
    """Return the scope in which to bind a SEARCH. Only a new variable can have a time of its own."""
    return _resolve_name(context, scope, search.variable, "" if search.times else "node")


def can_refer(scope: VariableScope, name: ast.Name, type_name: str) -> bool:
    """Return whether `name` is a variable that may have this type."""
    variable = scope.variables.get(name.name)
    accepted_types = (type_name, "any", "null") if type_name == "node" else (type_name, "any")
    return variable is not None and variable.type.name in accepted_types


def _list_uses(path: ast.PathPattern) -> Iterator[tuple[ast.Name, str]]:
    """Yield the names in a path, each with the type that it needs; an empty one where it must be new."""
    is_selected = path.selector is not None and path.selector.method != "all"
    if path.variable:
        yield path.variable, ""

    for index, node in enumerate(path.nodes):
        is_inner = 0 < index < len(path.nodes) - 1
        if node.variable:
            yield node.variable, "" if is_selected and is_inner else "node"

    for relation in path.relations:
        if isinstance(relation, ast.GroupPattern):
            yield from ((name, "") for name in variable_names(relation.path))
        elif relation.variable and relation.repetition:
            yield relation.variable, "list"
        elif relation.variable:
            yield relation.variable, "" if is_selected else "relation"


def _resolve_name(context: BindingContext, scope: VariableScope, name: ast.Name, type_name: str) -> VariableScope:
    if name.name not in scope.unlisted_names:
        return scope
    if not type_name or not can_refer(scope, name, type_name):
        return context.hide_outer_variable(scope, name)

    # The pattern may name other kinds than the enclosing query, and read their properties.
    variable = scope.variables[name.name]
    return scope.with_variables(replace(variable, type=replace(variable.type, kinds=None)))
