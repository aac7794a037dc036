"""Checks of the log in etcd after each change. They notice damage before a node reads it and stops the simulation."""

import hashlib
import struct
from collections.abc import Callable

import orjson

from server.cluster.etcd import Condition, Get, KeyValue, Operation, Put, TransactionResult, prefix_end
from server.cluster.log.tail import TrimMark
from tests.cluster.etcd_twin import EtcdTwin
from tests.cluster.simulator.simulated_machine import StorageTwin
from tests.cluster.simulator.simulated_node import KEYS

BATCH_HEADER = struct.Struct("<QQ32s")
"""Epoch, number of the key, and previous hash. For a batch in parts: 0, 0 and the digest of the parts."""


class Violation(AssertionError):
    """The cluster broke a promise."""


def read_tail_keys(manifest: bytes) -> list[tuple[int, int, str]]:
    """Return the number, the start and the secret of each key in the file of a manifest."""
    return [tuple(key) for key in orjson.loads(manifest.partition(b"\n")[2])["keys"]]


class CheckedEtcd(EtcdTwin):
    """A twin of etcd with one tenant. A transaction raises `Violation` if it appends for a node that is not the owner,
    or leaves a batch that cannot be read."""

    def __init__(self, get_time: Callable[[], float], storage: StorageTwin) -> None:
        super().__init__(get_time)
        self._storage = storage
        self._manifest = ""

    def transact(
        self,
        conditions: tuple[Condition, ...],
        operations: tuple[Operation, ...],
        alternatives: tuple[Operation, ...] = (),
    ) -> TransactionResult:
        write_count = len(self.writes)
        result = super().transact(conditions, operations, alternatives)
        for put in self.writes[write_count:]:
            if put.key.startswith(KEYS.logs):
                self._check_append(put)
            elif put.key.startswith(KEYS.trim_mark(b"")):
                self._check_trim(put)
        return result

    def read_keys(self, prefix: bytes) -> tuple[KeyValue, ...]:
        return self.transact((), (Get(prefix, prefix_end(prefix)),)).responses[0]

    def _check_append(self, batch: Put) -> None:
        epoch = self._check_readable(batch)
        if [owner.changed for owner in self.read_keys(KEYS.owners)] != [epoch]:
            raise Violation(f"a node appended with epoch {epoch}, but does not own the tenant")

    def _check_trim(self, put: Put) -> None:
        self._manifest = TrimMark.decode(self.read_keys(put.key)).manifest
        for batch in self.read_keys(KEYS.logs):
            self._check_readable(batch)

    def _check_readable(self, batch: Put | KeyValue) -> int:
        """Check that etcd has all parts of a batch, and the current manifest its key. Return its epoch."""
        position = batch.key.rpartition(b"/")[2]
        epoch, key_number, digest = BATCH_HEADER.unpack_from(batch.value)
        if not epoch:
            parts = KEYS.log_parts(KEYS.parse_uid(KEYS.logs, batch.key))
            prefix = b"%b%b/%b/" % (parts, position, digest.hex().encode())
            value = b"".join(part.value for part in self.read_keys(prefix))
            if hashlib.sha256(value).digest() != digest:
                raise Violation(f"the batch at {int(position, 16)} lacks a part")
            epoch, key_number, _ = BATCH_HEADER.unpack_from(value)
        if key_number not in [number for number, _, _ in read_tail_keys(self._storage.writes[self._manifest])]:
            raise Violation(f"the manifest lacks the key of the batch at {int(position, 16)}")
        return epoch
