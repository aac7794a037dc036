"""The command `memql doctor`."""

import asyncio
import json
from pathlib import Path

import pytest
from structlog.testing import capture_logs

from engine.model.catalog_commands import DeclareTypes
from engine.model.principal import Principal
from server.cli.options import ExitCode
from server.config.settings import Settings
from server.diagnosis.network import check_public_address, check_settings
from server.diagnosis.types import StoredErrorLog
from server.typedefs.parser import parse_typedefs
from tests.harness.clients.backup_commands import run
from tests.harness.clients.typed_api import TypedApi, codes
from tests.harness.embedding_api import serve_api, status_response
from tests.harness.servers.free_ports import find_free_ports
from tests.server.conftest import needs_owner


def diagnose(data: Path, *settings: str) -> dict[str, list[str]]:
    """Return the problems and warnings with their remedies, by check."""
    options = [word for setting in ("fact_extractor=rules", *settings) for word in ("--set", setting)]
    result = run("doctor", "--data", data, "--format", "json", *options)
    rows = [row for row in json.loads(result.stdout) if row["status"] != "ok"]
    assert all(row["remedy"] for row in rows)
    assert result.exit_code == (ExitCode.FAILED if any(row["status"] == "problem" for row in rows) else ExitCode.OK)
    findings: dict[str, list[str]] = {}
    for row in rows:
        # These depend on the machine.
        if row["message"] != "this runs as root" and row["check"] not in ("disk", "erasure"):
            findings.setdefault(row["check"], []).append(f"{row['status']}: {row['message']}: {row['remedy']}")
    return findings


@pytest.fixture
def data(tmp_path: Path) -> Path:
    assert run("query", "REMEMBER (:Memory {text: 'tea'})", "--data", tmp_path / "data").exit_code == ExitCode.OK
    return tmp_path / "data"


def test_remedies_end_the_findings(data: Path, tmp_path: Path) -> None:
    assert diagnose(data).keys() == {"access", "backups"}
    settings = "auth.local=false", f"backup.target={tmp_path / 'backup'}"
    assert "run `memql backup`" in diagnose(data, *settings)["backups"][0]
    assert run("backup", "--data", data, "--set", settings[1]).exit_code == ExitCode.OK
    assert diagnose(data, *settings) == {}
    assert diagnose(data, *settings, "backup.interval_minutes=1e-9")["backups"][0].startswith("problem")


async def test_stored_condition_without_an_owner_keeps_its_meaning_and_is_named(data: Path, open_server) -> None:
    text = """type Booking @node { room: Int }
        type Mutation {
            book: Int @cypher(statement: "REQUIRE NOT EXISTS { (:Booking) } ELSE 'no' CREATE (:Booking)") }"""
    async with open_server() as caller:
        with caller.tenants.use("default") as tenant:
            command = DeclareTypes(text=text, constraints=parse_typedefs(text).build_constraints())
            await tenant.write(command, Principal("local", admin=True))
            with capture_logs() as log:
                StoredErrorLog().notice_open(tenant)

        api = TypedApi(caller.http)
        await api.apply(text)
        for user in ("ida", "jon"):
            await api.acting_for(user).ask("mutation { book }")
        assert codes(await api.try_types(f"{text} type Room @node {{ number: Int }}")) == ["COMPUTED_FIELD"]

    (finding,) = (await asyncio.to_thread(diagnose, data))["types"]
    assert "`Mutation.book`: it decides by the absence" in finding
    assert [entry["problem"] in finding for entry in log] == [True]


def test_nothing_is_created(tmp_path: Path) -> None:
    assert "ok       settings: a server can start\n" in run("doctor", "--data", tmp_path / "data").stdout
    assert list(tmp_path.iterdir()) == []


def test_open_and_damaged_files_are_found(data: Path) -> None:
    for path in (data, data / "tenants", data / "tenants" / "default"):
        path.chmod(0o755)
    (data / "admin.key").touch()
    (data / "admin.key").chmod(0o644)
    (data / "tenants" / "default" / "journal.db").write_bytes(b"damage" * 1_000)
    findings = diagnose(data)
    assert [each.rpartition(": ")[2] for each in findings["permissions"]] == [
        f"chmod 700 {data}",
        f"chmod 600 {data}/admin.key",
    ]
    assert findings["tenants"][0].endswith("memql recover --tenant default")


@pytest.mark.slow
def test_damaged_keys_are_found_and_the_remedy_helps(data: Path, tmp_path: Path) -> None:
    assert run("keys", "create", "mine", "--principal", "ann", "--data", data).exit_code == ExitCode.OK
    assert run("backup", tmp_path / "backup", "--data", data).exit_code == ExitCode.OK
    assert "keys" not in diagnose(data)
    (data / "keys.db").write_bytes(b"damage" * 1_000)
    assert "restore a backup to an empty directory" in diagnose(data)["keys"][0]
    assert run("restore", tmp_path / "backup", "--data", tmp_path / "empty").exit_code == ExitCode.OK
    for file in data.glob("keys.*"):
        file.unlink()
    for file in (tmp_path / "empty").glob("keys.*"):
        file.rename(data / file.name)
    assert "keys" not in diagnose(data)
    assert "mine" in run("keys", "list", "--data", data).stdout


def test_unusable_settings_and_models_are_found(data: Path, tmp_path: Path) -> None:
    with serve_api(status_response(401)) as api:
        findings = diagnose(
            data, "host=0.0.0.0", "backup.target=backups", "embedder=minilm", f"embedding.minilm_directory={tmp_path}",
            "fact_extractor=auto", f"parser_directory={tmp_path}", "language_model=openai:m", f"llm.base_url={api.url}",
        )  # fmt: skip
    assert len(findings["settings"]) == 3
    assert "embedder install" in findings["embedder"][0]
    assert " setup`" in findings["parser"][0]
    assert "MEMQL_LLM_KEY" in findings["language model"][0]
    assert " setup`" in diagnose(data, "embedder=auto", f"embedding.minilm_directory={tmp_path}")["embedder"][0]


def test_invalid_default_tenant_is_found(tmp_path: Path) -> None:
    assert [finding.status for finding in check_settings(Settings(data=tmp_path, tenant="My Team"))] == ["problem"]


def test_missing_etcd_is_found(tmp_path: Path) -> None:
    (port,) = find_free_ports(1)
    findings = diagnose(tmp_path, f"cluster.etcd=127.0.0.1:{port}")
    assert "does not respond" in findings["etcd"][0]
    assert "cluster.archive" in findings["archive"][0]


@needs_owner
@pytest.mark.parametrize(("is_open", "status"), [(True, "problem"), (False, "ok")])
async def test_public_address_must_need_a_key(open_server, is_open: bool, status: str) -> None:
    async with open_server(auth={"local": is_open}) as caller, caller.listening() as url:
        findings = await asyncio.to_thread(lambda: list(check_public_address(url)))
    assert [finding.status for finding in findings] == [status, "ok"]
    assert "can't be reached" in next(check_public_address(url)).message


def test_malformed_host_name_is_a_finding(monkeypatch: pytest.MonkeyPatch) -> None:
    """A name with an empty label can't be encoded, so nothing is looked up or sent."""
    monkeypatch.setenv("no_proxy", "*")
    assert "can't be reached" in next(check_public_address("http://.localhost")).message
