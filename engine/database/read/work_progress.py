"""The progress of goals and tasks: as somebody set it, or as it follows from their parts."""

from collections.abc import Mapping, Sequence
from graphlib import TopologicalSorter

from engine.database.read.read_view import ReadView
from engine.model.state import ItemState
from memql.catalog.kinds import WORK_KINDS


def compute_progress(view: ReadView, items: Sequence[ItemState]) -> Mapping[int, float | None]:
    """Return the progress of these goals and tasks by root, from 0 to 1.

    It is the value that was set or, once an item is done, 1. Otherwise it is the mean of the goals and tasks that are
    PART_OF it, without abandoned ones; a part without a value counts as 0. None if there is neither.
    """
    states = {item.root: item for item in items}
    parts: dict[int, list[int]] = {}
    unexpanded_roots = list(states)
    while unexpanded_roots:
        computed_roots = [root for root in unexpanded_roots if _own_progress(states[root]) is None]
        steps = view.expand(computed_roots, "in", ["PART_OF"])
        new_roots = set(steps.ends.tolist()) - states.keys()
        states |= {state.root: state for state in view.last_known_items(sorted(new_roots))}
        for parent, part in zip(steps.origins.tolist(), steps.ends.tolist(), strict=True):
            if states[part].kind in WORK_KINDS and states[part].properties.get("status") != "abandoned":
                parts.setdefault(parent, []).append(part)
        unexpanded_roots = sorted(new_roots)
    progress: dict[int, float | None] = {}
    for root in TopologicalSorter({root: parts.get(root, ()) for root in states}).static_order():
        own_progress = _own_progress(states[root])
        values = [progress[part] or 0.0 for part in parts.get(root, ())]
        progress[root] = sum(values) / len(values) if own_progress is None and values else own_progress
    return progress


def _own_progress(item: ItemState) -> float | None:
    value = item.properties.get("progress")
    if isinstance(value, int | float):
        return float(value)
    return 1.0 if item.properties.get("status") == "done" else None
