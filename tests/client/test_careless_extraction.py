"""Corrections, short names, namesakes, doubts and the order of texts. The model's replies are scripted."""

import random
import threading
import time

import pytest

from memql.client import ClientError
from tests.harness.chat_api import chat_response
from tests.harness.clients.operations import mutate
from tests.harness.files import find_in_files
from tests.harness.partitions import USERS, open_tenant
from tests.harness.scripted_claims import TYPES, open_with_claims, read_graph, wait_for_nodes, write_reply

pytestmark = pytest.mark.slow

CONTACTS = """
type Contact @node(domain: USER) @context @extract {
  name: String! @name
  phone: String
  email: String @unique
  city: String
  age: Int
  employer: Firm @relationship(type: "WORKS_AT", direction: OUT)
}
type Firm @node(domain: USER) @extract { name: String! @name }
type Member @node(domain: ORGANIZATION) @extract { name: String! @name, email: String @unique }
"""
APPLY = "mutation ($text: String!) { applyTypedefs(input: {text: $text}) { ... on ApplyTypedefsPayload { notices } } }"
PROPOSALS = "MATCH (p:Proposal {category: 'claim'}) WHERE p.decision IS NULL RETURN p.id AS id, p.text AS text"


@pytest.fixture(scope="module")
def server():
    with open_with_claims() as opened:
        yield opened


@pytest.fixture
def model(server):
    server[0].documents.clear()
    server[0].failure = None
    return server[0]


@pytest.fixture
def db(server, model):
    with open_tenant(server[1], None) as database:
        database.apply_typedefs(TYPES + CONTACTS)
        yield database


class Chat:
    """Each message gets the reply that is given with it. A thing is (ID, type, name) with an optional known record,
    and a value (thing, field, value) with an optional end. A known record is given by its first name."""

    def __init__(self, db, model):
        self.db = db
        self.model = model
        self.user = db.user("ann")
        self.known = []

    def say(self, text, things=(), values=()):
        self.model.failure = lambda data: chat_response(self._write_reply(data, things, values))
        (id_,) = self.user.add(text, conversation="chat").ids
        wait_for_nodes(self.db)
        return id_

    def say_other_things(self):
        """Afterwards the earlier messages are in no prompt."""
        for thing in ("bus", "tram", "ferry", "train", "lift"):
            self.say(f"the {thing} is late again")

    def _write_reply(self, data, things, values):
        self.known = data["known"]
        ids = {record["names"][0]: record["id"] for record in self.known}
        ids |= {record["values"]["city"]: record["id"] for record in self.known if "city" in record.get("values", {})}
        number = int(max(data["texts"][-1]["read"], key=int))
        return {
            "things": [
                {"id": id_, "type": type_, "name": name, "sentence": number, "known": ids.get(known, known)}
                for id_, type_, name, known in ((*thing, "")[:4] for thing in things)
            ],
            "values": [
                {"sentence": number, "thing": ids.get(thing, thing), "field": field, "value": value, "ends": ends}
                for thing, field, value, ends in ((*entry, False)[:4] for entry in values)
            ],
        }

    def list_contacts(self):
        rows = self.user.query("MATCH (n:Contact) RETURN properties(n) AS properties")
        return sorted((row["properties"] for row in rows), key=str)

    def list_employments(self):
        return [*self.user.query("MATCH (c:Contact)-[:WORKS_AT]->(f) RETURN c.name AS name ORDER BY name")]


@pytest.fixture
def chat(db, model):
    return Chat(db, model)


def put(db, key, *sections, **options):
    db.put_document(key, "\n\n".join(sections), domain="organization", **options)
    wait_for_nodes(db)


def read_founded(db):
    return read_graph(db)[0][0].get("founded")


# Corrections


def test_a_surname_finds_its_node_and_a_correction_needs_only_the_wrong_word(chat):
    chat.say("met sam okafer from leeds", [("t1", "Contact", "sam okafer")], [("t1", "city", "leeds")])
    chat.say_other_things()

    chat.say("sry its okafor", values=[("sam okafer", "name", "sam okafor")])
    chat.say("okafor is forty two", [("t1", "Contact", "okafor", "sam okafor")], [("t1", "age", "42")])
    assert chat.known == [{"id": "k1", "type": "Contact", "names": ["sam okafor"], "values": {"city": "leeds"}}]
    assert chat.list_contacts() == [{"name": "sam okafor", "city": "leeds", "age": 42}]


def test_a_value_that_is_copied_from_a_record_goes_with_its_first_sentence(chat):
    chat.say("Ida Roos and Ole Lind came", [("t1", "Contact", "Ida Roos"), ("t2", "Contact", "Ole Lind")])
    first = chat.say("Ida lives in Quorvale", values=[("Ida Roos", "city", "Quorvale")])
    chat.say_other_things()

    chat.say("that town is his, not hers", values=[("Ida Roos", "city", "", True), ("Ole Lind", "city", "Quorvale")])
    assert chat.list_contacts() == [{"name": "Ida Roos"}, {"name": "Ole Lind", "city": "Quorvale"}]

    assert mutate(chat.db, "erase", "purged", selection={"ids": [first]}) == {"purged": True}
    wait_for_nodes(chat.db)
    assert chat.list_contacts() == [{"name": "Ida Roos"}, {"name": "Ole Lind"}]
    assert find_in_files(chat.db.path / "tenants", "Quorvale") == []


def test_a_value_may_stand_in_the_message_before(chat):
    chat.say("Sam Okafor came", [("t1", "Contact", "Sam Okafor")])
    chat.say("sam moved to Leeds")
    chat.say("i mean okafor", [("t1", "Contact", "okafor", "Sam Okafor")], [("t1", "city", "Leeds")])
    assert chat.list_contacts() == [{"name": "Sam Okafor", "city": "Leeds"}]


def test_neighbours_are_shown_and_accepted_by_their_ids(db, chat):
    chat.user.execute(
        "CREATE (f:Firm {name: 'Osk Metall'}), (:Contact {name: 'Ida'})-[:WORKS_AT]->(f), (:Contact {name: 'Ole'})"
    )
    db.user("bob").execute("CREATE (:Contact {name: 'Eve'})-[:WORKS_AT]->(:Firm {name: 'Osk Metall'})")
    chat.say("everybody at Osk Metall is 30", values=[("Ida", "age", "30")])
    assert [(record["names"], record.get("values")) for record in chat.known] == [
        (["Osk Metall"], None),
        (["Ida"], {"employer": ["k1"]}),
    ]
    assert chat.list_contacts() == [{"name": "Ida", "age": 30}, {"name": "Ole"}]


# Namesakes


def test_things_that_the_model_keeps_apart_stay_apart(chat):
    things = [("t1", "Contact", "Anna Berg"), ("t2", "Contact", "Anna Berg")]
    chat.say(
        "one Anna Berg is in Oslo, another Anna Berg in Riga", things, [("t1", "city", "Oslo"), ("t2", "city", "Riga")]
    )
    third = chat.say("a third Anna Berg is in Bern", [("t1", "Contact", "Anna Berg", "new")], [("t1", "city", "Bern")])
    for city, age in (("Oslo", "31"), ("Riga", "52")):
        chat.say(f"that Anna Berg is {age}", [("t1", "Contact", "Anna Berg", city)], [("t1", "age", age)])
    chat.say("the last one is 77", values=[("Bern", "age", "77")])
    assert {(each["city"], each["age"]) for each in chat.list_contacts()} == {("Oslo", 31), ("Riga", 52), ("Bern", 77)}

    chat.user.forget(third)
    wait_for_nodes(chat.db)
    assert {(each["city"], each["age"]) for each in chat.list_contacts()} == {("Oslo", 31), ("Riga", 52)}


@pytest.mark.parametrize("is_one_sync", [False, True])
def test_namesakes_with_different_unique_values_stay_apart(db, model, is_one_sync):
    def write(data):
        read = [entry for part in data["texts"] for entry in part.get("read", {}).items()]
        things = [{"id": number, "type": "Member", "name": "Jan Meier", "sentence": int(number)} for number, _ in read]
        values = [{"sentence": int(it), "thing": it, "field": "email", "value": text.split()[-1]} for it, text in read]
        return chat_response({"things": things, "values": values})

    model.failure = (lambda _: lambda handler: handler.send(503, b"{}")) if is_one_sync else write
    for key, email in enumerate(("jan@a.example", "meier@b.example", "jan@a.example", "meier@b.example")):
        db.put_document(str(key), f"Jan Meier has {email}", domain="organization")
        if not is_one_sync:
            wait_for_nodes(db)
    model.failure = write
    wait_for_nodes(db)
    assert [row["n.email"] for row in db.query("MATCH (n:Member) RETURN n.email ORDER BY n.email")] == [
        "jan@a.example",
        "meier@b.example",
    ]


# Review


def test_a_part_of_existing_names_waits_in_review(db, chat):
    chat.say("Sam Okafor and Sam Lind came", [("t1", "Contact", "Sam Okafor"), ("t2", "Contact", "Sam Lind")])
    chat.say("sam is in Leeds", [("t1", "Contact", "sam")], [("t1", "city", "Leeds")])
    assert chat.list_contacts() == [{"name": "Sam Lind"}, {"name": "Sam Okafor"}]

    (proposal,) = chat.user.query(PROPOSALS)
    assert "a new Contact sam, but the name may mean an existing node" in proposal["text"]
    mutate(chat.user, "acceptProposal", id=proposal["id"])
    wait_for_nodes(db)
    assert {"name": "sam", "city": "Leeds"} in chat.list_contacts()


def test_an_unconfirmed_value_waits_in_review_and_then_follows_its_text(db, chat):
    chat.say("Ida is 30", [("t1", "Contact", "Ida")], [("t1", "age", "30")])
    message = chat.say("Ida had her birthday", [("t1", "Contact", "Ida")], [("t1", "age", "31")])
    assert chat.list_contacts() == [{"name": "Ida", "age": 30}]
    assert list(db.user("bob").query(PROPOSALS)) == []

    (proposal,) = chat.user.query(PROPOSALS)
    expected = (
        "The model has read 31 as the age of Contact Ida, but the text doesn't confirm it: “Ida had her birthday”"
    )
    assert proposal["text"] == expected
    for change in ("c.subject_key = 'other'", "c.subject_key = c.pending_key, c.value = 99"):
        with pytest.raises(ClientError, match="only a language model's reading"):
            chat.user.execute(f"MATCH (c:ModelClaim {{doubt: 'value'}}) SET {change}")

    mutate(chat.user, "acceptProposal", id=proposal["id"])
    wait_for_nodes(db)
    assert chat.list_contacts() == [{"name": "Ida", "age": 31}]

    chat.user.forget(message)
    wait_for_nodes(db)
    assert chat.list_contacts() == [{"name": "Ida", "age": 30}]


def test_an_erasure_takes_a_waiting_value_and_its_proposal(db, chat):
    message = chat.say("Ida has moved", [("t1", "Contact", "Ida")], [("t1", "city", "Zyxvale")])
    assert len(list(chat.user.query(PROPOSALS))) == 1
    assert mutate(db, "erase", "purged", selection={"ids": [message]}) == {"purged": True}
    assert (list(chat.user.query(PROPOSALS)), find_in_files(db.path / "tenants", "Zyxvale")) == ([], [])


# Order


@pytest.mark.parametrize("is_one_document", [False, True])
def test_a_statement_that_survives_an_edit_keeps_its_time(db, is_one_document):
    later = ["Norvik was founded in 1970."]
    rest = later if is_one_document else []
    put(db, "a", "Norvik was founded in 1940. It has a tpyo.", *rest)
    if not is_one_document:
        put(db, "b", *later)

    for text in ("It has a typo.", "It has none."):
        put(db, "a", f"Norvik was founded in 1940. {text}", *rest)
        assert read_founded(db) == 1970
    put(db, "a", "Norvik was founded in 1941.", *rest)
    assert read_founded(db) == 1941


@pytest.mark.parametrize(
    ("new", "old"),
    [
        ({"title": "Report of 2024"}, {"title": "Report of 2019"}),
        ({"title": "Notes, 3 May 2024"}, {"title": "Notes, 2 May 2024"}),
        ({"source": "notes/2024-05-03-call.md"}, {"source": "notes/2024-05-02-call.md"}),
        ({"title": "Plan 2001", "metadata": {"date": "2024-05-03"}}, {"metadata": {"date": "2024-05-02T10:00:00Z"}}),
        ({}, {"title": "Report of 2019"}),
    ],
)
def test_a_documents_date_decides_before_the_order_of_puts(db, new, old):
    put(db, "current", "Norvik was founded in 1970.", **new)
    put(db, "old", "Norvik was founded in 1940.", **old)
    assert read_founded(db) == 1970


def test_the_model_tells_the_date_in_a_documents_first_sentence(db, model):
    def write(data):
        sentences = [entry for part in data["texts"] for entry in (part.get("read") or part["context"]).items()]
        dates = [{"sentence": int(it), "date": f"{text[-5:-1]}-12-31"} for it, text in sentences if "Report" in text]
        return chat_response(write_reply(data) | {"dates": dates})

    model.failure = write
    put(db, "current", "Report of 2024.", "Norvik was founded in 1970.")
    put(db, "old", "Report of 2019.", "Nothing is new.", "Norvik was founded in 1940.")
    put(db, "old", "Report of 2019.", "Nothing is new.", "Norvik was founded in 1941.")
    assert read_founded(db) == 1970


# Many documents


def read_together(db, model, documents, write=write_reply):
    """Let all documents wait for the model, whose replies then come in any order. Return its most calls at once."""
    has_all = threading.Event()
    running = []
    counts = []

    def reply_late(data):
        has_all.wait()
        running.append(data)
        counts.append(len(running))
        time.sleep(0.2 + random.random() / 5)
        model.documents.append(running.pop())
        return chat_response(write(data))

    model.failure = reply_late
    for key, text in enumerate(documents):
        db.put_document(str(key), text, domain="organization")
    db.graphql("{ position(waitForMemories: true) }")
    has_all.set()
    wait_for_nodes(db)
    return max(counts)


def test_documents_share_calls_that_run_at_once_and_the_last_one_wins(db, model):
    documents = [f"Norvik was founded in {1900 + number}. It makes item{number}." for number in range(65)]
    assert 1 < read_together(db, model, documents) <= 4
    assert len(model.documents) <= 12

    (node,) = read_graph(db)[0]
    assert (node["founded"], node["products"]) == (1964, [f"item{number}" for number in range(65)])


def test_a_document_that_needs_another_of_its_round_is_read_again_and_outlives_it(db, model):
    documents = ["Tartu makes nothing.", "Halden Pumps makes pumps.", "Halden was founded in 1993.", "It makes boats."]
    read_together(db, model, documents)
    assert read_graph(db)[0][0] == {"name": "Halden Pumps", "products": ["pumps"], "founded": 1993}

    db.remove_document("1", domain="organization")
    wait_for_nodes(db)
    assert read_graph(db)[0][0] == {"name": "Halden", "founded": 1993}


def test_the_estimate_counts_the_texts_of_all_partitions(server, model):
    with open_tenant(server[1], 2) as db:
        db.put_document("a", "Norvik makes valves.", domain="organization")
        for user in USERS:
            db.user(user).add("My deal Aurora is worth 500.", conversation="chat")
            db.user(user).memories()
        wait_for_nodes(db)

        *_, earlier, sync = db.graphql(APPLY, {"text": TYPES})["applyTypedefs"]["notices"]
        assert f"from {len(USERS) + 1} earlier messages and sections too" in earlier
        assert "for each MB of text; 200 of the calls are for titles and summaries" in sync
