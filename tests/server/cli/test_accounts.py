"""The commands `memql accounts`, against a running server."""

import json
from collections.abc import Iterator
from pathlib import Path

import httpx
import pytest
from typer.testing import CliRunner, Result

from server.cli.main import app
from tests.harness.servers.server_process import ServerProcess
from tests.harness.waiting import MAX_SECONDS

PASSWORD = " correct horse battery "


@pytest.fixture
def server(tmp_path: Path) -> Iterator[ServerProcess]:
    process = ServerProcess(tmp_path / "data")
    process.start()
    yield process
    process.kill()


def run_accounts(data: Path, *words: object) -> Result:
    return CliRunner().invoke(app, ["accounts", *map(str, words), "--data", str(data)])


@pytest.mark.slow
def test_administrator_manages_accounts(server: ServerProcess, tmp_path: Path) -> None:
    """A password keeps its spaces, but not the line break of its file."""

    def run(*words: object) -> str:
        result = run_accounts(server.data, *words)
        assert result.exit_code == 0, result.output
        return result.stdout.strip()

    def post(action: str, **fields: str) -> int:
        return httpx.post(server.url.replace("graphql", f"auth/{action}"), json=fields, timeout=MAX_SECONDS).status_code

    (file := tmp_path / "password.txt").write_bytes(f"{PASSWORD}\r\n".encode("utf-16"))
    links = [run("invite", "ada", "--owner", "team").split("#invitation="), run("reset", "ada").split("#invitation=")]
    assert links[0][0] == server.url.removesuffix("graphql")
    assert [post("invitation", invitation=token) for _, token in links] == [401, 200]
    assert run("password", "ada", "--password-file", file) == "ada (user in default) is active"
    assert post("login", name="ada", password=PASSWORD) == 200
    assert run("disable", "ada") == "ada (user in default) is disabled"
    assert run("change", "ada", "--role", "reader") == "ada (reader in default) is disabled"
    assert [account["owners"] for account in json.loads(run("list", "--format", "json"))] == [["team"]]
    assert run("list", "--format", "csv").splitlines()[1].startswith("ada,ada,team,reader,disabled,")
    assert run("delete", "ada") == "ada (reader in default) is deleted"
    assert "has no account `ada`" in run_accounts(server.data, "enable", "ada").stderr


def test_password_comes_from_a_terminal_or_a_file(tmp_path: Path) -> None:
    (file := tmp_path / "two.txt").write_text("ada\ncorrect horse battery\n")
    for options, message in (
        ((), "there is no terminal"), (("--password", PASSWORD), "No such option"),
        (("--password-file", tmp_path / "missing"), "no such file"), (("--password-file", file), "several lines"),
    ):  # fmt: skip
        result = run_accounts(tmp_path, "create", "ada", *options)
        assert (result.exit_code != 0, message in result.stderr) == (True, True), result.output
