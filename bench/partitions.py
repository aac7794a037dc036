"""Measure how one partitioned tenant scales with the nodes of a cluster.

    python -m bench.partitions FILE [--nodes 1 2 4] [--share 0.35] [--seconds 40] [--partitions 4]

One machine has too few cores to give each node its own, so each is held to the same `--share` of a core: it is stopped
whenever it has used more. Its etcd and the clients run freely. Users chat without pause, as many for each node, and
send each request to any node. A turn is `context`, then `add`; `bench/harness/histories.py` names the data sets. In
the largest cluster, the node with the home is then killed. Linux only, and the machine must be quiet.
"""

import argparse
import asyncio
import os
import random
import signal
import statistics
import threading
import time
from collections.abc import Iterator, Sequence
from contextlib import AsyncExitStack, contextmanager, suppress
from itertools import cycle, islice
from pathlib import Path
from typing import NamedTuple

import httpx

import memql
from bench.harness.histories import read_histories
from bench.harness.measure import print_line, temporary_directory
from bench.harness.turns import Turn, list_turns
from memql.catalog.partitions import PartitionMap
from memql.client import AsyncDatabase, ClientError, Retries
from tests.harness.servers.etcd_process import run_etcd
from tests.harness.servers.server_process import ServerProcess

_TENANT, _USERS, _HISTORY_TURNS = "crowd", 48, 4
_USERS_PER_NODE = 4
"""Users who chat at the same time."""
_THROTTLE_SECONDS, _BURST_SECONDS = 0.02, 0.1
"""How often the processor time of a node is read, and for how long an idle one may save up its share."""
_SETTINGS = {"embedder": "auto", "fact_extractor": "auto", "embedding.threads": 1, "cluster.lease_seconds": 5}
_CREATE = "mutation ($input: CreateTenantInput!) { createTenant(input: $input) { __typename } }"


class Wait(NamedTuple):
    """When a user asked for a context, and the seconds until it came."""

    user: str
    started_at: float
    seconds: float


@contextmanager
def throttle(nodes: Sequence[ServerProcess], share: float) -> Iterator[None]:
    """Hold each node to a share of a core during the block."""
    is_ended = threading.Event()

    def hold(node: ServerProcess, pid: int) -> None:
        credit, used, last = 0.0, node.cpu_seconds, time.monotonic()
        with suppress(OSError, AssertionError):  # It was killed.
            while not is_ended.wait(_THROTTLE_SECONDS):
                now, total = time.monotonic(), node.cpu_seconds
                credit = min(credit + (now - last) * share - (total - used), _BURST_SECONDS * share)
                used, last = total, now
                os.kill(pid, signal.SIGSTOP if credit < 0 else signal.SIGCONT)
            os.kill(pid, signal.SIGCONT)

    threads = [threading.Thread(target=hold, args=(node, node.pid)) for node in nodes]
    for thread in threads:
        thread.start()
    try:
        yield
    finally:
        is_ended.set()
        for thread in threads:
            thread.join()


class Crowd:
    """The users of the tenant. `clients` has one for each node that takes requests."""

    def __init__(self, clients: Sequence[AsyncDatabase], turns: Iterator[Turn]) -> None:
        self.clients, self.users = list(clients), [f"user{number}" for number in range(_USERS)]
        self.waits: list[Wait] = []
        self._turns, self._random = turns, random.Random(1)

    async def load_histories(self) -> None:
        for name in self.users:
            user = self._random.choice(self.clients).user(name)
            await user.add([message for turn in islice(self._turns, _HISTORY_TURNS) for message in turn.messages])
            await user.context("What did we talk about?")

    async def take_turn(self, name: str) -> None:
        messages, started_at = next(self._turns).messages, time.monotonic()
        with suppress(ClientError):  # It counts as not done.
            await self._random.choice(self.clients).user(name).context(messages[0]["content"], conversation="new")
            seconds = time.monotonic() - started_at
            await self._random.choice(self.clients).user(name).add(messages, conversation="new")
            self.waits.append(Wait(name, started_at, seconds))

    async def chat_without_pause(self, concurrency: int, seconds: float) -> float:
        """Return the turns a second, counted until all their messages are memories."""
        self.waits, started_at = [], time.monotonic()

        async def chat(users: Sequence[str]) -> None:
            while time.monotonic() < started_at + seconds:
                await self.take_turn(self._random.choice(users))

        await asyncio.gather(*(chat(self.users[first::concurrency]) for first in range(concurrency)))
        await self.clients[0].graphql("{ position(waitForMemories: true) }")
        return len(self.waits) / (time.monotonic() - started_at)

    async def offer_turns(self, rate: float, seconds: float) -> None:
        async def take_turn_later(delay: float) -> None:
            await asyncio.sleep(delay)
            await self.take_turn(self._random.choice(self.users))

        self.waits = []
        await asyncio.gather(*(take_turn_later(number / rate) for number in range(int(rate * seconds))))


def find_owners(node: ServerProcess) -> dict[str, str]:
    """Return the name of the node with each journal."""
    request = {"query": "{ cluster { tenants { name node } } }"}
    body = httpx.post(node.url, json=request, headers={"x-memql-node": "local"}, timeout=30, trust_env=False).json()
    return {each["name"]: each["node"] for each in body["data"]["cluster"]["tenants"]}


async def measure_kill(crowd: Crowd, nodes: Sequence[ServerProcess], partition_count: int, rate: float) -> None:
    """Kill the node with the home, and compare the waits of the users who live on other nodes."""
    owners, partitions = find_owners(nodes[0]), PartitionMap("", partition_count)
    index = next(index for index, node in enumerate(nodes) if node.data.name == owners[_TENANT])
    spared = {user for user in crowd.users if owners[f"{_TENANT}.{partitions.partition_of(user)}"] != owners[_TENANT]}
    del crowd.clients[index]  # As a load balancer would.
    medians = []
    for name in ("before", "while a node is replaced"):
        if medians:
            nodes[index].kill()
        await crowd.offer_turns(rate, 20)
        waits = sorted(wait.seconds * 1000 for wait in crowd.waits if wait.user in spared)
        medians.append(statistics.median(waits))
        slow_ms = waits[int(len(waits) * 0.95)]
        print_line(f"  contexts on other nodes, {name}: median {medians[-1]:.0f} ms, 95th percentile {slow_ms:.0f} ms")
    longest = max((wait.seconds for wait in crowd.waits if wait.user not in spared), default=0)
    print_line(f"  {medians[1] / medians[0]:.2f}x; users of the killed node waited up to {longest:.1f} s")


async def measure_cluster(node_count: int, turns: Sequence[Turn], options: argparse.Namespace) -> float:
    """Return the turns a second of so many nodes."""
    with temporary_directory() as directory, run_etcd(directory) as etcd:
        nodes = etcd.create_nodes(directory, node_count, **_SETTINGS)
        for node in nodes:
            node.start()
        nodes[0].execute(_CREATE, input={"name": _TENANT, "partitions": options.partitions})
        await asyncio.sleep(3)  # The shards move.
        async with AsyncExitStack() as stack:
            connections = (memql.connect_async(it.url, tenant=_TENANT, retries=Retries(max_retries=0)) for it in nodes)
            crowd = Crowd([await stack.enter_async_context(each) for each in connections], cycle(turns))
            await crowd.load_histories()
            await crowd.chat_without_pause(node_count, 5)
            with throttle(nodes, options.share):
                used = sum(node.cpu_seconds for node in nodes)
                rate = await crowd.chat_without_pause(_USERS_PER_NODE * node_count, options.seconds)
                cpu_ms = (sum(node.cpu_seconds for node in nodes) - used) * 1000 / len(crowd.waits)
                print_line(f"{node_count} nodes: {rate:.1f} turns a second, with {cpu_ms:.0f} ms of CPU each")
                if node_count == max(options.nodes) > 2:
                    await measure_kill(crowd, nodes, options.partitions, rate / 3)
        return rate


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("file", type=Path)
    parser.add_argument("--nodes", type=int, nargs="+", default=[1, 2, 4])
    parser.add_argument("--share", type=float, default=0.35, help="of a core, for each node")
    parser.add_argument("--seconds", type=float, default=40)
    parser.add_argument("--partitions", type=int, default=4)
    options = parser.parse_args()
    turns = list(list_turns(read_histories(options.file)))
    random.Random(1).shuffle(turns)
    rates = [asyncio.run(measure_cluster(count, turns, options)) for count in options.nodes]
    for count, rate in zip(options.nodes[1:], rates[1:], strict=True):
        print_line(f"{count} nodes against {options.nodes[0]}: {rate / rates[0]:.2f}x")


if __name__ == "__main__":
    main()
