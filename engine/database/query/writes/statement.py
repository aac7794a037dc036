"""Execute statements that write: read rows, draft the writes, commit them as one command, and read the result.

The command is decided on what was read, and no locks are held meanwhile. If any of it has changed since, the statement
runs again. Refusals are raised as `RefusedError`.
"""

import re
from collections.abc import Callable, Collection, Iterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, field, replace
from typing import Any

import numpy as np
import orjson

from engine.database.query.batch import Batch, Column, Nodes, RelationChains, Relations, Values
from engine.database.query.draft import Draft
from engine.database.query.errors import add_hint, locate_refusal, query_error
from engine.database.query.execution import Observer, QueryExecution
from engine.database.query.lazy_values import LazyGraph, as_node
from engine.database.query.plan_runner import collect_rows, run_or_refuse
from engine.database.query.random_source import RandomSource
from engine.database.query.result import QueryResult, result_columns
from engine.database.query.returned_matches import list_returned_matches
from engine.database.query.updates.commands import committed_rows
from engine.database.query.updates.draft_graph import DraftGraph
from engine.database.query.updates.plan import RowBatch, draft_updates, suggest_transactions
from engine.database.query.write_summary import count_actions, format_preview, preview_changes
from engine.database.query.writes.verbs import build_draft
from engine.database.read.read_options import ReadOptions
from engine.database.read.read_view import ReadView
from engine.database.read.restatements import MAX_LISTED_ITEMS, describe_restatements, find_restatements, list_items
from engine.database.tenant_interface import TenantInterface
from engine.model.commands import Curate, RetireItem, SupersedeItem
from engine.model.events import FOLLOWED_SOURCE, SAME_STATEMENT, Event, ItemRecorded, ItemRetired, StatementExecuted
from engine.model.principal import Principal
from engine.model.record_format import Receipt, Record
from engine.model.statement_reads import StatementReads
from engine.model.write_budget import WriteBudget
from engine.runtime.priorities import Priority
from engine.runtime.refusals import RefusedError, unwrap
from memql.compiler import CompiledQuery
from memql.errors import Reason, Refusal
from memql.explain.plan_tree import explain_query, plan_tree
from memql.explain.store_calls import StoreCall
from memql.ir import Variable
from memql.planner import operators, traversal
from memql.types.graph_values import Datum, Node, Path, Relation
from memql.types.values import FOREVER, to_json

_WAIT_SECONDS_PER_ROW = 50e-6
_STEP_PLACE = re.compile(r"steps\[(\d+)\]")
READ_ONLY_CODE = "Q503"
NOTHING_MATCHED = "no rows matched; nothing was written"
NOTHING_CHANGED = "everything was already in this state; nothing was changed"
RESULT_LOST = "this statement was executed before with the same key; its original result is no longer available"


@dataclass(slots=True)
class WriteStatement:
    """One execution of a statement that writes. `request` identifies the statement for its key."""

    tenant: TenantInterface
    compiled: CompiledQuery
    parameters: Mapping[str, Any]
    principal: Principal
    request: Curate
    costs: dict[int, tuple[int, float]] = field(default_factory=dict)
    """Rows and seconds of each operator, by its identity; filled for PROFILE."""
    store_calls: dict[int, list[StoreCall]] = field(default_factory=dict)
    """The calls of stores that each operator made; filled for EXPLAIN too, which also reads the rows."""
    batch: RowBatch | None = None
    """With IN TRANSACTIONS, the rows of the current one."""
    check_rows: Callable[[Sequence[Sequence[Any]]], object] | None = None
    check_matches: Callable[[ReadView, Collection[str]], object] | None = None
    observe: Observer | None = None

    @property
    def write_operator(self) -> operators.WriteOperator:
        """The last operator that writes."""
        return self.compiled.write_operators[-1]

    @property
    def has_return(self) -> bool:
        return self.compiled.plan is not self.write_operator

    def may_vary(self, draft: Draft) -> bool:
        """Return whether another run on the same data may return other rows."""
        has_drawn = draft.random is not None and draft.random.draw_count > 0
        return self.has_return and (has_drawn or self.compiled.is_random or self.compiled.reads_clock)

    def create_execution(self, view: ReadView, graph: LazyGraph | None = None) -> QueryExecution:
        clock, is_profiled = self.tenant.clock, self.compiled.statement.prefix in ("explain", "profile")
        return QueryExecution(
            view, graph or LazyGraph(view, _read_time(view), clock.entropy),
            self.parameters, clock.monotonic if is_profiled else None,
            required_variables=self.compiled.required_columns, analysis_cache=self.compiled.runtime_cache,
            statistics=self.compiled.statistics, observe=self.observe,
        )  # fmt: skip


def _read_time(view: ReadView) -> int:
    return min(view.scope.valid_at or 0, FOREVER - 1)


def build_request(compiled: CompiledQuery, parameters: Mapping[str, Any]) -> Curate:
    """Return the command that identifies the statement and its parameters. It has no steps yet."""
    text = _encode_parameters(dict(sorted(parameters.items()))).decode()
    return Curate(statement=compiled.text, parameters=text, read_at=0, read=(), steps=())


def _encode_parameters(parameters: dict[str, Any]) -> bytes:
    # Without times, and without keys that look like their tags, `to_json` would only copy all rows of a load.
    with suppress(TypeError):
        encoded = orjson.dumps(parameters, option=orjson.OPT_PASSTHROUGH_DATETIME | orjson.OPT_PASSTHROUGH_DATACLASS)
        if b"$" not in encoded or b'"$' not in encoded:  # One byte is found many times faster than two.
            return encoded
    return orjson.dumps({name: to_json(value) for name, value in parameters.items()})


def refuse_writes(compiled: CompiledQuery) -> Refusal | None:
    """Return a refusal if running the plan would write, for callers that only allow reads."""
    if not compiled.writes or compiled.statement.prefix == "explain":
        return None
    span = compiled.write_operators[0].span
    hint = "run it with the mutation `memqlWrite`, or preview it with EXPLAIN"
    return query_error(READ_ONLY_CODE, "a query cannot write", span, hint).refusal


# Reading, before the write


def draft_statement(
    statement: WriteStatement, view: ReadView, known_ids: Sequence[str] = (), seed: bytes = b""
) -> Draft:
    """Read the rows of the statement and draft its writes. `known_ids` and `seed` are those of its record if it is
    repeated."""
    compiled, operator = statement.compiled, statement.write_operator
    entropy = statement.tenant.clock.entropy
    random = RandomSource(entropy, seed)
    view = replace(view, reads=StatementReads(view.scope.count))

    if isinstance(operator, operators.Write):
        execution = statement.create_execution(view, LazyGraph(view, _read_time(view), random.draw))
        outcome = run_or_refuse(lambda: build_draft(execution, operator))
        if statement.check_rows and isinstance(outcome, Draft):
            outcome.result_rows = list_returned_matches(execution, compiled, outcome.rows)
    else:
        graph = DraftGraph(view, entropy, random, known_ids, lambda: suggest_transactions(compiled))
        execution = statement.create_execution(graph.view, graph)
        outcome = run_or_refuse(lambda: draft_updates(execution, graph, compiled, statement.batch))
    statement.costs.update(execution.costs)
    statement.store_calls.update(execution.store_calls)

    draft = unwrap(outcome)
    draft.reads = view.reads
    draft.now = _read_time(view)
    draft.random = random
    return draft


def _describe_effects(view: ReadView, draft: Draft, events: Sequence[Event]) -> Iterator[str]:
    """Yield notices of what a statement forgets without naming it, and of memories and facts that stay although they
    tell the same as what it forgets."""
    if not draft.commands:
        return
    dependents = [event for event in events if isinstance(event, ItemRetired) and event.reason == FOLLOWED_SOURCE]
    if dependents:
        first_items = view.last_known_items([event.root for event in dependents[:MAX_LISTED_ITEMS]])
        yield f"forgotten too, since nothing else supports it: {list_items(view, first_items, len(dependents))}"
    told = [it for it in events if isinstance(it, ItemRetired | ItemRecorded) and it.reason == SAME_STATEMENT]
    if told:
        yield f"the sentences that tell or repeat it leave {len(told):,} {'memories' if len(told) > 1 else 'memory'}"
    ended_ids = {command.id for command in draft.commands if isinstance(command, RetireItem | SupersedeItem)}
    ended_ids |= {event.id for event in dependents} | {event.id for event in told}
    forgotten_ids = [command.id for command in draft.commands if isinstance(command, RetireItem) and command.id]
    try:
        restatements = find_restatements(view, sorted(view.roots_of(forgotten_ids).values()))
    except RefusedError:  # There are too many relations. The statement itself is valid.
        return
    remaining = {item.id: item for items in restatements.values() for item in items if item.id not in ended_ids}
    if remaining:
        yield describe_restatements(view, list(remaining.values()))


def preview_statement(statement: WriteStatement, view: ReadView) -> QueryResult:
    """Execute EXPLAIN: return what the statement would change now."""
    compiled = statement.compiled
    columns, stage = result_columns(compiled, view.catalog), compiled.statement.stage
    if stage in ("AST", "BOUND"):
        return QueryResult(columns, [], view.position, compiled.notices, explain_query(compiled, stage))
    draft = draft_statement(statement, view)
    events: tuple[Event, ...] = ()
    if draft.step_count:
        decision = statement.tenant.preview(_build_command(statement, draft), statement.principal)
        if isinstance(decision, Refusal):
            raise RefusedError(_locate_at_verb(decision, draft))
        events = decision.events
    first, counts = preview_changes(view, events), count_actions(events)
    text = f"{explain_query(compiled, calls=statement.store_calls)}\n\n{format_preview(counts, first)}"
    notices = (*compiled.notices, *draft.notices, *_describe_effects(view, draft, events))
    tree = plan_tree(compiled.plan, calls=statement.store_calls)
    return QueryResult(columns, [], draft.position, notices, text, tree, changes=first, change_count=sum(counts))


# Writing


def _build_command(statement: WriteStatement, draft: Draft, key: str | None = None) -> Curate:
    fields = {
        "read_at": draft.position,
        "read": tuple(sorted(draft.read_ids)),
        "steps": tuple(draft.commands),
        "reads": draft.reads,
        "new_ids": draft.new_ids,
        "bulk": draft.bulk,
    }
    # They take space in the record, so only one that needs them gets them.
    if key is not None and draft.random and statement.may_vary(draft):
        fields |= {"now": draft.now, "seed": draft.random.require_seed().hex()}
    return statement.request.model_copy(update=fields)


def write_with_retries(
    statement: WriteStatement, options: ReadOptions, key: str | None, budget: WriteBudget
) -> tuple[Draft, Receipt | None]:
    """Return the draft, and its receipt unless it writes nothing. Raise `RefusedError` if it is refused."""
    budget.check(0)
    tenant = statement.tenant

    def attempt(is_rerun: bool) -> tuple[Draft, Receipt | Refusal | None]:
        read_options = replace(options, at_least=tenant.position, wait_for_memories=False) if is_rerun else options
        with tenant.read_view(statement.principal, read_options) as view:
            # After a failover the clock may be behind the last record, whose nodes must be found all the same.
            now = max(view.scope.valid_at or 0, tenant.journal.last_recorded_at)
            draft = draft_statement(statement, replace(view, scope=replace(view.scope, valid_at=now)))
            if statement.check_matches:
                statement.check_matches(view, draft.read_ids)

        if statement.check_rows and statement.has_return:
            statement.check_rows(draft.result_rows)
        if not is_rerun:  # Other statements wait for one that runs again.
            _give_way(tenant, draft)
        return draft, _write_draft(statement, draft, key, budget)

    draft, outcome = tenant.contention.write(attempt)
    _give_way(tenant, draft)
    return draft, unwrap(outcome)


def _give_way(tenant: TenantInterface, draft: Draft) -> None:
    """Let running contexts finish between the steps of a load, but only for a while."""
    if draft.bulk:
        tenant.priorities.wait_until_first(Priority.CHAT, _WAIT_SECONDS_PER_ROW * len(draft.bulk.rows))


def _write_draft(
    statement: WriteStatement, draft: Draft, key: str | None, budget: WriteBudget
) -> Receipt | Refusal | None:
    """Write the draft and return the receipt; None if there is nothing to write."""
    if not draft.step_count:
        return None
    tenant = statement.tenant
    started_at = tenant.clock.monotonic()
    receipt = tenant.write_sync(_build_command(statement, draft, key), statement.principal, key, budget)
    costs, operator = statement.costs, statement.write_operator
    read_seconds = (costs.get(id(operator)) or costs.get(id(operator.source), (0, 0.0)))[1]
    costs[id(operator)] = draft.rows.size, read_seconds + tenant.clock.monotonic() - started_at
    return _locate_at_verb(receipt, draft) if isinstance(receipt, Refusal) else receipt


def _locate_at_verb(refusal: Refusal, draft: Draft) -> Refusal:
    """Return the refusal of a step with the place of its verb in the text."""
    match = _STEP_PLACE.match(refusal.problems[0].place)
    if match and refusal.reason is Reason.INVALID and (hint := draft.hints.get(int(match[1]))):
        refusal = add_hint(refusal, hint)
    return locate_refusal(refusal, draft.spans[int(match[1])]) if match else refusal


# Reading, after the write


def build_result(statement: WriteStatement, view: ReadView, draft: Draft, receipt: Receipt | None) -> QueryResult:
    """Return the rows of RETURN or, without it, how many items and relations were changed."""
    compiled, operator = statement.compiled, statement.write_operator
    notices = [*compiled.notices, *draft.notices]
    events = _recorded_events(receipt.record or statement.tenant.record(receipt.position), draft) if receipt else ()
    if not events:
        notices.append(NOTHING_CHANGED if receipt or draft.has_rows else NOTHING_MATCHED)
    notices += _describe_effects(view, draft, events)
    ids = receipt.ids if receipt else ()
    rows: list[tuple[Any, ...]] = []
    if compiled.plan is operator:
        rows = [count_actions(events)]
    elif receipt is not None and len(ids) != draft.step_count:
        notices.append(RESULT_LOST)
    elif isinstance(operator, operators.Write):
        rows = _read_after_write(statement, view, operator, draft, ids)
    else:
        rows = committed_rows(view, draft, ids)
    columns, now = result_columns(compiled, view.catalog), view.scope.valid_at or 0
    result = QueryResult(columns, rows, view.position, tuple(notices), at=now, receipt=receipt)
    if compiled.statement.prefix != "profile":
        return result
    text = explain_query(compiled, "", statement.costs, statement.store_calls)
    return replace(result, plan_text=text, plan=plan_tree(compiled.plan, statement.costs, calls=statement.store_calls))


def _recorded_events(record: Record | None, draft: Draft) -> tuple[Event, ...]:
    """Return the events of this statement; none if it changed nothing, and the record belongs to another one."""
    events = record.events if record else ()
    is_own_record = any(isinstance(event, StatementExecuted) and event.read == draft.position for event in events)
    return events if is_own_record else ()


def _read_after_write(
    statement: WriteStatement, view: ReadView, write: operators.Write, draft: Draft, ids: tuple[str, ...]
) -> list[tuple[Any, ...]]:
    """Run the operators that follow the verbs, on the rows as they were written."""
    assert draft.random
    compiled = statement.compiled
    execution = statement.create_execution(view, LazyGraph(view, draft.now, draft.random.draw))
    rows = run_or_refuse(
        lambda: collect_rows(execution, compiled.plan, compiled.columns, _refresh_rows(execution, write, draft, ids))
    )
    _, write_seconds = statement.costs.get(id(write), (0, 0.0))
    for operator in traversal.walk_operators(compiled.plan):
        if id(operator) in execution.costs:
            count, seconds = execution.costs[id(operator)]
            includes_write = any(below is write for below in traversal.walk_operators(operator))
            statement.costs[id(operator)] = count, seconds + (write_seconds if includes_write else 0)
    statement.store_calls.update(execution.store_calls)
    return unwrap(rows)


def _refresh_rows(execution: QueryExecution, operator: operators.Write, draft: Draft, ids: tuple[str, ...]) -> Batch:
    """Return the rows that were read in their current versions, with the items and relations that each step created."""
    current_versions = _CurrentVersions(execution)
    columns: dict[Variable, Column] = {v: current_versions.column(column) for v, column in draft.rows.columns.items()}
    for step in operator.steps:
        if step.creates_subject:
            names = draft.references.get(step.subject, [])
            result_ids = [ids[int(name[1:])] if name.startswith("@") else name for name in names]
            columns[step.subject] = (
                current_versions.relations(result_ids)
                if step.operation == "link"
                else current_versions.nodes(result_ids)
            )
    return Batch(draft.rows.size, columns)


class _CurrentVersions:
    """Replaces items and relations by their newest versions, including those of retired ones."""

    def __init__(self, execution: QueryExecution) -> None:
        self._graph = execution.graph
        self._view = execution.view

    def nodes(self, ids: list[str]) -> Nodes:
        items = {id_: self._view.index.item(id_) for id_ in set(ids)}
        roots = [item.root if (item := items[id_]) else 0 for id_ in ids]
        return Nodes(self._view.scope.last_known_versions(np.array(roots, np.int64)))

    def relations(self, ids: list[str]) -> Relations:
        relations = {id_: self._view.index.relation(id_) for id_ in set(ids)}
        return Relations(np.array([relation.row if (relation := relations[id_]) else 0 for id_ in ids], np.int64))

    def column(self, column: Column) -> Column:
        match column:
            case Nodes(numbers=numbers):
                roots = self._view.scope.columns.column("root")[numbers]
                return Nodes(self._view.scope.last_known_versions(roots))
            case Relations(numbers=rows):
                newest = self._newest_rows({int(row) for row in rows if row})
                return Relations(np.array([newest.get(int(row), 0) for row in rows], np.int64))
            case RelationChains(chains=chains):
                newest = self._newest_rows({row for chain in chains if chain for row in chain})
                return RelationChains(
                    [None if chain is None else tuple(newest[row] for row in chain) for chain in chains]
                )
        return Values([self.value(value) for value in column.datums(self._graph)])

    def _newest_rows(self, rows: set[int]) -> dict[int, int]:
        """Return the newest version of each of these versions of relations, by row number."""
        states = self._view.index.relations(rows)
        newest = {state.id: self._view.index.relation(state.id) for state in states.values()}
        return {row: last.row if (last := newest[state.id]) else row for row, state in states.items()}

    def value(self, value: Datum) -> Datum:
        match value:
            case Node():
                (state,) = self._view.last_known_items([value.state.root]) or [value.state]
                return as_node(state)
            case Relation():
                return self._graph.as_relation(self._view.index.relation(value.id) or value.state)
            case Path(nodes=nodes, relations=relations):
                return Path(tuple(map(self.value, nodes)), tuple(map(self.value, relations)))
            case list():
                return [self.value(member) for member in value]
            case dict():
                return {key: self.value(member) for key, member in value.items()}
        return value
