"""What belongs to the organization is written at home, and every partition has a copy that follows it."""

import pytest

import memql
from memql.client import ClientError
from tests.harness.files import find_in_files
from tests.harness.partitions import list_differing_copies, name_users, post, wait_until_copies_agree
from tests.harness.servers.rest_clients import create_key

pytestmark = pytest.mark.slow

HANDBOOK = "# Returns\n\nParcels go back to the Quillon Depot within 30 days.\n\n# Hours\n\nThe desk opens at nine."
TYPES = """type Product @node(domain: ORGANIZATION) @context(fields: ["price"]) { name: String! @name price: Float }"""
ERASE = """mutation ($selection: ErasureSelection!) {
    erase(input: {selection: $selection}) { ... on ErasePayload { purged ids } ... on Error { message } }
}"""


def mutate(db, name, arguments, **options):
    selection = "... on Receipt { ids repeated } ... on Error { problems { code hint } }"
    body = post(db, f"mutation {{ {name}(input: {{{arguments}}}) {{ {selection} }} }}", **options)
    assert "errors" not in body, body
    return body["data"][name]


def remember_shared(db, text):
    return mutate(db, "remember", f'text: "{text}", domain: ORGANIZATION')["ids"][0]


def list_rows(table):
    return [tuple(row.values()) for row in table]


def count(db, partition, label):
    query = f'{{ memql(query: "MATCH (n:{label}) RETURN count(n)") {{ ... on MemqlResult {{ rows }} }} }}'
    return post(db, query, partition=partition)["data"]["memql"]["rows"][0][0]


def test_each_user_finds_a_change_right_after_it_is_acknowledged(memql_db, users):
    for day in ("Monday", "Tuesday", "Friday"):
        id_ = remember_shared(memql_db, f"The warehouse closes on {day}")
        assert [user.search(f"warehouse {day}")[0].id for user in users] == [id_] * 3


def test_document_is_consolidated_once_and_reaches_every_context(memql_db, users):
    memql_db.put_document("handbook", HANDBOOK, domain="organization")
    for user in users:
        assert "Quillon Depot" in user.context("Where do parcels go back to?").text
    memql_db.put_document("handbook", HANDBOOK.replace("Quillon", "Marlow"), domain="organization")
    for user in users:
        text = user.context("Where do parcels go back to?").text
        assert ("Marlow Depot" in text, "Quillon" in text) == (True, False)
    wait_until_copies_agree(memql_db)
    assert {count(memql_db, partition, "Memory") for partition in ("home", 0, 1, 2)} == {2}


def test_conversation_of_a_partition_chooses_among_copied_documents(memql_db, users):
    for title, price in (("Kayak rental", 30), ("Climbing course", 85)):
        text = f"## Booking\n\nBook the {title.lower()} at the desk.\n\n## Fees\n\nA day costs {price} euros."
        memql_db.put_document(title, text, title=title, domain="organization")
    users[1].add("Can I rent a kayak?", conversation="help")
    users[2].add("Is there a climbing course?", conversation="help")

    options = {"conversation": "help", "max_tokens": 75, "profile": False}
    texts = [
        user.context("What does a day cost?", where={"not": {"owner": user.id}}, **options).text for user in users[1:]
    ]
    assert [("30 euros" in text, "85 euros" in text) for text in texts] == [(True, False), (False, True)]


def test_copy_keeps_who_wrote_it(memql_db):
    id_ = remember_shared(memql_db, "The desk opens at nine")
    mutate(memql_db, "correctItem", f'id: "{id_}", set: {{text: "The desk opens at ten"}}, reason: "winter"')
    query = """query ($id: ID!) {
        memory(id: $id) { owner validFrom history { version retirement { actor command reason } } }
    }"""
    original = post(memql_db, query, {"id": id_}, partition="home")["data"]
    assert "winter" in str(original)
    assert [post(memql_db, query, {"id": id_}, partition=number)["data"] for number in range(3)] == [original] * 3


def test_types_and_settings_hold_for_every_user(memql_db, users):
    memql_db.apply_typedefs(TYPES)
    statement = "CREATE (:Product {name: 'Chai', price: 18.0, domain: 'organization'})"
    assert "errors" not in post(
        memql_db, f'mutation {{ memqlWrite(input: {{statement: "{statement}"}}) {{ __typename }} }}', partition="home"
    )
    mutate(memql_db, "configureTenant", "activationHalfLifeDays: 9")
    for user in users:
        user.add("The Chai I got was stale.")
        assert "18" in user.context("What does the Chai cost?").text
        assert list_rows(user.query("MATCH (m:Memory)-[:MENTIONS]->(p:Product) RETURN p.name")) == [("Chai",)]
    assert list_differing_copies(memql_db.path, memql_db.tenant_name) == []


def test_erasure_reaches_every_copy_and_the_answers_that_quote_it(memql_db, users):
    id_ = remember_shared(memql_db, "The vault code is quillwort")
    for user in users:
        user.context("What is the vault code?").answered("It is quillwort [1]")
        user.remember("Likes oolong")
    assert post(memql_db, ERASE, {"selection": {"ids": [id_]}}, partition="home")["data"]["erase"]["purged"]
    assert find_in_files(memql_db.path / "tenants", "quillwort") == []
    assert [[each.text for each in user.memories()] for user in users] == [["Likes oolong"]] * 3
    assert list_differing_copies(memql_db.path, memql_db.tenant_name) == []


def test_erased_document_leaves_nothing_in_any_partition(memql_db, users):
    memql_db.put_document("handbook", HANDBOOK.replace("Quillon", "Ouroboul"), domain="organization")
    for user in users:
        user.add("When does the desk open?")
        context = user.context("Where do parcels go back to?")
        context.answered("To the Ouroboul Depot [1]")
    (document,) = users[0].documents()
    assert post(memql_db, ERASE, {"selection": {"ids": [document.id]}}, partition="home")["data"]["erase"]["purged"]
    assert find_in_files(memql_db.path / "tenants", "Ouroboul") == []
    wait_until_copies_agree(memql_db)


def test_answers_become_outdated_with_a_copy(memql_db, users):
    id_ = remember_shared(memql_db, "Shipping costs five euros")
    answers = [user.context("What does shipping cost?").answered("Five euros [1]") for user in users]
    mutate(memql_db, "correctItem", f'id: "{id_}", set: {{text: "Shipping costs six euros"}}')
    assert [[each.id for each in user.answers(outdated=True)] for user in users] == [[each] for each in answers]


def test_private_conclusions_follow_what_an_administrator_forgets(memql_db, users):
    id_ = remember_shared(memql_db, "The canteen is closed in May")
    for user in users:
        user.remember("Bring lunch in May", sources=[id_])
    position = post(memql_db, f'mutation {{ forgetItem(input: {{id: "{id_}"}}) {{ ... on Receipt {{ position }} }} }}')
    assert [user.memories() for user in users] == [[]] * 3
    mutate(memql_db, "undo", f"position: {position['data']['forgetItem']['position']}", partition="home")
    texts = ["The canteen is closed in May", "Bring lunch in May"]
    assert [[each.text for each in user.memories()] for user in users] == [texts] * 3


def test_private_relations_follow_a_merge_of_entities(memql_db, users):
    old, new = (
        mutate(memql_db, "rememberEntity", f'name: "{name}", domain: ORGANIZATION')["ids"][0]
        for name in ("Acme Ltd", "Acme")
    )
    link = (
        f'mutation {{ remember(input: {{text: "Called them", links: [{{kind: "MENTIONS", target: {{id: "{old}"}}}}]}}) '
    )
    for user in users:
        assert user.graphql(link + "{ __typename } }")["remember"]["__typename"] == "RememberPayload"
    mutate(memql_db, "supersedeItem", f'id: "{old}", by: {{id: "{new}"}}')
    for user in users:
        assert list_rows(user.query("MATCH (:Memory)-[:MENTIONS]->(e:Entity) RETURN e.id")) == [(new,)]


def test_private_document_links_to_a_later_one_of_the_organization(memql_db, users):
    users[1].put_document("notes.md", "# Notes\n\nSee [the rules](rules.md) before you ship.")
    query = "MATCH (:Memory)-[:LINKS_TO]->(s:Stream) RETURN s.external_key"
    assert list_rows(users[1].query(query)) == []
    memql_db.put_document("rules.md", "# Rules\n\nShip on weekdays.", domain="organization")
    body = "query ($q: String!) { memql(query: $q, waitForMemories: true) { ... on MemqlResult { rows } } }"
    assert users[1].graphql(body, {"q": query})["memql"]["rows"] == [["rules.md"]]


def test_write_of_a_member_goes_to_the_journal_of_its_items(memql_db, users):
    key = create_key(memql_db, name_users(3, "clerk")[2], "MEMBER")
    shared = 'text: "Lift repaired", domain: ORGANIZATION, externalKey: "lift", idempotencyKey: "once"'
    first, again = (mutate(memql_db, "remember", shared, key=key) for _ in range(2))
    assert again == {**first, "repeated": True}
    mutate(memql_db, "remember", 'text: "My locker is 12"', key=key)
    assert [count(memql_db, partition, "Memory") for partition in ("home", 0, 1, 2)] == [1, 1, 1, 2]
    with memql.connect(memql_db.url, key=key) as clerk:
        clerk.put_document("hours", "The desk opens at nine.", domain="organization")
        clerk.execute("CREATE (:Shelf {name: 'A1', domain: 'organization'})")
        assert list_rows(users[0].query("MATCH (s:Shelf) RETURN s.name")) == [("A1",)]
        for statement in (
            "CREATE (:Shelf {name: 'A2', domain: 'organization'}), (:Shelf {name: 'mine'})",
            "MATCH (m:Memory {text: 'My locker is 12'}) CREATE (:Shelf {name: m.text, domain: 'organization'})",
        ):
            with pytest.raises(ClientError, match="can't be atomic"):
                clerk.execute(statement)


def test_named_partition_refuses_the_write_of_another(memql_db):
    (problem,) = mutate(memql_db, "remember", 'text: "a", domain: ORGANIZATION', partition=1)["problems"]
    assert (problem["code"], "X-MemQL-Partition: home" in problem["hint"]) == ("WRONG_PARTITION", True)


def test_only_users_of_one_group_share(memql_db):
    ada, ben = memql_db.user("acme/ada"), memql_db.user("acme/ben")
    ada.remember("The gate sticks")
    ben.accept(ada.share("acme/ben", kinds=["Memory"]).id)
    assert [each.text for each in ben.search("gate")] == ["The gate sticks"]
    first, second = name_users(3, "a")[0], name_users(3, "b")[0]
    with pytest.raises(ClientError, match="only the users of one group"):
        memql_db.user(first).share(second, kinds=["Memory"])


def test_what_is_always_wanted_reaches_the_users_of_all_partitions(memql_db, users):
    memql_db.team("desk").add(users[0].id)
    memql_db.put_document("handbook", HANDBOOK, domain="organization", always=True)
    memql_db.remember("Order on Mondays.", team="desk", pinned=True)
    rule = memql_db.remember("Never promise a date.", domain="organization", pinned=True)
    users[1].put_document("diary", "The boat is in Faro.", always=True)

    texts = [user.context("Hello!").text for user in users]
    assert all("Quillon Depot" in text and rule.text in text for text in texts)
    assert ["Mondays" in text for text in texts] == [True, False, False]
    assert ["boat" in text for text in texts] == [False, True, False]

    memql_db.put_document("handbook", HANDBOOK, domain="organization", always=False)
    memql_db.unpin(rule.id)
    assert not users[2].context("Hello!")
