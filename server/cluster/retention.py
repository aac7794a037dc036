"""The tenants of a cluster whose retention rules have deadlines. etcd lists them, because the next owner of a tenant
has none of its files until it opens it."""

from collections.abc import Iterator
from contextlib import suppress

from engine.memory.lifecycle.retention.worker import has_deadlines
from engine.tenant.registry import TenantRegistry
from server.cluster.etcd import Condition, Delete, EtcdError, Get, Put, prefix_end
from server.cluster.tenants import ClusterTenants

_PAGE = 1_000


class ClusterDeadlines:
    def __init__(self, tenants: ClusterTenants) -> None:
        self._tenants, self._keys = tenants, tenants.keys
        self._published: set[tuple[bytes, str, bool]] = set()

    def publish(self, registry: TenantRegistry) -> None:
        """Update the list for the open tenants that this node owns. Raises `EtcdError`."""
        states = {
            (tenant.journal.uid, tenant.name, has_deadlines(tenant.directory))
            for tenant in registry.open_tenants()
            if registry.is_owned(tenant.name)
        }
        self._published &= states
        self._published |= {state for state in states - self._published if self._publish_tenant(*state)}

    def _publish_tenant(self, uid: bytes, name: str, is_listed: bool) -> bool:
        """Add a tenant to the list or remove it. Return False if it was deleted, or has another owner."""
        etcd, key, tenant_key = self._tenants.etcd, self._keys.deadline(uid, name), self._keys.tenants + name.encode()
        entries, tenants = etcd.transact((), (Get(key), Get(tenant_key))).responses
        if bool(entries) == is_listed:
            return True
        ownership = self._tenants.membership.find_ownership(self._keys.shard_of(uid))
        if not (ownership and tenants and tenants[0].value == uid):
            return False
        conditions = Condition(tenant_key, tenants[0].changed, "changed"), ownership.condition
        return etcd.transact(conditions, (Put(key, b"") if is_listed else Delete(key),)).succeeded

    def list_names(self) -> Iterator[str]:
        """Yield the listed tenants of all nodes. Without etcd it stops early: no rule could write anyway."""
        start, end = self._keys.deadlines, prefix_end(self._keys.deadlines)
        with suppress(EtcdError):
            while pairs := self._tenants.etcd.transact((), (Get(start, end, _PAGE, keys_only=True),)).responses[0]:
                yield from (pair.key.rpartition(b"/")[2].decode() for pair in pairs)
                start = pairs[-1].key + b"\0"
