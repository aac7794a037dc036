"""What type definitions offer to prompts.

This is computed from the text of a file, and never stored. So a rule that closes a leak also holds for the files that
are applied already.
"""

import re
from collections.abc import Iterable, Iterator

from memql.catalog.prompt_rules import NO_PROMPT_RULES, ModelUse, NodeDisplay, PromptRules, ShownProperty, ShownRelation
from memql.errors import Refusal
from server.typedefs.defaults import build_defaults
from server.typedefs.definitions import (
    NodeType,
    OwnField,
    PropertiesType,
    PropertyField,
    RelationField,
    TypeDefinitions,
)
from server.typedefs.extraction import build_extraction_rules
from server.typedefs.neighbour_order import build_order
from server.typedefs.offered_fields import is_offered
from server.typedefs.parser import parse_typedefs
from server.typedefs.summary import summarize_types
from server.typedefs.user_mutations import find_user_mutations

_USUAL_NAMES = ("name", "title")


def read_prompt_rules(text: str) -> PromptRules:
    """Return the rules of the file that a tenant has applied."""
    types = parse_typedefs(text)
    return NO_PROMPT_RULES if isinstance(types, Refusal) else build_prompt_rules(types)


def build_prompt_rules(types: TypeDefinitions) -> PromptRules:
    nodes = types.nodes.values()
    has_context = any(node.context for node in nodes)
    return PromptRules(
        {node.label: _build_display(types, node) for node in nodes} if has_context else {},
        frozenset(node.label for node in nodes if not node.is_screened),
        summary=summarize_types(types, {node.label: _find_caption(node) for node in nodes}),
        extraction=build_extraction_rules(types),
        defaults=build_defaults(types),
        staff_mutations=frozenset(field.name for field in types.own_fields if _leaves_owner_open(field)),
        properties={(node.label, use): _list_offered(types, node, use) for node in nodes for use in ModelUse},
        user_mutations=find_user_mutations(types),
    )


def _list_offered(types: TypeDefinitions, node: NodeType, use: ModelUse) -> tuple[ShownProperty, ...]:
    caption = None if use is ModelUse.TOOL else _find_caption(node)
    fields = (field for field in node.properties if field is caption or is_offered(types, node, field, use))
    return tuple(_show_property(types, field) for field in fields)


def _leaves_owner_open(field: OwnField) -> bool:
    """Return whether a mutation with `writeAs` names no `owner` for its nodes."""
    return field.writes_as_staff and not re.search(r"\bowner`?\s*:", field.statement)


def list_prompt_fields(types: TypeDefinitions, rules: PromptRules, node: NodeType) -> Iterator[str]:
    """Yield the fields of a type that a context can show. A relation has what it brings in parentheses, as in
    `supplier (Supplies.leadDays, Supplier.name)`."""
    is_neighbour = any(field.label == node.label for display in rules.displays.values() for field in display.relations)
    if not (node.context or is_neighbour):
        return
    yield from _list_own_fields(rules, node)

    fields = {field.name: field for field in node.relations}
    for relation in rules.displays[node.label].relations:
        field = fields[relation.field]
        neighbour = types.nodes[field.type.name]
        names = [f"{field.properties}.{shown.field}" for shown in relation.properties]
        names += [f"{neighbour.name}.{name}" for name in _list_own_fields(rules, neighbour)]
        yield f"{field.name} ({', '.join(names)})" if names else field.name


def _list_own_fields(rules: PromptRules, node: NodeType) -> Iterator[str]:
    if caption := _find_caption(node):
        yield caption.name
    yield from (shown.field for shown in rules.displays[node.label].properties)


def _build_display(types: TypeDefinitions, node: NodeType) -> NodeDisplay:
    caption = _find_caption(node)
    relations = (field for field in node.relations if is_offered(types, node, field, ModelUse.CONTEXT))
    return NodeDisplay(
        label=node.label,
        title=node.name,
        caption=caption.property if caption else "",
        is_described=node.context is not None,
        properties=_show_properties(types, node, (field for field in node.properties if field is not caption)),
        relations=tuple(_show_relation(types, field) for field in relations),
        description=node.description or "",
        keys=tuple(_show_property(types, key) for key in node.keys if _may_name_by(node, key)),
        is_private=node.is_private,
        user_property=node.user_property,
        time_property=_find_time_property(node),
        has_name=caption is not None and (caption.is_name or caption.name in _USUAL_NAMES),
        is_always=node.context is not None and node.context.is_always,
        lists_fields=node.context is not None and node.context.fields is not None,
    )


def _may_name_by(node: NodeType, key: PropertyField) -> bool:
    listed = node.context.fields if node.context else None
    return key.type.name in ("String", "ID", "Int", "BigInt") and (listed is None or key.name in listed)


def _find_time_property(node: NodeType) -> str:
    """Return the first date or time that isn't that of the last update."""
    times = (field for field in node.properties if field.type.name in ("Date", "DateTime", "LocalDateTime"))
    return next((field.property for field in times if not field.type.is_list and "update" not in field.timestamps), "")


def _find_caption(node: NodeType) -> PropertyField | None:
    """Return the field that stands for a node in a context: a name, or else a key that people have chosen. A key may
    be an address or the number of an account, so a type that lists its fields has to list it."""
    listed = node.context.fields if node.context else None
    usual_names = (field for field in node.properties if field.name in _USUAL_NAMES)
    keys = (key for key in node.keys if not key.is_generated and (listed is None or key.name in listed))
    return next((field for field in (*node.names, *usual_names, *keys) if not field.type.is_list), None)


def _show_relation(types: TypeDefinitions, field: RelationField) -> ShownRelation:
    own_type = types.find_properties(field)
    return ShownRelation(
        field=field.name,
        type=field.relation_type,
        direction=field.direction,
        label=types.nodes[field.type.name].label,
        is_list=field.type.is_list,
        properties=_show_properties(types, own_type, own_type.properties) if own_type else (),
        order=build_order(types, field),
    )


def _show_properties(
    types: TypeDefinitions, type_: PropertiesType, fields: Iterable[PropertyField]
) -> tuple[ShownProperty, ...]:
    return tuple(_show_property(types, field) for field in fields if is_offered(types, type_, field, ModelUse.CONTEXT))


def _show_property(types: TypeDefinitions, field: PropertyField) -> ShownProperty:
    type_ = field.type
    return ShownProperty(field.name, field.property, type_.name, type_.is_list, is_enum=type_.name in types.enums)
