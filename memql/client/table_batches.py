"""Asynchronous batches of a table's sync: let the server preview all of them, and then write them."""

from collections.abc import Sequence
from dataclasses import replace

from . import operations
from .connection import AsyncConnection
from .core.errors import ConflictError, ForbiddenError, InvalidInputError, LimitExceededError, Problem
from .core.runtime import StatementError
from .queries import AsyncQueries
from .tables.progress import ProgressCallback
from .tables.results import SHOWN_PROBLEMS, TableError
from .tables.rows import Rows, quote_key
from .tables.steps import Change, Step, halve
from .tables.stored import Owners

_BATCH_CHARACTERS = 2_000_000
_BATCH_LIMITS = ("curated_rows", "curated_steps", "write_bytes", "query_steps")
_REFUSALS = (StatementError, ConflictError, ForbiddenError, InvalidInputError, LimitExceededError)
_CHANGED = "CHANGED"
"""The code with which a preview meets another writer. The write itself would run again."""
_PREVIEW_ATTEMPTS = 3


class AsyncTableBatches:
    """Sends the steps of one sync."""

    def __init__(self, connection: AsyncConnection, rows: Rows, owners: Owners, on_progress: ProgressCallback) -> None:
        self._connection = connection
        self._rows = rows
        self._owners = owners
        self._on_progress = on_progress
        self._problems: list[Problem] = []
        self.written_count = 0

    async def check(self, steps: Sequence[Step]) -> None:
        """Raise `TableError` with the first rows that the server would refuse."""
        for step in steps:
            # The relations of nodes that don't exist yet can't be previewed.
            changes = [change for change in step.changes if all(node.id for node in change.nodes)]
            for batch in replace(step, changes=changes).list_batches():
                await self._check_batch(step, batch)
        if self._problems:
            raise TableError(self._problems)

    async def write(self, steps: Sequence[Step]) -> None:
        total = self.written_count + sum(len(step.changes) for step in steps)
        for step in steps:
            for batch in step.list_batches():
                await self._write_batch(step, batch)
                self._on_progress(self.written_count, total)

    async def _check_batch(self, step: Step, batch: Sequence[Change]) -> None:
        """Preview a batch. If it is refused, halve it until the rows are found."""
        if len(self._problems) >= SHOWN_PROBLEMS:
            return
        problem = None
        if not _is_too_long(batch):
            problem = await self._preview(step, batch)
            if problem is None:
                return

        problem_count = len(self._problems)
        halves = halve(batch)
        for half in halves:
            await self._check_batch(step, half)

        # A batch that only exceeds a limit will be written in halves.
        is_explained = len(self._problems) > problem_count
        if problem and not is_explained and not (halves and _is_about_size(problem)):
            self._problems.append(self._locate(problem, batch))

    async def _preview(self, step: Step, batch: Sequence[Change]) -> Problem | None:
        for _ in range(_PREVIEW_ATTEMPTS):
            try:
                await self._send(step, batch, is_preview=True)
                return None
            except _REFUSALS as error:
                problems = [problem for problem in error.problems if problem.code not in step.early_codes]
                if not problems or problems[0].code != _CHANGED:
                    return problems[0] if problems else None
        return None

    def _locate(self, problem: Problem, batch: Sequence[Change]) -> Problem:
        """Return a problem with its place in the table, instead of that in the statement."""
        change = batch[0]
        if change.row is None:
            place = f"the missing row {quote_key(change.key)}"
        else:
            texts = {field: (f".{field.name}`", f"`{field.property}`") for field in self._rows.values}
            named = [field for field in texts if any(text in problem.message for text in texts[field])]
            place = self._rows.locate(change.row, named[0] if named else None)

        message = problem.message
        hint = problem.hint
        if len(batch) > 1:
            place += f" and {len(batch) - 1:,} other rows"
        if batch[-1].is_tied:
            message = f"these rows exchange unique values, and so must be written at once, but {message}"
            hint = "raise that limit, or first sync the table with other values"
        return Problem(problem.code, message, place, hint)

    async def _write_batch(self, step: Step, batch: Sequence[Change]) -> None:
        """Write rows at once, or in halves if they exceed a limit."""
        if not _is_too_long(batch):
            try:
                await self._send(step, batch, is_preview=False)
                self.written_count += len(batch)
                return
            except (StatementError, LimitExceededError) as error:
                if not (halve(batch) and (isinstance(error, LimitExceededError) or _is_about_size(error.problems[0]))):
                    raise

        for half in halve(batch):
            await self._write_batch(step, half)

    async def _send(self, step: Step, batch: Sequence[Change], *, is_preview: bool) -> None:
        connection = self._connection.in_partition(batch[0].journal)
        rows = [change.to_row() for change in batch]
        if step.statement is None:
            selection = {"itemIds": [row["n"] for row in rows]}
            if is_preview:
                await connection.execute(operations.PREVIEW_RESTORE, selection)
            else:
                await connection.execute(operations.UNDO, {"input": selection})
            return

        statement = f"EXPLAIN {step.statement}" if is_preview else step.statement
        result = await AsyncQueries(connection).execute(
            statement, self._owners.add_parameter(statement, {"rows": rows})
        )
        new_nodes = {change.row: change.new_node for change in batch if change.new_node}
        for row in result if new_nodes else ():
            new_nodes[row["number"]].id = row["id"]


def _is_too_long(batch: Sequence[Change]) -> bool:
    """Return whether a batch is too long for one request, and can be halved."""
    return len(repr([change.to_row() for change in batch])) > _BATCH_CHARACTERS and bool(halve(batch))


def _is_about_size(problem: Problem) -> bool:
    return problem.code == "LIMIT_EXCEEDED" or any(name in str(problem) for name in _BATCH_LIMITS)
