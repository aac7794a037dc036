"""Access without a key is for a person at their own machine: which settings turn it off, and what the server says."""

import subprocess

import pytest
from typer.testing import CliRunner

from server.auth.local_access import find_key_requirement
from server.auth.startup import startup_problems
from server.cli.main import app
from server.config.auth_settings import Auth
from server.config.listener import trusted_proxy_networks
from server.config.settings import Settings, load_settings
from tests.harness.servers.forked_process import shared_fork_server
from tests.harness.waiting import MAX_SECONDS

NETWORK_SETTINGS = {
    "hosts": "memql.example.org",
    "base_path": "/memory/",
    "auth.plain_http": "true",
    "auth.trusted_proxies": "127.0.0.1",
    "auth.jwt.keys": "keys.json",
    "auth.origins": "http://localhost:3000,https://app.example.org",
    "tls.certificate": "server.pem",
    "cluster.url": "http://10.0.0.11:8484",
    "cluster.etcd": "127.0.0.1:2379,10.0.0.2:2379",
}


def load(directory, values, environment=None) -> Settings:
    flags = {f"--set {name}": value for name, value in values.items()}
    return load_settings(flags, environment or {}, directory).settings


@pytest.mark.parametrize(("name", "value"), NETWORK_SETTINGS.items())
def test_settings_for_others_turn_it_off(tmp_path, name, value) -> None:
    """Unless `auth.local` is written out, in any source."""
    assert find_key_requirement(load(tmp_path, {name: value})) == f"`{name}` is set"
    assert find_key_requirement(load(tmp_path, {name: value, "auth.local": "true"})) is None
    assert find_key_requirement(load(tmp_path, {name: value}, {"MEMQL_AUTH__LOCAL": "true"})) is None
    (tmp_path / "memql.toml").write_text("auth.local = true")
    assert find_key_requirement(load(tmp_path, {name: value})) is None


@pytest.mark.parametrize(
    "values",
    [{}, {"host": "::1"}, {"base_path": "/"}, {"auth.origins": "http://localhost:3000"}, {"auth.sessions": "5"},
     {"cluster.etcd": "127.0.0.1:2379,http://[::1]:2380", "cluster.url": "http://localhost:8484"}],
)  # fmt: skip
def test_settings_for_this_machine_leave_it_on(tmp_path, values) -> None:
    assert find_key_requirement(load(tmp_path, values)) is None


def test_it_cannot_be_turned_on_for_a_public_address(tmp_path) -> None:
    assert "`host`" in find_key_requirement(load(tmp_path, {"host": "0.0.0.0", "auth.local": "true"}))


def test_commands_without_a_server_still_need_no_key(tmp_path) -> None:
    """They read the same settings as the server."""
    arguments = ["tenants", "create", "team", "--data", str(tmp_path), "--set", "hosts=memql.example.org"]
    result = CliRunner().invoke(app, [*arguments, "--set", "embedder=none"])
    assert result.exit_code == 0, result.output


async def test_refusal_names_the_setting(open_server) -> None:
    """The console is told to ask for a key."""
    async with open_server(hosts="memql.example.org") as caller:
        (error,) = await caller.errors("{ position }")
        assert error["extensions"]["code"] == "UNAUTHENTICATED"
        assert error["message"].startswith("credentials are required, since `hosts` is set")
        assert (await caller.http.get("/session")).json()["caller"] is None


async def test_probes_may_use_any_host_name(open_server) -> None:
    """They learn no more than the status, even from this machine: a page of another site could send the same."""
    async with open_server(base_path="/memory", auth=Auth(local=True)) as caller:
        for prefix in ("", "/memory"):
            responses = [
                await caller.http.get(f"{prefix}/{path}", headers={"host": "10.1.2.3:8484"})
                for path in ("livez", "readyz", "metrics", "graphql", "session", "livez/../graphql")
            ]
            assert [response.status_code for response in responses] == [200, 200, 401, 421, 421, 421]
            assert responses[1].json().keys() == {"status", "version"}


@pytest.mark.parametrize("proxy", ["*", "proxy.example.org", "10.0.0.1/8", "127.0.0.1:80"])
def test_trusted_proxies_are_addresses_or_networks(proxy) -> None:
    (problem,) = startup_problems(Settings(auth=Auth(trusted_proxies=f"10.0.0.0/8, ::1, {proxy}")))
    assert (problem.place, f"`{proxy}`" in problem.message) == ("auth.trusted_proxies", True)


def test_trusted_proxies_are_recognized_by_a_listener_of_ipv6() -> None:
    assert trusted_proxy_networks("10.0.0.0/8,::1") == ["10.0.0.0/8", "::1/128", "::ffff:10.0.0.0/104"]


@pytest.mark.slow
@pytest.mark.parametrize(
    ("setting", "line"),
    [("hosts=", "requests from this machine need no key"), ("hosts=a.example", "requests need a key, since `hosts`")],
)
def test_start_says_whether_a_key_is_needed(tmp_path, setting, line) -> None:
    options = ["--port", "0", "--data", str(tmp_path), "--set", "embedder=none", "--set", setting]
    server = shared_fork_server().start("server.cli", "serve", *options, stdout=subprocess.PIPE)
    try:
        assert [server.stdout.readline() for _ in range(3)][-1].startswith(line)
    finally:
        server.kill()
        server.wait(MAX_SECONDS)
        server.stdout.close()
