"""Writes while the disk fails: nothing acknowledged is lost, a retry with the same key writes once, and the tenant
continues by itself as soon as the disk works."""

import sys
from collections.abc import Callable
from pathlib import Path

import pytest

from engine.database.journal.recovery import verify_journal
from engine.environment import Environment
from engine.limits import Limits
from engine.model.commands import AddTask, EraseItem, Remember
from engine.model.record_format import Receipt
from engine.runtime.clock import SystemClock
from engine.tenant.tenant import Tenant
from memql.errors import Refusal
from tests.harness.disk_faults import break_open_file, broken_file, repair_open_file
from tests.harness.ledger import ME, Ledger
from tests.harness.waiting import MAX_SECONDS

pytestmark = pytest.mark.skipif(sys.platform != "linux", reason="the faults need /proc and /dev/full")


def test_one_failed_write_of_the_witness_is_repeated(open_ledger: Callable[..., Ledger]) -> None:
    """The record is durable, so the caller gets its receipt."""
    ledger = open_ledger()
    ledger.write(AddTask(title="before"))
    break_open_file(ledger.directory / "journal.head")
    assert ledger.write(AddTask(title="during"), key="k").position == 2
    assert ledger.write(AddTask(title="after")).position == 3
    ledger = ledger.reopen()
    assert ledger.write(AddTask(title="during"), key="k").repeated
    ledger.close()
    assert verify_journal(ledger.directory).is_intact


def test_failed_write_of_the_log_can_be_retried(open_ledger: Callable[..., Ledger]) -> None:
    """Its outcome is unknown until then: after a crash, SQLite could still find the transaction in its log."""
    ledger = open_ledger()
    ledger.write(AddTask(title="before"))
    break_open_file(ledger.directory / "journal.db-wal", replacement=str(ledger.directory / "journal.head"))
    assert ledger.expect_refusal(AddTask(title="during"), key="k") == [("OUTCOME_UNKNOWN", "")]
    assert ledger.write(AddTask(title="during"), key="k").position == 2
    ledger = ledger.reopen()
    assert ledger.write(AddTask(title="during"), key="k").repeated
    ledger.close()
    assert verify_journal(ledger.directory).is_intact


async def test_tenant_continues_when_the_disk_works_again(tmp_path: Path) -> None:
    """Until then every write is refused. The write with the unknown outcome is then published once, and a retry with
    its key returns its receipt."""
    tenant = Tenant.open("t", tmp_path, Environment(SystemClock(), Limits()))
    assert isinstance(tenant, Tenant)
    command = Remember(text="the witness was missing")
    await tenant.write(Remember(text="first"), ME)
    with broken_file(tmp_path / "journal.head"):
        break_open_file(tmp_path / "journal.head.original")
        codes = [await write_code(tenant, command, "k"), await write_code(tenant, AddTask(title="other"), "other")]
        assert codes == ["OUTCOME_UNKNOWN", "STORAGE_FAILED"]
        assert isinstance(tenant.preview(command, ME), Refusal)
        assert tenant.read_sync(lambda view: view.count(), ME) == 1, "it is not acknowledged yet"
    receipt = await tenant.write(command, ME, "k")
    assert isinstance(receipt, Receipt)
    assert (receipt.position, receipt.repeated) == (2, True)
    assert tenant.read_sync(lambda view: view.count(), ME) == 2
    assert [record.position for record in tenant.record_feed.read_records(0)] == [1, 2]
    assert tenant.wait_for_stores(MAX_SECONDS)
    tenant.close()
    assert verify_journal(tmp_path).is_intact


async def write_code(tenant: Tenant, command: Remember | AddTask, key: str) -> str:
    refusal = await tenant.write(command, ME, key)
    assert isinstance(refusal, Refusal)
    return refusal.problems[0].code


def test_erasure_is_acknowledged_if_the_log_cannot_be_truncated(open_ledger: Callable[..., Ledger]) -> None:
    """Its record is durable. The erased content leaves SQLite's log with the next write."""
    ledger = open_ledger()
    receipt = ledger.write(Remember(text="plugh " * 5_000))
    log = ledger.directory / "journal.db-wal"
    break_open_file(ledger.directory / "journal.db", replacement=str(ledger.directory / "journal.db"))
    assert ledger.write(EraseItem(id=receipt.ids[0])).position == 2
    assert b"plugh" in log.read_bytes()
    repair_open_file(ledger.directory / "journal.db")
    assert ledger.write(AddTask(title="next")).position == 3
    assert b"plugh" not in log.read_bytes() + (ledger.directory / "journal.db").read_bytes()
    ledger.close()
