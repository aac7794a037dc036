"""Cursors as text."""

from typing import Any

import pytest

from engine.database.journal.feed import RECORD_END
from engine.database.live.delivery_queue import Cursor as LiveCursor
from memql.errors import Refusal
from server.graphql.connections.cursors import ChangeCursor, PageCursor, format_cursor, parse_cursor

CURSORS = [
    PageCursor(12, 7), PageCursor(12, 7, 3, 2**32 - 1), ChangeCursor(12), ChangeCursor(12, 0),
    LiveCursor(12, 1_700_000_000_000_000),
]  # fmt: skip


@pytest.mark.parametrize("cursor", CURSORS)
def test_cursor_is_parsed_from_its_text(cursor: PageCursor | ChangeCursor | LiveCursor) -> None:
    """It is valid only where cursors of its kind are."""
    text = format_cursor(cursor)
    kinds: tuple[Any, ...] = (PageCursor, ChangeCursor, LiveCursor)
    for kind in kinds:
        parsed = parse_cursor(kind, text)
        assert parsed == cursor if isinstance(cursor, kind) else isinstance(parsed, Refusal)


@pytest.mark.parametrize(
    "text", ["", "12", "c1", "c1-12", "c1-12-", "c1-a-b", "c1--1-2", "c1-1-2 ", "c1-1-2-3", "c1-٣-٤"]
)
def test_other_text_is_no_cursor(text: str) -> None:
    """Clients send cursors unchanged."""
    assert isinstance(parse_cursor(ChangeCursor, text), Refusal)


def test_change_cursors_are_sorted_like_their_messages() -> None:
    """The cursor of a whole record is behind those of its changes."""
    assert ChangeCursor(12, 0) < ChangeCursor(12, 1) < ChangeCursor(12) < ChangeCursor(13, 0)
    assert ChangeCursor(12).change == RECORD_END
