"""The record format: encoding and decoding, detection of changes, and erasure."""

import itertools
from dataclasses import replace
from datetime import UTC, datetime

import orjson
import pytest
from hypothesis import given
from hypothesis import strategies as st

from engine.model.erased_content import ErasedContent, erase_frames
from engine.model.events import (
    CatalogSet,
    Event,
    IndexDeclared,
    IndexDropped,
    ItemErased,
    ItemRecorded,
    ItemRetired,
    KindDeclared,
    LabelDeclared,
    LossAccepted,
    PropertyDeclared,
    RelationKindDeclared,
    RelationRecorded,
    RelationRetired,
    RelationsErased,
    StateFolded,
    TenantConfigured,
    Vector,
    VectorRecorded,
    VersionsErased,
)
from engine.model.record_format import (
    GENESIS,
    RECORD_VERSION,
    Record,
    RecordDamage,
    StoredRecord,
    chain_hash,
    decode_record,
    encode_record,
    mark_missing_content,
)

SCALARS = st.one_of(st.none(), st.booleans(), st.integers(-(2**63), 2**63 - 1), st.text(max_size=20), st.dates())
TIMES = st.datetimes(datetime(2, 1, 1), datetime(9998, 1, 1), timezones=st.just(UTC))
"""Commands convert all times to UTC. In other zones, Python finds some hours of a change of clocks unequal to
themselves."""
VALUES = st.recursive(
    st.one_of(SCALARS, st.floats(allow_nan=False, allow_infinity=False), TIMES),
    lambda inner: st.lists(inner, max_size=3) | st.dictionaries(st.text(max_size=5), inner, max_size=3),
    max_leaves=6,
)
PROPERTIES = st.dictionaries(st.sampled_from(["text", "n", "$x", "metadata"]), VALUES, max_size=3)
NUMBERS = st.integers(1, 2**40)
PROPERTY_DECLARATIONS = st.lists(
    st.tuples(st.text(max_size=5), st.just("string"), st.text(max_size=5)), max_size=2
).map(tuple)

EVENTS: st.SearchStrategy[Event] = st.one_of(
    st.builds(
        lambda dense, **rest: ItemRecorded(dense=dense, root=dense, version=1, previous=0, **rest),
        id=st.text(max_size=9), dense=NUMBERS, kind=st.just("Memory"), owner=st.text(max_size=5),
        domain=st.just("user"), valid_from=st.integers(-(2**62), 2**62), stream=st.integers(0, 9),
        labels=st.lists(st.text(max_size=5), max_size=2).map(tuple), properties=PROPERTIES,
        vector=st.none() | st.builds(Vector, st.just("m"), st.binary(min_size=4, max_size=4)),
        reason=st.text(max_size=9),
    ),
    st.builds(
        ItemRecorded, st.text(), NUMBERS, NUMBERS, st.integers(2, 99), NUMBERS, st.just("Memory"), st.text(),
        st.just("agent"), NUMBERS, NUMBERS, properties=PROPERTIES,
    ),
    st.builds(
        VectorRecorded, NUMBERS, NUMBERS, NUMBERS, st.builds(Vector, st.just("m"), st.binary(min_size=4, max_size=4)),
    ),
    st.builds(ItemRetired, st.text(), NUMBERS, NUMBERS, NUMBERS, st.text()),
    st.builds(ItemErased, st.text(), NUMBERS, st.lists(NUMBERS, max_size=3).map(tuple)),
    st.builds(VersionsErased, st.text(), NUMBERS, st.just((3, 4)), st.just((1,))),
    st.builds(RelationsErased, st.lists(NUMBERS, max_size=3).map(tuple), st.just((1, 2))),
    st.builds(
        RelationRecorded, st.text(), NUMBERS, NUMBERS, NUMBERS, NUMBERS, st.just("ABOUT"), NUMBERS, NUMBERS,
        st.floats(allow_nan=False, allow_infinity=False), NUMBERS, NUMBERS, NUMBERS, PROPERTIES,
    ),
    st.builds(RelationRetired, st.text(), NUMBERS, NUMBERS),
    st.builds(KindDeclared, st.text(), st.text(), st.text(), PROPERTY_DECLARATIONS, st.text()),
    st.builds(RelationKindDeclared, st.text(), st.booleans(), PROPERTY_DECLARATIONS, st.text()),
    st.builds(PropertyDeclared, st.text(), st.text(), st.text(), st.text()),
    st.builds(LabelDeclared, st.text()),
    st.builds(IndexDeclared, st.text(), st.just("unique"), st.text(), st.lists(st.text(), max_size=2).map(tuple)),
    st.builds(IndexDropped, st.text()),
    st.builds(TenantConfigured, *[st.integers(0, 36_500)] * 3),
    st.builds(TenantConfigured, *[st.just(0)] * 3, *[st.sampled_from([(), ("@money", "health")])] * 3),
    st.builds(CatalogSet, st.booleans()),
    st.builds(
        lambda pairs: StateFolded({"rank": pairs}, {}), st.lists(st.tuples(NUMBERS, st.just(0.5))).map(tuple)
    ),
    st.builds(LossAccepted, NUMBERS, NUMBERS, st.lists(NUMBERS, max_size=2).map(tuple)),
)  # fmt: skip
RECORDS = st.builds(
    Record, NUMBERS, NUMBERS, st.text(), st.just("Remember"), st.lists(EVENTS, max_size=4).map(tuple),
    st.lists(st.text(), max_size=2).map(tuple), st.binary(max_size=16), st.binary(max_size=16),
)  # fmt: skip


def fixed_entropy(count: int) -> bytes:
    return bytes(itertools.islice(itertools.cycle(range(256)), count))


def encode_events(*events: Event) -> StoredRecord:
    return encode_record(Record(1, 1, "usr_me", "Remember", events), GENESIS, fixed_entropy)


def memory_event(dense: int, text: str) -> ItemRecorded:
    return ItemRecorded(f"mem_{dense}", dense, dense, 1, 0, "Memory", "usr_me", "user", 1, properties={"text": text})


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

    record = decode_record(stored_record, {1: upgrade}, 2)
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
