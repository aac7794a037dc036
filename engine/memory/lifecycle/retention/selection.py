"""Run the query of a retention rule, once and on one snapshot.

A query can't be repeated until it returns nothing: "the two oldest memories" would then select all of them.
"""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from typing import Any

import numpy as np

from engine.database.projections.columns.visibility import Numbers
from engine.database.query.batch import Nodes
from engine.database.query.execution import QueryExecution
from engine.database.query.plan_runner import run_operator
from engine.database.query.queries import collect_items, compile_cached, execute
from engine.database.query.result import to_result_value
from engine.database.read.read_options import ReadOptions
from engine.database.read.read_view import ReadView
from engine.database.tenant_interface import TenantInterface
from engine.memory.lifecycle.retention.rules import RetentionRule
from engine.runtime.refusals import RefusedError, unwrap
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
        selection = select_versions(tenant, view, compiled)
        is_current = view.scope.columns.column("died")[selection.versions] > view.position
        return RuleSelection(selection.versions[is_current], selection.limit)


def select_versions(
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
    return RuleSelection(np.fromiter(versions, np.int64), limit)


def _read_dense_ids(execution: QueryExecution, plan: Operator, columns: Sequence[Variable]) -> Iterator[list[int]]:
    for batch in run_operator(execution, plan):
        for column in (batch.columns[variable] for variable in columns):
            if isinstance(column, Nodes):
                yield column.numbers.tolist()
            else:
                execution.count_members([column])
                values = [to_result_value(value) for value in column.datums(execution.graph)]
                yield [item.dense for item in collect_items([values])]
