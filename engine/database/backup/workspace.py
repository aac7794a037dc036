"""The directory in which a tenant is restored, and how it is then put into service in one step.

`restoring/NAME` in the data directory contains `draft` while records are written, and `tenant` when it is complete. To
replace a tenant, its directory is moved to `replaced` and `tenant` to its place. If a crash comes between, this is
finished when the data directory is next opened.

Partitions can't be replaced in one step. The new ones are in the folder `partitions` of the draft. Renaming `tenant` to
`incoming` decides the switch, which is then always finished: the old journals are moved to `outgoing`, that is renamed
to `retired`, and the new journals take their places. The home is the last to go, and the last to come.
"""

import shutil
from collections.abc import Iterator
from contextlib import closing, contextmanager, suppress
from pathlib import Path

from engine.database.journal.directory_lock import DirectoryInUse, DirectoryLock
from engine.runtime.durable_files import create_directory, sync_directories, sync_directory
from engine.runtime.refusals import RefusedError
from memql.catalog.partitions import HOME, Partition
from memql.errors import conflict

_FOLDER, _PARTITIONS = "restoring", "partitions"


def place_journal(draft: Path, partition: Partition) -> Path:
    """Return the directory of one journal of the tenant in a draft."""
    return draft if partition == HOME else draft / _PARTITIONS / str(partition)


class RestoreWorkspace:
    """The workspace of one tenant. The process that restores it holds a lock; the server puts it into service."""

    def __init__(self, data_directory: Path, tenant: str) -> None:
        self.directory = data_directory / _FOLDER / tenant
        self.draft = self.directory / "draft"
        self.tenant = self.directory / "tenant"
        self._replaced = self.directory / "replaced"
        self.incoming, self.outgoing = self.directory / "incoming", self.directory / "outgoing"
        self._retired = self.directory / "retired"
        self._place = data_directory / "tenants" / tenant

    @contextmanager
    def open(self) -> Iterator[Path]:
        """Provide an empty directory for the files of the tenant. If they are not put into service, they are deleted at
        the end."""
        lock = DirectoryLock.acquire(self.directory, "memql restore")
        if isinstance(lock, DirectoryInUse):
            message = f"process {lock.pid} is restoring `{self._place.name}`"
            raise RefusedError(conflict("RESTORE_RUNNING", message, "", "wait until it ends"))
        with closing(lock):
            self._discard()
            self.draft.mkdir()
            try:
                yield self.draft
            finally:
                self._discard()

    def complete(self) -> None:
        """Declare the draft complete: from now on it can be put into service."""
        sync_directories(self.draft)
        self.draft.rename(self.tenant)

    def install(self) -> bool:
        """Put the restored tenant in place of the current one, which must be closed. Return False, and change nothing,
        if there is none."""
        if self._place.exists():
            self._place.rename(self._replaced)
            sync_directory(self.directory)
        return self._finish_installation()

    def _finish_installation(self) -> bool:
        try:
            self.tenant.rename(self._place)
            is_installed = True
        except FileNotFoundError:
            is_installed = False
            if self._replaced.exists():
                self._replaced.rename(self._place)
        sync_directory(self._place.parent)
        shutil.rmtree(self._replaced, ignore_errors=True)
        sync_directory(self.directory)
        return is_installed

    # With partitions

    def begin_switch(self) -> bool:
        """Decide that the restored tenant replaces the current one. Return False if there is none."""
        shutil.rmtree(self._retired, ignore_errors=True)
        try:
            self.tenant.rename(self.incoming)
        except FileNotFoundError:
            return False
        sync_directory(self.directory)
        return True

    def list_current_partitions(self) -> list[str]:
        """Return the names of the partitions in service. The first comes last: it shows that the tenant has any."""
        names = (path.name for path in self._place.parent.glob(f"{self._place.name}.*") if path.suffix[1:].isdecimal())
        return sorted(names, reverse=True)

    def retire(self, journal: str) -> None:
        """Take a closed journal out of service, after `begin_switch`."""
        create_directory(self.outgoing)
        if (directory := self._place.with_name(journal)).exists():
            directory.rename(self.outgoing / journal)

    def finish_switch(self) -> None:
        """Put the journals into service, from wherever the switch has got to. The current ones must be closed."""
        if not self._retired.exists():
            for journal in (*self.list_current_partitions(), self._place.name):
                self.retire(journal)
            sync_directory(self._place.parent)
            self.outgoing.rename(self._retired)
            sync_directory(self.directory)
        if (partitions := self.incoming / _PARTITIONS).exists():
            for directory in list(partitions.iterdir()):
                directory.rename(self._place.with_name(f"{self._place.name}.{directory.name}"))
            sync_directory(self._place.parent)
            partitions.rmdir()
        self.incoming.rename(self._place)
        sync_directory(self._place.parent)
        sync_directory(self.directory)
        shutil.rmtree(self._retired)
        sync_directory(self.directory)

    def clean_up(self) -> None:
        """Finish an installation that a crash has interrupted, and delete what an interrupted restore has left."""
        if self.incoming.exists():
            self.finish_switch()
        if self._replaced.exists() and not self._place.exists():
            self._finish_installation()
        lock = DirectoryLock.acquire(self.directory, "memql serve")
        if isinstance(lock, DirectoryLock):
            with closing(lock):
                shutil.rmtree(self.directory)

    def _discard(self) -> None:
        with suppress(FileNotFoundError):
            self.tenant.rename(self.draft)  # Only one of this and an installation succeeds.
        shutil.rmtree(self.draft, ignore_errors=True)


def clean_up_restores(data_directory: Path) -> None:
    """Clean up the workspaces of all tenants, before the data directory is used."""
    folder = data_directory / _FOLDER
    for directory in folder.iterdir() if folder.exists() else ():
        RestoreWorkspace(data_directory, directory.name).clean_up()
