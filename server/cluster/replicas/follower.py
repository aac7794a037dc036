"""Keep replicas of the tenants that this node would own if their owner failed. A takeover then reads only the records
of the last seconds.

These replicas have no stores, unless the node was the owner before. Those that clients read are in `open_replicas`.
"""

from collections.abc import Mapping

from engine.database.journal.journal import DiskFullError, JournalError
from engine.runtime.refusals import RefusedError
from engine.tenant.registry import TenantRegistry
from server.cluster.etcd import Get, KeyValue, prefix_end
from server.cluster.log.tail import LogMismatchError, TailChangedError
from server.cluster.placement import place_shards
from server.cluster.tenants import ClusterTenants


class Follower:
    """Updates the replicas of this node. Call `run` every few seconds."""

    def __init__(self, tenants: ClusterTenants, registry: TenantRegistry) -> None:
        self._tenants = tenants
        self._registry = registry
        self._replicas: dict[bytes, tuple[KeyValue | None, int]] = {}
        """The last position of each replica, and the mark of its log when it was updated, by uid."""
        self._problem: Exception | None = None

    def run(self) -> None:
        """Add the missing records to all replicas. If some can't be updated, raises an exception after the others."""
        keys = self._tenants.keys
        prefixes = keys.nodes, keys.owners, keys.tenants, keys.purges
        responses = self._tenants.etcd.transact((), tuple(Get(each, prefix_end(each)) for each in prefixes)).responses
        nodes, owners, tenants, purges = (
            {pair.key.removeprefix(prefix): pair for pair in pairs}
            for prefix, pairs in zip(prefixes, responses, strict=True)
        )
        owner_of = {int(shard, 16): pair for shard, pair in owners.items()}
        followed_shards = self._find_followed_shards({node.decode() for node in nodes}, owner_of)
        # While something is removed from all replicas, there must be no new one.
        names = {
            tenant.value: name.decode()
            for name, tenant in tenants.items()
            if keys.shard_of(tenant.value) in followed_shards and tenant.value.hex().encode() not in purges
        }
        replicas = {uid: self._replicas.get(uid, (None, 0)) for uid in names}
        log_ends = self._tenants.read_log_ends({uid: position for uid, (_, position) in replicas.items()})
        self._replicas, self._problem = {}, None
        for uid, (mark, has_new_records) in log_ends.items():
            known_mark, known_position = replicas[uid]
            is_current = mark == known_mark and not has_new_records
            position = known_position if is_current else self._follow(names[uid], uid, owner_of[keys.shard_of(uid)])
            if position is not None:
                self._replicas[uid] = mark, position
        if self._problem:
            raise self._problem

    def _find_followed_shards(self, nodes: set[str], owner_of: Mapping[int, KeyValue]) -> set[int]:
        """Return the shards that this node would claim if their owner was gone."""
        membership, shard_count = self._tenants.membership, self._tenants.keys.shard_count
        node, pins, busy_shards = membership.node, membership.pins, membership.busy_shards
        owners = {shard: pair.value.decode() for shard, pair in owner_of.items()}
        followed_shards = set[int]()
        for owner in set(owners.values()) - {node}:
            remaining = {shard: other for shard, other in owners.items() if other != owner}
            placement = place_shards({*nodes, node} - {owner}, remaining, pins, shard_count, busy_shards)
            followed_shards |= {shard for shard, it in owners.items() if it == owner and placement[shard] == node}
        return followed_shards

    def _follow(self, name: str, uid: bytes, owner: KeyValue) -> int | None:
        """Copy the missing records of one tenant. Return the last position; None if that was not possible."""
        position: int | None = None

        def replica_records() -> None:
            nonlocal position
            log, _ = self._tenants.open_replica(name, uid, self._registry.directory(name), owner)
            position = log.journal.position
            log.close()

        try:
            self._registry.run_closed(name, replica_records)
        except TailChangedError:
            pass
        except (RefusedError, LogMismatchError, JournalError, DiskFullError) as error:
            self._problem = error
        return position
