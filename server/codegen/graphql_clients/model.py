"""The types and methods of a client, for any language.

A record is an object with the selected fields. A union has a record for each way in which its members can look;
`other` is for members without a selection of their own, and for types that are newer than the client.
"""

from dataclasses import dataclass, field

from server.codegen.graphql_clients.augmentation import Resumption

# Types of values


@dataclass(frozen=True, slots=True)
class ScalarType:
    name: str


@dataclass(frozen=True, slots=True)
class EnumType:
    name: str


@dataclass(frozen=True, slots=True)
class ObjectType:
    """A record, a union or an input."""

    name: str


@dataclass(frozen=True, slots=True)
class TypenameType:
    """One of these names of types. Without names, it can be any."""

    names: tuple[str, ...]


@dataclass(frozen=True, slots=True)
class ListType:
    item: ValueType


@dataclass(frozen=True, slots=True)
class NullableType:
    inner: ValueType


ValueType = ScalarType | EnumType | ObjectType | TypenameType | ListType | NullableType

# Declarations


@dataclass(frozen=True, slots=True)
class Field:
    """A field or a variable. If it is optional, it can be omitted, which differs from null."""

    key: str
    type: ValueType
    is_optional: bool = False
    doc: str = ""
    deprecation: str = ""


@dataclass(frozen=True, slots=True)
class Record:
    name: str
    doc: str
    fields: tuple[Field, ...]
    bases: tuple[Record, ...] = ()

    @property
    def own_fields(self) -> tuple[Field, ...]:
        """The fields that are not inherited."""
        inherited = {field for base in self.bases for field in base.fields}
        return tuple(field for field in self.fields if field not in inherited)


@dataclass(frozen=True, slots=True)
class Union:
    """`members` are the records, each with the GraphQL types that it represents."""

    name: str
    doc: str
    members: tuple[tuple[tuple[str, ...], Record], ...]
    other: Record


@dataclass(frozen=True, slots=True)
class Input:
    name: str
    doc: str
    fields: tuple[Field, ...]
    is_one_of: bool


@dataclass(frozen=True, slots=True)
class Enum:
    """`values` are the names and descriptions."""

    name: str
    doc: str
    values: tuple[tuple[str, str], ...]


@dataclass(frozen=True, slots=True)
class Method:
    """A method for one operation, with its document as the client sends it."""

    name: str
    operation: str
    doc: str
    text: str
    variables: tuple[Field, ...]
    result: Record
    key_paths: tuple[tuple[str, ...], ...]
    is_repeatable: bool
    resumption: Resumption | None
    message_types: tuple[str, ...]

    @property
    def is_subscription(self) -> bool:
        return self.operation == "subscription"


@dataclass(slots=True)
class ClientModel:
    """All declarations, each after those that it depends on."""

    methods: list[Method] = field(default_factory=list)
    results: list[Record | Union] = field(default_factory=list)
    inputs: list[Input] = field(default_factory=list)
    enums: list[Enum] = field(default_factory=list)
    endpoint: str | None = None
    """The path that the client calls, if it isn't that of MemQL's own schema."""
