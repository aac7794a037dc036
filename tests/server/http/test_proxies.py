"""A server behind a real nginx: with the configuration of the manual, and with careless ones."""

import asyncio
import json
import re
import socket
import ssl
import time
from dataclasses import dataclass

import httpx
import pytest
from websockets.asyncio.client import connect

from server.auth.api_key_format import generate_key
from server.config.auth_settings import ADMIN_KEY
from tests.harness.repository import ROOT
from tests.harness.servers.certificates import Authority
from tests.harness.servers.free_ports import find_free_ports
from tests.harness.servers.nginx_process import requires_nginx, run_nginx
from tests.harness.servers.serve_command import run_server
from tests.harness.servers.server_process import PROTOCOL, Socket, wait_until_closed
from tests.harness.waiting import MAX_SECONDS

ME = {"query": "{ me { role } }"}
CHANGES = """subscription {
  memoryChanged { ... on SubscriptionStarted { cursor } ... on MemoryChanged { memory { text } } }
}"""
REMEMBER = "mutation ($text: String!) { remember(input: {text: $text}) { __typename } }"
UNKNOWN_KEY = {"authorization": f"Bearer {generate_key(bytes(42))[1]}"}


def read_example(language: str) -> str:
    return re.search(f"```{language}\n(.*?)```", (ROOT / "docs/guides/deploy.md").read_text("utf-8"), re.DOTALL)[1]


@dataclass
class Site:
    """A server with the settings of the manual. `url` is that of nginx, and `server_port` the server's own."""

    url: str
    server_port: int
    context: ssl.SSLContext
    key: dict[str, str]

    def connect(self, address: str = "127.0.0.1") -> httpx.AsyncClient:
        """Return a client whose connections come from this address of the loopback network."""
        transport = httpx.AsyncHTTPTransport(verify=self.context, local_address=address)
        return httpx.AsyncClient(transport=transport, base_url=self.url, timeout=MAX_SECONDS)


@pytest.fixture(scope="module")
def site(tmp_path_factory):
    directory, (port,) = tmp_path_factory.mktemp("site"), find_free_ports(1)
    authority = Authority(directory)
    certificate, key = authority.issue("nginx")
    (directory / "memql.toml").write_text(read_example("toml"))
    options = ["--config", str(directory / "memql.toml"), "--set", "auth.failed_attempts=2"]
    with run_server(directory / "data", *options, crash=True) as url:
        server_port, configuration = httpx.URL(url).port, read_example("nginx")
        for old, new in (
            (":8484", f":{server_port}"), ("listen 443", f"listen 127.0.0.1:{port}"),
            ("/etc/ssl/memql.pem", str(certificate)), ("/etc/ssl/memql.key", str(key)),
        ):  # fmt: skip
            assert old in configuration
            configuration = configuration.replace(old, new)
        headers = {"authorization": f"Bearer {(directory / 'data' / ADMIN_KEY).read_text().strip()}"}
        with run_nginx(directory, configuration, port):
            yield Site(
                f"https://127.0.0.1:{port}", server_port, ssl.create_default_context(cafile=authority.file), headers
            )


@pytest.fixture(scope="module")
def default_server_port(tmp_path_factory):
    """A server that knows of no proxy."""
    options = ["--set", "auth.failed_attempts=2", "--set", "requests.idle_seconds=5"]
    with run_server(tmp_path_factory.mktemp("default") / "data", *options, crash=True) as url:
        yield httpx.URL(url).port


@pytest.fixture
def careless_nginx(tmp_path, default_server_port, site):
    """The URL of an nginx that adds no forwarding headers. Paths begin with the server, and with what else is set."""
    (port,) = find_free_ports(1)
    extras = {
        "bare": "",
        "host": "proxy_set_header Host $host;",
        "upgrade": "proxy_set_header Upgrade $http_upgrade; proxy_set_header Connection upgrade;",
        "http11": "proxy_http_version 1.1;",
    }
    locations = "".join(
        f"location /{server}/{name}/ {{ proxy_pass http://127.0.0.1:{server_port}/; {extra} }}\n"
        for server, server_port in (("default", default_server_port), ("configured", site.server_port))
        for name, extra in extras.items()
    )
    with run_nginx(tmp_path, f"server {{ listen 127.0.0.1:{port};\n{locations}}}", port):
        yield f"http://127.0.0.1:{port}"


@requires_nginx
async def test_careless_proxy_makes_nobody_administrator(careless_nginx, default_server_port, site) -> None:
    """A server that knows of no proxy recognizes HTTP/1.0. One that does needs a key for any request."""
    async with httpx.AsyncClient(base_url=careless_nginx, headers={"host": "localhost"}, timeout=MAX_SECONDS) as http:
        for path, reason in (
            ("default/bare", "HTTP/1.0"), ("default/host", "HTTP/1.0"), ("configured/bare", "`hosts` is set"),
            ("configured/host", "`hosts` is set"), ("configured/http11", "`hosts` is set"),
        ):  # fmt: skip
            response = await http.post(f"/{path}/graphql", json=ME)
            assert (response.status_code, reason in response.text) == (401, True), path
            assert (await http.get(f"/{path}/graphql", params=ME)).status_code == 401
            assert (await http.get(f"/{path}/metrics")).status_code == 401
            assert (await http.get(f"/{path}/session")).json()["caller"] is None
            assert (await http.get(f"/{path}/readyz")).json().keys() == {"status", "version"}
        for url, headers in (("/configured/bare", site.key), (f"http://127.0.0.1:{default_server_port}", {})):
            response = await http.post(f"{url}/graphql", json=ME, headers=headers)
            assert response.json() == {"data": {"me": {"role": "ADMIN"}}}


@requires_nginx
async def test_websocket_by_http_1_0_needs_a_key(careless_nginx) -> None:
    """nginx passes a WebSocket on without `proxy_http_version 1.1`, too."""
    url = f"{careless_nginx.replace('http', 'ws')}/default/upgrade/graphql"
    async with connect(url, subprotocols=[PROTOCOL]) as connection:
        await Socket(connection).send({"type": "connection_init"})
        code, reason = await wait_until_closed(connection)
    assert (code, "HTTP/1.0" in reason) == (4403, True)


@requires_nginx
async def test_documented_proxy_passes_requests_and_sessions(site) -> None:
    """A body may be larger than nginx allows by default. The console's page is recognized, and its cookie secure."""
    async with site.connect() as http:
        assert (await http.post("/graphql", json=ME)).status_code == 401
        headers = site.key | {"host": "memql.example.org", "content-type": "application/json"}
        response = await http.post("/graphql", content=json.dumps(ME) + " " * 2_000_000, headers=headers)
        assert response.json() == {"data": {"me": {"role": "ADMIN"}}}
        assert (await http.post("/graphql", json=ME, headers=site.key | {"host": "other.example"})).status_code == 421
        page = {"origin": site.url, "sec-fetch-site": "same-origin"}
        response = await http.post("/session", headers=site.key | page)
        assert "; Secure" in response.headers["set-cookie"]
        session = {"authorization": response.json()["authorization"]}
        assert (await http.post("/graphql", json=ME, headers=session | page)).status_code == 200


@requires_nginx
async def test_documented_proxy_passes_subscriptions_at_once(site) -> None:
    """Over a WebSocket and as events, each message arrives while its stream is open."""
    url, events_headers = f"{site.url.replace('http', 'ws')}/graphql", site.key | {"accept": "text/event-stream"}
    async with (
        asyncio.timeout(MAX_SECONDS),
        site.connect() as http,
        connect(url, subprotocols=[PROTOCOL], ssl=site.context) as connection,
        http.stream("POST", "/graphql", json={"query": CHANGES}, headers=events_headers) as events,
    ):
        websocket = Socket(connection)
        messages = (json.loads(line[5:])["data"] async for line in events.aiter_lines() if line.startswith("data:"))
        await websocket.send({"type": "connection_init", "payload": site.key})
        assert (await websocket.next())["type"] == "connection_ack"
        await websocket.subscribe(CHANGES)
        assert (await websocket.data()).keys() == (await anext(messages))["memoryChanged"].keys() == {"cursor"}
        await http.post("/graphql", json={"query": REMEMBER, "variables": {"text": "tea"}}, headers=site.key)
        assert await websocket.data() == (await anext(messages))["memoryChanged"] == {"memory": {"text": "tea"}}


@requires_nginx
async def test_failed_attempts_count_for_the_real_client(site) -> None:
    """A client can neither evade the limit nor blame another one by sending the header itself."""
    async with site.connect("127.0.0.2") as guesser, site.connect("127.0.0.3") as other:
        statuses = [
            (await guesser.post("/graphql", json=ME, headers=UNKNOWN_KEY | {"x-forwarded-for": address})).status_code
            for address in ("127.0.0.3", "127.0.0.3", "192.0.2.1")
        ]
        assert statuses == [401, 401, 429]
        assert (await other.post("/graphql", json=ME, headers=UNKNOWN_KEY)).status_code == 401


@requires_nginx
async def test_forwarding_header_of_an_untrusted_peer_is_ignored(site, default_server_port) -> None:
    for port in (site.server_port, default_server_port):
        async with site.connect("127.0.0.4") as http:
            url = f"http://127.0.0.1:{port}/graphql"
            statuses = [
                (await http.post(url, json=ME, headers=UNKNOWN_KEY | {"x-forwarded-for": f"192.0.2.{n}"})).status_code
                for n in range(3)
            ]
        assert statuses == [401, 401, 429]


@requires_nginx
def test_idle_connections_stay_open_as_long_as_is_set(site, default_server_port) -> None:
    """By default that is longer than uvicorn's 5 seconds. The time also runs if a body arrives after its refusal."""
    with (
        socket.create_connection(("127.0.0.1", site.server_port), MAX_SECONDS) as lasting,
        socket.create_connection(("127.0.0.1", default_server_port), MAX_SECONDS) as short,
    ):
        probe = b"HEAD /livez HTTP/1.1\r\nhost: 10.1.2.3\r\n\r\n"
        lasting.sendall(probe)
        assert lasting.recv(4_096).startswith(b"HTTP/1.1 200")
        short.sendall(b"POST /graphql HTTP/1.1\r\nhost: localhost\r\nvia: proxy\r\ncontent-length: 2\r\n\r\n")
        assert short.recv(4_096).startswith(b"HTTP/1.1 401")
        time.sleep(0.5)
        short.sendall(b"{}")
        while short.recv(4_096):
            pass
        lasting.sendall(probe)
        assert lasting.recv(4_096).startswith(b"HTTP/1.1 200")
