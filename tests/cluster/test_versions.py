"""The version of a cluster rises only when no node that lacks it can serve, whichever step comes first."""

from contextlib import closing
from dataclasses import replace
from types import SimpleNamespace

import pytest

from engine.database.backup.storage import DirectoryStorage
from engine.model.catalog_commands import ConfigureTenant
from engine.model.commands import Remember
from engine.model.principal import Principal
from engine.model.record_format import RECORD_VERSION
from engine.runtime.clock import SystemClock
from engine.runtime.refusals import RefusedError
from memql.catalog.partitions import PartitionMap
from memql.errors import Refusal
from server.cluster.etcd import Delete, Get, Put
from server.cluster.keys import encode_number
from server.cluster.membership import Membership
from server.cluster.tenants import ClusterTenants
from server.cluster.versions import CLUSTER_VERSIONS, ClusterVersion, Formats
from server.cluster.webhooks import ClusterWebhooks
from server.config.cluster_settings import ClusterSettings
from server.routing.peers import CALL_VERSION
from server.webhooks.webhook import FORMAT as WEBHOOK_FORMAT
from server.webhooks.webhook import Webhook
from tests.cluster.etcd_twin import EtcdTwin
from tests.harness.manual_node import KEYS, ManualNode
from tests.releases.release_files import FOLDER, unpack

CLOCK = SystemClock()
OLD = {3: Formats(records=7, calls=1)}
NEW = OLD | {4: Formats(records=8, calls=2)}


class InterruptedEtcd(EtcdTwin):
    """Runs `interruption` just before the next transaction that has conditions."""

    interruption = None

    def transact(self, conditions, operations, alternatives=()):
        if conditions and (interruption := self.interruption):
            self.interruption = None
            interruption()
        return super().transact(conditions, operations, alternatives)


@pytest.fixture
def etcd():
    twin = InterruptedEtcd(CLOCK.monotonic)
    ClusterVersion(twin, KEYS, OLD).initialize()
    return twin


def start(etcd, name, known):
    node = Membership(etcd, KEYS, CLOCK, name, name, 60)
    node.version = ClusterVersion(etcd, KEYS, known)
    node.renew()
    node.update()
    etcd.transact((), (Put(KEYS.reports + name.encode(), b"{}"),))
    return node


def advance(node):
    node.version.advance()
    node.update()
    return node.version.number


def is_running(etcd, name):
    return bool(etcd.transact((), (Get(KEYS.nodes + name.encode()),)).responses[0])


def test_newest_version_has_the_formats_of_this_release():
    assert CLUSTER_VERSIONS[max(CLUSTER_VERSIONS)] == Formats(RECORD_VERSION, CALL_VERSION, WEBHOOK_FORMAT)
    # A released version never changes: a new format needs a new one.
    assert CLUSTER_VERSIONS[3] == Formats(records=9, calls=1)


def test_stopped_node_counts_until_it_is_removed_and_then_stays_out(etcd):
    old = start(etcd, "a", OLD)
    new = start(etcd, "b", NEW)
    old.leave()
    assert advance(new) == 3
    etcd.transact((), (Delete(KEYS.reports + b"a"),))
    assert advance(new) == 4

    old.renew()
    with pytest.raises(RefusedError, match="newer version"):
        old.update()
    assert (is_running(etcd, "a"), old.owned_shards, old.status()["has_joined"]) == (False, 0, False)


def test_webhook_with_types_waits_for_the_last_node_of_an_earlier_release(etcd):
    old = start(etcd, "a", {3: CLUSTER_VERSIONS[3]})
    new = start(etcd, "b", CLUSTER_VERSIONS)
    store = ClusterWebhooks(SimpleNamespace(keys=KEYS, membership=new))
    plain = Webhook("whk_1", "http://127.0.0.1/", (), False, "ada", 0, (0, 0))
    typed = replace(plain, types=("Refund",))

    advance(new)
    store.check_format(plain)
    with pytest.raises(RefusedError, match="webhooks of version 2"):
        store.check_format(typed)

    old.leave()
    start(etcd, "a", CLUSTER_VERSIONS).version.advance()
    store.check_format(typed)


def test_node_can_go_back_until_the_last_one_is_upgraded(etcd):
    last = start(etcd, "a", OLD)
    start(etcd, "b", NEW).leave()
    start(etcd, "b", OLD)
    last.leave()
    assert advance(start(etcd, "a", NEW)) == 3


def test_node_that_joins_during_a_rise_prevents_it(etcd):
    new = start(etcd, "b", NEW)
    etcd.interruption = lambda: start(etcd, "a", OLD)
    assert (advance(new), is_running(etcd, "a")) == (3, True)


def test_rise_while_a_node_joins_keeps_it_out(etcd):
    new = start(etcd, "b", NEW)
    etcd.interruption = new.version.advance
    old = start(etcd, "a", OLD)
    assert (advance(new), is_running(etcd, "a"), old.owned_shards) == (4, False, 0)


def test_node_accepts_a_new_record_before_its_next_update(etcd):
    first = start(etcd, "a", NEW)
    second = start(etcd, "b", NEW)
    assert second.version.check_record(8).problems[0].code == "CLUSTER_VERSION"
    first.version.advance()
    assert second.version.check_record(8) is None


def test_records_that_some_node_cannot_read_are_not_restored(etcd, tmp_path):
    node = ManualNode("a", tmp_path, etcd, CLOCK, ClusterSettings())
    node.membership.version = ClusterVersion(etcd, KEYS, NEW)
    start(etcd, "b", OLD)
    unpack(FOLDER / "partitions-1.tar.xz", tmp_path / "restored")
    with closing(node.registry):
        refusal = node.tenants.add("shop", tmp_path / "restored" / "default")
    assert (refusal.problems[0].code, node.tenants.names()) == ("CLUSTER_VERSION", [])


@pytest.mark.parametrize("has_old_node", [False, True], ids=["new cluster", "beside 0.7.0"])
def test_new_tenant_reads_calls_unless_a_node_could_not_read_its_records(etcd, tmp_path, has_old_node):
    node = ManualNode("a", tmp_path, etcd, CLOCK, ClusterSettings())
    if has_old_node:  # It is down, and may come back.
        etcd.transact((), (Put(KEYS.reports + b"b", b"{}"), Put(KEYS.known_versions + b"b", encode_number(3))))
    admin = Principal("admin", frozenset({"admin"}), admin=True)

    with closing(node.registry):
        assert node.tenants.create_partitioned("shop", PartitionMap("map", 2), CLOCK) is True
        assert node.tenants.create("t") is True
        tenant = node.open()
        assert tenant.write_sync(Remember(text="Tea is hot."), admin).position == 1
        for journal in (tenant, node.registry.acquire("shop"), node.registry.acquire("shop.1")):
            assert journal.catalog.settings.reads_calls is not has_old_node

        result = tenant.write_sync(ConfigureTenant(read_calls=True), admin)
        codes = [problem.code for problem in result.problems] if isinstance(result, Refusal) else []
        assert codes == (["CLUSTER_VERSION"] if has_old_node else [])


def test_new_tenant_is_restored_into_a_cluster_before_its_first_node_starts(etcd, tmp_path):
    membership = Membership(etcd, KEYS, CLOCK, "restore", "", 60)
    tenants = ClusterTenants(etcd, KEYS, membership, CLOCK, DirectoryStorage(tmp_path / "archive"), ClusterSettings())
    unpack(FOLDER / "earlier_formats" / "record-10-calls" / "tenant.tar.xz", tmp_path / "restored")
    assert tenants.add("shop", tmp_path / "restored" / "default") is None
    assert (membership.version.number, tenants.names()) == (4, ["shop"])
