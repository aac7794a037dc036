"""Open the files of an import, and check their lines without a server."""

import io
import re
import shutil
import sys
import tempfile
import zipfile
from collections import Counter
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from datetime import UTC, tzinfo
from pathlib import Path
from typing import Any, BinaryIO

import typer

from engine.export.change_format import FORMAT
from engine.limits import Limits
from server.cli.importers.archives import SIGNATURES, ArchiveReader, Member
from server.cli.importers.chatgpt import read_chatgpt
from server.cli.importers.jsonl import (
    ITEM_TYPES,
    EventLine,
    ItemLine,
    Line,
    RefusedLine,
    add_time_zone,
    check_line,
    read_jsonl,
)
from server.cli.options import ExitCode, exit_with_problems
from server.cli.output import replace_control_characters
from server.text_files import open_as_utf8

_HEAD_BYTES = 512
"""Bytes from which the format of a file is recognized."""
_EXPORT = re.compile(rb'\s*\{\s*"format"\s*:\s*"%s"' % FORMAT.encode())
"""The beginning of an export."""


@dataclass(frozen=True, slots=True)
class InputFile:
    """A file to import, or one inside a .zip, open for reading. `size` is its length in bytes, or None if it is
    unknown."""

    name: str
    file: BinaryIO
    size: int | None
    read_lines: Callable[[], Iterator[Line]]


class InputFiles:
    """The files of one import. Standard input can be read only once, so it is copied to disk if it has to be read
    twice."""

    def __init__(self, files: list[str], stream: str | None, zone: tzinfo | None, limits: Limits) -> None:
        self._files = files
        self._stream = stream
        self._zone = zone
        self._limits = limits
        self._stdin_copy: BinaryIO | None = None

    def check_readable(self) -> None:
        """Exit if a file can't be read, before anything is imported."""
        problems: list[str] = []
        for file in self._files:
            if file != "-" and not Path(file).is_file():
                reason = "is a directory" if Path(file).is_dir() else "there is no such file"
                problems.append(f"NO_FILE: {file}: {reason}")
            elif file != "-":
                try:
                    Path(file).open("rb").close()
                except OSError:
                    problems.append(f"NO_FILE: {file}: it can't be read")
        if problems:
            exit_with_problems(problems, ExitCode.USAGE)

    def find_exports(self) -> list[str]:
        """Return the files that `memql export` has written. Nothing is read from standard input."""
        return [file for file in self._files if _EXPORT.match(_to_utf8(_read_head(file)))]

    @contextmanager
    def copy_stdin(self, is_read_twice: bool) -> Iterator[None]:
        """Copy standard input to a temporary file while the context is open, if it has to be read twice or is a
        .zip, which is read from its end."""
        if "-" not in self._files or not (is_read_twice or _read_head("-").startswith(SIGNATURES)):
            yield
            return
        with tempfile.TemporaryFile() as copy:
            shutil.copyfileobj(sys.stdin.buffer, copy)
            self._stdin_copy = copy
            yield

    def open_files(self) -> Iterator[InputFile]:
        for file in self._files:
            if file != "-":
                path = Path(file)
                with path.open("rb") as source:
                    stream = self._stream or path.name.split(".")[0]
                    yield from self._open_source(str(path), source, path.stat().st_size, stream)
            elif self._stdin_copy:
                yield from self._open_source("stdin", self._stdin_copy, None, self._stream or "")
            else:
                yield self._create_input("stdin", sys.stdin.buffer, None, self._stream or "")

    def _open_source(self, name: str, source: BinaryIO, size: int | None, stream: str) -> Iterator[InputFile]:
        is_zip = zipfile.is_zipfile(source)
        source.seek(0)
        if not is_zip and not _peek(source).startswith(SIGNATURES):
            yield self._create_input(name, source, size, stream)
            return
        member: Member | RefusedLine | None = None
        for member in ArchiveReader(self._limits).open_members(source, name):
            if isinstance(member, Member):
                yield self._create_input(member.name, member.file, member.size, "")
            else:
                yield InputFile(member.location.file, source, size, [member].__iter__)
        if member is None:
            exit_with_problems([f"NO_EXPORT: {name}: it contains no conversations.json"], ExitCode.USAGE)

    def _create_input(self, name: str, file: BinaryIO, size: int | None, stream: str) -> InputFile:
        def read_lines() -> Iterator[Line]:
            is_list = _to_utf8(_peek(file)).lstrip().startswith(b"[")
            lines = read_chatgpt(file, name, self._zone or UTC) if is_list else read_jsonl(file, name, stream)
            if zone := self._zone:
                lines = (add_time_zone(line, zone) for line in lines)
            return (check_line(line, self._limits) for line in lines)

        return InputFile(name, file, size, read_lines)

    def read_valid_lines(self) -> Iterator[EventLine | ItemLine]:
        """Yield the lines of all files, and print those that have an error instead."""
        with self.copy_stdin(is_read_twice=False):
            for input_file in self.open_files():
                for line in input_file.read_lines():
                    if isinstance(line, RefusedLine):
                        print_refused_line(line)
                    else:
                        yield line

    def check_lines(self, *, strict: bool) -> list[dict[str, Any]]:
        """Check all lines without a server, and return the counts for each file. With `strict`, exit if a line has an
        error."""
        rows: list[dict[str, Any]] = []
        for input_file in self.open_files():
            events = refused_lines = 0
            items = Counter(dict.fromkeys(ITEM_TYPES, 0))
            streams: set[str] = set()
            for line in input_file.read_lines():
                match line:
                    case RefusedLine():
                        refused_lines += 1
                        print_refused_line(line)
                    case ItemLine():
                        items[line.type] += 1
                    case EventLine():
                        events += 1
                        streams.add(line.stream)
            item_counts = {"entities": items["entity"], "goals": items["goal"], "tasks": items["task"]}
            counts = {"events": events, **item_counts, "streams": len(streams), "refused": refused_lines}
            rows.append({"file": input_file.name, **counts})
        if strict and any(row["refused"] for row in rows):
            exit_with_problems(["STRICT: lines have errors, so nothing was recorded"], ExitCode.PARTLY)
        return rows


def _read_head(file: str) -> bytes:
    """Return the beginning of a file. That of standard input can be read again."""
    if file == "-":
        return _peek(sys.stdin.buffer)
    with Path(file).open("rb") as source:
        return source.read(_HEAD_BYTES)


def _peek(file: BinaryIO) -> bytes:
    """Return the first bytes of a file, and leave them to be read."""
    if hasattr(file, "peek"):
        return bytes(file.peek(_HEAD_BYTES)[:_HEAD_BYTES])
    head = file.read(_HEAD_BYTES)
    file.seek(0)
    return head


def _to_utf8(head: bytes) -> bytes:
    return open_as_utf8(io.BytesIO(head)).read()


def print_refused_line(line: RefusedLine) -> None:
    """Print a refused line to stderr, in the format from which editors jump to its place."""
    place = f" {line.problem.place}:" if line.problem.place else ""
    hint = f" ({line.problem.hint})" if line.problem.hint else ""
    typer.echo(
        replace_control_characters(f"{line.location}:{place} {line.problem.code}: {line.problem.message}{hint}"),
        err=True,
    )
