"""The object types of the typed API: nodes, their pages, aggregates and history, and the enums of their fields."""

import inspect
from collections.abc import Callable, Iterator, Mapping
from dataclasses import dataclass
from functools import cache
from typing import Any

import strawberry

from engine.database.query.lazy_values import as_node
from engine.database.write.type_checks import TYPE_VIOLATION
from memql.catalog.kinds import RESERVED
from memql.errors import conflict
from memql.types.graph_values import RELATION_PROPERTIES, entity_property
from server.graphql.app.classes import (
    FREE,
    argument,
    attribute,
    declare_class,
    define_enum,
    define_input,
    define_object,
    list_of,
    loaded_field,
    number_members,
    parameter,
)
from server.graphql.app.inputs import ID, InputClasses, describe_with_default, generated, is_needed, list_single_values
from server.graphql.app.memories import MEMORIES, MEMORIES_COUNT, MemoryConnection
from server.graphql.app.scalars import PYTHON_TYPES, BigInt, to_output
from server.graphql.app.sources import DEFAULT_SOURCES, SOURCES, FirstSources, ValueSource, has_sources
from server.graphql.execution.field_access import read_as
from server.graphql.policy.cost import ASSUMED_LIST_SIZE, ASSUMED_PAGE_SIZE, Cost
from server.graphql.types.connection import FirstGroups, NumberAggregate, TimeAggregate
from server.graphql.types.errors import RefusalError
from server.graphql.types.fields import field as static_field
from server.graphql.types.order_inputs import Nulls, SortDirection
from server.graphql.types.paging import After, Before, First, Last, PageInfo
from server.graphql.types.scalars import Domain, Position, Timestamp
from server.typedefs.definitions import (
    TIMES,
    ComputedField,
    Field,
    FieldType,
    MapType,
    NodeType,
    PropertiesType,
    PropertyField,
    RelationField,
    TypeDefinitions,
)
from server.typedefs.naming import find_free_name, to_constant

PAGE_COST = Cost(weight=2, multipliers=["first", "last"], assumed_size=ASSUMED_PAGE_SIZE)
DEFAULT_GROUPS = 50
CACHE_KEY = "_cacheKey"
_PAGE_ARGUMENTS = [
    parameter(*each) for each in (("first", First), ("last", Last), ("after", After), ("before", Before))
]
_COMPUTED_WEIGHT = 10
_Date: Any = PYTHON_TYPES["Date"]


@strawberry.type(description="The range of a date.")
class DateAggregate:
    min: _Date | None = static_field("The earliest value; null if no node has one.")
    max: _Date | None = static_field("The latest value; null if no node has one.")


@strawberry.type(description="One key of a group.")
class GroupKey:
    value: str | None = static_field("The value of the field as text; null for the nodes without one.")


@strawberry.type(description="The aggregates of a `BigInt`, with all digits.")
class BigIntAggregate:
    avg: float | None = static_field("The mean; null if no node has a value.")
    min: BigInt | None = static_field("The smallest value; null if no node has one.")
    max: BigInt | None = static_field("The largest value; null if no node has one.")
    sum: BigInt = static_field("The sum, which can have more than 64 bits; 0 if no node has a value.")


def _define_range(scalar: str) -> Any:
    members = {
        "min": attribute("min", PYTHON_TYPES[scalar] | None, "The smallest value; null if no node has one."),
        "max": attribute("max", PYTHON_TYPES[scalar] | None, "The largest value; null if no node has one."),
    }
    return define_object(declare_class(f"{scalar}Range"), f"The range of a `{scalar}`.", members)


AGGREGATES: Mapping[str, type] = {
    "Int": NumberAggregate,
    "Float": NumberAggregate,
    "BigInt": BigIntAggregate,
    "Date": DateAggregate,
    "DateTime": TimeAggregate,
    **{scalar: _define_range(scalar) for scalar in ("LocalDateTime", "Time", "LocalTime", "Duration")},
}


@dataclass(frozen=True, slots=True)
class FieldPath:
    """A value by which rows are sorted or grouped: a field of the node, of the relation to it (`is_of_relation`), or of
    the single node that is reached `through` a field. Without a `field`, it is the number of the nodes there."""

    field: PropertyField | ComputedField | None
    through: RelationField | None = None
    is_of_relation: bool = False
    counts_memories: bool = False

    @property
    def scalar(self) -> str:
        return self.field.type.name if self.field else "Int"


def list_paths(
    types: TypeDefinitions, node: NodeType, properties: PropertiesType | None
) -> Iterator[tuple[str, FieldPath]]:
    """Yield what a list can be sorted and grouped by, with the names of the enum values. These may repeat."""
    name_of = cache(to_constant)
    for field in list_single_values(node):
        yield name_of(field.name), FieldPath(field)
    if properties:
        for field in list_single_values(properties):
            yield to_constant(properties.name, field.name), FieldPath(field, is_of_relation=True)
    for relation in node.relations:
        if relation.type.is_list:
            yield to_constant(relation.name, "count"), FieldPath(None, relation)
            continue
        for field in list_single_values(types.nodes[relation.type.name]):
            yield f"{name_of(relation.name)}_{name_of(field.name)}", FieldPath(field, relation)
    if node.names:
        yield MEMORIES_COUNT, FieldPath(None, counts_memories=True)


def name_own_field(type_: PropertiesType, name: str) -> str:
    """Return the name of one of our fields beside those of a type."""
    fields = type_.fields if isinstance(type_, NodeType) else type_.properties
    return find_free_name(name, {each.name for each in fields})


def find_measures(type_: PropertiesType) -> dict[str, PropertyField | ComputedField]:
    """Return the fields that have aggregates, by the names of these. That of a `BigInt` ends with `Exact`."""
    fields = [field for field in list_single_values(type_) if field.type.name in AGGREGATES]
    return {_name_measure(type_, field): field for field in fields}


def _name_measure(type_: PropertiesType, field: Field) -> str:
    return name_own_field(type_, f"{field.name}Exact") if field.type.name == "BigInt" else field.name


class ApiClasses(InputClasses):
    """The classes for one file of definitions. An object of a node or a relation has its `state`."""

    def __init__(self, types: TypeDefinitions) -> None:
        super().__init__(types)
        self.find_paths = cache(self._find_paths)
        for type_ in (*types.nodes.values(), *types.relation_properties.values()):
            self.names.reserve(self.object(type_))
        for result in types.results.values():
            self.names.reserve(self.result(result))

    # Values of statements

    def output_type(self, type_: FieldType) -> Any:
        member = None
        if node := self.types.nodes.get(type_.name):
            member = self.object(node)
        elif result := self.types.results.get(type_.name):
            member = self.result(result)
        annotation = self.value_type(type_, member)
        return annotation if type_.is_required else annotation | None

    @generated("")
    def result(self, class_: Any, type_: MapType) -> None:
        members = []
        for field in type_.fields:
            cost = Cost(weight=0, assumed_size=ASSUMED_LIST_SIZE if field.type.is_list else None)
            output = self.output_type(field.type)
            members.append(loaded_field(field.name, output, field.description, cost, deprecation=field.deprecation))
        define_object(class_, type_.description, number_members(members), "loaded_fields")

    def statement_arguments(self, field: ComputedField) -> list[inspect.Parameter]:
        """Return the arguments of a field with `@cypher`. `name_arguments` reads them."""
        return [self._argument(number, definition) for number, definition in enumerate(field.arguments)]

    # Nodes

    @generated("")
    def object(self, class_: Any, type_: PropertiesType) -> None:
        if not isinstance(type_, NodeType):
            members = [self._property(type_, each) for each in type_.properties]
            define_object(class_, type_.description, number_members(members), "state")
            return
        history = "The versions of the node, oldest first, with who made each and why."
        cache_key = "Identifies the object in a client's cache: the `_id` at present, and another text at other times."
        members = [
            *(self._node_field(type_, each) for each in type_.fields),
            loaded_field(name_own_field(type_, "history"), self.history(type_), history, PAGE_COST, _PAGE_ARGUMENTS),
            _state_field(ID, strawberry.ID, "The built-in ID, which never changes.", "id"),
            _state_field("_version", int, "The number of this version, from 1.", "version"),
            _state_field("_owner", str, "The principal to whom the node belongs; empty for another author's.", "owner"),
            _state_field("_domain", Domain, "Who the node is for.", "domain"),
            loaded_field(CACHE_KEY, str, cache_key, FREE),
        ]
        if type_.names:
            memories = "The messages, notes and sections that name the node, as far as you may see them; newest first."
            name = name_own_field(type_, MEMORIES)
            members.append(loaded_field(name, MemoryConnection, memories, PAGE_COST, _PAGE_ARGUMENTS))
        if has_sources(self.types, type_):
            members.append(_define_sources())
        define_object(class_, type_.description, number_members(members), "state", "loaded_fields")

    def _node_field(self, node: NodeType, field: Field) -> Any:
        if isinstance(field, PropertyField):
            return self._property(node, field)
        arguments: list[inspect.Parameter] = []
        if isinstance(field, ComputedField):
            type_ = self.output_type(field.type)
            cost = Cost(weight=_COMPUTED_WEIGHT, assumed_size=ASSUMED_LIST_SIZE if field.type.is_list else None)
            arguments = self.statement_arguments(field)
        else:
            assert isinstance(field, RelationField)
            target, properties = self.find_ends(field)
            if field.type.is_list:
                type_, cost = self.connection(target, properties), PAGE_COST
                arguments = self.list_arguments(target, properties)
            else:  # It can be null whatever the file says: the node may be hidden from the caller, or deleted.
                type_, cost = (
                    (self.edge(target, properties) if properties else self.object(target)) | None,
                    Cost(weight=1),
                )
        return loaded_field(field.name, type_, field.description, cost, arguments, field.deprecation)

    def _argument(self, number: int, field: PropertyField) -> inspect.Parameter:
        type_, description = self.value_type(field.type), describe_with_default(field)
        return argument(f"argument{number}", field.name, type_, description, is_required=is_needed(field))

    def _property(self, type_: PropertiesType, field: PropertyField) -> Any:
        """Compiled selections read most values directly. The resolver runs for those that they don't expect."""
        constraint, name = self.types.constrain_value(field.type), field.property
        read = _create_reader(name, is_node=isinstance(type_, NodeType))

        def resolve(root: Any) -> Any:
            if not constraint.accepts(value := read(root.state)):
                cause = "which is older than its type, or has lost the value by an erasure"
                message = f"`{type_.name}.{field.name}` was no `{field.type}` in this version, {cause}"
                raise RefusalError(conflict(TYPE_VIOLATION, message, "", "read such versions with MemQL"))
            return to_output(field.type, value)

        is_direct = field.type.name not in (*TIMES, "JSON", "BigInt") and name not in RESERVED | RELATION_PROPERTIES
        reader = f"state.properties.get({name!r})" if is_direct else resolve
        annotation = self.value_type(field.type)
        return strawberry.field(
            resolver=read_as(lambda *_: reader)(resolve), name=field.name, description=field.description,
            graphql_type=annotation if field.type.is_required else annotation | None,
            deprecation_reason=field.deprecation,
        )  # fmt: skip

    # Pages

    def list_arguments(self, node: NodeType, properties: PropertiesType | None = None) -> list[inspect.Parameter]:
        order = "Sort keys, the most important first; at most `requests.orders`. Default: the order of creation."
        arguments = [argument("where", "where", self.filter(node, properties), "Only those that match. Default: all.")]
        if self.find_paths(node, properties):
            arguments.append(argument("order_by", "orderBy", list_of(self._order(node, properties)), order))
        return [*arguments, *_PAGE_ARGUMENTS]

    @generated("Connection")
    def connection(self, class_: Any, node: NodeType, properties: PropertiesType | None = None) -> None:
        aggregate = "Aggregates over all pages, at the same position."
        members = {
            "nodes": attribute("nodes", list_of(self.object(node)), "The nodes of the page.", FREE),
            "edges": attribute("edges", list_of(self.edge(node, properties)), "The nodes with their cursors.", FREE),
            **_page_fields(),
            "position": attribute("position", Position, "Journal position at which this and further pages are read."),
        }
        if "aggregate" in node.operations:
            members["aggregate"] = loaded_field("aggregate", self.aggregate(node, properties), aggregate, FREE)
        define_object(class_, f"A page of `{node.name}`.", members, "loaded_fields")

    @generated("Edge")
    def edge(self, class_: Any, node: NodeType, properties: PropertiesType | None = None) -> None:
        members = {
            "cursor": attribute("cursor", str, "Cursor of this node, for `after` and `before`."),
            "node": attribute("node", self.object(node), "The node.", FREE),
        }
        if properties:
            members["properties"] = attribute("properties", self.object(properties), "Those of the relation.", FREE)
        define_object(class_, f"A `{node.name}` at its place in a page, or at the end of a relation.", members)

    @generated("Order")
    def _order(self, class_: Any, node: NodeType, properties: PropertiesType | None) -> None:
        members = {
            "field": attribute("field", self._field_enum(node, properties), "What to sort by."),
            "direction": strawberry.field(graphql_type=SortDirection, default=SortDirection.ASC),
            "nulls": strawberry.field(graphql_type=Nulls, default=Nulls.LAST),
        }
        define_input(class_, "A sort key. Nodes with equal keys are in the order of creation.", members)

    def _field_enum(self, node: NodeType, properties: PropertiesType | None) -> Any:
        if (key := ("Field", node, properties)) not in self.classes:
            name = f"{node.name}{properties.name if properties else ''}Field"
            values = ((each, None, None) for each in self.find_paths(node, properties))
            self.classes[key] = define_enum(name, f"What `{node.name}` can be sorted and grouped by.", values)
        return self.classes[key]

    def _find_paths(self, node: NodeType, properties: PropertiesType | None) -> Mapping[str, FieldPath]:
        """Return the values of an enum of fields."""
        paths: dict[str, FieldPath] = {}
        for name, path in list_paths(self.types, node, properties):
            if not self.types.is_object(path.scalar):
                paths[find_free_name(name, paths)] = path
        return paths

    # Aggregates

    @generated("Aggregate")
    def aggregate(self, class_: Any, node: NodeType, properties: PropertiesType | None = None) -> None:
        members = self._measures(node, properties)
        if self.find_paths(node, properties):
            keys = "What to group by; at most `requests.group_keys` fields."
            arguments = [
                argument("by", "by", list_of(self._field_enum(node, properties)), keys, is_required=True),
                parameter("first", FirstGroups, DEFAULT_GROUPS),
            ]
            members["groups"] = loaded_field(
                name_own_field(node, "groups"), self.groups(node, properties), "The nodes in groups, with aggregates.",
                Cost(weight=20, multipliers=["first"], assumed_size=DEFAULT_GROUPS), arguments,
            )  # fmt: skip
        define_object(class_, "Counts, sums and groups over all nodes of a list.", members, "loaded_fields")

    @generated("Groups")
    def groups(self, class_: Any, node: NodeType, properties: PropertiesType | None) -> None:
        members = {
            "nodes": attribute("nodes", list_of(self.group(node, properties)), "The groups.", FREE),
            "total_count": attribute("totalCount", int, "Number of all groups, including those beyond `first`."),
        }
        define_object(class_, "Groups of nodes, largest first.", members)

    @generated("Group")
    def group(self, class_: Any, node: NodeType, properties: PropertiesType | None) -> None:
        keys = attribute(name_own_field(node, "keys"), list[GroupKey], "The keys, in the order of `by`.", FREE)
        members = {"keys": keys, **self._measures(node, properties)}
        define_object(class_, "The nodes that have the same keys, with their aggregates.", members, "loaded_fields")

    @generated("Measures")
    def relation_measures(self, class_: Any, properties: PropertiesType) -> None:
        define_object(class_, "Aggregates of the properties of relations.", self._measures(properties), "loaded_fields")

    def _measures(self, type_: PropertiesType, properties: PropertiesType | None = None) -> dict[str, Any]:
        members = [
            loaded_field(name, AGGREGATES[field.type.name], None, Cost(weight=1))
            for name, field in find_measures(type_).items()
        ]
        if properties:
            name, description = name_own_field(type_, "properties"), "Aggregates of the properties of the relations."
            members.append(loaded_field(name, self.relation_measures(properties), description, FREE))
        count = attribute(name_own_field(type_, "count"), int, "Their number.")
        return {"count": count, **number_members(members)}

    # History

    @generated("History")
    def history(self, class_: Any, node: NodeType) -> None:
        nodes = attribute("nodes", list_of(self.version(node)), "The versions of the page.", FREE)
        define_object(class_, f"A page of the versions of a `{node.name}`.", {"nodes": nodes, **_page_fields()})

    @generated("Version")
    def version(self, class_: Any, node: NodeType) -> None:
        state = "The node and its relations just after the change; null if it lacked the label of its type then."
        members = {
            "actor": attribute("actor", str, "Who made the change. Only the staff sees the IDs of others."),
            "reason": attribute("reason", str | None, "The reason that was given; null if none was."),
            "recorded_at": attribute("recordedAt", Timestamp, "When the change was recorded."),
            "position": attribute(
                "position", Position, "Journal position of the change, for `asOf` and for undoing it."
            ),
            "node": attribute("node", self.object(node) | None, state),
        }
        define_object(class_, f"One version of a `{node.name}`, and the change that made it.", members)


def _define_sources() -> Any:
    arguments = [
        argument("field", "field", str, "Only those of the field with this name. Default: all."),
        parameter("first", FirstSources, DEFAULT_SOURCES),
    ]
    cost = Cost(weight=5, multipliers=["first"], assumed_size=DEFAULT_SOURCES)
    description = "The sentences from which `@extract` has read its values, as far as you may see them; latest first."
    return loaded_field(SOURCES, list_of(ValueSource), description, cost, arguments)


def _page_fields() -> dict[str, Any]:
    return {
        "page_info": attribute("pageInfo", PageInfo, "Cursors of the page, and whether there are more pages.", FREE),
        "total_count": attribute("totalCount", int, "Their number on all pages."),
    }


def _state_field(name: str, type_: Any, description: str, state_attribute: str) -> Any:
    @read_as(lambda *_: f"state.{state_attribute}")
    def resolve(root: Any) -> Any:
        return getattr(root.state, state_attribute)

    return strawberry.field(resolver=resolve, name=name, graphql_type=type_, description=description)


def _create_reader(name: str, *, is_node: bool) -> Callable[[Any], Any]:
    """Return a function from the state of a node, or the value of a relation, to a property as a query sees it."""
    return (lambda state: entity_property(as_node(state), name)) if is_node else lambda it: entity_property(it, name)
