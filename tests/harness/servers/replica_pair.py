"""Two nodes of a cluster that run in the process of the test. The first one owns all tenants. The second one reads its
replicas of them, which it brings up to date before each query: the results must be those of the owner."""

from collections.abc import AsyncIterator, Callable
from contextlib import AbstractAsyncContextManager, AsyncExitStack, asynccontextmanager
from typing import NamedTuple, cast
from unittest.mock import patch

from starlette.applications import Starlette

from engine.environment import Environment
from engine.runtime.clock import SystemClock
from engine.tenant.registry import TenantRegistry
from engine.tenant.tenant import Tenant
from server.cluster.contract import Cluster
from server.cluster.replicas import open_replicas
from server.cluster.replicas.usage_reports import UsageReports
from server.config.cluster_settings import ClusterSettings
from server.config.settings import Settings
from server.http.app import make_app
from tests.cluster.etcd_twin import EtcdTwin
from tests.harness.manual_node import ManualNode

STALENESS = "1000"
"""Seconds by which the data of a query may be outdated, since tests may take long. It never is."""


class ReplicaPair(NamedTuple):
    """The application that has the tenants with its registry, and the other one."""

    owner: Starlette
    tenants: TenantRegistry
    entry: Starlette


class CurrentReplicas:
    """The replicas of a node, as its server uses them."""

    def __init__(self, owner: ManualNode, entry: ManualNode) -> None:
        self._nodes = entry, owner
        self._replicas = entry.replicas

    def acquire_replica(self, tenant: str, max_staleness: float) -> Tenant | None:
        for node in self._nodes:
            UsageReports(node.tenants, node.registry).run()
        self._replicas.open(tenant)
        self._replicas.build_stores(tenant)
        self._replicas.follow()
        self._replicas.follow()  # Reads show what was there the last time.
        return self._replicas.acquire(tenant, max_staleness)


@asynccontextmanager
async def run_replica_pair(
    settings: Settings, environment: Environment, listen: Callable[[Starlette], AbstractAsyncContextManager[str]]
) -> AsyncIterator[ReplicaPair]:
    """Run both nodes. `listen` serves the application of the owner, and provides its URL."""
    clock = SystemClock()
    etcd = EtcdTwin(clock.monotonic)
    owner, entry = (
        ManualNode(name, settings.data, etcd, clock, ClusterSettings(), environment) for name in ("owner", "entry")
    )
    owner_app, entry_app = (make_app(settings, node.registry, environment.clock) for node in (owner, entry))
    entry_app.state.tenants.cluster = cast(Cluster, CurrentReplicas(owner, entry))
    async with AsyncExitStack() as stack:
        stack.enter_context(patch.object(open_replicas, "_FOLLOW_SECONDS", -1))
        await stack.enter_async_context(owner_app.router.lifespan_context(owner_app))
        url = await stack.enter_async_context(listen(owner_app))
        stack.enter_context(patch.object(entry.tenants, "find_owner", lambda name: url))
        await stack.enter_async_context(entry_app.router.lifespan_context(entry_app))
        yield ReplicaPair(owner_app, owner.registry, entry_app)
