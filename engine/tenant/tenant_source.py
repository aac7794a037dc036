"""Which tenants exist, and where their records come from: the directories of this machine, or a cluster."""

import re
import shutil
import threading
from collections.abc import Callable, Mapping
from pathlib import Path
from typing import Protocol

from engine.database.journal.commit_witness import read_witness
from engine.database.journal.item_index import ItemIndex
from engine.database.journal.journal import JournalError
from engine.database.journal.record_log import RecordLog
from engine.database.journal.recovery import JournalDamage, open_journal
from engine.database.journal.salvage import WITNESS_FILE
from engine.runtime.clock import Clock
from engine.runtime.durable_files import sync_directory
from engine.tenant.partitions.journals import (
    PARTITION_NAME,
    create_journal,
    name_journal,
    parse_journal_name,
    read_partition_map,
)
from memql.catalog.partitions import HOME, PartitionMap
from memql.errors import Refusal, invalid, not_found, unavailable

TENANT_NAME = re.compile(r"[a-z0-9][a-z0-9_-]{0,62}\Z")
TRASH = "deleted"
"""The folder of a data directory whose content is deleted at the next start."""
_CREATION_LOCK = threading.Lock()

type OpenedLog = tuple[RecordLog, ItemIndex] | JournalDamage | Refusal
"""A log that this process may write, with the index over its records; or why it may not."""


class TenantSource(Protocol):
    """The tenants that a `TenantRegistry` opens."""

    def names(self) -> list[str]:
        """Return the names of all journals: those of the tenants, and those of their partitions."""
        ...

    def check_exists(self, name: str) -> Refusal | None:
        """Return a refusal if there is no such tenant."""
        ...

    def create(self, name: str) -> bool | Refusal:
        """Create an empty tenant. Return False if it exists already."""
        ...

    def create_partitioned(self, name: str, partitions: PartitionMap, clock: Clock) -> bool | Refusal:
        """Create an empty tenant with partitions, completely or not at all. Return False if it exists already."""
        ...

    def find_partitions(self, name: str) -> PartitionMap | Refusal | None:
        """Return how a tenant is partitioned; None if it isn't, or doesn't exist."""
        ...

    def are_partitions_known(self, name: str) -> bool:
        """Return whether `find_partitions` need not ask another process now."""
        ...

    def find_owner(self, name: str) -> str | None:
        """Return the URL of the process that owns the tenant, if it is another one. Empty if none owns it now."""
        ...

    def is_owner_known(self, name: str) -> bool:
        """Return whether `find_owner` need not ask another process now."""
        ...

    def open_log(self, name: str, directory: Path, clock: Clock) -> OpenedLog:
        """Open the log of a tenant, which is created if it does not exist. Its journal is in `directory`."""
        ...

    def delete(self, name: str, delete_files: Callable[[str], Refusal | None]) -> Refusal | None:
        """Delete a tenant. `delete_files` deletes its files in this process."""
        ...

    def refuse_replacement(self) -> Refusal | None:
        """Return a refusal if the journal of a tenant must not be restored or recovered."""
        ...

    def status(self) -> Mapping[str, object] | None:
        """Return the state of this process in its cluster, for operators; None without a cluster."""
        ...


class LocalTenants:
    """The tenants in a directory of this machine, which no other process uses. Each journal is its own log."""

    def __init__(self, root: Path) -> None:
        self._root = root
        self._maps: dict[str, tuple[object, PartitionMap | None]] = {}
        """The map of each partitioned tenant, after what identifies the files from which it was read."""

    def names(self) -> list[str]:
        return sorted(path.name for path in self._root.iterdir() if is_journal_name(path.name))

    def check_exists(self, name: str) -> Refusal | None:
        return None if (self._root / name).exists() else not_found("tenant", name, "tenant")

    def create(self, name: str) -> bool:
        try:
            (self._root / name).mkdir()
        except FileExistsError:
            return False
        sync_directory(self._root)
        return True

    def create_partitioned(self, name: str, partitions: PartitionMap, clock: Clock) -> bool | Refusal:
        if (self._root / name).exists():
            return False
        workspace = self._root.parent / TRASH / f"{name}-{partitions.id}"
        try:
            for partition in partitions.partitions:
                create_journal(workspace / name_journal(name, partition), partitions, partition, clock)
            with _CREATION_LOCK:
                if (self._root / name).exists():
                    return False
                delete_orphans(self._root, name)
                for partition in reversed(partitions.partitions):  # The tenant exists once its home does.
                    (workspace / name_journal(name, partition)).rename(self._root / name_journal(name, partition))
                    sync_directory(self._root)
        except (OSError, JournalError) as error:
            delete_orphans(self._root, name)
            return unavailable("STORAGE_FAILED", f"the partitions can't be created: {error}", "check the disk")
        finally:
            shutil.rmtree(workspace, ignore_errors=True)
        return True

    def find_partitions(self, name: str) -> PartitionMap | Refusal | None:
        if not (TENANT_NAME.match(name) and (first := self._root / name_journal(name, 0)).exists()):
            return None
        # Another process may have deleted the tenant, or replaced it.
        witness = read_witness(first / WITNESS_FILE).state
        identity = witness and witness.uid, (self._root / name).exists()
        if self._maps.get(name, (None,))[0] != identity:
            try:
                self._maps[name] = identity, read_partition_map(self._root, name)
            except JournalError as error:
                return unavailable("JOURNAL_DAMAGED", str(error), f"memql verify --tenant {name}")
        return self._maps[name][1]

    def are_partitions_known(self, name: str) -> bool:
        return True

    def find_owner(self, name: str) -> None:
        return None

    def is_owner_known(self, name: str) -> bool:
        return True

    def open_log(self, name: str, directory: Path, clock: Clock) -> OpenedLog:
        return open_journal(directory, clock)

    def delete(self, name: str, delete_files: Callable[[str], Refusal | None]) -> Refusal | None:
        return delete_files(name)

    def refuse_replacement(self) -> None:
        return None

    def status(self) -> None:
        return None


def is_journal_name(name: str) -> bool:
    """Return whether this can be the name of a tenant, or that of a partition."""
    return bool(TENANT_NAME.match(name) or PARTITION_NAME.match(name))


def check_journal_name(name: str) -> Refusal | None:
    return None if PARTITION_NAME.match(name) else check_tenant_name(name)


def delete_orphans(root: Path, tenant: str | None = None) -> None:
    """Delete the partitions, of one tenant or of all, that an interrupted creation has left without their home. Any
    that has more than its first record stays: its home was lost, and it has users' data."""
    for directory in root.glob(f"{tenant or '*'}.*"):
        home, partition = parse_journal_name(directory.name)
        witness = read_witness(directory / WITNESS_FILE).state if partition != HOME else None
        if witness and witness.position <= 1 and not (root / home).exists():
            shutil.rmtree(directory)


def check_tenant_name(name: str) -> Refusal | None:
    """Return a refusal if `name` cannot be the name of a tenant, which is also the name of its directory."""
    if TENANT_NAME.match(name):
        return None
    hint = "use 1 to 63 lower-case letters, digits, - and _; start with a letter or digit"
    return invalid("BAD_TENANT", f"`{name[:80]}` cannot be a tenant's name", "tenant", hint)
