"""The API keys and sessions of a data directory that several processes use."""

import sqlite3
from collections.abc import Callable
from pathlib import Path

from engine.runtime.clock import Clock
from server.auth.credential_database import KEYS_FILE, CredentialDatabase


class ProcessCredentials(CredentialDatabase):
    """The credentials in a file that other processes change, too. A revoked key is refused by all of them at once: each
    use of what was read before begins with a look at the version of the file, which takes some microseconds."""

    def __init__(self, data: Path, clock: Clock) -> None:
        super().__init__(data, clock)
        self._address = f"{(data / KEYS_FILE).absolute().as_uri()}?mode=rw"  # This must not create the file.
        self._observer: sqlite3.Connection | None = None
        self._version = -1
        self._listeners: list[Callable[[], None]] = []

    @property
    def is_current(self) -> bool:
        try:
            # SQLite reports changes by other connections only, so this one changes nothing.
            self._observer = self._observer or sqlite3.connect(self._address, uri=True, check_same_thread=False)
            ((version,),) = self._observer.execute("PRAGMA data_version").fetchall()
        except sqlite3.Error:
            return False
        if version != self._version:
            with self._lock:
                for notify in self._listeners:
                    notify()
            self._version = version
        return True

    def on_change(self, notify: Callable[[], None]) -> None:
        self._listeners.append(notify)

    def close(self) -> None:
        super().close()
        if self._observer:
            self._observer.close()
            self._observer = None
