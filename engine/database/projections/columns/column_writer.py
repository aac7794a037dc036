"""Write the columns of all properties to disk, on a thread of its own, preferably while nobody writes to the tenant."""

from collections.abc import Callable, Mapping, Sequence
from typing import Any

import structlog

from engine.database.journal.item_index import ItemIndex
from engine.database.journal.journal import JOURNAL_READ_ERRORS, Journal
from engine.database.projections.columns.column_file import ColumnFile, ColumnSet
from engine.database.projections.columns.properties import LABELS, PropertyColumn, read_properties
from engine.database.projections.columns.visibility import Columns
from engine.limits import Limits
from engine.runtime.worker import Worker
from memql.catalog.catalog import Catalog
from memql.types.values import SCALARS

log = structlog.get_logger(__name__)

MIN_NEW_VERSIONS = 4_096
"""Versions that are not in the file yet, from which it is written. Reading as many items takes some forty
milliseconds."""
_NEW_SHARE = 8
"""The same as a share of all versions, so that the file is not written too often: one in eight."""
_QUIET_SECONDS = 1.0
"""Time without a write before the file is written, so that an import is not slowed down."""
_MAX_WAITS = 10
"""How many times in a row it waits for this. Some tenants never have a quiet second."""
_VERSIONS_PER_PAUSE_SECOND = 2_000
"""After an erasure, the file is written again after a second for this many versions, so that frequent erasures don't
keep a processor busy with it."""
_ROWS_PER_READ = 1_000
"""Items read at once: other threads wait for some milliseconds."""


class ColumnWriter(Worker):
    """Keeps the file of one tenant up to date."""

    def __init__(
        self, journal: Journal, columns: Columns, file: ColumnFile, get_catalog: Callable[[], Catalog], limits: Limits
    ) -> None:
        super().__init__("columns")
        self._journal = journal
        self._columns = columns
        self._file = file
        self._get_catalog = get_catalog
        self._max_bytes = limits.property_memory
        self._next_dense = file.next_dense
        self._has_erased = False
        self.notify()

    def notify(self, *, has_erased: bool = False) -> None:
        """Look for new versions after a commit. An erasure has deleted the file."""
        if has_erased:
            self._next_dense, self._has_erased = 0, True
        if self._is_outdated():
            self.wake()

    def _is_outdated(self) -> bool:
        count = self._columns.count
        return count - self._next_dense >= max(MIN_NEW_VERSIONS, count // _NEW_SHARE)

    def _run(self) -> None:
        while self._wait_until_quiet():
            try:
                self._write()
            except (*JOURNAL_READ_ERRORS, OSError) as error:
                # Queries read the items instead, and report damage themselves.
                log.warning("columns not written", problem=type(error).__name__)
                self._next_dense = self._columns.count

    def _wait_until_quiet(self) -> bool:
        """Wait until the file is outdated, and for some seconds until nobody writes. Return False if the worker is
        closed."""
        with self._condition:
            self._condition.wait_for(lambda: self._is_closing or self._is_outdated())
            if self._has_erased:
                self._sleep(self._columns.count / _VERSIONS_PER_PAUSE_SECOND)
                self._has_erased = False
            for _ in range(_MAX_WAITS):
                position = self._columns.position
                if not self._sleep(_QUIET_SECONDS) or position == self._columns.position:
                    break
            return not self._is_closing

    def _write(self) -> None:
        """Read the new versions, and write the file with their properties."""
        kinds = self._get_catalog().kinds.values()
        properties = (each for kind in kinds for each in kind.properties.values())
        names = frozenset({LABELS, *(each.name for each in properties if each.type in (*SCALARS, "string[]"))})
        names -= {"payload"}  # Payloads are large, and filters rarely read them.
        content = self._file.read_all()
        if content is None or content.names != names:
            # Earlier versions may have a property that was declared later.
            content = ColumnSet(names, len(self._columns.erased_dense_ids))
        count = self._columns.count
        with self._journal.read_connection() as db:
            index = ItemIndex(db, {})
            while content.next_dense < count:
                if self._is_closing:
                    return
                row_count = min(_ROWS_PER_READ, count - content.next_dense)
                self._add_versions(content, read_properties(index, content.next_dense, row_count))
        if self._file.write(content):
            self._next_dense = count

    def _add_versions(self, content: ColumnSet, versions: Sequence[Mapping[str, Any]]) -> None:
        """Add versions by their properties. Omit the largest columns if all together need too much memory."""
        columns = content.columns
        for name in (content.names & set().union(*versions)) - columns.keys() - content.omitted:
            columns[name] = PropertyColumn(name)
            columns[name].append_absent(content.next_dense - 1)
        for name, column in columns.items():
            column.append_values([version.get(name) for version in versions])
        content.next_dense += len(versions)
        while sum(column.size_bytes for column in columns.values()) > self._max_bytes:
            largest = max(columns, key=lambda name: columns[name].size_bytes)
            content.omitted.add(largest)
            del columns[largest]
