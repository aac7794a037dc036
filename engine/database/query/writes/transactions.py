"""Execute `CALL { … } IN TRANSACTIONS`: read the rows before it once, then write a record for each batch of them.

A refused batch has written nothing, so one that exceeds a limit is halved and tried again.
"""

from collections.abc import Callable
from dataclasses import dataclass, field, replace

from engine.database.query.errors import add_hint
from engine.database.query.plan_runner import run_or_refuse
from engine.database.query.result import QueryResult
from engine.database.query.updates.plan import RowBatch, read_transaction_rows
from engine.database.query.writes.statement import (
    WriteStatement,
    build_result,
    draft_statement,
    preview_statement,
    write_with_retries,
)
from engine.database.read.read_options import ReadOptions
from engine.database.read.read_view import ReadView
from engine.database.write.request_keys import KEY_REUSED
from engine.model.write_budget import WriteBudget
from engine.runtime.refusals import RefusedError, unwrap
from memql.errors import Reason, Refusal, conflict


def preview_transactions(statement: WriteStatement, view: ReadView) -> QueryResult:
    """Execute EXPLAIN for the first batch: the others depend on what it writes."""
    source, size = _read_rows(statement, view)
    count, result = _fit_batch(
        source.take(0, size), lambda batch: preview_statement(replace(statement, batch=batch), view)
    )
    notice = f"these are the changes of the first transaction, for {count:,} of {len(source.rows):,} rows"
    return replace(result, notices=(*result.notices, notice)) if count < len(source.rows) else result


def check_drafts(statement: WriteStatement, view: ReadView) -> None:
    """Raise `RefusedError` if a statement can't be drafted. Each of its transactions is drafted on the same view."""
    if not statement.compiled.has_transactions:
        draft_statement(statement, view)
        return
    source, size = _read_rows(statement, view)
    done = 0
    while done < len(source.rows):
        count, _ = _fit_batch(
            source.take(done, size), lambda batch: draft_statement(replace(statement, batch=batch), view)
        )
        done += count


@dataclass(slots=True)
class TransactionRun:
    """One execution. The first record gets the idempotency `key`, so that a repeated request is recognized."""

    statement: WriteStatement
    options: ReadOptions
    key: str | None
    budget: WriteBudget
    _written: list[QueryResult] = field(default_factory=list)
    """The results of the batches that have changed something."""

    def execute(self) -> QueryResult:
        """Return the sum of the counts. Raise `RefusedError`, which says what stays written, if a batch is refused."""
        tenant, statement = self.statement.tenant, self.statement
        if self.key is not None and (
            record := unwrap(tenant.find_previous(statement.request, statement.principal, self.key))
        ):
            raise _refuse_repetition(record.position)
        with tenant.read_view(statement.principal, self.options) as view:
            source, maximum = _read_rows(statement, view)
        done, size, result = 0, maximum, None
        while done < len(source.rows) or result is None:
            try:
                count, result = _fit_batch(source.take(done, size), self._write_batch)
            except RefusedError as error:
                raise RefusedError(self._add_progress(error.refusal, done, len(source.rows))) from error
            done, size = done + count, min(2 * count, maximum)
        if len(self._written) < 2:
            return self._written[0] if self._written else result
        notices = dict.fromkeys(notice for each in self._written for notice in each.notices)
        counts = tuple(map(sum, zip(*(each.rows[0] for each in self._written), strict=True)))
        summary = f"written in {len(self._written):,} transactions; {self._describe_undo()}"
        return replace(self._written[-1], rows=[counts], notices=(*notices, summary))

    def _write_batch(self, batch: RowBatch) -> QueryResult:
        tenant, statement = self.statement.tenant, replace(self.statement, batch=batch)
        options = replace(self.options, at_least=tenant.position)
        draft, receipt = write_with_retries(statement, options, None if self._written else self.key, self.budget)
        if receipt and receipt.repeated:  # The same request has overtaken this one.
            raise _refuse_repetition(receipt.position)
        position = receipt.position if receipt else draft.position
        with tenant.read_view(statement.principal, ReadOptions(as_of=position)) as view:
            result = build_result(statement, view, draft, receipt)
        if any(result.rows[0]):
            self._written.append(result)
        return result

    def _add_progress(self, refusal: Refusal, done: int, total: int) -> Refusal:
        if not self._written:
            return refusal
        doubt = ", and the next transaction may be" if refusal.reason is Reason.UNAVAILABLE else ""
        progress = f"the first {done:,} of {total:,} rows stay written{doubt}; {self._describe_undo()}"
        return replace(add_hint(refusal, progress), is_temporary=False)

    def _describe_undo(self) -> str:
        return f"`memql undo {self._written[0].position} --through {self._written[-1].position}` takes them back"


def _read_rows(statement: WriteStatement, view: ReadView) -> tuple[RowBatch, int]:
    return unwrap(run_or_refuse(lambda: read_transaction_rows(statement.create_execution(view), statement.compiled)))


def _fit_batch[T](batch: RowBatch, run: Callable[[RowBatch], T]) -> tuple[int, T]:
    """Run the rows, or as many of the first ones as the limits allow. Return their number and the result."""
    while True:
        try:
            return len(batch.rows), run(batch)
        except RefusedError as error:
            if error.refusal.reason is not Reason.LIMIT or len(batch.rows) < 2:
                raise
        batch = batch.take(0, len(batch.rows) // 2)


def _refuse_repetition(position: int) -> RefusedError:
    message = f"a request with this key has begun the transactions at position {position}, and may not have ended them"
    return RefusedError(conflict(KEY_REUSED, message, "", "check what is left to do, and run that with a new key"))
