"""What the cluster relies on in etcd. A real etcd and its twin in memory, on which the simulation runs, must agree."""

import socket
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from pathlib import Path

import pytest

from server.cluster.etcd import Condition, Delete, Etcd, EtcdError, Get, KeyValue, Put, Transaction, prefix_end
from server.cluster.etcd_client import EtcdClient
from tests.cluster.etcd_twin import EtcdTwin
from tests.harness.fake_clock import FakeClock
from tests.harness.servers.etcd_process import requires_etcd, run_etcd

TWIN_CLOCK = FakeClock()


@pytest.fixture(scope="module", params=["twin", pytest.param("etcd", marks=requires_etcd)])
def etcd(request: pytest.FixtureRequest, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Etcd]:
    if request.param == "twin":
        yield EtcdTwin(TWIN_CLOCK.monotonic)
        return
    with run_etcd(tmp_path_factory.mktemp("etcd")) as cluster:
        client = EtcdClient(cluster.endpoints)
        yield client
        client.close()


def read(etcd: Etcd, operation: Get) -> list[tuple[bytes, bytes]]:
    return [(pair.key, pair.value) for pair in etcd.transact((), (operation,)).responses[0]]


def test_transaction_applies_one_of_its_branches(etcd: Etcd) -> None:
    """A key that does not exist has the revision 0. All writes of a transaction have the revision that it returns."""
    absent = Condition(b"a/1", 0)
    created = etcd.transact((absent,), (Put(b"a/1", b"one"), Put(b"a/2", b"two")))
    assert created.succeeded
    refused = etcd.transact((absent,), (Put(b"a/1", b"other"),), (Get(b"a/1"), Get(b"a/0")))
    assert not refused.succeeded
    assert refused.revision == created.revision, "it wrote nothing"
    (pair,), missing = refused.responses
    assert (pair.value, pair.created, pair.changed, pair.lease) == (b"one", created.revision, created.revision, 0)
    assert missing == ()


def test_conditions_distinguish_creation_from_changes(etcd: Etcd) -> None:
    created = etcd.transact((), (Put(b"b", b"1"),)).revision
    changed = etcd.transact((Condition(b"b", created, "changed"),), (Put(b"b", b"2"),)).revision
    assert changed == created + 1
    assert etcd.transact((Condition(b"b", created), Condition(b"b", changed, "changed")), ()).succeeded
    assert not etcd.transact((Condition(b"b", created, "changed"),), ()).succeeded
    etcd.transact((), (Delete(b"b"),))
    etcd.transact((), (Put(b"b", b"3"),))
    assert not etcd.transact((Condition(b"b", created),), ()).succeeded, "it is another key now"


def test_ranges_are_sorted_and_limited(etcd: Etcd) -> None:
    etcd.transact((), tuple(Put(b"c/%d" % n, b"%d" % n) for n in (3, 1, 2)))
    end = prefix_end(b"c/")
    assert read(etcd, Get(b"c/", end)) == [(b"c/1", b"1"), (b"c/2", b"2"), (b"c/3", b"3")]
    assert read(etcd, Get(b"c/2", end, limit=1)) == [(b"c/2", b"2")]
    assert read(etcd, Get(b"c/", b"c/3", limit=1, descending=True)) == [(b"c/2", b"2")]
    assert read(etcd, Get(b"c/", end, limit=2, keys_only=True)) == [(b"c/1", b""), (b"c/2", b"")]
    etcd.transact((), (Delete(b"c/", b"c/3"),))
    assert read(etcd, Get(b"c/", end)) == [(b"c/3", b"3")]


def test_operation_without_an_end_is_about_a_single_key(etcd: Etcd) -> None:
    """Also if there are later keys, and the key itself does not exist."""
    etcd.transact((), (Put(b"c2/2", b""), Put(b"c2/3", b"")))
    assert read(etcd, Get(b"c2/1")) == []
    etcd.transact((), (Delete(b"c2/1"),))
    etcd.transact((), (Delete(b"c2/2"),))
    assert read(etcd, Get(b"c2/", prefix_end(b"c2/"))) == [(b"c2/3", b"")]


def test_keys_disappear_with_their_lease(etcd: Etcd) -> None:
    lease = etcd.grant_lease(60)
    assert etcd.renew_lease(lease) == 60
    etcd.transact((), (Put(b"d", b"", lease),))
    assert etcd.transact((), (Get(b"d"),)).responses[0][0].lease == lease
    etcd.revoke_lease(lease)
    assert read(etcd, Get(b"d")) == []
    assert etcd.renew_lease(lease) == 0
    with pytest.raises(EtcdError):
        etcd.transact((), (Put(b"d", b"", lease),))


def test_lease_expires_unless_it_is_renewed(etcd: Etcd) -> None:
    renewed, forgotten = etcd.grant_lease(2), etcd.grant_lease(2)
    etcd.transact((), (Put(b"e/1", b"", renewed), Put(b"e/2", b"", forgotten)))
    for _ in range(7):
        TWIN_CLOCK.wait(0.5) if isinstance(etcd, EtcdTwin) else time.sleep(0.5)
        assert etcd.renew_lease(renewed) == 2
    assert read(etcd, Get(b"e/", prefix_end(b"e/"))) == [(b"e/1", b"")]


def test_compaction_frees_the_space_of_old_values(etcd: Etcd) -> None:
    """Those that were replaced or deleted up to its revision."""

    def wait_for_usage(condition: Callable[[int], bool]) -> int:
        for _ in range(100):
            if condition(usage := etcd.read_usage().used_bytes):
                return usage
            etcd.transact((), (Put(b"h", b""),))  # etcd frees space with the next writes.
            time.sleep(0.1)
        raise AssertionError(f"{usage:,} bytes are in use")

    initial_usage = etcd.read_usage().used_bytes
    for _ in range(5):
        etcd.transact((), (Put(b"g", bytes(1_000_000)),))
    last_write = etcd.transact((), (Put(b"g", b""),)).revision
    full_usage = wait_for_usage(lambda usage: usage > initial_usage + 4_500_000)
    etcd.compact(last_write - 3)
    partial_usage = wait_for_usage(lambda usage: usage < full_usage - 1_500_000)
    etcd.compact(last_write - 3)
    assert partial_usage > initial_usage + 2_000_000
    etcd.compact(last_write)
    wait_for_usage(lambda usage: usage < initial_usage + 1_000_000)


@requires_etcd
def test_request_without_a_response_is_an_error() -> None:
    client = EtcdClient(["127.0.0.1:1"], timeout_seconds=0.1)
    with pytest.raises(EtcdError):
        client.transact((), (Put(b"f", b""),))
    with ThreadPoolExecutor(4) as executor:
        appends = [executor.submit(client.append, Transaction((), (Put(b"f/%d" % n, b""),))) for n in range(4)]
    assert all(isinstance(append.exception(), EtcdError) for append in appends)
    client.close()


def test_concurrent_appends_succeed_or_fail_by_themselves(etcd: Etcd) -> None:
    """Two threads compete for each log, and exactly one of them gets each position. One log has large values."""

    def append_to_log(number: int) -> list[tuple[bytes, bytes, int]]:
        pairs = []
        for position in range(20):
            key, value = b"i/%d/%02d" % (number // 2, position), b"%d" % number * (200_000 if number < 2 else 1)
            result = etcd.append(Transaction((Condition(key, 0),), (Put(key, value),), (Get(key),)))
            # An earlier copy of the same request may have succeeded.
            (pair,) = (KeyValue(key, value, result.revision, 0, 0),) if result.succeeded else result.responses[0]
            pairs.append((pair.key, pair.value, pair.created))
        return pairs

    with ThreadPoolExecutor(16) as executor:
        results = list(executor.map(append_to_log, range(16)))
    for number, pairs in enumerate(results):
        prefix = b"i/%d/" % (number // 2)
        stored_pairs = etcd.transact((), (Get(prefix, prefix_end(prefix)),)).responses[0]
        assert pairs == [(pair.key, pair.value, pair.created) for pair in stored_pairs]


@requires_etcd
def test_append_goes_to_the_next_member_while_one_hangs(tmp_path: Path) -> None:
    with run_etcd(tmp_path) as cluster, socket.create_server(("127.0.0.1", 0)) as silent_member:
        endpoints = [f"127.0.0.1:{silent_member.getsockname()[1]}", *cluster.endpoints]
        with closing(EtcdClient(endpoints, timeout_seconds=2)) as client:
            client.append(Transaction((Condition(b"j", 0),), (Put(b"j", b"once"),)))
            assert read(client, Get(b"j")) == [(b"j", b"once")]
