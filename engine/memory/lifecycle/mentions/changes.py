"""Find the memories whose links may have to change: new ones, and those with the name of a node that has changed."""

from bisect import bisect_right

import numpy as np

from engine.database.projections.columns.visibility import Numbers
from engine.database.read.node_names import ORGANIZATION, NameTable
from engine.database.read.read_view import ReadView
from engine.text.name_matching import create_key, list_spellings


def count_versions(view: ReadView, position: int) -> int:
    """Return the first dense id after a position. Versions are numbered in the order of records."""
    return int(view.scope.columns.column("born")[1 : view.scope.count].searchsorted(position, "right")) + 1


def list_new_memories(view: ReadView, after: int) -> Numbers:
    """Return the versions of memories that were recorded after a position."""
    versions = np.arange(count_versions(view, after), count_versions(view, view.position))
    return versions[view.scope.columns.are_of_kinds(versions, ["Memory"])]


def list_renamed_nodes(view: ReadView, table: NameTable, after: int) -> list[tuple[int, int]]:
    """Return the nodes that have got or lost a name after a position, each as the position of that and its root."""
    first, end = (
        bisect_right(table.namings, count_versions(view, position) - 1, key=lambda each: each.dense)
        for position in (after, view.position)
    )
    born = view.scope.columns.column("born")
    return [(int(born[each.dense]), each.root) for each in table.namings[first:end]]


def list_deleted_nodes(view: ReadView, table: NameTable, after: int) -> list[tuple[int, int]]:
    """Return the same for those that were deleted: their names may mean other nodes now."""
    columns, roots = view.scope.columns, np.array(list(table.by_root), np.int64)
    died = columns.column("died")[columns.newest_versions(roots, view.position)]
    is_deleted = (died > after) & (died <= view.position)
    return list(zip(died[is_deleted].tolist(), roots[is_deleted].tolist(), strict=True))


def list_linked_nodes(view: ReadView) -> list[int]:
    """Return the roots of all of the tenant's own nodes that something mentions."""
    targets = view.adjacency.column("target")[view.adjacency.are_of_kinds(slice(view.adjacency.count), ["MENTIONS"])]
    roots: list[int] = np.unique(
        targets[view.scope.columns.are_of_kinds(targets, view.catalog.list_own_kinds())]
    ).tolist()
    return roots


def find_candidates(view: ReadView, table: NameTable, roots: list[int]) -> Numbers:
    """Return the roots of the memories that mention these nodes, or have the words of a name that one has or had. The
    view needs the text index."""
    columns = view.scope.columns
    names = {(it.text, it.audience) for root in roots for each in table.by_root.get(root, ()) for it in each.names}
    rows = view.adjacency.find_current(np.array(roots, np.int64), "in", "MENTIONS", view.position)
    found = [view.adjacency.column("source")[rows]]
    for text, audience in (each for each in names if create_key(each[0])):
        versions = view.stores.texts.find_all(list_spellings(text), None if audience == ORGANIZATION else audience)
        found.append(columns.column("root")[versions[versions < view.scope.count]])
    candidates = np.unique(np.concatenate(found))
    return candidates[columns.are_of_kinds(candidates, ["Memory"])]
