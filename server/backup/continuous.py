"""Keep a backup within seconds of its data directory.

This runs in a second process that only reads the journals, so no write waits for it. It adds segments as the
archiver of a cluster does, and the result is an ordinary backup. A round in which nothing has changed sends no request.
"""

import sqlite3
from collections.abc import Sequence
from concurrent.futures import ThreadPoolExecutor
from functools import partial
from pathlib import Path

from engine.database.backup.backup_log import BackupEntry, log_backup
from engine.database.backup.storage import BackupStorage
from engine.database.backup.tenant_backup import back_up_tenant
from engine.database.journal.commit_witness import WitnessFile, read_witness
from engine.database.journal.salvage import WITNESS_FILE, connect_read_only
from engine.runtime.clock import Clock
from engine.runtime.refusals import RefusedError
from engine.tenant.partitions.backup import delete_retired_backups, order_journals
from engine.tenant.tenant_source import LocalTenants
from memql.errors import Refusal
from server.auth.credential_database import KEYS_FILE
from server.auth.key_backup import back_up_server

_THREADS = 4
"""Tenants that are copied at once. Most of the time goes to waiting for the bucket."""


class ContinuousBackup:
    """Call `run_round` all the time. Every `check_seconds`, it also compares what has not changed with the place, which
    somebody may have emptied."""

    def __init__(self, data: Path, storage: BackupStorage, clock: Clock, check_seconds: float) -> None:
        self._data, self._storage, self._clock, self._check_seconds = data, storage, clock, check_seconds
        self._next_check = 0.0
        self._witnesses: dict[str, WitnessFile] = {}
        """The last commit of each tenant before its last backup."""
        self._server_state: tuple[Sequence[str], int | None] | None = None
        """The tenants, and the version of the keys, before their last backup."""
        self._keys: sqlite3.Connection | None = None
        self._has_had_tenants = False

    def run_round(self) -> list[Refusal]:
        """Copy what has changed, and return the failures. Without any, the backup has everything that was acknowledged
        when the round began, and that time is noted for the metric."""
        started_at, folder = self._clock.now(), self._data / "tenants"
        names = LocalTenants(folder).names() if folder.is_dir() else []
        self._has_had_tenants |= bool(names)
        if not self._has_had_tenants:  # A directory that waits for its restore must not empty the list of tenants.
            return []
        if self._clock.monotonic() >= self._next_check:
            self._witnesses, self._server_state = {}, None
            self._next_check = self._clock.monotonic() + self._check_seconds
        witnesses = {name: read_witness(folder / name / WITNESS_FILE) for name in names}
        changed = {name: witness for name, witness in witnesses.items() if witness != self._witnesses.get(name)}
        server_state, failures = (names, self._read_keys_version()), list[Refusal]()
        try:
            if changed or server_state != self._server_state:
                with self._storage.lock(), ThreadPoolExecutor(_THREADS) as executor:
                    for name in changed:
                        delete_retired_backups(folder / name, self._storage)
                    for group in order_journals(changed):
                        failures += filter(None, executor.map(self._copy_tenant, group, map(changed.pop, group)))
                    if server_state != self._server_state:
                        back_up_server(self._data, order_journals(names)[-1], self._storage)
                        self._server_state = server_state
        except RefusedError as error:
            failures.append(error.refusal)
        if not failures:
            log_backup(self._data, BackupEntry(str(self._storage), 0, started_at))
        return failures

    def _copy_tenant(self, name: str, witness: WitnessFile) -> Refusal | None:
        directory = self._data / "tenants" / name
        # An inspection of the journal's files costs more than copying the records of some seconds.
        before, now = self._witnesses.get(name, WitnessFile(None, 0)).state, witness.state
        is_continued = bool(before and now and before.uid == now.uid)
        copy = partial(back_up_tenant, directory, self._storage, name, self._clock, lambda position, end: None)
        result = copy(is_inspected=is_continued)
        if now and not isinstance(result, Refusal) and result.position < now.position:
            result = copy()  # Acknowledged records are missing, which the inspection reports.
        if isinstance(result, Refusal):
            return result if directory.exists() else None  # else it was deleted meanwhile
        log_backup(directory, BackupEntry(str(self._storage), result.position, self._clock.now()))
        self._witnesses[name] = witness
        return None

    def _read_keys_version(self) -> int | None:
        """Return a number that changes with the API keys and accounts; None without a readable file of them."""
        try:
            self._keys = self._keys or connect_read_only(self._data / KEYS_FILE)
            return int(self._keys.execute("PRAGMA data_version").fetchall()[0][0])
        except sqlite3.Error:
            return None

    def close(self) -> None:
        if self._keys:
            self._keys.close()
