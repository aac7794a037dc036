"""What a release stored opens whole: its data directory, backup and export give the answers that it recorded."""

import asyncio
import json
import lzma

import pytest
from typer.testing import CliRunner

import memql
from engine.database.journal.recovery import verify_journal
from memql.client import ConflictError
from server.auth.erasure_receipts import verify_receipt
from server.cli.main import app
from tests.harness.hash_embedder import HashEmbedder
from tests.harness.manual_node import find_in_files
from tests.harness.servers.webhook_receiver import WebhookReceiver
from tests.harness.waiting import until
from tests.releases.release_files import (
    FOLDER,
    RELEASES_WITH_DOCUMENTS,
    SECRET_PREFIX,
    find_changed_answers,
    find_differences,
    read_answers,
    unpack,
)
from tests.releases.sample_data import CHAT, POLICY, TIMES

_EXPORT = "query ($after: String) { export(vectors: true, after: $after) { lines endCursor } }"

since_documents = pytest.mark.parametrize("release", RELEASES_WITH_DOCUMENTS, ids=lambda path: path.name)


@pytest.fixture
def answers(release):
    return read_answers(release, release / "answers.json")


async def run_memql(data, *arguments):
    words = [*map(str, arguments), "--data", str(data), "--set", "embedder=none"]
    result = await asyncio.to_thread(CliRunner().invoke, app, words)
    assert result.exit_code == 0, result.output


async def check_tenant(caller, release, answers):
    """Compare the default tenant with the recorded answers, and with each line of the release's export: these have
    every version, vector and state value. A restore adds a record after them."""
    assert await find_changed_answers(caller.http, answers["tenant"]) == []
    recorded_lines = [
        json.loads(line) for line in lzma.decompress((release / "export.jsonl.xz").read_bytes()).splitlines()
    ]
    part = (await caller.ask(_EXPORT))["export"]
    lines = part["lines"]
    while part["endCursor"]:
        part = (await caller.ask(_EXPORT, after=part["endCursor"]))["export"]
        lines += part["lines"]
    changes = recorded_lines[1:-1]
    assert list(find_differences(changes, lines[1 : len(changes) + 1], "export")) == []
    repeated_write = answers["repeated_write"]
    assert await caller.do("remember", **repeated_write["input"]) == repeated_write["receipt"]


async def check_server(caller, answers):
    """Compare what is outside the default tenant. 0.1.0 had no accounts."""
    questions = answers["keys"] + answers.get("accounts", []) + answers["other_tenants"]
    assert await find_changed_answers(caller.http, questions) == []
    if "erasure_receipt" in answers:
        key = (await caller.ask("{ receiptKey }"))["receiptKey"]
        assert verify_receipt(answers["erasure_receipt"], key)["purged"]


def check_files(data, answers):
    assert all(verify_journal(tenant).is_intact for tenant in (data / "tenants").iterdir())
    assert find_in_files(data, answers["repeated_write"]["input"]["text"]), "the search finds what was not erased"
    assert find_in_files(data, answers["erased_word"]) == []


@pytest.mark.parametrize("has_stores", [True, False], ids=["with its stores", "rebuilt from the journals"])
async def test_data_directory_opens_whole(release, answers, has_stores, data, open_server):
    unpack(release / "data.tar.xz", data, lambda name: has_stores or "/journal." in name or name.startswith("keys."))
    async with open_server(HashEmbedder()) as caller:
        await check_tenant(caller, release, answers)
        await check_server(caller, answers)
    check_files(data, answers)


async def test_consolidation_continues_where_the_release_stopped(release, data, open_server):
    """A new event becomes a memory, and the old ones don't become memories again."""
    unpack(release / "data.tar.xz", data)
    document = "query ($wait: Boolean!) { memories(first: 200, waitForMemories: $wait) { nodes { text } } }"
    async with open_server(HashEmbedder()) as caller:
        before = (await caller.ask(document, wait=False))["memories"]["nodes"]
    async with open_server(HashEmbedder(), consolidate=True) as caller:
        text = "I keep three beehives behind the old mill."
        await caller.do("recordEvents", stream={"key": "kitchen", "owner": "ada"}, events=[{"content": text}])
        after = (await caller.ask(document, wait=True))["memories"]["nodes"]
    assert sorted(each["text"] for each in after) == sorted([text, *(each["text"] for each in before)])


@pytest.mark.slow
async def test_backup_is_restored_whole(release, answers, tmp_path, data, open_server):
    await run_memql(data, "restore", unpack(release / "backup.tar.xz", tmp_path / "backup"))
    async with open_server(HashEmbedder()) as caller:
        await check_tenant(caller, release, answers)
        await check_server(caller, answers)
    check_files(data, answers)


async def test_export_is_imported_whole(release, answers, tmp_path, data, open_server):
    export = tmp_path / "export.jsonl"
    export.write_bytes(lzma.decompress((release / "export.jsonl.xz").read_bytes()))
    await run_memql(data, "import", export)
    async with open_server(HashEmbedder()) as caller:
        await check_tenant(caller, release, answers)
    check_files(data, answers)


async def test_user_with_two_names_becomes_one_person(data, open_server):
    """0.2.0 has stored an entity for each name of Ann, and for each member of the club."""
    unpack(FOLDER / "0.2.0" / "data.tar.xz", data)
    server = open_server(HashEmbedder(), consolidate=True)
    async with server as caller, caller.listening() as url, memql.connect_async(url) as db:
        ann, club = db.user("ann", name="Ann Weber"), db.user("club")
        assert "Ann Berg is allergic to nuts" in str(await ann.context("Plan my Saturday"))
        assert len((await ann.add([*CHAT, "I work at the observatory.", "I live in Lisbon."])).ids) == 1
        profile = {fact.text for fact in (await ann.profile()).facts}
        assert profile >= {"Ann Weber is allergic to nuts", "Ann Weber lives in Lisbon"}
        assert [fact.text for fact in await ann.facts() if "Porto" in fact.text] == []
        await club.add("I live in Bern.")
        assert {fact.properties["object"] for fact in await club.facts()} == {"Graz", "Hull", "Bern"}


@since_documents
async def test_writes_build_on_documents_constraints_and_blocks(release, data, open_server):
    unpack(release / "data.tar.xz", data)
    async with open_server(HashEmbedder()) as caller, caller.listening() as url, memql.connect_async(url) as db:
        options = {"domain": "organization", "source": "refunds.md", "metadata": {"team": "sales"}}
        change = await db.put_document("refunds", POLICY.format(90), **options)
        assert (change.added, change.kept, change.removed) == (1, 1, 1)
        with pytest.raises(ConflictError, match="Boat_name_unique"):
            await db.execute("CREATE (:Boat {name: 'Tern'})")
        await db.execute("CREATE (:Boat {name: 'Wreck'})")
        dora = db.user("dora")
        assert "bob" not in {memory.shared_by for memory in await dora.memories()}
        await dora.unblock("bob")
        assert "bob" in {memory.shared_by for memory in await dora.memories()}


@since_documents
async def test_times_are_found_by_the_parameters_that_stored_them(release, data, open_server):
    unpack(release / "data.tar.xz", data)
    async with open_server(HashEmbedder()) as caller, caller.listening() as url, memql.connect_async(url) as db:
        ada = db.user("ada")
        await ada.execute("MERGE (i:Invoice {due: $due, sent: $sent}) MERGE (i)-[:PAID {on: $due}]->(:Bank)", **TIMES)
        with pytest.raises(ConflictError, match="Invoice_due_unique"):
            await ada.execute("CREATE (:Invoice {due: $due})", **TIMES)
        for pattern in (
            "(:Invoice {due: $due, sent: $sent, opens: $opens})-[:PAID {on: $due}]->()",
            "(i:Invoice) WHERE i.due IN [$due] AND $due IN i.days AND i.sent <= $sent AND i.due > $sent",
            "(i:Invoice) WHERE date(i.due) = date($due) AND i.due STARTS WITH '2026-05'",
        ):
            assert len(await ada.query(f"MATCH {pattern} RETURN 1", **TIMES)) == 1, pattern


@since_documents
async def test_webhook_continues_with_its_secret(release, answers, data, open_server):
    path, webhook = unpack(release / "data.tar.xz", data) / "tenants/default/webhooks.json", answers["webhook"]
    with WebhookReceiver() as receiver:
        receiver.secret = SECRET_PREFIX + webhook["signs_with"]
        path.write_text(path.read_text().replace(webhook["url"], receiver.url))  # The recorded port isn't ours.
        async with open_server(HashEmbedder(), webhook_destinations=receiver.url) as caller:
            assert await find_changed_answers(caller.http, [webhook]) == []
            await caller.do("remember", text="The tide is out.")
            await until(receiver.changes)
        assert [change["text"] for change in receiver.changes()] == ["The tide is out."]
