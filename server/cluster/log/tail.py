"""The end of a tenant's log: the records in etcd, which the archive does not have yet.

A mark says where the tail begins, and names the manifest of the archive with all records before it. Every append and
every trim requires that this node owns the shard, and that the mark is the one that it has seen. After the mark has
changed, an append that was sent before can't succeed any more.

The records are encrypted with a key from that manifest. etcd's files keep deleted values for long, but never have the
key.
"""

import hashlib
import struct
from collections.abc import Iterator, Sequence
from dataclasses import dataclass

from engine.database.journal.journal import AppendOutcome, JournalError
from engine.model.erased_content import has_erasure
from engine.model.record_format import GENESIS, StoredRecord
from engine.model.record_packing import pack_records, unpack_records
from engine.runtime.clock import Clock
from server.cluster.etcd import Condition, Delete, Etcd, Get, KeyValue, Put, Transaction, prefix_end
from server.cluster.keys import ClusterKeys, encode_number
from server.cluster.log.archive import ArchiveManifest, ClusterArchive
from server.cluster.membership import Ownership

_HEADER = struct.Struct("<QQ32s")
"""Before the encrypted records of a batch: the epoch of its owner, the number of the key, and the hash of the record
before them. If the epoch is 0, the batch is stored in parts, and has that digest."""
_MARK = struct.Struct("<Q32s")
_PAGE = 64
"""Batches that are read at once."""


class TailChangedError(Exception):
    """The log was trimmed, this node does not own it any more, or the tenant was deleted."""


class LogMismatchError(Exception):
    """The journal has records that the log does not have, or other ones, or a part of the log is missing."""


@dataclass(frozen=True, slots=True)
class TrimMark:
    """Position and hash of the last archived record, the name of the manifest with it, and the revision at which the
    mark was written."""

    position: int
    hash: bytes
    manifest: str
    revision: int = 0

    @classmethod
    def decode(cls, pairs: Sequence[KeyValue]) -> TrimMark:
        if not pairs:
            raise TailChangedError("the tenant was deleted")
        position, last_hash = _MARK.unpack_from(pairs[0].value)
        return cls(position, last_hash, pairs[0].value[_MARK.size :].decode(), pairs[0].changed)

    def encode(self) -> bytes:
        return _MARK.pack(self.position, self.hash) + self.manifest.encode()


@dataclass(slots=True)
class PendingBatch:
    """Records that are being appended. `value` is what etcd stores for them. It changes only when the mark does."""

    key: bytes
    position: int
    previous_hash: bytes
    content: bytes
    erasure: int
    """Position of the last record that erases content; 0 if there is none."""
    value: bytes = b""


class LogTail:
    """The tail of one log, for the node that owns it. Call `refresh` before anything else. All methods may raise
    `EtcdError`, and `RefusedError` if the archive can't be used."""

    part_bytes = 1_000_000
    """Size above which a batch is stored in parts. etcd refuses requests of more than 1.5 MB."""

    def __init__(
        self, etcd: Etcd, keys: ClusterKeys, ownership: Ownership, uid: bytes, archive: ClusterArchive, clock: Clock
    ) -> None:
        self.uid = uid
        self.ownership = ownership
        self.archive = archive
        self._etcd = etcd
        self._clock = clock
        self._prefix = keys.log(uid)
        self._parts_prefix = keys.log_parts(uid)
        self._mark_key = keys.trim_mark(uid)
        self._replicas = keys.replicas(uid)
        self._purge_key = keys.purge(uid)
        self.mark = TrimMark(0, GENESIS, "")
        self.manifest = ArchiveManifest()
        self.byte_count = 0
        """Bytes that were appended since the mark was read."""
        self._last_batch: Condition | None = None
        """What holds as long as etcd has the newest batch; None if the tail is empty."""
        self.is_deleted = False
        """Whether an append has noticed that the tenant was deleted."""

    def refresh(self) -> None:
        """Read where the tail begins."""
        mark = TrimMark.decode(self._read(Get(self._mark_key)))
        while (manifest := self.archive.read_manifest(mark.manifest)) is None:
            previous_mark, mark = mark, TrimMark.decode(self._read(Get(self._mark_key)))
            if mark == previous_mark:
                self.archive.check_id()
                raise LogMismatchError(f"{mark.manifest} is missing in {self.archive}")
        self.mark, self.manifest, self.byte_count = mark, manifest, 0
        if self._last_batch and self._last_batch.key <= self._key(mark.position):
            self._last_batch = None

    def is_unchanged(self) -> bool:
        """Return whether the mark is still the same, and this node still owns the log."""
        try:
            self._read_tail(Get(self._mark_key))
        except TailChangedError:
            return False
        return True

    def check_owner(self) -> None:
        """Raise `TailChangedError` if another node may own the log by now. Asks only the clock."""
        if not self.ownership.is_current():
            raise TailChangedError("another node may own the tenant")

    def _read_tail(self, operation: Get) -> tuple[KeyValue, ...]:
        """Return the keys that an operation reads. Raises `TailChangedError` if the mark has changed, or if this node
        does not own the log any more. Then it gives up the shard."""
        result = self._etcd.transact(self._conditions(), (operation,), (Get(self.ownership.key),))
        if result.succeeded:
            return result.responses[0]
        if not self._is_owner(result.responses[0]):
            self.ownership.give_up()
        raise TailChangedError

    def _is_owner(self, owners: Sequence[KeyValue]) -> bool:
        return bool(owners) and owners[0].changed == self.ownership.epoch

    def _conditions(self) -> tuple[Condition, ...]:
        return (
            self.ownership.condition,
            Condition(self._mark_key, self.mark.revision, "changed"),
        )

    def _read(self, operation: Get) -> tuple[KeyValue, ...]:
        return self._etcd.transact((), (operation,)).responses[0]

    def _key(self, position: int) -> bytes:
        return self._prefix + encode_number(position)

    # Appending

    def encode(self, records: Sequence[StoredRecord], previous_hash: bytes) -> PendingBatch:
        """Return the batch with these records. `previous_hash` is that of the record before them."""
        position = records[0].position
        erasure = max((record.position for record in records if has_erasure(record)), default=0)
        batch = PendingBatch(self._key(position), position, previous_hash, pack_records(records), erasure)
        self._encrypt(batch)
        return batch

    def _encrypt(self, batch: PendingBatch) -> None:
        key = self.manifest.keys[-1]
        header = _HEADER.pack(self.ownership.epoch, key.number, batch.previous_hash)
        batch.value = header + key.encrypt(batch.content, batch.key + header, self._clock.entropy(12))

    def append(self, batch: PendingBatch) -> AppendOutcome:
        """Try to append a batch. All attempts are identical until the mark changes, so one of them succeeds at most. If
        this raises `EtcdError` or `RefusedError`, the outcome is unknown: repeat it. Raises `LogMismatchError` if the
        log would get a gap, because etcd was restored from a backup."""
        value = batch.value if len(batch.value) <= self.part_bytes else self._put_parts(batch)
        purge = (Put(self._purge_key, encode_number(batch.erasure)),) if batch.erasure else ()
        reads = Get(self.ownership.key), Get(batch.key), Get(self._mark_key)
        result = self._etcd.append(Transaction(self._append_conditions(batch), (Put(batch.key, value), *purge), reads))
        if result.succeeded:
            self.byte_count += len(batch.value)
            self._last_batch = Condition(batch.key, result.revision)
            return AppendOutcome.ACKNOWLEDGED
        owners, batches, marks = result.responses
        if not marks:
            self.is_deleted = True
            return AppendOutcome.FENCED
        is_owner = self._is_owner(owners)
        if not is_owner:
            self.ownership.give_up()
        if batches and batches[0].value == value:
            self._last_batch = Condition(batch.key, batches[0].created)
            return AppendOutcome.ACKNOWLEDGED  # by an earlier attempt
        if batches and is_owner:
            raise JournalError("the log already has other records at this position")
        if not batches and batch.position <= TrimMark.decode(marks).position:
            # An earlier attempt may have succeeded, and the records were trimmed since.
            return AppendOutcome.ACKNOWLEDGED if is_owner else AppendOutcome.UNKNOWN
        if not is_owner:
            return AppendOutcome.FENCED
        if marks[0].changed == self.mark.revision or TrimMark.decode(marks).position < self.mark.position:
            raise LogMismatchError("etcd has lost acknowledged records; was it restored from a backup?")
        self.refresh()
        self._encrypt(batch)
        return self.append(batch)

    def _append_conditions(self, batch: PendingBatch) -> tuple[Condition, ...]:
        last_batch = (self._last_batch,) if self._last_batch else ()
        return (*self._conditions(), Condition(batch.key, 0), *last_batch)

    def _put_parts(self, batch: PendingBatch) -> bytes:
        """Store a large batch in parts, which have no effect yet. Return the value that refers to them. If the
        conditions of an append do not hold, no part is stored: nothing would delete it."""
        digest = hashlib.sha256(batch.value).digest()
        prefix = self._find_parts(batch.key, digest)
        for start in range(0, len(batch.value), self.part_bytes):
            part = batch.value[start : start + self.part_bytes]
            self._etcd.transact(self._conditions(), (Put(prefix + encode_number(start), part),))
        return _HEADER.pack(0, 0, digest)

    def _find_parts(self, key: bytes, digest: bytes) -> bytes:
        """Return the common prefix of the parts of a batch. They are sorted by its position, so that they can be
        trimmed."""
        return b"%b%b/%b/" % (self._parts_prefix, key.removeprefix(self._prefix), digest.hex().encode())

    # Reading and trimming

    def read_batches(self, position: int, last_hash: bytes) -> Iterator[list[StoredRecord]]:
        """Yield the records after the one with this position and hash, which must be in the tail or the last one before
        it. Raises `LogMismatchError` if it is not, and `TailChangedError`."""
        is_verified = (position, last_hash) == (self.mark.position, self.mark.hash)
        # Start with the batch that has that record.
        if self._last_batch and self._last_batch.key <= self._key(position):
            start = self._last_batch.key
        else:
            previous_batch = self._read_tail(Get(self._prefix, self._key(position + 1), 1, descending=True))
            start = previous_batch[0].key if previous_batch else self._prefix
        end_hash, self._last_batch = last_hash if start == self._prefix else None, None
        while True:
            pairs = self._read_tail(Get(start, prefix_end(self._prefix), _PAGE))
            for pair in pairs:
                value = self._load_value(pair)
                epoch, key_number, previous_hash = _HEADER.unpack_from(value)
                if epoch > self.ownership.epoch:
                    # etcd was restored from a backup, and counts from there. The next claim has a higher epoch.
                    self.ownership.give_up()
                    return
                if end_hash not in (None, previous_hash):
                    raise LogMismatchError(f"the log lacks the records before {pair.key.decode()}")
                content = self._decrypt(pair.key, value, key_number)
                records = list(unpack_records(content, previous_hash))
                end_hash = records[-1].hash
                self._last_batch = Condition(pair.key, pair.created)
                is_verified |= any((record.position, record.hash) == (position, last_hash) for record in records)
                if is_verified and (new_records := [record for record in records if record.position > position]):
                    yield new_records
            if len(pairs) < _PAGE:
                break
            start = pairs[-1].key + b"\0"
        if not is_verified:
            raise LogMismatchError(f"the log does not have record {position:,} of the journal")

    def _load_value(self, pair: KeyValue) -> bytes:
        """Return the value of a batch, also if it is stored in parts."""
        epoch, _, digest = _HEADER.unpack_from(pair.value)
        if epoch:
            return pair.value
        prefix, parts = self._find_parts(pair.key, digest), list[bytes]()
        while next_parts := self._read_tail(Get(prefix + encode_number(sum(map(len, parts))), prefix_end(prefix), 1)):
            parts.append(next_parts[0].value)
        value = b"".join(parts)
        if hashlib.sha256(value).digest() != digest:
            raise LogMismatchError("a batch of the log lacks a part")
        return value

    def _decrypt(self, key: bytes, value: bytes, key_number: int) -> bytes:
        context, data = key + value[: _HEADER.size], value[_HEADER.size :]
        for tail_key in self.manifest.keys:
            if tail_key.number == key_number and (content := tail_key.decrypt(data, context)) is not None:
                return content
        raise LogMismatchError("the archive does not have the key of a batch")

    def trim(self, position: int, last_hash: bytes, manifest: str) -> bool:
        """Delete the records up to a position, which must be the last one of a batch, and move the mark there. The
        archive must have them, and that manifest. Return whether this was done."""
        value = TrimMark(position, last_hash, manifest).encode()
        operations = (
            Put(self._mark_key, value),
            Delete(self._prefix, self._key(position + 1)),
            Delete(self._parts_prefix, self._parts_prefix + encode_number(position + 1)),
        )
        result = self._etcd.transact(self._conditions(), operations, (Get(self._mark_key),))
        # The request may have arrived twice, and succeeded the first time.
        return result.succeeded or any(pair.value == value for pair in result.responses[0])

    # Erased content

    def add_replica(self, node: str, tenant: str, *, is_owner: bool = True) -> None:
        """Note that a node is about to store records of this log. Raises `TailChangedError` if it must not: only the
        owner may do so while something is removed from all replicas."""
        operations = (Put(self._replicas + node.encode(), tenant.encode()),)
        no_purge = () if is_owner else (Condition(self._purge_key, 0),)
        alternatives = Get(self.ownership.key), Get(self._purge_key)
        while True:
            result = self._etcd.transact((*self._conditions(), *no_purge), operations, alternatives)
            if result.succeeded:
                return
            owners, purges = result.responses
            if not self._is_owner(owners) or (purges and not is_owner):
                self.ownership.give_up()
                raise TailChangedError("another node owns the tenant, or content is being removed")
            self.refresh()

    def find_unpurged_places(self) -> tuple[str, ...]:
        """Return where erased content may be left, besides the files of the owner: `archive`, which includes etcd, and
        the names of other nodes."""
        replicas = Get(self._replicas, prefix_end(self._replicas))
        operations = Get(self._purge_key), Get(self._mark_key), Get(self.ownership.key), replicas
        purges, marks, owners, nodes = self._etcd.transact((), operations).responses
        if not purges or not marks:
            return ()
        # Other threads append to this tail, so its mark stays as it is.
        manifest = self.archive.read_manifest(TrimMark.decode(marks).manifest)
        is_archived = manifest is not None and manifest.has_purged(int(purges[0].value, 16))
        other_nodes = {pair.key.removeprefix(self._replicas) for pair in nodes} - {pair.value for pair in owners}
        places = (*(() if is_archived else ("archive",)), *sorted(node.decode() for node in other_nodes))
        return places or ("archive",)  # The owner still deletes files there.
