"""Read type definitions from GraphQL's schema language, with the directives that `@neo4j/graphql` has for them.
`@name`, `@context`, `@extract`, `@access`, `@range`, `@user`, `@caller` and `@tool` are our own.

A directive or an argument that has no effect here is refused: its author may rely on it.
"""

from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from typing import Any

from graphql import (
    EnumTypeDefinitionNode,
    FieldDefinitionNode,
    InputObjectTypeDefinitionNode,
    Node,
    ObjectTypeDefinitionNode,
)

from memql.catalog.kinds import ADDED_KINDS, KINDS
from memql.errors import Reason, Refusal, suggest_name
from memql.types.plain_nodes import ACCESS_PROPERTIES
from server.typedefs import access_rules
from server.typedefs.definitions import (
    OPERATIONS,
    SCALARS,
    ComputedField,
    EnumType,
    EnumValue,
    Field,
    FieldSelection,
    MapType,
    NodeType,
    OwnField,
    PropertiesType,
    PropertyField,
    RelationField,
    TypeDefinitions,
)
from server.typedefs.directives import (
    DIRECTIVES,
    Directives,
    has_directive,
    read_deprecation,
)
from server.typedefs.extraction import check_extraction
from server.typedefs.field_reader import FieldReader
from server.typedefs.maps import check_maps
from server.typedefs.naming import lower_first, name_list, pluralize
from server.typedefs.neighbour_order import check_orders
from server.typedefs.outline import Outline, name_type
from server.typedefs.source_reader import TooManyProblemsError, find_span
from server.typedefs.statements import returns_maps

_SWITCHES = ("exclude", "query", "mutation", "subscription")
_RESERVED_LABELS = frozenset(kind.name for kind in KINDS) - ADDED_KINDS
"""A journal may declare its own kind under one of `ADDED_KINDS`, and have a type for it."""


def parse_typedefs(text: str) -> TypeDefinitions | Refusal:
    """Return the types of a file, or its first problems, each with its place. The caller limits the size."""
    parser = _Parser(text)
    try:
        definitions = parser.read()
    except TooManyProblemsError:
        definitions = None
    problems = sorted(parser.problems, key=lambda problem: problem.span.start if problem.span else 0)
    return definitions if definitions and not problems else Refusal(Reason.INVALID, tuple(problems))


class _Parser(FieldReader):
    def __init__(self, text: str) -> None:
        super().__init__(text)
        self._default_operations = OPERATIONS

    def read(self) -> TypeDefinitions | None:
        if (document := self._parse_document()) is None:
            return None
        self._check_directive_names(document)
        outline = Outline(document, lambda message, node, hint: self._add_problem(message, self._span(node), hint))
        for schema in outline.schemas:
            self._default_operations = self._read_operations(schema, self._read_directives(schema, _SWITCHES))

        self._refused_names = outline.refused_names
        self._input_names = {node.name.value for node in outline.inputs}
        self._result_names = self._find_result_names(outline)
        results = [node for node in outline.objects if node.name.value in self._result_names]
        nodes = [node for node in outline.objects if node.name.value not in self._result_names]
        self._node_names = {node.name.value for node in nodes}
        unlabelled = {node.name.value for node in nodes if not _list_labels(self._peek(node).get("node", {}))}
        self._new_labels = {name: f"My{name}" for name in unlabelled & _RESERVED_LABELS}

        self._types = replace(self._types, enums=self._index(map(self._read_enum, outline.enums)))
        on_relations = self._index(map(self._read_properties, outline.relation_properties))
        self._types = replace(self._types, relation_properties=on_relations)
        types = replace(
            self._types,
            nodes=self._index(map(self._read_node, nodes)),
            results=self._index(map(self._read_result, results)),
            inputs=self._index(map(self._read_input, outline.inputs)),
            own_fields=tuple(field for root in outline.roots for field in self._read_root(root)),
        )
        self._check_types(types)
        return _correct_plurals(types, [node.name.value for node in nodes if _find_plural(self._peek(node)) is None])

    def _peek(self, node: Node) -> Directives:
        """Return the directives of a definition before it is known which ones it may have."""
        return self._read_directives(node, tuple(DIRECTIVES))

    def _find_result_names(self, outline: Outline) -> set[str]:
        """Return the types that describe maps. Nothing marks them: up to version 5 of `@neo4j/graphql`, and in
        stored definitions, a type of nodes needs no `@node`."""
        fields = [field for node in (*outline.objects, *outline.roots) for field in node.fields or ()]
        related = {name_type(field.type) for field in fields if has_directive(field, "relationship")}
        candidates = {
            node.name.value: node
            for node in outline.objects
            if node.name.value not in related and not has_directive(node, "node")
            if not any(has_directive(field, "relationship", "cypher") for field in node.fields or ())
        }

        pending = []
        for field in fields:
            node = candidates.get(name_type(field.type))
            if node is None or not (options := self._peek(field).get("cypher")):
                continue
            is_map = returns_maps(options["statement"], options.get("columnName"))
            if is_map is None:
                is_map = self._read_operations(node, self._peek(node)).isdisjoint(("read", "create"))
            if is_map:
                pending.append(node.name.value)

        names = set()
        while pending:
            if node := candidates.pop(pending.pop(), None):
                names.add(node.name.value)
                pending += (name_type(field.type) for field in node.fields or ())
        return names

    # Types

    def _read_enum(self, node: EnumTypeDefinitionNode) -> EnumType:
        self._read_directives(node, ())
        values = [
            EnumValue(*self._read_head(each), read_deprecation(self._read_directives(each, ("deprecated",))))
            for each in node.values or ()
        ]
        if not values:
            self._add_problem(f"`{node.name.value}` has no values", self._span(node), "add some")
        return EnumType(*self._read_head(node), tuple(self._index(values).values()))

    def _read_properties(self, node: ObjectTypeDefinitionNode) -> PropertiesType:
        directives = self._read_directives(node, ("relationshipProperties", "context"))
        fields = [
            self._read_property(each, ("alias", "default", "range", "id", "timestamp")) for each in node.fields or ()
        ]
        fields = [replace(field, is_unique=False) for field in fields]  # No key finds a relation.
        properties = self._check_properties(node, self._index(fields).values())
        return PropertiesType(*self._read_head(node), properties, self._read_context(node, directives, properties))

    def _read_node(self, node: ObjectTypeDefinitionNode) -> NodeType:
        name = node.name.value
        directives = self._read_directives(node, ("node", "plural", "context", "extract", "access", "user", *_SWITCHES))
        options = directives.get("node", {})
        labels = _list_labels(options) or [self._new_labels.get(name, name)]
        if len(labels) > 1:
            self._add_problem("a type has one label", self._span(node), "give the one that all of its nodes have")
        plural = _find_plural(directives)
        if plural is None:
            plural = pluralize(lower_first(name))
        self._check_stored_name(labels[0], node)
        self._check_name(plural, node)
        fields = self._index(map(self._read_field, self._refuse_subscriptions(node))).values()
        domain = options.get("domain", "USER").lower()
        is_screened = options.get("screened", True)
        if not is_screened and domain != "organization":
            hint = "remove `screened`, or add `domain: ORGANIZATION` if this is a catalog that every user may read"
            self._add_problem("private nodes are always screened for withheld labels", self._span(node), hint)

        return NodeType(
            *self._read_head(node),
            properties=self._check_properties(node, (field for field in fields if isinstance(field, PropertyField))),
            context=self._read_context(node, directives, fields),
            label=labels[0],
            plural=lower_first(plural),
            domain=domain,
            relations=tuple(field for field in fields if isinstance(field, RelationField)),
            computed=tuple(field for field in fields if isinstance(field, ComputedField)),
            is_screened=is_screened,
            has_vectors=options.get("vectors", True),
            has_words=options.get("words", True),
            team=options.get("team"),
            access=self._read_rule(node, directives, access_rules.TYPE_ARGUMENTS),
            operations=self._read_operations(node, directives),
            extract=_read_extract(directives),
            is_user="user" in directives,
        )

    def _refuse_subscriptions(self, node: ObjectTypeDefinitionNode) -> Iterator[FieldDefinitionNode]:
        """Yield the fields that aren't meant as those of the root type. A shop's nodes may have its name too."""
        may_be_root = node.name.value == "Subscription" and not has_directive(node, "node")
        for field in node.fields or ():
            target = name_type(field.type)
            if may_be_root and target in self._node_names and not field.directives:
                hint = f"the server runs no JavaScript: remove it, and subscribe to `{lower_first(target)}Changed`"
                self._add_problem("subscriptions are generated", self._span(field), hint)
            else:
                yield field

    def _read_operations(self, node: Node, directives: Directives) -> frozenset[str]:
        """Return the operations that a type or the schema leaves on."""
        switches = dict(directives.get("query", {}))
        if "mutation" in directives:
            listed = directives["mutation"]["operations"]
            switches |= {name: name.upper() in listed for name in ("create", "update", "delete")}
        if "subscription" in directives:
            events = set(directives["subscription"]["events"])
            switches["subscribe"] = bool(events)
            if events and not events >= {"CREATED", "UPDATED", "DELETED"}:
                hint = "list all events or none; each message has its `action`"
                self._add_problem("one subscription reports all changes of a type", self._span(node), hint)
        switches |= {name.lower(): False for name in directives.get("exclude", {}).get("operations", ())}
        if switches.get("read") is False:
            switches.setdefault("subscribe", False)
        return frozenset(name for name in OPERATIONS if switches.get(name, name in self._default_operations))

    def _read_result(self, node: ObjectTypeDefinitionNode) -> MapType:
        self._read_directives(node, _SWITCHES)
        names = self._node_names | self._result_names
        return self._read_map(node, [self._read_property(field, ("alias",), names) for field in node.fields or ()])

    def _read_input(self, node: InputObjectTypeDefinitionNode) -> MapType:
        self._read_directives(node, ())
        return self._read_map(node, list(map(self._read_argument, node.fields or ())))

    def _read_map(self, node: Node, fields: Sequence[PropertyField]) -> MapType:
        type_ = MapType(*self._read_head(node), tuple(self._index(fields).values()))
        if not fields:
            self._add_problem(f"`{type_.name}` has no fields", type_.span, "add some")
        return type_

    def _read_root(self, node: ObjectTypeDefinitionNode) -> Iterable[OwnField]:
        self._read_directives(node, ())
        fields = []
        for field in node.fields or ():
            if has_directive(field, "cypher"):
                fields.append(self._read_own_field(field, is_mutation=node.name.value == "Mutation"))
            else:
                hint = "the server runs no JavaScript: add `@cypher`, or move the field into your own service"
                self._add_problem(f"`{field.name.value[:80]}` has no statement", self._span(field), hint)
        return self._index(fields).values()

    def _read_context(self, node: Node, directives: Directives, fields: Collection[Field]) -> FieldSelection | None:
        if "context" not in directives:
            return None
        names = directives["context"].get("fields")
        is_always = directives["context"].get("always") is True
        if is_always and "relationshipProperties" in directives:
            hint = "give `always` to the type at one end of the relation"
            self._add_problem("a context lists nodes, and no relations by themselves", self._span(node), hint)
        if directives["context"].keys() & {"orderBy", "direction"}:
            hint = 'write `@context(orderBy: "Type.field", direction: DESC)` on a field with `@relationship`'
            self._add_problem("only the neighbors in a field have an order", self._span(node), hint)
        if names is None:
            return FieldSelection(None, is_always)

        stored = [field.name for field in fields if not isinstance(field, ComputedField)]
        for name in (name for name in names if name not in stored):
            hint = suggest_name(name, stored) or "name properties and relations of this type, and no computed field"
            if "." in name:
                hint = "list a field of a relation or of a neighbor in the `@context` of its own type"
            self._add_problem(f"`@context` can't show `{name[:80]}`", self._span(node), hint)
        return FieldSelection(tuple(names), is_always)

    def _check_properties(
        self, node: ObjectTypeDefinitionNode, fields: Iterable[PropertyField]
    ) -> tuple[PropertyField, ...]:
        by_property: dict[str, PropertyField] = {}
        for field in fields:
            if (other := by_property.setdefault(field.property, field)) is not field:
                self._add_problem(f"`{other.name}` has this property already", field.span, "remove one of the fields")
            if field.property in ACCESS_PROPERTIES and node.name.value in self._node_names:
                hint = f'read it as `_{field.property}`, or store yours with `@alias(property: "{field.property}Name")`'
                self._add_problem(f"the property `{field.property}` decides who sees a node", field.span, hint)
        user_fields = [field for field in by_property.values() if field.is_user]
        for field in user_fields[1:] if node.name.value in self._node_names else user_fields:
            self._add_problem("`@user` is for one field of a type with `@node`", field.span, "remove it here")
        if not node.fields:
            self._add_problem(f"`{node.name.value}` has no fields", self._span(node), "add some")
        return tuple(by_property.values())

    def _check_types(self, types: TypeDefinitions) -> None:
        for type_ in self._index(types.list_types()).values():
            if type_.name in SCALARS:
                self._add_problem(f"`{type_.name}` is a built-in scalar", type_.span, "choose another name")
        self._index(field for field in types.own_fields if field.is_tool)
        self._check_nodes(list(types.nodes.values()))
        self._add_mistakes(access_rules.check_rules(types))
        self._add_mistakes(check_maps(types))
        if not self.problems:  # These follow relations, whose types have to exist.
            self._add_mistakes(check_extraction(types))
            self._add_mistakes(check_orders(types))

        has_lists = any("read" in node.operations for node in types.nodes.values())
        if not (self.problems or has_lists) and all(field.is_mutation for field in types.own_fields):
            self._add_problem("the API would have no query", find_span(self._text, 0), "leave one on, or add your own")

    def _check_nodes(self, nodes: Sequence[NodeType]) -> None:
        """Check what concerns several types."""
        if not nodes and not self.problems:
            self._add_problem("the file has no type of nodes", find_span(self._text, 0), "add one with `@node`")
        labels: dict[str, NodeType] = {}
        root_fields: dict[str, NodeType] = {}
        relations: dict[tuple[str, ...], RelationField] = {}
        for node in nodes:
            if (other := labels.setdefault(node.label, node)) is not node:
                self._add_problem(f"`{other.name}` has this label already", node.span, "keep one type for it")
            for name in (lower_first(node.name), node.plural):
                if name in root_fields:
                    message = f"the query `{name}` is that of `{root_fields[name].name}` already"
                    self._add_problem(message, node.span, "rename a type, or give it another `@plural`")
                root_fields[name] = node
            for field in node.relations:
                ends = (node.name, field.type.name)[:: 1 if field.direction == "out" else -1]
                if (first := relations.setdefault((field.relation_type, *ends), field)).properties != field.properties:
                    message = f"`{first.name}` in line {first.span.line} has these relations with other `properties`"
                    self._add_problem(message, field.span, "name the same type in both")


def _list_labels(options: Mapping[str, Any]) -> list[str]:
    """Return the labels in the arguments of `@node`. Version 3 of `@neo4j/graphql` has `label`."""
    return [label for label in (options.get("label"), *(options.get("labels") or ())) if label is not None]


def _read_extract(directives: Directives) -> FieldSelection | None:
    if "extract" not in directives:
        return None
    names = directives["extract"].get("fields")
    return FieldSelection(None if names is None else tuple(names))


def _find_plural(directives: Directives) -> str | None:
    plural: str | None = directives.get("plural", {}).get("value", directives.get("node", {}).get("plural"))
    return plural


def _correct_plurals(types: TypeDefinitions, names: Sequence[str]) -> TypeDefinitions:
    """Give the lists of these types their English plurals, unless that name is another type's, or its regular plural.
    The list then keeps its own regular plural."""
    nodes = dict(types.nodes)
    # Mutations and payloads have the same names with capitals.
    taken = {name.lower() for node in nodes.values() for name in (node.name, node.plural)}
    for name in names:
        plural = name_list(name)
        if plural.lower() not in taken:
            taken.add(plural.lower())
            nodes[name] = replace(nodes[name], plural=plural)
    return replace(types, nodes=nodes)
