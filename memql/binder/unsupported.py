"""Bind the clauses that the server does not run, to report other mistakes in the query first, and refuse them."""

from collections.abc import Callable
from typing import Any

from memql.binder.expressions import bind_condition, bind_expression
from memql.binder.scope import BindingContext, VariableScope
from memql.binder.type_checker import check_operand
from memql.errors import Span
from memql.syntax import ast
from memql.types.expression_types import ANY

ALTERNATIVES = {
    ast.LoadCsv: ("LOAD CSV", "run it with `memql query`, which reads the file; the server opens no file or URL"),
    ast.ProcedureCall: ("CALL", "SEARCH, or CALL { … } to run a query for each row; MemQL has no procedures"),
}  # fmt: skip
"""The name of each clause, and what to write instead."""


def bind_unsupported(context: BindingContext, scope: VariableScope, clause: ast.UnsupportedClause) -> VariableScope:
    """Bind an unsupported clause, and return the variables in scope after it."""
    context.unsupported_clauses.append(clause)
    return _BINDERS[type(clause)](context, scope, clause)


def refuse_unsupported(context: BindingContext) -> None:
    """Report each unsupported clause by its name, with what to use instead."""
    for clause in context.unsupported_clauses:
        clause_name, instead = ALTERNATIVES[type(clause)]
        span = Span(clause.span.line, clause.span.column, len(clause_name), clause.span.start)
        context.add_problem("Q501", f"{clause_name} is not supported", span, f"instead: {instead}")


def _bind_load_csv(context: BindingContext, scope: VariableScope, clause: ast.LoadCsv) -> VariableScope:
    check_operand(context, "LOAD CSV", bind_expression(context, scope, clause.source), "string")
    return scope.with_variables(context.declare_variable(scope, clause.variable, ANY))


def _bind_procedure(context: BindingContext, scope: VariableScope, clause: ast.ProcedureCall) -> VariableScope:
    for argument in clause.arguments or ():
        with context.allow_aggregates(False):
            bind_expression(context, scope, argument)
    for column in clause.columns:
        scope = scope.with_variables(context.declare_variable(scope, column.alias or column.column, ANY))
    if clause.where is not None:
        bind_condition(context, scope, clause.where)
    return scope


_BINDERS: dict[type, Callable[[BindingContext, VariableScope, Any], VariableScope]] = {
    ast.LoadCsv: _bind_load_csv,
    ast.ProcedureCall: _bind_procedure,
}
