"""Names that nodes share, and the entities that are typed nodes."""

import pytest

from tests.harness.partitions import open_tenant
from tests.harness.waiting import wait_until

pytestmark = pytest.mark.slow

TYPES = """
type Film @node(domain: ORGANIZATION) { title: String! @name year: Int }
type Pet @node { title: String! @name year: Int }
"""
FILMS = [("Titanic", 1953), ("Titanic", 1997), ("Midsommar", 2019), ("Fences", 2016)]


@pytest.fixture
def films(memql_db):
    memql_db.apply_typedefs(TYPES)
    memql_db.execute("UNWIND $rows AS row CREATE (:Film {title: row[0], year: row[1]})", rows=list(map(list, FILMS)))
    return memql_db


def read_rows(caller, text):
    caller.graphql("{ position(waitForMemories: true) }")
    return sorted(tuple(row.values()) for row in caller.query(text))


def list_links(caller):
    return read_rows(caller, "MATCH (m:Memory)-[:MENTIONS]->(f:Film) RETURN m.text, f.year")


def list_same(caller):
    return read_rows(caller, "MATCH (e:Entity)-[:SAME_AS]->(n) WHERE NOT n:Entity RETURN e.name, n.year")


def test_property_or_conversation_decides_a_shared_name(films, ann):
    texts = ["I saw the 1997 Titanic.", "Titanic was too long."]
    ann.add(texts, conversation="first")
    ann.add("Have you seen Titanic?", conversation="second")
    assert list_links(films) == [(text, 1997) for text in texts]


@pytest.mark.parametrize(
    ("title", "text"),
    [
        ("The Blind Side", "I watched Blind Side."),
        ("Forrest Gump", "I watched Forest Gump."),
        ("Spider-Man", "I watched Spiderman."),
        ("Rocky II", "I watched Rocky 2."),
    ],
)
def test_later_node_gets_the_other_forms_of_its_name(films, ann, title, text):
    ann.add(text)
    assert list_links(films) == []
    films.execute("CREATE (:Film {title: $title, year: 2000})", title=title)
    assert list_links(films) == [(text, 2000)]


def test_fact_leads_to_the_node_until_its_text_is_unlinked(films, ann):
    ann.add("I love Midsommar.")
    assert read_rows(ann, "MATCH (:Fact)-[:OBJECT]->(:Entity)-[:SAME_AS]->(f:Film) RETURN f.year") == [(2019,)]
    assert list_same(films.user("bob")) == []
    films.execute("MATCH (f:Film {year: 2019}) SET f.title = 'Solstice'")
    assert list_same(ann) == [("Midsommar", 2019)]
    ann.execute("MATCH (:Memory)-[r:MENTIONS]->(:Film) DELETE r")
    assert list_same(ann) == []


def test_removed_identity_stays_removed(films, ann):
    ann.add("I love Midsommar.")
    assert list_same(ann)
    ann.execute("MATCH (:Entity)-[r:SAME_AS]->(:Film) DELETE r")
    ann.add("I watched Midsommar again.")
    assert list_same(ann) == []


def test_node_keeps_no_entity_from_being_erased(films, ann):
    ann.add("I love Midsommar.")
    assert list_same(ann)
    ((event,),) = read_rows(ann, "MATCH (e:Event) RETURN e.id")
    ann.erase(event)
    assert read_rows(films, "MATCH (e:Entity {name: 'Midsommar'}) RETURN e.id") == []


@pytest.mark.parametrize("action", ["erase", "forget"])
def test_identity_goes_with_the_text_that_decided_it(films, ann, action):
    ann.add("I watched Titanic, the one from 1997.", conversation="first")
    ann.add("I love Titanic.", conversation="second")
    assert list_same(ann) == [("Titanic", 1997)]
    ((event,),) = read_rows(ann, "MATCH (e:Event) WHERE e.content CONTAINS '1997' RETURN e.id")
    getattr(ann, action)(event)
    assert list_same(ann) == []


def test_entity_keeps_no_node_from_being_deleted(films, ann):
    ann.add("I love Midsommar.")
    assert list_same(ann)
    films.execute("MATCH (f:Film {year: 2019}) DELETE f")
    assert list_same(ann) == []


def test_node_of_another_user_changes_nothing(films, ann):
    films.user("bob").execute("CREATE (:Pet {title: 'Midsommar', year: 1}), (:Pet {title: 'Zorblat', year: 2})")
    ann.add("I love Midsommar. I fed Zorblat.")
    assert list_same(films) == [("Midsommar", 2019)]


@pytest.mark.parametrize("is_document", [False, True])
def test_entities_and_nodes_are_found_alike(memql_db, ann, is_document):
    names = {
        "Both of my Ridge Tents leaked.": "Ridge Tent",
        "The ridge-tent leaked.": "Ridge Tent",
        "I bought the Salt and Stone.": "Salt & Stone",
        "I ordered the cafe lumo beans.": "Café Lumo",
    }
    memql_db.apply_typedefs("type Product @node(domain: ORGANIZATION) { name: String! @name }")
    statement = "UNWIND $names AS name CREATE (:Product {name: name}), (:Entity {name: name, domain: 'organization'})"
    memql_db.execute(statement, names=sorted({*names.values(), "Sentry"}))
    for number, text in enumerate([*names, "A sentry stood at the gate.", "See https://example.org/Sentry/ for it."]):
        if is_document:
            memql_db.put_document(str(number), text)
        else:
            ann.add(text)
    for path in (
        "(n:Product)",
        "(:Entity)-[:SAME_AS]->(n:Product)",
        "(:Entity)-[:SAME_AS*0..1]->(n:Entity {domain: 'organization'})",
    ):
        query = f"MATCH (m:Memory)-[:MENTIONS]->{path} WHERE NOT n.name CONTAINS 'example' RETURN m.text, n.name"
        rows = [(text.splitlines()[-1], name) for text, name in read_rows(memql_db, query)]
        assert sorted(rows) == sorted(names.items()), path


@pytest.mark.parametrize("partitions", [None, 2])
def test_entities_of_a_user_and_of_a_team_lead_to_the_node_only_for_them(memql_server, partitions):
    with open_tenant(memql_server, partitions) as db:
        db.apply_typedefs(TYPES)
        db.execute("CREATE (:Film {title: 'Midsommar', year: 2019})")
        db.team("buyers").add("hana")
        db.put_document("plan", "Last week our buyers watched Midsommar twice.", team="buyers")
        db.user("ann").add("I love Midsommar.")
        db.graphql("{ position(waitForMemories: true) }")

        assert list_same(db.user("ann")) == [("Midsommar", 2019)]
        wait_until(lambda: list_same(db.user("hana")))  # A partition gets its copy a little later.
        assert list_same(db.user("hana")) == [("Midsommar", 2019)]
        assert list_same(db.user("bob")) == []
