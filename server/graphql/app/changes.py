"""Messages for the changes of the nodes of one type, and of the relations that its fields have.

As for all items, a filter is applied before and after the change, and an erasure is sent whatever the filter is. An
erased node has lost its labels, so the subscribers to every type that it may have had get it.
"""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace
from typing import Any

import numpy as np

from engine.database.projections.columns.visibility import Numbers
from engine.database.query.item_queries.typed_nodes import find_kinds
from engine.database.query.plan_runner import run_or_refuse
from engine.database.read.read_options import ReadOptions
from engine.database.read.read_view import ReadView
from engine.model.events import RelationRecorded, RelationRetired
from engine.model.record_format import Record
from engine.runtime.refusals import RefusedError
from engine.tenant.tenant import Tenant
from memql.compiler import Store
from memql.errors import Refusal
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
    """The changes of the nodes that match `where`. `field_name` is the field of `message` that has the node."""

    api: ApiClasses
    node: NodeType
    where: Any
    message: Any
    field_name: str
    fields: Sequence[RequestedField]
    stores: Sequence[Store]

    def check_access(self, stream: StreamContext, tenant: Tenant) -> Refusal | None:
        # The names of the types suffice. Those of all nodes would have to be read.
        catalog = replace(tenant.catalog, plain_names=self.api.types.build_constraints().names)
        compiler = TypedFilterCompiler(self.api.types, catalog, stream.limits.conditions)
        result = run_or_refuse(lambda: compiler.compile_nodes(self.node, self.where)) if self.where else None
        return result if isinstance(result, Refusal) else None

    def messages(self, stream: StreamContext, tenant: Tenant, record: Record) -> Sequence[tuple[int, Any]] | Refusal:
        changes = self._find_changes(tenant, record)
        options = ReadOptions(as_of=record.position, valid_at=record.recorded_at, stores=self.stores)

        def read() -> Sequence[tuple[int, Any]]:
            with tenant.read_view(stream.principal, options) as view:
                return self._build_messages(stream, view, record, changes)

        return run_or_refuse(read) if changes else ()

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
        roots, others = np.array([(change.root, other) for change, other in candidates]).T
        is_visible = (view.scope.last_known_versions(roots) > 0) & (view.scope.last_known_versions(others) > 0)
        by_root: dict[int, RecordedChange] = {}
        for (change, _), is_shown in zip(candidates, is_visible.tolist(), strict=True):
            if is_shown:
                by_root.setdefault(change.root, change)
        changes = renumber_changes(list(by_root.values()))
        earlier = replace(view, scope=replace(view.scope, position=record.position - 1))
        versions_before, matches_before = self._select(stream, earlier, np.array(list(by_root), np.int64))
        versions, matches = self._select(stream, view, np.array(list(by_root), np.int64))
        changes = [it for it in changes if it.action is ChangeAction.ERASED or it.root in matches | matches_before]
        sent = [each.root for each in changes]
        before = self._load(stream, earlier, versions_before, sent, "before")
        after = self._load(stream, view, versions, sent, self.field_name)
        ids = {state.root: state.id for state in view.last_known_items(sent)}
        return [
            (each.index, self.message(
                **change_fields(record, each, ids[each.root], each.root in matches),
                node=after.get(each.root), before=before.get(each.root),
            ))
            for each in changes
        ]  # fmt: skip

    def _select(self, stream: StreamContext, view: ReadView, roots: Numbers) -> tuple[dict[int, int], set[int]]:
        """Return the versions of those of these nodes that are of the type in a view, and the roots of the matches."""
        reader, versions = RowReader(self.api, view, stream.limits), view.scope.visible_versions(roots)
        nodes = reader.nodes_of(self.node)
        is_of_type = nodes.contains(versions)
        roots, versions = roots[is_of_type], versions[is_of_type]
        matches = roots
        if self.where and len(roots):
            matches = roots[nodes.select(versions, reader.compile_filter(self.node, self.where))[versions]]
        return dict(zip(roots.tolist(), versions.tolist(), strict=True)), set(matches.tolist())

    def _load(
        self, stream: StreamContext, view: ReadView, versions: Mapping[int, int], roots: Sequence[int], name: str
    ) -> dict[int, Any]:
        """Return the objects for the field `name` by root. `requests.rows` limits each message, not each record."""
        states, fields = (
            view.items(versions[root] for root in roots if root in versions),
            nested_fields(self.fields, name),
        )

        def load(start: int, count: int) -> list[Any]:
            loader = NodeLoader(self.api, stream.response_builder(view))
            return loader.load_nodes(self.node, states[start : start + count], fields)

        nodes: list[Any] = []
        for start in range(0, len(states), BATCH_ITEMS):
            try:
                nodes += load(start, BATCH_ITEMS)
            except RefusedError:
                nodes += (node for index in range(start, start + BATCH_ITEMS) for node in load(index, 1))
        return {node.state.root: node for node in nodes}
