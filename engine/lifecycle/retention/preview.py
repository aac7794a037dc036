"""What a retention rule would forget, before it is added."""

from collections.abc import Sequence
from dataclasses import dataclass

from engine.lifecycle.retention.rules import RetentionRule, find_first_items, forget_batch, rule_principal
from engine.model.commands import AddItem, Principal
from engine.model.state import ItemState
from engine.query.queries import run
from engine.refusals import unwrap
from engine.tenant_interface import TenantInterface
from memql.catalog.catalog import RULE_KIND


@dataclass(frozen=True, slots=True)
class RulePreview:
    """`items` are the first `limits.retention_items` that the rule returns. What was derived from them is not
    counted: that number would reveal which items also have a hidden source."""

    items: Sequence[ItemState]
    count: int
    is_count_exact: bool


def preview_rule(
    tenant: TenantInterface, query: str, pattern: str | None, principal: Principal, *, all_owners: bool
) -> RulePreview:
    """Return what the rule would forget now if the principal added it. With the `pattern` of a ready rule, all of its
    items are counted. Raise `RefusedError` if the principal could not add it, or if applying it fails."""
    properties = {"query": query, "all_owners": all_owners}
    unwrap(tenant.preview(AddItem(kind=RULE_KIND, properties=properties), principal))
    rule = RetentionRule("", "preview", query, rule_principal(principal.id, all_owners=all_owners))
    items, position, is_exact = find_first_items(tenant, rule)
    if not items:
        return RulePreview((), 0, True)
    forget_batch(tenant.preview, rule, items, position)
    count = len(items)
    if pattern and not is_exact:
        total = unwrap(run(tenant, f"{pattern} RETURN count(m)", {}, rule.principal)).rows[0][0]
        assert isinstance(total, int)
        count, is_exact = total, True
    return RulePreview(items, count, is_exact)
