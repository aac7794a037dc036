"""Tenants in the formats of which no release has a sample: each opens, is intact, and returns the same rows as then.

Each folder of `earlier_formats/` was written by the code that had these versions of records and of the journal's file.
`tenant.tar.xz` is the directory of the tenant, `rows.json` the rows of each query at that time. Neither is ever written
anew: a difference means that existing tenants would change.
"""

import shutil

import pytest

from engine.database.journal.recovery import verify_journal
from tests.harness.clients.typed_api import TypedApi, codes
from tests.releases.release_files import FOLDER, read_json, unpack

DOCUMENT = """query ($query: String!, $asOf: AsOf) {
    memql(query: $query, asOf: $asOf) {
        __typename ... on MemqlResult { rows } ... on MemqlError { problems { message } }
    }
}"""
MIGRATED = "record-3-journal-3"
"""A migration gives its memories new versions, so it is read at its last position."""


@pytest.mark.parametrize("has_stores", [True, False], ids=["with its stores", "rebuilt from the journal"])
@pytest.mark.parametrize("folder", sorted((FOLDER / "earlier_formats").iterdir()), ids=lambda path: path.name)
@pytest.mark.slow
async def test_tenant_in_an_earlier_format_returns_the_same_rows(folder, has_stores, data, open_server):
    unpack(folder / "tenant.tar.xz", data / "tenants", lambda name: has_stores or name.startswith("default/journal."))
    verification = verify_journal(data / "tenants" / "default")
    assert verification.is_intact

    as_of = {"position": verification.position} if folder.name == MIGRATED else None
    async with open_server() as caller:
        for example in read_json(folder / "rows.json"):
            result = (await caller.ask(DOCUMENT, None, query=example["query"], asOf=as_of))["memql"]
            assert result == {"__typename": "MemqlResult", "rows": example["rows"]}, example["query"]


async def test_copy_from_before_a_rebuild_is_deleted(data, open_server):
    """No erasure would reach it."""
    tenant = unpack(FOLDER / "earlier_formats" / "record-3-journal-3" / "tenant.tar.xz", data / "tenants") / "default"
    (tenant / "rollback").mkdir()
    shutil.copy(tenant / "journal.db", tenant / "rollback")

    async with open_server() as caller:
        assert (await caller.ask("{ position }"))["position"]
    assert list(tenant.glob("rollback*")) == []


async def test_labels_of_record_version_6_are_read(data, open_server):
    unpack(FOLDER / "earlier_formats" / "record-6-journal-7" / "tenant.tar.xz", data / "tenants", lambda name: True)
    async with open_server() as caller:
        result = await caller.ask("{ catalog { settings { ignoredLabels pinnedLabels withheldLabels } } }")
    assert list(result["catalog"]["settings"].values()) == [["health"], ["instruction"], ["@money"]]


async def test_types_of_record_version_7_hold_and_are_served(data, open_server):
    unpack(FOLDER / "earlier_formats" / "record-7-journal-8" / "tenant.tar.xz", data / "tenants", lambda name: True)
    async with open_server() as caller:
        api = TypedApi(caller.http)
        assert await api.ask('{ tool(code: "T1") { deposit shelf { name } } }') == {
            "deposit": 30,
            "shelf": {"name": "Workshop"},
        }
        assert codes(await api.try_statement("MATCH (t:Tool) SET t.condition = 'LOST'")) == ["TYPE_VIOLATION"]


async def test_rules_and_teams_of_record_version_9_hold(data, open_server):
    unpack(FOLDER / "earlier_formats" / "record-9-rules" / "tenant.tar.xz", data / "tenants", lambda name: True)
    async with open_server() as caller:
        ann, hana = (TypedApi(caller.http).acting_for(user, is_end_user=True) for user in ("ann", "hana"))
        assert [await user.run("MATCH (c:Costing) RETURN c.cost") for user in (ann, hana)] == [[], [[1.25]]]
        assert codes(await ann.try_statement("MATCH (o:Order) SET o.total = 0")) == ["ACCESS_DENIED"]
        assert codes(await ann.try_statement("MATCH (r:Review) SET r.stars = 6")) == ["TYPE_VIOLATION"]


async def test_statement_of_record_version_10_repeats_its_result(data, open_server):
    """The numbers that follow from a seed are a part of the format."""
    folder = FOLDER / "earlier_formats" / "record-10-journal-11"
    unpack(folder / "tenant.tar.xz", data / "tenants", lambda name: True)
    document = "mutation ($input: MemqlWriteInput!) { memqlWrite(input: $input) { ... on MemqlResult { rows } } }"
    statement = "CREATE (b:Booking {code: randomUUID(), at: datetime(), luck: rand()}) RETURN b.code, b.at, b.luck"
    async with open_server() as caller:
        result = await caller.ask(document, None, input={"statement": statement, "idempotencyKey": "booking"})
    assert result["memqlWrite"]["rows"] == read_json(folder / "rows.json")[0]["rows"]


async def test_rules_for_callers_of_record_version_10_hold(data, open_server):
    unpack(FOLDER / "earlier_formats" / "record-10-callers" / "tenant.tar.xz", data / "tenants", lambda name: True)
    async with open_server() as caller:
        bob = TypedApi(caller.http).acting_for("bob", is_end_user=True)
        assert codes(await bob.try_statement("CREATE (:Note {signer: 'ann'})")) == ["ACCESS_DENIED"]
        assert codes(await bob.try_statement("CREATE (:Note {signer: 'bob'})")) == []


async def test_tombstone_of_format_3_names_the_node_that_an_erasure_has_left(data, open_server):
    unpack(FOLDER / "earlier_formats" / "tombstones-3" / "tenant.tar.xz", data / "tenants", lambda name: True)
    query = "{ erasurePreview(selection: {derivedFromErased: true}) { counts { outcome kind count } } }"
    async with open_server() as caller:
        counts = (await caller.ask(query))["erasurePreview"]["counts"]
    assert counts == [{"outcome": "RETAINED", "kind": "Plain node", "count": 1}]


async def test_mark_and_settings_for_calls_of_record_version_10_are_read(data, open_server):
    unpack(FOLDER / "earlier_formats" / "record-10-calls" / "tenant.tar.xz", data / "tenants", lambda name: True)
    body = {"query": "{ catalog { settings { readCalls isReadCallsSet unreadTools } } }"}
    expected = {"default": [True, False, ["get_salary"]], "decided": [False, True, []]}
    async with open_server() as caller:
        for tenant, values in expected.items():
            response = await caller.http.post("/graphql", json=body, headers={"x-memql-tenant": tenant})
            assert list(response.json()["data"]["catalog"]["settings"].values()) == values


async def test_tombstone_of_format_4_names_the_reply_that_an_erasure_has_left(data, open_server):
    folder = FOLDER / "earlier_formats" / "record-11-journal-12"
    unpack(folder / "tenant.tar.xz", data / "tenants", lambda name: True)
    query = "{ erasurePreview(selection: {derivedFromErased: true}) { counts { outcome kind count } } }"
    async with open_server() as caller:
        counts = (await caller.ask(query))["erasurePreview"]["counts"]
    assert counts == [{"outcome": "RETAINED", "kind": "Event", "count": 1}]
