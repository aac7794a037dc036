"""What a real etcd refuses until an operator acts: requests without a permission, and writes when it is full."""

import socket
import ssl
from contextlib import closing, suppress

import httpx
import pytest

from engine.runtime.clock import SystemClock
from server.cluster.etcd import EtcdDeniedError, EtcdFullError, Get, Put
from server.cluster.etcd_client import EtcdClient
from server.cluster.secure_connections import connect_to_etcd
from server.config.cluster_settings import ClusterSettings
from tests.cluster.etcd_twin import EtcdTwin
from tests.harness.manual_node import ManualNode
from tests.harness.servers.certificates import Authority
from tests.harness.servers.etcd_process import (
    CURRENT_ETCD,
    EtcdCluster,
    enable_authentication,
    requires_current_etcd,
    requires_etcd,
    run_etcd,
)
from tests.harness.servers.forked_process import shared_fork_server
from tests.harness.waiting import MAX_SECONDS, wait_until

PROBLEMS = "{ cluster { problems { message hint } } }"
REMEMBER = 'mutation { remember(input: {text: "tea"}) { __typename ... on Error { problems { code } } } }'


def post(node, query):
    return httpx.post(node.url, json={"query": query}, timeout=MAX_SECONDS).json()


def read_problems(node) -> str:
    problems = post(node, PROBLEMS)["data"]["cluster"]["problems"]
    return "\n".join(f"{problem['message']}: {problem['hint']}" for problem in problems)


class RestrictedEtcd:
    """An etcd with authentication, whose user `memql` may read and write the prefix /memql/ and nothing else."""

    def __init__(self, directory, program) -> None:
        self._authority = Authority(directory)
        certificate, key = self._authority.issue("")
        options = ["--cert-file", str(certificate), "--key-file", str(key), "--client-cert-auth"]
        self.cluster = EtcdCluster(
            directory, 1, [*options, "--trusted-ca-file", str(self._authority.file)], program=program
        )
        self._context = ssl.create_default_context(cafile=self._authority.file)
        self._context.load_cert_chain(certificate, key)

    def enable_authentication(self) -> None:
        enable_authentication(self.cluster.endpoints[0], self._context)

    def settings(self, user: str) -> dict[str, object]:
        """Return the settings of a node that is this user."""
        certificate, key = self._authority.issue(user)
        return {
            "cluster.etcd": f"https://{self.cluster.endpoints[0]}", "cluster.certificate": certificate,
            "cluster.key": key, "cluster.certificate_authority": self._authority.file,
        }  # fmt: skip

    def connect(self, user: str) -> closing[EtcdClient]:
        settings = {name.removeprefix("cluster."): value for name, value in self.settings(user).items()}
        return closing(connect_to_etcd(ClusterSettings(**settings), SystemClock()))


@pytest.fixture
def restricted_etcd(request, tmp_path):
    etcd = RestrictedEtcd(tmp_path, getattr(request, "param", CURRENT_ETCD))
    with closing(etcd.cluster):
        etcd.enable_authentication()
        yield etcd


@requires_current_etcd
def test_missing_permission_to_compact_is_named(restricted_etcd, tmp_path) -> None:
    """From the start, and with both remedies of the manual. The node works meanwhile, and etcd is not called dead."""
    (node,) = restricted_etcd.cluster.create_nodes(tmp_path, 1, **restricted_etcd.settings("memql"))
    node.start()
    wait_until(lambda: "may not compact etcd (PERMISSION_DENIED)" in read_problems(node))
    assert post(node, REMEMBER)["data"]["remember"]["__typename"] == "RememberPayload"
    problems = read_problems(node)
    assert "role root" in problems
    assert "cluster.compact_etcd=false" in problems
    assert "does not respond" not in problems
    with restricted_etcd.connect("memql") as client:
        assert client.read_usage().revision > 1
        with pytest.raises(EtcdDeniedError):
            client.compact(1)
    with restricted_etcd.connect("root") as client:
        client.check_compaction()
        client.compact(client.read_usage().revision)
        (member,) = client.read_members()
        assert (member.is_compaction_denied, member.is_status_denied, member.database_size > 0) == (False, False, True)


@requires_etcd
@pytest.mark.parametrize("restricted_etcd", ["etcd"], indirect=True)
def test_node_without_access_to_its_keys_says_so(restricted_etcd, tmp_path) -> None:
    settings = restricted_etcd.settings("stranger") | {"cluster.archive": tmp_path / "archive", "embedder": "none"}
    options = [word for name, value in settings.items() for word in ("--set", f"{name}={value}")]
    with (tmp_path / "serve.log").open("w") as log:
        arguments = ["serve", "--port", "0", "--data", str(tmp_path / "node"), *options]
        process = shared_fork_server().start("server.cli", *arguments, stderr=log.fileno())
    assert process.wait(MAX_SECONDS) == 1
    output = (tmp_path / "serve.log").read_text()
    assert "ETCD_DENIED" in output
    assert "PERMISSION_DENIED" in output


@requires_etcd
def test_full_etcd_refuses_writes_at_once_until_it_is_repaired(tmp_path) -> None:
    """Something else has filled it. The status names the alarm, and the node recovers without a restart."""
    with run_etcd(tmp_path, options=["--quota-backend-bytes", "2000000"]) as etcd:
        (node,) = etcd.create_nodes(tmp_path, 1)
        node.start()
        assert post(node, REMEMBER)["data"]["remember"]["__typename"] == "RememberPayload"
        with closing(EtcdClient(etcd.endpoints, MAX_SECONDS)) as client:
            with suppress(EtcdFullError):
                for _ in range(1_000):
                    client.transact((), (Put(b"other", bytes(100_000)),))
            assert any(code in str(post(node, REMEMBER)) for code in ("OUTCOME_UNKNOWN", "LOG_FULL"))
            assert "alarm NOSPACE" in read_problems(node)
            wait_until(lambda: "LOG_FULL" in str(post(node, REMEMBER)))
            assert post(node, "{ memories { totalCount } }") == {"data": {"memories": {"totalCount": 1}}}
            revision = client.read_usage().revision
        with httpx.Client(base_url=f"http://{etcd.endpoints[0]}/v3/", timeout=MAX_SECONDS) as http:
            http.post("kv/compaction", json={"revision": revision, "physical": True})
            http.post("maintenance/defragment", json={}).raise_for_status()
            for alarm in http.post("maintenance/alarm", json={"action": "GET"}).json()["alarms"]:
                http.post("maintenance/alarm", json=alarm | {"action": "DEACTIVATE"}).raise_for_status()
        wait_until(lambda: "RememberPayload" in str(post(node, REMEMBER)))
        assert "NOSPACE" not in read_problems(node)


@pytest.mark.parametrize("compacts", [True, False])
def test_compaction_can_be_left_to_etcd(tmp_path, clock, compacts) -> None:
    etcd = EtcdTwin(clock.monotonic)
    node = ManualNode("a", tmp_path, etcd, clock, ClusterSettings(compact_etcd=compacts, etcd_quota_bytes=100_000))
    with closing(node.registry):
        for _ in range(10):
            etcd.transact((), (Put(b"other", bytes(10_000)),))
        for _ in range(3):
            node.tenants.space.run()
        assert node.tenants.space.is_full != compacts


@requires_etcd
def test_proxy_of_the_environment_is_not_used(tmp_path, monkeypatch) -> None:
    with run_etcd(tmp_path) as etcd, socket.create_server(("127.0.0.1", 0)) as proxy:
        for name in ("grpc_proxy", "https_proxy", "http_proxy"):
            monkeypatch.setenv(name, f"http://127.0.0.1:{proxy.getsockname()[1]}")
        for name in ("no_grpc_proxy", "no_proxy"):
            monkeypatch.delenv(name, raising=False)
        with closing(EtcdClient(etcd.endpoints, 10)) as client:
            assert client.transact((), (Get(b"key"),)).responses == ((),)
