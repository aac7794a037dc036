"""Run MemQL queries on the stores of one tenant: text → plan → rows.

`run` does all of it, and `open_result` also provides the read view; `execute` is for callers that already have one. A
query reads only through the scope of its view, so tenant, visibility, time and position apply to nodes, relations,
counts and scores alike.
"""

from collections.abc import Callable, Collection, Iterable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from dataclasses import dataclass, replace
from functools import partial
from typing import Any

import numpy as np

from engine.database.projections.columns.version_columns import Mask, Numbers
from engine.database.query.batch import FIRST_BATCH_ROWS, MAX_BATCH_ROWS, Batch, Nodes, dense_ids_of
from engine.database.query.columns.column_filters import COLUMN_PROPERTIES
from engine.database.query.execution import Observer, QueryExecution
from engine.database.query.lazy_values import LazyGraph
from engine.database.query.parameters import bind_parameters, read_page
from engine.database.query.plan_cache import PlanCache
from engine.database.query.plan_runner import collect_rows, run_operator, run_or_refuse
from engine.database.query.planned_calls import plan_store_calls
from engine.database.query.read_times import (
    ResolvedReadTime,
    early_read_notice,
    future_events_notice,
    resolve_read_time,
    view_at,
)
from engine.database.query.result import Column, QueryResult, collect_items, json_rows, result_columns
from engine.database.query.schema_changes import change_schema
from engine.database.query.writes.repetition import repeat_result, write_once
from engine.database.query.writes.statement import (
    WriteStatement,
    build_request,
    build_result,
    preview_statement,
    refuse_writes,
)
from engine.database.query.writes.transactions import TransactionRun, preview_transactions
from engine.database.read.read_options import LATEST, ReadOptions
from engine.database.read.read_view import ReadView
from engine.database.tenant_interface import TenantInterface
from engine.model.principal import Principal
from engine.model.record_format import Record
from engine.model.write_budget import WriteBudget
from engine.runtime import tracing
from engine.runtime.clock import Clock
from engine.runtime.refusals import RefusedError, unwrap
from memql.binder.binder import Condition
from memql.compiler import CompiledQuery
from memql.errors import Reason, Refusal
from memql.explain.plan_tree import PlanNode, explain_query, plan_tree
from memql.interpreter import EvaluationError, Evaluator
from memql.ir import Expression, Variable
from memql.ir.visitor import conjuncts
from memql.optimizer.rules import use_id_lookups, use_property_lookups
from memql.planner import operators
from memql.planner.lowering import add_filter
from memql.types.graph_values import EmptyGraph
from memql.types.values import FOREVER, instant

__all__ = [
    "Column",
    "QueryPlan",
    "QueryRequest",
    "QueryResult",
    "collect_items",
    "compile_cached",
    "execute",
    "json_rows",
    "matching_items",
    "open_result",
    "plan_query",
    "refuse_writes",
    "result_columns",
    "run",
]

compile_cached = PlanCache().get_or_compile
"""Compile a query for a catalog and the statistics of a tenant. Results are cached."""


@dataclass(frozen=True, slots=True)
class QueryRequest:
    """A query and how to run it.

    The read time in `options` applies to reads for which the query itself names no time. Statements that write are
    refused unless `writes` is True. One with a `key` is executed once; repeating the key returns the first result.
    """

    text: str
    params: Mapping[str, Any]
    principal: Principal
    options: ReadOptions = LATEST
    writes: bool = False
    key: str | None = None
    budget: WriteBudget | None = None
    """What it may write, if it shares that with other writes."""
    check_rows: Callable[[Sequence[Sequence[Any]]], object] | None = None
    """Gets the rows of RETURN, and raises `RefusedError` to prevent the write. After verbs, they have only matches."""
    check_matches: Callable[[ReadView, Collection[str]], object] | None = None
    """The same for the IDs of the stored items and relations that the statement changes, or reads for a write."""
    observe: Observer | None = None


def run(
    tenant: TenantInterface, text: str, params: Mapping[str, Any], principal: Principal,
    options: ReadOptions = LATEST, key: str | None = None,
) -> QueryResult | Refusal:  # fmt: skip
    """Run a query, or a statement that writes, and return its result. Blocks the calling thread."""
    try:
        with open_result(tenant, QueryRequest(text, params, principal, options, writes=True, key=key)) as (_, result):
            return result
    except RefusedError as error:
        return error.refusal


@contextmanager
def open_result(tenant: TenantInterface, request: QueryRequest) -> Iterator[tuple[ReadView, QueryResult]]:
    """Run a query, and provide its result for the block, with the read view that it belongs to. Raise `RefusedError` if
    it is refused. Blocks the calling thread."""
    now = tenant.clock.now() if request.options.now is None else request.options.now
    statistics = tenant.statistics.statistics(tenant.rights.resolve(request.principal, tenant.catalog), now)
    compiled = unwrap(compile_cached(request.text, tenant.catalog_for(request.principal), statistics))
    if not compiled.writes:
        yield from _read_result(tenant, compiled, request, now)
    elif not request.writes and (refusal := refuse_writes(compiled)):
        raise RefusedError(refusal)
    elif isinstance(compiled.plan, operators.SchemaChange):
        result = change_schema(tenant, compiled, compiled.plan.clause, request.principal, request.key)
        with tenant.read_view(request.principal, ReadOptions(at_least=result.position)) as view:
            yield view, result
    else:
        yield from _write_result(tenant, compiled, request)


def _read_result(
    tenant: TenantInterface, compiled: CompiledQuery, request: QueryRequest, now: int
) -> Iterator[tuple[ReadView, QueryResult]]:
    options, params = request.options, request.params
    page = unwrap(read_page(params))
    run_plan = partial(
        execute, clock=tenant.clock, observe=request.observe, collect=partial(collect_rows, selected_rows=page)
    )
    min_position = max(options.at_least, _required_position(tenant, compiled, params, now))
    is_past = options.now is None and (options.as_of is not None or options.as_of_time is not None)
    options = replace(options, stores=compiled.required_stores, at_least=min_position)
    with tenant.read_view(request.principal, options) as view:
        # After waiting for a position, use the time at which it was reached: else the newest writes are not valid yet.
        # The pages of a result name one valid time, so that `datetime()` is the same in all of them.
        if (options.valid_at == "now" or page is not None) and view.scope.valid_at is not None:
            now = view.scope.valid_at
        query_view = _view_at_query_time(view, compiled, params, now)
        with tenant.slow_queries.measure(request.text, request.principal.id) as measurement:
            result = unwrap(run_plan(query_view, compiled, params, now=now, past=is_past))
            measurement.rows = len(result.rows)
        if result.wants_graph:
            tenant.request_flush("graph")
            view.stores.graph.create_soon()
        if compiled.required_stores and not is_past and compiled.statement.prefix != "live":
            # A live query runs for each change, whether or not somebody looks at it.
            items = collect_items(result.rows)
            tenant.count_use(item.id for item in items if request.principal.can_change(item.owner, item.domain))
            if compiled.has_search:
                tenant.link_hits(request.principal, items)
                tenant.count_search(request.principal.id, is_empty=not result.rows)
        yield query_view, result


@dataclass(frozen=True, slots=True)
class QueryPlan:
    """The plan of a query that has not been run."""

    compiled: CompiledQuery
    text: str
    tree: PlanNode

    @property
    def estimated_rows(self) -> float | None:
        """The estimated number of rows; None without statistics of the tenant."""
        return self.tree.estimated_rows


def plan_query(tenant: TenantInterface, text: str, principal: Principal) -> QueryPlan | Refusal:
    """Return the plan by which the query would run now."""
    try:
        statistics = tenant.statistics.statistics(tenant.rights.resolve(principal, tenant.catalog), tenant.clock.now())
        compiled = unwrap(compile_cached(text, tenant.catalog_for(principal), statistics))
        with tenant.read_view(principal) as view:
            return QueryPlan(compiled, *_explain_plan(view, compiled, {}, "", past=False))
    except RefusedError as error:
        return error.refusal


def _explain_plan(
    view: ReadView, compiled: CompiledQuery, params: Mapping[str, Any], stage: str, *, past: bool
) -> tuple[str, PlanNode]:
    """Return the plan as text and as a tree, with the stores that would run it now. Parameters may be missing."""
    parameters = bind_parameters(compiled.parameters, params)
    time = compiled.query.time
    graph = LazyGraph(view, 0, past=past or (time is not None and (time.as_of is not None or time.history)))
    execution = QueryExecution(
        view, graph, {} if isinstance(parameters, Refusal) else parameters, statistics=compiled.statistics
    )
    calls = plan_store_calls(execution, compiled.plan)
    return explain_query(compiled, stage, None, calls), plan_tree(compiled.plan, None, compiled.estimates, calls)


def _required_position(tenant: TenantInterface, compiled: CompiledQuery, params: Mapping[str, Any], now: int) -> int:
    """Return the highest position that an AS OF of the query refers to; 0 if there is none."""
    read_times = _resolve_read_times(compiled, params, now, compiled.query.times)
    return max((tenant.position_at(each.as_of) for each in read_times if each.as_of is not None), default=0)


def _view_at_query_time(view: ReadView, compiled: CompiledQuery, params: Mapping[str, Any], now: int) -> ReadView:
    """Return the view at the read time of the whole query."""
    if compiled.query.time is None:
        return view
    return view_at(view, _resolve_read_times(compiled, params, now, (compiled.query.time,))[0])


def _resolve_read_times(
    compiled: CompiledQuery, params: Mapping[str, Any], now: int, times: Sequence[operators.ReadTime]
) -> list[ResolvedReadTime]:
    if not times:
        return []
    parameters = unwrap(bind_parameters(compiled.parameters, params))
    constant = Evaluator(EmptyGraph(instant(now)), parameters).evaluate_constant
    try:
        return [resolve_read_time(time, constant) for time in times]
    except EvaluationError as error:
        raise RefusedError(Refusal(Reason.INVALID, (error.problem,))) from error


def _write_result(
    tenant: TenantInterface, compiled: CompiledQuery, request: QueryRequest
) -> Iterator[tuple[ReadView, QueryResult]]:
    """Run a writing statement: read and draft its changes, write them as one command, then read the result. It doesn't
    match what others have shared, so their grants don't change what it does, and nothing is derived from them."""
    principal, key = replace(request.principal, receives_grants=False), request.key
    parameters = unwrap(bind_parameters(compiled.parameters, request.params))
    identity = build_request(compiled, parameters)
    statement = WriteStatement(
        tenant,
        compiled,
        parameters,
        principal,
        identity,
        check_rows=request.check_rows,
        check_matches=request.check_matches,
        observe=request.observe,
    )
    options = ReadOptions(
        stores=compiled.required_stores, at_least=request.options.at_least,
        session_position=request.options.session_position, wait_for_memories=request.options.wait_for_memories,
    )  # fmt: skip
    if compiled.statement.prefix == "explain":
        with tenant.read_view(principal, options) as view:
            preview = preview_transactions if compiled.has_transactions else preview_statement
            yield view, preview(statement, view)
        return
    min_position = _required_position(tenant, compiled, request.params, tenant.clock.now())
    options = replace(options, at_least=max(options.at_least, min_position))
    budget = request.budget or WriteBudget(tenant.limits.write_bytes)
    if compiled.has_transactions:
        result = TransactionRun(statement, options, key, budget).execute()
        with tenant.read_view(principal, ReadOptions(at_least=result.position)) as view:
            yield view, result
        return

    outcome = write_once(statement, options, key, budget)
    moment = ReadOptions(as_of=outcome.position, stores=compiled.required_stores)
    with tenant.read_view(principal, moment) as view:
        if isinstance(outcome, Record):
            yield view, repeat_result(statement, options, outcome, view)
        else:
            yield view, build_result(statement, view, outcome.draft, outcome.receipt)


def execute(
    view: ReadView,
    compiled: CompiledQuery,
    params: Mapping[str, Any],
    *,
    now: int | None = None,
    clock: Clock | None = None,
    past: bool = False,
    observe: Observer | None = None,
    collect: Callable[[QueryExecution, operators.Operator, Sequence[Variable]], list[tuple[Any, ...]]] = collect_rows,
) -> QueryResult | Refusal:
    """Run a compiled query on a read view and return its rows.

    `now` is the time of the statement in microseconds. `clock` supplies the time measurements of PROFILE and
    randomness. `past` is True where the view itself reads AS OF an earlier time. `collect` runs the plan.
    """
    columns = result_columns(compiled, view.catalog)
    prefix = compiled.statement.prefix
    if prefix == "explain":
        stage = compiled.statement.stage
        plan = run_or_refuse(lambda: _explain_plan(view, compiled, params, stage, past=past))
        if isinstance(plan, Refusal):
            return plan
        text, tree = plan
        return QueryResult(
            columns, [], view.position, compiled.notices, text, None if stage in ("AST", "BOUND") else tree
        )
    if refusal := refuse_writes(compiled):
        return refusal  # A read view alone cannot write.
    parameters = bind_parameters(compiled.parameters, params)
    if isinstance(parameters, Refusal):
        return parameters
    if now is None:
        now = view.scope.valid_at if view.scope.valid_at is not None else 0
    try:
        view = _view_at_query_time(view, compiled, params, min(now, FOREVER - 1))
    except RefusedError as error:
        return error.refusal
    past = past or (compiled.query.time is not None and compiled.query.time.as_of is not None)
    graph = LazyGraph(view, min(now, FOREVER - 1), clock.entropy if clock else None, past=past)
    execution = QueryExecution(
        view, graph, parameters, clock.monotonic if clock and prefix == "profile" else None,
        required_variables=compiled.required_columns, analysis_cache=compiled.runtime_cache,
        statistics=compiled.statistics, unread_scores=compiled.unread_scores, observe=observe,
    )  # fmt: skip
    if past and (notice := early_read_notice(view)):
        execution.add_notice(notice)
    if compiled.required_stores and (notice := future_events_notice(view)):
        execution.add_notice(notice)
    with tracing.trace("run plan"):
        rows = run_or_refuse(lambda: collect(execution, compiled.plan, compiled.columns))
    if isinstance(rows, Refusal):
        return rows
    text = ""
    profile: PlanNode | None = None
    if prefix == "profile":
        text = explain_query(compiled, "", execution.costs, execution.store_calls)
        profile = plan_tree(compiled.plan, execution.costs, compiled.estimates, execution.store_calls)
    notices = (*compiled.notices, *execution.notices)
    return QueryResult(columns, rows, view.position, notices, text, profile, now, wants_graph=execution.wants_graph)


def matching_items(
    view: ReadView,
    kinds: Iterable[str],
    condition: Condition,
    params: Mapping[str, Any] | None = None,
    *,
    candidates: Mask | None = None,
    max_items: int | None = None,
) -> Mask | Refusal:
    """Return a mask, by dense id, of the visible items of these kinds for which the condition is true.

    Without `kinds` all kinds qualify. `candidates` replaces the visible items as the set to test. `max_items` ends the
    search once this number of items is found.
    """
    kind_names = frozenset(kinds)
    if candidates is None:
        candidates = view.scope.visible_of_kinds(*sorted(kind_names)) if kind_names else view.scope.visible_mask
    parameters = bind_parameters(condition.parameters, params or {})
    if isinstance(parameters, Refusal):
        return parameters
    graph = LazyGraph(view, view.scope.valid_at or 0)
    execution = QueryExecution(view, graph, parameters)
    variable, conditions = condition.variable, tuple(conjuncts(condition.expression))
    filter_plan = add_filter(operators.Argument((variable,)), conditions)
    matches = np.zeros(view.scope.count, np.bool_)
    offset, size = 0, FIRST_BATCH_ROWS
    try:
        # Items reached through provenance may have been retired since.
        includes_retired = bool((candidates & ~view.scope.visible_mask).any())
        scan = operators.Scan(operators.Unit(), variable, kind_names or None, includes_retired=includes_retired)
        dense_ids = _find_candidates(execution, scan, conditions, candidates)
        remaining = len(dense_ids) if max_items is None else max_items
        while offset < len(dense_ids) and remaining > 0:
            chunk = dense_ids[offset : offset + size]
            offset, size = offset + size, min(MAX_BATCH_ROWS, size * 2)
            execution.count(len(chunk))
            for batch in run_operator(execution, filter_plan, Batch(len(chunk), {variable: Nodes(chunk)})):
                matches[dense_ids_of(batch.columns[variable])] = True
                remaining -= batch.size
    except RefusedError as error:
        return error.refusal
    except EvaluationError as error:
        return Refusal(Reason.INVALID, (error.problem,))
    return matches


def _find_candidates(
    execution: QueryExecution, scan: operators.Scan, conditions: tuple[Expression, ...], candidates: Mask
) -> Numbers:
    """Return the items that may meet the conditions, found by id or through the graph; all of them where neither
    applies."""
    optimized = use_property_lookups(use_id_lookups(operators.Filter(scan, conditions)))
    indexed_scan = optimized.source if isinstance(optimized, operators.Filter) else optimized
    assert isinstance(indexed_scan, operators.Scan)
    by_value = any(name not in COLUMN_PROPERTIES for name, _ in indexed_scan.equals)
    if indexed_scan.ids is None and not by_value:
        return np.flatnonzero(candidates)
    dense_ids = [dense_ids_of(batch.columns[scan.variable]) for batch in run_operator(execution, indexed_scan)]
    matches = np.unique(np.concatenate([np.empty(0, np.int64), *dense_ids]))
    result: Numbers = matches[candidates[matches]]
    return result
