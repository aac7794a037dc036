"""Select the page of a sorted list: a number of rows from its start or end, between two cursors.

Cursors name rows, not the number of rows before them. The end of a page is looked up among the rows as they were at the
cursor's position, so that concurrent writes don't move it.
"""

import zlib
from collections.abc import Hashable, Sequence, Set
from dataclasses import dataclass

import numpy as np

from engine.database.projections.columns.version_columns import Mask, Numbers
from memql.errors import Refusal, invalid, over_limit
from server.graphql.connections.cursors import (
    PageCursor,
    format_cursor,
    format_page_cursors,
    invalid_cursor,
    parse_cursor,
)
from server.graphql.types.paging import PageInfo


@dataclass(frozen=True, slots=True)
class Paging:
    """The arguments of a page: `first` rows from the start or `last` rows from the end, after the cursor `after` and
    before the cursor `before`."""

    first: int | None = None
    last: int | None = None
    after: PageCursor | None = None
    before: PageCursor | None = None
    includes_before: bool = False
    """Whether the row of `before` is a part of the list, as in the journals that don't have a merged cursor's row."""

    @property
    def cursor(self) -> PageCursor | None:
        """Return a cursor, if there is one: the page is read at its position."""
        return self.after or self.before

    @property
    def is_backward(self) -> bool:
        return self.last is not None

    def size(self, default_size: int) -> int:
        """Return the requested number of rows."""
        if self.last is not None:
            return self.last
        return default_size if self.first is None else self.first

    def validate(self, default_size: int, max_rows: int, query_checksum: int) -> Refusal | None:
        """Return a refusal if the arguments are invalid.

        One of the `max_rows` of a read is reserved for looking ahead. Cursors are valid only for the order with the
        same `query_checksum`.
        """
        name = "last" if self.is_backward else "first"
        if self.first is not None and self.last is not None:
            return invalid("INVALID_VALUE", "`first` and `last` can't be combined", "last", "give one of them")
        if (size := self.size(default_size)) < 0:
            return invalid("INVALID_VALUE", f"a page can't have {size} rows", name, "0 or more")
        if size > max_rows - 1:
            return over_limit("read_rows", max_rows - 1, size, name)
        for argument, cursor in (("after", self.after), ("before", self.before)):
            if cursor and cursor.query_checksum != query_checksum:
                return invalid_cursor(argument)
        if self.after and self.before and self.after.position != self.before.position:
            message = "the two cursors were returned at different positions"
            return invalid("BAD_CURSOR", message, "before", "use two cursors of the same page")
        return None

    def select(self, rows: Numbers, default_size: int, erased: Set[int] = frozenset()) -> PageRows:
        """Return the page of `rows`, which are all rows of the list in their order. `erased` rows no longer have the
        values that they were sorted by."""
        cursor_index, is_found = _find_cursor(rows, self.after, erased) if self.after else (0, False)
        start = cursor_index + is_found
        stop, is_found = _find_cursor(rows, self.before, erased) if self.before else (len(rows), False)
        stop = max(start, stop + (is_found and self.includes_before))
        size = self.size(default_size)
        page_start, page_end = (max(start, stop - size), stop) if self.is_backward else (start, min(stop, start + size))
        return PageRows(rows[page_start:page_end], page_start, page_start > 0, page_end < len(rows), len(rows))

    def restrict(self, mask: Mask) -> Mask:
        """Restrict the mask of a list in recording order to the rows between the cursors."""
        if self.cursor is None:
            return mask
        result = mask.copy()
        if self.after:
            result[: self.after.row + 1] = False
        if self.before:
            result[self.before.row :] = False
        return result

    def select_between(self, rows: Numbers, default_size: int) -> PageRows:
        """Return the page of `rows`, which are those between the cursors in recording order. For a page from the start,
        one row more than its size is enough."""
        size = self.size(default_size)
        if self.is_backward:
            page_rows = rows[len(rows) - size :] if size < len(rows) else rows
            return PageRows(page_rows, 0, len(rows) > size or self.after is not None, self.before is not None)
        return PageRows(rows[:size], 0, self.after is not None, len(rows) > size or self.before is not None)


@dataclass(frozen=True, slots=True)
class PageRows:
    """The rows of a page, the index of the first one in the list, whether there are rows before and after them, and the
    number of all rows, if they were counted."""

    rows: Numbers
    start: int
    has_previous: bool
    has_next: bool
    total: int = 0


def parse_paging(first: int | None, last: int | None, after: str | None, before: str | None) -> Paging | Refusal:
    """Parse the arguments of a page; return a refusal for an invalid cursor."""
    after_cursor = parse_cursor(PageCursor, after) if after is not None else None
    if isinstance(after_cursor, Refusal):
        return after_cursor
    before_cursor = parse_cursor(PageCursor, before, "before") if before is not None else None
    if isinstance(before_cursor, Refusal):
        return before_cursor
    return Paging(first, last, after_cursor, before_cursor)


def query_checksum(query: Hashable) -> int:
    """Return a checksum of a query or an order. It is never 0, which stands for the recording order."""
    return zlib.crc32(repr(query).encode()) or 1


def format_cursors(position: int, page: PageRows, query_checksum: int) -> list[str]:
    """Return a cursor for each row. In a sorted list it has the row's rank too, since erasure removes the values that
    the row was sorted by, also from the past."""
    rows: Sequence[int] = page.rows.tolist()
    if not query_checksum:
        return format_page_cursors(position, rows)
    return [
        format_cursor(PageCursor(position, row, rank, query_checksum)) for rank, row in enumerate(rows, page.start + 1)
    ]


def page_info(cursors: Sequence[str], page: PageRows) -> PageInfo:
    ends = (cursors[0], cursors[-1]) if cursors else (None, None)
    return PageInfo(
        has_next_page=page.has_next, has_previous_page=page.has_previous, start_cursor=ends[0], end_cursor=ends[1]
    )


def _find_cursor(rows: Numbers, cursor: PageCursor, erased: Set[int]) -> tuple[int, bool]:
    """Return the index of the cursor's row and True; if the row is gone, the index at which it was, and False."""
    if cursor.rank == 0 or cursor.row not in erased:
        (indexes,) = np.nonzero(rows == cursor.row)
        if len(indexes):
            return int(indexes[0]), True
    return min(cursor.rank - 1, len(rows)) if cursor.rank else int(np.searchsorted(rows, cursor.row)), False
