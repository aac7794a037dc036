"""Compare a server with several processes with one that has a single process, while two tenants are busy.

The requests of each tenant come over connections of their own.
"""

import asyncio
import os
import time
from collections.abc import Mapping, Sequence
from contextlib import ExitStack
from pathlib import Path

import numpy as np

from bench.harness.clients import HttpClient
from bench.harness.load import encode_request, measure_throughput
from bench.harness.measure import print_line, random_text, temporary_directory
from tests.harness.servers.server_process import ServerProcess

TENANTS, MEMORIES, CONNECTIONS = ("a", "b"), 3_000, 8
MIN_FACTOR = 1.5
"""Least factor by which two processes must be faster."""
ROUNDS = 3
_IDLE_CORES, _MAX_IDLE_SECONDS = 0.15, 10
"""Load of a machine on which the servers have finished their background work, and how long to wait for that."""
REMEMBER = "mutation ($text: String!) { remember(input: {text: $text}) { __typename } }"
REMEMBER_MANY = "mutation ($writes: [WriteInput!]!) { writeBatch(input: {writes: $writes}) { __typename } }"
READ = "{ memories(first: 20) { nodes { id text author importance } } }"
SEARCH = "query ($text: String!) { search(input: {text: $text}) { edges { score node { id } } } }"


def create_requests(rng: np.random.Generator) -> Mapping[str, Mapping[str, Sequence[bytes]]]:
    """Return the requests of each tenant, by what they do."""

    def encode(query: str, word_count: int) -> Mapping[str, Sequence[bytes]]:
        return {
            tenant: [encode_request(tenant, query, text=random_text(rng, word_count)) for _ in range(200)]
            for tenant in TENANTS
        }

    reads = {tenant: [encode_request(tenant, READ)] for tenant in TENANTS}
    searches, writes = encode(SEARCH, 4), encode(REMEMBER, 16)
    mixed = {
        tenant: [
            request
            for search, write in zip(searches[tenant], writes[tenant], strict=True)
            for request in (*reads[tenant], search, *reads[tenant], write)
        ]
        for tenant in TENANTS
    }
    return {"reads of 20 memories": reads, "searches": searches, "writes": writes, "all of them in turn": mixed}


async def fill_tenants(server: ServerProcess, rng: np.random.Generator, tenants: Sequence[str] = TENANTS) -> None:
    for tenant in tenants:
        client = HttpClient("127.0.0.1", server.port, {"x-memql-tenant": tenant})
        for _ in range(MEMORIES // 500):
            await client.execute(REMEMBER_MANY, writes=[{"remember": {"text": random_text(rng)}} for _ in range(500)])
        await client.execute(SEARCH, text="word1")  # waits for the text index
        client.close()


def read_busy_seconds() -> float:
    """Return the CPU time of all processes of this machine so far."""
    user, nice, system, _, _, irq, soft_irq = map(int, Path("/proc/stat").read_text("ascii").split()[1:8])
    return (user + nice + system + irq + soft_irq) / os.sysconf("SC_CLK_TCK")


def wait_until_idle() -> None:
    """Wait until the stores of a server have what it has written. Their work would slow down the other server."""
    deadline = time.monotonic() + _MAX_IDLE_SECONDS
    while time.monotonic() < deadline:
        busy_seconds = read_busy_seconds()
        time.sleep(0.5)
        if read_busy_seconds() - busy_seconds < _IDLE_CORES * 0.5:
            return


def measure_processes(count: int, seconds: float = 6.0) -> bool:
    """Print the throughput of both servers, and return whether that of the one with `count` processes is as high as it
    has to be."""
    rng, is_sufficient = np.random.default_rng(7), True
    with temporary_directory() as folder, ExitStack() as stack:
        servers = []
        for processes in (1, count):
            settings = {"processes": processes, "create_tenants": True, "requests.cost_per_minute": 0}
            server = ServerProcess(folder / str(processes), **settings)
            server.start()
            stack.callback(server.stop)
            asyncio.run(fill_tenants(server, rng))
            servers.append(server)
        print_line(f"requests per second of two busy tenants, with 1 process and with {count}:")
        for name, requests in create_requests(rng).items():
            # Both servers take turns, so that other work on the machine affects both.
            totals, cores = [0, 0], [0.0, 0.0]
            for _ in range(ROUNDS):
                for index, server in enumerate(servers):
                    wait_until_idle()
                    busy_seconds = read_busy_seconds()
                    totals[index] += measure_throughput([server.port], requests, CONNECTIONS, seconds / ROUNDS).total()
                    cores[index] += (read_busy_seconds() - busy_seconds) / seconds
            factor = totals[1] / totals[0]
            is_sufficient &= factor >= MIN_FACTOR
            status = "ok" if factor >= MIN_FACTOR else "UNDER"
            rates = " and ".join(f"{total / seconds:,.0f}" for total in totals)
            load = "busy cores: {:.1f} and {:.1f}".format(*cores)
            print_line(f"  {name}: {rates} = {factor:.2f}x (at least {MIN_FACTOR}x) {status}; {load}")
    return is_sufficient
