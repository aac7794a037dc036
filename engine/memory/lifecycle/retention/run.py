"""One run of retention rules: select the items of all rules, forget them, then erase what is due.

A dry run takes the same steps. It decides each command as if those before it had been written, so an item counts once,
also if two rules select it, or if its sources are in two records.
"""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass

from engine.database.projections.columns.visibility import Numbers
from engine.database.tenant_interface import TenantInterface
from engine.memory.lifecycle.retention.erasure import find_due_items
from engine.memory.lifecycle.retention.rules import RetentionRule
from engine.memory.lifecycle.retention.selection import RuleSelection, select_current_items
from engine.model.commands import Curate, EraseItem, RetireItem
from engine.model.events import Event, ItemRecorded, ItemRetired
from engine.runtime.refusals import RefusedError, unwrap
from memql.errors import Reason, Refusal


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
