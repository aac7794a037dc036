"""Follow a coding agent's shell commands from a failure to the attempt that succeeds, and write accounts of both.

This is for tenants that read no calls. In others, the server derives lessons from the calls themselves.
Each event starts a new process, so the open failures of a session are in a small file. Without it, a command that
succeeds needs neither the server nor the patterns of secrets.
"""

import re
import time
from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any

from memql.text.shell_commands import is_inspection, is_retry

from .coding_calls import read_command, read_outcome
from .failure_cache import Failure, find_file, load_failures, save_failures

MAX_FAILURES, MAX_STEPS = 5, 3
"""Open failures of a session, and the last commands before a success that its account names."""
_PART_CHARACTERS = 160
_READ_CHARACTERS = 100_000
_COLOUR = re.compile(r"\x1b\[[\d;]*[A-Za-z]")
_EXIT_STATUS = re.compile(r"(?i)exit(?:ed with)? (?:code|status)|status code")
_CAUSES = (
    re.compile(r"(?i)(?:error|exception|fatal|panic)(?:\[\w+\]| \w+\d)?: "),
    re.compile(r"(?i)not found|no such|cannot|can't|could not|unable|denied|refused|missing|timed out"),
    re.compile(r"(?i)\berr|fail"),
)
"""What marks the line of an output that names the cause, the best first."""


@dataclass(frozen=True, slots=True)
class Account:
    """A sentence to record. That of a success `replaces` the one of its failure, given by its `id`, and
    repeats the words of the event `replaced_event`."""

    id: str
    text: str
    replaces: str | None = None
    replaced_event: str = ""


def _describe(failure: Failure) -> str:
    return f"The command {_quote(failure.command)} failed" + (f" with {_quote(failure.error)}" if failure.error else "")


def _describe_success(failure: Failure, command: str) -> str:
    """Return one sentence, so that a context can't have the failure without what followed."""
    change = "" if command == failure.command else f" as {_quote(command)}"
    steps = f" after {', '.join(map(_quote, failure.steps))}" if failure.steps else ""
    return f"{_describe(failure)}, and then succeeded{change + steps or ' with no other command in between'}."


def follow_command(fields: Mapping[str, Any], session: str) -> list[Account]:
    """Note the event of a tool, and return what there is to record. Raise `OSError` if the file can't be written."""
    if (command := read_command(fields)) is None:
        return []
    if (outcome := read_outcome(fields)) is None or outcome.output is None:
        return []

    output = outcome.output if outcome.is_error else None
    path = find_file(session)
    failures = load_failures(path)
    if (output is None and not failures) or is_inspection(command):
        return []
    command = _mask(command).strip()
    if output is not None:
        error = _find_cause(_mask(output))
        failure = next((each for each in failures if (each.command, each.error) == (command, error)), None)
        if failure is None:
            failure = Failure(str(fields.get("tool_use_id") or time.time_ns()), time.time(), command, error)
            failures.append(failure)
        accounts = [Account(failure.id, f"{_describe(failure)}.")]
    else:
        mended = [each for each in failures if is_retry(command, each.command)]
        failures = [each for each in failures if each not in mended]
        for each in failures:
            each.steps = [*(step for step in each.steps if step != command), command][-MAX_STEPS:]
        accounts = [
            Account(f"{each.id}-mended", _describe_success(each, command), each.id, each.event_id) for each in mended
        ]
    save_failures(path, failures[-MAX_FAILURES:])
    return accounts


def _mask(text: str) -> str:
    """Mask secrets. This precedes any cut within a line, after which a secret might not be recognized."""
    from memql.text.cleaning import clean_text

    if len(text) > _READ_CHARACTERS:
        text = text[-_READ_CHARACTERS:].partition("\n")[2]
    return clean_text(_COLOUR.sub("", text).encode(errors="replace").decode()).text


def _find_cause(output: str) -> str:
    lines = [line.strip() for line in output.splitlines() if line.strip()]
    lines = [line for line in lines if not _EXIT_STATUS.search(line)] or lines
    cause = next((line for cue in _CAUSES for line in lines if cue.search(line)), "".join(lines[-1:]))
    return _shorten(re.sub(r"[.!?]+\s+", "; ", cause).rstrip(".!?"))


def _shorten(text: str) -> str:
    text = " ".join(text.replace("`", "'").split())
    return text if len(text) <= _PART_CHARACTERS else f"{text[: _PART_CHARACTERS - 1]}…"


def _quote(text: str) -> str:
    return f"`{_shorten(text)}`"
