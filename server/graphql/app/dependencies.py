"""What the filter and the selection of a subscription read beyond a node itself, as a tree of its fields."""

import dataclasses
from collections.abc import Iterator, Mapping, Sequence, Set
from typing import Any, NamedTuple

from graphql import FieldNode, GraphQLResolveInfo, Visitor, visit

from server.graphql.app.classes import read_input
from server.graphql.app.objects import ApiClasses, FieldPath, find_measures, name_own_field
from server.graphql.execution.selection import RequestedField, nested_fields
from server.typedefs.definitions import ComputedField, Field, NodeType, PropertyField, RelationField


class ComputedRead(NamedTuple):
    """A computed field with its arguments. If it has nodes, `inner` is what is read of them."""

    field: ComputedField
    arguments: Mapping[str, Any]
    inner: Dependencies | None = None


@dataclasses.dataclass(slots=True)
class Dependencies:
    """What is read of the nodes of one type. With `has_versions`, each new version matters, whatever it changes."""

    api: ApiClasses
    node: NodeType
    properties: set[str] = dataclasses.field(default_factory=set)
    relations: dict[RelationField, Dependencies] = dataclasses.field(default_factory=dict)
    computed: list[ComputedRead] = dataclasses.field(default_factory=list)
    has_versions: bool = False

    def walk(self) -> Iterator[Dependencies]:
        yield self
        for inner in self.relations.values():
            yield from inner.walk()

    def follow(self, field: RelationField) -> Dependencies:
        """Add a field of relations, and return what is read of its nodes."""
        return self.relations.setdefault(field, Dependencies(self.api, self.api.types.nodes[field.type.name]))

    def _add_value(self, field: Field | None) -> None:
        if isinstance(field, PropertyField):
            self.properties.add(field.property)
        elif isinstance(field, ComputedField) and ComputedRead(field, {}) not in self.computed:
            self.computed.append(ComputedRead(field, {}))

    # Filters

    def add_filter(self, where: Any) -> None:
        fields = {field.name: field for field in self.node.fields}
        for name, condition in _list_conditions(where):
            field = fields.get(name)
            self._add_value(field)
            if isinstance(field, RelationField) and condition:
                self.follow(field)
                for step in (condition.some, condition.every, condition.none) if field.type.is_list else [condition]:
                    self._add_step_filter(field, step)

    def _add_step_filter(self, field: RelationField, where: Any) -> None:
        inner = self.follow(field)
        if not field.properties:
            inner.add_filter(where)
            return
        for name, condition in _list_conditions(where):
            if name == "node":
                inner.add_filter(condition)

    # Selections

    def add_selection(self, selection: Sequence[RequestedField], names: Set[str]) -> None:
        """Add the requested fields. Properties aren't among these, so those count whose `names` the document has."""
        self.properties.update(field.property for field in self.node.properties if field.name in names)
        self.has_versions |= not names.isdisjoint(("_version", name_own_field(self.node, "history")))

        fields = {field.name: field for field in self.node.fields}
        for requested in selection:
            match fields.get(requested.name):
                case RelationField() as field if field.type.is_list:
                    self._add_list(field, requested, names)
                case RelationField() as field:
                    inner_fields = nested_fields(requested.inner, "node") if field.properties else requested.inner
                    self.follow(field).add_selection(inner_fields, names)
                case ComputedField() as computed:
                    inner = None
                    if target := self.api.types.nodes.get(computed.type.name):
                        inner = Dependencies(self.api, target)
                        inner.add_selection(requested.inner, names)
                    self.computed.append(ComputedRead(computed, requested.arguments, inner))

    def _add_list(self, field: RelationField, requested: RequestedField, names: Set[str]) -> None:
        inner = self.follow(field)
        page = requested.inner
        self._add_step_filter(field, requested.arguments.get("where"))
        if any(part.name in ("nodes", "edges") for part in page):
            inner.add_selection([*nested_fields(page, "nodes"), *nested_fields(page, "edges", "node")], names)

        aggregates = nested_fields(page, "aggregate")
        measures = find_measures(inner.node)
        for part in (*aggregates, *nested_fields(aggregates, name_own_field(inner.node, "groups"), "nodes")):
            inner._add_value(measures.get(part.name))

        keys = [order.field for order in requested.arguments.get("order_by") or ()]
        keys += (key for part in aggregates for key in part.arguments.get("by", ()))
        paths = self.api.find_paths(*self.api.find_ends(field))
        for key in keys:
            inner._add_path(paths[key.value])

    def _add_path(self, path: FieldPath) -> None:
        if not path.is_of_relation:
            holder = self.follow(path.through) if path.through else self
            holder._add_value(path.field)


def _list_conditions(where: Any) -> Iterator[tuple[str, Any]]:
    """Yield the given fields of a filter, and those within its `and`, `or` and `not`."""
    pending = [where]
    while pending:
        if part := pending.pop():
            yield from read_input(part).items()
            pending += (*(part.and_ or ()), *(part.or_ or ()), part.not_)


def list_field_names(info: GraphQLResolveInfo[Any]) -> set[str]:
    """Return the names of all fields in an operation and in the fragments of its document."""
    names: set[str] = set()

    class Collector(Visitor):
        def enter_field(self, node: FieldNode, *_: object) -> None:
            names.add(node.name.value)

    for definition in (info.operation, *info.fragments.values()):
        visit(definition, Collector())
    return names
