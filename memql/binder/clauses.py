"""Bind the clauses of a query in their order, and subqueries inside of expressions."""

from dataclasses import replace
from itertools import dropwhile, takewhile
from typing import Literal

from memql import ir
from memql.binder.expressions import BINDERS, bind_expression
from memql.binder.patterns import bind_pattern, is_connected
from memql.binder.post_filters import PostFilterCheck
from memql.binder.procedures import bind_procedure
from memql.binder.projections import bind_projection
from memql.binder.requirements import bind_requirement, require_match
from memql.binder.scope import BindingContext, VariableScope
from memql.binder.searches import bind_search
from memql.binder.type_checker import as_list, check_operand
from memql.binder.unsupported import bind_unsupported
from memql.binder.writes.updates import bind_update
from memql.binder.writes.verbs import bind_verbs
from memql.errors import Span
from memql.ir import Expression, Variable, visitor
from memql.ir.write_steps import COUNT_TYPE, SUMMARY_COLUMNS
from memql.syntax import ast
from memql.syntax.traversal import walk_syntax
from memql.types.expression_types import ANY, BOOLEAN, INTEGER, PATH, list_of


def bind_parts(
    context: BindingContext, query: ast.Query, scope: VariableScope, *, must_return: bool = True, is_nested: bool = True
) -> tuple[ir.Part, ...]:
    """Bind the parts of a query. Each part starts with the variables of `scope`.

    `must_return`: the query must end with RETURN. `is_nested`: it is a subquery, which cannot write.
    """
    parts = tuple(_bind_part(context, part, scope, must_return, is_nested) for part in query.parts)
    has_return = any(isinstance(part.clauses[-1], ast.Return) for part in query.parts)
    if not (must_return or has_return) and len({tuple(each.name for each in part.columns) for part in parts}) > 1:
        parts = tuple(replace(part, columns=()) for part in parts)  # They are those of a WITH, and nothing reads them.
    _check_columns(context, query, parts)
    _warn_if_only_last_part_is_sorted(context, query)
    return parts


def _warn_if_only_last_part_is_sorted(context: BindingContext, query: ast.Query) -> None:
    """Warn about ORDER BY, SKIP and LIMIT at the end of a UNION: they apply to its last part, unlike in SQL."""
    projections = [part.clauses[-1].projection for part in query.parts if isinstance(part.clauses[-1], ast.Return)]
    is_paged = [bool(each.order) or each.skip is not None or each.limit is not None for each in projections]
    if len(is_paged) > 1 and is_paged[-1] and not any(is_paged[:-1]):
        message = "ORDER BY, SKIP and LIMIT apply only to the last part of the UNION"
        hint = "for all rows write CALL { … UNION … } RETURN * ORDER BY …"
        context.add_warning("Q914", message, query.parts[-1].clauses[-1].span, hint)


def _bind_part(
    context: BindingContext, part: ast.Part, scope: VariableScope, must_return: bool, is_nested: bool
) -> ir.Part:
    clauses: list[ir.Clause] = []
    columns: tuple[Variable, ...] = ()
    filters = PostFilterCheck(context)
    for index, clause in enumerate(part.clauses):
        filters.check_clause(clause)
        is_last = index == len(part.clauses) - 1
        match clause:
            case ast.Match():
                if clause.message is not None:
                    requirement = require_match(clause, clause.message)
                    clauses.append(bind_requirement(context, scope, requirement, part.clauses[:index]))
                bound_match, scope = _bind_match(context, scope, clause)
                clauses.append(bound_match)
            case ast.Unwind():
                source = as_list(context, bind_expression(context, scope, clause.source))
                check_operand(context, "UNWIND", source, "list")
                variable = context.declare_variable(scope, clause.variable, (source.type.member or ANY).as_nullable())
                scope = scope.with_variables(variable)
                clauses.append(ir.Unwind(source, variable))
            case ast.Search():
                search, scope = bind_search(context, scope, clause)
                clauses.append(search)
            case ast.With():
                project, scope, columns = bind_projection(
                    context, scope, clause.projection, clause.where, is_return=False
                )
                clauses.append(project)
            case ast.Require():
                clauses.append(bind_requirement(context, scope, clause, part.clauses[:index]))
            case ast.Return():
                if not is_last:
                    context.add_problem("Q006", "nothing can follow RETURN", part.clauses[index + 1].span,
                                    "use WITH to continue with the rows")  # fmt: skip
                project, scope, columns = bind_projection(context, scope, clause.projection, None, is_return=True)
                clauses.append(project)
            case ast.Apply():
                apply, scope = _bind_apply(context, scope, clause)
                clauses.append(apply)
            case ast.ProcedureCall():
                is_standalone = len(part.clauses) == 1 and not is_nested
                call, scope = bind_procedure(context, scope, clause, is_standalone=is_standalone)
                clauses.append(call)
                if is_standalone:
                    return ir.Part((call,), tuple(variable for _, variable in call.outputs))
            case ast.CreateIndex() | ast.DropIndex():
                clauses.append(ir.SchemaChange(clause))
            case _ if is_nested:
                hint = "write in the enclosing query, or end the statement with CALL (…) { … } IN TRANSACTIONS"
                context.add_problem("Q312", "a subquery cannot write", clause.span, hint)
                return ir.Part(tuple(clauses), ())
            case _ if isinstance(clause, ast.UpdateClause):
                update, scope = bind_update(context, scope, clause)
                if isinstance(clause, ast.Transactions) and clause.keeps_variables:
                    scope = scope.enter_subquery()
                clauses.append(update)
            case _ if isinstance(clause, ast.UnsupportedClause):
                scope = bind_unsupported(context, scope, clause)
            case _ if isinstance(clause, ast.VERBS):
                if index and isinstance(part.clauses[index - 1], ast.VERBS):
                    continue  # Bound together with the verb before it.
                verbs = _leading_verbs(context, part.clauses[index:])
                write_clause, scope = bind_verbs(context, scope, verbs)
                clauses.append(write_clause)
    _check_reads_after_updates(context, part)
    checks_updates = isinstance(part.clauses[-1], ast.Require) and context.has_updates and not is_nested
    if isinstance(part.clauses[-1], ast.WritingClause) or checks_updates:
        columns = tuple(context.create_variable(name, COUNT_TYPE) for name in SUMMARY_COLUMNS)
    elif must_return and not isinstance(part.clauses[-1], ast.Return | ast.UnsupportedClause):
        context.add_problem("Q006", "the query returns nothing", part.clauses[-1].span, "end it with RETURN …")
    return ir.Part(tuple(clauses), columns)


_COMMITTED_READS = {ast.Search: "SEARCH", ast.ReadTimes: "a read at another time", ast.ProcedureCall: "a procedure"}


def _check_reads_after_updates(context: BindingContext, part: ast.Part) -> None:
    """Refuse the reads that could not see what the statement has written before them."""
    for node in walk_syntax(tuple(dropwhile(lambda clause: not isinstance(clause, ast.UpdateClause), part.clauses))):
        if name := _COMMITTED_READS.get(type(node)):
            context.add_problem("Q312", f"{name} cannot follow a write", node.span, "move it before the first write")


def _leading_verbs(context: BindingContext, clauses: tuple[ast.Clause, ...]) -> list[ast.Verb]:
    """Return the verbs at the start of `clauses`. Only RETURN may follow them."""
    verbs = [
        clause
        for clause in takewhile(lambda clause: isinstance(clause, ast.VERBS), clauses)
        if isinstance(clause, ast.VERBS)
    ]
    for next_clause in clauses[len(verbs) : len(verbs) + 1]:
        if not isinstance(next_clause, ast.Return | ast.UpdateClause | ast.UnsupportedClause):
            hint = "read first, then write; RETURN shows the result"
            context.add_problem("Q312", "only verbs and RETURN may follow a verb", next_clause.span, hint)
    return verbs


def _bind_match(context: BindingContext, scope: VariableScope, clause: ast.Match) -> tuple[ir.Match, VariableScope]:
    pattern, new_scope = bind_pattern(
        context, scope, clause.paths, clause.where, optional=clause.optional, times=clause.times
    )
    if not is_connected(pattern):
        hint = "connect them by a variable or a condition"
        message = "these patterns are not connected, so each match of one is combined with each match of the other"
        context.add_warning("Q910", message, clause.paths[-1].span, hint)
    return ir.Match(pattern, clause.optional), new_scope


def _check_columns(context: BindingContext, query: ast.Query, parts: tuple[ir.Part, ...]) -> None:
    if len(set(query.union_all)) > 1:
        hint = "use one of them throughout, or RETURN DISTINCT in the parts"
        context.add_problem("Q310", "UNION and UNION ALL are mixed", query.parts[-1].span, hint)
    first = [column.name for column in parts[0].columns]
    for part, bound_part in zip(query.parts[1:], parts[1:], strict=True):
        names = [column.name for column in bound_part.columns]
        if names != first and part.clauses:
            hint = f"give its columns the same names: {', '.join(first)}"
            context.add_problem("Q309", "the parts of a UNION return different columns", part.clauses[-1].span, hint)


# Subqueries


def _imported_variables(parts: tuple[ir.Part, ...], scope: VariableScope) -> tuple[Variable, ...]:
    """Return the variables of the scope that are used in a subquery."""
    outer_variables = {*scope.variables.values(), *scope.scores.values()}
    used_variables = {node for node in visitor.walk_ir(parts) if isinstance(node, Variable)}
    return tuple(sorted(used_variables & outer_variables, key=lambda variable: variable.number))


def _bind_apply(context: BindingContext, scope: VariableScope, clause: ast.Apply) -> tuple[ir.Apply, VariableScope]:
    """Bind `CALL { … }`, whose columns become variables of the enclosing query."""
    parts: list[ir.Part] = []
    for part in clause.query.parts:
        inner_scope = _import_variables(context, scope, clause, part.clauses[0])
        only_checks = len(clause.query.parts) == 1 and isinstance(part.clauses[-1], ast.Require)
        bound_part = _bind_part(context, part, inner_scope, must_return=not only_checks, is_nested=True)
        parts.append(_keep_one_row(bound_part) if only_checks else bound_part)
    bound_parts = tuple(parts)
    _check_columns(context, clause.query, bound_parts)
    columns = tuple(
        context.declare_variable(
            scope,
            ast.Name(column.name, span=clause.query.parts[0].clauses[-1].span),
            column.type.as_nullable() if clause.optional else column.type,
        )
        for column in bound_parts[0].columns
    )
    imports = _imported_variables(bound_parts, scope)
    apply = ir.Apply(bound_parts, clause.query.union_all, imports, columns, clause.optional)
    return apply, scope.with_variables(*columns)


def _keep_one_row(part: ir.Part) -> ir.Part:
    """Return a subquery that ends with REQUIRE as one that leaves the outer rows as they are. It has at least one."""
    one = ir.Constant(1, type=INTEGER.as_non_null())
    first_row = ir.Project((), False, (), (), False, (), skip=None, limit=one, where=None)
    return ir.Part((*part.clauses, first_row), ())


def _import_variables(
    context: BindingContext, scope: VariableScope, call: ast.Apply, first_clause: ast.Clause
) -> VariableScope:
    """Return the scope at the start of a part of CALL. The variables in brackets, `CALL (a) { … }`, are visible in all
    of it. Those that its first WITH imports instead are ordinary columns, which the next WITH can drop."""
    if call.imports_all:
        return scope.enter_subquery()
    if call.imports is None and isinstance(first_clause, ast.With):
        unlisted_names = scope.unlisted_names if first_clause.projection.star else ()
        return replace(scope, outer={name: scope.variables[name] for name in unlisted_names})

    imported = {each.name: context.resolve_variable(each, scope) for each in call.imports or ()}
    return VariableScope(imported, scope.scores).enter_subquery()


def _subquery_expression(
    context: BindingContext,
    scope: VariableScope,
    operation: Literal["exists", "count", "collect"],
    parts: tuple[ir.Part, ...],
    union_all: tuple[bool, ...],
    span: Span,
) -> ir.Subquery:
    """Return the expression of a subquery, with the type of its result and the variables that it imports."""
    columns = parts[0].columns
    match operation:
        case "exists":
            value_type = BOOLEAN.as_non_null()
        case "count":
            value_type = INTEGER.as_non_null()
        case _:
            value_type = list_of(columns[0].type if columns else ANY).as_non_null()
    imports = tuple((variable, ir.local(variable, span)) for variable in _imported_variables(parts, scope))
    return ir.Subquery(
        operation, parts, union_all, imports, context.create_variable(operation, value_type), type=value_type, span=span
    )


def _bind_subquery(context: BindingContext, scope: VariableScope, syntax: ast.Subquery) -> Expression:
    with context.allow_aggregates(False):
        parts = bind_parts(context, syntax.query, scope.enter_subquery(), must_return=syntax.operation == "collect")
    if syntax.operation == "collect" and len(parts[0].columns) > 1:
        hint = "collect a map of them: RETURN {a: a, b: b}"
        context.add_problem("Q206", "COLLECT { } takes one column", syntax.query.parts[0].clauses[-1].span, hint)
    return _subquery_expression(context, scope, syntax.operation, parts, syntax.query.union_all, syntax.span)


def _bind_pattern_comprehension(
    context: BindingContext, scope: VariableScope, syntax: ast.PatternComprehension
) -> Expression:
    """Bind `[(a)-->(b) WHERE condition | expression]`."""
    with context.allow_aggregates(False):
        pattern, inner_scope = bind_pattern(context, scope, (syntax.path,), syntax.where, optional=False)
        element = bind_expression(context, inner_scope, syntax.element)
    part = _single_column_part(context, (ir.Match(pattern, False),), element)
    return _subquery_expression(context, scope, "collect", (part,), (), syntax.span)


def _bind_path_value(context: BindingContext, scope: VariableScope, syntax: ast.PathValue) -> Expression:
    """Bind `shortestPath(…)` used as a value: a path, or the list of all shortest paths."""
    path = replace(syntax.path, variable=ast.Name("the path", span=syntax.span))
    for node in path.nodes:
        if node.variable is None or node.variable.name not in scope.variables:
            hint = "match them first, or use MATCH p = shortestPath(…)"
            context.add_problem("Q326", "a shortest path used as a value needs bound ends", node.span, hint)
            return ir.Constant(None, type=PATH, span=syntax.span)
    with context.allow_aggregates(False):
        pattern, _ = bind_pattern(context, scope, (path,), None, optional=False)
    part = _single_column_part(context, (ir.Match(pattern, False),), ir.local(pattern.paths[0].variable, syntax.span))
    paths = _subquery_expression(context, scope, "collect", (part,), (), syntax.span)
    relation = path.relations[0]
    returns_all = (
        isinstance(relation, ast.RelationPattern) and relation.repetition and relation.repetition.shortest == "all"
    )
    return paths if returns_all else ir.Call("head", (paths,), type=PATH, span=syntax.span)


def _single_column_part(context: BindingContext, clauses: tuple[ir.Clause, ...], expression: Expression) -> ir.Part:
    """Return these clauses as a query that returns one column."""
    column = context.create_variable("", expression.type)
    project = ir.Project(((column, expression),), False, (), (), False, (), None, None, None)
    return ir.Part((*clauses, project), (column,))


def _bind_list_comprehension(
    context: BindingContext, scope: VariableScope, syntax: ast.ListComprehension
) -> Expression:
    """Bind a list comprehension. If it contains a subquery on its variable, it becomes a subquery itself."""
    comprehension = BIND_COMPREHENSION(context, scope, syntax)
    assert isinstance(comprehension, ir.ListComprehension)
    expressions = [part for part in (comprehension.where, comprehension.element) if part is not None]
    if not any(_queries_member(comprehension.variable, part) for part in expressions):
        return comprehension
    element = (
        comprehension.element
        if comprehension.element is not None
        else ir.local(comprehension.variable, comprehension.span)
    )
    return _comprehension_subquery(context, scope, comprehension, element)


def _comprehension_subquery(
    context: BindingContext, scope: VariableScope, comprehension: ir.ListComprehension, element: Expression
) -> Expression:
    """Return the subquery that evaluates a list comprehension: UNWIND the source, filter the members, and collect."""
    clauses: tuple[ir.Clause, ...] = (ir.Unwind(comprehension.source, comprehension.variable),)
    if comprehension.where is not None:
        conditions = tuple(visitor.conjuncts(comprehension.where))
        clauses += (ir.Match(ir.Pattern((), (), (), conditions, frozenset()), False),)
    part = _single_column_part(context, clauses, element)
    subquery = _subquery_expression(context, scope, "collect", (part,), (), comprehension.span)
    if not comprehension.source.type.nullable:
        return subquery
    source_is_null = ir.Call("IS NULL", (comprehension.source,), type=BOOLEAN.as_non_null(), span=comprehension.span)
    null = ir.Constant(None, type=subquery.type.as_nullable(), span=comprehension.span)
    return ir.Case(((source_is_null, null),), subquery, type=subquery.type.as_nullable(), span=comprehension.span)


def _bind_quantifier(context: BindingContext, scope: VariableScope, syntax: ast.Quantifier) -> Expression:
    """Bind `all`, `any`, `none` or `single`. A subquery in the condition is evaluated for all members first."""
    quantifier = BIND_QUANTIFIER(context, scope, syntax)
    assert isinstance(quantifier, ir.Quantifier)
    if not _queries_member(quantifier.variable, quantifier.where):
        return quantifier
    comprehension = ir.ListComprehension(
        quantifier.variable, quantifier.source, None, quantifier.where, type=list_of(BOOLEAN), span=quantifier.span
    )
    results = _comprehension_subquery(context, scope, comprehension, quantifier.where)
    result = context.create_variable(quantifier.variable.name, BOOLEAN)
    return ir.Quantifier(
        quantifier.quantifier,
        result,
        results,
        ir.local(result, quantifier.span),
        type=quantifier.type,
        span=quantifier.span,
    )


def _queries_member(member: Variable, expression: Expression) -> bool:
    """Whether a pattern or subquery in the expression depends on the member."""
    return any(
        isinstance(part, ir.PatternSubquery | ir.Subquery) and member in visitor.free_variables(part)
        for part in visitor.subexpressions(expression)
    )


BIND_COMPREHENSION, BIND_QUANTIFIER = BINDERS[ast.ListComprehension], BINDERS[ast.Quantifier]
BINDERS[ast.Subquery] = _bind_subquery
BINDERS[ast.PathValue] = _bind_path_value
BINDERS[ast.PatternComprehension] = _bind_pattern_comprehension
BINDERS[ast.ListComprehension] = _bind_list_comprehension
BINDERS[ast.Quantifier] = _bind_quantifier
