"""Keep the deadlines of tenants that get no requests. Tenants open on demand, and only an open one has workers."""

import threading

import structlog

from engine.lifecycle.retention.worker import DEADLINE_MARKER, START_SECONDS, apply_rules
from engine.tenant.registry import TenantRegistry
from engine.tenant.tenant import Tenant

log = structlog.get_logger(__name__)


class IdleRetention:
    """Applies the rules of this process's closed tenants that erase or have a time to live, on a thread of its own."""

    def __init__(self, registry: TenantRegistry, interval_seconds: float) -> None:
        self._registry, self._interval_seconds = registry, interval_seconds
        self._closing = threading.Event()
        self._thread = threading.Thread(target=self._run, name="idle-retention", daemon=True)
        self._thread.start()

    def close(self) -> None:
        self._closing.set()
        self._thread.join()

    def _run(self) -> None:
        seconds = min(START_SECONDS, self._interval_seconds)
        while not self._closing.wait(seconds):
            seconds = self._interval_seconds
            for name in self._registry.names():
                if self._closing.is_set():
                    return
                try:
                    self._visit(name)
                except OSError as error:  # The other tenants may be fine.
                    log.error("tenant not opened for its retention rules", tenant=name, problem=str(error))

    def _visit(self, name: str) -> None:
        registry = self._registry
        if (
            not (registry.directory(name) / DEADLINE_MARKER).exists()
            or registry.is_open(name)
            or registry.source.find_owner(name)
        ):
            return
        with registry.use(name, create=False) as tenant:
            if isinstance(tenant, Tenant):
                apply_rules(tenant, self._closing.is_set)
            else:
                log.warning("tenant not opened for its retention rules", tenant=name, problem=tenant.problems[0].code)
