"""Apply retention rules: forget the items that their queries return.

Forgotten items keep their history, and `undo` brings them back, until a rule with a period of grace erases them. A rule
reads and forgets what its owner may see; one with `all_owners`, which only administrators can write, everything.
"""

from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass, replace
from typing import TypeVar

from engine.lifecycle.retention.templates import IS_NO_DOCUMENT
from engine.model.commands import CONSOLIDATION_ID, RETENTION_ID, Curate, Principal, RetireItem
from engine.model.events import Event, ItemRetired
from engine.model.state import ItemState
from engine.query.queries import collect_items, compile_cached, execute
from engine.read.read_options import ReadOptions
from engine.read.read_view import ReadView
from engine.refusals import unwrap
from engine.tenant_interface import TenantInterface
from memql import ir
from memql.catalog.catalog import RULE_KIND
from memql.catalog.tenant_settings import TenantSettings
from memql.compiler import CompiledQuery
from memql.errors import Reason, Refusal
from memql.planner import operators
from memql.types.expression_types import INTEGER
from memql.types.values import iso

T = TypeVar("T")

_NOTICE = "to be erased by"


@dataclass(frozen=True, slots=True)
class RetentionRule:
    id: str
    name: str
    query: str
    principal: Principal
    erase_after_days: int = 0
    """The period of grace between forgetting an item and erasing it; 0 if the rule only forgets."""

    @property
    def erasure_notice(self) -> str:
        """The end of the reason that the rule gives for forgetting an item."""
        return f" ({_NOTICE} {self.id})" if self.erase_after_days else ""

    @property
    def reason(self) -> str:
        """Why it forgets an item. Its name can't imitate a notice, or another rule would erase the item."""
        return f"retention rule: {self.name.replace(f'({_NOTICE}', f'[{_NOTICE}')}{self.erasure_notice}"


def read_rules(view: ReadView) -> list[RetentionRule]:
    """Return the rules that the principal of the view may see, the oldest first. For administrators, the default time
    to live is the last one."""
    rules = [_parse_rule(item) for item in view.items(view.scope.visible_of_kinds(RULE_KIND).nonzero()[0].tolist())]
    if view.catalog.settings.default_ttl_days and view.scope.principal.admin:
        rules.append(_create_ttl_rule(view.catalog.settings))
    return rules


def _create_ttl_rule(settings: TenantSettings) -> RetentionRule:
    """Return the time to live as a rule. A `validTo` on each write would not do: no insight is derived from events with
    an end. The memories of events follow those, and a model's instructions are settings."""
    query = (
        f"MATCH (m:Event|Memory) WHERE m.recorded_at >= datetime('{iso(settings.ttl_since)}') "
        f"AND m.recorded_at < datetime() - duration({{days: {settings.default_ttl_days}}}) AND m.valid_to IS NULL "
        f"AND {IS_NO_DOCUMENT} AND m.owner <> '{CONSOLIDATION_ID}' AND (m:Event OR m.stream IS NULL) RETURN m"
    )
    return RetentionRule("default_ttl", "default time to live", query, rule_principal(RETENTION_ID, all_owners=True))


def rule_principal(owner: str, *, all_owners: bool) -> Principal:
    """Return the principal that applies a rule of this owner."""
    return Principal(RETENTION_ID, frozenset({owner}), admin=all_owners, receives_grants=False)


def _parse_rule(item: ItemState) -> RetentionRule:
    principal = rule_principal(item.owner, all_owners=bool(item.properties.get("all_owners")))
    name = item.properties.get("name") or item.id
    days = item.properties.get("erase_after_days")
    days = days if type(days) is int and days > 0 else 0
    # Whoever wrote a rule that erases had that scope.
    principal = replace(principal, has_erase_scope=bool(days))
    return RetentionRule(item.id, str(name), str(item.properties.get("query", "")), principal, days)


def find_items(tenant: TenantInterface, rule: RetentionRule) -> tuple[Sequence[ItemState], int]:
    """Return the first items that the rule would forget now, and the position at which they were read. Raise
    `RefusedError` if its query fails."""
    items, position, _ = find_first_items(tenant, rule)
    return items, position


def find_first_items(tenant: TenantInterface, rule: RetentionRule) -> tuple[Sequence[ItemState], int, bool]:
    """Return what `find_items` does, and whether these are certainly all items. Rows may repeat an item, so a short
    list does not show that."""
    compiled = limit_rows(unwrap(compile_cached(rule.query, tenant.catalog)), tenant.limits.retention_items)
    options = ReadOptions(stores=compiled.required_stores, at_least=tenant.position)
    with tenant.read_view(rule.principal, options) as view:
        result = unwrap(execute(view, compiled, {}, clock=tenant.clock))
        current = [item for item in collect_items(result.rows) if not item.retired and not item.erased]
        limit = tenant.limits.retention_items
        return current[:limit], view.position, len(result.rows) < limit and len(current) <= limit


def limit_rows(compiled: CompiledQuery, limit: int, skip: int = 0) -> CompiledQuery:
    """Return the query for one page of another's rows."""
    skipped_rows = ir.Constant(skip, type=INTEGER) if skip else None
    return replace(compiled, plan=operators.Page(compiled.plan, skipped_rows, ir.Constant(limit, type=INTEGER)))


def apply_rule(tenant: TenantInterface, rule: RetentionRule) -> Iterator[int]:
    """Forget what the rule returns, in several records if necessary. Yield the number of items of each record."""
    size = tenant.limits.retention_items
    while True:
        items, position = find_items(tenant, rule)
        if not items:
            return
        receipt, count = forget_batch(tenant.write_sync, rule, items[:size], position)
        if count < len(items):  # Other writers also wait for the attempts that are refused.
            size = count
        record = tenant.record(receipt.position)
        yield len(list_retired_ids(record.events)) if record else count


def forget_batch(
    submit: Callable[[Curate, Principal], T | Refusal], rule: RetentionRule, items: Sequence[ItemState], position: int
) -> tuple[T, int]:
    """Write or preview the command that forgets the first items, as many as fit into a record with what depends on
    them. Return the result of `submit`, and their number. Raise `RefusedError` if it is refused."""
    while True:
        result = submit(_create_command(rule, items, position), rule.principal)
        if not (isinstance(result, Refusal) and result.reason is Reason.LIMIT and len(items) > 1):
            return unwrap(result), len(items)
        items = items[: len(items) // 2]


def _create_command(rule: RetentionRule, items: Sequence[ItemState], position: int) -> Curate:
    """Return the command that forgets the items which a rule has found at a position."""
    steps = tuple(RetireItem(id=item.id, reason=rule.reason) for item in items)
    return Curate(statement=rule.query, read_at=position, read=tuple(item.id for item in items), steps=steps)


def list_retired_ids(events: Sequence[Event]) -> list[str]:
    """Return the items that such a command forgets: those of the rule, and what was derived from them alone."""
    return [event.id for event in events if isinstance(event, ItemRetired)]
