"""Store logins: who has proved their identity with a password or at an OpenID provider, and until when.

A login is used by its tokens, which are signed with the secret of the key store:

    access token     ma_<handle>_<expiry>_<signature>         a bearer token, like an API key
    refresh token    mr_<family>_<generation>_<signature>     is exchanged, once, for the next two tokens

The family is random, the handle is its digest, and the id in the file is the digest of the handle. No token can
therefore be made from the files, and no refresh token from an access token. A refresh token of an earlier generation
has been copied, and ends the login. The session of a browser holds an access token that lasts as long as its login.
"""

import hashlib
import re
import sqlite3
from collections.abc import Mapping
from dataclasses import dataclass, field, replace
from typing import Any

import orjson
from cachetools import FIFOCache

from engine.runtime.clock import Clock
from memql.errors import Refusal
from server.auth.api_key_format import digests_match
from server.auth.attempt_limiter import InvalidCredentials
from server.auth.credential_database import CredentialDatabase
from server.auth.identity import ROLES, Identity, PrincipalKind, Role, make_principal
from server.config.auth_settings import Auth

ACCESS_PREFIX, REFRESH_PREFIX = "ma_", "mr_"
MINUTE, HOUR, DAY = 60_000_000, 3_600_000_000, 86_400_000_000
_FAMILY_BYTES = 32
_TOKEN = re.compile(r"(m[ar]_([0-9a-f]{64})_([0-9]{1,18}))_([0-9a-f]{64})\Z")

_UNKNOWN_ACCESS_TOKEN = InvalidCredentials("this is not an access token of this server")
_UNKNOWN_REFRESH_TOKEN = InvalidCredentials("this is not a refresh token of this server")
_ENDED = InvalidCredentials("this login has expired, was signed out, or its account was changed", is_genuine=True)
REUSED = InvalidCredentials("this refresh token was used before, so its login has ended", is_genuine=True)


@dataclass(frozen=True, slots=True)
class LoginTokens:
    """The current tokens of a login. `identity` expires with the access token, and the login at `expires_at`, in
    microseconds since 1970. The login of a browser has no refresh token."""

    identity: Identity
    expires_at: int
    access_token: str = field(repr=False)
    refresh_token: str | None = field(repr=False)


class LoginStore:
    """The logins of one data directory, or of a cluster. Thread-safe."""

    def __init__(self, database: CredentialDatabase, clock: Clock, settings: Auth) -> None:
        self._database = database
        self._clock = clock
        self._settings = settings
        self._cache: FIFOCache[bytes, Identity] = FIFOCache(settings.cached)
        """By the digest of the access token. Changed only while the database is locked, so that it never has a login
        that was deleted."""
        database.on_change(self._cache.clear)

    def create_for_browser(self, identity: Identity) -> LoginTokens | Refusal:
        """Create the login of somebody without an account."""
        return self._database.run(lambda db: self.insert(db, identity, is_browser=True))

    def insert(self, db: sqlite3.Connection, identity: Identity, *, is_browser: bool) -> LoginTokens:
        """Add a login in the open transaction. Above `auth.sessions` the caller's oldest ones end."""
        now, settings = self._clock.now(), self._settings
        lifetime = settings.session_hours * HOUR if is_browser else settings.passwords.login_days * DAY
        family = self._clock.entropy(_FAMILY_BYTES).hex()
        row = db.execute(f"INSERT INTO logins VALUES ({', '.join('?' * 11)}) RETURNING *", (
            self._login_id(_handle(family)), identity.key, identity.account, identity.tenant, identity.principal.id,
            identity.kind.value, orjson.dumps(sorted(identity.principal.owners)).decode(), identity.role.value,
            None if is_browser else 0, now, now + round(lifetime),
        )).fetchone()  # fmt: skip
        oldest = "SELECT id FROM logins WHERE caller = ? ORDER BY created_at DESC, rowid DESC LIMIT -1 OFFSET ?"
        self._delete(db, f"expires_at <= ? OR id IN ({oldest})", now, identity.key, settings.sessions)
        return self._issue_tokens(family, row)

    def get_cached(self, access_token: str) -> Identity | None:
        """Return the identity of a recently verified token that is still valid, without reading the file."""
        try:
            identity = self._cache[_cache_key(access_token)] if self._database.is_current else None
        except KeyError:
            return None
        return identity if identity and (identity.expires_at or 0) > self._clock.now() else None

    def verify(self, access_token: str) -> Identity | InvalidCredentials | Refusal:
        """Return the identity of an access token."""

        def work(db: sqlite3.Connection) -> Identity | InvalidCredentials:
            if (parts := self._parse(access_token, ACCESS_PREFIX)) is None:
                return _UNKNOWN_ACCESS_TOKEN
            handle, expires_at = parts
            if expires_at <= self._clock.now():
                return InvalidCredentials("this token has expired", is_genuine=True)
            if (row := self._find_row(db, handle)) is None:
                return _ENDED
            identity = replace(_identity_from_row(row), expires_at=min(expires_at, row["expires_at"]))
            self._cache[_cache_key(access_token)] = identity
            return identity

        result = self._database.run(work)
        return self._database.run(work) if result is _ENDED and self._database.refresh() else result

    def find_login_id(self, refresh_token: str) -> str | InvalidCredentials | Refusal:
        """Return the id of the login for which a refresh token was issued. It may have ended."""

        def work(_: sqlite3.Connection) -> str | InvalidCredentials:
            parts = self._parse(refresh_token, REFRESH_PREFIX)
            return self._login_id(_handle(parts[0])) if parts else _UNKNOWN_REFRESH_TOKEN

        return self._database.run(work)

    def is_used(self, refresh_token: str) -> bool | Refusal:
        """Return whether a refresh token of a running login was exchanged before. This changes nothing."""

        def work(db: sqlite3.Connection) -> bool:
            if (parts := self._parse(refresh_token, REFRESH_PREFIX)) is None:
                return False
            family, generation = parts
            row = self._find_row(db, _handle(family))
            return row is not None and generation < row["generation"]

        return self._database.run(work)

    def rotate(self, refresh_token: str) -> LoginTokens | InvalidCredentials | Refusal:
        """Exchange a refresh token for the next tokens. If it was exchanged before, end its login."""

        def work(db: sqlite3.Connection) -> LoginTokens | InvalidCredentials:
            if (parts := self._parse(refresh_token, REFRESH_PREFIX)) is None:
                return _UNKNOWN_REFRESH_TOKEN
            family, generation = parts
            if (row := self._find_row(db, _handle(family))) is None:
                return _ENDED
            if generation != row["generation"]:
                self._delete(db, "id = ?", row["id"])
                return REUSED
            sql = "UPDATE logins SET generation = generation + 1 WHERE id = ? RETURNING *"
            return self._issue_tokens(family, db.execute(sql, (row["id"],)).fetchone())

        return self._database.run_on_latest(work)

    def end(self, login_id: str) -> Refusal | None:
        """End a login. Ending it again has no effect."""
        return self._database.run_on_latest(lambda db: self._delete(db, "id = ?", login_id))

    def end_browser_login(self, credentials: str) -> Refusal | None:
        """End the login that was created for the session with these credentials, if there is one."""

        def work(db: sqlite3.Connection) -> None:
            if parts := self._parse(credentials, ACCESS_PREFIX):
                self._delete(db, "id = ? AND generation IS NULL", self._login_id(parts[0]))

        return self._database.run(work)

    def delete_caller_logins(self, db: sqlite3.Connection, caller: str) -> None:
        """Delete the logins whose identity has the key `caller`, in the open transaction."""
        self._delete(db, "caller = ?", caller)

    def delete_tenant_logins(self, db: sqlite3.Connection, tenant: str) -> None:
        """Delete the logins of a tenant, in the open transaction."""
        self._delete(db, "tenant = ?", tenant)

    def _delete(self, db: sqlite3.Connection, condition: str, *parameters: object) -> None:
        if db.execute(f"DELETE FROM logins WHERE {condition}", parameters).rowcount:
            self._cache.clear()

    def _find_row(self, db: sqlite3.Connection, handle: str) -> Any:
        sql = "SELECT * FROM logins WHERE id = ? AND expires_at > ?"
        return db.execute(sql, (self._login_id(handle), self._clock.now())).fetchone()

    def _issue_tokens(self, family: str, row: Mapping[str, Any]) -> LoginTokens:
        access_expiry, refresh_token = row["expires_at"], None
        if row["generation"] is not None:
            lifetime = round(self._settings.passwords.access_token_minutes * MINUTE)
            access_expiry = min(access_expiry, self._clock.now() + lifetime)
            refresh_token = self._sign(f"{REFRESH_PREFIX}{family}_{row['generation']}")
        access_token = self._sign(f"{ACCESS_PREFIX}{_handle(family)}_{access_expiry}")
        identity = replace(_identity_from_row(row), expires_at=access_expiry)
        return LoginTokens(identity, row["expires_at"], access_token, refresh_token)

    # These need the secret, which is read when the file is opened: call them in a transaction.

    def _login_id(self, handle: str) -> str:
        return self._database.digest(f"login:{handle}").hex()

    def _sign(self, content: str) -> str:
        return f"{content}_{self._database.digest(f'token:{content}').hex()}"

    def _parse(self, token: str, prefix: str) -> tuple[str, int] | None:
        """Return the two parts of a token of this kind; None unless this server has signed it."""
        match = _TOKEN.match(token)
        if match and token.startswith(prefix) and digests_match(self._sign(match[1]).encode(), token.encode()):
            return match[2], int(match[3])
        return None


def _handle(family: str) -> str:
    return hashlib.sha256(family.encode()).hexdigest()


def _cache_key(token: str) -> bytes:
    return hashlib.sha256(token.encode(errors="replace")).digest()


def _identity_from_row(row: Mapping[str, Any]) -> Identity:
    role = Role(row["role"])
    principal = make_principal(row["principal"], frozenset(orjson.loads(row["owners"])), ROLES[role], role)
    return Identity(
        principal, ROLES[role], row["tenant"], row["expires_at"], row["caller"], role, PrincipalKind(row["kind"]),
        login_id=row["id"], account=row["account"],
    )  # fmt: skip
