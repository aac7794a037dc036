"""Cache the code that Python compiles during imports and keeps in no `.pyc` file: the methods of dataclasses, and
regular expressions. Compiling them is a sixth of the time to a first context.

An entry's key is its complete source, so none can be stale. Only imports add entries: a pattern that is compiled later
may contain a user's words. The hooks are private parts of the standard library, so only MemQL's own processes install
them, never the client. If a version of Python doesn't call them, it compiles as usual.
"""

import _sre  # type: ignore[import-not-found]
import dataclasses
import marshal
import re
import sys
import threading
from contextlib import suppress
from types import FrameType
from typing import Any, TypeAlias

from engine.cache_files import read_cache_file, write_cache_file

MAX_ENTRIES = 12_000
"""Entries from which those that this process hasn't used are dropped, such as those of earlier releases."""
_MIN_NEW_SHARE = 0.002
"""A few patterns are joined from sets, such as that of `tokenize`, and so are new in each process."""
_FILE_NAME = f"code.{sys.hexversion:x}"

_Key: TypeAlias = str | tuple[str | bytes, int]
"""The source of methods, or that of a pattern with its flags."""

_regex_compiler: Any = getattr(re, "_compiler", None)
_compile_regex: Any = getattr(_regex_compiler, "compile", None)
_entries: dict[_Key, bytes] = {}
"""Marshalled, since a process uses only some of them."""
_used_keys: set[_Key] = set()
_new_keys: set[_Key] = set()
_save_lock = threading.Lock()


def install() -> None:
    """Use the cache for all later imports of this process."""
    if content := read_cache_file(_FILE_NAME, sys.version):
        _entries.update(marshal.loads(content))
    vars(dataclasses)["exec"] = _execute_source
    if _compile_regex:
        _regex_compiler.compile = _compile_pattern


def save() -> None:
    """Write the cache, if imports have added enough to it."""
    with _save_lock:
        if len(_new_keys) > _MIN_NEW_SHARE * len(_entries):
            _new_keys.clear()
            entries = _entries.copy()
            if len(entries) > MAX_ENTRIES:
                entries = {key: entry for key, entry in entries.items() if key in _used_keys}
            write_cache_file(_FILE_NAME, sys.version, marshal.dumps(entries))


def _execute_source(source: str, *namespaces: Any) -> None:
    code = _find(source)
    if code is None:
        code = compile(source, "<string>", "exec")
        if _is_importing():
            _add(source, code)
    exec(code, *namespaces)  # noqa: S102 (in place of the same call in `dataclasses`)


def _compile_pattern(source: Any, flags: int = 0) -> Any:
    if type(source) not in (str, bytes):
        return _compile_regex(source, flags)
    key = source, int(flags)
    if arguments := _find(key):
        return _sre.compile(source, *arguments)
    pattern = _compile_regex(source, flags)
    if _is_importing():
        # A pattern doesn't show its program, so that is compiled again. Equal patterns have equal programs.
        with suppress(AttributeError, TypeError):
            program = list(map(int, _regex_compiler._code(_regex_compiler._parser.parse(source, flags), flags)))
            names = {number: name for name, number in pattern.groupindex.items()}
            group_names = tuple(map(names.get, range(pattern.groups + 1)))
            arguments = pattern.flags, program, pattern.groups, dict(pattern.groupindex), group_names
            if _sre.compile(source, *arguments) == pattern:
                _add(key, arguments)
    return pattern


def _find(key: _Key) -> Any:
    if (entry := _entries.get(key)) is None:
        return None
    _used_keys.add(key)
    return marshal.loads(entry)


def _add(key: _Key, value: Any) -> None:
    _entries[key] = marshal.dumps(value)
    _used_keys.add(key)
    _new_keys.add(key)


def _is_importing() -> bool:
    frame: FrameType | None = sys._getframe()
    while frame and frame.f_code.co_name != "_find_and_load":
        frame = frame.f_back
    return frame is not None
