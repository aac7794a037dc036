"""List the grants that a principal has made or received, and the items that one of them shares."""

import numpy as np

from engine.database.projections.columns.version_columns import Mask, Numbers
from engine.database.read.read_view import ReadView
from engine.model.grant import read_grant
from engine.model.state import ItemState
from memql.catalog.kinds import GRANT_KIND, RESPONSE_KIND, SHAREABLE_KINDS


def find_grants(view: ReadView, *, is_received: bool | None, is_pending: bool | None = None) -> Numbers:
    """Return the roots of the visible grants: those of other owners, or the principal's own, or with None both."""
    grants = view.items(np.flatnonzero(view.scope.visible_of_kinds(GRANT_KIND)))
    roots = [
        grant.root
        for grant in grants
        if view.catalog.is_built_in(grant.kind, grant.id)
        and is_received in (None, view.is_granted(grant))
        and is_pending in (None, awaits_acceptance(view, grant))
    ]
    return np.array(roots, np.int64)


def awaits_acceptance(view: ReadView, grant: ItemState) -> bool:
    """Return whether the principal has yet to accept a grant. Its owner isn't told."""
    return view.is_granted(grant) and view.grants.is_pending(grant.root, view.scope.principal, view.now)


def find_blocks(view: ReadView) -> Numbers:
    """Return the roots of the visible responses that block an owner."""
    items = view.items(np.flatnonzero(view.scope.visible_of_kinds(RESPONSE_KIND)))
    responses = (item for item in items if view.catalog.is_built_in(item.kind, item.id))
    return np.array([each.root for each in responses if each.properties.get("blocked_owner")], np.int64)


def find_shared_items(view: ReadView, grant: ItemState) -> Numbers:
    """Return the visible memories and facts that a grant shares now, by ascending dense id; none if it has ended."""
    if not view.grants.is_in_force(grant.dense, grant.root, view.now) or awaits_acceptance(view, grant):
        return np.empty(0, np.int64)
    versions = view.grants.select(read_grant(grant, grant.born), view.index)
    versions = versions[versions < view.scope.count]
    shared: Numbers = versions[view.scope.visible_of_kinds(*SHAREABLE_KINDS)[versions]]
    return shared


def find_facts_without_memory(view: ReadView, items: Mask) -> Numbers:
    """Return the shared facts among these items that no shared memory among them tells: none is a source of the fact,
    or has a source in common with it."""
    scope, column = view.scope, view.adjacency.column
    facts, memories = (scope.select_granted(scope.of_kinds(items, kind)) for kind in ("Fact", "Memory"))
    if not len(facts) or not len(memories):
        return facts
    fact_roots, memory_roots = (scope.columns.column("root")[versions] for versions in (facts, memories))
    # The events are usually private, so `view.expand` doesn't lead to them.
    rows = view.adjacency.rows_at(np.union1d(fact_roots, memory_roots))
    rows = rows[column("kind")[rows] == scope.columns.codes.get("DERIVED_FROM", -1)]
    rows = rows[scope.matches_position(column("born")[rows], column("died")[rows])]
    derived, sources = column("source")[rows], column("target")[rows]
    quoted = np.union1d(memory_roots, sources[np.isin(derived, memory_roots)])
    remaining: Numbers = facts[~np.isin(fact_roots, derived[np.isin(sources, quoted)])]
    return remaining
