"""Let people sign in at an OpenID Connect provider: the authorization code flow with PKCE.

The server stores nothing until somebody returns, so they may return to another process or node. Their browser has a
random secret in a cookie, from which the state, the nonce and the code verifier are derived. The ID token is verified
like any JWT, then by the rules of OpenID Connect, and `auth.jwt` says what its claims mean. Those that it lacks are
read from the UserInfo endpoint.
"""

import asyncio
import base64
import hashlib
import hmac
from collections.abc import Mapping
from dataclasses import dataclass
from math import inf
from typing import Any

import httpx
import orjson
import structlog
from authlib.oauth2.auth import ClientAuth
from authlib.oauth2.rfc6749.parameters import prepare_grant_uri, prepare_token_request
from authlib.oauth2.rfc7636 import create_s256_code_challenge
from authlib.oidc.core import CodeIDToken
from joserfc.errors import JoseError
from jwt import get_unverified_header

from engine.runtime.clock import Clock
from memql.errors import Refusal, forbidden, unavailable
from server.auth.attempt_limiter import InvalidCredentials
from server.auth.identity import Identity
from server.auth.jwks import create_provider_client
from server.auth.jwt_tokens import TokenVerifier
from server.auth.token_claims import ClaimMapping, find_claim
from server.config.auth_settings import OPENID_CALLBACK_PATH, Auth, split_list
from server.config.listener import is_trusted_address

MAX_RETURN_PATH_CHARACTERS = 1_500
"""Longest address within the console to which somebody returns. With a longer one, the cookie would be too large."""
_SECRET_BYTES = 32
_MAX_QUOTED_CHARACTERS = 200

log = structlog.get_logger("memql")

STALE_FLOW = forbidden(
    "OIDC_STATE", "this sign-in was not started in this browser, or took too long", "state", "sign in again"
)


@dataclass(frozen=True, slots=True)
class AuthorizationFlow:
    """One attempt to sign in. `expires_at` is in microseconds since 1970; `return_path` is below the console's URL."""

    secret: str
    expires_at: int
    return_path: str

    def encode(self) -> str:
        """Return the value of the cookie."""
        return f"{self.secret}.{self.expires_at}.{base64.urlsafe_b64encode(self.return_path.encode()).decode()}"

    @staticmethod
    def decode(cookie: str) -> AuthorizationFlow | None:
        try:
            secret, expires_at, path = cookie.split(".")
            return AuthorizationFlow(
                secret, int(expires_at), _limit_to_console(base64.urlsafe_b64decode(path).decode())
            )
        except ValueError:
            return None

    def derive(self, purpose: str) -> str:
        """Return one of the values of the flow, which reveals neither the cookie nor the others."""
        return hmac.digest(self.encode().encode(), purpose.encode(), hashlib.sha256).hex()


def _limit_to_console(path: str) -> str:
    """Return the path if it stays below the URL to which it is appended, however a browser reads it; else `/`."""
    segments = path.partition("?")[0].partition("#")[0].lower().replace("%2e", ".").split("/")
    is_plain = path.isascii() and path.isprintable() and "\\" not in path and ".." not in map(str.strip, segments)
    is_absolute = path.startswith("/") and not path.startswith("//")
    return path if is_plain and is_absolute and len(path) <= MAX_RETURN_PATH_CHARACTERS else "/"


@dataclass(frozen=True, slots=True)
class _Provider:
    """What the provider says about itself in its discovery document."""

    authorization_endpoint: str
    token_endpoint: str
    authentication_method: str
    names_issuer: bool
    """Whether its redirects have the parameter `iss` (RFC 9207)."""
    tokens: TokenVerifier
    userinfo_endpoint: str | None


class OpenIdClient:
    """The console as a client of the provider in `auth.oidc`. `client_secret` is empty for a public client. Use it only
    on the event loop."""

    def __init__(self, settings: Auth, client_secret: str, clock: Clock) -> None:
        self._settings, self._jwt = settings.oidc, settings.jwt
        self._redirect_uri = settings.public_url.rstrip("/") + OPENID_CALLBACK_PATH
        self._client_secret = client_secret
        self._clock = clock
        self._claims = ClaimMapping(settings.jwt)
        self._provider: _Provider | Refusal | None = None
        self._discover_at = -inf
        self._discovery_lock = asyncio.Lock()

    async def start(self, return_path: str) -> tuple[AuthorizationFlow, str] | Refusal:
        """Return a new flow, and the address at the provider to which the browser goes."""
        provider = await self._get_provider()
        if isinstance(provider, Refusal):
            return provider
        expires_at = self._clock.now() + self._settings.sign_in_seconds * 1_000_000
        flow = AuthorizationFlow(self._clock.entropy(_SECRET_BYTES).hex(), expires_at, _limit_to_console(return_path))
        scopes = dict.fromkeys(("openid", *split_list(self._settings.scopes.replace(" ", ","))))
        return flow, prepare_grant_uri(
            provider.authorization_endpoint, self._settings.client_id, "code", self._redirect_uri, " ".join(scopes),
            flow.derive("state"), nonce=flow.derive("nonce"),
            code_challenge=create_s256_code_challenge(flow.derive("verifier")), code_challenge_method="S256",
        )  # fmt: skip

    def is_response_to(self, flow: AuthorizationFlow, response: Mapping[str, str]) -> bool:
        """Return whether the parameters of a redirect belong to this flow, and it has not expired."""
        state = response.get("state", "").encode(errors="replace")
        return hmac.compare_digest(state, flow.derive("state").encode()) and flow.expires_at > self._clock.now()

    async def finish(self, flow: AuthorizationFlow, response: Mapping[str, str]) -> Identity | Refusal:
        """Return who has signed in. `response` has the parameters with which the provider has sent the browser back."""
        if not self.is_response_to(flow, response):
            return STALE_FLOW
        provider = await self._get_provider()
        if isinstance(provider, Refusal):
            return provider
        if response.get("iss", None if provider.names_issuer else self._settings.issuer) != self._settings.issuer:
            return _invalid_response("the redirect is from another issuer")
        if "error" in response or not response.get("code"):
            message = f"the provider sent no code: {_quote_error(response)}"
            return forbidden("OIDC_DENIED", message, "", "sign in again, or see the provider's log")
        tokens = await self._redeem_code(provider, flow, response["code"])
        if isinstance(tokens, Refusal):
            return tokens
        claims = await self._verify_id_token(provider, flow, tokens)
        if isinstance(claims, Refusal):
            return claims
        claims = {**claims, **await self._fetch_missing_claims(provider, tokens.get("access_token"), claims)}
        identity = self._claims.create_identity(claims)
        if self._jwt.principal_claim == "email" and not _has_verified_email(claims):
            identity = (
                "the principal is an email address that the provider has not verified "
                "(claim `email_verified`, or `xms_edov` at Entra)"
            )
        if isinstance(identity, str):
            hint = 'add the claim to the ID token or UserInfo (in Keycloak: "Add to ID token"), or change `auth.jwt`'
            return forbidden("OIDC_NO_ACCESS", identity, "", hint)
        return identity

    async def _fetch_missing_claims(
        self, provider: _Provider, access_token: object, claims: Mapping[str, Any]
    ) -> dict[str, object]:
        """Return the claims of UserInfo that the settings need and the ID token lacks, by their paths.

        If UserInfo fails, the ID token decides alone: some providers refuse their own access tokens there.
        """
        paths = self._claims.list_missing_claims(claims)
        lacks_verification = self._jwt.principal_claim == "email" and not claims.keys() & {"email_verified", "xms_edov"}
        is_sendable = isinstance(access_token, str) and access_token.isascii() and access_token.isprintable()
        if not (paths or lacks_verification) or not provider.userinfo_endpoint or not is_sendable:
            return {}
        headers = {"authorization": f"Bearer {access_token}"}
        userinfo = await self._request_json("GET", provider.userinfo_endpoint, headers, None)
        if isinstance(userinfo, Refusal) or userinfo.get("sub") != claims["sub"]:
            problem = userinfo.problems[0].message if isinstance(userinfo, Refusal) else "it describes another person"
            log.warning("the provider's UserInfo is not used", problem=problem)
            return {}
        # A verification counts only for the address that it comes with.
        if "email" in paths or (lacks_verification and userinfo.get("email") == claims["email"]):
            paths.append("email_verified")
        return {path: find_claim(userinfo, path) for path in paths}

    async def _redeem_code(self, provider: _Provider, flow: AuthorizationFlow, code: str) -> dict[str, Any] | Refusal:
        form = prepare_token_request(
            "authorization_code", redirect_uri=self._redirect_uri, code=code, code_verifier=flow.derive("verifier")
        )
        client = ClientAuth(self._settings.client_id, self._client_secret, provider.authentication_method)
        url, headers, body = client.prepare(
            "POST", provider.token_endpoint, {"content-type": "application/x-www-form-urlencoded"}, form
        )
        tokens = await self._request_json("POST", url, headers, body)
        if isinstance(tokens, Refusal) or isinstance(tokens.get("id_token"), str):
            return tokens
        return _invalid_response(f"the provider gave no ID token for the code: {_quote_error(tokens)}")

    async def _verify_id_token(
        self, provider: _Provider, flow: AuthorizationFlow, tokens: Mapping[str, Any]
    ) -> Mapping[str, Any] | Refusal:
        decoded = await provider.tokens.decode(tokens["id_token"])
        if isinstance(decoded, Refusal):
            return _unreachable("its keys can't be fetched")
        if isinstance(decoded, InvalidCredentials):
            return _invalid_response(decoded.reason)
        _, claims = decoded
        expected = {
            "nonce": flow.derive("nonce"),
            "client_id": self._settings.client_id,
            "access_token": tokens.get("access_token"),
        }
        try:
            id_token = CodeIDToken(claims, get_unverified_header(tokens["id_token"]), None, expected)
            id_token.validate(self._clock.now() // 1_000_000, self._jwt.leeway_seconds)
        except JoseError as error:
            return _invalid_response(f"the ID token is invalid: {error.description}")
        return claims

    async def _get_provider(self) -> _Provider | Refusal:
        """Return the provider. A failure is remembered too, so that visitors can't cause repeated requests."""
        async with self._discovery_lock:
            if self._provider is None or self._clock.monotonic() >= self._discover_at:
                self._provider = await self._discover()
                is_failure = isinstance(self._provider, Refusal)
                seconds = self._jwt.fetch_floor_seconds if is_failure else self._jwt.fresh_seconds
                self._discover_at = self._clock.monotonic() + seconds
            return self._provider

    async def _discover(self) -> _Provider | Refusal:
        url = f"{self._settings.issuer.rstrip('/')}/.well-known/openid-configuration"
        document = await self._request_json("GET", url, {}, None)
        return document if isinstance(document, Refusal) else self._read_document(document)

    def _read_document(self, document: Mapping[str, Any]) -> _Provider | Refusal:
        issuer = self._settings.issuer
        if document.get("issuer") != issuer:
            return _unreachable(f"its discovery document names the issuer {_quote(document.get('issuer'))}")
        for name in ("authorization_endpoint", "token_endpoint", "jwks_uri"):
            if not isinstance(document.get(name), str) or not is_trusted_address(document[name]):
                return _unreachable(f"`{name}` in its discovery document is not an https address")
        methods = document.get("token_endpoint_auth_methods_supported")
        needs_post = isinstance(methods, list) and "client_secret_basic" not in methods
        method = "client_secret_post" if needs_post else "client_secret_basic"
        values = {"keys": document["jwks_uri"], "issuer": issuer, "audience": self._settings.client_id, "clients": ""}
        userinfo = document.get("userinfo_endpoint")
        return _Provider(
            document["authorization_endpoint"], document["token_endpoint"], method if self._client_secret else "none",
            document.get("authorization_response_iss_parameter_supported") is True,
            TokenVerifier(self._jwt.model_copy(update=values), self._clock, 1, setting="auth.oidc.issuer"),
            userinfo if isinstance(userinfo, str) and is_trusted_address(userinfo) else None,
        )  # fmt: skip

    async def _request_json(
        self, method: str, url: str, headers: Mapping[str, str], body: str | None
    ) -> dict[str, Any] | Refusal:
        """Return the JSON object in the provider's response, also if it describes an error. No redirect is followed."""
        timeout, content = self._jwt.fetch_timeout_seconds, bytearray()
        try:
            async with (
                asyncio.timeout(timeout),
                create_provider_client(url, timeout) as http,
                http.stream(method, url, headers={"accept": "application/json", **headers}, content=body) as response,
            ):
                async for chunk in response.aiter_bytes():
                    content += chunk
                    if len(content) > self._jwt.keyset_bytes:
                        return _unreachable("its response is longer than `auth.jwt.keyset_bytes`")
        except TimeoutError, httpx.TimeoutException:
            return _unreachable("no response within `auth.jwt.fetch_timeout_seconds`")
        except (httpx.HTTPError, httpx.InvalidURL) as error:
            return _unreachable(str(error) or type(error).__name__)
        try:
            document = orjson.loads(content)
        except orjson.JSONDecodeError:
            document = None
        if isinstance(document, dict) and (response.is_success or (method == "POST" and response.is_client_error)):
            return document
        return _unreachable(f"{url} responded with status {response.status_code}, and not as OpenID Connect requires")


def _has_verified_email(claims: Mapping[str, Any]) -> bool:
    """Entra has no `email_verified`, but the optional `xms_edov`: the owner of the address's domain is verified."""
    return claims.get("email_verified", claims.get("xms_edov")) is True


def _unreachable(reason: str) -> Refusal:
    message = f"the OpenID provider can't be used: {reason}"
    return unavailable("OIDC_UNREACHABLE", message, "check `auth.oidc.issuer`", is_temporary=True)


def _invalid_response(reason: str) -> Refusal:
    return forbidden("OIDC_INVALID", reason, "", "compare `auth.oidc` and the secret with the client at the provider")


def _quote_error(response: Mapping[str, Any]) -> str:
    return " ".join(_quote(response[name]) for name in ("error", "error_description") if name in response)


def _quote(value: object) -> str:
    return repr(value)[:_MAX_QUOTED_CHARACTERS]
