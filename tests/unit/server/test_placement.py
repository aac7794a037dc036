"""The placement of shards on nodes: balanced, and with as few moves as possible."""

from collections import Counter

import pytest
from hypothesis import given
from hypothesis import strategies as st

from server.cluster.placement import place_shards

NODES = st.sets(st.sampled_from("abcdefgh"), min_size=1)
NODES_OF_SHARDS = st.dictionaries(st.integers(0, 63), st.sampled_from("abcdefgh"))


@given(NODES, NODES_OF_SHARDS)
def test_placement_is_balanced_and_moves_little(nodes: set[str], owners: dict[int, str]) -> None:
    placement = place_shards(nodes, owners, {}, 64)
    assert placement.keys() == set(range(64))
    counts = Counter(placement.values())
    assert counts.keys() == nodes
    assert max(counts.values()) - min(counts.values()) <= 1
    assert place_shards(nodes, placement, {}, 64) == placement
    # A shard leaves a node that stays only if the node has too many, and the others are full.
    for node in nodes:
        lost = [shard for shard, owner in owners.items() if owner == node and placement[shard] != node]
        assert not lost or counts[node] >= 64 // len(nodes)


@given(NODES, NODES_OF_SHARDS, NODES_OF_SHARDS)
def test_pinned_shards_get_their_node(nodes: set[str], owners: dict[int, str], pins: dict[int, str]) -> None:
    """The other shards are balanced, also those that are pinned to a node that is not there."""
    placement = place_shards(nodes, owners, pins, 64)
    assert placement.keys() == set(range(64))
    assert all(placement[shard] == node for shard, node in pins.items() if node in nodes)
    counts = Counter(node for shard, node in placement.items() if pins.get(shard) not in nodes)
    assert counts.keys() <= nodes
    assert max(counts[node] for node in nodes) - min(counts[node] for node in nodes) <= 1
    assert place_shards(nodes, placement, pins, 64) == placement


def test_shards_of_a_missing_node_are_distributed() -> None:
    """All others stay where they are."""
    placement = place_shards("abc", {}, {}, 64)
    later_placement = place_shards("ab", placement, {}, 64)
    assert {shard for shard in placement if placement[shard] != later_placement[shard]} == {
        shard for shard, node in placement.items() if node == "c"
    }


def test_cluster_without_nodes_has_no_placement() -> None:
    assert place_shards((), {}, {}, 64) == {}


@pytest.mark.parametrize("node_count", [2, 3, 4])
def test_partitions_are_spread_however_the_nodes_have_joined(node_count):
    busy_shards, owners = set(range(20, 28)), {}
    nodes = [f"node-{number}" for number in range(node_count)]
    for count in range(1, node_count + 1):
        owners = place_shards(nodes[:count], owners, {}, 64)
    owners = place_shards(nodes, owners, {}, 64, busy_shards)
    assert {sum(owners[shard] == node for shard in busy_shards) for node in nodes} <= {
        8 // node_count,
        -(-8 // node_count),
    }
    assert place_shards(nodes, owners, {}, 64, busy_shards) == owners
