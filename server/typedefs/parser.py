"""Read type definitions from GraphQL's schema language, with the directives that `@neo4j/graphql` has for them.
`@name` and `@context` are our own.

A directive or an argument that has no effect here is refused: its author may rely on it.
"""

from collections.abc import Collection, Iterable, Mapping, Sequence
from dataclasses import replace
from typing import Any, TypeVar

from graphql import (
    DirectiveLocation,
    DirectiveNode,
    DocumentNode,
    EnumTypeDefinitionNode,
    FieldDefinitionNode,
    GraphQLError,
    GraphQLSyntaxError,
    InputValueDefinitionNode,
    ListTypeNode,
    NamedTypeNode,
    Node,
    NonNullTypeNode,
    ObjectTypeDefinitionNode,
    ScalarTypeDefinitionNode,
    TypeNode,
    Visitor,
    build_schema,
    get_argument_values,
    parse,
    value_from_ast_untyped,
    visit,
)

from engine.database.write.decide.validation import MAX_PROBLEMS
from memql.catalog.access_rules import NO_RULE, AccessRule
from memql.catalog.type_constraints import Range
from memql.errors import Problem, Reason, Refusal, Span, is_typo, suggest_name
from memql.types.comparison import as_time
from memql.types.plain_nodes import ACCESS_PROPERTIES
from memql.types.values import ValueMismatch, convert_value
from server.typedefs import access_rules
from server.typedefs.definitions import (
    SCALARS,
    TIMES,
    ComputedField,
    ContextDirective,
    Definition,
    EnumType,
    EnumValue,
    Field,
    FieldType,
    NodeType,
    PropertiesType,
    PropertyField,
    RelationField,
    TypeDefinitions,
)
from server.typedefs.naming import lower_first, name_list, pluralize

D = TypeVar("D", bound=Definition)
INVALID_TYPEDEFS, UNSUPPORTED_DIRECTIVE = "INVALID_TYPEDEFS", "UNSUPPORTED_DIRECTIVE"

_OTHER_DIRECTIVES = """
    directive @node(
        labels: [String!]
        domain: Domain! = USER
        team: String
        screened: Boolean! = true
        vectors: Boolean! = true
        words: Boolean! = true
    ) on OBJECT
    directive @plural(value: String!) on OBJECT
    directive @context(fields: [String!]) on OBJECT
    directive @relationshipProperties on OBJECT
    directive @relationship(type: String!, direction: Direction!, properties: String) on FIELD_DEFINITION
    directive @cypher(statement: String!, columnName: String!) on FIELD_DEFINITION
    directive @alias(property: String!) on FIELD_DEFINITION
    directive @default(value: Value!) on FIELD_DEFINITION
    directive @id on FIELD_DEFINITION
    directive @unique(scope: KeyScope! = OWNER) on FIELD_DEFINITION
    directive @name(ordinaryWords: Boolean! = false) on FIELD_DEFINITION
    enum Domain { USER AGENT ORGANIZATION }
    enum Direction { IN OUT }
    enum KeyScope { OWNER TENANT }
    scalar Value
"""
_SCHEMA = build_schema(_OTHER_DIRECTIVES + access_rules.ACCESS_DIRECTIVES)
_DIRECTIVES = {
    each.name: each
    for each in _SCHEMA.directives
    if {DirectiveLocation.OBJECT, DirectiveLocation.FIELD_DEFINITION} & set(each.locations)
}
_ACCESS_DIRECTIVES = frozenset({
    "auth", "authentication", "authorization", "subscriptionsAuthorization", "jwt", "jwtClaim", "private", "exclude",
    "selectable", "settable", "readonly", "writeonly", "query", "mutation", "subscription",
})  # fmt: skip
_PROPERTY_DIRECTIVES = ("alias", "default", "id", "unique", "name", "range", "access")
_ALTERNATIVES = {
    **dict.fromkeys(("Point", "CartesianPoint"), "there are no spatial types: use a `Float` for each coordinate"),
    "queryDirection": "remove it: a field follows one direction, and one with `@cypher` can follow both",
}
"""Hints for features of `@neo4j/graphql` that are missing here."""
_MAX_MESSAGE_CHARACTERS = 300


class _TooManyProblemsError(Exception):
    """More problems would only take time."""


def parse_typedefs(text: str) -> TypeDefinitions | Refusal:
    """Return the types of a file, or its first problems, each with its place. The caller limits the size."""
    parser = _Parser(text)
    try:
        definitions = parser.read()
    except _TooManyProblemsError:
        definitions = None
    problems = sorted(parser.problems, key=lambda problem: problem.span.start if problem.span else 0)
    return definitions if definitions and not problems else Refusal(Reason.INVALID, tuple(problems))


def find_span(text: str, start: int, length: int = 1) -> Span:
    return Span(text.count("\n", 0, start) + 1, start - text.rfind("\n", 0, start), length, start)


class _Parser:
    def __init__(self, text: str) -> None:
        self._text = text
        self.problems: list[Problem] = []
        self._node_names: set[str] = set()
        self._types = TypeDefinitions(text, {}, {}, {})
        """The types that were read so far: enums come first, and nodes last."""

    def read(self) -> TypeDefinitions | None:
        if (document := self._parse_document()) is None:
            return None
        self._check_directive_names(document)
        objects, enums = [], []
        for node in document.definitions:
            if isinstance(node, ObjectTypeDefinitionNode) and not node.interfaces:
                objects.append(node)
            elif isinstance(node, EnumTypeDefinitionNode):
                enums.append(node)
            elif not (isinstance(node, ScalarTypeDefinitionNode) and node.name.value in SCALARS):
                hint = "a file has only `type` and `enum`, without interfaces, unions, extensions or operations"
                self._add_problem("this definition is not supported", self._span(node), hint)
        on_relations = [each for each in objects if _has_directive(each, "relationshipProperties")]
        nodes = [each for each in objects if not _has_directive(each, "relationshipProperties")]
        self._node_names = {each.name.value for each in nodes}
        self._types = replace(self._types, enums=self._index(map(self._read_enum, enums)))
        self._types = replace(self._types, relation_properties=self._index(map(self._read_properties, on_relations)))
        types = self._types = replace(self._types, nodes=self._index(map(self._read_node, nodes)))
        for each in self._index(
            [*types.enums.values(), *types.relation_properties.values(), *types.nodes.values()]
        ).values():
            if each.name in SCALARS:
                self._add_problem(f"`{each.name}` is a built-in scalar", each.span, "choose another name")
        self._check_nodes(list(types.nodes.values()))
        self._add_mistakes(access_rules.check_rules(types))
        return _correct_plurals(types, [node.name.value for node in nodes if not _has_directive(node, "plural")])

    def _parse_document(self) -> DocumentNode | None:
        try:
            return parse(self._text)
        except GraphQLSyntaxError as error:
            message = error.description[:_MAX_MESSAGE_CHARACTERS].rstrip(".")
            span = find_span(self._text, next(iter(error.positions or ()), 0))
            self._add_problem(message, span, "write types such as `type Customer @node { name: String! }`")
        except (GraphQLError, RecursionError):
            self._add_problem("the file is nested too deeply", find_span(self._text, 0), "remove the nested brackets")
        return None

    def _check_directive_names(self, document: DocumentNode) -> None:
        directives: list[DirectiveNode] = []

        class Collector(Visitor):
            def enter_directive(self, node: DirectiveNode, *_: object) -> None:
                directives.append(node)

        visit(document, Collector())
        for node in (each for each in directives if each.name.value not in _DIRECTIVES):
            hint = _suggest_spelling(node.name.value, _DIRECTIVES) or f"remove it; there are @{', @'.join(_DIRECTIVES)}"
            if node.name.value in _ACCESS_DIRECTIVES:
                hint = "it would protect nothing: the domain of a node and the role of a key decide who has access"
            message = f"the directive `@{node.name.value[:80]}` is not supported"
            self._add_problem(message, self._span(node), hint, UNSUPPORTED_DIRECTIVE)

    # Types

    def _read_enum(self, node: EnumTypeDefinitionNode) -> EnumType:
        self._read_directives(node, ())
        values = [
            EnumValue(*self._read_head(each), _deprecation(self._read_directives(each, ("deprecated",))))
            for each in node.values or ()
        ]
        if not values:
            self._add_problem(f"`{node.name.value}` has no values", self._span(node), "add some")
        return EnumType(*self._read_head(node), tuple(self._index(values).values()))

    def _read_properties(self, node: ObjectTypeDefinitionNode) -> PropertiesType:
        directives = self._read_directives(node, ("relationshipProperties", "context"))
        fields = [self._read_property(each, ("alias", "default", "range")) for each in node.fields or ()]
        properties = self._check_properties(node, self._index(fields).values())
        return PropertiesType(*self._read_head(node), properties, self._read_context(node, directives, properties))

    def _read_node(self, node: ObjectTypeDefinitionNode) -> NodeType:
        name, directives = node.name.value, self._read_directives(node, ("node", "plural", "context", "access"))
        if name in ("Query", "Mutation") and "node" not in directives:
            hint = "the root types are generated; put `@cypher` fields into a type of nodes"
            self._add_problem(f"`{name}` can't be defined", self._span(node), hint)
        options = directives.get("node", {})
        labels = options.get("labels") or [name]
        if len(labels) > 1:
            self._add_problem("a type has one label", self._span(node), "give the one that all of its nodes have")
        plural = directives.get("plural", {}).get("value", pluralize(lower_first(name)))
        self._check_stored_name(labels[0], node)
        self._check_name(plural, node)
        fields = self._index(map(self._read_field, node.fields or ())).values()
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
        )

    def _read_rule(
        self, node: Node, directives: Mapping[str, Mapping[str, Any]], allowed: tuple[str, ...]
    ) -> AccessRule:
        if "access" not in directives:
            return NO_RULE
        self._add_mistakes(access_rules.check_arguments(directives["access"], allowed, self._span(node)))
        return access_rules.read_rule(directives["access"])

    def _read_context(
        self, node: Node, directives: Mapping[str, Mapping[str, Any]], fields: Collection[Field]
    ) -> ContextDirective | None:
        if "context" not in directives:
            return None
        names = directives["context"].get("fields")
        if names is None:
            return ContextDirective(None)

        stored = [field.name for field in fields if not isinstance(field, ComputedField)]
        for name in (name for name in names if name not in stored):
            hint = suggest_name(name, stored) or "name properties and relations of this type, and no computed field"
            if "." in name:
                hint = "list a field of a relation or of a neighbor in the `@context` of its own type"
            self._add_problem(f"`@context` can't show `{name[:80]}`", self._span(node), hint)
        return ContextDirective(tuple(names))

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
        if not node.fields:
            self._add_problem(f"`{node.name.value}` has no fields", self._span(node), "add some")
        return tuple(by_property.values())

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

    # Fields

    def _read_field(self, node: FieldDefinitionNode) -> Field:
        if _has_directive(node, "cypher"):
            return self._read_computed(node)
        if _has_directive(node, "relationship"):
            return self._read_relation(node)
        return self._read_property(node, _PROPERTY_DIRECTIVES)

    def _read_property(
        self, node: FieldDefinitionNode | InputValueDefinitionNode, allowed: Sequence[str]
    ) -> PropertyField:
        directives = self._read_directives(node, (*allowed, "deprecated"))
        type_ = self._read_type(node.type, [*SCALARS, *self._types.enums])
        name = directives.get("alias", {}).get("property", node.name.value)
        self._check_stored_name(name, node)
        is_generated = "id" in directives
        is_unique = is_generated or "unique" in directives
        if is_generated and (type_.name not in ("ID", "String") or "default" in directives):
            self._add_problem("`@id` generates a UUID", self._span(node), "use it on an `ID` without a default")
        if is_unique and (type_.is_list or type_.name == "JSON"):
            self._add_problem("a key is a single scalar", self._span(node), "remove `@unique` or `@id`")
        if "name" in directives and type_.name not in ("String", "ID"):
            self._add_problem("a name is a string, or a list of strings", self._span(node), "remove `@name`")
        default = directives.get("default", {}).get("value")
        if isinstance(node, InputValueDefinitionNode):
            default = value_from_ast_untyped(node.default_value) if node.default_value else None
        else:
            self._refuse_arguments(node)
        bounds = directives.get("range", {})
        field = PropertyField(
            *self._read_head(node),
            _deprecation(directives),
            type_,
            name,
            self._read_default(node, type_, default),
            is_unique,
            is_generated,
            "name" in directives,
            directives.get("name", {}).get("ordinaryWords", False),
            is_unique_in_tenant=directives.get("unique", {}).get("scope") == "TENANT",
            range=Range(bounds.get("min"), bounds.get("max")),
            access=self._read_rule(node, directives, access_rules.FIELD_ARGUMENTS),
        )
        if "range" in directives:
            self._add_mistakes(access_rules.check_range(field))
        return field

    def _read_default(self, node: Node, type_: FieldType, value: Any) -> Any:
        if value is None:
            return None
        if isinstance(convert_value(value, "any"), ValueMismatch) or not self._types.constrain_value(type_).accepts(
            value
        ):
            self._add_problem(f"the default is no `{type_}`", self._span(node), "give a value of that type")
            return None
        convert: Any = float if type_.name == "Float" else as_time if type_.name in TIMES else lambda it: it
        return [each if each is None else convert(each) for each in value] if type_.is_list else convert(value)

    def _read_relation(self, node: FieldDefinitionNode) -> RelationField:
        directives = self._read_directives(node, ("relationship", "deprecated", "access"))
        options = directives.get("relationship", {})
        relation_type, properties = options.get("type", node.name.value), options.get("properties")
        self._check_stored_name(relation_type, node)
        self._refuse_arguments(node)
        if properties is not None and properties not in self._types.relation_properties:
            hint = suggest_name(properties, self._types.relation_properties) or "add it with `@relationshipProperties`"
            self._add_problem(f"no type of properties `{properties[:80]}`", self._span(node), hint)
        return RelationField(
            *self._read_head(node), _deprecation(directives), self._read_type(node.type, self._node_names),
            relation_type, options.get("direction", "OUT").lower(), properties,
            self._read_rule(node, directives, access_rules.FIELD_ARGUMENTS),
        )  # fmt: skip

    def _read_computed(self, node: FieldDefinitionNode) -> ComputedField:
        directives = self._read_directives(node, ("cypher", "deprecated"))
        options = directives.get("cypher", {})
        return ComputedField(
            *self._read_head(node), _deprecation(directives),
            self._read_type(node.type, [*SCALARS, *self._types.enums, *self._node_names]),
            options.get("statement", ""), options.get("columnName", ""),
            tuple(self._index(self._read_property(each, ()) for each in node.arguments or ()).values()),
        )  # fmt: skip

    def _refuse_arguments(self, node: FieldDefinitionNode) -> None:
        if node.arguments:
            self._add_problem("only a field with `@cypher` has arguments", self._span(node), "remove them")

    def _read_type(self, node: TypeNode, names: Iterable[str]) -> FieldType:
        flags: list[bool] = []
        while True:
            flags.append(isinstance(node, NonNullTypeNode))
            node = node.type if isinstance(node, NonNullTypeNode) else node
            if not isinstance(node, ListTypeNode):
                break
            node = node.type
        assert isinstance(node, NamedTypeNode)
        if len(flags) > 2:
            self._add_problem("lists of lists are not supported", self._span(node), "use `JSON`")
        if (name := node.name.value) in self._node_names and name not in names:
            hint = 'add `@relationship(type: "…", direction: OUT)` or `@cypher` to a field of a node'
            self._add_problem(f"`{name}` is a type of nodes, which no property can hold", self._span(node), hint)
        elif name not in names:
            hint = _suggest_spelling(name, names) or f"use one of {', '.join(sorted(names)[:MAX_PROBLEMS])}"
            hint = _ALTERNATIVES.get(name, hint)
            self._add_problem(f"`{name[:80]}` is not a type that this field can have", self._span(node), hint)
        return FieldType(name, flags[0], len(flags) > 1, len(flags) > 1 and flags[1])

    # Parts of all definitions

    def _read_head(self, node: Any) -> tuple[str, Span, str | None]:
        self._check_name(node.name.value, node)
        return node.name.value, self._span(node), node.description.value if node.description else None

    def _read_directives(self, node: Any, allowed: Sequence[str]) -> dict[str, dict[str, Any]]:
        """Return the arguments of the valid directives of a definition, by their names."""
        directives: dict[str, dict[str, Any]] = {}
        for each in (each for each in node.directives or () if each.name.value in _DIRECTIVES):
            name, definition = each.name.value, _DIRECTIVES[each.name.value]
            for argument in (
                argument for argument in each.arguments or () if argument.name.value not in definition.args
            ):
                message = f"the argument `{argument.name.value[:80]}` of `@{name}` is not supported"
                hint = _suggest_spelling(argument.name.value, definition.args) or "remove it"
                hint = _ALTERNATIVES.get(argument.name.value, hint)
                self._add_problem(message, self._span(argument), hint, UNSUPPORTED_DIRECTIVE)
            if name not in allowed or name in directives:
                self._add_problem(f"`@{name}` can't stand here", self._span(each), "remove it")
                continue
            try:
                directives[name] = get_argument_values(definition, each)
            except GraphQLError as error:
                hint = f"its arguments are {', '.join(f'{key}: {it.type}' for key, it in definition.args.items())}"
                self._add_problem(error.message[:_MAX_MESSAGE_CHARACTERS].rstrip("."), self._span(each), hint)
        return directives

    def _check_name(self, name: str, node: Node) -> None:
        if not (name.isascii() and name.isidentifier() and name[0].isalpha()):
            hint = "begin it with a letter; `@alias` maps a field to a property of any name"
            self._add_problem(f"`{name[:80]}` can't be a name in the API", self._span(node), hint)

    def _check_stored_name(self, name: str, node: Node) -> None:
        if not name.strip() or not name.isprintable():
            self._add_problem("a label, type or property is one line of text", self._span(node), "give such a name")

    def _index(self, definitions: Iterable[D]) -> Mapping[str, D]:
        by_name: dict[str, D] = {}
        for each in definitions:
            if (first := by_name.setdefault(each.name, each)) is not each:
                message = f"`{each.name}` is defined in line {first.span.line} too"
                self._add_problem(message, each.span, "rename or remove one")
        return by_name

    def _span(self, node: Node) -> Span:
        """Return the place of a node's name, or else of its first word."""
        location = (getattr(node, "name", None) or node).loc
        assert location
        token = location.start_token
        return Span(token.line, token.column, token.end - token.start, token.start)

    def _add_mistakes(self, mistakes: Iterable[access_rules.Mistake]) -> None:
        for mistake in mistakes:
            self._add_problem(*mistake)

    def _add_problem(self, message: str, span: Span, hint: str, code: str = INVALID_TYPEDEFS) -> None:
        self.problems.append(Problem(code, message, "", hint, span))
        if len(self.problems) >= MAX_PROBLEMS:
            raise _TooManyProblemsError


def _correct_plurals(types: TypeDefinitions, names: Sequence[str]) -> TypeDefinitions:
    """Give the lists of these types their English plurals, unless a released field has that name."""
    nodes = dict(types.nodes)
    # Mutations and payloads have the same names with capitals.
    taken = {name.lower() for node in nodes.values() for name in (node.name, node.plural)}
    for name in names:
        plural = name_list(name)
        if plural.lower() not in taken:
            taken.add(plural.lower())
            nodes[name] = replace(nodes[name], plural=plural, former_plural=nodes[name].plural)
    return replace(types, nodes=nodes)


def _suggest_spelling(name: str, known_names: Iterable[str]) -> str:
    """Return a hint for a typing error. A name that is merely similar is likely a feature of another library."""
    names = list(known_names)
    return suggest_name(name, names) if is_typo(name, names) else ""


def _has_directive(node: ObjectTypeDefinitionNode | FieldDefinitionNode, name: str) -> bool:
    return any(each.name.value == name for each in node.directives or ())


def _deprecation(directives: Mapping[str, Mapping[str, Any]]) -> str | None:
    reason: str | None = directives.get("deprecated", {}).get("reason")
    return reason
