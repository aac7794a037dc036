"""SemiJoin: keep the rows whose node occurs in a pattern, which is matched once for the whole query."""

from collections.abc import Callable, Iterator

import numpy as np

from engine.database.projections.columns.visibility import Mask
from engine.database.query.batch import Batch, dense_ids_of
from engine.database.query.execution import QueryExecution
from memql.planner.operators import SemiJoin


def semi_join(
    execution: QueryExecution, operator: SemiJoin, batches: Iterator[Batch], matches: Callable[[], Iterator[Batch]]
) -> Iterator[Batch]:
    def find_nodes() -> Mask:
        is_match = np.zeros(execution.view.scope.count, np.bool_)
        for match in matches():
            is_match[dense_ids_of(match.columns[operator.node])] = True
        is_match[0] = False
        return is_match

    for batch in batches:
        is_match = execution.operator_state(operator, find_nodes)
        result = batch.filter(is_match[dense_ids_of(batch.columns[operator.node])] != operator.is_negated)
        if result.size:
            yield result
