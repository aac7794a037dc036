"""The tenants of a data directory that several processes serve."""

from collections.abc import Callable
from pathlib import Path

from engine.database.journal.record_log import NOT_OWNER
from engine.runtime.clock import Clock
from engine.tenant.tenant_source import LocalTenants, OpenedLog, is_journal_name


class ProcessTenants(LocalTenants):
    """The tenants that this process can open, a `TenantSource`. `ask_owner` returns the URL of the process with a
    tenant; None if it is this one. The answer never changes."""

    def __init__(self, root: Path, ask_owner: Callable[[str], str | None]) -> None:
        super().__init__(root)
        self._ask_owner = ask_owner
        self._owners: dict[str, str | None] = {}

    def find_owner(self, name: str) -> str | None:  # type: ignore[override]
        if name in self._owners:
            return self._owners[name]
        # A name gets a process when a tenant has it: otherwise requests could fill the memory with names.
        return self.assign_owner(name) if is_journal_name(name) and self.check_exists(name) is None else None

    def is_owner_known(self, name: str) -> bool:
        return name in self._owners

    def assign_owner(self, name: str) -> str | None:
        """Return the owner of a tenant that may not exist yet."""
        if name not in self._owners:
            self._owners[name] = self._ask_owner(name)
        return self._owners[name]

    def open_log(self, name: str, directory: Path, clock: Clock) -> OpenedLog:
        return NOT_OWNER if self.assign_owner(name) else super().open_log(name, directory, clock)
