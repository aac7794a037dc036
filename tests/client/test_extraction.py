"""Texts fill the types that have `@extract`. The model's replies are scripted."""

import httpx
import pytest

from memql.client import ClientError
from tests.harness.chat_api import chat_response
from tests.harness.clients.chats import read_as_model
from tests.harness.clients.operations import mutate, set_labels
from tests.harness.files import find_in_files
from tests.harness.partitions import open_tenant
from tests.harness.scripted_claims import TYPES, open_with_claims, read_graph, wait_for_nodes
from tests.harness.waiting import MAX_SECONDS, wait_until

pytestmark = pytest.mark.slow

APPLY = """mutation ($text: String!) {
  applyTypedefs(input: {text: $text}) { ... on ApplyTypedefsPayload { notices } ... on Error { message } }
}"""
IDS = "MATCH (n:Company) RETURN elementId(n) ORDER BY n.name"
FILL = "mutation { consolidate(input: {onlyTypes: true}) { ... on ConsolidatePayload { modelCalls claimCount } } }"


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
def untyped(server, model):
    with open_tenant(server[1], None) as database:
        yield database


@pytest.fixture
def db(untyped):
    untyped.apply_typedefs(TYPES)
    return untyped


def put(db, key, *sections, **options):
    db.put_document(key, "\n\n".join(sections), **{"domain": "organization", **options})
    wait_for_nodes(db)


def say(db, user, *texts, conversation="chat"):
    for text in texts:
        db.user(user).add(text, conversation=conversation)
    wait_for_nodes(db)


def run(db, statement):
    db.execute(statement)
    wait_for_nodes(db)


def list_nodes(client):
    return read_graph(client)[0]


def list_relations(client):
    return read_graph(client)[1]


def list_proposals(db):
    return list(
        db.query("MATCH (p:Proposal {category: 'claim'}) WHERE p.decision IS NULL RETURN p.id AS id, p.text AS text")
    )


def query_app(db, user, query):
    key = (db.path / "admin.key").read_text().strip()
    headers = {"authorization": f"Bearer {key}", "x-memql-tenant": db.tenant_name, "x-memql-principal": user}
    body = httpx.post(
        f"{db.url.removesuffix('/graphql')}/graphql/app", json={"query": query}, headers=headers, timeout=MAX_SECONDS
    ).json()
    assert "errors" not in body, body
    return body["data"]


def erase(db, id_):
    assert mutate(db, "erase", "purged", selection={"ids": [id_]}) == {"purged": True}
    wait_for_nodes(db)


def test_documents_fill_nodes_and_relations(db):
    put(db, "a", "Norvik was founded in 1993. It makes valves. It makes pumps.", "It is based in Tartu.")
    put(db, "b", "NORVIK belongs to Halden Group by 60 percent. Halden Group is based in Tartu.")
    assert read_graph(db) == (
        [
            {"name": "Halden Group"},
            {"name": "Norvik", "founded": 1993, "products": ["valves", "pumps"]},
            {"name": "Tartu"},
        ],
        ["Halden Group BASED_IN Tartu", "Halden Group OWNS Norvik 60.0", "Norvik BASED_IN Tartu"],
    )


def test_each_value_has_its_sentence(db):
    put(db, "a", "Norvik was founded in 1993. It is based in Tartu.", title="History")
    put(db, "b", "Norvik was founded in 1994.", title="Register")
    query = """{ company(name: "Norvik") {
        founded: _sources(field: "founded") { value sentence source isApplied }
        seat: _sources(field: "seat") { field value sentence isApplied }
    } }"""
    assert query_app(db, "ann", query)["company"] == {
        "founded": [
            {"value": 1994, "sentence": "Norvik was founded in 1994.", "source": "Register", "isApplied": True},
            {"value": 1993, "sentence": "Norvik was founded in 1993.", "source": "History", "isApplied": False},
        ],
        "seat": [{"field": "seat", "value": "Tartu", "sentence": "It is based in Tartu.", "isApplied": True}],
    }

    rows = db.query("MATCH (c:ModelClaim {property: 'founded'})-[:SUBJECT]->(n:Company) RETURN c.value, c.sentence")
    assert sorted(tuple(row.values()) for row in rows)[0] == (1993, "Norvik was founded in 1993.")


def test_an_edit_pays_for_its_sections_and_an_earlier_value_returns(db, model):
    put(db, "a", "Norvik was founded in 1993.")
    put(db, "b", "Norvik was founded in 1994.", "Halden makes boats.")
    model.documents.clear()

    ids = list(db.query(IDS))
    put(db, "b", "Norvik makes valves.", "Halden makes boats.")
    assert model.read_sentences == ["Norvik makes valves."]
    assert list_nodes(db)[1] == {"name": "Norvik", "founded": 1993, "products": ["valves"]}
    put(db, "b", "Norvik makes valves.", "Halden makes rafts.")
    assert list(db.query(IDS)) == ids

    db.remove_document("a", domain="organization")
    db.remove_document("b", domain="organization")
    wait_for_nodes(db)
    assert list_nodes(db) == []


def test_a_section_is_read_again_if_its_subject_was_in_an_edited_one(db):
    put(db, "a", "Norvik makes valves.", "It was founded in 1993.")
    put(db, "a", "Halden makes valves.", "It was founded in 1993.")
    assert list_nodes(db) == [{"name": "Halden", "founded": 1993, "products": ["valves"]}]


def test_texts_end_values_and_rename_and_close_things(db):
    put(db, "1", "Norvik makes valves. It makes pumps. It is based in Tartu. Halden is based in Oslo.")
    put(db, "2", "Norvik stopped making valves. Norvik was renamed Valvia. Halden has closed.")
    put(db, "3", "Valvia is based in Riga.")
    nodes, relations = read_graph(db)
    assert [node for node in nodes if "products" in node] == [{"name": "Valvia", "products": ["pumps"]}]
    assert ("Halden" in str(nodes), relations) == (False, ["Valvia BASED_IN Riga"])


def test_a_known_thing_is_not_created_again(db):
    run(db, "CREATE (:Company {name: 'Grand Wing Servo', aliases: ['GWS'], tier: 'gold'})")
    put(db, "a", "GWS was founded in 1993.")
    put(db, "b", "Grand Wing makes motors.")  # The model recognizes the record.
    expected = {"name": "Grand Wing Servo", "aliases": ["GWS"], "tier": "gold", "founded": 1993, "products": ["motors"]}
    assert list_nodes(db) == [expected]


def test_a_record_is_found_by_an_alias_or_a_new_name_in_the_text(db):
    run(db, "CREATE (:Company {name: 'GWS'}), (:Company {name: 'Valvia'})")
    put(db, "a", "Grand Wing makes motors. It is also called GWS. Norvik makes pumps. It was renamed Valvia.")
    assert list_nodes(db) == [{"name": "GWS", "products": ["motors"]}, {"name": "Valvia", "products": ["pumps"]}]


def test_an_ambiguous_name_waits_and_a_persons_alias_moves_its_claims(db):
    run(db, "CREATE (:Company {name: 'Norvik', aliases: ['Nordic']}), (:Company {name: 'Halden', aliases: ['Nordic']})")
    put(db, "a", "Nordic was founded in 1993.", "Valvia makes pumps.")
    assert "1993" not in str(list_nodes(db))

    run(db, "MATCH (n:Company {name: 'Halden'}) SET n.aliases = ['Valvia']")
    assert list_nodes(db) == [
        {"name": "Halden", "aliases": ["Valvia"], "products": ["pumps"]},
        {"name": "Norvik", "aliases": ["Nordic"], "founded": 1993},
    ]


def test_value_outside_its_range_waits_in_review_until_the_type_allows_it(db):
    put(db, "old", "Norvik was founded in 1993.")
    put(db, "new", "Norvik was founded in 1404.")
    (proposal,) = list_proposals(db)
    assert "1404 as the founded of Company Norvik, but the field doesn't allow that value" in proposal["text"]

    (problem,) = mutate(db, "acceptProposal", id=proposal["id"])["problems"]
    assert problem["code"] == "TYPE_VIOLATION"
    assert (list_nodes(db), list_proposals(db)) == ([{"name": "Norvik", "founded": 1993}], [proposal])

    db.apply_typedefs(TYPES.replace("min: 1500", "min: 1000"))
    assert "problems" not in mutate(db, "acceptProposal", id=proposal["id"])
    wait_for_nodes(db)
    assert list_nodes(db) == [{"name": "Norvik", "founded": 1404}]


def test_word_of_another_type_and_detail_outside_its_range_wait_in_review(untyped):
    db = untyped
    db.apply_typedefs(TYPES.replace("percent: Float", "percent: Float @range(max: 100)"))
    put(db, "notes", "Norvik was founded in spring. Norvik belongs to Halden by 140 percent.")
    assert list_relations(db) == ["Halden OWNS Norvik"]

    proposals = list_proposals(db)
    codes = [mutate(db, "acceptProposal", id=each["id"])["problems"][0]["code"] for each in proposals]
    assert codes == ["TYPE_VIOLATION"] * 2


def test_loaded_values_win_and_a_text_that_disagrees_is_in_review(db):
    run(db, "CREATE (:Company {name: 'Norvik', founded: 1990})-[:BASED_IN]->(:Place {name: 'Oslo'})")
    put(db, "a", "Norvik was founded in 1993. It is based in Tartu.")
    assert (list_nodes(db)[0]["founded"], list_relations(db)) == (1990, ["Norvik BASED_IN Oslo"])

    proposals = list_proposals(db)
    assert len(proposals) == 2
    for proposal in proposals:
        mutate(db, "acceptProposal", id=proposal["id"])
    wait_for_nodes(db)
    assert (list_nodes(db)[0]["founded"], list_relations(db)) == (1993, ["Norvik BASED_IN Tartu"])


def test_what_people_correct_or_delete_stays_so(db):
    put(db, "a", "Norvik was founded in 1993. It makes valves. It is based in Tartu. Halden makes boats.")
    run(db, "MATCH (n:Company {name: 'Norvik'})-[r:BASED_IN]->() SET n.founded = 1991 REMOVE n.products DELETE r")
    run(db, "MATCH (n:Company {name: 'Halden'}) DETACH DELETE n")
    assert list_proposals(db) == []

    put(db, "a", "Norvik was founded in 1993. It makes valves. It is based in Tartu. Halden makes rafts.")
    assert read_graph(db) == ([{"name": "Norvik", "founded": 1991}, {"name": "Tartu"}], [])

    db.remove_document("a", domain="organization")
    wait_for_nodes(db)
    assert list_nodes(db) == [{"name": "Norvik", "founded": 1991}]


def test_erasure_takes_values_out_of_all_files_and_leaves_the_loaded_node(db):
    run(db, "CREATE (:Company {name: 'Norvik', tier: 'gold'})")
    put(db, "a", "Norvik was founded in 1993.")
    put(db, "b", "Norvik was founded in 1994. It makes zeppelinite. It is based in Quorvale.")
    run(db, "MATCH (n:Company {name: 'Norvik'}) SET n.tier = 'silver'")

    erase(db, next(document.id for document in db.documents() if document.key == "b"))
    assert read_graph(db) == ([{"name": "Norvik", "tier": "silver", "founded": 1993}], [])
    assert [find_in_files(db.path / "tenants", word) for word in ("zeppelinite", "Quorvale")] == [[], []]


def test_an_erased_node_does_not_return(db):
    put(db, "a", "Norvik was founded in 1993.")
    erase(db, next(iter(db.query("MATCH (n:Company) RETURN elementId(n) AS id")))["id"])
    db.apply_typedefs(TYPES.replace("A business.", "A firm."))
    db.graphql(FILL)
    wait_for_nodes(db)
    assert list_nodes(db) == []


def test_a_text_can_do_no_more_than_its_writer(db):
    run(db, "CREATE (:Company {name: 'Norvik'})")
    say(db, "ann", "My deal Aurora is worth 500. My deal Aurora is paid. My deal Aurora is with Norvik.")
    say(db, "ann", "Norvik was founded in 1993. My deal Borealis is with Halden.")
    say(db, "bob", "My deal Aurora is worth 7.")

    norvik = {"name": "Norvik"}
    deals = [{"name": "Aurora", "value": 500, "status": "open"}, {"name": "Borealis", "status": "open"}]
    assert read_graph(db.user("ann")) == ([*deals, norvik], ["Aurora WITH Norvik"])
    assert read_graph(db.user("bob")) == ([{"name": "Aurora", "value": 7, "status": "open"}, norvik], [])
    assert query_app(db, "bob", '{ company(name: "Norvik") { _sources { sentence } } }')["company"]["_sources"] == []

    run(db, "CREATE (:Company {name: 'Halden'})")
    assert list_relations(db.user("ann")) == ["Aurora WITH Norvik", "Borealis WITH Halden"]


def test_a_teams_text_fills_only_its_own_types(db):
    db.apply_typedefs(TYPES.replace("Deal @node(domain: USER)", 'Deal @node(team: "sales")'), force=True)
    for team in ("sales", "hr"):
        db.put_document(team, f"My deal {team.title()} is worth 5. Norvik was founded in 1993.", team=team)
    wait_for_nodes(db)
    assert (list_nodes(db), list_nodes(db.user("ann"))) == ([{"name": "Sales", "value": 5, "status": "open"}], [])


def test_nobody_can_forge_a_claim(db):
    say(db, "ann", "My deal Aurora is worth 500.")
    for statement in (
        "CREATE (:ModelClaim {category: 'value', label: 'Deal', subject: 'Aurora', property: 'status', value: 'paid'})",
        "MATCH (c:ModelClaim {property: 'value'}) SET c.property = 'status', c.value = 'paid'",
        "MATCH (c:ModelClaim {property: 'value'}), (d:Deal) CREATE (c)-[:OBJECT]->(d)",
    ):
        with pytest.raises(ClientError, match="only a language model's reading"):
            db.user("ann").execute(statement)


def test_forgotten_fictional_and_kept_out_messages_fill_nothing(db, model):
    ann = db.user("ann")
    ann.add("My deal Secret is worth 1.", conversation="private", consolidate=False)
    say(db, "ann", "My deal Aurora is worth 500. My deal Aurora is worth 731.")
    say(db, "ann", "My deal Dragon is worth 9.", conversation="story")
    assert "Secret" not in str(model.documents)

    memory = next(each for each in ann.memories() if "731" in each.text)
    mutate(ann, "forgetItem", id=memory.id, sentence="My deal Aurora is worth 731.")
    ann.conversation("story").set_fiction(True)
    wait_until(lambda: list_nodes(ann) == [{"name": "Aurora", "value": 500, "status": "open"}])
    assert "731" not in str(read_as_model(ann, "Aurora"))

    ann.conversation("story").set_fiction(False)
    wait_until(lambda: "Dragon" in str(list_nodes(ann)))


def test_a_value_from_a_withheld_sentence_reaches_no_prompt(db, model):
    sentence = "I have diabetes, and my insulin plan Aurora costs 731."
    thing = {"id": "t1", "type": "Deal", "name": "Aurora", "sentence": 1}
    value = {"sentence": 1, "thing": "t1", "field": "value", "value": "731"}
    model.failure = lambda _: chat_response({"things": [thing], "values": [value]})
    say(db, "ann", sentence)

    ann = db.user("ann")
    assert "value 731" in ann.context("What is my deal Aurora worth?").text
    set_labels(db, withheld=["health"])
    assert "731" not in ann.context("What is my deal Aurora worth?").text
    assert list_nodes(ann)[0]["value"] == 731


def test_what_a_sentence_does_not_support_is_left_out(db, model):
    things = [
        {"id": "t1", "type": "Company", "name": "Norvik", "sentence": 1},
        {"id": "t2", "type": "Company", "name": "Invented", "sentence": 1},
    ]
    entries = [("founded", "1994"), ("founded", "12"), ("tier", "gold"), ("owners", "t2"), ("products", "valves")]
    values = [{"sentence": 1, "thing": "t1", "field": field, "value": value} for field, value in entries]
    model.failure = lambda _: chat_response({"things": things, "values": values})
    put(db, "a", "Norvik has made 12 gold valves since 1993.")
    assert read_graph(db) == ([{"name": "Norvik", "products": ["valves"]}], [])


def test_a_failing_model_loses_no_text(db, model):
    model.failure = lambda data: chat_response("Sure!") if "Halden" in str(data["texts"][-1].get("read")) else None
    put(db, "a", "Norvik makes valves.", "Halden makes boats.")
    assert [node["name"] for node in list_nodes(db)] == ["Norvik"]

    model.failure = lambda _: lambda handler: handler.send(503, b"{}")
    db.put_document("b", "Valvia makes pumps.", domain="organization")
    assert "pumps" in db.user("ann").context("What does Valvia make?").text

    model.failure = None
    wait_for_nodes(db)
    assert db.graphql(FILL)["consolidate"]["modelCalls"] == 1
    wait_for_nodes(db)
    assert [node["name"] for node in list_nodes(db)] == ["Halden", "Norvik", "Valvia"]


def test_earlier_texts_are_read_on_request_after_an_estimate(untyped, model):
    put(untyped, "a", "Norvik makes valves.", "Halden makes boats.")
    notices = untyped.graphql(APPLY, {"text": TYPES})["applyTypedefs"]["notices"]
    assert notices[0] == "no text fills `Deal.status`: its owner may not write it"
    assert "2 earlier messages and sections too, run `memql consolidate --types`: about 1 call" in notices[1]
    assert model.documents == []

    assert untyped.graphql(FILL)["consolidate"] == {"modelCalls": 1, "claimCount": 4}
    assert untyped.graphql(FILL)["consolidate"] == {"modelCalls": 0, "claimCount": 0}
    wait_for_nodes(untyped)
    assert len(list_nodes(untyped)) == 2


def test_types_without_extract_cost_no_call(untyped, model):
    untyped.apply_typedefs("type Company @node(domain: ORGANIZATION) { name: String! @name }")
    put(untyped, "a", "Norvik makes valves.")
    say(untyped, "ann", "My deal Aurora is worth 500.")
    assert model.documents == []


def test_without_a_model_applying_says_what_is_missing(memql_db):
    assert (
        "until the server has a language model"
        in memql_db.graphql(APPLY, {"text": TYPES})["applyTypedefs"]["notices"][0]
    )
