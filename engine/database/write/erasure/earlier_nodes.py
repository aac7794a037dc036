"""Find the deleted nodes that had a unique key of a node that is erased.

A customer who was deleted and created again has a new ID, but the history of the first node has her data too.
"""

from collections import defaultdict
from collections.abc import Iterator, Sequence

import numpy as np

from engine.database.projections.columns.key_index import read_key
from engine.database.projections.columns.version_columns import Numbers
from engine.database.write.erasure.stored_items import StoredItems
from engine.model.references import DOMAINS
from engine.model.state import NEVER, ItemState
from memql.types.comparison import as_time, group_key
from memql.types.field_values import to_comparable
from memql.types.plain_nodes import PLAIN_KIND
from memql.types.values import FOREVER

_ROWS_PER_READ = 2_000


def find_earlier_nodes(data: StoredItems, items: Sequence[ItemState]) -> dict[int, int]:
    """Return the roots of the nodes that ended with a key that one of the items has had since, each with the root of
    that item. They are in its domain, and of its owner unless they are the organization's."""
    nodes = [item for item in items if data.catalog.constraints and _list_all_keys(data, item)]
    if not nodes:
        return {}

    holders: defaultdict[object, list[int]] = defaultdict(list)
    ended = _list_ended_roots(data, nodes)
    for start in range(0, len(ended), _ROWS_PER_READ):
        for node in data.items(ended[start : start + _ROWS_PER_READ]).values():
            for key in _list_keys(data, node):
                holders[key].append(node.root)

    origins: dict[int, int] = {}
    pending = [(node, node.root) for node in nodes]
    while pending:
        later, origin = pending.pop()
        roots = {root for key in _list_all_keys(data, later) for root in holders.get(key, ())}
        for earlier in data.items(root for root in roots if root < later.root and root not in origins).values():
            if earlier.retired or earlier.valid_to <= later.recorded_at:
                origins[earlier.root] = origin
                pending.append((earlier, origin))
    return origins


def _list_ended_roots(data: StoredItems, nodes: Sequence[ItemState]) -> Numbers:
    """Return the items that may share a key with these, and that are deleted or whose valid time has an end."""
    columns = data.columns
    parts = [columns.find_versions("owner", owner) for owner in {node.owner for node in nodes}]
    if any(node.domain == "organization" for node in nodes):
        parts.append(np.flatnonzero(columns.column("domain") == DOMAINS.index("organization")))
    versions = np.concatenate(parts)
    kinds = {node.kind for node in nodes} | {PLAIN_KIND}  # A kind may have adopted the label of plain nodes.
    roots: Numbers = np.unique(columns.column("root")[versions[columns.are_of_kinds(versions, kinds)]])

    newest = columns.newest_versions(roots, columns.position)
    has_ended = (columns.column("died")[newest] != NEVER) | (columns.column("valid_to")[newest] != FOREVER)
    ended: Numbers = roots[has_ended & ~columns.column("erased")[newest]]
    return ended


def _list_all_keys(data: StoredItems, node: ItemState) -> set[object]:
    return {key for version in data.index.read_versions(node.root) for key in _list_keys(data, version)}


def _list_keys(data: StoredItems, node: ItemState) -> Iterator[object]:
    owner = None if node.domain == "organization" else node.owner
    for constraint in data.catalog.constraints:
        if constraint.label in (node.kind, *node.labels) and None not in (key := read_key(node, constraint.keys)):
            # 7 and "7" have the same key, but are the same value only in an `ID`.
            scalar = data.catalog.types.key_scalars.get(constraint)
            values = [node.properties.get(name) for name in constraint.keys]
            values = to_comparable(scalar, values) if scalar else list(map(as_time, values))
            yield constraint, node.domain, owner, key, group_key(values)
