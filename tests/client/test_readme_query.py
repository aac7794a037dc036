"""The query and the subscription on the first screen of the README."""

import pytest
from graphql import build_schema, parse, validate

from tests.harness.manual.pages import find_examples
from tests.harness.repository import ROOT

EXAMPLES = {each.language: each.text for each in find_examples((ROOT / "README.md").read_text("utf-8"))}


def test_the_subscription_is_valid():
    assert validate(build_schema((ROOT / "schema.graphql").read_text("utf-8")), parse(EXAMPLES["graphql"])) == []


@pytest.mark.slow
def test_the_query_finds_the_trip(ann):
    trip = "I am flying to Lisbon with my friend Ravi in May."
    for text in (trip, "My friend Ravi loves chess.", "I painted the kitchen."):
        ann.add(text)
    assert next(iter(ann.query(EXAMPLES["memql"])))["m.text"] == trip
