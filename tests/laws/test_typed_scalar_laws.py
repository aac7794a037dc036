"""Each scalar, in each form in which it can be stored, is filtered, ordered, found and aggregated as in Python."""

import json
import operator
import random
import re
from collections import Counter
from datetime import date, datetime, time, timedelta

import pytest

from tests.harness.clients.typed_api import TypedApi, codes, pluck
from tests.harness.example_counts import count_examples, read_first_seed

pytestmark = pytest.mark.slow

TYPES = """
    enum Tide { LOW HIGH SLACK }
    type Row { no: Int! @unique, value: SCALAR, values: [SCALAR!]
        copy: SCALAR @cypher(statement: "RETURN this.value AS v", columnName: "v")
        same: Row @relationship(type: "SAME", direction: OUT) }
    type Table { rows: [Row!]! @relationship(type: "HAS", direction: OUT, properties: "Has") }
    type Has @relationshipProperties { value: SCALAR }
    type Keyed { value: SCALAR! @unique }
"""


def parse_duration(text):
    match = re.fullmatch(r"P(?:(\d+)D)?T?(?:(-?\d+)H)?(?:(\d+)M)?(?:([\d.]+)S)?", text)
    return timedelta(**dict(zip(("days", "hours", "minutes", "seconds"), map(float, match.groups(0)), strict=True)))


def list_times(function, texts):
    return [(form, text.partition("[")[0]) for text in texts.split() for form in (f"'{text}'", f"{function}('{text}')")]


def list_literals(*values, convert=lambda value: value):
    return [(json.dumps(value), convert(value)) for value in values]


SCALARS = {
    "String": (str, list_literals("", "7", "10", "Tea", "2026-03-02T05:00:00Z", "2026-03-02T00:00:00-05:00")),
    "ID": (str, list_literals(7, "7", "07", 10, -3, "a", 2**62 + 1, convert=str)),
    "Tide": (str, list_literals("LOW", "HIGH", "SLACK")),
    "Boolean": (lambda value: value in (True, "true"), list_literals(True, False)),
    "Int": (int, list_literals(0, -1, 9, 10, 2**31 - 1)),
    "BigInt": (int, list_literals(7, 2**53, 2**53 + 1, 2**63 - 2, 2**63 - 1, -(2**62) - 1, convert=str)),
    "Float": (float, list_literals(0, -0.0, 2, 2.0, -2.5, 2**62 + 1, 2.0**61, 2**63 - 1, convert=float)),
    "Date": (date.fromisoformat, list_times("date", "2026-03-02 1969-12-31 0900-01-01")),
    "DateTime": (
        datetime.fromisoformat,
        list_times(
            "datetime",
            """2026-03-02T00:00:00-05:00 2026-03-02T05:00:00Z 2026-03-02T06:00+01:00[Europe/Berlin] 2026-03-02T01:00Z
            2026-03-02T05:00:00.000000400Z 2026-03-02T05:00:00.5+00:00 1500-01-01T00:00:00+02:00""",
        ),
    ),
    "LocalDateTime": (
        datetime.fromisoformat,
        list_times("localdatetime", "2026-03-02T05:00 2026-03-02T05:00:00 2026-03-02T05:00:00.25 9000-01-01T00:00"),
    ),
    "Time": (time.fromisoformat, list_times("time", "09:00Z 10:00:00+01:00 04:00-05:00 05:00-05:00 00:30+02:00")),
    "LocalTime": (time.fromisoformat, list_times("localtime", "09:00 09:00:00 09:00:00.5 23:59:59")),
    "Duration": (parse_duration, list_times("duration", "PT40M PT2H PT120M PT10H P1D PT24H PT-1H PT0.5S")),
}
"""For each scalar, how Python reads a value of the API, and pairs of a stored form and an input with its value."""
UNORDERED = ("String", "ID", "Tide", "Boolean")
OPERATORS = {
    "eq": operator.eq,
    "ne": operator.ne,
    "gt": operator.gt,
    "gte": operator.ge,
    "lt": operator.lt,
    "lte": operator.le,
}


async def read_rows(api, selection, arguments="", **variables):
    head = "query ($where: RowHasFilter)" if variables else ""
    page = await api.ask(
        f"{head} {{ tables {{ nodes {{ rows(first: 50 {arguments}) {{ {selection} }} }} }} }}", **variables
    )
    return page["nodes"][0]["rows"]


async def check_filter(api, rng, scalar, values):
    parse, forms = SCALARS[scalar]
    inputs = [rng.choice(forms)[1] for _ in range(2)]
    operands = list(map(parse, inputs))
    names = ["eq"] if scalar == "Boolean" else ["eq", "ne", "in"] if scalar in UNORDERED else [*OPERATORS, "in"]
    name = rng.choice([*names, "has", "hasAny", "hasAll"])
    tests = {
        "in": lambda value: value in operands,
        "hasAny": lambda value: value in operands,
        "hasAll": lambda value: all(value == operand for operand in operands),
    }
    test = tests.get(name, lambda value: OPERATORS.get(name, operator.eq)(value, operands[0]))
    condition = {name: inputs if name in tests else inputs[0]}
    filters = [{"node": {"value": condition}}, {"node": {"copy": condition}}, {"properties": {"value": condition}}]

    for where in [{"node": {"values": condition}}] if name.startswith("has") else filters:
        is_negated = rng.random() < 0.3
        page = await read_rows(api, "nodes { no }", "where: $where", where={"not": where} if is_negated else where)
        assert pluck(page, "no") == [no for no, value in enumerate(values) if test(value) != is_negated], where


async def check_orders_and_groups(api, rng, parse, values):
    for field in ("VALUE", "COPY", "HAS_VALUE", "SAME_VALUE"):
        direction = rng.choice(("ASC", "DESC"))
        selection = (
            f"nodes {{ no value }} aggregate {{ groups(by: [{field}]) {{ nodes {{ keys {{ value }} count }} }} }}"
        )
        page = await read_rows(api, selection, f"orderBy: [{{field: {field}, direction: {direction}}}]")
        order = sorted(range(len(values)), key=values.__getitem__, reverse=direction == "DESC")
        assert pluck(page, "no") == [*order, len(values)], field
        assert list(map(parse, pluck(page, "value")[:-1])) == [values[no] for no in order]

        *groups, nulls = [(group["keys"][0]["value"], group["count"]) for group in page["aggregate"]["groups"]["nodes"]]
        expected = sorted(Counter(values).items(), key=lambda group: (-group[1], group[0]))
        assert [(parse(key), count) for key, count in groups] == expected, field
        assert nulls == (None, 1)


async def check_aggregates(api, scalar, values):
    parse = SCALARS[scalar][0]
    is_number = scalar in ("Int", "BigInt", "Float")
    tail = "Exact" * (scalar == "BigInt") + (" { min max sum avg }" if is_number else " { min max }")
    page = await read_rows(api, f"aggregate {{ value{tail} copy{tail} properties {{ value{tail} }} }}")
    of_relations = page["aggregate"].pop("properties")
    for result in (*page["aggregate"].values(), *of_relations.values()):
        assert (parse(result["min"]), parse(result["max"])) == (min(values), max(values))
        if is_number:
            assert parse(result["sum"]) == (pytest.approx(sum(values)) if scalar == "Float" else sum(values))
            assert result["avg"] == pytest.approx(sum(values) / len(values))


async def check_keys(api, scalar, forms):
    parse = SCALARS[scalar][0]
    taken = set()
    for form, input_ in forms:
        query = f"query ($key: {scalar}) {{ keyed(value: $key) {{ value }} }}"
        assert bool(await api.ask(query, key=input_)) == (parse(input_) in taken), form
        result = await api.try_statement(f"CREATE (:Keyed {{value: {form}}})")
        assert codes(result) == ["NOT_UNIQUE"] * (parse(input_) in taken), form
        assert parse((await api.ask(query, key=input_))["value"]) == parse(input_)
        taken.add(parse(input_))


@pytest.mark.parametrize("scalar", SCALARS)
async def test_scalar_behaves_as_in_python(caller, scalar):
    api = TypedApi(caller.http)
    rng = random.Random(f"{scalar} {read_first_seed()}")
    parse, all_forms = SCALARS[scalar]
    await api.apply(TYPES.replace("SCALAR", scalar))

    # For a time, these are all forms, only texts, and only values: a column of one type takes other paths.
    for choices in (all_forms, all_forms[::2], all_forms[1::2]):
        forms = rng.sample(choices, len(choices))
        values = [parse(input_) for _, input_ in forms]
        await api.run("MATCH (n:Row|Table|Keyed) DETACH DELETE n")
        await api.run(f"""CREATE (t:Table) WITH t, [{", ".join(form for form, _ in forms)}] AS forms
            UNWIND range(0, size(forms)) AS no WITH t, no, forms[no] AS v
            CREATE (t)-[:HAS {{value: v}}]->(r:Row {{no: no, value: v, values: CASE WHEN v IS NOT NULL THEN [v] END}})
            CREATE (r)-[:SAME]->(r)""")
        for _ in range(count_examples(15)):
            await check_filter(api, rng, scalar, values)
        await check_orders_and_groups(api, rng, parse, values)
        if scalar not in UNORDERED:
            await check_aggregates(api, scalar, values)
        await check_keys(api, scalar, forms)
