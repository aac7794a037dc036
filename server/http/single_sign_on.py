"""The two addresses that a browser opens to sign in by OpenID Connect.

    GET /session/oidc?next=PATH    redirects to the provider
    GET /session/oidc/callback     creates the session, and redirects to PATH of the console

All redirects to the console begin with `auth.public_url`. After a failure they end with `#signInError=CODE`, and the
reason is in the log: the page shows no text that a link could have chosen.
"""

import asyncio
import os

import structlog
from starlette.requests import Request
from starlette.responses import RedirectResponse, Response
from starlette.routing import Route

from engine.runtime.clock import Clock
from memql.errors import Problem, Refusal
from server.auth.attempt_limiter import find_peer
from server.auth.authenticator import Authenticator
from server.auth.identity import Identity
from server.auth.openid import STALE_FLOW, AuthorizationFlow, OpenIdClient
from server.auth.session_cookie import format_flow_cookie, read_flow_cookie
from server.auth.startup import read_client_secret
from server.config.auth_settings import OPENID_CALLBACK_PATH, OPENID_PATH, Auth
from server.http.session import SessionEndpoint

log = structlog.get_logger("memql")


class SingleSignOnEndpoint:
    """Responds to the requests in `routes`. The settings must have no `startup_problems`."""

    def __init__(self, authenticator: Authenticator, sessions: SessionEndpoint, clock: Clock, settings: Auth) -> None:
        client_secret = read_client_secret(settings.oidc, os.environ)
        assert not isinstance(client_secret, Problem), client_secret
        self._client = OpenIdClient(settings, client_secret, clock)
        self._authenticator = authenticator
        self._sessions = sessions
        self._console_url = settings.public_url.rstrip("/")
        self._uses_tls = settings.public_url.startswith("https:")
        self._flow_seconds = settings.oidc.sign_in_seconds

    @property
    def routes(self) -> list[Route]:
        return [Route(OPENID_PATH, self._start), Route(OPENID_CALLBACK_PATH, self._finish)]

    async def _start(self, request: Request) -> Response:
        started = await self._client.start(request.query_params.get("next", "/"))
        if isinstance(started, Refusal):
            return self._report_failure(started, "/")
        flow, url = started
        return _redirect(url, format_flow_cookie(request, flow.encode(), self._flow_seconds, uses_tls=self._uses_tls))

    async def _finish(self, request: Request) -> Response:
        flow = AuthorizationFlow.decode(read_flow_cookie(request, uses_tls=self._uses_tls))
        if flow is None or not self._client.is_response_to(flow, request.query_params):
            return self._report_failure(STALE_FLOW, "/")  # The cookie stays: it may belong to another tab.
        cookie = await self._create_session(request, flow)
        if isinstance(cookie, Refusal):
            response = self._report_failure(cookie, flow.return_path)
        else:
            response = _redirect(self._console_url + flow.return_path, cookie)
        response.headers.append("set-cookie", format_flow_cookie(request, "", 0, uses_tls=self._uses_tls))
        return response

    async def _create_session(self, request: Request, flow: AuthorizationFlow) -> str | Refusal:
        """Return the header Set-Cookie of the new session."""
        identity = await self._identify(request, flow)
        if isinstance(identity, Refusal):
            return identity
        tokens = await asyncio.to_thread(self._authenticator.logins.create_for_browser, identity)
        if isinstance(tokens, Refusal):
            return tokens
        created = await self._sessions.create_session(
            request, tokens.access_token, tokens.identity, uses_tls=self._uses_tls
        )
        return created if isinstance(created, Refusal) else created[0]

    async def _identify(self, request: Request, flow: AuthorizationFlow) -> Identity | Refusal:
        """Each attempt causes a request to the provider, so it counts as failed until it has succeeded."""
        failures, peer = self._authenticator.failures, find_peer(request)
        if refusal := failures.check(peer):
            return refusal
        failures.add(peer)
        identity = await self._client.finish(flow, request.query_params)
        if isinstance(identity, Identity):
            failures.remove(peer)
        return identity

    def _report_failure(self, refusal: Refusal, path: str) -> Response:
        log.warning("a single sign-on failed", problem=str(refusal))
        return _redirect(f"{self._console_url}{path.partition('#')[0]}#signInError={refusal.problems[0].code}")


def _redirect(url: str, cookie: str | None = None) -> Response:
    headers = {"cache-control": "no-store", "referrer-policy": "no-referrer"}
    return RedirectResponse(url, 303, headers | ({"set-cookie": cookie} if cookie else {}))
