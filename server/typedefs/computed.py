"""Computed fields: the query that computes one for many nodes at once, and the check of its type."""

import re
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace
from typing import Any

from engine.database.query.queries import compile_cached, execute
from engine.database.read.read_view import ReadView
from engine.model.events import KindDeclared, RelationKindDeclared, apply_declaration
from engine.model.state import ItemState
from engine.runtime.refusals import RefusedError, unwrap
from memql.catalog.catalog import ADDED_KINDS, RESERVED, Catalog
from memql.compiler import CompiledQuery, Store, compile_query
from memql.errors import Problem, Reason, Refusal
from memql.functions.function import describe_value
from memql.invalidation.footprint import compute_footprint
from memql.invalidation.matching import Footprint
from memql.syntax import ast
from memql.syntax.parser import parse_statement
from memql.syntax.printer import print_tree
from memql.syntax.quoting import quote_member, quote_name
from memql.types.expression_types import ANY, Type
from memql.types.values import PROPERTY_TYPES
from server.typedefs.definitions import SCALARS, ComputedField, NodeType, PropertiesType, TypeDefinitions

COMPUTED_FIELD = "COMPUTED_FIELD"
VALUE = "value"
_IDS = "_ids"
"""The parameter with the IDs of the nodes. No argument of a field begins with an underscore."""
_NODES_PER_QUERY = 1_000
_UNKNOWN_NAMES = ("Q901", "Q902", "Q903")
_TYPE_ERRORS = ("Q201", "Q202", "Q203", "Q204")


def _build_query(node: NodeType, field: ComputedField) -> str:
    return (
        f"UNWIND ${_IDS} AS {_IDS} MATCH (this:{quote_member(node.label)}) WHERE id(this) = {_IDS} CALL (this) {{\n"
        f"{field.statement.rstrip().removesuffix(';')}\n}} RETURN {_IDS}, {quote_name(field.column)}"
    )


def find_required_stores(node: NodeType, field: ComputedField) -> tuple[Store, ...]:
    """Return the stores that a read of the field has to wait for, in any tenant."""
    compiled = compile_query(_build_query(node, field), Catalog(open=True))
    return ("texts", "vectors") if isinstance(compiled, Refusal) else compiled.required_stores


def find_footprint(node: NodeType, field: ComputedField, catalog: Catalog) -> Footprint:
    """Return what the field reads. The first of its items is `this`."""
    compiled = compile_cached(_build_query(node, field), catalog)
    return Footprint(reads_everything=True) if isinstance(compiled, Refusal) else compute_footprint(compiled.query)


def compute_values(
    view: ReadView, types: TypeDefinitions, node: NodeType, field: ComputedField, states: Sequence[ItemState],
    arguments: Mapping[str, Any],
) -> dict[str, Any]:  # fmt: skip
    """Return the value of a field for these nodes by their IDs, with only what the view shows. Nodes in it are states.
    Raise `RefusedError` if the query fails, or returns what the field can't hold."""
    rows: dict[str, list[Any]] = {state.id: [] for state in states}
    ids = list(rows)
    compiled = compile_cached(_build_query(node, field), view.catalog)
    for start in range(0, len(ids), _NODES_PER_QUERY):
        parameters = {**arguments, _IDS: ids[start : start + _NODES_PER_QUERY]}
        result = compiled if isinstance(compiled, Refusal) else execute(view, compiled, parameters)
        if isinstance(result, Refusal):
            raise RefusedError(replace(result, problems=tuple(_restate(node, field, it) for it in result.problems)))
        for id_, value in result.rows:
            rows[id_] += value if field.type.is_list and isinstance(value, list) else [value]
    values = {id_: _join_rows(field, each) for id_, each in rows.items()}
    for value in values.values():
        if not _has_type(types, field, value):
            message = f"the query returned {_describe(value)}, which is no `{field.type}`"
            problem = Problem(COMPUTED_FIELD, message, hint="change the query, or the type of the field")
            raise RefusedError(Refusal(Reason.INVALID, (_restate(node, field, problem),)))
    return values


def evaluate_condition(view: ReadView, condition: ast.Expression, values: Sequence[Any]) -> list[bool | None]:
    """Return the result of a condition on the variable `VALUE` for each value. Raise `RefusedError` if it fails."""
    compiled = unwrap(
        compile_query(f"UNWIND $values AS {VALUE} RETURN {print_tree(condition)} AS result", view.catalog)
    )
    batches = (values[start : start + _NODES_PER_QUERY] for start in range(0, len(values), _NODES_PER_QUERY))
    return [result for batch in batches for (result,) in unwrap(execute(view, compiled, {"values": batch})).rows]


def _join_rows(field: ComputedField, values: list[Any]) -> Any:
    """Return the values of all rows for a list, else that of the first. A single null is an empty list."""
    if field.type.is_list:
        return [] if values == [None] else values
    return values[0] if values else None


def _has_type(types: TypeDefinitions, field: ComputedField, value: Any) -> bool:
    if (target := types.nodes.get(field.type.name)) is None:
        return not _has_items(value) and types.constrain_value(field.type).accepts(value)
    is_required = field.type.has_required_members if field.type.is_list else field.type.is_required
    return all(
        target.label in (each.kind, *each.labels) if isinstance(each, ItemState) else each is None and not is_required
        for each in (value if field.type.is_list else [value])
    )


def _has_items(value: Any) -> bool:
    if isinstance(value, list | dict):
        return any(map(_has_items, value.values() if isinstance(value, dict) else value))
    return type(value).__name__.endswith("State")


def _describe(value: Any) -> str:
    return "a node or a relation" if _has_items(value) else describe_value(value)


def _restate(node: NodeType, field: ComputedField, problem: Problem) -> Problem:
    """Return a problem of the query as one of its field: the caller doesn't have the text that its place refers to."""
    return Problem(problem.code, f"`{node.name}.{field.name}`: {problem.message}", "", problem.hint)


# Checks when the types are applied


class ComputedFieldChecker:
    """Checks queries without running them. `catalog` has the names of the types, and of all plain nodes."""

    def __init__(self, types: TypeDefinitions, catalog: Catalog) -> None:
        self._types, self._catalog = types, catalog
        self._typed_catalog = _declare_as_kinds(types, catalog)
        self._redefined_names = RESERVED & {each.property for it in types.nodes.values() for each in it.properties}

    def check(self, node: NodeType, field: ComputedField) -> list[Problem]:
        return [replace(_restate(node, field, it), span=field.span) for it in self._find_problems(node, field)]

    def _find_problems(self, node: NodeType, field: ComputedField) -> Iterator[Problem]:
        query = _build_query(node, field)
        statement = parse_statement(field.statement)  # By itself, so that it can't close the subquery around it.
        compiled = statement if isinstance(statement, Refusal) else compile_query(query, self._catalog)
        if isinstance(compiled, Refusal):
            yield from compiled.problems
            return
        yield from (replace(each, code=COMPUTED_FIELD) for each in compiled.warnings if each.code in _UNKNOWN_NAMES)
        if compiled.writes:
            yield Problem(COMPUTED_FIELD, "the query writes", hint="a computed field can only read")
        for name in {each.name for each in compiled.parameters} - {_IDS, *(each.name for each in field.arguments)}:
            yield Problem(COMPUTED_FIELD, f"the query has the parameter `${name}`", hint="add an argument of that name")
        # Plain nodes have no types for the compiler. With them, it fails if the query uses what no type defines.
        # A kind can't redefine a built-in property, so a query that may read such a one, like `id`, is only tried.
        is_ambiguous = not self._redefined_names.isdisjoint(re.findall(r"\.\s*`?(\w+)", field.statement))
        typed = compiled if is_ambiguous else compile_query(query, self._typed_catalog)
        if isinstance(typed, Refusal):
            yield from (each for each in typed.problems if each.code in _TYPE_ERRORS)
        if not self._fits(field, type_ := _column_type(compiled if isinstance(typed, Refusal) else typed, field)):
            actual = " or ".join(sorted(type_.kinds)) if type_.kinds else str(type_)
            message = f"the query returns {actual}, which is no `{field.type}`"
            yield Problem(COMPUTED_FIELD, message, hint="convert the value, or change the type of the field")

    def _fits(self, field: ComputedField, type_: Type) -> bool:
        if target := self._types.nodes.get(field.type.name):
            return type_.name in ("any", "null") or (
                type_.name == "node" and target.label in (type_.kinds or [target.label])
            )
        scalar = SCALARS.get(field.type.name, "string").replace("int32", "integer")
        if scalar == "any":
            return type_.name not in ("node", "relation", "path")
        return type_.name in ("any", "null", scalar) or (type_.name == "integer" and field.type.name in ("Float", "ID"))


def _column_type(compiled: CompiledQuery, field: ComputedField) -> Type:
    """Return the type of the field's values: for a list, that of its members."""
    type_ = compiled.columns[1].type
    return type_.member or ANY if field.type.is_list and type_.name == "list" else type_


def _declare_as_kinds(types: TypeDefinitions, catalog: Catalog) -> Catalog:
    """Return a catalog without plain nodes in which the types are kinds, so that their properties have types."""

    def declare(type_: PropertiesType | None) -> tuple[tuple[str, str, str], ...]:
        fields = (each for each in (type_.properties if type_ else ()) if each.property not in RESERVED)
        return tuple(
            (each.property, to_property_type(each.type.name, is_list=each.type.is_list), "") for each in fields
        )

    catalog = replace(catalog, plain_names=None, open=False, was_open=False)
    for node in types.nodes.values():
        if node.label not in catalog.kinds:
            catalog = apply_declaration(catalog, KindDeclared(node.label, "", "", declare(node)))
        for field in node.relations:
            is_free = field.relation_type in ADDED_KINDS and not catalog.is_declared(field.relation_type)
            if is_free or field.relation_type not in catalog.relations:
                properties = declare(types.find_properties(field))
                catalog = apply_declaration(catalog, RelationKindDeclared(field.relation_type, False, properties))
    return catalog


def to_property_type(name: str, *, is_list: bool) -> str:
    """Return the type with which a kind declares the property of a field."""
    type_name = SCALARS.get(name, "string").replace("int32", "integer") + "[]" * is_list
    return type_name if type_name in PROPERTY_TYPES else "any"
