"""Apply retention rules: forget the items that their queries return.

Forgotten items keep their history, and `undo` brings them back. A rule reads and forgets what its owner may see; one
with `all_owners`, which only administrators can write, everything.
"""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass, replace

from engine.model.commands import Curate, Principal, RetireItem
from engine.model.events import Event, ItemRetired
from engine.model.state import ItemState
from engine.query.queries import collect_items, compile_cached, execute
from engine.read.read_options import ReadOptions
from engine.read.read_view import ReadView
from engine.refusals import unwrap
from engine.tenant_interface import TenantInterface
from memql import ir
from memql.catalog.catalog import RULE_KIND
from memql.planner import operators
from memql.types.expression_types import INTEGER

RETENTION_ID = "memql:retention"
"""The id of the principal that applies the rules."""


@dataclass(frozen=True, slots=True)
class RetentionRule:
    id: str
    name: str
    query: str
    principal: Principal


def has_rules(view: ReadView) -> bool:
    return bool(view.scope.visible_of_kinds(RULE_KIND).any())


def read_rules(view: ReadView) -> list[RetentionRule]:
    """Return the rules that the principal of the view may see, the oldest first."""
    return [_parse_rule(item) for item in view.items(view.scope.visible_of_kinds(RULE_KIND).nonzero()[0].tolist())]


def rule_principal(owner: str, *, all_owners: bool) -> Principal:
    """Return the principal that applies a rule of this owner."""
    return Principal(RETENTION_ID, frozenset({owner}), admin=all_owners, receives_grants=False)


def _parse_rule(item: ItemState) -> RetentionRule:
    principal = rule_principal(item.owner, all_owners=bool(item.properties.get("all_owners")))
    name = item.properties.get("name") or item.id
    return RetentionRule(item.id, str(name), str(item.properties.get("query", "")), principal)


def find_items(tenant: TenantInterface, rule: RetentionRule) -> tuple[Sequence[ItemState], int]:
    """Return the first items that the rule would forget now, and the position at which they were read. Raise
    `RefusedError` if its query fails."""
    items, position, _ = find_first_items(tenant, rule)
    return items, position


def find_first_items(tenant: TenantInterface, rule: RetentionRule) -> tuple[Sequence[ItemState], int, bool]:
    """Return what `find_items` does, and whether these are certainly all items. Rows may repeat an item, so a short
    list does not show that."""
    compiled = unwrap(compile_cached(rule.query, tenant.catalog))
    max_rows = ir.Constant(tenant.limits.retention_items, type=INTEGER)
    compiled = replace(compiled, plan=operators.Page(compiled.plan, None, max_rows))
    options = ReadOptions(stores=compiled.required_stores, at_least=tenant.position)
    with tenant.read_view(rule.principal, options) as view:
        result = unwrap(execute(view, compiled, {}, clock=tenant.clock))
        current = [item for item in collect_items(result.rows) if not item.retired and not item.erased]
        limit = tenant.limits.retention_items
        return current[:limit], view.position, len(result.rows) < limit and len(current) <= limit


def apply_rule(tenant: TenantInterface, rule: RetentionRule) -> Iterator[int]:
    """Forget what the rule returns, in several records if necessary. Yield the number of items of each record."""
    while True:
        items, position = find_items(tenant, rule)
        if not items:
            return
        receipt = unwrap(tenant.write_sync(create_command(rule, items, position), rule.principal))
        record = tenant.record(receipt.position)
        yield len(list_retired_ids(record.events)) if record else len(items)


def create_command(rule: RetentionRule, items: Sequence[ItemState], position: int) -> Curate:
    """Return the command that forgets the items which a rule has found at a position."""
    steps = tuple(RetireItem(id=item.id, reason=f"retention rule: {rule.name}") for item in items)
    return Curate(statement=rule.query, read_at=position, read=tuple(item.id for item in items), steps=steps)


def list_retired_ids(events: Sequence[Event]) -> list[str]:
    """Return the items that such a command forgets: those of the rule, and what was derived from them alone."""
    return [event.id for event in events if isinstance(event, ItemRetired)]
