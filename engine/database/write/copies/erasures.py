"""Repeat an erasure of the home in a partition, whose private items may quote what it erases."""

from collections import defaultdict
from collections.abc import Sequence, Set
from dataclasses import replace

import numpy as np

from engine.database.projections.columns.version_columns import Numbers
from engine.database.write.decide.decision import DecisionView
from engine.database.write.decide.staged_view import StagedView
from engine.database.write.erasure.answers import list_texts
from engine.database.write.erasure.decision import create_events
from engine.database.write.erasure.plan import ReducedItem
from engine.database.write.erasure.planner import plan_consequences
from engine.database.write.erasure.stored_items import StoredItems
from engine.model.erased_content import remove_values
from engine.model.events import Event, ItemErased, RelationsErased, VersionsErased
from engine.model.state import ItemState


def complete_erasure(view: DecisionView, data: StoredItems, events: Sequence[Event]) -> list[Event]:
    """Return the home's events with the positions at which this journal has their content, and then those that erase
    what private items have taken from it. `view` is the state before them."""
    result = StagedView(view, events)
    roots = np.array([event.root for event in events if isinstance(event, ItemErased)], np.int64)
    by_root: defaultdict[int, list[VersionsErased]] = defaultdict(list)
    for event in (event for event in events if isinstance(event, VersionsErased)):
        by_root[event.root].append(event)
    reduced = [_describe_reduction(data, result.item_by_root(root), own) for root, own in by_root.items()]
    proposals = _find_accepted_proposals(data, {event.id for event in events if isinstance(event, ItemErased)})
    relations = np.array([root for it in events if isinstance(it, RelationsErased) for root in it.roots], np.int64)

    plan = plan_consequences(data, np.concatenate([roots, proposals]), reduced, relations)
    plan = replace(plan, relations=np.union1d(plan.relations, relations))
    copied = (
        replace(event, positions=view.content_positions(event.root))
        if isinstance(event, ItemErased | VersionsErased)
        else event
        for event in events
        if not isinstance(event, RelationsErased)
    )
    return [*copied, *create_events(result, data, plan, "")]


def _find_accepted_proposals(data: StoredItems, ids: Set[str]) -> Numbers:
    """Return the private proposals whose acceptance wrote one of these items at home: they have the same content."""
    columns = data.columns
    revisions = np.flatnonzero(columns.column("version") > 1)
    roots = columns.column("root")[columns.remove_copies(revisions[columns.are_of_kinds(revisions, ["Proposal"])])]
    results = {root: proposal.properties.get("results") for root, proposal in data.items(np.unique(roots)).items()}
    return np.array([root for root, it in results.items() if isinstance(it, list) and ids & {*map(str, it)}], np.int64)


def _describe_reduction(data: StoredItems, item: ItemState, events: Sequence[VersionsErased]) -> ReducedItem:
    """Return what an item of the home loses by these events. `item` is the version that it has afterwards."""
    lost_values: set[str] = set()
    for event in events:
        for version in data.index.items(event.versions).values():
            remaining = remove_values(version.properties, event.values) if event.values else item.properties
            for name, value in version.properties.items():
                lost_values |= set(list_texts([value])) - set(list_texts([remaining.get(name)]))
    return ReducedItem(item, (), tuple(sorted(lost_values)), item.properties, item.labels, item.root)
