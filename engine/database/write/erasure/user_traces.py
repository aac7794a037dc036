"""Find the shared nodes that tell of a user who is erased, and that aren't theirs to take along."""

from collections.abc import Iterator

import numpy as np

from engine.database.projections.columns.version_columns import SHARED_AUDIENCE, Mask, Numbers, isin_codes
from engine.database.write.erasure.stored_items import StoredItems
from engine.model.events import ItemRecorded, RelationRecorded, StatementExecuted
from engine.model.permissions import belongs_to_organization, find_types
from engine.model.references import DOMAINS
from engine.model.tombstones import LEFT_STATE
from memql.catalog.kinds import WORK_KINDS
from memql.types.values import Value


def find_user_traces(data: StoredItems, user: str) -> set[int]:
    """Return the nodes, goals and tasks of the organization and of teams that have the user's ID as their assignee or
    in a field with `@user` or `@caller`, or that the user has created or given a text. Their history counts too."""
    if data.columns.has_copies:  # The home names them.
        return set()
    audiences = [SHARED_AUDIENCE, *data.columns.find_codes(data.columns.team_owners)]
    versions = data.columns.by_audience.find(audiences, len(data.erased_mask))
    versions = versions[_are_shared_nodes(data, versions) & ~data.columns.column("erased")[versions]]
    if not len(versions):
        return set()
    return {*_find_nodes_with_id(data, versions, user), *_find_written_nodes(data, versions, user)}


def find_created_for_organization(data: StoredItems, roots: Numbers) -> Numbers:
    """Return those of a user's items that are the organization's records. Stored shared nodes of a mutation with
    `writeAs` can have its caller as their owner."""
    roots = roots[_are_shared_nodes(data, roots)]
    is_marked = np.isin(roots, np.fromiter(data.columns.state.get(LEFT_STATE, {}), np.int64))
    if not data.rules.staff_mutations:
        return roots[is_marked]

    positions = data.columns.column("born")[roots]
    by_mutations = [position for position in np.unique(positions).tolist() if _is_by_staff_mutation(data, position)]
    nodes = data.items(roots[np.isin(positions, by_mutations)]).values()
    records = [it.root for it in nodes if belongs_to_organization(data.catalog, data.rules, it.kind, it.labels)]
    return roots[is_marked | np.isin(roots, records)]


def _is_by_staff_mutation(data: StoredItems, position: int) -> bool:
    events = (event for event in data.record(position).other_events if isinstance(event, StatementExecuted))
    return any(event.statement in data.rules.staff_mutations for event in events)


def _are_shared_nodes(data: StoredItems, versions: Numbers) -> Mask:
    columns = data.columns
    is_public = columns.column("domain")[versions] == DOMAINS.index("organization")
    is_of_team = isin_codes(columns.column("owner")[versions], columns.find_codes(columns.team_owners))
    is_node = columns.are_of_kinds(versions, WORK_KINDS)
    if data.catalog.types.nodes:
        is_node |= data.are_of_own_kind(versions)
    is_shared: Mask = (is_public | is_of_team) & is_node
    return is_shared


def _find_nodes_with_id(data: StoredItems, versions: Numbers, user: str) -> Iterator[int]:
    fields = {(node.name, node.user_property) for node in data.rules.summary.nodes if node.user_property}
    fields |= {(node.label, it.name) for node in data.catalog.types.nodes for it in node.properties if it.is_caller}
    if data.are_of_kind(versions, "Task").any():
        fields.add(("Task", "assignee"))

    for label, name in sorted(fields):
        candidates = np.intersect1d(data.find_by_property(name, user), versions)
        for node in data.index.items(candidates.tolist()).values():
            # An `ID` may be stored as a number.
            if label in (node.kind, *node.labels) and str(node.properties.get(name, "")) == user:
                yield node.root


def _find_written_nodes(data: StoredItems, versions: Numbers, user: str) -> Iterator[int]:
    columns = data.columns
    others = versions[columns.column("owner")[versions] != columns.codes.get(user, -1)]
    is_included = np.zeros(len(data.erased_mask), np.bool_)
    is_included[columns.column("root")[others]] = True

    sources, targets = data.relation_column("source"), data.relation_column("target")
    rows = np.flatnonzero(np.maximum(sources, targets) < len(is_included))
    has_included_ends = is_included[sources[rows]] & is_included[targets[rows]]
    rows = rows[has_included_ends]
    positions = np.union1d(columns.column("born")[others], data.relation_column("born")[rows])

    for position in data.positions_of_actor(positions, user):
        for event in data.record(position).events:
            if isinstance(event, ItemRecorded) and is_included[event.root] and _adds_words(data, event):
                yield event.root
            elif isinstance(event, RelationRecorded) and is_included[[event.source, event.target]].all():
                yield from [event.source] if any(map(_is_text, event.properties.values())) else ()


def _adds_words(data: StoredItems, version: ItemRecorded) -> bool:
    """A lower stock or another status says nothing of the caller, and would hide the few nodes that do."""
    if version.erased or not version.previous:
        return not version.erased

    previous = data.index.items([version.previous])[version.previous].properties
    types = find_types(data.catalog, version.kind, version.labels)
    enums = {field.name for type_ in types for field in type_.properties if field.value.choices}
    enums |= {"status"} if version.kind in WORK_KINDS else set()
    changed = (value for name, value in version.properties.items() if name not in enums and value != previous.get(name))
    return any(map(_is_text, changed))


def _is_text(value: Value) -> bool:
    return any(map(_is_text, value)) if isinstance(value, list) else isinstance(value, str | dict)
