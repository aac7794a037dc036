"""Which values a sentence confirms. The sentences are model-written and model-labelled."""

from datetime import UTC, datetime

import pytest

from engine.memory.llm.claims.confirmation import is_confirmed
from engine.model.claim_values import parse_value
from server.typedefs.extraction import build_extraction_rules
from server.typedefs.parser import parse_typedefs

TYPES = "type Part @extract { name: String! @name, size: Float, note: String, day: Date, time: DateTime }"
FIELDS = {field.name: field for field in build_extraction_rules(parse_typedefs(TYPES))["Part"].properties}
THURSDAY = datetime(2026, 11, 5, 10, tzinfo=UTC)


def confirms(name, sentence, text, old=None):
    return is_confirmed(FIELDS[name], parse_value(FIELDS[name], text), sentence, THURSDAY, old)


@pytest.mark.parametrize(
    ("sentence", "right", "wrong"),
    [
        ("Valve Nine has a bore of 0.125 inch.", "0.125", "125"),
        ("Mast One is 12.5 m tall.", "12.5", "125"),
        ("It cost €1.2bn.", "1200000000", "1200000"),
        ("It cost 1.2 billion.", "1200000000", "12"),
        ("They have twenty-five vans.", "25", "52"),
        ("two hundred and forty seats", "240", "204"),
        ("我们有三百名员工", "300", "3000"),
        ("收入为1.5亿元", "150000000", "15"),
        ("Wir haben dort zweihundertvierzig Leute und ein Lager.", "240", "24"),
        ("a dozen crates", "12", "24"),
        ("two dozen crates", "24", "36"),
        ("founded in '09", "2009", "2019"),
        ("since nineteen ninety four", "1994", "1984"),
        ("three and a half million", "3500000", "3000000"),
        ("half a million", "500000", "50"),
        ("eighty grand", "80000", "8000"),
        ("1.234,56 in all", "1234.56", "123456"),
        ("1,234.56 in all", "1234.56", "1.23456"),
        ("1 200 000 in all", "1200000", "12000"),
        ("12,34,567 rupees", "1234567", "1234"),
        ("it weighs 750g", "0.75", "7.5"),
        ("2½ turns", "2.5", "25"),
        ("minus 4 degrees", "-4", "5"),
    ],
)
def test_a_number_is_confirmed_in_any_of_its_readings(sentence, right, wrong):
    assert (confirms("size", sentence, right), confirms("size", sentence, wrong)) == (True, False)


@pytest.mark.parametrize(
    ("sentence", "right", "wrong"),
    [
        ("Pump Two came out on 3 May 2021.", "2021-05-03", "2019-05-03"),
        ("Pump Two came out on 3 May 2021.", "2021-05-03", "2026-05-03"),
        ("Pump Two came out on 3 May 2021.", "2021-05-03", "2021-06-03"),
        ("It shipped on 04/03/2021.", "2021-03-04", "2020-03-04"),
        ("It shipped on 04/03/2021.", "2021-04-03", "2020-04-03"),
        ("Die Pumpe kam am 3. Mai 2021 auf den Markt.", "2021-05-03", "2019-05-03"),
        ("no wait, it was Tuesday", "2026-11-03", "2020-11-03"),
        ("the call is tmrw", "2026-11-06", "2029-11-06"),
        ("founded in 1990, call on friday", "2026-11-06", "2019-11-06"),
        ("It opened three years ago today.", "2023-11-05", "2013-11-05"),
    ],
)
def test_a_date_is_confirmed_unless_another_is_written(sentence, right, wrong):
    assert (confirms("day", sentence, right), confirms("day", sentence, wrong)) == (True, False)


def test_a_sentence_without_a_time_confirms_none():
    assert not confirms("day", "The pump is red.", "2026-11-05")
    assert confirms("time", "call at 3pm tmrw", "2026-11-06T15:00:00Z")


@pytest.mark.parametrize(
    ("sentence", "right", "wrong"),
    [
        ("she does desgin", "design", "sales"),
        ("hes purch mgr", "purchasing manager", "plant manager"),
        ("our cfo", "chief financial officer", "chief executive officer"),
        ("ring oh one six one double four two", "0161 442", "0161 443"),
        ("mob 0171-555 2348", "01715552348", "01715552349"),
        ("mail is kai at norvik dot example", "kai@norvik.example", "ole@halden.example"),
        ("It is in Tartu.", "Tartu", "Riga"),
    ],
)
def test_a_text_is_confirmed_despite_typos_and_abbreviations(sentence, right, wrong):
    assert (confirms("note", sentence, right), confirms("note", sentence, wrong)) == (True, False)


@pytest.mark.parametrize(
    ("name", "sentence", "old", "right", "wrong"),
    [
        ("size", "took two hundred off", 1500, "1300", "1200"),
        ("size", "make it 7.5", 9000, "7500", "7500000"),
        ("note", "it ends in 99", "555 1234", "555 1299", "555 1288"),
    ],
)
def test_a_sentence_may_change_the_old_value(name, sentence, old, right, wrong):
    assert [confirms(name, sentence, text, old) for text in (right, wrong)] == [True, False]
    assert not confirms(name, sentence, right)


@pytest.mark.parametrize("sentence", ["", "9" * 5_000, "1/0 \ud800 ²³ ٣٤", "1,2,3.4.5'6 " * 200, "on 99 May 99999"])
def test_odd_text_confirms_nothing_and_raises_nothing(sentence):
    values = {"size": "77.25", "note": "quince", "day": "1888-08-18"}
    assert not any(confirms(name, sentence, text) for name, text in values.items())
