"""Let the nodes of a cluster, its etcd, its archive and the connections between them fail, while clients use it.

    python -m tests.soak.cluster_faults [--seconds 60] [--seed 1] [--only 'node killed'] [--no-fence | --no-guard]
    python -m tests.soak.cluster_faults --partitions 4

No acknowledged write may be lost or doubled, no read may be older than a write that was acknowledged before it, and
subscriptions must send each memory once. Statements must keep their conditions (`shop.py`).

With `--no-fence`, nodes write without the condition that they are still the
owner. With `--no-guard`, they answer from data that may be outdated. The run must notice either, and return 1. It then
causes only the fault that reveals it.

With `--partitions`, users chat in one partitioned tenant, whose documents change and are erased. Afterwards its copies
must agree, no file may have an erased word, and a backup that was taken meanwhile must restore.
"""

import argparse
import asyncio
import os
import random
import sys
import time
from collections import Counter, defaultdict
from collections.abc import Mapping
from dataclasses import dataclass, field
from itertools import chain
from pathlib import Path
from statistics import median

from tests.soak.cluster_faults.clients import REFUSALS, TENANTS, Clients
from tests.soak.cluster_faults.faults import FAULTS
from tests.soak.cluster_faults.node import BROKEN_RULE
from tests.soak.cluster_faults.partition_files import (
    check_backup,
    copy_archive,
    find_erased_words,
    list_differing_copies,
)
from tests.soak.cluster_faults.partitioned import TENANT, PartitionedClients
from tests.soak.cluster_faults.proxied_cluster import LEASE_SECONDS, ProxiedCluster, run_cluster

REVEALING_FAULTS = {"fence": "node paused", "guard": "node cut off from etcd"}
"""The faults after which a node without that rule breaks a promise."""
MAX_FAULT_SECONDS = 2 * LEASE_SECONDS
FINAL_SECONDS = 300
"""Time after the last fault in which all clients must finish, and the files are checked, also on a busy machine."""


@dataclass
class FaultStatistics:
    """What clients noticed of one kind of fault."""

    pauses: list[float] = field(default_factory=list)
    """Longest time that a tenant acknowledged no write, in seconds, for each time that the fault occurred."""
    codes: Counter[str] = field(default_factory=Counter)


async def cause_faults(
    cluster: ProxiedCluster, clients: Clients | PartitionedClients, names: list[str], seconds: float,
    min_fault_seconds: float,
) -> Mapping[str, FaultStatistics]:  # fmt: skip
    """Cause one fault after another, all of them equally often."""
    statistics, end = defaultdict[str, FaultStatistics](FaultStatistics), time.monotonic() + seconds
    remaining_names: list[str] = []
    while time.monotonic() < end:
        if not remaining_names:
            remaining_names = cluster.random.sample(names, len(names))
        name = remaining_names.pop()
        codes, started_at = Counter(clients.codes), time.monotonic()
        async with FAULTS[name](cluster):
            await asyncio.sleep(cluster.random.uniform(min_fault_seconds, MAX_FAULT_SECONDS))
        await asyncio.sleep(2)
        statistics[name].pauses.append(clients.find_longest_pause(started_at))
        statistics[name].codes += clients.codes - codes
        print(
            f"{name}: {statistics[name].pauses[-1]:.1f} s, {dict(clients.codes - codes)}", file=sys.stderr, flush=True
        )
    return statistics


def print_statistics(statistics: Mapping[str, FaultStatistics]) -> None:
    """Print a row for each kind of fault. An unknown write is resolved when its repetition finds it."""
    print(f"{'':24} times  pause p50   max   unknown  resolved  refused")
    for name in FAULTS:
        if name in statistics:
            pauses, codes = statistics[name].pauses, statistics[name].codes
            refused = sum(codes[code] for code in REFUSALS)
            unknown = codes.total() - refused - codes["repeated"]
            print(
                f"{name:24} {len(pauses):5} {median(pauses):8.1f} s {max(pauses):4.1f} s"
                f" {unknown:9} {codes['repeated']:9} {refused:8}"
            )


async def find_violations(clients: Clients) -> bool:
    """Compare what clients were told with what the cluster has. Return whether it broke a promise."""
    acknowledged, results = 0, Counter[str]()
    for tenant, history in clients.histories.items():
        texts = await clients.read_texts(tenant)
        await clients.wait_for_subscriptions(tenant, texts)
        acknowledged += len(history.acknowledged)
        results["lost"] += len(history.acknowledged - texts.keys())
        for text in (text for text, count in texts.items() if count > 1):
            results["doubled"] += 1
            print(f"{text} of {tenant} was written {texts[text]} times", file=sys.stderr)
        results["refused, but written"] += len(history.refused & texts.keys())
        results["missing in subscriptions"] += len(texts.keys() - history.received.keys())
        results["doubled in subscriptions"] += sum(count > 1 for count in history.received.values())
    print(
        f"acknowledged {acknowledged:,} lost {results['lost']} doubled {results['doubled']} stale {clients.stale_count}"
        f" streams: lost {results['missing in subscriptions']} doubled {results['doubled in subscriptions']}"
    )
    if results["refused, but written"]:
        print(f"refused, but written: {results['refused, but written']}")
    has_broken_conditions = await clients.shop.find_violations()
    return bool(results.total() or clients.stale_count) or has_broken_conditions


async def back_up_later(cluster: ProxiedCluster, seconds: float) -> Path:
    await asyncio.sleep(seconds)
    return await asyncio.to_thread(copy_archive, cluster)


async def find_partition_violations(cluster: ProxiedCluster, clients: PartitionedClients, backup: Path) -> bool:
    await cluster.bring_guest_back()
    is_broken = await clients.find_violations()
    differing_ids = await list_differing_copies(cluster)
    files = find_erased_words(cluster, chain.from_iterable(clients.erasures.values()))
    print(f"copies that differ {len(differing_ids)} files with erased words {len(files)}", *differing_ids, *files)
    is_restored = await asyncio.to_thread(check_backup, backup, clients.acknowledged)
    return is_broken or bool(differing_ids or files) or not is_restored


async def create_clients(cluster: ProxiedCluster, options: argparse.Namespace) -> Clients | PartitionedClients:
    if not options.partitions:
        cluster.tenants = list(TENANTS)
        return Clients(cluster.choose_url, random.Random(options.seed))
    await cluster.administer("createTenant", f'name: "{TENANT}", partitions: {options.partitions}')
    cluster.tenants = [TENANT, *(f"{TENANT}.{number}" for number in range(options.partitions))]
    return PartitionedClients(cluster.choose_url, random.Random(options.seed), options.partitions)


async def run(options: argparse.Namespace) -> int:
    names = options.only or list(FAULTS)
    # A broken rule shows only after another node has taken over.
    min_fault_seconds = MAX_FAULT_SECONDS if options.broken_rule else LEASE_SECONDS / 2
    async with run_cluster(random.Random(options.seed)) as cluster:
        clients = await create_clients(cluster, options)
        await clients.start()
        backup = asyncio.create_task(back_up_later(cluster, options.seconds * 0.7)) if options.partitions else None
        try:
            print_statistics(await cause_faults(cluster, clients, names, options.seconds, min_fault_seconds))
            async with asyncio.timeout(FINAL_SECONDS):
                await clients.stop()
                if isinstance(clients, Clients):
                    is_broken = await find_violations(clients)
                else:
                    assert backup
                    is_broken = await find_partition_violations(cluster, clients, await backup)
        except TimeoutError:
            print("the clients can't finish")
            is_broken = True
        finally:
            failures = await clients.close()
    for failure in failures:
        print(f"a client has failed: {failure!r}")
    return int(is_broken or bool(failures))


def main() -> int:
    parser = argparse.ArgumentParser(description="Let a cluster fail while clients use it.")
    parser.add_argument("--seconds", type=float, default=60)
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--only", action="append", choices=FAULTS, help="cause only this fault; may be repeated")
    parser.add_argument("--partitions", type=int, help="use one tenant with so many partitions")
    rules = parser.add_mutually_exclusive_group()
    for rule in ("fence", "guard"):
        rules.add_argument(f"--no-{rule}", dest="broken_rule", action="store_const", const=rule)
    options = parser.parse_args()
    if options.broken_rule:
        options.only = options.only or [REVEALING_FAULTS[options.broken_rule]]
        os.environ[BROKEN_RULE] = options.broken_rule
    return asyncio.run(run(options))


if __name__ == "__main__":
    sys.exit(main())
