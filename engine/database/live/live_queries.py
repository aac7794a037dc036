"""The live queries of one tenant: run again when data that they read changes, and reported as differences.

One thread per tenant runs while there are subscribers. It reads the feed, compares each record with the footprints of
the queries, and runs the affected ones: once for all subscribers of the same query, and no more often than
`live_gather_ms` and its own cost allow. A query also runs when data that it reads becomes valid or invalid by time.

A snapshot with the deltas after it always equals the result at the cursor. Subscribers never wait for each other.
"""

import asyncio
from collections.abc import AsyncGenerator, Iterable, Mapping
from dataclasses import dataclass, field, replace
from typing import Any

import structlog

from engine.database.journal.feed import Feed, Owners, concerns
from engine.database.journal.item_index import ItemIndex
from engine.database.journal.journal import JOURNAL_READ_ERRORS
from engine.database.live.delivery_queue import Cursor, Delta, LiveMessage, Snapshot, Subscriber
from engine.database.live.record_changes import change_of
from engine.database.live.row_diff import KeyedRows, diff_rows, key_rows
from engine.database.live.validity_boundaries import next_validity_change
from engine.database.projections.columns.shared_access import SharedAccess
from engine.database.projections.columns.visibility import visible_owners
from engine.database.query.parameters import bind_parameters
from engine.database.query.queries import QueryRequest, QueryResult, compile_cached, open_result
from engine.database.read.audience import find_reader
from engine.database.read.read_options import ReadOptions
from engine.database.read.read_view import ReadView
from engine.database.tenant_interface import TenantInterface
from engine.model.principal import Principal
from engine.model.reach import Reach
from engine.runtime.refusals import RefusedError
from engine.runtime.worker import Worker
from memql.compiler import CompiledQuery
from memql.errors import Problem, Reason, Refusal, unavailable
from memql.interpreter import Evaluator
from memql.invalidation.footprint import compute_footprint
from memql.invalidation.matching import Change, Footprint, is_affected, resolve_footprint
from memql.invalidation.row_keys import is_ordered, key_columns
from memql.types.graph_values import EmptyGraph
from memql.types.values import FOREVER, instant

log = structlog.get_logger(__name__)

_REST_FACTOR = 4
"""A query rests this many times as long as it ran: it uses at most a fifth of a processor."""
_MAX_REST = 10.0
_MAX_WAIT = 1.0
"""Longest wait in seconds between two checks of the clock, which can be adjusted, and machines can sleep."""
_BATCH_DELAY = 0.005
"""Seconds to wait for more records: waking up for one costs more than comparing it with a hundred queries."""
_STORE_WAIT_MS = 500
"""Longest wait for a store that is behind, if no subscriber waits for its first rows: other queries are due."""
_RETRY_DELAY = 1.0
"""Seconds until a query that could not run is retried."""

type QueryKey = tuple[str, str, Principal | None]


@dataclass(frozen=True, slots=True)
class _Result:
    """The result of a query at a cursor, and what can change it: records that concern one of `kinds` (None: any), time,
    at `next_change_at`, and another access than `shared`. `reader` has the owners whose records may concern it."""

    cursor: Cursor
    rows: QueryResult
    keyed_rows: KeyedRows
    is_ordered: bool
    footprint: Footprint
    kinds: frozenset[str] | None
    next_change_at: int
    shared: SharedAccess
    reach: Reach
    reader: Owners


@dataclass(slots=True, eq=False)
class _LiveQuery:
    """A query with subscribers. `new_subscribers` wait for their first rows."""

    text: str
    params: Mapping[str, Any]
    principal: Principal
    subscribers: list[Subscriber] = field(default_factory=list)
    new_subscribers: list[Subscriber] = field(default_factory=list)
    result: _Result | None = None
    compiled_footprint: tuple[CompiledQuery, Footprint] | None = None
    """The last compiled query, and its footprint."""
    is_stale: bool = True
    needs_access_check: bool = False
    """Whether a record has concerned the principal since its access was last compared with that of the result."""
    rest_end: float = 0.0
    revision: int = 0
    """How many results differed from the one before."""


class LiveQueries(Worker):
    """The live queries of a tenant, which is only read from, through the same methods as any other read."""

    def __init__(self, tenant: TenantInterface, feed: Feed) -> None:
        super().__init__(f"live-{tenant.name}")
        self._tenant = tenant
        self._journal = tenant.journal
        self._feed = feed
        self._clock = tenant.clock
        self._limits = tenant.limits
        self._queries: dict[QueryKey, _LiveQuery] = {}
        self._names: dict[int, str] = {}
        self._compared_position = 0

    # Called by other threads

    async def listen(
        self, text: str, params: Mapping[str, Any], principal: Principal, *, after: Cursor | None = None
    ) -> AsyncGenerator[LiveMessage]:
        """Yield the rows of a LIVE query, then their changes; with a cursor only the changes since. The last value is a
        refusal, or the cursor to resume from."""
        await asyncio.to_thread(self._compile, text, principal)
        subscriber = self.subscribe(text, params, principal, after)
        if isinstance(subscriber, Refusal):
            yield subscriber
            return
        try:
            while (message := await subscriber.next()) is not None:
                yield message
        finally:
            self.unsubscribe(subscriber)

    def subscribe(
        self, text: str, params: Mapping[str, Any], principal: Principal, after: Cursor | None
    ) -> Subscriber | Refusal:
        """Subscribe to the rows from now on, or from the cursor on. Call it in the event loop that will read the
        messages, and call `unsubscribe` in the end."""
        compiled = self._compile(text, principal)
        if isinstance(compiled, Refusal):
            return compiled
        if compiled.statement.prefix != "live":
            problem = Problem("Q523", "this is not a LIVE query", "line 1, column 1", "write LIVE before it")
            return Refusal(Reason.INVALID, (problem,))
        if isinstance(parameters := bind_parameters(compiled.parameters, params), Refusal):
            return parameters
        key = (text, _parameter_text(params), _identify_reader(principal))
        subscriber = Subscriber(after, self._limits.live_deltas)
        with self._condition:
            if self._is_closing:
                subscriber.close()
                return subscriber
            if self.subscriber_count >= self._limits.live_queries:
                return _limit_refusal("live_queries", self._limits.live_queries, "subscriptions of one tenant")
            self._queries.setdefault(key, _LiveQuery(text, dict(params), principal)).new_subscribers.append(subscriber)
            self.wake()
        return subscriber

    def _compile(self, text: str, principal: Principal) -> CompiledQuery | Refusal:
        try:
            return compile_cached(text, self._tenant.catalog_for(principal))
        except RefusedError as error:
            return error.refusal

    def unsubscribe(self, subscriber: Subscriber) -> None:
        """End a subscription. A query without subscribers is not run again."""
        with self._condition:
            subscriber.is_ended = True
            self._remove_ended()
        self.wake()

    @property
    def subscriber_count(self) -> int:
        """Number of subscribers of all queries."""
        return sum(len(query.subscribers) + len(query.new_subscribers) for query in self._queries.values())

    @property
    def is_idle(self) -> bool:
        """Whether all subscribers have received the current state."""
        with self._condition:
            queries = list(self._queries.values())
        is_busy = any(query.is_stale or query.new_subscribers for query in queries)
        return self._compared_position >= self._feed.position and not is_busy

    def wake(self) -> None:
        """Wake the thread: there is a new record, subscriber or time. It runs only while there are queries."""
        with self._condition:
            if self._thread is None:
                if not self._queries:
                    return
                self._compared_position = self._feed.position
            super().wake()

    def close(self) -> None:
        """Finish the current step, and end all subscriptions with the cursor to resume from."""
        super().close()
        with self._condition:
            for query in self._queries.values():
                for subscriber in (*query.subscribers, *query.new_subscribers):
                    subscriber.close()
            self._queries.clear()

    # The thread

    def _remove_ended(self) -> None:
        for key, query in list(self._queries.items()):
            query.subscribers = [subscriber for subscriber in query.subscribers if not subscriber.is_ended]
            query.new_subscribers = [subscriber for subscriber in query.new_subscribers if not subscriber.is_ended]
            if not query.subscribers and not query.new_subscribers:
                del self._queries[key]

    def _run(self) -> None:
        while True:
            with self._condition:
                self._remove_ended()
                if self._is_closing or not self._queries:
                    self._thread = None
                    self._feed.remove_callback(self.wake)
                    return
                queries = list(self._queries.values())
                self._has_news = False
            if self._compared_position < self._feed.position:
                self._sleep(_BATCH_DELAY)
            self._read_feed(queries)
            now, ticks = self._clock.now(), self._clock.monotonic()
            for query in queries:
                if query.needs_access_check:
                    query.needs_access_check = False
                    query.is_stale |= self._has_new_access(query)
                if query.result is not None and query.result.next_change_at <= now:
                    query.is_stale = True
                if query.new_subscribers or (query.is_stale and query.rest_end <= ticks):
                    self._serve_or_fail(query)
            self._wait(queries)

    def _wait(self, queries: Iterable[_LiveQuery]) -> None:
        self._feed.add_callback(self._compared_position, self.wake)
        ticks = self._clock.monotonic()
        delays = [query.rest_end - ticks for query in queries if query.is_stale]
        change_times = [query.result.next_change_at for query in queries if query.result is not None]
        all_delays = [*delays, (min(change_times) - self._clock.now()) / 1e6] if change_times else delays
        delay = min(all_delays, default=FOREVER)
        with self._condition:
            if not (self._has_news or self._is_closing):
                self._condition.wait(max(delay, 0.001) if delay < _MAX_WAIT else None if delay > 1e9 else _MAX_WAIT)

    # Invalidation

    def _read_feed(self, queries: Iterable[_LiveQuery]) -> None:
        """Compare all new records with the footprints of the queries that are not stale yet."""
        try:
            while self._compared_position < self._feed.position:
                current = [query for query in queries if not query.is_stale and query.result is not None]
                if not current:
                    self._compared_position = self._feed.position
                    return
                self._compare_records(current)
        except JOURNAL_READ_ERRORS as error:
            # The next read reports the damage.
            log.error("feed cannot be read", tenant=self._tenant.name, problem=str(error))
            self._compared_position = self._feed.position
            for query in queries:
                query.is_stale = True

    def _compare_records(self, queries: Iterable[_LiveQuery]) -> None:
        records = self._feed.read_records(self._compared_position)
        tenant = self._tenant
        with self._journal.read_connection() as db:
            index = ItemIndex(db, self._names)
            for record in records:
                change = change_of(record, tenant.columns, tenant.adjacency, index)
                kinds, affects_all = change.kinds, change.changes_catalog or change.is_unknown
                audience = self._feed.find_audience(record)
                state_change = Change(state_values=change.state_values)
                for query in queries:
                    result = query.result
                    if query.is_stale or result is None:
                        continue
                    is_concerned = concerns(audience, result.reader)
                    query.needs_access_check |= is_concerned
                    if record.position <= result.cursor.position:
                        continue
                    if not is_concerned:  # An audience says nothing about state values.
                        query.is_stale = bool(change.state_values) and is_affected(result.footprint, state_change)
                    elif affects_all or result.kinds is None or not result.kinds.isdisjoint(kinds):
                        query.is_stale = is_affected(result.footprint, change)
        self._compared_position = records[-1].position

    def _has_new_access(self, query: _LiveQuery) -> bool:
        """Return whether grants or teams have changed what the principal may read since the query has run."""
        if query.result is None or query.is_stale:
            return False
        rights = self._tenant.rights
        principal = rights.resolve(query.principal, self._tenant.catalog)
        if principal.reach != query.result.reach:
            return True
        if not rights.grants.concerns(principal):
            return False
        try:
            with self._journal.read_connection() as db:
                access = rights.find_access(principal, self._clock.now(), ItemIndex(db, self._names))
        except JOURNAL_READ_ERRORS:
            return True  # The next read reports the damage.
        return access is not query.result.shared

    def _current_result(self, query: _LiveQuery) -> _Result:
        """Return the query's result. It is still valid at every position that was compared since and did not affect
        it."""
        result = query.result
        assert result is not None
        if not query.is_stale and result.cursor.position < self._compared_position:
            result = query.result = replace(result, cursor=Cursor(self._compared_position, result.cursor.at))
        return result

    # Results and messages

    def _serve_or_fail(self, query: _LiveQuery) -> None:
        """Serve a query. An unexpected error ends this query and no other."""
        try:
            self._serve(query)
        except Exception as error:
            log.error("live query failed", tenant=self._tenant.name, exc_info=error)
            refusal = unavailable("LIVE_FAILED", "the live query could not be run again", "subscribe again")
            for subscriber in (*query.subscribers, *query.new_subscribers):
                subscriber.put(refusal)

    def _serve(self, query: _LiveQuery) -> None:
        """Run the query if it is stale, send the difference to its subscribers, and all rows to the new ones."""
        with self._condition:
            new_subscribers = list(query.new_subscribers)
        query.is_stale |= bool(new_subscribers) and self._has_new_access(query)
        if query.is_stale or query.result is None:
            refusal = self._refresh(query)
            if refusal is not None:
                is_permanent = refusal.reason is not Reason.UNAVAILABLE
                for subscriber in (*new_subscribers, *(query.subscribers if is_permanent else ())):
                    subscriber.put(refusal)
                return
        result = self._current_result(query)
        for subscriber in new_subscribers:
            after = subscriber.after
            message = _snapshot_of(result) if after is None else self._changes_since(query, result, after)
            subscriber.put(replace(message, revision=query.revision))
        with self._condition:
            query.subscribers = [
                subscriber for subscriber in (*query.subscribers, *new_subscribers) if not subscriber.is_ended
            ]
            query.new_subscribers = [
                subscriber for subscriber in query.new_subscribers if subscriber not in new_subscribers
            ]

    def _refresh(self, query: _LiveQuery) -> Refusal | None:
        started_at = self._clock.monotonic()
        result = self._evaluate(query, at_least=self._compared_position)
        duration = self._clock.monotonic() - started_at
        if isinstance(result, Refusal):
            query.rest_end = self._clock.monotonic() + _RETRY_DELAY
            return result
        rest = max(self._limits.live_gather_ms / 1000, min(duration * _REST_FACTOR, _MAX_REST))
        query.rest_end = self._clock.monotonic() + rest
        previous, query.result, query.is_stale = query.result, result, False
        if previous is not None and (changes := diff_rows(previous.keyed_rows, result.keyed_rows)):
            query.revision += 1
            delta = Delta(result.cursor, changes.added, changes.changed, changes.removed, query.revision)
            for subscriber in query.subscribers:
                subscriber.put(delta)
        return None

    def _evaluate(self, query: _LiveQuery, *, at_least: int = 0, at_cursor: Cursor | None = None) -> _Result | Refusal:
        """Return the result of the query, now or at a cursor."""
        wait_ms = None if query.new_subscribers else _STORE_WAIT_MS
        options = ReadOptions(at_least=at_least, wait_ms=wait_ms)
        if at_cursor:
            options = replace(options, as_of=at_cursor.position, now=at_cursor.at)
        request = QueryRequest(query.text, query.params, query.principal, options)
        try:
            with open_result(self._tenant, request) as (view, rows):
                return self._build_result(query, view, rows)
        except RefusedError as error:
            return error.refusal

    def _build_result(self, query: _LiveQuery, view: ReadView, rows: QueryResult) -> _Result | Refusal:
        max_rows = self._limits.live_rows
        if len(rows.rows) > max_rows:
            return _limit_refusal("live_rows", max_rows, "rows of a live query")
        compiled = self._compile(query.text, query.principal)
        if isinstance(compiled, Refusal):
            return compiled
        reads = _bind_footprint(view, compiled, query)
        has_order, shared = is_ordered(compiled.query), view.scope.shared
        return _Result(
            Cursor(view.position, rows.at), rows,
            key_rows(rows.rows, key_columns(compiled.query), has_order), has_order,
            reads, reads.kinds, min(next_validity_change(view, reads, rows.at), shared.expires_at), shared,
            view.scope.principal.reach, find_reader(self._tenant.rights, view.catalog, query.principal),
        )  # fmt: skip

    def _changes_since(self, query: _LiveQuery, result: _Result, after: Cursor) -> Snapshot | Delta:
        """Return the difference since the cursor, or all rows if the result at the cursor is no longer available."""
        if result.shared.since_position > after.position or result.shared.since_time > after.at:
            return _snapshot_of(result, "what is shared with you may have changed since the cursor")
        # A cursor doesn't tell which teams its reader had, and the past lacks the old versions of other authors.
        if not query.principal.admin and (self._tenant.rights.teams.are_used or self._tenant.catalog.types.has_rules):
            return _snapshot_of(result, "your rights may have changed since the cursor")
        if after == result.cursor:
            return Delta(result.cursor)
        if reason := self._snapshot_reason(result, after):
            return _snapshot_of(result, reason)
        previous = self._evaluate(query, at_cursor=after)
        if isinstance(previous, Refusal):
            return _snapshot_of(result, "the query has no result at the cursor")
        # After an erasure during that read, `previous` lacks rows that the subscriber has.
        if reason := self._snapshot_reason(result, after):
            return _snapshot_of(result, reason)
        changes = diff_rows(previous.keyed_rows, result.keyed_rows)
        return Delta(result.cursor, changes.added, changes.changed, changes.removed)

    def _snapshot_reason(self, result: _Result, after: Cursor) -> str:
        if result.footprint.reads_as_of:
            return "a clause has an AS OF of its own"
        if result.footprint.reads_unversioned:
            return "scores and state are not versioned"
        if after.position > result.cursor.position:
            return "the cursor is ahead of the tenant"
        if result.cursor.position - after.position > self._limits.live_resume:
            return "too much was recorded since the cursor"
        if self._journal.has_erasure_since(after.position):
            return "something was erased or lost since the cursor"
        return ""


def _identify_reader(principal: Principal) -> Principal | None:
    """Return what subscribers must have in common to share a query."""
    if principal.admin:
        return None
    owners = principal.owners | {principal.id}
    return Principal(
        "", owners, is_staff=principal.is_staff, is_service=principal.is_service, claimed_teams=principal.claimed_teams
    )


def _snapshot_of(result: _Result, reason: str = "") -> Snapshot:
    rows = tuple(result.keyed_rows.rows.values())
    return Snapshot(result.cursor, result.rows.columns, rows, result.is_ordered, result.rows.notices, reason)


def _bind_footprint(view: ReadView, compiled: CompiledQuery, query: _LiveQuery) -> Footprint:
    if query.compiled_footprint is None or query.compiled_footprint[0] is not compiled:
        query.compiled_footprint = compiled, compute_footprint(compiled.query)
    parameters = bind_parameters(compiled.parameters, query.params)
    assert not isinstance(parameters, Refusal), "the query ran with these parameters"
    constant = Evaluator(EmptyGraph(instant(0)), parameters).evaluate_constant
    principal = view.scope.principal
    owners = None if principal.reach.labels else visible_owners(principal)
    reads = resolve_footprint(query.compiled_footprint[1], constant, owners and owners | view.scope.shared.owners)
    root_by_id = {id_: item.root for id_ in reads.id_values if (item := view.index.item(id_)) is not None}
    return replace(reads, roots=root_by_id)


def _parameter_text(value: Any) -> str:
    """Return parameters as text, in which 1, 1.0 and true differ."""
    if isinstance(value, Mapping):
        return "{" + ", ".join(f"{name!r}: {_parameter_text(value[name])}" for name in sorted(value)) + "}"
    if isinstance(value, list | tuple):
        return "[" + ", ".join(map(_parameter_text, value)) + "]"
    return repr(value)


def _limit_refusal(limit: str, maximum: int, items: str) -> Refusal:
    problem = Problem("Q404", f"there are more than {maximum:,} {items} (`{limit}`)", "", f"raise `limits.{limit}`")
    return Refusal(Reason.LIMIT, (problem,))
