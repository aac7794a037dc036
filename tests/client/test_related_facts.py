"""Facts that look as if they replaced each other, and some that do. The sentences are model-labelled."""

import pytest

GHENT, BAKER = "I live in Ghent.", "I live on Baker Street."


def add_each(user, texts):
    for text in texts:
        user.add(text)
        user.facts()


def list_homes(user):
    return [fact for fact in user.facts() if fact.properties["predicate"] == "lives_in"]


@pytest.mark.parametrize(
    ("texts", "homes"),
    [
        ([GHENT, BAKER], ["Baker Street", "Ghent"]),
        ([BAKER, GHENT], ["Baker Street", "Ghent"]),
        ([GHENT, "I live at 12 Veldstraat."], ["Ghent", "Veldstraat"]),
        ([GHENT, BAKER, "I moved to Elm Road."], ["Elm Road", "Ghent"]),
        ([GHENT, BAKER, "I moved to Porto."], ["Porto"]),
        ([GHENT, "I live on Baker Street in London."], ["Baker Street"]),
    ],
)
@pytest.mark.slow
def test_a_street_is_in_a_town(ann, texts, homes):
    add_each(ann, texts)
    assert sorted(fact.properties["object"] for fact in list_homes(ann)) == homes


def test_another_town_casts_doubt_on_the_street(ann):
    add_each(ann, [GHENT, BAKER, "I live in Porto."])
    doubts = {fact.properties["object"]: [each.text for each in fact.possibly_outdated_by] for fact in list_homes(ann)}
    assert doubts == {"Baker Street": ["I live in Porto."], "Porto": []}
    assert len(ann.query("MATCH (p:Proposal {category: 'contradiction'}) RETURN p")) == 1


def test_a_street_casts_no_doubt_on_its_town(ann):
    add_each(ann, [GHENT, BAKER])
    assert not any(fact.possibly_outdated_by for fact in list_homes(ann))


@pytest.mark.parametrize(
    ("written", "former", "role"),
    [("ex-husband", "ex-husband", "husband"), ("ex wife", "ex-wife", "wife"), ("former boss", "former boss", "boss")],
)
def test_a_former_one_is_somebody_else(ann, written, former, role):
    add_each(ann, [f"My {written} lives in Rome.", f"My {role} lives in Oslo."])
    assert [fact.text for fact in list_homes(ann)] == [f"Ann's {former} lives in Rome", f"Ann's {role} lives in Oslo"]


@pytest.mark.parametrize("later", ["From now on, always answer in German instead.", "Answer in German from now on."])
def test_a_later_instruction_replaces_an_earlier_one(ann, later):
    add_each(ann, ["Always answer in French.", later])
    context = ann.context("Plan my Saturday").text
    assert ("German" in context, "French" in context, "instead (" in context) == (True, False, False)
    assert all("possibly outdated" in line for line in ann.profile().text.splitlines() if "French" in line)


@pytest.mark.parametrize(
    ("texts", "name", "category"),
    [
        (["Melanie, you have to see this."], "Melanie", "person"),
        (["That was a tough job, Jon."], "Jon", "person"),
        (["Melanie was late.", "Of course, Melanie."], "Melanie", "person"),
        (["I tried two servers, Gunicorn and Uvicorn."], "Gunicorn", "thing"),
        (["I saw Susan yesterday."], "Susan", "person"),
        (["We hugged Ilse."], "Ilse", "person"),
        (["I saw Rachel yesterday."], "Rachel", "person"),
        (["Emily's cousin kicked me out."], "Emily", "person"),
        (["I play Zelda."], "Zelda", "thing"),
        (["I watched Carrie last night."], "Carrie", "thing"),
        (["My favourite book is Dune."], "Dune", "thing"),
        (["We deployed Marvin yesterday."], "Marvin", "thing"),
    ],
)
@pytest.mark.slow
def test_people_are_told_from_things(ann, texts, name, category):
    add_each(ann, texts)
    assert [row["c"] for row in ann.query("MATCH (e:Entity {name: $name}) RETURN e.category AS c", name=name)] == [
        category
    ]
