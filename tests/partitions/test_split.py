"""`memql tenants split` keeps all that a tenant has, refuses what would cross partitions, and survives a kill."""

import json
import shutil
import subprocess
import sys
from contextlib import closing

import pytest

from engine.database.read.search_counts import FILE_NAME as SEARCHES_FILE
from engine.environment import Environment
from engine.limits import Limits
from engine.runtime.clock import SystemClock
from engine.tenant.partitions.journals import find_journals, read_index
from engine.tenant.tenant import Tenant
from memql.client import ForbiddenError
from server.cli.options import ExitCode
from server.webhooks.webhook import decode_webhooks
from tests.harness.clients.backup_commands import run
from tests.harness.files import find_in_files
from tests.harness.partitions import USERS, Shop, list_differing_copies, name_users
from tests.harness.repository import ROOT
from tests.harness.servers.default_server import open_with_defaults
from tests.harness.waiting import MAX_SECONDS, wait_until
from tests.releases.release_files import FOLDER, RELEASES, read_json, unpack
from tests.releases.sample_chats import derive_again, mutate, read_state, say

pytestmark = pytest.mark.slow

LATEST = FOLDER / "0.5.0"
ARCHIVES = [path for release in RELEASES for path in sorted(release.glob("*.tar.xz"))]
ARCHIVES = [path for path in ARCHIVES if path.name.partition(".")[0] in ("data", "chats", "decisions")]
ITEMS = "MATCH (n) RETURN n.id, n.version, n.recorded_at, properties(n) ORDER BY n.id"
RELATIONS = "MATCH (a)-[r]->(b) RETURN r.id, a.id, b.id ORDER BY r.id"
HANDBOOK = "# Returns\n\nParcels go back to the Quillon Depot within 30 days.\n\n# Hours\n\nThe desk opens at nine."


def split(shop, count, *options):
    return run("tenants", "split", shop.tenant, "--partitions", str(count), *options, "--data", shop.data)


def split_with_suggested_groups(shop, count):
    lines = split(shop, count, "--dry-run").stdout.splitlines()
    result = split(shop, count, *(word for line in lines if line.startswith("  --group") for word in line.split()))
    assert result.exit_code == 0, (result.output, result.exception)
    assert [row["verdict"] for row in shop.json("verify", "--tenant", shop.tenant)] == ["sound"] * (count + 1)


def read_rows(shop, query):
    """Return the rows of a query in all journals."""
    rows = []
    for directory in find_journals(shop.data / "tenants", shop.tenant).values():
        with read_index(directory) as index:
            rows += index.db.execute(query)
    return rows


def list_versions(shop):
    return set(read_rows(shop, "SELECT id, version FROM items UNION ALL SELECT id, version FROM relations"))


def is_user(db, name):
    try:
        db.user(name).query("RETURN 1")
    except ForbiddenError:  # It is a service, or the administrator.
        return False
    return True


def read_views(db, names):
    """Return what each user has, and gets in a prompt."""
    return {
        name: (
            [list(db.user(name).query(query)) for query in (ITEMS, RELATIONS)],
            sorted(db.user(name).context("What do you know about me?", profile=True).text.splitlines()),
        )
        for name in names
    }


@pytest.mark.parametrize("archive", ARCHIVES, ids=lambda path: f"{path.parent.name} {path.name}")
def test_stored_data_of_a_release_splits_whole_and_further(archive, tmp_path):
    shop = Shop(unpack(archive, tmp_path / "data"), "default")
    with open_with_defaults(shop.data) as db:
        for row in db.query("MATCH (g:AccessGrant {organization: true}) RETURN g.id AS id, g.owner AS owner"):
            mutate(db.user(row["owner"]), "revokeGrant", id=row["id"])
        derive_again(db)  # Later releases derive more.
        names = [row["name"] for row in db.query("MATCH (n) WHERE n.domain = 'user' RETURN DISTINCT n.owner AS name")]
        names = [name for name in names if is_user(db, name)]
        views = read_views(db, names)
    for count in (2, 4):
        versions = list_versions(shop)
        split_with_suggested_groups(shop, count)
        assert list_versions(shop) == versions
        with open_with_defaults(shop.data) as db:
            assert read_views(db, names) == views
        assert list_versions(shop) == versions, "nothing is derived again"


def test_decisions_and_pending_requests_hold_after_a_split(tmp_path):
    shop, recorded = (
        Shop(unpack(LATEST / "chats.tar.xz", tmp_path / "data"), "default"),
        read_json(LATEST / "chats.json"),
    )
    split_with_suggested_groups(shop, 3)
    with open_with_defaults(shop.data) as db:
        assert {name: read_state(db.user(name)) for name in recorded["users"]} == recorded["users"]
        ann = db.user("ann")
        say(ann, 13, "I painted the fence today.")
        say(ann, 1, "I spent £9 on a taxi.", conversation="late")
        assert ("Paint the fence green", "done") in [(task.title, task.status) for task in ann.tasks(status=None)]
        assert sorted(amount.value for amount in ann.amounts()) == [4, 9, 14]
        mutate(db.user("bea"), "acceptProposal", id=recorded["users"]["bea"]["pleas"][0])
    assert not find_in_files(shop.data, "credit card")


@pytest.mark.parametrize("counts", [(2,), (2, 3)], ids=str)
def test_erasures_tombstones_keys_and_vectors_work_after_a_split(tmp_path, counts):
    shop, names = Shop(tmp_path / "data", "default"), name_users(3)
    secret = {"role": "user", "content": "My locker code is Zorblat.", "id": "m1"}
    with open_with_defaults(shop.data) as db:
        db.put_document("handbook", HANDBOOK, domain="organization")
        for name in names:
            db.user(name).add(f"I live in Porto and my cat is {name}Whisk.", conversation="chat")
            assert "Quillon" in db.user(name).context("Where do parcels go back to?").text
        db.user(names[0]).add([secret], conversation="locker")
        event = db.query("MATCH (e:Event) WHERE e.content CONTAINS 'Zorblat' RETURN e.id AS id")[0]["id"]
        mutate(db, "erase", selection={"ids": [event]})
        mutate(db.user(names[1]), "remember", text="likes tea", idempotencyKey="tea")
    for count in counts:
        split_with_suggested_groups(shop, count)
    versions, last_position = list_versions(shop), max(read_rows(shop, "SELECT max(position) FROM records"))[0]
    assert len(list(shop.data.glob(f"tenants/default.*/{SEARCHES_FILE}"))) == counts[-1]
    with open_with_defaults(shop.data) as db:
        db.user(names[0]).add([secret], conversation="locker")
        mutate(db.user(names[1]), "remember", text="likes tea", idempotencyKey="tea")
        assert all("Porto" in db.user(name).search("home town in Portugal")[0].text for name in names)
        assert list_versions(shop) == versions
        assert not read_rows(
            shop, f"SELECT 1 FROM records WHERE position > {last_position} AND instr(header, 'Vectors')"
        )
        events = db.user(names[2]).query("MATCH (e:Event) RETURN e.id AS id, e.domain AS domain")
        for row in events:
            mutate(db.user(names[2]) if row["domain"] == "user" else db, "erase", selection={"ids": [row["id"]]})
    assert [find_in_files(shop.data, word) for word in ("Zorblat", "Quillon", f"{names[2]}Whisk")] == [[], [], []]
    assert not list_differing_copies(shop.data, "default")


@pytest.fixture
def shop(tmp_path):
    """A tenant without partitions, with a memory of the organization and one of each user."""
    shop = Shop(tmp_path / "data")
    shop.run("tenants", "create", "shop")
    shop.ids = [shop.remember(f"{user} likes tea", user) for user in USERS]
    shop.remember("opens at nine")
    return shop


def test_vectors_that_journals_add_in_their_own_order_are_all_found(shop):
    shop.remember("the dog sleeps", USERS[0])
    for count in (2, 1):  # First the home and its partitions embed at once. Then their records are joined.
        split(shop, count)
        with open_with_defaults(shop.data, tenant="shop") as db:
            for user in map(db.user, USERS):
                for query, text in (("morning hours", "opens at nine"), ("hot drink", f"{user.id} likes tea")):
                    wait_until(lambda: [hit.text for hit in user.search(query)][:1] == [text])  # noqa: B023
            wait_until(lambda: [hit.text for hit in db.user(USERS[0]).search("puppy")][:1] == ["the dog sleeps"])
        # Searches embed a few new texts themselves, so look into the stores too.
        for name, directory in list(find_journals(shop.data / "tenants", "shop").items())[1:]:
            with read_index(directory) as index:
                (version_count,) = index.db.execute("SELECT count(*) FROM items").fetchone()
            with closing(Tenant.open(name, directory, Environment(SystemClock(), Limits()))) as tenant:
                assert tenant.wait_for_stores(MAX_SECONDS)
                assert list(tenant.stores.vectors.spaces().values()) == [version_count]


def test_positions_stay_for_undo_and_restores(shop, tmp_path):
    assert split(shop, 2).exit_code == 0
    shop.json("backup", place := tmp_path / "backup")
    shop.run("undo", "2", "--tenant", "shop", "--as", USERS[1], "--partition", f"user:{USERS[1]}")
    assert shop.read_texts() == [["opens at nine", f"{USERS[0]} likes tea"], ["opens at nine"]]
    shop.json("restore", place, "--tenant", "shop", "--replace", "--as-of", "2")
    shop.remember("closes at six")
    assert shop.read_texts() == [["closes at six", f"{user} likes tea"] for user in USERS]


def test_current_relation_blocks_and_an_ended_one_needs_consent(shop, tmp_path):
    ends = f"MATCH (a {{id: '{shop.ids[0]}'}}), (b {{id: '{shop.ids[1]}'}})"
    shop.query(f"{ends} CREATE (a)-[:SUPPORTS]->(b)")
    result = split(shop, 2, "--drop-links")
    assert (result.exit_code, "In the way: relations between groups: 1" in result.stdout) == (ExitCode.FAILED, True)
    assert f"--group {min(USERS)}={','.join(sorted(USERS))}" in result.stdout
    shutil.copytree(shop.data, (grouped := Shop(tmp_path / "grouped")).data)
    (tmp_path / "groups").write_text(f"pair = {', '.join(USERS)}, zoe,\n\n")
    assert "no items: 1, such as 'zoe'" in split(grouped, 2, "--dry-run", "--groups", tmp_path / "groups").stdout
    assert split(grouped, 2, "--groups", tmp_path / "groups").exit_code == split(grouped, 3).exit_code == 0
    assert list_versions(grouped) == list_versions(shop)
    assert "already" in split(grouped, 3).stdout

    shop.query("MATCH ()-[r:SUPPORTS]->() DELETE r")
    result = split(shop, 2)
    assert (result.exit_code, "To be left out: ended versions" in result.stdout) == (ExitCode.FAILED, True)
    assert split(shop, 2, "--drop-links", "--dry-run").exit_code == 0
    assert [path.name for path in (shop.data / "tenants").glob("shop*")] == ["shop"]
    assert split(shop, 2, "--drop-links").exit_code == 0
    assert shop.read_texts() == [["opens at nine", f"{user} likes tea"] for user in USERS]


def test_report_names_shared_items_with_a_private_source(shop):
    shared = shop.remember("everybody likes tea")
    shop.query(f"MATCH (a {{id: '{shared}'}}), (b {{id: '{shop.ids[0]}'}}) CREATE (a)-[:DERIVED_FROM]->(b)")
    assert f"private source is erased: 1, such as {shared}" in split(shop, 2, "--dry-run").stdout


def test_next_backup_replaces_the_one_from_before_the_split(shop, tmp_path):
    place = tmp_path / "backup"
    for count in (3, 2):
        shop.json("backup", place)
        assert str(place) in "".join(split(shop, count).stderr.split())
    shop.json("backup", place)
    assert sorted({path.parent.name for path in place.glob("tenants/*/*")}) == ["shop", "shop.0", "shop.1"]
    (other := Shop(tmp_path / "other")).json("restore", place)
    assert other.read_texts() == shop.read_texts()


def test_backup_from_before_the_split_replaces_the_partitions_without_what_they_erased(shop, tmp_path):
    shop.json("backup", place := tmp_path / "backup")
    split(shop, 2)
    shop.erase(shop.ids[1], USERS[1])
    shop.json("restore", place, "--tenant", "shop", "--replace")
    assert [path.name for path in (shop.data / "tenants").glob("shop*")] == ["shop"]
    assert shop.read_texts() == [["opens at nine", f"{USERS[0]} likes tea"], ["opens at nine"]]


def test_webhook_continues_in_every_journal(tmp_path):
    shop = Shop(tmp_path / "data", "second")
    unpack(LATEST / "data.tar.xz", shop.data)
    shutil.copy(shop.data / "tenants/default/webhooks.json", shop.data / "tenants/second")
    (old,) = decode_webhooks((shop.data / "tenants/second/webhooks.json").read_bytes()).values()
    split_with_suggested_groups(shop, 2)
    stored = [decode_webhooks(file.read_bytes())[old.id] for file in shop.data.glob("tenants/second*/webhooks.json")]
    assert [(each.url, each.position) for each in stored] == [(old.url, old.position)] * 3


def test_export_has_the_whole_tenant_and_is_imported_without_partitions(shop, tmp_path):
    split(shop, 2)
    shop.erase(shop.remember("code Zorblat"))
    shop.remember("closes at six")
    shop.remember("is late", USERS[1])
    shop.run("export", file := tmp_path / "shop.jsonl", "--tenant", "shop")
    (other := Shop(tmp_path / "other")).run("import", file, "--tenant", "shop")
    assert (other.read_texts(), list_versions(other)) == (shop.read_texts(), list_versions(shop))
    split_with_suggested_groups(other, 3)
    assert other.read_texts() == shop.read_texts()
    lines = map(json.loads, shop.run("export", "--current", "--tenant", "shop").stdout.splitlines())
    texts = [line["item"]["properties"]["text"] for line in lines if line.get("item", {}).get("kind") == "Memory"]
    assert sorted(texts) == sorted({text for texts in shop.read_texts() for text in texts})


KILLED_SPLIT = """
import os, shutil, signal, sys
from server.cli.main import app
import engine.tenant.partitions.split.tenant_split, server.config.settings, server.webhooks.split

data, point = sys.argv[1], 0
while True:  # Each child is killed before one more change of a directory.
    point += 1
    shutil.copytree(data, copy := f"{data}-{point}")
    if (child := os.fork()) == 0:
        changes = []
        def count(event, arguments):
            if event in ("os.rename", "os.mkdir", "os.rmdir", "sqlite3.connect"):
                changes.append(event)
                if sum(1 if it != "sqlite3.connect" else 0.25 for it in changes) >= point:
                    os.kill(os.getpid(), signal.SIGKILL)
        sys.addaudithook(count)
        app(["tenants", "split", "shop", "--partitions", "3", "--data", copy])
    if not os.WIFSIGNALED(status := os.waitpid(child, 0)[1]):
        sys.exit(os.WEXITSTATUS(status))
"""


@pytest.mark.parametrize("is_partitioned", [False, True])
def test_split_can_be_killed_at_any_point(shop, tmp_path, is_partitioned):
    if is_partitioned:
        split(shop, 2)
    for directory in shop.data.glob("tenants/*/*/"):  # Only the deletion of these stores would add points.
        shutil.rmtree(directory) if directory.is_dir() else None
    versions = list_versions(shop)
    subprocess.run([sys.executable, "-c", KILLED_SPLIT, shop.data], check=True, cwd=ROOT, capture_output=True)
    copies, outcomes = list(map(Shop, tmp_path.glob("data-*"))), set()
    assert len(copies) > 20
    for copy in copies:
        result = split(copy, 3)
        outcomes.add("already" in result.stdout)
        assert (result.exit_code, list_versions(copy)) == (0, versions), copy.data
        assert [row["verdict"] for row in copy.json("verify", "--tenant", "shop")] == ["sound"] * 4
        assert not list(copy.data.glob("restoring/**/journal.db"))
    assert outcomes == {False, True}


def test_a_bulk_load_survives_a_split_an_erasure_and_a_restore(tmp_path):
    shop = Shop(tmp_path / "data", "default")
    user = USERS[0]
    rows = "UNWIND range(1, 100) AS i"
    shared = "{id: i, domain: 'organization'}"
    shop.query(f"{rows} CREATE (:Buoy {shared})-[:MARKS {{note: 'Quillon' + toString(i)}}]->(:Port {shared})")
    shop.query(f"{rows} MATCH (p:Port {{id: i}}) CREATE (:Boat)-[:MOORED_AT]->(p)", user)
    query = "MATCH ()-[r]->(p) RETURN id(r) AS id, r.note AS note, p.id AS port, id(p) AS target ORDER BY id"
    relations = shop.query(query, user)["rows"]
    assert len(relations) == 200

    split_with_suggested_groups(shop, 2)
    assert shop.query(query, user)["rows"] == relations
    shop.run("backup", tmp_path / "backup")
    shop.erase(next(row["target"] for row in relations if row["port"] == 47))
    shop.run("backup", tmp_path / "backup")

    restored = Shop(tmp_path / "restored", "default")
    restored.run("restore", tmp_path / "backup")
    assert restored.query(query, user)["rows"] == [row for row in relations if row["port"] != 47]
    assert not find_in_files(tmp_path, "Quillon47")
