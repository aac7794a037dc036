"""Erase what a retention rule has forgotten, once its period of grace is over.

The journal says what is due: such a rule names itself in the reason of each item that it forgets. So an item that was
brought back is not erased, and removing the rule cancels its pending erasures.

A rule can't forget an event or an answer that was already forgotten or has expired. It finds those in the history:
otherwise the very chats that a user wanted gone would be stored for ever. Other kinds are left, since merging and
compression forget them while their content lives on in an item that would be erased with them.
"""

from collections.abc import Iterator
from dataclasses import replace
from itertools import count

import numpy as np

from engine.lifecycle.retention.rules import RetentionRule, limit_rows
from engine.model.commands import RETENTION_ID, EraseItem
from engine.model.events import ItemRetired
from engine.query.queries import collect_items, compile_cached, execute
from engine.read.read_options import ReadOptions
from engine.read.read_view import ReadView
from engine.refusals import unwrap
from engine.tenant_interface import TenantInterface
from engine.text.time_expressions import DAY
from memql.catalog.catalog import ANSWER_KIND
from memql.errors import Refusal


def find_due_items(tenant: TenantInterface, rule: RetentionRule) -> list[str]:
    """Return the ids of the items whose period of grace is over."""
    return list(dict.fromkeys(id_ for ids in _find_due_groups(tenant, rule) for id_ in ids))


def _find_due_groups(tenant: TenantInterface, rule: RetentionRule) -> Iterator[list[str]]:
    """Yield what the rule forgot before running its query, whose failure must not hold up those erasures."""
    if rule.erase_after_days:
        cutoff = tenant.clock.now() - rule.erase_after_days * DAY
        yield _find_forgotten_items(tenant, rule, tenant.position_at(cutoff))
        yield list(dict.fromkeys(_find_ended_events(tenant, rule, cutoff)))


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


def _find_ended_events(tenant: TenantInterface, rule: RetentionRule, cutoff: int) -> Iterator[str]:
    """Yield the events and answers that the rule would have forgotten by `cutoff`, had they not ended before."""
    compiled = compile_cached(f"WITH HISTORY {rule.query}", tenant.catalog)
    if isinstance(compiled, Refusal):  # The query names a time of its own, or has a path that the history lacks.
        return
    size = tenant.limits.retention_items
    with tenant.read_view(
        rule.principal, ReadOptions(stores=compiled.required_stores, at_least=tenant.position)
    ) as view:
        if not (ended := _select_ended_events(view, rule, cutoff)):
            return
        # Erased versions stay in the history, and each run would read more of them.
        scope = view.scope
        withheld = np.union1d(scope.shared.withheld, np.flatnonzero(scope.columns.column("erased", scope.count)))
        unerased = replace(view, scope=replace(scope, shared=replace(scope.shared, withheld=withheld)))
        for skip in count(0, size):
            rows = unwrap(execute(unerased, limit_rows(compiled, size, skip), {}, now=cutoff, clock=tenant.clock)).rows
            yield from (item.id for row in rows for item in collect_items([row]) if item.dense in ended)
            if len(rows) < size:
                return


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


def erase_due_items(tenant: TenantInterface, rule: RetentionRule) -> Iterator[int]:
    """Erase the due items with what was derived from them alone. Yield the number of items of each record."""
    size = tenant.limits.retention_items
    for ids in _find_due_groups(tenant, rule):
        for start in range(0, len(ids), size):
            command = EraseItem(ids=tuple(ids[start : start + size]), reason=f"retention rule: {rule.name}")
            # A record erases at most `limits.erased_items`, and the same command continues with the rest.
            while erased_ids := unwrap(tenant.write_sync(command, rule.principal)).ids:
                yield len(erased_ids)
