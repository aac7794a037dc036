"""The archive of a cluster: the records of its tenants that are no longer in etcd, in a directory or a bucket that all
nodes reach.

Each tenant has a folder in the format of backups, except that etcd names the manifest that is valid. All files are
written before it is named, and replaced files are deleted afterwards. A crash therefore leaves the state before or
after, and at most some files too many, which the next manifest removes.
"""

from collections.abc import Callable, Iterable, Iterator, Sequence, Set
from contextlib import contextmanager
from dataclasses import asdict, dataclass, field
from threading import Lock

from cachetools import LRUCache
from cryptography.exceptions import InvalidTag
from cryptography.hazmat.primitives.ciphers.aead import AESGCM

from engine.database.backup.manifest import (
    SUFFIX,
    Manifest,
    Segment,
    delete_replaced_files,
    encode_document,
    load_document,
    tenant_folder,
)
from engine.database.backup.segments import extend_segments, read_segment, write_segment
from engine.database.backup.storage import BackupStorage
from engine.model.erased_content import ErasedContent, erase_frames, erased_content, has_erasure
from engine.model.record_format import Record, StoredRecord, decode_record
from engine.runtime.clock import Clock
from engine.runtime.refusals import RefusedError
from memql.errors import unavailable

_CACHED_MANIFESTS = 1_000
_NONCE_BYTES = 12
_ID_FOLDER = "cluster"


@dataclass(frozen=True, slots=True)
class TailKey:
    """A key that encrypts records in etcd, all of them after the position `start`. Its number is that of the manifest
    which it came with."""

    number: int
    start: int
    secret: bytes
    _cipher: AESGCM = field(init=False, repr=False, compare=False)
    """It takes longer to create than to encrypt a small record."""

    def __post_init__(self) -> None:
        object.__setattr__(self, "_cipher", AESGCM(self.secret))

    def encrypt(self, content: bytes, context: bytes, nonce: bytes) -> bytes:
        return nonce + self._cipher.encrypt(nonce, content, context)

    def decrypt(self, data: bytes, context: bytes) -> bytes | None:
        """Return the content; None if it was not encrypted with this key in this context."""
        try:
            return self._cipher.decrypt(data[:_NONCE_BYTES], data[_NONCE_BYTES:], context)
        except InvalidTag:
            return None


@dataclass(frozen=True, slots=True)
class ArchiveManifest(Manifest):
    """The archived records of a tenant, and the keys of those that follow: the newest one is last. Only the archive has
    these keys. Whoever deletes one makes the records unreadable that etcd's files still contain."""

    keys: tuple[TailKey, ...] = ()
    tenant: str = ""
    """Name of the tenant. Without etcd, nothing else would tell it."""

    def has_purged(self, position: int) -> bool:
        """Return whether neither the archive nor etcd has what the record at that position erased."""
        return position <= self.position and all(key.start >= position for key in self.keys)


class ClusterArchive:
    """The archive in `storage`. All methods may raise `RefusedError`. Thread-safe."""

    def __init__(self, storage: BackupStorage, clock: Clock) -> None:
        self._storage = storage
        self._clock = clock
        self._manifests: LRUCache[str, ArchiveManifest] = LRUCache(_CACHED_MANIFESTS)
        self._reserved_uids: set[bytes] = set()
        self._lock = Lock()
        self.id = ""
        """The name of a file that only this archive has."""

    def __str__(self) -> str:
        return str(self._storage)

    @contextmanager
    def reserve(self, uid: bytes) -> Iterator[bool]:
        """Let no other thread of this node change the files of a tenant during the block. Provides False if one does
        already. A slower thread could otherwise write files with content that the faster one has just removed."""
        with self._lock:
            is_free = uid not in self._reserved_uids
            self._reserved_uids.add(uid)
        try:
            yield is_free
        finally:
            if is_free:
                self._reserved_uids.remove(uid)

    def create_id(self) -> str:
        """Return a new id, for an archive that no cluster uses yet."""
        id_ = self._clock.entropy(8).hex()
        self._storage.create(f"{_ID_FOLDER}/{id_}", b"")
        return id_

    def check_id(self) -> None:
        """Raise `RefusedError` if this is not the archive of the cluster. A directory that is not mounted looks like an
        empty one."""
        if self._storage.read(f"{_ID_FOLDER}/{self.id}") is None:
            message = f"{self} is not the archive of this cluster"
            raise RefusedError(unavailable("ARCHIVE_DIFFERS", message, "mount it, or correct `cluster.archive`"))

    def read_manifest(self, name: str) -> ArchiveManifest | None:
        """Return the manifest with that name, or None if it does not exist any more."""
        with self._lock:
            manifest = self._manifests.get(name)
        if manifest is None and (body := load_document(self._storage, name)):
            segments = tuple(Segment(**segment) for segment in body["segments"])
            keys = tuple(TailKey(number, start, bytes.fromhex(secret)) for number, start, secret in body["keys"])
            manifest = ArchiveManifest(body["number"], body["as_of"], segments, keys, body["tenant"])
            self._remember(name, manifest)
        return manifest

    def _remember(self, name: str, manifest: ArchiveManifest) -> None:
        with self._lock:
            self._manifests[name] = manifest

    def create(self, uid: bytes, tenant: str) -> str:
        """Create the archive of a new tenant. Return the name of its manifest."""
        self.check_id()
        return self._write_manifest(uid, ArchiveManifest(1, 0, (), (self._create_key(1, 0),), tenant))

    def extend(
        self, uid: bytes, manifest: ArchiveManifest, records: Sequence[StoredRecord], *, is_complete: bool,
        check_owner: Callable[[], None] = lambda: None,
    ) -> str:  # fmt: skip
        """Write the records that follow those of a manifest, without what later ones erase, and remove that from its
        other files, too. Return the name of the new manifest, which has a new key. With `is_complete`, no later record
        is encrypted with an older key than the last one. `check_owner` is called before each file is written, and may
        raise an exception: after a pause, the records may have content that was erased meanwhile."""
        self.check_id()
        number, segments = manifest.number + 1, manifest.segments

        def write_segment_as_owner(selected: Sequence[StoredRecord]) -> Segment:
            check_owner()
            return self._write_segment(uid, number, selected)

        if records:
            erasures = _find_erasures(records)
            segments = extend_segments(
                segments,
                _erase(records, erasures),
                set().union(*(positions for positions, _ in erasures)),
                lambda index: _erase(read_segment(self._storage, manifest.segments, index), erasures),
                write_segment_as_owner,
            )
        as_of = records[-1].recorded_at if records else manifest.as_of
        position = segments[-1].position if segments else 0
        keys = manifest.keys[-1:] if is_complete else manifest.keys
        new_manifest = ArchiveManifest(
            number, as_of, segments, (*keys, self._create_key(number, position)), manifest.tenant
        )
        check_owner()
        return self._write_manifest(uid, new_manifest)

    def _write_segment(self, uid: bytes, number: int, records: Sequence[StoredRecord]) -> Segment:
        suffix = self._clock.entropy(8).hex()
        return write_segment(self._storage, tenant_folder(uid.hex()), number, records, suffix)[0]

    def _create_key(self, number: int, position: int) -> TailKey:
        return TailKey(number, position, self._clock.entropy(32))

    def _write_manifest(self, uid: bytes, manifest: ArchiveManifest) -> str:
        folder = tenant_folder(uid.hex())
        name = f"{folder}/{manifest.number:08}.{self._clock.entropy(8).hex()}{SUFFIX}"
        body = {
            "tenant": manifest.tenant,
            "number": manifest.number,
            "as_of": manifest.as_of,
            "segments": [asdict(segment) for segment in manifest.segments],
            "keys": [(key.number, key.start, key.secret.hex()) for key in manifest.keys],
        }
        self._storage.create(name, encode_document(body))
        self._remember(name, manifest)
        return name

    def delete_replaced_files(self, uid: bytes, name: str) -> None:
        """Delete what was written for the manifest with that name and for older ones, and is not part of it. It must
        be the valid one, or have been it: then nothing that follows needs these files."""
        if manifest := self.read_manifest(name):
            files = {name, *(segment.file for segment in manifest.segments)}
            names = self._storage.list_files(tenant_folder(uid.hex()))
            delete_replaced_files(self._storage, names, manifest.number, files)

    def delete_unused_files(self, name: str, valid_manifest: ArchiveManifest) -> None:
        """Delete the manifest with that name, which never became valid, and the files that are not in the valid one."""
        if manifest := self.read_manifest(name):
            self._storage.delete(name)
            for segment in set(manifest.segments) - set(valid_manifest.segments):
                self._storage.delete(segment.file)

    def delete(self, uid: bytes) -> None:
        """Delete all files of a tenant."""
        for name in self._storage.list_files(tenant_folder(uid.hex())):
            self._storage.delete(name)

    def read_records(self, manifest: ArchiveManifest, after: int) -> Iterator[StoredRecord]:
        """Yield the records of a manifest after a position."""
        for index, segment in enumerate(manifest.segments):
            if segment.position > after:
                for record in read_segment(self._storage, manifest.segments, index):
                    if record.position > after:
                        yield record


type _Erasure = tuple[Set[int], ErasedContent]
"""The positions of the records that an erasure changes, and what it removes from them."""


def _find_erasures(records: Iterable[StoredRecord]) -> list[_Erasure]:
    erasures: list[_Erasure] = []
    for stored_record in records:
        if has_erasure(stored_record):
            record = decode_record(stored_record)
            assert isinstance(record, Record), record
            erasures.append((record.erased_positions, erased_content(record)))
    return erasures


def _erase(records: Iterable[StoredRecord], erasures: Sequence[_Erasure]) -> list[StoredRecord]:
    """Return the records without the content that these erasures remove from them."""
    remaining = list(records)
    for positions, content in erasures:
        remaining = [erase_frames(each, content) if each.position in positions else each for each in remaining]
    return remaining
