"""Who is one person in the graph of entities, and what its arrows say. The sentences are model-labelled."""

import pytest

pytestmark = pytest.mark.slow


@pytest.mark.parametrize(
    ("first", "owner"),
    [("We hired Wen Zhao last week, and she works with Jonas.", "Wen Zhao"), ("We hired Wen Zhao last week.", "Wen")],
)
def test_first_name_joins_a_full_name_only_in_the_same_company(ann, first, owner):
    for text in ("Jonas owns the payment gateway.", first, "Jonas left on Friday. Wen owns the payment gateway now."):
        ann.changes(ann.add(text, conversation=text))
    assert f"{owner} owns the payment gateway" in map(str, ann.facts())


def test_arrow_of_a_plan_says_what_is_planned(ann):
    ann.changes(ann.add("I'm going to move to Berlin."))
    graph = ann.graphql("{ graph(factsAsRelations: true) { relations { label } } }")["graph"]
    assert graph["relations"] == [{"label": "plans: move to"}]
