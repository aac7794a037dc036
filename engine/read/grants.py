"""List the grants that a principal has made or received, and the items that one of them shares."""

import numpy as np

from engine.model.grant import read_grant
from engine.model.state import ItemState
from engine.projections.columns.visibility import Numbers
from engine.read.read_view import ReadView
from memql.catalog.catalog import GRANT_KIND, SHAREABLE_KINDS


def find_grants(view: ReadView, *, is_received: bool | None) -> Numbers:
    """Return the roots of the visible grants: those of other owners, or the principal's own, or with None both."""
    grants = view.items(np.flatnonzero(view.scope.visible_of_kinds(GRANT_KIND)))
    roots = [
        grant.root
        for grant in grants
        if view.catalog.is_built_in(grant.kind, grant.id) and is_received in (None, view.is_granted(grant))
    ]
    return np.array(roots, np.int64)


def find_shared_items(view: ReadView, grant: ItemState) -> Numbers:
    """Return the visible memories and facts that a grant shares now, by ascending dense id; none if it has ended."""
    if not view.grants.is_in_force(grant.dense, grant.root, view.now):
        return np.empty(0, np.int64)
    versions = view.grants.select(read_grant(grant, grant.born), view.index)
    versions = versions[versions < view.scope.count]
    shared: Numbers = versions[view.scope.visible_of_kinds(*SHAREABLE_KINDS)[versions]]
    return shared
