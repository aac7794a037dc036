"""Replicas of tenants that another node owns, and that answer reads of older data."""

from collections.abc import Callable
from pathlib import Path
from typing import Any

import pytest

from engine.database.query.queries import QueryResult, run
from engine.database.read.read_options import ReadOptions
from engine.model.commands import EraseItem, Remember
from engine.model.record_format import Receipt
from engine.tenant.tenant import Tenant
from memql.errors import Refusal
from server.cluster.etcd import Condition, Delete, Get, Operation, TransactionResult
from server.cluster.replicas.usage_reports import UsageReports
from tests.cluster.etcd_twin import EtcdTwin
from tests.harness.fake_clock import SkippingClock
from tests.harness.ledger import ME
from tests.harness.manual_node import KEYS, ManualNode, find_in_files

MAX_STALENESS = 5.0
TEXTS = "MATCH (m:Memory) RETURN m.text ORDER BY m.text"
SEARCH = "SEARCH m:Memory MATCHES 'note' RETURN m.text ORDER BY m.text"


class Pair:
    """The owner of a tenant with one memory, and another node."""

    def __init__(self, create_node: Callable[[str], ManualNode], clock: SkippingClock) -> None:
        self.owner, self.other, self._clock = create_node("a"), create_node("b"), clock
        self.other.membership.drain()  # It gets no shard as long as the owner runs.
        self.tenant = self.owner.open()
        self.owner.registry.release("t")
        self.first_id = self.write("note 1")

    def write(self, text: str) -> str:
        receipt = self.tenant.write_sync(Remember(text=text), ME)
        assert isinstance(receipt, Receipt)
        return receipt.ids[0]

    def follow(self, seconds: float = 0.3) -> None:
        """Let the other node look for new records after that time."""
        self._clock.skipped_seconds += seconds
        self.owner.update()
        self.other.update()

    def acquire_replica(self) -> Tenant | None:
        replica = self.other.replicas.acquire("t", MAX_STALENESS)
        if replica:
            self.other.registry.release("t")
        return replica

    def open_replica(self) -> Tenant:
        """Return the replica. The first read requests it."""
        assert self.acquire_replica() is None
        for _ in range(3):
            self.follow()
        replica = self.acquire_replica()
        assert replica
        return replica


@pytest.fixture
def pair(create_node: Callable[[str], ManualNode], clock: SkippingClock) -> Pair:
    return Pair(create_node, clock)


def read(tenant: Tenant, query: str) -> list[object]:
    result = run(tenant, query, {}, ME)
    assert isinstance(result, QueryResult), result
    return [row[0] for row in result.rows]


def code_of(result: object) -> str:
    assert isinstance(result, Refusal), result
    return result.problems[0].code


def test_replica_shows_data_of_limited_age(pair: Pair, clock: SkippingClock) -> None:
    """Also what its stores find. A node that does not learn from etcd whether there is more does not respond."""
    replica = pair.open_replica()
    assert read(replica, TEXTS) == read(replica, SEARCH) == ["note 1"]
    pair.write("note 2")
    assert read(replica, TEXTS) == ["note 1"]
    pair.follow()
    pair.follow()
    assert read(replica, TEXTS) == read(replica, SEARCH) == ["note 1", "note 2"]
    assert pair.acquire_replica() is replica
    clock.skipped_seconds += MAX_STALENESS
    assert pair.acquire_replica() is None
    pair.follow()
    pair.follow()
    assert pair.acquire_replica() is replica


def test_replica_leaves_everything_else_to_the_owner(pair: Pair, clock: SkippingClock) -> None:
    """Reads of the current data, writes, and reads AS OF a time for which records may still arrive."""
    replica = pair.open_replica()
    assert code_of(pair.other.registry.acquire("t")) == "NOT_OWNER"
    assert pair.other.registry.acquire_if_open("t") is None
    assert code_of(replica.write_sync(Remember(text="two"), ME)) == "NOT_OWNER"
    assert code_of(replica.preview(Remember(text="two"), ME)) == "NOT_OWNER"
    last_time = replica.journal.last_recorded_at
    assert replica.read_sync(lambda view: view.count(), ME, ReadOptions(as_of_time=last_time)) == 1
    assert code_of(replica.read_sync(lambda view: view.count(), ME, ReadOptions(as_of_time=clock.now()))) == "NOT_OWNER"


def test_next_owner_continues_with_its_replica(pair: Pair) -> None:
    """A read that has begun on the replica is finished."""
    replica = pair.other.replicas.acquire("t", MAX_STALENESS) or pair.open_replica()
    assert pair.other.replicas.acquire("t", MAX_STALENESS) is replica
    pair.write("note 2")
    pair.owner.membership.leave()
    pair.other.update()
    pair.other.update()
    assert pair.other.open() is replica
    assert isinstance(replica.write_sync(Remember(text="note 3"), ME), Receipt)
    assert read(replica, TEXTS) == ["note 1", "note 2", "note 3"]
    pair.other.registry.release("t")
    pair.other.registry.release("t")


def test_erased_content_leaves_a_replica_that_is_read(pair: Pair, tmp_path: Path) -> None:
    """The replica is closed, deleted, and opened again."""
    replica = pair.open_replica()
    assert find_in_files(tmp_path / "b", "note 1")
    assert isinstance(pair.tenant.write_sync(EraseItem(id=pair.first_id), ME), Receipt)
    pair.write("note 2")
    pair.owner.purger.run()
    assert pair.tenant.log.wait_until_purged(0) == ("b",)
    pair.other.purger.run()
    pair.owner.purger.run()
    assert pair.tenant.find_unpurged_places() == ()
    assert replica.journal.is_closed
    assert read(pair.open_replica(), TEXTS) == ["note 2"]
    assert not find_in_files(tmp_path, "note 1")


def test_replica_is_closed_when_nobody_reads_it(pair: Pair) -> None:
    replica = pair.open_replica()
    for _ in range(5):
        pair.follow(30)
    pair.follow()
    assert pair.acquire_replica() is replica
    for _ in range(12):
        pair.follow(30)
    assert replica.journal.is_closed
    assert not pair.other.registry.is_open("t")


def test_replica_of_a_deleted_tenant_is_closed(pair: Pair) -> None:
    replica = pair.open_replica()
    deletions = Delete(KEYS.tenants + b"t"), Delete(KEYS.trim_mark(replica.journal.uid))
    pair.other.tenants.etcd.transact((), deletions)
    pair.follow()
    pair.follow()
    assert replica.journal.is_closed


def test_owner_learns_what_searches_of_replicas_find(pair: Pair) -> None:
    """Retention rules look at it."""
    replica = pair.open_replica()
    replica.count_use([pair.first_id, pair.first_id])
    for node in (pair.other, pair.owner, pair.other):
        UsageReports(node.tenants, node.registry).run()
    assert replica.take_use_counts() == {}
    assert pair.tenant.take_use_counts() == {pair.first_id: 2}


def test_owner_learns_the_numbers_of_searches_of_replicas(pair: Pair) -> None:
    """Except those of a principal that was erased while they were on their way."""
    replica = pair.open_replica()
    for principal, is_empty in (("ann b", False), ("ann b", True), ("bob", False)):
        replica.count_search(principal, is_empty=is_empty)
    UsageReports(pair.other.tenants, pair.other.registry).run()
    pair.tenant.search_counts.erase("bob")
    UsageReports(pair.owner.tenants, pair.owner.registry).run()
    assert replica.search_counts.take() == []
    assert pair.tenant.take_use_counts() == {}
    totals = pair.tenant.search_counts.read(None, 0, 2**62)
    assert (totals.by_principal, sum(empty for _, _, empty in totals.by_time)) == ({"ann b": 2}, 1)


def test_replicas_ask_together_for_new_records(
    pair: Pair, clock: SkippingClock, monkeypatch: pytest.MonkeyPatch
) -> None:
    """In a way that does not make etcd read all records of their logs."""
    for name in ("t2", "t3"):
        assert isinstance(pair.owner.registry.acquire(name), Tenant)
        pair.owner.registry.release(name)
    pair.follow()
    assert all(pair.other.replicas.open(name) for name in ("t", "t2", "t3"))
    pair.follow()
    requests, transact = list[tuple[Operation, ...]](), EtcdTwin.transact

    def record_request(
        twin: EtcdTwin, conditions: tuple[Condition, ...], operations: tuple[Operation, ...], *alternatives: Any
    ) -> TransactionResult:
        requests.append(operations)
        return transact(twin, conditions, operations, *alternatives)

    monkeypatch.setattr(EtcdTwin, "transact", record_request)
    clock.skipped_seconds += 1
    pair.other.replicas.follow()
    (operations,) = requests
    assert len(operations) == 2 * 3
    assert not any(isinstance(operation, Get) and operation.descending for operation in operations)
