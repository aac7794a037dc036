"""Add fields and variables that a client needs for retries to operations. They do not change what an operation does.

- `__typename`, where a value can have several types.
- `after` and `cursor` in subscriptions that support them: the client resumes after a lost connection.
- `idempotencyKey` in the inputs of mutations that have one: a retry does not write twice.
"""

from collections.abc import Mapping
from dataclasses import dataclass, replace

from graphql import (
    ArgumentNode,
    DocumentNode,
    FieldNode,
    FragmentDefinitionNode,
    FragmentSpreadNode,
    GraphQLField,
    GraphQLInputObjectType,
    GraphQLInputType,
    GraphQLNamedType,
    GraphQLSchema,
    InlineFragmentNode,
    ListValueNode,
    NamedTypeNode,
    NameNode,
    NullValueNode,
    ObjectFieldNode,
    ObjectValueNode,
    OperationDefinitionNode,
    OperationType,
    SelectionNode,
    SelectionSetNode,
    TypeInfo,
    TypeInfoVisitor,
    ValueNode,
    VariableDefinitionNode,
    VariableNode,
    get_named_type,
    get_nullable_type,
    is_abstract_type,
    is_interface_type,
    is_list_type,
    is_union_type,
    print_ast,
)
from graphql.language import Node, Visitor, visit

from server.codegen.graphql_clients.operations import Operations
from server.codegen.graphql_clients.selections import TYPENAME, Selection, SelectionReader
from server.codegen.naming import unused_name

KeyPaths = list[tuple[str, ...]]
KEY, CURSOR, AFTER = "idempotencyKey", "cursor", "after"


@dataclass(frozen=True, slots=True)
class Resumption:
    """How a subscription resumes: `variable` takes the last cursor of the root field `field`. A message of the type
    `end_type` says that the server ends the stream, and where to resume."""

    variable: str
    field: str
    end_type: str = ""


@dataclass(frozen=True, slots=True)
class AugmentedOperation:
    """An operation as the client sends it.

    `key_paths` are the places of idempotency keys in the variables; `*` stands for each item of a list. `is_repeatable`
    says whether sending the operation twice has the same effect as sending it once. `message_types` are the types of
    messages that a subscription selects, unless it selects all.
    """

    node: OperationDefinitionNode
    key_paths: tuple[tuple[str, ...], ...] = ()
    is_repeatable: bool = True
    resumption: Resumption | None = None
    message_types: tuple[str, ...] = ()


@dataclass(frozen=True, slots=True)
class AugmentedOperations:
    operations: tuple[AugmentedOperation, ...]
    fragments: dict[str, FragmentDefinitionNode]

    def print_document(self, operation: AugmentedOperation) -> str:
        """Return the text of an operation, followed by the fragments that it uses, in alphabetical order."""
        used: dict[str, FragmentDefinitionNode] = {}
        pending: list[Node] = [operation.node]
        while pending:
            for name in _spread_names(pending.pop()):
                if name not in used:
                    used[name] = self.fragments[name]
                    pending.append(self.fragments[name])
        definitions = (operation.node, *(used[name] for name in sorted(used)))
        return print_ast(DocumentNode(definitions=definitions))


def _spread_names(definition: Node) -> list[str]:
    names: list[str] = []

    class SpreadVisitor(Visitor):
        def enter_fragment_spread(self, node: FragmentSpreadNode, *_: object) -> None:
            names.append(node.name.value)

    visit(definition, SpreadVisitor())
    return names


def augment_operations(operations: Operations, schema: GraphQLSchema) -> AugmentedOperations:
    augmented = []
    for node in operations.operations:
        if node.operation is OperationType.MUTATION:
            augmented.append(_add_keys(node, schema))
        elif node.operation is OperationType.SUBSCRIPTION:
            message_types = _selected_message_types(node, operations.fragments, schema)
            augmented.append(replace(_add_cursor(node, schema), message_types=message_types))
        else:
            augmented.append(AugmentedOperation(node))
    return AugmentedOperations(
        tuple(replace(operation, node=_add_typenames(operation.node, schema)) for operation in augmented),
        {name: _add_typenames(fragment, schema) for name, fragment in operations.fragments.items()},
    )


# __typename


def _add_typenames[D: Node](definition: D, schema: GraphQLSchema) -> D:
    """Select `__typename` wherever a value can have several types."""
    info = TypeInfo(schema)

    class TypenameVisitor(Visitor):
        def enter_selection_set(
            self, node: SelectionSetNode, _key: object, parent: Node, *_: object
        ) -> SelectionSetNode | None:
            is_field = isinstance(parent, FieldNode | FragmentDefinitionNode)
            if not is_field or not is_abstract_type(info.get_parent_type()) or _selects(node, TYPENAME):
                return None
            return SelectionSetNode(selections=(_field(TYPENAME), *node.selections))

    result: D = visit(definition, TypeInfoVisitor(info, TypenameVisitor()))
    return result


def _selects(selections: SelectionSetNode, name: str) -> bool:
    """Whether the field is always selected under its own name."""
    return any(
        isinstance(each, FieldNode)
        and each.name.value == name
        and (each.alias is None or each.alias.value == name)
        and not each.directives
        for each in selections.selections
    )


# Subscriptions


def _selected_message_types(
    operation: OperationDefinitionNode, fragments: Mapping[str, FragmentDefinitionNode], schema: GraphQLSchema
) -> tuple[str, ...]:
    """Return the types of messages of which a subscription selects something; none if it selects all."""
    root, fields = schema.subscription_type, operation.selection_set.selections
    field = fields[0]
    if root is None or len(fields) != 1 or not isinstance(field, FieldNode) or field.selection_set is None:
        return ()
    type_ = get_named_type(root.fields[field.name.value].type)
    if not is_union_type(type_):
        return ()
    members = [each.name for each in schema.get_possible_types(type_)]
    reader, selections = SelectionReader(fragments, schema), [Selection(field.selection_set, type_.name)]
    selected_types = tuple(member for member in members if reader.collect_fields(selections, member))
    return () if len(selected_types) == len(members) else selected_types


def _add_cursor(operation: OperationDefinitionNode, schema: GraphQLSchema) -> AugmentedOperation:
    """Select the cursor of a subscription, and pass it a variable for the last one."""
    unchanged = AugmentedOperation(operation, is_repeatable=False)
    fields = operation.selection_set.selections
    if schema.subscription_type is None or len(fields) != 1 or not isinstance(fields[0], FieldNode):
        return unchanged
    field = fields[0]
    definition = schema.subscription_type.fields[field.name.value]
    selected = _select_cursor(field, definition, schema)
    if AFTER not in definition.args or selected is None:
        return unchanged
    argument = next((each for each in field.arguments or () if each.name.value == AFTER), None)
    if argument is None:
        variable = _unused_variable(AFTER, operation)
        operation = _declare_variable(operation, variable, definition.args[AFTER].type)
        selected = replace(selected, arguments=(*(selected.arguments or ()), _argument(AFTER, variable)))
    elif isinstance(argument.value, VariableNode):
        variable = argument.value.name.value
    else:
        return unchanged
    operation = replace(operation, selection_set=SelectionSetNode(selections=(selected,)))
    resumption = Resumption(variable, (field.alias or field.name).value, _end_type(definition, schema))
    return AugmentedOperation(operation, is_repeatable=False, resumption=resumption)


def _select_cursor(field: FieldNode, definition: GraphQLField, schema: GraphQLSchema) -> FieldNode | None:
    """Return the field with `cursor` in its selection; None if its type has none, or another field has that name."""
    type_, selections = get_named_type(definition.type), field.selection_set
    if selections is None or is_list_type(get_nullable_type(definition.type)):
        return None
    if _selects(selections, CURSOR):
        return field
    if any(isinstance(each, FieldNode) and each.alias and each.alias.value == CURSOR for each in selections.selections):
        return None
    added: list[SelectionNode] = []
    if is_union_type(type_):
        members = {each.name for each in schema.get_possible_types(type_) if CURSOR in each.fields}
        if members:
            added = [_fragment(name, CURSOR) for name in _common_interface(members, type_, schema)]
            if end_type := _end_type(definition, schema):
                added.append(_fragment(end_type, AFTER))
    elif CURSOR in type_.fields:  # type: ignore[attr-defined]
        added = [_field(CURSOR)]
    selection_set = SelectionSetNode(selections=(*selections.selections, *added))
    return replace(field, selection_set=selection_set) if added else None


def _end_type(definition: GraphQLField, schema: GraphQLSchema) -> str:
    """Return the type of the message that only says where to resume: it has `after` instead of `cursor`."""
    type_ = get_named_type(definition.type)
    members = schema.get_possible_types(type_) if is_union_type(type_) else ()
    return next((each.name for each in members if AFTER in each.fields and CURSOR not in each.fields), "")


def _common_interface(names: set[str], union: GraphQLNamedType, schema: GraphQLSchema) -> list[str]:
    """Return the interface with a cursor that exactly these members of a union implement, otherwise the members."""
    members = {each.name for each in schema.get_possible_types(union)}  # type: ignore[arg-type]
    for name, type_ in sorted(schema.type_map.items()):
        if not is_interface_type(type_) or CURSOR not in type_.fields:
            continue
        if {each.name for each in schema.get_possible_types(type_)} & members == names:
            return [name]
    return sorted(names)


# Idempotency keys


def _add_keys(operation: OperationDefinitionNode, schema: GraphQLSchema) -> AugmentedOperation:
    """Add a variable for the idempotency key of each field that has one. The mutation is repeatable if all have one."""
    root = schema.mutation_type
    key_paths: KeyPaths = []
    fields: list[SelectionNode] = []
    is_repeatable = True
    for node in operation.selection_set.selections:
        field, paths = node, None
        if root is not None and isinstance(node, FieldNode) and node.name.value in root.fields:
            operation, field, paths = _add_key_to_field(operation, node, root.fields[node.name.value])
        fields.append(field)
        is_repeatable = is_repeatable and paths is not None
        key_paths += paths or []
    # Under one key, the server would refuse the second of two fields as a conflict.
    if len(set(key_paths)) != len(key_paths):
        is_repeatable, key_paths = False, []
    operation = replace(operation, selection_set=SelectionSetNode(selections=tuple(fields)))
    return AugmentedOperation(operation, tuple(key_paths), is_repeatable)


def _add_key_to_field(
    operation: OperationDefinitionNode, field: FieldNode, definition: GraphQLField
) -> tuple[OperationDefinitionNode, FieldNode, KeyPaths | None]:
    """Return the field with its key, and where the variables have the key; None if there is none."""
    arguments = {each.name.value: each for each in field.arguments or ()}
    paths: KeyPaths | None = None
    for name, argument in definition.args.items():
        if name == KEY and name not in arguments:
            variable = _unused_variable(KEY, operation)
            operation = _declare_variable(operation, variable, argument.type)
            arguments[name], paths = _argument(KEY, variable), [(variable,)]
        elif name == KEY:
            paths = _key_path(arguments[name].value)
        elif name in arguments and _has_key(argument.type):
            operation, value, paths = _add_key_to_value(operation, arguments[name].value, argument.type)
            arguments[name] = replace(arguments[name], value=value)
    return operation, replace(field, arguments=tuple(arguments.values())), paths


def _has_key(type_: GraphQLInputType) -> bool:
    named_type = get_named_type(type_)
    return isinstance(named_type, GraphQLInputObjectType) and KEY in named_type.fields


def _key_path(value: ValueNode) -> KeyPaths | None:
    """Return where the variables have a key: nowhere if it is a literal. None if the key is null."""
    if isinstance(value, VariableNode):
        return [(value.name.value,)]
    return None if isinstance(value, NullValueNode) else []


def _add_key_to_value(
    operation: OperationDefinitionNode, value: ValueNode, type_: GraphQLInputType
) -> tuple[OperationDefinitionNode, ValueNode, KeyPaths | None]:
    """Return an input with its key, and where the variables have the key; None if there is none."""
    if isinstance(value, VariableNode):
        steps = ("*",) if is_list_type(get_nullable_type(type_)) else ()
        return operation, value, [(value.name.value, *steps, KEY)]
    if isinstance(value, ListValueNode):
        items: list[ValueNode] = []
        all_paths: KeyPaths = []
        for item in value.values:
            item_type = get_nullable_type(type_).of_type  # type: ignore[union-attr]
            operation, new_item, paths = _add_key_to_value(operation, item, item_type)
            if paths is None:
                return operation, value, None
            items.append(new_item)
            all_paths += paths
        return operation, replace(value, values=tuple(items)), all_paths
    if not isinstance(value, ObjectValueNode):
        return operation, value, None
    if key := next((each for each in value.fields if each.name.value == KEY), None):
        return operation, value, _key_path(key.value)
    input_type = get_named_type(type_)
    assert isinstance(input_type, GraphQLInputObjectType)
    variable = _unused_variable(KEY, operation)
    operation = _declare_variable(operation, variable, input_type.fields[KEY].type)
    added = ObjectFieldNode(name=NameNode(value=KEY), value=VariableNode(name=NameNode(value=variable)))
    return operation, replace(value, fields=(*value.fields, added)), [(variable,)]


# Syntax nodes


def _unused_variable(name: str, operation: OperationDefinitionNode) -> str:
    return unused_name(name, {each.variable.name.value for each in operation.variable_definitions or ()})


def _declare_variable(
    operation: OperationDefinitionNode, variable: str, type_: GraphQLInputType
) -> OperationDefinitionNode:
    """Declare a nullable variable."""
    type_node = NamedTypeNode(name=NameNode(value=get_named_type(type_).name))
    added = VariableDefinitionNode(variable=VariableNode(name=NameNode(value=variable)), type=type_node)
    return replace(operation, variable_definitions=(*(operation.variable_definitions or ()), added))


def _argument(name: str, variable: str) -> ArgumentNode:
    return ArgumentNode(name=NameNode(value=name), value=VariableNode(name=NameNode(value=variable)))


def _field(name: str) -> FieldNode:
    return FieldNode(name=NameNode(value=name))


def _fragment(type_name: str, field: str) -> InlineFragmentNode:
    condition = NamedTypeNode(name=NameNode(value=type_name))
    return InlineFragmentNode(type_condition=condition, selection_set=SelectionSetNode(selections=(_field(field),)))
