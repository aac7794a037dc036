"""The worker that applies the retention rules of a tenant: soon after it was opened, then at a fixed interval.

A new rule waits for the next run, so that there is time to see what it would forget.
"""

from collections.abc import Callable, Sequence
from pathlib import Path

import structlog

from engine.database.tenant_interface import TenantInterface
from engine.memory.lifecycle.batch import WORKER
from engine.memory.lifecycle.retention.rules import RetentionRule, read_rules
from engine.memory.lifecycle.retention.run import RetentionRun
from engine.model.events import ItemRecorded, TenantConfigured
from engine.model.record_format import Record
from engine.runtime.refusals import RefusedError, describe_for_log
from engine.runtime.worker import Worker
from memql.catalog.kinds import RULE_KIND

log = structlog.get_logger(__name__)

DEADLINE_MARKER = "retention-deadlines"
"""A file in the directory of a tenant whose rules must be applied even if nobody opens it."""
START_SECONDS = 60.0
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
        for event in (event for record in records for event in record.item_events + record.other_events):
            if isinstance(event, ItemRecorded) and event.kind == RULE_KIND:
                has_deadline = bool(event.properties.get("erase_after_days"))
            elif isinstance(event, TenantConfigured) and event.default_ttl_days:
                has_deadline = True
            else:
                continue
            if has_deadline:
                _mark(self._tenant, is_marked=True)
            super().wake()

    def wake(self) -> None:
        """Start if the tenant has rules, or if that can't be read now."""
        try:
            is_needed = bool(_read_rules(self._tenant))
        except RefusedError:
            is_needed = True
        if is_needed:
            self._next_run_seconds = min(START_SECONDS, self._interval_seconds)
            super().wake()

    # The thread

    def _run(self) -> None:
        while self._sleep(self._next_run_seconds):
            self._next_run_seconds = self._interval_seconds
            apply_rules(self._tenant, lambda: self._is_closing)


def apply_rules(tenant: TenantInterface, is_closing: Callable[[], bool]) -> None:
    """Forget and erase what the rules of a tenant say. What fails is logged, and the next run tries it again."""
    try:
        rules = _read_rules(tenant)
    except RefusedError as error:
        log.warning("retention rules not read", problem=describe_for_log(error.refusal))
        return
    for step in RetentionRun(tenant).apply(rules):
        if step.problem:
            log.warning("retention rule not applied", rule=step.rule.name, problem=describe_for_log(step.problem))
        elif ids := step.forgotten or step.erased:
            log.info("items forgotten" if step.forgotten else "items erased", rule=step.rule.name, items=len(ids))
        if is_closing():
            return


def has_deadlines(directory: Path) -> bool:
    """Return whether the tenant in this directory has rules that erase, or a time to live."""
    return (directory / DEADLINE_MARKER).exists()


def _read_rules(tenant: TenantInterface) -> list[RetentionRule]:
    """Return all rules, and bring the marker up to date: a restored tenant has none."""
    with tenant.read_view(WORKER) as view:
        rules = read_rules(view)
    _mark(
        tenant,
        is_marked=bool(tenant.catalog.settings.default_ttl_days) or any(rule.erase_after_days for rule in rules),
    )
    return rules


def _mark(tenant: TenantInterface, *, is_marked: bool) -> None:
    marker = tenant.directory / DEADLINE_MARKER
    try:
        if is_marked:
            marker.touch()
        elif marker.exists():
            marker.unlink()
    except OSError as error:
        log.warning("retention marker not updated", problem=str(error))
