"""The faults of a cluster. Each lasts as long as its block."""

import asyncio
import resource
import shutil
import signal
from collections.abc import AsyncIterator, Callable
from contextlib import AbstractAsyncContextManager, asynccontextmanager

from tests.soak.cluster_faults.node import SLOW_ARCHIVE_FILE
from tests.soak.cluster_faults.proxied_cluster import ETCD_QUOTA, LEASE_SECONDS, ProxiedCluster

Fault = Callable[[ProxiedCluster], AbstractAsyncContextManager[None]]

# Nodes


@asynccontextmanager
async def kill_node(cluster: ProxiedCluster) -> AsyncIterator[None]:
    node = cluster.choose_node()
    await node.kill()
    yield
    await node.start()


@asynccontextmanager
async def destroy_node(cluster: ProxiedCluster) -> AsyncIterator[None]:
    """A node loses its disk."""
    node = cluster.choose_node()
    await node.kill()
    node.lose_disk()
    yield
    await asyncio.sleep(LEASE_SECONDS + 1)  # Until then, another node seems to have its name.
    await node.start()


@asynccontextmanager
async def pause_node(cluster: ProxiedCluster) -> AsyncIterator[None]:
    node = cluster.choose_node()
    node.pause()
    yield
    node.resume()


@asynccontextmanager
async def restart_node(cluster: ProxiedCluster) -> AsyncIterator[None]:
    node = cluster.choose_node()
    await node.stop()
    yield
    await node.start()


@asynccontextmanager
async def drain_node(cluster: ProxiedCluster) -> AsyncIterator[None]:
    node = cluster.choose_node()
    await cluster.administer("changeClusterNode", f'name: "{node.name}", action: DRAIN')
    yield
    await cluster.administer("changeClusterNode", f'name: "{node.name}", action: RESUME')


@asynccontextmanager
async def move_tenant(cluster: ProxiedCluster) -> AsyncIterator[None]:
    tenant = cluster.random.choice(cluster.tenants)
    await cluster.administer("moveTenant", f'name: "{tenant}", node: "{cluster.choose_node().name}"')
    yield
    await cluster.administer("moveTenant", f'name: "{tenant}"')


@asynccontextmanager
async def add_node(cluster: ProxiedCluster) -> AsyncIterator[None]:
    """Another node gets its share of the tenants, and leaves again."""
    await cluster.guest.start()
    yield
    await cluster.guest.stop()


@asynccontextmanager
async def fill_disk(cluster: ProxiedCluster) -> AsyncIterator[None]:
    """A node can't write to any file."""
    pid = cluster.choose_node().server.pid
    _, maximum = resource.prlimit(pid, resource.RLIMIT_FSIZE)
    resource.prlimit(pid, resource.RLIMIT_FSIZE, (0, maximum))
    yield
    resource.prlimit(pid, resource.RLIMIT_FSIZE, (maximum, maximum))


# Connections


@asynccontextmanager
async def cut_node_off_from_etcd(cluster: ProxiedCluster) -> AsyncIterator[None]:
    links = cluster.choose_node().etcd_links
    for link in links:
        link.cut()
    yield
    for link in links:
        link.restore()


@asynccontextmanager
async def lose_responses_of_etcd(cluster: ProxiedCluster) -> AsyncIterator[None]:
    """etcd gets the requests of a node, which gets no response."""
    links = cluster.choose_node().etcd_links
    for link in links:
        link.responses.cut()
    yield
    for link in links:
        link.restore()


@asynccontextmanager
async def cut_node_off_from_nodes(cluster: ProxiedCluster) -> AsyncIterator[None]:
    link = cluster.choose_node().inbound_link
    link.cut()
    yield
    link.restore()


@asynccontextmanager
async def delay_all_links(cluster: ProxiedCluster) -> AsyncIterator[None]:
    links = [link for node in cluster.nodes for link in (*node.etcd_links, node.inbound_link)]
    for link in links:
        link.delay(cluster.random.uniform(0.005, 0.1))
    yield
    for link in links:
        link.restore()


# etcd


@asynccontextmanager
async def kill_etcd_leader(cluster: ProxiedCluster) -> AsyncIterator[None]:
    leader = await cluster.find_leader()
    cluster.etcd.kill(leader)
    yield
    cluster.etcd.restart(leader)


@asynccontextmanager
async def pause_etcd_leader(cluster: ProxiedCluster) -> AsyncIterator[None]:
    process = cluster.etcd.processes[await cluster.find_leader()]
    process.send_signal(signal.SIGSTOP)
    yield
    process.send_signal(signal.SIGCONT)


@asynccontextmanager
async def kill_etcd_member(cluster: ProxiedCluster) -> AsyncIterator[None]:
    member = cluster.random.randrange(len(cluster.etcd.processes))
    cluster.etcd.kill(member)
    yield
    cluster.etcd.restart(member)


@asynccontextmanager
async def cut_etcd_member_off(cluster: ProxiedCluster) -> AsyncIterator[None]:
    """The other members can't reach one of them."""
    link = cluster.random.choice(cluster.peer_links)
    link.cut()
    yield
    link.restore()


@asynccontextmanager
async def kill_etcd_majority(cluster: ProxiedCluster) -> AsyncIterator[None]:
    """For ten seconds."""
    members = cluster.random.sample(range(len(cluster.etcd.processes)), 2)
    for member in members:
        cluster.etcd.kill(member)
    await asyncio.sleep(10)
    for member in members:
        cluster.etcd.restart(member)
    yield


@asynccontextmanager
async def fill_etcd(cluster: ProxiedCluster) -> AsyncIterator[None]:
    """Something else uses most of etcd's space."""
    from server.cluster.etcd import Delete, Put, prefix_end

    for number in range(int(ETCD_QUOTA * 0.7 / 1_000_000)):
        await cluster.change_etcd(Put(b"other/%d" % number, bytes(1_000_000)))
    yield
    await cluster.change_etcd(Delete(b"other/", prefix_end(b"other/")))


# The archive


@asynccontextmanager
async def unmount_archive(cluster: ProxiedCluster) -> AsyncIterator[None]:
    archive = cluster.directory / "archive"
    unmounted = archive.with_name("unmounted")
    archive.rename(unmounted)
    yield
    shutil.rmtree(archive, ignore_errors=True)  # A node may have created it meanwhile.
    unmounted.rename(archive)


@asynccontextmanager
async def slow_archive_down(cluster: ProxiedCluster) -> AsyncIterator[None]:
    file = cluster.directory / SLOW_ARCHIVE_FILE
    file.touch()
    yield
    file.unlink()


FAULTS: dict[str, Fault] = {
    "node killed": kill_node,
    "node killed, disk lost": destroy_node,
    "node paused": pause_node,
    "node restarted": restart_node,
    "node drained": drain_node,
    "tenant moved": move_tenant,
    "node added": add_node,
    "node's disk full": fill_disk,
    "node cut off from etcd": cut_node_off_from_etcd,
    "etcd's responses lost": lose_responses_of_etcd,
    "node cut off from nodes": cut_node_off_from_nodes,
    "all links slow": delay_all_links,
    "etcd leader killed": kill_etcd_leader,
    "etcd leader paused": pause_etcd_leader,
    "etcd member killed": kill_etcd_member,
    "etcd member cut off": cut_etcd_member_off,
    "etcd without majority": kill_etcd_majority,
    "etcd almost full": fill_etcd,
    "archive missing": unmount_archive,
    "archive slow": slow_archive_down,
}
