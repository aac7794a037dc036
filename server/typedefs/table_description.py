"""Describe the types as JSON, for clients that convert and check the rows of a table before they write any."""

from typing import Any

from engine.limits import Limits
from memql.catalog.access_rules import to_team_owner
from memql.types.comparison import as_text
from server.typedefs.definitions import NodeType, PropertyField, RelationField, TypeDefinitions


def describe_tables(types: TypeDefinitions | None, caller: str, limits: Limits) -> dict[str, Any]:
    return {
        "caller": caller,
        "maxTextCharacters": limits.text_characters,
        "maxListMembers": limits.list_members,
        "types": [_describe_type(types, node) for node in types.nodes.values()] if types else [],
    }


def _describe_type(types: TypeDefinitions, node: NodeType) -> dict[str, Any]:
    return {
        "name": node.name,
        "label": node.label,
        "domain": node.domain,
        "owner": node.team and to_team_owner(node.team),
        "properties": [_describe_property(types, field) for field in node.properties],
        "relations": [_describe_relation(types, node, field) for field in node.relations],
    }


def _describe_property(types: TypeDefinitions, field: PropertyField) -> dict[str, Any]:
    return {
        "name": field.name,
        "property": field.property,
        "type": str(field.type),
        "choices": list(types.constrain_value(field.type).choices),
        "default": list(map(as_text, field.default)) if isinstance(field.default, list) else as_text(field.default),
        "isUnique": field.is_unique,
        "isGenerated": field.is_generated,
    }


def _describe_relation(types: TypeDefinitions, node: NodeType, field: RelationField) -> dict[str, Any]:
    inverses = [
        other
        for other in types.nodes[field.type.name].relations
        if (other.relation_type, other.type.name) == (field.relation_type, node.name)
        and other.direction != field.direction
    ]
    property_types = filter(None, map(types.find_properties, (field, *inverses)))
    return {
        "name": field.name,
        "type": str(field.type),
        "relationType": field.relation_type,
        "direction": field.direction,
        "isExclusive": any(not other.type.is_list for other in inverses),
        "needsProperties": any(own.type.is_required for type_ in property_types for own in type_.properties),
    }
