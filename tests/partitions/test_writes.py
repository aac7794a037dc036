"""Writes of callers who see several journals: each goes to its own, and an erasure to all that it concerns."""

import httpx
import pytest

from memql.client import ClientError
from server.auth.erasure_receipts import verify_receipt
from tests.harness.files import find_in_files
from tests.harness.partitions import list_differing_copies, name_users, post, read
from tests.harness.servers.rest_clients import create_key
from tests.harness.waiting import MAX_SECONDS

pytestmark = pytest.mark.slow

ADA, BEN, CAT = name_users(3)
PROBLEMS = "... on Error { problems { code place } }"
ERASE = f"""mutation ($input: EraseInput!) {{ erase(input: $input) {{
    {PROBLEMS}
    ... on ErasePayload {{ ids repeated purged signedReceipt items {{ id }} remaining {{ counts {{ outcome }} }} }}
}} }}"""


def mutate(db, name, arguments, **options):
    query = f"mutation {{ {name}(input: {{{arguments}}}) {{ ... on Receipt {{ ids position repeated }} {PROBLEMS} }} }}"
    return read(db, query, **options)[name]


def remember(db, text, owner=None, more="", **options):
    place = f'owner: "{owner}"' if owner else "domain: ORGANIZATION"
    return mutate(db, "remember", f'text: "{text}", {place}, {more}', **options)["ids"][0]


def list_texts(db):
    return [each["text"] for each in read(db, "{ memories { nodes { text } } }")["memories"]["nodes"]]


def test_each_mutation_of_an_operation_goes_to_its_journal(memql_db):
    first, second = remember(memql_db, "one", ADA), remember(memql_db, "two", BEN)
    query = f"""mutation ($id: ID!) {{
        ...Both
        c: forgetItem(input: {{id: "{first}"}}) {{ __typename }}
        d: correctItem(input: {{id: $id, set: {{text: "2"}}}}) {{ ... on CorrectItemPayload {{ item {{ owner }} }} }}
        e: forgetItem(input: {{id: "mem_none"}}) {{ __typename }}
        f: remember(input: {{text: "never"}}) @skip(if: true) {{ __typename }}
    }}
    fragment Both on Mutation {{
        a: remember(input: {{text: "three", owner: "{CAT}"}}) {{ __typename }}
        b: remember(input: {{text: "four", domain: ORGANIZATION}}) {{ __typename }}
    }}"""
    body = post(memql_db, query, {"id": second})
    assert (body["data"]["d"], body["data"]["e"]) == ({"item": {"owner": BEN}}, None)
    assert [(each["path"], each["extensions"]["code"]) for each in body["errors"]] == [(["e"], "NOT_FOUND")]
    assert (list_texts(memql_db), body["extensions"]) == (["three", "four", "2"], {"partition": "each"})


@pytest.mark.parametrize("role", [None, "MEMBER"])
def test_batch_is_divided_among_journals(memql_db, role):
    key, other = role and create_key(memql_db, ADA, role), ADA if role else BEN
    writes = [
        {"remember": {"text": "private", "owner": other}},
        {"remember": {"text": "shared", "domain": "ORGANIZATION"}},
        {"forgetItem": {"id": "mem_none"}},
        {"forgetItem": {"id": remember(memql_db, "old", ADA)}},
        {"rememberItem": {"kind": "RetentionRule", "properties": {"query": "MATCH (g:Goal) RETURN g", "name": "r"}}},
    ]
    query = f"""mutation ($writes: [WriteInput!]!) {{ writeBatch(input: {{writes: $writes, idempotencyKey: "k"}}) {{
        ... on WriteBatchPayload {{
            writtenCount refusedCount results {{ {PROBLEMS} ... on WritePayload {{ repeated nodes {{ __typename }} }} }}
        }}
    }} }}"""
    first, again = (read(memql_db, query, {"writes": writes}, key=key)["writeBatch"] for _ in range(2))
    assert (first["writtenCount"], first["refusedCount"]) == (4, 1)
    assert first["results"][1:3] == [
        {"repeated": False, "nodes": [{"__typename": "Memory"}]},
        {"problems": [{"code": "NOT_FOUND", "place": "writes[2].forgetItem.id"}]},
    ]
    assert [each.get("repeated") for each in again["results"]] == [True, True, None, True, True]
    assert list_texts(memql_db) == ["shared", "private"]
    careless = "mutation ($writes: [WriteInput!]!) { writeBatch(input: {writes: $writes}) { __typename } }"
    assert "1 of 3 writes failed" in post(memql_db, careless, {"writes": writes[:3]}, key=key)["errors"][0]["message"]


@pytest.mark.parametrize("role", [None, "MEMBER"])
def test_erasure_of_an_owner_covers_their_partition_and_the_home(memql_db, role):
    key = create_key(memql_db, BEN, "MEMBER")
    ids = [remember(memql_db, "Likes quillwort", BEN), remember(memql_db, "The code is quillwort", key=key)]
    remember(memql_db, "Likes tea", CAT)
    input_ = {"selection": {"owner": BEN}, "idempotencyKey": "once"}
    first, again = (read(memql_db, ERASE, {"input": input_}, key=role and key)["erase"] for _ in range(2))
    assert (first["ids"], first["items"], first["purged"]) == (ids, [{"id": each} for each in ids], True)
    assert (again["ids"], again["repeated"], first["repeated"]) == (ids, True, False)
    claims = verify_receipt(first["signedReceipt"], read(memql_db, "{ receiptKey }")["receiptKey"])
    assert (claims["ids"], claims["complete"], list(claims["positions"])) == (ids, True, ["1", "home"])
    assert (find_in_files(memql_db.path / "tenants", "quillwort"), list_texts(memql_db)) == ([], ["Likes tea"])
    assert list_differing_copies(memql_db.path, memql_db.tenant_name) == []


def test_erasure_by_author_or_ids_covers_all_journals(memql_db):
    def erase(**selection):
        return read(memql_db, ERASE, {"input": {"selection": selection}})["erase"]

    written = [remember(memql_db, "a", owner, 'author: "Zed"') for owner in (ADA, CAT, None)]
    named = [remember(memql_db, "b", owner) for owner in (ADA, BEN, None)]
    assert erase(author="Zed")["ids"] == written
    assert erase(author="Nobody")["problems"][0]["code"] == "NOTHING_SELECTED"
    assert erase(ids=[*named, "mem_none"])["problems"] == [{"code": "NOT_FOUND", "place": "selection.ids[3]"}]
    assert list_texts(memql_db) == ["b"] * 3
    assert (erase(ids=named)["ids"], list_texts(memql_db)) == (named, [])


def test_erasure_says_what_a_member_could_not_erase_at_home(memql_db):
    key = create_key(memql_db, ADA, "MEMBER")
    own, shared = (remember(memql_db, "a", owner, 'author: "Zed"') for owner in (ADA, None))
    payload = read(memql_db, ERASE, {"input": {"selection": {"author": "Zed"}}}, key=key)["erase"]
    assert (payload["ids"], payload["remaining"]["counts"]) == ([own], [{"outcome": "RETAINED"}])
    ids = [remember(memql_db, "b", ADA), shared]
    problems = read(memql_db, ERASE, {"input": {"selection": {"ids": ids}}}, key=key)["erase"]["problems"]
    assert [each["code"] for each in problems] == ["PARTLY_ERASED", "NOT_YOURS"]


def test_preview_has_the_answers_that_quote_an_item_of_the_organization(memql_db, users):
    id_ = remember(memql_db, "The vault code is quillwort")
    for user in users:
        user.context("What is the vault code?").answered("It is quillwort [1]")
    query = f'{{ erasurePreview(selection: {{ids: ["{id_}"]}}) {{ counts {{ outcome kind count }} }} }}'
    counts = read(memql_db, query)["erasurePreview"]["counts"]
    assert [tuple(each.values()) for each in counts] == [("ERASED", "Memory", 1), ("ERASED", "AgentAnswer", 3)]


def test_retention_forgets_in_every_journal(memql_db, users):
    for owner in (ADA, BEN, CAT, None):
        remember(memql_db, "stale", owner)
    preview = memql_db.preview_retention(query="MATCH (m:Memory {text: 'stale'}) RETURN m", all_owners=True, limit=3)
    assert (preview.count, len(preview.items)) == (4, 3)
    memql_db.add_retention_rule("stale", preview)
    query = (
        "mutation { applyRetentionRules(input: {}) { ... on ApplyRetentionRulesPayload { isDone results { name } } } }"
    )
    assert read(memql_db, query)["applyRetentionRules"] == {"isDone": True, "results": [{"name": "stale"}]}
    assert list_texts(memql_db) == []


def test_force_does_not_accept_the_exposure_of_nodes_in_a_partition(memql_db, users):
    memql_db.apply_typedefs("type Cart @node { code: String }")
    users[2].execute("CREATE (:Cart {code: 'x'})")
    types = 'type Cart @node(team: "sales") { code: String }'
    with pytest.raises(ClientError, match=r"would keep their readers.*`acceptExposure`"):
        memql_db.apply_typedefs(types, force=True)
    assert memql_db.apply_typedefs(types, force=True, accept_exposure=True).is_changed


def test_declarations_are_checked_against_private_nodes(memql_db, users):
    users[2].execute("CREATE (:Cart {code: 'x'}), (:Cart {code: 'x'})")
    with pytest.raises(ClientError, match="Cart"):
        memql_db.apply_typedefs("type Cart @node { code: Int! }")
    with pytest.raises(ClientError, match="NOT_UNIQUE"):
        memql_db.execute("CREATE CONSTRAINT FOR (c:Cart) REQUIRE c.code IS UNIQUE")
    assert (memql_db.typedefs(), len(memql_db.query("SHOW CONSTRAINTS"))) == (None, 0)
    for _ in range(2):
        memql_db.execute("CREATE CONSTRAINT IF NOT EXISTS FOR (c:Cart) REQUIRE c.number IS UNIQUE")
    assert len(users[0].query("SHOW CONSTRAINTS")) == 1


def test_statement_needs_a_journal_only_if_it_reads(memql_db):
    memql_db.execute("CREATE (:Shelf {name: 'shared', domain: 'organization'})")
    memql_db.execute("CREATE (:Shelf {name: 'of ben', owner: $owner})", owner=BEN)
    with pytest.raises(ClientError, match="runs in one of them"):
        memql_db.execute("MATCH (s:Shelf) SET s.height = 2")
    memql_db.in_partition(user=BEN).execute("MATCH (s:Shelf {name: 'of ben'}) SET s.height = 2")
    query = "MATCH (s:Shelf) RETURN s.name AS name ORDER BY name"
    assert [row["name"] for row in memql_db.in_partition(1).query(query)] == ["of ben", "shared"]
    assert [row["name"] for row in memql_db.in_partition(0).user(BEN).query(query)] == ["of ben", "shared"]
    assert [row["partition"] for row in memql_db.in_partition("each").query(query)] == ["home", "0", "1", "1", "2"]


def test_field_fails_with_one_of_its_journals(memql_db, users):
    for size, user in enumerate(users):
        user.execute("CREATE (:Box {size: $size})", size=size - 1)
    with pytest.raises(ClientError, match="zero"):
        memql_db.in_partition("each").query("MATCH (b:Box) RETURN 1 / b.size")
    assert len(memql_db.in_partition("each").query("MATCH (b:Box) RETURN b.size")) == 3


def test_error_within_a_response_keeps_its_path(memql_db):
    query = """mutation { writeBatch(input: {writes: [{forgetItem: {id: "mem_none"}}]}) {
        ... on WriteBatchPayload { results { __typename } }
    } }"""
    body = post(memql_db, query)
    assert body["data"] == {"writeBatch": {"results": [None]}}
    assert [(each["path"], each["extensions"]["code"]) for each in body["errors"]] == [
        (["writeBatch", "results", 0], "NOT_FOUND")
    ]


def test_position_of_a_member_needs_its_journal(memql_db):
    key = create_key(memql_db, ADA, "MEMBER")
    query = 'mutation { remember(input: {text: "a", domain: ORGANIZATION}) { ... on Receipt { position } } }'
    body = post(memql_db, query, key=key)
    position, journal = body["data"]["remember"]["position"], body["extensions"]["partition"]
    refused = mutate(memql_db, "undo", f"position: {position}", key=key)
    assert (journal, refused["problems"][0]["code"]) == ("home", "PARTITION_REQUIRED")
    past = f'{{ memql(query: "MATCH (m:Memory) AS OF {position} RETURN m") {{ {PROBLEMS} }} }}'
    assert read(memql_db, past, key=key)["memql"]["problems"][0]["code"] == "PARTITION_REQUIRED"
    mutate(memql_db, "undo", f"position: {position}", key=key, partition=journal)
    assert list_texts(memql_db) == []


def test_member_uses_the_positions_of_their_partition_without_naming_it(memql_db):
    key = create_key(memql_db, ADA, "MEMBER")
    query = 'mutation { remember(input: {text: "a"}) { ... on Receipt { position } } }'
    first, second = (read(memql_db, query, key=key)["remember"]["position"] for _ in range(2))
    assert read(memql_db, f"{{ memories(asOf: {{position: {first}}}) {{ totalCount }} }}", key=key)["memories"] == {
        "totalCount": 1
    }
    mutate(memql_db, "undo", f"position: {second}", key=key)
    assert list_texts(memql_db) == ["a"]


def test_accepted_proposal_is_erased_with_what_it_wrote_at_home(memql_db):
    key = create_key(memql_db, BEN, "CONTRIBUTOR")
    change = '{text: "The code is ouroboul", domain: "organization"}'
    (id_,) = mutate(memql_db, "propose", f'text: "Add it", command: "Remember", input: {change}', key=key)["ids"]
    _, memory = mutate(memql_db, "acceptProposal", f'id: "{id_}"')["ids"]
    mutate(memql_db, "erase", f'selection: {{ids: ["{memory}"]}}')
    assert find_in_files(memql_db.path / "tenants", "ouroboul") == []


def test_private_proposal_for_the_organization_is_accepted_once(memql_db, users):
    key = create_key(memql_db, BEN, "CONTRIBUTOR")
    change = '{text: "Desk opens at nine", domain: "organization", external_key: "desk"}'
    (id_,) = mutate(memql_db, "propose", f'text: "Add it", command: "Remember", input: {change}', key=key)["ids"]
    first, again = (mutate(memql_db, "acceptProposal", f'id: "{id_}", idempotencyKey: "k"') for _ in range(2))
    assert again == {**first, "repeated": True}
    for reader, owner in ((users[0], ""), (memql_db.user(BEN), BEN)):
        rows = reader.query("MATCH (m:Memory) RETURN m.id, m.owner")
        assert [tuple(row.values()) for row in rows] == [(first["ids"][1], owner)]
    assert mutate(memql_db, "acceptProposal", f'id: "{id_}", idempotencyKey: "l"')["problems"][0]["code"] == "DECIDED"
    # Without its decision, the proposal is as after a failure between the two steps.
    mutate(memql_db, "undo", f"position: {first['position']}", partition=1)
    assert mutate(memql_db, "acceptProposal", f'id: "{id_}"')["ids"] == first["ids"]
    assert list_texts(memql_db) == ["Desk opens at nine"]


def test_key_with_owners_in_several_partitions_sees_just_these(memql_db):
    ids = [remember(memql_db, owner or "shared", owner) for owner in (ADA, BEN, CAT, None)]
    input_ = f'name: "k", principal: "{ADA}", role: MEMBER, owners: ["{CAT}"]'
    key = memql_db.graphql(f"mutation {{ createKey(input: {{{input_}}}) {{ ... on KeyPayload {{ secret }} }} }}")
    query = f'{{ memories {{ nodes {{ text }} }} users {{ totalCount }} node(id: "{ids[1]}") {{ id }} }}'
    data = read(memql_db, query, key=key["createKey"]["secret"])
    assert [each["text"] for each in data["memories"]["nodes"]] == [ADA, CAT, "shared"]
    assert (data["users"], data["node"]) == ({"totalCount": 2}, None)


def test_typed_api(memql_db, users):
    def call(query):
        key = (memql_db.path / "admin.key").read_text().strip()
        headers = {"authorization": f"Bearer {key}", "x-memql-tenant": memql_db.tenant_name}
        url = f"{memql_db.url}/graphql/app"
        return httpx.post(url, json={"query": query}, headers=headers, trust_env=False, timeout=MAX_SECONDS).json()

    memql_db.apply_typedefs(
        "type Product @node(domain: ORGANIZATION) { name: String! @unique position: Int } "
        "type Cart @node { code: String! @unique }"
    )
    for number, user in enumerate(users):
        user.execute("CREATE (:Cart {code: $code})", code=f"c{number}")
    created = call("""mutation {
        createProduct(input: {name: "Chai", position: 3}) { __typename }
        createCart(input: {code: "mine"}) { __typename }
    }""")
    assert "errors" not in created
    carts = " ".join(f'{code}: cart(code: "{code}") {{ code }}' for code in ("c0", "c1", "c2", "mine"))
    data = call(f'{{ products {{ totalCount }} none: cart(code: "no") {{ code }} {carts} }}')["data"]
    assert (data.pop("products"), data.pop("none")) == ({"totalCount": 1}, None)
    assert data == {code: {"code": code} for code in ("c0", "c1", "c2", "mine")}
    assert call("{ carts { totalCount } }")["errors"][0]["extensions"]["code"] == "PARTITION_REQUIRED"


def test_a_bulk_load_is_copied_and_private_rows_stay_in_their_partition(memql_db):
    rows = "UNWIND range(1, 60) AS i"
    shared = "{id: i, domain: 'organization'}"
    memql_db.execute(f"{rows} CREATE (:Buoy {shared})-[:MARKS]->(:Port {shared})")
    memql_db.user(ADA).execute(f"{rows} MATCH (p:Port {{id: i}}) CREATE (:Boat {{id: i}})-[:MOORED_AT]->(p)")

    query = "MATCH ()-[r]->(:Port) RETURN count(r) AS n"
    assert [memql_db.user(name).query(query)[0]["n"] for name in (ADA, BEN)] == [120, 60]
