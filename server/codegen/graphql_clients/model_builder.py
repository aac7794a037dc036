"""Build the types of a client from the selections of its operations.

There is one record for each way in which a value can look: if an operation selects fields of two of the ten members of
a union, there are three. A fragment has one type wherever it is used; a selection with more fields inherits from it.
"""

from collections.abc import Callable, Iterable, Sequence
from typing import Any

from graphql import (
    FragmentSpreadNode,
    GraphQLEnumType,
    GraphQLInputObjectType,
    GraphQLInputType,
    GraphQLObjectType,
    GraphQLOutputType,
    GraphQLScalarType,
    GraphQLSchema,
    OperationType,
    get_named_type,
    get_nullable_type,
    is_abstract_type,
    is_list_type,
    is_non_null_type,
    is_required_input_field,
    type_from_ast,
)

from server.codegen.graphql_clients.augmentation import AugmentedOperation, AugmentedOperations
from server.codegen.graphql_clients.documentation import operation_doc, variable_docs
from server.codegen.graphql_clients.model import (
    ClientModel,
    Enum,
    EnumType,
    Field,
    Input,
    ListType,
    Method,
    NullableType,
    ObjectType,
    Record,
    ScalarType,
    TypenameType,
    Union,
    ValueType,
)
from server.codegen.graphql_clients.selections import (
    TYPENAME,
    FieldsByKey,
    SelectedField,
    Selection,
    SelectionReader,
    fields_key,
    is_typename,
)
from server.codegen.naming import join_type_names, pascal_case, singular, unused_name

_APP_PATH = "/graphql/app"
"""The description of its `Query` names it, so that a saved schema is recognized too."""


def build_client_model(operations: AugmentedOperations, schema: GraphQLSchema, reserved: frozenset[str]) -> ClientModel:
    """Return the types and methods for all operations. No type has a reserved name."""
    return _ModelBuilder(operations, schema, reserved).model


class _ModelBuilder:
    def __init__(self, operations: AugmentedOperations, schema: GraphQLSchema, reserved: frozenset[str]) -> None:
        is_typed = schema.query_type is not None and _APP_PATH in (schema.query_type.description or "")
        self.model = ClientModel(endpoint=_APP_PATH if is_typed else None)
        self._operations, self._schema = operations, schema
        self._selections = SelectionReader(operations.fragments, schema)
        self._used_names = set(reserved)
        self._input_names: dict[str, str] = {}
        self._fragments: dict[str, Record | Union] = {}
        for operation in operations.operations:
            for variable in operation.node.variable_definitions or ():
                self._add_input(get_named_type(type_from_ast(schema, variable.type)))  # type: ignore[arg-type]
        self._fragment_names = {name: self._reserve_name(pascal_case(name)) for name in operations.fragments}
        names = [operation.node.name.value for operation in operations.operations if operation.node.name]
        result_names = [self._reserve_name(f"{pascal_case(name)}Data") for name in names]
        for operation, name, result_name in zip(operations.operations, names, result_names, strict=True):
            self.model.methods.append(self._method(operation, name, result_name))

    def _reserve_name(self, name: str) -> str:
        name = unused_name(name, self._used_names)
        self._used_names.add(name)
        return name

    # Inputs

    def _add_input(self, type_: GraphQLInputType) -> None:
        if isinstance(type_, GraphQLEnumType):
            self._add_enum(type_)
        if not isinstance(type_, GraphQLInputObjectType) or type_.name in self._input_names:
            return
        name = self._input_names[type_.name] = self._reserve_name(_type_name(type_.name))
        for field in type_.fields.values():
            self._add_input(get_named_type(field.type))
        fields = tuple(
            Field(
                key, self._input_type(field.type), not is_required_input_field(field), field.description or "",
                field.deprecation_reason or "",
            )
            for key, field in type_.fields.items()
        )  # fmt: skip
        self.model.inputs.append(Input(name, type_.description or "", fields, bool(type_.is_one_of)))

    def _add_enum(self, type_: GraphQLEnumType) -> None:
        if type_.name not in self._input_names:
            self._input_names[type_.name] = self._reserve_name(_type_name(type_.name))
            values = tuple((name, value.description or "") for name, value in type_.values.items())
            self.model.enums.append(Enum(self._input_names[type_.name], type_.description or "", values))

    def _input_type(self, type_: object) -> ValueType:
        return self._value_type(type_, lambda named_type: ObjectType(self._input_names[named_type.name]))

    def _value_type(self, type_: object, convert_object: Callable[[Any], ValueType]) -> ValueType:
        if is_non_null_type(type_):
            return self._non_null_type(type_.of_type, convert_object)
        value_type = self._non_null_type(type_, convert_object)
        # A result union is null only if the response has an error, which the client raises.
        return value_type if self._selections.is_result_union(type_) else NullableType(value_type)

    def _non_null_type(self, type_: object, convert_object: Callable[[Any], ValueType]) -> ValueType:
        if is_list_type(type_):
            return ListType(self._value_type(type_.of_type, convert_object))
        if isinstance(type_, GraphQLEnumType):
            self._add_enum(type_)
            return EnumType(self._input_names[type_.name])
        # In a typed API, a scalar has an underscore at its end if a type of the user has its name.
        return ScalarType(type_.name.rstrip("_")) if isinstance(type_, GraphQLScalarType) else convert_object(type_)

    # Methods and their results

    def _method(self, operation: AugmentedOperation, name: str, result_name: str) -> Method:
        node, kind = operation.node, operation.node.operation
        root = self._schema.get_root_type(kind)
        assert root is not None
        selections, doc = [Selection(node.selection_set, root.name)], f"Data of the {kind.value} `{name}`."
        self._selections.message_types = frozenset(operation.message_types)
        result = self._record(result_name, doc, selections, (root.name,), pascal_case(name), is_root=True)
        self._selections.message_types = frozenset()
        variables, docs = [], variable_docs(node, self._schema)
        for each in node.variable_definitions or ():
            type_ = type_from_ast(self._schema, each.type)
            is_optional = not is_non_null_type(type_) or each.default_value is not None
            key = each.variable.name.value
            variables.append(Field(key, self._input_type(type_), is_optional, docs.get(key, "")))
        return Method(
            name, kind.value, operation_doc(node, self._schema), self._operations.print_document(operation),
            tuple(variables), result, operation.key_paths,
            operation.is_repeatable and kind is not OperationType.SUBSCRIPTION,
            operation.resumption, operation.message_types,
        )  # fmt: skip

    def _fragment(self, name: str) -> Record | Union:
        if name not in self._fragments:
            selection = self._selections.fragment_selection(name)
            doc = f"Fragment `{name}` on {selection.type_name}."
            self._fragments[name] = self._object(self._fragment_names[name], doc, [selection], selection.type_name)
        return self._fragments[name]

    def _object(
        self, name: str, doc: str, selections: Sequence[Selection], type_name: str, prefix: str = ""
    ) -> Record | Union:
        """Add the type for selections on one type: a union if its members look different. The names of its members and
        of nested types start with `prefix`, or else with its own name."""
        prefix = prefix or name
        if not is_abstract_type(self._schema.get_type(type_name)):
            return self._record(name, doc, selections, (type_name,), prefix)
        groups: dict[object, list[str]] = {}
        absent_types = self._selections.absent_types(type_name, selections)
        for member in sorted(self._selections.possible_types(type_name) - absent_types):
            groups.setdefault(fields_key(self._selections.collect_fields(selections, member)), []).append(member)
        if absent_types and len(groups) == 1 and len(types := next(iter(groups.values()))) == 1:
            named_type = self._schema.get_type(types[0])
            doc = (named_type.description if named_type else None) or doc
            return self._record(name, doc, selections, (*types,), prefix)
        groups.pop(fields_key(self._selections.collect_fields(selections, None)), None)
        if not groups:
            return self._record(name, doc, selections, (), prefix)
        members: list[tuple[tuple[str, ...], Record]] = []
        for types in groups.values():
            member_name = self._reserve_name(join_type_names(prefix, self._group_name(types, type_name, selections)))
            named_type = self._schema.get_type(types[0])
            description = (named_type.description if named_type else None) or ""
            member_doc = description if len(types) == 1 else f"One of {', '.join(types)}."
            members.append((tuple(types), self._record(member_name, member_doc, selections, tuple(types))))
        other_doc = "An object of another type, which may be newer than this client."
        other = self._record(self._reserve_name(f"{prefix}Other"), other_doc, selections, ())
        union = Union(name, doc, tuple(members), other)
        self.model.results.append(union)
        return union

    def _group_name(self, types: Sequence[str], type_name: str, selections: Sequence[Selection]) -> str:
        """Return a name for several types: that of the type condition which selects them, if there is one."""
        if len(types) == 1:
            return pascal_case(types[0])
        for condition in self._selections.type_conditions(selections):
            condition_types = self._selections.possible_types(condition) & self._selections.possible_types(type_name)
            if condition != type_name and condition_types == {*types}:
                return pascal_case(condition)
        return "Or".join(map(pascal_case, types)) if len(types) < 4 else f"{pascal_case(types[0])}OrSimilar"

    def _record(
        self,
        name: str,
        doc: str,
        selections: Sequence[Selection],
        types: tuple[str, ...],
        prefix: str = "",
        *,
        is_root: bool = False,
    ) -> Record:
        """Add a record for these types, or for any type if there are none. The names of nested types start with
        `prefix`, or else with its own name."""
        selected_fields = self._selections.collect_fields(selections, types[0] if types else None)
        bases = self._base_fragments(selections, selected_fields, types)
        inherited = {field.key: field for base in bases for field in base.fields}
        fields: list[Field] = []
        for key, selected in selected_fields.items():
            if all(field.node.name.value == TYPENAME for field in selected):
                fields.append(Field(key, TypenameType(types), all(field.is_optional for field in selected)))
            elif key in inherited and selected[0].node.selection_set:
                fields.append(inherited[key])
            else:
                is_only_field = is_root and len(selected_fields) == 1
                fields.append(self._field(key, selected, prefix or name, is_only_field=is_only_field))
        record = Record(name, doc, tuple(fields), bases)
        self.model.results.append(record)
        return record

    def _field(self, key: str, selected: Sequence[SelectedField], prefix: str, *, is_only_field: bool) -> Field:
        definition = max((self._definition(field) for field in selected), key=lambda pair: pair[0])[1]
        named_type = get_named_type(definition.type)

        def convert_object(_: object) -> ValueType:
            selections = [
                Selection(field.node.selection_set, named_type.name, field.is_optional and len(selected) > 1)
                for field in selected
                if field.node.selection_set
            ]
            if (fragment := self._only_fragment(selections, named_type.name)) is not None:
                return ObjectType(fragment.name)
            doc = named_type.description or ""
            if is_only_field:  # `query Recall { search { edges } }` has the types RecallResult and RecallEdge.
                name = self._reserve_name(f"{prefix}Result")
                return ObjectType(self._object(name, doc, selections, named_type.name, prefix).name)
            is_list = is_list_type(get_nullable_type(definition.type))
            name = self._reserve_name(prefix + (singular(pascal_case(key)) if is_list else pascal_case(key)))
            return ObjectType(self._object(name, doc, selections, named_type.name).name)

        type_ = self._value_type(definition.type, convert_object)
        is_optional = all(field.is_optional for field in selected)
        return Field(key, type_, is_optional, definition.description or "", definition.deprecation_reason or "")

    def _definition(self, field: SelectedField) -> tuple[tuple[bool, bool], Any]:
        """Return the definition of a field, after its precision: that of an object type is the most precise one."""
        type_ = self._schema.get_type(field.type_name)
        definition = type_.fields[field.node.name.value]  # type: ignore[union-attr]
        output_type: GraphQLOutputType = definition.type
        return (isinstance(type_, GraphQLObjectType), is_non_null_type(output_type)), definition

    # Fragments

    def _only_fragment(self, selections: Sequence[Selection], type_name: str) -> Record | Union | None:
        """Return the type of the fragment if the selection has only that."""
        if len(selections) != 1:
            return None
        all_nodes = selections[0].node.selections
        nodes = [node for node in all_nodes if not is_typename(node)]
        if len(nodes) != 1 or not isinstance(nodes[0], FragmentSpreadNode) or nodes[0].directives:
            return None
        name = nodes[0].name.value
        if not self._selections.matches(self._selections.fragment_selection(name).type_name, type_name):
            return None
        fragment = self._fragment(name)
        has_typename = len(nodes) < len(all_nodes)
        if has_typename and isinstance(fragment, Record) and all(field.key != TYPENAME for field in fragment.fields):
            return None
        if isinstance(fragment, Union) and not is_abstract_type(self._schema.get_type(type_name)):
            return next((record for types, record in fragment.members if type_name in types), fragment.other)
        return fragment

    def _base_fragments(
        self, selections: Sequence[Selection], selected_fields: FieldsByKey, types: tuple[str, ...]
    ) -> tuple[Record, ...]:
        """Return the fragments that a record can inherit from, because it has the same fields."""
        if len(selections) != 1:
            return ()
        candidates: list[Record] = []
        for name in self._selections.spread_fragments(selections[0], types or (selections[0].type_name,)):
            base = self._fragment(name)
            if isinstance(base, Union) or base in candidates or not _allows_types(base, types):
                continue
            base_fields = self._selections.collect_fields(
                [self._selections.fragment_selection(name)], types[0] if types else None
            )
            has_same_selections = all(
                not selected[0].node.selection_set
                or {id(field.node) for field in selected_fields[key]} == {id(field.node) for field in selected}
                for key, selected in base_fields.items()
            )
            if has_same_selections and {field.key for field in base.fields} <= set(selected_fields):
                candidates.append(base)
        fields: dict[str, Field] = {}
        bases: list[Record] = []
        for base in candidates:
            is_inherited = any(base in _ancestors(candidate) for candidate in candidates)
            if not is_inherited and all(fields.get(field.key, field) == field for field in base.fields):
                fields |= {field.key: field for field in base.fields}
                bases.append(base)
        return tuple(bases)


def _type_name(name: str) -> str:
    return name if name[0].isupper() else pascal_case(name)


def _allows_types(record: Record, types: tuple[str, ...]) -> bool:
    """Return whether a record of these types can inherit from `record`."""
    type_names = [field.type.names for field in record.fields if isinstance(field.type, TypenameType)]
    return all(not names or (types and set(types) <= set(names)) for names in type_names)


def _ancestors(record: Record) -> Iterable[Record]:
    for base in record.bases:
        yield base
        yield from _ancestors(base)
