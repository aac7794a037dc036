"""Calls of tools are read in new tenants, and in those of earlier releases only when an administrator says so."""

import json
import lzma

import pytest

import memql
from engine.database.journal.catalog_loader import load_catalog
from engine.tenant.partitions.journals import find_journals, read_index
from tests.harness.clients import backup_commands
from tests.harness.partitions import Shop
from tests.harness.servers.default_server import open_with_defaults
from tests.releases.release_files import FOLDER, unpack
from tests.releases.sample_calls import USER, create_turn

pytestmark = pytest.mark.slow

TENANTS = ("default", "shop")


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
    assert "calls of tools" not in consolidate()


def test_doctor_names_the_tenants_until_somebody_decides(old_data):
    def read_findings():
        result = backup_commands.run("doctor", "--data", old_data, "--format", "json")
        return [each for each in json.loads(result.stdout) if each["check"] == "tool calls"]

    Shop(old_data).run("tenants", "create", "new")
    Shop(old_data, "new").remember("Tea is hot.")
    (finding,) = read_findings()
    assert finding["message"].startswith("in `default`, `shop`, calls of tools aren't read")
    assert "calls set --tenant default --read`" in finding["remedy"]

    shop = Shop(old_data)
    assert "no (default)" in shop.run("calls", "show").stdout
    shop.run("calls", "set", "--tenant", "default", "--read", "--unread", "b, a")
    shop.run("calls", "set", "--tenant", "shop", "--no-read")
    assert shop.json("calls", "show") == {"readCalls": True, "isReadCallsSet": True, "unreadTools": ["a", "b"]}
    assert read_findings() == []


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
