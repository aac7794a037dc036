"""The requests of people and programs about their own account. Each is a POST with a JSON object of texts.

    /auth/login         name, password, tenant?                 → the tokens
    /auth/refresh       refreshToken                            → the next tokens
    /auth/logout        refreshToken                            → {}
    /auth/password      name, password, newPassword, tenant?    → {"name", "tenant"}; all logins of the account end
    /auth/invitation    invitation, password?                   → {"name", "tenant"}; without a password it only looks
    /auth/register      name, password                          → 202 {"needsApproval"}, also if the name is taken
    /session/password   name, password, tenant?                 → a session for the browser, like POST /session

The tokens are {"accessToken", "tokenType": "Bearer", "expiresIn": seconds, "refreshToken", "loginExpiresAt"}.
"""

from collections.abc import Awaitable, Callable, Mapping, Sequence
from functools import partial

import orjson
from starlette.requests import ClientDisconnect, Request
from starlette.responses import Response
from starlette.routing import Route

from engine.runtime.clock import Clock
from memql.errors import Reason, Refusal, forbidden, invalid, suggest_name
from memql.types.values import iso
from server.auth.accounts import Account
from server.auth.attempt_limiter import find_peer
from server.auth.logins import LoginTokens
from server.auth.password_sign_in import PasswordAttempt, PasswordSignIn
from server.config.settings import Settings
from server.http.responses import error_response, json_response, refusal_response
from server.http.session import SessionEndpoint

MAX_BODY_BYTES = 16_384
"""Longest body of these requests, which anybody may send."""

type _Fields = Mapping[str, str]
type _Handler = Callable[[Request, _Fields], Awaitable[Response | Refusal]]


class AccountEndpoint:
    """Responds to the requests in `routes`."""

    def __init__(self, sign_in: PasswordSignIn, sessions: SessionEndpoint, clock: Clock, settings: Settings) -> None:
        self._sign_in = sign_in
        self._sessions = sessions
        self._clock = clock
        self._default_tenant = settings.tenant
        self._settings = settings.auth.passwords

    @property
    def routes(self) -> list[Route]:
        handlers: Mapping[str, tuple[_Handler, Sequence[str], Sequence[str]]] = {
            "/auth/login": (self._log_in, ("name", "password"), ("tenant",)),
            "/auth/refresh": (self._refresh, ("refreshToken",), ()),
            "/auth/logout": (self._log_out, ("refreshToken",), ()),
            "/auth/password": (self._change_password, ("name", "password", "newPassword"), ("tenant",)),
            "/auth/invitation": (self._accept_invitation, ("invitation",), ("password",)),
            "/auth/register": (self._register, ("name", "password"), ()),
            "/session/password": (self._open_session, ("name", "password"), ("tenant",)),
        }
        return [Route(path, partial(self._respond, *entry), methods=["POST"]) for path, entry in handlers.items()]

    async def _respond(
        self, handler: _Handler, required: Sequence[str], optional: Sequence[str], request: Request
    ) -> Response:
        fields = await _read_fields(request, required, optional) if self._settings.enabled else _PASSWORDS_OFF
        result = fields if isinstance(fields, Refusal) else await handler(request, fields)
        response = _refusal_response(result, request.state.request_id) if isinstance(result, Refusal) else result
        response.headers["cache-control"] = "no-store"
        return response

    async def _log_in(self, request: Request, fields: _Fields) -> Response | Refusal:
        return self._tokens_response(await self._sign_in.log_in(self._attempt(request, fields), is_browser=False))

    async def _open_session(self, request: Request, fields: _Fields) -> Response | Refusal:
        tokens = await self._sign_in.log_in(self._attempt(request, fields), is_browser=True)
        if isinstance(tokens, Refusal):
            return tokens
        return await self._sessions.open_session(request, tokens.access_token, tokens.identity)

    async def _refresh(self, request: Request, fields: _Fields) -> Response | Refusal:
        return self._tokens_response(await self._sign_in.refresh(fields["refreshToken"], find_peer(request)))

    async def _log_out(self, request: Request, fields: _Fields) -> Response | Refusal:
        return await self._sign_in.log_out(fields["refreshToken"], find_peer(request)) or json_response({})

    async def _change_password(self, request: Request, fields: _Fields) -> Response | Refusal:
        attempt = self._attempt(request, fields)
        return _account_response(await self._sign_in.change_password(attempt, fields["newPassword"]))

    async def _accept_invitation(self, request: Request, fields: _Fields) -> Response | Refusal:
        token, peer = fields["invitation"], find_peer(request)
        if "password" not in fields:
            return _account_response(await self._sign_in.find_invited(token, peer))
        return _account_response(await self._sign_in.accept_invitation(token, fields["password"], peer))

    async def _register(self, request: Request, fields: _Fields) -> Response | Refusal:
        refusal = await self._sign_in.register(self._attempt(request, fields))
        return refusal or json_response({"needsApproval": self._settings.registration == "approval"}, 202)

    def _attempt(self, request: Request, fields: _Fields) -> PasswordAttempt:
        tenant = fields.get("tenant") or self._default_tenant
        return PasswordAttempt(tenant, fields["name"], fields["password"], find_peer(request))

    def _tokens_response(self, tokens: LoginTokens | Refusal) -> Response | Refusal:
        if isinstance(tokens, Refusal):
            return tokens
        return json_response(
            {
                "accessToken": tokens.access_token,
                "tokenType": "Bearer",
                "expiresIn": round(((tokens.identity.expires_at or 0) - self._clock.now()) / 1e6),
                "refreshToken": tokens.refresh_token,
                "loginExpiresAt": iso(tokens.expires_at),
            }
        )


_PASSWORDS_OFF = forbidden(
    "PASSWORDS_OFF", "this server accepts no passwords (`auth.passwords.enabled`)", "", "use single sign-on or a key"
)


async def _read_fields(request: Request, required: Sequence[str], optional: Sequence[str]) -> _Fields | Refusal:
    """Return the fields of the body. It must be declared as JSON, which no form of another site can do."""
    hint = f"send a JSON object with {', '.join(f'`{name}`' for name in required)}"
    if request.headers.get("content-type", "").partition(";")[0].strip().lower() != "application/json":
        return invalid("BAD_REQUEST", "the header `Content-Type` must be application/json", "", hint)
    content = bytearray()
    try:
        async for chunk in request.stream():
            content += chunk
            if len(content) > MAX_BODY_BYTES:
                return invalid("BAD_REQUEST", f"the body is longer than {MAX_BODY_BYTES:,} bytes", "", hint)
        body = orjson.loads(content)
    except orjson.JSONDecodeError, ClientDisconnect:
        body = None
    if not isinstance(body, dict):
        return invalid("BAD_REQUEST", "the body is not a JSON object", "", hint)
    fields, names = {name: value for name, value in body.items() if value is not None}, (*required, *optional)
    for name in (*fields, *required):
        if name not in names:
            place = name[:50]
            return invalid("BAD_REQUEST", f"there is no field `{place}`", place, suggest_name(place, names) or hint)
        if not isinstance(fields.get(name), str):
            return invalid("BAD_REQUEST", f"`{name}` must be a text", name, hint)
    return fields


def _account_response(account: Account | Refusal) -> Response | Refusal:
    return account if isinstance(account, Refusal) else json_response({"name": account.name, "tenant": account.tenant})


def _refusal_response(refusal: Refusal, request_id: str) -> Response:
    if refusal.reason is not Reason.INVALID:
        return refusal_response(refusal, request_id)
    problem = refusal.problems[0]
    return error_response(400, problem.code, f"{problem.message}: {problem.hint}", request_id, place=problem.place)
