"""Which words of a text mean the name of a node. The sentences are model-labelled."""

import pytest

from engine.text.name_matching import Certainty, NamingText, create_key, list_spellings

DICTIONARY = {"ask", "tofu", "chang", "green", "tea", "order", "broil", "seafood", "horn", "window", "nancy", "berry"}
YES, ORDINARY, NO = Certainty.YES, Certainty.ORDINARY, Certainty.NO


def judge(name, text):
    naming, key = NamingText(text, DICTIONARY.__contains__), create_key(name)
    keys = tuple(word.key for word in naming.words)
    places = [first for first in range(len(keys)) if key and keys[first : first + len(key)] == key]
    return max((naming.judge(first, name, ("product",)) for first in places), default=NO)


@pytest.mark.parametrize(
    ("name", "text", "expected"),
    [
        ("Chai", "The Chai I got was stale.", YES),
        ("Chai", "chai was stale", YES),
        ("Chai", "two chais please", YES),
        ("Chai", "Chai’s box was torn", YES),
        ("Chai", "Ordered Chai again", YES),
        ("Chai", "WHERE IS MY CHAI", YES),
        ("Chai", "See Product Chai.", YES),
        ("Chai", "My chair broke.", NO),
        ("Chai", "I live in Chai Wan.", NO),
        ("Chai", "See https://example.org/chai or chai.js", NO),
        ("Chai", "Write to chai@example.org", NO),
        ("Côte de Blaye", "a bottle of cote de blaye", YES),
        ("Chef Anton's Gumbo Mix", "chef antons gumbo mix", YES),
        ("Leaf & Co.", "from leaf and co", YES),
        ("Goji Berry", "the goji-berries", YES),
        ("Green tea", "my green tea is old", YES),
        ("Green tea", "The cup is green. Tea is in it.", NO),
        ("Tofu", "The Tofu was mushy.", YES),
        ("Tofu", "I fried tofu.", ORDINARY),
        ("Tofu", "Tofu is made of soy.", ORDINARY),
        ("Seafood", "1. Broiled Seafood: marinate it", NO),
        ("Chang", "Michael Chang won.", NO),
        ("Chang", "Nothing changes.", NO),
        ("Will", "I asked Will about it.", YES),
        ("Will", "Will you call?", NO),
        ("Will", "I will call.", NO),
        ("Will", "I WILL NOT", NO),
        ("Will", "I saw Will Smith.", NO),
        ("Andy Lee", "Jo and Lee came.", NO),
        ("Nancy", "Nancy called.", YES),
        ("Robert", "Ask Roberts.", NO),
        ("Windows", "It is by the Window.", NO),
        ("The Horn", "He blew the horn.", ORDINARY),
        ("IT", "Ask IT about it.", YES),
        ("IT", "Is it late?", NO),
        ("C++", "I write C# and C.", NO),
        ("C++", "I write c++.", YES),
        ("42", "It costs 42.", NO),
        ("茉莉花茶", "我买的茉莉花茶过期了", YES),
    ],
)
def test_words_mean_a_name(name, text, expected):
    assert judge(name, text) is expected


def test_spellings_have_the_forms_that_match():
    first, second = list_spellings("Anton's & Berries")
    assert {"anton", "antons"} <= first
    assert {"berry", "berries"} <= second
