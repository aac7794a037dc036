"""A partitioned tenant is backed up, restored, verified, rebuilt and recovered as one."""

import shutil
import threading
from contextlib import closing

import httpx
import pytest

from engine.database.backup.storage import open_storage
from engine.runtime.clock import SystemClock
from server.backup.continuous import ContinuousBackup
from server.cli.options import ExitCode
from tests.harness.clients.backup_commands import run, run_json
from tests.harness.files import find_in_files
from tests.harness.partitions import USERS, Shop, list_differing_copies
from tests.harness.servers.serve_command import run_server
from tests.harness.waiting import MAX_SECONDS
from tests.releases.release_files import execute_sql

pytestmark = pytest.mark.slow


@pytest.fixture
def shop(tmp_path):
    """A tenant with two partitions, a memory of the organization and one of each user."""
    shop = Shop(tmp_path / "data")
    shop.run("tenants", "create", "shop", "--partitions", "2")
    shop.remember("opens at nine")
    for user in USERS:
        shop.remember(f"{user} likes tea", user)
    return shop


def expect(*shared):
    return [sorted([*shared, f"{user} likes tea"]) for user in USERS]


def test_tenant_is_restored_whole_elsewhere_and_under_another_name(shop, tmp_path):
    place, other = tmp_path / "backup", Shop(tmp_path / "other")
    assert [row["tenant"] for row in shop.json("backup", place)] == ["shop"]
    assert other.json("restore", place, "--rehearse")[0]["items"] == 3
    assert [row["tenant"] for row in other.json("restore", place)] == ["shop"]
    other.json("restore", place, "--tenant", "shop", "--to", "copy")
    assert other.read_texts() == Shop(other.data, "copy").read_texts() == expect("opens at nine")
    other.remember("closes at six")
    assert other.read_texts() == expect("closes at six", "opens at nine")
    assert [row["verdict"] for row in other.json("verify")] == ["sound"] * 6
    assert other.run("rebuild", "texts", "--tenant", "shop").stdout.count("rebuilt texts") == 3


@pytest.mark.parametrize("is_backed_up_again", [False, True])
def test_erasures_outlast_a_restore_of_an_earlier_state(shop, tmp_path, is_backed_up_again):
    place = tmp_path / "backup"
    ids = [shop.remember("code Zorblat"), shop.remember("pin Zorblat", USERS[1])]
    shop.remember("closes at six")
    (row,) = shop.json("backup", place)
    shop.remember("is new")
    for id_, user in zip(ids, (None, USERS[1]), strict=True):
        shop.erase(id_, user)
    if is_backed_up_again:  # Then the backup alone must do.
        shop.json("backup", place)
        shop = Shop(tmp_path / "other")
    shop.json("restore", place, "--tenant", "shop", "--replace", "--as-of", row["position"])
    assert shop.read_texts() == expect("closes at six", "opens at nine")
    assert not find_in_files(shop.data, "Zorblat")
    assert [row["verdict"] for row in shop.json("verify")] == ["sound"] * 3


def test_partitions_end_with_an_older_backup_of_their_home_and_keep_their_erasures(shop, tmp_path):
    place, other = tmp_path / "backup", Shop(tmp_path / "other")
    id_ = shop.remember("code Zorblat")
    shop.json("backup", place)
    shutil.copytree(place / "tenants/shop", tmp_path / "home")
    shop.erase(id_)
    shop.json("backup", place)
    shutil.rmtree(place / "tenants/shop")
    shutil.move(tmp_path / "home", place / "tenants/shop")
    assert "older than that of some partitions" in other.run("restore", place).stderr
    assert other.read_texts() == expect("opens at nine")
    assert not find_in_files(other.data, "Zorblat")
    assert [row["verdict"] for row in other.json("verify")] == ["sound"] * 3


@pytest.mark.parametrize("problem", ["has no backup of partition 1", "belongs to another tenant"])
def test_nothing_is_restored_without_all_partitions(shop, tmp_path, problem):
    place, other = tmp_path / "backup", Shop(tmp_path / "other")
    shop.run("tenants", "create", "team", "--partitions", "2")
    shop.json("backup", place)
    shutil.rmtree(place / "tenants/shop.1")
    if "another" in problem:
        shutil.copytree(place / "tenants/team.1", place / "tenants/shop.1")
    result = run("restore", place, "--tenant", "shop", "--data", other.data)
    assert (result.exit_code, problem in " ".join(result.stderr.split())) == (ExitCode.FAILED, True)
    assert not list(other.data.glob("tenants/shop*"))


@pytest.mark.parametrize("processes", ["1", "2"])
def test_continuous_backup_of_a_running_server_replaces_its_tenant(shop, tmp_path, processes):
    place = tmp_path / "backup"
    rounds = ContinuousBackup(shop.data, open_storage(str(place)), SystemClock(), 60)
    with (
        run_server(shop.data, "--processes", processes) as url,
        closing(rounds),
        httpx.Client(timeout=MAX_SECONDS) as http,
    ):

        def write():
            for number in range(30):
                domain, user = ("ORGANIZATION", "local") if number % 3 == 2 else ("USER", USERS[number % 3])
                query = f'mutation {{ remember(input: {{text: "n{number}", domain: {domain}}}) {{ __typename }} }}'
                headers = {"x-memql-tenant": "shop", "x-memql-principal": user, "x-memql-end-user": "false"}
                http.post(url, json={"query": query}, headers=headers)

        (writer := threading.Thread(target=write)).start()
        assert rounds.run_round() == []
        assert [row["tenant"] for row in run_json("restore", place, "--data", tmp_path / "other")] == ["shop"]
        writer.join()
        assert rounds.run_round() == []
        texts = shop.read_texts()
        assert list(map(len, texts)) == [22, 22]
        shop.remember("is lost", USERS[0])
        shop.json("restore", place, "--replace")
        assert shop.read_texts() == texts
        shop.remember("zebra")
        assert shop.read_texts() == [[*each, "zebra"] for each in texts]
    assert not list_differing_copies(shop.data, "shop")
    assert not list_differing_copies(tmp_path / "other", "shop")


def test_partition_gets_its_copies_again_after_a_loss(shop):
    shop.remember("closes at six")
    execute_sql(shop.data / "tenants/shop.1/journal.db", "DELETE FROM records WHERE position = 4")
    assert run("verify", "--data", shop.data).exit_code == ExitCode.DAMAGE
    assert "shop.1 continues from position 3" in shop.run("recover", "--tenant", "shop", "--accept-loss").stdout
    assert shop.read_texts() == expect("closes at six", "opens at nine")
    shop.remember("is new")
    assert [row["verdict"] for row in shop.json("verify")] == ["sound"] * 3


def test_home_must_not_lose_what_its_partitions_have_copied(shop):
    execute_sql(shop.data / "tenants/shop/journal.db", "DELETE FROM records WHERE position = 2")
    result = run("recover", "--tenant", "shop", "--accept-loss", "--data", shop.data)
    assert (result.exit_code, "restore the whole tenant" in " ".join(result.stderr.split())) == (ExitCode.FAILED, True)
    assert not (shop.data / "tenants/shop/evidence").exists()


def test_verify_tells_a_partition_that_is_behind_from_one_that_differs_or_is_missing(shop, tmp_path):
    def read_verdicts():
        return run("verify", "--data", shop.data, "--format", "csv").stdout

    shutil.copytree(shop.data, fork := tmp_path / "fork")
    shop.remember("closes at six")
    for expected in ("sound", "differ from its home"):
        shutil.rmtree(shop.data / "tenants/shop.1")
        shutil.copytree(fork / "tenants/shop.1", shop.data / "tenants/shop.1")
        assert expected in read_verdicts().splitlines()[-1]
        Shop(fork).remember("closes at ten") if expected == "sound" else shutil.rmtree(shop.data / "tenants/shop.1")
    assert "it is missing" in read_verdicts()
    assert run("backup", tmp_path / "backup", "--data", shop.data).exit_code == ExitCode.FAILED
