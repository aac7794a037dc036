"""Bind `CALL procedure() YIELD …`, SHOW CONSTRAINTS and SHOW INDEXES."""

from dataclasses import replace
from itertools import chain, repeat

from memql import ir
from memql.binder.constants import bind_constant
from memql.binder.expressions import bind_condition, bind_expression, refuse_subqueries
from memql.binder.scope import BindingContext, VariableScope
from memql.binder.type_checker import check_operand
from memql.errors import suggest_name
from memql.functions.procedures import PROCEDURES, SELECTION, Procedure
from memql.syntax import ast
from memql.types.expression_types import ANY

_ALTERNATIVES = {
    ("apoc.meta.", "db.schema."): "CALL db.schema() describes the nodes and relations",
    ("db.index.",): "SEARCH finds nodes by words and by meaning",
    ("apoc.periodic.",): "write in batches with MATCH (n) CALL (n) { … } IN TRANSACTIONS",
    ("apoc.load.", "apoc.import."): "`memql query` runs LOAD CSV in batches; or send UNWIND $rows",
    ("apoc.create.", "apoc.merge."): "use CREATE or MERGE, with a statement for each label or type",
    ("gds.", "apoc.algo."): "use path.shortest, path.shortestFrom, centrality.pageRank, centrality.betweenness, "
    "community.leiden or community.components, which need no projected graph",
    ("apoc.path.",): "use a pattern such as (a)-[*1..3]->(b)",
}
"""What to use instead of the procedures of Neo4j that start with these prefixes."""


def bind_procedure(
    context: BindingContext, scope: VariableScope, clause: ast.ProcedureCall, *, is_standalone: bool
) -> tuple[ir.ProcedureCall, VariableScope]:
    """Bind a call, and return the variables in scope after it. One that is a whole statement needs no YIELD."""
    procedure = PROCEDURES.get(clause.name.lower())
    has_rows = bool(procedure and procedure.columns)  # A procedure without columns ignores its arguments.
    names = chain(procedure.parameters if procedure else (), repeat(""))
    with context.allow_aggregates(False):
        arguments = [
            bind_constant(context, "a list of labels or relation types", each)
            if name in SELECTION
            else bind_expression(context, scope, each)
            for name, each in zip(names, clause.arguments or (), strict=False)
        ]
    for argument in arguments if has_rows else ():
        refuse_subqueries(context, "CALL", argument)
    items = clause.columns
    if procedure:
        _check_call(context, clause, procedure, arguments, needs_yield=not (is_standalone or clause.is_show))
        for name, syntax in zip(procedure.parameters, clause.arguments or (), strict=False):
            if name in SELECTION:
                _warn_of_unknown_names(context, name, syntax)
        items = items or tuple(ast.YieldItem(ast.Name(name, span=clause.span)) for name in procedure.columns)
    else:
        context.add_problem("Q501", f"unknown procedure `{clause.name[:80]}`", clause.span, _suggest(clause.name))
        procedure = Procedure(clause.name, "")
    outputs = []
    for item in items:
        value_type = procedure.columns.get(item.column.name, ANY).as_non_null()
        if value_type.name == "node":
            value_type = replace(
                value_type, is_historical=context.reads_past, may_be_plain=context.may_be_plain(value_type)
            )
        variable = context.declare_variable(scope, item.alias or item.column, value_type)
        scope = scope.with_variables(variable)
        outputs.append((item.column.name, variable))
    conditions = () if clause.where is None else (bind_condition(context, scope, clause.where),)
    used_arguments = tuple(arguments) if has_rows else ()
    return ir.ProcedureCall(procedure.name, tuple(outputs), conditions, context.time, used_arguments), scope


def _check_call(
    context: BindingContext, clause: ast.ProcedureCall, procedure: Procedure, arguments: list[ir.Expression],
    *, needs_yield: bool,
) -> None:  # fmt: skip
    usage = f"write CALL {procedure.signature()}"
    if len(arguments) > len(procedure.parameters):
        context.add_problem("Q206", f"too many arguments for `{procedure.name}`", arguments[-1].span, usage)
    if len(arguments) < procedure.required_count:
        context.add_problem("Q206", f"too few arguments for `{procedure.name}`", clause.span, usage)
    for argument, expected in zip(arguments, procedure.parameters.values(), strict=False):
        check_operand(context, procedure.name, argument, expected.name)
    if needs_yield and procedure.columns and not (clause.columns or clause.star):
        context.add_problem("Q006", "a call among other clauses needs YIELD", clause.span, usage)
    for column in (item.column for item in clause.columns if item.column.name not in procedure.columns):
        hint = suggest_name(column.name, procedure.columns) or usage
        context.add_problem("Q104", f"`{procedure.name}` has no column `{column.name}`", column.span, hint)


def _warn_of_unknown_names(context: BindingContext, parameter: str, argument: ast.Expression) -> None:
    """Warn of a label or relation type that selects nothing. The scores of an empty graph would look like a result."""
    catalog, plain = context.catalog, context.plain_names
    code, noun, known_names = (
        ("Q901", "label", [*catalog.kinds, *sorted(catalog.labels | plain.labels)])
        if parameter == "labels"
        else ("Q903", "relation kind", [*catalog.relations, *sorted(plain.relation_types)])
    )
    for each in argument.members if isinstance(argument, ast.ListLiteral) else ():
        if isinstance(each, ast.Literal) and isinstance(name := each.value, str) and name not in known_names:
            context.add_warning(code, f"unknown {noun} `{name[:80]}`", each.span, suggest_name(name[:80], known_names))


def _suggest(name: str) -> str:
    alternative = next((hint for prefixes, hint in _ALTERNATIVES.items() if name.lower().startswith(prefixes)), "")
    return alternative or f"the procedures are {', '.join(each.name for each in PROCEDURES.values())}"
