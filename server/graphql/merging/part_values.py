"""The objects of a resolver as JSON, for the process that merges them.

That process may have another release, so types, fields and the values of enums have their names in the schema, which
never change. A field that only one of the releases knows can't be in the operation, which both have validated.
"""

from collections.abc import Mapping
from dataclasses import dataclass, fields, is_dataclass
from enum import Enum
from functools import lru_cache
from typing import Any

from graphql import GraphQLSchema
from strawberry.types.base import StrawberryObjectDefinition, get_object_definition
from strawberry.types.enum import StrawberryEnumDefinition

from server.graphql.types.errors import Error, error_of
from server.graphql.types.nodes import Node
from server.routing.peers import decode_refusal, encode_refusal

_PRIVATE_FIELDS = {"loaded_fields": "@loaded", "use_counts": "@useCounts", "count": "@count", "first": "@first"}
"""The names in calls of the attributes that a merge needs, and the schema lacks. They never change either."""


@dataclass(frozen=True, slots=True)
class CompletedNode:
    """An item or relation of another journal, with its response at each path at which the operation selects it."""

    id: str
    recorded_at: int
    responses: Mapping[str, Any]


class ValueCodec:
    """Converts the values of one schema. Each map in the JSON says what it stands for."""

    def __init__(self, schema: GraphQLSchema) -> None:
        self._schema: Any = schema
        self._classes: dict[str, Any] = {}
        for name, type_ in schema.type_map.items():
            definition = type_.extensions.get("strawberry-definition")
            if isinstance(definition, StrawberryEnumDefinition):
                self._classes[name] = definition.wrapped_cls
            elif isinstance(definition, StrawberryObjectDefinition):
                # All pages are one `Connection` with one `Edge`, whatever their items are.
                generic = definition.concrete_of
                self._classes[generic.name if generic else name] = (generic or definition).origin
        self._type_names = {class_: name for name, class_ in self._classes.items()}
        self._attributes: dict[type, dict[str, str]] = {}

    def encode(self, value: Any, responses: Mapping[int, Any]) -> Any:
        """`responses` are those of the nodes in the value, by their identities."""
        match value:
            case list() | tuple():
                return [self.encode(member, responses) for member in value]
            case Node():
                return {"node": [value.state.id, value.state.recorded_at, responses.get(id(value), {})]}
            case Error():
                return {"refusal": encode_refusal(value.refusal)}
            case dict():
                return {"pairs": [[key, self.encode(member, responses)] for key, member in value.items()]}
            case Enum():
                type_name = self._type_names[type(value)]
                return {"enum": type_name, "value": self._schema.type_map[type_name].serialize(value)}
            case _ if is_dataclass(value):
                attributes = self._find_attributes(type(value)).items()
                members = {name: self.encode(getattr(value, attribute), responses) for name, attribute in attributes}
                return {"type": self._type_names[type(value)], "fields": members}
        return value

    def decode(self, data: Any) -> Any:
        """A field that this release doesn't know is left out, and one that the other doesn't know is None."""
        match data:
            case list():
                return list(map(self.decode, data))
            case {"node": node}:
                return CompletedNode(*node)
            case {"refusal": refusal}:
                return error_of(decode_refusal(refusal))
            case {"pairs": pairs}:
                return {key if isinstance(key, str) else tuple(key): self.decode(member) for key, member in pairs}
            case {"enum": type_name, "value": name}:
                return self._schema.type_map[type_name].parse_value(name)
            case {"type": type_name, "fields": members}:
                class_ = self._classes[type_name]
                attributes = self._find_attributes(class_).items()
                return class_(**{attribute: self.decode(members.get(name)) for name, attribute in attributes})
        return data

    def _find_attributes(self, class_: Any) -> dict[str, str]:
        """Return the attributes with which an object is created, by their names in calls."""
        if class_ not in self._attributes:
            converter = self._schema._strawberry_schema.config.name_converter
            definition = get_object_definition(class_, strict=True)
            names = _PRIVATE_FIELDS | {field.python_name: converter.from_field(field) for field in definition.fields}
            self._attributes[class_] = {names[field.name]: field.name for field in fields(class_) if field.init}
        return self._attributes[class_]


@lru_cache(maxsize=4)
def find_codec(schema: GraphQLSchema) -> ValueCodec:
    return ValueCodec(schema)
