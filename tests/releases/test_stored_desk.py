"""The rules, teams, own operations, tables, bulk rows and extracted values of a release work on.

The tests of a release share one server. Each changes only its own part of the desk, so that they run in any order.
The sentences are model-written.
"""

import lzma
import sqlite3
from contextlib import ExitStack, closing

import pytest

import memql
from engine.database.journal.recovery import verify_journal
from memql.client import ConflictError, ForbiddenError, InvalidInputError
from tests.harness.clients import backup_commands
from tests.harness.files import find_in_files
from tests.harness.scripted_claims import open_with_claims, wait_for_nodes
from tests.harness.servers.opened_directory import SETTINGS, forked_program
from tests.harness.waiting import MAX_SECONDS, wait_until
from tests.releases.release_files import RELEASES_WITH_RULES, find_differences, read_json, unpack
from tests.releases.sample_desk import (
    CUSTOMERS,
    DEVICES,
    FORMER_MEMBER,
    MEMBER,
    REGISTER_WORD,
    RETIRED_DEVICE,
    TENANTS,
    call_tool,
    erase,
    read_rows,
    read_sources,
    read_state,
    sync_devices,
)

pytestmark = pytest.mark.slow


@pytest.fixture(scope="module", params=RELEASES_WITH_RULES, ids=lambda path: path.name)
def release(request):
    return request.param


@pytest.fixture(params=TENANTS)
def tenant(request):
    return request.param


@pytest.fixture(scope="module")
def desk(release, tmp_path_factory):
    """The scripted model, a client of each tenant, and the state of each before any test has changed it."""
    data = unpack(release / "desk.tar.xz", tmp_path_factory.mktemp("desk"))
    with open_with_claims(data) as (model, _), ExitStack() as stack:
        clients = {name: stack.enter_context(memql.open(data, tenant=name, timeout=MAX_SECONDS)) for name in TENANTS}
        for client in clients.values():
            wait_for_nodes(client)
        yield model, clients, {name: read_state(client, name) for name, client in clients.items()}


@pytest.fixture
def model(desk):
    return desk[0]


@pytest.fixture
def db(desk, tenant):
    return desk[1][tenant]


def list_changes(release, tenant, state):
    return list(find_differences(read_json(release / "desk.json")[tenant], state, tenant))


def read_company(db):
    query = "MATCH (c:Company {name: 'Norvik'}) RETURN c.founded, c.products, c.tier"
    (row,) = db.user(CUSTOMERS[0]).query(query)
    return tuple(row.values())


def test_record_has_the_formats_of_rules_and_bulk_rows(release, data):
    """Without these, the other tests would pass and show nothing about record 9 and journal file 10."""
    journals = list(unpack(release / "desk.tar.xz", data).glob("tenants/[wp]*/journal.db"))
    assert len(journals) == 4, "one tenant, and the home and two partitions of the other"

    for path in journals:
        assert verify_journal(path.parent).is_intact
        with closing(sqlite3.connect(path)) as journal:
            (file_version,) = journal.execute("PRAGMA user_version").fetchone()
            (block_count,) = journal.execute("SELECT count(*) FROM relation_blocks").fetchone()
            headers = [header for (header,) in journal.execute("SELECT header FROM records")]

        assert file_version >= 10
        assert block_count == 3, "one each of the devices, the parts and the cables"
        assert any(header.startswith((b'{"v":9,', b'{"v":10,')) for header in headers)


def test_each_user_sees_the_same_and_has_the_same_tools(release, desk, tenant):
    _, _, states = desk
    assert list_changes(release, tenant, states[tenant]) == []


def test_journals_and_export_give_the_same_desk_without_a_model(release, tmp_path, data):
    unpack(release / "desk.tar.xz", data, lambda name: "/journal." in name)
    export = tmp_path / "desk.jsonl"
    export.write_bytes(lzma.decompress((release / "desk.jsonl.xz").read_bytes()))
    result = backup_commands.run("import", export, "--tenant", "imported", "--data", data)
    assert result.exit_code == 0, result.output

    with memql.open(data, settings=SETTINGS, program=forked_program(), timeout=MAX_SECONDS):
        for tenant, recorded_tenant in (("whole", "whole"), ("partitioned", "partitioned"), ("imported", "whole")):
            with memql.open(data, tenant=tenant, timeout=MAX_SECONDS) as db:
                assert list_changes(release, recorded_tenant, read_state(db, tenant)) == [], tenant


def test_stored_types_are_those_of_their_text(db):
    assert not db.apply_typedefs(db.typedefs()).is_changed


def test_rules_and_ranges_hold(db):
    author, other = map(db.user, CUSTOMERS)
    tip = "MATCH (t:Tip {advice: 'Restart router 1'})"

    assert len(author.execute("MATCH (r:Repair {note: 'Ring twice'}) SET r.note = 'Knock' RETURN id(r)")) == 1
    with pytest.raises(ForbiddenError, match="ACCESS_DENIED"):
        author.execute("MATCH (r:Repair) SET r.euros = 0")

    assert len(author.execute(f"{tip} SET t.stars = 5 RETURN id(t)")) == 1
    with pytest.raises(ForbiddenError, match="ACCESS_DENIED"):
        other.execute(f"{tip} SET t.stars = 1")
    with pytest.raises(InvalidInputError, match=r"Tip\.stars"):
        author.execute(f"{tip} SET t.stars = 6")


@pytest.mark.parametrize("tenant", ["whole"])
def test_rules_across_owners_hold(db):
    solve = "MATCH (t:Ticket {subject: 'Router 2 blinks'}) SET t.isSolved = true RETURN id(t)"
    with pytest.raises(ForbiddenError, match="ACCESS_DENIED"):
        db.user(CUSTOMERS[1]).execute(solve)
    assert len(db.user(MEMBER).execute(solve)) == 1

    with pytest.raises(ConflictError, match="NOT_UNIQUE"):
        db.execute("CREATE (:Contract {number: 1, owner: $owner})", owner=CUSTOMERS[1])


def test_items_of_a_team_follow_its_members(db):
    def has_team_items(name):
        user = db.user(name)
        has_document = "goodwill" in [document.key for document in user.documents()]
        has_memory = "blue drawer" in user.context("Where are the spare keys?").text
        has_node = "serial number" in str(read_rows(user, "playbook"))
        return {has_document, has_memory, has_node}

    team = db.team("support")
    assert has_team_items(MEMBER) == {True}
    assert has_team_items(FORMER_MEMBER) == {False}

    assert team.add(FORMER_MEMBER) == [FORMER_MEMBER]
    assert has_team_items(FORMER_MEMBER) == {True}
    assert team.remove(FORMER_MEMBER) == [FORMER_MEMBER]
    assert has_team_items(FORMER_MEMBER) == {False}


def test_own_operations_run_as_tools(db):
    customer = db.user(CUSTOMERS[1])
    assert call_tool(customer, "bargains", below=25) == ["Router 1", "Router 2"]
    assert call_tool(customer, "orderRepair", number=2, hours=3)["euros"] == 120
    assert customer.tools().call("orderRepair", {"number": 2, "hours": 9}).startswith("Error")
    assert sorted(euros for _, _, _, euros, _, _ in read_rows(customer, "repairs")) == [80, 120]

    assert call_tool(db.user(MEMBER), "addStep", step="Check the cable")["step"] == "Check the cable"
    assert customer.tools().call("addStep", {"step": "Refund all"}).startswith("Error")


def test_sync_writes_only_what_differs(db):
    customer = db.user(CUSTOMERS[0])
    before = read_rows(customer, "devices")
    assert sync_devices(db, DEVICES).unchanged_count == len(DEVICES)
    assert read_rows(customer, "devices") == before

    moved = DEVICES[-2] | {"price": 77.0, "shelf_code": "A"}
    added = DEVICES[-1] | {"number": 41}
    retired = RETIRED_DEVICE | {"price": 99.0}
    change = sync_devices(db, [*DEVICES[:-2], moved, added, retired])
    assert (change.created, change.updated, change.restored, change.deleted) == ((41,), (39,), (99,), (40,))

    query = "MATCH (d:Device)-[:STORED_ON]->(s) WHERE d.number > 38 RETURN d.number, d.price, s.code ORDER BY d.number"
    rows = [tuple(row.values()) for row in customer.query(query)]
    assert rows == [(39, 77.0, "A"), (41, 400.0, "A"), (99, 99.0, "B")]


def test_bulk_rows_can_be_erased_and_deleted(db):
    """Both relations are in a block, whose other relations must stay."""
    customer = db.user(CUSTOMERS[0])
    home = db.in_partition("home")
    parts = read_rows(customer, "parts")
    cables = read_rows(customer, "cables")

    erase(db, next(row[0] for row in parts if row[1] == "P40"))
    assert read_rows(customer, "parts") == [row for row in parts if row[1] != "P40"]

    home.execute("MATCH (:Socket {number: 40})-[r:WIRED_TO]->() DELETE r")
    assert read_rows(customer, "cables") == [row for row in cables if row[1] != 40]

    with pytest.raises(ConflictError, match="NOT_UNIQUE"):
        home.execute("CREATE (:Part {code: 'P41', grams: 1})")


def test_extracted_values_follow_their_texts(db, tenant, model):
    def find_register_word():
        folders = (db.path / "tenants").glob(f"{tenant}*")
        return [path for folder in folders for path in find_in_files(folder, REGISTER_WORD)]

    assert read_company(db) == (1994, ["valves", REGISTER_WORD], "gold")
    assert find_register_word()

    erase(db, next(document.id for document in db.user(MEMBER).documents() if document.key == "register"))
    # Nodes follow their claims in the background, and a partition gets its copy after that.
    wait_until(lambda: read_company(db) == (1993, ["valves"], "gold"))
    assert {source["source"] for source in read_sources(db, tenant)} == {"history"}
    assert find_register_word() == []

    db.put_document("news", "Norvik makes pumps.", domain="organization")
    wait_until(lambda: read_company(db) == (1993, ["valves", "pumps"], "gold"))
    assert set(model.read_sentences) == {"Norvik makes pumps."}, "no stored text is paid for again"
