"""What a retention rule would forget, before it is added."""

from collections.abc import Sequence
from dataclasses import dataclass

from engine.database.tenant_interface import TenantInterface
from engine.memory.lifecycle.retention.rules import RetentionRule, rule_principal
from engine.memory.lifecycle.retention.run import RetentionRun
from engine.memory.lifecycle.retention.selection import select_current_items
from engine.model.commands import AddItem, Principal
from engine.runtime.refusals import unwrap
from memql.catalog.catalog import RULE_KIND

_COUNT_SECONDS = 2.0
"""Time for counting derived items. The console asks for a preview while somebody types."""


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
    unwrap(tenant.preview(AddItem(kind=RULE_KIND, properties=properties), principal))
    rule = RetentionRule("", "preview", query, rule_principal(principal.id, all_owners=all_owners))
    selection = select_current_items(tenant, rule)
    roots = tenant.columns.column("root")[selection.versions].tolist()
    total, deadline = 0, tenant.clock.monotonic() + _COUNT_SECONDS
    for step in RetentionRun(tenant, is_dry=True).forget(rule, selection):
        if not principal.admin or (total and tenant.clock.monotonic() > deadline):
            return RulePreview(roots, not selection.limit, None)
        total += len(step.forgotten)
    return RulePreview(roots, not selection.limit, max(0, total - len(roots)) if principal.admin else None)
