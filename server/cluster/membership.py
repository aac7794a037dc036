"""This node as a member of the cluster: its lease, and the shards that it owns.

All keys of a node belong to its lease, so they disappear some seconds after the node has stopped. Only then can another
node own its shards. Two things follow:

- A node may answer from its data until the lease could have expired, counted from when its last renewal was *sent*:
  etcd received it later. This holds if the clocks of all machines run at the same speed, within ten per cent.
- Appends to a log need no clock. Each has the epoch of the owner as a condition, and the next owner has another one.

An owner gives a shard directly to the next one, which opens its tenants before. So requests wait only while the present
ones finish.
"""

from collections.abc import Callable, Collection, Mapping, Sequence, Set
from dataclasses import dataclass

from engine.runtime.clock import ClusterClock
from engine.runtime.refusals import RefusedError
from server.cluster.etcd import Condition, Delete, Etcd, Get, KeyValue, Put, prefix_end
from server.cluster.handover import Handover
from server.cluster.keys import ClusterKeys, encode_number
from server.cluster.leader import elect_leader
from server.cluster.placement import place_shards
from server.cluster.versions import ClusterVersion

_STOP_SECONDS = 15.0
"""Longest time that a node needs to give all shards away."""
_NOTICE_SECONDS = 0.5
"""Time in which the other nodes learn of a new owner. Until then, they send requests to the former one."""
_HANDOVER_SECONDS = 10.0
"""Time that writing requests have to finish before another node takes over their tenant."""
_READ_SECONDS = 0.05
"""Time that all requests have for that. Those that only read are then repeated on the other node."""
_PREPARATION_SECONDS = 30.0
"""Longest time for the next owner to open the tenants of a shard."""
_STOP_PREPARATION_SECONDS = 5.0
"""The same if this node is to stop."""
_UPDATE_SECONDS, _FAST_UPDATE_SECONDS = 0.25, 0.02
"""Time between two updates, and while shards move. It is part of the time that a takeover takes."""
_CLOCK_TOLERANCE = 0.1
"""Largest difference in speed between the clocks of two machines."""


class Lease:
    """A lease in etcd. After it has expired, a node needs another one."""

    def __init__(self, etcd: Etcd, clock: ClusterClock, seconds: int) -> None:
        self._etcd = etcd
        self._clock = clock
        self._seconds = seconds
        started_at = clock.boottime()
        self.id = etcd.grant_lease(seconds)
        self.is_expired = False
        self._extend(started_at)

    def renew(self) -> None:
        """Renew the lease, unless it has expired."""
        started_at = self._clock.boottime()
        if self._etcd.renew_lease(self.id):
            self._extend(started_at)
        else:
            self.is_expired = True

    def _extend(self, started_at: float) -> None:
        """Extend the time in which the lease is certain to exist. The request that renewed it was sent at
        `started_at`."""
        self._valid_until = started_at + self._seconds * (1 - _CLOCK_TOLERANCE)

    def is_valid(self) -> bool:
        """Return whether no other node can have taken over the shards of this one."""
        return not self.is_expired and self._clock.boottime() < self._valid_until


class Ownership:
    """The ownership of a shard by this node. `epoch` is the revision at which the shard got this owner, so each owner
    has a higher one than the one before."""

    def __init__(self, key: bytes, epoch: int, lease: Lease) -> None:
        self.key = key
        self.epoch = epoch
        self._lease = lease
        self._is_given_up = False
        self.is_ending = False
        """Whether the shard only waits for its running requests, and then goes to another node."""

    @property
    def condition(self) -> Condition:
        """What holds as long as the shard has this owner."""
        return Condition(self.key, self.epoch, "changed")

    @property
    def is_lost(self) -> bool:
        """Whether this node neither reads nor writes the shard any more."""
        return self._is_given_up or self._lease.is_expired

    def give_up(self) -> None:
        """Stop using the shard. The next update of the membership releases it."""
        self._is_given_up = True

    def is_current(self) -> bool:
        """Return whether this node is certain to be the owner."""
        return not self.is_lost and self._lease.is_valid()


@dataclass(slots=True)
class _Release:
    """A shard that this node gives away."""

    successor: str
    prepared_until: float
    """When it is given away, even if the successor is not ready."""
    has_tenants: bool
    """Whether the successor opens tenants of the shard."""
    ends_since: float | None = None
    """Since when it gets no new requests here."""


class Membership:
    """One node of a cluster. `renew` and `update` must be called all the time, each by a thread of its own."""

    def __init__(
        self, etcd: Etcd, keys: ClusterKeys, clock: ClusterClock, node: str, url: str, lease_seconds: int
    ) -> None:  # fmt: skip
        self._etcd = etcd
        self._keys = keys
        self._clock = clock
        self._node = node
        self._url = url
        self._lease_seconds = lease_seconds
        self.version = ClusterVersion(etcd, keys)
        self._lease: Lease | None = None
        self._renewed_at: float | None = None
        self.longest_interval = 0.0
        """Longest time between two renewals. Other threads of the process may delay them."""
        self._ownerships: dict[int, Ownership] = {}
        self._releases: dict[int, _Release] = {}
        self._is_stopping = False
        self._drained_at = 0
        """The revision at which this node was drained by itself; 0 if it was not."""
        self.list_open_tenants: Callable[[int], Sequence[str]] = lambda shard: ()
        """Returns the tenants of a shard that are in use, so that their next owner should open them before."""
        self.is_in_use: Callable[[int, bool], bool] = lambda shard, has_written: False
        """Ends the subscriptions to a shard. Returns whether requests still use it; with True, those that have written
        something."""
        self.urls: Mapping[str, str] = {}
        """The URL of each node, as of the last update."""
        self.leader: str | None = None
        """The leader of the cluster, as of the last update."""
        self.owners: Mapping[int, str] = {}
        """The node that owns each shard, as of the last update."""
        self.pins: Mapping[int, str] = {}
        """The node to which an operator has moved some shards, as of the last update."""
        self.busy_shards: Set[int] = frozenset()
        """The shards with partitions, as of the last update."""
        self._has_successor = False
        """Whether another node can take over shards, as of the last update."""
        self.handovers: Mapping[int, Handover] = {}
        """The shards that are about to get another owner, as of the last update."""

    @property
    def node(self) -> str:
        """The name of this node."""
        return self._node

    @property
    def update_seconds(self) -> float:
        """Time until the next update."""
        is_moving = any(it.ends_since is not None for it in self._releases.values())
        is_ready = any(handover.is_ready for handover in self.handovers.values())
        return _FAST_UPDATE_SECONDS if is_moving or is_ready else _UPDATE_SECONDS

    @property
    def has_lease(self) -> bool:
        """Whether the other nodes are certain to count this one as running."""
        return self._lease is not None and self._lease.is_valid()

    @property
    def is_leader(self) -> bool:
        """Whether this node is the leader. After a drain, two may think so until their next update."""
        return self.leader == self._node and self.has_lease

    def view_ownership(self, owner: KeyValue) -> Ownership | None:
        """Return the ownership of another node, to read its logs. None if this node has no lease."""
        return Ownership(owner.key, owner.changed, self._lease) if self._lease else None

    def renew(self) -> None:
        """Renew the lease of this node. If it has expired, all shards are lost, and the node joins again."""
        started_at = self._clock.boottime()
        if self._renewed_at is not None:
            self.longest_interval = max(self.longest_interval, started_at - self._renewed_at)
        self._renewed_at = started_at
        if self._lease is None or self._lease.is_expired:
            self._lease = Lease(self._etcd, self._clock, self._lease_seconds)
        else:
            self._lease.renew()

    def find_ownership(self, shard: int) -> Ownership | None:
        """Return the ownership of a shard, if this node has it and accepts new requests for it."""
        ownership, release = self._ownerships.get(shard), self._releases.get(shard)
        is_ending = release is not None and release.ends_since is not None
        return ownership if ownership and ownership.is_current() and not is_ending else None

    def update(self) -> None:
        """Read which nodes there are and which shards they own. Claim the shards that this node should have and nobody
        owns, and hand over those that another node should have. Raise `RefusedError` if the cluster has a version that
        this release doesn't know, as after this node was removed while it was cut off."""
        lease = self._lease
        if lease is None or not lease.is_valid():
            return
        prefixes = self._keys.nodes, self._keys.owners, self._keys.drains, self._keys.handovers, self._keys.pins
        reads = (Get(prefix, prefix_end(prefix)) for prefix in (*prefixes, self._keys.partitions))
        state = self._etcd.transact((), (*reads, Get(self._keys.format)))
        if refusal := self.version.observe(state.responses[6]):
            self.urls = {}  # So it isn't ready, and forwards nothing.
            raise RefusedError(refusal)
        partitions = (pair.key.removeprefix(self._keys.partitions) for pair in state.responses[5])
        self.busy_shards = {int(each.partition(b"/")[0], 16) for each in partitions}
        nodes = {pair.key.removeprefix(self._keys.nodes).decode(): pair for pair in state.responses[0]}
        owners = {int(pair.key.removeprefix(self._keys.owners), 16): pair for pair in state.responses[1]}
        drained_nodes = {pair.key.removeprefix(self._keys.drains).decode() for pair in state.responses[2]}
        self.urls = {node: pair.value.decode() for node, pair in nodes.items()}
        self._has_successor = bool(nodes.keys() - drained_nodes - {self._node})
        self.leader = elect_leader(nodes, drained_nodes)
        self.owners = {shard: pair.value.decode() for shard, pair in owners.items()}
        self._update_ownerships(owners, lease)
        self.handovers = {
            int(pair.key.removeprefix(self._keys.handovers), 16): Handover.decode(pair) for pair in state.responses[3]
        }
        self.pins = {int(it.key.removeprefix(self._keys.pins), 16): it.value.decode() for it in state.responses[4]}
        leases = {node: pair.lease for node, pair in nodes.items()} | {self._node: lease.id}
        if self._node not in nodes or nodes[self._node].lease != lease.id:
            key = self._keys.nodes + self._node.encode()
            if not self.version.join(self._node, Put(key, self._url.encode(), lease.id), state.responses[6]):
                return
            self.urls = {**self.urls, self._node: self._url}
        # If all nodes are drained, they keep their shards.
        serving_nodes = leases.keys() - drained_nodes or leases.keys()
        placement = place_shards(serving_nodes, self.owners, self.pins, self._keys.shard_count, self.busy_shards)
        self._release(placement, leases)
        self._claim([shard for shard, node in placement.items() if node == self._node and shard not in owners], lease)

    def _update_ownerships(self, owners: Mapping[int, KeyValue], lease: Lease) -> None:
        """Compare the ownerships with the owners in etcd."""
        for shard, ownership in list(self._ownerships.items()):
            if shard not in owners or owners[shard].changed != ownership.epoch:
                ownership.give_up()
                del self._ownerships[shard]
                self._releases.pop(shard, None)
        for shard, pair in owners.items():
            # Another node has handed it over, or etcd did not respond to the claim.
            if pair.lease == lease.id and shard not in self._ownerships:
                self._ownerships[shard] = Ownership(pair.key, pair.changed, lease)

    def _claim(self, shards: list[int], lease: Lease) -> None:
        """Claim these shards, unless one of them has an owner by now. The next update finds out."""
        keys = [self._keys.owners + encode_number(shard) for shard in shards]
        if keys:
            node = self._node.encode()
            result = self._etcd.transact(
                tuple(Condition(key, 0) for key in keys), tuple(Put(key, node, lease.id) for key in keys)
            )
            if result.succeeded:
                self._ownerships |= {
                    shard: Ownership(key, result.revision, lease) for shard, key in zip(shards, keys, strict=True)
                }

    # Handing over

    def _release(self, placement: Mapping[int, str], leases: Mapping[str, int]) -> None:
        """Give the shards that another node should have to that node: first it opens their tenants, then the requests
        here have to finish. From then on the handover is completed, because the subscriptions have ended. Shards that
        this node has given up by itself get a new epoch."""
        for shard, release in list(self._releases.items()):
            if release.ends_since is None and placement[shard] != release.successor:
                del self._releases[shard]
        # This includes those that an earlier update could not delete: their successors would wait for ever.
        cancelled_shards = [
            shard
            for shard, handover in self.handovers.items()
            if handover.lease == leases[self._node] and shard not in self._releases
        ]
        if cancelled_shards:
            deletions = tuple(Delete(self._keys.handovers + encode_number(shard)) for shard in cancelled_shards)
            self._etcd.transact((), deletions)
        lost_shards = {shard for shard, it in self._ownerships.items() if it.is_lost}
        leaving_shards = {shard for shard in self._ownerships if placement[shard] != self._node} | self._releases.keys()
        self._announce(leaving_shards - lost_shards - self._releases.keys(), placement)
        finished_shards = [shard for shard in leaving_shards - lost_shards if self._is_finished(shard)]
        if shards := sorted({*finished_shards, *lost_shards}):
            self._transfer(shards, placement, leases)

    def _announce(self, shards: Collection[int], placement: Mapping[int, str]) -> None:
        """Let the next owners of these shards open the tenants that are in use."""
        handovers = {shard: Handover(placement[shard], tuple(self.list_open_tenants(shard))) for shard in shards}
        puts = [
            Put(self._keys.handovers + encode_number(shard), handover.encode(), self._lease.id)
            for shard, handover in handovers.items()
            if handover.tenants and self._lease
        ]
        if puts:
            self._etcd.transact((), tuple(puts))
        seconds = _STOP_PREPARATION_SECONDS if self._is_stopping else _PREPARATION_SECONDS
        end = self._clock.boottime() + seconds
        for shard, handover in handovers.items():
            self._releases[shard] = _Release(handover.successor, end, bool(handover.tenants))

    def _is_finished(self, shard: int) -> bool:
        """Return whether a shard can be given away now."""
        release, handover, now = self._releases[shard], self.handovers.get(shard), self._clock.boottime()
        if release.ends_since is None:
            is_ready = handover is not None and handover.is_ready and handover.successor == release.successor
            is_prepared = is_ready or not release.has_tenants
            if not is_prepared and now < release.prepared_until:
                return False
            release.ends_since = now
            self._ownerships[shard].is_ending = True
        seconds = now - release.ends_since
        return seconds > _HANDOVER_SECONDS or not self.is_in_use(shard, seconds > _READ_SECONDS)

    def _transfer(self, shards: Sequence[int], placement: Mapping[int, str], leases: Mapping[str, int]) -> None:
        """Make other nodes the owners of these shards."""
        ownerships = [self._ownerships[shard] for shard in shards]
        for ownership in ownerships:
            ownership.give_up()
        puts = tuple(
            Put(it.key, placement[shard].encode(), leases[placement[shard]])
            for shard, it in zip(shards, ownerships, strict=True)
        )
        deletions = tuple(
            Delete(self._keys.handovers + encode_number(shard))
            for shard in shards
            if (release := self._releases.get(shard)) and release.has_tenants
        )
        conditions = tuple(ownership.condition for ownership in ownerships)
        if self._etcd.transact(conditions, (*puts, *deletions)).succeeded:
            self.owners = {**self.owners, **{shard: placement[shard] for shard in shards}}

    def report_ready(self, shard: int, handover: Handover) -> None:
        """Tell the owner of a shard that this node has opened its tenants."""
        key = self._keys.handovers + encode_number(shard)
        operations = (Put(key, handover.encode(is_ready=True), handover.lease),)
        self._etcd.transact((Condition(key, handover.revision, "changed"),), operations)

    def find_other_owner(self, shard: int) -> str | None:
        """Return the URL of the node that owns a shard; None if it is this one. Empty if it has no owner now, or gets
        another one."""
        if self.find_ownership(shard):
            return None
        owner = self.owners.get(shard, self._node)
        return "" if owner == self._node else self.urls.get(owner, "")

    @property
    def owned_shards(self) -> int:
        return sum(ownership.is_current() for ownership in list(self._ownerships.values()))

    def drain(self) -> None:
        """Give the shards of this node to the others, until it leaves or `resume`."""
        self._is_stopping = True
        if self._lease:
            key = self._keys.drains + self._node.encode()
            result = self._etcd.transact((Condition(key, 0),), (Put(key, b"", self._lease.id),))
            self._drained_at = result.revision if result.succeeded else self._drained_at

    def give_shards_away(self) -> None:
        """Drain this node, and wait until the others have its shards and have had time to notice. Return at once if no
        node can take them. Another thread must go on calling `update`."""
        deadline = self._clock.monotonic() + _STOP_SECONDS
        self.drain()
        last_owned_at = self._clock.monotonic()
        while self._clock.monotonic() < last_owned_at + _NOTICE_SECONDS:
            if self.owned_shards:
                # A node may have started or been resumed since the last update, as in a rolling restart. etcd is asked
                # only then, since one failed request would end the handover.
                if not (self._has_successor or self._read_successors()):
                    return
                last_owned_at = min(self._clock.monotonic(), deadline)
            self._clock.sleep(_FAST_UPDATE_SECONDS)

    def _read_successors(self) -> set[str]:
        """Read which other nodes can take over shards now."""
        prefixes = self._keys.nodes, self._keys.drains
        state = self._etcd.transact((), tuple(Get(prefix, prefix_end(prefix)) for prefix in prefixes))
        nodes, drained_nodes = (
            {pair.key.removeprefix(prefix).decode() for pair in pairs}
            for prefix, pairs in zip(prefixes, state.responses, strict=True)
        )
        return nodes - drained_nodes - {self._node}

    def resume(self) -> None:
        """Take shards again after `drain`, unless an operator has drained the node, too."""
        key = self._keys.drains + self._node.encode()
        self._etcd.transact((Condition(key, self._drained_at),), (Delete(key),))
        self._is_stopping, self._drained_at = False, 0

    def status(self) -> dict[str, object]:
        """Return the state of this node, for operators."""
        return {
            "node": self._node,
            "nodes": dict(self.urls),
            "leader": self.leader,
            "owned_shards": self.owned_shards,
            "unowned_shards": self._keys.shard_count - len(self.owners),
            "has_lease": self.has_lease,
            "has_joined": self._node in self.urls,
            "longest_renewal_interval": round(self.longest_interval, 3),
        }

    def leave(self) -> None:
        """Leave the cluster, so that other nodes can take over at once."""
        if self._lease:
            self._lease.is_expired = True
            self._etcd.revoke_lease(self._lease.id)
