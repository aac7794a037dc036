"""Members of a real etcd, each in a process of its own, and the nodes of a cluster that uses them."""

import signal
import ssl
import subprocess
import time
from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager, suppress
from pathlib import Path
from typing import Any

import httpx
import pytest

from server.auth.credential_database import SECRET_BYTES, SECRET_FILE
from tests.harness.servers.free_ports import find_free_ports
from tests.harness.servers.server_process import ServerProcess
from tests.harness.waiting import MAX_SECONDS

requires_etcd = pytest.mark.needs_program("etcd", "apt-get install etcd-server")
CURRENT_ETCD = "etcd-current"
"""The name on PATH of a release that reserves compaction for the role root: 3.5.28, 3.6.9, or later."""
requires_current_etcd = pytest.mark.needs_program(CURRENT_ETCD, "see .ci/install-servers")


class EtcdCluster:
    """An etcd with some members on this machine. `endpoints` are the addresses for clients."""

    def __init__(
        self, directory: Path, size: int, options: Sequence[str] = (), peer_ports: Mapping[int, int] | None = None,
        program: str = "etcd",
    ) -> None:  # fmt: skip
        """`options` are further ones for each member. With a certificate, they serve clients by TLS. `peer_ports` maps
        the port at which the others reach each member to the one on which it listens: a proxy is in between."""
        scheme = "https" if "--cert-file" in options else "http"
        ports = find_free_ports(2 * size)
        self.endpoints = [f"127.0.0.1:{port}" for port in ports[:size]]
        peers = [
            (f"http://127.0.0.1:{port}", f"http://127.0.0.1:{own_port}")
            for port, own_port in (peer_ports or {port: port for port in ports[size:]}).items()
        ]
        initial_cluster = ",".join(f"m{number}={peer}" for number, (peer, _) in enumerate(peers))
        self._commands = [
            [
                program, "--name", f"m{number}", "--data-dir", str(directory / f"m{number}"), "--log-level", "error",
                "--listen-client-urls", f"{scheme}://{endpoint}", "--advertise-client-urls", f"{scheme}://{endpoint}",
                "--listen-peer-urls", own_peer, "--initial-advertise-peer-urls", peer,
                "--initial-cluster", initial_cluster, *options,
            ]
            for number, (endpoint, (peer, own_peer)) in enumerate(zip(self.endpoints, peers, strict=True))
        ]  # fmt: skip
        self._nodes: list[ServerProcess] = []
        self._log_path = directory / "etcd.log"
        self.processes = [self._start(number) for number in range(size)]

    def _start(self, number: int) -> subprocess.Popen[bytes]:
        with self._log_path.open("ab") as log:
            return subprocess.Popen(self._commands[number], stdout=log, stderr=log)

    def kill(self, number: int) -> None:
        self.processes[number].send_signal(signal.SIGKILL)
        self.processes[number].wait(MAX_SECONDS)

    def restart(self, number: int) -> None:
        self.processes[number] = self._start(number)

    def close(self) -> None:
        """End all members, and the nodes that still run."""
        for node in self._nodes:
            node.kill()
        for number in range(len(self.processes)):
            with suppress(ProcessLookupError):
                self.kill(number)

    def create_nodes(self, directory: Path, count: int, **settings: object) -> list[ServerProcess]:
        """Return so many nodes of a cluster, which are not started yet."""
        endpoints = ",".join(self.endpoints)
        nodes = [
            create_node(directory, f"node-{number + 1}", **{"cluster.etcd": endpoints, **settings})
            for number in range(count)
        ]
        self._nodes += nodes
        return nodes


def create_node(directory: Path, name: str, **settings: object) -> ServerProcess:
    """Return a node of a cluster, which is not started yet. All nodes in a directory have the same archive and the same
    secret for keys."""
    create_node_directory(directory / name)
    options = {"cluster.node": name, "cluster.archive": directory / "archive", **settings}
    return ServerProcess(directory / name, **options)


def create_node_directory(directory: Path) -> None:
    """Create the data directory of a new node."""
    directory.mkdir()
    (directory / SECRET_FILE).write_bytes(bytes(SECRET_BYTES))


def enable_authentication(endpoint: str, context: ssl.SSLContext) -> None:
    """Restrict the user `memql` of etcd to the keys of its cluster."""
    # The keys from /memql/ up to /memql0, in base64.
    permission = {"permType": "READWRITE", "key": "L21lbXFsLw==", "range_end": "L21lbXFsMA=="}
    requests: list[tuple[str, Mapping[str, object]]] = [
        ("user/add", {"name": "root", "password": "root"}),
        ("role/add", {"name": "root"}),
        ("user/grant", {"user": "root", "role": "root"}),
        ("user/add", {"name": "memql", "password": "unused"}),
        ("role/add", {"name": "memql"}),
        ("role/grant", {"name": "memql", "perm": permission}),
        ("user/grant", {"user": "memql", "role": "memql"}),
        ("enable", {}),
    ]
    with httpx.Client(verify=context, timeout=MAX_SECONDS, base_url=f"https://{endpoint}/v3/auth/") as http:
        for _ in range(600):
            try:
                if http.post("status", json={}).status_code != 503:
                    break
            except httpx.TransportError:
                pass
            time.sleep(0.05)
        for path, body in requests:
            assert http.post(path, json=body).status_code == 200, path


def has_tenant(server: ServerProcess) -> bool:
    """Return whether the node owns the tenant: it refuses requests that another node forwards to it, if it does not."""
    headers = {"x-memql-node": "owner"}
    response = httpx.post(server.url, json={"query": "{ position }"}, headers=headers, timeout=MAX_SECONDS)
    return response.status_code == 200


def find_owner(servers: list[ServerProcess]) -> ServerProcess:
    """Return the node that owns the tenant, as soon as there is one."""
    while not (owners := [server for server in servers if has_tenant(server)]):
        time.sleep(0.1)
    return owners[0]


@contextmanager
def run_etcd(directory: Path, size: int = 1, **options: Any) -> Iterator[EtcdCluster]:
    """Run an etcd while the block runs. It has a leader when the block starts. The options are those of
    `EtcdCluster`."""
    from server.cluster.etcd import EtcdError
    from server.cluster.etcd_client import EtcdClient

    cluster = EtcdCluster(directory, size, **options)
    client = EtcdClient(cluster.endpoints)
    try:
        for _ in range(300):
            try:
                client.transact((), ())
                break
            except EtcdError:
                time.sleep(0.05)
        else:
            raise TimeoutError("etcd has no leader")
        yield cluster
    finally:
        client.close()
        cluster.close()
