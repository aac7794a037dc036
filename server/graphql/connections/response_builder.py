"""Build the response of one field of Query: the objects of items and relations, with every field that is requested
beneath them.

Each nested field is loaded once for all objects of a level, never once per object. The principal, the position and the
valid time are those of the read view.
"""

from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import replace
from functools import cached_property
from typing import Any

import numpy as np

from engine.database.journal import provenance
from engine.database.read import authors, lookup
from engine.database.read.read_view import ReadView
from engine.database.read.stream_activity import StreamActivity, measure_activity
from engine.model.state import ItemState, RelationState
from engine.runtime.refusals import RefusedError, unwrap
from memql.errors import Problem, Reason, Refusal, over_limit
from server.config.request_limits import RequestLimits
from server.graphql.connections import pages
from server.graphql.connections.filter_compiler import check_names
from server.graphql.connections.pages import PageRows, Paging
from server.graphql.execution.selection import Path, RequestedField, nested_fields
from server.graphql.types.connection import Connection, Edge
from server.graphql.types.items import find_item_type
from server.graphql.types.mutations import public_command_name
from server.graphql.types.nodes import Change, Item, Node, Relation
from server.graphql.types.scalars import Position, Timestamp
from server.routing.routes import Part

ValueLookup = Callable[[ItemState], Any]
"""Returns the loaded value of the field for one parent."""
type FieldLoader = Callable[["ResponseBuilder", Sequence[ItemState], RequestedField], ValueLookup]
"""Loads one field for all parents of a level."""


_RELATION_CHANGES = {"provenance": authors.read_creations, "retirement": authors.read_endings}
"""The fields of a relation that return a change, with the functions that read these changes."""


class ResponseBuilder:
    """A response that is built from one read view, with `requests.rows` rows at most.

    A refusal ends it with `RefusedError`. `field_loaders` load the nested fields of items that need a read of their
    own, by name.
    """

    def __init__(
        self, view: ReadView, limits: RequestLimits, field_loaders: Mapping[str, FieldLoader], part: Part | None = None
    ) -> None:
        self.part = part
        self.view = view
        self.limits = limits
        self._field_loaders = field_loaders
        self._remaining_rows = limits.rows

    @cached_property
    def stream_activity(self) -> StreamActivity:
        return measure_activity(self.view.scope)

    def view_without_copies(self, *, keeps_residents: bool = False) -> ReadView:
        """Return the view in which to count, so that a merged field has each of the home's items once. With
        `keeps_residents`, it has the copies whose owners live in this partition."""
        scope, catalog = self.view.scope, self.view.catalog
        if not (self.part and catalog.partitions and scope.columns.has_copies):
            return self.view
        copies = np.flatnonzero(scope.columns.are_copies(np.arange(scope.count)))
        if keeps_residents:
            owners, names = scope.columns.column("owner")[copies], scope.columns.names
            places = {code: catalog.partitions.partition_of(names.get(code, "")) for code in set(owners.tolist())}
            copies = copies[~np.isin(owners, [code for code in places if places[code] == catalog.partition])]
        shared = replace(scope.shared, withheld=np.union1d(scope.shared.withheld, copies))
        return replace(self.view, scope=replace(scope, shared=shared))

    # Items

    def items(self, states: Sequence[ItemState], fields: Sequence[RequestedField] = ()) -> list[Item]:
        """Return the objects of these versions, in their order, with the requested fields."""
        loaded_by_item: list[dict[Path, Any]] = [{} for _ in states]
        items = [
            find_item_type(state)(state=state, loaded_fields=loaded_fields)
            for state, loaded_fields in zip(states, loaded_by_item, strict=True)
        ]
        self.consume_rows(len(states))
        for field in fields:
            indexes = [n for n, item in enumerate(items) if type(item).__name__ in field.type_names]
            load = self._field_loaders.get(field.name)
            if load is None or not indexes:
                continue
            value_of = load(self, [states[n] for n in indexes], field)
            for n in indexes:
                loaded_by_item[n][field.path] = value_of(states[n])
        return items

    def items_by_root(self, roots: Iterable[int], fields: Sequence[RequestedField] = ()) -> dict[int, Item]:
        """Return the latest versions of these identities by root, also of retired and erased ones."""
        states = self.view.last_known_items(sorted(set(roots)))
        return dict(zip((state.root for state in states), self.items(states, fields), strict=True))

    # Relations

    def relations(self, states: Sequence[RelationState], fields: Sequence[RequestedField]) -> list[Relation]:
        """Return the objects of these versions of relations, in their order, with the requested fields."""
        return self.relations_with_ends(states, fields, ())[0]

    def relations_with_ends(
        self, states: Sequence[RelationState], fields: Sequence[RequestedField], end_fields: Sequence[RequestedField]
    ) -> tuple[list[Relation], Mapping[int, Item]]:
        """Return the relations and, by root, the items at both ends.

        `end_fields` are the fields requested of these items in addition to those beneath `source` and `target`. Each
        item is read once, however many relations lead to it.
        """
        self.consume_rows(len(states))
        roots = (root for state in states for root in (state.source, state.target))
        ends = self.items_by_root(
            roots, [*end_fields, *nested_fields(fields, "source"), *nested_fields(fields, "target")]
        )
        loaded_by_relation: list[dict[Path, Any]] = [{} for _ in states]
        relations = [
            Relation(state=state, source=ends[state.source], target=ends[state.target], loaded_fields=loaded_fields)
            for state, loaded_fields in zip(states, loaded_by_relation, strict=True)
        ]
        for field in fields:
            values: Mapping[int, Any] = {}
            if field.name in _RELATION_CHANGES:
                changes = _RELATION_CHANGES[field.name](self.view, states)
                values = {row: Change(**change_fields(change)) for row, change in changes.items()}
            elif field.name == "history":
                values = self._relation_history(states, field)
            for state, loaded_fields in zip(states, loaded_by_relation, strict=True):
                loaded_fields[field.path] = values.get(state.row)
        return relations, ends

    def _relation_history(self, states: Sequence[RelationState], field: RequestedField) -> dict[int, list[Relation]]:
        adjacency = self.view.adjacency
        roots = adjacency.column("root")
        rows = self.view.relation_versions([state.root for state in states])
        versions: dict[int, list[Relation]] = {}
        relations = self.relations(self.view.relations(rows.tolist()), field.inner)
        for row, version in zip(rows.tolist(), relations, strict=True):
            versions.setdefault(int(roots[row]), []).append(version)
        return {state.row: versions[int(roots[state.row])] for state in states}

    # Nodes

    def nodes(
        self, ids: Sequence[str], fields: Sequence[RequestedField], *, includes_ended: bool = False
    ) -> list[Node | None]:
        """Return the items and relations with these ids, in their order; None for each one that does not exist or is
        not visible. With `includes_ended`, retired and no longer valid ones are returned in their last versions."""
        max_ids = self.view.limits.read_rows
        if len(ids) > max_ids:
            raise RefusedError(over_limit("read_rows", max_ids, len(ids), "ids"))
        states = lookup.find_last_items(self.view, ids) if includes_ended else lookup.find_items(self.view, ids)
        nodes_by_id: dict[str, Node] = dict(zip(states, self.items(list(states.values()), fields), strict=True))
        find_relations = lookup.find_last_relations if includes_ended else lookup.find_relations
        relations = find_relations(self.view, ids)
        nodes_by_id |= self.relations_by_id(list(relations.values()), fields)
        return [nodes_by_id.get(id_) for id_ in ids]

    def relations_by_id(self, relations: Sequence[RelationState], fields: Sequence[RequestedField]) -> dict[str, Node]:
        """Return these versions of relations by id. Both ends of each must be visible."""
        if not relations:
            return {}
        relation_fields = [field for field in fields if Relation.__name__ in field.type_names]
        objects = self.relations(relations, relation_fields)
        return dict(zip((state.id for state in relations), objects, strict=True))

    # Pages

    def page(
        self, page: PageRows, query_checksum: int, fields: Sequence[RequestedField], loaded_fields: Mapping[Path, Any]
    ) -> Connection[Any]:
        """Return the connection for a page of items, with the requested fields."""
        item_fields = [*nested_fields(fields, "edges", "node"), *nested_fields(fields, "nodes")]
        items = self.items(self.view.items(page.rows), item_fields)
        return self.connection(page, items, query_checksum, fields, loaded_fields)

    def connection(
        self,
        page: PageRows,
        items: list[Item],
        query_checksum: int,
        fields: Sequence[RequestedField],
        loaded_fields: Mapping[Path, Any],
    ) -> Connection[Any]:
        """Return the connection for these items of a page. It has edges only if they are requested."""
        cursors = pages.format_cursors(self.view.position, page, query_checksum)
        pairs = zip(cursors, items, strict=True) if any(field.name == "edges" for field in fields) else ()
        return Connection(
            edges=[Edge(cursor=cursor, node=item) for cursor, item in pairs],
            nodes=items,
            page_info=pages.page_info(cursors, page),
            total_count=page.total,
            position=Position(self.view.position),
            loaded_fields=loaded_fields,
        )

    def parse_paging(self, arguments: Mapping[str, Any], query_checksum: int) -> Paging:
        """Return the page that the arguments of a field select. Invalid arguments end the response."""
        values = (arguments.get(name) for name in ("first", "last", "after", "before"))
        paging = unwrap(pages.parse_paging(*values))
        unwrap(paging.validate(self.limits.page, self.view.limits.read_rows, query_checksum))
        return paging

    def check_kinds(self, kinds: Sequence[str] | None) -> Sequence[str]:
        """Return the requested kinds. An unknown kind ends the response, unless the catalog is open."""
        catalog = self.view.catalog
        unwrap(check_names("kind", kinds, catalog.kind_names, catalog.open))
        return kinds or ()

    def consume_rows(self, rows: int) -> None:
        """Subtract `rows` from the rows that remain for this response, and end it if there are none."""
        self._remaining_rows -= rows
        if self._remaining_rows < 0:
            message = f"the response has more than the {self.limits.rows:,} rows that `requests.rows` allows"
            hint = "request fewer rows at each level, or raise `requests.rows`"
            raise RefusedError(Refusal(Reason.LIMIT, (Problem("LIMIT_EXCEEDED", message, "", hint),)))
        # Called once for each level, so that no further level starts after the deadline.
        self.view.check_deadline()


def change_fields(change: provenance.VersionChange) -> dict[str, Any]:
    return {
        "actor": change.actor,
        "command": public_command_name(change.command),
        "reason": change.reason or None,
        "recorded_at": Timestamp(change.recorded_at),
        "position": Position(change.position),
    }
