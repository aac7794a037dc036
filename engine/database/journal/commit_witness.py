"""The commit witness: position, time and hash of the last acknowledged commit, stored outside SQLite. It is needed
because SQLite silently drops everything after a flipped byte in its write-ahead log.

The file `journal.head` holds two copies, each with a checksum, so that one remains if the other is damaged. It is
written after the commit and before the acknowledgement: a journal behind its witness has lost acknowledged records.
"""

import os
import struct
import zlib
from dataclasses import dataclass
from pathlib import Path

_SLOT = struct.Struct("<8s16sQQ32s")
_SLOT_BYTES = 512
_MAGIC = b"MEMQLHD1"


@dataclass(frozen=True, slots=True)
class WitnessState:
    """The content of the witness file: the uid of the tenant, and position, time and hash of the last acknowledged
    commit."""

    uid: bytes
    position: int
    recorded_at: int
    hash: bytes


@dataclass(frozen=True, slots=True)
class WitnessFile:
    """The newest readable copy in the witness file, and how many of the two copies are damaged."""

    state: WitnessState | None
    damaged_copies: int


def read_witness(path: Path) -> WitnessFile:
    try:
        data = path.read_bytes()
    except FileNotFoundError:
        return WitnessFile(None, 0)
    slots = [_decode_slot(data[start : start + _SLOT_BYTES]) for start in (0, _SLOT_BYTES)]
    return WitnessFile(max(filter(None, slots), key=lambda state: state.position, default=None), slots.count(None))


def _decode_slot(slot: bytes) -> WitnessState | None:
    if len(slot) != _SLOT_BYTES:
        return None
    payload, (checksum,) = slot[:-4], struct.unpack("<I", slot[-4:])
    magic, uid, position, recorded_at, hash_ = _SLOT.unpack_from(payload)
    return (
        WitnessState(uid, position, recorded_at, hash_) if magic == _MAGIC and zlib.crc32(payload) == checksum else None
    )


class CommitWitness:
    """Writer of the witness file. `advance` returns when the new state is on disk. On macOS it may still be in the
    cache of the drive: the commit before it is not, so a power failure can only leave the witness behind, as a crash
    between the two does."""

    def __init__(self, path: Path, uid: bytes) -> None:
        self.path = path
        self._uid = uid
        self._file = os.open(path, os.O_RDWR | os.O_CREAT | os.O_DSYNC, 0o600)

    def advance(self, position: int, recorded_at: int, hash_: bytes) -> None:
        payload = _SLOT.pack(_MAGIC, self._uid, position, recorded_at, hash_).ljust(_SLOT_BYTES - 4, b"\0")
        slot = payload + struct.pack("<I", zlib.crc32(payload))
        os.pwrite(self._file, slot + slot, 0)

    def stop_syncing(self) -> None:
        """Let `advance` return before the state is on disk."""
        os.close(self._file)
        self._file = os.open(self.path, os.O_RDWR)

    def close(self) -> None:
        os.close(self._file)
