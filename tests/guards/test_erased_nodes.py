"""An erasure says which typed nodes it leaves, and takes none that others need. The model's replies are scripted."""

import pytest

from engine.model.answer_query import MAX_LINKED_NODES
from tests.harness.clients import backup_commands
from tests.harness.clients.operations import mutate
from tests.harness.erasure_reports import TYPES, call, create_headers, erase_and_compare
from tests.harness.film_shop import open_http
from tests.harness.partitions import name_users, open_tenant
from tests.harness.scripted_claims import open_with_claims, wait_for_nodes

pytestmark = pytest.mark.slow

ANN, BOB = name_users(2)
PLAN = (
    "(g:Goal {title: $name, domain: 'organization'}), "
    "(:Task {title: 'Tag it', domain: 'organization'})-[:PART_OF]->(g), "
    "(:Task {title: 'Ship it', domain: 'organization'})-[:PART_OF]->(g)"
)


@pytest.fixture(scope="module")
def server():
    with open_with_claims() as opened:
        yield opened


@pytest.fixture
def model(server):
    return server[0]


@pytest.fixture(params=[None, 2], ids=["whole", "partitions"])
def db(server, request):
    with open_tenant(server[1], request.param) as database:
        database.apply_typedefs(TYPES)
        yield database


@pytest.fixture
def whole(server):
    with open_tenant(server[1], None) as database:
        database.apply_typedefs(TYPES)
        yield database


def put(db, text, key="notes"):
    """Return the ID of a new version of a shared document, once it has filled its nodes."""
    db.put_document(key, text, domain="organization")
    wait_for_nodes(db)
    return next(each.id for each in db.documents() if each.key == key)


def read_rows(client, query):
    return [list(row.values()) for row in client.query(query)]


def find_id(client, pattern):
    ((id_,),) = read_rows(client, f"MATCH (n{pattern}) RETURN elementId(n)")
    return id_


@pytest.mark.parametrize("is_removed", [False, True], ids=["current", "removed before"])
def test_node_that_keeps_a_required_value_is_named(db, is_removed):
    document = put(db, "Norvik is run by Odile. It makes quorls.")
    db.in_partition("home").execute("MATCH (c:Company) SET c.tier = 'gold'")
    if is_removed:
        db.remove_document("notes", domain="organization")
        wait_for_nodes(db)

    assert erase_and_compare(db, ids=[document]) == {find_id(db.user(ANN), ":Company"): "OTHER_SOURCES"}
    assert read_rows(db.user(ANN), "MATCH (c:Company) RETURN c.boss, c.products") == [["Odile", None]]


def test_node_that_keeps_a_value_of_an_earlier_life_is_named_again(db):
    put(db, "Norvik is run by Odile.")
    db.in_partition("home").execute("MATCH (c:Company) SET c.tier = 'gold'")
    db.remove_document("notes", domain="organization")
    wait_for_nodes(db)

    document = put(db, "Halden is run by Ivo.")
    node = find_id(db.user(ANN), ":Company {name: 'Norvik'}")
    assert erase_and_compare(db, ids=[document]) == {node: "OTHER_SOURCES"}


def test_node_that_keeps_a_name_from_a_message_is_named(db):
    ann = db.user(ANN)
    (message,) = ann.add("My deal Aurora is worth 5.").ids
    wait_for_nodes(db)
    ann.execute("MATCH (d:Deal) SET d.value = 7.0")
    assert erase_and_compare(db, ids=[message])[find_id(ann, ":Deal")] == "OTHER_SOURCES"


def test_node_that_stands_for_an_erased_user_is_named(db):
    db.execute("CREATE (:Customer {login: $a, phone: '555 01'}), (:Customer {login: $b})", a=ANN, b=BOB)
    customers = {user: find_id(db.user(BOB), f":Customer {{login: '{user}'}}") for user in (ANN, BOB)}
    db.user(ANN).remember("Likes tea")
    assert db.erase_user(ANN).retained == (customers[ANN],)

    # A deleted record has its history, and its user needs no other item.
    db.in_partition("home").execute("MATCH (c:Customer {login: $b}) DELETE c", b=BOB)
    assert erase_and_compare(db, owner=BOB) == {customers[BOB]: "OTHER_SOURCES"}


@pytest.mark.parametrize(
    "query",
    [
        "MATCH (c:Company) RETURN toUpper(max(c.products[0])) AS product",
        "MATCH (c:Company {name: 'Norvik'}) RETURN reverse(c.products[0]) AS product",
    ],
)
def test_answer_is_erased_with_a_value_that_its_query_has_read(db, model, query):
    db.execute("UNWIND range(1, $n) AS n CREATE (:Company {name: 'Works ' + n, boss: 'Al'})", n=MAX_LINKED_NODES + 50)
    db.execute("CREATE (:Company {name: 'Norvik', boss: 'Al'})")
    document = put(db, "Norvik makes quorls.")
    repeating = model.ask(db.user(ANN), query)
    other = model.ask(db.user(ANN), "MATCH (c:Company) RETURN count(c.boss) AS bosses")
    assert "quorls" in repeating.text.lower() or "slrouq" in repeating.text

    assert erase_and_compare(db, ids=[document]) == {}
    assert [answer.id for answer in db.user(ANN).answers()] == [other.id]


@pytest.mark.parametrize("other_nodes", [1, MAX_LINKED_NODES + 50], ids=["linked", "too many to link"])
def test_answer_is_erased_with_a_value_of_a_version_that_was_emptied_before(db, model, other_nodes, request):
    db.execute("UNWIND range(1, $n) AS n CREATE (:Company {name: 'Works ' + n, boss: 'Al'})", n=other_nodes)
    put(db, "Norvik is run by Ivo.", key="history")
    renaming = put(db, "Norvik was renamed Nordic.", key="renaming")
    leadership = put(db, "Norvik is run by Odile.", key="leadership")
    repeating = model.ask(db.user(ANN), "MATCH (c:Company) RETURN reverse(max(c.boss)) AS boss")
    assert "elidO" in repeating.text

    # The only version with that boss has the new name too, which it can't do without.
    db.remove_document("leadership", domain="organization")
    wait_for_nodes(db)
    erase_and_compare(db, ids=[renaming])
    assert read_rows(db.user(ANN), "WITH HISTORY MATCH (c:Company {boss: 'Odile'}) RETURN c.name") == []
    if "whole" in request.node.callspec.id:  # A partition erases the answer with that version already.
        assert [answer.id for answer in db.user(ANN).answers()] == [repeating.id]

    erase_and_compare(db, ids=[leadership])
    assert list(db.user(ANN).answers()) == []


def test_answer_is_erased_with_a_relation_that_it_tells(db, model):
    db.execute("CREATE (:Company {name: 'Norvik', boss: 'Al'}), (:Place {name: 'Tartu'})")
    document = put(db, "Norvik is based in Tartu.")
    ann = db.user(ANN)
    assert "TARTU" in model.ask(ann, "MATCH (:Company)-[:BASED_IN]->(p:Place) RETURN toUpper(p.name) AS town").text
    given = [{"id": find_id(ann, ":Company")}]
    assert "ids" in mutate(ann, "recordAnswer", "ids", content="It is in Tartu.", question="Where?", givenItems=given)
    other = model.ask(ann, "MATCH (p:Place) RETURN count(*) AS places")

    erase_and_compare(db, ids=[document])
    assert [answer.id for answer in ann.answers()] == [other.id]


def test_erased_node_names_the_texts_that_have_filled_it(db):
    put(db, "Norvik is run by Odile.\n\nThe weather was fine.")
    ann = db.user(ANN)
    ((section,),) = read_rows(ann, "MATCH (e:Event) WHERE e.content CONTAINS 'Odile' RETURN e.id")
    assert erase_and_compare(db, ids=[find_id(ann, ":Company")]) == {section: "SOURCE"}


@pytest.mark.parametrize("told", ["Norvik is run by Odile.", "Norvik, we hear, is fine. Norvik is run by Ivo."])
def test_erased_node_stays_away_when_its_paragraph_is_edited(db, told):
    put(db, "Norvik is run by Odile. It is based in Tartu.")
    erase_and_compare(db, ids=[find_id(db.user(ANN), ":Company")])

    for addition in ("The weather was fine.", "Halden is run by Al."):
        put(db, f"{told} It is based in Tartu. {addition}")
    assert read_rows(db.user(ANN), "MATCH (n:Company|Place) RETURN n.name ORDER BY n.name") == [["Halden"], ["Tartu"]]
    assert "Norvik" not in str(read_rows(db.user(ANN), "WITH HISTORY MATCH (c:ModelClaim) RETURN c.subject, c.value"))


def test_erased_claim_stays_away_when_its_paragraph_is_edited(whole):
    put(whole, "Norvik is run by Odile. It makes quorls.")
    erase_and_compare(whole, ids=[find_id(whole, ":ModelClaim {value: 'quorls'}")])
    put(whole, "Norvik is run by Odile. It makes quorls. It makes ropes.")
    assert read_rows(whole, "MATCH (c:Company) RETURN c.boss, c.products") == [["Odile", ["ropes"]]]


def test_texts_fill_an_erased_node_that_a_person_has_created_again(whole):
    put(whole, "Norvik is run by Odile.")
    erase_and_compare(whole, ids=[find_id(whole, ":Company")])
    whole.execute("CREATE (:Company {name: 'Norvik', boss: 'Al'})")
    put(whole, "Norvik is run by Odile. Norvik makes ropes.")
    assert read_rows(whole, "MATCH (c:Company) RETURN c.boss, c.products") == [["Al", ["ropes"]]]


def apply_plan(db, statement):
    mutation = f"""plan(name: String!): Tag! @access(call: USER, writeAs: STAFF)
        @cypher(statement: "MATCH (t:Tag) {statement} RETURN t")"""
    db.apply_typedefs(TYPES.replace("type Mutation {", f"type Mutation {{ {mutation}"))


@pytest.mark.parametrize("is_of_caller", [False, True], ids=["new", "as up to 0.8.0"])
def test_shared_goal_and_tasks_of_a_mutation_outlast_its_caller(db, is_of_caller):
    db.execute("CREATE (:Tag {name: 'red'})")
    owner = "domain: 'organization', owner: $caller" if is_of_caller else "domain: 'organization'"
    apply_plan(db, f"CREATE {PLAN.replace("domain: 'organization'", owner)}")
    call(db, ANN, 'plan(name: "Release 9.0")')
    apply_plan(db, f"CREATE {PLAN}")
    db.user(ANN).remember("Likes tea")

    query = "MATCH (w:Goal|Task) RETURN w.title, w.owner, w.id ORDER BY w.title"
    shared = read_rows(db.user(BOB), query)
    for reader, caller in ((db.user(ANN), ANN), (db.user(BOB), "")):
        owner = caller if is_of_caller else "memql:organization"
        owners = [row[:2] for row in read_rows(reader, query)]
        assert owners == [["Release 9.0", owner], ["Ship it", owner], ["Tag it", owner]]
    assert erase_and_compare(db, owner=ANN) == {row[2]: "OTHER_SOURCES" for row in shared}
    assert read_rows(db.user(BOB), query) == shared


def test_shared_task_of_an_erased_assignee_is_named(db):
    db.execute("CREATE (:Task {title: 'Ship it', domain: 'organization', assignee: $user})", user=ANN)
    db.user(ANN).remember("Likes tea")
    assert erase_and_compare(db, owner=ANN) == {find_id(db.user(BOB), ":Task"): "OTHER_SOURCES"}


def test_shared_node_of_a_mutation_outlasts_its_caller(db):
    ann, bob = db.user(ANN), db.user(BOB)
    for name in ("red", "blue"):
        call(db, ANN if name == "red" else BOB, f'addTag(name: "{name}")')
    call(db, ANN, 'addTag(name: "blue")')
    bob.execute("MATCH (t:Tag {name: 'red'}) CREATE (:Note {text: 'mine'})-[:TAGGED]->(t)")
    ann.remember("Likes tea")
    assert read_rows(bob, "MATCH (t:Tag) RETURN DISTINCT t.owner") == [["memql:organization"]]

    # She has only counted the other tag.
    assert erase_and_compare(db, owner=ANN) == {find_id(bob, ":Tag {name: 'red'}"): "OTHER_SOURCES"}
    assert read_rows(bob, "MATCH (:Note)-[:TAGGED]->(t) RETURN t.name") == [["red"]]


@pytest.mark.parametrize("names_owner", [False, True], ids=["as up to 0.7.0", "on request"])
def test_shared_node_of_a_caller_goes_only_if_the_mutation_names_its_owner(whole, names_owner):
    db = whole
    statement = "CREATE (t:Tag {name: $name, owner: $caller})<-[:TAGGED]-(:Note {text: 'mine'})"
    db.apply_typedefs(TYPES.replace("MERGE (t:Tag {name: $name})", statement))
    call(db, ANN, 'addTag(name: "red")')
    tag = find_id(db.user(BOB), ":Tag")
    if not names_owner:
        db.apply_typedefs(TYPES)
    db.user(ANN).remember("Likes tea")

    assert erase_and_compare(db, owner=ANN) == ({} if names_owner else {tag: "OTHER_SOURCES"})
    assert read_rows(db.user(BOB), "MATCH (t:Tag) RETURN t.name") == ([] if names_owner else [["red"]])


def test_shared_node_with_a_callers_words_is_named(db):
    db.execute("CREATE (:Tag {name: 'red'})")
    call(db, ANN, 'remark(name: "red", text: "too loud")')
    db.user(ANN).remember("Likes tea")
    assert erase_and_compare(db.user(ANN), owner=ANN) == {find_id(db.user(BOB), ":Tag"): "NOT_PERMITTED"}


def test_node_that_a_mutation_creates_for_its_caller_goes_with_them(db):
    call(db, ANN, 'signUp(phone: "555 02")')
    assert erase_and_compare(db, owner=ANN) == {}
    assert read_rows(db.user(BOB), "MATCH (c:Customer) RETURN c.phone") == []


@pytest.mark.parametrize("method", ["forget", "erase"])
def test_withdrawing_a_message_deletes_no_protected_node(db, method):
    ann = db.user(ANN)
    (message,) = ann.add("My deal Aurora is worth 5.").ids
    wait_for_nodes(db)
    result = getattr(ann, method)(message)
    wait_for_nodes(db)

    assert read_rows(ann, "MATCH (d:Deal) RETURN d.name, d.value") == [["Aurora", None]]
    if method == "erase":
        assert result.retained == (find_id(ann, ":Deal"),)


def test_partitions_name_what_they_keep_of_a_shared_item(db):
    ann = db.user(ANN)
    statement = "REMEMBER (m:Memory {text: 'We close at six', domain: 'organization'}) RETURN m.id AS id"
    shared = db.execute(statement)[0]["id"]
    own = ann.remember("I leave at five").id
    statement = "MATCH (a:Memory {id: $a}), (b:Memory {id: $b}) REMEMBER (m:Memory {text: 'I have an hour'}) FROM a, b"
    derived = ann.execute(f"{statement} RETURN m.id AS id", a=shared, b=own)[0]["id"]
    assert erase_and_compare(db, ids=[shared]) == {derived: "OTHER_SOURCES"}


def test_mem0_names_what_stays_of_a_user(db):
    db.user(ANN).execute("CREATE (:Deal {name: 'Aurora'}), (:Note {text: 'mine'})")
    with open_http(db) as http:
        body = http.delete(f"/v2/entities/user/{ANN}/", headers=create_headers(db)).json()
    assert body == {
        "message": "Erased 1 items; 1 stay that may repeat them: see `retained`",
        "retained": [find_id(db.user(ANN), ":Deal")],
    }


def test_erased_user_stays_out_of_their_team_after_a_restore(db, tmp_path):
    db.apply_typedefs(f'{TYPES} type Plan @node(team: "sales") {{ text: String }}')
    db.execute("CREATE (:Plan {text: 'grow'})")
    db.team("sales").add(ANN, BOB)
    for user in (ANN, BOB):
        db.user(user).remember("Likes tea")
    options = ("--data", db.path, "--tenant", db.tenant_name)
    assert backup_commands.run("backup", tmp_path / "place", *options).exit_code == 0

    db.erase_user(ANN)
    assert read_rows(db.user(ANN), "MATCH (p:Plan) RETURN p.text") == []
    db.team("sales").remove(BOB)
    result = backup_commands.run("restore", tmp_path / "place", *options, "--replace")
    assert result.exit_code == 0, result.output

    assert list(db.team("sales").members()) == [BOB]
    assert read_rows(db.user(ANN), "MATCH (p:Plan) RETURN p.text") == []
