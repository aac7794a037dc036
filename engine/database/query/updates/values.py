"""Give nodes and relations of a draft their properties and labels, as they will be stored.

Later clauses read them, so values are converted here. All other rules of kinds are the committer's.
"""

from collections.abc import Iterable, Mapping

from engine.database.query.errors import query_error
from engine.database.query.updates.draft_graph import DraftGraph, Entity
from engine.database.read.read_view import ReadView
from engine.model.permissions import belongs_to_organization, find_default_owner, may_name_owner
from engine.model.principal import ORGANIZATION_ID
from engine.model.references import DOMAINS
from memql.catalog.adoption import find_adopted_properties
from memql.catalog.catalog import Catalog
from memql.catalog.kinds import COMMON_PROPERTIES, RESERVED, WORK_KINDS, Property
from memql.errors import Span
from memql.functions.function import describe_value
from memql.ir.updates import NodeTemplate, SetLabels
from memql.types.graph_values import Datum, Node, Relation
from memql.types.plain_nodes import ACCESS_PROPERTIES, PLAIN_KIND, rename_hint
from memql.types.values import Value, ValueMismatch, convert_value, is_identical

ACCESS_HINT = "`{0}` decides who sees a node; give a property of your own another name, such as `{0}_name`"
_LINK_FIELDS = {"Goal": ("part_of",), "Task": ("part_of", "depends_on"), "Fact": ("object_entity",)}
"""Fields of commands that become relations. MERGE would never find them again."""


def create_node(graph: DraftGraph, template: NodeTemplate, values: Mapping[str, Datum]) -> Node:
    principal, span = graph.stored.scope.principal, template.span
    domain = find_default_domain(graph.stored.catalog, template) if values.get("domain") is None else values["domain"]
    default_owner = choose_default_owner(graph.stored, template, domain)
    owner = default_owner if values.get("owner") is None else values["owner"]
    is_name = isinstance(owner, str) and owner
    if owner != default_owner and not (is_name and may_name_owner(principal, owner, template.kind, template.labels)):
        raise query_error(
            "Q313", f"you cannot act for the owner {describe_value(owner)}", span, ACCESS_HINT.format("owner")
        )
    if domain not in DOMAINS:
        raise query_error("Q313", f"`domain` is one of {', '.join(DOMAINS)}", span, ACCESS_HINT.format("domain"))
    node = graph.create_node(template.kind, template.labels, owner, domain, span)
    defaults = {"status": "open"} if template.kind in WORK_KINDS else {}
    set_properties(graph, node, defaults | {name: value for name, value in values.items() if value is not None}, span)
    return node


def choose_default_owner(view: ReadView, template: NodeTemplate, domain: Datum) -> str:
    """Return the owner of a new node that names none."""
    principal = view.scope.principal
    is_shared_record = principal.writes_as_staff and domain == "organization"
    if is_shared_record and belongs_to_organization(view.catalog, view.prompt_rules, template.kind, template.labels):
        return ORGANIZATION_ID
    return find_default_owner(view.catalog, principal, template.kind, template.labels)


def find_default_domain(catalog: Catalog, template: NodeTemplate) -> str:
    types = catalog.types.by_label if catalog.is_own_kind(template.kind) else {}
    return next((types[label].domain for label in (template.kind, *template.labels) if label in types), "user")


def set_properties(
    graph: DraftGraph, entity: Entity, values: Mapping[str, Datum], span: Span, *, replaces: bool = False
) -> None:
    """Set these properties; null removes one. With `replaces`, the others are removed, apart from the external key."""
    is_node = isinstance(entity, Node)
    is_plain = entity.is_plain if isinstance(entity, Relation) else entity.kind == PLAIN_KIND
    declarations = find_declarations(graph.stored.catalog, entity.kind, is_node=is_node, is_plain=is_plain)
    if isinstance(entity, Node) and is_plain:
        declarations = find_adopted_properties(graph.stored.catalog, entity.labels)
    properties = {name: value for name, value in entity.properties.items() if not replaces or name == "external_key"}
    for name, value in values.items():
        if is_node and name in ACCESS_PROPERTIES:
            if value != getattr(entity.state, name):
                message = f"`{name}` is only given in the pattern that creates a node"
                raise query_error("Q313", message, span, ACCESS_HINT.format(name))
        elif name in RESERVED and not is_plain:
            hint = rename_hint(entity.kind) if is_node else "use another name"
            raise query_error("Q313", f"`{name}` of `{entity.kind}` cannot be set", span, hint)
        elif name in _LINK_FIELDS.get(entity.kind, ()) and name not in declarations:
            raise query_error("Q313", f"`{name}` is not a property", span, "write it as a relation in the pattern")
        elif value is None:
            properties.pop(name, None)
        else:
            if type(value) in (list, dict) and (size := graph.budget.measure(value)) > graph.budget.maximum:
                graph.budget.check(size)  # Its conversion would copy a list as often as the value contains it.
            if is_node and is_plain:
                _check_common_property(name, value, span)
            properties[name] = _convert(name, value, declarations, span)
            if is_plain and has_map(properties[name]) and name not in declarations:
                _check_map(graph.stored.catalog, entity, name, span)
    if isinstance(entity, Relation) and (replaces or "weight" in values):
        weight = properties.get("weight") if is_plain else properties.pop("weight", None)
        number = convert_value(weight, "float")
        if isinstance(number, ValueMismatch) and not is_plain:
            raise query_error("Q213", f"`weight`: {number.message}", span)
        if (number := number if isinstance(number, float) else 1.0) != entity.weight:
            graph.update(entity, span, weight=number)
    if not is_identical(properties, entity.properties):
        graph.update(entity, span, properties=properties)


def find_declarations(catalog: Catalog, kind: str, *, is_node: bool, is_plain: bool = False) -> Mapping[str, Property]:
    definition = catalog.kinds.get(kind) if is_node else catalog.relation(kind, is_plain=is_plain)
    return definition.properties if definition else {}


def convert_declared(name: str, value: Datum, declarations: Mapping[str, Property]) -> Datum:
    """Return the value as the declared type of the property, such as a time for a text; unchanged if it is none."""
    converted = convert_value(value, declarations[name].type) if name in declarations else value
    return value if isinstance(converted, ValueMismatch) else converted


def _check_common_property(name: str, value: Datum, span: Span) -> None:
    """Refuse a value that doesn't fit a property which plain nodes share with all other items."""
    if name in COMMON_PROPERTIES and isinstance(convert_value(value, COMMON_PROPERTIES[name].type), ValueMismatch):
        message = f"`{name}` is a built-in {COMMON_PROPERTIES[name].type}, and cannot be {describe_value(value)}"
        raise query_error("Q213", message, span, f"give a property of your own another name, such as `my_{name}`")


def _convert(name: str, value: Datum, declarations: Mapping[str, Property], span: Span) -> Value:
    converted = convert_value(convert_declared(name, value, declarations), "any")
    if isinstance(converted, ValueMismatch):
        raise query_error("Q213", f"`{name[:80]}` cannot be stored: {converted.message}", span)
    return converted


def has_map(value: Datum) -> bool:
    return type(value) is dict or (type(value) is list and dict in map(type, value))


def list_json_properties(catalog: Catalog, labels: Iterable[str] = (), relation_kind: str = "") -> set[str]:
    """Return the properties that the types declare as `JSON`, for a node with these labels or a kind of relation."""
    types = catalog.types
    fields = [field for label in labels if label in types.by_label for field in types.by_label[label].properties]
    fields += [field for relation in types.by_relation_type.get(relation_kind, ()) for field in relation.properties]
    return {field.name for field in fields if field.value.scalar == "any"}


def _check_map(catalog: Catalog, entity: Entity, name: str, span: Span) -> None:
    """Refuse a map that no type expects. As in Neo4j, it is more likely a mistake, such as `=` for `+=`."""
    if isinstance(entity, Node):
        json_properties = list_json_properties(catalog, labels=entity.labels)
    else:
        json_properties = list_json_properties(catalog, relation_kind=entity.kind)

    if name != "metadata" and name not in json_properties:
        hint = "declare it as `JSON` in a type, or use several properties or nodes, or the map `metadata`"
        raise query_error("Q213", f"`{name[:80]}` cannot be stored: a property holds no maps", span, hint)


def set_labels(graph: DraftGraph, node: Node, assignment: SetLabels) -> None:
    if assignment.removes:
        labels = tuple(label for label in node.labels if label not in assignment.labels)
        changed_kinds = [label for label in assignment.labels if label == node.kind]
    else:
        new_labels = [label for label in assignment.labels if label not in (node.kind, *node.labels)]
        labels = (*node.labels, *new_labels)
        changed_kinds = [label for label in new_labels if label in graph.stored.catalog.kinds]
    for kind in changed_kinds:
        hint = rename_hint(kind)
        if kind == "Entity" and not assignment.removes:
            hint = "to let conversations mention it: MERGE (e:Entity {name: n.name}) MERGE (e)-[:SAME_AS]->(n)"
        raise query_error("Q313", f"a node cannot get or lose the kind `{kind}`", assignment.span, hint)
    if labels != node.labels:
        graph.update(node, assignment.span, labels=labels)
