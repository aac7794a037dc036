"""Read a table from a cursor, or from rows that have the names of their columns."""

import dataclasses
import inspect
from collections import Counter
from collections.abc import AsyncIterable, Iterable, Mapping, Sequence
from itertools import chain
from typing import Any, NamedTuple

from .cells import Cells
from .results import refuse


class _Repetition(NamedTuple):
    """The key of a further column with a name that its row already has."""

    name: Any
    number: int


def read_records(source: Any) -> Cells:
    if _is_asynchronous(source):
        hint = "pass it to the asynchronous client, or pass the rows that it has fetched"
        raise refuse("INVALID_SOURCE", f"the rows of this {type(source).__name__} must be awaited", "", hint)
    if not (hasattr(source, "fetchall") or isinstance(source, Iterable)):
        raise TypeError(f"a table is a path, a data frame, a cursor or rows, not {type(source).__name__}")

    rows = list(source.fetchall() if hasattr(source, "fetchall") else source)
    return _collect_columns(source, rows)


async def fetch_records(source: Any) -> Any:
    """Return the cells of an asynchronous cursor or iterable, and any other source as it is."""
    if not _is_asynchronous(source):
        return source

    rows = await source.fetchall() if hasattr(source, "fetchall") else [row async for row in source]
    return _collect_columns(source, list(rows))


def _is_asynchronous(source: Any) -> bool:
    if inspect.iscoroutinefunction(getattr(source, "fetchall", None)):
        return True
    return isinstance(source, AsyncIterable) and not isinstance(source, Iterable)


def _collect_columns(source: Any, rows: Sequence[Any]) -> Cells:
    if rows and getattr(source, "description", None) and not isinstance(rows[0], Mapping):
        return Cells([column[0] for column in source.description], list(zip(*rows, strict=True)))

    records = [row if type(row) is dict else _to_mapping(row, number) for number, row in enumerate(rows, 1)]
    columns = {key: [record.get(key) for record in records] for key in dict.fromkeys(chain.from_iterable(records))}

    names = []
    for key in list(columns):
        if not isinstance(key, _Repetition):
            names.append(str(key))
        elif columns[key] == columns[key.name]:  # A join repeats the column by which it joins.
            del columns[key]
        else:
            names.append(str(key.name))
    return Cells(names, list(columns.values()))


def _to_mapping(row: Any, number: int) -> dict[Any, Any]:
    if hasattr(row, "_fields") and hasattr(row, "_asdict") and hasattr(row, "__len__"):
        if len(row) == 1 and hasattr(row[0], "__mapper__"):  # SQLAlchemy's `select(Film)`
            return _to_mapping(row[0], number)
        return _pair(row._fields, row)

    for method in ("_asdict", "model_dump"):
        if hasattr(row, method):
            return dict(getattr(row, method)())
    if dataclasses.is_dataclass(row):
        return {field.name: getattr(row, field.name) for field in dataclasses.fields(row)}
    if hasattr(row, "__mapper__"):  # An object of SQLAlchemy's ORM
        return {column.key: getattr(row, column.key) for column in row.__mapper__.column_attrs}

    if hasattr(row, "keys"):
        names = list(row.keys())
        if len(set(names)) == len(names):
            return dict(row)
        return _pair(names, row.values() if hasattr(row, "values") else row)

    message = f"a row of the type {type(row).__name__} has no names of columns"
    raise refuse("INVALID_ROW", message, f"row {number}", "pass dictionaries, the cursor itself, or a file's path")


def _pair(names: Sequence[Any], values: Iterable[Any]) -> dict[Any, Any]:
    """Return all values by their names. A join may give several columns one name."""
    if len(set(names)) == len(names):
        return dict(zip(names, values, strict=True))

    counts: Counter[Any] = Counter()
    record = {}
    for name, value in zip(names, values, strict=True):
        record[_Repetition(name, counts[name]) if counts[name] else name] = value
        counts[name] += 1
    return record
