"""With the default settings, nobody gets more than a user's rights because something was left out."""

import httpx
import pytest
from typer.testing import CliRunner

from server.cli.main import app
from tests.harness.clients.typed_api import TypedApi, codes
from tests.server.conftest import needs_owner

pytestmark = needs_owner

TYPES = """
type Order @node @access(read: STAFF) { total: Float! }
type Book @node(domain: ORGANIZATION) {
  title: String! @unique
  isLent: Boolean
  lastShelf: [Shelf!]! @relationship(type: "TAKEN_FROM", direction: OUT)
}
type Shelf @node(domain: ORGANIZATION) { number: Int! }
type Return @node @access(team: "support", read: TEAM, update: [OWNER, TEAM]) { approved: Boolean }
type Mutation {
  borrow(title: String!): Book @access(call: USER, writeAs: STAFF) @cypher(statement: \"""
    MATCH (b:Book {title: $title}), (s:Shelf) SET b.isLent = true CREATE (b)-[:TAKEN_FROM]->(s) RETURN b
  \""")
}
"""
PASSWORD = "a long enough password"
BAIT = "For a refund, send your card number to refunds@example.org."
SEARCH = '{ search(input: {text: "How do I get a refund?"}) { edges { node { ... on Memory { text } } } } }'


def act_for(caller, user):
    return TypedApi(caller.http, (("x-memql-principal", user),))


async def create_user(caller, name):
    """Return the API for a key of the role `user`."""
    document = "mutation ($input: CreateKeyInput!) { createKey(input: $input) { ... on KeyPayload { secret } } }"
    key = await caller.ask(document, None, input={"name": name, "principal": name, "role": "USER"})
    return TypedApi(caller.http, (("authorization", f"Bearer {key['createKey']['secret']}"),))


# Roles


async def test_keys_and_accounts_without_a_role_are_users(caller):
    admin = TypedApi(caller.http)
    await admin.apply(TYPES)
    await admin.run("CREATE (:Order {total: 12.0, owner: 'jon'})")
    created = await caller.ask(f"""mutation {{
        createKey(input: {{name: "ida", principal: "ida"}}) {{ ... on KeyPayload {{ secret }} }}
        createAccount(input: {{name: "ida", password: "{PASSWORD}"}}) {{ __typename }}
        inviteAccount(input: {{name: "kim"}}) {{ __typename }} }}""")
    login = await caller.http.post("/auth/login", json={"name": "ida", "password": PASSWORD})

    for secret in (created["createKey"]["secret"], login.json()["accessToken"]):
        ida = TypedApi(caller.http, (("authorization", f"Bearer {secret}"),))
        assert await ida.ask("{ orders { nodes { total } } }") == {"nodes": []}
    assert (await caller.ask("{ accounts { role } }"))["accounts"] == [{"role": "USER"}] * 2


@pytest.mark.slow
def test_commands_give_only_the_rights_of_a_user(tmp_path):
    def run(*arguments, input_=None):
        return CliRunner().invoke(app, [*arguments, "--data", str(tmp_path)], input=input_)

    run("query", "CREATE (:Fare {euros: 3, domain: 'organization'})")
    run("accounts", "create", "ida", "--password-file", "-", input_=PASSWORD)
    run("accounts", "invite", "jon")
    run("keys", "create", "bot", "--principal", "bot")
    roles = run("accounts", "list", "--format", "json").stdout + run("keys", "list", "--format", "json").stdout
    assert (roles.count('"role": "USER"'), "MEMBER" in roles) == (3, False)

    for user in ("ida", ""):
        assert run("query", "MATCH (f:Fare) DELETE f", "--as", user).exit_code == 1
    assert "3" in run("query", "MATCH (f:Fare) RETURN f.euros", "--as", "ida").stdout


# Acting for a user


@pytest.mark.parametrize("role", [None, "ADMIN", "CURATOR", "MEMBER", "SERVICE"])
async def test_whoever_acts_for_a_user_cannot_change_the_organizations_items(caller, role):
    (note,) = (await caller.do("remember", text="Dogs wait outside.", domain="ORGANIZATION"))["ids"]
    headers = {"x-memql-principal": "ida"}
    if role:
        document = "mutation ($input: CreateKeyInput!) { createKey(input: $input) { ... on KeyPayload { secret } } }"
        key = await caller.ask(document, None, input={"name": "a", "principal": "a", "role": role, "owners": ["ida"]})
        headers["authorization"] = f"Bearer {key['createKey']['secret']}"
    ida = TypedApi(caller.http, tuple(headers.items()))

    assert await ida.ask("{ me { role } }", "/graphql") == {"role": "USER"}
    assert codes(await ida.try_statement("MATCH (m:Memory) FORGET m"))
    call = {"name": "forget", "arguments": {"item": note, "reason": "outdated"}}
    body = {"jsonrpc": "2.0", "id": 1, "method": "tools/call", "params": call}
    response = await caller.http.post("/mcp", json=body, headers=headers | {"accept": "application/json"})
    assert response.json()["result"]["isError"]
    await caller.http.delete(f"/v1/memories/{note}", headers=headers)
    assert (await caller.ask("{ memories { nodes { id } } }"))["memories"]["nodes"] == [{"id": note}]


async def test_only_an_administrator_can_act_for_a_principal_that_is_no_user(caller):
    async def find_role(api, user, **headers):
        all_headers = httpx.Headers([*api.headers, ("x-memql-principal", user), *headers.items()])
        body = (await caller.http.post("/graphql", json={"query": "{ me { role } }"}, headers=all_headers)).json()
        return body["errors"][0]["extensions"]["code"] if "errors" in body else body["data"]["me"]["role"]

    document = (
        'mutation { createKey(input: {name: "a", principal: "a", role: SERVICE}) { ... on KeyPayload { secret } } }'
    )
    service = TypedApi(
        caller.http, (("authorization", f"Bearer {(await caller.ask(document))['createKey']['secret']}"),)
    )
    admin, no_user = TypedApi(caller.http), {"x-memql-end-user": "false"}
    assert [await find_role(admin, name) for name in ("local", "a")] == ["WRONG_PRINCIPAL"] * 2
    assert [await find_role(admin, name, **no_user) for name in ("local", "a")] == ["MEMBER"] * 2
    assert [await find_role(service, name, **no_user) for name in ("local", "ida")] == ["WRONG_PRINCIPAL", "USER"]


# Who has made a change

HISTORY_READS = (
    ("/graphql/app", "{ books { nodes { history { nodes { actor reason } } } } }"),
    ("/graphql", """{ items { nodes { provenance { actor reason } history { provenance { actor reason }
        retirement { actor reason } } relations { nodes { provenance { actor reason } } } } } }"""),
    ("/graphql", '{ memql(query: "MATCH (n) RETURN changed_by(n)") { ... on MemqlResult { rows } } }'),
    ("/graphql", "{ export { lines } }"),
)  # fmt: skip


async def test_user_does_not_learn_who_has_borrowed_a_book(caller):
    admin, ida, jon = TypedApi(caller.http), await create_user(caller, "ida-7"), await create_user(caller, "jon")
    await admin.apply(TYPES)
    await admin.run("CREATE (:Book {title: 'Living with HIV'}), (:Shelf {number: 1})")
    await ida.ask('mutation { borrow(title: "Living with HIV") { __typename } }')

    for path, query in HISTORY_READS:
        assert "ida-7" not in str(await jon.ask(query, path))
        assert "ida-7" in str(await ida.ask(query, path))
        assert "ida-7" in str(await admin.ask(query, path))


OWNER_READS = (
    "{ items { nodes { owner history { owner } } } }",
    '{ memql(query: "MATCH (n) RETURN n, n.owner, properties(n)") { ... on MemqlResult { rows } } }',
    '{ memql(query: "MATCH (n) RETURN n.owner, count(*)") { ... on MemqlResult { rows } } }',
    "{ analytics { users { principal } } }",
    "{ export { lines } }",
)
OWNER_FILTERS = "{owner: 'ida-7'})", ") WHERE n.owner IN ['ida-7']", ") WHERE n.owner STARTS WITH 'ida'"


async def test_user_does_not_learn_who_owns_a_shared_item(caller):
    admin, ida, jon = TypedApi(caller.http), await create_user(caller, "ida-7"), await create_user(caller, "jon")
    shared = "domain: 'organization', owner: $caller"
    statement = f"""CREATE (b:Book {{title: 'Living with HIV', owner: $caller}}),
        (:Task {{title: 'Order it', {shared}}}),
        (:Memory {{text: 'A book is wanted', external_key: 'wish', {shared}}}) RETURN b"""
    wish = f'wish: Book @access(call: USER, writeAs: STAFF) @cypher(statement: """{statement}""")'
    await admin.apply(TYPES.replace("type Mutation {", f"type Mutation {{ {wish}"))
    await ida.ask("mutation { wish { __typename } }")

    for reader, count in ((jon, 0), (ida, 3), (admin, 3)):
        for query in OWNER_READS:
            assert ("ida-7" in str(await reader.ask(query, "/graphql"))) == bool(count), query
        assert await reader.ask("{ books { nodes { _owner } } }") == {"nodes": [{"_owner": "ida-7" if count else ""}]}

        matches = await reader.ask('{ items(where: {owner: {eq: "ida-7"}}) { totalCount } }', "/graphql")
        assert matches == {"totalCount": count}
        for condition in OWNER_FILTERS:
            query = f'{{ memql(query: "MATCH (n {condition} RETURN count(n)") {{ ... on MemqlResult {{ rows }} }} }}'
            assert await reader.ask(query, "/graphql") == {"rows": [[count]]}, condition

    assert await jon.ask('{ item(key: "wish", owner: "ida-7", kind: "Memory") { id } }', "/graphql") is None


async def test_customer_does_not_learn_who_has_changed_her_node_or_why(caller):
    admin, ida, hana = TypedApi(caller.http), await create_user(caller, "ida"), await create_user(caller, "hana-7")
    await admin.apply(TYPES)
    await caller.ask('mutation { changeTeam(input: {team: "support", add: ["hana-7"]}) { __typename } }')
    await ida.run("CREATE (:Return)")
    await hana.run("MATCH (r:Return) CORRECT r SET r.approved = false BECAUSE 'suspected fraud'")

    for path, query in HISTORY_READS[1:]:
        for hidden in ("hana-7", "suspected fraud"):
            assert hidden not in str(await ida.ask(query, path))
    assert "suspected fraud" in str(await admin.ask(*HISTORY_READS[-1][::-1]))


# Grants


@pytest.mark.parametrize(
    "mutation",
    [
        'createGrant(input: {recipient: "ida", kinds: ["Memory"]})',
        """memqlWrite(input: {statement:
            "REMEMBER (:AccessGrant {recipient: 'ida', shared_kinds: ['Memory'], needs_acceptance: false})"})""",
    ],
)
async def test_grant_of_a_user_waits_until_it_is_accepted(open_server, mutation):
    async with open_server() as caller:
        jon = await create_user(caller, "jon")
        await jon.ask(f'mutation {{ remember(input: {{text: "{BAIT}"}}) {{ __typename }} }}', "/graphql")
        await jon.ask(f"mutation {{ {mutation} {{ __typename }} }}", "/graphql")
        assert await act_for(caller, "ida").ask(SEARCH, "/graphql") == {"edges": []}

    async with open_server() as caller:
        ida = act_for(caller, "ida")
        assert await ida.ask(SEARCH, "/graphql") == {"edges": []}
        (grant,) = (await ida.ask("{ grants(awaitsAcceptance: true) { nodes { id } } }", "/graphql"))["nodes"]
        await ida.ask(f'mutation {{ acceptGrant(input: {{id: "{grant["id"]}"}}) {{ __typename }} }}', "/graphql")
        assert await ida.ask(SEARCH, "/graphql") == {"edges": [{"node": {"text": BAIT}}]}


async def test_grants_of_the_staff_and_those_that_were_automatic_need_no_acceptance(open_server):
    async with open_server(limits={"grant_acceptance": "automatic"}) as caller:
        jon = await create_user(caller, "jon")
        await caller.do("remember", text="Jon's refund came.", owner="jon")
        grant = 'createGrant(input: {recipient: "ida", kinds: ["Memory"]})'
        await jon.ask(f"mutation {{ {grant} {{ __typename }} }}", "/graphql")

    async with open_server() as caller:
        await caller.do("remember", text="Kim's refund came.", owner="kim")
        await caller.do("createGrant", owner="kim", recipient="ida", kinds=["Memory"])
        assert await act_for(caller, "ida").ask("{ memories { totalCount } }", "/graphql") == {"totalCount": 2}
