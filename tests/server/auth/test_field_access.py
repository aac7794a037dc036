"""Access tests of every root field of Query and Mutation, for every role.

Two tenants have the same history, except that one also has private items. A caller who may not see these must get the
same responses from both tenants. A root field without an entry in `QUERIES` or `MUTATIONS`, or without a required
scope, fails the tests.
"""

from collections.abc import AsyncIterator, Callable, Mapping, Sequence
from typing import Any

import pytest
import pytest_asyncio

from server.auth.identity import ROLES, Role
from server.graphql.policy.permissions import REQUIRED_SCOPES
from server.graphql.types import mutations as registry
from tests.harness.clients.field_queries import (
    ANY_ITEM,
    ITEM,
    MISTAKES,
    OUTCOME,
    QUERIES,
    REQUEST_LIMITS,
    WITH_GRAPH_STORE,
    root_fields,
    shared_schema,
)
from tests.harness.hash_embedder import HashEmbedder
from tests.harness.servers.tenant_pair import (
    PRIVATE_TENANT,
    PUBLIC_TENANT,
    RECEIPT_FIELDS,
    TenantClient,
    compare,
    create_tenant_pair,
    derived_from,
    given,
)
from tests.server.conftest import run_server

PRIVATE_LINK = derived_from("%private-recipe")
Inputs = Sequence[Mapping[str, Any]]

MUTATIONS: Mapping[str, Inputs] = {
    "createStream": [{"name": "private"}, {"name": "chat"}, {"name": "x", "owner": "bob"}],
    "recordEvents": [
        {"stream": {"id": "%private-said"}, "events": [{"content": "into what is Bob's"}]},
        {"stream": {"key": "chat"}, "events": [{"content": "again", "externalKey": "e1"}]},
        {"stream": {"key": "chat"}, "events": [{"content": "so", "replyTo": {"id": "%private-said"}}]},
        {"stream": {"key": "chat"}, "events": [{"content": "tea again", "externalKey": "e2"}]},
        {"stream": {"key": "cellar", "owner": "bob"}, "events": [{"content": "into his stream"}]},
        {"stream": {"key": "cellar"}, "events": [{"content": "into a new stream"}]},
        {"stream": {"key": "town"}, "events": [{"content": "into whose stream?"}]},
    ],
    "remember": [
        {"text": "a copy", "externalKey": "k1"},
        {"text": "from what is Bob's", "links": [PRIVATE_LINK]},
        {"text": "as Bob", "owner": "bob", "externalKey": "k1"},
        {"text": "by key", "links": [{"kind": "DERIVED_FROM", "target": {"key": "k1", "kind": "Memory"}}]},
    ],
    "rememberInsight": [{"text": "drawn from it", "links": [PRIVATE_LINK]}, {"text": "tea is popular here"}],
    "rememberFact": [
        {"subject": {"id": "%private-ada"}, "predicate": "likes", "object": "tea"},
        {"subject": {"key": "Ada"}, "predicate": "likes", "object": "tea", "links": [PRIVATE_LINK]},
        {"subject": {"id": "%oslo"}, "predicate": "has", "object": "a cellar"},
        {"subject": {"key": "Zanzibar"}, "predicate": "likes", "object": "tea"},
    ],
    "propose": [
        {"text": "so", "command": "forgetItem", "input": {"id": "%private-recipe"}},
        {"text": "so", "command": "forgetItem", "input": {"id": "%tea"}, "links": [PRIVATE_LINK]},
    ],
    "acceptProposal": [{"id": "%private-proposal"}, {"id": "%tea"}, {"id": "%proposal"}],
    "rejectProposal": [{"id": "%private-proposal"}, {"id": "%proposal"}],
    "rememberGoal": [{"title": "drink all the tea", "status": "OPEN"}],
    "rememberTask": [
        {"title": "help him", "partOf": {"id": "%private-goal"}},
        {"title": "help her", "partOf": {"id": "%goal"}},
    ],
    "rememberEntity": [{"name": "Zanzibar"}, {"name": "Ada", "owner": "bob"}],
    "rememberItem": [{"kind": "Paper", "properties": {"title": "on tea"}}, {"kind": "Secret"}],
    "correctItem": [
        {"id": "%private-recipe", "set": {"importance": 0.1}},
        {"id": "%private-recipe", "set": {"importance": 0.1}, "ifVersion": 1},
        {"id": "%private-gone", "set": {"importance": 0.1}},
        {"id": "%office", "set": {"importance": 0.1}},
        {"key": "k1", "kind": "Memory", "owner": "bob", "set": {"importance": 0.1}},
        {"key": "Zanzibar", "kind": "Entity", "set": {"category": "place"}},
    ],
    "pinItem": [{"id": id_, "pinned": it} for id_ in ("%private-recipe", "%office", "%tea") for it in (True, False)],
    "undoChange": [{"id": "%private-said.added.%private-recipe"}, {"id": "%said.added.%private-recipe"}],
    "supersedeItem": [
        {"id": "%private-recipe", "by": {"id": "%tea"}},
        {"id": "%team", "by": {"id": "%private-recipe"}},
    ],
    "recordAnswer": [{"content": "tea [1]", "givenItems": given(id_)} for id_ in ("%private-recipe", "%office")],
    "rateAnswer": [{"id": id_, "feedback": "WRONG"} for id_ in ("%private-answer", "%answer", "%private-recipe")],
    "createGrant": [
        {"recipient": "carol", **selection}
        for selection in (
            {"itemIds": ["%private-recipe"]},
            {"itemIds": ["%lent"]},
            {"stream": {"key": "cellar", "owner": "bob"}},
            {"kinds": ["Memory"], "owner": "bob"},
            {"query": "MATCH (m:Memory) RETURN m"},
        )
    ],
    "acceptGrant": [{"id": id_} for id_ in ("%private-grant", "%private-recipe", "%revoked")],
    "blockSharer": [{"sharer": "alice", "recipient": "bob"}],
    "unblockSharer": [{"sharer": "alice", "recipient": "bob"}, {"sharer": "alice"}],
    "revokeGrant": [{"id": id_} for id_ in ("%private-grant", "%private-recipe", "%revoked")],
    "putDocument": [
        {"key": "manual", "text": "Tea is hot."},
        {"key": "manual", "text": "Tea is cold.", "owner": "bob"},
    ],
    "putDocuments": [
        {"documents": [{"key": "manual", "text": "Tea is hot."}, {"key": "manual", "text": "Tea.", "owner": "bob"}]}
    ],
    "removeDocument": [{"key": "manual", "owner": "bob"}, {"key": "manual", "domain": "ORGANIZATION"}],
    "ask": [{"question": "the secret recipe?"}],
    "forgetItem": [{"id": "%private-recipe"}, {"id": "%private-gone"}],
    "link": [
        {"source": {"id": "%tea"}, "kind": "ABOUT", "target": {"id": "%private-ada"}},
        {"source": {"id": "%private-recipe"}, "kind": "ABOUT", "target": {"id": "%ada"}},
        {"source": {"id": "%tea"}, "kind": "SUPPORTS", "target": {"id": "%office"}},
    ],
    "correctRelation": [
        {"id": "%private-about", "weight": 0.5},
        {"id": "%private-supports", "weight": 0.5},
        {"id": "%about", "weight": 0.5},
    ],
    "forgetRelation": [{"id": "%private-about"}, {"id": "%mentions"}],
    "memqlWrite": [
        {"statement": "MATCH (m {id: '%private-recipe'}) FORGET m"},
        {"statement": "MATCH (m:Memory) WHERE m.text CONTAINS 'secret' CORRECT m SET m.text = 'told'"},
        {"statement": "REMEMBER (m:Memory {text: 'of Zanzibar'})-[:ABOUT]->(e:Entity {name: 'Zanzibar'}) RETURN m, e"},
        {"statement": "MATCH (m {id: '%office'})-[r:ABOUT]->(e) FORGET r"},
        {"statement": "MATCH (a {id: '%tea'}) REMEMBER (m:Memory {text: 'x'}) FROM '%private-recipe'"},
        {"statement": "REMEMBER (e:Entity {name: 'Ada', owner: 'bob'})"},
    ],
    "undo": [{"position": 1_000_000}],
    "erase": [
        *({"selection": {"ids": [id_]}} for id_ in ("%private-recipe", "%private-gone", "%paper", "%team")),
        {"selection": {"owner": "bob"}},
        {"selection": {"derivedFromErased": True}},
    ],
    "writeBatch": [
        {"atomic": atomic, "writes": writes}
        for atomic in (False, True)
        for writes in (
            [
                {"remember": {"text": "one of many"}},
                {"forgetItem": {"id": "%private-recipe"}},
                {"link": {"source": {"id": "%tea"}, "kind": "ABOUT", "target": {"id": "%private-ada"}}},
                {"remember": {"text": "by his key", "externalKey": "k1"}},
            ],
            [{"rememberTask": {"title": "as Bob", "owner": "bob"}}],
            [{"correctItem": {"id": "%private-recipe", "set": {"importance": 0.2}, "ifVersion": 9}}],
            [
                {"link": {"source": {"id": "%tea"}, "kind": "EXTENDS", "target": {"id": "%team"}}},
                {"rememberEntity": {"name": "Zanzibar"}},
            ],
        )
    ],
    "declareRelationKind": [{"name": "HIDES"}],
    "declareProperty": [{"kind": "Memory", "name": "hidden", "type": "STRING"}],
    "changeTeam": [{"team": "cooks", "add": ["carol"]}],
    "declareLabel": [{"label": "Hidden"}],
    "declarePredicate": [{"name": "hides", "category": "attribute"}],
    "configureTenant": [{"activationHalfLifeDays": 7}],
    "applyTypedefs": [{"text": "type Paper @node { title: Int! }", "dryRun": True}],
    "setCatalog": [{"open": False}],
    "createKey": [{"name": "own", "principal": "bob"}],
    "rotateKey": [{"id": "aaaaaaaaaaaaaaaa"}],
    "revokeKey": [{"id": "aaaaaaaaaaaaaaaa"}],
    "createAccount": [{"name": "bob", "password": "a password of his own"}],
    "inviteAccount": [{"name": "bob"}],
    "resetAccount": [{"name": "bob"}],
    "updateAccount": [{"name": "bob", "role": "ADMIN"}],
    "deleteAccount": [{"name": "bob"}],
    "createWebhook": [{"url": "https://a.test/hooks"}],
    "deleteWebhook": [{"id": "whk_none"}],
    "createTenant": [{"name": "other"}],
    "deleteTenant": [{"name": PUBLIC_TENANT}],
    "restoreTenant": [{"name": PUBLIC_TENANT, "source": PUBLIC_TENANT}],
    "recoverTenant": [{"name": PUBLIC_TENANT}],
    "rebuildStores": [{"stores": ["texts"]}],
    "setTimeZone": [{"timeZone": "Asia/Tokyo"}, {}],
    "callTool": [{"name": "missing"}],
    "updateInsights": [{}],
    "applyRetentionRules": [{"dryRun": True}, {}],
    "consolidate": [{"dryRun": True}, {}],
    "changeClusterNode": [{"name": "node-1", "action": "DRAIN"}],
    "moveTenant": [{"name": "default", "node": "node-1"}],
}
"""The inputs of each mutation. Every role runs them in this order, in both tenants."""


PAYLOADS = {
    "memqlWrite": OUTCOME + " ... on MemqlResult { receipt { ids } }",
    "recordEvents": RECEIPT_FIELDS + f" ... on RecordEventsPayload {{ events {{ {ITEM} }} }}",
    "remember": RECEIPT_FIELDS + f" ... on RememberPayload {{ memory {{ {ITEM} }} }}",
    "correctItem": RECEIPT_FIELDS + f" ... on CorrectItemPayload {{ item {{ {ITEM} }} }}",
    "writeBatch": """__typename ... on WriteBatchPayload { writtenCount refusedCount results { __typename
        ... on Receipt { ids repeated } ... on WritePayload { nodes { id } }
        ... on Error { message problems { code message place hint } } } }
        ... on Error { message problems { code message place hint } }""",
    "putDocuments": """__typename ... on PutDocumentsPayload { results { __typename
        ... on DocumentReceipt { ids repeated addedSections keptSections removedSections outdatedAnswerIds }
        ... on Error { message problems { code message place hint } } } }
        ... on Error { message problems { code message place hint } }""",
    "link": RECEIPT_FIELDS + " ... on LinkPayload { relation { id source { id } target { id } } }",
    **dict.fromkeys(
        (
            "createKey",
            "rotateKey",
            "revokeKey",
            "createAccount",
            "inviteAccount",
            "resetAccount",
            "updateAccount",
            "deleteAccount",
            "createWebhook",
            "deleteWebhook",
            "createTenant",
            "deleteTenant",
            "restoreTenant",
            "recoverTenant",
            "changeClusterNode",
            "moveTenant",
            "rebuildStores",
            "setTimeZone",
            "changeTeam",
            "callTool",
            "pinItem",
            "undoChange",
            "updateInsights",
            "applyRetentionRules",
            "consolidate",
            "applyTypedefs",
        ),
        "__typename ... on Error { message problems { code message } }",
    ),
}
"""The fields to select from payloads that have more than a receipt."""


SCOPES = {**REQUIRED_SCOPES, "Mutation": {entry.name: entry.scope for entry in registry.MUTATIONS}}
"""The scope that each root field requires."""
LIMITED_ROLES = ("reader", "member", "curator")


@pytest_asyncio.fixture(loop_scope="module", scope="module")
async def clients(tmp_path_factory: pytest.TempPathFactory) -> AsyncIterator[tuple[TenantClient, TenantClient]]:
    """Clients of both tenants, for tests that only read."""
    data = tmp_path_factory.mktemp("tenants")
    async with run_server(data, HashEmbedder(), requests=REQUEST_LIMITS, schema=shared_schema()) as server:
        yield await create_tenant_pair(server)


uses_shared_tenants = pytest.mark.asyncio(loop_scope="module")


@pytest.mark.parametrize(("kind", "rows"), [("Query", QUERIES), ("Mutation", MUTATIONS)])
def test_every_root_field_has_a_test_and_a_required_scope(kind: str, rows: Mapping[str, Any]) -> None:
    assert root_fields(kind) == rows.keys(), f"add an entry for each field of {kind} to the table in this file"
    assert root_fields(kind) == SCOPES[kind].keys(), f"declare the scope of each field of {kind}"


def _is_forbidden(response: Mapping[str, Any]) -> bool:
    return "errors" in response and response["errors"][0]["extensions"]["code"] == "FORBIDDEN"


async def _compare_queries(clients: Sequence[TenantClient], role: str) -> list[str]:
    """Send all queries to both tenants, and return where the responses differ."""
    differences: list[str] = []
    for field, documents in QUERIES.items():
        for document in documents:
            actual, expected = [client.normalize(await client.execute(role, document)) for client in clients]
            differences += compare(f"{field}: {document}", actual, expected)
            assert SCOPES["Query"][field] in ROLES[Role(role)] or _is_forbidden(actual), field
    return differences


async def _compare_mutations(clients: Sequence[TenantClient], role: str) -> list[str]:
    """Send all mutations to both tenants, and return where the responses differ."""
    differences: list[str] = []
    for mutation, inputs in MUTATIONS.items():
        selection = PAYLOADS.get(mutation, RECEIPT_FIELDS)
        for input_ in inputs:
            actual, expected = [
                client.normalize(await client.run_mutation(role, mutation, input_, selection)) for client in clients
            ]
            differences += compare(f"{mutation}: {input_}", actual, expected)
            for client in clients:
                await client.wait_for_stores()
            assert SCOPES["Mutation"][mutation] in ROLES[Role(role)] or _is_forbidden(actual), (mutation, actual)
    return differences


@pytest.mark.parametrize("role", LIMITED_ROLES)
@pytest.mark.slow
async def test_queries_hide_private_items(open_server: Callable[..., Any], role: str) -> None:
    """Results, counts, ranks, plans and errors equal those of a tenant that never had the private items."""
    async with open_server(
        model=HashEmbedder(), requests=REQUEST_LIMITS, schema=shared_schema(), limits=WITH_GRAPH_STORE
    ) as server:
        differences = await _compare_queries(await create_tenant_pair(server), role)
    assert not differences, "\n".join(differences)


@pytest.mark.parametrize("role", LIMITED_ROLES)
@pytest.mark.slow
async def test_mutations_and_later_queries_hide_private_items(open_server: Callable[..., Any], role: str) -> None:
    async with open_server(
        model=HashEmbedder(), requests=REQUEST_LIMITS, schema=shared_schema(), limits=WITH_GRAPH_STORE
    ) as server:
        clients = await create_tenant_pair(server)
        differences = await _compare_mutations(clients, role)
        differences += await _compare_queries(clients, role)
    assert not differences, "\n".join(differences)


@uses_shared_tenants
@pytest.mark.slow
async def test_administrator_sees_private_items(clients: tuple[TenantClient, TenantClient]) -> None:
    """This shows that the tenants differ, and that the tests above compare results and not errors: for an
    administrator, every field that returns items returns more in one tenant."""
    equal_fields = []
    for field, documents in QUERIES.items():
        responses = [[await client.execute("admin", document) for document in documents] for client in clients]
        for document, response in zip(documents, responses[0], strict=True):
            data = response.get("data") or {}
            is_refused = (
                "errors" in response or (data.get("memql") or {}).get("__typename", "MemqlResult") != "MemqlResult"
            )
            may_be_refused = any(
                each in document
                for each in ("stream:", "key:", "REMEMBER", "undoPreview", "cluster", "toolOutput", *MISTAKES)
            )
            assert not is_refused or may_be_refused, response
        if clients[0].normalize(responses[0]) == clients[1].normalize(responses[1]):
            equal_fields.append(field)
    assert set(equal_fields) == {
        "timeZone",  # These five have only what is the caller's own.
        "agenda",
        "pinnedItems",
        "recap",
        "lessons",
        "undoPreview",
        "memqlCheck",
        "memqlComplete",
        "memqlWord",
        "memqlFormat",
        "tools",  # These tenants have none: see tests/client/test_own_tools.py.
        "toolOutput",
        "typeSummary",
        "userNodeIds",
        "catalog",
        "retentionTemplates",
        "position",
        "me",
        "profile",
        "accounts",
        "teams",
        "tenants",
        "webhooks",
        "receiptKey",
        "consolidation",
        "operations",
        "cluster",
    }


@uses_shared_tenants
@pytest.mark.slow
async def test_pages_and_past_positions_hide_private_items(clients: tuple[TenantClient, TenantClient]) -> None:
    """Both tenants have the same pages, and the same items at each position at which a visible change was written."""
    pages_by_tenant = []
    for client in clients:
        pages: list[Any] = []
        for paging, has_more, cursor_field in (("first: 2, after", "hasNextPage", "endCursor"),
                                ("last: 2, before", "hasPreviousPage", "startCursor")):  # fmt: skip
            selection = f"edges {{ cursor node {{ {ANY_ITEM} }} }} pageInfo {{ {has_more} {cursor_field} }}"
            order = "orderBy: [{field: OWNER}, {field: TEXT, direction: DESC}]"
            document = f"query ($cursor: String) {{ items({paging}: $cursor, {order}) {{ {selection} }} }}"
            page_info = {has_more: True, cursor_field: None}
            while page_info[has_more]:
                response = await client.execute("reader", document, {"cursor": page_info[cursor_field]})
                pages.append(response["data"]["items"])
                page_info = pages[-1]["pageInfo"]
        pages_by_tenant.append(client.normalize(pages))
    assert len(pages_by_tenant[0]) > 4
    assert pages_by_tenant[0] == pages_by_tenant[1]
    document = f"query ($asOf: AsOf) {{ items(first: 99, asOf: $asOf) {{ nodes {{ {ANY_ITEM} }} }} }}"
    for name in clients[1].positions:
        past_items = []
        for client in clients:
            response = await client.execute("reader", document, {"asOf": {"position": client.positions[name]}})
            past_items.append(client.normalize(response))
        assert past_items[0] == past_items[1], name


@pytest.mark.slow
async def test_consolidation_hides_private_events(open_server: Callable[..., Any]) -> None:
    """The memories, links and mentions that consolidation creates are the same with and without the private events."""
    async with open_server(
        model=HashEmbedder(), consolidate=True, requests=REQUEST_LIMITS, schema=shared_schema()
    ) as server:
        clients = await create_tenant_pair(server, consolidate=True)
        items_by_tenant = []
        for client in clients:
            document = f"{{ items(first: 99) {{ nodes {{ {ITEM} }} }} }}"
            nodes = client.normalize((await client.execute("reader", document))["data"]["items"]["nodes"])
            items_by_tenant.append(sorted(nodes, key=repr))
    assert sum(node["kind"] == "Memory" for node in items_by_tenant[0]) == 7
    assert items_by_tenant[0] == items_by_tenant[1]


@uses_shared_tenants
@pytest.mark.slow
async def test_visibility_depends_on_owner_and_domain(clients: tuple[TenantClient, TenantClient]) -> None:
    """Items of the organization are visible to everyone. Items of an agent or a user are visible to their owner, and to
    principals that act for the owner."""
    document = "{ items(first: 100) { nodes { owner domain sharedBy } } }"
    visible = {}
    for caller in ("alice", "bob", "admin"):
        items = (await clients[0].execute(caller, document))["data"]["items"]["nodes"]
        visible[caller] = {(item["owner"], item["domain"]) for item in items if not item["sharedBy"]}
    shared = {("bob", "ORGANIZATION")}
    private_to_alice = {("alice", "USER"), ("team", "AGENT")}
    # Only the staff and Bob learn that the shared note is his. His shared conversation shows its owner to all.
    assert visible["alice"] == shared | private_to_alice | {("", "ORGANIZATION")}
    assert visible["bob"] == shared | {("bob", "USER"), ("bob", "AGENT")}
    assert visible["admin"] == private_to_alice | visible["bob"]


@uses_shared_tenants
async def test_key_is_valid_only_for_its_own_tenant(clients: tuple[TenantClient, TenantClient]) -> None:
    """Neither the header for the tenant nor the role of the key changes that."""
    for caller in ("reader", "admin"):
        headers = {"authorization": f"Bearer {clients[0].keys[caller]}", "x-memql-tenant": clients[1].tenant}
        response = await clients[0].http.post("/graphql", json={"query": "{ position }"}, headers=headers)
        assert (response.status_code, response.json()["errors"][0]["extensions"]["code"]) == (403, "WRONG_TENANT")
    assert clients[0].tenant == PRIVATE_TENANT
