"""Choose between the graph store and its cache for a pattern. EXPLAIN and the execution make the same choice.

The store has the newest versions at a position of its own. It lags behind the journal, and many records change nothing
that a pattern reads, so it is usable whenever the records between its position and that of the read are such.
"""

from dataclasses import dataclass
from functools import partial

import numpy as np

from engine.database.projections.columns.version_columns import Numbers
from engine.database.projections.graph.demand import is_written_on_demand
from engine.database.query.execution import QueryExecution
from engine.database.query.graph.costs import estimate_cache_ms, estimate_graph_ms
from engine.database.query.graph.statements import Statement, pattern_statement
from engine.database.read.read_view import ReadView
from memql import ir
from memql.explain.store_calls import StoreCall
from memql.optimizer.graph_engine import step_lengths
from memql.planner.operators import GraphMatch

MIN_SAVED_SHARE, MIN_SAVED_MS = 0.5, 5.0
"""The cache answers if it is expected to save more than this share of the store's time, and more than this time."""
MAX_CHEAP_ROWS = 20_000
"""A store with so many versions of items and relations is created in about a second."""
_DEADLINE_FACTOR = 4
"""How many times its estimate the store may take."""

BEHIND = "the graph store lacks the latest changes to what the pattern reads"


@dataclass(frozen=True, slots=True)
class StoreChoice:
    """Who matches a pattern, and why: the graph store if there is a `statement`, else the cache. `wants_graph` is also
    true if the store would have been chosen, had it been ready."""

    reason: str
    wants_graph: bool = False
    statement: Statement | None = None
    deadline_ms: int = 0

    @property
    def call(self) -> StoreCall:
        if self.statement is None:
            return StoreCall("adjacency", self.reason)
        return StoreCall("graph", self.reason, self.statement.text)


def max_graph_rows(execution: QueryExecution) -> int:
    """Return the most rows that are taken from the store. They include invisible ones, so more are no reason to refuse
    a query: the cache runs it."""
    limits = execution.view.limits
    return min(limits.query_steps, limits.query_rows_held)


def choose_store(execution: QueryExecution, operator: GraphMatch) -> StoreChoice:
    view, limits = execution.view, execution.view.limits
    if limits.pattern_store == "cache":
        return StoreChoice("`limits.pattern_store` is `cache`")
    if view.reads:
        return StoreChoice("the statement writes, and the graph store doesn't tell what it has read")
    if execution.graph.is_past(0) or view.scope.history:
        return StoreChoice("the query reads the past, and the graph store has only the newest versions")
    max_relations = sum(step_lengths(expand.step).stop - 1 for expand in operator.expands)
    if max_relations > 1 and not view.stores.graph.joins_relations:
        return StoreChoice("Ladybug gets only patterns of one relation")
    statement = write_statement(execution, operator)
    # The other half is left for the cache.
    reason, deadline_ms = "`limits.pattern_store` is `graph`", max(1, limits.read_ms // 2)
    if limits.pattern_store == "auto":
        cache_ms, graph_ms = estimate_times(execution, operator, statement)
        # The reasons have no numbers: those of the store would tell how much the caller can't see.
        if graph_ms - cache_ms > max(MIN_SAVED_SHARE * graph_ms, MIN_SAVED_MS):
            return StoreChoice(f"the cache is expected to save more than half the time, and {MIN_SAVED_MS:.0f} ms")
        if graph_ms > MIN_SAVED_SHARE * cache_ms and _is_costly_to_create(view):
            return StoreChoice("the graph store has no file, and is expected to save less than half the time")
        reason = "a pattern without a bound start"
        deadline_ms = min(deadline_ms, max(limits.graph_match_ms, int(_DEADLINE_FACTOR * graph_ms)))
    graph = view.stores.graph
    if unavailability := graph.unavailability:
        return StoreChoice(f"the graph store {unavailability}", wants_graph=True)
    if not has_pattern_data(view, operator, graph.written_position, tests_values=bool(statement.conditions)):
        return StoreChoice(BEHIND, wants_graph=True)
    return StoreChoice(reason, True, statement, deadline_ms)


def _is_costly_to_create(view: ReadView) -> bool:
    """Return whether asking for the store would make it read a long journal, which it does without otherwise."""
    is_large = view.scope.count + view.adjacency.count > MAX_CHEAP_ROWS
    return is_large and not view.stores.graph.has_files and is_written_on_demand(view.scope.columns)


def write_statement(execution: QueryExecution, operator: GraphMatch) -> Statement:
    """Return the statement that the store gets for this caller."""
    write = partial(
        pattern_statement, operator, execution.parameters, execution.statistics, max_graph_rows(execution) + 1
    )
    statement = write(with_conditions=True)
    if statement.conditions and not may_test_values(execution.view):
        return write(with_conditions=False)
    return statement


def estimate_times(execution: QueryExecution, operator: GraphMatch, statement: Statement) -> tuple[float, float]:
    """Return the milliseconds that the cache and the store are expected to take."""
    view, statistics = execution.view, execution.statistics
    return (
        estimate_cache_ms(operator, statistics, _needed_rows(execution, operator)),
        estimate_graph_ms(operator, statistics, statement.conditions, view.scope.count, view.adjacency.count),
    )


def _needed_rows(execution: QueryExecution, operator: GraphMatch) -> int | None:
    """Return the rows after which the query stops; None if it reads all. Only constants and parameters count."""
    counts = [
        execution.parameters.get(count.name) if isinstance(count, ir.Parameter) else count.value
        for count in operator.first
        if isinstance(count, ir.Parameter | ir.Constant)
    ]
    return sum(count for count in counts if isinstance(count, int)) if operator.first else None


def may_test_values(view: ReadView) -> bool:
    """Return whether the store may get conditions on values. It tests them on all items, so its time would tell a
    caller who can't see all of them something about the others."""
    return view.scope.principal.admin or bool(view.scope.accessible_mask[1:].all())


def has_pattern_data(view: ReadView, operator: GraphMatch, position: int, *, tests_values: bool) -> bool:
    """Return whether the store, at `position`, returns every match that is visible in the view."""
    if position == view.position:
        return True
    columns, adjacency = view.scope.columns, view.adjacency
    if position > min(columns.position, adjacency.position):
        return False
    is_behind = position < view.position
    first, last = sorted((position, view.position))
    # A store that is ahead only lacks the versions that it has overwritten. Its further rows are masked.
    rows = _recorded_between(adjacency.column("born"), first, last)
    rows = rows if is_behind else rows[adjacency.column("root")[rows] != rows]
    steps = [expand.step for expand in operator.expands]
    if all(step.kinds is not None for step in steps):
        rows = rows[adjacency.are_of_kinds(rows, (kind for step in steps for kind in step.kinds or ()))]
    versions = _recorded_between(columns.column("born"), first, last)
    is_new_item = columns.column("root")[versions] == versions
    matches_single_items = all(step_lengths(step).start == 0 for step in steps)
    return not (
        len(rows) or (tests_values and not is_new_item.all()) or (is_behind and matches_single_items and len(versions))
    )


def _recorded_between(born: Numbers, first: int, last: int) -> Numbers:
    """Return the numbers of the versions that were recorded after the position `first`, up to `last`."""
    start, end = np.searchsorted(born, (first, last), "right")
    return np.arange(start, end)
