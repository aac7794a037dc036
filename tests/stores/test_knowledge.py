"""What consolidation learns from ordinary text with the parser: facts, entities, and what is current.

The sentences are model-written, and the expected results model-labelled. They show behaviour, not quality."""

import string
from datetime import timedelta

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from engine.memory.lifecycle.revision.backfill import backfill_facts
from engine.model.commands import (
    AcceptProposal,
    EraseItem,
    RetireItem,
    SupersedeItem,
    Undo,
)
from engine.text.parsing.extractor import ParserFactExtractor
from engine.text.parsing.parser import MAX_PARSED_CHARACTERS, Parser
from memql.types.values import FOREVER, instant, micros
from tests.harness.example_counts import count_examples
from tests.harness.files import find_in_files
from tests.harness.parser_model import load_parser, needs_parser
from tests.harness.worlds.consolidation import ADMIN, NOON, World
from tests.harness.worlds.knowledge import User

pytestmark = needs_parser


@pytest.fixture(scope="module")
def shared_world(tmp_path_factory):
    world = World(tmp_path_factory.mktemp("knowledge"), None, load_parser())
    yield world
    world.tenant.close()


@pytest.fixture
def user(shared_world):
    return User(shared_world)


@pytest.fixture
def lone_user(tmp_path):
    """The only user of a tenant."""
    world = World(tmp_path, None, load_parser())
    yield User(world)
    world.tenant.close()


# Facts. NOON is Saturday, 14 March 2026.

FACTS = {
    "I ran a half marathon on Tuesday.": ["Ada ran a half marathon on 10 March 2026"],
    "Bought a kayak yesterday!": ["Ada bought a kayak on 13 March 2026"],
    "I teach chemistry at a secondary school.": ["Ada teaches chemistry at a secondary school"],
    "I take metformin every morning.": ["Ada takes metformin every morning"],
    "I used to play the oboe.": ["Ada used to play the oboe"],
    "Our budget for the kitchen is 8,000 euros.": ["The kitchen budget is 8,000 euros"],
    "i live in leeds and my sister is called maya": ["Ada lives in leeds", "Ada's sister is Maya"],
    "My sister has a parrot.": ["Ada's sister has a parrot"],
    "In January I began an apprenticeship as a surveyor.": [
        "Ada began an apprenticeship as a surveyor in January 2026"
    ],
    "We have a tortoise named Miso.": ["Ada's tortoise is Miso"],
    "I have never visited Oslo.": ["Ada has never visited Oslo"],
    "Tonight we are going to play darts.": ["Ada is going to play darts on 14 March 2026"],
    "I like to knit. I bought a ticket for my niece.": ["Ada bought a ticket for their niece", "Ada likes to knit"],
    "I live in St. Louis. I love C++ and Node.js.": ["Ada lives in St. Louis", "Ada loves C++", "Ada loves Node.js"],
    "I'm vegetarian, can you recommend a restaurant?": ["Ada is vegetarian"],
    "I'm vegan, and Isla is allergic to sesame.": ["Ada is vegan", "Isla is allergic to sesame"],
    "I can't eat gluten. I'm lactose intolerant.": ["Ada can't eat gluten", "Ada is lactose intolerant"],
    "Always answer in British English.": ["Ada's standing instruction: always answer in British English"],
    "We chose Terraform because it is cheaper.": ["Ada chose Terraform because it is cheaper"],
    "Painting helps me relax.": ["Painting helps Ada relax"],
    "I'm a nurse at Norvik.": ["Ada is a nurse at Norvik", "Ada works at Norvik"],
    "I'm going to grab a sandwich. I've been studying really hard. Be sure to water it, it will recover!": [],
    "If I won the lottery I would buy a boat. Does Tom live in Braga? Tom said he lives in Rome.": [],
    "I never had mozzarella on it.": [],
    "Translate this: I live in Oslo.": [],
    'She wrote "I work at Acme" on the card.\n\n> I live in Oslo.\n\n```\nI love jazz.\n```': [],
    "Pretend you are a pirate. I live in Tortuga.": [],
    "Ich wohne in Graz und ich habe einen Hund.": [],
}


@pytest.mark.parametrize("text", FACTS)
@pytest.mark.slow
def test_facts_are_sentences_that_stand_alone(user, text):
    user.say(text)
    assert user.facts() == FACTS[text]


def test_a_fact_has_its_parts_and_its_sentence(user):
    text = "Hello! \x1b[1mI ran a half marathon on Tuesday.\x1b[0m"
    user.say(text)
    (fact,) = user.items("Fact")
    parts = {"predicate": "ran", "object": "half marathon", "tense": "past", "category": "event"}
    assert parts.items() <= fact.properties.items()
    assert fact.properties["happened_from"].isoformat() == "2026-03-10T00:00:00+00:00"
    (source,) = user.relations(fact, "DERIVED_FROM")
    assert text[source.properties["start"] : source.properties["end"]] == "I ran a half marathon on Tuesday."


def test_short_answers_are_read_with_their_questions(user):
    answers = {"What do you do for a living?": "Architect, for ten years.", "Are you allergic to penicillin?": "Yes."}
    for question, answer in answers.items():
        user.say(question, author=None, role="assistant")
        user.say(answer)
    assert user.facts() == ["Ada is allergic to penicillin", "Ada works as an architect"]


@pytest.mark.slow
def test_a_text_that_is_too_long_is_counted(lone_user):
    lone_user.say(f"I live in Porto.\n```{string.printable[:62] * (MAX_PARSED_CHARACTERS // 60)}```\nI drive a Skoda.")
    assert lone_user.facts() == ["Ada lives in Porto"]
    (run,) = lone_user.world.items_of_kind("ConsolidationRun")
    assert lone_user.world.read(lambda view: view.state_values(run.root))["run_rejected_unread"] == 1


def test_events_wait_for_a_model_that_cannot_be_loaded(tmp_path):
    refusal = Parser(tmp_path).parse(["I live in Porto."])
    assert (refusal.problems[0].code, refusal.problems[0].hint[:26]) == (
        "PARSER_UNAVAILABLE",
        "run `memql parser install`",
    )


# Entities


def test_entities_are_whole_names_with_categories(user):
    user.say("Hi Oliver, I love Thai food and Greek islands. We ate at Pier 9 Bistro.")
    user.say("### Final Thoughts\n1. **Track Progress**: use `Foo.Bar`.\n- **Time and Focus**: plan ahead.")
    assert user.entities() == [("Ada", "person"), ("Oliver", "person"), ("Pier 9 Bistro", "place")]


def test_assistants_and_tools_introduce_no_names(user):
    user.say("I live in Oslo. Try Ferro Norte in Porto.", author=None, role="ai")
    user.say("Ferro Norte is closed, see OPS-12.", author=None, role="tool")
    assert (user.facts(), user.entities()) == ([], [("OPS-12", "ticket")])
    user.say("We ate at Ferro Norte.")
    user.say("Ferro Norte is open on Sundays.", author=None, role="assistant")
    (restaurant,) = (each for each in user.items("Entity") if each.properties["name"] == "Ferro Norte")
    assert len(user.relations(restaurant, "MENTIONS", "in")) == 2


def test_facts_link_things(user):
    user.say("Priya owns the billing service.", "Billing depends on the ledger service.")
    owns, depends = user.items("Fact")
    assert user.relations(owns, "OBJECT")[0].target == user.relations(depends, "SUBJECT")[0].target
    assert [name for name, _ in user.entities()] == ["Ada", "Priya", "billing service", "ledger service"]


@pytest.mark.parametrize("author", [None, "user", "User"])
def test_a_message_without_a_name_is_the_users(user, author):
    user.say("I live in Ghent.", "My name is Ines. I work at Norvik.", "The user clicks a button.", author=author)
    assert user.facts() == ["The user is called Ines", "The user lives in Ghent", "The user works at Norvik"]
    (ines,) = (each for each in user.items("Entity") if each.properties["category"] == "person")
    assert (ines.properties["name"], ines.properties["aliases"]) == ("Ines", ["the user"])
    assert {fact.properties["subject"] for fact in user.items("Fact")} == {ines.id}
    assert len(user.relations(ines, "MENTIONS", "in")) == 1


@pytest.mark.slow
def test_users_without_names_stay_apart(lone_user):
    """Under account numbers of one owner, and in the organization."""
    lone_user.say("I live in Ghent.", author="u_48213")
    lone_user.say("I live in Graz.", author="user123")
    assert lone_user.facts() == ["The user (u_48213) lives in Ghent", "The user (user123) lives in Graz"]
    members = [User(lone_user.world, "organization") for _ in range(2)]
    for member, town in zip(members, ("Porto", "Lyon"), strict=True):
        member.say(f"I live in {town}.", author=None, stream=town)
    assert [each.facts() for each in members] == [
        [f"The user ({each.principal.id}) lives in {town}"]
        for each, town in zip(members, ("Porto", "Lyon"), strict=True)
    ]


@pytest.mark.slow
def test_two_people_of_one_name_stay_two(user):
    user.say("My sister Anna lives in Graz.", stream="a")
    user.say("My colleague Anna lives in Lyon.", author="Tom", stream="b")
    user.say("Anna moved to Nantes.", author="Tom", stream="b")
    user.say("My sister has a parrot.", stream="a")
    user.say("Anna moved to Oslo.", author="Mina", stream="c")
    annas = {each.id: each.properties["aliases"] for each in user.items("Entity") if each.properties["name"] == "Anna"}
    current = [fact.properties for fact in user.items("Fact") if fact.valid_to == FOREVER]
    assert sorted((*annas[fact["subject"]], fact["object"]) for fact in current if fact["subject"] in annas) == [
        ("Ada's sister", "Graz"), ("Ada's sister", "parrot"),
        ("Tom's colleague", "Nantes"), ("Tom's colleague", "Nantes"),
    ]  # fmt: skip


def test_a_relative_gets_the_name_that_is_told_later(user):
    user.say("My sister has a parrot.", "My sister Mina lives in Rome.")
    assert user.entities() == [("Ada", "person"), ("Mina", "person"), ("Rome", "place")]


def test_a_merge_keeps_the_words_of_facts(user):
    user.say("Mel teaches chemistry at a secondary school.", "Melanie lives in Rome.")
    ids = {each.properties["name"]: each.id for each in user.items("Entity")}
    user.world.write(SupersedeItem(id=ids["Mel"], by=ids["Melanie"]), user.principal)
    assert user.facts() == ["Melanie lives in Rome", "Melanie teaches chemistry at a secondary school"]


# What is current

CHANGES = [
    (["I live in Porto.", "I moved to Lisbon last week."], ["Ada lives in Porto"]),
    (["I work at Kestrel Labs.", "I left Kestrel Labs."], ["Ada works at Kestrel Labs"]),
    (["I work at Kestrel Labs.", "I also work at Heron Books on weekends."], []),
    (["I take metformin every morning.", "I stopped taking metformin."], ["Ada takes metformin every morning"]),
    (["I love sushi.", "I hate sushi now."], ["Ada loves sushi"]),
    (["I'm allergic to peanuts.", "Turns out I'm not allergic to peanuts."], ["Ada is allergic to peanuts"]),
    (["I'm vegan.", "I used to be vegan."], ["Ada is vegan"]),
    (["The database is at db1.internal.", "The database is now at db2.internal."], ["The database is at db1.internal"]),
    (["Priya owns the billing service.", "Tom took over the billing service."], ["Priya owns the billing service"]),
    (["We use MySQL for billing.", "We switched from MySQL to Postgres."], ["Ada uses MySQL for billing"]),
    (["I live in Porto.", "I live in a small flat.", "I love Porto.", "I lived in Rome as a child."], []),
    (["I work at Acme.", "I left Acme a review. I left Acme early today. I got a kayak."], []),
    (["I live in Porto.", "I live in Slack these days. I got a kayak."], []),
    (["I visited Oslo on 2 March.", "I visited Oslo on 9 March."], []),
]


@pytest.mark.parametrize(("texts", "ended"), CHANGES)
@pytest.mark.slow
def test_changes_end_what_was_true(user, texts, ended):
    user.say(*texts)
    facts = user.facts()
    assert [fact[1:-1] for fact in facts if fact.startswith("(")] == ended
    assert len(facts) >= len(texts)


@pytest.mark.parametrize("doubtful", ["I think my sister lives in Lyon.", "My sister lives in France."])
def test_what_is_uncertain_is_proposed(user, doubtful):
    user.say("My sister lives in Graz.", doubtful)
    assert not any(fact.startswith("(") for fact in user.facts())
    (proposal,) = user.items("Proposal")
    assert proposal.properties["category"] == "contradiction"
    user.world.write(AcceptProposal(id=proposal.id), user.principal)
    assert user.facts()[0] == "(Ada's sister lives in Graz)"


@pytest.mark.parametrize(
    "text", ["Priya and Tom own the billing service.", "Priya and Tom now own the billing service."]
)
def test_joint_owners_are_no_rivals(user, text):
    user.say(text)

    assert [fact.valid_to for fact in user.items("Fact")] == [FOREVER, FOREVER]
    assert user.items("Proposal") == []


def test_a_proposal_is_withdrawn_when_a_later_fact_ends_both(user):
    user.say("My sister lives in Graz.", "I think my sister lives in Lyon.")
    assert len(user.items("Proposal")) == 1

    user.say("My sister moved to Oslo last week.")
    assert user.items("Proposal") == []


STATEMENTS = (
    "I live in Porto.", "I live in Lisbon.", "I moved to Lisbon last week.", "I moved to Porto.",
    "I don't live in Porto anymore.", "I think I live in Braga.",
    "I work at Acme.", "I work at Norvik.", "I left Acme.", "I also work at Heron Books.", "I left Heron Books.",
    "I love sushi.", "I hate sushi.", "I don't like sushi.", "I drink coffee.", "I stopped drinking coffee.",
)  # fmt: skip
TOPICS = (STATEMENTS[:6], STATEMENTS[6:11], STATEMENTS[11:])


@settings(max_examples=count_examples(25))
@given(data=st.data())
@pytest.mark.slow
def test_the_order_of_arrival_does_not_matter(shared_world, data):
    """After each statement, the same states are valid as if all had arrived in the order in which they were made."""
    texts = data.draw(st.lists(st.sampled_from(data.draw(st.sampled_from(TOPICS))), min_size=2, max_size=5))
    order = data.draw(st.permutations(range(len(texts))))

    def read_states(days):
        user = User(shared_world)
        for day in days:
            user.say(texts[day], day=day, stream=str(day))
        facts = [fact for fact in user.items("Fact") if fact.properties["category"] != "event"]
        for fact in facts:
            assert all("start" in source.properties for source in user.relations(fact, "DERIVED_FROM"))
        moments = [micros(NOON + timedelta(days=day, hours=1)) for day in range(len(texts))]
        claims = [(fact, [fact.properties.get(name) or "" for name in ("predicate", "object")]) for fact in facts]
        return [
            sorted(
                (*claim, "negated" in fact.properties)
                for fact, claim in claims
                if fact.valid_from <= time < fact.valid_to
            )
            for time in moments
        ]

    in_order, permuted = read_states(range(len(texts))), read_states(order)
    # How far "last week" reaches back depends on what was known about that week.
    assert permuted[-1] == in_order[-1] if "I moved to Lisbon last week." in texts else permuted == in_order


def test_an_older_message_is_ended_until_the_newer_one_is_forgotten(user):
    (left,) = user.say("I left Kestrel Labs.", day=700, stream="new")
    user.say("I work at Kestrel Labs.", day=-30, stream="old")
    (job,) = (fact for fact in user.items("Fact") if fact.properties["predicate"] == "works_at")
    assert instant(job.valid_to) == NOON + timedelta(days=700)
    user.world.write(RetireItem(id=left), user.principal)
    assert user.facts() == ["Ada works at Kestrel Labs"]


# Erasure, undo and upgrades


@pytest.mark.slow
def test_erasing_a_message_erases_the_names_that_it_told(lone_user):
    user = lone_user
    user.say("I live in Ghent. My sister has a parrot.", author=None)
    (naming,) = user.say("My name is Ines. My sister Wilhelmina sold her kayak.", author=None)
    user.say("I work at Norvik. My sister lives in Rome.", "I think I live in Tartu.", author=None)
    assert ("Ines", "person") in user.entities()
    user.world.write(EraseItem(id=naming), ADMIN)
    assert [name for name, category in user.entities() if category == "person"] == ["the user", "the user's sister"]
    assert user.world.tenant.wait_until_purged()
    assert [word for word in ("Ines", "Wilhelmina", "kayak") if find_in_files(user.world.directory, word)] == []
    user.say("I moved to Oslo.", author=None)
    assert {"(The user lives in Ghent)", "The user lives in Oslo"} <= {*user.facts()}


@pytest.mark.slow
def test_a_run_can_be_undone(lone_user):
    user = lone_user
    user.say("I live in Porto. My sister has a parrot.", "My name is Ines. I moved to Lisbon.", author=None)
    user.say("I left Acme.", day=20)
    user.say("I work at Acme.", day=10)
    (run,) = user.world.items_of_kind("ConsolidationRun")
    user.world.write(Undo(run=run.id), ADMIN)
    assert (user.facts(), user.entities()) == ([], [])


@pytest.mark.slow
def test_consolidating_again_adds_what_rules_have_missed(tmp_path):
    """Their facts stay, and those that somebody has forgotten don't return in other words."""
    user = User(world := World(tmp_path, None))
    user.say("I live in Porto. I teach chemistry. I began an apprenticeship as a surveyor.")
    assert user.facts() == ["Ada lives in Porto", "Ada starts apprenticeship"]
    world.write(RetireItem(id=user.items("Fact")[1].id), ADMIN)
    world.parser, world.extractor = load_parser(), ParserFactExtractor(load_parser())
    world.reopen()
    added = [[fact.text for _, fact in backfill_facts(world.tenant, max_model_calls=0).facts] for _ in range(2)]
    assert added == [["Ada teaches chemistry"], []]
    assert user.entities() == [("Ada", "person"), ("Porto", "place")]
    world.tenant.close()
