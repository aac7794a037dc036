"""Find what comes back with deleted nodes, when an undo names them instead of the records that deleted them."""

from collections.abc import Iterator, Sequence

import numpy as np

from engine.database.write.decide.decision import DecisionView, neighbours
from engine.database.write.erasure.stored_items import StoredItems
from engine.model.principal import Principal
from engine.model.state import NEVER, ItemState, RelationState
from engine.runtime.refusals import RefusedError
from memql.errors import invalid, not_found, over_limit


def find_deleted_nodes(
    view: DecisionView, data: StoredItems, ids: Sequence[str], principal: Principal
) -> list[ItemState]:
    """Return the last versions of those of these nodes that are deleted. Raise `RefusedError` if an ID is not that of a
    visible node of the tenant's own graph."""
    if len(ids) > view.limits.curated_rows:
        raise RefusedError(over_limit("curated_rows", view.limits.curated_rows, len(ids), "itemIds"))

    nodes = []
    for id_ in dict.fromkeys(ids):
        node = data.index.item(id_)
        if node is None or node.erased or not principal.can_read(node):
            raise RefusedError(not_found("item", id_[:80], "itemIds"))
        if not view.catalog.is_own_kind(node.kind):
            message = f"`{id_}` is of the built-in kind {node.kind}"
            raise RefusedError(invalid("BAD_SELECTION", message, "itemIds", "undo the `position` that forgot it"))
        if node.retired:
            nodes.append(node)
    return nodes


def find_detached_relations(
    view: DecisionView, data: StoredItems, nodes: Sequence[ItemState], principal: Principal
) -> list[RelationState]:
    """Return the relations at these nodes that were deleted with one of their ends, the latest first. `view` has the
    nodes again. Both ends must exist there, and be visible."""
    rows = data.relation_rows(node.root for node in nodes)
    last_rows = dict(zip(data.relation_column("root")[rows].tolist(), rows.tolist(), strict=True))
    died = data.relation_column("died")

    relations = []
    for relation in data.index.relations(row for row in last_rows.values() if died[row] != NEVER).values():
        ends = [view.item_by_root(root) for root in (relation.source, relation.target)]
        has_ends = all(not end.retired and principal.can_read(end) for end in ends)
        if has_ends and _was_detached(data, relation):
            relations.append(relation)

    # A single node may exceed the limit, since no smaller request would bring it back.
    if len(nodes) > 1 and len(relations) > view.limits.curated_steps:
        raise RefusedError(over_limit("curated_steps", view.limits.curated_steps, len(relations), "itemIds"))
    return sorted(relations, key=lambda relation: -relation.died)


def _was_detached(data: StoredItems, relation: RelationState) -> bool:
    versions = data.columns.newest_versions(np.array([relation.source, relation.target]), relation.died)
    return bool((data.columns.column("died")[versions] == relation.died).any())


def is_replaced(view: DecisionView, relation: RelationState, principal: Principal) -> bool:
    """Return whether a field for a single node, which had this deleted relation, has another one now."""
    return any(principal.can_read(node) for node in _list_replacements(view, relation))


def _list_replacements(view: DecisionView, relation: RelationState) -> Iterator[ItemState]:
    source = view.item_by_root(relation.source)
    target = view.item_by_root(relation.target)
    for field in view.catalog.types.by_relation_type.get(relation.kind, ()):
        if not (field.single_end and _has_label(source, field.source) and _has_label(target, field.target)):
            continue
        is_out = field.single_end == "source"
        for root in neighbours(view, relation.kind, source.root if is_out else target.root, "out" if is_out else "in"):
            node = view.item_by_root(root)
            if not node.retired and _has_label(node, field.target if is_out else field.source):
                yield node


def _has_label(node: ItemState, label: str) -> bool:
    return label in (node.kind, *node.labels)
