"""Evaluate and check the properties of many rows at once."""

from collections.abc import Iterable, Mapping
from itertools import chain, repeat

import orjson

from engine.database.query.batch import Batch
from engine.database.query.execution import QueryExecution
from engine.database.query.updates.values import has_map, list_json_properties
from engine.database.write.decide.validation import Validator
from engine.model.bulk_rows import NewNode, NewRow
from engine.model.write_budget import WriteBudget
from memql import ir
from memql.catalog.kinds import COMMON_PROPERTIES
from memql.types.graph_values import Datum
from memql.types.values import ValueMismatch, are_valid_scalars, convert_value

type Properties = dict[str, Datum]

_SCALAR_TYPES = frozenset({str, int, float, bool, type(None)})
_MAX_JSON_GROWTH = 8
"""No value takes more than so many times the bytes in JSON that a `WriteBudget` counts for it."""


class NeedsSingleRowsError(Exception):
    """The statement has to run row by row: it is invalid, or uses something that has no form for all rows at once."""


def require(condition: object) -> None:
    if not condition:
        raise NeedsSingleRowsError


class PropertyReader:
    """Accepts only what single commands accept. It explains no refusal: running the rows one by one does that."""

    def __init__(self, execution: QueryExecution) -> None:
        self._execution = execution
        self._limits = execution.view.limits
        self._validator = Validator(execution.view.catalog, self._limits)
        self._budget = WriteBudget(self._limits.write_bytes)
        self.has_maps = False
        """Whether a map was evaluated. Without one, no row needs `check_maps`."""

    def evaluate(self, expression: ir.Expression | None, batch: Batch, *, keeps_nulls: bool) -> list[Properties]:
        """Return a new map for each row, with the values as they will be stored."""
        if expression is None or (isinstance(expression, ir.MapLiteral) and not expression.entries):
            return [{} for _ in range(batch.size)]

        if isinstance(expression, ir.MapLiteral):
            names = [name for name, _ in expression.entries]
            self._check_property_names(set(names))
            require(len(set(names)) == len(names))
            maps: list[Properties] = [{} for _ in range(batch.size)]
            for name, entry in expression.entries:
                column = self._convert(self._evaluate_column(entry, batch))
                for properties, value in zip(maps, column, strict=True):
                    if value is not None or keeps_nulls:
                        properties[name] = value
            return maps

        rows = self._evaluate_column(expression, batch)
        require(set(map(type, rows)) <= {dict})
        self._check_property_names(set(chain.from_iterable(rows)))
        values = iter(self._convert(list(chain.from_iterable(map(dict.values, rows)))))
        maps = list(map(dict, map(zip, rows, repeat(values))))
        return maps if keeps_nulls else list(map(drop_nulls, maps))

    def _evaluate_column(self, expression: ir.Expression, batch: Batch) -> list[Datum]:
        values = self._execution.prepare(expression).datums(batch)
        # Before anything is copied: all rows may share one large value.
        self._budget.spend(self._budget.measure(values))
        return values

    def _check_property_names(self, names: set[str]) -> None:
        require(names.isdisjoint(COMMON_PROPERTIES))
        self.check_names(names)

    def _convert(self, values: list[Datum]) -> list[Datum]:
        types = set(map(type, values))
        require(are_valid_scalars(values, types))
        if str in types and self._budget.spent > self._limits.text_characters:
            require(max([len(value) for value in values if type(value) is str]) <= self._limits.text_characters)
        if types <= _SCALAR_TYPES:
            return values
        return [value if type(value) in _SCALAR_TYPES else self._convert_other(value) for value in values]

    def _convert_other(self, value: Datum) -> Datum:
        converted = convert_value(value, "any")
        require(not isinstance(converted, ValueMismatch))
        if isinstance(converted, list):
            require(len(converted) <= self._limits.list_members)
        self.has_maps = self.has_maps or has_map(converted)
        return converted

    def check_maps(self, row: NewRow, values: Properties) -> None:
        """Accept maps among the values of a new node or relation only in its `JSON` fields."""
        names = {name for name, value in values.items() if has_map(value)}
        catalog = self._execution.view.catalog
        if isinstance(row, NewNode):
            require(names <= list_json_properties(catalog, labels=row.labels))
        else:
            require(names <= list_json_properties(catalog, relation_kind=row.kind))

    def check_names(self, names: Iterable[str]) -> None:
        for name in names:
            self._validator.check_name(name, "")
        self._validator.raise_problems()

    def check_sizes(self, maps: Iterable[Mapping[str, Datum]]) -> None:
        """Check the final properties of each row, unless all that were evaluated would fit into one."""
        maximum = self._limits.properties_bytes // _MAX_JSON_GROWTH
        if self._budget.spent <= maximum:
            return
        for properties in filter(None, maps):
            if len(orjson.dumps(properties, default=str)) > maximum:
                self._validator.check_size(properties, "")
        self._validator.raise_problems()


def drop_nulls(properties: Properties) -> Properties:
    if None not in properties.values():
        return properties
    return {name: value for name, value in properties.items() if value is not None}
