"""Find the messages that told a fact which was erased. They stay until they are erased too, but reach no prompt."""

import numpy as np

from engine.projections.columns.visibility import Mask, Numbers
from engine.read.read_view import ReadView


def tell_erased_facts(view: ReadView, dense_ids: Numbers) -> Mask:
    """Return which of these versions are such an event, or derived from one without being a fact. An erasure counts at
    every position, and whoever could see the fact."""
    columns = view.scope.columns
    if not columns.erased_dense_ids:
        return np.zeros(len(dense_ids), np.bool_)
    kinds, roots = columns.column("kind"), columns.column("root")[dense_ids]
    fact, event = (columns.codes.get(kind, -1) for kind in ("Fact", "Event"))
    derived, origins = _find_derivations(view, roots)
    others, events = _find_derivations(view, origins[kinds[origins] == event])
    is_erased = np.array([root in columns.erased_dense_ids for root in others.tolist()], np.bool_)
    events = events[is_erased & (kinds[others] == fact)]
    result: Mask = np.isin(roots, np.union1d(events, derived[np.isin(origins, events)])) & (kinds[roots] != fact)
    return result


def _find_derivations(view: ReadView, roots: Numbers) -> tuple[Numbers, Numbers]:
    column, columns = view.adjacency.column, view.scope.columns
    rows = view.adjacency.rows_at(roots)
    is_derivation = column("kind")[rows] == columns.codes.get("DERIVED_FROM", -1)
    rows = rows[
        is_derivation & (column("source")[rows] < view.scope.count) & (column("target")[rows] < view.scope.count)
    ]
    return column("source")[rows], column("target")[rows]
