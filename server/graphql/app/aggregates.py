"""Compute the field `aggregate` for all lists of a level at once, with the aggregate functions of MemQL."""

from collections import defaultdict
from collections.abc import Iterator, Sequence
from typing import Any, NamedTuple

import numpy as np
import orjson

from engine.database.query.batch import Column, Floats
from engine.database.query.execution import QueryExecution
from engine.database.query.item_queries.aggregation import FUNCTIONS, GroupAggregates, aggregate_columns, sort_groups
from engine.runtime.refusals import unwrap
from memql.types.comparison import as_time
from memql.types.field_values import to_comparable
from memql.types.values import iso, to_microseconds, to_plain_json
from server.graphql.app.objects import (
    AGGREGATES,
    DEFAULT_GROUPS,
    BigIntAggregate,
    FieldPath,
    GroupKey,
    find_measures,
    name_own_field,
)
from server.graphql.app.rows import ListType, RowReader, Rows
from server.graphql.app.scalars import to_output
from server.graphql.connections.aggregates import check_grouping
from server.graphql.execution.selection import Path, RequestedField, nested_fields
from server.typedefs.definitions import NUMBERS, TIMES, FieldType, PropertiesType


class _Measure(NamedTuple):
    """A field whose aggregates are requested at a path of the response."""

    response_path: Path
    path: FieldPath
    type: FieldType

    @property
    def functions(self) -> Sequence[str]:
        """MemQL's functions. It would sum a `BigInt` in 64 bits, and compare the texts and zones of times."""
        return FUNCTIONS if self.type.name in ("Int", "Float") else ("collect",)

    def create_object(self, results: Sequence[Any]) -> Any:
        """Return the value of the field for the results of its `functions`."""
        scalar = self.type.name
        if scalar == "BigInt":
            return _aggregate_integers([value for value in results[0] or () if type(value) is int])
        if scalar in NUMBERS:
            return AGGREGATES[scalar](**dict(zip(FUNCTIONS, to_comparable("Float", list(results)), strict=True)))

        times = {key: time for time in results[0] or () if type(key := to_comparable(scalar, time)) is int}
        if not times:
            return AGGREGATES[scalar](min=None, max=None)
        return AGGREGATES[scalar](
            min=to_output(self.type, times[min(times)]), max=to_output(self.type, times[max(times)])
        )


def _aggregate_integers(numbers: Sequence[int]) -> BigIntAggregate:
    total = sum(numbers)
    results: dict[str, Any] = {"min": min(numbers, default=None), "max": max(numbers, default=None), "sum": total}
    return BigIntAggregate(avg=total / len(numbers) if numbers else None, **results)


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
            groups = groups_by_list.get(index, [])
            objects = [
                self._api.group(*self._type)(
                    count=group.count, keys=[GroupKey(value=key) for key in group.keys],
                    loaded_fields=self._load_measures(fields, measures, group),
                )
                for group in groups[:first]
            ]  # fmt: skip
            yield self._api.groups(*self._type)(nodes=objects, total_count=len(groups))

    def _compute(self, keys: Sequence[FieldPath], measures: Sequence[_Measure]) -> dict[int, list[GroupAggregates]]:
        """Return the groups of each list that has rows, largest first, with their keys as text."""
        reader = self._reader
        rows = self._rows
        node = self._type.node
        if not len(rows.lists):
            return {}

        key_columns = [Floats.of(rows.lists), *(reader.read_keys(node, rows, path) for path in keys)]
        columns = [(self._read_measure(measure), measure.functions) for measure in measures]
        # A group shows the keys of its first row.
        columns.append((Floats.of(np.arange(len(rows.lists))), ("min",)))
        execution = QueryExecution(reader.view, reader.graph, {})
        groups = sort_groups(aggregate_columns(execution, len(rows.lists), key_columns, columns))
        first_rows = rows.take(np.array([group.measures[-1][0] for group in groups], np.int64))
        values = [reader.read_column(node, first_rows, path).datums(reader.graph) for path in keys]

        groups_by_list: defaultdict[int, list[GroupAggregates]] = defaultdict(list)
        for index, group in enumerate(groups):
            texts = tuple(_format_key(path.scalar, column[index]) for path, column in zip(keys, values, strict=True))
            groups_by_list[int(group.keys[0])].append(GroupAggregates(texts, group.count, group.measures[:-1]))
        return groups_by_list

    def _read_measure(self, measure: _Measure) -> Column:
        # The integers of a `Float` are converted first, since their sum could overflow.
        read = self._reader.read_keys if measure.type.name == "Float" else self._reader.read_column
        return read(self._type.node, self._rows, measure.path)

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
            loaded[measure.response_path] = measure.create_object(results)
        node, properties = self._type
        for field in (each for each in fields if properties and each.name == name_own_field(node, "properties")):
            loaded[field.path] = self._api.relation_measures(properties)(count=group.count, loaded_fields=loaded)
        return loaded


def _match_measures(
    type_: PropertiesType, fields: Sequence[RequestedField], *, is_of_relation: bool
) -> Iterator[_Measure]:
    by_name = find_measures(type_)
    for requested in (each for each in fields if each.name in by_name):
        field = by_name[requested.name]
        yield _Measure(requested.path, FieldPath(field, is_of_relation=is_of_relation), field.type)


def _format_key(scalar: str, key: Any) -> str | None:
    if scalar == "DateTime" and (microseconds := to_microseconds(as_time(key))) is not None:
        return iso(microseconds)
    value = to_plain_json(as_time(key) if scalar in TIMES else key)
    return value if value is None or isinstance(value, str) else orjson.dumps(value).decode()
