"""Acknowledged writes per second to several tenants at once: through the log of a cluster, to the journals of a single
machine, and bare transactions of etcd with the same conditions and as many bytes, one for each write.

Clients of a tenant are tasks of one event loop, as the requests of a server are. Each waits for its last write.
"""

import asyncio
import statistics
import time
from collections.abc import Callable, Sequence
from concurrent.futures import ThreadPoolExecutor
from itertools import count, product
from pathlib import Path

import uvloop

from bench.cluster.writer import Writer
from bench.harness.measure import print_line, temporary_directory
from engine.database.journal.recovery import JournalDamage, open_journal
from engine.environment import Environment
from engine.limits import Limits
from engine.runtime.clock import SystemClock
from server.cluster.etcd import Condition, Get, Put
from server.cluster.etcd_client import EtcdClient
from server.cluster.log.cluster_log import ClusterLog
from server.config.cluster_settings import ClusterSettings
from tests.harness.manual_node import KEYS, ManualNode
from tests.harness.servers.etcd_process import run_etcd

SECONDS = 0.7
ROUNDS = 11
WARM_UP_WRITES = 250
"""Writes to each tenant before it is measured. The write-ahead log of a new journal grows for that long."""
CLIENTS_UNDER_LOAD = 8
MIN_SHARE = 0.7
"""Of bare etcd's rate, under load. A single client waits for the journal and etcd in turn, which measures latency."""
CLOCK = SystemClock()


def measure_transaction_rate(transactions: Sequence[Callable[[], object]]) -> float:
    """Repeat each transaction in a thread of its own. Return how many ran in a second."""
    started_at = time.monotonic()

    def repeat(transaction: Callable[[], object]) -> int:
        runs = 0
        while time.monotonic() < started_at + SECONDS:
            transaction()
            runs += 1
        return runs

    with ThreadPoolExecutor(len(transactions)) as executor:
        return sum(executor.map(repeat, transactions)) / (time.monotonic() - started_at)


async def measure_write_rate(writers: Sequence[Writer]) -> float:
    """Write with each writer in a task of its own. Return how many writes were acknowledged in a second."""
    started_at = time.monotonic()

    async def repeat(writer: Writer) -> int:
        runs = 0
        while time.monotonic() < started_at + SECONDS:
            await writer.write_async()
            runs += 1
        return runs

    return sum(await asyncio.gather(*map(repeat, writers))) / (time.monotonic() - started_at)


def open_local_writer(directory: Path) -> Writer:
    directory.mkdir()
    journal = open_journal(directory, CLOCK)
    assert not isinstance(journal, JournalDamage), journal
    return Writer(*journal, Environment(CLOCK, Limits()))


def create_transaction(client: EtcdClient, value: bytes) -> Callable[[], object]:
    """Return a function that appends a value to a log of its own, by the transaction that a cluster uses."""
    uid, positions = CLOCK.entropy(16), count(1)
    prefix = b"/bare" + KEYS.log(uid)
    owner, mark = prefix + b"owner", prefix + b"mark"
    revision = client.transact((), (Put(owner, b""), Put(mark, b""))).revision
    last_batch = Condition(mark, revision)

    def append() -> None:
        nonlocal last_batch
        key = prefix + b"%016x" % next(positions)
        conditions = Condition(owner, revision, "changed"), Condition(mark, revision, "changed"), Condition(key, 0)
        result = client.transact((*conditions, last_batch), (Put(key, value),), (Get(owner), Get(key), Get(mark)))
        assert result.succeeded
        last_batch = Condition(key, result.revision)

    return append


def measure_writes() -> bool:
    """Print the figures for 1, 4 and 8 tenants, with one client each and with eight. The three kinds of writes take
    turns. Return whether the cluster is fast enough with eight."""
    is_fast = True
    with temporary_directory() as folder, run_etcd(folder, 3) as etcd:
        client = EtcdClient(etcd.endpoints, timeout_seconds=10)
        node = ManualNode("a", folder, client, CLOCK, ClusterSettings())
        print_line("acknowledged writes/s of memories with vectors")
        print_line("  clients each   tenants   bare etcd   cluster   share   single machine")
        for clients, size in product((1, CLIENTS_UNDER_LOAD), (1, 4, 8)):
            names = [f"t{clients}-{size}-{each}" for each in range(size)]
            writers = [Writer.open(node, name, folder / name) for name in names]
            local_writers = [open_local_writer(folder / f"local-{name}") for name in names]
            writers[0].write(1)
            assert isinstance(writers[0].log, ClusterLog)
            transactions = [create_transaction(client, bytes(writers[0].log.tail.byte_count)) for _ in names * clients]
            for writer, _ in product((*writers, *local_writers), range(WARM_UP_WRITES)):
                writer.write(1)
            rounds = []
            for _ in range(ROUNDS):
                node.update()
                write_rates = [uvloop.run(measure_write_rate(each * clients)) for each in (writers, local_writers)]
                rounds.append((measure_transaction_rate(transactions), *write_rates))
            bare, clustered, local = map(statistics.median, zip(*rounds, strict=True))
            share = statistics.median(rates[1] / rates[0] for rates in rounds)
            is_fast &= clients < CLIENTS_UNDER_LOAD or share >= MIN_SHARE
            print_line(f"  {clients:12} {size:9} {bare:11,.0f} {clustered:9,.0f} {share:7.2f} {local:16,.0f}")
            for writer in (*writers, *local_writers):
                writer.close()
        client.close()
    print_line(
        f"  with {CLIENTS_UNDER_LOAD} clients each, at least {MIN_SHARE} of bare etcd: {'ok' if is_fast else 'NO'}"
    )
    return is_fast
