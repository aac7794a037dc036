"""Move records from etcd to the archive: when a tenant has many of them there, and after some minutes."""

from contextlib import suppress

from engine.database.backup.segments import SEGMENT_BYTES, size_of
from engine.model.record_format import StoredRecord
from engine.runtime.refusals import RefusedError
from server.cluster.etcd import Get, prefix_end
from server.cluster.log.tail import LogMismatchError, LogTail, TailChangedError
from server.cluster.tenants import ClusterTenants

_SCANS = 10
"""How often all tails are listed in the time that a record may stay in etcd."""


class Archiver:
    """Archives the tenants whose shards this node owns, also those that are not open. Call `run` all the time."""

    def __init__(self, tenants: ClusterTenants) -> None:
        self._tenants = tenants
        self._next_scan = 0.0
        self._first_batches: dict[bytes, tuple[bytes, float]] = {}
        """The first key of each tail, by uid, and when it was first there."""

    def run(self) -> None:
        """Archive what is due. If some tenants can't be archived, raises an exception after the others."""
        tails = {tail.uid: tail for tail in self._tenants.open_tails()}
        uids = {uid for uid, tail in tails.items() if tail.byte_count >= self._tenants.settings.archive_bytes}
        now = self._tenants.clock.monotonic()
        if now >= self._next_scan or self._tenants.space.is_filling:
            uids.update(self._find_old_tails(now))
            self._next_scan = now + self._tenants.settings.archive_seconds / _SCANS
        problem: Exception | None = None
        for uid in sorted(uids):
            try:
                with self._tenants.archive.reserve(uid) as is_reserved:
                    if is_reserved and (tail := self._tenants.open_tail(uid)):
                        archive_tail(tail, self._tenants.membership.node)
                        tails.get(uid, tail).byte_count = 0
            except TailChangedError:
                pass
            except (RefusedError, LogMismatchError) as error:
                problem = error
        self._tenants.archive_problem = str(problem or "")
        if problem:
            raise problem

    def _find_old_tails(self, now: float) -> list[bytes]:
        """Return the uids of the tenants whose oldest batch in etcd has been there for long; of all that have any if
        etcd is filling up."""
        key, end, first_batches = (
            self._tenants.keys.logs,
            prefix_end(self._tenants.keys.logs),
            dict[bytes, tuple[bytes, float]](),
        )
        while pairs := self._tenants.etcd.transact((), (Get(key, end, 1, keys_only=True),)).responses[0]:
            uid = self._tenants.keys.parse_uid(self._tenants.keys.logs, pairs[0].key)
            previous_key, since = self._first_batches.get(uid, (b"", now))
            first_batches[uid] = pairs[0].key, since if previous_key == pairs[0].key else now
            key = prefix_end(self._tenants.keys.log(uid))
        self._first_batches = first_batches
        seconds = 0 if self._tenants.space.is_filling else self._tenants.settings.archive_seconds
        return [uid for uid, (_, since) in first_batches.items() if now - since >= seconds]


def archive_tail(tail: LogTail, node: str, *, renews_key: bool = False) -> None:
    """Move the records of a tail to the archive, up to the size of one file. With `renews_key`, the key of later
    records is replaced even if there are none. `node` is this one, which must have reserved the tenant's archive."""
    tail.refresh()
    # If another node takes over meanwhile, and erases something, it waits for this one.
    tail.add_replica(node, tail.manifest.tenant)
    records, size, is_complete = list[StoredRecord](), 0, True
    for batch in tail.read_batches(tail.mark.position, tail.mark.hash):
        if size >= SEGMENT_BYTES:
            is_complete = False
            break
        records += batch
        size += size_of(batch)
    if not records and not renews_key:
        return
    manifest = tail.archive.extend(
        tail.uid, tail.manifest, records, is_complete=is_complete, check_owner=tail.check_owner
    )
    position, last_hash = (records[-1].position, records[-1].hash) if records else (tail.mark.position, tail.mark.hash)
    if tail.trim(position, last_hash, manifest):
        tail.archive.delete_replaced_files(tail.uid, manifest)
    else:
        # If the request arrived twice, it may have succeeded the first time, and later manifests name these files.
        with suppress(TailChangedError):  # The tenant was deleted.
            tail.refresh()
        tail.archive.delete_unused_files(manifest, tail.manifest)
