"""The leader of a cluster: the node that does what only one should, such as compacting etcd.

It is elected as etcd's own clients do it: the key of each running node has a lease, and the oldest key wins. So all
nodes agree without a further request, a node that joins never displaces the leader, and the next one follows when its
lease ends. Shards don't depend on it.
"""

from collections.abc import Collection, Mapping

from server.cluster.etcd import KeyValue


def elect_leader(nodes: Mapping[str, KeyValue], drained_nodes: Collection[str]) -> str | None:
    """Return the node that has been running longest, by the keys of all nodes; a drained one only if all are."""
    # A node that starts again before its lease has ended writes its key again.
    return min(nodes, key=lambda node: (node in drained_nodes, nodes[node].changed), default=None)
