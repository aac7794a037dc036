"""The forget requests that wait behind a long backlog, and the messages that prompts lack until they are carried out.

Consolidation takes an owner's messages in order, so the words become memories minutes before the request hides them.
To carry it out earlier could hide the wrong words, since the messages just before it are no memories yet.
"""

from collections.abc import Iterable
from dataclasses import dataclass, replace

import numpy as np

from engine.database.projections.columns.version_columns import Columns, Numbers
from engine.database.read.read_view import ReadView
from engine.memory.forgetting.chat_reader import CHAT_EVENTS
from engine.memory.lifecycle.forgetting.plea_planner import PleaPlanner
from engine.memory.tracking.turns import PhraseModel
from engine.model.state import NEVER

POSSIBLE_PLEA_STATE = "possible_plea"
"""It marks the events that were found, so that they count at once after a start."""
_MIN_NEW_EVENTS, _EVENTS_PER_COMPARISON = 64, 32
"""New memories after which the requests are compared again: at least the first, and the second for each request."""


@dataclass(frozen=True, slots=True)
class WaitingPleas:
    """Those of one owner, by the versions of their events. They were compared with the memories of the events before
    `compared_until`, of which they would hide something of the `matters`."""

    pleas: tuple[int, ...] = ()
    matters: frozenset[int] = frozenset()
    compared_until: int = 0

    def add(self, pleas: Iterable[int]) -> WaitingPleas:
        new = [plea for plea in pleas if plea not in self.pleas]
        return replace(self, pleas=(*self.pleas, *new), compared_until=0) if new else self

    def needs_comparison(self, columns: Columns, owner: str, first_waiting: int) -> bool:
        """Return whether a request is new, or many events have become memories since the last comparison."""
        if not (pleas := _select_open(columns, self.pleas)):
            return False
        if not self.compared_until:
            return True

        own = columns.find_versions("owner", owner, first_waiting)
        new_count = np.count_nonzero(columns.are_of_kinds(own[own >= self.compared_until], ["Event"]))
        return bool(new_count >= max(_MIN_NEW_EVENTS, _EVENTS_PER_COMPARISON * len(pleas)))

    def compare(self, model: PhraseModel, first_waiting: int, view: ReadView) -> WaitingPleas:
        """Look for what each request would hide now. The view needs the stores of texts and vectors."""
        pleas = _select_open(view.scope.columns, self.pleas)
        planners = (PleaPlanner(plea, [plea], model) for plea in view.items(pleas))
        matters = frozenset(item.dense for planner in planners for item in planner.list_concerned(view))
        return WaitingPleas(tuple(pleas), matters, first_waiting)

    def list_withheld(self, view: ReadView, owner: str) -> Numbers:
        """Return the events that no request was compared with, and the chats of the requests and of their matters."""
        scope = view.scope
        columns = scope.columns
        if not (pleas := _select_open(columns, self.pleas)):
            return np.empty(0, np.int64)

        own = columns.find_versions("owner", owner, min(max(pleas), scope.count))
        own = own[own >= self.compared_until]
        parts = [own[columns.are_of_kinds(own, ["Event"])]]
        for dense in (*pleas, *self.matters):
            events = scope.visible_in_stream(int(columns.column("stream")[dense]), "Event")
            place = int(events.searchsorted(dense))
            parts.append(events[max(0, place - CHAT_EVENTS) : place + CHAT_EVENTS + 1])
        return np.concatenate(parts)


def list_marked(columns: Columns) -> dict[int, list[int]]:
    """Return the marked requests that still wait, by the codes of their owners."""
    marked: dict[int, list[int]] = {}
    for plea in _select_open(columns, list(columns.state.get(POSSIBLE_PLEA_STATE, {}))):
        marked.setdefault(int(columns.column("owner")[plea]), []).append(plea)
    return marked


def _select_open(columns: Columns, pleas: Iterable[int]) -> list[int]:
    """Return the requests that still exist, and that consolidation hasn't finished."""
    progress = columns.state.get("consolidated", {})
    died = columns.column("died")
    streams = columns.column("stream")
    return [plea for plea in pleas if died[plea] == NEVER and progress.get(int(streams[plea]), 0) < plea]
