"""The state of a cluster for operators, and what is wrong with it."""

import re
from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from enum import Enum

FILLING_SHARE = 0.5
"""Share of etcd's database in use from which all records are archived at once, and operators are warned."""
_SLOW_MILLISECONDS = 100.0
_MIN_FREE_BYTES = 1024**3
_FIRST_SAFE_ETCD, _FIRST_SAFE_ETCD_3_5 = (3, 4, 22), (3, 5, 6)


class ClusterState(Enum):
    """Whether a cluster serves all tenants, and would do so after another failure."""

    SOUND = "sound"
    DEGRADED = "degraded"
    UNAVAILABLE = "unavailable"


class NodeState(Enum):
    """What a node does."""

    SERVING = "serving"
    DRAINING = "draining"
    DRAINED = "drained"
    STOPPED = "stopped"
    LOST = "lost"


class NodeAction(Enum):
    """What operators do with a node."""

    DRAIN = "drain"
    RESUME = "resume"
    REMOVE = "remove"


@dataclass(frozen=True, slots=True)
class NodeReport:
    """What a node last reported about itself. Sizes are in bytes, and times in microseconds since 1970."""

    id: str
    url: str
    version: str
    embedder: str | None
    reported_at: int
    started_at: int
    open_tenants: int
    memory: int
    free_disk: int
    longest_renewal_interval: float
    """Longest time in seconds between two renewals of the node's lease since it started."""
    is_stopped: bool = False
    is_disk_full: bool = False
    """Whether it gives its shards away because it can't write to its disk."""
    archive_problem: str = ""
    """Why it can't move records to the archive."""
    unpurged_places: Mapping[str, Sequence[str]] = field(default_factory=dict)
    """Where content may be left that was erased from its tenants."""
    record_version: int = 4
    """The newest format of records that it knows. It keeps out the nodes that don't read the cluster's version."""
    cluster_version: int = 2
    """The newest version of the cluster that it knows. The reports of versions 1 and 2 lack this field."""
    settings: Mapping[str, str] = field(default_factory=dict)
    """The settings that all nodes should share, as far as they differ from the defaults."""


@dataclass(frozen=True, slots=True)
class NodeStatus:
    """A node of the cluster."""

    name: str
    state: NodeState
    owned_shards: int
    report: NodeReport
    is_leader: bool = False

    @property
    def is_running(self) -> bool:
        return self.state not in (NodeState.STOPPED, NodeState.LOST)


@dataclass(frozen=True, slots=True)
class TenantPlacement:
    """The shard of a tenant, the node that owns it, and the one to which an operator has moved it."""

    name: str
    shard: int
    node: str | None
    pinned_node: str | None


@dataclass(frozen=True, slots=True)
class EtcdMember:
    """A member of etcd. It has no version if it does not respond. Sizes are in bytes."""

    address: str
    version: str | None = None
    is_leader: bool = False
    database_size: int | None = None
    database_quota: int | None = None
    is_status_denied: bool = False
    """Whether the user of the node may not read its version and sizes."""
    is_compaction_denied: bool = False
    has_alarm: bool = False
    """Whether it refuses writes because it is full."""


@dataclass(frozen=True, slots=True)
class ClusterProblem:
    """What is wrong, and what to do. If it is `critical`, some tenants can't be used."""

    message: str
    hint: str
    is_critical: bool = False


ETCD_FULL = ClusterProblem(
    "etcd is full, and refuses all writes (alarm NOSPACE)",
    "compact and defragment it, or raise --quota-backend-bytes; then run `etcdctl alarm disarm`",
    is_critical=True,
)


@dataclass(frozen=True, slots=True)
class ClusterStatus:
    """The state of a cluster, as one of its nodes sees it."""

    name: str
    node: str
    """The node that reports it."""
    shard_count: int
    unowned_shards: int
    lease_seconds: int
    etcd_milliseconds: float | None
    """Time that etcd took to respond; None if it did not."""
    etcd_quota: int
    """Limit of etcd's database in bytes, for members that don't report theirs."""
    etcd_members: Sequence[EtcdMember] = ()
    nodes: Sequence[NodeStatus] = ()
    version: int = 0
    """That of the cluster, which decides the formats that the nodes use."""
    problems: Sequence[ClusterProblem] = field(init=False)

    def __post_init__(self) -> None:
        object.__setattr__(self, "problems", tuple(_find_problems(self)))

    @property
    def state(self) -> ClusterState:
        if any(problem.is_critical for problem in self.problems):
            return ClusterState.UNAVAILABLE
        return ClusterState.DEGRADED if self.problems else ClusterState.SOUND

    @property
    def leader(self) -> str | None:
        return next((node.name for node in self.nodes if node.is_leader), None)

    @property
    def summary(self) -> object:
        """A value that changes with the status, but not with its times and sizes."""
        return (
            [(node.name, node.state, node.owned_shards, node.is_leader) for node in self.nodes],
            [(member.address, member.version, member.is_leader) for member in self.etcd_members],
            [problem.hint for problem in self.problems],
            self.version,
        )


def _find_problems(status: ClusterStatus) -> Iterator[ClusterProblem]:
    """Yield the problems of a cluster, the critical ones first."""
    if status.etcd_milliseconds is None:
        message = f"{status.node} gets no response from a majority of etcd"
        yield ClusterProblem(message, "start its members, or repair the network between them and this node", True)
    elif status.unowned_shards:
        message = f"{status.unowned_shards} of {status.shard_count} shards have no owner, so their tenants wait"
        hint = f"after a failure this takes about {status.lease_seconds} s; otherwise see the logs of the nodes"
        yield ClusterProblem(message, hint, True)
    if any(member.has_alarm for member in status.etcd_members):
        yield ETCD_FULL
    yield from find_permission_problems(status.etcd_members)
    yield from find_version_problems(status.etcd_members)
    for member in status.etcd_members:
        yield from _find_member_problems(member, member.database_quota or status.etcd_quota)
    if status.etcd_milliseconds and status.etcd_milliseconds > _SLOW_MILLISECONDS:
        message = f"etcd takes {status.etcd_milliseconds:,.0f} ms to respond, and each write waits for it"
        yield ClusterProblem(message, "give it faster disks, and machines that do nothing else")
    for node in status.nodes:
        yield from _find_node_problems(node)
    yield from _find_purge_problems(status.nodes)
    running = [node.report for node in status.nodes if node.is_running]
    if len(versions := sorted({report.version for report in running})) > 1:
        yield ClusterProblem(f"the nodes run different versions: {', '.join(versions)}", "complete the upgrade")
    yield from _find_outdated_nodes(status)
    if len({report.embedder for report in running}) > 1:
        names = ", ".join(sorted({report.embedder or "none" for report in running}))
        hint = "set the same embedder everywhere, or a tenant's search changes when it moves"
        yield ClusterProblem(f"the nodes use different embedding models: {names}", hint)
    yield from _find_setting_problems([node for node in status.nodes if node.is_running])


def _find_outdated_nodes(status: ClusterStatus) -> Iterator[ClusterProblem]:
    newest = max((node.report.cluster_version for node in status.nodes), default=0)
    names = [node.name for node in status.nodes if node.report.cluster_version < newest]
    if names and status.version < newest:
        message = f"the cluster keeps version {status.version}, since {newest} is unknown to {', '.join(names)}"
        yield ClusterProblem(message, "upgrade these nodes, or run `memql cluster remove` for those that are gone")


def find_permission_problems(members: Sequence[EtcdMember]) -> Iterator[ClusterProblem]:
    """Yield what a node needs to keep etcd from filling up, but may not do. Newer releases reserve it for `root`."""
    if any(member.is_compaction_denied for member in members):
        yield ClusterProblem(
            "the user of this node may not compact etcd (PERMISSION_DENIED), so etcd will fill up",
            "grant it the role root; or start etcd with --auto-compaction-retention 1m, and set "
            "cluster.compact_etcd=false",
        )
    if any(member.is_status_denied for member in members):
        yield ClusterProblem(
            "the user of this node may not read the status of etcd (PERMISSION_DENIED), so writes are not held back "
            "before etcd is full",
            "grant it the role root, or upgrade etcd to its latest patch release",
        )


def find_version_problems(members: Sequence[EtcdMember]) -> Iterator[ClusterProblem]:
    """Yield a problem for each release of etcd among the members that is known to lose commits."""
    for version in sorted({member.version for member in members if member.version}):
        numbers = tuple(map(int, re.findall(r"\d+", version)[:3]))
        if numbers and numbers < (_FIRST_SAFE_ETCD_3_5 if numbers >= (3, 5) else _FIRST_SAFE_ETCD):
            hint = "upgrade it to its latest patch release, at least to 3.4.22 or 3.5.6"
            yield ClusterProblem(f"etcd {version} can lose commits", hint)


def _find_setting_problems(nodes: Sequence[NodeStatus]) -> Iterator[ClusterProblem]:
    for name in sorted({name for node in nodes for name in node.report.settings}):
        values = {node.name: node.report.settings.get(name, "the default") for node in nodes}
        if len(set(values.values())) > 1:
            message = f"`{name}` differs: " + ", ".join(f"{value} on {node}" for node, value in values.items())
            yield ClusterProblem(message, f"set the same `{name}` everywhere, or responses depend on the node")


def _find_member_problems(member: EtcdMember, quota: int) -> Iterator[ClusterProblem]:
    if member.version is None:
        message = f"etcd at {member.address} does not respond"
        yield ClusterProblem(message, "start it again: the cluster needs a majority of the members")
    if member.database_size and member.database_size > FILLING_SHARE * quota:
        message = f"etcd at {member.address} has used {member.database_size / quota:.0%} of its space"
        yield ClusterProblem(
            message, "check whether the nodes can write to the archive, or raise --quota-backend-bytes of all members"
        )


def _find_purge_problems(nodes: Sequence[NodeStatus]) -> Iterator[ClusterProblem]:
    """Yield the nodes that keep erased content, because they do not run."""
    tenants = defaultdict[str, set[str]](set)
    for node in nodes:
        for tenant, places in node.report.unpurged_places.items():
            for place in places:
                tenants[place].add(tenant)
    for node in nodes:
        if not node.is_running and (names := tenants.get(node.name)):
            message = f"{node.name} has files with content that was erased from {', '.join(sorted(names))}"
            hint = f"start it again; or destroy its disk, and then `memql cluster remove {node.name}`"
            yield ClusterProblem(message, hint)


def _find_node_problems(node: NodeStatus) -> Iterator[ClusterProblem]:
    hint = f"start it again, or remove it from this list: `memql cluster remove {node.name}`"
    if node.state is NodeState.LOST:
        yield ClusterProblem(f"{node.name} does not respond", hint)
    elif node.state is NodeState.STOPPED:
        yield ClusterProblem(f"{node.name} was stopped", hint)
    elif node.report.is_disk_full:
        message = f"{node.name} can't write to its disk, so it owns no tenants"
        yield ClusterProblem(message, "free some space: it then gets its share again by itself")
    elif node.report.free_disk < _MIN_FREE_BYTES:
        message = f"{node.name} has {node.report.free_disk / 1024**2:,.0f} MB of disk left"
        yield ClusterProblem(message, f"free some, or move its tenants away: `memql cluster drain {node.name}`")
    if node.state is NodeState.SERVING and node.report.archive_problem:
        message = f"{node.name} can't move records from etcd to the archive: {node.report.archive_problem}"
        yield ClusterProblem(message, "repair that soon: when etcd is almost full, nothing can be written")
