"""Fixtures of the tests with several nodes in one process."""

from collections.abc import Callable, Iterator
from pathlib import Path

import pytest

from server.config.cluster_settings import ClusterSettings
from tests.cluster.etcd_twin import EtcdTwin
from tests.harness.fake_clock import SkippingClock
from tests.harness.manual_node import ManualNode
from tests.harness.rule_extractor import commands_use_rules

__all__ = ["commands_use_rules"]


@pytest.fixture
def clock() -> SkippingClock:
    return SkippingClock()


@pytest.fixture
def create_node(tmp_path: Path, clock: SkippingClock) -> Iterator[Callable[[str], ManualNode]]:
    """Return a function that creates a node. All of them have an etcd in memory, with a small quota."""
    etcd, nodes = EtcdTwin(clock.monotonic), list[ManualNode]()
    settings = ClusterSettings(archive_bytes=1, etcd_quota_bytes=100_000)

    def create(name: str) -> ManualNode:
        nodes.append(ManualNode(name, tmp_path, etcd, clock, settings))
        return nodes[-1]

    yield create
    for node in nodes:
        node.registry.close()
