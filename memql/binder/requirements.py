"""Bind REQUIRE and the ELSE of a MATCH, and refuse them where their rows would depend on the plan or on batches."""

from collections.abc import Sequence
from itertools import dropwhile

from memql import ir
from memql.binder.expressions import bind_condition, bind_expression
from memql.binder.scope import BindingContext, VariableScope
from memql.binder.type_checker import check_operand
from memql.syntax import ast
from memql.syntax.traversal import walk_syntax
from memql.types.expression_types import BOOLEAN

_CONDITIONAL_PLACES = {
    ast.Match: "a MATCH",
    ast.Search: "a SEARCH",
    ast.ProcedureCall: "the call of a procedure",
    ast.PatternSubquery: "a pattern",
    ast.PatternComprehension: "a pattern",
    ast.PathValue: "a pattern",
    ast.Case: "CASE",
    ast.ListComprehension: "a list comprehension",
    ast.Quantifier: "all, any, none or single",
    ast.Reduce: "reduce",
    ast.MergeAction: "ON CREATE or ON MATCH",
    ast.Foreach: "FOREACH",
}
"""Where a subquery may also run for rows that don't need its value."""


def require_match(clause: ast.Match, message: ast.Expression) -> ast.Require:
    """Return the REQUIRE that precedes a MATCH with a message: each row needs a match."""
    has_match = ast.PatternSubquery("exists", clause.paths, clause.where, times=clause.times, span=clause.span)
    return ast.Require(has_match, message, span=clause.span)


def bind_requirement(
    context: BindingContext, scope: VariableScope, clause: ast.Require, earlier_clauses: Sequence[ast.Clause]
) -> ir.Require:
    """Return the bound clause. `earlier_clauses` are those before it in its part of the query."""
    context.has_requirements = True
    condition = bind_condition(context, scope, clause.condition)
    if clause.is_across_users:
        condition = _isolate(context, condition)
    with context.allow_aggregates(False):
        message = bind_expression(context, scope, clause.message)
    check_operand(context, "ELSE", message, "string")

    # A transaction has the rows of many calls of its subquery, or of none. So it can't tell that one call has no row.
    in_transaction = list(dropwhile(lambda each: not isinstance(each, ast.Transactions), earlier_clauses))
    if any(map(_may_drop_rows, in_transaction)):
        problem = "IN TRANSACTIONS, REQUIRE cannot follow a clause that may leave no row"
        context.add_problem("Q312", problem, clause.span, "give that MATCH a message: MATCH … ELSE '…'")
    return ir.Require(condition, message, not in_transaction, clause.is_across_users, span=clause.span)


def _isolate(context: BindingContext, condition: ir.Expression) -> ir.PatternSubquery:
    """Return a condition as a subquery, so that nothing but its truth reaches the rows."""
    pattern = ir.Pattern((), (), (), (condition,), frozenset())
    result = context.create_variable("holds", BOOLEAN.as_non_null())
    return ir.PatternSubquery("exists", pattern, result, type=result.type, span=condition.span)


def _may_drop_rows(clause: ast.Clause) -> bool:
    match clause:
        case ast.Match():
            return not clause.optional and clause.message is None
        case ast.Apply():
            return not clause.optional
        case ast.With():
            return clause.where is not None
    return isinstance(clause, ast.Unwind | ast.Search | ast.ProcedureCall)


def check_requirement_places(context: BindingContext, query: ast.Query) -> None:
    """Report each REQUIRE in a subquery that runs for uncertain rows, or only after the write."""
    for node in walk_syntax(query):
        if place := _CONDITIONAL_PLACES.get(type(node)):
            _report_inner(context, node, "Q501", f"REQUIRE in a subquery inside {place} is not supported")
        elif isinstance(node, ast.Require):
            _report_inner(context, node.message, "Q501", "REQUIRE in the message of another is not supported")
            if node.is_across_users:  # Its message could quote what the caller may not read.
                _report_inner(context, node.condition, "Q501", "REQUIRE in a condition ACROSS USERS is not supported")

    from_first_verb = dropwhile(lambda clause: not isinstance(clause, ast.VERBS), query.parts[0].clauses)
    for clause in from_first_verb:
        if isinstance(clause, ast.Return):
            _report_inner(context, clause, "Q312", "REQUIRE cannot follow a verb, which has written by then")


def _report_inner(context: BindingContext, outer: ast.SyntaxNode, code: str, message: str) -> None:
    for node in walk_syntax(outer):
        if isinstance(node, ast.Require) or (isinstance(node, ast.Match) and node.message and node is not outer):
            context.add_problem(code, message, node.span, "make it a clause of the enclosing query, or of a CALL { … }")
