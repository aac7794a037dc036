"""Tokens of an identity provider. They are signed here, and verified with keys from a local HTTP server."""

import base64
import hashlib
import hmac
import threading
import tomllib
from collections.abc import AsyncIterator, Callable, Iterator
from contextlib import asynccontextmanager
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from typing import Any

import jwt
import orjson
import pytest
from cryptography.hazmat.primitives import serialization
from cryptography.hazmat.primitives.asymmetric import ec, ed25519, rsa
from jwt.algorithms import ECAlgorithm, OKPAlgorithm, RSAAlgorithm
from structlog.testing import capture_logs

from engine.runtime.clock import Clock, SystemClock
from memql.errors import Refusal
from server.auth.attempt_limiter import InvalidCredentials
from server.auth.identity import Identity
from server.auth.jwt_tokens import TokenVerifier
from server.auth.startup import startup_problems
from server.config.auth_settings import Auth, Jwt
from server.config.settings import Settings, load_settings
from tests.harness.fake_clock import SkippingClock
from tests.harness.manual.pages import read_examples

ISSUER, AUDIENCE = "https://id.example", "memql"
ED25519_KEY = ed25519.Ed25519PrivateKey.generate()
EC_KEY = ec.generate_private_key(ec.SECP256R1())
RSA_KEY = rsa.generate_private_key(65_537, 2_048)


def public_jwk(key: Any, kid: str, **fields: Any) -> dict[str, Any]:
    """Return the public key as a JWK, with additional fields."""
    algorithms: dict[str, Any] = {"Ed25519": OKPAlgorithm, "EC": ECAlgorithm, "RSA": RSAAlgorithm}
    algorithm = next(algorithm for name, algorithm in algorithms.items() if name in type(key).__name__)
    return {**algorithm.to_jwk(key.public_key(), as_dict=True), "kid": kid, **fields}


def make_claims(**changes: Any) -> dict[str, Any]:
    """Return valid claims with some changes. None removes a claim."""
    now = SystemClock().now() // 1_000_000
    defaults = {"iss": ISSUER, "aud": AUDIENCE, "sub": "ada", "iat": now, "exp": now + 600, "tenant": "default"}
    return {name: value for name, value in {**defaults, "role": "user", **changes}.items() if value is not None}


def sign_token(key: Any = ED25519_KEY, algorithm: str = "EdDSA", kid: str = "ed", **changes: Any) -> str:
    """Sign a token whose claims are valid, except for `changes`."""
    return jwt.encode(make_claims(**changes), jwt.Key.load(key, algorithm), headers={"kid": kid})


class IdentityProvider:
    """An identity provider: it serves a JWK set over HTTP and counts the requests for it."""

    def __init__(self) -> None:
        self.keys = [public_jwk(ED25519_KEY, "ed"), public_jwk(EC_KEY, "ec"), public_jwk(RSA_KEY, "rsa")]
        self.request_count = 0
        self.body: bytes | None = None
        self.status = 200
        provider = self

        class Handler(BaseHTTPRequestHandler):
            def do_GET(self) -> None:
                provider.request_count += 1
                body = provider.body if provider.body is not None else orjson.dumps({"keys": provider.keys})
                self.send_response(provider.status)
                self.send_header("location", "http://127.0.0.1:1/elsewhere")
                self.send_header("content-length", str(len(body)))
                self.end_headers()
                self.wfile.write(body)

            def log_message(self, *args: Any) -> None:
                pass

        self._server = ThreadingHTTPServer(("127.0.0.1", 0), Handler)
        self.url = f"http://127.0.0.1:{self._server.server_port}/jwks"
        threading.Thread(target=self._server.serve_forever, args=[0.01], daemon=True).start()

    def close(self) -> None:
        self._server.shutdown()
        self._server.server_close()


@pytest.fixture
def provider() -> Iterator[IdentityProvider]:
    identity_provider = IdentityProvider()
    yield identity_provider
    identity_provider.close()


SendQuery = Callable[..., Any]


@pytest.fixture
def open_token_server(open_server: Callable[..., Any], provider: IdentityProvider) -> Callable[..., Any]:
    """Return a function that runs a server which accepts tokens of the provider. It yields a function that sends a
    query with a token and returns the status, with the data or the error message."""

    @asynccontextmanager
    async def run_server(
        clock: Clock | None = None, failed_attempts: int = 1_000, **settings: Any
    ) -> AsyncIterator[SendQuery]:
        defaults = {"keys": provider.url, "issuer": ISSUER, "audience": AUDIENCE, "owners_claim": "owners"}
        jwt_settings = Jwt(**defaults | settings)
        auth = Auth(jwt=jwt_settings, failed_attempts=failed_attempts, local=True)
        async with open_server(auth=auth, clock=clock) as caller:
            await caller.do("remember", text="tea")

            async def send_query(token: str, query: str = "{ position }") -> tuple[int, Any]:
                headers = {"authorization": f"Bearer {token}"}
                response = await caller.http.post("/graphql", json={"query": query}, headers=headers)
                body = response.json()
                return response.status_code, body["data"] if "errors" not in body else body["errors"][0]["message"]

            yield send_query

    return run_server


async def test_token_identifies_its_caller(open_token_server: Callable[..., Any], provider: IdentityProvider) -> None:
    """The claims determine the principal, the tenant, the role and the owners. The keys are fetched once, for the first
    token."""
    query = "{ me { principal tenant role scopes owners kind expiresAt } }"
    async with open_token_server(role_names="user=user,reader=reader,curator=curator") as send_query:
        assert provider.request_count == 0
        curator_token = sign_token(role="curator", owners=["team"], agent=True)
        status, data = await send_query(curator_token, query)
        assert status == 200, data
        assert {**data["me"], "expiresAt": None} == {
            "principal": "ada", "tenant": "default", "role": "CURATOR", "owners": ["team"], "kind": "AGENT",
            "scopes": ["READ", "PROPOSE", "WRITE", "ERASE", "AUDIT"], "expiresAt": None,
        }  # fmt: skip
        for key, algorithm, kid in ((ED25519_KEY, "EdDSA", "ed"), (EC_KEY, "ES256", "ec"), (RSA_KEY, "RS256", "rsa")):
            assert (await send_query(sign_token(key, algorithm, kid)))[0] == 200, algorithm
        assert (
            await send_query(sign_token(role="reader"), 'mutation { remember(input: {text: "x"}) { __typename } }')
        )[1].startswith("`remember` needs the scope `write`")
        assert provider.request_count == 1


@pytest.mark.parametrize(
    ("changes", "reason"),
    [
        ({"exp": 1}, "has expired"),
        ({"exp": 10**30}, "expires after the year 9999"),
        ({"exp": 2e308}, "has no valid signature"),
        ({"exp": "soon"}, "has no valid signature"),
        ({"nbf": 2**40}, "not valid yet"),
        ({"aud": "billing"}, "another audience"),
        ({"iss": "https://evil.example"}, "another issuer"),
        ({"exp": None}, "lacks the claim `exp`"),
        ({"aud": None}, "lacks the claim `aud`"),
        ({"sub": None}, "lacks the claim `sub`"),
        ({"sub": "memql:consolidation"}, "names no principal (claim `sub`)"),
        ({"tenant": None}, "names no tenant (claim `tenant`)"),
        ({"tenant": "../other"}, "names no tenant (claim `tenant`)"),
        ({"role": None}, "names no role: reader, contributor, user (claim `role`)"),
        ({"role": "admin"}, "see `auth.jwt.default_role` and `role_names`"),
        ({"role": ["owner", {"admin": True}]}, "names no role"),
        ({"owners": "everybody"}, "does not list owners"),
        ({"owners": [1]}, "does not list owners"),
    ],
)
@pytest.mark.slow
async def test_invalid_token_is_refused_with_a_reason(
    open_token_server: Callable[..., Any], changes: dict[str, Any], reason: str
) -> None:
    """The messages are our own, not those of the library."""
    async with open_token_server() as send_query:
        status, message = await send_query(sign_token(**changes))
        assert status == 401
        assert reason in message


async def test_token_cannot_choose_how_it_is_verified(open_token_server: Callable[..., Any]) -> None:
    """Refused are tokens without a signature, with a shared secret, with another algorithm than that of the key, and
    with a key of their own."""
    pem = RSA_KEY.public_key().public_bytes(
        serialization.Encoding.PEM, serialization.PublicFormat.SubjectPublicKeyInfo
    )  # fmt: skip

    def sign_with_secret(header: dict[str, Any], secret: bytes | None) -> str:
        parts = b".".join(
            base64.urlsafe_b64encode(orjson.dumps(part)).rstrip(b"=") for part in (header, make_claims(role="admin"))
        )
        signature = hmac.digest(secret, parts, hashlib.sha256) if secret is not None else b""
        return (parts + b"." + base64.urlsafe_b64encode(signature).rstrip(b"=")).decode()

    unknown_key = ed25519.Ed25519PrivateKey.generate()
    async with open_token_server() as send_query:
        for forged_token in (
            sign_with_secret({"alg": "none", "kid": "ed"}, None),
            sign_with_secret({"alg": "None", "kid": "rsa"}, None),
            sign_with_secret({"alg": "HS256", "kid": "rsa"}, pem),
            sign_with_secret({"alg": "HS256", "kid": "ed"}, b""),
            sign_token(unknown_key),
            jwt.encode(
                make_claims(),
                jwt.Key.load(unknown_key, "EdDSA"),
                headers={"kid": "ed", "jwk": public_jwk(unknown_key, "ed")},
            ),
            sign_token(RSA_KEY, "RS512", "rsa"),
            sign_token()[:-4] + "AAAA",
        ):
            assert (await send_query(forged_token))[1].startswith("this token has no valid signature"), forged_token
        assert (await send_query(jwt.encode(make_claims(), jwt.Key.load(ED25519_KEY, "EdDSA"))))[1].startswith(
            "this token does not name the key"
        )
        nested_header = base64.urlsafe_b64encode(b"[" * 5_000).rstrip(b"=").decode()
        for forged_token in ("a.b.c", f"{nested_header}.e30.e30", "...."):
            assert (await send_query(forged_token))[1].startswith("this is neither a key of this server nor a token"), (
                forged_token
            )
        assert (await send_query("x" * 17_000))[1].startswith("this token is longer than `auth.jwt.token_characters`")


async def test_unknown_key_ids_cause_few_fetches(
    open_token_server: Callable[..., Any], provider: IdentityProvider
) -> None:
    """The keys are fetched again for an unknown ID, but not more often than `fetch_floor_seconds` allows."""
    new_key, clock = ed25519.Ed25519PrivateKey.generate(), SkippingClock()
    async with open_token_server(clock, fetch_floor_seconds=600) as send_query:
        assert (await send_query(sign_token()))[0] == 200
        assert [(await send_query(sign_token(kid=f"made-up-{n}")))[0] for n in range(20)] == [401] * 20
        assert provider.request_count == 1
        provider.keys = [public_jwk(new_key, "new")]
        clock.skipped_seconds = 600
        assert (await send_query(sign_token(new_key, kid="new")))[0] == 200
        assert (provider.request_count, (await send_query(sign_token()))[0]) == (2, 401)  # the old key was withdrawn


async def test_invalid_tokens_lock_out_no_valid_one(open_token_server: Callable[..., Any]) -> None:
    """All come from one address, as behind a proxy. Tokens that the provider has signed are no failed attempts, and
    their senders learn the reason even above the limit, so that they get a new one."""
    signed_tokens = [sign_token(exp=1), sign_token(aud="billing"), sign_token(role=None), sign_token(nbf=2**40)]
    forged_token = sign_token(ed25519.Ed25519PrivateKey.generate(), exp=1)
    async with open_token_server(failed_attempts=2) as send_query:
        assert [(await send_query(token))[0] for token in signed_tokens] == [401] * 4
        assert [(await send_query(forged_token))[0] for _ in range(3)] == [401, 401, 429]
        assert (await send_query(sign_token(sub="ben")))[0] == 200
        assert (await send_query(sign_token(exp=1)))[1].startswith("this token has expired")


async def test_tokens_stay_cached_while_their_key_is_listed(provider: IdentityProvider) -> None:
    """A fetch ends only the tokens of keys that were withdrawn, or replaced under the same id."""
    clock = SkippingClock()
    tokens = TokenVerifier(Jwt(keys=provider.url, issuer=ISSUER, audience=AUDIENCE), clock, 10)
    old_tokens = [sign_token(), sign_token(EC_KEY, "ES256", "ec"), sign_token(RSA_KEY, "RS256", "rsa")]
    for token in old_tokens:
        await tokens.verify(token)

    async def fetch_and_list_cached() -> list[bool]:
        clock.skipped_seconds += 11
        await tokens.verify(sign_token(kid="unknown"))
        return [tokens.get_cached(token) is not None for token in old_tokens]

    assert await fetch_and_list_cached() == [True, True, True]
    provider.keys = [public_jwk(ED25519_KEY, "ed"), public_jwk(ec.generate_private_key(ec.SECP256R1()), "ec")]
    assert await fetch_and_list_cached() == [True, False, False]
    assert provider.request_count == 3


@pytest.mark.parametrize(
    ("status", "body", "problem"),
    [(404, b"", "status 404"), (302, b"", "redirects are not followed"), (200, b"<html>", "not JSON"),
     (200, b"{}", "not a JWK set"), (200, b'{"keys": []}', "has no signature key")],
)  # fmt: skip
async def test_failed_fetch_is_logged(provider: IdentityProvider, status: int, body: bytes, problem: str) -> None:
    provider.status, provider.body = status, body
    with capture_logs() as lines:
        await TokenVerifier(Jwt(keys=provider.url), SystemClock(), 10).verify(sign_token())
    (line,) = lines
    assert "`auth.jwt.keys`" in line["event"]
    assert problem in str(line)


async def test_token_with_nested_claims_and_no_tenant_is_accepted(open_token_server: Callable[..., Any]) -> None:
    """This is the shape of Keycloak's. The principal may be nested, too."""
    settings = {"role_claim": "realm_access.roles", "principal_claim": "profile.name", "default_tenant": "default"}
    claims = {"realm_access": {"roles": ["offline_access", "user"]}, "profile": {"name": "ben"}}
    async with open_token_server(**settings) as send_query:
        response = await send_query(sign_token(tenant=None, role=None, **claims), "{ me { principal tenant role } }")
    assert response == (200, {"me": {"principal": "ben", "tenant": "default", "role": "USER"}})


async def test_withdrawn_key_becomes_invalid(provider: IdentityProvider) -> None:
    """This applies to cached tokens too. If the provider is unavailable, its keys remain valid for another
    `fresh_seconds`."""

    class ManualClock(SystemClock):
        seconds = 0.0

        def monotonic(self) -> float:
            return self.seconds

    clock = ManualClock()
    jwt_settings = Jwt(keys=provider.url, issuer=ISSUER, audience=AUDIENCE, fresh_seconds=100, fetch_floor_seconds=10)
    tokens, ada_token = TokenVerifier(jwt_settings, clock, 10), sign_token()

    async def verify() -> object:
        return tokens.get_cached(ada_token) or await tokens.verify(ada_token)

    assert isinstance(await verify(), Identity)
    clock.seconds = 99
    assert tokens.get_cached(ada_token)
    provider.status, clock.seconds = 500, 100
    assert tokens.get_cached(ada_token) is None
    assert isinstance(await verify(), Identity)
    assert (provider.request_count, tokens.get_cached(ada_token) is not None) == (2, True)
    clock.seconds = 200
    assert isinstance(await verify(), Refusal)
    provider.status, provider.keys, clock.seconds = 200, [public_jwk(EC_KEY, "ec")], 210
    assert await verify() == InvalidCredentials("this token was signed with a key that the provider does not list")


@pytest.mark.parametrize(
    ("status", "body"),
    [(500, b""), (302, b""), (200, b"no JSON"), (200, b"[]"), (200, b'{"keys": 1}'), (200, b" " * 2_000)],
)
async def test_unavailable_keys_are_not_the_fault_of_the_token(
    open_token_server: Callable[..., Any], provider: IdentityProvider, status: int, body: bytes
) -> None:
    """The status is 503 and not 401. Redirects are not followed."""
    provider.status, provider.body = status, body
    async with open_token_server(keyset_bytes=1_024) as send_query:
        code, message = await send_query(sign_token())
        assert (code, message.startswith("the keys to verify tokens with are unavailable")) == (503, True)
        assert (await send_query(sign_token()))[0] == 503
        assert provider.request_count == 1


async def test_unsuitable_keys_are_ignored(open_token_server: Callable[..., Any], provider: IdentityProvider) -> None:
    """These are symmetric keys, keys for encryption, keys of other algorithms, keys without an ID, and damaged keys."""
    secret = base64.urlsafe_b64encode(b"s" * 32).rstrip(b"=").decode()
    provider.keys = [
        {"kty": "oct", "k": secret, "kid": "oct", "alg": "HS256"},
        public_jwk(RSA_KEY, "enc", use="enc"),
        {"kty": "EC", "crv": "P-256", "x": "", "y": "", "kid": "broken"},
        {key: value for key, value in public_jwk(ED25519_KEY, "x").items() if key != "kid"},
        public_jwk(EC_KEY, "ec"),
    ]
    async with open_token_server(algorithms="EdDSA,ES256") as send_query:
        assert (await send_query(sign_token(EC_KEY, "ES256", "ec")))[0] == 200
        symmetric_token = jwt.encode(make_claims(), jwt.Key.load(b"s" * 32, "HS256"), headers={"kid": "oct"})
        for invalid_token in (symmetric_token, sign_token(RSA_KEY, "RS256", "enc"), sign_token(kid="broken")):
            assert (await send_query(invalid_token))[1].startswith(
                "this token was signed with a key that the provider does not list"
            )


async def test_keys_can_be_in_a_file_and_claims_can_have_other_names(
    open_server: Callable[..., Any], tmp_path: Path, provider: IdentityProvider
) -> None:
    """With a file, nothing is fetched from the provider."""
    file = tmp_path / "keys.json"
    file.write_bytes(orjson.dumps({"keys": [public_jwk(ED25519_KEY, "ed")]}))
    jwt_settings = Jwt(
        keys=str(file), issuer=ISSUER, audience=AUDIENCE, tenant_claim="org", principal_claim="email",
        role_claim="https://memql.example/role",
    )  # fmt: skip
    async with open_server(auth=Auth(jwt=jwt_settings)) as caller:
        reader_token = sign_token(
            tenant=None, org="team", email="ada@example.org", role=None, **{"https://memql.example/role": "reader"}
        )
        headers = {"authorization": f"Bearer {reader_token}"}
        response = await caller.http.post(
            "/graphql", json={"query": "{ me { principal tenant role } }"}, headers=headers
        )
        assert response.json()["data"]["me"] == {"principal": "ada@example.org", "tenant": "team", "role": "READER"}
    assert provider.request_count == 0


async def test_tokens_are_refused_unless_configured(caller: Any) -> None:
    headers = {"authorization": f"Bearer {sign_token()}"}
    response = await caller.http.post("/graphql", json={"query": "{ position }"}, headers=headers)
    assert response.status_code == 401


def test_insecure_token_settings_prevent_the_start() -> None:
    """They would accept tokens issued for other systems, shared secrets, or keys that can be changed on the network."""

    def problem_places(**jwt_settings: str) -> list[str]:
        return [problem.place for problem in startup_problems(Settings(auth=Auth(jwt=Jwt(**jwt_settings))))]

    assert problem_places(keys="keys.json") == ["auth.jwt.issuer", "auth.jwt.audience"]
    valid_settings = {"keys": "https://id.example/jwks", "issuer": ISSUER, "audience": AUDIENCE}
    assert problem_places(**valid_settings) == []
    assert problem_places(**valid_settings | {"keys": "http://id.example/jwks"}) == ["auth.jwt.keys"]
    assert problem_places(**valid_settings | {"algorithms": "EdDSA,HS256,none"}) == ["auth.jwt.algorithms"] * 2


MCP_URL = "https://memory.example/mcp"


async def test_application_and_mcp_have_different_audiences(open_token_server: Callable[..., Any]) -> None:
    async with open_token_server(audience=f"{AUDIENCE}, {MCP_URL}") as send_query:
        audiences = [AUDIENCE, MCP_URL, ["billing", MCP_URL], "billing", "https://memory.example", None]
        statuses = [(await send_query(sign_token(aud=each)))[0] for each in audiences]
    assert statuses == [200, 200, 200, 401, 401, 401]


@pytest.mark.parametrize(
    ("settings", "claims", "is_accepted"),
    [
        ({"clients": "app,web"}, {"aud": None, "client_id": "app"}, True),
        ({"clients": "https://app.example"}, {"aud": [], "azp": "https://app.example"}, True),
        ({"clients": "app", "audience": AUDIENCE}, {"client_id": "other"}, True),
        ({"audience": "CN=memql,O=acme"}, {"aud": "CN=memql,O=acme"}, True),
        ({"clients": "app"}, {"aud": None}, False),
        ({"clients": "app"}, {"aud": None, "client_id": "other", "azp": "app"}, False),
        ({"clients": "app"}, {"aud": None, "client_id": ["app"]}, False),
        ({"clients": "app"}, {"aud": "billing", "client_id": "app"}, False),
        ({"clients": "app"}, {"aud": "app"}, False),
        ({"clients": "app"}, {"aud": ""}, False),
        ({"clients": "app"}, {"aud": None, "client_id": "app", "iss": "https://other.example"}, False),
        ({"audience": "app"}, {"aud": None, "client_id": "app"}, False),
        ({"audience": "app"}, {"aud": {"app": 1}}, False),
    ],
)
async def test_token_without_audience_needs_a_listed_client(
    tmp_path: Path, settings: dict[str, str], claims: dict[str, Any], is_accepted: bool
) -> None:
    keys = tmp_path / "keys.json"
    keys.write_bytes(orjson.dumps({"keys": [public_jwk(ED25519_KEY, "ed")]}))
    jwt_settings = Jwt(keys=str(keys), issuer=ISSUER, **settings)
    assert not startup_problems(Settings(auth=Auth(jwt=jwt_settings)))

    result = await TokenVerifier(jwt_settings, SystemClock(), 10).verify(sign_token(**claims))
    assert isinstance(result, Identity if is_accepted else InvalidCredentials)


@pytest.mark.parametrize(
    ("flags", "environ", "file"),
    [
        ({"--set auth.jwt.audience": "a,b"}, {}, ""),
        ({}, {"MEMQL_AUTH__JWT__AUDIENCE": "a,b"}, ""),
        ({}, {}, 'auth.jwt.audience = "a,b"'),
        ({}, {}, 'auth.jwt.audience = ["a", "b"]'),
    ],
)
def test_audiences_come_from_every_source(
    tmp_path: Path, flags: dict[str, str], environ: dict[str, str], file: str
) -> None:
    (tmp_path / "memql.toml").write_text(file)
    assert load_settings(flags, environ, tmp_path).settings.auth.jwt.audience == "a,b"


@pytest.mark.parametrize("audience", [",", '["a","b"]'])
def test_audiences_that_no_token_has_are_refused(audience: str) -> None:
    settings = Settings(auth=Auth(jwt=Jwt(keys="keys.json", issuer=ISSUER, audience=audience)))
    assert [problem.place for problem in startup_problems(settings)] == ["auth.jwt.audience"]


async def test_settings_of_the_guide_accept_a_token_of_keycloak(provider: IdentityProvider) -> None:
    first, teams = (tomllib.loads(text)["auth"]["jwt"] for text in read_examples("guides/tokens.md"))
    token = sign_token(
        iss=first["issuer"], aud=["account", MCP_URL], tenant=None, role=None,
        realm_access={"roles": ["offline_access", "memory-users"]}, groups=["/emea/support", "/partners/sales"],
    )  # fmt: skip
    settings = Jwt(**first | teams | {"keys": provider.url})
    identity = await TokenVerifier(settings, SystemClock(), 10).verify(token)
    assert (identity.tenant, identity.role.value, identity.principal.claimed_teams) == ("default", "user", {"support"})
