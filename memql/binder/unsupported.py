"""Bind LOAD CSV, which the server does not run, to report other mistakes in the query first, and refuse it."""

from memql.binder.expressions import bind_expression
from memql.binder.scope import BindingContext, VariableScope
from memql.binder.type_checker import check_operand
from memql.errors import Span
from memql.syntax import ast
from memql.types.expression_types import ANY


def bind_unsupported(context: BindingContext, scope: VariableScope, clause: ast.UnsupportedClause) -> VariableScope:
    """Bind an unsupported clause, and return the variables in scope after it."""
    context.unsupported_clauses.append(clause)
    check_operand(context, "LOAD CSV", bind_expression(context, scope, clause.source), "string")
    return scope.with_variables(context.declare_variable(scope, clause.variable, ANY))


def refuse_unsupported(context: BindingContext) -> None:
    """Report each unsupported clause, with what to use instead."""
    for clause in context.unsupported_clauses:
        span = Span(clause.span.line, clause.span.column, len("LOAD CSV"), clause.span.start)
        hint = "instead: run it with `memql query`, which reads the file; the server opens no file or URL"
        context.add_problem("Q501", "LOAD CSV is not supported", span, hint)
