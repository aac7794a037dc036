"""The worker that finds facts with a slow extractor, such as a language model, after the memories exist.

Events therefore become memories at once, whether the extractor is available or not. The worker's thread starts jobs, up
to `limits.model_concurrency` calls at once. A job reads the next segment of one owner, or settles some doubtful pairs.
One that fills types from documents takes the calls that no other owner needs.

Owners take turns, and one whose job has failed waits alone. Only a stream that keeps failing while the model responds
is passed by its owner's other streams, which would otherwise wait forever.
"""

import threading
from collections.abc import Callable, Hashable, Mapping, Sequence, Set
from dataclasses import dataclass, replace
from functools import partial

import numpy as np
import structlog

from engine.database.projections.columns.visibility import create_scope
from engine.database.read.read_options import ANY_TIME
from engine.database.tenant_interface import TenantInterface
from engine.memory.lifecycle.batch import WORKER, StepContext, write_state
from engine.memory.lifecycle.claims.step import reads_claims
from engine.memory.lifecycle.doubts.arbitration import Arbitration
from engine.memory.lifecycle.reading_backlog import (
    BackfillEstimator,
    UnreadEstimate,
    WaitingEvents,
    count_waiting,
    list_unread,
)
from engine.memory.lifecycle.reading_progress import (
    Ranges,
    find_lock_keys,
    find_waiting_ranges,
    group_by_owner,
    group_documents,
    list_events,
    read_state,
    split_segments,
)
from engine.memory.lifecycle.revision.derivation import ContextPool, derive_again, derive_from_documents
from engine.memory.lifecycle.state import ConsolidationState
from engine.memory.llm.claims.extractor import measure_call
from engine.memory.llm.claims.passages import count_fitting_documents
from engine.memory.llm.model_extractor import STALL_CODES, ModelFactExtractor
from engine.model.commands import FoldState, StateInput
from engine.model.documents import read_body
from engine.model.record_format import Record
from engine.runtime.refusals import RefusedError, describe_bug, describe_for_log
from engine.runtime.worker import BUG_PROBLEM, MAX_BACKOFF, RetryingWorker, WorkerPhase, WorkerStatus, increase_backoff
from memql.errors import Problem, Refusal

log = structlog.get_logger(__name__)

_JOBS_PER_ARBITRATION = 16
"""Jobs after which doubtful pairs come first, so that they are settled in a tenant that is never idle."""
_POLL_SECONDS = 0.5
"""Time between two looks at what ends without news: a pause of the model, a backoff, or a backfill's lock."""
_MAX_OUTAGE_BACKOFF = 15.0
"""Seconds between attempts while the model replies to nobody. Its circuit breaker spares it most of them."""
_LIMIT_SECONDS = 60.0
"""Time without any job after the day's limit was met."""
_FAILURES_BEFORE_PASSING = 3
"""Failures of a stream in a row, each followed by an answered probe, after which other streams pass it."""


@dataclass(frozen=True, slots=True)
class _Retry:
    """Why a job has failed, and when it is repeated. `reply_count` is the model's at the first failure in a row."""

    problem: str
    backoff: float
    due_at: float
    reply_count: int = 0


class FactWorker(RetryingWorker):
    """Finds the facts of one tenant. A job is named by its owner, and that for doubtful pairs by None."""

    name = "facts"

    def __init__(self, tenant: TenantInterface) -> None:
        super().__init__(self.name, "facts not found")
        self._tenant, self._clock = tenant, tenant.clock
        self._extractor = tenant.extractor if isinstance(tenant.extractor, ModelFactExtractor) else None
        self._contexts = ContextPool(tenant, tenant.extractor)
        self._pair_context = StepContext(tenant, tenant.embedder, tenant.extractor, ConsolidationState())
        self._arbitration = Arbitration(self._pair_context)
        self._estimate = 0, UnreadEstimate()
        """The last estimate, after the number of unread events for which it was made."""
        # Only the worker's thread changes these.
        self._waiting: Mapping[str, Ranges] = {}
        self._last_owner = ""
        self._jobs_since_arbitration = 0
        self._has_logged_unread = False
        self._fallback_progress: dict[str, int] = {}
        """For owners who wait for a failing model, up to which event the parser has read."""
        # `_condition` guards these.
        self._jobs: dict[str | None, int] = {}
        """How many calls each may make at once."""
        self._retries: dict[str | None, _Retry] = {}
        self._gathering_until: dict[int, float] = {}
        """For streams that were just read to their end, when their next events are read together."""
        self._stream_failures: dict[int, int] = {}
        self._passed: dict[int, _Retry] = {}
        """The streams that others may pass until their next attempt."""
        self._limited_until = 0.0
        self._may_have_pairs, self._has_timed_out = True, False

    def notify(self, records: Sequence[Record]) -> None:
        """Look for consolidated events when consolidation has recorded its progress."""
        if any(record.command == FoldState.__name__ for record in records):
            with self._condition:
                self._may_have_pairs = True
                self.wake()

    def close(self) -> None:
        self._pair_context.state.is_closing = True
        super().close()
        with self._condition:
            self._condition.wait_for(lambda: not self._jobs)

    # Reports

    @property
    def problem(self) -> str:
        """Why events or doubtful pairs wait, or an empty text."""
        if self._waiting and (pause := self._pause):
            return pause.problems[0].message
        with self._condition:
            retries = *self._retries.values(), *self._passed.values()
        return retries[0].problem if retries else self._problem

    def status(self) -> WorkerStatus:
        """Return the progress. The phase is never `FAILED`: a server works without its model."""
        waiting, target = self.count_waiting(), self._tenant.position
        position = waiting.position if waiting.count else target
        return WorkerStatus(self.name, WorkerPhase.FOLLOWING, position, target, self.problem)

    def count_waiting(self) -> WaitingEvents:
        columns = self._tenant.columns
        return count_waiting(create_scope(columns, columns.position, WORKER, None), self._clock.now())

    def is_delayed(self, owner: str) -> bool:
        """Return whether events of an owner wait because of a failure or a limit."""
        is_stopped = self._pause is not None or self._clock.monotonic() < self._limited_until
        return any(is_stopped or owner in self._retries or it in self._passed for it in self._waiting.get(owner, ()))

    def estimate_unread(self) -> UnreadEstimate:
        with self._tenant.read_view(WORKER, ANY_TIME) as view:
            unread = list_unread(view.scope)
            if self._extractor and len(unread) != self._estimate[0]:
                estimator = BackfillEstimator(view.scope, view.index, view.catalog, self._extractor)
                self._estimate = len(unread), estimator.estimate(unread, view.limits.consolidation_events)
        return self._estimate[1]

    @property
    def _pause(self) -> Refusal | None:
        return self._extractor.model.problem if self._extractor else None

    # The worker's thread

    def _seconds_to_wait(self) -> float | None:
        return _POLL_SECONDS if self._waiting or self._may_have_pairs else None

    def _take_turn(self) -> bool:
        """Start the jobs that are due, or let the parser stand in."""
        if not self._has_logged_unread:
            self._has_logged_unread = True
            if (unread := self.estimate_unread()).calls:
                log.warning("older messages not read", tenant=self._tenant.name, problem=unread.describe())
        columns, now = self._tenant.columns, self._clock.monotonic()
        ranges = find_waiting_ranges(columns)
        self._waiting = waiting = group_by_owner(columns, ranges)
        self._fallback_progress = {owner: last for owner, last in self._fallback_progress.items() if owner in waiting}
        is_resting = self._pause is not None
        with self._condition:
            has_timed_out, self._has_timed_out = self._has_timed_out, False
            self._gathering_until = {root: time for root, time in self._gathering_until.items() if time > now}
            self._passed = {root: it for root, it in self._passed.items() if it.due_at > now and root in ranges}
            # The one call after a pause goes to an owner who hasn't failed: a text may have caused the pause.
            earliest = now + 4 * _POLL_SECONDS if is_resting else 0.0
            self._retries = {
                job: replace(retry, due_at=max(retry.due_at, earliest))
                for job, retry in self._retries.items()
                if job is None or job in waiting
            }
        if is_resting or has_timed_out:
            for owner in waiting:
                self._read_with_fallback(owner, lambda: has_timed_out or self._pause is not None)
        elif now >= self._limited_until:
            self._start_jobs()
        return False

    def _start_jobs(self) -> None:
        if self._jobs_since_arbitration >= _JOBS_PER_ARBITRATION:
            self._start_arbitration()
        for owner in sorted(self._waiting, key=lambda owner: (owner <= self._last_owner, owner)):
            if not self._can_start(owner):
                continue
            ranges = {root: each for root, each in self._waiting[owner].items() if root not in self._passed}
            # Once the owner has gone on in another stream, no further event can join the segment.
            is_gathering = len(ranges) == 1 and next(iter(ranges)) in self._gathering_until
            if is_gathering or not ranges:
                continue
            calls = self._choose_calls(owner, ranges)
            keys = find_lock_keys(self._tenant.columns, ranges)
            if self._start(owner, partial(self._read_next, ranges, calls), keys, calls):
                self._last_owner = owner
                self._jobs_since_arbitration += 1
        if not self._jobs:
            self._start_arbitration()

    def _choose_calls(self, owner: str, ranges: Ranges) -> int:
        """Return how many calls an owner's next job may make at once. After a failure it reads one segment alone, so
        that the stream at fault is found."""
        columns = self._tenant.columns
        last_events = np.array([end for _, end in ranges.values()], np.int64)
        with self._condition:
            if owner in self._retries or not columns.are_put_sections(last_events).any():
                return 1
            others = self._waiting.keys() - self._jobs.keys() - self._retries.keys() - {owner}
            free_count = self._count_free_calls()

        keys = find_lock_keys(columns, ranges)
        return max(free_count - sum(keys.isdisjoint(find_lock_keys(columns, self._waiting[it])) for it in others), 1)

    def _count_free_calls(self) -> int:
        return self._tenant.limits.model_concurrency - sum(self._jobs.values())

    def _start_arbitration(self) -> None:
        with self._condition:
            if self._may_have_pairs and self._can_start(None) and self._start(None, self._settle_pairs, frozenset()):
                self._may_have_pairs, self._jobs_since_arbitration = False, 0

    def _can_start(self, job: str | None) -> bool:
        with self._condition:
            has_room = self._count_free_calls() > 0 and job not in self._jobs
            is_due = job not in self._retries or self._retries[job].due_at <= self._clock.monotonic()
            return has_room and is_due and not self._is_closing

    def _start(self, job: str | None, work: Callable[[], None], keys: Set[Hashable], calls: int = 1) -> bool:
        """Start a job that holds these locks, unless they are taken or the process can't start a thread now."""
        if not self._tenant.model_locks.try_acquire(keys):
            return False
        with self._condition:
            try:
                threading.Thread(target=self._run_job, args=(job, work, keys), name=self.name, daemon=True).start()
            except RuntimeError as error:
                self._tenant.model_locks.release(keys)
                log.error("worker not started", worker=self.name, problem=str(error))
                return False
            self._jobs[job] = calls
            return True

    def _read_with_fallback(self, owner: str, is_needed: Callable[[], bool]) -> None:
        """Record what the parser finds in an owner's waiting events. They go on waiting for the model."""
        tenant, ranges, last = self._tenant, self._waiting[owner], self._fallback_progress.get(owner, 0)
        fallback = self._extractor.fallback if self._extractor else None
        if fallback is None or all(end <= last for _, end in ranges.values()):
            return
        if not tenant.model_locks.try_acquire(keys := find_lock_keys(tenant.columns, ranges)):
            return
        try:
            events = [dense for dense in self._list_waiting(ranges) if dense > last]
            for start in range(0, len(events), size := tenant.limits.consolidation_events):
                if self._is_closing or not is_needed():
                    return
                with self._contexts.borrow() as context:
                    derive_again(replace(context, extractor=fallback), batch := events[start : start + size])
                self._fallback_progress[owner] = batch[-1]
        finally:
            tenant.model_locks.release(keys)

    def _list_waiting(self, ranges: Ranges) -> list[int]:
        """Return the events in these ranges that still wait, now that their locks are held."""
        columns = self._tenant.columns
        rest = {root: (read_state(columns, "facts_read", root), end) for root, (_, end) in ranges.items()}
        events: list[int] = list_events(create_scope(columns, columns.position, WORKER, None), rest).tolist()
        return events

    # The threads of jobs

    def _run_job(self, job: str | None, work: Callable[[], None], keys: Set[Hashable]) -> None:
        retry, code = None, ""
        try:
            work()
        except RefusedError as error:
            retry, code = self._plan_retry(job, error.refusal.problems[0]), error.refusal.problems[0].code
            log.warning(self._failure_message, problem=describe_for_log(error.refusal), seconds=retry.backoff)
        except Exception as error:  # A bug: the same work is tried again after a while.
            retry = _Retry(BUG_PROBLEM, MAX_BACKOFF, self._clock.monotonic() + MAX_BACKOFF)
            log.error(self._failure_message, **describe_bug(error))
        finally:
            self._tenant.model_locks.release(keys)
            with self._condition:
                del self._jobs[job]
                if retry is None:
                    self._retries.pop(job, None)
                elif code != "LLM_RESTS":  # No call was sent, so this says nothing about the job.
                    self._retries[job] = retry
                if code == "LLM_LIMIT":
                    self._limited_until = self._clock.monotonic() + _LIMIT_SECONDS
                self._may_have_pairs |= job is None and retry is not None
                self._has_timed_out |= code == "LLM_LATE"
                self.wake()

    def _plan_retry(self, job: str | None, problem: Problem) -> _Retry:
        """Return when a job is repeated: soon in an outage, and ever later if its own texts seem to be the cause."""
        reply_count = self._extractor.model.reply_count if self._extractor else 0
        last = self._retries.get(job, _Retry("", 0.0, 0.0, reply_count))
        is_own_fault = reply_count > last.reply_count or (problem.code in STALL_CODES and not self._pause)
        backoff = increase_backoff(last.backoff, maximum=MAX_BACKOFF if is_own_fault else _MAX_OUTAGE_BACKOFF)
        return _Retry(problem.message, backoff, self._clock.monotonic() + backoff, last.reply_count)

    def _read_next(self, ranges: Ranges, calls: int) -> None:
        """Read the first segment in the waiting ranges of an owner, or the documents for one round of calls."""
        tenant, started_at = self._tenant, self._clock.monotonic()
        events = self._list_waiting(ranges)
        with self._contexts.borrow() as context:
            if not events:
                _skip_removed_events(context, ranges)
                return
            if calls > 1 and reads_claims(context) and (documents := self._select_documents(context, events, calls)):
                for _ in derive_from_documents(context, documents, calls):
                    if self._is_closing:
                        break
                return

            segment = split_segments(tenant.columns, events[: tenant.limits.consolidation_events])[0]
            stream = int(tenant.columns.column("stream")[segment[0]])
            try:
                batch = derive_again(context, segment)
            except RefusedError as error:
                if len(ranges) > 1 and self._let_others_pass(stream, error.refusal):
                    return
                raise
        with self._condition:
            self._stream_failures.pop(stream, None)
            if batch.usage.calls and segment == events:
                self._gathering_until[stream] = started_at + tenant.limits.model_gather_ms / 1000

    def _select_documents(self, context: StepContext, events: Sequence[int], calls: int) -> list[list[int]]:
        """Return the segments of the documents with which some events begin, as far as they fill so many calls."""
        assert self._extractor
        columns = self._tenant.columns
        events = events[: calls * self._tenant.limits.consolidation_events]
        segments = group_documents(columns, split_segments(columns, events))[0]
        if not columns.are_put_sections(np.array(segments[0])).all():
            return []

        with context.read_view() as view:
            sizes = [sum(len(read_body(section)) for section in view.items(segment)) for segment in segments]
        return segments[: count_fitting_documents(sizes, measure_call(self._extractor), calls)]

    def _let_others_pass(self, stream: int, refusal: Refusal) -> bool:
        """Count a failure of a stream if its texts seem to be the cause. Return whether others pass it from now on."""
        problem = refusal.problems[0]
        if not (self._extractor and problem.code in ("LLM_BUSY", *STALL_CODES)):
            return False
        is_own_fault = self._extractor.model.is_responding()
        with self._condition:
            self._stream_failures[stream] = self._stream_failures.get(stream, 0) + 1 if is_own_fault else 0
            if self._stream_failures[stream] < _FAILURES_BEFORE_PASSING:
                return False
            self._passed[stream] = _Retry(problem.message, MAX_BACKOFF, self._clock.monotonic() + MAX_BACKOFF)
        log.warning(self._failure_message, problem=describe_for_log(refusal), seconds=MAX_BACKOFF)
        return True

    def _settle_pairs(self) -> None:
        if self._arbitration.settle_batch():
            with self._condition:
                self._may_have_pairs = True


def _skip_removed_events(context: StepContext, ranges: Ranges) -> None:
    """End the waiting of ranges whose events were forgotten or erased."""
    columns = context.tenant.columns
    roots = [root for root, (after, _) in ranges.items() if read_state(columns, "facts_read", root) == after]
    with context.read_view() as view:
        streams = view.index.items(roots).values() if roots else ()
    write_state(context.tenant, [StateInput(id=each.id, set={"facts_read": ranges[each.root][1]}) for each in streams])
