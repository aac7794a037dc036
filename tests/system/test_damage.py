"""Damage to the journal, its write-ahead log and its commit witness: afterwards the tenant has the right content, or is
refused with positions.

The tests flip bits in the files and truncate them. By default they try a sample of the offsets of each file, and with
MEMQL_EVERY_BYTE=1 all of them, which takes some minutes.
"""

import os
import shutil
import sys
from collections import Counter
from collections.abc import Callable, Iterator
from pathlib import Path
from unittest.mock import patch

import pytest

from engine.database.journal import salvage
from engine.database.journal.catalog_loader import load_catalog
from engine.database.journal.journal import COMMON_FILE_VERSION, JOURNAL_READ_ERRORS
from engine.database.journal.recovery import JournalDamage, accept_loss, open_journal, rebuild_index, verify_journal
from engine.database.journal.salvage import JOURNAL_FILE
from engine.limits import Limits
from engine.model.commands import AddTask, EventInput, FoldState, Link, RecordEvents, Remember, ReviseItem, StateInput
from engine.model.events import LossAccepted
from engine.model.record_format import Record, decode_record
from tests.harness.ledger import Ledger, SteppingClock
from tests.harness.stored_kinds import DeclareKind, store_kind

TRY_ALL_OFFSETS = os.environ.get("MEMQL_EVERY_BYTE") == "1"
SAMPLE_SIZE = 60
"""Approximate number of offsets that are tried in each file by default."""


def write_samples(ledger: Ledger) -> None:
    """Write records of each type that the index covers."""
    for n in range(6):
        events = tuple(EventInput(content=f"event {n}.{m}", external_key=f"{n}.{m}") for m in range(3))
        receipt = ledger.write(RecordEvents(stream="chat", events=events), key=f"events {n}")
        link = Link(kind="DERIVED_FROM", target=receipt.ids[0], weight=n / 7)
        memory = ledger.write(Remember(text=f"memory {n}", links=(link,), external_key=f"m{n}"), key=f"memory {n}")
        ledger.write(ReviseItem(id=memory.ids[0], set={"text": f"memory {n}, again"}))
    store_kind(ledger, DeclareKind(name="Paper", properties={"year": "integer"}), key="kind")
    ledger.write(FoldState(items=(StateInput(id=memory.ids[0], set={"rank": 0.5}, add={"access_count": 3}),)))
    ledger.write(AddTask(title="the last one"), key="task")


def read_everything(ledger: Ledger) -> object:
    """Return everything that can be read from the journal and its index."""
    items = ledger.index.items(range(1, ledger.columns.count))
    relations = ledger.index.relations(range(1, ledger.adjacency.count))
    records = [decode_record(sealed) for sealed in ledger.journal.read_records(0, 1_000)]
    assert all(isinstance(record, Record) for record in records), "a damaged record was read as an intact one"
    by_id = (
        [ledger.index.item(item.id) for item in items.values()],
        [ledger.index.relation(r.id) for r in relations.values()],
    )
    keys = [
        ledger.index.root_by_key(f"Event/{item.stream}", str(item.properties.get("external_key")))
        for item in items.values()
    ]
    requests = [
        ledger.index.find_request(record.key) for record in records if isinstance(record, Record) and record.key
    ]
    columns = [ledger.columns.column(name).tolist() for name in ("root", "born", "died", "kind", "owner")]
    names = load_catalog(ledger.index), ledger.columns.state
    return items, relations, records, by_id, keys, requests, columns, names, ledger.journal.position


@pytest.fixture(scope="module", params=["closed", "killed"])
def tenant_files(request: pytest.FixtureRequest, tmp_path_factory: pytest.TempPathFactory) -> tuple[Path, object]:
    """The files of a tenant after a clean close or a kill, and their content."""
    directory = tmp_path_factory.mktemp("world")
    ledger = Ledger(directory, SteppingClock(), Limits())
    write_samples(ledger)
    content = read_everything(ledger)
    copy = tmp_path_factory.mktemp(request.param)
    if request.param == "closed":
        ledger.close()
    for path in directory.iterdir():
        if not path.name.endswith("-shm"):
            shutil.copy(path, copy / path.name)
    ledger.close()
    return copy, content


def open_or_repair(directory: Path) -> Ledger | JournalDamage:
    """Open a directory as a tenant does: an index that doesn't match the records is rebuilt."""
    for _ in range(2):
        result = open_journal(directory, SteppingClock())
        if isinstance(result, JournalDamage):
            return result
        result[0].close()
        try:
            return Ledger(directory, SteppingClock(), Limits())
        except JOURNAL_READ_ERRORS:
            if damage := rebuild_index(directory):
                return damage
    raise AssertionError("a rebuilt index does not match the records")


def check_outcome(directory: Path, content: object) -> str:
    """Assert that the tenant has the right content or is refused, and return the outcome."""
    result = open_or_repair(directory)
    if isinstance(result, JournalDamage):
        assert result.expected_position or result.last_position, result
        assert "sqlite" not in str(result).lower()
        return result.code
    try:
        assert read_everything(result) == content
        return "RIGHT"
    except JOURNAL_READ_ERRORS:
        result.close()
        assert rebuild_index(directory) is None
        repaired_ledger = open_or_repair(directory)
        assert isinstance(repaired_ledger, Ledger)
        assert read_everything(repaired_ledger) == content
        repaired_ledger.close()
        return "FOUND_WHEN_READ"
    finally:
        result.close()


def offsets(path: Path, step: int | None = None) -> Iterator[int]:
    size = path.stat().st_size
    yield from range(0, size, 1 if TRY_ALL_OFFSETS else step or max(1, size // SAMPLE_SIZE))


@pytest.mark.timeout(7_200)
@pytest.mark.parametrize("name", ["journal.db", "journal.db-wal", "journal.head"])
@pytest.mark.parametrize("damage", ["flip", "cut"])
def test_damage_is_detected_or_harmless(
    tenant_files: tuple[Path, object], tmp_path: Path, name: str, damage: str
) -> None:
    source, content = tenant_files
    if not (source / name).exists():
        pytest.skip("a clean close removes this file")
    outcomes = Counter[str]()
    for offset in offsets(source / name):
        directory = tmp_path / "try"
        shutil.copytree(source, directory)
        data = bytearray((directory / name).read_bytes())
        if damage == "flip":
            data[offset] ^= 1 << offset % 8
        else:
            del data[offset:]
        (directory / name).write_bytes(data)
        outcomes[check_outcome(directory, content)] += 1
        shutil.rmtree(directory)
    sys.stderr.write(f"{name} {damage}: {dict(outcomes)}\n")


@pytest.mark.parametrize("name", ["journal.db", "journal.head"])
def test_missing_file_is_detected(tenant_files: tuple[Path, object], tmp_path: Path, name: str) -> None:
    directory = tmp_path / "try"
    shutil.copytree(tenant_files[0], directory)
    (directory / name).unlink()
    damage = open_journal(directory, SteppingClock())
    assert isinstance(damage, JournalDamage)
    assert damage.code == {"journal.db": "JOURNAL_LOST", "journal.head": "HEAD_LOST"}[name]


def test_an_older_copy_of_the_journal_is_refused_with_both_positions(
    open_ledger: Callable[..., Ledger], tmp_path: Path
) -> None:
    """An older copy of the commit witness is harmless, since the journal is ahead of it."""
    ledger = open_ledger()
    ledger.write(AddTask(title="a"))
    ledger = ledger.reopen()
    old_files = {name: (ledger.directory / name).read_bytes() for name in ("journal.db", "journal.head")}
    ledger.write(AddTask(title="b"))
    ledger.close()
    new_files = {name: (ledger.directory / name).read_bytes() for name in old_files}
    (ledger.directory / "journal.head").write_bytes(old_files["journal.head"])
    ledger = open_ledger()
    assert ledger.journal.position == 2
    ledger.close()
    (ledger.directory / "journal.head").write_bytes(new_files["journal.head"])
    (ledger.directory / "journal.db").write_bytes(old_files["journal.db"])
    damage = open_journal(ledger.directory, SteppingClock())
    assert isinstance(damage, JournalDamage)
    assert (damage.code, damage.last_position, damage.expected_position) == ("RECORDS_LOST", 1, 2)


def test_journal_with_the_witness_of_another_tenant_is_refused(open_ledger: Callable[..., Ledger]) -> None:
    one, other = open_ledger(name="one"), open_ledger(name="other")
    other.clock.entropy(8)
    one.write(AddTask(title="a"))
    other.write(AddTask(title="a"))
    one.close()
    other.close()
    shutil.copy(other.directory / "journal.db", one.directory / "journal.db")
    damage = open_journal(one.directory, SteppingClock())
    assert isinstance(damage, JournalDamage)
    assert damage.code in ("HEAD_FOREIGN", "RECORDS_CHANGED")


def test_accepted_loss_is_recorded(open_ledger: Callable[..., Ledger]) -> None:
    """The damaged files are kept as evidence, the remaining records are valid, and lost positions are not reused."""
    ledger = open_ledger()
    write_samples(ledger)
    position = ledger.journal.position
    intact_wal = (ledger.directory / "journal.db-wal").read_bytes()
    ledger.close()
    ledger = open_ledger(name="cut")
    write_samples(ledger)
    wal = bytearray((ledger.directory / "journal.db-wal").read_bytes())
    directory = ledger.directory.parent / "damaged"
    directory.mkdir()
    for name in ("journal.db", "journal.head"):
        shutil.copy(ledger.directory / name, directory / name)
    ledger.close()
    assert len(intact_wal) == len(wal)
    wal[len(wal) * 3 // 4] ^= 1
    (directory / "journal.db-wal").write_bytes(wal)
    damage = open_journal(directory, SteppingClock())
    assert isinstance(damage, JournalDamage)
    assert damage.code == "RECORDS_LOST"
    assert damage.expected_position == position
    recovery = accept_loss(directory, SteppingClock(), "usr_admin")
    assert (recovery.last_kept, recovery.last_lost) == (damage.last_position, position)
    assert (recovery.evidence / "journal.db-wal").read_bytes() == wal
    repaired_ledger = open_ledger(name="damaged")
    assert repaired_ledger.journal.position == position + 1
    receipt = repaired_ledger.write(AddTask(title="after it"))
    assert receipt.position == position + 2
    last = decode_record(repaired_ledger.journal.read_records(position, 1)[0])
    assert isinstance(last, Record)
    assert last.events == (LossAccepted(damage.last_position, position, ()),)
    assert repaired_ledger.index.item("task_?") is None
    repaired_ledger.close()
    assert verify_journal(directory).is_intact
    open_ledger(name="damaged").close()


def test_damaged_record_is_located_and_all_others_are_kept(open_ledger: Callable[..., Ledger]) -> None:
    """`verify_journal` returns the first damaged position. `accept_loss` removes only the damaged content."""
    ledger = open_ledger()
    write_samples(ledger)
    ledger.journal.db.execute(
        "UPDATE records SET frames = CAST(replace(frames, 'event 1.0', 'event 9.9') AS BLOB) WHERE position = 4"
    )
    position = ledger.journal.position
    ledger.close()
    verification = verify_journal(ledger.directory)
    assert verification.record_damage
    assert verification.record_damage.position == 4
    damage = open_journal(ledger.directory, SteppingClock())
    assert isinstance(damage, JournalDamage)
    assert damage.code == "RECORD_DAMAGED"
    recovery = accept_loss(ledger.directory, SteppingClock(), "usr_admin")
    assert (recovery.last_kept, recovery.last_lost, recovery.damaged_positions) == (position, position, (4,))
    repaired_ledger = open_ledger()
    assert [item.erased for item in repaired_ledger.index.items([4, 5, 6, 7, 8]).values()].count(True) == 1
    repaired_ledger.close()
    assert verify_journal(ledger.directory).is_intact


def test_changed_header_breaks_the_hash_chain(open_ledger: Callable[..., Ledger]) -> None:
    ledger = open_ledger()
    write_samples(ledger)
    ledger.journal.db.execute(
        "UPDATE records SET header = CAST(replace(header, 'usr_me', 'usr_it') AS BLOB) WHERE position = 3"
    )
    ledger.close()
    verification = verify_journal(ledger.directory)
    assert verification.record_damage
    assert verification.record_damage.position == 3
    assert accept_loss(ledger.directory, SteppingClock(), "usr_admin").last_kept == 2


def test_missing_record_is_located(open_ledger: Callable[..., Ledger]) -> None:
    ledger = open_ledger()
    write_samples(ledger)
    ledger.journal.db.execute("DELETE FROM records WHERE position = 5")
    ledger.close()
    verification = verify_journal(ledger.directory)
    assert verification.record_damage
    assert verification.record_damage.position in (5, 6)


@pytest.mark.parametrize(
    "sql",
    [
        "DELETE FROM ids WHERE id LIKE 'task%'",
        "UPDATE ids SET root = 1 WHERE id LIKE 'task%'",
        "DELETE FROM keys",
        "DELETE FROM externals",
        "DELETE FROM names",
        "UPDATE items SET body = replace(body, 'event', 'evenT')",
        "UPDATE items SET owner = 1 WHERE dense = 4",
        "UPDATE relations SET weight = 0.5 WHERE row = 2",
        "DELETE FROM relations WHERE row = 3",
        "DELETE FROM items WHERE dense = 9",
        "DROP INDEX versions",
        "DELETE FROM codes WHERE code = 2",
        "UPDATE declarations SET position = 3",
        "UPDATE state SET value = 4",
        "UPDATE codes SET name = 'Uask' WHERE name = 'Task'",
        "UPDATE ids SET current = current - 1 WHERE root < current",
        "UPDATE externals SET root = 3 WHERE root = 2",
        "UPDATE keys SET position = 2 WHERE position = 1",
    ],
)
def test_damaged_index_is_rebuilt(open_ledger: Callable[..., Ledger], sql: str) -> None:
    """This needs no confirmation, because the records contain all of its data."""
    ledger = open_ledger()
    write_samples(ledger)
    content = read_everything(ledger)
    ledger.journal.db.execute(sql)
    ledger.close()
    assert check_outcome(ledger.directory, content) == "RIGHT"


def test_crash_while_a_rebuilt_journal_replaces_the_old_one(open_ledger: Callable[..., Ledger]) -> None:
    """The last records of the old one were only in its write-ahead log, which is deleted first."""
    ledger = open_ledger()
    older_journal = (ledger.directory / JOURNAL_FILE).read_bytes()
    write_samples(ledger)
    content = read_everything(ledger)
    ledger.close()
    with patch.object(salvage, "finish_replacement", side_effect=InterruptedError), pytest.raises(InterruptedError):
        salvage.rebuild_journal(ledger.directory, accept_loss=False)
    (ledger.directory / JOURNAL_FILE).write_bytes(older_journal)
    assert check_outcome(ledger.directory, content) == "RIGHT"


def test_full_disk_refuses_writes_without_data_loss(open_ledger: Callable[..., Ledger]) -> None:
    """SQLite's page limit simulates the full disk. It causes the same error, at a commit or before."""
    ledger = open_ledger()
    write_samples(ledger)
    (pages,) = ledger.journal.db.execute("PRAGMA page_count").fetchone()
    ledger.journal.db.execute(f"PRAGMA max_page_count = {pages + 2}")
    results = [ledger.try_write(Remember(text="x" * 5_000), key=f"k{n}") for n in range(4)]
    receipts = [result for result in results if not hasattr(result, "problems")]
    error_codes = [result.problems[0].code for result in results if hasattr(result, "problems")]
    assert set(error_codes) == {"STORAGE_FULL"}
    ledger.journal.db.execute("PRAGMA max_page_count = 100000")
    ledger.write(Remember(text="there is space again"))
    content = read_everything(ledger)
    ledger.close()
    assert check_outcome(ledger.directory, content) == "RIGHT"
    assert len(receipts) + len(error_codes) == 4


def test_newer_journal_version_is_refused(open_ledger: Callable[..., Ledger]) -> None:
    ledger = open_ledger()
    ledger.write(AddTask(title="a"))
    ledger.journal.db.execute("PRAGMA user_version = 99")
    ledger.close()
    damage = open_journal(ledger.directory, SteppingClock())
    assert isinstance(damage, JournalDamage)
    assert damage.code == "JOURNAL_NEWER"


@pytest.mark.parametrize("records", [0, 3])
def test_older_journal_version_is_upgraded(open_ledger: Callable[..., Ledger], records: int) -> None:
    """The first version had no column for authors. The upgrade doesn't change the content."""
    ledger = open_ledger()
    for n in range(records):
        ledger.write(RecordEvents(stream="chat", events=(EventInput(content=f"event {n}", author="Ada"),)))
    content = read_everything(ledger)
    db = ledger.journal.db
    columns = [name for _, name, *_ in db.execute("PRAGMA table_info(items)") if name != "author"]
    db.execute(f"CREATE TABLE old AS SELECT {', '.join(columns)} FROM items")
    db.execute("DROP TABLE items")
    db.execute("ALTER TABLE old RENAME TO items")
    db.execute("PRAGMA user_version = 1")
    ledger.close()
    assert check_outcome(ledger.directory, content) == "RIGHT"
    journal_and_index = open_journal(ledger.directory, SteppingClock())
    assert not isinstance(journal_and_index, JournalDamage)
    assert journal_and_index[0].db.execute("PRAGMA user_version").fetchone() == (COMMON_FILE_VERSION,)
    journal_and_index[0].close()
