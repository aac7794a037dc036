"""Run retention rules: select the items of all rules, forget them, then erase what is due.

A dry run takes the same steps, and so does the preview of a rule that is not added yet. It decides each command as if
those before it had been written, so an item counts once, also if two rules select it, or if its sources are in two
records. A run may take more than one request.
"""

import threading
from collections.abc import Hashable, Iterator, Sequence
from dataclasses import dataclass

from cachetools import TTLCache

from engine.database.projections.columns.version_columns import Numbers
from engine.database.tenant_interface import TenantInterface
from engine.memory.lifecycle.retention.rules import RetentionRule, rule_principal
from engine.memory.lifecycle.retention.selection import RuleSelection, find_due_items, select_current_items
from engine.model.commands import AddItem, Curate, EraseItem, RetireItem
from engine.model.events import Event, ItemRecorded, ItemRetired
from engine.model.partitions import MisplacedWrite
from engine.model.principal import Principal
from engine.runtime.refusals import RefusedError, unwrap
from memql.catalog.kinds import RULE_KIND
from memql.errors import Reason, Refusal, unavailable

REQUEST_SECONDS = 5.0
"""Time after which a request takes no further step."""
_RESUME_SECONDS, _MAX_RUNS = 60.0, 8
"""How long a run waits for the next request, and how many wait. Each holds the numbers of its items."""
_COUNT_SECONDS = 2.0
"""Time for counting derived items. The console asks for a preview while somebody types."""


@dataclass(frozen=True, slots=True)
class RetentionStep:
    """The ids of the items that one record of a rule forgets or erases, or why the rule can't go on."""

    rule: RetentionRule
    forgotten: Sequence[str] = ()
    erased: Sequence[str] = ()
    problem: Refusal | None = None


class RetentionRun:
    """Applies rules step by step. It holds no lock or read view between two steps, so its caller may stop there."""

    def __init__(self, tenant: TenantInterface, *, is_dry: bool = False) -> None:
        self._tenant, self._is_dry = tenant, is_dry
        self._forgotten: set[int] = set()
        self._erased: set[int] = set()
        self._own_versions: set[int] = set()
        """Versions that this run has written, such as that of a fact which has lost a source."""

    def apply(self, rules: Sequence[RetentionRule]) -> Iterator[RetentionStep]:
        """Yield the steps of all rules. One that fails holds up neither the others nor its own erasures."""
        forgetting: list[tuple[RetentionRule, Iterator[RetentionStep]]] = []
        erasing: list[tuple[RetentionRule, Iterator[RetentionStep]]] = []
        for rule in rules:
            if problem := self._check_query(rule):
                yield RetentionStep(rule, problem=problem)
                continue
            try:
                forgetting.append((rule, self.forget(rule, select_current_items(self._tenant, rule))))
            except RefusedError as error:
                yield RetentionStep(rule, problem=error.refusal)
            try:
                for ids in find_due_items(self._tenant, rule):
                    erasing.append((rule, self._erase(rule, ids)))
                yield RetentionStep(rule)
            except RefusedError as error:
                yield RetentionStep(rule, problem=error.refusal)
        for rule, steps in (*forgetting, *erasing):
            try:
                yield from steps
            except RefusedError as error:
                yield RetentionStep(rule, problem=error.refusal)

    def _check_query(self, rule: RetentionRule) -> Refusal | None:
        """Refuse a ready rule of an earlier release, which would forget and erase what its present form spares."""
        try:
            if not self._tenant.is_rule_outdated(rule.id, rule.query):
                return None
        except RefusedError as error:
            return error.refusal
        message = f"the rule `{rule.name}` has the query of an earlier release, which forgets too much"
        hint = "make it anew from its template, or restart the server after mending the refusal in its log"
        return unavailable("RULE_NOT_MIGRATED", message, hint)

    def forget(self, rule: RetentionRule, selection: RuleSelection) -> Iterator[RetentionStep]:
        """Forget the selected items with what depends on them, in as many records as that takes. Raise `RefusedError`
        if one is refused."""
        versions, size = selection.versions, self._tenant.limits.retention_items
        while len(versions):
            command = self._create_command(rule, versions[:size])
            events = self._submit(command, rule) if command.steps else ()
            if not isinstance(events, Refusal):
                versions, retirements = versions[size:], [each for each in events if isinstance(each, ItemRetired)]
                self._forgotten.update(each.root for each in retirements)
                yield RetentionStep(rule, forgotten=[each.id for each in retirements])
            elif events.reason is Reason.LIMIT and len(command.steps) > 1:
                size = len(command.steps) // 2
            elif events.problems[0].code != "CHANGED":  # The next command leaves out the item that has changed.
                raise RefusedError(events)
        if selection.limit:
            yield RetentionStep(rule, problem=selection.limit)

    def _create_command(self, rule: RetentionRule, versions: Numbers) -> Curate:
        """Return the command that forgets these versions. An item that somebody has changed since may no longer match
        the rule, and waits for the next run."""
        selected = set(versions.tolist())
        with self._tenant.read_view(rule.principal) as view:
            ids = tuple(
                item.id
                for item in view.last_known_items(view.scope.columns.column("root")[versions].tolist())
                if not (item.retired or item.erased or item.root in self._forgotten)
                if item.dense in selected or item.dense in self._own_versions
            )
            steps = tuple(RetireItem(id=id_, reason=rule.reason) for id_ in ids)
            return Curate(statement=rule.query, read_at=view.position, read=ids, steps=steps)

    def _submit(self, command: Curate, rule: RetentionRule) -> Sequence[Event] | Refusal:
        if self._is_dry:
            decision = self._tenant.preview(command, rule.principal, self._forgotten)
            return decision if isinstance(decision, Refusal) else decision.events
        if isinstance(receipt := self._tenant.write_sync(command, rule.principal), Refusal):
            return receipt
        events = receipt.record.events if receipt.record else ()
        self._own_versions.update(each.dense for each in events if isinstance(each, ItemRecorded))
        return events

    def _erase(self, rule: RetentionRule, ids: Sequence[str]) -> Iterator[RetentionStep]:
        tenant, size = self._tenant, self._tenant.limits.retention_items
        for start in range(0, len(ids), size):
            command = EraseItem(ids=tuple(ids[start : start + size]), reason=f"retention rule: {rule.name}")
            if self._is_dry:
                plan = tenant.plan_erasure(command, rule.principal, self._erased)
                self._erased.update(each.item.root for each in plan.erased)
                yield RetentionStep(rule, erased=plan.list_ids(rule.principal))
                continue
            # A record erases at most `limits.erased_items`, and the same command continues with the rest.
            while erased_ids := unwrap(tenant.write_sync(command, rule.principal)).ids:
                yield RetentionStep(rule, erased=erased_ids)


class UnfinishedRuns:
    """Lets a repeated request continue its run. A new run would select again, and forget more than was previewed."""

    def __init__(self, tenant: TenantInterface) -> None:
        self._tenant, self._lock = tenant, threading.Lock()
        self._runs: TTLCache[Hashable, Iterator[RetentionStep]] = TTLCache(
            _MAX_RUNS, _RESUME_SECONDS, tenant.clock.monotonic
        )

    def advance(self, caller: str, rules: Sequence[RetentionRule], *, is_dry: bool) -> tuple[list[RetentionStep], bool]:
        """Continue the caller's run of these rules, or start one. Return the steps taken, and whether it is done."""
        key, clock = (caller, is_dry, *rules), self._tenant.clock
        with self._lock:
            run = self._runs.pop(key, None) or RetentionRun(self._tenant, is_dry=is_dry).apply(rules)
        deadline, steps = clock.monotonic() + REQUEST_SECONDS, []
        for step in run:
            steps.append(step)
            if clock.monotonic() >= deadline:
                with self._lock:
                    self._runs[key] = run
                return steps, False
        return steps, True


@dataclass(frozen=True, slots=True)
class RulePreview:
    """`roots` are the items that the rule returns, and `derived_count` is the number of those that go with them. It is
    None if counting takes too long, and for all but administrators: it reveals which items have a hidden source."""

    roots: Sequence[int]
    is_count_exact: bool
    derived_count: int | None


def preview_rule(tenant: TenantInterface, query: str, principal: Principal, *, all_owners: bool) -> RulePreview:
    """Return what the rule would forget now if the principal added it. Raise `RefusedError` if the principal could not
    add it, or if applying it fails."""
    properties = {"query": query, "all_owners": all_owners}
    outcome = tenant.preview(AddItem(kind=RULE_KIND, properties=properties), principal)
    if not isinstance(outcome, MisplacedWrite):  # A partition has checked the rule, which its home would store.
        unwrap(outcome)
    rule = RetentionRule("", "preview", query, rule_principal(principal.id, all_owners=all_owners))
    selection = select_current_items(tenant, rule)
    roots = tenant.columns.column("root")[selection.versions].tolist()
    total, deadline = 0, tenant.clock.monotonic() + _COUNT_SECONDS
    for step in RetentionRun(tenant, is_dry=True).forget(rule, selection):
        if not principal.admin or (total and tenant.clock.monotonic() > deadline):
            return RulePreview(roots, not selection.limit, None)
        total += len(step.forgotten)
    return RulePreview(roots, not selection.limit, max(0, total - len(roots)) if principal.admin else None)
