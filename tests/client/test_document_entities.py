"""The entities of documents: subjects, mentions in any order, spellings, and their end with the last mention."""

from datetime import UTC, datetime

import pytest

import memql
from tests.harness.servers.opened_directory import forked_program
from tests.harness.waiting import wait_until

BILLING = ("billing", "It sends an invoice each month.", "Billing service")
PAYMENTS = ("payments", "Mira Holt leads us.\n\nWe own the billing service.", "Payments team")


def put(db, key, text, title="Overview", domain="organization"):
    return db.put_document(key, text, title=title, domain=domain)


def column(db, query, **params):
    return sorted(row["value"] for row in db.query(f"{query} AS value", params))


def entities(db):
    return column(db, "MATCH (e:Entity) RETURN e.name")


def subjects(db):
    return column(db, "MATCH (:Stream)-[:ABOUT]->(e) RETURN e.name")


def mentioning(db, name):
    texts = column(db, "MATCH (m:Memory)-[:MENTIONS]->(:Entity {name: $name}) RETURN m.text", name=name)
    return [text.rpartition("\n")[2] for text in texts]


def last_put(db):
    records = db.graphql("{ audit(first: 200) { nodes { position command } } }")["audit"]["nodes"]
    return max(each["position"] for each in records if "ocument" in each["command"])


def undo(db, position):
    mutation = "mutation ($at: Position!) { undo(input: {position: $at}) { __typename } }"
    assert db.graphql(mutation, {"at": position})["undo"]["__typename"] == "UndoPayload"
    db.graphql('{ search(input: {text: "wait", waitForMemories: true}) { notices } }')


@pytest.mark.parametrize("documents", [(BILLING, PAYMENTS), (PAYMENTS, BILLING)])
@pytest.mark.parametrize("domain", ["organization", "user"])
def test_a_title_names_a_subject_that_other_documents_mention(memql_db, documents, domain):
    for document in documents:
        put(memql_db, *document, domain)
        entities(memql_db)

    assert subjects(memql_db) == ["Billing service", "Payments team"]
    assert mentioning(memql_db, "Billing service") == ["It sends an invoice each month.", "We own the billing service."]
    assert mentioning(memql_db, "Payments team") == ["Mira Holt leads us."]


def test_an_earlier_section_mentions_a_name_that_is_recognized_later(memql_db):
    put(memql_db, "a", "| host | vendor |\n|---|---|\n| db1 | Velmont |")
    assert entities(memql_db) == []
    put(memql_db, "b", "Omar Reyes works at Velmont.")
    assert len(mentioning(memql_db, "Velmont")) == 2


def test_a_private_name_reaches_nobody_else(memql_db, ann):
    put(memql_db, *PAYMENTS)
    memql_db.user("bob").put_document("notes", "I like the billing service.", title="Overview")
    entities(memql_db)
    ann.put_document("billing", BILLING[1], title="Billing service")
    assert mentioning(memql_db, "Billing service") == [BILLING[1]]


def test_a_private_section_gets_its_own_entity_for_a_later_shared_subject(memql_db, ann):
    ann.put_document("notes", "I like the billing service.", title="Overview")
    entities(ann)
    put(memql_db, *BILLING)
    entities(memql_db)
    assert column(ann, "MATCH (:Memory)-[:MENTIONS]->()-[:SAME_AS]->()<-[:ABOUT]-(d) RETURN d.name") == [BILLING[2]]


def test_the_subject_follows_the_title(memql_db):
    put(memql_db, *BILLING)
    assert entities(memql_db) == ["Billing service"]
    put(memql_db, *BILLING[:2], "Invoice engine")
    assert subjects(memql_db) == entities(memql_db) == ["Invoice engine"]
    assert mentioning(memql_db, "Invoice engine") == [BILLING[1]]
    put(memql_db, "billing", f"It is new.\n\n{BILLING[1]}", "Invoice engine")
    assert mentioning(memql_db, "Invoice engine") == ["It is new."]


def test_a_change_just_before_closing_is_followed(tmp_path):
    with memql.open(tmp_path, embedder="none", program=forked_program()) as db:
        put(db, *BILLING)
        assert subjects(db) == ["Billing service"]
        put(db, *BILLING[:2], "Invoice engine")
    with memql.open(tmp_path, embedder="none", program=forked_program()) as db:
        wait_until(lambda: subjects(db) == entities(db) == ["Invoice engine"])


def test_a_common_word_is_no_hub(memql_db, ann):
    put(memql_db, "a", "Sentry collects errors. We send them to Sentry at once.", "Sentry")
    put(memql_db, "b", "A sentry guards the gate. See https://sentry.example.com/help for more.")
    put(memql_db, "c", "Errors go to Sentry each night.")
    put(memql_db, "d", "The film won the award for Best Film. The team owns a camera.", "Film")
    assert [text[:6] for text in mentioning(memql_db, "Sentry")] == ["Errors", "Sentry"]
    assert not {"Film", "film", "team", "Overview"} & set(entities(memql_db))
    ann.add("is sentry down again?")
    assert "is sentry down again?" in mentioning(ann, "sentry")


def test_a_section_mentions_more_names_than_a_message(memql_db):
    names = [
        f"{first} {last}"
        for first in ("Mira", "Omar", "Ines", "Hugo", "Lena")
        for last in "Holt Reyes Vik Sato".split()
    ]
    put(memql_db, "a", " ".join(f"We thank {name} for the help." for name in names))
    assert column(memql_db, "MATCH (:Memory)-[:MENTIONS]->(e) RETURN e.name") == sorted(names)


def test_a_pronoun_means_nobody_but_the_subject_once_the_section_speaks_of_them(memql_db):
    put(memql_db, "a", "He studied with Hugo Vik. He lives in Rome.", "Tomas Berg")
    put(memql_db, "b", "Ola Holt leads the choir. She lives in Bergen.", "Church choir")
    assert column(memql_db, "MATCH (f:Fact {predicate: 'lives_in'}) RETURN f.text") == ["Ola Holt lives in Bergen"]


@pytest.mark.parametrize("time", ["on 7 September 1687", "in March 1701", "on 3 May 812"])
def test_a_fact_keeps_a_year_before_1900(memql_db, time):
    put(memql_db, "a", f"Lena Vik visited Rome {time}.")
    assert column(memql_db, "MATCH (f:Fact) RETURN f.text") == [f"Lena Vik visited Rome {time}"]


def test_a_read_waits_for_the_facts_of_a_document(ann):
    ann.put_document("staff", "\n\n".join(f"Mira Holt{letter} works at Norda." for letter in "abcdefghijklmnopqrst"))
    assert len(ann.facts()) == 20


@pytest.mark.parametrize("step", [1, -1])
@pytest.mark.parametrize(
    "texts",
    [
        ("Mira Holt lives in the U.S.A.", "Omar Reyes lives in the USA."),
        ("Mira Holt works at the Baltic Grid Agency (BGA).", "Omar Reyes works at BGA."),
        ("Mira Holt works at Norda-Tec.", "Omar Reyes works at NordaTec."),
    ],
)
def test_the_forms_of_a_name_meet(memql_db, texts, step):
    for key, text in zip("ab", texts[::step], strict=True):
        put(memql_db, key, text)
        entities(memql_db)
    assert len(entities(memql_db)) == 3
    assert column(memql_db, "MATCH (m:Memory)-[:MENTIONS]->(e) WITH e, count(m) AS n RETURN n") == [1, 1, 2]


def test_an_abbreviation_with_two_meanings_leads_to_neither(memql_db):
    put(memql_db, "a", "We work with the Baltic Grid Agency (BGA).")
    put(memql_db, "b", "We belong to the Bavarian Golf Association (BGA).")
    put(memql_db, "c", "Omar Reyes wrote to BGA.")
    assert (
        len(mentioning(memql_db, "Baltic Grid Agency")) == len(mentioning(memql_db, "Bavarian Golf Association")) == 1
    )


def test_an_entity_goes_with_its_last_mention_and_returns_with_the_next(memql_db):
    put(memql_db, "a", "Omar Reyes works at Velmont.")
    put(memql_db, "b", "Mira Holt works at Norda.")
    ids = column(memql_db, "MATCH (e:Entity) RETURN e.id")
    before = datetime.now(UTC)

    memql_db.remove_document("a", domain="organization")
    assert entities(memql_db) == ["Mira Holt", "Norda"]
    assert len(column(memql_db, "MATCH (e:Entity) AS OF $at RETURN e.id", at=before)) == 4

    put(memql_db, "c", "Omar Reyes works at Velmont.")
    assert column(memql_db, "MATCH (e:Entity) RETURN e.id") == ids
    put(memql_db, "c", "Omar Reyes works at Norda.")
    assert entities(memql_db) == ["Mira Holt", "Norda", "Omar Reyes"]


def test_an_entity_stays_if_somebody_has_changed_or_linked_it(memql_db):
    put(memql_db, "a", "Omar Reyes works at Velmont. Mira Holt lives in Porto.")
    memql_db.execute("MATCH (e:Entity {name: 'Velmont'}) SET e.category = 'customer'")
    memql_db.execute("MATCH (e:Entity {name: 'Porto'}) CREATE (:Office {floor: 2})-[:IN]->(e)")
    memql_db.remove_document("a", domain="organization")
    assert entities(memql_db) == ["Porto", "Velmont"]


def test_a_forgotten_mention_is_not_written_again(memql_db):
    put(memql_db, *BILLING)
    memql_db.execute("MATCH (:Memory)-[r:MENTIONS]->() FORGET r")
    put(memql_db, "billing", f"{BILLING[1]}\n\nIt is old.", BILLING[2])
    assert mentioning(memql_db, "Billing service") == []


def test_a_document_and_its_removal_can_be_undone(memql_db):
    put(memql_db, "a", "Omar Reyes works at Velmont.", "Payments team")
    names, first = entities(memql_db), last_put(memql_db)
    undo(memql_db, first)
    assert entities(memql_db) == []

    put(memql_db, "a", "Omar Reyes works at Velmont.", "Payments team")
    assert entities(memql_db) == names
    memql_db.remove_document("a", domain="organization")
    assert entities(memql_db) == []
    undo(memql_db, last_put(memql_db))
    assert entities(memql_db) == names
    assert column(memql_db, "MATCH (:Fact)-[:SUBJECT]->(e) RETURN e.name") == ["Omar Reyes"]


def test_an_erased_document_takes_its_subject_along(memql_db):
    put(memql_db, *BILLING)
    put(memql_db, *BILLING[:2], "Invoice engine")
    entities(memql_db)
    mutation = "mutation ($id: ID!) { erase(input: {selection: {ids: [$id]}}) { __typename } }"
    memql_db.graphql(mutation, {"id": memql_db.documents()[0].id})
    assert column(memql_db, "MATCH (e:Entity) WITH HISTORY WHERE e.name IS NOT NULL RETURN e.name") == []
