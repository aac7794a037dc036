"""What the status of a cluster names as a problem, how bad it is, and which nodes can't join."""

from dataclasses import replace
from typing import Any

import pytest

from engine.limits import Limits
from server.cluster.member_file import Member
from server.cluster.operations.compatibility import describe_shared_settings, find_join_problem
from server.cluster.status import (
    ClusterState,
    ClusterStatus,
    EtcdMember,
    NodeReport,
    NodeState,
    NodeStatus,
)
from server.cluster.versions import CLUSTER_VERSIONS
from server.config.request_limits import RequestLimits
from server.config.settings import Settings

REPORT = NodeReport(
    id="a", url="http://a", version="1.0", embedder="minilm", reported_at=0, started_at=0, open_tenants=1,
    memory=10**9, free_disk=10**11, longest_renewal_interval=1.3,
)  # fmt: skip
NODES = [NodeStatus(name, NodeState.SERVING, 32, REPORT) for name in ("a", "b")]
MEMBERS = [EtcdMember(f"10.0.0.{number}", "3.4.23", number == 1, 10**6) for number in (1, 2, 3)]
STATUS = ClusterStatus("test", "a", 64, 0, 5, 0.9, 2**31, MEMBERS, NODES)


def test_sound_cluster_has_no_problems() -> None:
    assert (STATUS.state, STATUS.problems) == (ClusterState.SOUND, ())


@pytest.mark.parametrize(
    ("changes", "message"),
    [
        ({"etcd_milliseconds": 250.0}, "etcd takes 250 ms to respond"),
        ({"etcd_members": [*MEMBERS[:2], EtcdMember("10.0.0.3")]}, "etcd at 10.0.0.3 does not respond"),
        (
            {"etcd_members": [replace(MEMBERS[0], database_size=3 * 2**29)]},
            "etcd at 10.0.0.1 has used 75% of its space",
        ),
        (
            {"etcd_members": [replace(MEMBERS[0], database_size=3 * 2**29, database_quota=2**31)], "etcd_quota": 2**33},
            "etcd at 10.0.0.1 has used 75% of its space",
        ),
        ({"nodes": [NODES[0], replace(NODES[1], state=NodeState.LOST)]}, "b does not respond"),
        ({"nodes": [NODES[0], replace(NODES[1], state=NodeState.STOPPED)]}, "b was stopped"),
        ({"nodes": [NODES[0], replace(NODES[1], report=replace(REPORT, free_disk=5 * 2**20))]}, "b has 5 MB of disk"),
        ({"nodes": [NODES[0], replace(NODES[1], report=replace(REPORT, is_disk_full=True))]}, "b can't write"),
        (
            {"nodes": [NODES[0], replace(NODES[1], report=replace(REPORT, archive_problem="no space left"))]},
            "b can't move records from etcd to the archive: no space left",
        ),
        ({"nodes": [NODES[0], replace(NODES[1], report=replace(REPORT, version="1.1"))]}, "versions: 1.0, 1.1"),
        ({"nodes": [NODES[0], replace(NODES[1], report=replace(REPORT, embedder=None))]}, "models: minilm, none"),
        (
            {"nodes": [NODES[0], replace(NODES[1], report=replace(REPORT, settings={"limits.read_rows": "50"}))]},
            "`limits.read_rows` differs: the default on a, 50 on b",
        ),
    ],
)  # fmt: skip
def test_degraded_cluster_says_what_is_wrong(changes: dict[str, Any], message: str) -> None:
    """All tenants are served. Each problem has a hint."""
    status = replace(STATUS, **changes)
    (problem,) = status.problems
    assert message in problem.message
    assert problem.hint
    assert status.state is ClusterState.DEGRADED


def test_lost_node_with_erased_content_is_named() -> None:
    """Nodes that run delete it by themselves."""
    owner = replace(NODES[0], report=replace(REPORT, unpurged_places={"team": ("archive", "b")}))
    assert replace(STATUS, nodes=[owner, NODES[1]]).problems == ()
    _, problem = replace(STATUS, nodes=[owner, replace(NODES[1], state=NodeState.LOST)]).problems
    assert problem.message == "b has files with content that was erased from team"


@pytest.mark.parametrize("changes", [{"etcd_milliseconds": None, "nodes": ()}, {"unowned_shards": 2}])
def test_cluster_is_unavailable_if_tenants_wait(changes: dict[str, Any]) -> None:
    status = replace(STATUS, **changes)
    assert status.problems[0].is_critical
    assert status.state is ClusterState.UNAVAILABLE


def test_nodes_compare_the_settings_that_responses_depend_on() -> None:
    """Addresses and sizes of caches may differ."""
    # Unlike the constructors, `model_construct` has the declared deadlines, and not the long ones of tests.
    limits = Limits.model_construct(read_rows=50, item_memory=1_000_000)
    settings = Settings(port=1, create_tenants=True, limits=limits, requests=RequestLimits.model_construct())
    assert describe_shared_settings(settings, ()) == {"create_tenants": "True", "limits.read_rows": "50"}
    first, reordered, other = (describe_shared_settings(Settings(), ids) for ids in ("ab", "ba", "ac"))
    assert first == reordered != other


@pytest.mark.parametrize(
    ("name", "state", "version_difference", "code"),
    [
        ("a", NodeState.SERVING, 0, None),
        ("new", NodeState.SERVING, 0, "CLUSTER_NODE_EXISTS"),
        ("new", NodeState.LOST, 0, None),
        ("a", NodeState.SERVING, 1, None),
        ("a", NodeState.DRAINED, -1, "CLUSTER_VERSION"),
        ("a", NodeState.STOPPED, -1, None),
    ],
)
def test_node_joins_if_the_running_nodes_have_a_version_in_common(
    name: str, state: NodeState, version_difference: int, code: str | None
) -> None:
    node = NodeStatus(name, state, 0, replace(REPORT, cluster_version=min(CLUSTER_VERSIONS) + version_difference))
    problem = find_join_problem(Member("test", "new", "id of new"), [node])
    assert (problem and problem.code) == code
