"""A command in the committer's queue, and how its result reaches the caller."""

import asyncio
from collections.abc import Sequence
from contextlib import suppress
from dataclasses import dataclass

from engine.database.write.prepared_decision import PreparedDecision
from engine.model.commands import CommandRequest
from engine.model.record_format import Receipt
from memql.errors import Refusal


@dataclass(slots=True)
class PendingCommand:
    """A command in the committer's queue. After the commit it has a result, or the exception that prevented one."""

    request: CommandRequest
    prepared: PreparedDecision | None = None
    provisional_result: Receipt | Refusal | None = None
    """The result if the group becomes durable."""
    result: Receipt | Refusal | None = None
    error: Exception | None = None
    future: asyncio.Future[Receipt | Refusal] | None = None
    """Set for async callers. The thread that commits the group resolves it."""

    @property
    def is_finished(self) -> bool:
        return self.result is not None or self.error is not None

    def take_result(self) -> Receipt | Refusal:
        """Return the result of a finished command, or raise its exception."""
        if self.error:
            raise self.error
        assert self.result is not None
        return self.result


def refuse_all(commands: Sequence[PendingCommand], refusal: Refusal, *, is_outdated: bool = False) -> None:
    """Refuse these commands because none of them was written. Commands that already have a refusal keep it, unless it
    was decided on outdated data."""
    for command in commands:
        if is_outdated or not isinstance(command.provisional_result, Refusal):
            command.provisional_result = refusal


def deliver_results(group: Sequence[PendingCommand]) -> None:
    """Resolve the futures of async callers. Each event loop is woken once; closed loops are skipped."""
    commands_by_loop: dict[asyncio.AbstractEventLoop, list[PendingCommand]] = {}
    for command in group:
        if command.future is not None:
            commands_by_loop.setdefault(command.future.get_loop(), []).append(command)
    for loop, commands in commands_by_loop.items():
        with suppress(RuntimeError):
            loop.call_soon_threadsafe(_resolve_futures, commands)


def _resolve_futures(commands: Sequence[PendingCommand]) -> None:
    for command in commands:
        assert command.future is not None
        if command.future.done():
            continue
        if command.error:
            command.future.set_exception(command.error)
        else:
            assert command.result is not None
            command.future.set_result(command.result)
