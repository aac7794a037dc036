"""Choose the chains with which a breadth-first search for the shortest cycle through its start continues.

Without a direction, the shortest chain to a node may begin with the very relation by which the cycle has to return. So
a node stays open until chains with two different first relations have reached it: one of them can always return.
"""

import numpy as np

from engine.database.projections.columns.version_columns import Numbers

_FIRST_RELATIONS_PER_STATE = 2


class CycleVisits:
    """The states that searches have reached, each with the first relations of the chains that led there. With
    `takes_all`, all equally short chains continue."""

    def __init__(self, *, takes_all: bool) -> None:
        self._takes_all = takes_all
        self._states: Numbers = np.empty(0, np.int64)
        self._first_relations: Numbers = np.empty(0, np.int64)

    def select(self, states: Numbers, first_relations: Numbers) -> Numbers:
        """Note the chains of the next length, and return the indexes of those that continue, ascending."""
        places = self._states.searchsorted(states)
        visit_counts = self._states.searchsorted(states, "right") - places
        is_open = visit_counts == 0
        once = np.flatnonzero(visit_counts == 1)
        is_open[once] = self._first_relations[places[once]] != first_relations[once]
        candidates = np.flatnonzero(is_open)

        order = candidates[np.lexsort((first_relations[candidates], states[candidates]))]
        distinct = order[(np.diff(states[order], prepend=-1) != 0) | (np.diff(first_relations[order], prepend=-1) != 0)]
        ranks = np.arange(len(distinct)) - states[distinct].searchsorted(states[distinct])
        visits = distinct[visit_counts[distinct] + ranks < _FIRST_RELATIONS_PER_STATE]

        self._states = np.insert(self._states, places[visits], states[visits])
        self._first_relations = np.insert(self._first_relations, places[visits], first_relations[visits])
        return candidates if self._takes_all else np.sort(visits)
