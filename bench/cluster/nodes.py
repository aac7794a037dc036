"""Real nodes with three members of etcd: how long writes pause when something fails or moves, how much longer a request
takes by way of another node, and how soon a revoked key is refused."""

import asyncio
import os
import signal
import statistics
import time
from collections.abc import AsyncIterator, Awaitable, Callable
from contextlib import asynccontextmanager
from pathlib import Path
from typing import Any

import httpx

from bench.harness.measure import print_line, temporary_directory
from tests.harness.servers.etcd_process import EtcdCluster, find_owner, run_etcd
from tests.harness.servers.server_process import ServerProcess

REMEMBER = """mutation ($text: String!) {
  remember(input: {text: $text, idempotencyKey: $text}) { __typename ... on Error { message } }
}"""
CHANGE_NODE = """mutation ($name: String!, $action: ClusterNodeAction!) {
  changeClusterNode(input: {name: $name, action: $action}) { __typename }
}"""
CREATE_KEY = """mutation { createKey(input: {name: "bot", principal: "bot", role: MEMBER}) {
        ... on KeyPayload { secret key { id } } } }"""
REVOKE_KEY = "mutation ($id: ID!) { revokeKey(input: {id: $id}) { __typename } }"
DRAINS = 20
ELECTIONS = 9
"""The members of etcd wait for a random time of 1 to 2 s before they elect another leader."""
REQUESTS = 300


class Requests:
    """Requests to a cluster, and the time that writes took."""

    def __init__(self, http: httpx.AsyncClient) -> None:
        self._http = http
        self.durations: list[float] = []

    async def execute(self, server: ServerProcess, query: str, /, **variables: object) -> dict[str, Any]:
        headers = {"x-memql-node": "local"} if query == CHANGE_NODE else {}
        response = await self._http.post(server.url, json={"query": query, "variables": variables}, headers=headers)
        body: dict[str, Any] = response.json()
        if "errors" in body:
            assert body["errors"][0]["extensions"]["code"] == "OUTCOME_UNKNOWN", body
            return await self.execute(server, query, **variables)  # It has an idempotency key.
        return dict(body["data"])

    @asynccontextmanager
    async def writing(self, servers: list[ServerProcess]) -> AsyncIterator[None]:
        """Write by way of each of these servers during the block."""
        self.durations, is_ended = [], False

        async def write(server: ServerProcess) -> None:
            while not is_ended:
                started_at = time.monotonic()
                text, result = f"{server.port} {started_at}", {"__typename": "Unavailable"}
                while result["__typename"] == "Unavailable":
                    result = (await self.execute(server, REMEMBER, text=text))["remember"]
                assert result["__typename"] == "RememberPayload", result
                self.durations.append(time.monotonic() - started_at)
                await asyncio.sleep(0.01)

        tasks = [asyncio.create_task(write(server)) for server in servers]
        await asyncio.sleep(0.5)
        yield
        is_ended = True
        await asyncio.gather(*tasks)


async def measure_way(requests: Requests, servers: list[ServerProcess]) -> None:
    """Compare a small query to the owner with the same one by way of another node."""
    owner = await asyncio.to_thread(find_owner, servers)
    other = next(server for server in servers if server is not owner)
    milliseconds: dict[ServerProcess, list[float]] = {owner: [], other: []}
    for _ in range(REQUESTS):
        for server, times in milliseconds.items():
            started_at = time.monotonic()
            await requests.execute(server, "{ memories(first: 1) { nodes { text } } }")
            times.append((time.monotonic() - started_at) * 1_000)
    direct, forwarded = (statistics.median(times) for times in milliseconds.values())
    print_line(f"small query: {direct:.1f} ms, by way of another node {forwarded:.1f} ms (goal: at most 3 ms more)")


async def measure_drains(requests: Requests, servers: list[ServerProcess]) -> None:
    """Move a tenant again and again while it is written by way of all nodes. A node that gets its first tenant
    loads the libraries of the stores, so the first moves are reported separately."""
    pauses = []
    for _ in range(len(servers) + DRAINS):
        owner = await asyncio.to_thread(find_owner, servers)
        async with requests.writing(servers):
            await requests.execute(owner, CHANGE_NODE, name=owner.data.name, action="DRAIN")
            await asyncio.to_thread(find_owner, [server for server in servers if server is not owner])
            await asyncio.sleep(0.2)
        pauses.append(max(requests.durations))
        await requests.execute(owner, CHANGE_NODE, name=owner.data.name, action="RESUME")
        await asyncio.sleep(0.5)
    print_line(f"first {len(servers)} drains: longest write {max(pauses[: len(servers)]) * 1_000:,.0f} ms")
    print_pauses(f"{DRAINS} further drains", pauses[len(servers) :], 0.2)


def print_pauses(name: str, pauses: list[float], goal: float) -> None:
    """Print the median and the worst of the longest writes of several trials, given in seconds. The goal is for the
    median: the worst trial depends on the random timeouts of an election, and on the load of the machine."""
    median = f"{statistics.median(pauses) * 1_000:,.0f} ms (goal: {goal * 1_000:,.0f} ms)"
    worst = f" in the median, {max(pauses) * 1_000:,.0f} ms in the worst trial" if len(pauses) > 1 else ""
    print_line(f"{name}: longest write {median}{worst}")


async def measure_revocation(requests: Requests, servers: list[ServerProcess]) -> None:
    key = (await requests.execute(servers[0], CREATE_KEY))["createKey"]
    headers = {"authorization": f"Bearer {key['secret']}"}
    body = {"query": "{ me { principal } }"}
    async with httpx.AsyncClient(headers=headers, timeout=30) as http:

        async def count_accepting() -> int:
            responses = await asyncio.gather(*(http.post(server.url, json=body) for server in servers))
            return [response.status_code for response in responses].count(200)

        assert await count_accepting() == len(servers)
        await requests.execute(servers[0], REVOKE_KEY, id=key["key"]["id"])
        started_at = time.monotonic()
        while await count_accepting():
            pass
    print_line(f"revoked key refused by all nodes after {time.monotonic() - started_at:.2f} s (goal: 1 s)")


async def measure_failures(requests: Requests, servers: list[ServerProcess], etcd: EtcdCluster, lease: int) -> None:
    owner = await asyncio.to_thread(find_owner, servers)
    remaining = [server for server in servers if server is not owner]
    async with requests.writing(remaining):
        await asyncio.to_thread(owner.kill)
        await asyncio.sleep(lease + 2)
    print_pauses(f"owner killed, lease of {lease} s", [max(requests.durations)], lease + 1)
    await asyncio.to_thread(owner.start)


async def measure_etcd(requests: Requests, servers: list[ServerProcess], etcd: EtcdCluster) -> None:
    pauses = []
    for _ in range(ELECTIONS):
        leader = find_leader(etcd)
        async with requests.writing(servers):
            etcd.kill(leader)
            await asyncio.sleep(4)
        pauses.append(max(requests.durations))
        etcd.restart(leader)
        await asyncio.sleep(2)
    print_pauses(f"leader of etcd killed {ELECTIONS} times", pauses, 2)
    leader = find_leader(etcd)
    async with requests.writing(servers):
        os.kill(etcd.processes[leader].pid, signal.SIGSTOP)
        await asyncio.sleep(12)
        os.kill(etcd.processes[leader].pid, signal.SIGCONT)
    print_pauses("leader of etcd paused for 12 s", [max(requests.durations)], 4)


def find_leader(etcd: EtcdCluster) -> int:
    """Return the number of the member that leads the others."""
    from server.cluster.etcd_client import EtcdClient

    client = EtcdClient(etcd.endpoints)
    try:
        return next(etcd.endpoints.index(member.address) for member in client.read_members() if member.is_leader)
    finally:
        client.close()


async def _run(folder: Path, lease: int, etcd: EtcdCluster, measure: Callable[..., Awaitable[None]]) -> None:
    servers = etcd.create_nodes(folder, 3, **{"cluster.lease_seconds": lease, "cluster.name": f"lease-{lease}"})
    try:
        for server in servers:
            await asyncio.to_thread(server.start)
        async with httpx.AsyncClient(timeout=30, trust_env=False) as http:
            requests = Requests(http)
            await requests.execute(servers[0], REMEMBER, text="one")
            await asyncio.sleep(2)
            await measure(requests, servers, etcd)
    finally:
        for server in servers:
            await asyncio.to_thread(server.kill)


async def _measure_most(requests: Requests, servers: list[ServerProcess], etcd: EtcdCluster) -> None:
    await measure_way(requests, servers)
    await measure_revocation(requests, servers)
    await measure_drains(requests, servers)
    await measure_failures(requests, servers, etcd, 2)
    await asyncio.sleep(2)
    await measure_etcd(requests, servers, etcd)


async def _measure_long_lease(requests: Requests, servers: list[ServerProcess], etcd: EtcdCluster) -> None:
    await measure_failures(requests, servers, etcd, 5)


def measure_nodes() -> None:
    """Print all figures."""
    with temporary_directory() as folder, run_etcd(folder, 3) as etcd:
        for lease, measure in ((2, _measure_most), (5, _measure_long_lease)):
            (folder / str(lease)).mkdir()
            asyncio.run(_run(folder / str(lease), lease, etcd, measure))
