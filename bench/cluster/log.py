"""The log of a cluster on a real etcd: the size of its database, and how soon a node without files serves a tenant.

First, records fill etcd again and again until they are archived: its database must not grow after the third time. Then
a node takes over a tenant that it has never had. Reads wait for the stores that they need.
"""

import time
from pathlib import Path

from bench.cluster.writer import Writer
from bench.harness.measure import print_line, temporary_directory
from engine.database.query.queries import QueryResult, run
from engine.model.commands import Principal, Remember
from engine.model.record_format import Receipt
from server.cluster.etcd_client import EtcdClient
from server.config.cluster_settings import ClusterSettings
from tests.harness.fake_clock import SkippingClock
from tests.harness.manual_node import ManualNode
from tests.harness.servers.etcd_process import run_etcd

ME = Principal("usr_bench")
COMMANDS = 500
"""Memories that are written together."""
MAX_GROWTH = 1.2


def fill_log(node: ManualNode, writer: Writer, clock: SkippingClock, database: Path, fillings: int) -> bool:
    """Fill the log and archive it, several times. Return whether etcd's database stops growing."""
    sizes = []
    for _ in range(fillings):
        while writer.log.tail.byte_count < node.tenants.settings.archive_bytes:  # type: ignore[attr-defined]
            writer.write(100)
        node.update()
        node.archiver.run()
        clock.skipped_seconds += 30  # A compaction is due.
        node.tenants.space.run()
        time.sleep(0.3)  # etcd compacts in the background.
        sizes.append(database.stat().st_size)
    print_line(f"size of etcd's database after each filling, in MB: {' '.join(f'{size / 1e6:.0f}' for size in sizes)}")
    growth = max(sizes[2:]) / sizes[2]
    print_line(
        f"  largest after the third: {growth:.2f}x (at most {MAX_GROWTH}x) {'ok' if growth <= MAX_GROWTH else 'OVER'}"
    )
    return growth <= MAX_GROWTH


def open_tenant(node: ManualNode, description: str) -> None:
    """Open the tenant, and print how soon it can be used."""
    started_at = time.monotonic()

    def report(name: str, result: object) -> None:
        assert isinstance(result, Receipt | QueryResult), result
        print_line(f"  {name}: {time.monotonic() - started_at:.1f} s")

    tenant = node.open()
    print_line(f"{description}, {tenant.position:,} records, time since the start:")
    report("first write", tenant.write_sync(Remember(text="one"), ME))
    report("first query", run(tenant, "MATCH (m:Memory) RETURN count(m)", {}, ME))
    while not tenant.wait_for_stores(5):
        node.update()
    report("first search", run(tenant, "SEARCH m:Memory MATCHES 'word1' RETURN m.text", {}, ME))
    node.registry.release("t")
    node.registry.close()


def measure_log(fillings: int, memories: int) -> bool:
    """Print all figures. Return whether the database of etcd stops growing."""
    settings, clock = ClusterSettings(archive_bytes=2_000_000), SkippingClock()
    with temporary_directory() as folder, run_etcd(folder) as etcd:
        client = EtcdClient(etcd.endpoints)
        node = ManualNode("a", folder, client, clock, settings)
        writer = Writer.open(node, "t", folder / "copy")
        is_flat = fill_log(node, writer, clock, folder / "m0/member/snap/db", fillings)
        while writer.log.journal.position < memories:
            writer.write(COMMANDS)
            node.update()
            node.archiver.run()
        writer.log.close()
        node.membership.leave()
        successor = ManualNode("b", folder, client, clock, settings)
        open_tenant(successor, "takeover without files")
        open_tenant(successor, "the same node again")
        client.close()
    return is_flat
