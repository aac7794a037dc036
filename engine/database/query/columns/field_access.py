"""Read a field of all rows of a load at once, as in `row.name`, `row[0]` and `toInteger(row.id)`.

The results are those of the interpreter. Anything that could fail, or count as a long value, is left to it.
"""

from itertools import repeat
from operator import eq
from typing import Any

import numpy as np

from engine.database.projections.columns.properties import INTEGER, LARGE_INTEGER
from engine.database.projections.columns.version_columns import Mask, Numbers
from engine.database.query.batch import Batch, Column, PropertyValues, Values
from memql import ir
from memql.functions.numbers import to_float, to_integer
from memql.types.comparison import is_equal
from memql.types.graph_values import Datum

_SCALAR_TYPES = frozenset({str, int, float, bool, type(None)})
_MAX_TEXT_CHARACTERS = 800
"""Longer texts count towards `query_steps`."""
_MAX_SAFE_DIGITS = 18
"""Every integer with so many digits fits into 64 bits."""


def read_fields(expression: ir.Expression, batch: Batch) -> list[Datum] | None:
    """Return the value of an expression for each row; None if the interpreter has to compute them."""
    match expression:
        case ir.Property(ir.Local(variable), name):
            return _read_members(batch.columns[variable], name)
        case ir.Constant(value) if _accept_scalars([value]):
            return [value] * batch.size
        case ir.Index(ir.Local(variable), ir.Constant(key)):
            return _read_members(batch.columns[variable], key)
        case ir.Local(variable) if isinstance(column := batch.columns[variable], PropertyValues):
            return _accept_scalars(column.as_list())
        case ir.Call("toInteger", (ir.Property(ir.Local(variable), name),)) if numbers := _read_digits(
            batch.columns[variable], name
        ):
            return numbers
        case ir.Call("toInteger" | "toFloat" as function, (argument,)) if values := read_fields(argument, batch):
            return _parse_numbers(values, function)
        case ir.Comparison("=", left, right) if (lefts := read_fields(left, batch)) and (
            rights := read_fields(right, batch)
        ):
            is_uniform = {*map(type, lefts), *map(type, rights)} in ({int}, {str})
            return list(map(eq if is_uniform else is_equal, lefts, rights, strict=True))
    return None


def match_integers(column: Column | None, numbers: Numbers) -> Mask | None:
    """Return where a property equals these numbers; None unless all its values are integers."""
    if not isinstance(column, PropertyValues):
        return None
    type_codes = column.property_column.type_codes.take(column.numbers)
    if not ((type_codes == INTEGER) | (type_codes == LARGE_INTEGER)).all():
        return None
    mask: Mask = column.property_column.integers(column.numbers) == numbers
    return mask


def find_parsed_field(expression: ir.Expression, batch: Batch) -> Numbers | None:
    """Return the values of an expression such as `toInteger(row.id)`, if an earlier operator has read them."""
    match expression:
        case ir.Call("toInteger", (ir.Property(ir.Local(variable), name),)):
            column = batch.columns[variable]
            return column.parsed_fields.get(name) if isinstance(column, Values) else None
    return None


def _read_digits(column: Column, name: str) -> list[Datum] | None:
    """Return the integers of a field if each row is a map with digits there, like the keys in a CSV file."""
    if not isinstance(column, Values):
        return None
    if name in column.parsed_fields:
        return list(column.parsed_fields[name].tolist())

    try:
        texts: list[Any] = list(map(dict.get, column.values, repeat(name)))
        if max(map(len, texts)) > _MAX_SAFE_DIGITS or not "".join(texts).encode().isdigit() or not all(texts):
            return None
    except TypeError, ValueError:
        return None
    column.parsed_fields[name] = np.fromstring(" ".join(texts), np.int64, sep=" ")
    return list(column.parsed_fields[name].tolist())


def _read_members(column: Column, key: Datum) -> list[Datum] | None:
    rows = column.values if isinstance(column, Values) else ()
    types = set(map(type, rows))
    if types == {dict} and type(key) is str:
        return _accept_scalars(list(map(dict.get, rows, repeat(key))))
    if types == {list} and type(key) is int and 0 <= key < min(map(len, rows)):
        return _accept_scalars([row[key] for row in rows])
    return None


def _accept_scalars(values: list[Datum]) -> list[Datum] | None:
    types = set(map(type, values))
    if str in types:
        texts = values if len(types) == 1 else [value for value in values if type(value) is str]
        if max(map(len, texts)) > _MAX_TEXT_CHARACTERS:
            return None
    return values if types <= _SCALAR_TYPES else None


def _parse_numbers(values: list[Datum], function: str) -> list[Datum] | None:
    types = set(map(type, values))
    if bool in types:
        return None
    are_digits = types == {str} and all(map(str.isdecimal, values)) and max(map(len, values)) <= _MAX_SAFE_DIGITS
    if are_digits and function == "toInteger":
        return list(map(int, values))
    convert = to_integer if function == "toInteger" else to_float
    return [None if value is None else convert(value) for value in values]
