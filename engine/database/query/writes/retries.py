"""Draft and commit a statement. Statements hold no locks while they read; one with updating clauses runs again if
another writer has changed what it relied on."""

from dataclasses import replace

from engine.database.query.draft import Draft
from engine.database.query.writes.statement import WriteStatement, draft_statement, write_draft
from engine.database.read.read_options import ReadOptions
from engine.model.record_format import Receipt
from engine.model.write_budget import WriteBudget
from engine.runtime.refusals import unwrap
from memql.errors import Refusal
from memql.planner import operators

MAX_RETRIES = 32
"""While a statement is retried, each one that had started before can overtake it once, and mutations at any time."""


def write_with_retries(
    statement: WriteStatement, options: ReadOptions, key: str | None, budget: WriteBudget
) -> tuple[Draft, Receipt | None]:
    """Return the draft, and its receipt unless it writes nothing. Raise `RefusedError` if it is refused."""
    budget.check(0)
    tenant, has_updates = statement.tenant, isinstance(statement.write_operator, operators.Update)

    def attempt(minimum: int) -> tuple[Draft, Receipt | Refusal | None]:
        with tenant.read_view(statement.principal, replace(options, at_least=max(options.at_least, minimum))) as view:
            # After a failover the clock may be behind the last record, whose nodes MERGE must find all the same.
            now = max(view.scope.valid_at or 0, tenant.journal.last_recorded_at if has_updates else 0)
            draft = draft_statement(statement, replace(view, scope=replace(view.scope, valid_at=now)))
        return draft, write_draft(statement, draft, key, budget)

    if has_updates:
        with tenant.retry_lock:
            pass  # Statements that are retried go first.
    draft, outcome = attempt(0)
    if has_updates and _is_conflict(outcome):
        with tenant.retry_lock:
            deadline = tenant.clock.monotonic() + tenant.limits.read_ms / 1000
            for _ in range(MAX_RETRIES):
                draft, outcome = attempt(tenant.position)
                if not _is_conflict(outcome) or tenant.clock.monotonic() > deadline:
                    break
    return draft, unwrap(outcome)


def _is_conflict(outcome: Receipt | Refusal | None) -> bool:
    return isinstance(outcome, Refusal) and outcome.problems[0].code == "CHANGED"
