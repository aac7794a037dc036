"""The inputs of the typed API: filters, keys, and the values that create or change nodes and their relations.

Each class is created at its first use, so that a schema has only those that its fields need.
"""

import inspect
from collections.abc import Callable, Hashable, Iterable, Mapping
from functools import wraps
from typing import Any

import strawberry

from engine.runtime.refusals import RefusedError
from memql.errors import invalid
from memql.types.values import to_plain_json
from server.graphql.app.classes import (
    TypeNames,
    argument,
    declare_class,
    define_enum,
    define_input,
    list_of,
    number_members,
    optional_input,
    read_input,
)
from server.graphql.app.memories import FILTERED_FIELDS, MEMORIES
from server.graphql.app.scalars import BUILT_IN_FILTERS, PYTHON_TYPES, define_list_filter, define_value_filter
from server.graphql.types.filter_inputs import IdFilter, StringFilter
from server.typedefs.definitions import (
    ComputedField,
    FieldType,
    MapType,
    NodeType,
    PropertiesType,
    PropertyField,
    RelationField,
    TypeDefinitions,
)
from server.typedefs.naming import find_free_name, to_constant

ID = "_id"
"""The field and the key with the built-in ID. No name of the user begins with an underscore."""
_RESERVED_ARGUMENTS = ("input", "reason", "idempotencyKey", "ifVersion", "asOf", "validAt", "atLeast")


def generated(suffix: str) -> Callable[[Callable[..., object]], Callable[..., Any]]:
    """Declare a method that defines one class for each combination of its arguments, which are types. The class is
    named after them, and is passed to it before them: it exists already if its fields lead back to it."""

    def decorate(define: Callable[..., object]) -> Callable[..., Any]:
        @wraps(define)
        def find_class(self: InputClasses, *types: PropertiesType | MapType | None) -> Any:
            if (key := (suffix, *filter(None, types))) not in self.classes:
                self.classes[key] = declare_class("".join(each.name for each in types if each) + suffix)
                self.pending.append(lambda: define(self, self.classes[key], *types))
            return self.classes[key]

        return find_class

    return decorate


def list_single_values(type_: PropertiesType) -> list[PropertyField | ComputedField]:
    """Return the fields that have one comparable value, and need no argument."""
    computed = type_.computed if isinstance(type_, NodeType) else ()
    fields: list[PropertyField | ComputedField] = [*type_.properties]
    fields += (each for each in computed if not any(map(is_needed, each.arguments)))
    return [each for each in fields if not each.type.is_list and each.type.name != "JSON"]


class InputClasses:
    """The classes for one file of definitions. `pending` has the definitions that must run before they are used."""

    def __init__(self, types: TypeDefinitions) -> None:
        self.types = types
        self.names = TypeNames(type_.name for type_ in types.list_types())
        self.classes: dict[Hashable, Any] = {}
        self.pending: list[Callable[[], object]] = []
        self._value_types = dict(PYTHON_TYPES)
        for enum in types.enums.values():
            values = ((each.name, each.description, each.deprecation) for each in enum.values)
            self._value_types[enum.name] = define_enum(enum.name, enum.description, values)
            self.names.reserve(self._value_types[enum.name])
        for type_ in types.inputs.values():
            self._value_types[type_.name] = self._own_input(type_)
            self.names.reserve(self._value_types[type_.name])

    @generated("")
    def _own_input(self, class_: Any, type_: MapType) -> None:
        define_input(class_, type_.description, number_members(map(self._new_value, type_.fields)))

    def value_type(self, type_: FieldType, member: Any = None) -> Any:
        """Return the annotation of a field that isn't null. `member` is the class of a type of nodes."""
        member = member or self._value_types[type_.name]
        return list_of(member if type_.has_required_members else member | None) if type_.is_list else member

    def find_ends(self, field: RelationField) -> tuple[NodeType, PropertiesType | None]:
        """Return the type of the nodes to which a field leads, and that of its relations."""
        return self.types.nodes[field.type.name], self.types.find_properties(field)

    # Filters

    @generated("Filter")
    def filter(self, class_: Any, type_: PropertiesType, properties: PropertiesType | None = None) -> None:
        """The filter of nodes, of the properties of relations, or of relations with `properties` to nodes."""
        if properties:
            members = [
                optional_input("node", self.filter(type_), "The node at the other end."),
                optional_input("properties", self.filter(properties), "The properties of the relation."),
            ]
        else:
            computed = (each for each in list_single_values(type_) if isinstance(each, ComputedField))
            fields: list[PropertyField | ComputedField] = [
                each for each in type_.properties if each.type.name != "JSON"
            ]
            fields += (field for field in computed if not self.types.is_object(field.type.name))
            members = [optional_input(it.name, self._value_filter(it.type), it.description) for it in fields]
        if isinstance(type_, NodeType) and not properties:
            members += [optional_input(it.name, self._relation_filter(it), it.description) for it in type_.relations]
            members += [optional_input(ID, IdFilter, "The ID."), optional_input("_owner", StringFilter, "The owner.")]
        numbered = number_members(members)
        if isinstance(type_, NodeType) and type_.names and not properties:
            name = find_free_name(MEMORIES, {field.name for field in type_.fields})
            numbered[MEMORIES] = optional_input(name, self._memory_quantifiers(), "The memories that name the node.")
        self._define_filter(class_, numbered)

    def _define_filter(self, class_: Any, members: dict[str, Any]) -> None:
        names = {member.graphql_name for member in members.values()}
        operators = {
            "and_": optional_input(find_free_name("and", names), list_of(class_), "All of these filters match."),
            "or_": optional_input(find_free_name("or", names), list_of(class_), "At least one of them matches."),
            "not_": optional_input(find_free_name("not", names), class_, "This filter does not match."),
        }
        description = "All given conditions must hold. A null value matches only `isNull`, and no negated condition."
        define_input(class_, description, members | operators)

    @generated("NamingMemoryFilter")
    def _memory_filter(self, class_: Any) -> None:
        members = {
            property_: optional_input(name, BUILT_IN_FILTERS[scalar], description)
            for property_, (name, scalar, description) in FILTERED_FIELDS.items()
        }
        self._define_filter(class_, members)

    @generated("NamingMemoryListFilter")
    def _memory_quantifiers(self, class_: Any) -> None:
        self._define_quantifiers(class_, self._memory_filter())

    def _relation_filter(self, field: RelationField) -> Any:
        return (self._quantifiers if field.type.is_list else self.filter)(*self.find_ends(field))

    @generated("ListFilter")
    def _quantifiers(self, class_: Any, node: NodeType, properties: PropertiesType | None) -> None:
        self._define_quantifiers(class_, self.filter(node, properties))

    def _define_quantifiers(self, class_: Any, filter_: Any) -> None:
        descriptions = {
            "some": "At least one matches.",
            "every": "All match, or there are none.",
            "none": "None matches.",
        }
        members = {name: optional_input(name, filter_, text) for name, text in descriptions.items()}
        members["count"] = optional_input("count", self._value_filter(FieldType("Int")), "Their `totalCount`.")
        define_input(class_, "Conditions on the related nodes that you may see. `{}` matches any.", members)

    def _value_filter(self, type_: FieldType) -> Any:
        if not type_.is_list and type_.name in BUILT_IN_FILTERS:
            return BUILT_IN_FILTERS[type_.name]
        if (key := (type_.name, type_.is_list)) not in self.classes:
            define = define_list_filter if type_.is_list else define_value_filter
            self.classes[key] = define(type_.name, self._value_types[type_.name])
        return self.classes[key]

    # Keys

    @generated("Key")
    def _key(self, class_: Any, node: NodeType) -> None:
        members = [optional_input(each.name, self.value_type(each.type), each.description) for each in node.keys]
        members.append(optional_input(ID, strawberry.ID, "The built-in ID."))
        define_input(class_, f"Names one `{node.name}` by one of its keys.", number_members(members), is_one_of=True)

    def key_arguments(self, node: NodeType) -> list[inspect.Parameter]:
        """Return the arguments that name a node. `read_key_arguments` reads them."""
        arguments = [
            argument(f"key{n}", find_free_name(it.name, _RESERVED_ARGUMENTS), self.value_type(it.type), "A unique key.")
            for n, it in enumerate(node.keys)
        ]
        return [*arguments, argument("id_", ID, strawberry.ID, "The built-in ID, in place of a key.")]

    def upsert_argument(self, node: NodeType) -> inspect.Parameter:
        """Return the argument that chooses the key of an upsert. `read_upsert_key` reads it."""
        names = list_upsert_keys(node)
        enum = define_enum(f"{node.name}UpsertKey", f"A key of `{node.name}`.", ((name, None, None) for name in names))
        return argument("upsert_key", "by", enum, f"The key that finds the node. Default: `{next(iter(names))}`.")

    # Writes

    @generated("CreateInput")
    def creation(self, class_: Any, type_: PropertiesType) -> None:
        members = [self._new_value(field) for field in type_.properties if is_settable(field)]
        members += self._relation_inputs(type_, self._link)
        define_input(class_, f"The values of a new `{type_.name}`.", _require_member(members))

    @generated("UpdateInput")
    def update(self, class_: Any, type_: PropertiesType) -> None:
        members = [
            optional_input(each.name, self.value_type(each.type), each.description, each.deprecation)
            for each in type_.properties
            if is_settable(each)
        ]
        members += self._relation_inputs(type_, self._link_change)
        description = "The changes. An omitted field stays, and null removes a property or a single relation."
        define_input(class_, description, _require_member(members))

    def _new_value(self, field: PropertyField) -> Any:
        type_ = self.value_type(field.type)
        if is_needed(field):
            return strawberry.field(name=field.name, graphql_type=type_, description=field.description)
        return optional_input(field.name, type_, describe_with_default(field), field.deprecation)

    def _relation_inputs(self, type_: PropertiesType, find_class: Callable[..., Any]) -> Iterable[Any]:
        for field in type_.relations if isinstance(type_, NodeType) else ():
            class_ = find_class(*self.find_ends(field))
            yield optional_input(field.name, list_of(class_) if field.type.is_list else class_, field.description)

    @generated("Link")
    def _link(self, class_: Any, node: NodeType, properties: PropertiesType | None) -> None:
        members = self._link_targets(node)
        if properties:
            is_required = any(map(is_needed, filter(is_settable, properties.properties)))
            description = "The properties of the relation."
            members["properties"] = (
                strawberry.field(name="properties", graphql_type=self.creation(properties), description=description)
                if is_required
                else optional_input("properties", self.creation(properties), description)
            )
        define_input(class_, "A new relation. Give one of `connect` and `create`.", members)

    @generated("LinkChange")
    def _link_change(self, class_: Any, node: NodeType, properties: PropertiesType | None) -> None:
        members = self._link_targets(node)
        members["disconnect"] = optional_input("disconnect", self._key(node), "Deletes the relations to this node.")
        if properties:
            members["update"] = optional_input("update", self._key(node), "Changes the relations to this node.")
            values = "The values to write. With `disconnect`: only the relations that have these values."
            members["properties"] = optional_input("properties", self.update(properties), values)
            where = "With `disconnect` or `update`: only the relations that match. At least one must."
            members["where"] = optional_input("where", self.filter(properties), where)
        description = "One change of a relation. For a single node, a new relation replaces the old one."
        define_input(class_, description, members)

    def _link_targets(self, node: NodeType) -> dict[str, Any]:
        return {
            "connect": optional_input("connect", self._key(node), "Adds a relation to this existing node."),
            "create": optional_input("create", self.creation(node), "Adds a relation to this new node."),
        }


def read_key_arguments(node: NodeType, arguments: dict[str, Any]) -> dict[str, Any]:
    """Return the keys among the arguments of a field, by the names of their fields."""
    keys = {each.name: arguments.get(f"key{n}") for n, each in enumerate(node.keys)} | {ID: arguments.get("id_")}
    return {name: value for name, value in keys.items() if value is not None}


def list_upsert_keys(node: NodeType) -> dict[str, PropertyField]:
    """Return the keys that an input has, by the names of their enum values."""
    keys: dict[str, PropertyField] = {}
    for field in filter(is_settable, node.keys):
        keys[find_free_name(to_constant(field.name), keys)] = field
    return keys


def read_upsert_key(node: NodeType, arguments: dict[str, Any]) -> dict[str, Any]:
    """Return the key among the arguments of an upsert, by the name of its field. Raise `RefusedError` without one."""
    keys = list_upsert_keys(node)
    choice = arguments.get("upsert_key")
    name = keys[choice.value if choice else next(iter(keys))].name
    value = read_input(arguments["input_"]).get(name)
    if value is None:
        hint = "give it, or choose another key with `by`"
        raise RefusedError(invalid("MISSING", f"this upsert finds its node by `{name}`", f"input.{name}", hint))
    return {name: value}


def is_shared_key(node: NodeType, key: Mapping[str, Any]) -> bool:
    """Return whether a key names the same node for everybody."""
    return not node.is_private or any(field.is_unique_in_tenant for field in node.keys if field.name in key)


def is_kept_by_staff(node: NodeType) -> bool:
    return node.access.create == ("staff",)


def is_settable(field: PropertyField) -> bool:
    return not (field.is_generated or field.timestamps)


def is_needed(field: PropertyField) -> bool:
    """Return whether a caller must give a value."""
    return field.type.is_required and field.default is None


def describe_with_default(field: PropertyField) -> str | None:
    default = "" if field.default is None else f"Default: `{to_plain_json(field.default)}`."
    return f"{field.description or ''} {default}".strip() or None


def _require_member(members: list[Any]) -> dict[str, Any]:
    """Return the fields of an input. GraphQL allows none without any, so one that has no effect is added then."""
    return number_members(members or [optional_input("_", bool, "Has no effect: there is nothing to give.")])
