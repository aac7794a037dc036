"""The keys of a cluster in etcd. Numbers have 16 hexadecimal digits, so that their order is that of the keys.

| key | value |
|---|---|
| `format` | version of the cluster; the first version has no such key |
| `known/<node>` | the newest version that the node knew when it last joined |
| `joined` | the node that has joined last |
| `node/<node>` | URL of the node; with its lease |
| `report/<node>` | what the node last reported about itself; it stays when the node is gone |
| `drain/<node>` | empty: the node gives its shards to the others; with its lease if it only stops |
| `owner/<shard>` | the node that owns the shard; with its lease. The revision of the last change is the epoch |
| `pin/<shard>` | the node that owns the shard whenever it runs and is not drained |
| `handover/<shard>` | the next owner of the shard, and the tenants that it opens before; with the lease of the owner |
| `tenant/<name>` | uid of the tenant |
| `map/<name>` | how a tenant is partitioned, with the uid of its home. Each partition is a `tenant/<name>.<number>` |
| `partition/<shard>/<name>` | empty: the shard has this partition, so it is busier than others |
| `log/<uid>/<position>` | records from that position, encrypted, with the epoch of their owner |
| `part/<uid>/<position>/<digest>/<offset>` | a part of a large batch |
| `archive` | the id of the archive |
| `copy/<uid>/<node>` | name of the tenant: the node has files of it |
| `purge/<uid>` | position of an erasure whose content may be left somewhere; `deleted` for a deleted tenant |
| `use/<uid>/<node>` | how often searches of a replica on the node have found each item |
| `webhook/<uid>/<name>` | the webhooks of a tenant with their progress, in a format with a number of its own |
| `deadline/<uid>/<name>` | empty: the owner opens the tenant for its retention rules |
| `credential/<table>/<id>` | an API key, an account, a login or a session, as the nodes have them in their files |
| `credentials` | the number of changes of credentials, and the last of them |
| `secret` | a digest by which nodes recognize that they have the same secret for credentials |
| `trimmed/<uid>` | position and hash of the last record in the archive, and the name of its manifest |
"""

from dataclasses import dataclass
from functools import cached_property

DELETED = b"deleted"
"""The value of `purge/<uid>` for a deleted tenant."""


@dataclass(frozen=True)
class ClusterKeys:
    """The keys of the cluster `name`. Several clusters can share an etcd. Tenants are distributed to nodes by shards,
    whose number can't change."""

    name: str
    shard_count: int = 64

    def _key(self, *parts: str) -> bytes:
        return "/".join(("/memql", self.name, *parts)).encode()

    @cached_property
    def format(self) -> bytes:
        return self._key("format")

    @cached_property
    def known_versions(self) -> bytes:
        """The common prefix of the newest versions that the nodes know."""
        return self._key("known", "")

    @cached_property
    def last_join(self) -> bytes:
        return self._key("joined")

    @cached_property
    def nodes(self) -> bytes:
        """The common prefix of all nodes."""
        return self._key("node", "")

    @cached_property
    def reports(self) -> bytes:
        """The common prefix of what the nodes report about themselves."""
        return self._key("report", "")

    @cached_property
    def drains(self) -> bytes:
        """The common prefix of the nodes that give away their shards."""
        return self._key("drain", "")

    @cached_property
    def pins(self) -> bytes:
        """The common prefix of the shards that an operator has moved to a node."""
        return self._key("pin", "")

    @cached_property
    def handovers(self) -> bytes:
        """The common prefix of the shards that are about to get another owner."""
        return self._key("handover", "")

    @cached_property
    def credentials(self) -> bytes:
        """The common prefix of API keys, accounts, logins and sessions."""
        return self._key("credential", "")

    @cached_property
    def credential_changes(self) -> bytes:
        return self._key("credentials")

    @cached_property
    def secret(self) -> bytes:
        return self._key("secret")

    @cached_property
    def owners(self) -> bytes:
        """The common prefix of the owners of all shards."""
        return self._key("owner", "")

    @cached_property
    def tenants(self) -> bytes:
        """The common prefix of all tenants."""
        return self._key("tenant", "")

    def partition_map(self, name: str) -> bytes:
        return self._key("map", name)

    @cached_property
    def partitions(self) -> bytes:
        """The common prefix of the partitions of all tenants."""
        return self._key("partition", "")

    def partition(self, uid: bytes, name: str) -> bytes:
        return self.partitions + encode_number(self.shard_of(uid)) + b"/" + name.encode()

    @cached_property
    def logs(self) -> bytes:
        """The common prefix of the records of all tenants."""
        return self._key("log", "")

    def log(self, uid: bytes) -> bytes:
        """Return the common prefix of the records of a tenant."""
        return self._key("log", uid.hex(), "")

    def parse_uid(self, prefix: bytes, key: bytes) -> bytes:
        """Return the uid of a tenant in a key, where it follows this prefix."""
        return bytes.fromhex(key.removeprefix(prefix).partition(b"/")[0].decode())

    def log_parts(self, uid: bytes) -> bytes:
        """Return the common prefix of the parts of large batches."""
        return self._key("part", uid.hex(), "")

    @cached_property
    def archive(self) -> bytes:
        return self._key("archive")

    @cached_property
    def all_replicas(self) -> bytes:
        """The common prefix of the nodes that have files of tenants."""
        return self._key("copy", "")

    def replicas(self, uid: bytes) -> bytes:
        """Return the common prefix of the nodes that have files of a tenant."""
        return self._key("copy", uid.hex(), "")

    @cached_property
    def all_use_reports(self) -> bytes:
        """The common prefix of what the nodes report about searches of their replicas."""
        return self._key("use", "")

    def use_reports(self, uid: bytes) -> bytes:
        """Return the common prefix of these reports about a tenant."""
        return self._key("use", uid.hex(), "")

    @cached_property
    def purges(self) -> bytes:
        """The common prefix of what is to be removed from all nodes."""
        return self._key("purge", "")

    def purge(self, uid: bytes) -> bytes:
        return self.purges + uid.hex().encode()

    @cached_property
    def all_webhooks(self) -> bytes:
        """The common prefix of the webhooks of all tenants."""
        return self._key("webhook", "")

    def webhooks(self, uid: bytes, name: str) -> bytes:
        return self._key("webhook", uid.hex(), name)

    @cached_property
    def deadlines(self) -> bytes:
        """The common prefix of the tenants whose retention rules have deadlines."""
        return self._key("deadline", "")

    def deadline(self, uid: bytes, name: str) -> bytes:
        return self._key("deadline", uid.hex(), name)

    def trim_mark(self, uid: bytes) -> bytes:
        return self._key("trimmed", uid.hex())

    def shard_of(self, uid: bytes) -> int:
        """Return the shard of a tenant. Uids are random, except that those of its partitions follow it."""
        return int.from_bytes(uid[:4], "big") % self.shard_count


def encode_number(number: int) -> bytes:
    return b"%016x" % number
