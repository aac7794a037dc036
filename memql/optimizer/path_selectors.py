"""Find the paths of a path selector by a search."""

from collections.abc import Iterator
from dataclasses import replace

from memql import ir
from memql.catalog.statistics import UNKNOWN, Statistics
from memql.ir import Expression
from memql.optimizer.filter_pushdown import cannot_fail
from memql.optimizer.start_points import start_cost
from memql.planner import operators, traversal
from memql.planner.lowering import add_filter, may_be_retired
from memql.planner.operators import Operator
from memql.planner.path_routes import build_route, endpoint_conditions
from memql.syntax.ast import Selector


def use_path_search(operator: Operator, _: Statistics = UNKNOWN) -> Operator:
    """Replace the enumeration of all matching paths below a path selector with a search that starts at one end. The
    search finds the shortest paths first and reads each relation once, where enumeration reads it once for each path
    that leads there."""
    # With history, each path is valid at times of its own, which the states of a search don't hold.
    reads_history = any(
        isinstance(part, operators.TimeScope) and part.time.history for part in traversal.walk_operators(operator)
    )
    return operator if reads_history else _replace_selectors(operator, ())


def _replace_selectors(operator: Operator, conditions: tuple[Expression, ...]) -> Operator:
    match operator:
        case operators.Filter(conditions=own_conditions):
            return replace(operator, source=_replace_selectors(operator.source, (*conditions, *own_conditions)))
        case operators.PathConstruction():
            return replace(operator, source=_replace_selectors(operator.source, conditions))
        case operators.PathSelection(selector=selector) if selector.method != "all":
            below = replace(operator, source=_replace_selectors(operator.source, ()))
            return _path_search(below, conditions) or below
        case operators.Union():
            return replace(operator, parts=tuple(_replace_selectors(part, ()) for part in operator.parts))
    changes = {name: _replace_selectors(below, ()) for name, below in traversal.inputs(operator)}
    return replace(operator, **changes) if changes else operator  # type: ignore[type-var]


def _path_search(selection: operators.PathSelection, conditions: tuple[Expression, ...]) -> Operator | None:
    """Return a search from the more selective end of the path, or None if the pattern doesn't allow one. The other end
    is scanned before the search as well if it matches few items."""
    pattern, bound_variables = selection.pattern, traversal.row_variables(selection.source)
    if pattern.time is not None and pattern.time.history:
        return None
    if not selection.path.relations or not all(map(cannot_fail, _pattern_conditions(pattern))):
        return None
    costs = [
        -1 if end in bound_variables else start_cost(end, (*conditions, *pattern.conditions)) for end in selection.ends
    ]
    backwards = costs[1] < costs[0]
    origin, end = selection.ends[::-1] if backwards else selection.ends
    route = build_route(pattern, selection.path, bound_variables, is_reversed=backwards)
    if route is None:
        return None
    source = selection.source
    if origin not in bound_variables:
        source = operators.Scan(
            source, origin, includes_retired=may_be_retired(origin, pattern.steps, bound_variables), time=pattern.time
        )
    source = add_filter(source, endpoint_conditions(pattern, origin, bound_variables))
    if end not in (bound_variables | {origin}) and max(costs) <= MAX_LOOKUP_COST:
        source = operators.Scan(
            source, end, includes_retired=may_be_retired(end, pattern.steps, bound_variables), time=pattern.time
        )
        source = add_filter(source, endpoint_conditions(pattern, end, bound_variables))
    closes = end in traversal.row_variables(source)
    new_variables = tuple(each for each in selection.variables if each not in traversal.row_variables(source))
    return operators.PathSearch(
        source, route, origin, end, selection.selector, selection.path, pattern, closes, new_variables, pattern.time
    )


def search_group_ends(repeat: operators.Repeat) -> Operator | None:
    """Return a search for one path to each end of a repeated group, or None if the group doesn't allow one."""
    group, bound_variables = repeat.step, traversal.row_variables(repeat.source)
    path = ir.BoundPath(group.variable, (group.left, group.right), (group.variable,))
    pattern = ir.Pattern(path.nodes, (group,), (), (), bound_variables, time=repeat.time)
    route = build_route(pattern, path, bound_variables, is_reversed=operators.is_reversed(repeat))
    if route is None or not route.never_repeats:
        return None
    variables = tuple(sorted(traversal.row_variables(repeat) - bound_variables, key=lambda each: each.number))
    return operators.PathSearch(
        repeat.source, route, repeat.origin, repeat.end, Selector("shortest"), path, pattern, repeat.end_is_bound,
        variables, repeat.time,
    )  # fmt: skip


MAX_LOOKUP_COST = 1
"""Highest `start_cost` of an end that matches few items. If neither end costs more, both are found before the paths
between them."""


def _pattern_conditions(pattern: ir.Pattern) -> Iterator[Expression]:
    """Iterate over all conditions of a pattern, including those of its groups."""
    yield from pattern.conditions
    for step in pattern.steps:
        if isinstance(step, ir.GroupStep):
            yield from _pattern_conditions(step.pattern)
        elif step.element_condition is not None:
            yield step.element_condition
