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


def test_names_leave_room_for_tasks_and_a_hidden_sentence_joins_nothing(ann):
    text = "The dispute between Odile Varga and Jonas Brekke was never settled."
    ann.changes(ann.add(f"Wen Zhao, Mina Holt and Tom Okafor were at the fair. {text}"))
    ann.changes(ann.add("Remind me to renew my passport tomorrow."))
    document = """query ($size: Int!) { graph(factsAsRelations: true, coMentions: true, owner: "ann", maxNodes: $size) {
        nodes { kind label } coMentions { source target } } }"""

    def read_joined_names():
        graph = ann.graphql(document, {"size": 40})["graph"]
        return {graph["nodes"][index]["label"] for each in graph["coMentions"] for index in each.values()}

    kinds = [node["kind"] for node in ann.graphql(document, {"size": 4})["graph"]["nodes"]]
    assert (kinds.count("Task"), "Entity" in kinds) == (1, True)
    assert {"Odile Varga", "Mina Holt"} <= read_joined_names()
    memory = ann.search("dispute")[0]
    forget = "mutation ($input: ForgetItemInput!) { forgetItem(input: $input) { __typename } }"
    ann.graphql(forget, {"input": {"id": memory.id, "sentence": text}})
    assert read_joined_names() == {"Wen Zhao", "Mina Holt", "Tom Okafor"}


def test_entities_of_a_document_are_joined_without_a_fact(ann):
    text = "The dispute between Odile Varga and Jonas Brekke was never settled."
    ann.put_document("minutes", f"The room was cold. {text}", title="Minutes")
    ann.graphql('{ search(input: {text: "dispute", waitForMemories: true}) { notices } }')
    document = "{ graph(factsAsRelations: true, coMentions: true) { nodes { id label } coMentions { source target } } }"
    graph = ann.graphql(document)["graph"]
    pairs = [[graph["nodes"][index] for index in each.values()] for each in graph["coMentions"]]
    ((one, other),) = (pair for pair in pairs if {node["label"] for node in pair} == {"Odile Varga", "Jonas Brekke"})
    document = f'{{ coMentionSentences(entity: "{one["id"]}", other: "{other["id"]}") {{ nodes {{ text heading }} }} }}'
    assert ann.graphql(document)["coMentionSentences"]["nodes"] == [{"text": text, "heading": "Minutes"}]
