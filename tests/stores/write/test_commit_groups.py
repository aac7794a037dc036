"""Commands that are committed together: each sees the effects of those before it, and none is carried out twice."""

from collections.abc import Sequence
from unittest.mock import Mock

import pytest

from engine.database.journal.journal import JournalError
from engine.database.write.committer import Committer
from engine.environment import Environment
from engine.model.commands import AddTask, Command, CommandRequest, Relate, Remember, RetireRelation, ReviseRelation
from engine.model.record_format import Receipt, Record
from memql.errors import Refusal
from tests.harness.ledger import ME, Ledger


def write_together(committer: Committer, *commands: Command) -> list[Receipt | Refusal]:
    return committer.write_batch([CommandRequest(command, ME) for command in commands])


def memory_texts(ledger: Ledger) -> list[str]:
    return [str(item.properties["text"]) for item in ledger.index.items(range(1, ledger.columns.count)).values()]


def test_error_of_a_listener_repeats_nothing(ledger: Ledger) -> None:
    """The records are durable, so the callers get their receipts."""

    def fail(records: Sequence[Record]) -> None:
        raise RuntimeError

    environment = Environment(ledger.clock, ledger.limits)
    committer = Committer(ledger.journal, ledger.index, ledger.columns, ledger.adjacency, environment, fail)
    results = write_together(committer, Remember(text="one"), Remember(text="two"))
    assert [result.position for result in results if isinstance(result, Receipt)] == [1, 2]
    assert memory_texts(ledger) == ["one", "two"]


def test_records_that_cannot_be_shown_are_not_repeated(ledger: Ledger, monkeypatch: pytest.MonkeyPatch) -> None:
    """As when there is no memory left. The tenant continues when it is opened again."""

    def fail(record: Record) -> None:
        raise MemoryError

    monkeypatch.setattr(ledger.columns, "apply", fail)
    with pytest.raises(JournalError, match="MemoryError"):
        write_together(ledger.committer, Remember(text="one"), Remember(text="two"))
    reopened_ledger = ledger.reopen()
    assert memory_texts(reopened_ledger) == ["one", "two"]
    reopened_ledger.close()


def test_corrected_relation_can_be_forgotten_in_the_same_group(ledger: Ledger) -> None:
    """The opposite relation then closes no cycle."""
    one, other = (ledger.write(AddTask(title=title)).ids[0] for title in ("one", "other"))
    relation = ledger.write(Relate(source=one, kind="DEPENDS_ON", target=other)).ids[0]
    results = write_together(
        ledger.committer,
        ReviseRelation(id=relation, weight=0.5),
        RetireRelation(id=relation),
        Relate(source=other, kind="DEPENDS_ON", target=one),
    )
    assert all(isinstance(result, Receipt) for result in results), results


def test_long_chain_of_tasks_is_checked_in_few_steps(ledger: Ledger, monkeypatch: pytest.MonkeyPatch) -> None:
    """A plan with a thousand steps once kept all other writers waiting for minutes."""
    count = 200
    results = write_together(ledger.committer, *(AddTask(title=f"Step {number}") for number in range(count)))
    ids = [result.ids[0] for result in results if isinstance(result, Receipt)]
    neighbours = Mock(wraps=ledger.adjacency.current_neighbours)
    monkeypatch.setattr(ledger.adjacency, "current_neighbours", neighbours)
    relations = (Relate(source=ids[n + 1], kind="DEPENDS_ON", target=ids[n]) for n in range(count - 1))
    assert all(isinstance(result, Receipt) for result in write_together(ledger.committer, *relations))
    assert neighbours.call_count < 5 * count
