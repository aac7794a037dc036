"""Lower a bound query to its first plan: clause by clause, with full scans, and conditions after the whole pattern.

This plan is simple rather than fast. It defines the rows that every optimized plan must return.
"""

from collections.abc import Iterable, Set
from dataclasses import replace
from typing import Any

from memql import ir
from memql.catalog.kinds import LASTING
from memql.ir import Expression, Variable, visitor
from memql.ir.updates import Transactions, UpdateClause
from memql.ir.write_steps import WriteClause
from memql.planner import operators, traversal
from memql.planner.operators import Operator
from memql.planner.path_conditions import PathConditions
from memql.syntax.ast import OPPOSITE_DIRECTIONS
from memql.types.expression_types import BOOLEAN


def lower(query: ir.Query) -> Operator:
    """Return the unoptimized plan of a query."""
    operator = _lower_union(query.parts, query.union_all, operators.Unit())
    if query.has_requirements:
        operator = traversal.transform_plan(operator, _add_barrier)
    return operators.TimeScope(operator, query.time) if query.time is not None else operator


def _add_barrier(operator: Operator) -> Operator:
    """Make an operator run for all of its rows if its subplan has a REQUIRE."""
    subplans = (plan for name, plan in traversal.inputs(operator) if name == "inner")
    parts = (part for plan in subplans for part in traversal.walk_operators(plan))
    return operators.Eager(operator) if any(isinstance(part, operators.Require) for part in parts) else operator


def _lower_union(parts: tuple[ir.Part, ...], union_all: tuple[bool, ...], source: Operator) -> Operator:
    """Return the plan of parts joined by UNION. Each of them starts from the rows of `source`."""
    operator, columns = _lower_part(parts[0], source), parts[0].columns
    for part, keeps_duplicates in zip(parts[1:], union_all, strict=True):
        operator = operators.Union((operator, _lower_part(part, source)), (columns, part.columns), columns)
        if not keeps_duplicates:
            operator = operators.Distinct(operator, columns)
    return operator


def _lower_part(part: ir.Part, source: Operator) -> Operator:
    if isinstance(part.clauses[-1], WriteClause | UpdateClause | ir.SchemaChange):
        return _lower_clauses(part.clauses, source)  # Its columns are counts, which are known after the last step.
    last_clause = part.clauses[-1]
    if isinstance(last_clause, ir.Require) and any(isinstance(clause, UpdateClause) for clause in part.clauses):
        # A plan returns these counts if it ends with an update.
        return operators.Update(_lower_clauses(part.clauses, source), (), span=last_clause.span)
    # Scores that are passed along are not columns.
    return _keep_columns(_lower_clauses(part.clauses, source), part.columns)


def _lower_clauses(clauses: tuple[ir.Clause, ...], source: Operator) -> Operator:
    operator = source
    outer_variables = traversal.row_variables(source)
    for index, clause in enumerate(clauses):
        match clause:
            case ir.Match():
                operator = _lower_match(operator, clause)
            case ir.Unwind():
                operator, list_expression = _extract_subqueries(operator, clause.source)
                operator = operators.Unwind(operator, list_expression, clause.variable)
            case ir.Search():
                operator = _lower_search(operator, clause)
            case ir.Project():
                kept_variables = _find_used(outer_variables, clauses[index + 1 :])
                operator = _lower_projection(operator, clause, source, kept_variables)
            case ir.Require():
                operator = _lower_requirement(operator, clause, source)
            case ir.Apply():
                inner = _lower_union(clause.parts, clause.union_all, operators.Argument(clause.imports))
                columns = tuple(zip(clause.columns, map(ir.local, clause.parts[0].columns), strict=True))
                join = operators.OptionalMatch if clause.optional else operators.Apply
                operator = join(operator, operators.Project(inner, columns), clause.columns)
            case ir.ProcedureCall():
                operator = operators.ProcedureCall(operator, clause.name, clause.outputs, clause.time, clause.arguments)
                operator = add_filter(operator, clause.conditions)
            case ir.SchemaChange(clause=change):
                operator = operators.SchemaChange(operator, change, span=change.span)
            case WriteClause():
                operator = _lower_writes(operator, clause)
            case Transactions():  # The clauses after it are those of a subquery.
                operator = _lower_update(operator, clause)
                outer_variables = traversal.row_variables(operator)
            case _:
                operator = _lower_update(operator, clause)
    return operator


def _find_used(variables: Set[Variable], parts: object) -> tuple[Variable, ...]:
    """Return those of the variables that occur in these parts of a query."""
    if not variables:
        return ()
    return _sort_variables({node for node in visitor.walk_ir(parts) if isinstance(node, Variable)} & variables)


def _lower_requirement(source: Operator, clause: ir.Require, outer_row: Operator) -> Operator:
    operator, condition = _extract_subqueries(source, clause.condition)
    if clause.is_across_users:
        assert isinstance(operator, operators.SubqueryApply)
        operator = replace(operator, is_across_users=True)

    operator, message = _extract_subqueries(operator, clause.message)
    outer_variables = _sort_variables(visitor.free_variables(message) & traversal.row_variables(outer_row))
    return operators.Require(operator, condition, message, clause.needs_row, outer_variables, span=clause.span)


def _lower_update(source: Operator, clause: UpdateClause) -> Operator:
    """Add an updating clause. Adjacent ones share an operator, since a script may have hundreds in one statement."""
    source, clause = _extract_subqueries(source, clause)
    if isinstance(source, operators.Update):
        return replace(source, clauses=(*source.clauses, clause))
    return operators.Update(source, (clause,), span=clause.span)


def _lower_writes(source: Operator, clause: WriteClause) -> Operator:
    operator, steps = source, []

    def extract(expression: Expression) -> Expression:
        nonlocal operator
        operator, rewritten = _extract_subqueries(operator, expression)
        return rewritten

    for step in clause.steps:
        steps.append(step.rewrite(extract))
    return operators.Write(operator, tuple(steps), span=clause.span)


# Patterns


def _lower_match(source: Operator, clause: ir.Match) -> Operator:
    pattern = clause.pattern
    if not clause.optional:
        return lower_pattern(source, pattern)
    inner = lower_pattern(_argument(visitor.pattern_inputs(pattern) & traversal.row_variables(source)), pattern)
    return operators.OptionalMatch(source, inner, _new_variables(inner, source))


def _new_variables(inner: Operator, source: Operator) -> tuple[Variable, ...]:
    """Return the variables that the rows of `inner` have and those of `source` lack.

    Results of subqueries have negative numbers. They are left out, since later clauses do not use them.
    """
    added = traversal.row_variables(inner) - traversal.row_variables(source)
    return _sort_variables(variable for variable in added if variable.number >= 0)


def _argument(variables: Iterable[Variable]) -> operators.Argument:
    return operators.Argument(_sort_variables(variables))


def _sort_variables(variables: Iterable[Variable]) -> tuple[Variable, ...]:
    return tuple(sorted(variables, key=lambda variable: variable.number))


def lower_pattern(source: Operator, pattern: ir.Pattern, *, in_group: bool = False) -> Operator:
    """Return the plan of a pattern: scan its first node, then follow the steps from bound nodes.

    `in_group`: the pattern is one repetition of a quantified group.
    """
    for step in reversed(pattern.steps):
        is_shortest = step.repetition is not None and step.repetition.shortest and pattern.selection is None
        if is_shortest and isinstance(step, ir.RelationStep) and (plan := _lower_shortest(source, pattern, step)):
            return plan
    return _lower_filtered(source, pattern, in_group=in_group)


def _lower_shortest(source: Operator, pattern: ir.Pattern, step: ir.RelationStep) -> Operator | None:
    """Return the plan of a pattern whose conditions read the shortest path of `step`, or None if they don't. As in
    Cypher, it is the shortest of the paths that meet them."""
    path = next((each for each in pattern.paths if step.variable in each.relations), None)
    analysis = PathConditions(step, path)
    conditions = tuple(filter(analysis.is_read_by, pattern.conditions))
    if not conditions:
        return None
    assert step.element is not None
    known_variables = traversal.row_variables(source) | {step.element}
    element_conditions, needs_detour = [step.element_condition] if step.element_condition else [], False
    for condition in conditions:
        each = analysis.to_element_condition(condition)
        if each is not None and visitor.free_variables(each) <= known_variables:
            element_conditions.append(each)
        else:  # If the shortest path is too long, all are.
            bound = analysis.find_length_bound(condition)
            needs_detour |= bound is None or not bound[0].startswith("<")
    narrowed_step = replace(step, element_condition=_conjunction(element_conditions) if element_conditions else None)
    rest = replace(
        pattern,
        steps=tuple(narrowed_step if each is step else each for each in pattern.steps),
        paths=tuple(each for each in pattern.paths if each is not path),
        conditions=tuple(each for each in pattern.conditions if not analysis.is_read_by(each)),
    )

    def add_path(rows: Operator) -> Operator:
        return operators.PathConstruction(rows, path) if path else rows

    operator = lower_pattern(source, rest)
    if not needs_detour:
        return add_filter(add_path(operator), conditions)
    every, some = (
        [analysis.to_relation_test(each) for each in conditions if analysis.find_quantity(each) == quantity]
        for quantity in ("every", "some")
    )
    every += [step.element_condition] if step.element_condition else []
    variables, tests = traversal.row_variables(operator), None
    if every or some:
        results: Expression = ir.ListLiteral((_conjunction(every), *some), type=operators.TEST_RESULTS.type)
        tests, results = _extract_subqueries(
            _argument({*variables, step.element, *([path.variable] if path else ())}), results
        )
        tests = operators.Project(tests, ((operators.TEST_RESULTS, results),), keeps_input=True)
    bounds = filter(None, map(analysis.find_length_bound, conditions))
    lengths = tuple(each for each in bounds if _extract_subqueries(source, each[1])[0] is source)
    inner = add_filter(add_path(_argument(variables)), conditions)
    return add_path(operators.Detour(operator, inner, step, path, rest, tests, len(some), lengths))


def _conjunction(conditions: list[Expression]) -> Expression:
    if len(conditions) > 1:
        return ir.BooleanOperation("AND", tuple(conditions), type=BOOLEAN)
    return conditions[0] if conditions else ir.Constant(True, type=BOOLEAN)


def _lower_filtered(source: Operator, pattern: ir.Pattern, *, in_group: bool) -> Operator:
    """Return the plan of the matches of a pattern, with its conditions as a filter above."""
    if pattern.selection is not None:
        operator = _lower_selection(source, pattern, pattern.selection)
    else:
        operator = expand_steps(
            source, pattern.nodes, pattern.steps, pattern.prior_variables, pattern.time, in_group=in_group
        )
        for path in pattern.acyclic_paths:
            operator = operators.AcyclicFilter(operator, path)
    for path in pattern.paths:
        operator = operators.PathConstruction(operator, path)
    connected_nodes = {end for step in pattern.steps for end in (step.left, step.right)}
    # A node that an OPTIONAL MATCH did not find is null, and matches nothing.
    not_null = tuple(
        _is_not_null(node)
        for node in pattern.nodes
        if node in pattern.prior_variables - connected_nodes and node.type.nullable
    )
    return add_filter(operator, (*not_null, *pattern.conditions))


def _lower_selection(source: Operator, pattern: ir.Pattern, selection: ir.Selection) -> Operator:
    """Return the plan of all candidate paths with a selector above it. Conditions on the path itself come before the
    selection."""
    candidates = replace(pattern, paths=(), selection=None, conditions=selection.conditions)
    inner = lower_pattern(_argument(visitor.pattern_inputs(candidates) & traversal.row_variables(source)), candidates)
    return operators.PathSelection(
        source, inner, selection.selector, selection.path, candidates, _new_variables(inner, source)
    )


def _is_not_null(node: Variable) -> Expression:
    return ir.Call("IS NOT NULL", (ir.local(node),), type=BOOLEAN.as_non_null())


def expand_steps(
    source: Operator,
    nodes: tuple[Variable, ...],
    steps: tuple[ir.PatternStep, ...],
    prior_variables: frozenset[Variable],
    time: ir.ReadTime | None = None,
    *,
    in_group: bool = False,
    looked_up: Set[Variable] = frozenset(),
) -> Operator:
    """Return the plan that follows all steps, each from a bound node. Nodes are scanned in the order given.

    `in_group`: the steps are one repetition of a group. Visibility is then checked after the last repetition.
    `looked_up` nodes are scanned before a shortest path leads to them.
    """
    operator, available, remaining = source, set(prior_variables), list(steps)
    # Each MATCH that scans or expands has a variable of its own, with the highest number so far.
    own_variables = [*nodes, *(variable for step in steps for variable in (step.left, step.right, step.variable))]
    match_number = max((variable.number for variable in own_variables), default=0)
    passes_retired = in_group or _may_pass_retired(steps, prior_variables)
    relations: list[Variable] = []

    def scan(rows: Operator, node: Variable) -> Operator:
        available.add(node)
        includes_retired = may_be_retired(node, steps, prior_variables)
        return operators.Scan(rows, node, includes_retired=includes_retired, time=time, match_number=match_number)

    for node in nodes:
        if node not in available:
            operator = scan(operator, node)
        while step := next((step for step in remaining if step.left in available or step.right in available), None):
            remaining.remove(step)
            is_forward = step.left in available
            origin, end = (step.left, step.right) if is_forward else (step.right, step.left)
            if end in looked_up and end not in available and step.repetition and step.repetition.shortest:
                operator = scan(operator, end)
            if isinstance(step, ir.GroupStep):
                operator = replace(
                    _lower_group(operator, step, is_forward, end in available, tuple(relations)),
                    time=time,
                    match_number=match_number,
                )
                available |= {list_variable for _, list_variable in step.lists}
            else:
                direction = step.direction if is_forward else OPPOSITE_DIRECTIONS[step.direction]
                end_is_bound, relation_is_bound = end in available, step.variable in available
                operator = operators.Expand(
                    operator,
                    step,
                    origin,
                    end,
                    direction,
                    end_is_bound,
                    relation_is_bound,
                    tuple(relations),
                    time=time,
                    passes_retired=passes_retired,
                    match_number=match_number,
                )
            available |= {end, step.variable}
            relations.append(step.variable)
    if not passes_retired or in_group:
        return operator
    pattern_nodes = dict.fromkeys(node for step in steps for node in (step.left, step.right))
    prior_nodes = tuple(node for node in pattern_nodes if node in prior_variables)
    return operators.VisibilityCheck(
        operator,
        tuple(node for node in pattern_nodes if node not in prior_variables),
        tuple(relations),
        prior_nodes,
        time,
    )


def _may_pass_retired(steps: tuple[ir.PatternStep, ...], prior_variables: Set[Variable]) -> bool:
    """Whether the pattern may continue from a retired item that a lasting relation leads to, or reach such a relation
    from its other end. A single relation in one direction needs no check, since its ends alone decide, unless its
    target was bound before or an empty chain leads to its source: a retired item may have a relation to itself."""
    lasting_steps = [step for step in steps if _has_lasting_kind(step)]
    has_empty_chain = any(step.repetition is not None and step.repetition.minimum == 0 for step in steps)
    if len(lasting_steps) != 1 or has_empty_chain:
        return bool(lasting_steps)
    (single_step,) = lasting_steps
    if isinstance(single_step, ir.GroupStep) or single_step.repetition is not None:
        return True
    target = single_step.left if single_step.direction == "in" else single_step.right
    return single_step.left == single_step.right or single_step.direction == "any" or target in prior_variables


def _has_lasting_kind(step: ir.PatternStep) -> bool:
    if isinstance(step, ir.GroupStep):
        return any(map(_has_lasting_kind, step.pattern.steps))
    return step.kinds is None or bool(LASTING & set(step.kinds))


def _lower_group(
    source: Operator, group: ir.GroupStep, is_forward: bool, end_is_bound: bool, distinct_from: tuple[Variable, ...]
) -> operators.Repeat:
    origin, end = (group.left, group.right) if is_forward else (group.right, group.left)
    inner_start, inner_end = (group.first_node, group.last_node) if is_forward else (group.last_node, group.first_node)
    nodes = dict.fromkeys((inner_start, *group.pattern.nodes))
    pattern = replace(group.pattern, nodes=tuple(nodes), prior_variables=frozenset({inner_start}))
    inner = lower_pattern(_argument(visitor.pattern_inputs(pattern)), pattern, in_group=True)
    return operators.Repeat(source, inner, group, origin, end, inner_start, inner_end, end_is_bound, distinct_from)


def may_be_retired(
    node: Variable, steps: tuple[ir.PatternStep, ...], prior_variables: Set[Variable] = frozenset()
) -> bool:
    """Whether a match of `steps`, all those of its MATCH, may contain a retired item as this node. The scan then
    includes retired items, so that the plan may start at any node."""
    if any(_may_reach_by_lasting(step, node) for step in steps):
        return True
    own_steps = [step for step in steps if node in (step.left, step.right)]
    # An empty chain makes both its ends the same node.
    if any(step.repetition is not None and step.repetition.minimum == 0 for step in own_steps):
        return any(map(_has_lasting_kind, steps))
    # Another node of the match may be the same item, and a lasting relation may lead to that one.
    return any(map(_has_lasting_kind, own_steps)) and _may_pass_retired(steps, prior_variables)


def _may_reach_by_lasting(step: ir.PatternStep, node: Variable) -> bool:
    if isinstance(step, ir.GroupStep):
        ends = ((step.left, step.first_node), (step.right, step.last_node))
        return any(outer == node and may_be_retired(inner, step.pattern.steps) for outer, inner in ends)
    if step.kinds is not None and not LASTING & set(step.kinds):
        return False
    return (step.right == node and step.direction != "in") or (step.left == node and step.direction != "out")


# Conditions and expressions


def add_filter(source: Operator, conditions: tuple[Expression, ...]) -> Operator:
    """Add a filter for the conditions to a plan. Subqueries in the conditions become operators below the filter."""
    operator, rewritten_conditions = source, []
    for condition in conditions:
        operator, rewritten = _extract_subqueries(operator, condition)
        rewritten_conditions.append(rewritten)
    return operators.Filter(operator, tuple(rewritten_conditions)) if rewritten_conditions else operator


def _extract_subqueries[E: (Expression, UpdateClause)](source: Operator, expression: E) -> tuple[Operator, E]:
    """Replace the subqueries in an expression by variables. The returned plan computes these variables for each row."""
    operator = source

    def replace_subquery(part: Any) -> Expression | None:
        nonlocal operator
        if isinstance(part, ir.Subquery):
            operator, variable = _lower_subquery(operator, part)
            return ir.local(variable, part.span)
        if not isinstance(part, ir.PatternSubquery):
            return None
        inner = lower_pattern(_argument(visitor.free_variables(part)), part.pattern)
        variable = _result_variable(part)
        operator = operators.SubqueryApply(operator, inner, part.operation, variable)
        return ir.local(variable, part.span)

    rewritten = visitor.rewrite_expression(expression, replace_subquery)
    return operator, rewritten


def _lower_subquery(source: Operator, part: ir.Subquery) -> tuple[Operator, Variable]:
    """Add to a plan the operator that evaluates a subquery. Return the plan, and the variable that holds the result."""
    row: Operator = _argument(visitor.free_variables(part))
    computed_imports = tuple(pair for pair in part.imports if pair[1] != ir.local(pair[0]))
    if computed_imports:
        row = operators.Project(row, computed_imports, keeps_input=True)
    columns, (*clauses, projection) = part.parts[0].columns, part.parts[0].clauses
    variable = _result_variable(part)
    is_row_by_row = all(isinstance(clause, ir.Match | ir.Unwind) for clause in clauses)
    if len(part.parts) == 1 and is_row_by_row and isinstance(projection, ir.Project) and _is_simple(projection):
        # No clause combines rows, so the subquery can run for many rows at once.
        inner = _lower_clauses(tuple(clauses), row)
        for column, expression in projection.items:
            inner, rewritten = _extract_subqueries(inner, expression)
            inner = operators.Project(inner, ((column, rewritten),), keeps_input=True)
    else:
        inner = _lower_union(part.parts, part.union_all, row)
    return operators.SubqueryApply(
        source, inner, part.operation, variable, columns[0] if part.operation == "collect" else None
    ), variable


def _is_simple(project: ir.Project) -> bool:
    paged = project.skip is not None or project.limit is not None
    return not (project.is_grouped or project.distinct or project.order or paged or project.where)


def _result_variable(part: ir.PatternSubquery | ir.Subquery) -> Variable:
    """Return the variable for the result of a subquery. Its negative number differs from that of every variable in the
    query."""
    return Variable(-part.result.number - 3, part.operation, part.type)


# Clauses


def _lower_search(source: Operator, clause: ir.Search) -> Operator:
    """Return the plan of a SEARCH. Conditions on the item alone filter the candidates once; conditions that also read
    other variables filter them for each row."""
    variable = clause.variable
    candidates = row_filter = None
    signals = []
    for signal in clause.signals:
        source, query = _extract_subqueries(source, signal.query)
        signals.append(replace(signal, query=query))
    if clause.is_bound:
        source = add_filter(source, clause.conditions)
    else:
        item_conditions = tuple(
            condition for condition in clause.conditions if visitor.free_variables(condition) <= {variable}
        )
        candidates = add_filter(operators.Scan(operators.Unit(), variable, time=clause.time), item_conditions)
        row_conditions = tuple(
            condition for condition in clause.conditions if not visitor.free_variables(condition) <= {variable}
        )
        if row_conditions:
            row_variables = {variable}.union(*map(visitor.free_variables, row_conditions))
            row = _argument(row_variables)
            row_filter = add_filter(row, row_conditions)
    return operators.Search(
        source, variable, clause.is_bound, tuple(signals), clause.fusion, candidates, row_filter,
        clause.limit, clause.score, clause.total, clause.time,
    )  # fmt: skip


def _lower_projection(
    source: Operator, clause: ir.Project, outer_row: Operator, kept_variables: tuple[Variable, ...]
) -> Operator:
    """Return the plan of a WITH or RETURN. Columns are added to the existing ones, so that ORDER BY and WHERE can use
    both; then all others are dropped.

    A subquery starts from `outer_row`. `kept_variables` are those of that row which later clauses read.
    """
    operator = source
    outer_variables = traversal.row_variables(outer_row)
    if clause.is_grouped:
        keys, aggregates = [], []
        for variable, key in clause.keys:
            operator, rewritten = _extract_subqueries(operator, key)
            keys.append((variable, rewritten))
        for variable, call in clause.aggregates:
            operator, rewritten_call = _extract_subqueries(operator, call)
            assert isinstance(rewritten_call, ir.AggregateCall)
            aggregates.append((variable, rewritten_call))
        operator = operators.Aggregate(operator, tuple(keys), tuple(aggregates))
        if kept_variables or _find_used(outer_variables, (clause.items, clause.order, clause.where)):
            # They can't be keys of the grouping: without any row, `count(*)` would then return none instead of 0.
            operator = operators.Apply(outer_row, operator, _sort_variables(traversal.row_variables(operator)))
    items = []
    for variable, expression in clause.items:
        operator, rewritten = _extract_subqueries(operator, expression)
        items.append((variable, rewritten))
    computed = tuple((v, value) for v, value in items if not (isinstance(value, ir.Local) and value.variable == v))
    columns = tuple(variable for variable, _ in items)
    operator = operators.Project(operator, computed, keeps_input=True) if computed else operator
    if clause.distinct:
        constants = dict.fromkeys((*kept_variables, *_find_used(outer_variables, (clause.order, clause.where))))
        operator = operators.Distinct(_keep_columns(operator, (*columns, *constants)), columns)
    if clause.order:
        sort_keys = []
        for sort in clause.order:
            operator, rewritten = _extract_subqueries(operator, sort.expression)
            sort_keys.append(ir.Sort(rewritten, sort.descending))
        operator = operators.Order(operator, tuple(sort_keys))
    if clause.skip is not None or clause.limit is not None:
        operator = operators.Page(operator, clause.skip, clause.limit)
    if clause.where is not None:
        operator = add_filter(operator, (clause.where,))
    return _keep_columns(operator, (*columns, *kept_variables))


def _keep_columns(source: Operator, columns: tuple[Variable, ...]) -> Operator:
    return operators.Project(source, tuple((column, ir.local(column)) for column in columns))
