"""Whether the graph store may answer a read, and whether it has the data that the read needs.

The store has the newest versions at a position of its own. It lags behind the journal, and many records change nothing
that a pattern reads, so it is usable whenever the records between its position and that of the read are such.
"""

import numpy as np

from engine.database.projections.columns.visibility import Numbers
from engine.database.read.read_view import ReadView
from memql.optimizer.graph_engine import step_lengths
from memql.planner.operators import GraphMatch


def may_test_values(view: ReadView) -> bool:
    """Return whether the store may get conditions on values. It tests them on all items, so its time would tell a
    caller who can't see all of them something about the others."""
    return view.scope.principal.admin or bool(view.scope.accessible_mask[1:].all())


def has_pattern_data(view: ReadView, operator: GraphMatch, position: int, *, tests_values: bool) -> bool:
    """Return whether the store, at `position`, returns every match that is visible in the view."""
    if position == view.position:
        return True
    columns, adjacency = view.scope.columns, view.adjacency
    if position > min(columns.position, adjacency.position):
        return False
    is_behind = position < view.position
    first, last = sorted((position, view.position))
    # A store that is ahead only lacks the versions that it has overwritten. Its further rows are masked.
    rows = _recorded_between(adjacency.column("born"), first, last)
    rows = rows if is_behind else rows[adjacency.column("root")[rows] != rows]
    steps = [expand.step for expand in operator.expands]
    if all(step.kinds is not None for step in steps):
        rows = rows[adjacency.are_of_kinds(rows, (kind for step in steps for kind in step.kinds or ()))]
    versions = _recorded_between(columns.column("born"), first, last)
    is_new_item = columns.column("root")[versions] == versions
    matches_single_items = all(step_lengths(step).start == 0 for step in steps)
    return not (
        len(rows) or (tests_values and not is_new_item.all()) or (is_behind and matches_single_items and len(versions))
    )


def _recorded_between(born: Numbers, first: int, last: int) -> Numbers:
    """Return the numbers of the versions that were recorded after the position `first`, up to `last`."""
    start, end = np.searchsorted(born, (first, last), "right")
    return np.arange(start, end)
