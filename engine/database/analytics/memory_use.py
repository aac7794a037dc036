"""The memories of the present: which are used most and never, and how many have vectors.

State values have no history, so these figures are of all time, whatever the period.
"""

from dataclasses import dataclass

import numpy as np

from engine.database.projections.columns.version_columns import Numbers
from engine.database.projections.columns.visibility import Scope
from engine.database.read.read_view import ReadView


@dataclass(frozen=True, slots=True)
class MemoryUse:
    """`most_used` and `never_used` are dense ids: those with most uses first, and those that were recorded first."""

    count: int
    never_used_count: int
    most_used: Numbers
    never_used: Numbers
    use_counts: list[int]
    """Those of `most_used`."""


def measure_use(scope: Scope, first: int) -> MemoryUse:
    """Return the use of the visible memories. A use is a search that returned one, or an answer that cited it."""
    dense_ids = np.flatnonzero(scope.visible_of_kinds("Memory"))
    roots = scope.columns.column("root")[dense_ids]
    uses = (_read_counter(scope, "access_count") + _read_counter(scope, "cite_count"))[roots]
    used, unused = np.flatnonzero(uses), np.flatnonzero(uses == 0)
    most_used = used[np.argsort(-uses[used], kind="stable")[:first]]
    oldest = unused[np.argsort(roots[unused], kind="stable")[:first]]
    return MemoryUse(len(dense_ids), len(unused), dense_ids[most_used], dense_ids[oldest], uses[most_used].tolist())


def _read_counter(scope: Scope, name: str) -> Numbers:
    """Return a state value of all items, by root."""
    values = scope.columns.state.get(name, {}).copy()  # The committer's thread changes the original.
    roots, counts = np.fromiter(values, np.int64, len(values)), np.fromiter(values.values(), np.float64, len(values))
    by_root, is_known = np.zeros(scope.count, np.int64), roots < scope.count
    by_root[roots[is_known]] = counts[is_known]
    return by_root


def count_embedded(view: ReadView) -> dict[str, int]:
    """Return how many visible memories have a vector of each model, without the models that none has. The view must
    include the store `vectors`."""
    counts = view.stores.vectors.count_by_model(view.scope.visible_of_kinds("Memory"))
    return {model: count for model, count in sorted(counts.items()) if count}
