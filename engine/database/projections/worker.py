"""Background workers that apply the journal's records to the projections, one thread for each projection.

If a projection cannot apply a committed record, it is cleared and rebuilt. Reads that need it are refused meanwhile;
the journal and reads from other stores are not affected.

Erased content leaves the reads of a projection when the erasure is applied, and its files in a later purge. A purge
runs in steps, between which new records are applied.
"""

import math
from collections.abc import Callable, Set

import structlog

from engine.database.journal.journal import Journal, JournalError
from engine.database.journal.record_source import RecordSource
from engine.database.projections.contract import Projection, ProjectionError
from engine.limits import Limits
from engine.runtime.clock import Clock
from engine.runtime.worker import Worker, WorkerPhase, WorkerStatus, increase_backoff

log = structlog.get_logger(__name__)

_FLUSH_DELAY_FACTOR = 4
"""A store buffers records for this many times the duration of its last write, unless a reader waits for them."""
_MAX_FLUSH_DELAY = 5.0
"""Longest time in seconds that a store buffers records."""
_GATHER_SECONDS = 0.25
"""Time for which a store that buffers records anyway waits for more of them, unless a reader needs them. Waking its
thread takes a tenth as long as a small write."""
_MAX_GATHERED_RECORDS = 64
"""A store that is further behind applies its records at once."""
_MAX_PURGE_DELAY = 60.0
"""Longest time in seconds that erased content waits for a purge."""
_MIN_RETRY_DELAY, _MAX_RETRY_DELAY = 5.0, 600.0
"""Seconds after which a failed rebuild is tried again, doubled each time."""
_SEAL_DELAY_FACTOR = 10
"""While a projection catches up, it is sealed only after this many times `seal_records`."""


class ProjectionWorker(Worker):
    """Applies records to one projection. `is_dispensable` says whether files for the projection would cost the tenant
    more than they save. A store that no read depends on then gets no records until somebody asks for it."""

    def __init__(
        self,
        projection: Projection,
        journal: Journal,
        source: RecordSource,
        clock: Clock,
        limits: Limits,
        is_dispensable: Callable[[], bool],
    ) -> None:
        super().__init__(f"follow-{projection.name}")
        self.projection = projection
        self._journal = journal
        self._source = source
        self._clock = clock
        self._limits = limits
        self._is_dispensable = is_dispensable
        self._flush_delay = self._min_flush_delay = projection.flush_delay_ms / 1000
        self._buffered_since: float | None = None
        self._is_requested = False
        """Whether a query could have used the store since the last write."""
        self._may_defer = projection.unread_delay_ms > projection.flush_delay_ms and not projection.has_files
        """Whether the store may lag, has got no records, and nobody has needed it yet."""
        self._idle_at: float | None = None
        """When the store releases memory, unless it is used before."""
        self._is_needed = False
        """Whether somebody has waited or asked for the store."""
        self._applied_position = self._sealed_position = 0
        self._ready_position = journal.position
        self._phase = WorkerPhase.OPENING
        self._problem = ""
        self._awaited_position = self._requested_position = 0
        """The highest positions that somebody needs to be applied, and to be written."""
        self._is_gathering = False
        self._must_rebuild = False
        self._retry_at, self._retry_delay = math.inf, 0.0
        """From when a reader lets a failed rebuild begin again, and how long it was until then."""
        self._purge_delay = self._min_purge_delay = limits.purge_delay_ms / 1000
        self._purge_at: float | None = None
        """When the next purge is due, if the store has stale bytes."""
        self._running_purge: tuple[int, float] | None = None
        """The position and the time at which the running purge began."""
        self._purged_position = 0
        """The files have no content that was erased up to this position."""
        self._awaited_purge_position = 0

    # Called by other threads

    def notify(self) -> None:
        """Apply the records that were just committed, with those that follow soon."""
        if not self._is_gathering and not self._is_deferred():
            self.wake()

    def rebuild(self) -> None:
        """Clear the store and apply the whole journal again. Reads that need only other stores continue."""
        with self._condition:
            self._must_rebuild, self._may_defer = True, False
            self._phase = WorkerPhase.REBUILDING
            self.wake()

    def wait(self, position: int, seconds: float, owners: Set[str] | None = None) -> bool:
        """Wait up to `seconds` until the projection shows `position`, to a read of the items of `owners` if there are
        any; return whether it does. After opening and after a rebuild, it must first catch up with the journal.
        Buffered records are written early for this, if the read would see them."""
        deadline = self._clock.monotonic() + seconds
        with self._condition:
            self._may_defer = False
            if owners is not None and self._applied_position < position:
                self._awaited_position = max(self._awaited_position, position)
                self._wait_for(lambda: self._applied_position >= position, seconds)
            if self._is_ready(position, owners):
                return True
            self._requested_position = max(self._requested_position, position, self._ready_position)
            return self._wait_for(lambda: self._is_ready(position, owners), deadline - self._clock.monotonic())

    def wait_for_overdue(self, owners: Set[str] | None) -> None:
        """Wait a moment for the records that were buffered beyond the usual delay because no read needed them."""
        since = self._buffered_since
        if since is not None and self._clock.monotonic() >= since + self._flush_delay:
            self.wait(self._applied_position, self._min_flush_delay, owners)

    def wait_until_purged(self, position: int, seconds: float) -> bool:
        """Wait up to `seconds` until the files have no content that was erased up to `position`; return whether that is
        so. A purge begins at once for this."""
        with self._condition:
            if self._is_deferred():
                return True
            self._requested_position = max(self._requested_position, position)
            self._awaited_purge_position = max(self._awaited_purge_position, position)
            return self._wait_for(lambda: self._is_ready(position) and self._purged_position >= position, seconds)

    def _wait_for(self, is_done: Callable[[], bool], seconds: float) -> bool:
        deadline = self._clock.monotonic() + seconds
        self._is_needed = True
        if self._phase is WorkerPhase.FAILED and self._clock.monotonic() >= self._retry_at:
            self._retry_at = math.inf
            self.rebuild()
        self.wake()
        while not is_done():
            remaining = deadline - self._clock.monotonic()
            if remaining <= 0 or self._phase is WorkerPhase.FAILED or self._is_closing:
                return False
            self._condition.wait(remaining)
        return True

    def request_flush(self) -> None:
        """Write the buffered records soon, because a query could use the store. Does not wait for it."""
        with self._condition:
            self._may_defer = False
            self._note_use()
            if not self._is_needed:
                self._is_needed = True
                self.wake()
            if not self._is_requested and self.projection.position < self._journal.position:
                self._is_requested = True
                self.wake()

    def _note_use(self) -> None:
        """Let the store keep its memory for a while."""
        if (delay_ms := self.projection.idle_delay_ms) is not None:
            was_idle, self._idle_at = self._idle_at is None, self._clock.monotonic() + delay_ms / 1000
            if was_idle:
                self._condition.notify_all()  # The thread waits without a deadline.

    def status(self) -> WorkerStatus:
        position = self.projection.position_for(frozenset())  # Private documents are written when a read needs them.
        target = position if self._is_deferred() else self._journal.position
        return WorkerStatus(self.projection.name, self._phase, position, target, self._problem)

    def _is_deferred(self) -> bool:
        """Return whether the store needs no records yet."""
        return self._may_defer and self._is_dispensable()

    def close(self) -> None:
        """Stop after the current step and close the projection. It is purged and sealed, unless a rebuild is due or
        it is not worth files."""
        super().close()
        try:
            # A store that must be rebuilt may have erased content.
            if self._must_rebuild or (not self.projection.has_files and self._is_dispensable()):
                self.projection.clear()
            while self._phase is WorkerPhase.FOLLOWING and self.projection.has_stale_bytes:
                self.projection.purge()
            self.projection.close()
        except (ProjectionError, OSError) as error:
            # No data is lost: records after the last seal are applied again when the tenant is next opened.
            log.error("store not sealed", store=self.projection.name, problem=type(error).__name__)

    # Called by the worker's own thread

    def _is_ready(self, position: int, owners: Set[str] | None = None) -> bool:
        return (
            self._phase is WorkerPhase.FOLLOWING
            and not self._must_rebuild
            and self.projection.position_for(owners) >= max(position, self._ready_position)
        )

    def _load(self) -> None:
        if delay := self.projection.load_delay_ms / 1000:
            with self._condition:
                self._condition.wait_for(lambda: self._is_needed or self._must_rebuild or self._is_closing, delay)
                if self._must_rebuild or self._is_closing:
                    return
        try:
            self.projection.load()
            self._applied_position = self._sealed_position = self.projection.position
            self._plan_purge()
        except Exception as error:
            self._handle_error(error)
        with self._condition:
            if self._phase is WorkerPhase.OPENING:
                self._phase = WorkerPhase.FOLLOWING
            self._condition.notify_all()

    def _run(self) -> None:
        self._load()
        while True:
            with self._condition:
                while not (
                    self._is_closing
                    or self._must_rebuild
                    or self._has_new_records()
                    or self._must_flush()
                    or self._must_purge()
                    or self._is_idle()
                ):
                    self._condition.wait(self._seconds_to_next_step())
                woken_at = self._clock.monotonic()
                self._gather_records()
                if self._is_closing:
                    return
            try:
                if self._must_rebuild:
                    self._start_rebuild()
                    self._buffered_since = None
                elif self._has_new_records():
                    self._apply_records()
                    self._buffered_since = self._buffered_since or woken_at
                if self._must_flush():
                    self._flush()
                if self._must_purge():
                    self._purge()
                self._plan_purge()
                is_idle = self._is_idle()
                self._compact(is_idle=is_idle)
                if is_idle:
                    self.projection.release_memory()
                    self._idle_at = None
                if self.projection.position >= self._applied_position:
                    self._buffered_since = None
            except JournalError as error:
                self._fail(str(error))
            except Exception as error:
                self._handle_error(error)
                self._buffered_since = None
            with self._condition:
                self._condition.notify_all()

    def _is_idle(self) -> bool:
        return self._idle_at is not None and self._clock.monotonic() >= self._idle_at

    def _seconds_to_next_step(self) -> float | None:
        """Return how long there is nothing to do unless the thread is woken; None for ever."""
        times = [] if self._buffered_since is None else [self._buffered_since + self._delay()]
        times += filter(None, (self._idle_at, self._purge_at if self._phase is WorkerPhase.FOLLOWING else None))
        return min(times) - self._clock.monotonic() if times else None

    def _gather_records(self) -> None:
        """Wait for more records, if the first ones need not be shown at once."""
        new_count = self._journal.position - self._applied_position
        if self._phase is WorkerPhase.FOLLOWING and 0 < new_count <= _MAX_GATHERED_RECORDS:
            self._is_gathering = True
            self._condition.wait_for(self._must_apply_now, min(_GATHER_SECONDS, self._delay() / 2))
            self._is_gathering = False

    def _must_apply_now(self) -> bool:
        """Return whether a reader waits for new records, or something else is due."""
        is_awaited = max(self._awaited_position, self._requested_position) > self._applied_position
        return is_awaited or self._must_purge() or self._is_requested or self._must_rebuild or self._is_closing

    def _has_new_records(self) -> bool:
        is_behind = self._applied_position < self._journal.position
        return is_behind and self._phase is not WorkerPhase.FAILED and not self._is_deferred()

    def _must_flush(self) -> bool:
        """Return whether buffered records must be written now: a reader waits for them, a rebuild is complete, or the
        delay is over."""
        position = self.projection.position
        if self._phase is WorkerPhase.REBUILDING:
            return not self._must_rebuild and not self._has_new_records()
        if self._phase is WorkerPhase.FAILED or position >= self._applied_position or self._buffered_since is None:
            return False
        if position < self._requested_position <= self._applied_position:
            return True
        return not self._has_new_records() and self._clock.monotonic() >= self._buffered_since + self._delay()

    def _delay(self) -> float:
        """Return how many seconds records are buffered at present."""
        return max(self._flush_delay, 0 if self._is_requested else self.projection.unread_delay_ms / 1000)

    def _apply_records(self) -> None:
        self._may_defer = False  # A store that has content must also get its erasure.
        is_following = self._phase is WorkerPhase.FOLLOWING
        recent_records = self._source.recent_records(self._applied_position) if is_following else []
        records = recent_records or self._source.read_records(self._applied_position)
        self.projection.apply(records)
        self._applied_position = records[-1].position
        if any(record.erases_content for record in records):
            self._source.clear_cache()
            self._settle()
        # Sealing writes all buffered records. Delay it while there are more, unless a crash would then cost too much.
        unsealed_count = self._applied_position - self._sealed_position
        if (
            unsealed_count >= self._limits.seal_records * (_SEAL_DELAY_FACTOR if self._has_new_records() else 1)
            and not self._must_rebuild
        ):
            self.projection.seal()
            self._sealed_position = self._applied_position

    def _plan_purge(self) -> None:
        """Note how far the files are purged, or when they will be."""
        if self._running_purge:
            return
        if not self.projection.has_stale_bytes:
            self._purged_position, self._purge_at = self.projection.position, None
        elif self._purge_at is None:
            self._purge_at = self._clock.monotonic() + self._purge_delay

    def _must_purge(self) -> bool:
        if self._purge_at is None or self._phase is not WorkerPhase.FOLLOWING or self._must_rebuild:
            return False
        is_awaited = self._awaited_purge_position > self._purged_position
        return bool(self._running_purge) or is_awaited or self._clock.monotonic() >= self._purge_at

    def _purge(self) -> None:
        """Do one step of a purge. The first applies the records that are waiting, so that their erasures share it."""
        if not self._running_purge:
            target = self._journal.position
            while self._applied_position < target and not self._is_closing:
                self._apply_records()
            self._settle()
            self._running_purge = self.projection.position, self._clock.monotonic()
        position, started_at = self._running_purge
        if self.projection.purge():
            self._purged_position, self._running_purge, self._purge_at = position, None, None
            duration = self._clock.monotonic() - started_at
            self._purge_delay = max(self._min_purge_delay, min(duration * _FLUSH_DELAY_FACTOR, _MAX_PURGE_DELAY))

    def _compact(self, *, is_idle: bool) -> None:
        """Let the store give back unused space. New records wait in the journal meanwhile, so the copy needs no
        catching up of its own, and an erasure among them is applied and purged as any other."""
        if self._phase is not WorkerPhase.FOLLOWING:
            return
        with self._condition:
            self._condition.notify_all()  # Whoever waits for the purge before it need not wait for this too.
        self.projection.compact(is_idle=is_idle, is_interrupted=self._has_urgent_work)
        self._plan_purge()  # A compacted file has no stale bytes.

    def _has_urgent_work(self) -> bool:
        """Return whether another thread waits for this one."""
        return (
            self._is_closing
            or self._must_rebuild
            or self._awaited_position > self._applied_position
            or self._requested_position > self.projection.position
            or self._awaited_purge_position > self._purged_position
        )

    def _settle(self) -> None:
        """Write the buffered records. Readers need not wait until the store is sealed."""
        self.projection.settle()
        with self._condition:
            self._condition.notify_all()
        if self.projection.needs_seal:
            self.projection.seal()
            self._sealed_position = self.projection.position

    def _flush(self) -> None:
        started_at = self._clock.monotonic()
        self._is_requested = False
        self._settle()
        with self._condition:
            self._note_use()
        # A store with slow writes buffers for longer, so that writing takes only a limited share of the time.
        duration = self._clock.monotonic() - started_at
        self._flush_delay = min(max(self._min_flush_delay, duration * _FLUSH_DELAY_FACTOR), _MAX_FLUSH_DELAY)
        self._source.clear_cache()
        if self._phase is WorkerPhase.REBUILDING:
            self.projection.seal()
            self._sealed_position = self.projection.position
            with self._condition:
                if not self._must_rebuild:
                    self._phase = WorkerPhase.FOLLOWING
            self._retry_delay = 0.0
            log.info("store rebuilt", store=self.projection.name, position=self.projection.position)

    def _start_rebuild(self) -> None:
        with self._condition:
            self._must_rebuild = False
        self.projection.clear()
        self._applied_position = self._sealed_position = self._purged_position = 0
        self._running_purge = self._purge_at = None
        self._ready_position = self._journal.position
        if not self._ready_position:
            self._phase = WorkerPhase.FOLLOWING

    def _handle_error(self, error: Exception) -> None:
        """Schedule a rebuild after an error. If that fails too, as on a full disk, reads are refused until a later
        attempt succeeds."""
        is_expected = isinstance(error, ProjectionError)
        problem = str(error) if is_expected else type(error).__name__
        log.error(
            "store failed",
            store=self.projection.name,
            position=self._applied_position,
            problem=problem,
            exc_info=not is_expected,
        )
        with self._condition:
            # A rebuild that was requested during the failed step hasn't been tried yet.
            if self._phase is WorkerPhase.REBUILDING and not self._must_rebuild:
                self._fail(f"the rebuild failed at position {self._applied_position + 1:,}")
                self._retry_delay = increase_backoff(self._retry_delay, _MIN_RETRY_DELAY, _MAX_RETRY_DELAY)
                self._retry_at = self._clock.monotonic() + self._retry_delay
                return
            self._phase = WorkerPhase.REBUILDING
            self._must_rebuild = True

    def _fail(self, problem: str) -> None:
        with self._condition:
            self._phase = WorkerPhase.FAILED
            self._problem = problem
            self._condition.notify_all()
