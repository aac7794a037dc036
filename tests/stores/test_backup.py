"""Backups of a tenant: consistent while it is written to, incremental, without erased content, and restorable up to any
position."""

import random
import threading
from collections.abc import Callable
from compression import zstd
from pathlib import Path

import pytest
from obstore.store import MemoryStore

from engine.database.backup.manifest import read_document, read_manifest, write_document
from engine.database.backup.storage import BackupStorage, DirectoryStorage, ObjectStorage
from engine.database.backup.tenant_backup import back_up_tenant
from engine.database.backup.tenant_restore import RestoreSource, restore_journal
from engine.database.backup.workspace import RestoreWorkspace
from engine.database.query.queries import QueryResult, run
from engine.database.read.read_options import ReadOptions
from engine.environment import Environment
from engine.limits import Limits
from engine.model.commands import AddTask, EraseItem, EventInput, Link, NameEntity, RecordEvents, Remember, ReviseItem
from engine.model.principal import CONSOLIDATION_ID, Principal
from engine.model.record_format import Receipt
from engine.runtime.clock import SystemClock
from engine.runtime.refusals import RefusedError
from engine.tenant.registry import TenantRegistry
from engine.tenant.tenant import Tenant
from memql.errors import Refusal
from tests.harness.backups import back_up, restore
from tests.harness.files import find_in_files
from tests.harness.ledger import ME, Ledger
from tests.harness.oracle.query_results import run_questions
from tests.harness.waiting import MAX_SECONDS, wait_until
from tests.harness.worlds.commands import ADMIN
from tests.harness.worlds.tenants import fill, grow, open_tenant


@pytest.fixture(params=["directory", "object store"])
def storage(request: pytest.FixtureRequest, tmp_path: Path) -> BackupStorage:
    if request.param == "directory":
        return DirectoryStorage(tmp_path / "backup")
    return ObjectStorage(MemoryStore(), "memory:///")


def read_all(storage: BackupStorage) -> bytes:
    """Return the records of the backup, decompressed."""
    names = [name for name in storage.list_files("tenants/t") if name.endswith(".records")]
    return b"".join(zstd.decompress(storage.read(name)) for name in names)


def filler(size: int) -> Remember:
    """Return a command with a text of this size that can't be compressed, since later backups replace small files."""
    return Remember(text="".join(map(chr, random.Random(size).choices(range(200, 1_000), k=size))))


@pytest.mark.slow
def test_backup_during_writes_has_every_read(tmp_path: Path, storage: BackupStorage) -> None:
    """Each backup is the state at one position: a restored tenant gives the same results as the original AS OF it."""
    with open_tenant(tmp_path / "t") as tenant:
        fill(tenant, random.Random(1), 12, with_erasures=False)
        is_stopped = threading.Event()

        def write() -> None:
            rng = random.Random(2)
            while not is_stopped.is_set():
                grow(tenant, rng, with_erasures=False)

        writer = threading.Thread(target=write)
        writer.start()
        positions = []
        for _ in range(4):
            positions.append(back_up(tmp_path / "t", storage).position)
            wait_until(lambda: tenant.position > positions[-1])
        is_stopped.set()
        writer.join()
        assert positions == sorted(set(positions)), "there must have been writes between the backups"
        assert tenant.position > positions[-1]
        expected = {position: run_questions(tenant, 7, as_of=position) for position in positions}
    for position in positions:
        restored = tmp_path / f"restored-{position}"
        assert restore(storage, restored, last_position=position).position == position
        with open_tenant(restored) as tenant:
            assert tenant.wait_for_stores(MAX_SECONDS), tenant.statuses()
            assert run_questions(tenant, 7, as_of=position) == expected[position]
            assert tenant.position > positions[-1], "a position must never refer to two records"
            assert isinstance(tenant.write_sync(AddTask(title="next"), ME), Receipt)


@pytest.mark.slow
def test_backup_adds_only_new_records(open_ledger: Callable[..., Ledger], storage: BackupStorage) -> None:
    """Files of frequent backups are merged, so that there are few."""
    ledger = open_ledger()
    ledger.write(filler(90_000))
    first = back_up(ledger.directory, storage)
    assert back_up(ledger.directory, storage).stored_bytes == 0
    stored_bytes = []
    for n in range(40):
        ledger.write(AddTask(title=f"task {n}"))
        stored_bytes.append(back_up(ledger.directory, storage).stored_bytes)
    assert max(stored_bytes) < first.stored_bytes / 5
    assert len(storage.list_files("tenants/t")) < 10
    ledger.close()


def test_erased_content_leaves_the_backup(
    open_ledger: Callable[..., Ledger], storage: BackupStorage, tmp_path: Path
) -> None:
    """The next backup removes it from all files. A restore to a time before the erasure doesn't bring it back."""
    ledger = open_ledger()
    event = RecordEvents(stream="s", events=(EventInput(content="xyzzy"), EventInput(content="kept")))
    secret_id, kept_id = ledger.write(event).ids
    memory_id = ledger.write(Remember(text="plugh")).ids[0]
    ledger.write(ReviseItem(id=memory_id, set={"text": "plugh again"}))
    back_up(ledger.directory, storage)
    assert b"xyzzy" in read_all(storage)
    for id_ in (secret_id, memory_id):
        ledger.write(EraseItem(id=id_))
    back_up(ledger.directory, storage)
    assert b"xyzzy" not in read_all(storage)
    assert b"plugh" not in read_all(storage)
    ledger.close()
    restore(storage, tmp_path / "earlier", last_position=3)
    restored = open_ledger(name="earlier")
    items = {id_: restored.index.item(id_) for id_ in (secret_id, memory_id, kept_id)}
    assert [(item.erased, item.retired) for item in items.values() if item] == [(True, True)] * 2 + [(False, False)]
    restored.close()


def test_names_that_an_entity_has_lost_leave_the_backup(
    open_ledger: Callable[..., Ledger], storage: BackupStorage
) -> None:
    """The entity stays, since another text has its first name. Its record is in another file than the erased event."""
    ledger = open_ledger()
    (event,) = ledger.write(RecordEvents(stream="s", events=(EventInput(content="I moved house."),))).ids
    ledger.write(filler(90_000))
    back_up(ledger.directory, storage)
    consolidation = Principal(CONSOLIDATION_ID, admin=True)
    found_entity = NameEntity(
        name="Thomas Okafor", aliases=("Thomas",), owner=ME.id, links=(Link(kind="DERIVED_FROM", target=event),)
    )
    (entity,) = ledger.write(found_entity, consolidation).ids
    mention = Link(kind="MENTIONS", target=entity)
    ledger.write(Remember(text="Thomas has a dog.", owner=ME.id, links=(mention,)), consolidation)
    ledger.write(filler(20_000))
    back_up(ledger.directory, storage)
    assert b"Okafor" in read_all(storage)
    ledger.write(EraseItem(id=event))
    back_up(ledger.directory, storage)
    assert b"Okafor" not in read_all(storage)
    item = ledger.index.item(entity)
    assert item
    assert item.properties == {"name": "Thomas"}
    ledger.close()


def test_restored_entity_keeps_the_versions_that_were_not_erased(tmp_path: Path) -> None:
    """A later version had an alias that an erased event was the only reason for."""
    storage = DirectoryStorage(tmp_path / "backup")
    with open_tenant(tmp_path / "t") as tenant:
        receipt = tenant.write_sync(RecordEvents(stream="s", events=(EventInput(content="Call me Adinha."),)), ME)
        assert isinstance(receipt, Receipt)
        tenant.write_sync(NameEntity(name="Ada"), ME)
        named_at = tenant.position
        statement = "REMEMBER (:Memory {text: 'a name'})-[:ABOUT]->(:Entity {name: 'Ada', aliases: ['Adinha']}) FROM $e"
        assert isinstance(run(tenant, statement, {"e": receipt.ids[0]}, ME), QueryResult)
        corrected_at = tenant.position
        tenant.write_sync(EraseItem(id=receipt.ids[0]), ADMIN)
        back_up(tenant.directory, storage)
    restore(storage, tmp_path / "earlier", last_position=corrected_at)
    with open_tenant(tmp_path / "earlier") as tenant:
        result = run(tenant, "MATCH (e:Entity) RETURN e.name, e.aliases", {}, ME, ReadOptions(as_of=named_at))
        assert isinstance(result, QueryResult)
        assert result.rows == [("Ada", None)]


def test_restored_tenant_repeats_the_erasures_of_the_replaced_one(tmp_path: Path) -> None:
    """The backup is older than the erasure, and therefore doesn't have it."""
    storage = DirectoryStorage(tmp_path / "backup")
    environment = Environment(SystemClock(), Limits())
    tenants = TenantRegistry(tmp_path, environment)
    with tenants.use("t") as tenant:
        assert isinstance(tenant, Tenant)
        receipts = [tenant.write_sync(Remember(text=text), ME) for text in ("xyzzy", "kept")]
        assert isinstance(receipts[0], Receipt)
        back_up(tenant.directory, storage)
        tenant.write_sync(EraseItem(id=receipts[0].ids[0]), ADMIN)
    for name in ("t", "copy"):
        workspace = RestoreWorkspace(tmp_path, name)
        with workspace.open() as draft:
            restore_journal(RestoreSource(storage, "t"), draft, SystemClock(), "ada", lambda position, end: None)
            workspace.complete()
            refusal = tenants.restore(name, "t", "ada", replace=False)
            assert (refusal and refusal.problems[0].code) == ("TENANT_EXISTS" if name == "t" else None)
            assert tenants.restore(name, "t", "ada", replace=True) is None or name == "copy"
        with tenants.use(name) as tenant:
            assert isinstance(tenant, Tenant)
            page = tenant.read_sync(lambda view: view.page(["Memory"], limit=9), ADMIN)
            assert isinstance(page, list)
            assert [item.properties["text"] for item in page] == ["kept"]
    tenants.close()
    assert find_in_files(tmp_path / "tenants", "xyzzy") == []


def test_backup_that_others_have_overtaken_deletes_nothing(storage: BackupStorage) -> None:
    """Its number is free again, but the files of that number belong to the newer backups."""
    file = "tenants/t/00000002.records"
    storage.create(file, b"records")
    write_document(storage, "tenants/t", 2, {}, [file])
    write_document(storage, "tenants/t", 3, {}, [file])
    with pytest.raises(RefusedError):
        write_document(storage, "tenants/t", 2, {})
    assert storage.read(file) == b"records"


def test_damaged_backup_is_refused(open_ledger: Callable[..., Ledger], tmp_path: Path) -> None:
    """Every flipped bit and every missing file is noticed, and nothing is restored."""
    storage = DirectoryStorage(tmp_path / "backup")
    ledger = open_ledger()
    for n in range(3):
        ledger.write(Remember(text="x" * 100 * 8 ** (2 - n)))
        back_up(ledger.directory, storage)
    ledger.close()
    files = [path for path in (tmp_path / "backup" / "tenants").rglob("*") if path.is_file()]
    assert len(files) == 4, "three files of records and a manifest"
    for number, path in enumerate(files):
        content = path.read_bytes()
        for damage, damaged_content in enumerate((None, content[:-1], bytes([content[0] ^ 1]) + content[1:])):
            path.write_bytes(damaged_content) if damaged_content is not None else path.unlink()
            with pytest.raises(RefusedError, match=r"BACKUP_DAMAGED|NOT_FOUND"):
                restore(storage, tmp_path / f"restored-{number}-{damage}")
            path.write_bytes(content)
    restore(storage, tmp_path / "restored")


def test_backup_of_another_history_is_kept(open_ledger: Callable[..., Ledger], storage: BackupStorage) -> None:
    """A tenant that was deleted and created again doesn't replace the backup of the former one."""
    for name, title in (("former", "a"), ("new", "b")):
        ledger = open_ledger(name=name)
        ledger.write(AddTask(title=title))
        ledger.close()
    back_up(ledger.directory.parent / "former", storage)
    (ledger.directory.parent / "empty").mkdir()
    for name in ("new", "empty"):
        directory = ledger.directory.parent / name
        refusal = back_up_tenant(directory, storage, "t", SystemClock(), lambda position, end: None)
        assert isinstance(refusal, Refusal)
        assert refusal.problems[0].code == "BACKUP_DIFFERS"
    manifest = read_manifest(storage, "t")
    assert manifest
    assert manifest.position == 1


def test_numbers_of_manifests_can_outgrow_their_eight_digits(tmp_path: Path) -> None:
    """A continuous backup writes up to ten in a second."""
    storage = DirectoryStorage(tmp_path)
    for number in (99_999_999, 100_000_000):
        write_document(storage, "tenants/t", number, {})
    document = read_document(storage, "tenants/t")
    assert document
    assert document[0] == 100_000_000
