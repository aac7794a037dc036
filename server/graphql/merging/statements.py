"""The rules for MemQL statements of a caller who sees several partitions, and for declarations that data must fit."""

import asyncio
from dataclasses import replace
from typing import Any

from engine.database.write.decide.placement import WRONG_PARTITION
from memql.catalog.partitions import HOME
from memql.syntax import ast
from memql.syntax.parser import parse_statement
from memql.syntax.traversal import walk_syntax
from server.graphql.journal_calls.calls import gather
from server.graphql.merging.home_checks import check_statement
from server.graphql.merging.root_field import Answer, RootField, check_answers, require_partition
from server.graphql.queries.memql import MemqlColumn, MemqlResult

_READING = (
    ast.Match, ast.Search, ast.Merge, ast.PatternSubquery, ast.PatternComprehension, ast.Correct, ast.Supersede,
    ast.Link, ast.Forget,
)  # fmt: skip
_COPIES_NOTICE = "the query ran in each journal, with its own aggregates, limits and copies of the organization's items"


async def _list_nodes(text: str) -> list[ast.SyntaxNode]:
    """Return the nodes of a statement; none if it is invalid, which any journal can report."""
    statement = await asyncio.to_thread(parse_statement, text)
    return list(walk_syntax(statement)) if isinstance(statement, ast.Statement) else []


def _reads_items(nodes: list[ast.SyntaxNode]) -> bool:
    return any(isinstance(it, _READING) or (isinstance(it, ast.ProcedureCall) and not it.is_show) for it in nodes)


async def run_query(field: RootField) -> Any:
    if field.context.route.is_each:
        return await _join_rows(field)
    if not field.spans_partitions:
        return await field.run_alone(field.own_partition)
    if _reads_items(await _list_nodes(field.read("query"))):
        message = "this tenant has partitions, and a query reads one of them"
        raise require_partition(message, "name `each`, for the rows of every journal")
    return await field.run_alone(HOME)


async def _join_rows(field: RootField) -> MemqlResult:
    answers, first = await field.run_in_all(), field.read("first")
    results: list[MemqlResult] = [each.value for each in answers]
    rows: list[Any] = [[str(each.partition), *row] for each in answers for row in each.value.rows]
    time_types: Any = {}
    captions: Any = {}
    offset = 0
    for result in results:
        own_captions: Any = result.captions
        captions |= own_captions or {}  # A node that lacks the field sends none.
        types: Any = result.time_types
        time_types |= {str(int(n) + offset): {str(int(i) + 1): it for i, it in row.items()} for n, row in types.items()}
        offset += len(result.rows)
    kept = rows[:first]
    column = MemqlColumn(name="partition", type="string", nullable=False, full_type="string")
    return replace(
        results[0], columns=[column, *results[0].columns], rows=kept, captions=captions,
        time_types={n: each for n, each in time_types.items() if int(n) < len(kept)},  # type: ignore[arg-type]
        truncated=len(kept) < len(rows) or any(each.truncated for each in results),
        nodes=list({node.id: node for each in results for node in each.nodes}.values()),
        notices=[_COPIES_NOTICE, *dict.fromkeys(notice for each in results for notice in each.notices)],
    )  # fmt: skip


async def run_statement(field: RootField) -> Any:
    if not field.spans_partitions:
        return await field.run_checked(field.own_partition, check_home_statement)
    nodes = await _list_nodes(field.read("input.statement"))
    if _reads_items(nodes):
        raise require_partition("this tenant has partitions, and a statement that reads items runs in one of them")
    if any(isinstance(node, ast.CreateIndex | ast.DropIndex) for node in nodes):
        return await field.run_checked(HOME, check_home_statement)
    return await field.run_alone(field.own_partition)


async def check_home_statement(field: RootField) -> None:
    nodes = await _list_nodes(field.read("input.statement"))
    if any(isinstance(node, ast.CreateIndex) and node.type == "unique" for node in nodes):
        await check_declaration(field)
    elif _reads_items(nodes):
        await check_statement(field)


async def declare(field: RootField) -> Answer:
    return await field.run_checked(HOME, check_declaration)


async def check_declaration(field: RootField) -> None:
    """Raise `FailedPartError` unless the data of every partition fits a declaration. A partition checks its data before
    it finds that the declaration belongs elsewhere. Whether the name is taken is for the home to say, which knows a
    repeat."""
    changes = {"input": {"idempotencyKey": None} if field.read("input.statement") else {"dryRun": True}}
    answers = await gather(lambda partition: field.run(partition, changes, is_merged=False), field.journals[1:])
    check_answers([answer for answer in answers if answer.code not in (WRONG_PARTITION, "INDEX_EXISTS")])
    field.context.used_journals -= set(field.journals[1:])  # The position in the response is the home's.
