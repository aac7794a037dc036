"""A read view that also shows what a statement has written so far, for a MATCH that follows a write.

It has its own copy of the columns, so that all operators work on it as they are. The copy takes time in proportion to
the tenant, and is only made for a pattern that could match something that was written.
"""

from collections.abc import Iterable, Mapping, Set
from dataclasses import dataclass, fields, replace
from functools import cached_property
from typing import Any

import numpy as np

from engine.database.projections.columns.shared_access import SharedAccess, unite
from engine.database.projections.columns.version_columns import Rows
from engine.database.projections.columns.visibility import Scope
from engine.database.read.read_view import ReadView
from engine.model.state import ItemState, RelationState


class _DraftScope(Scope):
    @cached_property
    def rows(self) -> Rows:
        return slice(0, self.count)  # The index by owner lacks the new rows.


@dataclass(frozen=True, kw_only=True)
class DraftView(ReadView):
    """`stored` is the view before the statement. A changed item or relation keeps the number of its stored version, and
    new ones have the numbers after the last."""

    stored: ReadView
    written_items: Mapping[int, ItemState]
    written_relations: Mapping[int, RelationState]

    def items(self, dense_ids: Iterable[int]) -> list[ItemState]:
        numbers = list(dense_ids)
        others = iter(self.stored.items(number for number in numbers if number not in self.written_items))
        return [self.written_items.get(number) or next(others) for number in numbers]

    def relations(self, rows: Iterable[int]) -> list[RelationState]:
        numbers = list(rows)
        others = iter(self.stored.relations(number for number in numbers if number not in self.written_relations))
        return [self.written_relations.get(number) or next(others) for number in numbers]

    def roots_of(self, ids: Iterable[str]) -> dict[str, int]:
        requested_ids = set(ids)
        written_roots = {item.id: item.root for item in self.written_items.values() if item.id in requested_ids}
        return self.stored.roots_of(requested_ids) | written_roots


def create_draft_view(
    view: ReadView, items: Mapping[int, ItemState], relations: Mapping[int, RelationState], deleted_items: Set[int],
    deleted_relations: Set[int],
) -> DraftView:  # fmt: skip
    """Return the view with these new and changed versions, and without the deleted ones. All are given by number."""
    scope, names = view.scope, {relation.kind for relation in relations.values()}
    columns = scope.columns.copy_with(scope.count, scope.position, list(items.values()), deleted_items, names)
    shared = _add_new_nodes(scope, items.values())
    # Later records have taken the numbers that the draft gives to its own nodes.
    authored = None if scope.authored is None else scope.authored[scope.authored < scope.count]
    values: dict[str, Any] = {field.name: getattr(view, field.name) for field in fields(view)} | {
        "scope": _DraftScope(
            columns,
            columns.count,
            scope.position,
            scope.principal,
            scope.valid_at,
            shared=shared,
            authored=authored,
            present=scope.present,
            publishers=scope.publishers,
        ),
        "adjacency": view.adjacency.copy_with(columns, list(relations.values()), deleted_relations),
        "limits": view.limits.model_copy(update={"pattern_store": "cache"}),
    }
    return DraftView(**values, stored=view, written_items=items, written_relations=relations)


def widen_view(view: ReadView) -> ReadView:
    """Return the view with the typed nodes of all users, for a condition ACROSS USERS."""
    if not isinstance(view, DraftView):
        return replace(view, scope=view.rights.add_typed_nodes(view.scope, view.catalog, view.index))

    stored = widen_view(view.stored)
    shared = _add_new_nodes(stored.scope, view.written_items.values())
    return replace(view, stored=stored, scope=replace(view.scope, principal=stored.scope.principal, shared=shared))


def _add_new_nodes(scope: Scope, items: Iterable[ItemState]) -> SharedAccess:
    """Return the access with the nodes that the statement has created for others."""
    new = [item for item in items if item.dense >= scope.count and not scope.principal.can_see(item.owner, item.domain)]
    if not new:
        return scope.shared
    return replace(scope.shared, granted=unite(scope.shared.granted, np.array([item.dense for item in new])))
