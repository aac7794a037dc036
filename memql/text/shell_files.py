"""Tell which files some shell commands have touched. Their scripts and outputs would fill any budget."""

import re
from collections import Counter
from collections.abc import Iterable, Iterator

from .excerpts import OMISSION

_SCRIPT = re.compile(r"<<-?\s*(['\"]?)(\w+)\1([^\n]*)\n.*?(?:\n\2(?=\n|\Z)|\Z)", re.DOTALL)
_FILE = r"[\w~./-]*[\w-]\.[A-Za-z][A-Za-z0-9]{0,4}"
_ARGUMENT = re.compile(rf"(?<![^\s=>])({_FILE})(?=::|[\s;|&)]|\Z)")
_QUOTED = re.compile(r"'[^']*'|\"(?:[^\"\\]|\\.)*\"")
_PATH_IN_SCRIPT = re.compile(rf"(?:['\"]|File: |\+\+\+ (?:b/)?)([\w~.-]*/{_FILE})(?=['\"\s])")
_WRITING_SCRIPT = re.compile(r"\.write|\+\+\+ |\*\*\* \w+ File")
_REDIRECTION = re.compile(rf">\s*({_FILE})(?![\w./])")
_EDITOR = re.compile(r"\s*(?:sudo )?(?:(?:sed|perl) (?:\S+ )*?-\w*i|tee |touch |mv |patch )")
_REMOVAL = re.compile(r"\s*(?:sudo |git )?rm ")
_SEPARATOR = re.compile(r"&&|\|\||[;|\n]")
_FOUND_PATH = re.compile(rf"^(?:\./)?([\w.-]+/{_FILE})(?=:|$)", re.MULTILINE)
_MAX_PATH_CHARACTERS, _MAX_FOUND_PATHS = 150, 8
"""An output with more paths is a listing, and no finding."""

_WRITTEN, _SCRIPTED, _REMOVED, _OTHER = "written", "named in its patches or writing scripts", "removed", "run or read"
_FOUND = "in outputs"


def remove_scripts(command: str) -> str:
    """Return a command without the bodies of its here-documents."""
    return _SCRIPT.sub(rf"<<{OMISSION}\3", command)


def is_edit(command: str) -> bool:
    return any(group in (_WRITTEN, _REMOVED) for group, _ in _find_files(command))


def describe_files(commands: Iterable[tuple[str, str, bool]], max_characters: int) -> str:
    """Return the files of some commands, each given with its output and whether it has failed, or an empty text.

    >>> describe_files([("sed -i 's/a.b/c/' src/app.py", "", False), ("grep -r cart .", "src/cart.py:3", False)], 200)
    'written: src/app.py; in outputs: src/cart.py'
    """
    groups: dict[str, Counter[str]] = {name: Counter() for name in (_WRITTEN, _SCRIPTED, _OTHER, _FOUND, _REMOVED)}
    for number, (command, output, has_failed) in enumerate(commands):
        found = dict.fromkeys(_FOUND_PATH.findall(output), 1_000 + number)
        groups[_FOUND].update(found if len(found) <= _MAX_FOUND_PATHS else {})
        for group, path in _find_files(command):
            # Among files that are named equally often, the later ones stay.
            groups[_OTHER if has_failed else group][path] += 1_000 + number

    removed = groups.pop(_REMOVED)
    listed: set[str] = set()
    parts = []
    for group, counts in groups.items():
        paths = [path for path, _ in counts.most_common() if path not in listed and len(path) <= _MAX_PATH_CHARACTERS]
        listed.update(paths)
        paths.sort(key=removed.__contains__)

        names = []
        room = max_characters if group in (_OTHER, _FOUND) else max_characters * 2 // 3
        for path in paths:
            name = f"{path} ({_REMOVED})" if path in removed else path
            room -= len(name) + 2
            names.append(name if room >= 0 else OMISSION)
            if room < 0:
                break
        if names and names != [OMISSION]:
            parts.append(f"{group}: {', '.join(names)}")
            max_characters -= len(parts[-1])
    return "; ".join(parts)


def _find_files(command: str) -> Iterator[tuple[str, str]]:
    if _WRITING_SCRIPT.search(command):
        yield from ((_SCRIPTED, path) for path in _PATH_IN_SCRIPT.findall(command))

    line = _QUOTED.sub(lambda match: match[0][1:-1] if _is_path(match[0][1:-1]) else "''", remove_scripts(command))
    for part in _SEPARATOR.split(line):
        targets = _REDIRECTION.findall(part)
        group = _WRITTEN if _EDITOR.match(part) else _REMOVED if _REMOVAL.match(part) else _OTHER
        for path in _ARGUMENT.findall(part):
            yield _WRITTEN if path in targets else group, path.removeprefix("./")


def _is_path(text: str) -> bool:
    return len(text) <= _MAX_PATH_CHARACTERS and "/" in text and re.fullmatch(_FILE, text) is not None
