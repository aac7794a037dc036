"""Link the memories and facts that searches return together, if `limits.linked_hits` is set."""

from collections.abc import Iterable, Mapping
from itertools import combinations, islice

import numpy as np

from engine.database.projections.columns.grants import Grants
from engine.database.read.read_view import ReadView
from engine.memory.lifecycle.retention.learning import strengthen_relations
from engine.model.commands import Principal, RecordUse
from engine.model.state import ItemState
from memql.catalog.catalog import RETRIEVED_WITH


def pair_hits(principal: Principal, hits: Iterable[ItemState], first: int) -> list[tuple[str, str]]:
    """Return the pairs of ids to link among the first hits of a search, each with the older item first."""
    own = {hit.root: hit for hit in islice(hits, first) if hit.kind in ("Memory", "Fact") and principal.owns(hit.owner)}
    pairs = combinations((own[root] for root in sorted(own)), 2)
    return [(source.id, target.id) for source, target in pairs if _can_link(source, target)]


def _can_link(source: ItemState, target: ItemState) -> bool:
    """Return whether both are current and private to one owner: a link tells its readers what was searched for."""
    is_private = source.owner == target.owner and "organization" not in (source.domain, target.domain)
    return is_private and not any(end.retired or end.erased for end in (source, target))


def plan_links(view: ReadView, grants: Grants, pairs: Mapping[tuple[str, str], int]) -> RecordUse | None:
    """Return the command that adds these counts to the links between pairs of ids; None if none can be linked."""
    if view.catalog.is_declared(RETRIEVED_WITH):
        return None
    items = {id_: item for id_ in {id_ for pair in pairs for id_ in pair} if (item := view.index.item(id_))}
    sharers = {owner for owner in {item.owner for item in items.values()} if grants.count_in_force(owner, view.now)}
    # The link of an item that is not valid now would not be found, and be created again.
    versions = view.scope.visible_versions(np.array([item.root for item in items.values()], np.int64))
    items = {
        item.id: item
        for item, dense in zip(items.values(), versions, strict=True)
        if dense and item.owner not in sharers
    }
    counts = {
        (items[source].root, items[target].root): count
        for (source, target), count in pairs.items()
        if source in items and target in items and _can_link(items[source], items[target])
    }
    if not counts:
        return None
    by_root = {item.root: item for item in items.values()}
    return RecordUse(items=(), relations=tuple(strengthen_relations(view, RETRIEVED_WITH, counts, by_root)))
