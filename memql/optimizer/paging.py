"""Compute less for sorts and pages."""

from dataclasses import replace

from memql import ir
from memql.catalog.statistics import UNKNOWN, Statistics
from memql.ir import visitor
from memql.optimizer.filter_pushdown import always_has_value
from memql.planner import operators
from memql.planner.operators import Operator
from memql.planner.traversal import transform_plan


def defer_projections(operator: Operator, _: Statistics = UNKNOWN) -> Operator:
    """Compute columns that the sort order doesn't use after sorting and paging, only for the rows that remain."""
    return transform_plan(operator, _defer_projection)


def _defer_projection(operator: Operator) -> Operator:
    match operator:
        case operators.Order(source=operators.Project(keeps_input=True) as project, keys=by):
            computed = {variable for variable, _ in project.items}
            if not any(visitor.free_variables(sort.expression) & computed for sort in by):
                return replace(project, source=_defer_projection(replace(operator, source=project.source)))
        case operators.Page(source=operators.Project() as project):
            return replace(project, source=_defer_projection(replace(operator, source=project.source)))
        case operators.Page(source=operators.Order(source=operators.Project(keeps_input=True) as project) as order):
            return _split_projection(operator, order, project)
    return operator


def _split_projection(page: operators.Page, order: operators.Order, project: operators.Project) -> Operator:
    """Defer the properties that the order doesn't use, although it uses other columns of the projection."""
    sorted_by = set[ir.Variable]().union(*(visitor.free_variables(sort.expression) for sort in order.keys))
    late = {
        variable: value
        for variable, value in project.items
        if variable not in sorted_by and not isinstance(value, ir.Local) and always_has_value(value)
    }
    if not late:
        return page
    early = replace(project, items=tuple(item for item in project.items if item[0] not in late))
    return replace(project, source=replace(page, source=replace(order, source=early)), items=tuple(late.items()))


def use_top_n_sorts(operator: Operator, _: Statistics = UNKNOWN) -> Operator:
    """Sort only as many rows as the page above skips and returns (a top-N sort)."""
    return transform_plan(operator, _limit_sort)


def _limit_sort(operator: Operator) -> Operator:
    match operator:
        case operators.Page(source=operators.Order(first=()) as order, limit=limit) if limit is not None:
            row_counts = tuple(each for each in (operator.skip, limit) if each is not None)
            return replace(operator, source=replace(order, first=row_counts))
    return operator


def merge_projections(operator: Operator, _: Statistics = UNKNOWN) -> Operator:
    """Merge two successive projections into one."""
    return transform_plan(operator, _merge_projection)


def _merge_projection(operator: Operator) -> Operator:
    match operator:
        case operators.Project(source=operators.Project(keeps_input=False) as inner, keeps_input=False):
            inner_items = dict(inner.items)
            if all(isinstance(value, ir.Local) and value.variable in inner_items for _, value in operator.items):
                items = tuple(
                    (column, inner_items[value.variable])
                    for column, value in operator.items
                    if isinstance(value, ir.Local)
                )
                return _merge_projection(replace(inner, items=items))
        case operators.Project(source=operators.Project(keeps_input=True) as inner, keeps_input=False):
            inner_items = dict(inner.items)
            if all(isinstance(value, ir.Local) for _, value in operator.items) and all(
                not visitor.free_variables(value) & inner_items.keys() for value in inner_items.values()
            ):
                items = tuple(
                    (column, inner_items.get(value.variable, value))
                    for column, value in operator.items
                    if isinstance(value, ir.Local)
                )
                return replace(operator, source=inner.source, items=items)
    return operator
