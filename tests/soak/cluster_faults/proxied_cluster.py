"""Three nodes and three members of etcd, whose connections go through proxies that can fail."""

import asyncio
import os
import random
import shutil
import signal
import tempfile
from collections.abc import AsyncIterator, Iterator
from contextlib import asynccontextmanager, contextmanager, suppress
from itertools import chain
from pathlib import Path
from typing import TYPE_CHECKING

import httpx

from tests.harness.servers.etcd_process import (
    EtcdCluster,
    create_node,
    create_node_directory,
    run_etcd,
)
from tests.harness.servers.free_ports import find_free_ports
from tests.harness.servers.server_process import ServerProcess
from tests.harness.servers.tcp_proxy import TcpProxy

if TYPE_CHECKING:
    from server.cluster.etcd import Delete, Put
    from server.cluster.etcd_client import EtcdClient

LEASE_SECONDS = 3
ETCD_QUOTA = 64_000_000
"""What the nodes regard as the limit of etcd's database. That of etcd is higher: free pages count towards it, too."""
NODES = MEMBERS = 3


class ProxiedNode:
    """A node, the proxies through which it reaches each member of etcd, and the one through which others reach it."""

    def __init__(self, server: ServerProcess, etcd_links: list[TcpProxy], inbound_link: TcpProxy) -> None:
        self.name = server.data.name
        self.server = server
        self.etcd_links = etcd_links
        self.inbound_link = inbound_link
        self.is_started = False

    async def start(self) -> None:
        for attempts_left in (2, 1, 0):
            try:
                await asyncio.to_thread(self.server.start)
                break
            except AssertionError:  # etcd did not respond in time.
                if not attempts_left:
                    raise
        self.inbound_link.target = self.server.port
        await self.inbound_link.listen()
        self.is_started = True

    async def stop(self) -> None:
        """Stop the node. It still responds while it hands over its tenants."""
        await asyncio.to_thread(self.server.stop)
        self.is_started = False
        self.inbound_link.refuse()

    async def kill(self) -> None:
        """End the process as in a crash. Clients still try to use it."""
        await asyncio.to_thread(self.server.kill)
        self.inbound_link.refuse()

    def lose_disk(self) -> None:
        shutil.rmtree(self.server.data)
        create_node_directory(self.server.data)

    def pause(self) -> None:
        os.kill(self.server.pid, signal.SIGSTOP)

    def resume(self) -> None:
        if self.server.is_running:
            with suppress(ProcessLookupError):
                os.kill(self.server.pid, signal.SIGCONT)


class ProxiedCluster:
    """A running cluster. Create it with `run_cluster`."""

    def __init__(self, directory: Path, etcd: EtcdCluster, peer_links: list[TcpProxy], chance: random.Random) -> None:
        self.directory = directory
        self.etcd = etcd
        self.peer_links = peer_links
        """The proxies through which the other members reach each member of etcd."""
        self.random = chance
        self.nodes: list[ProxiedNode] = []
        self.tenants: list[str] = []
        """The journals that clients use."""
        self.guest: ProxiedNode
        """A node that joins now and then."""
        self._remaining_nodes: list[ProxiedNode] = []

    async def create_node(self, name: str) -> ProxiedNode:
        """Return a new node, which is not started yet."""
        etcd_links = [await TcpProxy.start(int(endpoint.rpartition(":")[2])) for endpoint in self.etcd.endpoints]
        inbound_link = await TcpProxy.start()
        settings = {
            "create_tenants": True,
            "cluster.etcd": ",".join(f"127.0.0.1:{link.port}" for link in etcd_links),
            "cluster.url": f"http://127.0.0.1:{inbound_link.port}",
            "cluster.lease_seconds": LEASE_SECONDS,
            "cluster.archive_bytes": 50_000,
            "cluster.archive_seconds": 5,
            "cluster.etcd_quota_bytes": ETCD_QUOTA,
        }
        server = create_node(self.directory, name, **settings)
        server.module = "tests.soak.cluster_faults.node"
        return ProxiedNode(server, etcd_links, inbound_link)

    async def bring_guest_back(self) -> None:
        """Start the guest again if it has been a node, without giving it tenants. A purge waits for a stopped node that
        has a replica."""
        if (self.guest.server.data / "tenants").exists():
            await self.administer("changeClusterNode", f'name: "{self.guest.name}", action: DRAIN')
            await self.guest.start()

    def choose_node(self) -> ProxiedNode:
        """Return a node, all of them equally often. So a short run also meets those that have tenants."""
        self._remaining_nodes = self._remaining_nodes or self.random.sample(self.nodes, len(self.nodes))
        return self._remaining_nodes.pop()

    def choose_url(self) -> str:
        """Return the URL of a node that clients should use."""
        return self.random.choice([node.server.url for node in self.nodes if node.is_started])

    async def find_leader(self) -> int:
        """Return the number of the member of etcd that leads the others."""
        with connect_to_etcd(self.etcd) as client:
            members = await asyncio.to_thread(client.read_members)
        leaders = [member.address for member in members if member.is_leader]
        return self.etcd.endpoints.index(leaders[0]) if leaders else 0

    async def change_etcd(self, operation: Put | Delete) -> None:
        """Change a key of etcd, as soon as that responds."""
        from server.cluster.etcd import EtcdError

        with connect_to_etcd(self.etcd) as client:
            for _ in range(100):
                with suppress(EtcdError):
                    await asyncio.to_thread(client.transact, (), (operation,))
                    return
                await asyncio.sleep(0.2)
        raise TimeoutError("etcd does not respond")

    async def administer(self, field: str, input_fields: str) -> None:
        """Send a mutation that changes the cluster to any node, until one accepts it."""
        mutation = f"mutation {{ {field}(input: {{{input_fields}}}) {{ __typename }} }}"
        async with httpx.AsyncClient(timeout=5, trust_env=False) as http:
            for _ in range(100):
                with suppress(httpx.HTTPError):
                    headers = {"x-memql-node": "local"}
                    response = await http.post(self.choose_url(), json={"query": mutation}, headers=headers)
                    if "Payload" in response.text:
                        return
                await asyncio.sleep(0.2)
        raise TimeoutError(f"no node accepts {mutation}")


@asynccontextmanager
async def run_cluster(chance: random.Random) -> AsyncIterator[ProxiedCluster]:
    """Run a cluster during the block."""
    peer_links = [await TcpProxy.start(port) for port in find_free_ports(MEMBERS)]
    with tempfile.TemporaryDirectory(ignore_cleanup_errors=True) as folder:
        directory = Path(folder)
        options = ["--quota-backend-bytes", str(4 * ETCD_QUOTA), "--snapshot-count", "5000"]
        etcd = run_etcd(directory, MEMBERS, options=options, peer_ports={link.port: link.target for link in peer_links})
        # Its members need the proxies to find a leader, so this loop has to run meanwhile.
        members = await asyncio.to_thread(etcd.__enter__)
        cluster = ProxiedCluster(directory, members, peer_links, chance)
        cluster.guest = await cluster.create_node("guest")
        try:
            for number in range(NODES):
                cluster.nodes.append(await cluster.create_node(f"node-{number + 1}"))
                await cluster.nodes[-1].start()
            yield cluster
        finally:
            nodes = [*cluster.nodes, cluster.guest]
            for node in nodes:
                node.resume()
                await node.kill()
            await asyncio.to_thread(etcd.__exit__, None, None, None)
            for link in (*peer_links, *chain.from_iterable((*node.etcd_links, node.inbound_link) for node in nodes)):
                await link.close()


@contextmanager
def connect_to_etcd(etcd: EtcdCluster) -> Iterator[EtcdClient]:
    """Provide a client that reaches etcd without the proxies."""
    from server.cluster.etcd_client import EtcdClient

    client = EtcdClient(etcd.endpoints)
    try:
        yield client
    finally:
        client.close()
