"""Load the fields of calls, and the calls of streams and events."""

from collections import defaultdict
from collections.abc import Mapping, Sequence

import numpy as np

from engine.database.read.read_view import ReadView
from engine.model.calls import is_call
from engine.model.state import ItemState
from memql.catalog.catalog import CALL_KIND, CALL_WROTE
from server.graphql.connections.related import load_pages
from server.graphql.connections.response_builder import ResponseBuilder, ValueLookup
from server.graphql.execution.selection import RequestedField, nested_fields
from server.graphql.types.calls import CallWrite
from server.graphql.types.nodes import CallPart, Item

_PARTS = {"question": CallPart.QUESTION, "callEvent": CallPart.CALL, "resultEvent": CallPart.RESULT}


def load_calls(builder: ResponseBuilder, parents: Sequence[ItemState], field: RequestedField) -> ValueLookup:
    """Load a page of calls for each stream or event."""
    view = builder.view
    events = [state.root for state in parents if state.kind == "Event"]
    part = field.arguments.get("part")

    calls = _find_event_calls(view, events, CallPart(part) if part else None)
    calls |= {state.root: _find_stream_calls(view, state.root) for state in parents if state.kind == "Stream"}
    return load_pages(builder, calls, field, (CALL_KIND,))


def _find_stream_calls(view: ReadView, stream: int) -> list[int]:
    versions = view.scope.visible_in_stream(stream, CALL_KIND)
    return _select_calls(view, view.scope.columns.column("root")[versions].tolist())


def _find_event_calls(view: ReadView, events: Sequence[int], part: CallPart | None) -> dict[int, list[int]]:
    steps = view.expand(events, "in", ["DERIVED_FROM"])
    are_calls = view.scope.columns.are_of_kinds(steps.ends, [CALL_KIND])
    roots = set(_select_calls(view, np.unique(steps.ends[are_calls]).tolist()))
    parts = _find_parts(view, view.last_known_items(sorted(roots))) if part else {}

    calls: dict[int, list[int]] = {event: [] for event in events}
    for event, call in sorted(set(zip(steps.origins.tolist(), steps.ends.tolist(), strict=True))):
        if call in roots and (part is None or parts[call].get(part) == event):
            calls[event].append(call)
    return calls


def _select_calls(view: ReadView, roots: list[int]) -> list[int]:
    """Leave out the items of a tenant's own kind with the same name."""
    catalog = view.catalog
    if not (catalog.open or catalog.was_open or catalog.is_declared(CALL_KIND)):
        return roots
    return [state.root for state in view.last_known_items(roots) if is_call(state)]


def _find_parts(view: ReadView, calls: Sequence[ItemState]) -> dict[int, dict[CallPart, int]]:
    """Return the roots of the events of each call. The events aren't read, since a result may have megabytes."""
    steps = view.expand([call.root for call in calls], "out", ["DERIVED_FROM"])
    are_events = view.scope.columns.are_of_kinds(steps.ends, ["Event"])
    sources: dict[int, set[int]] = defaultdict(set)
    for call_root, event in zip(steps.origins[are_events].tolist(), steps.ends[are_events].tolist(), strict=True):
        sources[call_root].add(event)

    # The key of a call begins with the ID of its own event.
    event_ids = {call.root: str(call.properties.get("external_key")).partition("/")[0] for call in calls}
    event_roots = view.index.item_roots(set(event_ids.values()))

    parts: dict[int, dict[CallPart, int]] = {call.root: {} for call in calls}
    for call in calls:
        own_event = event_roots.get(event_ids[call.root], 0)
        events = sources[call.root]
        if own_event not in events:
            continue
        parts[call.root][CallPart.CALL] = own_event
        if min(events) < own_event:
            parts[call.root][CallPart.QUESTION] = min(events)
        if "result" in call.properties:
            parts[call.root][CallPart.RESULT] = max(events)
    return parts


def load_event(builder: ResponseBuilder, parents: Sequence[ItemState], field: RequestedField) -> ValueLookup:
    """Load the question of each call, its own event or that of its result."""
    part = _PARTS[field.name]
    roots = {call: parts[part] for call, parts in _find_parts(builder.view, parents).items() if part in parts}
    events = builder.items_by_root(roots.values(), field.inner)
    return lambda state: events.get(roots.get(state.root, 0))


def load_writes(builder: ResponseBuilder, parents: Sequence[ItemState], field: RequestedField) -> ValueLookup:
    view = builder.view
    steps = view.expand(sorted({state.root for state in parents}), "out", [CALL_WROTE])
    written: dict[int, list[tuple[int, int]]] = defaultdict(list)
    for relation in view.relations(np.sort(steps.rows).tolist()):
        version = relation.properties.get("written_version")
        if isinstance(version, int):
            written[relation.source].append((relation.target, version))

    keys = [key for own in written.values() for key in own]
    current = builder.items_by_root((root for root, _ in keys), nested_fields(field.inner, "current"))
    after = _load_versions(builder, keys, nested_fields(field.inner, "after"))
    before = _load_versions(builder, [(root, n - 1) for root, n in keys], nested_fields(field.inner, "before"))
    return lambda state: [
        CallWrite(current=current[root], before=before.get((root, version - 1)), after=after.get((root, version)))
        for root, version in written.get(state.root, ())
    ]


def _load_versions(
    builder: ResponseBuilder, keys: Sequence[tuple[int, int]], fields: Sequence[RequestedField]
) -> Mapping[tuple[int, int], Item]:
    """Return the versions that the caller may see, by root and number."""
    scope = builder.view.scope
    _, dense_ids = scope.columns.versions(np.unique(np.array([root for root, _ in keys], np.int64)), scope.position)
    dense_ids = dense_ids[scope.accessible_mask[dense_ids]]

    roots = scope.columns.column("root")[dense_ids].tolist()
    numbers = scope.columns.column("version")[dense_ids].tolist()
    versions = dict(zip(zip(roots, numbers, strict=True), dense_ids.tolist(), strict=True))
    found = {key: versions[key] for key in keys if key in versions}
    return dict(zip(found, builder.items(builder.view.items(list(found.values())), fields), strict=True))
