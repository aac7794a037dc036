"""The file of keys and accounts that the processes of a server share."""

import subprocess
import sys
from contextlib import closing
from pathlib import Path

from engine.runtime.clock import SystemClock
from server.auth.credential_database import KEYS_FILE, CredentialDatabase
from server.processes.credentials import ProcessCredentials
from tests.harness.waiting import MAX_SECONDS

COUNT = """import sqlite3, sys
db = sqlite3.connect(sys.argv[1])
print(*db.execute("SELECT count(*) FROM sessions").fetchone())
db.close()"""


def test_writes_are_visible_after_another_process_has_closed_the_file(tmp_path: Path) -> None:
    """A process that has lost its lock looks absent, so SQLite deletes the write-ahead log that it still uses."""

    def count_in_other_process() -> int:
        return int(
            subprocess.check_output([sys.executable, "-S", "-c", COUNT, tmp_path / KEYS_FILE], timeout=MAX_SECONDS)
        )

    with closing(CredentialDatabase(tmp_path, SystemClock())) as supervisor:
        supervisor.run(lambda _: None)
    with closing(ProcessCredentials(tmp_path, SystemClock())) as database:
        assert database.is_current
        for count in (1, 2):
            database.run(lambda db: db.execute("INSERT INTO sessions VALUES (hex(randomblob(8)), '', x'', 0, 0)"))
            assert count_in_other_process() == count
