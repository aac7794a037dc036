"""etcd in memory, with the time of a simulation. The tests in `test_etcd.py` hold for it and for a real etcd."""

import itertools
import math
from bisect import bisect_left, insort
from collections.abc import Callable
from threading import Lock

from server.cluster.etcd import (
    Condition,
    DatabaseUsage,
    Delete,
    EtcdError,
    Get,
    KeyValue,
    Operation,
    Put,
    Transaction,
    TransactionResult,
)


class EtcdTwin:
    """An etcd that always responds. `get_time` returns seconds. Transactions are thread-safe."""

    def __init__(self, get_time: Callable[[], float]) -> None:
        self._get_time = get_time
        self._lock = Lock()
        self._pairs: dict[bytes, KeyValue] = {}
        self._keys: list[bytes] = []
        """All keys, sorted."""
        self._revision = 1
        self._leases: dict[int, tuple[int, float]] = {}
        """Seconds of each lease, and the time at which it expires."""
        self._next_expiry = math.inf
        """No lease expires earlier."""
        self._lease_ids = itertools.count(7_001)
        self._used_bytes = 0
        self._old_values: list[tuple[int, int]] = []
        """Size of each value that was replaced or deleted, and the revision at which that happened."""
        self.writes: list[Put] = []
        """Everything that was ever written."""

    def transact(
        self,
        conditions: tuple[Condition, ...],
        operations: tuple[Operation, ...],
        alternatives: tuple[Operation, ...] = (),
    ) -> TransactionResult:
        with self._lock:
            return self._transact(conditions, operations, alternatives)

    def append(self, transaction: Transaction) -> TransactionResult:
        return self.transact(*transaction)

    def _transact(
        self, conditions: tuple[Condition, ...], operations: tuple[Operation, ...], alternatives: tuple[Operation, ...]
    ) -> TransactionResult:
        self._expire_leases()
        succeeded = all(map(self._holds, conditions))
        selected = operations if succeeded else alternatives
        for operation in selected:
            if isinstance(operation, Put) and operation.lease and operation.lease not in self._leases:
                raise EtcdError("there is no such lease")
        next_revision = self._revision + 1
        responses = tuple([self._apply(operation, next_revision) for operation in selected])
        return TransactionResult(succeeded, self._revision, responses)

    def _holds(self, condition: Condition) -> bool:
        pair = self._pairs.get(condition.key)
        revision = 0 if pair is None else pair.created if condition.event == "created" else pair.changed
        return revision == condition.revision

    def _apply(self, operation: Operation, revision: int) -> tuple[KeyValue, ...]:
        if isinstance(operation, Get):
            return self._get(operation)
        if isinstance(operation, Delete):
            for each in self._find_keys(operation.key, operation.end):
                self._delete(each, revision)
                self._revision = revision
            return ()
        key, value = operation.key, operation.value
        if (pair := self._pairs.get(key)) is None:
            insort(self._keys, key)
        else:
            self._old_values.append((revision, len(pair.value)))
        self._used_bytes += len(value)
        self._pairs[key] = KeyValue(key, value, pair.created if pair else revision, revision, operation.lease)
        self._revision = revision
        self.writes.append(operation)
        return ()

    def _get(self, operation: Get) -> tuple[KeyValue, ...]:
        keys = self._find_keys(operation.key, operation.end)
        if operation.descending:
            keys.reverse()
        if operation.limit:
            del keys[operation.limit :]
        pairs = [self._pairs[key] for key in keys]
        return tuple([pair._replace(value=b"") for pair in pairs] if operation.keys_only else pairs)

    def _find_keys(self, key: bytes, end: bytes) -> list[bytes]:
        if not end:
            return [key] if key in self._pairs else []
        return self._keys[bisect_left(self._keys, key) : bisect_left(self._keys, end)]

    def _delete(self, key: bytes, revision: int) -> None:
        self._old_values.append((revision, len(self._pairs.pop(key).value)))
        del self._keys[bisect_left(self._keys, key)]

    # Leases

    def grant_lease(self, seconds: int) -> int:
        lease = next(self._lease_ids)
        self._extend_lease(lease, seconds)
        return lease

    def _extend_lease(self, lease: int, seconds: int) -> None:
        expires_at = self._get_time() + seconds
        self._leases[lease] = seconds, expires_at
        self._next_expiry = min(self._next_expiry, expires_at)

    def renew_lease(self, lease: int) -> int:
        self._expire_leases()
        if lease not in self._leases:
            return 0
        seconds = self._leases[lease][0]
        self._extend_lease(lease, seconds)
        return seconds

    def revoke_lease(self, lease: int) -> None:
        self._expire_leases()
        if self._leases.pop(lease, None) is None:
            raise EtcdError("there is no such lease")
        self._delete_keys_of(lease)

    def _expire_leases(self) -> None:
        now = self._get_time()
        if now < self._next_expiry:
            return
        for lease in [lease for lease, (_, expires_at) in self._leases.items() if expires_at <= now]:
            del self._leases[lease]
            self._delete_keys_of(lease)
        self._next_expiry = min((expires_at for _, expires_at in self._leases.values()), default=math.inf)

    def _delete_keys_of(self, lease: int) -> None:
        keys = [key for key, pair in self._pairs.items() if pair.lease == lease]
        for key in keys:
            self._delete(key, self._revision + 1)
        self._revision += bool(keys)

    # Space and backups

    def back_up(self) -> Callable[[], None]:
        """Return a function that restores the present keys and leases. Later revisions are then used again."""
        pairs, keys, revision, leases = dict(self._pairs), list(self._keys), self._revision, dict(self._leases)

        def restore() -> None:
            self._pairs, self._keys, self._revision, self._leases = pairs, keys, revision, leases

        return restore

    def read_usage(self) -> DatabaseUsage:
        return DatabaseUsage(self._used_bytes, 0, self._revision)

    def compact(self, revision: int) -> None:
        self._used_bytes -= sum(size for replaced_at, size in self._old_values if replaced_at <= revision)
        self._old_values = [each for each in self._old_values if each[0] > revision]
