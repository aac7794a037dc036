"""Keep the deadlines of tenants that get no requests. Tenants open on demand, and only an open one has workers."""

import threading
from collections.abc import Callable, Iterable

import structlog

from engine.lifecycle.retention.worker import START_SECONDS, apply_rules, has_deadlines
from engine.tenant.registry import TenantRegistry
from engine.tenant.tenant import Tenant

log = structlog.get_logger(__name__)


class IdleRetention:
    """Applies the rules of this process's closed tenants that erase or have a time to live, on a thread of its own."""

    def __init__(
        self, registry: TenantRegistry, interval_seconds: float, list_names: Callable[[], Iterable[str]] = tuple
    ) -> None:
        """`list_names` returns such tenants whose files may be elsewhere: those of a cluster."""
        self._list_names = list_names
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
            listed_names = set(self._list_names())
            for name in self._registry.names():
                if self._closing.is_set():
                    return
                try:
                    if name in listed_names or has_deadlines(self._registry.directory(name)):
                        self._visit(name)
                except OSError as error:  # The other tenants may be fine.
                    log.error("tenant not opened for its retention rules", tenant=name, problem=str(error))

    def _visit(self, name: str) -> None:
        registry = self._registry
        if registry.is_open(name) or registry.source.find_owner(name) is not None:
            return
        with registry.use(name, create=False) as tenant:
            if isinstance(tenant, Tenant):
                apply_rules(tenant, self._closing.is_set)
            else:
                log.warning("tenant not opened for its retention rules", tenant=name, problem=tenant.problems[0].code)
