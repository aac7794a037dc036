"""Open replicas of tenants that other nodes own. They follow the log of their tenant, and answer reads that accept
older data. When this node gets the shard, they become ordinary tenants.

A replica is opened because clients want to read it, or because this node is about to get its shard. It is closed some
time after its last use.
"""

import math
import operator
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from functools import partial
from pathlib import Path

from engine.database.journal.journal import JournalError
from engine.database.journal.record_log import NOT_OWNER
from engine.runtime.clock import Clock
from engine.runtime.refusals import RefusedError
from engine.tenant.registry import TenantRegistry
from engine.tenant.tenant import Tenant
from engine.tenant.tenant_source import OpenedLog
from server.cluster.etcd import EtcdError, Get, KeyValue
from server.cluster.log.cluster_log import ClusterLog
from server.cluster.log.tail import LogMismatchError, TailChangedError
from server.cluster.membership import Ownership
from server.cluster.tenants import ClusterTenants

_FOLLOW_SECONDS = 0.2
"""Time between two looks for new records."""
_IDLE_SECONDS = 300.0
"""Time after which an unused replica is closed."""
_STORE_SECONDS = 25.0
"""Longest time to build each store of a replica."""
_CLOSE_SECONDS = 10.0
"""Longest time that a node waits for the last reads when it stops."""


@dataclass(slots=True)
class _Replica:
    """An open tenant that another node owns. Times are those of `ClusterClock.boottime`."""

    tenant: Tenant
    log: ClusterLog
    mark: KeyValue | None = None
    """The mark at which the tail of the log began when its records were last added."""
    followed_at: float = -math.inf
    """The replica has all records that were acknowledged by then."""
    complete_since: float = -math.inf
    """Reads show all records that were acknowledged by then."""
    has_stores: bool = False
    """Whether its stores were built, so that clients can read it."""
    has_failed: bool = False
    """Whether it can't follow the log, and has to be opened again."""


@contextmanager
def _noting_failure(replica: _Replica) -> Iterator[None]:
    """Note that a replica can't follow its log. If etcd does not respond, try again."""
    try:
        yield
    except EtcdError:
        raise
    except TailChangedError:
        replica.has_failed = True  # The tenant was deleted.
    except Exception:
        replica.has_failed = True
        raise


class OpenReplicas:
    """The open replicas of this node. `open_requested` and `follow` must be called all the time, each by a thread of
    its own."""

    def __init__(self, tenants: ClusterTenants, registry: TenantRegistry) -> None:
        self._tenants = tenants
        self._registry = registry
        self._clock = tenants.clock
        self._replicas: dict[str, _Replica] = {}
        self._requested_at: dict[str, float] = {}
        """When each replica was last needed."""
        self._is_closing = False

    def acquire(self, name: str, max_staleness: float) -> Tenant | None:
        """Return the replica of a tenant for a read, if it shows everything that was acknowledged `max_staleness`
        seconds ago. It stays open until the registry's `release`. If there is none yet, it is opened soon. Never
        waits."""
        now = self._requested_at[name] = self._clock.boottime()
        replica = self._replicas.get(name)
        if (
            self._is_closing
            or replica is None
            or not replica.has_stores
            or now - replica.complete_since > max_staleness
        ):
            return None
        # Without a lease, other nodes don't wait for this one, such as when they delete a tenant.
        return self._registry.acquire_if_open(name, is_replica=True) if self._tenants.membership.has_lease else None

    def open_requested(self) -> None:
        """Open the replicas that clients want to read."""
        for name in list(self._requested_at):
            is_open = False
            try:
                is_open = not self._is_unused(name) and self.open(name)
            finally:
                if not is_open:
                    self._requested_at.pop(name, None)  # The next read requests it again.
            self.build_stores(name)

    def _is_unused(self, name: str) -> bool:
        return self._is_closing or self._clock.boottime() - self._requested_at.get(name, -math.inf) > _IDLE_SECONDS

    def open(self, name: str) -> bool:
        """Open the replica of a tenant, if another node owns it. Return whether it is open."""
        if name in self._replicas or self._registry.is_open(name):
            return name in self._replicas
        uids = self._tenants.etcd.transact((), (Get(self._tenants.keys.tenants + name.encode()),)).responses[0]
        owner = self._tenants.read_owner(uids[0].value) if uids else None
        if owner is None or owner.value == self._tenants.membership.node.encode():
            return False
        tenant = self._registry.open_replica(name, partial(self._open_log, name, uids[0].value, owner))
        if tenant is None:
            return False
        assert isinstance(tenant.log, ClusterLog), "it is a replica"
        self._requested_at[name] = self._clock.boottime()
        self._replicas[name] = _Replica(tenant, tenant.log)
        self._registry.release(name)
        return True

    def _open_log(self, name: str, uid: bytes, owner: KeyValue, directory: Path, clock: Clock) -> OpenedLog:
        try:
            return self._tenants.open_replica(name, uid, directory, owner)
        except TailChangedError, LogMismatchError, JournalError:
            return NOT_OWNER
        except RefusedError as error:
            return error.refusal

    def build_stores(self, name: str) -> bool:
        """Wait until the stores of an open replica are built. Return whether they are."""
        replica = self._replicas.get(name)
        if replica and not replica.has_stores:
            replica.has_stores = replica.tenant.wait_for_stores(_STORE_SECONDS)
        return replica is not None and replica.has_stores

    def follow(self) -> None:
        """Add the newest records to the replicas, put those into service that this node owns now, and close those that
        nobody needs any more."""
        for name, replica in list(self._replicas.items()):
            if replica.tenant.journal.is_closed:  # Also to make room for another tenant, or to delete the files.
                del self._replicas[name]
            elif replica.has_failed or self._is_unused(name):
                self._registry.close_unused(partial(operator.is_, replica.tenant))
            else:
                self._registry.run_open(replica.tenant, partial(self._take_over, replica))
        self._follow_logs()

    def _find_ownership(self, replica: _Replica) -> Ownership | None:
        return self._tenants.membership.find_ownership(self._tenants.keys.shard_of(replica.log.tail.uid))

    def _take_over(self, replica: _Replica) -> None:
        with _noting_failure(replica):
            ownership = self._find_ownership(replica)
            if ownership and self._tenants.take_over(replica.tenant, ownership):
                del self._replicas[replica.tenant.name]

    def _follow_logs(self) -> None:
        """Add the newest records to the replicas. One request asks for the ends of their logs."""
        started_at = self._clock.boottime()
        replicas = {
            replica.log.tail.uid: replica
            for replica in list(self._replicas.values())
            if started_at > replica.followed_at + _FOLLOW_SECONDS
        }
        log_ends = self._tenants.read_log_ends({uid: replica.tenant.position for uid, replica in replicas.items()})
        for uid, log_end in log_ends.items():
            self._registry.run_open(
                replicas[uid].tenant, partial(self._add_records, replicas[uid], started_at, *log_end)
            )

    def _add_records(self, replica: _Replica, started_at: float, mark: KeyValue | None, has_new_records: bool) -> None:
        """Add the records that the replica does not have yet. The end of its log was read after `started_at`."""
        if self._find_ownership(replica):
            return  # It is put into service next.
        # Reads need not wait until the stores have the records that are new now.
        replica.tenant.readiness.min_position = replica.tenant.columns.position
        replica.complete_since = replica.followed_at
        if has_new_records or mark != replica.mark:
            with _noting_failure(replica):
                self._catch_up(replica)
            if replica.has_failed or replica.log.is_fenced:
                return  # The log has another owner by now, or none.
            replica.mark = mark
        replica.followed_at = started_at

    def _catch_up(self, replica: _Replica) -> None:
        if replica.log.is_fenced and (owner := self._tenants.read_owner(replica.log.tail.uid)):
            replica.log.tail.ownership = self._tenants.membership.view_ownership(owner) or replica.log.tail.ownership
        replica.tenant.follow(replica.log.catch_up)

    def close(self) -> None:
        """Close all replicas when their last reads have finished. `follow` must still be called meanwhile."""
        self._is_closing = True
        deadline = self._clock.monotonic() + _CLOSE_SECONDS
        while self._replicas and self._clock.monotonic() < deadline:
            self._clock.sleep(0.05)
