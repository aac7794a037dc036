"""Two nodes of a cluster that run in the process of the test. The first one owns all tenants. The second one reads its
copies of them, which it brings up to date before each query: the results must be those of the owner."""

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
from server.cluster.copies import open_copies
from server.cluster.copies.usage_reports import UsageReports
from server.config.cluster_settings import ClusterSettings
from server.config.settings import Settings
from server.http.app import make_app
from tests.cluster.etcd_twin import EtcdTwin
from tests.harness.manual_node import ManualNode

STALENESS = "1000"
"""Seconds by which the data of a query may be outdated, since tests may take long. It never is."""


class CopyPair(NamedTuple):
    """The application that has the tenants with its registry, and the other one."""

    owner: Starlette
    tenants: TenantRegistry
    entry: Starlette


class CurrentCopies:
    """The copies of a node, as its server uses them."""

    def __init__(self, owner: ManualNode, entry: ManualNode) -> None:
        self._nodes = entry, owner
        self._copies = entry.copies

    def acquire_copy(self, tenant: str, max_staleness: float) -> Tenant | None:
        for node in self._nodes:
            UsageReports(node.tenants, node.registry).run()
        self._copies.open(tenant)
        self._copies.build_stores(tenant)
        self._copies.follow()
        self._copies.follow()  # Reads show what was there the last time.
        return self._copies.acquire(tenant, max_staleness)


@asynccontextmanager
async def run_copy_pair(
    settings: Settings, environment: Environment, listen: Callable[[Starlette], AbstractAsyncContextManager[str]]
) -> AsyncIterator[CopyPair]:
    """Run both nodes. `listen` serves the application of the owner, and provides its URL."""
    clock = SystemClock()
    etcd = EtcdTwin(clock.monotonic)
    owner, entry = (
        ManualNode(name, settings.data, etcd, clock, ClusterSettings(), environment) for name in ("owner", "entry")
    )
    owner_app, entry_app = (make_app(settings, node.registry, environment.clock) for node in (owner, entry))
    entry_app.state.tenants.cluster = cast(Cluster, CurrentCopies(owner, entry))
    async with AsyncExitStack() as stack:
        stack.enter_context(patch.object(open_copies, "_FOLLOW_SECONDS", -1))
        await stack.enter_async_context(owner_app.router.lifespan_context(owner_app))
        url = await stack.enter_async_context(listen(owner_app))
        stack.enter_context(patch.object(entry.tenants, "find_owner", lambda name: url))
        await stack.enter_async_context(entry_app.router.lifespan_context(entry_app))
        yield CopyPair(owner_app, owner.registry, entry_app)
