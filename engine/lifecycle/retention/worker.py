"""The worker that applies the retention rules of a tenant: soon after it was opened, then at a fixed interval.

A new rule waits for the next run, so that there is time to see what it would forget.
"""

from collections.abc import Sequence

import structlog

from engine.lifecycle.batch import WORKER
from engine.lifecycle.retention.rules import apply_rule, has_rules, read_rules
from engine.model.events import ItemRecorded
from engine.model.record_format import Record
from engine.refusals import RefusedError, describe_for_log
from engine.tenant_interface import TenantInterface
from engine.worker import Worker
from memql.catalog.catalog import RULE_KIND

log = structlog.get_logger(__name__)

_START_SECONDS = 60.0
"""Time after the start before the first run, if that is less than the interval."""


class RetentionWorker(Worker):
    """Forgets what the rules of one tenant select. Without rules it has no thread."""

    def __init__(self, tenant: TenantInterface) -> None:
        super().__init__("retention")
        self._tenant = tenant
        self._interval_seconds = tenant.limits.retention_interval_ms / 1000
        self._next_run_seconds = self._interval_seconds

    def notify(self, records: Sequence[Record]) -> None:
        """Start with the first rule."""
        if any(isinstance(event, ItemRecorded) and event.kind == RULE_KIND for r in records for event in r.events):
            super().wake()

    def wake(self) -> None:
        """Start if the tenant has rules, or if that can't be read now."""
        try:
            with self._tenant.read_view(WORKER) as view:
                is_needed = has_rules(view)
        except RefusedError:
            is_needed = True
        if is_needed:
            self._next_run_seconds = min(_START_SECONDS, self._interval_seconds)
            super().wake()

    # The thread

    def _run(self) -> None:
        while True:
            with self._condition:
                if self._condition.wait_for(lambda: self._is_closing, self._next_run_seconds):
                    return
            self._next_run_seconds = self._interval_seconds
            self._apply_rules()

    def _apply_rules(self) -> None:
        try:
            with self._tenant.read_view(WORKER) as view:
                rules = read_rules(view)
        except RefusedError as error:  # The next run tries again.
            log.warning("retention rules not read", problem=describe_for_log(error.refusal))
            return
        for rule in rules:
            try:
                for count in apply_rule(self._tenant, rule):
                    log.info("items forgotten", rule=rule.name, items=count)
                    if self._is_closing:
                        return
            except RefusedError as error:  # The next run tries again.
                log.warning("retention rule not applied", rule=rule.name, problem=describe_for_log(error.refusal))
