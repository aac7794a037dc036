"""Read the selections of operations: which fields a value of a type has, and which types a fragment applies to."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass

from graphql import (
    FieldNode,
    FragmentDefinitionNode,
    FragmentSpreadNode,
    GraphQLSchema,
    InlineFragmentNode,
    SelectionSetNode,
    is_abstract_type,
    is_composite_type,
    is_union_type,
)

TYPENAME = "__typename"
ERROR = "Error"
"""The interface of errors in result unions."""


@dataclass(frozen=True, slots=True)
class Selection:
    """A selection set, and the type that it is on. It is optional if a directive can omit it."""

    node: SelectionSetNode
    type_name: str
    is_optional: bool = False


@dataclass(frozen=True, slots=True)
class SelectedField:
    """A field in a selection on the type `type_name`."""

    node: FieldNode
    type_name: str
    is_optional: bool


type FieldsByKey = dict[str, list[SelectedField]]


class SelectionReader:
    """Reads the selections of operations that share these fragments."""

    def __init__(self, fragments: Mapping[str, FragmentDefinitionNode], schema: GraphQLSchema) -> None:
        self._fragments, self._schema = fragments, schema
        self.message_types: frozenset[str] = frozenset()
        """The types of messages that the current subscription selects; none if it selects all."""
        # In a typed API, the interface has an underscore at its end if a type of the user has its name.
        self._error_types = self.possible_types(ERROR) or self.possible_types(f"{ERROR}_")

    def fragment_selection(self, name: str) -> Selection:
        node = self._fragments[name]
        return Selection(node.selection_set, node.type_condition.name.value)

    def is_result_union(self, type_: object) -> bool:
        """Return whether the type is a union that has errors among its members."""
        return is_union_type(type_) and not self.possible_types(type_.name).isdisjoint(self._error_types)

    def absent_types(self, type_name: str, selections: Sequence[Selection]) -> set[str]:
        """Return the members of a union that the client never returns: errors of which the operation selects no field,
        since the server reports them in `errors`, and messages that a subscription does not select."""
        if not is_union_type(self._schema.get_type(type_name)):
            return set()
        members, message_types = self.possible_types(type_name), self.message_types
        errors = members & self._error_types
        unselected_errors = {each for each in errors if self.collect_fields(selections, each).keys() <= {TYPENAME}}
        unselected_messages = members - message_types if message_types and message_types <= members else set()
        return unselected_errors | unselected_messages

    def type_conditions(self, selections: Sequence[Selection]) -> list[str]:
        """Return the types of the fragments in these selections, outermost first."""
        conditions: list[str] = []
        for selection in selections:
            for node in selection.node.selections:
                if isinstance(node, FragmentSpreadNode | InlineFragmentNode):
                    conditions.append(self.type_condition(node, selection.type_name))
                if isinstance(node, InlineFragmentNode):
                    conditions += self.type_conditions([Selection(node.selection_set, conditions[-1])])
        return conditions

    def spread_fragments(self, selection: Selection, types: tuple[str, ...]) -> list[str]:
        """Return the fragments that apply to all these types, without those that a directive can omit."""
        names: list[str] = []
        for node in selection.node.selections:
            if not isinstance(node, FragmentSpreadNode | InlineFragmentNode) or node.directives:
                continue
            condition = self.type_condition(node, selection.type_name)
            if not all(self.matches(condition, type_name) for type_name in types):
                continue
            if isinstance(node, FragmentSpreadNode):
                names.append(node.name.value)
            else:
                names += self.spread_fragments(Selection(node.selection_set, condition), types)
        return names

    def type_condition(self, node: FragmentSpreadNode | InlineFragmentNode, type_name: str) -> str:
        if isinstance(node, FragmentSpreadNode):
            return self.fragment_selection(node.name.value).type_name
        return node.type_condition.name.value if node.type_condition else type_name

    def collect_fields(self, selections: Sequence[Selection], type_name: str | None) -> FieldsByKey:
        """Return the fields that a value of this type has. If it is None, return those that all values have."""
        fields: FieldsByKey = {}

        def collect(selection: Selection, value_type: str) -> None:
            for node in selection.node.selections:
                directives = {directive.name.value for directive in node.directives or ()}
                is_optional = selection.is_optional or not directives.isdisjoint({"skip", "include"})
                if isinstance(node, FieldNode):
                    field = SelectedField(node, selection.type_name, is_optional)
                    fields.setdefault((node.alias or node.name).value, []).append(field)
                    continue
                assert isinstance(node, FragmentSpreadNode | InlineFragmentNode)
                condition = self.type_condition(node, selection.type_name)
                if self.matches(condition, value_type):
                    fragments = self._fragments
                    inner = node if isinstance(node, InlineFragmentNode) else fragments[node.name.value]
                    collect(Selection(inner.selection_set, condition, is_optional), value_type)

        for selection in selections:
            collect(selection, type_name or selection.type_name)
        return fields

    def matches(self, condition: str, type_name: str) -> bool:
        """Whether every value of a type meets a type condition."""
        if condition == type_name:
            return True
        wide_type, narrow_type = self._schema.get_type(condition), self._schema.get_type(type_name)
        if not is_abstract_type(wide_type) or not is_composite_type(narrow_type):
            return False
        if is_abstract_type(narrow_type):
            return self.possible_types(type_name) <= self.possible_types(condition)
        return self._schema.is_sub_type(wide_type, narrow_type)

    def possible_types(self, type_name: str) -> set[str]:
        type_ = self._schema.get_type(type_name)
        return {each.name for each in self._schema.get_possible_types(type_)} if is_abstract_type(type_) else set()


def fields_key(fields: FieldsByKey) -> object:
    """Return a key that is equal for selections with the same fields."""
    return frozenset((id(field.node), field.is_optional) for selected in fields.values() for field in selected)


def is_typename(node: object) -> bool:
    return isinstance(node, FieldNode) and node.name.value == TYPENAME and node.alias is None and not node.directives
