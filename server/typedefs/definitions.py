"""The types that a file of type definitions describes, and the constraints that follow from them."""

import builtins
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass, replace
from typing import Literal

import orjson

from memql.catalog.access_rules import NO_RULE, AccessRule, Audience, Operation
from memql.catalog.catalog import Catalog
from memql.catalog.type_constraints import (
    NO_RANGE,
    NameProperty,
    NodeConstraint,
    PropertyConstraint,
    Range,
    RelationConstraint,
    ScalarName,
    TypeConstraints,
    ValueConstraint,
)
from memql.errors import Span
from memql.types.plain_nodes import PlainNames
from memql.types.values import Value, to_plain_json

SCALARS: Mapping[str, ScalarName] = {
    "String": "string", "ID": "string", "Boolean": "boolean", "Int": "int32", "BigInt": "integer", "Float": "float",
    "Date": "date", "DateTime": "datetime", "LocalDateTime": "localdatetime", "Time": "time", "LocalTime": "localtime",
    "Duration": "duration", "JSON": "any",
}  # fmt: skip
NUMBERS = ("Int", "BigInt", "Float")
TIMES = ("Date", "DateTime", "LocalDateTime", "Time", "LocalTime", "Duration")
OPERATIONS = frozenset({"read", "aggregate", "create", "update", "delete", "subscribe"})
"""What the API generates for a type of nodes."""


@dataclass(frozen=True, slots=True)
class FieldType:
    """A scalar, an enum or a type of nodes, or a list of one."""

    name: str
    is_required: bool = False
    is_list: bool = False
    has_required_members: bool = False

    def __str__(self) -> str:
        text = f"[{self.name}{'!' * self.has_required_members}]" if self.is_list else self.name
        return text + "!" * self.is_required


@dataclass(frozen=True, slots=True, eq=False)
class Definition:
    name: str
    span: Span
    description: str | None


@dataclass(frozen=True, slots=True, eq=False)
class EnumValue(Definition):
    deprecation: str | None


@dataclass(frozen=True, slots=True, eq=False)
class EnumType(Definition):
    values: tuple[EnumValue, ...]


@dataclass(frozen=True, slots=True, eq=False)
class Field(Definition):
    deprecation: str | None
    type: FieldType


@dataclass(frozen=True, slots=True, eq=False)
class PropertyField(Field):
    """A stored property, or an argument of a computed field. `is_generated`: a new node gets a UUID in it.
    `is_name`: texts name the node by it; with `has_ordinary_words` even where they write it like an ordinary word."""

    property: str
    default: Value = None
    is_unique: bool = False
    is_generated: bool = False
    is_name: bool = False
    has_ordinary_words: bool = False
    is_unique_in_tenant: bool = False
    range: Range = NO_RANGE
    access: AccessRule = NO_RULE
    timestamps: tuple[Literal["create", "update"], ...] = ()
    """The operations of the API that set it to the present time."""
    is_user: bool = False
    """Whether a node stands for the user whose ID it has in this property."""
    is_caller: bool = False
    """Whether it has `@caller`. `is_user` implies that rule."""

    @builtins.property
    def is_filled(self) -> bool:
        """Whether it gets a value if Cypher leaves it out. An optional field may be meant to stay empty."""
        return self.type.is_required and (self.is_generated or self.default is not None)


@dataclass(frozen=True, slots=True)
class FieldOrder:
    """`@context` on a relation. `key` is a property with the name of its type, such as `Knows.commits`."""

    key: str
    is_descending: bool


@dataclass(frozen=True, slots=True, eq=False)
class RelationField(Field):
    """The nodes at the other ends of relations. `properties` names the type of the relations' own properties."""

    relation_type: str
    direction: Literal["out", "in"]
    properties: str | None
    access: AccessRule = NO_RULE
    is_caller: bool = False
    order: FieldOrder | None = None


@dataclass(frozen=True, slots=True, eq=False)
class ComputedField(Field):
    """The values in a `column` of a MemQL query, in which `this` is the node and the `arguments` are parameters."""

    statement: str
    column: str
    arguments: tuple[PropertyField, ...]


@dataclass(frozen=True, slots=True, eq=False)
class OwnField(ComputedField):
    """A field of `Query` or `Mutation`. Without `callers`, anybody with the scope of its root type may call it. A
    mutation that returns nothing has an empty `column`."""

    is_mutation: bool
    callers: tuple[Audience, ...]
    team: str
    writes_as_staff: bool
    is_tool: bool

    @property
    def full_name(self) -> str:
        return f"{'Mutation' if self.is_mutation else 'Query'}.{self.name}"


@dataclass(frozen=True, slots=True, eq=False)
class MapType(Definition):
    """The entries of a map that a statement returns, or that it gets as a parameter."""

    fields: tuple[PropertyField, ...]


@dataclass(frozen=True, slots=True)
class FieldSelection:
    """`@context` or `@extract`, with the names of its `fields` if it lists them."""

    fields: tuple[str, ...] | None
    is_always: bool = False
    """Whether each context has the reader's nodes, whatever the request."""


@dataclass(frozen=True, slots=True, eq=False)
class PropertiesType(Definition):
    """The properties of relations, or of nodes."""

    properties: tuple[PropertyField, ...]
    context: FieldSelection | None


@dataclass(frozen=True, slots=True, eq=False)
class NodeType(PropertiesType):
    """The nodes with a label. `plural` is the name of their list, and `domain` that of new ones. Unless
    `is_screened`, prompts get them even with a withheld label."""

    label: str
    plural: str
    domain: Literal["user", "agent", "organization"]
    relations: tuple[RelationField, ...]
    computed: tuple[ComputedField, ...]
    is_screened: bool = True
    has_vectors: bool = True
    has_words: bool = True
    team: str | None = None
    access: AccessRule = NO_RULE
    operations: frozenset[str] = OPERATIONS
    extract: FieldSelection | None = None
    is_user: bool = False
    """Whether each node stands for its owner."""

    @property
    def is_private(self) -> bool:
        """Whether each node belongs to a user, and not to a team or the organization."""
        return self.domain != "organization" and not self.team

    @property
    def has_authors(self) -> bool:
        """Whether all users read the nodes, and some of them write their own."""
        return self.domain == "organization" and not self.access.writers.isdisjoint(("user", "owner"))

    def is_open_to_users(self, operation: Operation, field_rule: AccessRule = NO_RULE) -> bool:
        """Return whether end users may do this with a node of their own, or with a field that has this rule."""
        audiences = field_rule.get_audiences(operation) or self.access.get_audiences(operation)
        return not {"user", "owner"}.isdisjoint(audiences) if audiences else self.is_private

    def find_field_rule(self, field: PropertyField) -> AccessRule:
        """No typed update has what the API sets for a new node, so a type's rule doesn't open that to Cypher."""
        rule = field.access
        if self.access != NO_RULE and not rule.update and (field.is_generated or field.timestamps == ("create",)):
            rule = replace(rule, update=("staff",))
        return self.complete_rule(rule)

    def complete_rule(self, rule: AccessRule) -> AccessRule:
        """Return the rule of this type or of a field with the team that TEAM means in it."""
        return rule if rule == NO_RULE else replace(rule, team=rule.team or self.access.team or self.team or "")

    @property
    def fields(self) -> list[Field]:
        """All fields, in the order of the file."""
        return sorted((*self.properties, *self.relations, *self.computed), key=lambda each: each.span.start)

    @property
    def keys(self) -> list[PropertyField]:
        return [each for each in self.properties if each.is_unique]

    @property
    def names(self) -> list[PropertyField]:
        return [each for each in self.properties if each.is_name]

    @property
    def user_field(self) -> PropertyField | None:
        return next((field for field in self.properties if field.is_user), None)

    @property
    def user_property(self) -> str:
        """The property with the ID of the user for whom a node stands; empty if it stands for none."""
        if self.is_user:
            return "owner"
        return self.user_field.property if self.user_field else ""


@dataclass(frozen=True, slots=True, eq=False)
class TypeDefinitions:
    """The types of a valid file, by name."""

    text: str
    nodes: Mapping[str, NodeType]
    relation_properties: Mapping[str, PropertiesType]
    enums: Mapping[str, EnumType]
    results: Mapping[str, MapType]
    inputs: Mapping[str, MapType]
    own_fields: tuple[OwnField, ...] = ()

    def list_types(self) -> list[Definition]:
        groups = (self.enums, self.relation_properties, self.nodes, self.results, self.inputs)
        return [type_ for group in groups for type_ in group.values()]

    def is_object(self, type_name: str) -> bool:
        return type_name in self.nodes or type_name in self.results

    def constrain_value(self, type_: FieldType) -> ValueConstraint:
        """Return the constraint on the values of a scalar or an enum."""
        choices = tuple(each.name for each in self.enums[type_.name].values) if type_.name in self.enums else ()
        return ValueConstraint(
            str(type_), SCALARS.get(type_.name, "string"), type_.is_required, type_.is_list,
            type_.has_required_members, choices,
        )  # fmt: skip

    def find_properties(self, field: RelationField) -> PropertiesType | None:
        return self.relation_properties[field.properties] if field.properties else None

    def list_relations(self) -> Iterator[tuple[NodeType, RelationField, NodeType]]:
        """Yield each field of relations between the types of their start and their end."""
        for node in self.nodes.values():
            for field in node.relations:
                other = self.nodes[field.type.name]
                yield (node, field, other) if field.direction == "out" else (other, field, node)

    def find_span(self, field: str) -> Span | None:
        """Return where the file has a field such as `Product.price`, or the type of a label."""
        if labelled := next((node for node in self.nodes.values() if node.label == field), None):
            return labelled.span
        type_name, _, name = field.partition(".")
        type_ = self.nodes.get(type_name) or self.relation_properties.get(type_name)
        fields: Iterable[Field] = type_.fields if isinstance(type_, NodeType) else type_.properties if type_ else ()
        return next((each.span for each in fields if each.name == name), None)

    def assume_in(self, catalog: Catalog) -> Catalog:
        """Return the catalog that a tenant would have if the types were applied."""
        constraints = self.build_constraints()
        names = (catalog.plain_names or PlainNames()).union(constraints.names)
        kinds = catalog.with_types(self.text, constraints).kinds
        return replace(catalog, kinds=kinds, types=constraints, plain_names=names)

    def build_constraints(self) -> TypeConstraints:
        nodes = self.nodes.values()
        constraints = tuple(map(self._constrain_node, nodes))
        # A user could give a shared node any name, and so get into the contexts and the graphs of all others.
        named = [node for node, constraint in zip(nodes, constraints, strict=True) if not constraint.has_authors]
        return TypeConstraints(
            constraints,
            tuple(constraint for each in nodes for constraint in self._constrain_relations(each)),
            tuple(NameProperty(each.label, it.property, it.has_ordinary_words) for each in named for it in each.names),
        )

    def _constrain_node(self, node: NodeType) -> NodeConstraint:
        properties = self._constrain_properties(node)
        rule = node.complete_rule(node.access)
        return NodeConstraint(
            node.label, node.domain, properties, node.has_vectors, node.has_words, node.team or "", rule, node.is_user
        )

    def _constrain_properties(self, type_: PropertiesType | None) -> tuple[PropertyConstraint, ...]:
        return tuple(self._constrain_property(type_, field) for field in type_.properties) if type_ else ()

    def _constrain_property(self, type_: PropertiesType, field: PropertyField) -> PropertyConstraint:
        has_rule = isinstance(type_, NodeType) and type_.access != NO_RULE
        return PropertyConstraint(
            field=f"{type_.name}.{field.name}",
            name=field.property,
            value=self.constrain_value(field.type),
            is_unique=field.is_unique,
            is_unique_in_tenant=field.is_unique_in_tenant,
            range=field.range,
            is_automatic="update" in field.timestamps,
            is_creation_time=has_rule and "create" in field.timestamps,
            is_caller=field.is_caller,
            access=type_.find_field_rule(field) if isinstance(type_, NodeType) else NO_RULE,
            default=orjson.dumps(to_plain_json(field.default) if field.access.create else None).decode(),
        )

    def _constrain_relations(self, node: NodeType) -> Iterator[RelationConstraint]:
        for field in node.relations:
            is_out, other = field.direction == "out", self.nodes[field.type.name]
            source, target = (node, other) if is_out else (other, node)
            yield RelationConstraint(
                f"{node.name}.{field.name}", field.relation_type, source.label, target.label,
                self._constrain_properties(self.find_properties(field)),
                None if field.type.is_list else "source" if is_out else "target",
                node.complete_rule(field.access),
                None if not field.is_caller else "target" if is_out else "source",
            )  # fmt: skip
