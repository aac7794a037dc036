"""The API keys, accounts, logins and sessions of a cluster. Each node has all in its own file, and etcd the changes.

A change is written to etcd before the file. It requires that the file was current, so that the nodes make their changes
one after another. Every node looks for changes all the time. If it can't, it soon refuses all credentials, since they
could have been revoked.

etcd has the same digests as the files, and never the secret by which they were computed. That is copied to each node.
"""

import sqlite3
from collections.abc import Callable, Mapping, Sequence
from contextlib import suppress
from pathlib import Path
from typing import Any

import orjson

from engine.runtime.clock import ClusterClock
from memql.errors import Refusal, unavailable
from server.auth.credential_database import (
    KEYS_FILE,
    SECRET_CHECK,
    SECRET_FILE,
    CredentialDatabase,
    SecretMismatchError,
)
from server.cluster.etcd import Condition, Delete, Etcd, EtcdError, Get, KeyValue, Put, prefix_end
from server.cluster.keys import ClusterKeys

_MAX_AGE_SECONDS = 3.0
"""Time for which credentials are accepted after the last look for changes."""
_RETRY_SECONDS = 0.3
"""Time between two looks if etcd does not respond."""
_ATTEMPTS = 20
"""Attempts to make a change while other nodes make theirs."""
_LISTED_CHANGES = 100
"""Changes that etcd lists. A node that missed more of them reads all credentials again."""
_BATCH = 100
"""Credentials that are written or read at once. etcd refuses more than 128."""
_TABLES = ("keys", "sessions", "accounts", "logins")
_BLOBS = ("digest", "credentials")
"""The columns with bytes."""

_LOG_CHANGES = "CREATE TEMP TABLE changes (name TEXT PRIMARY KEY, id TEXT, source TEXT) STRICT;" + "".join(
    f"CREATE TEMP TRIGGER {table}_{event} AFTER {event} ON main.{table} BEGIN "
    f"INSERT OR IGNORE INTO changes VALUES ('{table}/' || {row}.id, {row}.id, '{table}'); END;"
    for table in _TABLES
    for event, row in (("INSERT", "new"), ("UPDATE", "new"), ("DELETE", "old"))
)
"""Notes the changed rows of each transaction."""


class _ConflictError(Exception):
    """Another node has made a change that this one does not have yet."""


class SharedCredentials(CredentialDatabase):
    """The credentials of a cluster, as one of its nodes has them. `follow` must be called all the time."""

    secret_hint = f"copy {SECRET_FILE} from the data directory of another node to this one"

    def __init__(self, data: Path, clock: ClusterClock, etcd: Etcd, keys: ClusterKeys) -> None:
        super().__init__(data, clock)
        self._cluster_clock = clock
        self._etcd = etcd
        self._keys = keys
        self._listeners: list[Callable[[], None]] = []
        self._current_until = self._retry_at = float("-inf")
        self._revision = -1
        """The revision of the last change that the file has; -1 to read all credentials again."""
        self._change_count = 0
        self._last_changes: Sequence[str] = []

    @property
    def is_current(self) -> bool:
        return self._cluster_clock.boottime() < self._current_until

    def on_change(self, notify: Callable[[], None]) -> None:
        self._listeners.append(notify)

    def run[T](self, work: Callable[[sqlite3.Connection], T]) -> T | Refusal:
        """Run `work` in one transaction, whose changes apply to all nodes. It may run several times."""
        is_current = self.is_current
        try:
            for _ in range(_ATTEMPTS):
                if not is_current and isinstance(refusal := super().run(self._follow), Refusal):
                    return refusal
                with suppress(_ConflictError):
                    result = super().run(lambda db: self._publish(db, work(db)))
                    if isinstance(result, Refusal):
                        self._revision = -1  # The file may lack a change that was written to etcd.
                    return result
                is_current, self._revision = False, -1
        except EtcdError:
            self._revision = -1
        message = "etcd does not respond, so keys can't be verified or changed"
        return unavailable("ETCD_UNAVAILABLE", message, "retry in a moment", is_temporary=True)

    def refresh(self) -> bool:
        revision = self._revision
        with suppress(EtcdError):
            self.follow()
        return self._revision != revision

    def follow(self) -> None:
        """Read what other nodes have changed. Raises `EtcdError`."""
        super().run(self._follow)

    def _open(self) -> sqlite3.Connection:
        for file in self._data.glob(f"{KEYS_FILE}*"):  # with the log of changes
            file.unlink()
        expected = self._etcd.transact((), (Get(self._keys.secret),)).responses[0]
        if expected and not (self._data / SECRET_FILE).exists():
            raise SecretMismatchError  # A new secret would be of no use.
        db = super()._open()
        digest = self.digest(SECRET_CHECK)
        result = self._etcd.transact(
            (Condition(self._keys.secret, 0),), (Put(self._keys.secret, digest),), (Get(self._keys.secret),)
        )
        if not result.succeeded and result.responses[0][0].value != digest:
            db.close()
            raise SecretMismatchError
        db.executescript(_LOG_CHANGES)
        self._revision = -1
        return db

    # Reading changes

    def _follow(self, db: sqlite3.Connection) -> None:
        started_at = self._cluster_clock.boottime()
        if started_at < self._retry_at:
            raise EtcdError("it has just not responded")  # Otherwise many requests would wait for it one by one.
        try:
            pairs = self._etcd.transact((), (Get(self._keys.credential_changes),)).responses[0]
        except EtcdError:
            self._retry_at = self._cluster_clock.boottime() + _RETRY_SECONDS
            raise
        revision = pairs[0].changed if pairs else 0
        count, changes = orjson.loads(pairs[0].value) if pairs else (0, [])
        # After etcd was restored from a backup, another change may have the same revision.
        if revision != self._revision or changes != self._last_changes:
            missed_changes = self._find_missed_changes(count, changes)
            earlier_accounts = _list_account_ids(db, missed_changes)
            if missed_changes is None:
                self._read_all(db)
            else:
                self._read_changes(db, missed_changes)
            if earlier_accounts - _list_account_ids(db, missed_changes):
                self.request_purge()

            db.execute("DELETE FROM changes")
            self._revision, self._change_count, self._last_changes = revision, count, changes
            for notify in self._listeners:
                notify()
        self._current_until = started_at + _MAX_AGE_SECONDS

    def _find_missed_changes(self, count: int, changes: Sequence[str]) -> Sequence[str] | None:
        """Return the changes that follow the last one in the file; None if etcd does not list all of them, or has lost
        some that the file has."""
        missed_count = count - self._change_count
        if self._revision == -1 or not 0 < missed_count <= len(changes):
            return None
        known_changes, missed_changes = changes[:-missed_count], changes[-missed_count:]
        is_continued = self._last_changes[len(self._last_changes) - len(known_changes) :] == known_changes
        return missed_changes if is_continued else None

    def _read_all(self, db: sqlite3.Connection) -> None:
        for table in _TABLES:
            db.execute(f"DELETE FROM {table}")
        start, end = self._keys.credentials, prefix_end(self._keys.credentials)
        while pairs := self._etcd.transact((), (Get(start, end, _BATCH),)).responses[0]:
            for pair in pairs:
                self._store(db, pair)
            start = pairs[-1].key + b"\0"

    def _read_changes(self, db: sqlite3.Connection, names: Sequence[str]) -> None:
        operations = tuple(Get(self._keys.credentials + name.encode()) for name in names)
        for name, pairs in zip(names, self._etcd.transact((), operations).responses, strict=True):
            table, _, id_ = name.partition("/")
            db.execute(f"DELETE FROM {table} WHERE id = ?", (id_,))
            for pair in pairs:
                self._store(db, pair)

    def _store(self, db: sqlite3.Connection, pair: KeyValue) -> None:
        table = pair.key.removeprefix(self._keys.credentials).decode().partition("/")[0]
        row: dict[str, Any] = orjson.loads(pair.value)
        row |= {name: bytes.fromhex(row[name]) for name in _BLOBS if name in row}
        columns = [description[0] for description in db.execute(f"SELECT * FROM {table} LIMIT 0").description]
        values = [row.get(column) for column in columns]
        db.execute(f"INSERT OR REPLACE INTO {table} VALUES ({', '.join('?' * len(columns))})", values)

    # Writing changes

    def _publish[T](self, db: sqlite3.Connection, result: T) -> T:
        """Write the changes of the open transaction to etcd, and return `result`."""
        changes = db.execute("SELECT source, id, name FROM changes").fetchall()
        if not changes:
            return result
        db.execute("DELETE FROM changes")
        operations: list[Put | Delete] = []
        for table, id_, name in changes:
            key = self._keys.credentials + name.encode()
            row = db.execute(f"SELECT * FROM {table} WHERE id = ?", (id_,)).fetchone()
            operations.append(Put(key, _encode_row(row)) if row else Delete(key))
        names = [change["name"] for change in changes]
        for start in range(0, len(changes), _BATCH):
            self._write(operations[start : start + _BATCH], names[start : start + _BATCH])
        return result

    def _write(self, operations: Sequence[Put | Delete], names: Sequence[str]) -> None:
        counter = self._keys.credential_changes
        count, last_changes = self._change_count + len(names), [*self._last_changes, *names][-_LISTED_CHANGES:]
        result = self._etcd.transact(
            (Condition(counter, self._revision, "changed"),),
            (*operations, Put(counter, orjson.dumps((count, last_changes)))),
        )
        if not result.succeeded:
            raise _ConflictError
        self._revision, self._change_count, self._last_changes = result.revision, count, last_changes


def _list_account_ids(db: sqlite3.Connection, names: Sequence[str] | None) -> set[str]:
    """Return the ids of the accounts in the file that these changes concern; all if `names` is None."""
    if names is None:
        return {row["id"] for row in db.execute("SELECT id FROM accounts")}
    ids = (name.removeprefix("accounts/") for name in names if name.startswith("accounts/"))
    return {id_ for id_ in ids if db.execute("SELECT 1 FROM accounts WHERE id = ?", (id_,)).fetchone()}


def _encode_row(row: Mapping[str, Any]) -> bytes:
    return orjson.dumps({name: value.hex() if isinstance(value, bytes) else value for name, value in dict(row).items()})
