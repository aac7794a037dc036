"""The fields of a tenant's types, as the server describes them."""

from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any


@dataclass(frozen=True, slots=True)
class Relation:
    """Where the keys in a column lead. `is_single`: a node has at most one such relation. `is_exclusive`: so has
    the `target`."""

    type: str
    is_outgoing: bool
    target: NodeType
    key: Field
    is_single: bool
    is_exclusive: bool
    properties: tuple[Field, ...]


@dataclass(frozen=True, slots=True, eq=False)
class Field:
    """A property, or a foreign key with its `relation`. `is_unique`: no two nodes may have the same value."""

    name: str
    property: str
    scalar: str
    is_list: bool
    is_required: bool
    has_required_members: bool
    choices: tuple[str, ...]
    is_unique: bool
    is_generated: bool = False
    default: Any = None
    relation: Relation | None = None
    minimum: float | None = None
    maximum: float | None = None

    @classmethod
    def parse(cls, data: Mapping[str, Any]) -> Field:
        return cls(
            name=data["name"],
            property=data["property"],
            scalar=data["type"].strip("[]!"),
            is_list=data["type"].startswith("["),
            is_required=data["type"].endswith("!"),
            has_required_members="!]" in data["type"],
            choices=tuple(data["choices"]),
            is_unique=data["isUnique"],
            is_generated=data["isGenerated"],
            default=data["default"],
            minimum=data.get("minimum"),
            maximum=data.get("maximum"),
        )


OWNER = Field(
    "owner", "owner", "ID", is_list=False, is_required=True, has_required_members=False, choices=(), is_unique=False
)
"""The user to whom a node belongs. No type declares it, but a table can have a column for it."""


@dataclass(frozen=True, slots=True)
class UniqueKey:
    """Fields in which no two nodes of one owner are equal, or with `is_for_tenant` no two at all."""

    fields: tuple[Field, ...]
    is_for_tenant: bool


@dataclass(frozen=True, slots=True, eq=False)
class NodeType:
    name: str
    label: str
    is_shared: bool
    properties: tuple[Field, ...]
    team_owner: str | None
    has_authors: bool
    unique_keys: tuple[UniqueKey, ...]

    @classmethod
    def parse(cls, data: Mapping[str, Any]) -> NodeType:
        properties = tuple(map(Field.parse, data["properties"]))
        fields = {field.property: field for field in (OWNER, *properties)}

        unique_keys = tuple(
            UniqueKey(tuple(fields[name] for name in key["properties"]), key["isForTenant"])
            for key in data["uniqueKeys"]
            if fields.keys() >= set(key["properties"])
        )
        return cls(
            name=data["name"],
            label=data["label"],
            is_shared=data["domain"] == "organization",
            properties=properties,
            team_owner=data["owner"],
            has_authors=data["hasAuthors"],
            unique_keys=unique_keys,
        )

    @property
    def is_private(self) -> bool:
        """Whether each node belongs to a user, and not to a team or the organization."""
        return not (self.is_shared or self.team_owner)

    @property
    def keys(self) -> list[Field]:
        """The fields by which a foreign key can name a node."""
        return [field for field in self.properties if field.is_unique and not field.is_list]
