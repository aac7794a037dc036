"""Read shell commands well enough to tell a second attempt from another command, and from one that only looks."""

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
    r"|sed -n|(?i:get-(?:childitem|content|item|command|location|process)|select-(?:string|object)|test-path"
    r"|set-location)|git (?:status|diff|log|show|grep|blame)|.* --(?:help|version))(?: |$)"
)
_WRITE = re.compile(r">\s*(?!/dev/null)[\w.~/]|\s-delete\b")
_HERE_DOCUMENT = re.compile(r"""(<<-? ?['"]?(\w+)['"]?[^\n]*)\n.*?(?:\n\s*\2(?=\n|$)|$)""", re.DOTALL)
_STEP = re.compile(r"""(?:'[^']*'|"(?:\\.|[^"\\])*"|\\.|(?<=>)&|&(?=>)|[^;&|\n])+""", re.DOTALL)
_EDIT = re.compile(
    r"(?:(?:sed|perl) (?:.* )?-\w*i\S*|patch|apply_patch|tee|git (?:apply|checkout|restore|stash))(?: |$)"
)
_FILE_PROGRAMS = frozenset({"cp", "mv", "rm", "mkdir", "touch", "chmod", "ln"})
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


def list_steps(command: str) -> list[str]:
    """Return the simple commands of a command line, without comments and the bodies of here-documents.

    >>> list_steps("cat <<EOF > a.txt\\nx; y\\nEOF\\nmake 'a;b' 2>&1 | tail")
    ['cat <<EOF > a.txt', "make 'a;b'", 'tail']
    """
    lines = _HERE_DOCUMENT.sub(r"\1", command).replace("\\\n", " ").split("\n")
    script = "\n".join(line for line in lines if not line.lstrip().startswith("#"))
    steps = (" ".join(step.replace(" 2>&1", "").split()) for step in _STEP.findall(script))
    return [step for step in steps if step]


def find_goal(step: str) -> list[str]:
    """Return the program and the arguments of a simple command without its launchers; nothing if it only looks."""
    calls = _find_calls(step)
    return calls[-1] if calls else []


def is_edit(step: str) -> bool:
    """Return whether a simple command changes what a file says, or runs a script that could."""
    return "<<" in step or bool(_EDIT.match(step)) or (not _find_calls(step) and bool(_WRITE.search(step)))


def changes_files(step: str) -> bool:
    """Return whether a simple command edits, moves or removes its operands, and doesn't run them."""
    return is_edit(step) or step.partition(" ")[0] in _FILE_PROGRAMS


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
