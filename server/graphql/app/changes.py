"""Messages for the changes of the nodes of one type, of their relations, and of what a subscription reads of others.

As for all items, a filter is applied before and after the change, and an erasure is sent whatever the filter is. An
erased node has lost its labels, so the subscribers to every type that it may have had get it.
"""

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, replace
from typing import Any

import numpy as np

from engine.database.projections.columns.adjacency import Adjacency
from engine.database.projections.columns.version_columns import Columns
from engine.database.query.item_queries.typed_nodes import find_kinds
from engine.database.query.plan_runner import run_or_refuse
from engine.database.read.authors import find_actor
from engine.database.read.private_changes import are_private, remove_copied_changes
from engine.database.read.read_options import ReadOptions
from engine.database.read.read_view import ReadView
from engine.model.events import ItemErased, MembersChanged, RelationRecorded, RelationRetired, RelationsErased
from engine.model.record_format import Record
from engine.runtime.refusals import RefusedError
from engine.tenant.tenant import Tenant
from memql.compiler import Store
from memql.errors import Refusal, conflict, invalid
from server.graphql.app.affected_nodes import AffectedNodes, ChangedRelation
from server.graphql.app.dependencies import Dependencies
from server.graphql.app.filters import TypedFilterCompiler
from server.graphql.app.loader import NodeLoader
from server.graphql.app.objects import ApiClasses
from server.graphql.app.rows import RowReader
from server.graphql.execution.selection import RequestedField, nested_fields
from server.graphql.subscriptions.items import (
    BATCH_ITEMS,
    RecordedChange,
    change_fields,
    item_changes,
    renumber_changes,
)
from server.graphql.subscriptions.operation_stream import StreamContext
from server.graphql.types.scalars import ChangeAction
from server.typedefs.definitions import NodeType


@dataclass(frozen=True, slots=True)
class NodeFeed:
    """The changes of the nodes that match `where`. `field_name` is the field of `message` that has the node.
    `filtered` is what the filter reads, and `selected` what a message has of the node."""

    api: ApiClasses
    node: NodeType
    where: Any
    message: Any
    field_name: str
    fields: Sequence[RequestedField]
    stores: Sequence[Store]
    filtered: Dependencies
    selected: Dependencies

    def check_access(self, stream: StreamContext, tenant: Tenant) -> Refusal | None:
        # The names of the types suffice. Those of all nodes would have to be read.
        catalog = replace(tenant.catalog, plain_names=self.api.types.build_constraints().names)
        compiler = TypedFilterCompiler(self.api.types, catalog, stream.limits.conditions)
        result = run_or_refuse(lambda: compiler.compile_nodes(self.node, self.where)) if self.where else None
        if compiler.reads_memories:  # New memories send no message, so the list would silently go stale.
            return invalid(
                "INVALID_VALUE", "a subscription can't filter by memories", "where", "repeat a query instead"
            )
        return result if isinstance(result, Refusal) else None

    def messages(self, stream: StreamContext, tenant: Tenant, record: Record) -> Sequence[tuple[int, Any]] | Refusal:
        if refusal := _check_membership(stream, tenant, record):
            return refusal

        # The home of a partitioned tenant reports its own nodes, but private ones can depend on their copies.
        own = remove_copied_changes(tenant.columns, tenant.adjacency, record) if stream.caller.is_part else record
        changes = self._find_changes(tenant, own)
        options = ReadOptions(as_of=record.position, valid_at=record.recorded_at, stores=self.stores)

        def read() -> Sequence[tuple[int, Any]]:
            with tenant.read_view(stream.principal, options) as view:
                return self._build_messages(stream, view, record, changes)

        return run_or_refuse(read) if changes or self._may_depend_on(tenant, record) else ()

    def _may_depend_on(self, tenant: Tenant, record: Record) -> bool:
        """Return whether a record has changes of other nodes that may be read, by the columns alone."""
        reads = [*self.filtered.walk(), *self.selected.walk()]
        roots = np.array([change.root for change in item_changes(record)], np.int64)
        changed_types = {relation.type for relation in _list_relations(tenant.columns, tenant.adjacency, record)}
        if any(read.computed for read in reads):
            return bool(len(roots) or changed_types)

        kinds = {kind for read in reads for kind in find_kinds(tenant.catalog, read.node.label)}
        types = {field.relation_type for read in reads for field in read.relations}
        return bool(types & changed_types or tenant.columns.are_of_kinds(roots, kinds).any())

    def _find_changes(self, tenant: Tenant, record: Record) -> list[tuple[RecordedChange, int]]:
        """Return the changes that may concern the type, each with the root of a node without which it is hidden. This
        uses the columns alone, since most records are about other things."""
        columns, column = tenant.columns, tenant.adjacency.column
        changes = [(each, each.root) for each in item_changes(record)]
        for index, event in enumerate(record.events):
            if not isinstance(event, RelationRecorded | RelationRetired):
                continue
            kind = columns.names[column("kind")[event.row]]
            ends = int(column("source")[event.row]), int(column("target")[event.row])
            action = (
                ChangeAction.LINKED
                if isinstance(event, RelationRecorded) and not event.previous
                else ChangeAction.CORRECTED
            )
            for field in (each for each in self.node.relations if each.relation_type == kind):
                own, other = ends if field.direction == "out" else ends[::-1]
                changes.append((RecordedChange(index, action, own, False, event.reason), other))
        codes = columns.find_codes(find_kinds(tenant.catalog, self.node.label))
        return [(change, other) for change, other in changes if columns.column("kind")[change.root] in codes]

    def _build_messages(
        self, stream: StreamContext, view: ReadView, record: Record, candidates: Sequence[tuple[RecordedChange, int]]
    ) -> list[tuple[int, Any]]:
        roots, others = np.array([(change.root, other) for change, other in candidates], np.int64).reshape(-1, 2).T
        # The past versions of other authors tell that a node has changed. No filter and no message reads them.
        whole = _include_past(view)
        is_visible = (whole.scope.last_known_versions(roots) > 0) & (whole.scope.last_known_versions(others) > 0)
        by_root: dict[int, RecordedChange] = {}
        for (change, _), is_shown in zip(candidates, is_visible.tolist(), strict=True):
            if is_shown:
                by_root.setdefault(change.root, change)

        earlier = replace(view, scope=replace(view.scope, position=record.position - 1))
        readers = RowReader(self.api, earlier, stream.limits), RowReader(self.api, view, stream.limits)
        affected = self._find_affected(stream, record, *readers)
        for root in sorted(affected):
            by_root.setdefault(root, RecordedChange(0, ChangeAction.CORRECTED, root, False, ""))

        changes = renumber_changes(list(by_root.values()))
        versions_before, matches_before = self._select(readers[0], by_root)
        versions, matches = self._select(readers[1], by_root)
        relevant = matches | matches_before | affected
        if view.scope.hides_authors:
            whole_before = RowReader(self.api, _include_past(earlier), stream.limits)
            relevant |= whole_before.find_versions(self.node, by_root).keys() - versions_before.keys()
        changes = [change for change in changes if change.action is ChangeAction.ERASED or change.root in relevant]
        sent = [each.root for each in changes]
        before = self._load(stream, earlier, versions_before, sent, "before")
        after = self._load(stream, view, versions, sent, self.field_name)
        ids = {state.root: state.id for state in whole.last_known_items(sent)}
        actor = find_actor(view, record)
        return [
            (each.index, self.message(
                **change_fields(record, actor, each, ids[each.root], each.root in matches),
                node=after.get(each.root), before=before.get(each.root),
            ))
            for each in changes
        ]  # fmt: skip

    def _find_affected(self, stream: StreamContext, record: Record, before: RowReader, after: RowReader) -> set[int]:
        """Return the nodes that enter the list, leave it or change in it because of other nodes."""
        scope = _include_past(after.view).scope
        items = {change.root for change in item_changes(record)}
        relations = _list_relations(scope.columns, after.view.adjacency, record)
        ends = {end for relation in relations for end in (relation.source, relation.target)}
        roots = np.fromiter(items | ends, np.int64)
        visible = set(roots[scope.last_known_versions(roots) > 0].tolist())
        items &= visible
        relations = [relation for relation in relations if {relation.source, relation.target} <= visible]
        if not items and not relations:
            return set()

        def match(roots: set[int]) -> set[int]:
            return self._select(after, roots)[1]

        is_erasure = any(isinstance(event, ItemErased | RelationsErased) for event in record.events)
        has_hidden_past = scope.hides_authors and bool(scope.are_by_others(scope.last_known_versions(roots)).any())
        old, new = (
            RowReader(self.api, _include_past(reader.view), stream.limits) if has_hidden_past else reader
            for reader in (before, after)
        )
        finder = AffectedNodes(old, new, items, relations, is_erasure=is_erasure)
        candidates = finder.find(self.filtered)
        if is_erasure or has_hidden_past:  # What matched before is no longer known.
            affected = set(after.find_versions(self.node, candidates))
        else:
            affected = match(candidates) ^ self._select(before, candidates)[1]
        affected |= match(finder.find(self.selected, match))

        if stream.caller.is_part and record.is_copy:
            roots = np.fromiter(affected, np.int64)
            return set(roots[are_private(scope.columns, roots)].tolist())
        return affected

    def _select(self, reader: RowReader, roots: Iterable[int]) -> tuple[dict[int, int], set[int]]:
        """Return the versions of those of these nodes that are of the type in a view, and the roots of the matches."""
        versions = reader.find_versions(self.node, roots)
        if not (self.where and versions):
            return versions, set(versions)
        condition = reader.compile_filter(self.node, self.where)
        mask = reader.nodes_of(self.node).select(np.fromiter(versions.values(), np.int64), condition)
        return versions, {root for root, version in versions.items() if mask[version]}

    def _load(
        self, stream: StreamContext, view: ReadView, versions: Mapping[int, int], roots: Sequence[int], name: str
    ) -> dict[int, Any]:
        """Return the objects for the field `name` by root. `requests.rows` limits each message, not each record."""
        states, fields = (
            view.items(versions[root] for root in roots if root in versions),
            nested_fields(self.fields, name),
        )

        def load(start: int, count: int) -> list[Any]:
            loader = NodeLoader(self.api, stream.response_builder(view), is_past=name == "before")
            return loader.load_nodes(self.node, states[start : start + count], fields)

        nodes: list[Any] = []
        for start in range(0, len(states), BATCH_ITEMS):
            try:
                nodes += load(start, BATCH_ITEMS)
            except RefusedError:
                nodes += (node for index in range(start, start + BATCH_ITEMS) for node in load(index, 1))
        return {node.state.root: node for node in nodes}


def _check_membership(stream: StreamContext, tenant: Tenant, record: Record) -> Refusal | None:
    """End the subscription of somebody who joins or leaves a team of the types: their list is no longer right."""
    for event in record.other_events:
        if not isinstance(event, MembersChanged) or event.team not in tenant.catalog.types.teams:
            continue
        if any(map(stream.principal.owns, event.added + event.removed)):
            message = f"you have joined or left the team `{event.team}`, and now see other nodes"
            return conflict("RIGHTS_CHANGED", message, "", "query the list again, and subscribe after its position")
    return None


def _include_past(view: ReadView) -> ReadView:
    return replace(view, scope=replace(view.scope, present=0)) if view.scope.hides_authors else view


def _list_relations(columns: Columns, adjacency: Adjacency, record: Record) -> list[ChangedRelation]:
    rows = []
    for event in record.events:
        if isinstance(event, RelationRecorded | RelationRetired):
            rows.append(event.row)
        elif isinstance(event, RelationsErased):
            rows += event.roots
    values = (adjacency.column(name)[rows].tolist() for name in ("kind", "source", "target"))
    return [ChangedRelation(columns.names[kind], source, target) for kind, source, target in zip(*values, strict=True)]
