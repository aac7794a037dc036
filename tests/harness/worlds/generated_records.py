"""Strategies for any record of the journal, and fixed examples."""

import itertools
from datetime import UTC, datetime

from hypothesis import strategies as st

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
    TypesDeclared,
    Vector,
    VectorRecorded,
    VersionsErased,
)
from engine.model.record_format import (
    GENESIS,
    Record,
    StoredRecord,
    encode_record,
)
from memql.catalog.type_constraints import (
    NO_TYPES,
    NodeConstraint,
    PropertyConstraint,
    RelationConstraint,
    TypeConstraints,
    ValueConstraint,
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
_KEY = PropertyConstraint("Boat.rig", "rig", ValueConstraint("Rig!", "string", True, choices=("SLOOP",)), True)
TYPE_CONSTRAINTS = TypeConstraints(
    (NodeConstraint("Boat", "user", (_KEY,)),),
    (RelationConstraint("Boat.tug", "TOWS", "Boat", "Boat", (_KEY,), "target"),),
)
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
    st.builds(VersionsErased, st.text(), NUMBERS, st.just((3,)), st.just((1,)), st.just((("a", 0, 0), ("b", 2, 1)))),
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
    st.builds(TypesDeclared, st.text(), st.sampled_from([NO_TYPES, TYPE_CONSTRAINTS])),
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
