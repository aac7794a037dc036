"""Erase what a retention rule has forgotten, once its period of grace is over.

The journal says what is due: such a rule names itself in the reason of each item that it forgets. So an item that was
brought back, or forgotten by anybody else, is not erased, and removing the rule cancels its pending erasures.
"""

from collections.abc import Iterator

import numpy as np

from engine.lifecycle.retention.rules import RetentionRule
from engine.model.commands import RETENTION_ID, EraseItem
from engine.model.events import ItemRetired
from engine.refusals import unwrap
from engine.tenant_interface import TenantInterface
from engine.text.time_expressions import DAY


def find_due_items(tenant: TenantInterface, rule: RetentionRule) -> list[str]:
    """Return the ids of the items whose period of grace is over, in the order in which they were forgotten."""
    if not rule.erase_after_days:
        return []
    last_position = tenant.position_at(tenant.clock.now() - rule.erase_after_days * DAY)
    with tenant.read_view(rule.principal) as view:
        columns, count = view.scope.columns, view.scope.count
        died, first_position = columns.column("died")[:count], columns.column("born")[view.root_of(rule.id)]
        versions = np.flatnonzero((died > first_position) & (died <= last_position))
        versions = np.setdiff1d(versions, np.array(list(columns.erased_dense_ids), np.int64))
        versions = versions[view.scope.last_known_versions(columns.column("root")[versions]) == versions]
        forgotten, positions = set(versions.tolist()), np.unique(died[versions]).tolist()
    return [
        event.id
        for record in map(tenant.record, positions)
        if record and record.actor == RETENTION_ID
        for event in record.events
        if isinstance(event, ItemRetired) and event.dense in forgotten and event.reason.endswith(rule.erasure_notice)
    ]


def erase_due_items(tenant: TenantInterface, rule: RetentionRule) -> Iterator[int]:
    """Erase those items with what was derived from them alone. Yield the number of items of each record."""
    ids, size = find_due_items(tenant, rule), tenant.limits.retention_items
    for start in range(0, len(ids), size):
        command = EraseItem(ids=tuple(ids[start : start + size]), reason=f"retention rule: {rule.name}")
        # A record erases at most `limits.erased_items`, and the same command continues with the rest.
        while erased_ids := unwrap(tenant.write_sync(command, rule.principal)).ids:
            yield len(erased_ids)
