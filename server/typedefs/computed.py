"""Computed fields: the query that computes one for many nodes at once, and the check of its values."""

from collections.abc import Mapping, Sequence
from dataclasses import replace
from typing import Any

from engine.database.query.queries import compile_cached, execute
from engine.database.read.read_view import ReadView
from engine.model.state import ItemState
from engine.runtime.refusals import RefusedError, unwrap
from memql.catalog.catalog import Catalog
from memql.compiler import Store, compile_query
from memql.errors import Problem, Refusal, invalid
from memql.functions.function import describe_value
from memql.invalidation.footprint import compute_footprint
from memql.invalidation.matching import Footprint
from memql.syntax import ast
from memql.syntax.printer import print_tree
from memql.syntax.quoting import quote_member, quote_name
from server.typedefs.definitions import ComputedField, FieldType, NodeType, TypeDefinitions

CALLER = "caller"
"""The parameter of a statement that has the ID of its principal."""
COMPUTED_FIELD = "COMPUTED_FIELD"
VALUE = "value"
IDS = "_ids"
"""The parameter with the IDs of the nodes. No argument of a field begins with an underscore."""
_NODES_PER_QUERY = 1_000


def build_query(node: NodeType, field: ComputedField) -> str:
    return (
        f"UNWIND ${IDS} AS {IDS} MATCH (this:{quote_member(node.label)}) WHERE id(this) = {IDS} CALL (this) {{\n"
        f"{field.statement.rstrip().removesuffix(';')}\n}} RETURN {IDS}, {quote_name(field.column)}"
    )


def find_required_stores(node: NodeType, field: ComputedField) -> tuple[Store, ...]:
    """Return the stores that a read of the field has to wait for, in any tenant."""
    compiled = compile_query(build_query(node, field), Catalog(open=True))
    return ("texts", "vectors") if isinstance(compiled, Refusal) else compiled.required_stores


def find_footprint(node: NodeType, field: ComputedField, catalog: Catalog) -> Footprint:
    """Return what the field reads. The first of its items is `this`."""
    compiled = compile_cached(build_query(node, field), catalog)
    return Footprint(reads_everything=True) if isinstance(compiled, Refusal) else compute_footprint(compiled.query)


def compute_values(
    view: ReadView, types: TypeDefinitions, node: NodeType, field: ComputedField, states: Sequence[ItemState],
    arguments: Mapping[str, Any],
) -> dict[str, Any]:  # fmt: skip
    """Return the value of a field for these nodes by their IDs, with only what the view shows. Nodes in it are states.
    Raise `RefusedError` if the query fails, or returns what the field can't hold."""
    rows: dict[str, list[Any]] = {state.id: [] for state in states}
    ids = list(rows)
    full_name = f"{node.name}.{field.name}"
    compiled = compile_cached(build_query(node, field), view.catalog)
    # In stored definitions, a computed field may have an argument of this name. That comes first.
    if all(argument.name != CALLER for argument in field.arguments):
        arguments = {**arguments, CALLER: view.scope.principal.id}

    for start in range(0, len(ids), _NODES_PER_QUERY):
        parameters = {**arguments, IDS: ids[start : start + _NODES_PER_QUERY]}
        result = compiled if isinstance(compiled, Refusal) else execute(view, compiled, parameters)
        if isinstance(result, Refusal):
            raise RefusedError(restate_refusal(full_name, result))
        for id_, value in result.rows:
            rows[id_].append(value)
    values = {id_: join_rows(field, column) for id_, column in rows.items()}
    for value in values.values():
        check_value(types, full_name, field.type, value)
    return values


def evaluate_condition(view: ReadView, condition: ast.Expression, values: Sequence[Any]) -> list[bool | None]:
    """Return the result of a condition on the variable `VALUE` for each value. Raise `RefusedError` if it fails."""
    compiled = unwrap(
        compile_query(f"UNWIND $values AS {VALUE} RETURN {print_tree(condition)} AS result", view.catalog)
    )
    batches = (values[start : start + _NODES_PER_QUERY] for start in range(0, len(values), _NODES_PER_QUERY))
    return [result for batch in batches for (result,) in unwrap(execute(view, compiled, {"values": batch})).rows]


def join_rows(field: ComputedField, values: Sequence[Any]) -> Any:
    """Return the values of all rows for a list, else that of the first. A single null is an empty list."""
    if not field.type.is_list:
        return values[0] if values else None
    members = [member for value in values for member in (value if isinstance(value, list) else [value])]
    return [] if members == [None] else members


def check_value(types: TypeDefinitions, full_name: str, type_: FieldType, value: Any) -> None:
    """Raise `RefusedError` unless a field of this type can hold the value."""
    if not _has_type(types, type_, value):
        message = f"`{full_name}`: the query returned {_describe(value)}, which is no `{type_}`"
        raise RefusedError(invalid(COMPUTED_FIELD, message, "", "change the query, or the type of the field"))
    if result := types.results.get(type_.name):
        for entries in list_members(type_, [value]):
            for field in result.fields:
                check_value(types, f"{full_name}.{field.name}", field.type, entries.get(field.property))


def list_members(type_: FieldType, values: Sequence[Any]) -> list[Any]:
    """Return the values of a field, or the members of its lists, without nulls."""
    members = (member for value in values for member in value or ()) if type_.is_list else values
    return [member for member in members if member is not None]


def _has_type(types: TypeDefinitions, type_: FieldType, value: Any) -> bool:
    if not types.is_object(type_.name):
        return not _has_items(value) and types.constrain_value(type_).accepts(value)
    if value is None:
        return not type_.is_required
    if type_.is_list:
        member_type = FieldType(type_.name, type_.has_required_members)
        return isinstance(value, list) and all(_has_type(types, member_type, member) for member in value)
    if target := types.nodes.get(type_.name):
        return isinstance(value, ItemState) and target.label in (value.kind, *value.labels)
    return isinstance(value, dict)


def _has_items(value: Any) -> bool:
    if isinstance(value, list | dict):
        return any(map(_has_items, value.values() if isinstance(value, dict) else value))
    return type(value).__name__.endswith("State")


def _describe(value: Any) -> str:
    return "a node or a relation" if _has_items(value) else describe_value(value)


def restate_refusal(full_name: str, refusal: Refusal) -> Refusal:
    return replace(refusal, problems=tuple(restate_problem(full_name, problem) for problem in refusal.problems))


def restate_problem(full_name: str, problem: Problem) -> Problem:
    """Return a problem of the query as one of its field: the caller doesn't have the text that its place refers to."""
    return Problem(problem.code, f"`{full_name}`: {problem.message}", "", problem.hint)
