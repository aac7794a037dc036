"""The rows of the table `records`, which hold a record in less space than it has.

Packing loses nothing. Hashes and digests are those of the unpacked record, which is also what backups and the log of a
cluster contain. A row that is damaged unpacks to a record that fails these checks.

A packed header is its first fields as they are, a zero byte, the others compressed, and the digests as bytes. So SQL
can still search for an actor or a command. Texts are never compressed: anybody can search the file for an erased one.
But the frames of a document's sections refer to each other for what they share (`section_references.py`).
"""

import zlib
from binascii import hexlify, unhexlify
from collections.abc import Callable, Sequence
from typing import Any

import numpy as np
import orjson

from engine.database.journal.section_references import PACKED_START, SECTION_MARK, pack_section, unpack_section
from engine.model.record_format import (
    ERASED_LENGTH,
    RUN_STRUCTURE,
    SALT_BYTES,
    StoredRecord,
    content_json,
    may_have_vectors,
)
from engine.model.rounded_vectors import pack_vectors, packed_type, unpack_vectors

type RecordRow = tuple[int, int, bytes, bytes, bytes]

RECORD_COLUMNS = "position, at, header, frames, hash"

_SEARCHED_EVENTS = (b'"t":"erased', b'"t":"loss"', b'"t":"state"')
"""SQL searches headers for these events and their fields, so these headers are not packed. They are few and small."""
_ADDED_VECTOR = b'{"t":"vector",'
_FIRST_COMPRESSED_FIELD, _DIGESTS, _END = b',"ids":[', b',"digests":"', b'"}'
_DICTIONARY = (
    b'{"t":"retired","by":{"t":"unrelated",{"t":"curated",{"t":"vector","valid_to":"organization""Insight""Task"'
    b'"Entity""Fact""SUBJECT""OBJECT""Stream""str_01"ent_01"fact_01"MENTIONS"{"t":"item","id":"evt_01","dense":1,"kind":'
    b'"Event",,"ids":["mem_01"],"key":"","request":"","events":[{"t":"item","id":"mem_01","dense":1,"kind":"Memory",'
    b'"owner":"","domain":"user","valid_from":17000000,"stream":1},{"t":"relation","id":"rel_01","root":1,"row":1,'
    b'"version":1,"previous":0,"kind":"DERIVED_FROM","source":1,"target":1,"weight":1.0,"valid_from":17000000,'
    b'"read_version":1},"kind":"FOLLOWS","source":"kind":"SIMILAR_TO","source":"weight":0.000000,"read_version":0},'
    b'{"t":"relation","id":"rel_01'
)
"""What most headers contain; each is too short to be compressed well alone. It is a part of the file's format."""
_WINDOW_BITS, _MEMORY_LEVEL, _LEVEL = -12, 4, 6
"""Raw deflate with a small window: events resemble those just before them, and a larger one takes long to set up."""
_LARGE_HEADER_BYTES = 65_536
"""The events of a larger header are so alike that the fastest level compresses them almost as well. Nor does a
slower level find much in the numbers of a run of relations."""
_HAS_PACKED_VECTORS = 1 << 31
"""A flag in the length of a frame. Its JSON is then followed by the width of its vectors, and these packed."""
MAX_CHAINED_FRAMES = 32
"""After so many frames that each refer to the one before, one is whole. Damage to one can't cost more of them."""


def pack_record(record: StoredRecord) -> RecordRow:
    """Return the row for a record. One that adds vectors to earlier items has a searched header, and packed frames."""
    header = _pack_header(record.header)
    frames = record.frames
    if is_packed(header):
        frames = _pack_sections(_pack_frames(frames))
    elif _ADDED_VECTOR in header:
        frames = _pack_frames(frames)
    return record.position, record.recorded_at, header, frames, record.hash


def unpack_record(row: Sequence[Any]) -> StoredRecord:
    """Return the record in a row with `RECORD_COLUMNS`, packed or not. Its values have any type if it is damaged."""
    position, recorded_at, header, frames, hash_ = row
    if isinstance(header, bytes) and is_packed(header):
        header = unpack_header(header)
        frames = _convert_frames(_unpack_sections(frames), _unpack_content) if isinstance(frames, bytes) else frames
    elif isinstance(header, bytes) and isinstance(frames, bytes) and _ADDED_VECTOR in header:
        frames = _convert_frames(frames, _unpack_content)
    return StoredRecord(position, recorded_at, header, frames, hash_)


def is_packed(header: bytes) -> bool:
    """Return whether a row with this header is packed. JSON has no zero byte."""
    return 0 in header


def _pack_header(header: bytes) -> bytes:
    start, end = header.find(_FIRST_COMPRESSED_FIELD), header.rfind(_DIGESTS)
    if not 0 < start < end or any(event in header for event in _SEARCHED_EVENTS):
        return header
    hexadecimal = header[end + len(_DIGESTS) : -len(_END)]
    if not header.endswith(_END) or len(hexadecimal) % 2 or hexadecimal.translate(None, b"0123456789abcdef"):
        return header
    level = _LEVEL if end < _LARGE_HEADER_BYTES and RUN_STRUCTURE not in header else zlib.Z_BEST_SPEED
    compressor = zlib.compressobj(level, wbits=_WINDOW_BITS, memLevel=_MEMORY_LEVEL, zdict=_DICTIONARY)
    fields = compressor.compress(header[start:end]) + compressor.flush()
    return b"".join((header[:start], b"\0", fields, unhexlify(hexadecimal)))


def unpack_header(packed: bytes) -> bytes:
    """Return the header of a row for which `is_packed` holds."""
    first_fields, _, rest = packed.partition(b"\0")
    decompressor = zlib.decompressobj(_WINDOW_BITS, _DICTIONARY)
    try:
        fields = decompressor.decompress(rest)
    except zlib.error:
        return packed  # It doesn't match the hash of its record, which reports the damage.
    return b"".join((first_fields, fields, _DIGESTS, hexlify(decompressor.unused_data), _END))


def _pack_frames(frames: bytes) -> bytes:
    """Pack the vectors up to the first that isn't rounded. The others of its record are seldom worth the attempt."""
    may_be_rounded = True

    def pack_content(flag: int, content: bytes) -> tuple[int, bytes]:
        nonlocal may_be_rounded
        start = 4 + int.from_bytes(content[:4], "little")
        if not may_be_rounded or start >= len(content):
            return flag, content
        count = max(1, len(orjson.loads(content_json(content)).get("passages", ())))
        vectors = np.frombuffer(content, "<f4", offset=start).reshape(count, -1)
        if (packed := pack_vectors(vectors)) is None:
            may_be_rounded = False
            return flag, content
        return _HAS_PACKED_VECTORS, content[:start] + vectors.shape[1].to_bytes(4, "little") + packed.tobytes()

    try:
        return _convert_frames(frames, pack_content) if may_have_vectors(frames) else frames
    except ValueError:  # An imported vector may have too few numbers for its passages.
        return frames


def _unpack_content(flag: int, content: bytes) -> tuple[int, bytes]:
    if not flag:
        return 0, content
    start = 4 + int.from_bytes(content[:4], "little")
    width = int.from_bytes(content[start : start + 4], "little")
    if not 0 < width < len(content) or (size := len(content) - start - 4) <= 0 or size % packed_type(width).itemsize:
        return 0, content  # It doesn't match its digest, which reports the damage of this frame alone.
    return 0, content[:start] + unpack_vectors(np.frombuffer(content, packed_type(width), offset=start + 4)).tobytes()


def _pack_sections(frames: bytes) -> bytes:
    """Let the frame of each section refer to the last frame with content before it."""
    source = b""
    chain_length = 0

    def pack_content(flag: int, content: bytes) -> tuple[int, bytes]:
        nonlocal source, chain_length
        text = content_json(content)
        packed = pack_section(text, source) if chain_length < MAX_CHAINED_FRAMES else text
        source = text
        if packed is text:
            chain_length = 1
            return flag, content
        chain_length += 1
        return flag, _replace_json(content, packed)

    return _convert_frames(frames, pack_content) if SECTION_MARK in frames else frames


def _unpack_sections(frames: bytes) -> bytes:
    source = b""

    def unpack_content(flag: int, content: bytes) -> tuple[int, bytes]:
        nonlocal source
        text = content_json(content)
        if not text.startswith(PACKED_START):
            source = text
            return flag, content
        source = unpack_section(text, source)
        return flag, _replace_json(content, source)

    return _convert_frames(frames, unpack_content) if PACKED_START in frames else frames


def _replace_json(content: bytes, text: bytes) -> bytes:
    end = 4 + int.from_bytes(content[:4], "little")
    return b"".join((len(text).to_bytes(4, "little"), text, content[end:]))


def _convert_frames(frames: bytes, convert: Callable[[int, bytes], tuple[int, bytes]]) -> bytes:
    """Return the frames with the flag and the content of each converted. Erased and truncated ones stay."""
    parts: list[bytes] = []
    offset = copied_end = 0
    while offset < len(frames):
        field = int.from_bytes(frames[offset : offset + 4], "little")
        if field == ERASED_LENGTH:
            offset += 4
            continue
        flag, start = field & _HAS_PACKED_VECTORS, offset + 4 + SALT_BYTES
        end = start + field - flag
        if start < end <= len(frames):
            old_content = frames[start:end]
            new_flag, content = convert(flag, old_content)
            if new_flag != flag or content is not old_content:
                length = (new_flag | len(content)).to_bytes(4, "little")
                parts += (frames[copied_end:offset], length, frames[offset + 4 : start], content)
                copied_end = end
        offset = end
    return b"".join((*parts, frames[copied_end:]))
