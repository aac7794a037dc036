"""Authenticate requests.

Credentials always take precedence: an API key, the access token of a login, a JWT where a provider is configured, or a
session. A request without credentials is accepted only from a person at this machine (`local_access`).

A cookie alone is never accepted, since browsers also send it for other pages. Requests of a session need its header
`Authorization: Session …` too, whose value only this server's own pages can read.
"""

import asyncio
from dataclasses import replace
from typing import TYPE_CHECKING

from starlette.requests import HTTPConnection

from engine.runtime.clock import Clock
from memql.errors import Refusal
from server.auth import api_key_format
from server.auth.accounts import AccountStore
from server.auth.api_keys import Key, KeyStore
from server.auth.attempt_limiter import AttemptCounter, InvalidCredentials, PeerFailures, find_peer, rate_limit_refusal
from server.auth.identity import LOCAL, Identity, unauthenticated
from server.auth.local_access import find_remote_sign
from server.auth.logins import ACCESS_PREFIX, LoginStore
from server.auth.origins import is_marked_cross_site
from server.auth.session_cookie import read_session_token
from server.auth.sessions import Session, SessionStore
from server.config.auth_settings import Auth

if TYPE_CHECKING:
    from server.auth.jwt_tokens import TokenVerifier

_UNKNOWN_KEY = InvalidCredentials("this is not a key of this server")


class Authenticator:
    """Determines the identity of a connection. `key_requirement` says why callers from this machine need a key;
    it is None if they need none."""

    def __init__(self, settings: Auth, keys: KeyStore, clock: Clock, *, key_requirement: str | None) -> None:
        self._keys = keys
        self.sessions = SessionStore(keys.database, clock, settings)
        self.logins = LoginStore(keys.database, clock, settings)
        self.accounts = AccountStore(keys.database, self.logins, clock, settings)
        self._clock = clock
        self._key_requirement = key_requirement
        self._tokens: TokenVerifier | None = None
        if settings.jwt.keys:
            from server.auth import jwt_tokens  # Its libraries take a tenth of a second to import.

            self._tokens = jwt_tokens.TokenVerifier(settings.jwt, clock, settings.cached)
        self.failures = PeerFailures(settings.failed_attempts, settings.peers, clock)
        self._requests = AttemptCounter(settings.requests_per_minute, settings.peers)
        self._usage_flush: asyncio.Future[None] | None = None

    async def __call__(self, connection: HTTPConnection, credentials: str | None) -> Identity | Refusal:
        header = credentials if credentials is not None else connection.headers.get("authorization")
        if header is None:
            reason = self._key_requirement or find_remote_sign(connection)
            return unauthenticated(f"credentials are required, since {reason}") if reason else LOCAL
        scheme, _, secret = header.strip().partition(" ")
        secret = secret.strip()
        if scheme.lower() == "session":
            session = await self.find_session(connection)
            if isinstance(session, Session) and not session.is_authorized(header):
                session = None
            return session if isinstance(session, Refusal) else await self.session_identity(session)
        if scheme.lower() != "bearer" or not secret:
            return unauthenticated("credentials must be `Bearer`, a space, and a key or token")
        if identity := self._cached_identity(secret):
            return self._apply_rate_limit(identity)
        return await self._verify_attempt(secret, find_peer(connection))

    async def _verify_attempt(self, secret: str, peer: str) -> Identity | Refusal:
        """Verify credentials that are not cached, and count a failure for the peer.

        Above its limit, keys are refused unseen, since each lookup reads the database. Tokens are still verified: they
        are renewed all the time, so one client could otherwise lock out all others with its address.
        """
        if api_key_format.has_key_prefix(secret) and (refusal := self.failures.check(peer)):
            return refusal
        result = await self._verify(secret)
        if not isinstance(result, InvalidCredentials):
            return self._apply_rate_limit(result) if isinstance(result, Identity) else result
        if not result.is_genuine:
            if refusal := self.failures.check(peer):
                return refusal
            self.failures.add(peer)
        return unauthenticated(result.reason)

    async def find_session(self, connection: HTTPConnection) -> Session | Refusal | None:
        """Return the session that the browser's cookie names; None if there is none. This doesn't authenticate."""
        token = read_session_token(connection)
        if not token or is_marked_cross_site(connection.headers):
            return None
        return self.sessions.get_cached(token) or await asyncio.to_thread(self.sessions.find, token)

    async def session_identity(self, session: Session | None) -> Identity | Refusal:
        """Verify the credentials that the user signed in with, and return their identity."""
        if session is None:
            return unauthenticated("this session has ended: sign in again")
        identity = self._cached_identity(session.credentials) or await self._verify(session.credentials)
        if isinstance(identity, InvalidCredentials):
            return unauthenticated(f"this session has ended: {identity.reason}")
        if isinstance(identity, Refusal):
            return identity
        return self._apply_rate_limit(
            replace(identity, expires_at=session.expires_at, session_id=session.id, credentials=session.credentials)
        )

    def _apply_rate_limit(self, identity: Identity) -> Identity | Refusal:
        """Return the identity, or a refusal above its request rate: a runaway client must not take the server from the
        others."""
        now = self._clock.monotonic()
        if seconds := self._requests.retry_after(identity.key, now):
            message = "more requests than `auth.requests_per_minute` allows"
            return rate_limit_refusal("TOO_MANY_REQUESTS", message, seconds)
        self._requests.add_attempt(identity.key, now)
        return identity

    def _cached_identity(self, secret: str) -> Identity | None:
        """Return the identity of recently verified credentials. Takes microseconds and reads no file."""
        if secret.startswith(ACCESS_PREFIX):
            return self.logins.get_cached(secret)
        if not api_key_format.has_key_prefix(secret):
            return self._tokens.get_cached(secret) if self._tokens else None
        key = self._keys.get_cached(secret)
        return self._record_use(key) if key and not key.end_reason(self._clock.now()) else None

    async def _verify(self, secret: str) -> Identity | Refusal | InvalidCredentials:
        if secret.startswith(ACCESS_PREFIX):
            return await asyncio.to_thread(self.logins.verify, secret)
        if not api_key_format.has_key_prefix(secret):
            return await self._tokens.verify(secret) if self._tokens else _UNKNOWN_KEY
        key = await asyncio.to_thread(self._keys.find, secret)
        if isinstance(key, Refusal):
            return key
        if key is None:
            is_well_formed = api_key_format.parse_key_id(secret) is not None
            return _UNKNOWN_KEY if is_well_formed else InvalidCredentials("this key is mistyped or incomplete")
        reason = key.end_reason(self._clock.now())
        return InvalidCredentials(reason, is_genuine=True) if reason else self._record_use(key)

    def _record_use(self, key: Key) -> Identity:
        if self._keys.record_use(key) and (self._usage_flush is None or self._usage_flush.done()):
            self._usage_flush = asyncio.ensure_future(asyncio.to_thread(self._keys.flush_usage))
        return key.identity

    def local_identity(self, connection: HTTPConnection) -> Identity | None:
        """Return the identity of the user of this machine if the request comes from there, directly and not from a page
        of another site; else None."""
        return None if self._key_requirement or find_remote_sign(connection) else LOCAL
