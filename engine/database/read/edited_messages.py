"""Follow the memory of an edited message back to its earlier versions, and to its place in the conversation.

An edit is a new event that supersedes the earlier one, and gets a new memory. The messages of one call have the same
time, so by time and root the edit of the first would come after the last.
"""

import numpy as np

from engine.database.projections.columns.version_columns import Numbers
from engine.database.read.read_view import ReadView


def rank_memories(view: ReadView, roots: Numbers) -> Numbers:
    """Return numbers that order memories of the same time: the roots of the events that first had their messages."""
    ranks = _find_events(view, roots, "DERIVED_FROM")
    has_event = ranks != roots
    ranks[has_event] = rank_events(view, ranks[has_event])
    return ranks


def rank_events(view: ReadView, roots: Numbers) -> Numbers:
    """Return for each event the root of the one that first had its message."""
    ranks, pending = roots.copy(), np.arange(len(roots))
    while len(pending):
        earlier = _find_events(view, ranks[pending], "SUPERSEDES")
        is_edit = earlier < ranks[pending]
        ranks[pending], pending = earlier, pending[is_edit]
    return ranks


def sort_memories(view: ReadView, versions: Numbers) -> Numbers:
    """Return versions of memories in the order in which they were said."""
    roots, times = (view.scope.columns.column(name)[versions] for name in ("root", "valid_from"))
    ordered: Numbers = versions[np.lexsort((roots, rank_memories(view, roots), times))]
    return ordered


def find_replaced_memories(view: ReadView, root: int) -> list[int]:
    """Return the roots of the memories that a memory's message had before its edits."""
    memories, columns = list[int](), view.scope.columns
    for event in find_replaced_events(view, int(_find_events(view, np.array([root]), "DERIVED_FROM")[0])):
        derived = view.adjacency.column("source")[
            view.adjacency.find_current(np.array([event]), "in", "DERIVED_FROM", view.position)
        ]
        memories += derived[columns.column("kind")[derived] == columns.codes["Memory"]].tolist()
    return memories


def find_replaced_events(view: ReadView, root: int) -> list[int]:
    """Return the roots of the events of which one is an edit, the latest first."""
    roots = [root]
    while (earlier := int(_find_events(view, np.array(roots[-1:]), "SUPERSEDES")[0])) < roots[-1]:
        roots.append(earlier)
    return roots[1:]


def _find_events(view: ReadView, roots: Numbers, kind: str) -> Numbers:
    """Return for each root the oldest earlier event to which a relation of this kind leads, or else the root itself."""
    events, indexes = np.unique(roots, return_inverse=True)
    rows, columns = view.adjacency.find_current(events, "out", kind, view.position), view.scope.columns
    sources, targets = (view.adjacency.column(end)[rows] for end in ("source", "target"))
    is_event = columns.column("kind")[targets] == columns.codes.get("Event", -1)
    np.minimum.at(events, np.searchsorted(events, sources[is_event]), targets[is_event])
    result: Numbers = events[indexes]
    return result
