"""Insert many rows into a table of the index, given by column.

Binding a value costs more than storing it, and each execution of a statement lets another thread run first. So one
statement takes many rows, and a value that all rows share is bound once.
"""

import sqlite3
from collections.abc import Sequence
from functools import lru_cache
from itertools import accumulate, chain
from typing import Any

_ROWS_PER_STATEMENT = 50
"""With 18 columns, these stay below the 999 parameters that every build of SQLite accepts."""


def insert_columns(db: sqlite3.Connection, table: str, columns: Sequence[Sequence[Any]]) -> None:
    """Insert rows into the open transaction. `columns` has the values of each column of the table, in its order."""
    count = len(columns[0])
    grouped_count = count - count % _ROWS_PER_STATEMENT
    if grouped_count:
        are_shared = tuple(column[0] == column[-1] and column.count(column[0]) == count for column in columns)
        shared = [column[0] for column, is_shared in zip(columns, are_shared, strict=True) if is_shared]
        varying = [column for column, is_shared in zip(columns, are_shared, strict=True) if not is_shared]
        values = list(chain.from_iterable(zip(*varying, strict=True)))
        step = _ROWS_PER_STATEMENT * len(varying)
        arguments = (shared + values[start : start + step] for start in range(0, grouped_count * len(varying), step))
        db.executemany(_format_statement(table, are_shared), arguments)
        columns = [column[grouped_count:] for column in columns]

    db.executemany(f"INSERT INTO {table} VALUES ({', '.join('?' * len(columns))})", zip(*columns, strict=True))


@lru_cache(maxsize=64)
def _format_statement(table: str, are_shared: tuple[bool, ...]) -> str:
    """Return a statement whose parameters are the shared values, then the others row by row."""
    numbers = accumulate(int(not is_shared) for is_shared in are_shared)
    selection = ("?" if is_shared else f"column{number}" for is_shared, number in zip(are_shared, numbers, strict=True))
    rows = [f"({', '.join('?' * are_shared.count(False))})"] * _ROWS_PER_STATEMENT
    # Without OR FAIL, SQLite copies each page that such a statement changes. Any error rolls back the transaction.
    return f"INSERT OR FAIL INTO {table} SELECT {', '.join(selection)} FROM (VALUES {', '.join(rows)})"
