"""The change feed of a tenant: its committed records in order, from any position, as they are committed.

Every reader passes the position that it has reached; the feed has no queues. A slow reader therefore costs no memory
and delays no other reader, and no record is lost or repeated between old and new ones: records that are no longer in
memory are read from the journal. A record is published only when new reads see it.

A reader that says whose items it sees sleeps through the records of others: see engine/database/read/audience.py.
"""

import asyncio
import threading
from collections import deque
from collections.abc import Callable, Sequence
from contextlib import suppress
from itertools import islice

from engine.database.journal.record_source import RecordSource
from engine.model.record_format import Record

WakeCallback = Callable[[], None]
type Owners = frozenset[str] | None
"""The owners whom a record concerns, or whose items a reader sees; None for all."""

RECORD_END = 2**31
"""In a cursor, the index behind all changes of a record."""
_WAKE_RECORDS = 256
"""Records after which all readers are woken, so that the cursors from which they would resume stay recent."""
_KEPT_AUDIENCES = 4 * _WAKE_RECORDS


def concerns(audience: Owners, reader: Owners) -> bool:
    """Return whether a reader may see something of a record with this audience."""
    return audience is None or reader is None or not audience.isdisjoint(reader)


class Feed:
    """Any thread may read. Only the committer's thread calls `publish`."""

    def __init__(self, position: int, source: RecordSource, find_audience: Callable[[Record], Owners]) -> None:
        self._source = source
        self.find_audience = find_audience
        self.position = position
        """Position of the last published record. The newest records of the journal may not be in the columns yet."""
        self.is_closed = False
        self._readers: dict[WakeCallback, Owners] = {}
        self._audiences: deque[Owners] = deque(maxlen=_KEPT_AUDIENCES)
        """Those of the last records, up to `position`."""
        self._has_limited_readers = False
        """Whether a reader has ever named owners. Until then, no write takes time for its audience."""
        self._lock = threading.Lock()

    def publish(self, records: Sequence[Record]) -> None:
        """Publish records that are durable, applied to the columns and added to the record source."""
        audiences = [self.find_audience(record) if self._has_limited_readers else None for record in records]
        position = records[-1].position
        with self._lock:
            is_due = position // _WAKE_RECORDS > self.position // _WAKE_RECORDS
            self._audiences += audiences
            self.position = position

        is_for_all = is_due or None in audiences
        self._wake_readers(None if is_for_all else frozenset[str]().union(*filter(None, audiences)))

    def close(self) -> None:
        """Close the feed and wake all waiting readers."""
        self.is_closed = True
        self._wake_readers(None)

    def _wake_readers(self, audience: Owners) -> None:
        with self._lock:
            callbacks = [callback for callback, reader in self._readers.items() if concerns(audience, reader)]
            for callback in callbacks:
                del self._readers[callback]
        for callback in callbacks:
            callback()

    def add_callback(self, position: int, callback: WakeCallback, reader: Owners = None) -> None:
        """Call `callback` once, as soon as there are records after `position` or the feed is closed. Later records
        that don't concern the `reader` may pass without a call."""
        with self._lock:
            self._has_limited_readers |= reader is not None
            if not self.is_closed and self.position <= position:
                self._readers[callback] = reader
                return
        callback()

    def remove_callback(self, callback: WakeCallback) -> None:
        with self._lock:
            self._readers.pop(callback, None)

    def skip_records(self, position: int, reader: Owners) -> int:
        """Return the last position up to which the records after `position` are known not to concern a reader."""
        with self._lock:
            start = len(self._audiences) - (self.position - position)
            for audience in islice(self._audiences, start, None) if start >= 0 else ():
                if concerns(audience, reader):
                    break
                position += 1
        return position

    def read_records(self, position: int) -> list[Record]:
        """Return the next batch of records after `position`, without erased content; empty if there are none yet."""
        last_position = self.position
        if position >= last_position:
            return []
        records = self._source.recent_records(position) or self._source.read_uncached(position)
        return [record for record in records if record.position <= last_position]

    async def wait_for_records(self, position: int, reader: Owners = None) -> bool:
        """Wait until there are records after `position`, for a `reader` as `add_callback` does. Return False if the
        feed was closed and there are none."""
        loop, has_news = asyncio.get_running_loop(), asyncio.Event()

        def wake_loop() -> None:
            with suppress(RuntimeError):  # The loop is closed, so no task waits in it.
                loop.call_soon_threadsafe(has_news.set)

        while self.position <= position and not self.is_closed:
            has_news.clear()
            self.add_callback(position, wake_loop, reader)
            try:
                await has_news.wait()
            finally:
                self.remove_callback(wake_loop)
        return self.position > position
