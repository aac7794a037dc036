"""What operators see of a cluster, and how they change it. It needs etcd only, so any node can do it."""

import dataclasses
from collections.abc import Callable, Iterable, Sequence

import orjson

from engine.tenant.tenant_source import check_journal_name
from memql.errors import Problem, Reason, Refusal, conflict, not_found, suggest_name
from server.cluster.etcd import ETCD_UNAVAILABLE, Delete, EtcdError, Get, KeyValue, Put, prefix_end
from server.cluster.keys import encode_number
from server.cluster.leader import elect_leader
from server.cluster.status import (
    ClusterStatus,
    EtcdMember,
    NodeAction,
    NodeReport,
    NodeState,
    NodeStatus,
    TenantPlacement,
)
from server.cluster.tenants import ClusterTenants


class EtcdAdministration:
    """The `Administration` of the cluster with these tenants. `read_members` returns the state of etcd."""

    def __init__(self, tenants: ClusterTenants, read_members: Callable[[], Sequence[EtcdMember]]) -> None:
        self._tenants = tenants
        self._etcd = tenants.etcd
        self._keys = tenants.keys
        self._read_members = read_members

    def _read_prefixes(self, *prefixes: bytes) -> list[dict[str, KeyValue]]:
        """Return for each prefix its keys with their values, by the rest of the key."""
        responses = self._etcd.transact((), tuple(Get(prefix, prefix_end(prefix)) for prefix in prefixes)).responses
        return [
            {pair.key.removeprefix(prefix).decode(): pair for pair in pairs}
            for prefix, pairs in zip(prefixes, responses, strict=True)
        ]

    # Nodes

    def read_status(self) -> ClusterStatus:
        clock, settings = self._tenants.clock, self._tenants.settings
        started_at = clock.monotonic()
        try:
            nodes = self.list_nodes()
            milliseconds = round((clock.monotonic() - started_at) * 1_000, 1)
            unowned_shards = self._keys.shard_count - sum(node.owned_shards for node in nodes)
        except EtcdError:
            nodes, milliseconds, unowned_shards = [], None, 0
        return ClusterStatus(
            name=settings.name,
            node=self._tenants.membership.node,
            shard_count=self._keys.shard_count,
            unowned_shards=unowned_shards,
            lease_seconds=settings.lease_seconds,
            etcd_milliseconds=milliseconds,
            etcd_quota=settings.etcd_quota_bytes,
            etcd_members=self._read_members(),
            nodes=nodes,
            version=self._tenants.membership.version.number,
        )

    def list_nodes(self) -> list[NodeStatus]:
        """Return the state of each node that ever reported, by name. Raises `EtcdError`."""
        keys = self._keys
        running, owners, reports, drained = self._read_prefixes(keys.nodes, keys.owners, keys.reports, keys.drains)
        statuses, leader = [], elect_leader(running, drained)
        for name, pair in sorted(reports.items()):
            report = _decode_report(pair.value)
            owned_shards = sum(owner.value == name.encode() for owner in owners.values())
            if name not in running:
                state = NodeState.STOPPED if report.is_stopped else NodeState.LOST
            elif name in drained:
                state = NodeState.DRAINING if owned_shards else NodeState.DRAINED
            else:
                state = NodeState.SERVING
            statuses.append(NodeStatus(name, state, owned_shards, report, is_leader=name == leader))
        return statuses

    def change_node(self, name: str, action: NodeAction) -> Refusal | None:
        drain_key, report_key = self._keys.drains + name.encode(), self._keys.reports + name.encode()
        try:
            nodes = {node.name: node for node in self.list_nodes()}
            if name not in nodes:
                return _unknown_node(name, nodes, "name")
            match action:
                case NodeAction.DRAIN:
                    self._etcd.transact((), (Put(drain_key, b""),))
                case NodeAction.RESUME:
                    self._etcd.transact((), (Delete(drain_key),))
                case NodeAction.REMOVE if nodes[name].is_running:
                    return conflict("NODE_RUNNING", f"the node `{name}` is running", "name", "stop it first")
                case NodeAction.REMOVE:
                    (pins,) = self._read_prefixes(self._keys.pins)
                    pin_keys = [pin.key for pin in pins.values() if pin.value == name.encode()]
                    self._etcd.transact((), tuple(map(Delete, (drain_key, report_key, *pin_keys))))
                    self._tenants.forget_node(name)
        except EtcdError:
            return ETCD_UNAVAILABLE
        return None

    # Tenants

    def list_tenants(self) -> list[TenantPlacement] | Refusal:
        try:
            uids, owners, pins = self._read_prefixes(self._keys.tenants, self._keys.owners, self._keys.pins)
        except EtcdError:
            return ETCD_UNAVAILABLE
        placements = []
        for name, uid in uids.items():
            shard = self._keys.shard_of(uid.value)
            pairs = (nodes.get(encode_number(shard).decode()) for nodes in (owners, pins))
            owner, pin = (pair.value.decode() if pair else None for pair in pairs)
            placements.append(TenantPlacement(name, shard, owner, pin))
        return placements

    def move_tenant(self, name: str, node: str | None) -> Refusal | None:
        if refusal := check_journal_name(name):
            return refusal
        try:
            uids = self._etcd.transact((), (Get(self._keys.tenants + name.encode()),)).responses[0]
            if not uids:
                return not_found("tenant", name, "name")
            if node is not None and (refusal := self._check_serving(node)):
                return refusal
            key = self._keys.pins + encode_number(self._keys.shard_of(uids[0].value))
            self._etcd.transact((), (Delete(key) if node is None else Put(key, node.encode()),))
        except EtcdError:
            return ETCD_UNAVAILABLE
        return None

    def _check_serving(self, name: str) -> Refusal | None:
        """Return a refusal unless the node can get shards."""
        nodes = {node.name: node for node in self.list_nodes()}
        if name not in nodes:
            return _unknown_node(name, nodes, "node")
        if not nodes[name].is_running:
            return conflict("NODE_NOT_SERVING", f"the node `{name}` is not running", "node", "start it first")
        if nodes[name].state is not NodeState.SERVING:
            return conflict("NODE_NOT_SERVING", f"the node `{name}` is drained", "node", f"memql cluster resume {name}")
        return None


def _decode_report(value: bytes) -> NodeReport:
    """Return the report of a node. Those of a newer version may have more fields."""
    names = {field.name for field in dataclasses.fields(NodeReport)}
    return NodeReport(**{name: value for name, value in orjson.loads(value).items() if name in names})


def _unknown_node(name: str, nodes: Iterable[str], place: str) -> Refusal:
    hint = suggest_name(name, nodes) or f"the nodes are {', '.join(sorted(nodes))}"
    return Refusal(Reason.NOT_FOUND, (Problem("NOT_FOUND", f"there is no node `{name[:80]}`", place, hint),))
