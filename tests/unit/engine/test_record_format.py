"""The record format: encoding and decoding, detection of changes, and erasure."""

from dataclasses import replace

import orjson
import pytest
from hypothesis import given
from hypothesis import strategies as st

from engine.model.erased_content import ErasedContent, erase_frames
from engine.model.record_format import (
    COMMON_RECORD_VERSION,
    GENESIS,
    RECORD_VERSION,
    Record,
    RecordDamage,
    chain_hash,
    decode_record,
    encode_record,
    mark_missing_content,
)
from tests.harness.worlds.generated_records import RECORDS, encode_events, fixed_entropy, memory_event


@given(RECORDS)
def test_decoding_returns_the_encoded_record(record: Record) -> None:
    assert decode_record(encode_record(record, GENESIS, fixed_entropy)) == record


@given(RECORDS, st.data())
def test_flipped_bit_is_detected(record: Record, data: st.DataObject) -> None:
    """In the header by the hash chain, in a frame by its digest or its length."""
    stored_record = encode_record(record, GENESIS, fixed_entropy)
    part = data.draw(st.sampled_from(["header", "frames"] if stored_record.frames else ["header"]))
    damaged_bytes = bytearray(getattr(stored_record, part))
    index = data.draw(st.integers(0, len(damaged_bytes) - 1))
    damaged_bytes[index] ^= 1 << data.draw(st.integers(0, 7))
    if part == "header":
        assert chain_hash(GENESIS, bytes(damaged_bytes)) != stored_record.hash
    else:
        assert isinstance(decode_record(replace(stored_record, frames=bytes(damaged_bytes))), RecordDamage)


def test_erasing_an_item_keeps_the_other_items_and_the_hash() -> None:
    """Only the content and its salt are removed; the header stays."""
    stored_record = encode_events(memory_event(1, "keep me"), memory_event(2, "plugh"))
    erased_record = erase_frames(stored_record, ErasedContent(items={2}))
    assert (erased_record.header, erased_record.hash) == (stored_record.header, stored_record.hash)
    assert b"plugh" not in erased_record.frames
    record = decode_record(erased_record)
    assert isinstance(record, Record)
    assert record.events == (memory_event(1, "keep me"), replace(memory_event(2, ""), properties={}, erased=True))
    assert mark_missing_content(stored_record) is None
    assert mark_missing_content(erased_record) == erased_record


def test_digests_of_equal_contents_differ() -> None:
    """Without its salt, a digest reveals nothing about the erased content."""
    header = orjson.loads(encode_events(memory_event(1, "yes"), memory_event(2, "yes")).header)
    assert header["digests"][:64] != header["digests"][64:]


def test_older_record_is_upgraded_when_it_is_read() -> None:
    """Each upgrade converts the header by one version. The stored bytes do not change."""
    stored_record = encode_events(memory_event(1, "tea"))

    def upgrade(header: dict[str, object]) -> dict[str, object]:
        return header | {"actor": f"renamed {header['actor']}"}

    record = decode_record(stored_record, {COMMON_RECORD_VERSION: upgrade}, COMMON_RECORD_VERSION + 1)
    assert isinstance(record, Record)
    assert record.actor == "renamed usr_me"


def test_damage_names_the_version_of_a_newer_record() -> None:
    header = orjson.loads(encode_events().header) | {"v": RECORD_VERSION + 1}
    damage = decode_record(replace(encode_events(), header=orjson.dumps(header)))
    assert isinstance(damage, RecordDamage)
    assert f"version {RECORD_VERSION + 1}" in damage.problem


@pytest.mark.parametrize("frames", [b"\x01", b"\xff\xff\xff\x00" + bytes(20), b""])
def test_frames_that_do_not_match_the_header_are_damage(frames: bytes) -> None:
    assert isinstance(decode_record(replace(encode_events(memory_event(1, "tea")), frames=frames)), RecordDamage)
