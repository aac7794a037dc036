"""Open the files and folders that a command names, and check their lines without a server."""

import shutil
import sys
import tempfile
from collections.abc import Iterator
from contextlib import AbstractContextManager, contextmanager, nullcontext
from dataclasses import astuple
from pathlib import Path, PurePosixPath
from typing import Any, BinaryIO

import typer

from server.cli.options import ExitCode, exit_with_problems
from server.cli.output import print_note, replace_control_characters
from server.graphml.reader import is_graphml
from server.importers.formats import FORMATS, TENANT_EXPORT, recognize_format
from server.importers.inputs import KNOWN_FORMATS, InputFile, create_source, open_file, open_folder
from server.importers.lines import EventLine, ItemLine, RefusedLine
from server.importers.previews import Preview
from server.importers.skip_counts import SkipCounts
from server.importers.sources import HEAD_BYTES, ReadOptions, Source

_COUNT_COLUMNS = {"events": "event", "entities": "entity", "goals": "goal", "tasks": "task"}


class InputFiles:
    """The files of one import. Standard input can be read only once, so it is copied to disk if it has to be read
    twice."""

    def __init__(self, files: list[str], options: ReadOptions) -> None:
        self._files = files
        self._options = options
        self._stdin_copy: BinaryIO | None = None

    def check_readable(self) -> None:
        """Exit if a file can't be read, before anything is imported."""
        problems: list[str] = []
        for file in self._files:
            try:
                if file == "-" or Path(file).is_dir():
                    continue
                if Path(file).is_file():
                    Path(file).open("rb").close()
                else:
                    problems.append(f"NO_FILE: {file}: there is no such file")
            except OSError:
                problems.append(f"NO_FILE: {file}: it can't be read")
        if problems:
            exit_with_problems(problems, ExitCode.USAGE)

    def find_exports(self) -> list[str]:
        """Return the files that `memql export` has written. Nothing is read from standard input."""
        return [file for file in self._files if TENANT_EXPORT.match(self._create_source(file).head)]

    def find_graphs(self) -> list[Source]:
        """Return the files with GraphML. Nothing is read from standard input."""
        sources = (self._create_source(file) for file in self._files if file == "-" or Path(file).is_file())
        return [source for source in sources if source.path.suffix.lower() == ".graphml" or is_graphml(source.head)]

    @contextmanager
    def copy_stdin(self, is_read_twice: bool) -> Iterator[None]:
        """Copy standard input to a temporary file while the context is open, unless it has MemQL's own lines and is
        read once: these are recorded as they arrive. Other formats need more than the first bytes to be recognized."""
        if "-" not in self._files or (not is_read_twice and recognize_format(self._create_source("-")) == "events"):
            yield
            return
        with tempfile.TemporaryFile() as copy:
            shutil.copyfileobj(sys.stdin.buffer, copy)
            self._stdin_copy = copy
            yield

    def open_files(self) -> Iterator[InputFile]:
        """Yield the inputs of all files. Exit at a folder or .zip that has none."""
        for file in self._files:
            is_folder, input_file = file != "-" and Path(file).is_dir(), None
            if is_folder:
                inputs = open_folder(Path(file), self._options)
            else:
                inputs = open_file(self._create_source(file), self._options)
            for input_file in inputs:
                yield input_file
            if input_file is None:
                code, name = "NO_FILE" if is_folder else "NO_EXPORT", "stdin" if file == "-" else file
                exit_with_problems([f"{code}: {name}: it contains nothing to import; {KNOWN_FORMATS}"], ExitCode.USAGE)

    def _create_source(self, file: str) -> Source:
        if file != "-":
            return create_source(Path(file))
        stdin = self._stdin_copy or sys.stdin.buffer

        def open_() -> AbstractContextManager[BinaryIO]:
            if self._stdin_copy:
                stdin.seek(0)
            return nullcontext(stdin)

        with open_():
            head = _peek(stdin)
        return Source("stdin", PurePosixPath(), None, open_, lambda: head)

    def read_valid_lines(self) -> Iterator[EventLine | ItemLine]:
        """Yield the lines of all files, and print those that have an error instead. They include the calls of tools,
        which an import may have recorded."""
        with self.copy_stdin(is_read_twice=False):
            for input_file in self.open_files():
                for line in input_file.read_lines(keeps_calls=True):
                    if isinstance(line, RefusedLine):
                        print_refused_line(line)
                    else:
                        yield line

    def check_lines(self, *, strict: bool) -> list[tuple[InputFile, Preview]]:
        """Check all lines without a server, and return what each input has. With `strict`, exit if a line has an
        error."""
        previews = []
        for input_file in self.open_files():
            preview = Preview()
            for line in input_file.read_lines():
                preview.add(line)
                if isinstance(line, RefusedLine):
                    print_refused_line(line)
            previews.append((input_file, preview))
        if strict and any(preview.counts["refused"] for _, preview in previews):
            exit_with_problems(["STRICT: lines have errors, so nothing was recorded"], ExitCode.PARTLY)
        return previews


def _peek(file: BinaryIO) -> bytes:
    """Return the first bytes of a file, and leave them to be read. A pipe has only those that have arrived."""
    if hasattr(file, "peek") and not file.seekable():
        return bytes(file.peek(HEAD_BYTES))
    position, head = file.tell(), file.read(HEAD_BYTES)
    file.seek(position)
    return head


def count_lines(input_file: InputFile, preview: Preview) -> dict[str, Any]:
    """Return the row of a dry run."""
    counts = {column: preview.counts[kind] for column, kind in _COUNT_COLUMNS.items()}
    memories = {"memories": preview.counts["memory"]} if preview.counts["memory"] else {}
    totals = {"streams": len(preview.streams), "refused": preview.counts["refused"]}
    return {"file": input_file.name, **counts, **totals, **memories}


def print_preview(input_file: InputFile, preview: Preview, *, to_stderr: bool) -> None:
    """Print the format of an input and its first lines."""
    if input_file.format:
        files = f", {len(input_file.sources):,} files" if len(input_file.sources) > 1 else ""
        heading = f"{input_file.name}: {FORMATS[input_file.format].title}{files}: {preview.describe_counts()}"
        rows = ["  " + " · ".join(filter(None, astuple(row)[row.kind == "event" :])) for row in preview.rows]
        for text in [heading, *rows]:
            typer.echo(replace_control_characters(text.replace("\n", " ")), err=to_stderr)
    print_remarks(input_file)


def print_remarks(input_file: InputFile) -> None:
    """Print to stderr how an input was read, and what was skipped."""
    for notice in input_file.notices:
        print_note(f"{input_file.name}: {notice}")
    print_skipped(input_file.name, input_file.skipped)


def print_skipped(name: str, skipped: SkipCounts) -> None:
    """Print to stderr the count of each reason, and an example."""
    if skipped:
        print_note(f"{name}: skipped " + "; ".join(f"{reason}: {count:,}" for reason, count in skipped.most_common()))
    for reason, example in skipped.examples.items():
        print_note(f"  {reason}, such as {example}")


def print_refused_line(line: RefusedLine) -> None:
    """Print a refused line to stderr, in the format from which editors jump to its place."""
    place = f" {line.problem.place}:" if line.problem.place else ""
    hint = f" ({line.problem.hint})" if line.problem.hint else ""
    typer.echo(
        replace_control_characters(f"{line.location}:{place} {line.problem.code}: {line.problem.message}{hint}"),
        err=True,
    )
