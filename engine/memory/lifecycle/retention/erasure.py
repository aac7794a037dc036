"""Find what a retention rule has forgotten and erases, once its period of grace is over.

The journal says what is due: such a rule names itself in the reason of each item that it forgets. So an item that was
brought back is not erased, and removing the rule cancels its pending erasures.

A rule can't forget an event or an answer that was already forgotten or has expired. It finds those in the history:
otherwise the very chats that a user wanted gone would be stored for ever. Other kinds are left, since merging and
compression forget them while their content lives on in an item that would be erased with them.
"""

from collections.abc import Iterator
from dataclasses import replace

import numpy as np

from engine.database.query.queries import compile_cached
from engine.database.read.read_options import ReadOptions
from engine.database.read.read_view import ReadView
from engine.database.tenant_interface import TenantInterface
from engine.memory.lifecycle.retention.rules import RetentionRule
from engine.memory.lifecycle.retention.selection import select_versions
from engine.model.commands import RETENTION_ID
from engine.model.events import ItemRetired
from engine.runtime.refusals import RefusedError
from engine.text.time_expressions import DAY
from memql.catalog.catalog import ANSWER_KIND
from memql.errors import Refusal


def find_due_items(tenant: TenantInterface, rule: RetentionRule) -> Iterator[list[str]]:
    """Yield the ids of the items whose period of grace is over. What the rule forgot comes before its query runs, whose
    failure must not hold up those erasures."""
    if rule.erase_after_days:
        cutoff = tenant.clock.now() - rule.erase_after_days * DAY
        yield _find_forgotten_items(tenant, rule, tenant.position_at(cutoff))
        yield from _find_ended_events(tenant, rule, cutoff)


def _find_forgotten_items(tenant: TenantInterface, rule: RetentionRule, last_position: int) -> list[str]:
    """Return what the rule forgot up to a position, and is still forgotten."""
    with tenant.read_view(rule.principal) as view:
        columns = view.scope.columns
        died, first_position = columns.column("died", view.scope.count), columns.column("born")[view.root_of(rule.id)]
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


def _find_ended_events(tenant: TenantInterface, rule: RetentionRule, cutoff: int) -> Iterator[list[str]]:
    """Yield the events and answers that the rule would have forgotten by `cutoff`, had they not ended before."""
    compiled = compile_cached(f"WITH HISTORY {rule.query}", tenant.catalog)
    if isinstance(compiled, Refusal):  # The query names a time of its own, or has a path that the history lacks.
        return
    with tenant.read_view(
        rule.principal, ReadOptions(stores=compiled.required_stores, at_least=tenant.position)
    ) as view:
        if not (ended := _select_ended_events(view, rule, cutoff)):
            return
        # Erased versions stay in the history, and each run would read more of them.
        scope = view.scope
        withheld = np.union1d(scope.shared.withheld, np.flatnonzero(scope.columns.column("erased", scope.count)))
        unerased = replace(view, scope=replace(scope, shared=replace(scope.shared, withheld=withheld)))
        selection = select_versions(tenant, unerased, compiled, cutoff)
        ids = view.index.item_ids(ended.intersection(selection.versions.tolist()))
    yield list(ids.values())
    if selection.limit:
        raise RefusedError(selection.limit)


def _select_ended_events(view: ReadView, rule: RetentionRule, cutoff: int) -> set[int]:
    """Return the last versions of the events and answers that had ended at `cutoff`. There are none for a rule that
    was written or changed later: a mistake in it gets the same period of grace."""
    scope, position, item = view.scope, view.position_at(cutoff), view.item(rule.id)
    if item is None or item.born > position:
        return set()
    kinds = ("Event",) if view.catalog.is_declared(ANSWER_KIND) else ("Event", ANSWER_KIND)
    versions = scope.list_versions(scope.remove_erased(scope.of_kinds(scope.accessible_mask, *kinds)))
    root, born, died, valid_to = (scope.columns.column(name)[versions] for name in ("root", "born", "died", "valid_to"))
    has_ended = (died <= position) | ((valid_to <= cutoff) & (born <= position))
    return set(versions[has_ended & (scope.last_known_versions(root) == versions)].tolist())
