"""The worker that updates the insights of a tenant, on a thread of its own.

It starts once no memory or fact has been written for a while, and updates the insights of their owners and domains. All
memories of one of these are only read after enough new ones, or after one was corrected, forgotten or erased. A
group is visited again when one of its conversations has gone quiet, or if texts remained to be written. While
its owner is chatting, messages that tell no fact are collected for some minutes. All other work goes first.
"""

import math
import threading
from collections.abc import Callable, Collection, Sequence, Set

import structlog

from engine.database.read.read_view import ReadView
from engine.database.tenant_interface import TenantInterface
from engine.embedding.contract import Embedder
from engine.memory.lifecycle.batch import WORKER
from engine.memory.lifecycle.insights.groups import (
    GroupKey,
    find_groups_of,
    find_outdated_groups,
    find_recent_groups,
    find_unranked_groups,
)
from engine.memory.lifecycle.insights.reconciliation import InsightChange
from engine.memory.lifecycle.insights.updater import InsightUpdater
from engine.model.events import ItemErased, ItemRecorded, ItemRetired, RelationRecorded, RelationRetired
from engine.model.record_format import Record
from engine.runtime.priorities import Priority
from engine.runtime.refusals import RefusedError, describe_bug, describe_for_log
from engine.runtime.worker import Worker
from engine.text.time_expressions import DAY
from memql.catalog.kinds import POSSIBLY_OUTDATED_BY

log = structlog.get_logger(__name__)

_MAX_QUIET_PERIODS = 20
"""Periods of `limits.theme_quiet_ms` after which insights are updated although memories are still being written."""
_CHAT_QUIET_PERIODS = 10
"""Such periods between two updates of a chatting user's group that has only new memories."""
_RETRY_SECONDS = 30.0
"""Wait after a failure, such as a store that is being rebuilt."""
_MAX_STORE_WAIT_MS = 500
"""Longest wait for the vector store, so that closing doesn't wait longer."""
_TURN_SECONDS = 5.0
"""Time in which the episodes of one group are quoted, before other groups have their turn."""
_MODEL_RETRY_SECONDS = 300.0
_CATCH_UP_DAYS = 7
"""Groups that changed within these days are visited after a start, since the last process may have left them undone."""


class InsightWorker(Worker):
    """Updates the insights of one tenant."""

    def __init__(
        self, tenant: TenantInterface, embedder: Embedder | None, find_deferred_groups: Callable[[], Set[GroupKey]]
    ) -> None:
        super().__init__("insights")
        self._find_deferred_groups = find_deferred_groups
        self._tenant = tenant
        self._clock = tenant.clock
        self._updater = InsightUpdater(tenant, embedder, _MAX_STORE_WAIT_MS)
        self._quiet_seconds = tenant.limits.theme_quiet_ms / 1000
        self._written_roots: set[int] = set()
        """Memories, facts and threads that were written since the last update."""
        self._changed_memories: set[int] = set()
        """Those memories among them that were corrected, forgotten or erased."""
        self._first_change_at: float | None = None
        self._last_change_at = 0.0
        self._visits: dict[GroupKey, float] = {}
        """When the texts of a group are to be written even without a change. Only the thread uses it."""
        self._outdated_groups: set[GroupKey] = set()
        """Groups of which all memories are to be read. Only the thread uses it."""
        self._resting_until: dict[GroupKey, float] = {}
        """When the groups that were updated lately may be updated again for a chat. Only the thread uses it."""
        self._postponed_groups: list[GroupKey] = []
        """Those of them that have new memories. Only the thread uses it."""
        self._has_caught_up = False

    def notify(self, records: Sequence[Record]) -> None:
        """Look for memories and facts in committed records."""
        events = [
            event
            for record in records
            for event in record.item_events + record.other_events
            if isinstance(event, ItemRecorded | ItemRetired | ItemErased) and event.id.startswith(("mem_", "fact_"))
        ]
        doubted_facts = self._find_doubted_facts(records)
        threads = self._find_changed_threads(records)
        if events or doubted_facts or threads:
            with self._condition:
                self._written_roots.update((event.root for event in events), doubted_facts, threads)
                self._changed_memories.update(
                    event.root
                    for event in events
                    if event.id.startswith("mem_") and not (isinstance(event, ItemRecorded) and event.version == 1)
                )
                self.wake()

    def _find_changed_threads(self, records: Sequence[Record]) -> list[int]:
        """Return the threads that need a summary. They may be written long after their memories."""
        events = (event for record in records for event in record.events) if self._tenant.extractor.is_slow else ()
        insights = (event for event in events if isinstance(event, ItemRecorded) and event.kind == "Insight")
        return [
            it.root for it in insights if it.properties.get("category") == "thread" and "summary" not in it.properties
        ]

    def _find_doubted_facts(self, records: Sequence[Record]) -> list[int]:
        """Return the facts that have become possibly outdated, or no longer are."""
        code, column = self._tenant.columns.codes.get(POSSIBLY_OUTDATED_BY), self._tenant.adjacency.column
        if code is None:
            return []
        events = (event for record in records for event in record.events)
        rows = [event.row for event in events if isinstance(event, RelationRecorded | RelationRetired)]
        return list(column("source")[rows][column("kind")[rows] == code].tolist())

    def wake(self) -> None:
        """Update the insights after a quiet while."""
        with self._condition:
            self._last_change_at = self._clock.monotonic()
            if self._first_change_at is None:
                self._first_change_at = self._last_change_at
                super().wake()  # Later changes only prolong the wait, which ends by itself.

    # The thread

    def _run(self) -> None:
        while self._wait_until_quiet():
            with self._condition:
                written_roots, self._written_roots = self._written_roots, set()
                changed_memories, self._changed_memories = self._changed_memories, set()
                self._first_change_at = None
            try:
                self._update(written_roots, changed_memories)
            except RefusedError as error:
                log.warning("insights not updated", problem=describe_for_log(error.refusal))
                self._retry_later(written_roots, changed_memories)
            except Exception as error:  # A bug: the groups are updated again after their next change.
                log.error("insights not updated", **describe_bug(error))
                earliest = self._clock.monotonic() + _RETRY_SECONDS
                self._visits = {key: max(due_at, earliest) for key, due_at in self._visits.items()}

    def _wait_until_quiet(self) -> bool:
        """Wait for changes, and then until there are no more, or for a visit. Return False if the worker is closed."""
        with self._condition:
            while not self._is_closing:
                if self._first_change_at is None:
                    due_at = min(self._visits.values(), default=math.inf)
                else:
                    due_at = min(
                        self._last_change_at + self._quiet_seconds,
                        self._first_change_at + _MAX_QUIET_PERIODS * self._quiet_seconds,
                    )
                if (seconds := due_at - self._clock.monotonic()) <= 0:
                    return True
                self._condition.wait(seconds if seconds < threading.TIMEOUT_MAX else None)
            return False

    def _update(self, written_roots: Collection[int], changed_memories: Collection[int]) -> None:
        deferred_groups = self._find_deferred_groups()
        with self._tenant.read_view(WORKER) as view:
            written_groups = self._postpone_chats(view, written_roots, changed_memories)

            # Each update would read all memories again, and the first sections would lack their vectors.
            self._postponed_groups += sorted(deferred_groups)
            written_groups = [key for key in written_groups if key not in deferred_groups]
            self._outdated_groups.update(find_outdated_groups(view, written_groups, changed_memories))
            unranked_groups = set(() if self._has_caught_up else find_unranked_groups(view))
            self._outdated_groups.update(unranked_groups - deferred_groups)
            groups = dict.fromkeys([*sorted(self._outdated_groups), *written_groups])
            recent = [] if self._has_caught_up else find_recent_groups(view, view.now - _CATCH_UP_DAYS * DAY)
        self._has_caught_up, now = True, self._clock.monotonic()
        self._visits |= dict.fromkeys([*groups, *recent], now)
        self._visits |= dict.fromkeys(deferred_groups - groups.keys(), now + max(self._quiet_seconds, 1.0))
        for key in dict.fromkeys([*groups, *(key for key, due_at in self._visits.items() if due_at <= now)]):
            self._tenant.priorities.begin_turn(Priority.INSIGHTS)
            if self._is_closing:
                return
            if key in groups:
                self._resting_until[key] = self._clock.monotonic() + _CHAT_QUIET_PERIODS * self._quiet_seconds
            self._visits[key] = self._clock.monotonic() + _MODEL_RETRY_SECONDS  # In case it fails.
            update = self._updater.update if key in self._outdated_groups else self._updater.update_quickly
            if changes := (update(key) if key in groups else []) + self._write_texts(key):
                log.info("insights updated", owner=key.owner, domain=key.domain, changes=len(changes))
            self._outdated_groups.discard(key)

    def _postpone_chats(
        self, view: ReadView, written_roots: Collection[int], changed_memories: Collection[int]
    ) -> list[GroupKey]:
        """Return the groups to update now, and plan a visit to the others that were written."""
        now, chatting = self._clock.monotonic(), self._tenant.priorities.find_chatting(self._tenant.name)
        self._resting_until = {key: end for key, end in self._resting_until.items() if end > now}
        kinds, memory = view.scope.columns.column("kind"), view.scope.columns.codes.get("Memory")
        urgent = find_groups_of(view, {*changed_memories, *(root for root in written_roots if kinds[root] != memory)})
        groups = sorted({*find_groups_of(view, written_roots), *self._postponed_groups})
        resting = {key for key in self._resting_until if key.owner in chatting}.difference(urgent)
        self._postponed_groups = [key for key in groups if key in resting]
        self._visits |= {key: self._resting_until[key] for key in self._postponed_groups}
        return [key for key in groups if key not in resting]

    def _write_texts(self, key: GroupKey) -> list[InsightChange]:
        """Write the summaries, procedures and titles of a group, and plan its next visit."""
        started_at = self._clock.monotonic()
        quoted = self._updater.compress(
            key, lambda: self._is_closing or self._clock.monotonic() > started_at + _TURN_SECONDS
        )
        written = self._updater.update_by_model(key, lambda: self._is_closing)
        waits = (
            quoted.seconds_until_quiet,
            _TURN_SECONDS if quoted.remaining_count else None,
            _MODEL_RETRY_SECONDS if written.remaining_count else None,
        )
        del self._visits[key]
        if seconds := min(filter(None, waits), default=None):
            self._visits[key] = self._clock.monotonic() + seconds
        return quoted.changes + written.changes

    def _retry_later(self, written_roots: set[int], changed_memories: set[int]) -> None:
        with self._condition:
            self._written_roots |= written_roots
            self._changed_memories |= changed_memories
            self._sleep(_RETRY_SECONDS)
            self._first_change_at = self._last_change_at = self._clock.monotonic()
