"""Verbs that end a relation, retractions that name nothing, and names that look like verbs. All are model-written."""

import pytest

pytestmark = pytest.mark.slow

MARRIED = "I am married to Piet."


@pytest.fixture
def ada(memql_db):
    return memql_db.user("ada", name="Ada")


def list_facts(user):
    return {fact.text for fact in user.facts()}


@pytest.mark.parametrize(
    ("state", "harmless", "ending"),
    [
        (MARRIED, ["I almost divorced Piet.", "I divorced Jan in 2005.", "Tom divorced Piet."], "I divorced Piet."),
        (MARRIED, ["I left Piet at the station.", "I dropped Piet off.", "I left Piet alone."], "I left Piet."),
        (MARRIED, ["I divorced my first husband.", "Piet left me a note."], "I divorced my husband."),
        ("I work at Acme.", ["Acme promoted me.", "Globex fired me."], "Acme fired me."),
        ("I am dating Sam.", ["I argued with Sam.", "I never dumped Sam."], "I dumped Sam."),
        ("I own a Vespa.", ["I sold a Vespa.", "I sold his Vespa.", "I left the Vespa."], "I scrapped my Vespa."),
        ("I work at Acme.", ["I got promoted at Acme.", "I left Acme at 5pm."], "I retired from Acme."),
        ("I live in Oslo.", ["I flew out of Oslo."], "I moved away from Oslo."),
        ("I subscribe to Netflix.", ["I watched Netflix."], "I cancelled Netflix."),
    ],
)
def test_verb_ends_the_relation_to_its_object(ada, state, harmless, ending):
    ada.add(state)
    (fact,) = list_facts(ada)
    ada.add(harmless)
    assert fact in list_facts(ada)
    ada.add(ending)
    assert fact not in list_facts(ada)


@pytest.mark.parametrize("reply", ["Good to know.", "Good to know. Do you want a recipe?"])
@pytest.mark.parametrize("retraction", ["Just kidding.", "I take that back.", "That's not true, I made it up."])
def test_no_prompt_has_a_statement_without_its_retraction(ada, reply, retraction):
    ada.add(["I am vegan.", ("assistant", reply), retraction])
    for text in (ada.context("What is the capital of Peru?").text, ada.context("What can I eat?").text):
        assert "vegan" not in text or retraction in text
    assert retraction in ada.profile().text


def test_other_short_replies_take_nothing_back(ada):
    ada.add(["I am vegan.", ("assistant", "That can be hard when travelling."), "No kidding."])
    text = ada.context("What can I eat?").text
    assert "vegan" in text
    assert "kidding" not in text


@pytest.mark.parametrize("name", ["Omar Said", "Ann May", "Will Rose"])
def test_name_may_look_like_a_verb(ada, name):
    ada.add(f"My friend {name} lives in Cairo.")
    assert list_facts(ada) == {f"Ada's friend is {name}", f"{name} lives in Cairo"}


def test_verb_with_a_capital_still_reports(ada):
    ada.add(["Omar Said he lives in Cairo.", "My friend Omar Said Lena lives in Cairo."])
    assert not [fact for fact in list_facts(ada) if "Cairo" in fact]
