"""Which tenants exist, and where their records come from: the directories of this machine, or a cluster."""

import re
from collections.abc import Callable, Mapping
from pathlib import Path
from typing import Protocol, TypeAlias

from engine.database.journal.item_index import ItemIndex
from engine.database.journal.record_log import RecordLog
from engine.database.journal.recovery import JournalDamage, open_journal
from engine.runtime.clock import Clock
from engine.runtime.durable_files import sync_directory
from memql.errors import Refusal, invalid, not_found

TENANT_NAME = re.compile(r"[a-z0-9][a-z0-9_-]{0,62}\Z")

OpenedLog: TypeAlias = tuple[RecordLog, ItemIndex] | JournalDamage | Refusal
"""A log that this process may write, with the index over its records; or why it may not."""


class TenantSource(Protocol):
    """The tenants that a `TenantRegistry` opens."""

    def names(self) -> list[str]: ...

    def check_exists(self, name: str) -> Refusal | None:
        """Return a refusal if there is no such tenant."""
        ...

    def create(self, name: str) -> bool | Refusal:
        """Create an empty tenant. Return False if it exists already."""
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

    def names(self) -> list[str]:
        return sorted(path.name for path in self._root.iterdir() if TENANT_NAME.match(path.name))

    def check_exists(self, name: str) -> Refusal | None:
        return None if (self._root / name).exists() else not_found("tenant", name, "tenant")

    def create(self, name: str) -> bool:
        try:
            (self._root / name).mkdir()
        except FileExistsError:
            return False
        sync_directory(self._root)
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


def check_tenant_name(name: str) -> Refusal | None:
    """Return a refusal if `name` cannot be the name of a tenant, which is also the name of its directory."""
    if TENANT_NAME.match(name):
        return None
    hint = "use 1 to 63 lower-case letters, digits, - and _; start with a letter or digit"
    return invalid("BAD_TENANT", f"`{name[:80]}` cannot be a tenant's name", "tenant", hint)
