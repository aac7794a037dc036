"""Find what a forget request may concern while it waits behind a long backlog.

Consolidation takes a user's messages in order, so the words become memories minutes before the request hides them.
"""

import numpy as np

from engine.database.projections.columns.version_columns import Numbers
from engine.database.read.read_view import ReadView
from engine.memory.forgetting.chat_reader import CHAT_EVENTS

_DERIVATION_STEPS = 2
"""From an event to its memory and facts, and from these to tasks, statements and insights."""


def find_pleaded_versions(view: ReadView) -> Numbers:
    """Return the versions of the messages around each waiting request, and of what is derived from them."""
    pleas = view.list_waiting_pleas(view)
    if not len(pleas):
        return pleas

    scope = view.scope
    column = scope.columns.column
    chats = []
    for plea in pleas.tolist():
        events = scope.visible_in_stream(int(column("stream")[plea]), "Event")
        place = int(events.searchsorted(plea))
        chats.append(column("root")[events[max(0, place - CHAT_EVENTS) : place + CHAT_EVENTS + 1]])

    roots = np.concatenate(chats)
    for _ in range(_DERIVATION_STEPS):
        derived = view.expand(roots, "in", ["DERIVED_FROM"]).ends
        roots = np.union1d(roots, derived[~scope.columns.are_of_kinds(derived, ["Entity"])])

    versions = scope.list_versions(scope.accessible_mask)
    return versions[np.isin(column("root")[versions], roots)]
