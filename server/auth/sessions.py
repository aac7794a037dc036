"""Store the sessions of people who signed in from a browser: with an API key, a token, or a login (`logins`).

The browser has the session's token in a cookie. The file has a digest of it, and the credentials, encrypted with a key
that is derived from the token. Each request of the session therefore verifies the credentials as if the page had sent
them: a session ends at once when its key is revoked, and a copy of the file is of no use.
"""

import base64
import hashlib
import hmac
import sqlite3
from dataclasses import dataclass

from cachetools import FIFOCache
from cryptography.hazmat.primitives.ciphers.aead import AESGCM

from engine.runtime.clock import Clock
from memql.errors import Refusal
from server.auth.api_key_format import digests_match
from server.auth.credential_database import CredentialDatabase
from server.auth.identity import Identity
from server.config.auth_settings import Auth

TOKEN_BYTES = 32
_NONCE = bytes(12)
"""A constant, since each key encrypts a single text."""
_HOUR = 3_600_000_000


@dataclass(frozen=True, slots=True)
class Session:
    """A session. `credentials` are the key or token that it was created with. Each request must have the header
    `authorization` besides the cookie: only this server's own pages can read its value. `expires_at` is in microseconds
    since 1970."""

    id: str
    credentials: str
    authorization: str
    expires_at: int

    def is_authorized(self, header: str) -> bool:
        """Return whether the header `Authorization` of a request is that of this session."""
        return digests_match(self.authorization.encode(), header.strip().encode())


class SessionStore:
    """The sessions of one data directory. Thread-safe."""

    def __init__(self, database: CredentialDatabase, clock: Clock, settings: Auth) -> None:
        self._database = database
        self._clock = clock
        self._settings = settings
        self._cache: FIFOCache[str, Session] = FIFOCache(settings.cached)
        """Changed only while the database is locked, so that it never has a session that was deleted."""
        database.on_change(self._cache.clear)

    def create(self, credentials: str, identity: Identity) -> tuple[str, Session] | Refusal:
        """Create a session for these credentials, which were verified and belong to `identity`. Return the text of its
        cookie and the session.

        It ends with the credentials, or after `auth.session_hours`. Above `auth.sessions` the caller's oldest sessions
        end.
        """
        now = self._clock.now()
        token = base64.urlsafe_b64encode(self._clock.entropy(TOKEN_BYTES)).decode().rstrip("=")
        expires_at = now + round(self._settings.session_hours * _HOUR)
        if identity.expires_at is not None:
            expires_at = min(expires_at, identity.expires_at)

        def work(db: sqlite3.Connection) -> tuple[str, Session]:
            session = Session(self._session_id(token), credentials, _authorization(token), expires_at)
            encrypted = AESGCM(_derive_key(token, "credentials")).encrypt(_NONCE, credentials.encode(), None)
            row = session.id, identity.key, encrypted, now, expires_at
            db.execute("INSERT INTO sessions VALUES (?, ?, ?, ?, ?)", row)
            ended = db.execute(
                """
                DELETE FROM sessions WHERE expires_at <= ?1 OR id IN (
                    SELECT id FROM sessions WHERE caller = ?2 ORDER BY created_at DESC, rowid DESC LIMIT -1 OFFSET ?3
                ) RETURNING id
                """,
                (now, identity.key, self._settings.sessions),
            ).fetchall()
            for ended_row in ended:
                self._cache.pop(ended_row["id"], None)
            self._cache[session.id] = session
            return token, session

        return self._database.run(work)

    def get_cached(self, token: str) -> Session | None:
        """Return a recently used session that has not expired, without reading the file."""
        return self._unexpired(self._cache.get(self._session_id(token)) if self._database.is_current else None)

    def find(self, token: str) -> Session | Refusal | None:
        """Return the session with this token; None if there is none, or if it has ended."""

        def work(db: sqlite3.Connection) -> Session | None:
            id_ = self._session_id(token)
            row = db.execute("SELECT credentials, expires_at FROM sessions WHERE id = ?", (id_,)).fetchone()
            if row is None:
                return None
            credentials = AESGCM(_derive_key(token, "credentials")).decrypt(_NONCE, row["credentials"], None).decode()
            session = Session(id_, credentials, _authorization(token), row["expires_at"])
            self._cache[id_] = session
            return session

        session = self.get_cached(token) or self._database.run(work)
        if session is None and self._database.refresh():
            session = self._database.run(work)
        return session if isinstance(session, Refusal) else self._unexpired(session)

    def end(self, session_id: str) -> Refusal | None:
        """End a session. Ending it again has no effect."""

        def work(db: sqlite3.Connection) -> None:
            db.execute("DELETE FROM sessions WHERE id = ?", (session_id,))
            self._cache.pop(session_id, None)

        return self._database.run(work)

    def _session_id(self, token: str) -> str:
        return self._database.digest(token).hex()

    def _unexpired(self, session: Session | None) -> Session | None:
        return session if session and session.expires_at > self._clock.now() else None


def _authorization(token: str) -> str:
    return f"Session {_derive_key(token, 'page').hex()}"


def _derive_key(token: str, purpose: str) -> bytes:
    """Return one of the keys of a session, which reveals neither the token nor the others."""
    return hmac.digest(token.encode(), purpose.encode(), hashlib.sha256)
