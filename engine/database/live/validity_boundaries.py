"""Find the next time at which an item or relation becomes valid or invalid without a commit."""

from collections.abc import Iterable, Mapping
from typing import Any

import numpy as np

from engine.database.projections.columns.version_columns import Mask
from engine.database.read.read_view import ReadView
from memql.invalidation.matching import Footprint
from memql.types.values import FOREVER


def next_validity_change(view: ReadView, footprint: Footprint, time: int) -> int:
    """Return the next time after `time` at which anything that the query could read becomes valid or invalid."""
    if not footprint.follows_clock:
        return FOREVER
    columns, adjacency, position = view.scope.columns, view.adjacency, view.position
    any_kind = [None] if footprint.signals or footprint.reads_everything else []
    reads_past = footprint.reads_past or footprint.reads_everything
    item_kinds = [*any_kind, *(site.kinds for site in footprint.item_reads)]
    # Versions read from the past may have been superseded since, and still become valid or invalid.
    items = view.scope.accessible_mask if reads_past else view.scope.current_mask
    items = items & _kind_mask(columns.column("kind")[: view.scope.count], item_kinds, columns.codes)
    relation_kinds = [*any_kind, *(step.kinds for step in footprint.relation_reads)]
    count = adjacency.count
    rows = adjacency.column("born")[:count] <= position
    if not reads_past:
        rows &= adjacency.column("died")[:count] > position
    rows &= _kind_mask(adjacency.column("kind")[:count], relation_kinds, columns.codes)
    names = "exists_from", "valid_to"
    times = [_first_after(columns.column(name)[: view.scope.count][items], time) for name in names]
    times += [_first_after(adjacency.column(name)[:count][rows], time) for name in ("valid_from", "valid_to")]
    return min(times)


def _kind_mask(codes_of_rows: Any, kinds: Iterable[frozenset[str] | None], codes: Mapping[str, int]) -> Mask:
    names: set[str] = set()
    for kind_names in kinds:
        if kind_names is None:
            return np.ones(len(codes_of_rows), np.bool_)
        names |= kind_names
    return np.isin(codes_of_rows, [codes[name] for name in names if name in codes])


def _first_after(times: Any, time: int) -> int:
    later = times[times > time]
    return int(later.min()) if len(later) else FOREVER
