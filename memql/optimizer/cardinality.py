"""Estimate how many rows each operator returns. The estimates are rough and serve to compare plans with each other."""

import math
from collections.abc import Iterable, Mapping
from dataclasses import dataclass

from memql import ir
from memql.catalog.statistics import Statistics
from memql.ir import Expression, Variable, visitor
from memql.ir.predicates import property_name
from memql.optimizer.key_lookups import find_key_lists, is_unique
from memql.planner import operators, traversal
from memql.planner.operators import Operator
from memql.syntax.ast import OPPOSITE_DIRECTIONS, Direction

EQUAL_SHARE, RANGE_SHARE, TEXT_SHARE, NULL_SHARE, DEFAULT_SHARE = 0.02, 0.3, 0.05, 0.2, 0.5
"""Assumed selectivities. The fraction of rows that have a given value, a value in a range, a text with a given part, or
no value, and the fraction that passes any other condition."""
_MAX_EXTRA_LENGTH = 4
"""Relations beyond the minimum length that are counted for a chain."""
DEFAULT_LIST_LENGTH = 10.0
"""Assumed length of a list that isn't known before the query runs."""


@dataclass(frozen=True, slots=True)
class Estimate:
    """An estimate for an operator before it runs: its number of rows, and why the pattern starts or continues
    there."""

    rows: float | None = None
    reason: str = ""


def estimate_plan(operator: Operator, statistics: Statistics) -> dict[int, Estimate]:
    """Return the estimate for each operator of a plan, by the `id()` of the operator. Without statistics there are
    none."""
    if not statistics.is_known:
        return {}
    rows: dict[int, float] = {}
    _estimate_rows(operator, statistics, 1.0, rows)
    reasons = {id(part): _reason(part, statistics) for part in traversal.walk_operators(operator)}
    return {identity: Estimate(_rounded(count), reasons.get(identity, "")) for identity, count in rows.items()}


def rows_processed(operator: Operator, statistics: Statistics, argument_rows: float = 1.0) -> tuple[float, float]:
    """Estimate the rows that a plan returns, and those of all its operators together. `argument_rows` is the number of
    outer rows that it runs for."""
    rows: dict[int, float] = {}
    return _estimate_rows(operator, statistics, argument_rows, rows), sum(rows.values())


def _rounded(count: float) -> float:
    return float(round(count)) if count >= 1 else math.ceil(count * 10) / 10


def _reason(operator: Operator, statistics: Statistics) -> str:
    """Explain why the pattern starts or continues with this operator."""
    match operator:
        case operators.Scan(ids=ids) if ids is not None:
            return "starts at an id"
        case operators.Scan() if operator.keys or operator.key_lists:
            return "starts at a hash index"
        case operators.Scan(equals=equals):
            item_count = f"{count_scanned(operator, statistics):,.0f} items"
            return (
                f"starts at a property value, among about {item_count}" if equals else f"starts at about {item_count}"
            )
        case operators.SemiJoin():
            return "the pattern is matched once, from its most selective node"
        case operators.Expand(step=step, origin=origin, direction=direction) if step.repetition is None:
            degree = estimate_degree(step, origin, direction, statistics)
            return f"about {degree:,.1f} relations per node, at most {statistics.max_degree(step.kinds, direction):,}"
    return ""


def _estimate_rows(
    operator: Operator, statistics: Statistics, argument_rows: float, row_counts: dict[int, float]
) -> float:
    row_count = _operator_rows(operator, statistics, argument_rows, row_counts)
    row_counts[id(operator)] = row_count
    return row_count


def _operator_rows(
    operator: Operator, statistics: Statistics, argument_rows: float, row_counts: dict[int, float]
) -> float:
    match operator:
        case operators.Unit():
            return 1.0
        case operators.Argument():
            return argument_rows
        case operators.Union(parts=parts):
            return sum(_estimate_rows(part, statistics, argument_rows, row_counts) for part in parts)
    below = dict(traversal.inputs(operator))
    if "source" not in below:
        return max(
            [argument_rows, *(_estimate_rows(each, statistics, argument_rows, row_counts) for each in below.values())]
        )
    source = _estimate_rows(below["source"], statistics, argument_rows, row_counts)
    match operator:
        case operators.Scan(ids=ids):
            if ids is not None:
                return source * _list_length(ids)
            return source * max(1.0, count_scanned(operator, statistics) * _estimate_lookup_share(operator, statistics))
        case operators.Expand():
            return source * _expansion_growth(operator, statistics)
        case operators.Filter(source=scanned, conditions=conditions):
            # Conditions that the scan has applied are tested again, and remove nothing.
            return source * selectivity(
                (each for each in conditions if not _is_applied_by_scan(each, scanned)), statistics
            )
        case operators.Unwind(list=members):
            return source * _list_length(members)
        case operators.Page(skip=_, limit=limit) if limit is not None:
            return min(source, _constant_number(limit, source))
        case operators.Order(first=first) if first:
            return min(source, sum(_constant_number(each, source) for each in first))
        case operators.Aggregate(keys=keys):
            return min(source, max(1.0, source**0.7)) if keys else 1.0
        case operators.Search(limit=limit, candidates=candidates, row_filter=row_filter):
            for inner in (candidates, row_filter):
                if inner is not None:
                    _estimate_rows(inner, statistics, 1.0, row_counts)
            return (1.0 if operator.ranks_rows else source) * (
                _constant_number(limit, DEFAULT_LIST_LENGTH) if limit is not None else DEFAULT_LIST_LENGTH
            )
        case operators.OptionalMatch(inner=inner):
            return max(source, _estimate_rows(inner, statistics, source, row_counts))
        case operators.Apply(inner=inner) | operators.PathSelection(inner=inner):
            return _estimate_rows(inner, statistics, source, row_counts)
        case operators.PathSearch(end=end, selector=selector, end_is_bound=closes):
            return source * selector.count * (1.0 if closes else max(1.0, count_nodes(end, statistics)))
        case operators.Repeat(inner=inner):
            return max(source, _estimate_rows(inner, statistics, source, row_counts))
        case operators.SubqueryApply(inner=inner):
            _estimate_rows(inner, statistics, source, row_counts)
        case operators.SemiJoin(matches=matches, is_negated=is_negated):
            match_count = _estimate_rows(matches, statistics, 1.0, row_counts)
            return source if is_negated else min(source, match_count)
    return source


def count_nodes(node: Variable, statistics: Statistics) -> float:
    """Estimate the number of items with the kinds and labels of a node."""
    return statistics.item_count(statistics.kinds_of(node.type))


def count_scanned(scan: operators.Scan, statistics: Statistics) -> float:
    if scan.kinds is None and scan.variable.type.labels:
        return count_nodes(scan.variable, statistics)
    return statistics.item_count(scan.kinds)


def _estimate_lookup_share(scan: operators.Scan, statistics: Statistics) -> float:
    if scan.key_lists:
        shares = (
            _estimate_equal_share(scan.variable, name, statistics) * _list_length(members)
            for name, members in scan.key_lists
        )
        return min(1.0, sum(shares))
    return math.prod(_estimate_equal_share(scan.variable, name, statistics) for name, _ in scan.keys or scan.equals)


def _estimate_equal_share(node: Variable, name: str, statistics: Statistics) -> float:
    """Estimate the fraction of nodes that have one value of a property."""
    return 1 / max(1.0, count_nodes(node, statistics)) if is_unique(node, name) else EQUAL_SHARE


def estimate_degree(step: ir.RelationStep, origin: Variable, direction: Direction, statistics: Statistics) -> float:
    """Estimate how many relations of a step its origin has."""
    kinds = statistics.kinds_of(origin.type)
    if kinds is None and statistics.label_sets:
        # Queries leave out the labels that the types of their relations imply.
        kinds = statistics.kinds_at(step.kinds, direction)
    return statistics.average_degree(kinds, step.kinds, direction)


def _is_applied_by_scan(condition: Expression, below: Operator) -> bool:
    if isinstance(below, operators.Scan) and (below.keys or below.key_lists):
        return bool(find_key_lists(below.variable, condition, traversal.row_variables(below.source)))
    if not isinstance(below, operators.Scan) or not isinstance(condition, ir.Comparison) or condition.operator != "=":
        return False
    names = {name for name, _ in below.equals}
    return any(
        isinstance(side, ir.Property) and side.name in names and uses_only(side, below.variable)
        for side in (condition.left, condition.right)
    )


def _expansion_growth(expand: operators.Expand, statistics: Statistics) -> float:
    """Estimate how many rows the operator returns for one input row."""
    return growth(expand.step, expand.origin, expand.end, expand.direction, statistics, closes=expand.end_is_bound)


def growth(
    step: ir.RelationStep,
    origin: Variable,
    end: Variable,
    direction: Direction,
    statistics: Statistics,
    *,
    closes: bool,
) -> float:
    """Estimate how many rows a relation step makes of one row."""
    degree = estimate_degree(step, origin, direction, statistics)
    if step.repetition is not None:
        min_length = step.repetition.minimum
        max_length = min_length + _MAX_EXTRA_LENGTH
        if step.repetition.maximum is not None:
            max_length = min(max_length, step.repetition.maximum)
        degree = sum(degree**length for length in range(min_length, max_length + 1))
    if statistics.label_sets and end.type.kinds is None:
        backwards = OPPOSITE_DIRECTIONS[direction]
        end_kinds = statistics.kinds_of(end.type) or statistics.kinds_at(step.kinds, backwards)
        relations = statistics.relation_count(None, step.kinds, backwards)
        degree *= statistics.relation_count(end_kinds, step.kinds, backwards) / max(1, relations)
        return degree / max(1.0, statistics.item_count(end_kinds)) if closes else degree
    if closes:
        return degree / max(1.0, statistics.item_count(end.type.kinds))
    return degree * min(1.0, statistics.fraction(end.type.kinds) * 2)


def selectivity(conditions: Iterable[Expression], statistics: Statistics) -> float:
    """Estimate the fraction of rows for which all these conditions are true."""
    return math.prod(_condition_selectivity(condition, statistics) for condition in conditions)


def _condition_selectivity(condition: Expression, statistics: Statistics) -> float:
    match condition:
        case ir.Comparison(operator="=", left=left, right=right):
            if share := _estimate_key_share(left, statistics) or _estimate_key_share(right, statistics):
                return share
            by_id = any(isinstance(part, ir.Property) and part.name == "id" for part in (left, right))
            by_id |= isinstance(left, ir.Index) and isinstance(left.index, ir.Constant) and left.index.value == "id"
            return 1 / max(1.0, statistics.item_count()) if by_id else EQUAL_SHARE
        case ir.Comparison(operator="<>"):
            return 1 - EQUAL_SHARE
        case ir.Comparison():
            return RANGE_SHARE
        case ir.Call(function="IN", arguments=(value, members)):
            return min(DEFAULT_SHARE, (_estimate_key_share(value, statistics) or EQUAL_SHARE) * _list_length(members))
        case ir.Call(function="STARTS WITH" | "ENDS WITH" | "CONTAINS" | "=~"):
            return TEXT_SHARE
        case ir.Call(function="IS NULL"):
            return NULL_SHARE
        case ir.Call(function="IS NOT NULL"):
            return 1 - NULL_SHARE
        case ir.LabelTest(operand=of) if of.type.labels and statistics.kinds_of(of.type):
            return 1.0  # The scan or the step has counted only such nodes.
        case ir.LabelTest(operand=of):
            return statistics.fraction(of.type.kinds) if of.type.kinds else DEFAULT_SHARE
        case ir.BooleanOperation(operator="AND", operands=operands):
            return selectivity(operands, statistics)
        case ir.BooleanOperation(operator="OR", operands=operands):
            return 1 - math.prod(1 - _condition_selectivity(part, statistics) for part in operands)
        case ir.BooleanOperation(operator="NOT", operands=(operand,)):
            return 1 - _condition_selectivity(operand, statistics)
        case ir.Constant(value=bool(value)):
            return float(value)
    return DEFAULT_SHARE


def _estimate_key_share(expression: Expression, statistics: Statistics) -> float | None:
    """Estimate the fraction of nodes with one value of the expression, if that is the property of a plain node."""
    match expression:
        case ir.Property(operand=ir.Local(variable=node)) | ir.Index(operand=ir.Local(variable=node)):
            if node.type.may_be_plain:
                return _estimate_equal_share(node, property_name(expression, node), statistics)
    return None


def uses_only(condition: Expression, node: Variable) -> bool:
    """Return whether `node` is the only variable of the condition."""
    return visitor.free_variables(condition) == {node}


def _list_length(members: Expression) -> float:
    match members:
        case ir.ListLiteral(members=items):
            return sum(_list_length(item) if item.type.name == "list" else 1.0 for item in items)
        case ir.Constant(value=list() as value):
            return float(len(value))
    return DEFAULT_LIST_LENGTH


def _constant_number(expression: Expression, default: float) -> float:
    match expression:
        case ir.Constant(value=int() as value):
            return float(value)
    return min(default, DEFAULT_LIST_LENGTH)


Estimates = Mapping[int, Estimate]
