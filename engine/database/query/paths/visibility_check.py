"""Check the visibility of all items of a match, once the whole match is known.

Retired and no longer valid items may occur in a match only where a lasting relation, such as provenance, leads to them;
the match may continue from there. The result must not depend on the end from which the pattern was matched. Relations
are therefore followed in both directions, and matches with inadmissible items are removed here.
"""

from collections.abc import Iterator

import numpy as np

from engine.database.projections.columns.version_columns import Mask, Numbers
from engine.database.query.batch import Batch, Relations, list_relations
from engine.database.query.execution import QueryExecution
from engine.database.query.operators.expand import roots_of
from memql.catalog.kinds import LASTING
from memql.planner.operators import VisibilityCheck


def filter_visible_matches(
    execution: QueryExecution, operator: VisibilityCheck, batches: Iterator[Batch]
) -> Iterator[Batch]:
    if execution.view_at(operator.time).scope.history:
        # With history all versions are matched, including those that ended.
        yield from batches
        return
    for batch in batches:
        yield batch.filter(_visibility_mask(execution, operator, batch))


def _visibility_mask(execution: QueryExecution, operator: VisibilityCheck, batch: Batch) -> Mask:
    """Return the rows in which every retired or invalid item is reached by lasting relations."""
    view = execution.view_at(operator.time)
    scope, adjacency = view.scope, view.adjacency
    if all(isinstance(batch.columns[variable], Relations) for variable in operator.relations):
        # Without chains, the nodes are all the items of a match.
        ends = (roots_of(execution, batch.columns[node]) for node in (*operator.nodes, *operator.prior_nodes))
        if all(scope.visible_versions(roots).all() for roots in ends):
            return np.ones(batch.size, np.bool_)

    parts = [list_relations(batch.columns[variable]) for variable in operator.relations]
    rows, relation_rows = np.concatenate([np.empty((2, 0), np.int64), *parts], axis=1)
    nodes = [roots_of(execution, batch.columns[node]) for node in operator.nodes]
    all_rows = np.arange(batch.size)
    hidden_items = []
    for item_rows, roots in ((rows, adjacency.column("source")[relation_rows]), *((all_rows, node) for node in nodes)):
        is_hidden = (roots > 0) & (scope.visible_versions(roots) == 0)
        hidden_items.append((item_rows[is_hidden], roots[is_hidden]))
    hidden = _row_keys(scope.count, hidden_items)
    if not len(hidden):
        return np.ones(batch.size, np.bool_)
    lasting_positions = np.flatnonzero(adjacency.are_of_kinds(relation_rows, LASTING))
    rows, relation_rows = rows[lasting_positions], relation_rows[lasting_positions]
    sources, targets = adjacency.column("source")[relation_rows], adjacency.column("target")[relation_rows]
    source_keys, target_keys = rows * scope.count + sources, rows * scope.count + targets
    reached = _row_keys(
        scope.count, [(all_rows, roots_of(execution, batch.columns[node])) for node in operator.prior_nodes]
    )
    is_source_visible = scope.visible_versions(sources) > 0
    while (newly_reached := target_keys[is_source_visible | np.isin(source_keys, reached)]).size and not np.isin(
        newly_reached, reached
    ).all():
        reached = np.union1d(reached, newly_reached)
    mask = np.ones(batch.size, np.bool_)
    mask[hidden[~np.isin(hidden, reached)] // scope.count] = False
    return mask


def _row_keys(count: int, pairs: list[tuple[Numbers, Numbers]]) -> Numbers:
    """Encode each pair of row and identity as one number."""
    return np.concatenate([np.empty(0, np.int64), *(rows * count + roots for rows, roots in pairs)])
