"""Rules for paths beyond names and types: unbounded paths, quantified groups and path selectors."""

from collections.abc import Iterable, Sequence, Set

from memql import ir
from memql.binder.names import plain_kinds
from memql.binder.scope import BindingContext, VariableScope
from memql.catalog.kinds import USUAL_ENDS
from memql.errors import Span
from memql.ir import Variable, visitor
from memql.syntax import ast


def variable_names(path: ast.PathPattern) -> list[ast.Name]:
    """Return the names of variables in a path and its groups, each as often as it occurs."""
    names = []
    for part in (*path.nodes, *path.relations):
        if isinstance(part, ast.GroupPattern):
            names += variable_names(part.path)
        elif part.variable:
            names.append(part.variable)
    return names


def check_group_names(
    context: BindingContext, scope: VariableScope, prior_scope: VariableScope, names: Iterable[ast.Name]
) -> None:
    """Check that the variables of a group are new: each repetition binds them to other items."""
    for name in names:
        if name.name in scope.variables:
            place = "before the group" if name.name in prior_scope.variables else "in the same MATCH"
            hint = f"use another name, and compare the two: WHERE {name.name}2 = {name.name}"
            message = f"`{name.name}` is already bound {place}; a group needs new variables"
            context.add_problem("Q321", message, name.span, hint)


def warn_if_reversed(context: BindingContext, step: ir.RelationStep, span: Span) -> None:
    """Warn if the nodes fit a relation only with its arrow turned around: `(:Entity)-[:SUBJECT]->(:Fact)`."""
    if step.direction not in ("out", "in") or not step.kinds or not all(kind in USUAL_ENDS for kind in step.kinds):
        return
    source, target = (step.left, step.right) if step.direction == "out" else (step.right, step.left)
    ends = [pair for kind in step.kinds for pair in USUAL_ENDS[kind]]

    def fits(start: Variable, end: Variable) -> bool:
        return any(_may_be(start, sources) and _may_be(end, targets) for sources, targets in ends)

    if fits(target, source) and not fits(source, target):
        names = ["|".join(sorted(node.type.kinds or ())) for node in (target, source)]
        start, end = (f"(:{name})" if name else "()" for name in names)
        message = f"this arrow points the other way than usual: {start}-[:{'|'.join(step.kinds)}]->{end}"
        context.add_warning("Q915", message, span, "turn it around, or leave out its head to match both directions")


def _may_be(node: Variable, kinds: Set[str]) -> bool:
    return node.type.kinds is None or not kinds.isdisjoint(node.type.kinds)


def warn_if_unbounded(context: BindingContext, path: ast.PathPattern) -> None:
    """Warn about a path without a maximum length and without a selector: it can match very many paths."""
    if path.selector is not None and path.selector.method != "all":
        return
    for step in path.relations:
        if (
            step.repetition is None
            or step.repetition.maximum is not None
            or step.repetition.shortest
            or _is_always_finite(context, step)
        ):
            continue
        hint = "limit the length, as in {1,4}, or select paths: ANY SHORTEST, ALL SHORTEST"
        context.add_warning("Q913", "without a maximum length there may be very many paths", step.span, hint)


def _is_always_finite(context: BindingContext, step: ast.RelationPattern | ast.GroupPattern) -> bool:
    """Whether chains of these kinds always end: they lead in one direction, and never back to their start."""
    if isinstance(step, ast.GroupPattern):
        return all(_is_always_finite(context, relation) for relation in step.path.relations)
    kinds = plain_kinds(step.kinds) if step.kinds is not None else None
    relation_kinds = context.catalog.relations
    return (
        bool(kinds)
        and step.direction != "any"
        and all(
            relation in relation_kinds and (relation_kinds[relation].acyclic or relation_kinds[relation].lasting)
            for relation in kinds or ()
        )
    )


def check_group_not_empty(context: BindingContext, group: ast.GroupPattern) -> None:
    """Check that a group cannot match an empty path, which could be repeated forever."""
    if all(relation.repetition is not None and relation.repetition.minimum == 0 for relation in group.path.relations):
        hint = "require a relation in the group, and let it repeat zero times or more: ((a)-->+(b)){0,3}"
        context.add_problem("Q325", "this group can match without passing a relation", group.path.span, hint)


def check_group_isolated(context: BindingContext, pattern: ir.Pattern, outer_variables: Set[Variable]) -> None:
    """Check that the conditions of a group do not use variables that the same MATCH binds outside of it.

    Either the group or the rest of the pattern may be matched first.
    """
    for condition in pattern.conditions:
        for part in visitor.subexpressions(condition):
            if isinstance(part, ir.Local) and part.variable in outer_variables:
                name = part.variable.name
                hint = f"match it before, WITH {name}, or test the list after the group: all(x IN … WHERE …)"
                context.add_problem(
                    "Q322", f"`{name}` is bound outside of the group by the same MATCH", part.span, hint
                )


def check_selector(
    context: BindingContext,
    paths: Sequence[ast.PathPattern],
    selector: ast.Selector,
    prior_variables: Set[Variable],
    path: ir.BoundPath,
) -> None:
    """Check that a path selector has a MATCH of its own, and that only the ends of its path are bound before."""
    if len(paths) > 1:
        hint = "use a separate MATCH; only TRAIL and ACYCLIC can be combined with other paths"
        context.add_problem("Q323", "a MATCH with a path selector can have only one path", selector.span, hint)
        return
    for name in variable_names(paths[0]):
        inner_variables = prior_variables - {path.nodes[0], path.nodes[-1]}
        if variable := next(
            (inner_variable for inner_variable in inner_variables if inner_variable.name == name.name), None
        ):
            hint = f"use a new name, and compare the two: WHERE {variable.name}2 = {variable.name}"
            message = f"`{variable.name}` is already bound, and is not an end of the selected path"
            context.add_problem("Q324", message, name.span, hint)
            return
