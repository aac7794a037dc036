"""Use the server of a data directory, or start one that ends with its last user.

Each user holds a shared lock on the file `users.lock`, which the operating system releases however the user ends. The
server takes the exclusive lock as soon as it can, and keeps it until it has ended. So a new user either keeps the
server running, or waits until it is gone and starts the next one. A forked process shares the lock of its parent,
which therefore lasts until both have left.
"""

import json
import math
import os
import shutil
import socket
import subprocess
import sys
import tempfile
import threading
import time
import weakref
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import contextmanager, suppress
from dataclasses import dataclass, field
from pathlib import Path
from typing import BinaryIO
from urllib.parse import urlsplit

import httpx

from memql.directory_users import has_users, join_users, mark_temporary, open_for_lock, try_lock

from .core.errors import GraphqlError, UnavailableError
from .core.forks import ProcessLock, spawn_lock
from .server_settings import list_differences

START_SECONDS = 120.0
"""Time for a server to start, the first time on a busy machine."""
STOP_SECONDS = 60.0
"""Time for which the last user waits until the server has ended."""
BUSY_SECONDS = 10.0
"""Time to wait for a command that has opened the directory for itself, such as `memql search` without a server."""
LOG_FILE, LOG_CHARACTERS = "server.log", 2_000
_POLL_SECONDS = 0.02
_MULTILINGUAL = "--set=embedder=multilingual"
_STOPPING_COMMAND = "memql serve --until-unused 0"
"""How the lock of the directory names a server that ends with its last user."""
PRIVATE_SETTINGS: Mapping[str, object] = {
    "host": "127.0.0.1",
    "port": 0,
    # Nobody sees this server start, so nobody would expect that other accounts of the machine can read its data.
    "auth.local": False,
    "auth.requests_per_minute": 10**9,
    "requests.cost_per_minute": 0,
}
"""The settings of a server that only the programs of one person use."""


@dataclass(frozen=True, slots=True)
class Address:
    url: str
    key: str = field(repr=False)
    """The administrator's key."""


@dataclass(frozen=True, slots=True)
class _Holder:
    """The process that has locked a data directory. Only a server has a URL."""

    pid: int = 0
    command: str = "just started"
    url: str = ""


class LocalServer:
    """This program's use of the server of a directory; of a temporary one if `directory` is None. Thread-safe.

    If it has to start the server, that gets the `options` of `memql serve`, and stays for `linger` seconds after its
    last user. `program` is the command that starts `memql`. The server must have the `settings`, whoever starts it.
    """

    def __init__(
        self,
        directory: str | os.PathLike[str] | None = None,
        options: Sequence[str] = (),
        *,
        settings: Mapping[str, object] | None = None,
        program: Sequence[str] | None = None,
        linger: float = 0,
    ) -> None:
        if sys.platform == "win32":
            hint = "run this program in WSL 2, or start a server there and use memql.connect(url)"
            raise _refuse("PLATFORM_UNSUPPORTED", "the server does not run on Windows", hint)
        if directory == "":  # Such as a variable that is not set. The data would be deleted at the end.
            raise ValueError("the path is empty; name a directory, or pass no path for a temporary one")
        if isinstance(linger, bool) or not isinstance(linger, int | float):
            raise TypeError(f"`linger` is a number of seconds, such as 60, and not {linger!r}")
        if not 0 <= linger < math.inf:
            raise ValueError(f"`linger` must be 0 or more seconds, and finite, but is {linger}")
        if directory is None:  # No later program could use its server, and closing has to delete it.
            linger = 0

        self.directory = Path(directory or tempfile.mkdtemp(prefix="memql-")).expanduser().absolute()
        self._settings = dict(settings or {})
        self._options = ["--set=log_level=warning", *options, *to_options(self._settings)]
        self._options += ["--set=processes=1", f"--until-unused={linger}"]
        self._checked_holder: _Holder | None = None
        """The last server that is known to have the settings."""
        self._program = program
        self._mutex = ProcessLock()
        self._user_locks: list[BinaryIO] = []
        if not directory:
            # At once: a forked process could otherwise be the only user, whose end deletes the directory.
            self._user_locks.append(join_users(self.directory))
            mark_temporary(self.directory)
        self._finalizer = weakref.finalize(self, _leave, self.directory, self._user_locks, not directory)

    def find(self, *, start: bool = True, while_starting: Callable[[], object] | None = None) -> Address:
        """Return the address of the server, once it responds. Start one if none is running, unless `start` is false.
        Raise `UnavailableError` if that fails. `while_starting` is work to do while a new server starts."""
        with self._mutex:
            if not self._finalizer.alive:
                raise RuntimeError(f"{self.directory} has been closed; open it again")
            try:
                if not self._user_locks:
                    self.directory.mkdir(0o700, parents=True, exist_ok=True)
                    self._user_locks.append(join_users(self.directory))
                if not start:
                    return self._read_address(_find_holder(self.directory) or _Holder())
                with _one_starter(self.directory):
                    return self._find_or_start(while_starting)
            except OSError as error:
                message = f"{error.filename or self.directory} can't be used: {error.strerror}"
                raise _refuse("DATA_UNUSABLE", message, "check the path and its permissions") from None

    def close(self) -> None:
        """Stop using the server. Unless it lingers, the last user waits until it has ended, so that the files can be
        copied or deleted."""
        self._finalizer()

    def _find_or_start(self, while_starting: Callable[[], object] | None) -> Address:
        deadline = time.monotonic() + BUSY_SECONDS
        while (holder := _find_holder(self.directory)) and not holder.url and time.monotonic() < deadline:
            time.sleep(_POLL_SECONDS)
        if holder and not holder.url:
            message = f"{self.directory} is in use by process {holder.pid} ({holder.command})"
            raise _refuse("DATA_LOCKED", message, "wait until it ends; only a server shares the directory")
        if holder and _responds(holder.url):
            return self._join(holder)
        # A server that doesn't respond is about to end.
        deadline = time.monotonic() + STOP_SECONDS
        while holder and _find_holder(self.directory) == holder and time.monotonic() < deadline:
            time.sleep(_POLL_SECONDS)
        return self._join(self._start(while_starting))

    def _join(self, holder: _Holder) -> Address:
        """Return the address of a server. Raise `UnavailableError` if it was started with other settings."""
        address = self._read_address(holder)
        if not self._settings or holder == self._checked_holder:
            return address

        if differences := list_differences(self._settings, address.url, address.key):
            # A refused program must not keep the server running.
            while self._user_locks:
                self._user_locks.pop().close()
            message = f"a server is running for {self.directory} already, and {'; '.join(differences)}"
            hint = f"leave these settings out, or end that server (process {holder.pid}) and the programs that use it"
            raise _refuse("SETTINGS_DIFFER", message, hint)

        self._checked_holder = holder
        return address

    def _start(self, while_starting: Callable[[], object] | None) -> _Holder:
        program = self._program or find_program()
        if _MULTILINGUAL in self._options:
            self._install_embedder(program)
        command = [*program, "serve", f"--data={self.directory}", *self._options]
        previous = _read_holder(self.directory)
        with (self.directory / LOG_FILE).open("a+", errors="replace") as log:
            log_start = log.tell()
            # In a session of its own, it doesn't get the signals for this program, such as that of Ctrl-C.
            with spawn_lock:
                process = subprocess.Popen(
                    command, stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL, stderr=log, start_new_session=True
                )
            threading.Thread(target=process.wait, name="memql server", daemon=True).start()
            if while_starting:
                while_starting()
            deadline = time.monotonic() + START_SECONDS
            while process.returncode is None and time.monotonic() < deadline:
                # To test the lock now could make the server find it taken.
                holder = _read_holder(self.directory)
                if holder != previous and holder.url and _responds(holder.url):
                    self._checked_holder = holder
                    return holder
                time.sleep(_POLL_SECONDS)
            process.kill()
            # Somebody may have started one at the same time, in another way.
            if (other := _find_holder(self.directory)) and other.url and _responds(other.url):
                return other
            log.seek(log_start)
            output = log.read()[-LOG_CHARACTERS:].strip() or "it printed nothing"
        raise _refuse("SERVER_NOT_STARTED", f"the server did not start: {output}", f"its log is {log.name}")

    def _install_embedder(self, program: Sequence[str]) -> None:
        """Wait until the model is installed. The server would install it too, but meanwhile refuse what needs it."""
        settings = [option for option in self._options if option.startswith("--set=")]
        command = [*program, "embedder", "install", *settings]
        result = subprocess.run(
            command, stdin=subprocess.DEVNULL, capture_output=True, text=True, errors="replace", check=False
        )
        if result.returncode:
            message = f"the embedding model can't be installed: {result.stderr[-LOG_CHARACTERS:].strip()}"
            hint = "without a network, run `memql embedder install --set embedder=multilingual --from FOLDER`"
            raise _refuse("SERVER_NOT_STARTED", message, hint)

    def _read_address(self, holder: _Holder) -> Address:
        if not holder.url:
            raise _refuse("UNREACHABLE", f"no server is running for {self.directory}", "start one with `memql serve`")
        try:
            return Address(holder.url, (self.directory / "admin.key").read_text("utf-8-sig").strip())
        except FileNotFoundError:  # An operator may keep it elsewhere.
            return Address(holder.url, os.environ.get("MEMQL_KEY", "").strip())


def find_program() -> list[str]:
    """Return the command that starts `memql`: that of this installation, or else the one on PATH."""
    if (launcher := Path(__file__).parents[1] / "__main__.py").exists():  # The client alone has none.
        return [sys.executable, "-P", str(launcher)]
    if program := shutil.which("memql"):
        return [program]
    hint = "install the full package beside it, with pipx or `uv tool`, or use memql.connect(url)"
    raise _refuse("SERVER_MISSING", "only the client is installed, and there is no `memql` on PATH", hint)


def to_options(settings: Mapping[str, object]) -> list[str]:
    """Return the options of `memql serve` for these settings."""
    texts = {name: str(value).lower() if isinstance(value, bool) else value for name, value in settings.items()}
    return [f"--set={name}={text}" for name, text in texts.items()]


def fetch_missing_models(address: Address) -> list[str]:
    """Return the models that a server does without; none if it doesn't tell, as it tells only administrators."""
    try:
        headers = {"authorization": f"Bearer {address.key}"}
        # As in `_responds`, the time to load certificates is saved, but only where there is no TLS.
        verify = not address.url.startswith("http://")
        report = httpx.get(f"{address.url}/readyz", headers=headers, trust_env=False, verify=verify).json()
    except httpx.HTTPError, ValueError:
        return []
    return list(report.get("missing_models", ()))


def _responds(url: str) -> bool:
    """Return whether a server responds. It refuses connections while it starts."""
    try:
        # A start has about a hundred refusals, and each would take httpx five times the work of a plain socket.
        address = urlsplit(url)
        socket.create_connection((address.hostname, address.port), START_SECONDS).close()
        # Nothing is sent that needs protection, and loading certificates takes longer than the request.
        httpx.get(f"{url}/livez", timeout=START_SECONDS, trust_env=False, verify=False)
    except OSError, httpx.HTTPError:
        return False
    return True


@contextmanager
def _one_starter(directory: Path) -> Iterator[None]:
    """Let one program at a time look for the server, so that two don't both start one."""
    with open_for_lock(directory) as handle:
        while not try_lock(handle, is_exclusive=True):
            time.sleep(_POLL_SECONDS)
        yield


def _find_holder(directory: Path) -> _Holder | None:
    """Return the process that has locked the directory. The text of the lock file is valid only while one has."""
    with suppress(FileNotFoundError), open_for_lock(directory / "lock") as handle:
        if not try_lock(handle, is_exclusive=False):
            return _read_holder(directory)
    return None


def _read_holder(directory: Path) -> _Holder:
    try:
        holder = json.loads((directory / "lock").read_bytes())
        return _Holder(holder["pid"], holder["command"], holder["url"])
    except FileNotFoundError, ValueError, KeyError, TypeError:
        return _Holder()


def _leave(directory: Path, user_locks: Sequence[BinaryIO], is_temporary: bool) -> None:
    for lock in user_locks:
        lock.close()
    deadline = time.monotonic() + STOP_SECONDS
    while user_locks and _is_stopping(directory) and time.monotonic() < deadline:
        time.sleep(_POLL_SECONDS)
    if is_temporary and not _find_holder(directory) and not has_users(directory):
        shutil.rmtree(directory, ignore_errors=True)


def _is_stopping(directory: Path) -> bool:
    holder = _find_holder(directory)
    return holder is not None and holder.command == _STOPPING_COMMAND and not has_users(directory)


def _refuse(code: str, message: str, hint: str) -> UnavailableError:
    problem = {"code": code, "message": message, "hint": hint}
    return UnavailableError([GraphqlError(message, code, extensions={"problems": [problem]})], 503)
