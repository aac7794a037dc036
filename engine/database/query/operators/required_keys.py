"""The keys that a filter requires of the nodes of a scan or a step. A write doesn't depend on other nodes."""

from collections.abc import Sequence

import numpy as np

from engine.database.projections.columns.key_index import hash_keys
from engine.database.projections.columns.version_columns import Numbers
from engine.database.query.batch import Batch
from engine.database.query.execution import QueryExecution
from memql.interpreter import EvaluationError
from memql.ir import Expression
from memql.types.graph_values import TIME_PROPERTIES


def hash_required_keys(
    execution: QueryExecution, equalities: Sequence[tuple[str, Expression]], batch: Batch
) -> tuple[tuple[str, ...], Numbers]:
    """Return the names of the properties, and the hash of their values in each row. No names mean any node."""
    values = {name: value for name, value in equalities if name not in TIME_PROPERTIES}
    try:
        columns = [execution.prepare(value).datums(batch) for value in values.values()]
    except EvaluationError:  # The filter reports it, unless another condition rejects the row first.
        return (), np.empty(0, np.int64)
    return tuple(values), hash_keys(columns)
