"""Choose the order of a pattern that processes the fewest rows, by the statistics of the tenant."""

import math
from collections.abc import Iterable, Sequence, Set

from memql import ir
from memql.catalog.statistics import Statistics
from memql.ir import Expression, PatternStep, Variable
from memql.ir.predicates import is_id
from memql.optimizer.cardinality import DEFAULT_LIST_LENGTH, count_nodes, growth, selectivity, uses_only
from memql.optimizer.key_lookups import find_key_lists
from memql.syntax.ast import OPPOSITE_DIRECTIONS

_MAX_COST_RATIO = 0.7
"""A later order replaces the best one so far only if it processes less than this fraction of its rows."""


def choose_join_order(
    nodes: Sequence[Variable],
    steps: Sequence[PatternStep],
    bound_variables: frozenset[Variable],
    conditions: tuple[Expression, ...],
    statistics: Statistics,
) -> tuple[list[Variable], list[PatternStep]]:
    """Return the nodes in the order in which to scan them, where no relation leads to them, and the relation steps in
    the order in which to expand them."""
    best_nodes, best_steps, lowest_cost = list(nodes), list(steps), -1.0
    for first in nodes if not bound_variables & {*nodes} else nodes[:1]:
        order = [first, *(node for node in nodes if node != first)]
        ordered_steps, cost = _order_steps(order, steps, bound_variables, conditions, statistics)
        if lowest_cost < 0 or cost < _MAX_COST_RATIO * lowest_cost:
            best_nodes, best_steps, lowest_cost = order, ordered_steps, cost
    return best_nodes, best_steps


def _order_steps(
    nodes: Sequence[Variable],
    steps: Sequence[PatternStep],
    bound_variables: frozenset[Variable],
    conditions: tuple[Expression, ...],
    statistics: Statistics,
) -> tuple[list[PatternStep], float]:
    """Return the relation steps in the cheapest order from the first node on, and the number of rows that all operators
    produce together."""
    reached = set(bound_variables)
    remaining = list(steps)
    ordered: list[PatternStep] = []
    rows, cost = 1.0, 0.0
    for node in nodes:
        if node not in reached:
            lookups = find_lookups(node, conditions, reached)
            scanned_rows = rows * _scan_rows(node, conditions, lookups, statistics)
            # A lookup reads no more rows than it returns.
            cost += scanned_rows if lookups else rows * count_nodes(node, statistics)
            rows = scanned_rows
            reached.add(node)
        while ready := [step for step in remaining if step.left in reached or step.right in reached]:
            growths = {id(step): _step_growth(step, reached, ordered, statistics) for step in ready}
            step = min(
                ready, key=lambda step: growths[id(step)] * _step_selectivity(step, reached, conditions, statistics)
            )
            rows *= growths[id(step)]
            cost += rows
            rows *= _step_selectivity(step, reached, conditions, statistics)
            remaining.remove(step)
            ordered.append(step)
            reached |= {step.left, step.right}
    return ordered, cost


def _step_growth(
    step: PatternStep, reached: set[Variable], earlier_steps: Sequence[PatternStep], statistics: Statistics
) -> float:
    if not isinstance(step, ir.RelationStep):
        return DEFAULT_LIST_LENGTH
    is_forward = step.left in reached
    origin, end = (step.left, step.right) if is_forward else (step.right, step.left)
    direction = step.direction if is_forward else OPPOSITE_DIRECTIONS[step.direction]
    rows = growth(step, origin, end, direction, statistics, closes=end in reached)
    arrivals = [
        other for other in earlier_steps if isinstance(other, ir.RelationStep) and origin in (other.left, other.right)
    ]
    if end in reached or not arrivals or not statistics.hub_degrees:
        return rows

    # Relations mostly lead to popular nodes. Such a node has many more of the same type, and some more of others.
    skew = statistics.skew(step.kinds, direction)
    return rows * (skew if any(other.kinds == step.kinds for other in arrivals) else math.sqrt(skew))


def _step_selectivity(
    step: PatternStep, reached: set[Variable], conditions: tuple[Expression, ...], statistics: Statistics
) -> float:
    """Return the fraction of the rows from `step` that pass the conditions on its newly reached nodes."""
    return selectivity(
        _conditions_on([node for node in (step.left, step.right) if node not in reached], conditions), statistics
    )


def _conditions_on(nodes: Iterable[Variable], conditions: tuple[Expression, ...]) -> list[Expression]:
    targets = list(nodes)
    return [
        condition for condition in conditions
        if not isinstance(condition, ir.LabelTest) and any(uses_only(condition, node) for node in targets)
    ]  # fmt: skip


def _scan_rows(
    node: Variable, conditions: tuple[Expression, ...], lookups: Sequence[Expression], statistics: Statistics
) -> float:
    if _is_looked_up(node, conditions):
        return 1.0
    # A lookup by the values of other variables. Its condition may also restrict nodes that are not reached yet.
    joins = [condition for condition in lookups if not uses_only(condition, node)]
    share = selectivity([*_conditions_on([node], conditions), *joins], statistics)
    return max(1.0, count_nodes(node, statistics) * share)


def find_lookups(
    node: Variable, conditions: tuple[Expression, ...], bound_variables: Set[Variable]
) -> list[Expression]:
    """Return the conditions by which an index finds the node."""
    return [
        condition
        for condition in conditions
        if _is_looked_up(node, (condition,))
        or (node.type.may_be_plain and find_key_lists(node, condition, bound_variables))
    ]


def _is_looked_up(node: Variable, conditions: tuple[Expression, ...]) -> bool:
    return any(
        isinstance(condition, ir.Comparison)
        and condition.operator == "="
        and (is_id(condition.left, node) or is_id(condition.right, node))
        for condition in conditions
    )
