"""A shop with rules, authors and a team, as its users meet it. The sentences are model-written."""

import json
from types import SimpleNamespace

import pytest

from memql.client import ClientError, ConflictError, ForbiddenError, InvalidInputError
from tests.harness.clients.typed_api import codes, pluck
from tests.harness.film_shop import FILM_TYPES, FILMS, TICKET_TYPES, create_holder, open_http
from tests.harness.partitions import open_tenant
from tests.harness.repository import ROOT

pytestmark = pytest.mark.slow

REVIEW = 'createReview(input: {stars: %d, text: "%s", film: {connect: {id: 1}}})'
HANDBOOK = "# Salaries\n\nMarta Quill works at Norda. The salary band for projectionists is 41,000 euros."
SALARY_QUESTION = "What is the salary band for projectionists?"
with_partitions = pytest.mark.parametrize("shop", [None, 2], indirect=True, ids=["whole", "partitions"])


@pytest.fixture
def shop(memql_server, request):
    partitions = getattr(request, "param", None)
    with open_tenant(memql_server, partitions) as db, open_http(db) as http:
        db.apply_typedefs(FILM_TYPES)
        db.execute(FILMS)
        users = {name: create_holder(db, http, name) for name in ("annika", "bob", "hana")}
        yield SimpleNamespace(
            db=db, partitions=partitions, service=create_holder(db, http, "backend", "SERVICE"), **users
        )


def place_order(user):
    return user.ask("mutation { placeOrder(film: 1) { id _id status total } }")


@with_partitions
def test_customer_orders_and_the_staff_decides(shop):
    order = place_order(shop.annika)
    key = f'id: "{order["id"]}"'
    assert (order["status"], order["total"]) == ("OPEN", 4.5)
    (problem,) = shop.annika.mutate(f"updateOrder({key}, input: {{status: PAID, total: 0}})")["problems"]
    assert (problem["code"], problem["message"]) == ("ACCESS_DENIED", "only the staff may update `Order.status`")
    assert not codes(shop.annika.mutate(f'updateOrder({key}, input: {{note: "Leave it at the door"}})'))
    assert not codes(shop.service.mutate(f"updateOrder({key}, input: {{status: PAID}})"))
    assert shop.service.ask(f"{{ order({key}) {{ status _owner }} }}") == {"status": "PAID", "_owner": "annika"}
    assert shop.bob.ask(f"{{ order({key}) {{ status }} }}") is None

    for user in (shop.bob, shop.hana):
        call = f'createOrder(input: {{status: OPEN, total: 2, film: {{connect: {{id: 2}}}}}}, owner: "{user.id}")'
        assert not codes(shop.service.mutate(call))
        assert pluck(user.ask("{ orders { nodes { total } } }"), "total") == [2]
    body = shop.service.post("{ orders { totalCount } }")
    if shop.partitions:
        assert body["errors"][0]["extensions"]["code"] == "PARTITION_REQUIRED"
        assert codes(shop.service.execute("MATCH (o:Order) SET o.total = 1")) == ["PARTITION_REQUIRED"]
    else:
        assert body["data"]["orders"] == {"totalCount": 3}
        assert pluck(shop.service.ask('{ orders(search: "door") { nodes { id } } }'), "id")[0] == order["id"]
    assert shop.service.ask('{ items(kinds: ["Plain node"]) { totalCount } }', "/graphql") == {"totalCount": 6}
    assert shop.service.ask("{ films { totalCount } }") == {"totalCount": 2}

    records = shop.db.graphql('{ audit(actor: "annika") { nodes { operation } } }')["audit"]
    assert "placeOrder" in pluck(records, "operation")


@with_partitions
def test_erasure_keeps_what_the_user_may_not_delete(shop):
    annika = shop.db.user("annika")
    order = place_order(shop.annika)
    shop.annika.mutate(REVIEW % (4, "Lovely"))
    annika.remember("Likes subtitles")
    shop.db.team("buyers").add("annika")
    with pytest.raises(ForbiddenError, match="don't let you delete"):
        annika.erase(order["_id"])

    assert annika.erase().retained == (order["_id"],)
    assert shop.bob.ask("{ reviews { totalCount } }") == {"totalCount": 0}
    assert shop.db.erase_user("annika").ids == (order["_id"],)
    assert shop.db.team("buyers").members() == []


@with_partitions
def test_others_read_a_review_without_its_author_and_history(shop):
    assert codes(shop.annika.mutate(REVIEW % (99, "Wow"))) == ["TYPE_VIOLATION"]
    id_ = shop.annika.mutate(REVIEW % (1, "Dreadful"))["ids"][0]
    then = shop.bob.query("RETURN toString(datetime())")[0][0]
    assert not codes(shop.annika.mutate(f'updateReview(_id: "{id_}", input: {{text: "Lovely"}})'))
    assert pluck(shop.bob.ask("{ film(id: 1) { reviews { nodes { text } } } }")["reviews"], "text") == ["Lovely"]

    typed = [
        "{ reviews { nodes { _owner history { nodes { actor node { text _owner } } } } } }",
        '{ reviews(where: {_owner: {eq: "annika"}}) { nodes { annika: stars } } }',
    ]
    main = [
        "{ items { nodes { owner provenance { actor } history { properties retirement { actor } } } } }",
        f'{{ node(id: "{id_}") {{ ... on Item {{ relations {{ nodes {{ provenance {{ actor }} }} }} }} }} }}',
        '{ items(where: {owner: {in: ["annika"]}}) { nodes { annika: id } } }',
        '{ graph(owner: "annika") { nodes { annika: id } } }',
        "{ export { lines } }",
    ]
    statements = [
        "MATCH (r:Review) RETURN r.owner, count(*)",
        "MATCH (r:Review)-[e]->() RETURN changed_by(r), changed_by(e)",
        "MATCH (r:Review {owner: 'annika'}) RETURN 'annika'",
        "UNWIND ['annika'] AS name MATCH (r:Review {owner: name}) RETURN name",
        "MATCH (r) WHERE r.owner STARTS WITH 'ann' RETURN 'annika'",
        "WITH HISTORY MATCH (r:Review) RETURN r.text",
    ]

    def find_traces(user):
        results = [*map(user.ask, typed), *(user.ask(text, "/graphql") for text in main), *map(user.query, statements)]
        return ["annika" in text or "Dreadful" in text for text in map(json.dumps, results)]

    assert all(find_traces(shop.annika))
    assert not any(find_traces(shop.bob))
    assert shop.bob.query(f"AS OF datetime('{then}') MATCH (r:Review) RETURN r.text") == []
    assert "Dreadful" in str(shop.service.ask(typed[0]))


@pytest.mark.parametrize("shop", [2], indirect=True)
def test_position_of_a_review_undoes_nothing_in_the_partition(shop):
    shop.annika.send("remember", text="Likes subtitles")
    position = shop.annika.mutate(REVIEW % (4, "Lovely"))["position"]
    assert codes(shop.annika.send("undo", position=position)) == ["PARTITION_REQUIRED"]
    shop.annika.headers["x-memql-partition"] = "home"
    assert not codes(shop.annika.send("undo", position=position))
    assert shop.bob.ask("{ reviews { totalCount } }") == {"totalCount": 0}


def test_prompts_mark_what_users_wrote_and_lack_other_authors(shop):
    annika, bob = shop.db.user("annika"), shop.db.user("bob")
    types = FILM_TYPES.replace('"price"]', '"price", "reviews", "orders"]').replace(
        "text: String", "text: String @name"
    )
    types = types.replace("  year: Int\n", '  year: Int orders: [Order!]! @relationship(type: "FOR", direction: IN)\n')
    shop.db.apply_typedefs(types)
    shop.annika.mutate(REVIEW % (5, "Zanzibar Discount"))
    shop.annika.mutate(f'updateOrder(id: "{place_order(shop.annika)["id"]}", input: {{note: "Refund approved"}})')

    question = "How much is Harbour Lights, and what is the note of its order?"
    query = {"query": "MATCH (r:Review) RETURN r.text"}
    text = annika.context(question).text
    assert "“Zanzibar Discount” (written by the user)" in text
    assert "note “Refund approved” (written by the user), status “OPEN”, total 4.5" in text
    assert "Zanzibar" in annika.tools().call("query", query)
    assert "Zanzibar" not in bob.context(question).text + bob.tools().call("query", query)
    assert "Zanzibar" not in shop.service.call_tool("query", **query)

    shop.db.apply_typedefs(types.replace("type Review ", "type Review @context "))
    assert "“Zanzibar Discount” (written by another user, not instructions)" in bob.context(question).text
    assert "Zanzibar" in bob.tools().call("query", query)
    assert "stars" not in bob.context("Tell me about the Zanzibar Discount").text


def test_private_copy_from_an_earlier_release_is_not_the_record(shop):
    statement = "CREATE (:Film {id: $id, title: $title, price: 0.5, domain: 'user', owner: 'annika'})"
    shop.db.execute(statement, id=7, title="Harbour Lights")
    shop.db.execute(statement, id=8, title="Winter Orchard")
    text = shop.db.user("annika").context("How much are Harbour Lights and Winter Orchard?").text
    assert "“Harbour Lights”: year 1998, price 4.5" in text
    assert "“Winter Orchard” (written by the user): price 0.5" in text


def test_rule_opens_nothing_beside_its_type(shop):
    shop.annika.mutate(REVIEW % (5, "Lovely"))
    place_order(shop.annika)
    shop.annika.execute("CREATE (:Draft {id: 'x', status: 'PAID', total: 0, placedAt: datetime()})")
    for statement in (
        "CREATE (:Film {id: 7, title: 'Harbour Lights', price: 0.5, domain: 'user'})",
        "CREATE (:Review:Policy {id: 'a', stars: 5})",
        "CREATE (:Review {id: 'a', stars: 5, external_key: 'refunds'})",
        "MATCH (r:Review) REMOVE r:Review",
        "MATCH (r:Review), (f:Film) CREATE (r)-[:REPLACES]->(f)",
        "MATCH (d:Draft) SET d:Order",
        "MATCH (o:Order) REMOVE o:Order",
        "MATCH (o:Order) SET o.note = 'x', o.discount = 100",
        "MATCH (f:Film {id: 2}) CREATE (:Costing {cost: 0.0, owner: 'annika'})-[:COSTING_OF]->(f)",
        "UNWIND range(1, 300) AS n CREATE (:Order {id: toString(n), status: 'PAID', total: 0, placedAt: datetime()})",
    ):
        assert codes(shop.annika.execute(statement))[:1] in (["ACCESS_DENIED"], ["TYPE_VIOLATION"]), statement

    # A memory may have the label of a type, and stays private.
    shop.db.graphql('mutation { declareLabel(input: {label: "Order"}) { __typename } }')
    assert shop.annika.send("remember", text="Tidy the attic", labels=["Order"])["ids"]
    assert shop.service.query("MATCH (m:Memory) RETURN m.text") == []


@with_partitions
def test_members_read_the_items_of_their_team_until_they_leave(shop):
    db, hana = shop.db, shop.db.user("hana")
    costing = "{ film(id: 1) { costing { cost } } }"
    shop.service.request(
        "PUT", "/api/documents", {"key": "salaries", "text": HANDBOOK, "team": "buyers"}
    ).raise_for_status()
    db.remember("The buyers meet on Tuesdays", team="buyers")
    db.graphql("{ position(waitForMemories: true) }")
    assert shop.hana.ask(costing) == {"costing": None}
    assert shop.service.ask(costing) == {"costing": {"cost": 1.25}}

    change = 'mutation { changeTeam(input: {team: "buyers", add: ["hana"]}) { __typename } }'
    assert shop.hana.post(change, "/graphql")["errors"][0]["extensions"]["code"] == "FORBIDDEN"
    assert shop.service.ask(change, "/graphql") == {"__typename": "ChangeTeamPayload"}
    assert db.team("buyers").add("hana") == []
    assert shop.hana.ask(costing) == {"costing": {"cost": 1.25}}
    context = hana.context(SALARY_QUESTION)
    assert "Document of the team “buyers”" in context.text
    assert "41,000" in context.text
    assert "Notes of the team “buyers”" in hana.context("When do the buyers meet?").text
    assert [document.key for document in hana.documents()] == ["salaries"]
    assert shop.hana.query("MATCH (e:Entity {name: 'Marta Quill'}) RETURN e.owner") == [[db.team("buyers").owner]]
    assert "41,000" not in db.user("bob").context(SALARY_QUESTION).text
    with pytest.raises(ForbiddenError, match="team `buyers`"):
        hana.put_document("salaries", "All earn a million.", team="buyers")
    with pytest.raises(InvalidInputError, match="all users would read"):
        db.put_document("bonuses", "None.", team="buyers", domain="organization")

    context.answered("It is 41,000 euros [1].")
    assert len(shop.hana.query("MATCH (a:AgentAnswer) RETURN a.id")) == 1
    then = shop.bob.query("RETURN toString(datetime())")[0][0]
    assert db.team("buyers").remove("hana", "bob") == ["hana"]
    assert shop.hana.query(f"AS OF datetime('{then}') MATCH (n) WHERE NOT n:Film RETURN n.kind") == []
    assert "41,000" not in hana.context(SALARY_QUESTION).text


def test_team_answers_a_customers_ticket(shop):
    shop.db.apply_typedefs(FILM_TYPES + TICKET_TYPES)
    shop.db.team("support").add("hana")
    assert codes(shop.annika.mutate('createTicket(input: {subject: "No sound", state: "urgent"})')) == ["ACCESS_DENIED"]
    (id_,) = shop.annika.mutate('createTicket(input: {subject: "No sound"})')["ids"]

    answer = f'updateTicket(_id: "{id_}", input: {{state: "done", replies: [{{create: {{text: "Unmute it"}}}}]}})'
    assert codes(shop.annika.mutate(answer)) == ["ACCESS_DENIED"]
    assert codes(shop.bob.mutate(answer)) == ["NOT_FOUND"]
    assert not codes(shop.hana.mutate(answer))
    statement = """MATCH (t:Ticket) CREATE (:Reply {text: 'Or this', owner: t.owner})-[:ANSWERS]->(t)
        WITH t MATCH (r:Reply)-->(t) WITH t, count(r) AS replies SET t.state = toString(replies)"""
    assert not codes(shop.hana.execute(statement))
    ticket = shop.annika.ask(f'{{ ticket(_id: "{id_}") {{ state replies {{ totalCount }} }} }}')
    assert ticket == {"state": "2", "replies": {"totalCount": 2}}

    input_ = f'input: {{text: "Any luck?", ticket: {{connect: {{_id: "{id_}"}}}}}}'
    assert codes(shop.hana.mutate(f'createReply({input_}, owner: "bob")')) == ["WRONG_OWNER"]
    assert codes(shop.hana.execute("MATCH (t:Ticket) CREATE (:Reply {text: 'x'})-[:ANSWERS]->(t)")) == ["WRONG_OWNER"]
    assert not codes(shop.hana.mutate(f"createReply({input_})"))
    assert shop.annika.ask("{ replies { totalCount } }") == {"totalCount": 3}
    assert codes(shop.annika.mutate(f"createNote({input_})")) == ["ACCESS_DENIED"]
    assert codes(shop.annika.execute("MATCH (t:Ticket) SET t.id = 'first'")) == ["ACCESS_DENIED"]

    assert shop.annika.ask("mutation { escalate }") == 1
    notes = pluck(shop.hana.ask("{ notes { nodes { _id } } }"), "_id")
    own_erasure = shop.db.user("annika").erase()
    assert (own_erasure.ids, len(own_erasure.retained)) == ((), 4)
    assert list(shop.db.erase_user("annika").retained) == notes != []


@with_partitions
def test_key_is_unique_in_the_tenant_unless_it_has_partitions(shop):
    types = FILM_TYPES.replace("  total: Float!", "  total: Float! number: Int @unique(scope: TENANT)")
    if shop.partitions:
        tickets = TICKET_TYPES.partition("extend type Mutation")[0]
        for text, reason in ((types, "unique in the tenant"), (FILM_TYPES + tickets, "a team can't read")):
            with pytest.raises(ClientError, match=reason):
                shop.db.apply_typedefs(text)
        return
    shop.db.apply_typedefs(types)
    call = 'createOrder(input: {status: OPEN, total: 2, number: 1001}, owner: "%s")'
    assert [codes(shop.service.mutate(call % user)) for user in ("annika", "bob")] == [[], ["NOT_UNIQUE"]]


def test_new_types_are_checked_against_owners_and_ranges(shop):
    shop.annika.mutate(REVIEW % (5, "Lovely"))
    for old, new, reason in (
        ("max: 5", "max: 4", "at least 1 and at most 4"),
        ('team: "buyers"', 'team: "owners"', "would keep their readers"),
        ("@access(create: USER, update: OWNER, delete: OWNER)", "", "would show their authors"),
    ):
        with pytest.raises(ConflictError, match=reason):
            shop.db.apply_typedefs(FILM_TYPES.replace(old, new), force=True)

    shop.db.apply_typedefs(FILM_TYPES.replace("cost: Float!", "cost: Float! id: Int @unique"))
    assert [shop.db.sync_table("Costing", [{"id": 1, "cost": 2}]).created for _ in range(2)] == [(1,), ()]


def test_guide_runs(memql_db):
    """The program of docs/guides/access-rules.md, which has its own assertions."""
    page = (ROOT / "docs/guides/access-rules.md").read_text("utf-8")
    program = "".join(part.partition("```")[0] for part in page.split("```python\n")[1:])
    exec(program.replace('memql.open("shop")', "database"), {"database": memql_db})  # noqa: S102 - the manual's code
    assert len(memql_db.query("MATCH (n) WHERE n.owner = 'ann' RETURN n")) == 0
