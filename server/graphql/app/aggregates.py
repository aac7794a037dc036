"""Compute the field `aggregate` for all lists of a level at once, with the aggregate functions of MemQL."""

from collections import defaultdict
from collections.abc import Iterator, Sequence
from typing import Any, NamedTuple

import orjson

from engine.database.query.batch import Floats
from engine.database.query.execution import QueryExecution
from engine.database.query.item_queries.aggregation import FUNCTIONS, GroupAggregates, aggregate_columns, sort_groups
from engine.runtime.refusals import unwrap
from memql.types.values import to_plain_json
from server.graphql.app.inputs import list_single_values
from server.graphql.app.objects import (
    AGGREGATES,
    DEFAULT_GROUPS,
    FieldPath,
    GroupKey,
    name_own_field,
)
from server.graphql.app.rows import ListType, RowReader, Rows
from server.graphql.app.scalars import to_output
from server.graphql.connections.aggregates import check_grouping
from server.graphql.execution.selection import Path, RequestedField, nested_fields
from server.typedefs.definitions import NUMBERS, FieldType, PropertiesType

_RANGE = ("min", "max")


class _Measure(NamedTuple):
    """A field whose aggregates are requested at a path of the response."""

    response_path: Path
    path: FieldPath
    type: FieldType

    @property
    def functions(self) -> Sequence[str]:
        return FUNCTIONS if self.type.name in NUMBERS else _RANGE


class AggregateLoader:
    """The aggregates of `list_count` lists with these rows."""

    def __init__(self, reader: RowReader, type_: ListType, rows: Rows, list_count: int) -> None:
        self._reader, self._api, self._type, self._rows, self._list_count = reader, reader.api, type_, rows, list_count

    def load(self, field: RequestedField) -> list[Any]:
        """Return the value of the field for each list."""
        measures, class_ = self._find_measures(field.inner), self._api.aggregate(*self._type)
        totals = self._compute((), measures)
        empty = GroupAggregates(
            (), 0, tuple(tuple(0 if name == "sum" else None for name in it.functions) for it in measures)
        )
        groups = [totals[index][0] if index in totals else empty for index in range(self._list_count)]
        objects = [
            class_(count=it.count, loaded_fields=self._load_measures(field.inner, measures, it)) for it in groups
        ]
        for subfield in (each for each in field.inner if each.name == name_own_field(self._type.node, "groups")):
            for aggregate, value in zip(objects, self._load_groups(subfield), strict=True):
                aggregate.loaded_fields[subfield.path] = value
        return objects

    def _load_groups(self, field: RequestedField) -> Iterator[Any]:
        by, first = field.arguments["by"], field.arguments.get("first", DEFAULT_GROUPS)
        unwrap(check_grouping(len(by), first, self._reader.limits))
        fields, paths = nested_fields(field.inner, "nodes"), self._api.find_paths(*self._type)
        measures = self._find_measures(fields)
        groups_by_list = self._compute([paths[each.value] for each in by], measures)
        for index in range(self._list_count):
            groups = sort_groups(groups_by_list.get(index, ()))
            objects = [
                self._api.group(*self._type)(
                    count=group.count, keys=[GroupKey(value=_format_key(key)) for key in group.keys[1:]],
                    loaded_fields=self._load_measures(fields, measures, group),
                )
                for group in groups[:first]
            ]  # fmt: skip
            yield self._api.groups(*self._type)(nodes=objects, total_count=len(groups))

    def _compute(self, keys: Sequence[FieldPath], measures: Sequence[_Measure]) -> dict[int, list[GroupAggregates]]:
        """Return the groups of each list that has rows. Their first key is the index of the list."""
        reader, rows, node = self._reader, self._rows, self._type.node
        groups: defaultdict[int, list[GroupAggregates]] = defaultdict(list)
        if len(rows.lists):
            key_columns = [Floats.of(rows.lists), *(reader.read_column(node, rows, each) for each in keys)]
            columns = [(reader.read_column(node, rows, each.path), each.functions) for each in measures]
            execution = QueryExecution(reader.view, reader.graph, {})
            for group in aggregate_columns(execution, len(rows.lists), key_columns, columns):
                groups[int(group.keys[0])].append(group)
        return groups

    def _find_measures(self, fields: Sequence[RequestedField]) -> list[_Measure]:
        node, properties = self._type
        measures = list(_match_measures(node, fields, is_of_relation=False))
        if properties:
            on_relations = nested_fields(fields, name_own_field(node, "properties"))
            measures += _match_measures(properties, on_relations, is_of_relation=True)
        return measures

    def _load_measures(
        self, fields: Sequence[RequestedField], measures: Sequence[_Measure], group: GroupAggregates
    ) -> dict[Path, Any]:
        """Return the objects of a group's aggregates, by their paths in the response."""
        loaded: dict[Path, Any] = {}
        for measure, results in zip(measures, group.measures, strict=True):
            values = (to_output(measure.type, each) for each in results)
            loaded[measure.response_path] = AGGREGATES[measure.type.name](
                **dict(zip(measure.functions, values, strict=True))
            )
        node, properties = self._type
        for field in (each for each in fields if properties and each.name == name_own_field(node, "properties")):
            loaded[field.path] = self._api.relation_measures(properties)(count=group.count, loaded_fields=loaded)
        return loaded


def _match_measures(
    type_: PropertiesType, fields: Sequence[RequestedField], *, is_of_relation: bool
) -> Iterator[_Measure]:
    by_name = {each.name: each for each in list_single_values(type_) if each.type.name in AGGREGATES}
    for requested in (each for each in fields if each.name in by_name):
        field = by_name[requested.name]
        yield _Measure(requested.path, FieldPath(field, is_of_relation=is_of_relation), field.type)


def _format_key(key: Any) -> str | None:
    value = to_plain_json(key)
    return value if value is None or isinstance(value, str) else orjson.dumps(value).decode()
