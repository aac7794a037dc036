"""Load the fields of calls, and the calls of streams and events."""

from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace
from typing import NamedTuple

import numpy as np

from engine.database.read.read_view import ReadView
from engine.model.calls import is_call
from engine.model.state import ItemState, RelationState
from memql.catalog.kinds import CALL_KIND, CALL_WROTE
from server.graphql.connections.related import load_pages
from server.graphql.connections.response_builder import ResponseBuilder, ValueLookup
from server.graphql.execution.selection import RequestedField, nested_fields
from server.graphql.types.calls import CallWrite
from server.graphql.types.nodes import CallPart, Item

_PARTS = {"question": CallPart.QUESTION, "callEvent": CallPart.CALL, "resultEvent": CallPart.RESULT}


def load_calls(builder: ResponseBuilder, parents: Sequence[ItemState], field: RequestedField) -> ValueLookup:
    """Load a page of calls for each stream or event."""
    view = builder.view
    if view.catalog.is_own_kind(CALL_KIND):
        # This tenant does without calls, and its own kind lacks the properties that a filter names.
        unfiltered = replace(field, arguments={**field.arguments, "where": None})
        return load_pages(builder, {state.root: () for state in parents}, unfiltered)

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
    """Leave out the items that a program has given this kind in an open catalog."""
    catalog = view.catalog
    if not (catalog.open or catalog.was_open):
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
    """Load the nodes that each call has written, with their versions before and after it."""
    view = builder.view
    steps = view.expand(sorted({state.root for state in parents}), "out", [CALL_WROTE])
    writes = list(_read_writes(view, view.relations(np.sort(steps.rows).tolist())))

    current = builder.items_by_root((each.node for each in writes), nested_fields(field.inner, "current"))
    before = _load_versions(builder, [each.before for each in writes], nested_fields(field.inner, "before"))
    after = _load_versions(builder, [each.after for each in writes], nested_fields(field.inner, "after"))

    by_call: dict[int, list[CallWrite]] = defaultdict(list)
    for each in writes:
        by_call[each.call].append(
            CallWrite(
                current=current[each.node],
                before=before.get(each.before),
                after=after.get(each.after),
                deleted=each.after is None,
            )
        )
    return lambda state: by_call[state.root]


class _Write(NamedTuple):
    """The roots of a call and a node, and the dense IDs of the node's versions."""

    call: int
    node: int
    before: int | None
    after: int | None


def _read_writes(view: ReadView, relations: Sequence[RelationState]) -> Iterator[_Write]:
    columns = view.scope.columns
    nodes = np.unique(np.array([relation.target for relation in relations], np.int64))
    _, dense_ids = columns.versions(nodes, view.position)
    keys = zip(columns.column("root")[dense_ids].tolist(), columns.column("version")[dense_ids].tolist(), strict=True)
    versions = dict(zip(keys, dense_ids.tolist(), strict=True))

    all_writes = view.relations(np.sort(view.expand(nodes, "in", [CALL_WROTE]).rows).tolist())
    last_calls = {(each.target, each.properties.get("written_version")): each.source for each in all_writes}

    for relation in relations:
        node = relation.target
        number = relation.properties.get("written_version")
        if not isinstance(number, int) or (written := versions.get((node, number))) is None:
            continue

        # A deletion makes no version, so it names the one that it has ended. An earlier call may have written that.
        end = columns.column("died")[written]
        successor = versions.get((node, number + 1))
        is_replaced = successor is not None and columns.column("born")[successor] == end
        if end <= relation.born and not is_replaced and last_calls.get((node, number)) == relation.source:
            yield _Write(relation.source, node, written, None)
        else:
            yield _Write(relation.source, node, versions.get((node, number - 1)), written)


def _load_versions(
    builder: ResponseBuilder, dense_ids: Sequence[int | None], fields: Sequence[RequestedField]
) -> Mapping[int | None, Item]:
    """Return the versions that the caller may see."""
    scope = builder.view.scope
    accessible = sorted({dense for dense in dense_ids if dense is not None and scope.accessible_mask[dense]})
    return dict(zip(accessible, builder.items(builder.view.items(accessible), fields), strict=True))
