"""The fields of a tenant's types, and which column of a table belongs to which."""

from __future__ import annotations

import re
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace
from typing import Any

from memql.client.core.errors import Problem

from .results import TableError, refuse


@dataclass(frozen=True, slots=True)
class Relation:
    """Where the keys in a column lead. `needs_properties`: such a relation can't be made from a key alone."""

    type: str
    is_outgoing: bool
    target: NodeType
    key: Field
    needs_properties: bool


@dataclass(frozen=True, slots=True, eq=False)
class Field:
    """A property, or a foreign key with its `relation`. `is_unique`: no two rows may have the same value or target."""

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
        )


@dataclass(frozen=True, slots=True, eq=False)
class NodeType:
    name: str
    label: str
    is_shared: bool
    properties: tuple[Field, ...]
    team_owner: str | None = None

    @classmethod
    def parse(cls, data: Mapping[str, Any]) -> NodeType:
        properties = tuple(map(Field.parse, data["properties"]))
        return cls(data["name"], data["label"], data["domain"] == "organization", properties, data.get("owner"))


def simplify_name(name: str) -> str:
    """Return what `Release Date`, `release_date` and `releaseDate` have in common."""
    return re.sub(r"[\W_]", "", name.casefold()) or name.strip()


class FieldNames:
    """The names by which columns find the fields of one type. `renames` has those that the caller has given."""

    def __init__(self, types: Sequence[Mapping[str, Any]], name: str, renames: Mapping[str, str | None]) -> None:
        node_types = {data["name"]: NodeType.parse(data) for data in types}
        if name not in node_types:
            hint = f"use one of {', '.join(node_types)}" if types else "apply type definitions first"
            raise refuse("UNKNOWN_TYPE", f"there is no type `{name}`", "", hint)
        self.type = node_types[name]
        self._renames = {simplify_name(column): field for column, field in renames.items()}

        self._fields = {field.name: field for field in self.type.properties}
        for relation in next(data["relations"] for data in types if data["name"] == name):
            self._add_relation(relation, node_types[relation["type"].strip("[]!")])

        self._simple_names = {simplify_name(field.property): field for field in self.type.properties}
        self._simple_names |= {simplify_name(name): field for name, field in reversed(self._fields.items())}

    def _add_relation(self, data: Mapping[str, Any], target: NodeType) -> None:
        is_list = data["type"].startswith("[")
        for key in (field for field in target.properties if field.is_unique and not field.is_list):
            field = replace(
                key,
                name=data["name"],
                is_list=is_list,
                is_required=data["type"].endswith("!") and not is_list,
                has_required_members=True,
                is_unique=data["isExclusive"],
                default=None,
                relation=Relation(
                    data["relationType"], data["direction"] == "out", target, key, data["needsProperties"]
                ),
            )
            self._fields.setdefault(field.name, field)
            self._fields[f"{field.name}.{key.name}"] = field

    def find(self, column: str) -> Field | None:
        name = self._renames.get(simplify_name(column), column)
        return None if name is None else self._fields.get(name) or self._simple_names.get(simplify_name(name))

    def is_known(self, column: str) -> bool:
        return simplify_name(column) in self._renames or self.find(column) is not None

    def match(self, columns: Sequence[str]) -> dict[Field, int]:
        """Return the number of each field's column. Raise `TableError` unless all have a field or are left out."""
        numbers: dict[Field, int] = {}
        problems = []
        for number, column in enumerate(columns):
            name = self._renames.get(simplify_name(column), column)
            if name is None:
                continue

            place = f"column `{column}`"
            field = self.find(column)
            if field is None:
                hint = f"map the column to nothing, or to one of {', '.join(self._fields)}"
                problems.append(Problem("UNKNOWN_COLUMN", f"`{self.type.name}` has no field `{name}`", place, hint))
            elif any(self._overlap(field, other) for other in numbers):
                problems.append(Problem("DUPLICATE_COLUMN", f"`{field.name}` has two columns", place, "remove one"))
            elif field.relation and field.relation.needs_properties:
                message = f"the relations of `{field.name}` have required properties"
                problems.append(Problem("INVALID_COLUMN", message, place, "write them with MERGE"))
            else:
                numbers[field] = number

        if problems:
            raise TableError(problems)
        return numbers

    def _overlap(self, field: Field, other: Field) -> bool:
        """Return whether two columns would write the same, as the parent and the children within one type do."""
        if not (field.relation and other.relation):
            return field is other
        if (field.relation.type, field.relation.target) != (other.relation.type, other.relation.target):
            return False
        return field.relation.target is self.type or field.relation.is_outgoing == other.relation.is_outgoing
