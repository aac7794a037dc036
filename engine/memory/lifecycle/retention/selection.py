"""Select what a retention rule forgets, and what it erases once its period of grace is over.

Its query runs once and on one snapshot. It can't be repeated until it returns nothing: "the two oldest memories" would
then select all of them.

The journal says what is due for erasure: such a rule names itself in the reason of each item that it forgets. So an
item that was brought back is not erased, and removing the rule cancels its pending erasures.

A rule can't forget an event or an answer that was already forgotten or has expired. It finds those in the history:
otherwise the very chats that a user wanted gone would be stored for ever. Other kinds are left, since merging and
compression forget them while their content lives on in an item that would be erased with them.
"""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass, replace
from typing import Any

import numpy as np

from engine.database.projections.columns.version_columns import Numbers
from engine.database.query.batch import Nodes
from engine.database.query.execution import QueryExecution
from engine.database.query.plan_runner import run_operator
from engine.database.query.queries import collect_items, compile_cached, execute
from engine.database.query.result import to_result_value
from engine.database.read.read_options import ReadOptions
from engine.database.read.read_view import ReadView
from engine.database.tenant_interface import TenantInterface
from engine.memory.lifecycle.retention.rules import RetentionRule
from engine.model.events import ItemRetired
from engine.model.principal import RETENTION_ID
from engine.runtime.refusals import RefusedError, unwrap
from engine.text.time_expressions import DAY
from memql.catalog.kinds import ANSWER_KIND
from memql.compiler import CompiledQuery
from memql.errors import Reason, Refusal
from memql.ir import Variable
from memql.planner.operators import Operator


@dataclass(frozen=True, slots=True)
class RuleSelection:
    """The dense ids of the versions that a query has returned, each once and in its order. If a `limit` has stopped the
    query, they are its first ones."""

    versions: Numbers
    limit: Refusal | None


def select_current_items(tenant: TenantInterface, rule: RetentionRule) -> RuleSelection:
    """Return what the rule would forget now. Raise `RefusedError` if its query fails."""
    compiled = unwrap(compile_cached(rule.query, tenant.catalog))
    options = ReadOptions(stores=compiled.required_stores, at_least=tenant.position)
    with tenant.read_view(rule.principal, options) as view:
        selection = _select_versions(tenant, view, compiled)
        is_current = view.scope.columns.column("died")[selection.versions] > view.position
        return RuleSelection(selection.versions[is_current], selection.limit)


def _select_versions(
    tenant: TenantInterface, view: ReadView, compiled: CompiledQuery, now: int | None = None
) -> RuleSelection:
    """Return the versions in the result of a query. They are not loaded, so `limits.query_rows` doesn't apply."""
    versions: dict[int, None] = {}

    def collect(execution: QueryExecution, plan: Operator, columns: Sequence[Variable]) -> list[tuple[Any, ...]]:
        for dense_ids in _read_dense_ids(execution, plan, columns):
            versions.update(dict.fromkeys(filter(None, dense_ids)))
        return []

    result = execute(view, compiled, {}, now=now, clock=tenant.clock, collect=collect)
    limit = result if isinstance(result, Refusal) else None
    if limit and not (versions and limit.reason is Reason.LIMIT):
        raise RefusedError(limit)
    return RuleSelection(view.scope.columns.remove_copies(np.fromiter(versions, np.int64)), limit)


def _read_dense_ids(execution: QueryExecution, plan: Operator, columns: Sequence[Variable]) -> Iterator[list[int]]:
    for batch in run_operator(execution, plan):
        for column in (batch.columns[variable] for variable in columns):
            if isinstance(column, Nodes):
                yield column.numbers.tolist()
            else:
                execution.count_members([column])
                values = [to_result_value(value) for value in column.datums(execution.graph)]
                yield [item.dense for item in collect_items([values])]


def find_due_items(tenant: TenantInterface, rule: RetentionRule) -> Iterator[list[str]]:
    """Yield the ids of the items whose period of grace is over. What the rule forgot comes before its query runs, whose
    failure must not hold up those erasures."""
    if rule.erase_after_days:
        cutoff = tenant.clock.now() - rule.erase_after_days * DAY
        yield _find_forgotten_items(tenant, rule, tenant.position_at(cutoff))
        yield from _find_ended_events(tenant, rule, cutoff)


def _find_forgotten_items(tenant: TenantInterface, rule: RetentionRule, last_position: int) -> list[str]:
    """Return what the rule forgot up to a position, and is still forgotten."""
    with tenant.read_view(rule.principal) as view:
        columns = view.scope.columns
        died, first_position = columns.column("died", view.scope.count), columns.column("born")[view.root_of(rule.id)]
        versions = columns.remove_copies(np.flatnonzero((died > first_position) & (died <= last_position)))
        versions = np.setdiff1d(versions, np.array(list(columns.erased_dense_ids), np.int64))
        versions = versions[view.scope.last_known_versions(columns.column("root")[versions]) == versions]
        forgotten, positions = set(versions.tolist()), np.unique(died[versions]).tolist()
    return [
        event.id
        for record in map(tenant.record, positions)
        if record and record.actor == RETENTION_ID
        for event in record.events
        if isinstance(event, ItemRetired) and event.dense in forgotten and event.reason.endswith(rule.erasure_notice)
    ]


def _find_ended_events(tenant: TenantInterface, rule: RetentionRule, cutoff: int) -> Iterator[list[str]]:
    """Yield the events and answers that the rule would have forgotten by `cutoff`, had they not ended before."""
    compiled = compile_cached(f"WITH HISTORY {rule.query}", tenant.catalog)
    if isinstance(compiled, Refusal):  # The query names a time of its own, or has a path that the history lacks.
        return
    with tenant.read_view(
        rule.principal, ReadOptions(stores=compiled.required_stores, at_least=tenant.position)
    ) as view:
        if not (ended := _select_ended_events(view, rule, cutoff)):
            return
        # Erased versions stay in the history, and each run would read more of them.
        scope = view.scope
        withheld = np.union1d(scope.shared.withheld, np.flatnonzero(scope.columns.column("erased", scope.count)))
        unerased = replace(view, scope=replace(scope, shared=replace(scope.shared, withheld=withheld)))
        selection = _select_versions(tenant, unerased, compiled, cutoff)
        ids = view.index.item_ids(ended.intersection(selection.versions.tolist()))
    yield list(ids.values())
    if selection.limit:
        raise RefusedError(selection.limit)


def _select_ended_events(view: ReadView, rule: RetentionRule, cutoff: int) -> set[int]:
    """Return the last versions of the events and answers that had ended at `cutoff`. There are none for a rule that
    was written or changed later: a mistake in it gets the same period of grace."""
    scope, position, item = view.scope, view.position_at(cutoff), view.item(rule.id)
    if item is None or item.born > position:
        return set()
    kinds = ("Event",) if view.catalog.is_declared(ANSWER_KIND) else ("Event", ANSWER_KIND)
    versions = scope.list_versions(scope.remove_erased(scope.of_kinds(scope.accessible_mask, *kinds)))
    root, born, died, valid_to = (scope.columns.column(name)[versions] for name in ("root", "born", "died", "valid_to"))
    has_ended = (died <= position) | ((valid_to <= cutoff) & (born <= position))
    return set(versions[has_ended & (scope.last_known_versions(root) == versions)].tolist())
