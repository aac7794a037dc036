"""Bind patterns: their variables, and everything that restricts them as conditions."""

from collections.abc import Sequence
from dataclasses import dataclass, field, replace

from memql import ir
from memql.binder.expressions import BINDERS, bind_condition, bind_expression, bind_property_read, refuse_subqueries
from memql.binder.names import (
    check_labels,
    check_relation_kinds,
    matching_kinds,
    matching_relation_kinds,
    plain_kinds,
    required_labels,
)
from memql.binder.outer_variables import resolve_outer_names
from memql.binder.paths import (
    check_group_isolated,
    check_group_names,
    check_group_not_empty,
    check_selector,
    variable_names,
    warn_if_reversed,
    warn_if_unbounded,
)
from memql.binder.read_times import bind_times, check_history_support, clause_time, version_overlap_conditions
from memql.binder.scope import BindingContext, VariableScope
from memql.binder.type_checker import check_comparison, describe_type
from memql.ir import Expression, Variable, visitor
from memql.syntax import ast
from memql.types.expression_types import BOOLEAN, INTEGER, NODE, PATH, RELATION, Type, list_of

type PatternElement = tuple[ast.NodePattern | ast.RelationPattern, Variable]
"""A node or relation of the syntax tree, and its variable."""


UNNAMED_PATH = Variable(-2, "", PATH)
"""The variable of paths without a name."""


@dataclass(slots=True)
class _PatternBuilder:
    """A pattern under construction."""

    scope: VariableScope
    prior_scope: VariableScope
    """The variables in scope before the pattern."""
    prior_variables: set[Variable] = field(default_factory=set)
    new_nodes: set[Variable] = field(default_factory=set)
    """Nodes that the pattern binds itself."""
    nodes: list[Variable] = field(default_factory=list)
    steps: list[ir.PatternStep] = field(default_factory=list)
    paths: list[ir.BoundPath] = field(default_factory=list)
    acyclic_paths: list[ir.BoundPath] = field(default_factory=list)
    all_paths: list[ir.BoundPath] = field(default_factory=list)
    """All paths of the pattern, with and without a name."""
    unique_names: set[str] = field(default_factory=set)
    """Names of the pattern's relations and paths, which may occur only once."""
    equalities: list[Expression] = field(default_factory=list)
    """Conditions that a chain equals a list that was bound before."""


def bind_pattern(
    context: BindingContext,
    scope: VariableScope,
    paths: Sequence[ast.PathPattern],
    where: ast.Expression | None,
    *,
    optional: bool,
    times: ast.ReadTimes | None = None,
) -> tuple[ir.Pattern, VariableScope]:
    """Return the bound pattern, and the variables in scope after it."""
    with context.at_time(bind_times(context, times)):
        return _bind_pattern(context, scope, paths, where, optional)


def _bind_pattern(
    context: BindingContext,
    scope: VariableScope,
    paths: Sequence[ast.PathPattern],
    where: ast.Expression | None,
    optional: bool,
) -> tuple[ir.Pattern, VariableScope]:
    """Bind all variables first, then the conditions, which may refer to any of them."""
    scope = resolve_outer_names(context, scope, paths)
    builder = _PatternBuilder(scope, scope)
    elements: list[PatternElement] = []
    for path in paths:
        check_history_support(context, path)
        warn_if_unbounded(context, path)
        elements += _bind_path(context, builder, path, optional)
    conditions = [*builder.equalities, *_bind_conditions(context, builder, elements)]
    selector = next((path.selector for path in paths if path.selector and path.selector.method != "all"), None)
    selection = None
    if selector is not None:
        check_selector(context, paths, selector, builder.prior_variables, builder.all_paths[0])
        selection = ir.Selection(selector, builder.all_paths[0], tuple(conditions))
        conditions = []
    if where is not None:
        conditions += visitor.conjuncts(bind_condition(context, builder.scope, where))
    if context.time is not None and context.time.history:
        steps = [step for step in builder.steps if isinstance(step, ir.RelationStep)]
        conditions += version_overlap_conditions(context, builder.nodes, steps, builder.prior_variables)
    return replace(_build_pattern(context, builder, conditions), selection=selection), builder.scope


def _build_pattern(context: BindingContext, builder: _PatternBuilder, conditions: Sequence[Expression]) -> ir.Pattern:
    nodes, prior_variables = tuple(dict.fromkeys(builder.nodes)), frozenset(builder.prior_variables)
    steps, paths, acyclic_paths = tuple(builder.steps), tuple(builder.paths), tuple(builder.acyclic_paths)
    return ir.Pattern(nodes, steps, paths, tuple(conditions), prior_variables, acyclic_paths, time=clause_time(context))


def _bind_conditions(
    context: BindingContext, builder: _PatternBuilder, elements: Sequence[PatternElement]
) -> list[Expression]:
    """Return the conditions on nodes and relations. Conditions on each relation of a chain become part of its step."""
    conditions: list[Expression] = []
    for syntax, variable in elements:
        element_conditions = _element_conditions(context, builder.scope, syntax, variable)
        step = next(
            (step for step in builder.steps if isinstance(step, ir.RelationStep) and step.element == variable), None
        )
        if step is not None and element_conditions:
            for condition in element_conditions:
                refuse_subqueries(context, "a chain of relations", condition)
            # Variables of the same MATCH may not be bound yet when a relation is passed: test those conditions later.
            deferred = [
                condition
                for condition in element_conditions
                if not visitor.free_variables(condition) <= {*builder.prior_scope.variables.values(), variable}
            ]
            immediate = tuple(condition for condition in element_conditions if condition not in deferred)
            builder.steps[builder.steps.index(step)] = replace(
                step, element_condition=_conjunction(immediate) if immediate else None
            )
            chain = ir.local(step.variable, syntax.span)
            conditions += [
                ir.Quantifier("all", variable, chain, condition, type=BOOLEAN, span=condition.span)
                for condition in deferred
            ]
        elif step is None:
            conditions += element_conditions
    return conditions


def _conjunction(conditions: tuple[Expression, ...]) -> Expression:
    if len(conditions) == 1:
        return conditions[0]
    return ir.BooleanOperation(
        "AND", conditions, type=BOOLEAN, span=conditions[0].span if conditions else ast.NO_LOCATION
    )


def _bind_path(
    context: BindingContext, builder: _PatternBuilder, path: ast.PathPattern, optional: bool
) -> list[PatternElement]:
    nodes = [_bind_node(context, builder, node, optional) for node in path.nodes]
    elements: list[PatternElement] = list(zip(path.nodes, nodes, strict=True))
    acyclic = path.selector is not None and path.selector.acyclic
    steps: list[ir.PatternStep] = []
    for index, syntax in enumerate(path.relations):
        left, right = nodes[index], nodes[index + 1]
        if isinstance(syntax, ast.GroupPattern):
            steps.append(replace(_bind_group(context, builder, syntax, left, right, optional), acyclic=acyclic))
        else:
            step = _bind_relation(context, builder, syntax, left, right, optional)
            warn_if_reversed(context, step, syntax.span)
            elements.append((syntax, step.element or step.variable))
            steps.append(replace(step, acyclic=acyclic))
    builder.nodes += nodes
    builder.steps += steps
    name = path.variable
    value_type = Type("path", optional, is_historical=context.reads_past)
    variable = _declare_variable(context, builder, name, value_type, "path") if name else UNNAMED_PATH
    bound_path = ir.BoundPath(variable, tuple(nodes), tuple(step.variable for step in steps))
    builder.all_paths.append(bound_path)
    if name is not None:
        builder.paths.append(bound_path)
    if acyclic:
        builder.acyclic_paths.append(replace(bound_path, variable=UNNAMED_PATH))
    return elements


def _bind_group(
    context: BindingContext,
    builder: _PatternBuilder,
    group: ast.GroupPattern,
    left: Variable,
    right: Variable,
    optional: bool,
) -> ir.GroupStep:
    """Bind a quantified group. It can read variables bound before the MATCH. Outside of it, its own variables are
    lists."""
    names = {name.name: name for name in variable_names(group.path)}
    check_group_not_empty(context, group)
    check_group_names(context, builder.scope, builder.prior_scope, names.values())
    inner_builder = _PatternBuilder(builder.scope.without_names(names), builder.prior_scope)
    elements = _bind_path(context, inner_builder, group.path, False)
    conditions = [*inner_builder.equalities, *_bind_conditions(context, inner_builder, elements)]
    if group.where is not None:
        conditions += visitor.conjuncts(bind_condition(context, inner_builder.scope, group.where))
    pattern = _build_pattern(context, inner_builder, conditions)
    check_group_isolated(
        context, pattern, {*builder.scope.variables.values()} - {*builder.prior_scope.variables.values()}
    )
    lists = []
    for name in names.values():
        inner_variable = inner_builder.scope.variables[name.name]
        if name.name not in builder.scope.variables:  # Names that were bound before are reported above.
            lists.append(
                (
                    inner_variable,
                    _declare_variable(context, builder, name, Type("list", optional, inner_variable.type), "list"),
                )
            )
    variable = context.create_variable("", Type("list", optional, RELATION.as_non_null()))
    first_node, last_node = inner_builder.all_paths[0].nodes[0], inner_builder.all_paths[0].nodes[-1]
    return ir.GroupStep(variable, left, right, pattern, first_node, last_node, tuple(lists), group.repetition)


def _bind_node(context: BindingContext, builder: _PatternBuilder, node: ast.NodePattern, optional: bool) -> Variable:
    if node.labels is not None:
        check_labels(context, node.labels)
    if node.variable and (existing := builder.scope.variables.get(node.variable.name)):
        if existing.type.name not in ("node", "any", "null"):
            message = f"`{existing.name}` is {describe_type(existing.type)}, and cannot be a node"
            hint = "use another name" + (": outside of its group it is a list" if existing.type.name == "list" else "")
            context.add_problem("Q108", message, node.variable.span, hint)
        if existing not in builder.new_nodes:
            builder.prior_variables.add(existing)
        return existing
    value_type = Type("node", optional, kinds=matching_kinds(context, node.labels), is_historical=context.reads_past)
    if context.may_be_plain(value_type):
        labels = frozenset(required_labels(node.labels) or () if node.labels else ())
        keys = (key.keys[0] for key in context.catalog.constraints if key.label in labels and len(key.keys) == 1)
        value_type = replace(value_type, may_be_plain=True, labels=labels, unique_keys=frozenset(keys))
    variable = context.create_variable(node.variable.name if node.variable else "", value_type)
    builder.new_nodes.add(variable)
    if node.variable:
        builder.scope = builder.scope.with_variables(variable)
    return variable


def _bind_relation(
    context: BindingContext,
    builder: _PatternBuilder,
    relation: ast.RelationPattern,
    left: Variable,
    right: Variable,
    optional: bool,
) -> ir.RelationStep:
    if relation.kinds is not None:
        check_relation_kinds(context, relation.kinds)
    kinds = matching_relation_kinds(context, relation.kinds)
    plain_names = plain_kinds(relation.kinds) if relation.kinds is not None else None
    relation_type = Type("relation", optional, kinds=kinds, is_historical=context.reads_past)
    element = context.create_variable("", relation_type.as_non_null()) if relation.repetition else None
    variable_type = list_of(relation_type) if relation.repetition else relation_type
    existing = builder.scope.variables.get(relation.variable.name) if relation.variable else None
    if existing is not None and relation.variable is not None and existing.name not in builder.unique_names:
        if existing.type.name not in (variable_type.name, "any"):
            message = f"`{existing.name}` is {describe_type(existing.type)}, and cannot be a relation"
            context.add_problem("Q108", message, relation.variable.span, "use another name")
        if relation.repetition:
            # The relations of the chain must equal the bound list.
            variable = context.create_variable("", variable_type)
            operands = (ir.local(variable, relation.span), ir.local(existing, relation.variable.span))
            builder.equalities.append(ir.Comparison("=", *operands, type=BOOLEAN, span=relation.variable.span))
        else:
            builder.prior_variables.add(existing)
            variable = existing
            builder.unique_names.add(existing.name)
    elif relation.variable is not None:
        variable = _declare_variable(context, builder, relation.variable, variable_type, "relation")
    else:
        variable = context.create_variable("", variable_type)
    step_kinds = plain_names if plain_names is not None else (tuple(sorted(kinds)) if kinds is not None else None)
    return ir.RelationStep(variable, left, right, relation.direction, step_kinds, relation.repetition, element)


def _declare_variable(
    context: BindingContext, builder: _PatternBuilder, name: ast.Name, value_type: Type, description: str
) -> Variable:
    if name.name in builder.scope.variables:
        context.add_problem(
            "Q107", f"`{name.name}` is already bound", name.span, f"use another name for this {description}"
        )
    variable = context.create_variable(name.name, value_type)
    builder.scope = builder.scope.with_variables(variable)
    builder.unique_names.add(name.name)
    return variable


def _element_conditions(
    context: BindingContext, scope: VariableScope, pattern: ast.NodePattern | ast.RelationPattern, variable: Variable
) -> list[Expression]:
    """Return the conditions in a node or relation of the pattern: labels, properties and WHERE."""
    operand = ir.local(variable, pattern.span)
    conditions: list[Expression] = []
    labels = pattern.labels if isinstance(pattern, ast.NodePattern) else pattern.kinds
    is_checked_by_step = (
        isinstance(pattern, ast.RelationPattern) and labels is not None and _has_listed_kinds(context, labels)
    )
    if labels is not None and not is_checked_by_step:
        conditions.append(ir.LabelTest(operand, labels, type=BOOLEAN.as_non_null(), span=labels.span))
    if isinstance(pattern.properties, ast.Parameter):
        hint = f"write them out, such as {{name: ${pattern.properties.name}.name}}"
        message = "a parameter cannot hold the properties of a pattern: their names must be known before it runs"
        context.add_problem("Q006", message, pattern.properties.span, hint)
    elif pattern.properties is not None:
        conditions += _property_conditions(context, scope, pattern.properties, operand)
    if pattern.where is not None:
        inner_scope = scope
        if pattern.variable is not None and isinstance(pattern, ast.RelationPattern) and pattern.repetition:
            inner_scope = scope.with_variables(Variable(variable.number, pattern.variable.name, variable.type))
        conditions += visitor.conjuncts(bind_condition(context, inner_scope, pattern.where))
    return conditions


def _has_listed_kinds(context: BindingContext, kinds: ast.LabelExpression) -> bool:
    """Whether the kinds can be listed. Expansion then reads only those, and no condition is needed."""
    return plain_kinds(kinds) is not None or matching_relation_kinds(context, kinds) is not None


def _property_conditions(
    context: BindingContext, scope: VariableScope, properties: ast.MapLiteral, operand: ir.Local
) -> list[Expression]:
    conditions: list[Expression] = []
    for (name, syntax), key in zip(properties.entries, properties.key_locations, strict=True):
        with context.allow_aggregates(False):
            value = bind_expression(context, scope, syntax)
        left = bind_property_read(context, operand, name, key, operand.span)
        left, value = check_comparison(context, "=", left, value)
        conditions.append(ir.Comparison("=", left, value, type=BOOLEAN, span=syntax.span))
    return conditions


def is_connected(pattern: ir.Pattern) -> bool:
    """Whether every node of the pattern is connected with every other, or was bound before."""
    groups: list[set[Variable]] = (
        [{*pattern.prior_variables, Variable(-2, "", NODE)}] if pattern.prior_variables else []
    )
    for node in pattern.nodes:
        if not any(node in group for group in groups):
            groups.append({node})
    for step in pattern.steps:
        first = next(group for group in groups if step.left in group)
        second = next(group for group in groups if step.right in group)
        if first is not second:
            first |= second
            groups.remove(second)
    for condition in pattern.conditions:
        if isinstance(condition, ir.VersionOverlap):
            continue
        variables = visitor.free_variables(condition)
        related_groups = [group for group in groups if group & variables]
        # Nodes that are looked up by values of the same row are connected by it, as in most loads.
        if related_groups and isinstance(condition, ir.Comparison) and condition.operator == "=":
            related_groups[0] |= variables
        for group in related_groups[1:]:
            related_groups[0] |= group
            groups.remove(group)
    return len(groups) <= 1


def _bind_pattern_subquery(context: BindingContext, scope: VariableScope, syntax: ast.PatternSubquery) -> Expression:
    if syntax.bare and (path_name := syntax.paths[0].variable):
        hint = "EXISTS { … } tests for a pattern, [p = (a)-->(b) | p] returns its paths"
        context.add_problem("Q006", "a pattern cannot be compared", path_name.span.through(syntax.span), hint)
        return ir.Constant(None, type=BOOLEAN, span=syntax.span)
    with context.allow_aggregates(False):
        pattern, _ = bind_pattern(context, scope, syntax.paths, syntax.where, optional=False, times=syntax.times)
    unknown_names = [name for name in _element_names(syntax) if name not in scope.variables] if syntax.bare else []
    if unknown_names:
        hint = f"leave out the name, or use EXISTS {{ … }}, which can bind `{unknown_names[0]}`"
        context.add_problem("Q104", f"unknown variable `{unknown_names[0]}`", syntax.span, hint)
    value_type = BOOLEAN if syntax.operation == "exists" else INTEGER
    result = context.create_variable(syntax.operation, value_type.as_non_null())
    return ir.PatternSubquery(syntax.operation, pattern, result, type=value_type.as_non_null(), span=syntax.span)


def _element_names(syntax: ast.PatternSubquery) -> list[str]:
    """Return the names of the nodes and relations, without those inside of groups."""
    elements = [element for path in syntax.paths for element in (*path.nodes, *path.relations)]
    return [
        element.variable.name for element in elements if not isinstance(element, ast.GroupPattern) and element.variable
    ]


BINDERS[ast.PatternSubquery] = _bind_pattern_subquery
