"""Finish the purges that the end of a process has interrupted. Tenants open on demand, so erased content would
otherwise stay in the stores of one that gets no request."""

import threading

import structlog

from engine.tenant.registry import TenantRegistry
from engine.tenant.tenant import PURGE_MARKER, Tenant

log = structlog.get_logger(__name__)

_RETRY_SECONDS = 30


class PendingPurges:
    """Opens the marked tenants of this process one after the other, on a thread of its own."""

    def __init__(self, registry: TenantRegistry) -> None:
        self._registry = registry
        self._closing = threading.Event()
        self._thread = threading.Thread(target=self._run, name="pending-purges", daemon=True)
        self._thread.start()

    def close(self) -> None:
        self._closing.set()
        self._thread.join()

    def _run(self) -> None:
        names = self._registry.names()
        while names := [name for name in names if not self._closing.is_set() and not self._purge(name)]:
            self._closing.wait(_RETRY_SECONDS)

    def _purge(self, name: str) -> bool:
        """Return whether this process has nothing left to do for a tenant."""
        registry = self._registry
        if not (registry.directory(name) / PURGE_MARKER).exists() or registry.source.find_owner(name):
            return True
        try:
            with registry.use(name, create=False) as tenant:
                is_purged = isinstance(tenant, Tenant) and "files" not in tenant.purge_files()
        except OSError as error:  # The other tenants may be fine.
            log.error("tenant not opened for its purge", tenant=name, problem=str(error))
            return False
        if not is_purged:
            log.warning("erased content not purged yet", tenant=name, seconds=_RETRY_SECONDS)
        return is_purged
