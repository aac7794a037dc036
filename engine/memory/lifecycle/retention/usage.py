"""Record the use of items: how often searches return them, and what answers and feedback say about them.

The counts of searches are kept in memory and recorded now and then, since a record for each search would cost more than
the search. After a crash, the last ones are missing. Answers are in the journal, so none of them is missed.
The numbers of searches by principal are written at the same moments, to a file of their own.
"""

from collections import Counter
from collections.abc import Iterable, Mapping, Sequence
from contextlib import suppress
from itertools import islice

import structlog

from engine.database.read.search_counts import SearchCount
from engine.database.tenant_interface import TenantInterface
from engine.memory.lifecycle.batch import WORKER
from engine.memory.lifecycle.retention.learning import (
    find_unlearned_answers,
    pair_hits,
    plan_learning,
    plan_links,
    plan_search_counts,
)
from engine.model.principal import Principal
from engine.model.record_format import Record
from engine.model.state import ItemState
from engine.runtime.refusals import RefusedError, unwrap
from engine.runtime.worker import Worker
from memql.catalog.kinds import ANSWER_KIND

log = structlog.get_logger(__name__)


class UsageWorker(Worker):
    """Records the use of a tenant's items, `limits.usage_gather_ms` after the first one that is not recorded yet."""

    def __init__(self, tenant: TenantInterface) -> None:
        super().__init__("usage")
        self._tenant = tenant
        self._gather_seconds = tenant.limits.usage_gather_ms / 1000
        self._counts: Counter[str] = Counter()
        self._pairs: Counter[tuple[str, str]] = Counter()
        self._last_used_at = 0
        self._has_answers = False
        """Whether there may be answers or feedback to learn from."""
        self._has_searches = False

    def notify(self, records: Sequence[Record]) -> None:
        if any(event.kind == ANSWER_KIND for record in records for event in record.item_events):
            self._note_answers()

    def wake(self) -> None:
        """Start if answers were left when the tenant was closed, or if that can't be read now."""
        self._note_searches()  # Those of a copy that has become the owner.
        try:
            with self._tenant.read_view(WORKER) as view:
                is_needed = bool(find_unlearned_answers(view))
        except RefusedError:
            is_needed = True
        if is_needed:
            self._note_answers()

    def _note_answers(self) -> None:
        with self._condition:
            if not self._has_answers:
                self._has_answers = True
                super().wake()

    def add(self, ids: Iterable[str]) -> None:
        """Count one more use of these items, now. A mapping says how often each was used."""
        with self._condition:
            self._counts.update(ids)
            self._last_used_at = self._tenant.clock.now()
            if self._counts:
                super().wake()

    def add_pairs(self, principal: Principal, hits: Iterable[ItemState]) -> None:
        """Count the pairs among the first hits of a search. New ones are dropped while a full record is waiting."""
        limits = self._tenant.limits
        if self.is_paused or not (pairs := pair_hits(principal, hits, limits.linked_hits)):
            return
        with self._condition:
            for pair in pairs:
                if pair in self._pairs or len(self._pairs) < limits.relations_per_command:
                    self._pairs[pair] += 1
            super().wake()

    def add_search(self, principal: str, *, is_empty: bool) -> None:
        """Count a search of a principal, now."""
        self._tenant.search_counts.add(principal, is_empty=is_empty)
        self._note_searches()

    def add_reported_searches(self, counts: Iterable[SearchCount]) -> None:
        self._tenant.search_counts.add_reported(counts)
        self._note_searches()

    def _note_searches(self) -> None:
        with self._condition:
            if self._tenant.search_counts.has_pending and not (self._has_searches and self._thread):
                self._has_searches = True
                super().wake()

    def take_counts(self) -> Mapping[str, int]:
        """Return the counts that are not recorded yet, and forget them."""
        with self._condition:
            counts, self._counts = self._counts, Counter()
        return counts

    # The thread

    def _run(self) -> None:
        is_closing = False
        while not is_closing:
            with self._condition:
                self._condition.wait_for(
                    lambda: self._is_closing or self._counts or self._pairs or self._has_answers or self._has_searches
                )
                self._condition.wait_for(self._is_due, self._gather_seconds)
                is_closing, used_at = self._is_closing, self._last_used_at
                counts, has_answers, self._has_answers = self.take_counts(), self._has_answers, False
                has_searches, self._has_searches = self._has_searches, False
                pairs, self._pairs = self._pairs, Counter()
            if has_searches:
                with suppress(RefusedError):  # It is in the log.
                    self._tenant.search_counts.flush()
            try:
                self._record_searches(counts, used_at)
                if has_answers:
                    self._learn_from_answers()
                if pairs:
                    self._record_links(pairs)
            except RefusedError as error:  # Counts are not worth a retry, and the next answer leads to one.
                log.warning("usage not recorded", problem=str(error), items=len(counts))

    def _is_due(self) -> bool:
        limits = self._tenant.limits
        is_full = len(self._counts) >= limits.state_per_command or len(self._pairs) >= limits.relations_per_command
        return self._is_closing or is_full

    def _record_searches(self, counts: Mapping[str, int], used_at: int) -> None:
        remaining = iter(counts.items())
        while part := dict(islice(remaining, self._tenant.limits.state_per_command)):
            with self._tenant.read_view(WORKER) as view:
                command = plan_search_counts(view, part, used_at)
            if command:
                unwrap(self._tenant.write_sync(command, WORKER))

    def _record_links(self, pairs: Mapping[tuple[str, str], int]) -> None:
        with self._tenant.read_view(WORKER) as view:
            command = plan_links(view, self._tenant.grants, pairs)
        if command:
            unwrap(self._tenant.write_sync(command, WORKER))

    def _learn_from_answers(self) -> None:
        with self._tenant.read_view(WORKER) as view:
            answers = find_unlearned_answers(view)
        while answers and not self._is_closing:
            with self._tenant.read_view(WORKER) as view:
                command, count = plan_learning(view, answers)
            unwrap(self._tenant.write_sync(command, WORKER))
            del answers[:count]
