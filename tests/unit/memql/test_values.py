"""Property values: conversion to a type, and to JSON and back."""

import math
from datetime import UTC, date, datetime, timedelta, timezone

import orjson
import pytest
from hypothesis import given
from hypothesis import strategies as st

from memql.types.values import (
    MAX_NESTING,
    PROPERTY_TYPES,
    ValueMismatch,
    convert_value,
    from_json,
    instant,
    iso,
    micros,
    to_json,
    type_of,
)

NOON = datetime(2026, 3, 14, 12, tzinfo=UTC)
SCALARS = st.one_of(
    st.none(), st.booleans(), st.integers(-(2**63), 2**63 - 1), st.floats(allow_nan=False, allow_infinity=False),
    st.text(), st.dates(), st.datetimes(timezones=st.just(UTC)),
)  # fmt: skip
VALUES = st.recursive(
    SCALARS, lambda inner: st.lists(inner, max_size=4) | st.dictionaries(st.text(), inner, max_size=4), max_leaves=12
)


@given(VALUES)
def test_values_survive_a_round_trip_through_json(value: object) -> None:
    """This includes maps whose keys look like the tags of the encoding."""
    assert from_json(orjson.loads(orjson.dumps(to_json(value)))) == value  # type: ignore[arg-type]


@given(VALUES)
def test_conversion_to_its_own_type_does_not_change_a_value(value: object) -> None:
    result = convert_value(value, "any")
    if not isinstance(result, ValueMismatch):
        assert result == value
        assert convert_value(result, type_of(result)) == result
        assert type_of(result) in PROPERTY_TYPES


@given(st.integers(-62135596800_000000, 253402300799_999999))
def test_microseconds_survive_conversion_to_datetimes_and_text(us: int) -> None:
    assert micros(instant(us)) == us
    assert micros(datetime.fromisoformat(iso(us))) == us


@pytest.mark.parametrize(
    ("value", "type_name", "expected"),
    [
        (1, "float", 1.0),
        (None, "string", None),
        ("2026-03-14T12:00:00Z", "datetime", NOON),
        ("2026-03-14T14:00:00+02:00", "datetime", NOON),
        (NOON.astimezone(timezone(timedelta(hours=2))), "datetime", NOON),
        ("2026-03-14", "date", date(2026, 3, 14)),
        (("a", "b"), "string[]", ["a", "b"]),
        ([1, "a", None], "any", [1, "a", None]),
        ({"a": {"b": [1]}}, "map", {"a": {"b": [1]}}),
    ],
)
def test_value_is_converted_to_the_type(value: object, type_name: str, expected: object) -> None:
    assert convert_value(value, type_name) == expected


@pytest.mark.parametrize(
    ("value", "type_name", "place"),
    [
        (True, "integer", ""),
        (1.5, "integer", ""),
        (2**63, "integer", ""),
        (math.nan, "float", ""),
        (10**400, "float", ""),
        ("soon", "datetime", ""),
        (NOON, "date", ""),
        ("a\udc00", "string", ""),
        ("\ud800", "string", ""),
        (["a", 1], "string[]", "[1]"),
        ("a", "string[]", ""),
        ([1], "map", ""),
        ({"a": {"b": [1, object()]}}, "any", ".a.b[1]"),
        ({1: 2}, "any", ""),
        (b"bytes", "any", ""),
    ],
)
def test_value_of_another_type_is_refused_with_its_place(value: object, type_name: str, place: str) -> None:
    mismatch = convert_value(value, type_name)
    assert isinstance(mismatch, ValueMismatch)
    assert mismatch.place == place


def test_nesting_is_limited() -> None:
    value: object = 1
    for _ in range(MAX_NESTING + 2):
        value = [value]
    assert isinstance(convert_value(value, "any"), ValueMismatch)
