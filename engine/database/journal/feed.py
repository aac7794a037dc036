"""The change feed of a tenant: its committed records in order, from any position, as they are committed.

Every reader passes the position that it has reached; the feed has no queues. A slow reader therefore costs no memory
and delays no other reader, and no record is lost or repeated between old and new ones: records that are no longer in
memory are read from the journal. A record is published only when new reads see it.
"""

import asyncio
import threading
from collections.abc import Callable, Sequence
from contextlib import suppress

from engine.database.journal.record_source import RecordSource
from engine.model.record_format import Record

WakeCallback = Callable[[], None]

RECORD_END = 2**31
"""In a cursor, the index behind all changes of a record."""


class Feed:
    """Any thread may read. Only the committer's thread calls `publish`."""

    def __init__(self, position: int, source: RecordSource) -> None:
        self._source = source
        self.position = position
        """Position of the last published record. The newest records of the journal may not be in the columns yet."""
        self.is_closed = False
        self._callbacks: set[WakeCallback] = set()
        self._lock = threading.Lock()

    def publish(self, records: Sequence[Record]) -> None:
        """Publish records that are durable, applied to the columns and added to the record source."""
        self.position = records[-1].position
        self._wake_readers()

    def close(self) -> None:
        """Close the feed and wake all waiting readers."""
        self.is_closed = True
        self._wake_readers()

    def _wake_readers(self) -> None:
        with self._lock:
            callbacks, self._callbacks = self._callbacks, set()
        for callback in callbacks:
            callback()

    def add_callback(self, position: int, callback: WakeCallback) -> None:
        """Call `callback` once, as soon as there are records after `position` or the feed is closed."""
        with self._lock:
            if not self.is_closed and self.position <= position:
                self._callbacks.add(callback)
                return
        callback()

    def remove_callback(self, callback: WakeCallback) -> None:
        with self._lock:
            self._callbacks.discard(callback)

    def read_records(self, position: int) -> list[Record]:
        """Return the next batch of records after `position`, without erased content; empty if there are none yet."""
        last_position = self.position
        if position >= last_position:
            return []
        records = self._source.recent_records(position) or self._source.read_uncached(position)
        return [record for record in records if record.position <= last_position]

    async def wait_for_records(self, position: int) -> bool:
        """Wait until there are records after `position`. Return False if the feed was closed and there are none."""
        loop, has_news = asyncio.get_running_loop(), asyncio.Event()

        def wake_loop() -> None:
            with suppress(RuntimeError):  # The loop is closed, so no task waits in it.
                loop.call_soon_threadsafe(has_news.set)

        while self.position <= position and not self.is_closed:
            has_news.clear()
            self.add_callback(position, wake_loop)
            try:
                await has_news.wait()
            finally:
                self.remove_callback(wake_loop)
        return self.position > position
