"""What the type definitions of a tenant demand of its nodes and relations.

Types are a view of labels: they apply to plain nodes and to the tenant's own kinds, never to the built-in ones.
"""

from collections.abc import Collection, Mapping
from dataclasses import dataclass
from functools import cached_property
from typing import Literal

from memql.catalog.access_rules import NO_RULE, AccessRule
from memql.catalog.indexes import IndexDefinition
from memql.types.comparison import as_time
from memql.types.graph_values import Datum
from memql.types.plain_nodes import PlainNames
from memql.types.temporal import TEMPORAL_TYPES, type_name

type ScalarName = Literal[
    "string", "boolean", "int32", "integer", "float", "date", "datetime", "localdatetime", "time", "localtime",
    "duration", "any",
]  # fmt: skip
INT32 = range(-(2**31), 2**31)
_PYTHON_TYPES: Mapping[str, tuple[type, ...]] = {
    "string": (str,), "boolean": (bool,), "int32": (int,), "integer": (int,), "float": (int, float),
}  # fmt: skip


@dataclass(frozen=True, slots=True)
class ValueConstraint:
    """The values of a field. `text` is its type as the definitions write it, and `choices` are those of an enum."""

    text: str
    scalar: ScalarName
    is_required: bool = False
    is_list: bool = False
    has_required_members: bool = False
    choices: tuple[str, ...] = ()

    @property
    def type_name(self) -> str:
        """The name of the scalar or the enum."""
        return self.text.strip("[]!")

    def accepts(self, value: Datum) -> bool:
        """Return whether a value has this type. As in comparisons, a string in ISO 8601 counts as the time it spells.

        >>> ValueConstraint("[Float!]", "float", is_list=True, has_required_members=True).accepts([1, 2.5])
        True
        """
        if value is None:
            return not self.is_required
        if not self.is_list:
            return self._accepts_scalar(value)
        return type(value) is list and all(
            not self.has_required_members if member is None else self._accepts_scalar(member) for member in value
        )

    def _accepts_scalar(self, value: Datum) -> bool:
        if self.choices:
            return value in self.choices
        if type(value) is int and self.type_name == "ID":
            return True
        if python_types := _PYTHON_TYPES.get(self.scalar):
            return type(value) in python_types and (self.scalar != "int32" or value in INT32)
        return self.scalar == "any" or (
            type(time := as_time(value)) in TEMPORAL_TYPES and type_name(time) == self.scalar
        )


@dataclass(frozen=True, slots=True)
class Range:
    """The inclusive bounds of a number, or of each in a list."""

    minimum: float | None = None
    maximum: float | None = None

    def accepts(self, value: object) -> bool:
        """Return whether a value is within the bounds. What is no number is left to the check of its type.

        >>> Range(1, 5).accepts([1, 6])
        False
        """
        if isinstance(value, list):
            return all(map(self.accepts, value))
        if not isinstance(value, int | float):
            return True
        return (self.minimum is None or value >= self.minimum) and (self.maximum is None or value <= self.maximum)

    def __str__(self) -> str:
        bounds = {"at least": self.minimum, "at most": self.maximum}
        return " and ".join(f"{words} {bound:.15g}" for words, bound in bounds.items() if bound is not None)


NO_RANGE = Range()


@dataclass(frozen=True, slots=True)
class PropertyConstraint:
    """The values of a property. `field` names it in the definitions, as `Product.price`."""

    field: str
    name: str
    value: ValueConstraint
    is_unique: bool = False
    is_unique_in_tenant: bool = False
    range: Range = NO_RANGE
    access: AccessRule = NO_RULE
    default: str = "null"
    """With a rule for `create`, the JSON of the value that anybody may give to a new node."""
    is_automatic: bool = False
    """Whether the API sets it with each update, so that it needs no right of its own."""
    is_creation_time: bool = False
    """Whether only the staff may give a new node another time than the present in it."""
    is_caller: bool = False
    """Whether only the staff may write another value than the writer's ID."""


@dataclass(frozen=True, slots=True)
class NameProperty:
    """A property by whose strings texts name the nodes with a label. `has_ordinary_words`: a name counts even where it
    is written like an ordinary word."""

    label: str
    name: str
    has_ordinary_words: bool = False


@dataclass(frozen=True, slots=True)
class NodeConstraint:
    """The properties of the nodes with a label, the domain of new ones, and whether their new versions get vectors
    and entries in the text index."""

    label: str
    domain: Literal["user", "agent", "organization"]
    properties: tuple[PropertyConstraint, ...]
    has_vectors: bool = True
    has_words: bool = True
    team: str = ""
    """The team that owns the nodes."""
    access: AccessRule = NO_RULE
    is_user: bool = False
    """Whether each node stands for its owner, who has only one."""

    @property
    def is_private(self) -> bool:
        """Whether each node belongs to a user, and not to a team or the organization."""
        return self.domain != "organization" and not self.team

    @property
    def has_authors(self) -> bool:
        """Whether all users read the nodes, and some of them write their own."""
        return self.domain == "organization" and not self.access.writers.isdisjoint(("user", "owner"))


@dataclass(frozen=True, slots=True)
class RelationConstraint:
    """Allows relations of a type from one label to another. A node at the `single_end` has at most one of them.
    Unless the staff writes, the node at the `caller_end` stands for the writer."""

    field: str
    type: str
    source: str
    target: str
    properties: tuple[PropertyConstraint, ...] = ()
    single_end: Literal["source", "target"] | None = None
    access: AccessRule = NO_RULE
    caller_end: Literal["source", "target"] | None = None

    def __str__(self) -> str:
        return f"(:{self.source})-[:{self.type}]->(:{self.target})"


@dataclass(frozen=True)
class TypeConstraints:
    """The constraints of all types of a tenant, and how their nodes take part in the memory."""

    nodes: tuple[NodeConstraint, ...] = ()
    relations: tuple[RelationConstraint, ...] = ()
    name_properties: tuple[NameProperty, ...] = ()

    def has_names(self, labels: Collection[str]) -> bool:
        """Return whether memories are linked to a node with this kind and these labels by its names."""
        return any(each.label in labels for each in self.name_properties)

    @cached_property
    def by_label(self) -> Mapping[str, NodeConstraint]:
        return {each.label: each for each in self.nodes}

    @cached_property
    def rules(self) -> frozenset[AccessRule]:
        """The rules of all types and fields."""
        rules = {node.access for node in self.nodes} | {relation.access for relation in self.relations}
        rules |= {field.access for node in self.nodes for field in node.properties}
        return frozenset(rules - {NO_RULE})

    @cached_property
    def teams(self) -> frozenset[str]:
        """The teams that the types name."""
        return frozenset(({node.team for node in self.nodes} | {rule.team for rule in self.rules}) - {""})

    @cached_property
    def has_rules(self) -> bool:
        return bool(self.rules or self.teams)

    @cached_property
    def has_caller_rules(self) -> bool:
        """Whether something has `@caller`, or a whole type has `@user`."""
        has_nodes = any(node.is_user or any(field.is_caller for field in node.properties) for node in self.nodes)
        return has_nodes or any(relation.caller_end for relation in self.relations)

    @cached_property
    def labels_with_authors(self) -> frozenset[str]:
        return frozenset(node.label for node in self.nodes if node.has_authors)

    @cached_property
    def tenant_keys(self) -> frozenset[IndexDefinition]:
        """The unique keys that no two owners may share."""
        fields = {field.field for node in self.nodes for field in node.properties if field.is_unique_in_tenant}
        return frozenset(key for key in self.unique_keys if key.name in fields)

    @cached_property
    def labels_without_vectors(self) -> frozenset[str]:
        return frozenset(node.label for node in self.nodes if not node.has_vectors)

    @cached_property
    def labels_without_words(self) -> frozenset[str]:
        return frozenset(node.label for node in self.nodes if not node.has_words)

    @cached_property
    def by_relation_type(self) -> Mapping[str, tuple[RelationConstraint, ...]]:
        types = dict.fromkeys(each.type for each in self.relations)
        return {type_: tuple(each for each in self.relations if each.type == type_) for type_ in types}

    @cached_property
    def unique_keys(self) -> tuple[IndexDefinition, ...]:
        owners = (IndexDefinition(node.label, "unique", node.label, ("owner",)) for node in self.nodes if node.is_user)
        return (*self.key_scalars, *owners)

    @cached_property
    def key_scalars(self) -> Mapping[IndexDefinition, str]:
        """The name of the scalar of each unique key that is a field."""
        return {
            IndexDefinition(key.field, "unique", node.label, (key.name,)): key.value.type_name
            for node in self.nodes
            for key in node.properties
            if key.is_unique
        }

    @cached_property
    def names(self) -> PlainNames:
        """The names that queries may use before any node has them."""
        return PlainNames(
            bool(self.nodes),
            frozenset(self.by_label),
            frozenset(self.by_relation_type),
            frozenset(each.name for node in self.nodes for each in node.properties),
            frozenset(each.name for relation in self.relations for each in relation.properties),
        )


NO_TYPES = TypeConstraints()
