"""Facts as sentences."""

import pytest

from engine.database.write.decide.fact_text import describe_fact
from engine.model.commands import RememberFact


@pytest.mark.parametrize(
    ("predicate", "object_text", "qualifier", "positive", "negative"),
    [
        ("lives_in", "Porto", None, "Ada lives in Porto", "Ada doesn't live in Porto"),
        ("studies", "law", None, "Ada studies law", "Ada doesn't study law"),
        ("has", "a car", None, "Ada has a car", "Ada doesn't have a car"),
        ("passes", "the exam", None, "Ada passes the exam", "Ada doesn't pass the exam"),
        ("allergic_to", "nuts", None, "Ada is allergic to nuts", "Ada isn't allergic to nuts"),
        ("plans", "visit Rome", None, "Ada plans: visit Rome", "Ada doesn't plan: visit Rome"),
        ("partner", "Tom", None, "Ada's partner: Tom", "Ada's partner: not Tom"),
        ("family", "Mina", "sister", "Ada's sister: Mina", "Ada's sister: not Mina"),
        ("favorite", "blue", "colour", "Ada's favorite colour: blue", "Ada's favorite colour: not blue"),
        ("how_to", "run it", "start", "Ada: how to start: run it", "Ada: not how to start: run it"),
        ("captain_of", "Argo", None, "Ada captain of Argo", "Ada not captain of Argo"),
        ("dies", "", None, "Ada dies", "Ada doesn't die"),
    ],
)
def test_facts_are_sentences(
    predicate: str, object_text: str, qualifier: str | None, positive: str, negative: str
) -> None:
    command = RememberFact(subject="Ada", predicate=predicate, qualifier=qualifier)
    assert describe_fact("Ada", command, object_text) == positive
    assert describe_fact("Ada", command.model_copy(update={"negated": True}), object_text) == negative
