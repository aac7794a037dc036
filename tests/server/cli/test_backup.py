"""The commands `memql backup` and `memql restore`, and the maintenance of tenants, while a server runs and without
one."""

import shutil
import threading
from pathlib import Path

import httpx
import pytest

from engine.database.backup.manifest import read_document
from engine.database.backup.storage import open_storage
from engine.runtime.clock import SystemClock
from server.auth.credential_database import KEYS_FILE, SECRET_FILE, CredentialDatabase
from server.auth.key_backup import SERVER_FOLDER
from server.cli.options import ExitCode
from tests.harness.clients.backup_commands import REMEMBER, read_texts, run, run_json
from tests.harness.servers.serve_command import run_server
from tests.harness.waiting import MAX_SECONDS


@pytest.mark.slow
def test_running_server_is_backed_up_and_restored(tmp_path: Path) -> None:
    data, place = tmp_path / "data", tmp_path / "backup"
    with run_server(data) as url, httpx.Client(timeout=MAX_SECONDS) as http:

        def remember(text: str, tenant: str = "default") -> None:
            body = {"query": REMEMBER, "variables": {"text": text}}
            response = http.post(url, json=body, headers={"x-memql-tenant": tenant}).json()
            assert response["data"]["remember"]["__typename"] == "RememberPayload", response

        assert run("tenants", "create", "team", "--data", data).stdout == "team is created\n"
        remember("tea", "team")
        key = run("keys", "create", "bot", "--principal", "local", "--data", data, "--tenant", "team").stdout.strip()
        remember("000")

        def remember_all() -> None:
            for number in range(1, 200):
                remember(f"{number:03}")

        writer = threading.Thread(target=remember_all)
        writer.start()
        backup = {row["tenant"]: row["position"] for row in run_json("backup", place, "--data", data)}
        writer.join()
        assert backup["team"] == 1
        query = "{ operations { backups { place position } } }"
        response = http.post(url, json={"query": query}, headers={"x-memql-tenant": "team"}).json()
        assert response["data"]["operations"]["backups"] == [{"place": str(place), "position": 1}]
        assert [row["verdict"] for row in run_json("verify", "--data", data)] == ["sound", "sound"]

        # Under another name, and in place of the tenant
        refusal = run("restore", place, "--data", data, "--tenant", "default")
        assert (refusal.exit_code, "TENANT_EXISTS" in refusal.stderr) == (ExitCode.FAILED, True)
        expected_texts = [f"{n:03}" for n in range(backup["default"])]
        for options in (("--to", "copy"), ("--replace",)):
            run_json("restore", place, "--data", data, "--tenant", "default", *options)
        assert read_texts(data, "copy") == read_texts(data, "default") == expected_texts
        remember("200")
        assert read_texts(data, "default") == [*expected_texts, "200"]

        assert "rebuilt texts" in run("rebuild", "texts", "--tenant", "team", "--data", data).stdout
        assert run("tenants", "delete", "copy", "--yes", "--data", data).stdout == "copy is deleted\n"
        assert [row["tenant"] for row in run_json("tenants", "list", "--data", data)] == ["default", "team"]
        run_json("backup", place, "--data", data)

    # On another machine, with the API keys
    other_data = tmp_path / "other"
    run_json("restore", place, "--data", other_data)
    assert read_texts(other_data, "default") == [*expected_texts, "200"]
    assert read_texts(other_data, "team", MEMQL_KEY=key) == ["tea"]


def create_data(data: Path, tenant: str = "team") -> Path:
    """Create a data directory with a key store and an unused tenant."""
    (data / "tenants" / tenant).mkdir(parents=True)
    database = CredentialDatabase(data, SystemClock())
    assert database.run(lambda _: None) is None
    database.close()
    return data


def test_backup_of_another_data_directory_leaves_keys_and_tenant_names(tmp_path: Path) -> None:
    """After the loss of its disk, a server with `backup.target` may start before anybody has restored it."""
    data, place = tmp_path / "data", tmp_path / "backup"
    run_json("backup", place, "--data", create_data(data))
    run_json("backup", place, "--data", data)
    document = read_document(open_storage(str(place)), SERVER_FOLDER)
    shutil.rmtree(data)
    result = run("backup", place, "--data", create_data(data, "default"))
    assert read_document(open_storage(str(place)), SERVER_FOLDER) == document
    assert (result.exit_code, "BACKUP_DIFFERS" in result.stderr) == (ExitCode.FAILED, True)
    shutil.rmtree(place / SERVER_FOLDER)
    run_json("backup", place, "--data", data)


def test_restore_to_an_empty_directory_needs_no_key(tmp_path: Path) -> None:
    """With `auth.local = false`, other commands still need one, and so does a restore once there are tenants."""
    place, options = tmp_path / "backup", ("--data", tmp_path / "new", "--set", "auth.local=false")
    run_json("backup", place, "--data", create_data(tmp_path / "data"))
    assert [row["tenant"] for row in run_json("restore", place, *options)] == ["team"]
    assert "UNAUTHENTICATED" in run("tenants", "list", *options).stderr
    assert "UNAUTHENTICATED" in run("restore", place, "--replace", *options).stderr


def test_restore_refuses_a_path_as_the_name_of_a_tenant(tmp_path: Path) -> None:
    run_json("backup", tmp_path / "backup", "--data", create_data(tmp_path / "data"))
    result = run("restore", tmp_path / "backup", "--rehearse", "--tenant", "../server", "--data", tmp_path / "data")
    assert (result.exit_code, "BAD_TENANT" in result.stderr) == (ExitCode.FAILED, True)


def test_restore_says_that_it_leaves_existing_keys(tmp_path: Path) -> None:
    """One start of a server is enough for a data directory to have some."""
    run_json("backup", tmp_path / "backup", "--data", create_data(tmp_path / "data"))
    result = run("restore", tmp_path / "backup", "--data", create_data(tmp_path / "new", "default"))
    assert (result.exit_code, "accounts of the backup were not restored" in result.stderr) == (ExitCode.OK, True)


def test_unusable_key_files_are_reported(tmp_path: Path) -> None:
    data, place = create_data(tmp_path / "data"), tmp_path / "backup"
    run_json("backup", place, "--data", data)
    assert "DATA_UNUSABLE" in run("restore", place, "--data", data / KEYS_FILE / "new").stderr
    (data / SECRET_FILE).unlink()
    assert "KEYS_UNREADABLE" in run("backup", place, "--data", data).stderr
    (data / KEYS_FILE).write_bytes(b"damage" * 1_000)
    assert "KEYS_UNREADABLE" in run("backup", place, "--data", data).stderr


def test_backup_leaves_files_of_other_programs(tmp_path: Path) -> None:
    data, place = create_data(tmp_path / "data"), tmp_path / "backup"
    run_json("backup", place, "--data", data)
    (foreign_file := place / "tenants" / "team" / ".DS_Store").touch()
    run_json("backup", place, "--data", data)
    assert sorted(foreign_file.parent.iterdir()) == [foreign_file, foreign_file.with_name("00000002.manifest")]
