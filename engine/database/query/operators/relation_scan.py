"""Expand a scan of nodes by reading all relations in the order of their row numbers, instead of those of each node."""

from collections.abc import Iterator

import numpy as np

from engine.database.projections.columns.visibility import Numbers, isin_codes
from engine.database.query.batch import Batch, Column, dense_ids_of
from engine.database.query.execution import QueryExecution, kind_mask
from memql.catalog.catalog import LASTING
from memql.ir import Variable
from memql.planner.operators import Expand


def scan_relations(execution: QueryExecution, operator: Expand, batches: Iterator[Batch]) -> Iterator[Batch]:
    """Join the nodes with their relations. The rows are those of following the relations of each node."""
    view = execution.view_at(operator.time)
    scope, adjacency = view.scope, view.adjacency
    origins, visible_ends = np.zeros(scope.count, np.int64), scope.last_visible_versions
    for batch in batches:
        nodes = dense_ids_of(batch.columns[operator.origin])
        origins[scope.columns.column("root")[nodes]] = nodes
    visible_origins = np.where(visible_ends > 0, origins, 0)
    kinds, codes = operator.step.kinds, scope.columns.codes
    lasting_codes = [codes[kind] for kind in LASTING if kind in codes and (kinds is None or kind in kinds)]
    known_ends = scope.last_known_versions(np.arange(scope.count)) if lasting_codes else visible_ends
    if operator.kinds is not None:
        visible_ends = np.where(kind_mask(execution, visible_ends, operator.kinds), visible_ends, 0)
        known_ends = np.where(kind_mask(execution, known_ends, operator.kinds), known_ends, 0)
    near_end, far_end = ("source", "target") if operator.direction == "out" else ("target", "source")
    for rows in adjacency.current_batches(scope, kinds):
        near, far = adjacency.column(near_end)[rows], adjacency.column(far_end)[rows]
        near_versions, far_versions = visible_origins.take(near), visible_ends.take(far)
        if lasting_codes:
            # Provenance also leads from and to items that are retired or no longer valid.
            lasting = np.flatnonzero(isin_codes(adjacency.column("kind")[rows], lasting_codes))
            near_versions[lasting] = origins[near[lasting]]
            if operator.direction == "out" or operator.passes_retired:
                far_versions[lasting] = known_ends[far[lasting]]
        numbers = np.arange(rows.start, rows.stop) if isinstance(rows, slice) else rows
        yield _join(execution, operator, numbers, near_versions, far_versions)


def _join(
    execution: QueryExecution, operator: Expand, rows: Numbers, near_versions: Numbers, far_versions: Numbers
) -> Batch:
    """Return the relations whose ends both have a version."""
    if not (near_versions.all() and far_versions.all()):
        selection = np.flatnonzero((near_versions > 0) & (far_versions > 0))
        rows, near_versions, far_versions = rows[selection], near_versions[selection], far_versions[selection]
    columns: dict[Variable, Column] = {
        operator.origin: execution.nodes(near_versions, operator.time),
        operator.step.variable: execution.relations(rows, operator.time),
        operator.end: execution.nodes(far_versions, operator.time),
    }
    return Batch(len(rows), columns)
