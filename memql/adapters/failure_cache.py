"""The open failures of a coding agent's sessions, each session's in a small file. They repeat events of the server, so
they are discarded when those are erased."""

import hashlib
import json
import os
import tempfile
import time
from collections.abc import Container, Sequence
from contextlib import suppress
from dataclasses import asdict, dataclass, field
from pathlib import Path

OPEN_SECONDS = 3_600
"""How long a success may follow a failure."""


@dataclass(slots=True)
class Failure:
    """A failed command, with the commands since. `event_id` is that of its account, once the server has it."""

    id: str
    time: float
    command: str
    error: str
    steps: list[str] = field(default_factory=list)
    event_id: str = ""


def find_file(session: str) -> Path:
    cache = Path(os.environ.get("XDG_CACHE_HOME") or Path.home() / ".cache")
    return cache / "memql" / "failed-commands" / hashlib.sha256(session.encode(errors="replace")).hexdigest()[:32]


def load_failures(path: Path) -> list[Failure]:
    try:
        failures = [Failure(**fields) for fields in json.loads(path.read_bytes())]
    except OSError, ValueError, TypeError:  # It is only a cache.
        return []
    return [failure for failure in failures if time.time() - failure.time < OPEN_SECONDS]


def save_failures(path: Path, failures: Sequence[Failure]) -> None:
    if not failures:
        path.unlink(missing_ok=True)
        return
    path.parent.mkdir(mode=0o700, parents=True, exist_ok=True)
    with tempfile.NamedTemporaryFile("w", dir=path.parent, delete=False, encoding="utf-8") as file:
        json.dump([asdict(failure) for failure in failures], file)
    Path(file.name).replace(path)


def mark_recorded(session: str, failure_id: str, event_id: str) -> None:
    """Note the event that has the account of a failure, if that is still open."""
    failures = load_failures(path := find_file(session))
    if failure := next((each for each in failures if each.id == failure_id), None):
        failure.event_id = event_id
        save_failures(path, failures)


def discard_failures(event_ids: Container[str] = ()) -> None:
    """Delete the failures of all sessions that are no longer open, and those whose accounts are these events."""
    try:
        paths = list(find_file("").parent.iterdir())
    except OSError, RuntimeError:  # There is no cache, or no home directory.
        return
    for path in paths:
        with suppress(OSError, ValueError, TypeError):  # Another session may be writing or deleting it.
            remaining = [each for each in load_failures(path) if each.event_id not in event_ids]
            if time.time() - path.stat().st_mtime > OPEN_SECONDS or len(remaining) < len(json.loads(path.read_bytes())):
                save_failures(path, remaining)
