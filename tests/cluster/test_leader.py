"""The election of the leader, among nodes in one process whose etcd is a twin in memory."""

from unittest.mock import patch


def find_leaders(*nodes):
    """Let the nodes update their view. Return the names of those that lead, after checking that all agree."""
    for node in nodes * 2:
        node.update()
    leaders = [node.membership.node for node in nodes if node.membership.is_leader]
    assert {node.membership.leader for node in nodes} == set(leaders)
    return leaders


def test_oldest_node_leads_until_it_is_drained_or_gone(create_node, clock):
    b, a, c = map(create_node, "bac")
    assert find_leaders(a, b, c) == ["b"]
    b.membership.drain()
    assert find_leaders(a, b, c) == ["a"]
    b.membership.leave()
    assert find_leaders(a, c, create_node("b")) == ["a"]

    # `a` hangs. It stops leading before another node begins.
    clock.skipped_seconds += 56
    c.update()
    assert (a.membership.is_leader, c.membership.is_leader) == (False, False)
    clock.skipped_seconds += 5
    assert find_leaders(c) == ["c"]
    assert find_leaders(a, a, c) == ["c"]


def test_only_the_leader_compacts(create_node, clock):
    nodes = create_node("a"), create_node("b")
    counts = []
    for node in nodes:
        with patch.object(node.tenants.etcd, "compact", wraps=node.tenants.etcd.compact) as compact:
            for _ in range(2):
                clock.skipped_seconds += 30
                find_leaders(*nodes)
                node.tenants.space.run()
        counts.append(compact.call_count)
    assert counts == [1, 0]
