"""Sign-in of the web console, and of other pages of this server.

    GET /session       who the page acts for
    POST /session      sign in, with the header `Authorization: Bearer <API key or token>` and no body
    DELETE /session    sign out; connections and subscriptions of the session end

Each responds with the state after the request:

    {"caller": {"principal", "kind", "owners", "tenant", "role", "scopes", "expiresAt"} or null,
     "authorization": "Session …" or null, "version": "1.2.3", "inCluster": false, "account": "ada" or null,
     "signIn": {"password": true, "registration": "off", "minPasswordCharacters": 12,
                "singleSignOn": {"label", "url"} or null}}

`caller` has the same fields as `me` of GraphQL. If it is null, the page must ask for a key, or offer what `signIn`
lists (`accounts`, `single_sign_on`). `account` is the name of somebody who signed in with a password. The page sends
`authorization`, unless it is null, as the header `Authorization` of each request and as `authorization` in the payload
of connection_init. The browser adds the session's cookie, which scripts can't read. Neither is accepted without the
other, so a page of another site can't use the session. A request of a session that has ended gets the status 401, and a
WebSocket is closed with 4403.
"""

import asyncio
import threading
from typing import Any

import structlog
from starlette.requests import Request
from starlette.responses import Response

from engine.runtime.clock import Clock
from memql.errors import Refusal
from memql.types.values import iso
from server import __version__
from server.auth.authenticator import Authenticator
from server.auth.credential_expiry import CredentialMonitor
from server.auth.identity import UNAUTHENTICATED, Identity, Scope, unauthenticated
from server.auth.session_cookie import format_session_cookie
from server.auth.sessions import Session
from server.config.auth_settings import OPENID_PATH, Auth
from server.http.responses import json_response, refusal_response

log = structlog.get_logger("memql")

LOADING_EXAMPLES = threading.Event()
"""Set while this process imports the examples of `memql serve --demo`."""


class SessionEndpoint:
    """Responds to requests of `/session`."""

    def __init__(
        self,
        authenticator: Authenticator,
        credentials: CredentialMonitor,
        clock: Clock,
        settings: Auth,
        *,
        in_cluster: bool,
    ) -> None:
        self._authenticator = authenticator
        self._credentials = credentials
        self._clock = clock
        self._settings = settings
        self._in_cluster = in_cluster

    async def respond(self, request: Request) -> Response:
        session = await self._authenticator.find_session(request)
        if isinstance(session, Refusal):
            return refusal_response(session, request.state.request_id)
        match request.method:
            case "POST":
                return await self._sign_in(request)
            case "DELETE":
                return await self._sign_out(request, session)
        return await self._state_response(request, session)

    async def _sign_in(self, request: Request) -> Response:
        scheme, _, credentials = request.headers.get("authorization", "").strip().partition(" ")
        if scheme.lower() != "bearer":
            return refusal_response(unauthenticated("a key is required"), request.state.request_id)
        identity = await self._authenticator(request, None)
        if isinstance(identity, Refusal):
            return refusal_response(identity, request.state.request_id)
        return await self.open_session(request, credentials.strip(), identity)

    async def open_session(self, request: Request, credentials: str, identity: Identity) -> Response:
        """Respond with the state and the cookie of a new session, for credentials that were verified."""
        created = await self.create_session(request, credentials, identity)
        if isinstance(created, Refusal):
            return refusal_response(created, request.state.request_id)
        cookie, session = created
        response = await self._state_response(request, session)
        response.headers["set-cookie"] = cookie
        return response

    async def create_session(
        self, request: Request, credentials: str, identity: Identity, *, uses_tls: bool = False
    ) -> tuple[str, Session] | Refusal:
        """Create a session in place of the one that the browser has sent. Return its header Set-Cookie, and itself."""
        created = await asyncio.to_thread(self._authenticator.sessions.create, credentials, identity)
        if isinstance(created, Refusal):
            return created
        if isinstance(old_session := await self._authenticator.find_session(request), Session):
            await self._end_session(old_session)
        log.info("a session was created", principal=identity.principal.id, credentials=identity.key)
        token, session = created
        seconds = (session.expires_at - self._clock.now()) // 1_000_000
        return format_session_cookie(request, token, seconds, uses_tls=uses_tls), session

    async def _sign_out(self, request: Request, session: Session | None) -> Response:
        if session and not session.is_authorized(request.headers.get("authorization", "")):
            return refusal_response(unauthenticated("this is not the session's header"), request.state.request_id)
        if session and (refusal := await self._end_session(session)):
            return refusal_response(refusal, request.state.request_id)
        response = await self._state_response(request, None)
        response.headers["set-cookie"] = format_session_cookie(request, "", 0)
        return response

    async def _end_session(self, session: Session) -> Refusal | None:
        refusal = await asyncio.to_thread(self._authenticator.sessions.end, session.id)
        self._credentials.end_session(session.id)
        return refusal or await asyncio.to_thread(self._authenticator.logins.end_browser_login, session.credentials)

    async def _describe_methods(self, identity: Identity | None) -> dict[str, Any]:
        """Return how people can sign in. A password is offered to those who must, once anybody can have one."""
        passwords, oidc = self._settings.passwords, self._settings.oidc
        offers_password = passwords.enabled and identity is None
        if offers_password and passwords.registration == "off":
            offers_password = await asyncio.to_thread(self._authenticator.accounts.has_accounts) is not False
        url = self._settings.public_url.rstrip("/") + OPENID_PATH
        return {
            "password": offers_password,
            "registration": passwords.registration if passwords.enabled else "off",
            "minPasswordCharacters": passwords.min_characters,
            "singleSignOn": {"label": oidc.label, "url": url} if oidc.issuer else None,
        }

    async def _state_response(self, request: Request, session: Session | None) -> Response:
        identity = await self._authenticator.session_identity(session) if session else None
        if isinstance(identity, Refusal) and identity.problems[0].code != UNAUTHENTICATED:
            return refusal_response(identity, request.state.request_id)
        if not isinstance(identity, Identity):
            session, identity = None, self._authenticator.local_identity(request)
        response = json_response(
            {
                "caller": _describe_caller(identity) if identity else None,
                "authorization": session.authorization if session else None,
                "version": __version__,
                "inCluster": self._in_cluster,
                "isLoadingExamples": LOADING_EXAMPLES.is_set(),
                "account": identity.account if identity else None,
                "signIn": await self._describe_methods(identity),
            }
        )
        response.headers["cache-control"] = "no-store"
        response.headers["cross-origin-resource-policy"] = "same-origin"
        response.headers["x-content-type-options"] = "nosniff"
        return response


def _describe_caller(identity: Identity) -> dict[str, Any]:
    """Return the fields of `me` in GraphQL."""
    return {
        "principal": identity.principal.id,
        "kind": identity.kind.name,
        "owners": sorted(identity.principal.owners),
        "tenant": identity.tenant,
        "role": identity.role.name,
        "scopes": [scope.name for scope in Scope if scope in identity.scopes],
        "expiresAt": None if identity.expires_at is None else iso(identity.expires_at),
    }
