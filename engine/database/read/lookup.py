"""Look up the items and relations of a read view: many at once by id, single items by reference."""

from collections.abc import Callable, Iterable, Mapping
from dataclasses import dataclass

import numpy as np

from engine.database.journal.journal import JournalError
from engine.database.journal.name_index import find_roots
from engine.database.read.read_view import ReadView
from engine.model.item_names import NameQuery, item_names, normalize_name
from engine.model.reference_resolution import ReferenceContext, resolve_reference
from engine.model.references import ItemReference
from engine.model.state import ItemState, RelationState
from engine.runtime.refusals import RefusedError
from memql.errors import not_found


def find_items(view: ReadView, ids: Iterable[str]) -> dict[str, ItemState]:
    """Return the items with these ids, in the versions that the view shows. Items it does not show are left out."""
    roots = view.roots_of(ids)
    versions = view.scope.visible_versions(np.fromiter(roots.values(), np.int64))
    return {state.id: state for state in view.items(versions[versions > 0])}


def find_relations(view: ReadView, ids: Iterable[str]) -> dict[str, RelationState]:
    """Return the relations with these ids that the view shows from their source items. Others are left out."""
    numbers = _resolve_relation_ids(view, ids)
    newest = view.index.relations(current for _, current in numbers.values()).values()
    sources, kinds = sorted({state.source for state in newest}), sorted({state.kind for state in newest})
    steps = view.expand(sources, "out", kinds)
    roots = view.adjacency.column("root")[steps.rows]
    rows = steps.rows[np.isin(roots, [root for root, _ in numbers.values()])]
    relations_by_id = {state.id: state for state in view.relations(rows.tolist())}
    if not relations_by_id.keys() <= numbers.keys():
        raise JournalError("the index maps an id to the wrong relation")
    return relations_by_id


def find_last_items(view: ReadView, ids: Iterable[str]) -> dict[str, ItemState]:
    """Return the items with these ids in their last known versions, also if they were retired or are no longer valid.
    Erased items are left out."""
    states = view.last_known_items(view.roots_of(ids).values())
    return {state.id: state for state in states if not state.erased}


def find_last_relations(view: ReadView, ids: Iterable[str]) -> dict[str, RelationState]:
    """Return the relations with these ids in their last known versions, also if they were retired or are no longer
    valid."""
    numbers = _resolve_relation_ids(view, ids)
    if not numbers:
        return {}
    column = view.adjacency.column
    rows = view.relation_versions([root for root, _ in numbers.values()])
    for end in ("source", "target"):
        rows = rows[view.scope.last_known_versions(column(end)[rows]) > 0]
    last_rows = dict(zip(column("root")[rows].tolist(), rows.tolist(), strict=True))
    return {state.id: state for state in view.relations(last_rows.values())}


def _resolve_relation_ids(view: ReadView, ids: Iterable[str]) -> Mapping[str, tuple[int, int]]:
    """Return the root and the newest version of each relation that exists."""
    relation_ids = [id_ for id_ in ids if id_.startswith("rel_")]
    return view.index.find_numbers(relation_ids) if relation_ids else {}


def find_entities(
    view: ReadView, name: str, *, owners: frozenset[str] | None = None, includes_organization: bool = False
) -> list[ItemState]:
    """Return the visible entities with that name or alias, whatever its case, oldest first. With `owners`, return only
    theirs and, if `includes_organization`, the shared ones."""
    query = NameQuery(name, ("Entity",), owners, includes_organization, limit=None)
    roots = np.array(sorted(find_roots(view.index.db, query, _code_lookup(view))), np.int64)
    versions = view.scope.visible_versions(roots)
    normalized_name = normalize_name(name)
    return [
        state
        for state in view.items(versions[versions > 0].tolist())
        if normalized_name in map(normalize_name, item_names(state.kind, state.properties))
        if not _reveals_owner(query, state)
    ]


@dataclass(frozen=True, slots=True)
class _LastKnownItems:
    """The `NamedItems` of a read view: the last versions known at its position, also of retired items."""

    view: ReadView

    @property
    def recorded_at(self) -> int:
        return self.view.scope.valid_at or 0

    def item(self, id_: str) -> ItemState | None:
        root = self.view.root_of(id_)
        return next(iter(self.view.last_known_items([root])), None) if root else None

    def items_named(self, query: NameQuery) -> list[ItemState]:
        view = self.view
        last_root = int(view.scope.columns.column("born")[1 : view.scope.count].searchsorted(view.position, "right"))
        items = view.last_known_items(find_roots(view.index.db, query, _code_lookup(view), last_root))
        return [item for item in items if not _reveals_owner(query, item)]


def _reveals_owner(query: NameQuery, item: ItemState) -> bool:
    """Return whether an item matches only by an owner that the principal may not know."""
    return not (item.owner or query.includes(item.kind, item.owner, item.domain))


def find_item(view: ReadView, reference: ItemReference, context: ReferenceContext) -> ItemState | None:
    """Return the item that a reference names, in its last version known at the position, even if that was retired; None
    if there is none that the principal may see. Raise `RefusedError` if the reference does not determine one item."""
    items = _LastKnownItems(view)
    if reference.key is not None:
        return resolve_reference(items, reference, view.scope.principal, context)
    item = items.item(reference.id or "")  # An id also names what others have shared.
    return item if item and item.kind in (context.kinds or (item.kind,)) else None


def find_visible_item(
    view: ReadView, reference: ItemReference, context: ReferenceContext, *, includes_ended: bool = False
) -> ItemState | None:
    """Return the visible version of the item that a reference names, or None. Streams are visible even if retired. With
    `includes_ended`, so are other items that are given by their id."""
    item = find_item(view, reference, context)
    if item is None or item.kind == "Stream" or (includes_ended and reference.id and not item.erased):
        return item
    (dense,) = view.scope.visible_versions(np.array([item.root])).tolist()
    return view.items([dense])[0] if dense else None


def find_stream(view: ReadView, reference: ItemReference, place: str) -> int:
    """Return the root of the stream that a reference names. Raise `RefusedError` if there is none."""
    stream = find_item(view, reference, ReferenceContext(place, ("Stream",)))
    if stream is None:
        raise RefusedError(not_found("stream", reference.text, place))
    return stream.root


def _code_lookup(view: ReadView) -> Callable[[str], int]:
    codes = view.scope.columns.codes
    return lambda name: codes.get(name, 0)
