"""Which node should own which shard."""

from collections import Counter
from collections.abc import Collection, Mapping, Sequence, Set


def place_shards(
    nodes: Collection[str], owners: Mapping[int, str], pins: Mapping[int, str], shard_count: int,
    busy_shards: Set[int] = frozenset(),
) -> dict[int, str]:  # fmt: skip
    """Return the node for each shard. A shard in `pins` gets the node named there, if that is one of `nodes`. Of the
    other shards all nodes get the same number, give or take one, and as few as possible move from their `owners`.
    The `busy_shards`, which have partitions, are divided in this way by themselves.

    Every node computes this by itself. That some see an older state does no harm, since a shard belongs to whoever
    claims it in etcd.
    """
    if not nodes:
        return {}
    placement = {shard: node for shard, node in pins.items() if node in nodes}
    shards = [shard for shard in range(shard_count) if shard not in placement]
    for is_busy in (True, False):
        placement |= _divide_shards([shard for shard in shards if (shard in busy_shards) == is_busy], nodes, owners)
    return placement


def _divide_shards(shards: Sequence[int], nodes: Collection[str], owners: Mapping[int, str]) -> dict[int, str]:
    placement: dict[int, str] = {}
    owned_counts = Counter(map(owners.get, shards))
    # Nodes that own the most may keep one more, so that it need not move.
    ranked_nodes = sorted(nodes, key=lambda node: (-owned_counts[node], node))
    minimum, extra = divmod(len(shards), len(ranked_nodes))
    room = {node: minimum + (rank < extra) for rank, node in enumerate(ranked_nodes)}
    for shard in shards:
        owner = owners.get(shard)
        if owner is not None and room.get(owner, 0):
            placement[shard] = owner
            room[owner] -= 1
    # In an order that stays the same while shards move.
    free_places = (node for node in sorted(room) for _ in range(room[node]))
    for shard in shards:
        if shard not in placement:
            placement[shard] = next(free_places)
    return placement
