"""OpenID Connect against a real provider, without a browser: which responses give a session, and which don't."""

from collections.abc import AsyncIterator, Callable, Iterator
from contextlib import asynccontextmanager
from pathlib import Path
from typing import Any

import httpx
import pytest

from engine.runtime.clock import SystemClock
from server.auth.local_access import find_key_requirement
from server.auth.openid import AuthorizationFlow, OpenIdClient
from server.auth.startup import startup_problems
from server.config.auth_settings import CLIENT_SECRET_VARIABLE, Auth, Jwt, Oidc
from server.config.request_limits import RequestLimits
from server.config.settings import Settings, load_settings
from server.graphql.executable_schema import Schema
from server.graphql.schema import make_schema
from tests.harness.fake_clock import ManualClock
from tests.harness.servers.free_ports import find_free_ports
from tests.harness.servers.openid_provider import OpenIdProvider

pytestmark = pytest.mark.slow

CONSOLE = "http://localhost"
CALLBACK = f"{CONSOLE}/session/oidc/callback"
CURATOR = {"realm": {"roles": ["Memory.Curator"]}}
EMAIL, VERIFIED = {"email": "eve@example.org"}, {"email_verified": True}
PEOPLE = {
    "okta": {**EMAIL, "userinfo": {**CURATOR, **VERIFIED, "tenant": "not-asked-for"}},
    "bare": {"userinfo": {**CURATOR, **EMAIL, **VERIFIED}},
    "entra": {**CURATOR, **EMAIL, "xms_edov": True},
    "many groups": {**CURATOR, **EMAIL, **VERIFIED, "groups": [f"{number:036}" for number in range(200)]},
    "unverified": {**CURATOR, **EMAIL},
    "other address": {**CURATOR, **EMAIL, "userinfo": {"email": "other@example.org", **VERIFIED}},
    "contradiction": {**EMAIL, "email_verified": False, "userinfo": {**CURATOR, **VERIFIED}},
    "ada": {"realm": {"roles": ["staff", "Memory.Curator"]}, "email": "ada@example.org", "email_verified": True},
    "bob": {"realm": {"roles": ["Memory.Curator"]}, "email": "ada@example.org", "email_verified": False},
    "guest": {"realm": {"roles": ["admin"]}, "email": "guest@example.org", "email_verified": True},
}
CLAIMS = Jwt(
    principal_claim="email", role_claim="realm.roles", role_names="Memory.Curator=curator", default_tenant="default"
)


class Visitor:
    """Follows the redirects between the server and the provider, one by one."""

    def __init__(self, http: httpx.AsyncClient, provider: OpenIdProvider) -> None:
        self.http = http
        self.provider = provider

    async def start(self, next_path: str = "/") -> httpx.URL:
        return httpx.URL((await self.http.get("/session/oidc", params={"next": next_path})).headers["location"])

    async def finish(self, callback: httpx.URL) -> str:
        """Return where the server sends the browser, below the console."""
        location = (await self.http.get(callback)).headers["location"]
        assert location.startswith(f"{CONSOLE}/")
        return location.removeprefix(CONSOLE)

    async def sign_in(self, login: str = "ada", next_path: str = "/") -> str:
        return await self.finish(self.provider.authorize(await self.start(next_path), login))

    async def find_caller(self) -> dict[str, Any] | None:
        return (await self.http.get("/session")).json()["caller"]


@pytest.fixture(scope="module")
def provider() -> Iterator[OpenIdProvider]:
    with OpenIdProvider(CALLBACK, people=PEOPLE) as running:
        yield running


@pytest.fixture(scope="module")
def schema() -> Schema:
    return make_schema(RequestLimits())


def create_settings(provider: OpenIdProvider, issuer: str = "", **auth: Any) -> Auth:
    oidc = Oidc(issuer=issuer or provider.issuer, client_id=provider.client_id)
    return Auth(public_url=CONSOLE, oidc=oidc, jwt=CLAIMS, **auth)


@pytest.fixture
def open_visitor(open_server: Any, provider: OpenIdProvider, schema: Schema, monkeypatch: Any) -> Callable[..., Any]:
    @asynccontextmanager
    async def open_(secret: str = provider.client_secret, clock: Any = None, **auth: Any) -> AsyncIterator[Visitor]:
        monkeypatch.setenv(CLIENT_SECRET_VARIABLE, secret)
        async with open_server(auth=create_settings(provider, **auth), schema=schema, clock=clock) as caller:
            yield Visitor(caller.http, provider)

    return open_


@pytest.fixture
async def visitor(open_visitor: Callable[..., Any]) -> AsyncIterator[Visitor]:
    async with open_visitor() as opened:
        yield opened


async def test_claims_decide_who_signs_in(visitor: Visitor) -> None:
    """Neither a role that `role_names` lacks nor an unverified email address counts."""
    for login, code in (("guest", "OIDC_NO_ACCESS"), ("bob", "OIDC_NO_ACCESS"), ("stranger", "OIDC_DENIED")):
        assert await visitor.sign_in(login, "/items") == f"/items#signInError={code}"
        assert await visitor.find_caller() is None
    assert await visitor.sign_in("ada", "/ask?q=tea") == "/ask?q=tea"
    caller = await visitor.find_caller()
    assert (caller["principal"], caller["tenant"], caller["role"]) == ("ada@example.org", "default", "CURATOR")
    assert list(visitor.http.cookies) == ["memql"]


@pytest.mark.parametrize("login", ["okta", "bare", "entra", "many groups"])
async def test_claims_are_found_where_providers_put_them(visitor: Visitor, login: str) -> None:
    assert await visitor.sign_in(login) == "/"
    caller = await visitor.find_caller()
    assert (caller["principal"], caller["tenant"], caller["role"]) == ("eve@example.org", "default", "CURATOR")


async def test_userinfo_verifies_only_its_own_address(visitor: Visitor) -> None:
    for login in ("unverified", "other address", "contradiction"):
        assert await visitor.sign_in(login) == "/#signInError=OIDC_NO_ACCESS", login


async def test_response_must_belong_to_the_request_of_this_browser(visitor: Visitor) -> None:
    """By its state, its issuer, its nonce, and the verifier of its code."""
    authorize = visitor.provider.authorize
    earlier = authorize(await visitor.start(), "ada")
    state = (await visitor.start()).params["state"]
    assert await visitor.finish(earlier) == "/#signInError=OIDC_STATE"
    assert await visitor.finish(earlier.copy_set_param("state", state)) == "/#signInError=OIDC_INVALID"
    assert await visitor.finish(earlier) == "/#signInError=OIDC_STATE", "without a cookie"
    for name, value in (("nonce", "another"), ("nonce", ""), ("code_challenge", "A" * 43)):
        callback = authorize((await visitor.start()).copy_set_param(name, value), "ada")
        assert await visitor.finish(callback) == "/#signInError=OIDC_INVALID", name
    for change in (lambda url: url.copy_set_param("iss", CONSOLE), lambda url: url.copy_remove_param("iss")):
        assert await visitor.finish(change(authorize(await visitor.start(), "ada"))) == "/#signInError=OIDC_INVALID"
    assert await visitor.find_caller() is None

    callback = authorize(await visitor.start(), "ada")
    cookies = httpx.Cookies(visitor.http.cookies)
    assert await visitor.finish(callback) == "/"
    visitor.http.cookies = cookies
    assert await visitor.finish(callback) == "/#signInError=OIDC_INVALID", "a code works once"


@pytest.mark.parametrize(("setting", "reason"), [("client_id", "another audience"), ("issuer", "another issuer")])
async def test_id_token_must_be_for_this_client(provider: OpenIdProvider, setting: str, reason: str) -> None:
    """The provider's genuine token is verified by a client with another id, or with another issuer of the same keys."""
    settings = create_settings(provider)
    client = OpenIdClient(settings, provider.client_secret, SystemClock())
    flow, url = await client.start("/")
    discovered = await client._get_provider()
    tokens = await client._redeem_code(discovered, flow, provider.authorize(url, "ada").params["code"])
    other_settings = settings.model_copy(update={"oidc": settings.oidc.model_copy(update={setting: "other"})})
    other = OpenIdClient(other_settings, "", SystemClock())
    document = await client._request_json("GET", f"{provider.issuer}/.well-known/openid-configuration", {}, None)
    described = other._read_document(document | {"issuer": other_settings.oidc.issuer})
    assert reason in str(await other._verify_id_token(described, flow, tokens))
    assert (await client._verify_id_token(discovered, flow, tokens))["sub"] == "ada"


async def test_browser_returns_only_to_the_console(visitor: Visitor) -> None:
    assert await visitor.sign_in("ada", "//elsewhere.example") == "/"
    for path in (
        "https://elsewhere.example", "@elsewhere.example", ".elsewhere.example", "/\\elsewhere.example", "/../other",
        "/a/%2E%2e/../other", "/\t/elsewhere.example", "/\r\nset-cookie: a=b", "/" + "a" * 1_500,
    ):  # fmt: skip
        assert AuthorizationFlow.decode(AuthorizationFlow("0", 0, path).encode()).return_path == "/", path


async def test_slow_and_failing_attempts_are_limited(open_visitor: Callable[..., Any]) -> None:
    clock = ManualClock()
    async with open_visitor("a wrong secret", clock, failed_attempts=1) as visitor:
        callback = visitor.provider.authorize(await visitor.start(), "ada")
        clock.time += 600_000_000
        assert await visitor.finish(callback) == "/#signInError=OIDC_STATE"
        assert await visitor.sign_in() == "/#signInError=OIDC_INVALID"
        assert await visitor.sign_in() == "/#signInError=TOO_MANY_ATTEMPTS"


async def test_provider_that_is_down_or_another_one_is_reported(provider: OpenIdProvider) -> None:
    for issuer, reason in (
        (f"http://127.0.0.1:{find_free_ports(1)[0]}", "connection"),
        (provider.issuer.replace("localhost", "127.0.0.1"), f"names the issuer '{provider.issuer}'"),
        (f"{provider.issuer}/realm", "status 404"),
    ):
        (problem,) = (await OpenIdClient(create_settings(provider, issuer), "", SystemClock()).start("/")).problems
        assert (problem.code, reason in problem.message) == ("OIDC_UNREACHABLE", True), problem


async def test_public_client_needs_no_secret() -> None:
    with OpenIdProvider(CALLBACK, people=PEOPLE, is_public=True) as provider:
        client = OpenIdClient(create_settings(provider), "", SystemClock())
        flow, url = await client.start("/")
        assert (await client.finish(flow, provider.authorize(url, "ada").params)).principal.id == "ada@example.org"


@pytest.mark.parametrize(
    ("change", "place"),
    [
        ({}, None),
        ({"auth.oidc.issuer": "http://login.example.org"}, "auth.oidc.issuer"),
        ({"auth.oidc.issuer": ""}, "auth.oidc.issuer"),
        ({"auth.oidc.client_id": ""}, "auth.oidc.client_id"),
        ({"auth.oidc.client_secret_file": "missing"}, "auth.oidc.client_secret_file"),
        ({"auth.public_url": ""}, "auth.public_url"),
        ({"auth.public_url": "http://memql.example.org"}, "auth.public_url"),
        ({"base_path": "/memory/"}, "auth.public_url"),
        ({"hosts": ""}, "auth.public_url"),
        ({"auth.jwt.default_role": "boss"}, "auth.jwt.default_role"),
    ],
)
def test_server_does_not_start_with_unusable_settings(
    change: dict[str, str], place: str | None, tmp_path: Path
) -> None:
    values = {"hosts": "memql.example.org", "auth.public_url": "https://memql.example.org", "auth.oidc.client_id": "a"}
    values |= {"auth.oidc.issuer": "https://login.example.org", **change}
    flags = {f"--set {name}": value for name, value in values.items()}
    settings = load_settings(flags, {CLIENT_SECRET_VARIABLE: "a secret"}, tmp_path).settings
    assert [problem.place for problem in startup_problems(settings)] == ([place] if place else [])


@pytest.mark.parametrize(
    "auth",
    [{"oidc": {"issuer": CONSOLE}}, {"passwords": {"registration": "open"}}, {"public_url": "https://a.example"}],
)
def test_settings_for_other_people_end_access_without_a_key(auth: dict[str, Any]) -> None:
    assert f"`auth.{next(iter(auth))}" in find_key_requirement(Settings(auth=auth))
