"""The version of a cluster rises only when no node that lacks it can serve, whichever step comes first."""

from contextlib import closing

import pytest

from engine.database.backup.storage import DirectoryStorage
from engine.model.record_format import RECORD_VERSION
from engine.runtime.clock import SystemClock
from engine.runtime.refusals import RefusedError
from server.cluster.etcd import Delete, Get, Put
from server.cluster.membership import Membership
from server.cluster.tenants import ClusterTenants
from server.cluster.versions import CLUSTER_VERSIONS, ClusterVersion, Formats
from server.config.cluster_settings import ClusterSettings
from server.routing.peers import CALL_VERSION
from server.webhooks.webhook import FORMAT as WEBHOOK_FORMAT
from tests.cluster.etcd_twin import EtcdTwin
from tests.harness.manual_node import KEYS, ManualNode
from tests.releases.release_files import FOLDER, unpack

CLOCK = SystemClock()
OLD = {3: Formats(records=7, calls=1, webhooks=1)}
NEW = OLD | {4: Formats(records=8, calls=2, webhooks=1)}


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
    assert CLUSTER_VERSIONS[4] == Formats(records=10, calls=1, webhooks=2)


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


def test_node_of_the_version_before_stays_out_once_a_present_one_has_started(etcd):
    earlier = start(etcd, "a", OLD)
    earlier.leave()
    ClusterVersion(etcd, KEYS).initialize()

    earlier.renew()
    with pytest.raises(RefusedError, match="newer version"):
        earlier.update()


def test_new_tenant_is_restored_into_a_cluster_before_its_first_node_starts(etcd, tmp_path):
    membership = Membership(etcd, KEYS, CLOCK, "restore", "", 60)
    tenants = ClusterTenants(etcd, KEYS, membership, CLOCK, DirectoryStorage(tmp_path / "archive"), ClusterSettings())
    unpack(FOLDER / "earlier_formats" / "record-10-calls" / "tenant.tar.xz", tmp_path / "restored")
    assert tenants.add("shop", tmp_path / "restored" / "default") is None
    assert (membership.version.number, tenants.names()) == (4, ["shop"])
