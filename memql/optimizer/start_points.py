"""Choose the node at which a pattern starts."""

from dataclasses import replace

from memql import ir
from memql.catalog.statistics import UNKNOWN, Statistics
from memql.ir import Expression, Variable, visitor
from memql.ir.predicates import is_id, is_variable, property_name
from memql.optimizer.filter_pushdown import cannot_fail
from memql.optimizer.join_order import choose_join_order, find_lookups
from memql.optimizer.key_lookups import find_key_lists, is_unique
from memql.planner import operators, traversal
from memql.planner.lowering import expand_steps, may_be_retired
from memql.planner.operators import Operator


def choose_start_points(operator: Operator, statistics: Statistics = UNKNOWN) -> Operator:
    """Start each pattern at the cheapest node: one that is already bound, else one that is restricted by id, by a
    property value or by kind. Expansion from one node reads only its relations, expansion from all nodes reads every
    relation. With statistics, choose the start and the order of relation steps that process the fewest rows."""
    return _choose_starts(operator, (), statistics)


def _choose_starts(operator: Operator, conditions: tuple[Expression, ...], statistics: Statistics) -> Operator:
    match operator:
        case operators.Filter(conditions=own_conditions):
            return replace(operator, source=_choose_starts(operator.source, (*conditions, *own_conditions), statistics))
        case operators.PathConstruction() | operators.AcyclicFilter():
            return replace(operator, source=_choose_starts(operator.source, conditions, statistics))
        case operators.VisibilityCheck():
            # It ends a pattern. Expansion of the reordered pattern adds it again.
            return _choose_starts(operator.source, conditions, statistics)
        case operators.SubqueryApply():
            inner = _choose_starts(operator.inner, (), statistics)
            return replace(operator, source=_choose_starts(operator.source, conditions, statistics), inner=inner)
        case operators.PathSearch():
            return replace(operator, source=_choose_starts(operator.source, conditions, statistics))
        case operators.PathSelection():
            # A condition on the ends accepts or rejects all paths between two nodes, so it may also be tested before.
            inner = _choose_starts(operator.inner, conditions, statistics)
            return replace(operator, source=_choose_starts(operator.source, (), statistics), inner=inner)
        case operators.Scan() | operators.Expand() | operators.Repeat():
            nodes, steps, base = _collect_pattern(operator)
            bound_variables = traversal.row_variables(base)
            order = sorted(nodes, key=lambda node: -1 if node in bound_variables else start_cost(node, conditions))
            if statistics.is_known:
                order, steps = choose_join_order(order, steps, bound_variables, conditions, statistics)
            return expand_steps(
                _choose_starts(base, conditions, statistics),
                tuple(order),
                tuple(steps),
                bound_variables,
                operator.time,
                looked_up=_find_path_ends(steps, conditions, bound_variables),
            )
    changes = {}
    for name, below in traversal.inputs(operator):
        if name != "parts":
            changes[name] = _choose_starts(below, (), statistics)
    if isinstance(operator, operators.Union):
        return replace(operator, parts=tuple(_choose_starts(part, (), statistics) for part in operator.parts))
    return replace(operator, **changes) if changes else operator  # type: ignore[type-var]


def _find_path_ends(
    steps: list[ir.PatternStep], conditions: tuple[Expression, ...], bound_variables: frozenset[Variable]
) -> frozenset[Variable]:
    """Return the ends of shortest paths that an index finds. A search between two ends reads far less than one that
    lists all that its start leads to."""

    def list_lookups(end: Variable) -> list[Expression]:
        return [
            condition
            for condition in find_lookups(end, conditions, bound_variables)
            if visitor.free_variables(condition) <= bound_variables | {end}
            # A condition that can fail is tested late, and narrows only the scan of a plain node.
            and (cannot_fail(condition) or (end.type.may_be_plain and end.type.labels))
        ]

    def has_key(end: Variable) -> bool:
        key_lists = (find_key_lists(end, condition, bound_variables) for condition in list_lookups(end))
        return any(all(is_unique(end, name) for name, _ in keys) for keys in key_lists)

    pairs = [(step.left, step.right) for step in steps if step.repetition and step.repetition.shortest]
    # Without a key at either end, there may be far more pairs than paths.
    return frozenset(end for pair in pairs if any(map(has_key, pair)) for end in pair if list_lookups(end))


def _collect_pattern(operator: Operator) -> tuple[list[Variable], list[ir.PatternStep], Operator]:
    """Return the nodes and relation steps of the topmost MATCH in order, and the plan below it. Nodes that earlier
    clauses scan just before belong to it too, if that can't change which items they match."""
    nodes: list[Variable] = []
    steps: list[ir.PatternStep] = []
    assert isinstance(operator, operators.Scan | operators.Expand | operators.Repeat)
    time, match_number = operator.time, operator.match_number
    while isinstance(operator, operators.Scan | operators.Expand | operators.Repeat) and operator.time == time:
        if isinstance(operator, operators.Scan):
            if operator.match_number != match_number and not _is_movable(operator, steps):
                break
            nodes.insert(0, operator.variable)
        elif operator.match_number == match_number:
            steps.insert(0, operator.step)
            nodes = [operator.origin, operator.end, *nodes]
        else:
            break
        operator = operator.source
    return list(dict.fromkeys(nodes)), steps, operator


def _is_movable(scan: operators.Scan, steps: list[ir.PatternStep]) -> bool:
    """Return whether steps of a later MATCH may start elsewhere: they must match only visible items at this node."""
    if any(scan.variable in visitor.pattern_inputs(ir.Pattern((), (step,), (), (), frozenset())) for step in steps):
        return False  # A condition within a chain reads it.
    is_connected = not steps or any(scan.variable in (step.left, step.right) for step in steps)
    return is_connected and not scan.includes_retired and not may_be_retired(scan.variable, tuple(steps))


def start_cost(node: Variable, conditions: tuple[Expression, ...]) -> int:
    """Rank how many items `node` may match: 0 for given ids, 1 for a property value, 2 for a kind or label, 3 for all
    items."""
    lowest = 3
    for condition in conditions:
        match condition:
            case ir.Comparison(operator="=", left=left, right=right) if node not in visitor.free_variables(right):
                if is_id(left, node):
                    return 0
                if property_name(left, node):
                    lowest = min(lowest, 1)
            case ir.Call(function="IN", arguments=(left, right)) if node not in visitor.free_variables(right):
                if is_id(left, node):
                    return 0
            case ir.LabelTest(operand=of) if is_variable(of, node):
                lowest = min(lowest, 2)
    return lowest
