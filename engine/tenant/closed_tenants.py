"""Do the work of tenants that get no requests. Tenants open on demand, and only an open one has workers, so a closed
one would miss its deadlines, and keep erased content whose purge the end of a process has interrupted."""

import threading
from collections.abc import Callable, Iterable

import structlog

from engine.memory.lifecycle.retention.worker import START_SECONDS, apply_rules, has_deadlines
from engine.runtime.worker import run_with_restarts
from engine.tenant.registry import TenantRegistry
from engine.tenant.tenant import PURGE_MARKER, Tenant

log = structlog.get_logger(__name__)

_PURGE_RETRY_SECONDS = 30


class ClosedTenantVisitor:
    """Opens tenants of this process one after the other, on a thread of its own: at once those with an interrupted
    purge, and at an interval those with rules that erase or have a time to live."""

    def __init__(
        self,
        registry: TenantRegistry,
        interval_seconds: float,
        list_names: Callable[[], Iterable[str]] = tuple,
        *,
        finishes_purges: bool = True,
    ) -> None:
        """`list_names` returns tenants with such rules whose files may be elsewhere: those of a cluster."""
        self._registry, self._interval_seconds = registry, interval_seconds
        self._list_names, self._finishes_purges = list_names, finishes_purges
        self._closing = threading.Event()
        arguments = "closed-tenants", self._run, lambda seconds: not self._closing.wait(seconds)
        self._thread = threading.Thread(target=run_with_restarts, args=arguments, name="closed-tenants", daemon=True)
        self._thread.start()

    def close(self) -> None:
        self._closing.set()
        self._thread.join()

    def _run(self) -> None:
        unpurged = self._registry.names() if self._finishes_purges else []
        seconds_to_rules = min(START_SECONDS, self._interval_seconds)
        while True:
            unpurged = [name for name in unpurged if not self._closing.is_set() and not self._purge(name)]
            pause = min(seconds_to_rules, _PURGE_RETRY_SECONDS) if unpurged else seconds_to_rules
            if self._closing.wait(pause):
                return
            seconds_to_rules -= pause
            if seconds_to_rules <= 0:
                self._keep_deadlines()
                seconds_to_rules = self._interval_seconds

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
            log.warning("erased content not purged yet", tenant=name, seconds=_PURGE_RETRY_SECONDS)
        return is_purged

    def _keep_deadlines(self) -> None:
        listed_names = set(self._list_names())
        for name in self._registry.names():
            if self._closing.is_set():
                return
            try:
                if name in listed_names or has_deadlines(self._registry.directory(name)):
                    self._apply_rules(name)
            except OSError as error:  # The other tenants may be fine.
                log.error("tenant not opened for its retention rules", tenant=name, problem=str(error))

    def _apply_rules(self, name: str) -> None:
        registry = self._registry
        if registry.is_open(name) or registry.source.find_owner(name) is not None:
            return
        with registry.use(name, create=False) as tenant:
            if isinstance(tenant, Tenant):
                apply_rules(tenant, self._closing.is_set)
            else:
                log.warning("tenant not opened for its retention rules", tenant=name, problem=tenant.problems[0].code)
