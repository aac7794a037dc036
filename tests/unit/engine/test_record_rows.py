"""Packed rows of the journal: they lose nothing, are smaller, can be searched, and don't hide damage."""

from dataclasses import replace

import numpy as np
import pytest
from hypothesis import given
from hypothesis import strategies as st

from engine.database.journal.record_rows import is_packed, pack_record, unpack_record
from engine.database.journal.salvage import check_records
from engine.model.erased_content import ErasedContent, erase_frames
from engine.model.events import ItemErased, LossAccepted, StateFolded, Vector, VectorRecorded
from engine.model.record_format import GENESIS, RecordDamage, decode_record, encode_record, mark_missing_content
from engine.model.rounded_vectors import are_rounded, pack_vectors, round_vectors, unpack_vectors
from tests.harness.worlds.generated_records import RECORDS, encode_events, fixed_entropy, memory_event

VECTORS = np.random.default_rng(1).standard_normal((3, 384)).astype("<f4")
ROUNDED = round_vectors(VECTORS)


def embedded_event(dense, vectors):
    passages = tuple((n, n + 1) for n in range(len(vectors))) if len(vectors) > 1 else ()
    return replace(memory_event(dense, f"text {dense}"), vector=Vector("m", vectors.tobytes(), passages))


RECORD = encode_events(embedded_event(1, ROUNDED[:1]), memory_event(2, "plain"), embedded_event(3, ROUNDED[1:]))


@given(st.lists(st.floats(-1e6, 1e6, width=32), min_size=1, max_size=40).filter(any))
def test_rounded_vector_is_packed_without_loss(numbers):
    rounded = round_vectors(np.array([numbers], "<f4"))
    assert np.linalg.norm(rounded) == pytest.approx(1, abs=1e-6)
    assert unpack_vectors(pack_vectors(rounded)).tobytes() == rounded.tobytes()


def test_rounding_keeps_the_direction():
    assert ((ROUNDED * VECTORS).sum(axis=1) / np.linalg.norm(VECTORS, axis=1)).min() > 0.9999


def test_other_vectors_are_not_packed():
    mixed = np.stack([ROUNDED[0], VECTORS[1], 2 * ROUNDED[2], np.zeros(384, "<f4")])
    assert are_rounded(mixed).tolist() == [True, False, False, False]
    assert pack_vectors(mixed) is None


@given(RECORDS)
def test_any_record_is_the_same_after_packing(record):
    stored_record = encode_record(record, GENESIS, fixed_entropy)
    assert unpack_record(pack_record(stored_record)) == stored_record


@pytest.mark.parametrize(
    "record",
    [
        RECORD,
        erase_frames(RECORD, ErasedContent(items={1})),
        encode_events(embedded_event(1, ROUNDED), embedded_event(2, VECTORS), embedded_event(3, ROUNDED)),
        encode_events(replace(memory_event(1, "odd"), vector=Vector("m", bytes(12), ((0, 1), (1, 2))))),
    ],
    ids=["rounded", "partly erased", "rounded and exact", "too few numbers"],
)
def test_vectors_are_the_same_after_packing(record):
    assert unpack_record(pack_record(record)) == record


def test_added_vectors_are_packed_and_their_header_stays_searchable():
    record = encode_events(VectorRecorded(1, 1, 0, Vector("m", ROUNDED[:1].tobytes(), ())), StateFolded({}, {}))
    row = pack_record(record)
    assert (row[2], unpack_record(row)) == (record.header, record)
    assert len(row[3]) < 0.4 * len(record.frames)


def test_packed_row_is_smaller_and_keeps_what_is_searched_for():
    _, _, header, frames, _ = pack_record(RECORD)
    assert len(header) < 0.45 * len(RECORD.header)
    assert len(frames) < 0.3 * len(RECORD.frames)
    assert b'"actor":"usr_me","command":"Remember"' in header
    assert all(text in frames for text in (b"text 1", b"plain", b"text 3"))


@pytest.mark.parametrize("event", [ItemErased("mem_1", 1, (1,)), LossAccepted(1, 2, ()), StateFolded({}, {})])
def test_header_with_an_event_that_is_searched_for_stays_as_it_is(event):
    record = encode_events(memory_event(2, "tea"), event)
    header = pack_record(record)[2]
    assert header == record.header
    assert not is_packed(header)


@given(st.sampled_from([2, 3]), st.integers(0, 10_000), st.integers(0, 7))
def test_flipped_bit_is_detected_or_changes_nothing(column, place, bit):
    """The last byte of compressed data has bits without a meaning."""
    row = list(pack_record(RECORD))
    damaged_bytes = bytearray(row[column])
    damaged_bytes[place % len(damaged_bytes)] ^= 1 << bit
    row[column] = bytes(damaged_bytes)
    record = unpack_record(row)
    (entry,) = check_records([record], 0, GENESIS)
    assert isinstance(entry, RecordDamage) or record == RECORD


@pytest.mark.parametrize("place", [-1, -2 * 388 - 1], ids=["a number", "the width"])
def test_damaged_vector_costs_only_its_own_frame(place):
    *first_columns, frames, hash_ = pack_record(RECORD)
    damaged_frames = bytearray(frames)
    damaged_frames[place] ^= 0x40
    record = mark_missing_content(unpack_record((*first_columns, bytes(damaged_frames), hash_)), drop_damaged=True)
    assert [event.erased for event in decode_record(record).events] == [False, False, True]
