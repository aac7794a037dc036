"""Read shell commands well enough to tell a second attempt from another command, and from one that only looks."""

from __future__ import annotations

import re
import shlex
from itertools import groupby, pairwise

_OPERATORS = frozenset({"&&", "||", "|", "|&", ";", "&"})
_REDIRECTION = re.compile(r"\s[\d&]?>>?\s*&?[\w./-]+")
_LAUNCHERS = re.compile(
    r"(?:(?:\w+=\S*|sudo|env|time|timeout \S+|npx|uvx|(?:uv|poetry|pipenv|pdm) run|(?:bundle|pnpm) exec"
    r"|\S*python[\d.]* -m) )*"
)
_INSPECTION = re.compile(
    r"(?:cd|ls|cat|nl|head|tail|grep|rg|find|which|type|pwd|wc|echo|test|\[|diff|stat|file|tree|ps|sleep|sort|true"
    r"|(?i:get-(?:childitem|content|item|command|location|process)|select-(?:string|object)|test-path|set-location)"
    r"|sed -n|git (?:status|diff|log|show|grep|blame)|.* --(?:help|version))(?: |$)"
)
_WRITE = re.compile(r">\s*(?!/dev/null)[\w.~/]|\s-delete\b")
_SAME_PROGRAMS = {"pnpm": "npm", "yarn": "npm", "bun": "npm", "gradlew": "gradle", "mvnw": "mvn"}


def is_inspection(command: str) -> bool:
    """Return whether a command only looks around. It mends nothing, and fails whenever it finds nothing."""
    return not _find_calls(command) and not _WRITE.search(command)


def is_retry(command: str, failed: str) -> bool:
    """Return whether the success of `command` shows that what `failed` tried works now.

    >>> is_retry("uv run pytest -q", "pytest"), is_retry("pip install pytest", "pytest")
    (True, False)
    """
    # `pytest | tail` succeeds whatever the tests do.
    if _OPERATORS.intersection(_split(command)) - {"&&", *_split(failed)}:
        return False
    goals = _find_calls(failed)[-1:]
    return command == failed or any(_has_same_goal(call, goal) for call in _find_calls(command) for goal in goals)


def _split(command: str) -> list[str]:
    lexer = shlex.shlex(_REDIRECTION.sub("", command), posix=True, punctuation_chars=True)
    lexer.whitespace_split = True
    try:
        return list(lexer)
    except ValueError:  # A quotation isn't closed.
        return command.split()


def _find_calls(command: str) -> list[list[str]]:
    """Return the program and the arguments of each part that does something."""
    groups = groupby(_split(command), _OPERATORS.__contains__)
    parts = (_LAUNCHERS.sub("", " ".join(words), count=1) for is_operator, words in groups if not is_operator)
    return [part.split() for part in parts if part.strip() and not _INSPECTION.match(part)]


def _has_same_goal(one: list[str], other: list[str]) -> bool:
    """Return whether two calls differ only in their options, and in the path or version of their program."""
    programs = (call[0].rpartition("/")[2].rstrip("0123456789.") for call in (one, other))
    operands = ({word for word in call[1:] if not word.startswith("-")} for call in (one, other))
    fewer, more = sorted(operands, key=len)
    values = {word for call in (one, other) for before, word in pairwise(call) if before.startswith("-")}
    return len({_SAME_PROGRAMS.get(name, name) for name in programs}) == 1 and fewer <= more <= fewer | values
