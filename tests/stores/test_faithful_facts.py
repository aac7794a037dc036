"""Facts say what was said, and end another one only if that is certain.

The sentences are model-written, and the expected results model-labelled. They show behaviour, not quality."""

import random

import pytest

from engine.text.fact_conversion import create_event
from engine.text.parsing.extractor import ParserFactExtractor
from engine.text.rule_extractor import RuleFactExtractor
from memql.catalog.predicates import PREDICATES
from memql.types.values import micros
from tests.harness.example_counts import read_first_seed
from tests.harness.parser_model import load_parser, needs_parser
from tests.harness.text_cases import TEXTS
from tests.harness.worlds.consolidation import NOON, World
from tests.harness.worlds.knowledge import User

pytestmark = needs_parser


@pytest.fixture(scope="module")
def world(tmp_path_factory):
    world = World(tmp_path_factory.mktemp("facts"), None, load_parser())
    yield world
    world.tenant.close()


def read_cases():
    blocks = (TEXTS / "faithful_facts.txt").read_text().strip().split("\n> ")[1:]
    return [
        (lines[0], [line.strip() for line in lines[1:] if line.startswith("  ")])
        for lines in map(str.splitlines, blocks)
    ]


@pytest.mark.parametrize(("messages", "facts"), read_cases())
@pytest.mark.slow
def test_messages_give_their_facts(world, messages, facts):
    user = User(world)
    user.say(*messages.split(" / "))
    assert user.facts(marks_doubts=True) == facts


ENTITIES = {
    "My daughter Florence is six. / We spent May in Florence. / I talked to Florence.": [
        ("Florence", "person"),
        ("Florence", "place"),
    ],
    "We live in Florence. / My daughter Florence is six.": [("Florence", "person"), ("Florence", "place")],
    "My colleague Nora Vik plays chess. / Dr. Vik speaks Danish. / Vik loves jazz.": [("Nora Vik", "person")],
    "My big sister Ines has a boat. / My big sister plays chess. / My little sister plays golf.": [
        ("Ada's little sister", "person"),
        ("Ines", "person"),
    ],
    "I bought shampoo from Aveda.": [("Aveda", "thing")],
}


@pytest.mark.parametrize("messages", ENTITIES)
def test_names_mean_the_right_entities(world, messages):
    user = User(world)
    user.say(*messages.split(" / "))
    assert user.entities() == [("Ada", "person"), *ENTITIES[messages]]


STATEMENTS = (
    "live in Antwerp", "work at Norvik", "eat meat", "drink coffee", "play the cello", "speak Danish", "have a boat",
    "love jazz", "study law", "own a van", "hate olives", "work as a nurse",
)  # fmt: skip
NEGATIONS = (
    "I don't {}", "I never {}", "I no longer {}", "I hardly {}", "I hardly ever {}", "I rarely {}", "I almost {}",
    "I neither ski nor {}", "I neither {} nor ski", "I would {}", "I might {}", "I pretend to {}", "I supposedly {}",
    "I theoretically {}", "I don't ski or {}", "neither Tom nor I {}", "I either ski or {}", "I seldom {}",
)  # fmt: skip
WRAPPERS = (
    "it isn't true that {}", "I never said {}", "I didn't say that {}", "nobody believes {}", "I deny that {}",
    "I don't think {}", "it's not as if {}", "no way {}", "I doubt {}", "it is false that {}",
    "if {}, Tom will be glad", "Tom will be glad if {}", "unless {}, it won't matter", "suppose {}", "what if {}",
    "{} if Tom agrees", "{}, unless it rains", "if Tom agrees, {}", "{}, provided that Tom agrees", "maybe {}",
    "Tom says {}", "Tom claims that {}", "according to Tom, {}", "{}, according to Tom", "{}, Tom says", "I wish {}",
    "{}, or so Tom thinks", "I dreamt that {}", "the form states that {}", "I told Tom {}", "people assume {}",
    "Tom says I ski and {}", "in theory, {}", "{}, but that's a lie", "{}, just kidding", "{} - in my dreams",
    "{} only when Tom visits", "{}, but only in winter", "{}, except on Sundays", "when Tom visits, {}",
)  # fmt: skip


@pytest.mark.parametrize("method", ["parser", "rules"])
@pytest.mark.slow
def test_a_wrapped_statement_never_gives_the_bare_fact(method):
    """Nor one that would end another."""
    extractor = ParserFactExtractor(load_parser()) if method == "parser" else RuleFactExtractor()

    def extract(text):
        event = create_event(f"{text[0].upper()}{text[1:]}.", "Ada", micros(NOON))
        return extractor.extract([event], [event.id], ["Tom"]).facts

    bare_facts = {statement: extract(f"I {statement}")[0] for statement in STATEMENTS}
    rng, failures = random.Random(read_first_seed()), []
    for _ in range(600):
        statement, is_negated = rng.choice(STATEMENTS), rng.random() < 0.3
        text, bare = (rng.choice(NEGATIONS) if is_negated else "I {}").format(statement), bare_facts[statement]
        for wrapper in rng.sample(WRAPPERS, rng.choice((1, 1, 2)) - is_negated):
            text = wrapper.format(text)
        text = rng.choice(("{}", "{}", "well, {}", "I bought a kayak, and {}", "Hello! By the way, {}")).format(text)
        for fact in extract(text):
            is_same = (fact.predicate, fact.object, fact.negated) == (bare.predicate, bare.object, False)
            if is_same and (
                fact.text == bare.text or (PREDICATES[fact.predicate].is_functional and not fact.exclusivity)
            ):
                failures.append(text)
    assert failures == []
