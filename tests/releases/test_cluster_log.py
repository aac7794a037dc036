"""The log of a cluster that a release wrote, in etcd and in the archive, opens whole on a node without files."""

import subprocess
from contextlib import closing

import httpx
import pytest

from engine.environment import Environment
from engine.limits import Limits
from engine.runtime.clock import SystemClock
from server.auth.api_keys import KeyStore
from server.cluster.credentials import SharedCredentials
from server.cluster.etcd import Get, Put, prefix_end
from server.cluster.keys import encode_number
from server.cluster.versions import CLUSTER_VERSIONS, ClusterVersion
from server.config.cluster_settings import ClusterSettings
from server.config.settings import Settings
from server.http.app import make_app
from tests.cluster.etcd_twin import EtcdTwin
from tests.harness.manual_node import KEYS, ManualNode
from tests.harness.repository import ROOT
from tests.harness.servers.etcd_process import create_node_directory, requires_etcd, run_etcd
from tests.harness.servers.opened_directory import forked_program
from tests.harness.waiting import MAX_SECONDS, wait_until
from tests.releases.release_files import KEY_PREFIX, find_changed_answers, read_answers, read_json, unpack

CLOCK = SystemClock()
OLDEST_VERSION = min(CLUSTER_VERSIONS)
NEWER_VERSION = max(CLUSTER_VERSIONS) + 1


def load_cluster(release, directory, etcd):
    """Put the archive of a release in a directory, and its keys in etcd. Return the recorded answers."""
    state = read_json(unpack(release / "cluster.tar.xz", directory) / "etcd.json")
    puts = tuple(Put(key.encode(), bytes.fromhex(value)) for key, value in state["values"].items())
    # Batches name the revision at which their owner got the shard. The next owner must get it at a later one.
    while etcd.transact((), puts).revision < state["revision"]:
        pass
    return read_answers(release, directory / "answers.json")


def read_cluster(etcd):
    return etcd.transact((), (Get(b"/memql/", prefix_end(b"/memql/")),)).responses[0]


@pytest.mark.slow
async def test_log_opens_whole(release, tmp_path, shared_schema):
    etcd, data = EtcdTwin(CLOCK.monotonic), tmp_path / "node"
    answers = load_cluster(release, tmp_path, etcd)
    assert ClusterVersion(etcd, KEYS).refresh() is None
    create_node_directory(data)
    node = ManualNode("node", tmp_path, etcd, CLOCK, ClusterSettings(), Environment(CLOCK, Limits()))
    app = make_app(Settings(data=data, console=None), node.registry, CLOCK, schema=shared_schema)
    http = httpx.AsyncClient(transport=httpx.ASGITransport(app), base_url="http://localhost")
    async with app.router.lifespan_context(app), http:
        assert await find_changed_answers(http, answers["tenant"]) == []
    with closing(KeyStore(SharedCredentials(data, CLOCK, etcd, KEYS), CLOCK, cache_size=1, max_keys=1)) as keys:
        is_valid = {each["name"]: keys.is_valid(KEY_PREFIX + each["key"]) for each in answers["keys"] if "key" in each}
    assert is_valid.keys() >= {"valid key", "successor key"}
    assert [name for name in is_valid if not is_valid[name]] == ["revoked key", "rotated key"]


def test_format_is_recorded_once():
    etcd = EtcdTwin(CLOCK.monotonic)
    ClusterVersion(etcd, KEYS).initialize()
    ClusterVersion(etcd, KEYS).initialize()
    assert etcd.writes == [Put(KEYS.format, encode_number(OLDEST_VERSION))]
    assert ClusterVersion(etcd, KEYS).refresh() is None


@pytest.mark.parametrize(("found", "expected"), [(1, OLDEST_VERSION), (NEWER_VERSION, NEWER_VERSION)])
def test_format_is_raised_but_never_lowered(found, expected):
    etcd = EtcdTwin(CLOCK.monotonic)
    etcd.transact((), (Put(KEYS.format, encode_number(found)),))
    ClusterVersion(etcd, KEYS).initialize()
    assert [pair.value for pair in read_cluster(etcd)] == [encode_number(expected)]


def test_no_tenant_is_restored_to_a_newer_log(release, tmp_path, data):
    etcd = EtcdTwin(CLOCK.monotonic)
    node = ManualNode("node", tmp_path, etcd, CLOCK, ClusterSettings())
    etcd.transact((), (Put(KEYS.format, encode_number(NEWER_VERSION)),))
    before = read_cluster(etcd)
    unpack(release / "data.tar.xz", data, lambda name: "/journal." in name)
    with closing(node.registry):
        refusal = node.tenants.add("restored", data / "tenants" / "default")
    assert refusal.problems[0].code == "CLUSTER_VERSION"
    assert "written by a newer version" in str(refusal)
    assert read_cluster(etcd) == before


@pytest.mark.slow
@requires_etcd
async def test_node_serves_a_released_log_and_refuses_a_newer_one(release, tmp_path):
    from server.cluster.etcd_client import EtcdClient

    with run_etcd(tmp_path) as etcd, closing(EtcdClient(etcd.endpoints)) as client:
        answers = load_cluster(release, tmp_path, client)
        (node,) = etcd.create_nodes(tmp_path, 1, **{"cluster.name": KEYS.name})
        node.start()
        async with httpx.AsyncClient(base_url=node.url.removesuffix("/graphql"), timeout=MAX_SECONDS) as http:
            # The node has added a key for its administrator, so the list of keys differs.
            questions = answers["tenant"] + [question for question in answers["keys"] if "key" in question]
            questions += [answers["webhook"]] if "webhook" in answers else []
            assert await find_changed_answers(http, questions + answers.get("accounts", [])) == []
        newest = encode_number(max(CLUSTER_VERSIONS))
        wait_until(lambda: client.transact((), (Get(KEYS.format),)).responses[0][0].value == newest)
        node.stop()
        # If etcd was too slow for the node's last request, the keys of its lease are there until that expires.
        wait_until(lambda: not any(pair.lease for pair in read_cluster(client)))

        client.transact((), (Put(KEYS.format, encode_number(NEWER_VERSION)),))
        before = read_cluster(client)
        result = start_node(node.data, etcd.endpoints[0], tmp_path / "archive")
        assert result.returncode == 1
        assert "CLUSTER_VERSION: the log of the cluster `test` was written by a newer version" in result.stderr
        assert read_cluster(client) == before


def start_node(data, endpoint, archive):
    settings = f"cluster.etcd={endpoint}", f"cluster.name={KEYS.name}", f"cluster.archive={archive}"
    command = [*forked_program(), "serve", "--data", str(data), "--port", "0"]
    command += [word for setting in settings for word in ("--set", setting)]
    return subprocess.run(command, cwd=ROOT, capture_output=True, text=True, timeout=MAX_SECONDS, check=False)
