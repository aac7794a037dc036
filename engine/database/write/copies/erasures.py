"""Repeat an erasure of the home in a partition, whose private items may quote what it erases."""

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
from engine.model.events import Event, ItemErased, RelationsErased, VersionsErased


def complete_erasure(view: DecisionView, data: StoredItems, events: Sequence[Event]) -> list[Event]:
    """Return the home's events with the positions at which this journal has their content, and then those that erase
    what private items have taken from it. `view` is the state before them."""
    result = StagedView(view, events)
    roots = np.array([event.root for event in events if isinstance(event, ItemErased)], np.int64)
    reduced = [_describe_reduction(result, data, event) for event in events if isinstance(event, VersionsErased)]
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


def _describe_reduction(result: DecisionView, data: StoredItems, event: VersionsErased) -> ReducedItem:
    """Return what an item of the home loses, from its erased versions and the one that it has afterwards."""
    item = result.item_by_root(event.root)
    versions = data.index.items(event.versions).values()
    erased_values = {text for version in versions for text in list_texts(version.properties.values())}
    lost_values = tuple(sorted(erased_values - set(list_texts(item.properties.values()))))
    return ReducedItem(item, event.versions, lost_values, item.properties, item.labels, item.root)
