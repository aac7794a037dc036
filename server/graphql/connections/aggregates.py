"""Compute the field `aggregate` of a connection from columns, with the aggregate functions of MemQL."""

from collections.abc import Callable, Mapping, Sequence
from typing import Any

from engine.database.projections.columns.version_columns import Numbers
from engine.database.query.item_queries.adopted_nodes import (
    choose_catalog,
    express_kind,
    express_labels,
    find_adopting_kinds,
)
from engine.database.query.item_queries.aggregation import (
    ColumnKey,
    ExpressionKey,
    GroupAggregates,
    GroupingKey,
    Measure,
    MentionKey,
    PeriodKey,
    StreamKey,
    group_items,
)
from engine.database.query.item_queries.conditions import ITEM
from engine.model.state import ItemState
from engine.runtime.refusals import RefusedError, unwrap
from memql.errors import Refusal, invalid, suggest_name
from memql.syntax import ast
from memql.types.graph_values import Datum, Node
from server.config.request_limits import RequestLimits
from server.graphql.connections.filter_compiler import Subject, request_limit_refusal, select_values
from server.graphql.connections.response_builder import ResponseBuilder
from server.graphql.execution.selection import Path, RequestedField
from server.graphql.types.connection import (
    Aggregate,
    GroupBy,
    GroupKey,
    ItemGroup,
    ItemGroups,
    NumberAggregate,
    TimeAggregate,
)
from server.graphql.types.nodes import Item
from server.graphql.types.scalars import Domain, Status, Timestamp

_NUMBERS = ("importance", "confidence", "priority", "progress")
_TIMES: Mapping[str, Measure] = {
    "validFrom": Measure(ast.Literal(None), "valid_from"),
    "recordedAt": Measure(ast.Literal(None), "recorded_at"),
}
_AGGREGATED_FIELDS = frozenset({*_NUMBERS, *_TIMES, "property"})
_NUMERIC_TYPES = frozenset({"integer", "float", "any"})


def compute_aggregates(
    builder: ResponseBuilder, kinds: Sequence[str], dense_ids: Numbers, fields: Sequence[RequestedField],
    *, is_part: bool = False,
) -> dict[Path, Any]:  # fmt: skip
    """Return the aggregates of these items for each requested field `aggregate`, by path. If it `is_part` of a merged
    field, it has as many groups as the limit allows."""
    loaded_fields: dict[Path, Any] = {}
    for field in (field for field in fields if field.name == "aggregate"):
        loaded_fields[field.path] = _AggregateBuilder(builder, kinds, dense_ids, is_part).build(field)
    return loaded_fields


def check_grouping(key_count: int, first: int, limits: RequestLimits) -> Refusal | None:
    """Return a refusal if the arguments of a field `groups` are invalid."""
    if not key_count:
        return invalid("MISSING", "there is no key to group by", "by", "give at least one")
    if key_count > limits.group_keys:
        return request_limit_refusal("group_keys", limits.group_keys, key_count, "by")
    if first > limits.groups:
        return request_limit_refusal("groups", limits.groups, first, "first")
    return invalid("INVALID_VALUE", f"there can't be {first} groups", "first", "0 or more") if first < 0 else None


class _AggregateBuilder:
    """The aggregates of one connection. Invalid arguments end the response."""

    def __init__(self, builder: ResponseBuilder, kinds: Sequence[str], dense_ids: Numbers, is_part: bool) -> None:
        self._builder, self._kinds, self._dense_ids, self._is_part = builder, kinds, dense_ids, is_part
        self._catalog = choose_catalog(builder.view, kinds)
        self._subject = Subject.of_items(kinds, self._catalog)

    def build(self, field: RequestedField) -> Aggregate:
        aggregated_fields = [subfield for subfield in field.inner if subfield.name in _AGGREGATED_FIELDS]
        groups = self._compute((), aggregated_fields) if aggregated_fields else []
        total = groups[0] if groups else GroupAggregates((), 0, ())
        values, loaded_fields = _aggregate_values(aggregated_fields, total)
        for subfield in field.inner:
            if subfield.name == "groups":
                loaded_fields[subfield.path] = self._build_groups(subfield)
        return Aggregate(count=len(self._dense_ids), loaded_fields=loaded_fields, **values)

    def _build_groups(self, field: RequestedField) -> ItemGroups:
        by, first = [GroupBy(each) for each in field.arguments["by"]], field.arguments.get("first", 50)
        unwrap(check_grouping(len(by), first, self._builder.limits))
        nodes = [each for each in field.inner if each.name == "nodes"]
        aggregated_fields = [
            subfield for each in nodes for subfield in each.inner if subfield.name in _AGGREGATED_FIELDS
        ]
        groups = self._compute([self._group_key(each) for each in by], aggregated_fields)
        first_groups = groups[: self._builder.limits.groups if self._is_part else first]
        keys_by_group = self._build_keys(
            by, first_groups, [subfield for each in nodes for subfield in each.inner if subfield.name == "keys"]
        )
        objects = []
        for group, keys in zip(first_groups, keys_by_group, strict=True):
            values, loaded_fields = _aggregate_values(aggregated_fields, group)
            objects.append(ItemGroup(count=group.count, keys=keys, loaded_fields=loaded_fields, **values))
        return ItemGroups(nodes=objects, total_count=len(groups), first=first)

    def _build_keys(
        self, by: Sequence[GroupBy], groups: Sequence[GroupAggregates], fields: Sequence[RequestedField]
    ) -> list[list[GroupKey]]:
        """Return the keys of each group. The items among them are loaded together."""
        states: dict[int, ItemState] = {
            key.state.root: key.state for group in groups for key in group.keys if isinstance(key, Node)
        }
        nodes = [subfield for each in fields for subfield in each.inner if subfield.name == "node"]
        items: dict[Path, dict[int, Item]] = {
            each.path: dict(zip(states, self._builder.items(list(states.values()), each.inner), strict=True))
            for each in nodes
        }
        return [
            [
                GroupKey(
                    by=group_by,
                    value=_format_key(group_by, key),
                    loaded_fields={
                        path: items_by_root[key.state.root] if isinstance(key, Node) else None
                        for path, items_by_root in items.items()
                    },
                )
                for group_by, key in zip(by, group.keys, strict=True)
            ]
            for group in groups
        ]

    def _compute(self, keys: Sequence[GroupingKey], fields: Sequence[RequestedField]) -> list[GroupAggregates]:
        measures = [self._measure(each) for each in fields]
        return unwrap(group_items(self._builder.view, self._kinds, self._dense_ids, keys, measures))

    def _group_key(self, by: GroupBy) -> GroupingKey:
        adopting_kinds = find_adopting_kinds(self._catalog, self._kinds)
        match by:
            case GroupBy.KIND if adopting_kinds:
                return ExpressionKey(express_kind(self._catalog, adopting_kinds))
            case GroupBy.LABEL if adopting_kinds:
                return ExpressionKey(express_labels(adopting_kinds), is_list=True)
            case GroupBy.KIND | GroupBy.OWNER | GroupBy.DOMAIN:
                return ColumnKey(by.value)
            case GroupBy.TAG | GroupBy.LABEL:
                return ExpressionKey(self._subject.property_expression(by.value), is_list=True)
            case GroupBy.STREAM:
                return StreamKey()
            case GroupBy.ENTITY:
                return MentionKey()
            case GroupBy.AUTHOR | GroupBy.CATEGORY | GroupBy.STATUS | GroupBy.TOOL:
                return ExpressionKey(self._subject.property_expression(by.value))
        column, _, unit = by.value.partition(" ")
        return PeriodKey(column, unit)

    def _measure(self, field: RequestedField) -> Measure:
        if field.name in _TIMES:
            return _TIMES[field.name]
        if field.name != "property":
            return Measure(self._subject.property_expression(field.name))
        name = field.arguments["name"]
        types = self._subject.declared_types(name)
        if not self._subject.has_property(name):
            hint = suggest_name(name, self._subject.property_names())
            raise RefusedError(invalid("UNKNOWN_PROPERTY", f"no property `{name[:80]}`", "name", hint))
        if name in self._subject.plain_properties:
            return Measure(select_values(self._subject.read_property(name), "number"))
        if not types & _NUMERIC_TYPES and not self._subject.is_open:
            type_names = " or ".join(sorted(types)) or "of every item"
            refusal = invalid("INVALID_TYPE", f"`{name}` is {type_names}", "name", "use a numeric property")
            raise RefusedError(refusal)
        return Measure(ast.Property(ast.Name(ITEM), name))


def _aggregate_values(
    fields: Sequence[RequestedField], group: GroupAggregates
) -> tuple[dict[str, Any], dict[Path, Any]]:
    """Return the aggregates of a group: those that are attributes of its object, and those that are loaded by path.
    Aggregates that were not requested are None."""
    values: dict[str, Any] = dict.fromkeys((*_NUMBERS, "valid_from", "recorded_at"))
    loaded_fields: dict[Path, Any] = {}
    for field, (avg, minimum, maximum, total, count) in zip(fields, group.measures, strict=True):
        if measure := _TIMES.get(field.name):
            values[measure.time] = TimeAggregate(min=_timestamp(minimum), max=_timestamp(maximum))
            continue
        aggregate = NumberAggregate(avg=avg, min=minimum, max=maximum, sum=total, count=count)
        if field.name == "property":
            loaded_fields[field.path] = aggregate
        else:
            values[field.name] = aggregate
    return values, loaded_fields


def _timestamp(microseconds: Datum) -> Timestamp | None:
    return None if microseconds is None else Timestamp(int(microseconds))


_KEY_FORMATS: Mapping[GroupBy, Callable[[Datum], str]] = {
    GroupBy.DOMAIN: lambda key: Domain(key).name,
    GroupBy.STATUS: lambda key: next((each.name for each in Status if each.value == key), str(key)),
}
"""Formats of the keys that are members of an enum: they are returned by name. Own nodes may have any status."""


def _format_key(by: GroupBy, key: Datum) -> str | None:
    if key is None:
        return None
    return key.id if isinstance(key, Node) else _KEY_FORMATS.get(by, str)(key)
