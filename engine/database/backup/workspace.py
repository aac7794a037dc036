"""The directory in which a tenant is restored, and how it is then put into service in one step.

`restoring/NAME` in the data directory contains `draft` while records are written, and `tenant` when it is complete. To
replace a tenant, its directory is moved to `replaced` and `tenant` to its place. If a crash comes between, this is
finished when the data directory is next opened.
"""

import shutil
from collections.abc import Iterator
from contextlib import closing, contextmanager, suppress
from pathlib import Path

from engine.database.journal.directory_lock import DirectoryInUse, DirectoryLock
from engine.runtime.durable_files import sync_directory
from engine.runtime.refusals import RefusedError
from memql.errors import conflict

_FOLDER = "restoring"


class RestoreWorkspace:
    """The workspace of one tenant. The process that restores it holds a lock; the server puts it into service."""

    def __init__(self, data_directory: Path, tenant: str) -> None:
        self.directory = data_directory / _FOLDER / tenant
        self.draft = self.directory / "draft"
        self.tenant = self.directory / "tenant"
        self._replaced = self.directory / "replaced"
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
        sync_directory(self.draft)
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

    def clean_up(self) -> None:
        """Finish an installation that a crash has interrupted, and delete what an interrupted restore has left."""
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
