"""Fixtures of the engine tests: a real journal in a temporary folder, and a deterministic clock."""

import itertools
from collections.abc import Callable, Iterator
from contextlib import ExitStack, closing
from pathlib import Path

import pytest

from engine.database.journal.item_index import ItemIndex
from engine.database.journal.journal import Journal
from engine.database.journal.recovery import JournalDamage, open_journal
from engine.database.projections.columns.adjacency import Adjacency
from engine.database.projections.columns.version_columns import Columns
from engine.database.write.committer import Committer
from engine.environment import Environment
from engine.limits import Limits
from engine.model.commands import Command, CommandRequest
from engine.model.principal import Principal
from engine.model.record_format import Receipt
from engine.runtime.clock import Clock
from memql.errors import Refusal

ME = Principal("usr_me")
"""The principal of tests that don't depend on a particular one."""


class SteppingClock:
    """A deterministic clock. Each call advances it by a millisecond, and its random bytes come from a counter."""

    def __init__(self, start: int = 1_700_000_000_000_000) -> None:
        self._now = itertools.count(start, 1_000)
        self._entropy = itertools.count(1)

    def now(self) -> int:
        return next(self._now)

    def monotonic(self) -> float:
        return next(self._now) / 1e6

    def entropy(self, count: int) -> bytes:
        return b"".join(next(self._entropy).to_bytes(8, "big") for _ in range(count // 8 + 1))[:count]


class Ledger:
    """A tenant's journal and committer without any store: enough to write commands and to inspect the records."""

    def __init__(self, directory: Path, clock: Clock, limits: Limits) -> None:
        self.directory, self.clock, self.limits = directory, clock, limits
        self._reopened: Ledger | None = None
        journal_and_index = open_journal(directory, clock)
        assert not isinstance(journal_and_index, JournalDamage), journal_and_index
        self.journal: Journal
        self.index: ItemIndex
        self.journal, self.index = journal_and_index
        try:
            self.columns = Columns(self.index, self.journal.position)
            self.adjacency = Adjacency(self.index, self.columns, self.journal.position)
        except Exception:  # The index is damaged.
            self.journal.close()
            raise
        self.committer = Committer(
            self.journal, self.index, self.columns, self.adjacency, Environment(clock, limits), lambda records: None
        )  # fmt: skip

    def try_write(self, command: Command, principal: Principal = ME, key: str | None = None) -> Receipt | Refusal:
        return self.committer.write(CommandRequest(command, principal, key))

    def write(self, command: Command, principal: Principal = ME, key: str | None = None) -> Receipt:
        """Write a command that must succeed, and return its receipt."""
        result = self.try_write(command, principal, key)
        assert isinstance(result, Receipt), result
        return result

    def expect_refusal(
        self, command: Command, principal: Principal = ME, key: str | None = None
    ) -> list[tuple[str, str]]:
        """Write a command that must be refused, and return the code and place of each problem."""
        result = self.try_write(command, principal, key)
        assert isinstance(result, Refusal), result
        return [(problem.code, problem.place) for problem in result.problems]

    def close(self) -> None:
        """Close the journal, also if it was opened again."""
        self.journal.close()
        if self._reopened:
            self._reopened.close()

    def reopen(self) -> Ledger:
        self.close()
        self._reopened = Ledger(self.directory, self.clock, self.limits)
        return self._reopened


@pytest.fixture
def ledger(tmp_path: Path) -> Iterator[Ledger]:
    new_ledger = Ledger(tmp_path, SteppingClock(), Limits())
    yield new_ledger
    new_ledger.close()


@pytest.fixture
def open_ledger(tmp_path: Path) -> Iterator[Callable[..., Ledger]]:
    """Yield a function that opens ledgers in the test's folder with the given limits."""
    with ExitStack() as stack:

        def create(limits: Limits | None = None, name: str = "tenant") -> Ledger:
            (tmp_path / name).mkdir(exist_ok=True)
            return stack.enter_context(closing(Ledger(tmp_path / name, SteppingClock(), limits or Limits())))

        yield create
