"""Which words of a text mean the name of a node. The sentences are model-labelled."""

import pytest

from engine.text.names.forms import Name
from engine.text.names.index import NameIndex
from engine.text.names.places import NamingText
from engine.text.names.scoring import is_written_plainly, read_type, score_place
from engine.text.names.words import list_spellings

DICTIONARY = {"ask", "tofu", "chang", "green", "tea", "order", "broil", "seafood", "horn", "window", "nancy", "berry"}
DICTIONARY |= {"inception", "scary", "ridge", "tent", "rocky", "chicago", "blind", "rabbit", "toy", "frozen"}
NO, ORDINARY, YES = range(3)
LABELS = {"Will": "Person", "Nancy": "Person", "Robert": "Person", "IT": "Team"}


def judge(name, text, label=None):
    """`ORDINARY`: the words count only with the option `ordinaryWords`."""
    type_ = read_type(label or LABELS.get(name, "Product"))
    naming = NamingText(text)
    parsed = Name(name)
    index = NameIndex()
    index.add(parsed, 0)
    places = [naming.compare(hit.first, hit.end, parsed, parsed.parts[hit.key]) for hit in index.find(naming)]
    if any(score_place(naming, place, type_, DICTIONARY.__contains__) >= 0 for place in filter(None, places)):
        return YES
    return ORDINARY if any(is_written_plainly(naming, place) for place in filter(None, places)) else NO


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
    assert judge(name, text) == expected


@pytest.mark.parametrize(
    ("label", "name", "text", "is_meant"),
    [
        ("Film", "Always", "I always enjoy a good romantic comedy", False),
        ("Film", "Up", "I watched Up last night.", True),
        ("Film", "Last Night", "I watched Up last night.", False),
        ("Film", "Scary Movie", "I love scary movies", False),
        ("Film", "Get Out", "I need to get out of the house", False),
        ("Film", "Thursday", "have a great Thursday", False),
        ("Film", "Chicago", "I live in Chicago with Paul", False),
        ("City", "Chicago", "I live in Chicago with Paul", True),
        ("Film", "Paul", "I live in Chicago with Paul", False),
        ("Employee", "Paul", "I live in Chicago with Paul", True),
        ("Film", "Toy Story", "When is Toy Story 5 out?", False),
        ("Film", "Rocky II", "I saw Rocky 2", True),
        ("Film", "The Blind Side", "I think it was Blind Side", True),
        ("Film", "Inception", "Inception was great.", True),
        ("Film", "Frozen", "How much is Frozen?", True),
        ("Film", "Forrest Gump", "I liked Forest Gump", True),
        ("Film", "Spider-Man", "I liked Spiderman", True),
        ("Film", "Jojo Rabbit", "I saw Jo Jo Rabbit", True),
        ("Product", "Ridge Tent", "do you have the ridge tent", True),
        ("Gizmo", "Ridge Tent", "do you have the ridge tent", True),
        ("Product", "Basecamp Tent", "is the basecamp waterproof", True),
        ("Company", "Pointr Ltd.", "We signed with Pointr.", True),
        ("Order", "A-1001", "where is a1001", True),
        ("Order", "A-1001", "where is A-1002", False),
        ("Order", "A-10-01", "where is A-1-001", False),
        ("Person", "Don", "Please Don't go", False),
    ],
)
def test_type_and_place_decide(label, name, text, is_meant):
    assert (judge(name, text, label) == YES) == is_meant


def test_spellings_have_the_forms_that_match():
    first, second = map(list_spellings, ("anton", "berries"))
    assert {"anton", "antons"} <= first
    assert {"berry", "berries"} <= second
