"""Write the segments of property columns in the background, from the items in the journal's index."""

from collections import Counter
from collections.abc import Sequence
from itertools import chain
from typing import Any

import structlog

from engine.database.journal.item_index import ItemIndex
from engine.database.journal.journal import JOURNAL_READ_ERRORS, Journal
from engine.database.projections.columns.column_file import ColumnFiles, Segment
from engine.database.projections.columns.item_shares import are_mostly_sections, are_mostly_transcripts
from engine.database.projections.columns.properties import (
    LABELS,
    PropertyColumn,
    read_properties,
)
from engine.database.projections.columns.version_columns import Columns
from engine.runtime.worker import Worker, increase_backoff
from memql.catalog.kinds import ANNOTATION_PROPERTY

log = structlog.get_logger(__name__)

MIN_NEW_VERSIONS = 4_096
"""Versions that are in no file, from which segments are written. Reading as many items takes some forty
milliseconds."""
_QUIET_SECONDS = 1.0
"""Time without a write before segments are written, so that an import is not slowed down."""
_MAX_WAITS = 10
"""How many times in a row it waits for this. Some tenants never have a quiet second."""
_VERSIONS_PER_PAUSE_SECOND = 2_000
"""After an erasure, segments are written again after a second for this many of their versions, so that frequent
erasures don't keep a processor busy with them."""
_ROWS_PER_READ = 1_000
"""Items read at once: other threads wait for some milliseconds."""
_MAX_CLOSING_SEGMENTS = 16
"""Segments that are still written when the tenant is closed. A stop must not wait for a whole rebuild."""
_MAX_SEGMENT_COLUMNS = 256
_MAX_SEGMENT_BYTES = 32 * 2**20
"""Beyond these limits, a segment omits its rarest or its largest columns."""
_OMITTED_PROPERTIES = ("payload", "metadata", ANNOTATION_PROPERTY)
"""They are large, and filters rarely read them whole."""


class ColumnWriter(Worker):
    """Keeps the segments of one tenant up to date, preferably while nobody writes to the tenant."""

    def __init__(self, journal: Journal, columns: Columns, files: ColumnFiles) -> None:
        super().__init__("columns")
        self._journal = journal
        self._columns = columns
        self._files = files
        self._erasure_count = columns.erasure_count
        self.notify()

    def notify(self) -> None:
        """Look for work after a commit."""
        if self._is_due():
            self.wake()

    def close(self) -> None:
        was_open = not self._is_closing
        super().close()
        if was_open and self._is_due():
            for versions in self._files.list_outdated()[:_MAX_CLOSING_SEGMENTS]:
                self._write(versions)

    def _count_missing(self) -> int:
        return self._columns.count - 1 - self._files.version_count

    def _is_due(self) -> bool:
        return self._count_missing() >= MIN_NEW_VERSIONS

    def _run(self) -> None:
        backoff = 0.0
        while self._sleep(backoff) and self._wait_until_quiet():
            is_written = all(self._write(versions) for versions in self._files.list_outdated() if not self._is_closing)
            backoff = 0.0 if is_written else increase_backoff(backoff)

    def _wait_until_quiet(self) -> bool:
        """Wait until segments are due, and for some seconds until nobody writes. Return False if the worker is
        closed."""
        with self._condition:
            self._condition.wait_for(lambda: self._is_closing or self._is_due())
            if self._erasure_count != self._columns.erasure_count:
                self._sleep(self._count_missing() / _VERSIONS_PER_PAUSE_SECOND)
                self._erasure_count = self._columns.erasure_count

            for _ in range(_MAX_WAITS):
                position = self._columns.position
                if not self._sleep(_QUIET_SECONDS) or position == self._columns.position:
                    break
            return not self._is_closing

    def _write(self, versions: range) -> bool:
        """Read these versions, and write their segment. Return False if that fails."""
        segment = Segment(versions, self._files.identify(versions))
        # These would be further copies of what searches find. Filters mostly read the memories of messages.
        if are_mostly_transcripts(self._columns, versions):
            segment.omitted.add("content")
        if are_mostly_sections(self._columns, versions):
            segment.omitted.add("text")

        try:
            with self._journal.read_connection() as db:
                index = ItemIndex(db)
                for first in versions[::_ROWS_PER_READ]:
                    rows = read_properties(index, first, min(_ROWS_PER_READ, versions.stop - first))
                    _add_rows(segment, first - versions.start, rows)
            self._files.write(segment)
        except (*JOURNAL_READ_ERRORS, OSError) as error:
            # Queries read the items instead, and report damage themselves.
            log.warning("columns not written", problem=type(error).__name__)
            return False
        return True


def _add_rows(segment: Segment, row_count: int, rows: Sequence[dict[str, Any]]) -> None:
    """Add versions by their properties to a segment that has `row_count` so far."""
    columns = segment.columns
    for name, _ in Counter(chain.from_iterable(rows)).most_common():
        if _admit_column(segment, name, row_count):
            columns[name].append_values([row.get(name) for row in rows])

    for column in columns.values():
        column.append_absent(row_count + len(rows) - column.next_dense)

    while sum(column.size_bytes for column in columns.values()) > _MAX_SEGMENT_BYTES:
        largest = max(columns, key=lambda name: columns[name].size_bytes)
        segment.omitted.add(largest)
        del columns[largest]


def _admit_column(segment: Segment, name: str, row_count: int) -> bool:
    """Create a column unless it exists or must be omitted. Return whether the segment has it."""
    if name in segment.columns:
        return True

    is_full = len(segment.columns) >= _MAX_SEGMENT_COLUMNS and name != LABELS
    if is_full or name in segment.omitted or name in _OMITTED_PROPERTIES:
        segment.omitted.add(name)
        return False
    segment.columns[name] = PropertyColumn.create_absent(name, row_count)
    return True
