"""Authentication: API keys, trust in local callers, requests from pages of other origins, and guessing of keys."""

import sqlite3
from collections.abc import Callable, Iterator
from contextlib import closing
from pathlib import Path
from typing import Any

import pytest
from graphql import OperationDefinitionNode, build_schema, parse
from starlette.datastructures import Headers
from typer.testing import CliRunner

from engine.runtime.clock import SystemClock
from memql.errors import Refusal
from server.auth import api_key_format
from server.auth.api_keys import KeyRequest, KeyStore, NewKey
from server.auth.attempt_limiter import WINDOW_SECONDS, AttemptCounter, peer_network
from server.auth.credential_database import KEYS_FILE, SECRET_FILE, CredentialDatabase
from server.auth.identity import ROLES, Identity, PrincipalKind, Role, Scope, make_principal
from server.auth.origins import is_forwarded, is_origin_allowed
from server.auth.startup import ensure_admin_key, open_key_store, startup_problems
from server.cli.main import app
from server.cluster.credentials import SharedCredentials
from server.cluster.keys import ClusterKeys
from server.config.auth_settings import ADMIN_KEY, Auth, Tls
from server.config.settings import Settings
from server.graphql.policy.permissions import check_scopes, required_scopes
from tests.cluster.etcd_twin import EtcdTwin
from tests.harness.fake_clock import ManualClock
from tests.harness.machine_speed import limit_time
from tests.harness.servers.server_process import connect_websocket

DAY = 86_400_000_000


@pytest.fixture
def clock() -> ManualClock:
    return ManualClock()


@pytest.fixture(params=["alone", "cluster"])
def store(request: pytest.FixtureRequest, tmp_path: Path, clock: ManualClock) -> Iterator[KeyStore]:
    database = CredentialDatabase(tmp_path, clock)
    if request.param == "cluster":
        database = SharedCredentials(tmp_path, clock, EtcdTwin(clock.monotonic), ClusterKeys("test"))
    with closing(KeyStore(database, clock, cache_size=2, max_keys=3)) as key_store:
        yield key_store


def create_key(store: KeyStore, name: str = "bot", tenant: str = "default", **options: Any) -> NewKey:
    request = KeyRequest(name, tenant, "bot", Role.MEMBER, ROLES[Role.MEMBER], created_by="root", **options)
    new_key = store.create(request)
    assert isinstance(new_key, NewKey), new_key
    return new_key


def bearer(key: str) -> dict[str, str]:
    return {"authorization": f"Bearer {key}"}


# The format of a key, and what is stored of it


def test_mistyped_key_is_recognized() -> None:
    """The checksum detects a change of any single character, before the key is looked up."""
    id_, key = api_key_format.generate_key(bytes(range(42)))
    assert api_key_format.parse_key_id(key) == id_
    for index in range(3, len(key)):
        replacement = "a" if key[index] != "a" else "b"
        assert api_key_format.parse_key_id(key[:index] + replacement + key[index + 1 :]) is None, index
    assert api_key_format.parse_key_id(key + "a") is None


def test_key_is_not_stored(store: KeyStore, tmp_path: Path) -> None:
    """Neither the key nor its secret part is in a file, and only the owner of the directory may read the files."""
    new_key = create_key(store)
    store.close()
    for file in (KEYS_FILE, SECRET_FILE):
        content = (tmp_path / file).read_bytes()
        assert new_key.text.encode() not in content
        assert new_key.text.rpartition("_")[2][:52].encode() not in content
        assert (tmp_path / file).stat().st_mode & 0o777 == 0o600


def test_key_is_found_and_then_cached(store: KeyStore, clock: ManualClock) -> None:
    """Another key with the same ID is not accepted."""
    new_key = create_key(store, owners=frozenset({"ada"}), kind=PrincipalKind.AGENT, expires_at=clock.time + DAY)
    assert store.get_cached(new_key.text) is None
    assert store.find(new_key.text) == new_key.key == store.get_cached(new_key.text)
    _, forged = api_key_format.generate_key(bytes(42))
    assert store.find(forged) is None
    identity = new_key.key.identity
    assert (identity.principal.id, identity.principal.owners, identity.principal.admin) == (
        "bot",
        frozenset({"ada"}),
        False,
    )
    assert (identity.tenant, identity.expires_at, identity.kind) == ("default", clock.time + DAY, PrincipalKind.AGENT)


def test_key_cache_is_bounded(store: KeyStore) -> None:
    """The cache has room for two keys here; the others are still found."""
    keys = [create_key(store, str(n)) for n in range(3)]
    assert [store.find(new_key.text) for new_key in keys] == [new_key.key for new_key in keys]
    assert [store.get_cached(new_key.text) is None for new_key in keys] == [True, False, False]


def test_revoked_key_is_removed_from_cache(store: KeyStore, clock: ManualClock) -> None:
    """A second revocation has no effect. An administrator of another tenant can't revoke the key."""
    new_key = create_key(store)
    store.find(new_key.text)
    assert isinstance(store.revoke(new_key.key.id, "other"), Refusal)
    store.revoke(new_key.key.id, "default")
    clock.time += DAY
    second_result = store.revoke(new_key.key.id, None)
    assert not isinstance(second_result, Refusal)
    assert second_result.revoked_at == clock.time - DAY
    assert store.get_cached(new_key.text) is None
    key = store.find(new_key.text)
    assert key
    assert not isinstance(key, Refusal)
    assert "revoked" in key.end_reason(clock.time)


def test_rotated_key_stays_valid_for_overlap(store: KeyStore, clock: ManualClock) -> None:
    """The new key has the same rights and the same lifetime as the old one."""
    old_key = create_key(store, owners=frozenset({"ada"}), expires_at=clock.time + 10 * DAY)
    clock.time += 4 * DAY
    new_key = store.rotate(old_key.key.id, "default", created_by="root", overlap=DAY)
    assert isinstance(new_key, NewKey)
    assert (new_key.key.owners, new_key.key.replaces, new_key.key.expires_at) == (
        old_key.key.owners, old_key.key.id, clock.time + 10 * DAY,
    )  # fmt: skip
    key = store.find(old_key.text)
    assert key
    assert not isinstance(key, Refusal)
    assert (key.end_reason(clock.time), "expired" in key.end_reason(clock.time + DAY)) == ("", True)
    assert isinstance(store.rotate(old_key.key.id, "other", created_by="root", overlap=0), Refusal)
    clock.time += DAY
    refusal = store.rotate(old_key.key.id, "default", created_by="root", overlap=0)
    assert isinstance(refusal, Refusal)
    assert refusal.problems[0].code == "KEY_ENDED"


def test_number_of_valid_keys_is_limited(store: KeyStore) -> None:
    """The limit applies to each tenant, and revoked keys don't count."""
    first, _, _ = [create_key(store) for _ in range(3)]
    refusal = store.create(KeyRequest("x", "default", "bot", Role.READER, ROLES[Role.READER], created_by="root"))
    assert isinstance(refusal, Refusal)
    assert refusal.problems[0].code == "LIMIT_EXCEEDED"
    assert "`auth.keys` allows (3)" in refusal.problems[0].message
    store.revoke(first.key.id, "default")
    create_key(store)
    create_key(store, tenant="other")


def test_last_use_is_written_when_flushed(store: KeyStore, clock: ManualClock, tmp_path: Path) -> None:
    """The list of keys shows it at once."""
    new_key = create_key(store)
    assert not store.record_use(new_key.key)
    (key,) = store.list_keys("default")  # type: ignore[misc]
    assert key.used_at == clock.time
    assert _stored_use_times(tmp_path) == [None]
    store.flush_usage()
    assert _stored_use_times(tmp_path) == [clock.time]


def _stored_use_times(folder: Path) -> list[int | None]:
    with closing(sqlite3.connect(folder / KEYS_FILE)) as db:
        return [used_at for (used_at,) in db.execute("SELECT used_at FROM keys")]


def test_replaced_secret_file_is_reported(store: KeyStore, tmp_path: Path, clock: ManualClock) -> None:
    """Otherwise every key would be refused as unknown."""
    new_key = create_key(store)
    store.close()
    (tmp_path / SECRET_FILE).write_bytes(bytes(32))
    with closing(KeyStore(CredentialDatabase(tmp_path, clock), clock, cache_size=2, max_keys=3)) as other_store:
        refusal = other_store.find(new_key.text)
    assert isinstance(refusal, Refusal)
    assert refusal.problems[0].code == "KEYS_UNREADABLE"


def test_admin_key_is_created_once(store: KeyStore, tmp_path: Path) -> None:
    """It is valid for every tenant, and only the owner may read its file. If it was revoked, a new one replaces it."""
    path = ensure_admin_key(tmp_path, store)
    assert path == tmp_path / ADMIN_KEY == ensure_admin_key(tmp_path, store)
    assert path.stat().st_mode & 0o777 == 0o600
    key = store.find(path.read_text("ascii").strip())
    assert key
    assert not isinstance(key, Refusal)
    assert (key.tenant, key.identity.principal.admin, key.identity.principal.id) == (None, True, "local")
    store.revoke(key.id, None)
    old_text = path.read_text("ascii")
    assert ensure_admin_key(tmp_path, store) == path
    assert path.read_text("ascii") != old_text


# Over HTTP


async def _request_key(caller: Any, **options: Any) -> str:
    document = "mutation ($input: CreateKeyInput!) { k: createKey(input: $input) { ... on KeyPayload { secret } } }"
    data = await caller.ask(document, None, input={"name": "bot", "principal": "bot", "role": "MEMBER", **options})
    secret: str = data["k"]["secret"]
    return secret


async def _status_and_code(caller: Any, query: str = "{ position }", **headers: str) -> tuple[int, str]:
    """Send a query; return the HTTP status and the code of the first error, or an empty text."""
    response = await caller.http.post("/graphql", json={"query": query}, headers=headers)
    errors = response.json().get("errors")
    return response.status_code, errors[0]["extensions"]["code"] if errors else ""


async def test_local_caller_with_key_has_rights_of_key(caller: Any) -> None:
    """A local caller without credentials is an administrator; one with invalid credentials is refused."""
    document = "{ me { principal role scopes tenant owners kind expiresAt } }"
    assert (await caller.ask(document))["me"]["role"] == "ADMIN"
    key = await _request_key(caller, owners=["ada"])
    response = await caller.http.post("/graphql", json={"query": document}, headers=bearer(key))
    assert response.json()["data"]["me"] == {
        "principal": "bot", "role": "MEMBER", "scopes": ["READ", "PROPOSE", "WRITE"], "tenant": "default",
        "owners": ["ada"], "kind": "AGENT", "expiresAt": None,
    }  # fmt: skip
    for credentials in (f"Bearer {key[:-1]}", "Bearer nonsense", "Bearer", "Basic YTpi", "", "Bearer mk_a_b"):
        assert await _status_and_code(caller, authorization=credentials) == (401, "UNAUTHENTICATED"), credentials
    response = await caller.http.post("/graphql", json={"query": "{ position }"}, headers={"authorization": "Bearer x"})
    assert response.headers["www-authenticate"] == "Bearer"
    assert "memql keys create" in response.json()["errors"][0]["message"]


async def test_revoked_key_is_refused_at_once(caller: Any) -> None:
    """The list of keys shows when the key was revoked and last used."""
    key = await _request_key(caller)
    await caller.do("remember", text="tea")
    assert (await _status_and_code(caller, **bearer(key)))[0] == 200
    await caller.ask('mutation { revokeKey(input: {id: "%s"}) { __typename } }' % api_key_format.parse_key_id(key))  # noqa: UP031
    assert await _status_and_code(caller, **bearer(key)) == (401, "UNAUTHENTICATED")
    (key_entry,) = (await caller.ask("{ keys { id revokedAt usedAt } }"))["keys"]
    assert key_entry["revokedAt"]
    assert key_entry["usedAt"]


async def test_proxies_and_foreign_pages_need_key(caller: Any) -> None:
    """Their connections come from this machine, but the actual callers may be elsewhere."""
    await caller.do("remember", text="tea")
    for headers in (
        {"x-forwarded-for": "203.0.113.7"}, {"forwarded": "for=203.0.113.7"}, {"via": "1.1 proxy"},
        {"x-forwarded-proto": "https"}, {"x-real-ip": "203.0.113.7"}, {"sec-fetch-site": "cross-site"},
        {"sec-fetch-site": "same-site"},
    ):  # fmt: skip
        assert await _status_and_code(caller, **headers) == (401, "UNAUTHENTICATED"), headers
    key = await _request_key(caller)
    assert await _status_and_code(caller, **bearer(key), **{"x-forwarded-for": "203.0.113.7"}) == (200, "")
    assert await _status_and_code(caller, origin="http://localhost") == (200, "")
    for origin in ("http://localhost:3000", "https://evil.example", "null"):
        assert await _status_and_code(caller, origin=origin) == (403, "WRONG_ORIGIN"), origin
        assert await _status_and_code(caller, origin=origin, **bearer(key)) == (403, "WRONG_ORIGIN"), origin


async def test_local_callers_need_key_if_configured(open_server: Callable[..., Any]) -> None:
    """Then the health check shows no tenant names either."""
    async with open_server(auth=Auth(local=False)) as caller:
        assert await _status_and_code(caller) == (401, "UNAUTHENTICATED")
        health = (await caller.http.get("/readyz")).json()
    assert health.keys() == {"status", "version"}


async def test_page_of_allowed_origin_needs_key(open_server: Callable[..., Any]) -> None:
    """The CORS preflight lists the headers that the page may send."""
    page = "https://console.example"
    async with open_server(auth=Auth(origins=page, local=True)) as caller:
        await caller.do("remember", text="tea")
        preflight = {"origin": page, "access-control-request-method": "POST"}
        preflight |= {"access-control-request-headers": "authorization,content-type,x-memql-tenant"}
        response = await caller.http.options("/graphql", headers=preflight)
        assert (response.status_code, response.headers["access-control-allow-origin"]) == (200, page)
        assert "access-control-allow-credentials" not in response.headers
        assert await _status_and_code(caller, origin=page) == (401, "UNAUTHENTICATED")
        assert await _status_and_code(caller, origin=page, **bearer(await _request_key(caller))) == (200, "")
        token = {"authorization": f"Bearer {await _request_key(caller)}"}
        async with caller.listening() as url, connect_websocket(url, token, {"origin": page}) as socket:
            await socket.subscribe("{ me { role } }")
            assert (await socket.data())["role"] == "MEMBER"
        response = await caller.http.options("/graphql", headers=preflight | {"origin": "https://evil.example"})
        assert "access-control-allow-origin" not in response.headers


async def test_failed_attempts_are_limited(open_server: Callable[..., Any]) -> None:
    """The response says when to retry. Recently verified keys are still accepted, because many callers may share an
    address."""
    async with open_server(auth=Auth(failed_attempts=3)) as caller:
        await caller.do("remember", text="tea")
        recent_key, unused_key = await _request_key(caller), await _request_key(caller)
        assert await _status_and_code(caller, **bearer(recent_key)) == (200, "")
        codes = [
            await _status_and_code(caller, **bearer(api_key_format.generate_key(bytes(41) + bytes([number]))[1]))
            for number in range(4)
        ]
        assert codes == [(401, "UNAUTHENTICATED")] * 3 + [(429, "TOO_MANY_ATTEMPTS")]
        response = await caller.http.post("/graphql", json={"query": "{ position }"}, headers=bearer("x"))
        assert 0 < int(response.headers["retry-after"]) <= WINDOW_SECONDS
        assert await _status_and_code(caller, **bearer(recent_key)) == (200, "")
        assert await _status_and_code(caller, **bearer(unused_key)) == (429, "TOO_MANY_ATTEMPTS")


async def test_revoked_key_is_no_failed_attempt(open_server: Callable[..., Any]) -> None:
    """An agent that still sends its old key must not lock out the others with its address."""
    async with open_server(auth=Auth(failed_attempts=2)) as caller:
        await caller.do("remember", text="tea")
        old_key, unused_key = await _request_key(caller), await _request_key(caller)
        revocation = "mutation ($id: ID!) { revokeKey(input: {id: $id}) { __typename } }"
        await caller.ask(revocation, id=api_key_format.parse_key_id(old_key))
        assert [(await _status_and_code(caller, **bearer(old_key)))[0] for _ in range(4)] == [401] * 4
        assert await _status_and_code(caller, **bearer(unused_key)) == (200, "")


def test_clients_of_ipv4_are_separate_peers_of_a_listener_of_ipv6() -> None:
    assert [peer_network(f"::ffff:192.0.2.{number}") for number in (1, 2)] == ["192.0.2.1", "192.0.2.2"]


def test_failed_attempts_are_counted_by_network() -> None:
    """All addresses of an IPv6 network are one peer. Counts expire, and the oldest are evicted first."""
    counter = AttemptCounter(max_attempts=2, max_keys=2)
    for number in range(2):
        counter.add_attempt(peer_network(f"2001:db8::{number}"), 0.0)
    assert counter.retry_after(peer_network("2001:db8::ffff"), 10.0) == WINDOW_SECONDS - 10
    assert counter.retry_after(peer_network("2001:db8:0:1::"), 10.0) == 0
    assert counter.retry_after(peer_network("2001:db8::"), WINDOW_SECONDS + 1.0) == 0
    for peer in ("192.0.2.1", "192.0.2.2"):
        counter.add_attempt(peer_network(peer), 20.0)
    assert counter.retry_after(peer_network("2001:db8::ffff"), 21.0) == 0


async def test_requests_per_key_are_limited(open_server: Callable[..., Any]) -> None:
    """Each key has its own limit. Local callers without a key have none."""
    async with open_server(auth=Auth(requests_per_minute=3)) as caller:
        await caller.do("remember", text="tea")
        first_key, second_key = await _request_key(caller), await _request_key(caller)
        assert [(await _status_and_code(caller, **bearer(first_key)))[0] for _ in range(5)] == [200, 200, 200, 429, 429]
        assert await _status_and_code(caller, **bearer(first_key)) == (429, "TOO_MANY_REQUESTS")
        assert await _status_and_code(caller, **bearer(second_key)) == (200, "")
        assert [(await _status_and_code(caller))[0] for _ in range(5)] == [200] * 5


@pytest.mark.parametrize(
    ("origin", "host", "is_allowed"),
    [
        ("http://localhost:8484", "localhost:8484", True),
        ("https://memql.example", "memql.example", True),
        ("https://memql.example", "memql.example:443", True),
        ("http://[::1]:8484", "[::1]:8484", True),
        ("http://localhost:3000", "localhost:8484", False),
        ("https://evil.example", "memql.example", False),
        ("null", "localhost:8484", False),
        ("http://localhost:x", "localhost:8484", False),
        ("https://console.example", "memql.example", True),
        ("https://console.example.evil", "memql.example", False),
    ],
)
def test_origins_of_pages_are_checked(origin: str, host: str, is_allowed: bool) -> None:
    """Pages of the server itself and of the configured origins are allowed. WebSocket handshakes have the same
    check."""
    assert is_origin_allowed(Headers({"origin": origin, "host": host}), {"https://console.example"}) is is_allowed
    assert is_origin_allowed(Headers({"host": host}), ())
    assert not is_forwarded(Headers({"host": host}))


async def test_cached_key_is_verified_quickly(caller: Any, tmp_path: Path) -> None:
    """A thousand verifications take well under a tenth of a second, and read no file."""
    key = await _request_key(caller)
    await _status_and_code(caller, **bearer(key))
    with closing(open_key_store(Settings(data=tmp_path / "data"), SystemClock())) as store:
        store.find(key)
        (tmp_path / "data" / KEYS_FILE).rename(tmp_path / "moved")
        with limit_time(0.1):
            assert all(store.get_cached(key) for _ in range(1_000))


# Checks at startup


def test_public_server_needs_host_names_and_tls(tmp_path: Path) -> None:
    """All problems are reported together. `auth.plain_http` says that a proxy provides TLS."""
    codes = [each.code for each in startup_problems(Settings(host="0.0.0.0"))]
    assert codes == ["PLAIN_HTTP", "HOSTS_MISSING"]
    proxied = Settings(host="0.0.0.0", hosts="memql.example", auth=Auth(plain_http=True))
    assert startup_problems(proxied) == []
    assert startup_problems(Settings(host="192.0.2.1", auth=Auth(plain_http=True))) == []
    assert startup_problems(Settings()) == []
    without_key = Settings(tls=Tls(certificate=tmp_path / "cert.pem"))
    assert [each.place for each in startup_problems(without_key)] == ["tls.key"]
    missing_files = Settings(tls=Tls(certificate=tmp_path / "cert.pem", key=tmp_path / "key.pem"))
    assert [each.code for each in startup_problems(missing_files)] == ["TLS_UNUSABLE"]
    (problem,) = startup_problems(Settings(auth=Auth(origins="https://a.example, console.example/x")))
    assert problem.place == "auth.origins"


async def test_public_server_accepts_only_its_host_names(open_server: Callable[..., Any]) -> None:
    """Local callers need a key too."""
    async with open_server(host="0.0.0.0", hosts="memql.example", auth=Auth(plain_http=True)) as caller:
        assert await _status_and_code(caller, host="evil.example") == (421, "WRONG_HOST")
        assert await _status_and_code(caller, host="memql.example:8484") == (401, "UNAUTHENTICATED")
        assert await _status_and_code(caller) == (401, "UNAUTHENTICATED")


# Commands


def run(*arguments: str | Path, **environment: str) -> Any:
    return CliRunner(env=environment).invoke(app, [str(word) for word in arguments])


@pytest.mark.slow
def test_keys_are_managed_by_commands(tmp_path: Path) -> None:
    """The commands work without a running server, and print only the key on standard output."""
    options = ("--data", tmp_path, "--tenant", "team")
    assert "memql tenants create team" in run("keys", "create", "bot", "--principal", "bot", *options).stderr
    assert run("tenants", "create", "team", "--data", tmp_path).exit_code == 0
    result = run("keys", "create", "support bot", "--principal", "bot", "--owner", "ada", "--days", "7", *options)
    assert result.exit_code == 0, result.output
    id_ = api_key_format.parse_key_id(result.stdout.strip())
    assert id_
    rotation = run("keys", "rotate", id_, "--hours", "0", *options)
    assert api_key_format.parse_key_id(rotation.stdout.strip()), rotation.output
    assert f"{id_} (support bot) is revoked" in run("keys", "revoke", id_, *options).stdout
    key_list = run("keys", "list", *options).stdout
    assert key_list.count("support bot") == 2
    assert run("keys", "list", "--data", tmp_path, "--tenant", "other", "--format", "json").stdout.strip() == "[]"
    unknown_key = run("keys", "revoke", "aaaa", *options)
    assert (unknown_key.exit_code, "NOT_FOUND" in unknown_key.stderr, "`aaaa`" in unknown_key.stderr) == (1, True, True)
    excess_scope = run("keys", "create", "x", "--principal", "bot", "--role", "reader", "--scope", "write", *options)
    assert "INVALID_VALUE at scopes" in excess_scope.stderr
    assert "`write`" in excess_scope.stderr
    assert run("keys", "create", "x", "--principal", "memql:worker", *options).exit_code == 1


def test_commands_have_rights_of_their_key(tmp_path: Path) -> None:
    """This holds for local commands too."""
    key = run("keys", "create", "r", "--principal", "r", "--role", "reader", "--data", tmp_path).stdout.strip()
    result = run("keys", "list", "--data", tmp_path, MEMQL_KEY=key)
    assert (result.exit_code, "FORBIDDEN at keys:" in result.stderr, "`admin`" in result.stderr) == (1, True, True)
    file = tmp_path / "a.key"
    file.write_text(f"{key}\n")
    result = run("keys", "list", "--data", tmp_path, "--set", f"key_file={file}")
    assert "FORBIDDEN at keys:" in result.stderr


@pytest.mark.slow
def test_keys_are_deleted_with_their_tenant(tmp_path: Path) -> None:
    """A key of the deleted tenant gives no access to a later tenant of the same name."""
    options = ("--data", tmp_path, "--tenant", "team")
    assert run("tenants", "create", "team", "--data", tmp_path).exit_code == 0
    key = run("keys", "create", "x", "--principal", "bot", *options).stdout.strip()
    first_write = run("query", "REMEMBER (m:Memory {text: 'tea'})", *options, MEMQL_KEY=key)
    assert first_write.exit_code == 0, first_write.output
    assert run("tenants", "delete", "team", "--yes", "--data", tmp_path).exit_code == 0
    assert run("tenants", "create", "team", "--data", tmp_path).exit_code == 0
    second_write = run("query", "REMEMBER (m:Memory {text: 'tea'})", *options, MEMQL_KEY=key)
    assert "UNAUTHENTICATED" in second_write.stderr


# Scopes


def test_field_without_scope_requires_admin() -> None:
    """This is the default for fields without `@requires`."""
    schema, document = build_schema("type Query { unlistedField: Int }"), parse("{ unlistedField }")
    (operation,) = document.definitions
    assert isinstance(operation, OperationDefinitionNode)
    for role in Role:
        identity = Identity(make_principal("x", frozenset(), ROLES[role], role), ROLES[role])
        assert (check_scopes(required_scopes(schema, document, operation), identity) is None) is (role is Role.ADMIN)


async def test_key_can_have_fewer_scopes_than_its_role(caller: Any) -> None:
    """A mutation with a read-only key is refused before anything is written."""
    key = await _request_key(caller, scopes=["READ"])
    mutation = 'mutation { remember(input: {text: "tea"}) { __typename } }'
    response = await caller.http.post("/graphql", json={"query": mutation}, headers=bearer(key))
    (error,) = response.json()["errors"]
    assert (error["extensions"]["code"], error["extensions"]["scope"]) == ("FORBIDDEN", "write")
    assert "`remember`" in error["message"]
    assert "`write`" in error["message"]
    headers = {**bearer(key), "accept": "application/graphql-response+json"}
    assert (await caller.http.post("/graphql", json={"query": mutation}, headers=headers)).status_code == 403
    assert await caller.ask("{ position }") == {"position": 0}
    assert Scope.WRITE not in ROLES[Role.READER]


@pytest.mark.parametrize(
    "document",
    [
        "query ($no: Boolean = false) { position keys @include(if: $no) { id } }",
        "{ ...all } fragment all on Query { position ...more } fragment more on Query { k: keys { id } }",
        "{ ... on Query { ... { keys { id } } } }",
    ],
)
async def test_scopes_hold_for_every_form_of_query(caller: Any, document: str) -> None:
    """Fragments, aliases, and fields that a variable excludes are all checked."""
    key = await _request_key(caller)
    assert (await _status_and_code(caller, document, **bearer(key)))[1] == "FORBIDDEN"
    for request in (
        {"query": "query a { position } query b { keys { id } }", "operationName": "b"},
        {"query": "{ keys { id } }", "operationName": ""},
        {"query": "{ keys { id } }", "operationName": None},
    ):
        response = await caller.http.post("/graphql", json=request, headers=bearer(key))
        assert response.json()["errors"][0]["extensions"]["code"] in ("FORBIDDEN", "BAD_REQUEST"), request
        response = await caller.http.get("/graphql", params=request, headers=bearer(key))
        assert "errors" in response.json()


async def test_only_curators_erase_items_of_others(caller: Any) -> None:
    """A member can erase its own items and those of its owners."""
    member, curator = (
        await _request_key(caller, owners=["ada"]),
        await _request_key(caller, role="CURATOR", principal="cora"),
    )
    result = "{ __typename ... on Error { problems { code } } }"
    mutation = f"mutation ($id: ID!) {{ e: erase(input: {{selection: {{ids: [$id]}}}}) {result} }}"

    async def erase_item(key: str, id_: str) -> Any:
        body = {"query": mutation, "variables": {"id": id_}}
        return (await caller.http.post("/graphql", json=body, headers=bearer(key))).json()["data"]["e"]

    (shared_item,) = (await caller.do("remember", text="tea", domain="ORGANIZATION", owner="zoe"))["ids"]
    (own_item,) = (await caller.do("remember", text="tea", owner="ada"))["ids"]
    refusal = await erase_item(member, shared_item)
    assert (refusal["__typename"], refusal["problems"][0]["code"]) == ("Forbidden", "NOT_YOURS")
    assert (await erase_item(curator, own_item))["__typename"] == "NotFound"
    assert (await erase_item(member, own_item))["__typename"] == "ErasePayload"
    assert (await erase_item(curator, shared_item))["__typename"] == "ErasePayload"


async def test_tenant_admin_manages_only_keys_of_its_tenant(open_server: Callable[..., Any]) -> None:
    async with open_server() as caller:
        document = "mutation ($input: CreateKeyInput!) { k: createKey(input: $input) { ... on KeyPayload { secret } } }"
        admin_input = {"name": "root", "principal": "root", "role": "ADMIN"}
        for tenant in ("team", "other"):
            caller.tenants.create(tenant)
        key = (await caller.ask(document, "team", input=admin_input))["k"]["secret"]
        other_key = (await caller.ask(document, "other", input=admin_input))["k"]["secret"]
        body = {"query": document, "variables": {"input": {"name": "new", "principal": "bot"}}}
        new_key = (await caller.http.post("/graphql", json=body, headers=bearer(key))).json()["data"]["k"]["secret"]
        response = await caller.http.post("/graphql", json={"query": "{ keys { name tenant } }"}, headers=bearer(key))
        assert response.json()["data"]["keys"] == [
            {"name": "new", "tenant": "team"}, {"name": "root", "tenant": "team"},
        ]  # fmt: skip
        revoke = "mutation ($id: ID!) { r: revokeKey(input: {id: $id}) { __typename } }"
        body = {"query": revoke, "variables": {"id": api_key_format.parse_key_id(other_key)}}
        revocation = await caller.http.post("/graphql", json=body, headers=bearer(key))
        assert revocation.json()["errors"][0]["extensions"]["reason"] == "not_found"
        assert api_key_format.parse_key_id(new_key)
