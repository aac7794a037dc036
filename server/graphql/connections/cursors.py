"""Cursors: where a page, a subscription to changes or a live query continues.

A cursor names the last row or message itself, not the number of those before it, so that concurrent writes neither skip
nor repeat any. Its text has the kind, the version of the format, and numbers; clients treat it as opaque. It grants no
access: what follows is read with the permissions of whoever sends the cursor.

A cursor doesn't hold the row's sort values, since these may be a whole text.
"""

from collections.abc import Sequence
from typing import NamedTuple

from engine.database.journal.feed import RECORD_END
from engine.database.live.delivery_queue import Cursor as LiveCursor
from memql.errors import Refusal, invalid


class PageCursor(NamedTuple):
    """A row of a page that was read at `position`: the dense id of an item, or the row of a relation.

    The cursor of a sorted page or a search also has the row's `rank`, from 1, and a checksum of the query, since a rank
    means nothing in any other order.
    """

    position: int
    row: int
    rank: int = 0
    query_checksum: int = 0


class ChangeCursor(NamedTuple):
    """A change within the record at `position`: its index among those that the caller may see."""

    position: int
    change: int = RECORD_END


class ExportCursor(NamedTuple):
    """The records up to `after` were exported, of those up to `position`."""

    position: int
    after: int


_PREFIXES: dict[type, str] = {PageCursor: "p1", ChangeCursor: "c1", ExportCursor: "e1", LiveCursor: "l1"}
"""The kind of each cursor, and the version of its format."""
_MAX_DIGITS = 18


def format_cursor(cursor: PageCursor | ChangeCursor | ExportCursor | LiveCursor) -> str:
    return "-".join((_PREFIXES[type(cursor)], *map(str, cursor)))


def format_page_cursors(position: int, rows: Sequence[int]) -> list[str]:
    """Return `format_cursor(PageCursor(position, row))` for each row, in a quarter of the time."""
    prefix = f"{_PREFIXES[PageCursor]}-{position}"
    return [f"{prefix}-{row}-0-0" for row in rows]


def parse_cursor[Cursor: (PageCursor, ChangeCursor, ExportCursor, LiveCursor)](
    kind: type[Cursor], text: str, argument: str = "after"
) -> Cursor | Refusal:
    """Parse a cursor of this kind that was returned by `format_cursor`."""
    prefix, *numbers = text.split("-")
    is_valid = prefix == _PREFIXES[kind] and len(numbers) == len(kind._fields)
    if is_valid and all(each.isascii() and each.isdigit() and len(each) <= _MAX_DIGITS for each in numbers):
        return kind(*map(int, numbers))
    return invalid_cursor(argument) if kind in (PageCursor, ExportCursor) else _INVALID_SUBSCRIPTION_CURSOR


def parse_offset(after: str) -> ChangeCursor | Refusal:
    """Parse the cursor of a change, or a journal position, which stands for the end of its record."""
    is_position = after.isascii() and after.isdigit() and len(after) <= _MAX_DIGITS
    return ChangeCursor(int(after)) if is_position else parse_cursor(ChangeCursor, after)


def invalid_cursor(argument: str = "after") -> Refusal:
    """Return the refusal of a cursor that does not belong to this list."""
    hint = "send `endCursor` or an edge's `cursor` unchanged, with the same filter and order"
    return invalid("BAD_CURSOR", "this is not a cursor of this list", argument, hint)


_INVALID_SUBSCRIPTION_CURSOR = invalid(
    "BAD_CURSOR",
    "this is not a cursor of this subscription",
    "after",
    "send the `cursor` of a message of this subscription unchanged",
)
