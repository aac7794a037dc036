"""Create, find, rotate and revoke API keys.

The keys themselves are not stored. Recently verified keys are cached in memory, and dropped as soon as a key is revoked
here. The time of last use is written periodically, not for each request.
"""

import sqlite3
import threading
from collections.abc import Mapping
from dataclasses import dataclass, replace
from typing import Any

import orjson
from cachetools import FIFOCache

from engine.runtime.clock import Clock
from memql.errors import Problem, Reason, Refusal, not_found
from server.auth import api_key_format
from server.auth.credential_database import CredentialDatabase
from server.auth.identity import Identity, PrincipalKind, Role, Scope, make_principal

USAGE_FLUSH_SECONDS = 60
"""Seconds between two writes of the times of last use."""
ENDED_KEY_DAYS = 90
"""Days for which revoked and expired keys stay listed."""
_DAY = 86_400_000_000


@dataclass(frozen=True, slots=True)
class KeyRequest:
    """The rights of a key to create, and who creates it. `tenant` None admits to all tenants."""

    name: str
    tenant: str | None
    principal: str
    role: Role
    scopes: frozenset[Scope]
    created_by: str
    kind: PrincipalKind = PrincipalKind.USER
    owners: frozenset[str] = frozenset()
    expires_at: int | None = None


@dataclass(frozen=True, slots=True)
class Key:
    """An API key without its secret.

    Times are in microseconds since 1970. `tenant` None admits to all tenants. `replaces` is the id of the rotated key.
    """

    id: str
    name: str
    tenant: str | None
    principal: str
    kind: PrincipalKind
    owners: frozenset[str]
    role: Role
    scopes: frozenset[Scope]
    created_by: str
    created_at: int
    expires_at: int | None = None
    used_at: int | None = None
    revoked_at: int | None = None
    replaces: str | None = None

    def end_reason(self, now: int) -> str:
        """Return why the key is no longer valid; empty while it is valid."""
        if self.revoked_at is not None:
            return "this key was revoked"
        return "this key has expired" if self.expires_at is not None and self.expires_at <= now else ""

    @property
    def identity(self) -> Identity:
        principal = make_principal(self.principal, self.owners, self.scopes, self.role)
        return Identity(principal, self.scopes, self.tenant, self.expires_at, f"key:{self.id}", self.role, self.kind)


@dataclass(frozen=True, slots=True)
class NewKey:
    """A new key with its text, which is shown only once."""

    key: Key
    text: str


class KeyStore:
    """The API keys of one data directory, or of a cluster. Thread-safe."""

    def __init__(self, database: CredentialDatabase, clock: Clock, *, cache_size: int, max_keys: int) -> None:
        """`max_keys` is the number of valid keys per tenant."""
        self.database = database
        self._clock = clock
        self._max_keys = max_keys
        self._lock = threading.Lock()
        self._cache: FIFOCache[str, tuple[bytes, Key]] = FIFOCache(cache_size)
        self._services: FIFOCache[str, frozenset[str]] = FIFOCache(cache_size)
        self._revision = 0
        self._last_uses: dict[str, int] = {}
        self._flushed_at = clock.monotonic()
        database.on_change(self._clear_cache)

    # Authentication

    def get_cached(self, text: str) -> Key | None:
        """Return a recently verified key from the cache, without reading the file."""
        id_ = api_key_format.extract_key_id(text)  # The digest of the whole text is compared below.
        is_current = self.database.is_current  # This may clear the cache.
        with self._lock:
            entry = self._cache.get(id_) if is_current else None
        if entry is None:
            return None
        digest, key = entry
        return key if api_key_format.digests_match(digest, self.database.digest(text)) else None

    def find(self, text: str) -> Key | Refusal | None:
        """Return the key with this text, valid or not; None if there is none."""
        if cached := self.get_cached(text):
            return cached
        id_ = api_key_format.parse_key_id(text)
        if id_ is None:
            return None
        revision, row = self._read_row(id_)
        if row is None and self.database.refresh():
            revision, row = self._read_row(id_)
        if row is None or isinstance(row, Refusal):
            return row
        if not api_key_format.digests_match(row["digest"], self.database.digest(text)):
            return None
        key = _key_from_row(row)
        with self._lock:
            if revision == self._revision:  # otherwise the key may have been revoked since it was read
                self._cache[id_] = row["digest"], key
        return key

    def _read_row(self, id_: str) -> tuple[int, Any]:
        """Return the revision of the cache, and the row of a key, None if there is none, or a refusal."""
        with self._lock:
            revision = self._revision
        return revision, self.database.run(lambda db: db.execute("SELECT * FROM keys WHERE id = ?", (id_,)).fetchone())

    def get_cached_services(self, tenant: str) -> frozenset[str] | None:
        """Return the last result of `find_services` if it is still valid, without reading the file."""
        is_current = self.database.is_current  # This may clear the cache.
        with self._lock:
            return self._services.get(tenant) if is_current else None

    def find_services(self, tenant: str) -> frozenset[str] | Refusal:
        """Return the principals of the tenant's keys with the role `service`, unless these are revoked."""
        with self._lock:
            revision = self._revision
        sql = "SELECT principal FROM keys WHERE ifnull(tenant = ?, 1) AND role = ? AND revoked_at IS NULL"
        rows = self.database.run(lambda db: db.execute(sql, (tenant, Role.SERVICE.value)).fetchall())
        if isinstance(rows, Refusal):
            return rows
        services = frozenset(row["principal"] for row in rows)
        with self._lock:
            if revision == self._revision:
                self._services[tenant] = services
        return services

    def is_valid(self, text: str) -> bool | Refusal:
        """Return whether a caller with this key would be admitted."""
        key = self.find(text)
        return key if isinstance(key, Refusal) else key is not None and not key.end_reason(self._clock.now())

    def valid_ids(self, ids: frozenset[str]) -> frozenset[str] | Refusal:
        """Return which of these keys, sessions and logins are valid now according to the file, bypassing the cache."""
        sql = """
            SELECT id FROM keys WHERE id IN (SELECT value FROM json_each(?1))
            AND revoked_at IS NULL AND ifnull(expires_at > ?2, 1)
            UNION ALL SELECT id FROM sessions WHERE id IN (SELECT value FROM json_each(?1)) AND expires_at > ?2
            UNION ALL SELECT id FROM logins WHERE id IN (SELECT value FROM json_each(?1)) AND expires_at > ?2
        """
        parameters = orjson.dumps(sorted(ids)).decode(), self._clock.now()
        rows = self.database.run(lambda db: db.execute(sql, parameters).fetchall())
        return rows if isinstance(rows, Refusal) else frozenset(row["id"] for row in rows)

    def record_use(self, key: Key) -> bool:
        """Record that the key was used now. Returns True when `flush_usage` is due."""
        self._last_uses[key.id] = self._clock.now()
        return self._clock.monotonic() - self._flushed_at >= USAGE_FLUSH_SECONDS

    def flush_usage(self) -> None:
        """Write the times of last use to the file."""
        self._flushed_at = self._clock.monotonic()
        last_uses, self._last_uses = self._last_uses, {}
        if last_uses:
            sql = "UPDATE keys SET used_at = max(ifnull(used_at, 0), ?) WHERE id = ?"
            self.database.run(lambda db: db.executemany(sql, [(at, id_) for id_, at in last_uses.items()]))

    # Administration

    def create(self, request: KeyRequest) -> NewKey | Refusal:
        """Create a key and return it with its text, which is not stored."""
        now = self._clock.now()

        def work(db: sqlite3.Connection) -> NewKey | Refusal:
            db.execute("DELETE FROM keys WHERE min(ifnull(revoked_at, ?1), ifnull(expires_at, ?1)) < ?1 - ?2",
                       (now, ENDED_KEY_DAYS * _DAY))  # fmt: skip
            tenant = request.tenant
            condition = "revoked_at IS NULL AND ifnull(expires_at > ?2, 1)"
            (count,) = db.execute(
                f"SELECT count(*) FROM keys WHERE tenant IS ?1 AND {condition}", (tenant, now)
            ).fetchone()
            if count >= self._max_keys:
                message = f"this tenant has as many keys as `auth.keys` allows ({self._max_keys:,})"
                problem = Problem("LIMIT_EXCEEDED", message, "", "revoke some, or raise `auth.keys`")
                return Refusal(Reason.LIMIT, (problem,))
            key = Key(
                "", request.name, tenant, request.principal, request.kind, request.owners, request.role, request.scopes,
                request.created_by, now, request.expires_at,
            )  # fmt: skip
            return self._insert(db, key)

        new_key = self.database.run(work)
        if request.role is Role.SERVICE:
            self._clear_cache()
        return new_key

    def rotate(self, id_: str, tenant: str | None, *, created_by: str, overlap: int) -> NewKey | Refusal:
        """Create a key with the same rights. The old key stays valid for `overlap` microseconds at most."""
        now = self._clock.now()

        def work(db: sqlite3.Connection) -> NewKey | Refusal:
            key = _find_key(db, id_, tenant)
            if isinstance(key, Refusal):
                return key
            if end_reason := key.end_reason(now):
                return Refusal(Reason.CONFLICT, (Problem("KEY_ENDED", end_reason, "id", "create a new one"),))
            old_expiry = min(now + overlap, key.expires_at or now + overlap)
            db.execute("UPDATE keys SET expires_at = ? WHERE id = ?", (old_expiry, id_))
            new_expiry = key.expires_at and now + key.expires_at - key.created_at
            successor = replace(
                key, created_by=created_by, created_at=now, expires_at=new_expiry, used_at=None, replaces=id_
            )
            return self._insert(db, successor)

        new_key = self.database.run(work)
        self._clear_cache()
        return new_key

    def revoke(self, id_: str, tenant: str | None) -> Key | Refusal:
        """Revoke a key and return it. It is rejected by this process at once. Revoking it again has no effect."""
        now = self._clock.now()

        def work(db: sqlite3.Connection) -> Key | Refusal:
            key = _find_key(db, id_, tenant)
            if isinstance(key, Refusal) or key.revoked_at is not None:
                return key
            db.execute("UPDATE keys SET revoked_at = ? WHERE id = ?", (now, id_))
            return replace(key, revoked_at=now)

        result = self.database.run(work)
        self._clear_cache()
        return result

    def list_keys(self, tenant: str | None, *, include_global: bool = False) -> list[Key] | Refusal:
        """Return the keys of a tenant, newest first; with `include_global`, also the keys for all tenants."""
        sql = "SELECT * FROM keys WHERE tenant = ?1 OR (?2 AND tenant IS NULL) ORDER BY created_at DESC, id"
        rows = self.database.run(lambda db: db.execute(sql, (tenant, include_global)).fetchall())
        if isinstance(rows, Refusal):
            return rows
        keys = map(_key_from_row, rows)
        return [replace(key, used_at=self._last_uses.get(key.id, key.used_at)) for key in keys]

    def delete_tenant_keys(self, tenant: str) -> Refusal | None:
        """Delete every key of a deleted tenant: they must not give access to a later tenant of the same name."""
        result = self.database.run(lambda db: db.execute("DELETE FROM keys WHERE tenant = ?", (tenant,)).rowcount)
        self._clear_cache()
        return result if isinstance(result, Refusal) else None

    def close(self) -> None:
        if self.database.is_open:
            self.flush_usage()
            self.database.close()

    def _insert(self, db: sqlite3.Connection, template: Key) -> NewKey:
        id_, text = api_key_format.generate_key(
            self._clock.entropy(api_key_format.ID_BYTES + api_key_format.SECRET_BYTES)
        )
        key = replace(template, id=id_)
        db.execute(f"INSERT INTO keys VALUES ({', '.join('?' * 15)})", (
            key.id, self.database.digest(text), key.name, key.tenant, key.principal, key.kind.value,
            orjson.dumps(sorted(key.owners)).decode(), key.role.value,
            orjson.dumps(sorted(scope.value for scope in key.scopes)).decode(), key.created_by, key.created_at,
            key.expires_at, None, None, key.replaces,
        ))  # fmt: skip
        return NewKey(key, text)

    def _clear_cache(self) -> None:
        with self._lock:
            self._revision += 1
            self._cache.clear()
            self._services.clear()


def _find_key(db: sqlite3.Connection, id_: str, tenant: str | None) -> Key | Refusal:
    """Return the key with this id, for the administrator of that tenant (None for all tenants)."""
    row = db.execute("SELECT * FROM keys WHERE id = ?1 AND (?2 IS NULL OR tenant = ?2)", (id_, tenant)).fetchone()
    return _key_from_row(row) if row else not_found("key", id_[:80], "id")


def _key_from_row(row: Mapping[str, Any]) -> Key:
    return Key(
        row["id"], row["name"], row["tenant"], row["principal"], PrincipalKind(row["sort"]),
        frozenset(orjson.loads(row["owners"])), Role(row["role"]), frozenset(map(Scope, orjson.loads(row["scopes"]))),
        row["created_by"], row["created_at"], row["expires_at"], row["used_at"], row["revoked_at"], row["follows"],
    )  # fmt: skip
