"""Read all items at once, and the relations in the order in which they are stored, where a query needs them all."""

from dataclasses import replace

from memql.catalog.statistics import UNKNOWN, Statistics
from memql.optimizer.cardinality import rows_processed
from memql.planner import operators
from memql.planner.operators import Operator
from memql.planner.traversal import transform_plan

_MIN_SHARE = 0.1
"""Share of all relations, by the estimate, from which reading all of them is faster than following those of each
node."""


def use_relation_scans(operator: Operator, statistics: Statistics = UNKNOWN) -> Operator:
    """Let the first step of a pattern read all relations below an aggregate or a sort, which need all rows anyway. Any
    other query may end after a few rows, unless it only has a condition to test for each item."""
    if not statistics.is_known:
        return operator
    return _mark_filtered_scan(transform_plan(operator, lambda part: _scan_relations(part, statistics)))


def _mark_filtered_scan(operator: Operator) -> Operator:
    match operator:
        case operators.Project():
            return replace(operator, source=_mark_filtered_scan(operator.source))
        case operators.Filter(source=operators.Scan(source=operators.Unit()) as scan):
            return replace(operator, source=replace(scan, reads_all=True))
    return operator


def _scan_relations(operator: Operator, statistics: Statistics) -> Operator:
    if not isinstance(operator, operators.Aggregate | operators.Order):
        return operator
    return replace(operator, source=_mark_first_step(operator.source, statistics))


def _mark_first_step(operator: Operator, statistics: Statistics) -> Operator:
    match operator:
        case operators.Scan(source=operators.Unit()):
            return replace(operator, reads_all=True)
        case operators.Expand(source=source) if _is_scan(source) and _reads_many(operator, statistics):
            return replace(operator, source=_mark_first_step(source, statistics), reads_all=True)
        case (
            operators.Expand()
            | operators.Filter()
            | operators.Project()
            | operators.PathConstruction()
            | operators.VisibilityCheck()
            | operators.SemiJoin()
        ):
            return replace(operator, source=_mark_first_step(operator.source, statistics))
    return operator


def _is_scan(operator: Operator) -> bool:
    """Return whether the rows are different nodes without further columns."""
    while isinstance(operator, operators.Filter | operators.SemiJoin):
        operator = operator.source
    return isinstance(operator, operators.Scan) and isinstance(operator.source, operators.Unit)


def _reads_many(expand: operators.Expand, statistics: Statistics) -> bool:
    step = expand.step
    if step.repetition is not None or expand.direction == "any" or expand.end_is_bound or expand.relation_is_bound:
        return False
    node_count = rows_processed(expand.source, statistics)[0]
    relation_count = node_count * statistics.average_degree(
        statistics.kinds_of(expand.origin.type), step.kinds, expand.direction
    )
    return relation_count > _MIN_SHARE * statistics.item_count() * statistics.average_degree(None, None, "out")
