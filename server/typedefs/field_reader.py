"""Read the fields of type definitions: properties, relations, and those with a statement."""

from collections.abc import Iterable, Sequence
from typing import Any

from graphql import (
    FieldDefinitionNode,
    InputValueDefinitionNode,
    ListTypeNode,
    NamedTypeNode,
    Node,
    NonNullTypeNode,
    TypeNode,
    value_from_ast_untyped,
)

from engine.database.write.decide.validation import MAX_PROBLEMS
from memql.catalog.access_rules import NO_RULE, AccessRule
from memql.catalog.type_constraints import Range
from memql.errors import suggest_name
from memql.text.tool_limits import MAX_NAME_CHARACTERS
from memql.types.comparison import as_time
from memql.types.values import ValueMismatch, convert_value
from server.typedefs import access_rules
from server.typedefs.definitions import (
    SCALARS,
    TIMES,
    ComputedField,
    Field,
    FieldOrder,
    FieldType,
    OwnField,
    PropertyField,
    RelationField,
    TypeDefinitions,
)
from server.typedefs.directives import ALTERNATIVES, Directives, has_directive, read_deprecation, suggest_spelling
from server.typedefs.source_reader import SourceReader
from server.typedefs.statements import name_column, rename_labels

_PROPERTY_DIRECTIVES = ("alias", "default", "id", "unique", "name", "range", "access", "timestamp", "user", "caller")
_CALL_ARGUMENTS = ("call", "team")
BUILT_IN_TOOLS = frozenset(
    "search profile recent show query tasks analytics record_events remember remember_task record_answer rate_answer "
    "correct forget pin".split()
)
"""The names that no field with `@tool` may have. Tools that are newer than `@tool` give way instead."""


class FieldReader(SourceReader):
    def __init__(self, text: str) -> None:
        super().__init__(text)
        self._node_names: set[str] = set()
        self._result_names: set[str] = set()
        self._input_names: set[str] = set()
        self._refused_names: set[str] = set()
        """Those of the definitions that have a problem already, which their uses needn't repeat."""
        self._new_labels: dict[str, str] = {}
        """The labels of the types that are called like a built-in kind."""
        self._types = TypeDefinitions(text, {}, {}, {}, {}, {})
        """The types that were read so far: enums come first."""

    def _read_field(self, node: FieldDefinitionNode) -> Field:
        if has_directive(node, "cypher"):
            return self._read_computed(node)
        if has_directive(node, "relationship"):
            return self._read_relation(node)
        return self._read_property(node, _PROPERTY_DIRECTIVES)

    def _read_property(
        self,
        node: FieldDefinitionNode | InputValueDefinitionNode,
        allowed: Sequence[str],
        object_names: Iterable[str] = (),
    ) -> PropertyField:
        directives = self._read_directives(node, (*allowed, "deprecated"))
        type_ = self._read_type(node.type, [*SCALARS, *self._types.enums, *object_names])
        name = directives.get("alias", {}).get("property", node.name.value)
        self._check_stored_name(name, node)
        id_options = directives.get("id", {})
        is_generated = id_options.get("autogenerate", False)
        is_unique = id_options.get("unique", False) or "unique" in directives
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
            read_deprecation(directives),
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
            timestamps=self._read_timestamps(node, type_, directives),
            is_user="user" in directives,
            is_caller="caller" in directives,
        )
        if field.is_user and not (is_unique and type_.name in ("String", "ID") and not is_generated):
            hint = "write it as `login: String @unique @user`"
            self._add_problem("`@user` marks a key that has the ID of a user", self._span(node), hint)
        if "range" in directives:
            self._add_mistakes(access_rules.check_range(field))
        return field

    def _read_timestamps(self, node: Node, type_: FieldType, directives: Directives) -> tuple[Any, ...]:
        if "timestamp" not in directives:
            return ()
        operations = {operation.lower() for operation in directives["timestamp"]["operations"]}
        if type_.is_list or type_.name not in ("DateTime", "Time"):
            self._add_problem("`@timestamp` sets one `DateTime` or `Time`", self._span(node), "give it such a type")
        if not operations:
            self._add_problem("`@timestamp` has no operation", self._span(node), "give CREATE, UPDATE or both")
        if type_.is_required and "default" not in directives:  # No input has the field, and a new node needs it.
            operations.add("create")
        return tuple(sorted(operations))

    def _read_default(self, node: Node, type_: FieldType, value: Any) -> Any:
        if value is None:
            return None
        if type_.name in self._input_names:
            self._add_problem("an input has no default as a whole", self._span(node), "give defaults to its fields")
            return None
        if isinstance(convert_value(value, "any"), ValueMismatch) or not self._types.constrain_value(type_).accepts(
            value
        ):
            self._add_problem(f"the default is no `{type_}`", self._span(node), "give a value of that type")
            return None
        convert: Any = float if type_.name == "Float" else as_time if type_.name in TIMES else lambda it: it
        return [each if each is None else convert(each) for each in value] if type_.is_list else convert(value)

    def _read_relation(self, node: FieldDefinitionNode) -> RelationField:
        directives = self._read_directives(node, ("relationship", "deprecated", "access", "caller", "context"))
        options = directives.get("relationship", {})
        relation_type, properties = options.get("type", node.name.value), options.get("properties")
        self._check_stored_name(relation_type, node)
        self._refuse_arguments(node)
        if "UNDIRECTED" in options.get("queryDirection", ""):
            hint = "remove it: a field follows one direction, and one with `@cypher` can follow both"
            self._add_problem("this `queryDirection` is not supported", self._span(node), hint)
        if properties is not None and properties not in self._types.relation_properties:
            hint = suggest_name(properties, self._types.relation_properties) or "add it with `@relationshipProperties`"
            self._add_problem(f"no type of properties `{properties[:80]}`", self._span(node), hint)
        return RelationField(
            *self._read_head(node), read_deprecation(directives), self._read_type(node.type, self._node_names),
            relation_type, options.get("direction", "OUT").lower(), properties,
            self._read_rule(node, directives, access_rules.FIELD_ARGUMENTS), is_caller="caller" in directives,
            order=self._read_order(node, directives),
        )  # fmt: skip

    def _read_order(self, node: Node, directives: Directives) -> FieldOrder | None:
        if "context" not in directives:
            return None

        options = directives["context"]
        if options.get("orderBy") is None or options.keys() - {"orderBy", "direction"}:
            hint = (
                'write it as `@context(orderBy: "Type.field", direction: DESC)`; `fields` and `always` are for a type'
            )
            self._add_problem("`@context` on a relation only names its order", self._span(node), hint)
            return None
        return FieldOrder(options["orderBy"], is_descending=options.get("direction") == "DESC")

    def _read_computed(self, node: FieldDefinitionNode, allowed: Sequence[str] = ()) -> ComputedField:
        directives = self._read_directives(node, ("cypher", "deprecated", *allowed))
        options = directives.get("cypher", {})
        statement = rename_labels(options.get("statement", ""), self._new_labels)
        column = options.get("columnName")
        if column is None:
            statement, column = name_column(statement)

        type_ = self._read_type(node.type, [*SCALARS, *self._types.enums, *self._node_names, *self._result_names])
        arguments = tuple(self._index(map(self._read_argument, node.arguments or ())).values())
        return ComputedField(*self._read_head(node), read_deprecation(directives), type_, statement, column, arguments)

    def _read_argument(self, node: InputValueDefinitionNode) -> PropertyField:
        return self._read_property(node, ("range",), self._input_names)

    def _read_own_field(self, node: FieldDefinitionNode, *, is_mutation: bool) -> OwnField:
        field = self._read_computed(node, ("access", "tool"))
        directives = self._read_directives(node, ("cypher", "deprecated", "access", "tool"))
        rule = self._read_rule(node, directives, (*_CALL_ARGUMENTS, "writeAs") if is_mutation else _CALL_ARGUMENTS)
        access = directives.get("access", {})
        callers = access_rules.read_audiences(access, "call")
        if "writeAs" in access and not callers:
            callers = ("staff",)

        own_field = OwnField(
            *self._read_head(node),
            deprecation=field.deprecation,
            type=field.type,
            statement=field.statement,
            column=field.column,
            arguments=field.arguments,
            is_mutation=is_mutation,
            callers=callers,
            team=rule.team,
            writes_as_staff="writeAs" in access,
            is_tool="tool" in directives,
        )
        self._check_own_field(own_field)
        return own_field

    def _check_own_field(self, field: OwnField) -> None:
        if "owner" in field.callers:
            hint = "use USER: the statement sees no private nodes of other users"
            self._add_problem("a field of a root type has no OWNER", field.span, hint)
        if ("team" in field.callers) != bool(field.team):
            hint = 'give both or neither, as in `@access(team: "support", call: TEAM)`'
            self._add_problem("`call: TEAM` and `team` belong together", field.span, hint)
        if field.is_mutation and any(argument.name == "idempotencyKey" for argument in field.arguments):
            self._add_problem("each mutation has the argument `idempotencyKey` already", field.span, "remove yours")
        if field.is_tool and field.name in BUILT_IN_TOOLS:
            self._add_problem(f"`{field.name}` is a built-in tool", field.span, "rename the field")
        if field.is_tool and len(field.name) > MAX_NAME_CHARACTERS:
            message = f"the name of a tool has at most {MAX_NAME_CHARACTERS} characters"
            self._add_problem(message, field.span, "shorten it")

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
        elif name not in names and name not in self._refused_names:
            hint = suggest_spelling(name, names) or f"use one of {', '.join(sorted(names)[:MAX_PROBLEMS])}"
            hint = ALTERNATIVES.get(name, hint)
            self._add_problem(f"`{name[:80]}` is not a type that this field can have", self._span(node), hint)
        return FieldType(name, flags[0], len(flags) > 1, len(flags) > 1 and flags[1])

    def _read_rule(self, node: Node, directives: Directives, allowed: tuple[str, ...]) -> AccessRule:
        if "access" not in directives:
            return NO_RULE
        self._add_mistakes(access_rules.check_arguments(directives["access"], allowed, self._span(node)))
        return access_rules.read_rule(directives["access"])
