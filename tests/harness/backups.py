"""Back up a tenant's directory, restore it, and read the files of its backup, without a server."""

from compression import zstd
from pathlib import Path

from engine.database.backup.storage import BackupStorage
from engine.database.backup.tenant_backup import TenantBackup, back_up_tenant
from engine.database.backup.tenant_restore import RestoredJournal, RestoreSource, restore_journal
from engine.database.journal.recovery import verify_journal
from engine.runtime.clock import SystemClock


def back_up(directory: Path, storage: BackupStorage) -> TenantBackup:
    backup = back_up_tenant(directory, storage, "t", SystemClock(), lambda position, end: None)
    assert isinstance(backup, TenantBackup), backup
    return backup


def restore(storage: BackupStorage, directory: Path, **end: int) -> RestoredJournal:
    """Restore the backup to a new directory, whose journal must be intact."""
    directory.mkdir(parents=True)
    source = RestoreSource(storage, "t", **end)
    journal = restore_journal(source, directory, SystemClock(), "ada", lambda position, end: None)
    verification = verify_journal(directory)
    assert verification.is_intact, verification
    assert verification.is_index_valid
    return journal


def read_backup(storage):
    """Return the content of all files of records, also of those that no manifest names."""
    contents = (storage.read(name) for name in storage.list_files("tenants/default") if name.endswith(".records"))
    return b"".join(zstd.decompress(it) for it in contents if it)
