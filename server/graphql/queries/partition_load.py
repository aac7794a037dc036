"""The field `partitions` of `operations`: the load of each journal of a partitioned tenant."""

import strawberry

from engine.database.read.read_view import ReadView
from engine.memory.profiles.users import list_users
from engine.tenant.tenant import Tenant
from server.graphql.queries.analytics.performance import RequestLoad
from server.graphql.tenant_access import TenantAccess
from server.graphql.types.fields import field


@strawberry.type(description="What one journal of a partitioned tenant holds and does.")
class PartitionLoad:
    server: str | None = field("The node, or a process such as `process 2`; null if the server has one process.")
    users: int = field("Number of principals with private items in it.")
    items: int = field("Number of its items, without the copies of those of the home.")
    pending_events: int = field("Number of its events that have not been consolidated yet.")
    last_hour: RequestLoad = field("Its operations of the last hour.")


@strawberry.type(description="A partition of a tenant, or its home.")
class PartitionState:
    name: str = field("`home` or a number, as in the header `X-MemQL-Partition`.")
    load: PartitionLoad | None = field("Its load; null while it is unavailable.")
    copy_lag: int | None = field("Records of the home that it lacks; null for the home, and if that is unknown.")
    problem: str | None = field("Why it is unavailable; null if it is not.")


def measure_partition(
    tenants: TenantAccess, tenant: Tenant, view: ReadView, pending_events: int, last_hour: RequestLoad
) -> PartitionState:
    """Return the state of one journal. The view must be an administrator's."""
    cluster, process = tenants.registry.source.status(), tenants.process
    server = str(cluster["node"]) if cluster else f"process {process.number}" if process else None
    load = PartitionLoad(
        server=server, users=list_users(view, "", 0)[1],
        items=len(view.scope.columns.remove_copies(view.scope.visible_mask.nonzero()[0])),
        pending_events=pending_events, last_hour=last_hour,
    )  # fmt: skip
    return PartitionState(name=str(tenant.catalog.partition), load=load, copy_lag=None, problem=None)
