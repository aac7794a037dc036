"""Send the statements and batches of a script so that each is written once, and keep track of what was written."""

import asyncio
from collections.abc import Callable, Mapping
from dataclasses import dataclass, field, replace
from typing import Any

from engine.runtime.clock import Clock, create_ulid
from memql.errors import Reason, Refusal, Span, unavailable
from memql.ir.write_steps import SUMMARY_COLUMNS
from server.cli.connection import Client
from server.cli.output import print_note
from server.cli.statement_results import find_transactions, run_statement
from server.graphql_calls import to_problem

RETRY_SECONDS = (0.5, 2.0, 5.0, 10.0)
"""Waits before the repetitions of a request: together long enough for a restart, or for another node to take over."""
NO_CHANGE_ENDINGS = ("nothing was changed", "nothing was written")
"""How the notices of a statement without effect end."""

_LOST_RESPONSE_CODES = frozenset({"NO_ANSWER", "CUT_OFF", "NOT_MEMQL"})
_INTERRUPTED = unavailable("INTERRUPTED", "the script was interrupted", "")


@dataclass(slots=True)
class RequestSender:
    """Sends requests one after the other, until it is cancelled or `is_interrupted` returns true.

    - `positions`: those of the records in which it has changed nodes or relations.
    - `is_in_doubt`: the last request failed in such a way that the server may have written it.
    """

    client: Client
    clock: Clock
    is_interrupted: Callable[[], bool] = lambda: False
    positions: list[int] = field(default_factory=list)
    is_in_doubt: bool = False
    _is_cancelled: bool = False
    _has_connected: bool = False
    _last_write: str = ""

    async def send(
        self, text: str, params: Mapping[str, Any], *, wait_for_memories: bool, is_write: bool = False
    ) -> dict[str, Any] | Refusal:
        """Run a statement and return its `MemqlResult`. With `is_write`, it isn't tried as a query first."""
        if self._is_stopping:
            return _INTERRUPTED
        if is_write:
            self._last_write = text
        request = asyncio.ensure_future(self._send_with_retries(text, params, wait_for_memories))
        try:
            result = await asyncio.shield(request)
        except asyncio.CancelledError:
            # The server would go on, and nobody could say where to continue or what to undo.
            self._is_cancelled = True
            print_note("waiting for the current request; Ctrl-C again leaves at once")
            result = await request
        if isinstance(result, Refusal):
            self.positions += find_transactions(problem.hint for problem in result.problems)
        elif result["receipt"]:
            self._last_write = text
            if _can_be_undone(result):
                self.positions += find_transactions(result["notices"]) or [result["receipt"]["position"]]
        return result

    @property
    def _is_stopping(self) -> bool:
        return self._is_cancelled or self.is_interrupted()

    async def _send_with_retries(self, text: str, params: Mapping[str, Any], wait: bool) -> dict[str, Any] | Refusal:
        key, waits = f"script-{create_ulid(self.clock)}", iter(RETRY_SECONDS)
        while True:
            result = await run_statement(
                self.client, text, params, wait_for_memories=wait, key=key, is_write=text == self._last_write
            )
            if isinstance(result, dict):
                self._has_connected = True
                if result["__typename"] == "MemqlError":
                    return _parse_query_errors(result)
                self.is_in_doubt = False
                return result
            problem = result.problems[0]
            is_unreachable = problem.code == "UNREACHABLE"
            self.is_in_doubt |= result.reason is Reason.UNAVAILABLE and not is_unreachable
            is_disconnected = problem.code in _LOST_RESPONSE_CODES or (is_unreachable and self._has_connected)
            seconds = next(waits, None)
            if seconds is None or self._is_stopping or not (result.is_temporary or is_disconnected):
                return result
            print_note(f"{problem.message}; trying again in {seconds:g} s")
            await asyncio.sleep(seconds)


def _can_be_undone(result: Mapping[str, Any]) -> bool:
    """Return whether a write changed nodes or relations. If not, its receipt names the record of a constraint or an
    index, or even that of another statement."""
    if tuple(column["name"] for column in result["columns"]) == SUMMARY_COLUMNS:
        return any(map(any, result["rows"]))
    return not any(notice.endswith(NO_CHANGE_ENDINGS) for notice in result["notices"])


def _parse_query_errors(error: Mapping[str, Any]) -> Refusal:
    problems = []
    for details in error["problems"]:
        line, column = details["line"] or 1, details["column"] or 1
        span = Span(line, column, details["length"] or 1, 0)
        problems.append(replace(to_problem(details), place=f"line {line}, column {column}", span=span))
    return Refusal(Reason.LIMIT if problems[0].code.startswith("Q4") else Reason.INVALID, tuple(problems))
