"""A tenant whose first record lacks the mark is repaired once, and reads calls only when an administrator says so."""

import json
import lzma
import struct

import pytest

import memql
from engine.database.journal.catalog_loader import load_catalog
from engine.memory.lifecycle.retention.templates import find_template
from engine.tenant.partitions.journals import find_journals, read_index
from tests.harness.files import find_in_files
from tests.harness.hash_embedder import HashEmbedder
from tests.harness.partitions import Shop
from tests.harness.servers.default_server import open_with_defaults
from tests.releases.release_files import FOLDER, read_json, unpack
from tests.releases.sample_calls import USER, create_turn

pytestmark = pytest.mark.slow

TENANTS = ("default", "shop")
MIGRATIONS = '{ audit(command: "migrateJournal") { totalCount } }'
APPLY_RULES = (
    "mutation { applyRetentionRules(input: {}) { ... on ApplyRetentionRulesPayload { results { problem } } } }"
)
RULES = "MATCH (r:RetentionRule) RETURN r.name AS name, r.query AS query"


@pytest.fixture
def old_data(data):
    unpack(FOLDER / "unread-calls.tar.xz", data / "tenants")
    return data


def list_defaults(data, tenant):
    """Return whether each journal of a tenant reads calls."""
    defaults = []
    for directory in find_journals(data / "tenants", tenant).values():
        with read_index(directory) as index:
            defaults.append(load_catalog(index).settings.reads_calls)
    return defaults


def list_tools(user):
    return sorted(row["tool"] for row in user.query("MATCH (c:AgentCall) RETURN c.tool AS tool"))


def add_call(user, tool):
    user.add(create_turn("Where is my parcel?", tool, {"order": "C-3"}, {"place": "Leeds"}), conversation=tool)


def test_old_calls_are_read_only_after_a_decision_and_a_backfill(old_data):
    with open_with_defaults(old_data):
        for tenant in TENANTS:
            shop = Shop(old_data, tenant)
            with memql.open(old_data, tenant=tenant) as db:
                check_backfill(db, lambda *flags: shop.run("consolidate", "--tenant", shop.tenant, *flags).stderr)  # noqa: B023


def check_backfill(db, consolidate):
    ann = db.user(USER)
    db.set_call_settings(unread_tools=["get_salary"])
    add_call(ann, "track_before")
    assert "calls of tools" not in consolidate()
    assert (db.call_settings().read, list_tools(ann)) == (False, [])

    db.set_call_settings(read=True)
    add_call(ann, "track_after")
    consolidate("--dry-run")
    consolidate("--types")
    assert list_tools(ann) == ["track_after"]

    assert "4 calls of tools recorded" in consolidate()
    assert list_tools(ann) == ["refund", "ship", "ship", "track_after", "track_before"]
    assert "express" in ann.lessons("ship", {"order": "D-4", "speed": "fast"}, {"error": "unknown speed"}).text
    assert "calls of tools" not in consolidate()


def list_stored_settings(shop, export):
    """Return the values of `readCalls` in the records of a tenant."""
    shop.run("export", export, "--tenant", shop.tenant)
    lines = map(json.loads, export.read_text().splitlines())
    return [line["settings"].get("readCalls") for line in lines if "settings" in line]


@pytest.mark.parametrize("tenant", TENANTS)
def test_setting_is_stored_once(old_data, tenant, tmp_path):
    shop = Shop(old_data, tenant)
    expected = {"readCalls": False, "isReadCallsSet": True, "unreadTools": []}
    assert shop.json("calls", "show", "--tenant", tenant) == expected
    assert list_stored_settings(shop, tmp_path / "first.jsonl") == [False]

    shop.run("calls", "set", "--tenant", tenant, "--read")
    assert list_stored_settings(shop, tmp_path / "second.jsonl") == [False, True]


def test_new_tenant_is_not_migrated(data, tmp_path):
    shop = Shop(data, "default")
    shop.remember("Tea is hot.")
    assert shop.json("calls", "show") == {"readCalls": True, "isReadCallsSet": False, "unreadTools": []}
    assert list_stored_settings(shop, tmp_path / "export.jsonl") == []


def import_without_mark(source, target, export):
    source.run("export", export)
    export.write_text(export.read_text().replace(',"readsCallsByDefault":true', "", 1))
    target.run("import", export)


def read_rules(shop):
    return {row["name"]: row["query"] for row in shop.query(RULES)["rows"]}


def test_ready_rules_get_their_present_queries(data, tmp_path):
    """`ready-rules.json` has each form that a template has given a rule, for 30 days and a threshold of 0.25."""
    own_query = "MATCH (m:Memory) WHERE m.valid_from < datetime() - duration({days: 0}) RETURN m"
    stored, expected = {"own": own_query}, {"own": own_query}
    for template, queries in read_json(FOLDER / "ready-rules.json").items():
        values = {"days": 30} if template == "old" else {"days": 30, "threshold": 0.25}
        for number, query in enumerate(queries):
            stored[f"{template} {number}"] = query
            expected[f"{template} {number}"] = find_template(template).create_query(values)

    source, shop = Shop(tmp_path / "source", "default"), Shop(data, "default")
    rows = json.dumps([{"name": name, "query": query} for name, query in stored.items()])
    statement = "UNWIND $rows AS row REMEMBER (:RetentionRule {name: row.name, query: row.query})"
    source.run("query", statement, "--param", f"rows={rows}")
    import_without_mark(source, shop, tmp_path / "export.jsonl")
    assert read_rules(shop) == expected

    # A journal with the mark may be from 0.8.0, whose `old` forgot pinned memories.
    assert read_rules(source) == stored | {"old 1": expected["old 1"]}
    source.run(
        "query", "MATCH (r:RetentionRule {name: 'old 1'}) SET r.query = $query", "--param", f"query={stored['old 1']}"
    )
    assert read_rules(source) == stored, "a person has changed it back"

    shop.run("retention", "add", "later", stored["old 0"])
    assert read_rules(shop)["later"] == stored["old 0"], "a rule that is added afterwards is meant so"


async def test_first_memories_get_the_role_of_their_events(data, open_server):
    unpack(FOLDER / "0.1.0" / "data.tar.xz", data)
    query = "MATCH (m:Memory)-[:DERIVED_FROM]->(e:Event) WHERE m.external_key = e.id RETURN m.role AS role, m.version"
    for _ in range(2):
        server = open_server(HashEmbedder())
        async with server as caller, caller.listening() as url, memql.connect_async(url) as db:
            assert [tuple(row.values()) for row in await db.query(query)] == [("user", 2)] * 4
            assert await caller.ask(MIGRATIONS) == {"audit": {"totalCount": 1}}

            text = "I drink black coffee every morning, without sugar."
            (hit,) = await db.user("ada").search(
                text, limit=1, kinds=["Memory"], weights={"text": 0, "vector": 1, "graph": 0}
            )
            assert hit.text == text


def test_first_memories_get_the_metadata_of_their_events(data, tmp_path):
    """No event of the release's sample has metadata, so one gets some in a copy of its export."""
    sample = lzma.decompress((FOLDER / "0.1.0" / "export.jsonl.xz").read_bytes()).decode()
    metadata = json.dumps({"project": "harbour", "page": "x" * 5_000})
    export = tmp_path / "export.jsonl"
    export.write_text(sample.replace('"author":"Bob"', f'"author":"Bob","metadata":{metadata}', 1))

    shop = Shop(data, "default")
    shop.run("import", export)
    query = (
        "MATCH (m:Memory) WHERE m.stream IS NOT NULL AND m.metadata IS NOT NULL RETURN m.text, m.metadata, m.version"
    )
    assert [tuple(row.values()) for row in shop.query(query)["rows"]] == [
        ("I drink black coffee every morning, without sugar.", {"project": "harbour"}, 2)
    ]


@pytest.mark.parametrize("has_mark", [False, True], ids=["before 0.8.0", "0.8.0"])
def test_rule_whose_renewal_was_refused_does_not_run(data, tmp_path, monkeypatch, has_mark):
    old_query = read_json(FOLDER / "ready-rules.json")["old"][1 if has_mark else 0]
    shop = Shop(data, "default")
    source = shop if has_mark else Shop(tmp_path / "source", "default")
    source.run("query", "REMEMBER (:Memory {text: 'Pinned', pinned: true}) VALID datetime('2020-01-01T00:00:00Z')")
    source.remember("Stale")
    source.run("retention", "add", "own", "MATCH (m:Memory {text: 'Stale'}) RETURN m")
    source.run("retention", "add", "old", old_query)
    if not has_mark:
        with monkeypatch.context() as patch:  # An import opens the tenant too.
            patch.setenv("MEMQL_LIMITS__PROPERTIES_BYTES", "500")
            import_without_mark(source, shop, tmp_path / "export.jsonl")

    def apply_rules(settings):
        with open_with_defaults(data, settings) as db:
            own, old = db.graphql(APPLY_RULES)["applyRetentionRules"]["results"]
            assert [row["text"] for row in db.query("MATCH (m:Memory) RETURN m.text AS text")] == ["Pinned"]
        assert own["problem"] is None
        return old["problem"]

    # The present query is longer than this limit allows.
    assert "RULE_NOT_MIGRATED" in apply_rules({"limits.properties_bytes": 500})
    assert apply_rules({}) is None


def leave_in_unused_space(path, text):
    """Write a text between the pointers and the rows of a table's page, as SQLite does when it moves a row."""
    content = bytearray(path.read_bytes())
    page_size = int.from_bytes(content[16:18])
    for start in range(page_size, len(content), page_size):
        page_type, _, row_count, rows_start = struct.unpack_from(">BHHH", content, start)
        if page_type == 13 and row_count and rows_start - 2 * row_count > 100:
            content[start + rows_start - len(text) : start + rows_start] = text
            break
    path.write_bytes(content)


async def test_unused_space_of_the_journal_is_cleared(data, open_server):
    unpack(FOLDER / "0.6.0" / "data.tar.xz", data)
    leave_in_unused_space(data / "tenants" / "default" / "journal.db", b"Quillonwort")
    assert find_in_files(data, "Quillonwort")

    async with open_server(HashEmbedder()) as caller:
        await caller.ask("{ position }")
    assert find_in_files(data, "Quillonwort") == []


def test_backup_and_export_of_the_release_stay_off(tmp_path):
    release = FOLDER / "0.7.0"
    export = tmp_path / "export.jsonl"
    export.write_bytes(lzma.decompress((release / "export.jsonl.xz").read_bytes()))

    Shop(tmp_path / "imported").run("import", export)
    Shop(tmp_path / "restored").run("restore", unpack(release / "backup.tar.xz", tmp_path / "backup"))
    assert list_defaults(tmp_path / "imported", "default") == list_defaults(tmp_path / "restored", "default") == [False]


@pytest.mark.parametrize("is_new", [True, False], ids=["new", "old"])
def test_default_outlasts_splits_backups_and_exports(data, tmp_path, is_new):
    shop = Shop(data, "default")
    if is_new:
        shop.remember("Tea is hot.", USER)  # The first record is private, so the home gets none of it.
    else:
        unpack(FOLDER / "unread-calls.tar.xz", data / "tenants", lambda name: name.startswith("default"))

    for count in (2, 3):
        shop.run("tenants", "split", "default", "--partitions", str(count))
        assert list_defaults(data, "default") == [is_new] * (count + 1)

    shop.run("backup", tmp_path / "backup")
    Shop(tmp_path / "restored").run("restore", tmp_path / "backup")
    assert list_defaults(tmp_path / "restored", "default") == [is_new] * 4

    shop.run("export", tmp_path / "export.jsonl")
    Shop(tmp_path / "imported").run("import", tmp_path / "export.jsonl")
    assert list_defaults(tmp_path / "imported", "default") == [is_new]


def test_decision_outlasts_an_export(data, tmp_path):
    shop = Shop(data, "default")
    shop.run("calls", "set", "--no-read", "--unread", "get_salary")
    shop.run("export", tmp_path / "export.jsonl")

    imported = Shop(tmp_path / "imported")
    imported.run("import", tmp_path / "export.jsonl")
    assert imported.json("calls", "show") == {"readCalls": False, "isReadCallsSet": True, "unreadTools": ["get_salary"]}
