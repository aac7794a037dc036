"""The version of a cluster, which says what its nodes may write and send to each other. It rises when all know a newer.

A node announces the newest version that it knows in the transaction by which it joins. That requires an unchanged
version, and raising the version requires that no node has joined since the announcements were read. So no node ever
serves in a cluster whose version it doesn't know. The methods and functions raise `EtcdError`.
"""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass

import structlog

from memql.errors import Refusal, unavailable
from server.cluster.etcd import Condition, Etcd, Get, KeyValue, Put, prefix_end
from server.cluster.keys import ClusterKeys, encode_number

log = structlog.get_logger("memql")


@dataclass(frozen=True, slots=True)
class Formats:
    """The newest formats that all nodes understand: of records, of the calls between journals, and of webhooks."""

    records: int
    calls: int
    webhooks: int


CLUSTER_VERSIONS: Mapping[int, Formats] = {
    4: Formats(records=10, calls=1, webhooks=2),
    5: Formats(records=11, calls=1, webhooks=2),
}
"""The versions with which this release can run. docs/internals/cluster.md says how to add one.

The logs of all earlier versions are read, but their nodes have to be stopped first."""


class ClusterVersion:
    """What one node knows of the version. `number` may be behind, which is safe: all nodes read the older formats."""

    def __init__(self, etcd: Etcd, keys: ClusterKeys, known: Mapping[int, Formats] = CLUSTER_VERSIONS) -> None:
        self._etcd = etcd
        self._keys = keys
        self._known = known
        self.newest = max(known)
        self.number = min(known)

    @property
    def formats(self) -> Formats:
        return self._known[min(self.number, self.newest)]

    def observe(self, pairs: Sequence[KeyValue]) -> Refusal | None:
        """Take the version from a read of its key. Return a refusal if this release is too old for it."""
        self.number = max(self.number, _decode_version(pairs))
        if self.number <= self.newest:
            return None
        details = f"it has format {self.number}; this MemQL reads up to {self.newest}"
        message = f"the log of the cluster `{self._keys.name}` was written by a newer version of MemQL: {details}"
        return unavailable("CLUSTER_VERSION", message, "install that version here, or a later one")

    def refresh(self) -> Refusal | None:
        """Read the version, and `observe` it. Changes nothing in etcd."""
        return self.observe(self._etcd.transact((), (Get(self._keys.format),)).responses[0])

    def check_record(self, record_version: int) -> Refusal | None:
        """Return a refusal if some node may be unable to read a record of this version."""
        if record_version > self.formats.records:
            self.refresh()  # Another node may have raised the version a moment ago, and sent its record here.
        if record_version <= self.formats.records:
            return None
        message = f"this needs records of version {record_version}, which not all nodes of the cluster can read"
        return unavailable("CLUSTER_VERSION", message, "complete the upgrade: `memql cluster status` names the nodes")

    def initialize(self) -> None:
        """Give the cluster at least the oldest version of this release, which keeps all earlier releases out."""
        pairs = self._etcd.transact((), (Get(self._keys.format),)).responses[0]
        if _decode_version(pairs) < (oldest := min(self._known)):
            is_unchanged = _is_unchanged(self._keys.format, pairs)
            self._etcd.transact((is_unchanged,), (Put(self._keys.format, encode_number(oldest)),))

    def join(self, node: str, registration: Put, observed: Sequence[KeyValue]) -> bool:
        """Register a node with what it knows. Return False if the version is no longer that which was `observed`."""
        announcement = Put(self._keys.known_versions + node.encode(), encode_number(self.newest))
        operations = registration, announcement, Put(self._keys.last_join, node.encode())
        return self._etcd.transact((_is_unchanged(self._keys.format, observed),), operations).succeeded

    def advance(self, *, without_nodes: bool = False) -> None:
        """Raise the version to the newest that all nodes know. One that is down counts until it is removed, since it
        may come back with the release that it had. With `without_nodes`, a cluster that has none gets the newest."""
        if self.number >= self.newest:
            return
        keys = self._keys
        reads = (
            Get(keys.format),
            Get(keys.last_join),
            Get(keys.known_versions, prefix_end(keys.known_versions)),
            Get(keys.nodes, prefix_end(keys.nodes), keys_only=True),
            Get(keys.reports, prefix_end(keys.reports), keys_only=True),
        )
        current, last_join, announcements, running, reports = self._etcd.transact((), reads).responses

        nodes = {pair.key.removeprefix(keys.nodes) for pair in running}
        nodes |= {pair.key.removeprefix(keys.reports) for pair in reports}
        known = {pair.key.removeprefix(keys.known_versions): int(pair.value, 16) for pair in announcements}
        common = min((known.get(node, 0) for node in nodes), default=self.newest if without_nodes else 0)
        if common <= _decode_version(current):
            return

        conditions = _is_unchanged(keys.format, current), _is_unchanged(keys.last_join, last_join)
        if self._etcd.transact(conditions, (Put(keys.format, encode_number(common)),)).succeeded:
            log.info("the cluster has a new version", version=common)


def _decode_version(pairs: Sequence[KeyValue]) -> int:
    return int(pairs[0].value, 16) if pairs else 1


def _is_unchanged(key: bytes, pairs: Sequence[KeyValue]) -> Condition:
    return Condition(key, pairs[0].changed if pairs else 0, "changed")
