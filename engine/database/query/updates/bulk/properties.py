"""Evaluate and check the properties of many rows at once."""

from collections.abc import Iterable, Mapping, Sequence
from itertools import chain, repeat
from typing import TypeAlias

from engine.database.query.batch import Batch
from engine.database.query.execution import QueryExecution
from engine.database.write.decide.validation import Validator
from engine.model.write_budget import WriteBudget
from memql import ir
from memql.catalog.catalog import COMMON_PROPERTIES
from memql.types.graph_values import Datum
from memql.types.values import ValueMismatch, are_valid_scalars, convert_value

Properties: TypeAlias = dict[str, Datum]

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

    def evaluate(self, expression: ir.Expression | None, batch: Batch) -> list[Properties]:
        """Return a new map for each row, with the values as they will be stored. Nulls are kept."""
        if expression is None or (isinstance(expression, ir.MapLiteral) and not expression.entries):
            return [{} for _ in range(batch.size)]

        if isinstance(expression, ir.MapLiteral):
            names = [name for name, _ in expression.entries]
            columns = [self._evaluate_column(value, batch) for _, value in expression.entries]
            maps = list(map(dict, map(zip, repeat(names), zip(*columns, strict=True))))
        else:
            values = self._evaluate_column(expression, batch)
            require(set(map(type, values)) <= {dict})
            maps = list(map(dict, values))

        self._check_values(maps)
        return maps

    def _evaluate_column(self, expression: ir.Expression, batch: Batch) -> list[Datum]:
        values = self._execution.prepare(expression).datums(batch)
        # Before anything is copied: all rows may share one large value.
        self._budget.spend(self._budget.measure(values))
        return values

    def _check_values(self, maps: Sequence[Properties]) -> None:
        names = set(chain.from_iterable(maps))
        require(names.isdisjoint(COMMON_PROPERTIES))
        self.check_names(names)

        values = list(chain.from_iterable(map(dict.values, maps)))
        types = set(map(type, values))
        require(are_valid_scalars(values))
        if self._budget.spent > self._limits.text_characters:
            require(all(len(value) <= self._limits.text_characters for value in values if type(value) is str))
        if not types <= _SCALAR_TYPES:
            for properties in maps:
                self._convert_lists_and_times(properties)

    def _convert_lists_and_times(self, properties: Properties) -> None:
        for name, value in properties.items():
            if type(value) not in _SCALAR_TYPES:
                converted = convert_value(value, "any")
                require(not isinstance(converted, ValueMismatch | dict))
                if isinstance(converted, list):
                    require(len(converted) <= self._limits.list_members and dict not in map(type, converted))
                properties[name] = converted

    def check_names(self, names: Iterable[str]) -> None:
        for name in names:
            self._validator.check_name(name, "")
        self._validator.raise_problems()

    def check_sizes(self, maps: Iterable[Mapping[str, Datum]]) -> None:
        """Check the final properties of each row, unless all that were evaluated would fit into one."""
        if self._budget.spent * _MAX_JSON_GROWTH > self._limits.properties_bytes:
            for properties in maps:
                self._validator.check_size(properties, "")
            self._validator.raise_problems()


def drop_nulls(properties: Properties) -> Properties:
    if None not in properties.values():
        return properties
    return {name: value for name, value in properties.items() if value is not None}
