"""Bind `AS OF`, `VALID AT`, `VALID DURING` and `WITH HISTORY`.

A time applies to the whole query or to one clause: its patterns, its WHERE, and the subqueries in it. Transaction time
and valid time are overridden separately: a clause with VALID AT keeps the AS OF of the query.

With history, a row combines only versions that were known at the same moment, so that it never mixes two states of the
data.
"""

from collections.abc import Iterator, Sequence

from memql import ir
from memql.binder.constants import bind_constant
from memql.binder.scope import BindingContext
from memql.binder.type_checker import check_span, check_time
from memql.catalog.kinds import LASTING
from memql.ir import Expression, ReadTime, RelationStep, Variable
from memql.syntax import ast
from memql.types.expression_types import BOOLEAN


def bind_times(context: BindingContext, times: ast.ReadTimes | None) -> ReadTime | None:
    """Return the time at which a clause reads. What it does not specify comes from the enclosing clause or query."""
    outer_time = context.time or ReadTime()
    if times is None:
        return context.time
    as_of, valid_at = _bind_moment(context, "AS OF", times.as_of), _bind_moment(context, "VALID AT", times.valid_at)
    during, until = _bind_interval(context, times)
    if valid_at is None and during is None:
        valid_at, during, until = outer_time.valid_at, outer_time.during, outer_time.until
    time = ReadTime(as_of or outer_time.as_of, valid_at, during, until, times.history or outer_time.history)
    if time not in context.times:
        context.times.append(time)
    return time


def clause_time(context: BindingContext) -> ReadTime | None:
    """Return the time of the current clause, or None if it is that of the query."""
    return None if context.time == context.query_time else context.time


def _bind_moment(context: BindingContext, clause_name: str, syntax: ast.Expression | None) -> Expression | None:
    if syntax is None:
        return None
    moment = bind_constant(context, clause_name, syntax)
    check_time(context, clause_name, moment)
    return moment


def _bind_interval(context: BindingContext, times: ast.ReadTimes) -> tuple[Expression | None, Expression | None]:
    if times.during is None:
        return None, None
    during = bind_constant(context, "VALID DURING", times.during)
    if times.until is None:
        check_span(context, during)
        return during, None
    until = bind_constant(context, "VALID DURING", times.until)
    for moment in (during, until):
        check_time(context, "VALID DURING", moment)
    return during, until


# With history


def version_overlap_conditions(
    context: BindingContext, nodes: Sequence[Variable], steps: Sequence[RelationStep], prior_variables: set[Variable]
) -> Iterator[Expression]:
    """Yield the conditions that limit a pattern with history to versions known at the same moment.

    Variables bound before the pattern are identities rather than versions, and have no conditions. The condition for
    each single step is redundant, but filters rows early.
    """
    new_nodes = [node for node in dict.fromkeys(nodes) if node not in prior_variables]
    new_relations = [step.variable for step in steps if step.variable not in prior_variables]
    if len(new_nodes) + len(new_relations) < 2 and not any(step.repetition for step in steps):
        return
    if len(steps) > 1:
        for step in steps:
            ends = [
                end
                for end in dict.fromkeys((step.left, step.right))
                if end in new_nodes and not _is_reached_by_other(end, step, steps)
            ]
            if ends and step.variable in new_relations:
                yield _version_overlap(context, (*ends, step.variable), (step,))
    yield _version_overlap(context, (*new_nodes, *new_relations), steps)


def _version_overlap(
    context: BindingContext, versions: Sequence[Variable], steps: Sequence[RelationStep]
) -> Expression:
    reaching_relations = [
        (ir.local(end), ir.local(step.variable), index)
        for step in steps
        for end, index in ((step.left, 0), (step.right, -1))
        if end in versions and (step.kinds is None or LASTING & set(step.kinds))
    ]
    return ir.VersionOverlap(
        tuple(map(ir.local, versions)), tuple(reaching_relations), clause_time(context), type=BOOLEAN.as_non_null()
    )


def _is_reached_by_other(node: Variable, excluded: RelationStep, steps: Sequence[RelationStep]) -> bool:
    """Whether another step may reach the node by a lasting relation, which ignores the times of the node."""
    return any(
        step is not excluded and node in (step.left, step.right) and (step.kinds is None or LASTING & set(step.kinds))
        for step in steps
    )


def check_history_support(context: BindingContext, path: ast.PathPattern) -> None:
    """Refuse shortest paths, path selectors and groups WITH HISTORY: they are undefined for versions of different
    times."""
    if context.time is None or not context.time.history:
        return
    shortest = any(
        isinstance(relation, ast.RelationPattern) and relation.repetition and relation.repetition.shortest
        for relation in path.relations
    )
    selects = path.selector is not None and path.selector.method != "all"
    feature = "a quantified group" if any(isinstance(relation, ast.GroupPattern) for relation in path.relations) else ""
    feature = "a shortest path" if shortest else "a selected path" if selects else feature
    if feature:
        hint = "use AS OF a time, or a range of relations: -[*1..4]-"
        context.add_problem("Q501", f"{feature} WITH HISTORY is not supported", path.span, hint)
