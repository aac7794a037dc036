"""Run CREATE and DROP of constraints and indexes, and say in a notice what they did."""

from collections.abc import Sequence
from dataclasses import replace

from engine.database.query.errors import locate_refusal
from engine.database.query.result import QueryResult, result_columns
from engine.database.query.write_summary import count_actions
from engine.database.tenant_interface import TenantInterface
from engine.model.catalog_commands import DeclareIndex, DropIndex
from engine.model.events import Event, IndexDeclared, IndexDropped
from engine.model.principal import Principal
from engine.runtime.refusals import unwrap
from memql.compiler import CompiledQuery
from memql.errors import Refusal
from memql.explain.plan_tree import explain_query, plan_tree
from memql.syntax import ast

_INDEX_EFFECT = (
    "it makes no query faster: lookups by equal values build a hash index on first use anyway, and other conditions"
    " scan the nodes"
)


def change_schema(
    tenant: TenantInterface, compiled: CompiledQuery, clause: ast.SchemaClause, principal: Principal, key: str | None
) -> QueryResult:
    """Commit the change, or with EXPLAIN only check it. Raise `RefusedError` if it is refused."""

    def accept[T](outcome: T | Refusal) -> T:
        return unwrap(locate_refusal(outcome, clause.span) if isinstance(outcome, Refusal) else outcome)

    command, statement = _create_command(clause), compiled.statement
    result = QueryResult(result_columns(compiled, tenant.catalog), [], tenant.position, ())
    if statement.stage in ("AST", "BOUND"):
        return replace(result, plan_text=explain_query(compiled, statement.stage))
    if statement.prefix:
        result = replace(result, plan_text=explain_query(compiled), plan=plan_tree(compiled.plan))
    if statement.prefix == "explain":
        events = accept(tenant.preview(command, principal)).events
        return replace(result, notices=(_describe(command, events, "would be"),), change_count=len(events))
    receipt = accept(tenant.write_sync(command, principal, key))
    notice = _describe(command, receipt.record.events if receipt.record else (), "was")
    result = replace(result, rows=[count_actions(())], position=receipt.position, notices=(notice,))
    return replace(result, receipt=receipt) if receipt.record else result


def _create_command(clause: ast.SchemaClause) -> DeclareIndex | DropIndex:
    if isinstance(clause, ast.CreateIndex):
        return _create_declaration(clause)
    definition = _create_declaration(clause.definition) if clause.definition else None
    return DropIndex(
        name=clause.name, is_constraint=clause.is_constraint, if_exists=clause.if_exists, definition=definition
    )


def _create_declaration(clause: ast.CreateIndex) -> DeclareIndex:
    return DeclareIndex(
        name=clause.name, type=clause.type, label=clause.label, keys=clause.keys, if_not_exists=clause.if_not_exists
    )


def _describe(command: DeclareIndex | DropIndex, events: Sequence[Event], verb: str) -> str:
    if isinstance(command, DropIndex):
        name = next((each.name for each in events if isinstance(each, IndexDropped)), command.name)
        subject = "constraint " if command.is_constraint else "index "
        subject += f"`{name}`" if name else "with this definition"
        return f"the {subject} {verb} dropped" if events else f"there is no {subject}; nothing {verb} changed"
    match events:
        case [IndexDeclared(definition=index)]:
            return f"{index} {verb} created" if index.is_constraint else f"{index} {verb} recorded; {_INDEX_EFFECT}"
    subject = "a constraint" if command.type == "unique" else "an index"
    return f"{subject} with this name or definition exists already; nothing {verb} changed"
