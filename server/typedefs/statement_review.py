"""Compare the statement of a field with the types: its names, its values, and what its new nodes need.

The compiler accepts all of this, since a plain node may have any property. But `o.stauts <> 'PENDING'` is null, and a
mutation that relies on it writes what it should have refused.
"""

from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from typing import Literal, NamedTuple

from memql import ir
from memql.catalog.access_rules import NO_RULE, AccessRule, Operation
from memql.catalog.catalog import Catalog
from memql.catalog.kinds import COMMON_PROPERTIES, STATE
from memql.errors import is_typo, suggest_name
from memql.functions.function import describe_value
from memql.ir import updates
from memql.ir.visitor import walk_ir
from memql.syntax import ast
from memql.syntax.traversal import walk_syntax
from memql.types.graph_values import NODE_PROPERTIES, TIME_PROPERTIES
from memql.types.plain_nodes import ACCESS_PROPERTIES
from memql.types.values import Value
from server.typedefs.definitions import (
    NUMBERS,
    TIMES,
    ComputedField,
    FieldType,
    NodeType,
    OwnField,
    PropertyField,
    TypeDefinitions,
)
from server.typedefs.value_shapes import RelationShape, Shape, ValueShapes

type Severity = Literal["error", "warning", "remark"]
"""An error refuses a new file. A remark may be intended, so it counts only if a change causes it."""
type _Entries = Mapping[str, Sequence[Shape]]

_NODE_NAMES = frozenset({*ACCESS_PROPERTIES, *TIME_PROPERTIES, *COMMON_PROPERTIES, *STATE})
_RELATION_NAMES = frozenset({"weight", *TIME_PROPERTIES})
_MAX_LISTED_VALUES = 20


class Finding(NamedTuple):
    severity: Severity
    message: str
    hint: str


class StatementReview:
    """The review of one statement. `catalog` has the kinds of the tenant."""

    def __init__(self, types: TypeDefinitions, catalog: Catalog, field: ComputedField, query: ir.Query) -> None:
        self._types = types
        self._catalog = catalog
        self._field = field
        self._writes = query.writes
        self._parts = list(walk_ir(query))
        self._shapes = ValueShapes(types, catalog, field, query)
        creations = (part for part in self._parts if isinstance(part, updates.Create))
        self._created = {variable for creation in creations for variable in updates.new_variables(creation)}

    def list_findings(self) -> list[Finding]:
        findings: list[Finding] = []
        for part in reversed(self._parts):
            findings += self._check_read(part)
            if self._writes:
                findings += (*self._check_write(part), *self._check_labels(part), *self._check_rights(part))
        return list(dict.fromkeys(findings))

    def _check_read(self, part: object) -> Iterator[Finding]:
        match part:
            case ir.Property(operand, name) | ir.Index(operand, ir.Constant(str(name))):
                yield from self._check_name(self._shapes.find(operand), name)
            case ir.Comparison(_, _, ir.Constant(None)) | ir.Comparison(_, ir.Constant(None)):
                yield Finding("error", "a comparison with null is never true", "write IS NULL or IS NOT NULL")
            case ir.Comparison("=" | "<>", left, right) | ir.Call("IN", (left, right)):
                sides = self._shapes.find(left), self._shapes.find(right)
                yield from self._check_choices(*sides)
                yield from self._check_choices(*reversed(sides))
                yield from _check_equality(*sides)

    def _check_write(self, part: object) -> Iterator[Finding]:
        match part:
            case updates.SetProperties(target, values):
                yield from self._check_entries(self._shapes.find(target), self._read_entries(values) or {})
                yield from self._check_timestamps(target, "update")
            case updates.NodeTemplate(kind=kind) | updates.RelationTemplate(kind=kind) if kind:
                holders = self._shapes.find(ir.local(part.variable))
                entries = self._read_entries(part.properties)
                yield from self._check_entries(holders, entries or {})
                if entries is not None:
                    yield from self._check_required(holders, entries)
                    yield from self._check_timestamps(ir.local(part.variable), "create", entries)
            case updates.PathTemplate():
                for left, relation, right in zip(part.nodes, part.relations, part.nodes[1:], strict=False):
                    yield from self._check_ends(left, relation, right)

    # Names

    def _check_name(self, holders: Sequence[Shape], name: str) -> Iterator[Finding]:
        field_lists = [self._shapes.list_fields(holder) for holder in holders]
        if not holders or None in field_lists or any(name in self._list_built_in(holder) for holder in holders):
            return
        fields = [field for field_list in field_lists for field in field_list or ()]
        properties = [field.property for field in fields]
        if name in properties:
            return

        message = f"{_describe(holders)} has no property `{name[:80]}`"
        if aliased := next((field for field in fields if field.name == name), None):
            yield Finding("error", message, f"a statement has the stored names: did you mean `{aliased.property}`?")
        elif is_typo(name, properties):
            yield Finding("error", message, f"{suggest_name(name, properties)} Otherwise declare it")
        else:
            yield Finding("warning", message, suggest_name(name, properties) or "declare it, or change the statement")

    def _list_built_in(self, holder: Shape) -> Collection[str]:
        if isinstance(holder, NodeType):
            kind = self._catalog.kinds.get(holder.label)
            return _NODE_NAMES.union(NODE_PROPERTIES, kind.properties) if kind else _NODE_NAMES
        if isinstance(holder, RelationShape):
            relation = self._catalog.relations.get(holder.type)
            return _RELATION_NAMES.union(relation.properties, ["id"]) if relation else _RELATION_NAMES
        return ()

    def _check_labels(self, part: object) -> Iterator[Finding]:
        """The compiler knows the names that a statement writes, so it misses a typing error in them."""
        labels: Iterable[str] = ()
        relation_types: Iterable[str] = ()
        match part:
            case updates.NodeTemplate() | updates.SetLabels():
                labels = part.labels
            case ir.LabelTest(operand, expression) if operand.type.name == "node":
                labels = [label.name for label in walk_syntax(expression) if isinstance(label, ast.Label)]
            case updates.RelationTemplate():
                relation_types = [part.kind]
            case ir.RelationStep():
                relation_types = part.kinds or ()

        catalog = self._catalog
        for label in labels:
            if label not in catalog.kinds and label not in catalog.labels:
                declared = [node.label for node in self._types.nodes.values()]
                yield from _check_declared(f"no type has the label `{label[:80]}`", label, declared)
        for name in relation_types:
            if name not in catalog.relations:
                declared = [field.relation_type for _, field, _ in self._types.list_relations()]
                yield from _check_declared(f"no field has relations of the type `{name[:80]}`", name, declared)

    # Values

    def _read_entries(self, expression: ir.Expression | None) -> _Entries | None:
        """Return what a map may have under each of its keys; None if its keys aren't known."""
        entries: dict[str, list[Shape]] = {}
        for shape in self._shapes.find(expression) if expression else ():
            if isinstance(shape, ir.MapLiteral):
                for name, value in shape.entries:
                    entries.setdefault(name, []).extend(self._shapes.find(value))
            elif isinstance(shape, PropertyField) and (fields := self._shapes.list_fields(shape)):
                for field in fields:
                    entries.setdefault(field.property, []).append(field)
            else:
                return None
        return entries

    def _check_entries(self, holders: Sequence[Shape], entries: _Entries) -> Iterator[Finding]:
        for name, values in entries.items():
            yield from self._check_name(holders, name)

            fields = [field for holder in holders for field in self._shapes.list_fields(holder) or ()]
            fields = [field for field in fields if field.property == name]
            if len(fields) == 1 and None not in holders:
                yield from self._check_choices(fields, values)
                yield from self._check_values(f"`{name}` of {_describe(holders)}", fields[0], values)

    def _check_choices(self, expected: Sequence[Shape], values: Sequence[Shape]) -> Iterator[Finding]:
        """Check the strings among the `values`, if what is `expected` is of enums."""
        others = [shape for shape in expected if not isinstance(shape, ir.Constant)]
        enums = [
            self._types.enums.get(shape.type.name) if isinstance(shape, PropertyField) else None for shape in others
        ]
        if not enums or None in enums:
            return

        choices = [value.name for enum in filter(None, enums) for value in enum.values]
        fallbacks = _list_constants(expected)  # As in `coalesce(o.status, 'NONE')`.
        for text in _list_constants(values):
            if isinstance(text, str) and text not in choices and text not in fallbacks:
                message = f"{_describe(others)} has no value {describe_value(text)}"
                hint = suggest_name(text, choices) or f"use one of {', '.join(choices[:_MAX_LISTED_VALUES])}"
                yield Finding("error" if is_typo(text, choices) else "warning", message, hint)

    def _check_values(self, subject: str, field: PropertyField, values: Sequence[Shape]) -> Iterator[Finding]:
        constraint = self._types.constrain_value(FieldType(field.type.name))
        hint = "such a write is refused: change the statement or the field"
        for value in _list_constants(values):
            is_choice = constraint.choices and isinstance(value, str)
            if not (is_choice or (constraint.accepts(value) and field.range.accepts(value))):
                yield Finding("warning", f"{subject} can't be {describe_value(value)}", hint)
        for source in values:
            if isinstance(source, PropertyField) and not self._may_hold(field.type, source.type):
                yield Finding("warning", f"{subject} can't hold every `{source.type.name}`", hint)

    def _may_hold(self, target: FieldType, source: FieldType) -> bool:
        """A string may spell a time or a value of an enum, and an `ID` may be a number."""
        names = {target.name, source.name}
        if len(names) == 1 or names & {"JSON", "ID"}:
            return True
        if names <= self._types.enums.keys():
            choices = self._types.constrain_value(target).choices
            return set(choices).issuperset(self._types.constrain_value(source).choices)
        if names & {*NUMBERS, "Boolean"}:
            return target.name in NUMBERS and source.name in ("Int", "BigInt")
        return True

    # New nodes and relations

    def _check_required(self, holders: Sequence[Shape], entries: _Entries) -> Iterator[Finding]:
        for holder in holders:
            fields = self._shapes.list_fields(holder) or ()
            given = {*entries, *self._list_built_in(holder)}
            missing = {field.property for field in fields if field.type.is_required and not field.is_filled} - given
            for name in sorted(self._remove_assigned(holder, missing)):
                message = f"a new {_describe([holder])} needs `{name}`, which the statement never sets"
                yield Finding("warning", message, "such a write is refused: set it, or give the field a `@default`")

    def _check_timestamps(
        self, target: ir.Expression, operation: str, given: Collection[str] = ()
    ) -> Iterator[Finding]:
        """Only the generated mutations set these. A query for what has changed would miss the node."""
        is_new = isinstance(target, ir.Local) and target.variable in self._created
        for holder in () if is_new and operation == "update" else self._shapes.find(target):
            fields = self._shapes.list_fields(holder) or ()
            names = {field.property for field in fields if operation in field.timestamps}.difference(given)
            for name in sorted(self._remove_assigned(holder, names)):
                message = f"it {operation}s a {_describe([holder])}, but never sets `{name}`, which has `@timestamp`"
                yield Finding("error", message, "set it to the present time, as by `datetime()`")

    def _remove_assigned(self, holder: Shape, names: set[str]) -> set[str]:
        """Return those of the properties that no SET may give to such a node or relation."""
        for part in self._parts:
            if names and isinstance(part, updates.SetProperties):
                targets = self._shapes.find(part.target)
                if holder in targets or None in targets:
                    entries = self._read_entries(part.values)
                    names = set() if entries is None else names - entries.keys()
        return names

    def _check_ends(
        self, left: updates.NodeTemplate, relation: updates.RelationTemplate, right: updates.NodeTemplate
    ) -> Iterator[Finding]:
        ends = [self._shapes.find(ir.local(node.variable)) for node in (left, right)]
        are_typed = all(shapes and all(isinstance(shape, NodeType) for shape in shapes) for shapes in ends)
        is_declared = any(field.relation_type == relation.kind for _, field, _ in self._types.list_relations())
        if are_typed and is_declared and None in self._shapes.find(ir.local(relation.variable)):
            source, target = map(_describe, reversed(ends) if relation.direction == "in" else ends)
            message = f"no field has a relation `{relation.kind}` from {source} to {target}"
            yield Finding("warning", message, "such a write is refused: check its direction, or add a field")

    # Rights

    def _check_rights(self, part: object) -> Iterator[Finding]:
        field = self._field
        if not isinstance(field, OwnField) or field.writes_as_staff or field.callers == ("staff",):
            return
        match part:
            case updates.NodeTemplate(kind=kind) if kind:
                for node in self._list_nodes(ir.local(part.variable)):
                    yield from _check_right(node, NO_RULE, "create", node.name)
                    yield from self._check_field_rights(node, part.properties, "create")
            case updates.SetProperties(target, values):
                for node in self._list_nodes(target):
                    yield from self._check_field_rights(node, values, "update")
            case updates.Delete(targets):
                for node in (node for target in targets for node in self._list_nodes(target)):
                    yield from _check_right(node, NO_RULE, "delete", node.name)

    def _check_field_rights(
        self, node: NodeType, values: ir.Expression | None, operation: Operation
    ) -> Iterator[Finding]:
        names = self._read_entries(values) or {}
        for field in (field for field in node.properties if field.property in names):
            if field.access.get_audiences(operation) or operation == "update":
                yield from _check_right(node, field.access, operation, f"{node.name}.{field.name}")

    def _list_nodes(self, expression: ir.Expression) -> list[NodeType]:
        return [shape for shape in self._shapes.find(expression) if isinstance(shape, NodeType)]


def _check_equality(left: Sequence[Shape], right: Sequence[Shape]) -> Iterator[Finding]:
    """Refuse a comparison that is never true. A condition that looks for a conflict by it would find none."""
    match left, right:
        case [PropertyField(type=first)], [PropertyField(type=second)]:
            if first.name != second.name and first.name in TIMES and second.name in TIMES:
                message = f"a `{first.name}` never equals a `{second.name}`"
                yield Finding("error", message, "convert one with date(…) or datetime(…)")


def _check_right(node: NodeType, rule: AccessRule, operation: Operation, subject: str) -> Iterator[Finding]:
    if not node.is_open_to_users(operation, rule):
        hint = "the statement has its caller's rights, unless the field has `writeAs: STAFF`"
        yield Finding("remark", f"users may not {operation} `{subject}`", hint)


def _check_declared(message: str, name: str, declared: Collection[str]) -> Iterator[Finding]:
    if name in declared:
        return
    if is_typo(name, declared):
        yield Finding("error", message, f"{suggest_name(name, declared)} Otherwise declare it")
    else:
        yield Finding("remark", message, "no rule of the types holds for it")


def _list_constants(shapes: Iterable[Shape]) -> list[Value]:
    values = (shape.value for shape in shapes if isinstance(shape, ir.Constant))
    return [member for value in values for member in (value if isinstance(value, list) else [value])]


def _describe(shapes: Iterable[Shape]) -> str:
    names = []
    for shape in shapes:
        match shape:
            case NodeType():
                names.append(shape.name)
            case RelationShape():
                names.append(shape.type)
            case PropertyField():
                names.append(shape.type.name)
    return " or ".join(f"`{name}`" for name in dict.fromkeys(names))
