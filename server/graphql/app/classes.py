"""Create Strawberry's classes and resolvers at run time, from names that need not be valid in Python."""

import inspect
from collections.abc import Callable, Hashable, Iterable, Mapping, Sequence
from dataclasses import fields, replace
from enum import Enum
from typing import Annotated, Any, ClassVar, Union

import strawberry
from strawberry import UNSET, Private
from strawberry.schema.name_converter import NameConverter
from strawberry.types.base import StrawberryObjectDefinition
from strawberry.types.enum import EnumValue, StrawberryEnumDefinition
from strawberry.types.scalar import ScalarDefinition
from strawberry.types.union import StrawberryUnion

from server.graphql.execution.field_access import read_as
from server.graphql.execution.selection import LOADED, path_of
from server.graphql.policy.cost import Cost
from server.graphql.types.errors import ERRORS
from server.graphql.types.fields import ResolverInfo, read_loaded_field
from server.typedefs.naming import find_free_name

FREE = Cost(weight=0)
_PRIVATE = Private[Any]


class TypeNames(NameConverter):
    """Gives the user's types their names. Any other type whose name is taken gets an underscore at its end."""

    def __init__(self, own_names: Iterable[str]) -> None:
        super().__init__()
        self._taken = set(own_names)
        self._names: dict[Hashable, str] = {}

    def reserve(self, own_class: type) -> None:
        self._names[id(own_class)] = own_class.__name__

    def _assign(self, key: Hashable, name: str) -> str:
        if key not in self._names:
            self._names[key] = find_free_name(name, self._taken)
            self._taken.add(self._names[key])
        return self._names[key]

    def from_object(self, object_type: StrawberryObjectDefinition) -> str:
        return self._assign(id(object_type.origin), object_type.name)

    def from_enum(self, enum: StrawberryEnumDefinition) -> str:
        return self._assign(id(enum.wrapped_cls), enum.name)

    def from_union(self, union: StrawberryUnion) -> str:
        return self._assign(union.graphql_name, super().from_union(union))

    def rename_scalars(self, scalars: Mapping[object, ScalarDefinition]) -> dict[object, ScalarDefinition]:
        """Return the scalars with free names. Strawberry doesn't ask a converter for them."""
        return {key: replace(each, name=self._assign(each.name, each.name)) for key, each in scalars.items()}


def declare_class(name: str, *bases: type) -> Any:
    """Return a class without fields. Others can refer to it before it is defined, as types that form a cycle must."""
    return type(name, bases, {"__module__": __name__})


def define_object(class_: Any, description: str | None, members: Mapping[str, Any], *private_names: str) -> Any:
    """Make a class an object type with these fields, by their names in Python, and with private attributes."""
    _add_members(class_, members)
    class_.__annotations__ |= dict.fromkeys(private_names, _PRIVATE)
    return strawberry.type(class_, description=description)


def define_input(class_: Any, description: str | None, members: Mapping[str, Any], *, is_one_of: bool = False) -> Any:
    _add_members(class_, members)
    return strawberry.input(class_, description=description, one_of=is_one_of)


def _add_members(class_: Any, members: Mapping[str, Any]) -> None:
    class_.__annotations__ = {name: member.type_annotation.raw_annotation for name, member in members.items()}
    for name, member in members.items():
        setattr(class_, name, member)


def number_members(members: Iterable[Any]) -> dict[str, Any]:
    """Return fields with names of the user under names that Python accepts."""
    return {f"field{number}": member for number, member in enumerate(members)}


class _LazyEnum(Enum):
    """An enum whose members are created at their first use, as those of a `Flag` are. Python can take quadratic time to
    create all of them."""

    numbers: ClassVar[Mapping[object, int]]

    @classmethod
    def _missing_(cls, value: object) -> Enum | None:
        if value not in cls.numbers:
            return None
        member: Any = object.__new__(cls)
        member._name_ = f"member{cls.numbers[value]}"
        member._value_ = value
        return cls._value2member_map_.setdefault(value, member)


def define_enum(name: str, description: str | None, values: Iterable[tuple[str, str | None, str | None]]) -> Any:
    """Return an enum with these names, descriptions and deprecations. The value of each member is its name."""
    definitions = [EnumValue(value, value, deprecation, description=text) for value, text, deprecation in values]
    create_enum: Any = _LazyEnum
    class_: Any = strawberry.enum(create_enum(name, {"member0": definitions[0].value}), description=description)
    class_.numbers = {definition.value: number for number, definition in enumerate(definitions)}
    class_.__strawberry_definition__.values = definitions
    return class_


def define_result(name: str, description: str, *members: Any) -> Any:
    """Return a union of these types and those of errors."""
    return Annotated[Union[(*members, *ERRORS.values())], strawberry.union(name, description=description)]


def list_of(member: Any) -> Any:
    return list[member]


# Fields


def attribute(name: str, type_: Any, description: str | None, cost: Cost | None = None) -> Any:
    """Declare a field that is read from an attribute."""
    return strawberry.field(name=name, graphql_type=type_, description=description, directives=[cost] if cost else ())


def optional_input(name: str, type_: Any, description: str | None, deprecation: str | None = None) -> Any:
    return strawberry.field(
        name=name, graphql_type=type_ | None, description=description, default=UNSET, deprecation_reason=deprecation
    )


def loaded_field(
    name: str, type_: Any, description: str | None, cost: Cost, arguments: Sequence[inspect.Parameter] = (),
    deprecation: str | None = None,
) -> Any:  # fmt: skip
    """Declare a field whose value is loaded in advance, for all objects of a level at once."""

    @read_as(read_loaded_field)
    def resolve(root: Any, info: ResolverInfo, **_: Any) -> Any:
        return root.loaded_fields[path_of(info.path)]

    return strawberry.field(
        resolver=with_arguments(resolve, arguments), name=name, graphql_type=type_, description=description,
        deprecation_reason=deprecation, directives=[cost], metadata=LOADED,
    )  # fmt: skip


def parameter(name: str, annotation: Any, default: object = None) -> inspect.Parameter:
    """Declare an argument by its name in Python. It is required if the default is `inspect.Parameter.empty`."""
    return inspect.Parameter(name, inspect.Parameter.KEYWORD_ONLY, annotation=annotation, default=default)


def argument(
    python_name: str, name: str, type_: Any, description: str | None, *, is_required: bool = False
) -> inspect.Parameter:  # fmt: skip
    annotation = Annotated[type_ if is_required else type_ | None, strawberry.argument(description, name)]  # type: ignore[valid-type]
    return parameter(python_name, annotation, inspect.Parameter.empty if is_required else None)


def with_arguments(resolver: Callable[..., Any], arguments: Sequence[inspect.Parameter]) -> Callable[..., Any]:
    """Give a resolver these arguments in place of its `**` parameter. It gets only those that an operation gives."""
    own = [each for each in inspect.signature(resolver).parameters.values() if each.kind is not each.VAR_KEYWORD]
    resolver.__dict__["__signature__"] = inspect.Signature([*own, *arguments])
    resolver.__annotations__ = {each.name: each.annotation for each in (*own, *arguments)}
    return resolver


def read_input(input_: Any) -> dict[str, Any]:
    """Return the fields of an input that were given, by their names in the schema."""
    values = ((field, getattr(input_, field.name)) for field in fields(input_))
    return {field.graphql_name: value for field, value in values if value is not UNSET}  # type: ignore[attr-defined]
