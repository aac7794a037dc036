"""Find the memories whose links may have to change: new ones, and those with the name of a node that has changed."""

from bisect import bisect_left
from collections.abc import Iterator

import numpy as np

from engine.database.projections.columns.version_columns import Numbers
from engine.database.read.node_names import ORGANIZATION, NameTable
from engine.database.read.read_view import ReadView
from engine.text.analyzer import STOP_WORDS
from engine.text.names.forms import Form, Name
from engine.text.names.usage import is_rare
from engine.text.names.words import list_spellings


def count_versions(view: ReadView, position: int) -> int:
    """Return the first dense id after a position. Versions are numbered in the order of records."""
    return int(view.scope.columns.column("born")[1 : view.scope.count].searchsorted(position, "right")) + 1


def list_new_memories(view: ReadView, after: int) -> Numbers:
    """Return the versions of memories that were recorded after a position."""
    versions = np.arange(count_versions(view, after), count_versions(view, view.position))
    return versions[view.scope.columns.are_of_kinds(versions, ["Memory"])]


def list_renamed_nodes(view: ReadView, table: NameTable, after: int) -> list[tuple[int, int]]:
    """Return the nodes that have got or lost a name after a position, each as the position of that and its root."""
    first = bisect_left(table.namings, count_versions(view, after))
    end = bisect_left(table.namings, count_versions(view, view.position))
    versions = np.array(table.namings[first:end], np.int64)
    column = view.scope.columns.column
    return list(zip(column("born")[versions].tolist(), column("root")[versions].tolist(), strict=True))


def list_deleted_nodes(view: ReadView, table: NameTable, after: int) -> list[tuple[int, int]]:
    """Return the same for those that were deleted: their names may mean other nodes now."""
    columns = view.scope.columns
    roots = table.list_roots()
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
    names = {table.read(number) for root in roots for number in table.list_numbers(root)}
    searches = {(words, name.audience) for name in names for words in _list_searches(Name(name.text))}
    rows = view.adjacency.find_current(np.array(roots, np.int64), "in", "MENTIONS", view.position)
    found = [view.adjacency.column("source")[rows]]
    for words, audience in searches:
        versions = view.stores.texts.find_all(
            map(list_spellings, words), None if audience == ORGANIZATION else audience
        )
        found.append(columns.column("root")[versions[versions < view.scope.count]])
    candidates = np.unique(np.concatenate(found))
    return candidates[columns.are_of_kinds(candidates, ["Memory"])]


def _list_searches(name: Name) -> Iterator[tuple[str, ...]]:
    """Yield sets of words, of which a text with the name has one. A rare word alone also finds typos in the others."""
    for part in name.parts.values():
        words = [word.folded for word in name.words[part.first : part.end]]
        telling = [word for word in words if word not in STOP_WORDS] or words
        if len(telling) > 1 or part.form is not Form.BEGINNING:
            yield tuple(telling[:3])
        if part.form is Form.WHOLE:
            yield ("".join(words[:2]),)
            yield from ((word,) for word in words if is_rare(word) and len(word) > 1)
