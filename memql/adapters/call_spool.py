"""The calls of coding agents that the server hasn't got yet, each in a small file.

To reach the server, the hook must import the client, which takes longer than most commands do. So a call waits here for
the project's next prompt, answer or failure. Its file is deleted when the server has it, or its question is erased.
"""

import hashlib
import json
import os
import tempfile
import time
from contextlib import suppress
from dataclasses import asdict, dataclass
from pathlib import Path
from typing import Any

SESSION_SECONDS = 7 * 86_400
"""For how long after its last prompt the state of a session is kept."""


@dataclass(frozen=True, slots=True)
class SessionState:
    """What the hook has learned from the server. `reads_calls` is None until it has reached that. `question_id` is the
    event of the last prompt."""

    reads_calls: bool | None = None
    question_id: str = ""


@dataclass(frozen=True, slots=True)
class SpooledCall:
    """A call, masked and shortened. `output` is None if it isn't known how the call has ended."""

    id: str
    tool: str
    arguments: Any
    output: str | None
    is_error: bool
    time: str
    agent: str
    session: str
    question_id: str


def load_state(session: str) -> SessionState:
    try:
        return SessionState(**json.loads((_find_folder("sessions") / _to_name(session)).read_bytes()))
    except OSError, RuntimeError, ValueError, TypeError:  # It is only a cache.
        return SessionState()


def save_state(session: str, state: SessionState) -> None:
    with suppress(OSError, RuntimeError):
        _write(_find_folder("sessions") / _to_name(session), asdict(state))


def spool_call(destination: str, call: SpooledCall) -> None:
    """Keep a call for a `destination`, which names server, user and project. Raise `OSError` if that fails."""
    name = f"{_to_name(destination)}-{time.time_ns()}-{os.getpid()}.json"
    _write(_find_folder("unsent-calls") / name, asdict(call))


def list_calls(destination: str) -> dict[Path, SpooledCall]:
    """Return the calls of all sessions for a destination by their files, the oldest first."""
    calls = {}
    with suppress(RuntimeError):  # There is no home directory.
        for path in sorted(_find_folder("unsent-calls").glob(f"{_to_name(destination)}-*.json")):
            with suppress(OSError, ValueError, TypeError):  # Another session may have sent it meanwhile.
                calls[path] = SpooledCall(**json.loads(path.read_bytes()))
    return calls


def discard_old_states() -> None:
    with suppress(OSError, RuntimeError):  # There is no cache, or no home directory.
        for path in _find_folder("sessions").iterdir():
            if time.time() - path.stat().st_mtime > SESSION_SECONDS:
                path.unlink(missing_ok=True)


def _write(path: Path, value: object) -> None:
    path.parent.mkdir(mode=0o700, parents=True, exist_ok=True)
    with tempfile.NamedTemporaryFile("w", dir=path.parent, delete=False, encoding="utf-8") as file:
        json.dump(value, file)
    Path(file.name).replace(path)


def _find_folder(name: str) -> Path:
    return Path(os.environ.get("XDG_CACHE_HOME") or Path.home() / ".cache") / "memql" / name


def _to_name(text: str) -> str:
    return hashlib.sha256(text.encode(errors="replace")).hexdigest()[:32]
