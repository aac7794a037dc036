"""The nested fields of items that need a read of their own, each with the function that loads it for all items of a
level."""

import dataclasses
from collections.abc import Mapping, Sequence
from typing import Any

import numpy as np

from engine.database.journal import provenance
from engine.database.projections.columns.version_columns import isin_codes
from engine.database.read import authors
from engine.database.read.activation import read_activation
from engine.database.read.lookup import find_items
from engine.database.read.restatements import find_restatements
from engine.database.read.work_progress import compute_progress
from engine.memory.forgetting.item_sentences import ItemSentences
from engine.model.principal import CONSOLIDATION_ID
from engine.model.state import ItemState
from memql.catalog.captions import Caption, find_caption
from memql.catalog.kinds import REJECTION_REASONS, RUN_KIND
from server.graphql.connections import answers, calls, grants, related
from server.graphql.connections.doubts import load_doubts
from server.graphql.connections.lineage import load_lineage
from server.graphql.connections.profiles import load_profiles
from server.graphql.connections.response_builder import FieldLoader, ResponseBuilder, ValueLookup, change_fields
from server.graphql.connections.tracked_items import load_periods, load_sentences
from server.graphql.execution.selection import RequestedField
from server.graphql.types.nodes import Change, Item, Provenance, RunCounts, Usage, list_rejected_facts
from server.graphql.types.scalars import Timestamp


def _history(builder: ResponseBuilder, parents: Sequence[ItemState], field: RequestedField) -> ValueLookup:
    scope = builder.view.scope
    _, dense_ids = scope.columns.versions(np.array(sorted({state.root for state in parents}), np.int64), scope.position)
    dense_ids = dense_ids[scope.accessible_mask[dense_ids]]
    states = builder.view.items(dense_ids)
    versions: dict[int, list[Item]] = {}
    for state, item in zip(states, builder.items(states, field.inner), strict=True):
        versions.setdefault(state.root, []).append(item)
    return lambda state: versions[state.root]


def _captions(builder: ResponseBuilder, parents: Sequence[ItemState], field: RequestedField) -> ValueLookup:
    def find(state: ItemState) -> Caption:
        return find_caption(builder.view.catalog, state.kind, state.labels, state.properties)

    if field.name == "captionProperty":
        return lambda state: find(state).property_name or None
    if field.name == "isCaptionKey":
        return lambda state: find(state).is_key
    return lambda state: find(state).text


def _streams(builder: ResponseBuilder, parents: Sequence[ItemState], field: RequestedField) -> ValueLookup:
    streams = builder.items_by_root((state.stream for state in parents if state.stream), field.inner)
    return lambda state: streams.get(state.stream)


def _stream_activity(builder: ResponseBuilder, parents: Sequence[ItemState], field: RequestedField) -> ValueLookup:
    activity = builder.stream_activity
    if field.name == "eventCount":
        return lambda state: int(activity.event_count[state.root])
    times = activity.first_event_at if field.name == "firstEventAt" else activity.last_event_at
    return lambda state: Timestamp(int(times[state.root])) if activity.event_count[state.root] else None


def _replied_events(builder: ResponseBuilder, parents: Sequence[ItemState], field: RequestedField) -> ValueLookup:
    ids = {id_ for state in parents if isinstance(id_ := state.properties.get("reply_to"), str)}
    states = find_items(builder.view, ids)
    events = dict(zip(states, builder.items(list(states.values()), field.inner), strict=True))
    return lambda state: events.get(str(state.properties.get("reply_to")))


def load_sources(builder: ResponseBuilder, parents: Sequence[ItemState], field: RequestedField) -> ValueLookup:
    """Load the events from which each parent is derived, directly or indirectly, in the order of recording."""
    sources = builder.view.sources(state.root for state in parents)
    events = {state.root: state for source_states in sources.values() for state in source_states}
    event_items = dict(zip(events, builder.items(list(events.values()), field.inner), strict=True))
    return lambda state: [event_items[event.root] for event in sources.get(state.root, ())]


def _provenance(builder: ResponseBuilder, parents: Sequence[ItemState], field: RequestedField) -> ValueLookup:
    changes = authors.read_creations(builder.view, parents)
    derived_from: dict[int, list[Item]] = {}
    for derived_field in (each for each in field.inner if each.name == "derivedFrom"):
        steps = builder.view.expand([state.root for state in parents], "out", ["DERIVED_FROM"])
        items = builder.items_by_root(steps.ends.tolist(), derived_field.inner)
        for origin, end in zip(steps.origins.tolist(), steps.ends.tolist(), strict=True):
            derived_from.setdefault(origin, []).append(items[end])
    runs = _load_runs(builder, list(changes.values()), [each for each in field.inner if each.name == "run"])
    return lambda state: Provenance(
        **change_fields(changes[state.dense]),
        derived_from=derived_from.get(state.root, []),
        run=runs.get(changes[state.dense].position),
    )


def _load_runs(
    builder: ResponseBuilder, changes: Sequence[provenance.VersionChange], fields: Sequence[RequestedField]
) -> Mapping[int, Any]:
    """Return the run to which each change of consolidation belongs, by the position of the change: the last one that
    started before it."""
    scope = builder.view.scope
    runs = np.flatnonzero(scope.of_kinds(scope.accessible_mask, RUN_KIND)) if fields else np.empty(0, np.int64)
    runs = runs[scope.columns.column("version")[runs] == 1]
    starts = scope.columns.column("born")[runs]
    run_indexes = {
        change.position: int(np.searchsorted(starts, change.position)) - 1
        for change in changes
        if change.actor == CONSOLIDATION_ID
    }
    items: dict[int, Item] = {}
    for field in fields:
        states = builder.view.items(runs[sorted({index for index in run_indexes.values() if index >= 0})].tolist())
        items = dict(zip((state.dense for state in states), builder.items(states, field.inner), strict=True))
    return {position: items.get(int(runs[index])) for position, index in run_indexes.items() if index >= 0}


def _run_counts(builder: ResponseBuilder, parents: Sequence[ItemState], field: RequestedField) -> ValueLookup:
    def count(state: ItemState) -> RunCounts:
        values = builder.view.state_values(state.root)
        names = (each.name for each in dataclasses.fields(RunCounts) if each.name != "rejected_facts")
        rejected = list_rejected_facts(
            {reason: values.get(f"run_rejected_{reason}", 0) for reason in REJECTION_REASONS}
        )
        return RunCounts(**{name: int(values.get(f"run_{name}", 0)) for name in names}, rejected_facts=rejected)

    return count


def _usage(builder: ResponseBuilder, parents: Sequence[ItemState], field: RequestedField) -> ValueLookup:
    def read(state: ItemState) -> Usage:
        values = builder.view.state_values(state.root)
        accessed_at = values.get("accessed_at")
        return Usage(
            search_count=int(values.get("access_count", 0)),
            last_found_at=None if accessed_at is None else Timestamp(int(accessed_at)),
            **{name: int(values.get(name, 0)) for name in ("cite_count", "helpful_count", "wrong_count")},
            activation=read_activation(builder.view, state.root),
        )

    return read


def load_told_facts(builder: ResponseBuilder, parents: Sequence[ItemState], field: RequestedField) -> ValueLookup:
    """Load the facts that were derived from the same events as each parent, also those that are no longer valid."""
    facts = find_told_facts(builder, parents)
    items = builder.items_by_root((root for roots in facts.values() for root in roots), field.inner)
    return lambda state: [items[root] for root in facts.get(state.root, ())]


def find_told_facts(builder: ResponseBuilder, parents: Sequence[ItemState]) -> Mapping[int, Sequence[int]]:
    """Return the roots of the facts that `load_told_facts` loads, by the root of the parent."""
    sources = builder.view.sources(state.root for state in parents)
    event_roots = sorted({event.root for events in sources.values() for event in events})
    facts_by_event = find_derived_items(builder, event_roots, ["Fact"])
    return {
        parent: sorted({root for event in events for root in facts_by_event.get(event.root, ())} - {parent})
        for parent, events in sources.items()
    }


def _derived_items(builder: ResponseBuilder, parents: Sequence[ItemState], field: RequestedField) -> ValueLookup:
    kinds = builder.check_kinds(field.arguments.get("kinds"))
    except_kinds = builder.check_kinds(field.arguments.get("except_kinds"))
    roots = find_derived_items(builder, [state.root for state in parents], kinds, except_kinds)
    items = builder.items_by_root((root for derived_roots in roots.values() for root in derived_roots), field.inner)
    return lambda state: [items[root] for root in sorted(roots.get(state.root, ()))]


def find_derived_items(
    builder: ResponseBuilder, roots: Sequence[int], kinds: Sequence[str], except_kinds: Sequence[str] = ()
) -> dict[int, set[int]]:
    """Return the items of these kinds (all kinds, if empty) that were derived from each identity, also those that are
    no longer valid, but without forgotten ones."""
    view, columns = builder.view, builder.view.scope.columns
    steps = view.expand(roots, "in", ["DERIVED_FROM"], include_retired_sources=True)
    versions = view.scope.last_known_versions(steps.ends)
    is_included = columns.column("died")[versions] > view.position
    if kinds:
        is_included &= isin_codes(columns.column("kind")[versions], [columns.codes.get(kind, -1) for kind in kinds])
    if except_kinds:
        is_included &= ~columns.are_of_kinds(versions, except_kinds)
    derived_roots: dict[int, set[int]] = {}
    for root, derived_root in zip(steps.origins[is_included].tolist(), steps.ends[is_included].tolist(), strict=True):
        derived_roots.setdefault(root, set()).add(derived_root)
    return derived_roots


def _restatements(builder: ResponseBuilder, parents: Sequence[ItemState], field: RequestedField) -> ValueLookup:
    restatements = find_restatements(builder.view, [state.root for state in parents])
    states = {state.root: state for own in restatements.values() for state in own}
    items = dict(zip(states, builder.items(list(states.values()), field.inner), strict=True))
    return lambda state: [items[each.root] for each in restatements.get(state.root, ())]


def _echoes(builder: ResponseBuilder, parents: Sequence[ItemState], field: RequestedField) -> ValueLookup:
    finder = ItemSentences(builder.view)
    echoes = {state.root: {memory.root: memory for memory, _ in finder.find_echoes(state)} for state in parents}
    states = {root: state for own in echoes.values() for root, state in own.items()}
    items = dict(zip(states, builder.items(list(states.values()), field.inner), strict=True))
    return lambda state: [items[root] for root in sorted(echoes[state.root])]


def _retirement(builder: ResponseBuilder, parents: Sequence[ItemState], field: RequestedField) -> ValueLookup:
    changes = authors.read_endings(builder.view, parents)
    return lambda state: Change(**change_fields(changes[state.dense])) if state.dense in changes else None


def _progress(builder: ResponseBuilder, parents: Sequence[ItemState], field: RequestedField) -> ValueLookup:
    progress = compute_progress(builder.view, parents)
    return lambda state: progress.get(state.root)


FIELD_LOADERS: Mapping[str, FieldLoader] = {
    "answers": answers.load_answers,
    "blockedBy": related.blocked_by,
    "callEvent": calls.load_event,
    "calls": calls.load_calls,
    "citesNothing": answers.load_cites_nothing,
    "context": related.stream_context,
    "contradictedBy": related.related_items("CONTRADICTS", "in"),
    "derivedItems": _derived_items,
    "echoes": _echoes,
    "entities": related.related_items("MENTIONS", "out", "Entity"),
    "counts": _run_counts,
    "eventCount": _stream_activity,
    "facts": related.incoming_page("SUBJECT", "Fact"),
    "firstEventAt": _stream_activity,
    "givenItems": answers.load_given_items,
    "goal": related.related_item("PART_OF", "Goal"),
    "history": _history,
    "lastEventAt": _stream_activity,
    "lineage": load_lineage,
    "mentions": related.incoming_page("MENTIONS"),
    "milestones": related.related_items("PART_OF", "in", "Goal"),
    "objectEntity": related.fact_entity("OBJECT"),
    "outdated": answers.load_outdated,
    "periods": load_periods,
    "possiblyOutdatedBy": load_doubts,
    "produced": related.related_items("DERIVED_FROM", "in"),
    "profile": load_profiles,
    "progress": _progress,
    "provenance": _provenance,
    "question": calls.load_event,
    "relationCounts": related.relation_counts,
    "relations": related.relations,
    "replyTo": _replied_events,
    "restatements": _restatements,
    "resultEvent": calls.load_event,
    "retirement": _retirement,
    "awaitsAcceptance": grants.load_awaits_acceptance,
    "sentences": load_sentences,
    "caption": _captions,
    "captionProperty": _captions,
    "isCaptionKey": _captions,
    "sharedBy": grants.load_shared_by,
    "sharedItems": grants.load_shared_items,
    "sharedStream": grants.load_shared_streams,
    "similar": related.similar,
    "sources": load_sources,
    "stream": _streams,
    "subject": related.fact_entity("SUBJECT"),
    "supportedBy": related.related_items("SUPPORTS", "in"),
    "tasks": related.related_items("PART_OF", "in", "Task"),
    "usage": _usage,
    "uses": related.related_items("USES", "out"),
    "writes": calls.load_writes,
}
