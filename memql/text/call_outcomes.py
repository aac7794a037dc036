"""Tell whether a call of a tool only reads, whether it has failed and why, and whether the tool is MemQL's own."""

import json
import re
from typing import Any

from .quoted_contexts import find_quoted_contexts
from .shell_commands import is_inspection

_READING_VERBS = frozenset({
    "calculate", "check", "count", "describe", "fetch", "find", "get", "glob", "grep", "list", "lookup", "ls", "read",
    "retrieve", "search", "show", "think", "validate", "view",
})  # fmt: skip
_WORD = re.compile(r"[A-Z]?[a-z]+|[A-Z]+(?![a-z])")

_EXIT_FIELDS = ("exit_code", "exitCode", "returncode")
_EXIT_LINE = re.compile(r"^(?:Exit code:?|Process exited with code|<returncode>) ?(-?\d+)", re.MULTILINE)
_HEADER_CHARACTERS = 200
"""Shell tools put the exit code among the first lines. Further down, it is the output of a program."""
_ERROR_START = re.compile(r"\s*(?:(?i:error|an error)\b|\w+(?:Error|Exception)[:(]|Traceback \(most recent)")
_CAUSES = (
    re.compile(r"(?i)(?:error|exception|fatal|panic)(?:\[\w+\]| \w+\d)?: "),
    re.compile(r"(?i)not found|no such|no module|cannot|can't|could not|unable|denied|refused|missing|timed out"),
    re.compile(r"(?i)\berr|fail"),
)
"""What marks the line of an output that names the cause, the best first."""
_SEARCHED_CHARACTERS = 20_000

_OWN_TOOLS = {
    "remember": {"text"},
    "forget": {"item", "reason"},
    "correct": {"item", "properties"},
    "pin": {"item"},
    "query": {"memql"},
    "record_events": {"stream", "events"},
    "record_answer": {"answer", "sources"},
    "recap": {"conversation"},
    "lessons": {"tool", "result"},
    "describe_types": set[str](),
}
"""MemQL's tools that their arguments tell from others of the same name."""
_OTHER_OWN_TOOLS = ("search", "profile", "recent", "show", "tasks", "analytics", "remember_task", "rate_answer")
_OWN_RESULTS = ({"rows", "notes"}, {"tasks", "total_count"})
_MEMORY_ID = re.compile(r"\b(?:mem|fact|evt|ins|task|goal|ent|ans|call)_[0-9A-HJKMNP-TV-Z]{26}\b")
_NOTHING_FOUND = "Nothing was found."


def read_command(arguments: Any) -> str | None:
    """Return the command line if these are the arguments of a shell."""
    command = arguments.get("command", arguments.get("cmd")) if isinstance(arguments, dict) else None
    if isinstance(command, list) and command and all(isinstance(word, str) for word in command):
        is_wrapped = len(command) == 3 and command[1] in ("-c", "-lc")
        return str(command[-1]) if is_wrapped else " ".join(command)
    return command if isinstance(command, str) else None


def is_read_only(tool: str, arguments: Any) -> bool:
    """Return whether a call only reads, as far as its name or its command line tells.

    >>> is_read_only("mcp__shop__getOrder", {}), is_read_only("bash", {"command": "rm -r build"})
    (True, False)
    """
    if (command := read_command(arguments)) is not None:
        return len(command) < _SEARCHED_CHARACTERS and is_inspection(command)

    words = [word.lower() for word in _WORD.findall(_remove_server(tool))]
    # "check_in" and "get_or_create" write.
    is_compound = not {"in", "out", "or", "and"}.isdisjoint(words[1:2])
    return bool(words) and not is_compound and (words[0] in _READING_VERBS or words[-1] == "search")


def find_error(arguments: Any, output: Any, *, is_error: bool = False) -> str | None:
    """Return the line of an output that says why its call has failed, or None if it hasn't. `is_error` is the flag of
    the message. The line isn't masked, and is empty if the output has none.

    >>> find_error({"command": "pytest"}, "Exit code 127\\nbash: pytest: command not found")
    'bash: pytest: command not found'
    """
    if isinstance(output, dict):
        return _find_error_field(output, is_error=is_error)
    if not isinstance(output, str):
        return _to_text(output) if is_error else None

    if exit_line := _EXIT_LINE.search(output, 0, _HEADER_CHARACTERS):
        has_failed = is_error or int(exit_line[1][:9]) != 0
    else:
        # A program that succeeds may begin with an error that it has got past.
        has_failed = is_error or (read_command(arguments) is None and bool(_ERROR_START.match(output)))
    return _find_cause(output) if has_failed else None


def is_own_tool(tool: str, arguments: Any, output: Any = None) -> bool:
    """Return whether a call reads or writes the memory itself. Remembered, it would bring forgotten texts back.

    Applications rename these tools, and have a `search` of their own, so the form of the output counts too."""
    name = _remove_server(tool).removeprefix("memql_")
    if "memql" in tool.lower() and name in (*_OWN_TOOLS, *_OTHER_OWN_TOOLS):
        return True
    if name in _OWN_TOOLS and isinstance(arguments, dict) and _OWN_TOOLS[name] <= arguments.keys():
        return True

    # Gemini's frameworks put a text into an object.
    if isinstance(output, dict) and output.keys() == {"result"}:
        output = output["result"]
    if isinstance(output, dict) and output.keys() in _OWN_RESULTS:
        return True

    text = _to_text(output or "")[:_SEARCHED_CHARACTERS]
    return _NOTHING_FOUND in text.split("\n\n") or bool(_MEMORY_ID.search(text)) or any(find_quoted_contexts(text))


def _remove_server(tool: str) -> str:
    """Return a tool's name without the prefix by which a client of MCP tells its servers apart."""
    return re.split(r"__|[./:]", tool)[-1]


def _find_error_field(output: dict[str, Any], *, is_error: bool) -> str | None:
    if error := output.get("error"):
        return _to_text(error.get("message") or error if isinstance(error, dict) else error)
    if any(isinstance(output.get(name), int) and output[name] for name in _EXIT_FIELDS):
        return _find_cause("\n".join(_to_text(output.get(name) or "") for name in ("output", "stdout", "stderr")))
    if output.keys() == {"result"}:
        return find_error(None, output["result"], is_error=is_error)
    if is_error or output.get("status") == "error" or output.get("success") is False:
        return _to_text(output.get("message") or output.get("error_message") or output)
    return None


def _find_cause(output: str) -> str:
    """Return the last line that names a cause: a program ends with the error that has stopped it."""
    lines = [line.strip() for line in reversed(output[-_SEARCHED_CHARACTERS:].splitlines())]
    lines = [line for line in lines if line and not _EXIT_LINE.match(line)]
    causes = (line for cue in _CAUSES for line in lines if cue.search(line))
    return next(causes, lines[0] if lines else "")


def _to_text(value: Any) -> str:
    return value if isinstance(value, str) else json.dumps(value, ensure_ascii=False)
