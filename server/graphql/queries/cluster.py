"""The field `cluster`: the nodes, etcd, and what is wrong."""

import asyncio
from enum import Enum

import strawberry

from engine.tenant.partitions.journals import label_journals
from memql.errors import Refusal, conflict
from server.cluster.status import ClusterState, ClusterStatus, EtcdMember, NodeState, NodeStatus
from server.graphql.context import ResolverInfo
from server.graphql.types.errors import RefusalError
from server.graphql.types.fields import field
from server.graphql.types.scalars import Timestamp, member

NO_CLUSTER = conflict("NO_CLUSTER", "this server is alone", "", "set `cluster.etcd` to start a cluster")


@strawberry.enum(name="ClusterState", description="Whether a cluster serves all tenants.")
class State(Enum):
    SOUND = member(ClusterState.SOUND.value, "It does, and would after another failure.")
    DEGRADED = member(ClusterState.DEGRADED.value, "It does, but something is wrong: `problems` says what.")
    UNAVAILABLE = member(ClusterState.UNAVAILABLE.value, "Some tenants, or all, wait for a node or for etcd.")


@strawberry.enum(name="ClusterNodeState", description="What a node of a cluster does.")
class NodePhase(Enum):
    SERVING = member(NodeState.SERVING.value, "It owns shards, and forwards requests for the others.")
    DRAINING = member(NodeState.DRAINING.value, "It gives its shards to the other nodes.")
    DRAINED = member(NodeState.DRAINED.value, "It owns nothing, and forwards all requests. It can be stopped.")
    STOPPED = member(NodeState.STOPPED.value, "It was stopped.")
    LOST = member(NodeState.LOST.value, "It does not respond any more.")


@strawberry.type(description="A server of a cluster. All but its state and shards is from its last report.")
class ClusterNode:
    name: str = field("Name of the node: the setting `cluster.node`.")
    url: str = field("URL at which the other nodes reach it.")
    state: NodePhase = field("What it does.")
    owned_shards: int = field("Number of shards that it owns. Each tenant belongs to a shard.")
    version: str = field("Version of MemQL.")
    cluster_version: int = field("The newest `version` of the cluster that its release knows.")
    embedder: str | None = field("The embedding model; null if there is none.")
    started_at: Timestamp = field("When it was started.")
    reported_at: Timestamp = field("When it last reported.")
    open_tenants: int = field("Number of open tenants.")
    memory: float = field("Memory of the process, in bytes.")
    free_disk: float = field("Free space for its data directory, in bytes.")
    longest_renewal_interval: float = field(
        "Longest time in seconds between two renewals of its lease. After `leaseSeconds` it loses its shards."
    )


@strawberry.type(description="A member of etcd. If it does not respond, only its address is there.")
class ClusterEtcdMember:
    address: str = field("Address, as in the setting `cluster.etcd`.")
    version: str | None = field("Version of etcd.")
    is_leader: bool = field("Whether it is the leader.")
    database_size: float | None = field("Space of its database that is in use, in bytes.")
    database_quota: float | None = field(
        "Limit of the database, in bytes; null before etcd 3.6, which does not tell it."
    )


@strawberry.type(description="Something that is wrong in a cluster.")
class ClusterProblem:
    message: str = field("What is wrong.")
    hint: str = field("What to do.")
    is_critical: bool = field("Whether some tenants can't be used.")


@strawberry.type(description="A tenant of a cluster, or one journal of a partitioned one, and the node that has it.")
class ClusterTenant:
    name: str = field("Its name for `moveTenant`: that of the tenant, or for a partition one such as `shop.3`.")
    tenant: str = field("Name of the tenant.")
    partition: str | None = field("`home` or the number of the partition; null if the tenant has no partitions.")
    shard: int = field("Its shard. All tenants of a shard have the same node.")
    node: str | None = field("The node that owns it; null while there is none.")
    pinned_node: str | None = field("The node to which `moveTenant` has pinned the shard; null if there is none.")


async def _read_tenants(info: ResolverInfo) -> list[ClusterTenant] | None:
    assert info.context.tenants.cluster, "otherwise the parent of this field is null"
    placements = await asyncio.to_thread(info.context.tenants.cluster.administration.list_tenants)
    if isinstance(placements, Refusal):
        return None
    labels = label_journals([each.name for each in placements])
    return [
        ClusterTenant(
            name=it.name, tenant=labels[it.name][0], partition=labels[it.name][1], shard=it.shard, node=it.node,
            pinned_node=it.pinned_node,
        )
        for it in placements
    ]  # fmt: skip


@strawberry.type(name="Cluster", description="The state of a cluster, as one of its nodes sees it.")
class ClusterOverview:
    name: str = field("Name of the cluster.")
    state: State = field("Whether it serves all tenants.")
    node: str = field("The node that reports this.")
    leader: str | None = field(
        "The node that does what only one should, such as compacting etcd; null if etcd does not respond."
    )
    version: int = field("Decides which formats the nodes use. It rises when all of them know a newer one.")
    shard_count: int = field("Number of shards.")
    unowned_shards: int = field("Number of shards that no node owns. Their tenants wait.")
    lease_seconds: int = field("Time after which other nodes take over the shards of one that does not respond.")
    etcd_milliseconds: float | None = field("Time that etcd took to respond; null if it did not.")
    etcd_members: list[ClusterEtcdMember] = field("The members of etcd.")
    nodes: list[ClusterNode] = field("The nodes, by name.")
    problems: list[ClusterProblem] = field("What is wrong; empty if the cluster is sound.")
    tenants: list[ClusterTenant] | None = strawberry.field(
        resolver=_read_tenants, description="All tenants with their nodes, by name; null if etcd does not respond."
    )


async def read_cluster(info: ResolverInfo) -> ClusterOverview | None:
    if refusal := info.context.identity.check_server_administrator():
        raise RefusalError(refusal)
    cluster = info.context.tenants.cluster
    return build_overview(await asyncio.to_thread(cluster.administration.read_status)) if cluster else None


def build_overview(status: ClusterStatus) -> ClusterOverview:
    return ClusterOverview(
        name=status.name, state=State(status.state.value), node=status.node, leader=status.leader,
        shard_count=status.shard_count, unowned_shards=status.unowned_shards, lease_seconds=status.lease_seconds,
        etcd_milliseconds=status.etcd_milliseconds, etcd_members=list(map(_build_member, status.etcd_members)),
        nodes=list(map(_build_node, status.nodes)), version=status.version,
        problems=[
            ClusterProblem(message=problem.message, hint=problem.hint, is_critical=problem.is_critical)
            for problem in status.problems
        ],
    )  # fmt: skip


def _build_member(etcd_member: EtcdMember) -> ClusterEtcdMember:
    return ClusterEtcdMember(
        address=etcd_member.address, version=etcd_member.version, is_leader=etcd_member.is_leader,
        database_size=etcd_member.database_size, database_quota=etcd_member.database_quota,
    )  # fmt: skip


def _build_node(node: NodeStatus) -> ClusterNode:
    report = node.report
    return ClusterNode(
        name=node.name, url=report.url, state=NodePhase(node.state.value), owned_shards=node.owned_shards,
        version=report.version, embedder=report.embedder, started_at=Timestamp(report.started_at),
        reported_at=Timestamp(report.reported_at), open_tenants=report.open_tenants, memory=report.memory,
        free_disk=report.free_disk, longest_renewal_interval=report.longest_renewal_interval,
        cluster_version=report.cluster_version,
    )  # fmt: skip
