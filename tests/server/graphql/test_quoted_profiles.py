"""A user's own words in their profile, and their present tastes in contexts, on the defaults. The sentences are
model-written."""

import pytest

from tests.harness.servers.default_server import memql_db, memql_server

__all__ = ["memql_db", "memql_server"]

JOB = "im a welder at the shipyard in Gdynia btw"
PARTNER = "me and Ola (wife) are repainting the hall"
JAZZ, NO_JAZZ = "I love bebop, it's all I listen to.", "I used to love bebop, but I've gone off it."
SOUL = "These days I really enjoy old soul records."
FILM = "I watched Stalker last night and absolutely loved it."
CHAT = (
    JOB,
    "what's the capital of Peru?",
    PARTNER,
    JAZZ,
    FILM,
    "dentist on the 11th at 6",
    NO_JAZZ,
    SOUL,
    'My boss wrote: "I love polka and I live in Graz."',
)
QUOTATIONS = """{ profile(waitForMemories: true) {
    sections { title quotations { text subject memory { id } } }
    earlier { text subject }
} }"""


@pytest.fixture
def jan(memql_db):
    user = memql_db.user("jan", name="Jan")
    for day, text in enumerate(CHAT, 1):
        user.add([{"role": "user", "content": text, "time": f"2026-06-{day:02}T09:00:00Z"}], conversation=f"c{day}")
    user.graphql(QUOTATIONS)
    return user


def read_quotations(user):
    sections = user.graphql(QUOTATIONS)["profile"]["sections"]
    return {each["text"]: (section["title"], each["subject"]) for section in sections for each in section["quotations"]}


@pytest.mark.slow
def test_profile_has_work_household_and_present_tastes(jan):
    quotations, text = read_quotations(jan), jan.profile().text
    assert text.count("a welder at the shipyard in Gdynia") == 1
    assert quotations[PARTNER] == ("People", "household")
    assert quotations[FILM] == ("Preferences", "screen")
    assert "soul records" in text
    assert [word for word in ("Peru", "dentist", "polka", "Graz") if word in text] == []


@pytest.mark.slow
def test_what_was_given_up_is_only_under_earlier(jan):
    assert jan.graphql(QUOTATIONS)["profile"]["earlier"] == [{"text": NO_JAZZ, "subject": "music"}]
    present, _, earlier = jan.profile().text.partition("Earlier:\n")
    assert "bebop" not in present
    assert earlier == f"- music, said 2026-06-07: “{NO_JAZZ}”"


@pytest.mark.slow
def test_program_that_asks_for_no_quotations_gets_no_section_without_lines(jan):
    assert all(jan.profile().sections.values())


@pytest.mark.slow
def test_forgotten_sentence_leaves_the_profile(jan):
    sections = jan.graphql(QUOTATIONS)["profile"]["sections"]
    jan.forget(
        next(each["memory"]["id"] for section in sections for each in section["quotations"] if each["text"] == PARTNER)
    )
    assert "Ola" not in jan.profile().text


def test_other_user_has_none_of_it(memql_db, jan):
    ben = memql_db.user("ben", name="Ben")
    ben.add("I live in Ghent.")
    assert read_quotations(ben) == {}


@pytest.mark.slow
def test_context_about_the_user_has_their_work_and_household(jan):
    text = jan.context("what do you know about me?").text
    assert [each for each in (JOB, PARTNER, JAZZ) if each in text] == [JOB, PARTNER]


@pytest.mark.slow
def test_context_for_advice_has_the_last_word_on_each_taste(jan):
    text = jan.context("Suggest some music for my commute").text
    assert [each for each in (JAZZ, NO_JAZZ, SOUL) if each in text] == [NO_JAZZ, SOUL]


@pytest.mark.slow
def test_context_for_advice_has_praise_that_was_said_in_passing(jan):
    jan.add("late again, the ferry was packed. anyway fried cabbage is the best vegetable going")
    assert "fried cabbage" in jan.context("What should I cook this weekend?").text


def test_fact_that_needs_its_conversation_is_in_no_profile(memql_db):
    ann = memql_db.user("ann", name="Ann")
    ann.add("I am not a fan anymore. I live in Porto.")
    ann.graphql(QUOTATIONS)
    assert [fact.text for fact in ann.profile().facts] == ["Ann lives in Porto"]
