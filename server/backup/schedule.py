"""Back up the data directory of a running server at intervals, and tell how old its last backup is.

Each backup is a run of `memql backup` in a process of its own. In this one it would slow requests down, and closing a
journal's file would release the locks that SQLite holds on it. For a continuous backup, that process keeps running.
"""

import os
import subprocess
import sys
import threading
from pathlib import Path

import structlog

from engine.database.backup.backup_log import read_backup_log
from engine.database.backup.storage import StorageError, find_local_path, open_storage
from engine.runtime.clock import Clock
from engine.runtime.worker import run_with_restarts
from memql.errors import Problem
from server.auth.credential_database import SECRET_FILE
from server.config.settings import Settings
from server.installation import PROGRAM
from server.processes import tied_process

log = structlog.get_logger("memql")

_RETRY_SECONDS = 300
"""Longest wait after a backup has failed."""
_MAX_PROBLEM_CHARACTERS = 1_000
_RESTART_SECONDS = 5
"""Wait after the process of a continuous backup has ended."""
_LAST_ROUND_SECONDS = 10
"""Time that a continuous backup has for the last records when the server stops."""


def find_backup_problems(settings: Settings) -> list[Problem]:
    """Return why a server with these settings could not make its backups."""
    target = settings.backup.target
    if not target and settings.backup.continuous_seconds:
        hint = "set it to a bucket, or remove `backup.continuous_seconds`"
        return [Problem("SETTING_INVALID", "a continuous backup needs a target", "backup.target", hint)]
    if not target:
        return []
    if settings.cluster.etcd:
        message, hint = "a node of a cluster has only some tenants", "remove it, and copy `cluster.archive` instead"
        return [Problem("SETTING_INVALID", message, "backup.target", hint)]
    path = find_local_path(target)
    if path and (not path.is_absolute() or path.resolve().is_relative_to(settings.data.resolve())):
        message = f"`{target}` is not an absolute path outside of the data directory"
        return [Problem("SETTING_INVALID", message, "backup.target", "choose one on another disk, or a bucket")]
    try:
        open_storage(target)
    except StorageError as error:
        return list(error.refusal.problems)
    return []


def find_backup_age(data: Path, target: str, clock: Clock) -> float | None:
    """Return the seconds since the last backup of all tenants; None if there was none. With a target, only backups to
    it count: one to another place must not hide that the scheduled ones fail."""
    place = str(find_local_path(target) or target)
    backups = [entry for entry in read_backup_log(data) if not target or entry.place == place]
    return (clock.now() - backups[0].created_at) / 1e6 if backups else None


def find_unprotected_seconds(data: Path, target: str, clock: Clock) -> float:
    """Return the age of the last backup. Without one it is that of the data directory, so that an alert also fires if
    the first backup never succeeds."""
    age = find_backup_age(data, target, clock)
    if age is None and has_tenants(data) and (data / SECRET_FILE).exists():
        age = clock.now() / 1e6 - (data / SECRET_FILE).stat().st_mtime
    return age or 0.0


def has_tenants(data: Path) -> bool:
    return any((data / "tenants").glob("*"))


class BackupSchedule:
    """A thread that makes the backups of settings with a target. A restart of the server doesn't postpone them."""

    def __init__(self, settings: Settings, clock: Clock) -> None:
        self._data, self._target, self._clock = settings.data, settings.backup.target, clock
        self._interval = settings.backup.interval_seconds
        self._settings = settings.backup
        self._is_closing = threading.Event()
        self._lock = threading.Lock()
        self._process: subprocess.Popen[str] | None = None
        run = self._run_continuously if settings.backup.continuous_seconds else self._run
        arguments = "backup", run, lambda seconds: not self._is_closing.wait(seconds)
        self._thread = threading.Thread(target=run_with_restarts, args=arguments, name="backup", daemon=True)
        self._thread.start()

    def close(self) -> None:
        """End a running backup. The target then has the previous one, and the next continues. A continuous one
        first copies the last records."""
        with self._lock:
            self._is_closing.set()
        if self._process:
            self._process.terminate()
            self._thread.join(_LAST_ROUND_SECONDS if self._settings.continuous_seconds else 0)
            self._process.kill()
        self._thread.join()

    def _run(self) -> None:
        age = find_backup_age(self._data, self._target, self._clock)
        delay = 0 if age is None else min(self._interval - age, self._interval)
        while not self._is_closing.wait(max(delay, 0)):
            is_done = has_tenants(self._data) and self._back_up()
            delay = self._interval if is_done else min(self._interval, _RETRY_SECONDS)

    def _run_continuously(self) -> None:
        check_interval = f"backup.interval_minutes={self._settings.interval_minutes}"
        while not self._is_closing.is_set():
            if process := self._start_process("--every", str(self._interval), "--set", check_interval):
                with process:
                    for line in process.stderr or ():
                        log.error("backup failed", problem=line.strip()[:_MAX_PROBLEM_CHARACTERS])
                if not self._is_closing.is_set():
                    log.error("backup failed", problem="its process has ended", code=process.returncode)
            self._is_closing.wait(_RESTART_SECONDS)

    def _start_process(self, *options: str) -> subprocess.Popen[str] | None:
        """Start `memql backup`. Return None if that fails, or if the server stops."""
        command = [*PROGRAM, "backup", "--data", str(self._data), *options, "--", self._target]
        tied_command = [sys.executable, "-P", tied_process.__file__, str(os.getpid()), *command]
        try:
            with self._lock:
                if self._is_closing.is_set():
                    return None
                self._process = subprocess.Popen(
                    tied_command, stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL, stderr=subprocess.PIPE,
                    text=True, start_new_session=True,
                )  # fmt: skip
        except OSError as error:
            log.error("backup failed", problem=str(error))
            return None
        return self._process

    def _back_up(self) -> bool:
        """Run one backup, and return whether it has all tenants."""
        started_at = self._clock.monotonic()
        if (process := self._start_process()) is None:
            return False
        _, errors = process.communicate()
        if process.returncode == 0:
            log.info("backup made", seconds=round(self._clock.monotonic() - started_at, 1))
        elif not self._is_closing.is_set():
            log.error("backup failed", problem=errors.strip()[-_MAX_PROBLEM_CHARACTERS:], code=process.returncode)
        return process.returncode == 0
