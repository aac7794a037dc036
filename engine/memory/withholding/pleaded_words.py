"""Leave out of prompts what a forget request may concern while it waits behind a long backlog."""

import numpy as np

from engine.database.read.read_view import ReadView
from engine.memory.reads.model_view import withhold_versions

_DERIVATION_STEPS = 2
"""From an event to its memory and facts, and from these to tasks, statements and insights."""


def withhold_pleaded(view: ReadView) -> ReadView:
    """Return the view without those messages, and without what is derived from them."""
    events = view.list_pleaded_events(view)
    if not len(events):
        return view

    scope = view.scope
    columns = scope.columns
    roots = columns.column("root")[events]
    for _ in range(_DERIVATION_STEPS):
        derived = view.expand(roots, "in", ["DERIVED_FROM"]).ends
        supported = view.expand(roots, "out", ["SUPPORTS"]).ends
        roots = np.union1d(roots, derived[~columns.are_of_kinds(derived, ["Entity"])])
        roots = np.union1d(roots, supported[columns.are_of_kinds(supported, ["Insight"])])

    versions = scope.list_versions(scope.accessible_mask)
    return withhold_versions(view, versions[np.isin(columns.column("root")[versions], roots)])
