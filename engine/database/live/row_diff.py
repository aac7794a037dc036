"""Assign keys to the rows of a result, and compute the difference between two results.

A key is a digest of the values that identify a row. Rows with equal identifying values are numbered in the order of
their contents. So the keys depend on the result alone, not on when or where it was computed.
"""

import hashlib
from bisect import bisect_left
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import Any, NamedTuple

from engine.database.query.result import PathState
from engine.model.state import ItemState, RelationState


@dataclass(frozen=True, slots=True)
class Row:
    """A row of a result. `index` is its position in an ordered result, from 0; None if the result has no order."""

    key: str
    values: tuple[Any, ...]
    index: int | None = None


@dataclass(frozen=True, slots=True)
class KeyedRows:
    """The rows of a result by key, in their order. `contents` has the text of each row by which rows are compared."""

    rows: Mapping[str, Row]
    contents: Mapping[str, str]


@dataclass(frozen=True, slots=True)
class RowDiff:
    """New rows, rows with other contents or another place in the order, and the keys of removed rows."""

    added: tuple[Row, ...]
    changed: tuple[Row, ...]
    removed: tuple[str, ...]

    def __bool__(self) -> bool:
        return bool(self.added or self.changed or self.removed)


class RowPair(NamedTuple):
    """A row that differs between two results, with its values in both; None where it is missing."""

    key: str
    before: tuple[Any, ...] | None
    after: tuple[Any, ...] | None


def key_rows(rows: Sequence[tuple[Any, ...]], key_columns: tuple[int, ...] | None, is_ordered: bool) -> KeyedRows:
    """Assign keys to rows. `key_columns` are the columns that identify a row; None means all columns."""
    contents = [repr([_comparable_value(value) for value in row]) for row in rows]
    rows_by_identity: dict[str, list[int]] = {}
    for index, row in enumerate(rows):
        identity = (
            contents[index]
            if key_columns is None
            else repr([_identifying_value(row[column]) for column in key_columns])
        )
        rows_by_identity.setdefault(identity, []).append(index)
    keys = [""] * len(rows)
    for identity, indexes in rows_by_identity.items():
        digest = hashlib.blake2b(identity.encode(), digest_size=12).hexdigest()
        for number, index in enumerate(sorted(indexes, key=contents.__getitem__)):
            keys[index] = f"{digest}.{number}" if number else digest
    keyed_rows = {
        key: Row(key, row, index if is_ordered else None)
        for index, (key, row) in enumerate(zip(keys, rows, strict=True))
    }
    return KeyedRows(keyed_rows, dict(zip(keys, contents, strict=True)))


def diff_rows(before: KeyedRows, after: KeyedRows) -> RowDiff:
    """Return the difference that turns `before` into `after`. For ordered results, moved rows count as changed.

    To apply it, take out removed and changed rows, then insert changed and added rows at their index, lowest index
    first.
    """
    removed = tuple(key for key in before.rows if key not in after.rows)
    added = tuple(row for key, row in after.rows.items() if key not in before.rows)
    moved_keys = _moved_keys(before, after)
    changed = tuple(
        row
        for key, row in after.rows.items()
        if key in before.rows and (key in moved_keys or before.contents[key] != after.contents[key])
    )
    return RowDiff(added, changed, removed)


def pair_rows(before: KeyedRows, after: KeyedRows) -> list[RowPair]:
    """Return the rows that differ, wherever they are in the order: first those of `after`, then the removed ones."""
    pairs = [
        RowPair(key, before.rows[key].values if key in before.rows else None, row.values)
        for key, row in after.rows.items()
        if before.contents.get(key) != after.contents[key]
    ]
    return pairs + [RowPair(key, row.values, None) for key, row in before.rows.items() if key not in after.rows]


def _moved_keys(before: KeyedRows, after: KeyedRows) -> set[str]:
    """Return the smallest set of rows to take out so that the others keep their order."""
    common = [
        (key, old.index) for key, row in after.rows.items() if row.index is not None and (old := before.rows.get(key))
    ]
    old_indexes = [old_index for _, old_index in common if old_index is not None]
    if old_indexes == sorted(old_indexes):
        return set()
    unmoved_positions = _longest_increasing_subsequence(old_indexes)
    return {key for position, (key, _) in enumerate(common) if position not in unmoved_positions}


def _longest_increasing_subsequence(numbers: Sequence[int]) -> set[int]:
    """Return the indexes of a longest increasing subsequence."""
    ends: list[int] = []
    predecessors: list[int] = [-1] * len(numbers)
    for index, number in enumerate(numbers):
        low = bisect_left(ends, number, key=numbers.__getitem__)
        predecessors[index] = ends[low - 1] if low else -1
        ends[low : low + 1] = [index]
    subsequence: set[int] = set()
    index = ends[-1] if ends else -1
    while index >= 0:
        subsequence.add(index)
        index = predecessors[index]
    return subsequence


def _identifying_value(value: Any) -> Any:
    return value.id if isinstance(value, ItemState | RelationState) else _comparable_value(value)


def _comparable_value(value: Any) -> Any:
    """Return a value that has equal text for equal contents. Items and relations are represented by the number of their
    version, their retirement and their erasure."""
    match value:
        case ItemState():
            return ("item", value.id, value.dense, value.retired_at, value.erased)
        case RelationState():
            return ("relation", value.id, value.row, value.retired_at)
        case PathState():
            return (
                "path",
                [_comparable_value(node) for node in value.nodes],
                [_comparable_value(relation) for relation in value.relations],
            )
        case list():
            return [_comparable_value(member) for member in value]
        case dict():
            return {name: _comparable_value(value[name]) for name in sorted(value)}
    return value
