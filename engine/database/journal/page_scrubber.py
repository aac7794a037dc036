"""Overwrite the copies of rows that SQLite leaves in the unallocated space of its pages.

`secure_delete` clears a row where it is. But when SQLite balances a table, it rebuilds pages without clearing the
places that their rows had before, and such a copy outlives its row. `VACUUM` would remove it, but writes the whole file
twice while all writes wait. This reads the file beside the writers, and changes a few bytes that SQLite never reads, so
a crash meanwhile does no harm. The layout is that of https://sqlite.org/fileformat.html#b_tree_pages.

Indexes and `WITHOUT ROWID` tables are not cleared, so they must hold only IDs, numbers and digests.
"""

import os
import sqlite3
import struct
import threading
from collections.abc import Iterable
from pathlib import Path

from engine.runtime.durable_files import sync_handle

_TABLE_LEAF = 13
"""The type of the pages with rows. Overflow pages begin with the number of another page instead, whose first byte is
lower than this in a file of less than 890 GB."""
_HEADER = struct.Struct(">BHHHB")
_PAGE_SIZE_OFFSET = 16
_PAGES_PER_READ = 64


class PageScrubber:
    """Scrubs one SQLite file. The methods raise `OSError` if the disk fails.

    Close it only after the connections: closing any descriptor of a file releases all POSIX locks of the process on it.
    """

    def __init__(self, path: Path) -> None:
        self._path = path
        self._lock = threading.Lock()
        self._handle: int | None = None
        self._page_size = 0

    def find_pages(self) -> list[int]:
        """Return the offsets of the pages that have anything in their unallocated space. Others may write meanwhile."""
        offsets = []
        with self._lock:
            handle = self._open()
            size = self._page_size
            # The first page has only the schema.
            for first in range(size, os.fstat(handle).st_size, size * _PAGES_PER_READ):
                pages = os.pread(handle, size * _PAGES_PER_READ, first)
                for start in range(0, len(pages) - size + 1, size):
                    if _find_leftovers(pages[start : start + size]):
                        offsets.append(first + start)
        return offsets

    def clear_pages(self, db: sqlite3.Connection, offsets: Iterable[int]) -> None:
        """Clear the unallocated space of these pages. `db` is the only connection that writes. It must be idle, and its
        write-ahead log empty."""
        with self._lock:
            handle = self._open()
            db.execute("PRAGMA shrink_memory")  # It would write the copies again from its cache.
            for offset in offsets:
                if leftovers := _find_leftovers(os.pread(handle, self._page_size, offset)):
                    os.pwrite(handle, bytes(len(leftovers)), offset + leftovers.start)
            sync_handle(handle)

    def close(self) -> None:
        with self._lock:
            if self._handle is not None:
                os.close(self._handle)
                self._handle = None

    def _open(self) -> int:
        if self._handle is None:
            self._handle = os.open(self._path, os.O_RDWR)
        self._page_size = int.from_bytes(os.pread(self._handle, 2, _PAGE_SIZE_OFFSET), "big")
        if self._page_size < _HEADER.size:
            raise OSError(f"{self._path.name} has a damaged header")
        return self._handle


def _find_leftovers(page: bytes) -> range | None:
    """Return the space between a page's pointers and its rows, unless that is all zeros."""
    page_type, first_free_block, row_count, end, fragment_bytes = _HEADER.unpack_from(page)
    start = _HEADER.size + 2 * row_count
    if page_type != _TABLE_LEAF or not start < end <= len(page) or page.count(0, start, end) == end - start:
        return None

    # With a damaged header, that space could have rows, which a recovery may still need.
    pointers = struct.unpack_from(f">{row_count}H", page, _HEADER.size)
    first_used = min((*pointers, first_free_block or len(page)))
    return range(start, end) if end <= first_used <= end + fragment_bytes else None
