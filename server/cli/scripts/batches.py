"""Send the rows of LOAD CSV in batches.

A refused batch has written nothing, so it is halved and sent again. That finds a size within the server's limits, or
else the one row that is at fault, with all rows before it written.
"""

from bisect import bisect_right
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from itertools import accumulate
from typing import Any

from memql.errors import Reason, Refusal
from server.cli.scripts.csv_files import CsvRow, CsvRows
from server.cli.scripts.preparation import ScriptStatement
from server.cli.scripts.requests import RequestSender

BATCH_CHARACTERS = 2_000_000
"""Characters of a batch. Even if JSON escapes them all, they fit into the default of `requests.body_bytes`."""
GROWTH_BATCHES = 20
"""Successes after which a halved size is doubled, so that a few costly rows don't slow down the rest of a file."""
MAX_GROWN_ROWS = 8_000
TARGET_SECONDS = 0.4
"""A request costs as much as a thousand relations. So the batches of a large file grow to take this long, and no
longer, since other writers wait for about half of it."""


@dataclass(frozen=True, slots=True)
class Failure:
    """Why a statement stopped. `row` is the first that was not loaded, or None if the failure concerns no row."""

    refusal: Refusal
    row: CsvRow | None = None


async def send_batches(
    sender: RequestSender,
    statement: ScriptStatement,
    chunks: Iterator[CsvRows],
    on_result: Callable[[dict[str, Any], int], None],
    *,
    wait_for_memories: bool,
) -> Failure | None:
    """Run the statement for all rows. `on_result` gets the result of each batch, and the number of its rows."""
    load, successes = statement.load, 0
    assert load

    async def send(batch: list[Any]) -> dict[str, Any] | Refusal:
        params = {**statement.params, load.parameter: batch}
        return await sender.send(statement.source.text, params, wait_for_memories=wait_for_memories and not successes)

    size = load.batch_rows
    may_grow = load.may_grow and len(load.row_indexes) > MAX_GROWN_ROWS
    pending = CsvRows()
    while True:
        while (load.indivisible_because or len(pending.values) < size) and (chunk := next(chunks, None)):
            pending.extend(chunk)
        if successes and not pending.values:  # An empty file has a result too, such as a count of 0.
            break

        batch = pending.values[: None if load.indivisible_because else _count_fitting(pending.characters[:size])]
        started_at = sender.clock.monotonic()
        result = await send(batch)
        if isinstance(result, Refusal):
            if load.indivisible_because or not batch:
                return Failure(result)
            if result.reason is Reason.UNAVAILABLE or sender.is_in_doubt:
                return Failure(result, pending.first)
            if len(batch) == 1:
                fails_without_rows = not successes and await send([]) == result
                return Failure(result, None if fails_without_rows else pending.first)
            size = len(batch) // 2
            may_grow = False
            continue
        on_result(result, len(batch))
        if result["plan"]:  # EXPLAIN shows the first batch.
            break
        successes += 1
        if may_grow:
            seconds = sender.clock.monotonic() - started_at
            fitting_rows = int(len(batch) * TARGET_SECONDS / max(seconds, 0.001))
            size = max(load.batch_rows, min(fitting_rows, MAX_GROWN_ROWS))
        elif successes % GROWTH_BATCHES == 0 and size < load.batch_rows:
            size = min(2 * size, load.batch_rows)
        pending.drop_first(len(batch))
    return None


def _count_fitting(characters: list[int]) -> int:
    """Return how many rows with these lengths make a batch."""
    return max(1, bisect_right(list(accumulate(characters)), BATCH_CHARACTERS))
