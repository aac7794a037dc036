"""Check the statements of `@cypher` when types are applied: their names, their effects and the types of results."""

import re
from collections.abc import Iterator
from dataclasses import replace

from engine.database.write.decide.placement import SPANS_PARTITIONS
from engine.model.events import KindDeclared, RelationKindDeclared, apply_declaration
from memql.catalog.catalog import Catalog
from memql.catalog.kinds import ADDED_KINDS, RESERVED
from memql.compiler import CompiledQuery, compile_query
from memql.errors import Problem, Refusal
from memql.planner import operators
from memql.syntax.parser import parse_statement
from memql.types.expression_types import ANY, Type
from memql.types.values import PROPERTY_TYPES
from server.typedefs.computed import CALLER, COMPUTED_FIELD, IDS, build_query, restate_problem
from server.typedefs.definitions import (
    SCALARS,
    ComputedField,
    NodeType,
    OwnField,
    PropertiesType,
    TypeDefinitions,
)
from server.typedefs.statements import list_written_labels

_UNKNOWN_NAMES = ("Q901", "Q902", "Q903")
_TYPE_ERRORS = ("Q201", "Q202", "Q203", "Q204")


class ComputedFieldChecker:
    """Checks queries without running them. `catalog` has the names of the types, and of all plain nodes."""

    def __init__(self, types: TypeDefinitions, catalog: Catalog) -> None:
        self._types = types
        self._catalog = catalog
        self._typed_catalog = _declare_as_kinds(types, catalog)
        self._redefined_names = RESERVED & {each.property for it in types.nodes.values() for each in it.properties}

    def check(self, node: NodeType, field: ComputedField) -> list[Problem]:
        problems = self._check_computed(node, field)
        return [replace(restate_problem(f"{node.name}.{field.name}", problem), span=field.span) for problem in problems]

    def check_own(self, field: OwnField) -> list[Problem]:
        return [
            replace(restate_problem(field.full_name, problem), span=field.span) for problem in self._check_own(field)
        ]

    def _check_computed(self, node: NodeType, field: ComputedField) -> Iterator[Problem]:
        query = build_query(node, field)
        statement = parse_statement(field.statement)  # By itself, so that it can't close the subquery around it.
        compiled = statement if isinstance(statement, Refusal) else compile_query(query, self._catalog)
        if isinstance(compiled, Refusal):
            yield from compiled.problems
            return
        if compiled.writes:
            yield Problem(COMPUTED_FIELD, "the query writes", hint="a computed field can only read")
        yield from self._check_names(field, compiled, IDS, CALLER)
        yield from self._check_column(field, compiled, 1)

    def _check_own(self, field: OwnField) -> Iterator[Problem]:
        compiled = compile_query(field.statement, self._catalog)
        if isinstance(compiled, Refusal):
            yield from compiled.problems
            return
        if problem := self._check_effects(field, compiled):
            yield problem
            return
        yield from self._check_names(field, compiled, CALLER)

        names = [column.name for column in compiled.columns]
        if field.column in names:
            yield from self._check_column(field, compiled, names.index(field.column))
        elif field.column or field.type.is_required or not compiled.writes:
            hint = "end it with `RETURN … AS name`, and give that name as `columnName`"
            yield Problem(COMPUTED_FIELD, f"the query has no column `{field.column[:80] or field.name}`", hint=hint)

    def _check_effects(self, field: OwnField, compiled: CompiledQuery) -> Problem | None:
        if compiled.statement.prefix:
            return Problem(COMPUTED_FIELD, f"the query has {compiled.statement.prefix.upper()}", hint="remove that")
        if any(argument.name == CALLER for argument in field.arguments):
            return Problem(COMPUTED_FIELD, f"`${CALLER}` is the ID of whoever calls", hint="rename the argument")
        if compiled.writes and not field.is_mutation:
            return Problem(COMPUTED_FIELD, "the query writes", hint="move the field into `type Mutation`")
        if compiled.has_transactions:
            return Problem(COMPUTED_FIELD, "a mutation writes one record", hint="remove IN TRANSACTIONS")
        if isinstance(compiled.plan, operators.SchemaChange):
            return Problem(COMPUTED_FIELD, "a mutation can't change indexes or constraints", hint="use `@unique`")
        if self._catalog.partitions:
            labels = list_written_labels(compiled.query)
            written = {node.is_private: node.name for node in self._types.nodes.values() if node.label in labels}
            if len(written) > 1:
                message = (
                    f"this tenant has partitions, where no record has both `{written[True]}` and `{written[False]}`"
                )
                return Problem(SPANS_PARTITIONS, message, hint="write private and shared nodes in two mutations")
        return None

    def _check_names(self, field: ComputedField, compiled: CompiledQuery, *own_parameters: str) -> Iterator[Problem]:
        for warning in compiled.warnings:
            if warning.code in _UNKNOWN_NAMES:
                yield replace(warning, code=COMPUTED_FIELD)
        names = {*own_parameters, *(argument.name for argument in field.arguments)}
        for name in sorted({parameter.name for parameter in compiled.parameters} - names):
            hint = "add an argument of that name"
            if name in ("jwt", "auth"):
                hint = "a statement sees only what its caller sees, and `$caller` is that one's ID"
            yield Problem(COMPUTED_FIELD, f"the query has the parameter `${name}`", hint=hint)

    def _check_column(self, field: ComputedField, compiled: CompiledQuery, index: int) -> Iterator[Problem]:
        # Plain nodes have no types for the compiler. With them, it fails if the query uses what no type defines.
        # A kind can't redefine a built-in property, so a query that may read such a one, like `id`, is only tried.
        is_ambiguous = not self._redefined_names.isdisjoint(re.findall(r"\.\s*`?(\w+)", field.statement))
        typed = compiled if is_ambiguous else compile_query(compiled.text, self._typed_catalog)
        if isinstance(typed, Refusal):
            yield from (each for each in typed.problems if each.code in _TYPE_ERRORS)
        type_ = _column_type(compiled if isinstance(typed, Refusal) else typed, field, index)
        if not self._fits(field, type_):
            actual = " or ".join(sorted(type_.kinds)) if type_.kinds else str(type_)
            message = f"the query returns {actual}, which is no `{field.type}`"
            yield Problem(COMPUTED_FIELD, message, hint="convert the value, or change the type of the field")

    def _fits(self, field: ComputedField, type_: Type) -> bool:
        if target := self._types.nodes.get(field.type.name):
            return type_.name in ("any", "null") or (
                type_.name == "node" and target.label in (type_.kinds or [target.label])
            )
        if field.type.name in self._types.results:
            return type_.name in ("any", "null", "map")
        scalar = SCALARS.get(field.type.name, "string").replace("int32", "integer")
        if scalar == "any":
            return type_.name not in ("node", "relation", "path")
        return type_.name in ("any", "null", scalar) or (type_.name == "integer" and field.type.name in ("Float", "ID"))


def _column_type(compiled: CompiledQuery, field: ComputedField, index: int) -> Type:
    """Return the type of the field's values: for a list, that of its members."""
    type_ = compiled.columns[index].type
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
