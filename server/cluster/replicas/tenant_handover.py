"""Both sides of a handover. The next owner of a shard opens replicas of its tenants while the present one still serves
them, so that requests need not wait for it."""

from engine.tenant.registry import TenantRegistry
from engine.tenant.tenant import Tenant
from server.cluster.replicas.open_replicas import OpenReplicas
from server.cluster.tenants import ClusterTenants

_EARLY_TENANTS = 16
"""Tenants that their next owner opens early, the most recently used ones."""


class TenantHandover:
    """The tenants that this node gives away or gets. `open` must be called all the time."""

    def __init__(self, tenants: ClusterTenants, registry: TenantRegistry, replicas: OpenReplicas) -> None:
        self._tenants = tenants
        self._registry = registry
        self._replicas = replicas
        tenants.membership.list_open_tenants = self._list_open_tenants
        tenants.membership.is_in_use = self._is_in_use

    def _list_open_tenants(self, shard: int) -> list[str]:
        tenants = self._registry.open_tenants()[:_EARLY_TENANTS]
        return [tenant.name for tenant in tenants if self._is_in(tenant, shard)]

    def _is_in_use(self, shard: int, has_written: bool) -> bool:
        users = self._registry.end_subscriptions(lambda tenant: self._is_in(tenant, shard))
        return any(not has_written or tenant.writer_count for tenant in users)

    def _is_in(self, tenant: Tenant, shard: int) -> bool:
        return self._tenants.keys.shard_of(tenant.journal.uid) == shard

    def open(self) -> None:
        """Open the tenants of the shards that this node gets next, and tell their owner when they are ready."""
        membership = self._tenants.membership
        for shard, handover in membership.handovers.items():
            if handover.successor == membership.node and not handover.is_ready:
                is_open = [self._replicas.open(name) for name in handover.tenants]
                if all(is_open) and all(map(self._replicas.build_stores, handover.tenants)):
                    membership.report_ready(shard, handover)
