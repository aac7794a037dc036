"""Number the distinct rows of many batches, for grouping and DISTINCT.

Each batch is grouped together with the keys of all earlier groups. Batches are therefore merged until they are as large
as these, which keeps the time proportional to the rows.
"""

from collections.abc import Callable, Iterator, Sequence

from engine.database.query.batch import Batch, Column, Indexes, concat_batches, concat_columns, count_characters
from engine.database.query.columns.row_comparison import group_rows
from engine.database.query.execution import QueryExecution

MAX_UNMERGED_GROUPS = 1_024
"""With so few groups, no batch waits for the next: a LIMIT above may not need that."""
_MAX_MERGED_CHARACTERS = 2**24
_KEY_OPERATIONS = 2
"""Each value of a key gets a code, which is then combined with those of the other keys."""


class GroupTable:
    """The keys of groups, in the order of their first rows."""

    def __init__(self, execution: QueryExecution) -> None:
        self.keys: Sequence[Column] = ()
        self.count = 0
        self._execution = execution

    def assign(self, columns: Sequence[Column], size: int) -> tuple[Indexes, Indexes]:
        """Return the group number of each row, and the rows that begin new groups."""
        self._execution.count_members(columns)
        self._execution.count_values(_KEY_OPERATIONS * size * len(columns))
        numbers, new_rows = group_rows(columns, size)
        keys = [column.take(new_rows) for column in columns]
        if self.count:
            keys = [concat_columns(pair) for pair in zip(self.keys, keys, strict=True)]
            all_numbers, first_rows = group_rows(keys, self.count + len(new_rows))
            keys = [column.take(first_rows) for column in keys]
            numbers = all_numbers[self.count :].take(numbers)
            new_rows = new_rows[first_rows[self.count :] - self.count]

        self._execution.hold_columns(keys, len(new_rows))
        self.keys = keys
        self.count += len(new_rows)
        return numbers, new_rows


def merge_batches(batches: Iterator[Batch], count_groups: Callable[[], int]) -> Iterator[Batch]:
    """Yield the same rows, in batches with at least as many rows as there are groups."""
    waiting: list[Batch] = []
    rows = characters = 0
    for batch in batches:
        waiting.append(batch)
        rows += batch.size
        if count_groups() > max(rows, MAX_UNMERGED_GROUPS):
            characters += count_characters(batch.columns.values())
            if characters < _MAX_MERGED_CHARACTERS:
                continue
        yield concat_batches(waiting)
        waiting = []
        rows = characters = 0
    if waiting:
        yield concat_batches(waiting)
