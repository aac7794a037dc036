"""A table whose cells are converted and checked, as far as that needs none of the stored nodes."""

import math
import uuid
from collections.abc import Sequence
from typing import Any

from memql.client.core.errors import Problem

from .cells import Cells, quote_value
from .column_notation import ColumnNotations
from .columns import FieldNames
from .fields import OWNER, Field
from .notation import CellError
from .results import TableError, refuse
from .values import Converter

RESERVED_OWNERS = "memql:"
"""The start of the owners that are no users, such as teams."""
_MAX_OWNER_CHARACTERS = 200
"""An administrator can name a longer owner, but nobody can act as that user."""


def quote_key(key: Any) -> str:
    return ", ".join(map(quote_value, key)) if isinstance(key, tuple) else quote_value(key)


def list_targets(value: Any) -> list[Any]:
    """Return the distinct keys in the value of a foreign key."""
    if isinstance(value, list):
        return list(dict.fromkeys(value))
    return [] if value is None else [value]


class Rows:
    """The values of each field that has a column. Creating it raises `TableError` with the problems of all cells."""

    def __init__(self, cells: Cells, names: FieldNames, converter: Converter) -> None:
        self.names = names
        self.type = names.type
        self.notices = tuple(cells.notices)
        self._cells = cells if cells.names else _create_empty_table(names)
        self._numbers = names.match(self._cells.names)
        self._problems: list[tuple[int, Problem]] = []

        self.key_fields = names.choose_key(self._cells.names, self._numbers)
        self.properties = [field for field in self._numbers if not field.relation and field is not OWNER]
        self.relations = {field: field.relation for field in self._numbers if field.relation}

        notations = ColumnNotations(self._cells, self._numbers, converter)
        self.notices += tuple(notations.notices)
        self._converter = converter
        self._column_converters = notations.converters
        self.values = {field: self._convert_column(field) for field in self._numbers}
        self.keys = join_keys([self.values[field] for field in self.key_fields])
        self._check_keys()
        self._check_owners()
        for field in self.properties:
            self._check_range(field)
        self.raise_problems()

    def locate(self, row: int, field: Field | None = None) -> str:
        """Return the place of a row, with the column of a field if it has one."""
        if field not in self._numbers:
            return self._cells.locate(row)
        return f"{self._cells.locate(row)}, column `{self._cells.names[self._numbers[field]]}`"

    def add_problem(self, row: int, field: Field | None, code: str, message: str, hint: str) -> None:
        self._problems.append((row, Problem(code, message, self.locate(row, field), hint)))

    def raise_problems(self) -> None:
        if self._problems:
            raise TableError([problem for _, problem in sorted(self._problems, key=lambda entry: entry[0])])

    def normalize(self, field: Field, stored: Any) -> Any:
        """Return a stored value in the form that the table's values have."""
        try:
            return self._converter.convert(field, stored)
        except CellError:  # It then differs from all of them.
            return stored

    def create_properties(self, row: int) -> dict[str, Any]:
        """Return the properties of a new node or relation. Raise `TableError` if a required one has no column."""
        properties = {}
        for field in self.names.properties:
            if field in self.values:
                value = self.values[field][row]
            else:
                value = str(uuid.uuid4()) if field.is_generated else self.normalize(field, field.default)

            if value is not None:
                properties[field.property] = value
            elif field.is_required:
                message = f"this row is new, and no column has the required field `{field.name}`"
                raise refuse("MISSING_VALUE", message, self._cells.locate(row), "add that column")
        return properties

    def _convert_column(self, field: Field) -> list[Any]:
        default = None if field in self.key_fields else self.normalize(field, field.default)
        if default is None and field.is_list and field.is_required:
            default = []
        is_required = default is None and (field.is_required or field in self.key_fields)

        converter = self._column_converters[field]
        values: list[Any] = []
        known: dict[str, Any] = {}  # Most columns repeat their texts.
        for row, cell in enumerate(self._cells.columns[self._numbers[field]]):
            try:
                if type(cell) is not str:
                    value = converter.convert(field, cell)
                elif (value := known.get(cell)) is None:
                    value = known[cell] = converter.convert(field, cell)
            except CellError as error:
                self.add_problem(row, field, error.code, f"{quote_value(cell)} {error}", error.hint)
                values.append(None)
                continue

            if value is None and is_required:
                self.add_problem(row, field, "MISSING_VALUE", f"`{field.name}` is required", "give it a value")
            values.append(default if value is None else value)
        return values

    def _check_keys(self) -> None:
        hint = "only one row can have it; if further columns tell the rows apart, add them to the key"
        first_rows: dict[Any, int] = {}
        for row, key in enumerate(self.keys):
            first = first_rows.setdefault(key, row)
            if first != row and all(self.values[field][row] is not None for field in self.key_fields):
                message = f"{quote_key(key)} is also in {self.locate(first)}"
                self.add_problem(row, self.key_fields[-1], "NOT_UNIQUE", message, hint)

    def _check_owners(self) -> None:
        hint = (
            f"use up to {_MAX_OWNER_CHARACTERS} printable characters, "
            f"without spaces at the ends or `{RESERVED_OWNERS}` at the start"
        )
        for row, owner in enumerate(self.values.get(OWNER, ())):
            if owner is not None and not _is_user_id(owner):
                self.add_problem(row, OWNER, "INVALID_VALUE", f"{quote_value(owner)} can't be the ID of a user", hint)

    def _check_range(self, field: Field) -> None:
        bounds = {"at least": field.minimum, "at most": field.maximum}
        allowed = " and ".join(f"{words} {bound:.15g}" for words, bound in bounds.items() if bound is not None)
        if not allowed:
            return

        minimum = -math.inf if field.minimum is None else field.minimum
        maximum = math.inf if field.maximum is None else field.maximum
        for row, value in enumerate(self.values[field]):
            for number in list_targets(value):
                if number is not None and not minimum <= number <= maximum:
                    message = f"{quote_value(number)} is out of range: `{field.name}` is {allowed}"
                    self.add_problem(row, field, "OUT_OF_RANGE", message, "correct it, or change the `@range`")


def _is_user_id(owner: str) -> bool:
    is_name = owner == owner.strip() and owner.isprintable() and len(owner) <= _MAX_OWNER_CHARACTERS
    return is_name and not owner.startswith(RESERVED_OWNERS)


def _create_empty_table(names: FieldNames) -> Cells:
    """Return a table for an empty list of rows, which has no names of columns."""
    columns = names.list_key_columns()
    return Cells(columns, [()] * len(columns))


def join_keys(columns: Sequence[list[Any]]) -> list[Any]:
    """Return the key of each row: the value of the only column, or a tuple."""
    return columns[0] if len(columns) == 1 else list(zip(*columns, strict=True))


def to_hashable(value: Any) -> Any:
    return repr(value) if isinstance(value, list | dict) else value
