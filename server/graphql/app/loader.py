"""Build the response of a typed field from one read view. Each nested field is loaded once for all nodes of a level."""

from collections import defaultdict
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import replace
from itertools import pairwise
from typing import Any

import numpy as np

from engine.database.projections.columns.version_columns import Numbers
from engine.database.read import authors
from engine.database.read.read_view import ReadView
from engine.model.state import ItemState
from engine.runtime.refusals import RefusedError
from memql.errors import invalid
from server.graphql.app.aggregates import AggregateLoader
from server.graphql.app.memories import MEMORIES, MemoryConnection, MemoryEdge, build_memory, find_mentions
from server.graphql.app.objects import CACHE_KEY, ApiClasses, name_own_field
from server.graphql.app.rows import ListType, RowReader, Rows
from server.graphql.app.scalars import to_output
from server.graphql.app.sources import DEFAULT_SOURCES, MAX_SOURCES, SOURCES, SourceReader
from server.graphql.connections import pages
from server.graphql.connections.pages import PageRows
from server.graphql.connections.response_builder import ResponseBuilder
from server.graphql.execution.selection import RequestedField, nested_fields
from server.graphql.types.scalars import Position
from server.typedefs.computed import list_members
from server.typedefs.definitions import ComputedField, FieldType, MapType, NodeType, RelationField


class NodeLoader(RowReader):
    """A response, within the rows that the builder has left. `view` replaces the builder's, for an earlier time.
    `notices` are those of the lists of memories. `is_past`: the caller has asked for another time than the present."""

    def __init__(
        self,
        api: ApiClasses,
        builder: ResponseBuilder,
        view: ReadView | None = None,
        notices: Sequence[str] = (),
        *,
        is_past: bool = False,
    ) -> None:
        super().__init__(api, view or builder.view, builder.limits)
        self._builder = builder
        self._notices = notices
        self._is_past = is_past

    def load_nodes(self, node: NodeType, states: Sequence[ItemState], fields: Sequence[RequestedField]) -> list[Any]:
        """Return the objects of these distinct nodes, in their order, with the requested fields."""
        class_ = self.api.object(node)
        objects = [class_(state=state, loaded_fields={}) for state in states]
        definitions = {each.name: each for each in (*node.relations, *node.computed)}
        for field in fields if states else ():
            self.view.check_deadline()
            match definitions.get(field.name):
                case RelationField() as relation:
                    values = self._load_relation(relation, np.array([each.dense for each in states]), field)
                case ComputedField() as computed:
                    results = self.compute(node, computed, states, field.arguments)
                    values = self.load_values(computed.type, results, field.inner)
                case _ if field.name == name_own_field(node, "history"):
                    values = self._load_history(node, states, field)
                case _ if field.name == name_own_field(node, MEMORIES):
                    values = self._load_memories(states, field)
                case _ if field.name == SOURCES:
                    values = self._load_sources(node, states, field.arguments)
                case _ if field.name == CACHE_KEY:
                    values = list(map(self._format_cache_key, states))
                case _:
                    continue
            for each, value in zip(objects, values, strict=True):
                each.loaded_fields[field.path] = value
        return objects

    def _format_cache_key(self, state: ItemState) -> str:
        # The version alone would not do: relations and computed fields change without it.
        scope = self.view.scope
        return f"{state.id}@{scope.position}:{scope.valid_at}" if self._is_past else state.id

    def load_page(self, node: NodeType, arguments: Mapping[str, Any], fields: Sequence[RequestedField]) -> Any:
        """Return the connection of a field of Query."""
        rows = self.find_all(node, *(arguments.get(name) for name in ("where", "search", "min_relevance")))
        return self._load_lists(ListType(node), rows, 1, arguments, fields)[0]

    def _load_versions(
        self, node: NodeType, versions: Iterable[int], fields: Sequence[RequestedField]
    ) -> dict[int, Any]:
        """Return the objects of these nodes by their versions. One that occurs several times is loaded once."""
        distinct = sorted(set(versions))
        return dict(zip(distinct, self.load_nodes(node, self.view.items(distinct), fields), strict=True))

    # Lists

    def _load_relation(self, relation: RelationField, parents: Numbers, field: RequestedField) -> list[Any]:
        type_ = ListType(*self.api.find_ends(relation))
        rows = self.follow(relation, parents, field.arguments.get("where"))
        if relation.type.is_list:
            return self._load_lists(type_, rows, len(parents), field.arguments, field.inner)
        rows = rows.keep_first()
        fields = nested_fields(field.inner, "node") if type_.properties else field.inner
        nodes = self._load_versions(type_.node, rows.versions.tolist(), fields)
        self._builder.consume_rows(len(nodes))
        values = [nodes[each] for each in rows.versions.tolist()]
        if type_.properties:
            values = self._create_edges(type_, rows, values, [""] * len(values))
        by_parent = dict(zip(rows.lists.tolist(), values, strict=True))
        return [by_parent.get(index) for index in range(len(parents))]

    def _load_lists(
        self, type_: ListType, rows: Rows, count: int, arguments: Mapping[str, Any], fields: Sequence[RequestedField]
    ) -> list[Any]:
        """Return a connection for each of `count` lists."""
        orders, requested = arguments.get("order_by") or (), {each.name for each in fields}
        order_key = [(each.field.value, each.direction.value, each.nulls.value) for each in orders]
        checksum = pages.query_checksum((type_.node.label, arguments.get("search"), *order_key))
        has_rows, has_cursors = bool(requested & {"nodes", "edges"}), bool(requested & {"edges", "pageInfo"})
        rows = self.sort(type_, rows, orders if has_rows or has_cursors else ())
        page_list, shown = self._select_pages(rows, count, arguments, checksum, has_rows=has_rows)
        node_fields = [*nested_fields(fields, "nodes"), *nested_fields(fields, "edges", "node")]
        by_version = self._load_versions(type_.node, shown.versions.tolist(), node_fields)
        nodes = [by_version[each] for each in shown.versions.tolist()]
        cursors = [pages.format_cursors(self.view.position, it, checksum) if has_cursors else [] for it in page_list]
        all_cursors = [cursor for each in cursors for cursor in each]
        edges = self._create_edges(type_, shown, nodes, all_cursors) if "edges" in requested else []
        aggregator = AggregateLoader(self, type_, rows, count)
        aggregates = {each.path: aggregator.load(each) for each in fields if each.name == "aggregate"}
        class_ = self.api.connection(*type_)
        return [
            class_(
                nodes=nodes[start:end], edges=edges[start:end], total_count=page.total, position=self.view.position,
                page_info=pages.page_info(cursors[index], page) if "pageInfo" in requested else None,
                loaded_fields={path: values[index] for path, values in aggregates.items()},
            )
            for index, (page, (start, end)) in enumerate(zip(page_list, _find_bounds(shown, count), strict=True))
        ]  # fmt: skip

    def _select_pages(
        self, rows: Rows, count: int, arguments: Mapping[str, Any], checksum: int, *, has_rows: bool
    ) -> tuple[list[PageRows], Rows]:
        """Return the page of each list, and the rows of all pages; none of them without `has_rows`."""
        paging = self._builder.parse_paging(arguments, checksum)
        is_of_nodes, bounds = rows.relations is None, _find_bounds(rows, count)
        identities = rows.versions if rows.relations is None else rows.relations
        erased = self.view.scope.columns.erased_dense_ids if is_of_nodes else frozenset[int]()
        page_list = [paging.select(identities[start:end], self.limits.page, erased) for start, end in bounds]
        starts = (start + page.start for (start, _), page in zip(bounds, page_list, strict=True))
        sizes = [len(page.rows) * has_rows for page in page_list]
        self._builder.consume_rows(sum(sizes))
        shown = [index for start, size in zip(starts, sizes, strict=True) for index in range(start, start + size)]
        return page_list, rows.take(np.array(shown, np.int64))

    def _create_edges(self, type_: ListType, rows: Rows, nodes: Sequence[Any], cursors: Sequence[str]) -> list[Any]:
        class_ = self.api.edge(*type_)
        if type_.properties is None or rows.relations is None:
            return [class_(cursor=cursor, node=node) for cursor, node in zip(cursors, nodes, strict=True)]
        properties = self.api.object(type_.properties)
        return [
            class_(cursor=cursor, node=node, properties=properties(state=relation))
            for cursor, node, relation in zip(cursors, nodes, self.graph.relations(rows.relations), strict=True)
        ]

    def _load_memories(self, states: Sequence[ItemState], field: RequestedField) -> list[Any]:
        view, checksum, roots = self.view, pages.query_checksum(MEMORIES), np.array([each.root for each in states])
        rows = Rows(*find_mentions(view, roots))
        times, memories = (view.scope.columns.column(name)[rows.versions] for name in ("valid_from", "root"))
        rows = rows.take(np.lexsort((-memories, -times, rows.lists)))
        has_rows = any(each.name in ("nodes", "edges") for each in field.inner)
        page_list, shown = self._select_pages(rows, len(states), field.arguments, checksum, has_rows=has_rows)
        items = view.items(shown.versions)
        streams = {each.root: each for each in view.last_known_items({each.stream for each in items})}
        nodes = [build_memory(each, streams.get(each.stream)) for each in items]
        return [
            MemoryConnection(
                nodes=nodes[start:end], page_info=pages.page_info(cursors, page), total_count=page.total,
                edges=[MemoryEdge(cursor=it, node=node) for it, node in zip(cursors, nodes[start:end], strict=False)],
                position=Position(view.position), notices=list(self._notices),
            )
            for page, (start, end) in zip(page_list, _find_bounds(shown, len(states)), strict=True)
            for cursors in (pages.format_cursors(view.position, page, checksum),)
        ]  # fmt: skip

    def _load_sources(self, node: NodeType, states: Sequence[ItemState], arguments: Mapping[str, Any]) -> list[Any]:
        count = arguments.get("first", DEFAULT_SOURCES)
        if not 0 <= count <= MAX_SOURCES:
            message = f"`first` must be from 0 to {MAX_SOURCES:,}"
            raise RefusedError(invalid("INVALID_VALUE", message, "first", "ask for the sources of one `field`"))

        lists = []
        for state in states:
            self.view.check_deadline()
            lists.append(SourceReader(self.view, self.api.types, node, state).read(arguments.get("field"), count))
            self._builder.consume_rows(len(lists[-1]))
        return lists

    # Computed fields and history

    def load_values(self, type_: FieldType, values: Sequence[Any], fields: Sequence[RequestedField]) -> list[Any]:
        """Return what the API shows for each of these checked values of a statement."""
        types = self.api.types
        members = list_members(type_, values)
        if not types.is_object(type_.name):
            self._builder.consume_rows(len(members) * type_.is_list)
            return [None if value is None else to_output(type_, value) for value in values]

        self._builder.consume_rows(len(members))
        if node := types.nodes.get(type_.name):
            nodes = self._load_versions(node, (state.dense for state in members), fields)
            objects = iter([nodes[state.dense] for state in members])
        else:
            objects = iter(self._load_maps(types.results[type_.name], members, fields))

        def take(value: Any) -> Any:
            if isinstance(value, list):
                return list(map(take, value))
            return None if value is None else next(objects)

        return list(map(take, values))

    def _load_maps(self, type_: MapType, maps: Sequence[Any], fields: Sequence[RequestedField]) -> list[Any]:
        objects = [self.api.result(type_)(loaded_fields={}) for _ in maps]
        definitions = {definition.name: definition for definition in type_.fields}
        for field in fields:
            definition = definitions[field.name]
            entries = [map_.get(definition.property) for map_ in maps]
            for object_, value in zip(objects, self.load_values(definition.type, entries, field.inner), strict=True):
                object_.loaded_fields[field.path] = value
        return objects

    def _load_history(self, node: NodeType, states: Sequence[ItemState], field: RequestedField) -> list[Any]:
        scope, checksum = self.view.scope, pages.query_checksum("history")
        rows = Rows(*scope.columns.versions(np.array([each.root for each in states]), scope.position))
        rows = rows.take(scope.accessible_mask[rows.versions])
        rows = rows.take(np.lexsort((rows.versions, rows.lists)))
        page_list, shown = self._select_pages(rows, len(states), field.arguments, checksum, has_rows=True)
        versions = self.view.items(shown.versions)
        changes = authors.read_creations(self.view, versions)
        is_of_type = self.nodes_of(node).contains(shown.versions).tolist()
        typed = [state for state, is_typed in zip(versions, is_of_type, strict=True) if is_typed]
        nodes = self._load_past(node, typed, nested_fields(field.inner, "nodes", "node"))
        entries = [
            self.api.version(node)(
                actor=change.actor, reason=change.reason or None, recorded_at=change.recorded_at,
                position=change.position, node=nodes.get(state.dense),
            )
            for state in versions
            for change in (changes[state.dense],)
        ]  # fmt: skip
        return [
            self.api.history(node)(
                nodes=entries[start:end], total_count=page.total,
                page_info=pages.page_info(pages.format_cursors(scope.position, page, checksum), page),
            )
            for page, (start, end) in zip(page_list, _find_bounds(shown, len(states)), strict=True)
        ]  # fmt: skip

    def _load_past(
        self, node: NodeType, states: Sequence[ItemState], fields: Sequence[RequestedField]
    ) -> dict[int, Any]:
        """Return the objects of versions. Their relations and computed fields are read at the position of each."""
        by_moment: defaultdict[tuple[int, int] | None, list[ItemState]] = defaultdict(list)
        for state in states:
            by_moment[(state.born, state.recorded_at) if fields else None].append(state)
        nodes: dict[int, Any] = {}
        for moment, versions in by_moment.items():
            loader = self
            if moment:
                scope = replace(self.view.scope, position=moment[0], valid_at=moment[1])
                loader = NodeLoader(self.api, self._builder, replace(self.view, scope=scope), is_past=True)
            nodes |= loader._load_versions(node, (each.dense for each in versions), fields)
        return nodes


def _find_bounds(rows: Rows, count: int) -> list[tuple[int, int]]:
    """Return where the rows of each list start and end."""
    return list(pairwise(np.searchsorted(rows.lists, np.arange(count + 1)).tolist()))
