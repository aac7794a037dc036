"""Asynchronous interfaces for the execution of MemQL statements."""

from collections.abc import AsyncIterator, Callable, Mapping, Sequence
from typing import Any, Protocol

from .runtime import Change, Row


class Executor(Protocol):
    async def rows(self, statement: str, parameters: Mapping[str, object]) -> Sequence[Row]:
        """Run a query. Return its rows."""
        ...


class WritingExecutor(Executor, Protocol):
    async def write(
        self, statement: str, parameters: Mapping[str, object], idempotency_key: str | None
    ) -> Sequence[Row]:
        """Run a statement that writes. With the same key it is executed once, and returns the same rows again."""
        ...


class LiveExecutor(Executor, Protocol):
    def live(self, statement: str, parameters: Mapping[str, object]) -> AsyncIterator[Change[Row]]:
        """Run a live query. Yield a snapshot, then deltas."""
        ...


async def parse_changes[T](changes: AsyncIterator[Change[Row]], parse: Callable[[Any], T]) -> AsyncIterator[Change[T]]:
    async for change in changes:
        yield change.map(parse)
