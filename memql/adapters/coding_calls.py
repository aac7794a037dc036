"""Read the call of a tool from the event of a coding agent's hook: a command that writes or fails, or an edit."""

import hashlib
import json
import re
import time
from collections.abc import Mapping
from contextlib import suppress
from dataclasses import dataclass
from datetime import datetime
from typing import Any

from memql.text.shell_commands import is_inspection

from .call_spool import SpooledCall
from .codex_transcripts import find_exit_code, is_from_codex

SHELL_TOOL, EDIT_TOOL = "shell", "edit"
"""The agents have other names for these, and share what a project remembers."""
COMMAND_CHARACTERS, OUTPUT_CHARACTERS = 2_000, 4_000
"""What is sent of a call: as much as the server's item keeps."""

_SHELL_TOOLS = ("Bash", "PowerShell", "Shell")
_EDIT_TOOLS = ("Edit", "MultiEdit", "NotebookEdit", "Write", "Delete", "apply_patch")
_PATH_FIELDS = ("file_path", "notebook_path", "path")
_PATCHED_PATH = re.compile(r"^\*\*\* (?:(?:Add|Update|Delete) File|Move to): (.+)", re.MULTILINE)


@dataclass(frozen=True, slots=True)
class Outcome:
    """How a call has ended. One that is stopped, or runs on in the background, has no `output`."""

    output: str | None
    is_error: bool = False
    exit_code: int | None = None


def read_command(fields: Mapping[str, Any]) -> str | None:
    """Return the command line of an event; None for another tool."""
    arguments = fields.get("tool_input")
    if fields.get("tool_name") not in _SHELL_TOOLS or not isinstance(arguments, dict):
        return None
    return str(arguments.get("command") or "")


def read_outcome(fields: Mapping[str, Any]) -> Outcome | None:
    """Return how the call of an event has ended; None if it wasn't allowed to run."""
    if fields.get("failure_type") == "permission_denied":
        return None

    result = _read_result(fields)
    is_stopped = fields.get("is_interrupt") or result.get("interrupted")
    # Claude Code also moves a command to the background at its timeout or by a key, which only the result tells.
    is_running = fields["tool_input"].get("run_in_background") or result.get("backgroundTaskId")
    if is_stopped or is_running:
        return Outcome(None)
    if fields["hook_event_name"].endswith("Failure"):
        return Outcome(str(fields.get("error") or fields.get("error_message") or ""), is_error=True)

    output = "\n".join(str(result[name]) for name in ("stderr", "stdout", "output") if result.get(name))
    return Outcome(output, bool(result.get("exitCode")), result.get("exitCode"))


def read_call(fields: Mapping[str, Any], agent: str, session: str, question_id: str) -> SpooledCall | None:
    """Return the call of an event, masked and shortened. Return None for one that only looks around."""
    command = read_command(fields)
    paths = _read_paths(fields)
    if not paths and (not command or is_inspection(command)):
        return None
    if (outcome := read_outcome(fields)) is None:
        return None

    from memql.text.excerpts import create_excerpt

    output = outcome.output
    if command:
        arguments = {"command": create_excerpt(command, COMMAND_CHARACTERS)}
        output = f"Exit code {outcome.exit_code}\n{output}" if outcome.exit_code else output
    else:
        arguments = {"path": create_excerpt(", ".join(paths), COMMAND_CHARACTERS)}
        # The result of an edit, and its error, may quote the file.
        output = output if output is None else ("Error: the edit has failed" if outcome.is_error else "edited")

    # Cursor also runs the hooks of Claude Code, so the same event may come twice. Some models repeat their IDs.
    turn = fields.get("turn_id") or fields.get("generation_id") or question_id
    identity = json.dumps([fields.get("tool_use_id") or time.time_ns(), turn, arguments, output])
    return SpooledCall(
        id=hashlib.sha256(identity.encode()).hexdigest()[:20],
        tool=SHELL_TOOL if command else EDIT_TOOL,
        arguments=arguments,
        output=output and create_excerpt(output, OUTPUT_CHARACTERS),
        is_error=outcome.is_error,
        time=datetime.now().astimezone().isoformat(),
        agent=agent,
        session=session,
        question_id=question_id,
    )


def _read_result(fields: Mapping[str, Any]) -> Mapping[str, Any]:
    result = fields.get("tool_response")
    # Codex sends the output alone. It has no event for a patch that has failed.
    if isinstance(result, str) and is_from_codex(fields) and fields.get("tool_name") in _SHELL_TOOLS:
        exit_code = find_exit_code(fields)
        return {"output": result, "exitCode": exit_code, "interrupted": exit_code is None}

    # Cursor's is JSON in a text, or in older versions the output alone.
    if text := fields.get("tool_output"):
        with suppress(ValueError, TypeError):
            result = json.loads(text)
        return result if isinstance(result, dict) else {"output": text}
    return result if isinstance(result, dict) else {}


def _read_paths(fields: Mapping[str, Any]) -> list[str]:
    arguments = fields.get("tool_input")
    if fields.get("tool_name") not in _EDIT_TOOLS or not isinstance(arguments, dict):
        return []
    paths = [str(arguments[name]) for name in _PATH_FIELDS if arguments.get(name)]
    paths = paths or _PATCHED_PATH.findall(str(arguments.get("command")))
    return [path.strip().removeprefix(f"{fields.get('cwd')}/") for path in paths]
