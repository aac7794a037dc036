"""Questions whose answer lies in linked documents. The handbook and its questions are model-labelled."""

import json
import subprocess
import sys
from contextlib import closing

import pytest

from tests.harness.repository import ROOT

QUESTION = "Who leads the team that owns the billing service?"
BRIDGE = "The billing service is owned by Team Osprey."
ANSWER = "Mira Holt has been at the head of it since March."
TEAMS = {"Osprey": "Mira Holt", "Heron": "Omar Reyes", "Puffin": "Lena Vogt", "Kestrel": "Tom Okafor"}
SERVICES = {"billing": "Osprey", "search": "Heron", "login": "Puffin", "shipping": "Kestrel"}
GUIDES = {
    "Leading a team": "Whoever leads a team plans its work. The lead of a team also owns its budget.",
    "Owning a service": "A team that owns a service answers its alerts. Each service has one team as its owner.",
    "Billing questions": "Customers with questions about billing write to support, who pass them on to the right team.",
    "Team events": "Each team has a lunch once a month. The person who leads it books the table.",
    "Service levels": "The lead of the owning team signs off the service level of each service.",
}
SEARCH = """query ($input: SearchInput!) { search(input: $input, first: 30) { edges {
    score node { id ... on Memory { text } }
    explanation { parts { signal share } way { text originId bridgeId relation sentence } } } } }"""


def list_pages():
    for service, team in SERVICES.items():
        yield f"{service.title()} service", f"It runs in two regions. The {service} service is owned by Team {team}."
    for team, lead in TEAMS.items():
        yield f"Team {team}", f"{lead} has been at the head of it since March."
    yield from GUIDES.items()


def put(db, title, text, domain="organization"):
    return db.put_document(title.lower().replace(" ", "-"), text, title=title, domain=domain)


def wait(db):
    return db.graphql("{ position(waitForMemories: true) }")["position"]


@pytest.fixture
def db(memql_db):
    for title, text in list_pages():
        put(memql_db, title, text)
    wait(memql_db)
    return memql_db


def search(reader, text=QUESTION, **options):
    return reader.graphql(SEARCH, {"input": {"text": text, **options}})["search"]["edges"]


def find(edges, words):
    return next((each for each in edges if words in each["node"]["text"]), None)


def find_way(edges, words):
    edge = find(edges, words)
    return edge and edge["explanation"]["way"]


def rank(edges, words):
    return edges.index(edge) + 1 if (edge := find(edges, words)) else len(edges) + 1


def test_a_search_takes_the_hop_and_names_its_way(db):
    edges = search(db)
    assert rank(edges, ANSWER) <= 3 < rank(search(db, weights={"hop": 0}), ANSWER)
    assert find_way(edges, ANSWER) == {
        "text": "by Team Osprey, from Billing service",
        "originId": find(edges, BRIDGE)["node"]["id"],
        "bridgeId": db.query("MATCH (e:Entity {name: 'Team Osprey'}) RETURN e.id AS id")[0]["id"],
        "relation": "ABOUT",
        "sentence": BRIDGE,
    }
    for edge in edges:
        assert edge["score"] == pytest.approx(sum(part["share"] for part in edge["explanation"]["parts"]))


def test_memql_has_the_same_hop(db):
    query = """SEARCH m:Memory SIMILAR TO $text, MATCHES $text {} LIMIT 4
        RETURN m.id AS id, score(m).way.text AS way"""
    for fuse, weights in (("", {}), ("FUSE zsum {hop: 0}", {"hop": 0})):
        rows, edges = db.query(query.format(fuse), text=QUESTION), search(db, weights=weights, minRelevance=0)[:4]
        ways = [(each["explanation"]["way"] or {}).get("text") for each in edges]
        assert [(row["id"], row["way"]) for row in rows] == [
            (e["node"]["id"], w) for e, w in zip(edges, ways, strict=True)
        ]
        assert any(ways) == (not fuse)


@pytest.mark.parametrize(("service", "team"), SERVICES.items())
def test_a_context_has_the_whole_chain(db, service, team):
    text = db.user("ann").context(QUESTION.replace("billing", service), max_tokens=300).text
    assert f"The {service} service is owned by Team {team}." in text
    assert TEAMS[team] in text


def test_an_answer_is_never_shown_without_its_bridge(db):
    texts = [db.user("ann").context(QUESTION, max_tokens=tokens).text for tokens in range(40, 200, 10)]
    assert any(ANSWER in text for text in texts)
    assert all(BRIDGE in text for text in texts if ANSWER in text)


def test_a_question_that_one_section_answers_keeps_it_first(db):
    assert rank(search(db, "Who books the table for the team lunch?"), "books the table") == 1
    assert rank(search(db, "Which team owns the billing service?"), BRIDGE) == 1


def test_the_hop_takes_nothing_from_the_callers_weights(db):
    def read_shares(**weights):
        edges = search(db, weights=weights, minRelevance=0)
        parts = {each["node"]["id"]: each["explanation"]["parts"] for each in edges}
        return {id_: sum(it["share"] for it in own if it["signal"] in ("HOP", "ORIGIN")) for id_, own in parts.items()}

    db.execute("MATCH (m:Memory) WHERE m.text CONTAINS 'books the table' SET m.importance = 1.0")
    assert read_shares(importance=40) == pytest.approx(read_shares())
    assert rank(search(db, weights={"importance": 40}), "books the table") == 1


def test_a_link_is_a_bridge(db):
    put(db, "Visitors", "Guests who come by bike leave it in [the usual place](overview.md).")
    put(db, "Overview", "The code of the gate is 4471.")
    wait(db)
    way = find_way(search(db, "Which code do guests need for the place where they leave a bike?"), "4471")
    assert (way["text"], way["relation"]) == ("by a link, from Visitors", "LINKS_TO")


def test_a_heading_leads_on_within_one_document(memql_db):
    put(memql_db, "Handbook", "\n\n".join(f"# {title}\n\n{text}" for title, text in list_pages()))
    wait(memql_db)
    assert find_way(search(memql_db), ANSWER)["text"].endswith("Osprey, from Handbook › Billing service")


def test_a_private_document_leads_to_those_of_the_organization(db):
    ann, question = db.user("ann"), "Who leads the team that I join in June?"
    ann.put_document("offer", "In June you join Team Heron.", title="Your offer")
    wait(db)
    assert find_way(search(ann, question), "Omar Reyes")["text"] == "by Team Heron, from Your offer"
    assert "Your offer" not in json.dumps(search(db.user("bob"), question))


def test_the_private_documents_of_others_change_no_score(db):
    before = search(db.user("bob"))
    for number in range(4):
        db.user("ann").put_document(f"note-{number}", f"Team Osprey has the billing service, version {number}.")
    wait(db)
    assert search(db.user("bob")) == before


def test_a_forgotten_entity_is_no_bridge_but_was_one_before(db):
    position, way = wait(db), find_way(search(db), ANSWER)
    db.execute("MATCH (e:Entity) WHERE e.id = $id FORGET e", id=way["bridgeId"])
    assert (find_way(search(db), ANSWER) or {}).get("bridgeId") != way["bridgeId"]
    assert find_way(search(db, asOf={"position": position}), ANSWER) == way


def test_a_withheld_sentence_gives_a_context_no_bridge(db):
    put(
        db.user("ann"),
        "Desk 12",
        "The desk is by the window. I have diabetes, and Team Puffin keeps my insulin.",
        "user",
    )
    wait(db)
    query = """{ promptContext(input: {text: "Who leads the team of the desk by the window?"}) {
        text hits { explanation { way { text } } } } }"""
    assert "by Team Puffin, from Desk 12" in json.dumps(db.user("ann").graphql(query))
    db.graphql('mutation { configureTenant(input: {withheldLabels: ["@health"]}) { __typename } }')
    context = json.dumps(db.user("ann").graphql(query))
    assert "The desk is by the window." in context
    assert "insulin" not in context
    assert "from Desk 12" not in context


@pytest.mark.timeout(60)
def test_a_live_search_follows_a_new_relation(db):
    put(db, "Overview", "The code of the gate is 4471.")
    wait(db)
    query = (
        "SEARCH m:Memory SIMILAR TO $text, MATCHES $text LIMIT 30 RETURN m.text AS text, score(m).way.relation AS way"
    )
    with closing(db.live(query, text="Which code do I need for the team lunch?")) as tables:
        assert "USES" not in [row["way"] for row in next(tables)]
        db.execute("""MATCH (a:Memory), (b:Memory) WHERE a.text CONTAINS 'books the table' AND b.text CONTAINS '4471'
            CREATE (a)-[:USES]->(b)""")
        assert any("4471" in row["text"] for row in next(tables) if row["way"] == "USES")


def test_the_hop_stays_within_the_filter(db):
    excluded = find(search(db), ANSWER)["node"]["id"]
    assert find(search(db, where={"not": {"id": {"eq": excluded}}}), ANSWER) is None


def test_a_name_with_many_mentions_leads_only_to_the_document_about_it(db):
    put(
        db,
        "Rota",
        "\n\n".join(f"# Week {number}\n\nIn week {number}, Team Osprey waters the plants." for number in range(140)),
    )
    wait(db)
    edges = search(db, minRelevance=0)
    assert find_way(edges, ANSWER)["relation"] == "ABOUT"
    assert not any(each["explanation"]["way"] for each in edges if "waters" in each["node"]["text"])


def test_near_prefers_the_rarer_name_and_names_its_way(memql_db):
    memql_db.execute("""CREATE (a:Memory {text: 'start'}), (rare:Entity {name: 'Rare'}), (hub:Entity {name: 'Hub'}),
        (a)-[:MENTIONS]->(rare), (a)-[:MENTIONS]->(hub), (:Memory {text: 'one'})-[:MENTIONS]->(rare)
        FOREACH (text IN ['two', 'three', 'four'] | CREATE (:Memory {text: text})-[:MENTIONS]->(hub))""")
    rows = memql_db.query("""MATCH (a:Memory {text: 'start'})
        SEARCH m:Memory SIMILAR TO 'number', MATCHES 'number', NEAR a WITHIN 2
        RETURN m.text AS text, score.graph(m) AS proximity, score.relevance(m) AS relevance, score(m).way.text AS way,
            [part IN score(m).parts WHERE part.signal = 'graph' | part.share][0] AS share""")
    found = {row["text"]: row for row in rows}
    assert [found[each]["way"] for each in ("start", "one", "two")] == [
        None,
        "by Rare, from start",
        "by Hub, from start",
    ]
    assert found["one"]["share"] > found["two"]["share"]
    assert found["one"]["proximity"] == found["two"]["proximity"] == 0.25 <= found["two"]["relevance"]


def test_the_client_searches_near_an_item(db):
    entity = db.query("MATCH (e:Entity {name: 'Lena Vogt'}) RETURN e.id AS id")[0]["id"]
    assert "Lena Vogt" in db.user("ann").search("since March", near=entity)[0].text


@pytest.mark.slow
def test_the_weights_are_fitted(tmp_path):
    pytest.importorskip("scipy", reason="`./run train` installs it; CI runs this test after that")
    documents = [{"key": title, "title": title, "text": text} for title, text in list_pages()]
    questions = [
        {
            "question": f"{opening} the team that owns the {service} service?",
            "evidence": [
                f"The {service} service is owned by Team {team}.",
                f"{TEAMS[team]} has been at the head of it",
            ],
        }
        for service, team in SERVICES.items()
        for opening in (
            "Who leads",
            "Who heads",
            "Who runs",
            "Who is the boss of",
            "Who manages",
            "Who is in charge of",
        )
    ]
    (file := tmp_path / "handbook.json").write_text(json.dumps([{"documents": documents, "questions": questions}]))
    command = [sys.executable, "-m", "training.hops", file]
    output = subprocess.run(command, cwd=ROOT, check=True, capture_output=True, text=True).stdout
    assert output.count("_WEIGHTS, from ") == 3
    _, now, fitted = next(line for line in output.splitlines() if line.startswith("subject  ")).split()
    assert 0 < float(fitted) != float(now)
