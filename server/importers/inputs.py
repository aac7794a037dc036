"""Find what can be imported in a file, a .zip or a folder, and read it with the reader of its format."""

import os
from collections.abc import Iterator, Sequence
from contextlib import contextmanager, suppress
from dataclasses import dataclass, field, replace
from functools import partial
from pathlib import Path, PurePosixPath
from typing import BinaryIO

from memql.errors import Problem
from server.importers.archives import SIGNATURES, ArchiveReader
from server.importers.documents.file_types import find_unsupported_format, recognize_document
from server.importers.formats import FORMATS, TENANT_EXPORT, assume_format, recognize_format
from server.importers.line_checks import check_line
from server.importers.lines import (
    EventLine,
    Line,
    Location,
    Notice,
    Record,
    RefusedInputError,
    RefusedLine,
    Skipped,
    add_time_zone,
    create_limit_problem,
)
from server.importers.members import is_hidden, remove_common_folder, select_members
from server.importers.skip_counts import SkipCounts
from server.importers.sources import HEAD_BYTES, ReadOptions, Source
from server.importers.times import check_event_time

KNOWN_FORMATS = "the known formats are " + ", ".join(f"{name} ({format_.title})" for name, format_ in FORMATS.items())

_UNKNOWN_FORMAT = Problem(
    "UNKNOWN_FORMAT", f"the format of this file is not known; {KNOWN_FORMATS}", "", "if it is one, name it with --from"
)
_NO_JSON = Problem("INVALID_JSON", "the file doesn't begin with [ or {", "", "remove what stands before the JSON")
_TENANT_EXPORT = Problem(
    "TENANT_EXPORT", "this file of `memql export` makes a tenant of its own", "", "give it alone to `memql import`"
)


@dataclass(slots=True)
class InputFile:
    """A file to import, or all files of one format in a folder or .zip. Without a `format`, nothing is read, and
    `problems` says why. `skipped` and `notices` are complete when the lines have been read."""

    name: str
    options: ReadOptions
    format: str | None = None
    sources: Sequence[Source] = ()
    problems: Sequence[Problem] = ()
    skipped: SkipCounts = field(default_factory=SkipCounts)
    notices: dict[str, None] = field(default_factory=dict)
    _finished_bytes: int = 0
    _file: BinaryIO | None = None

    @property
    def size(self) -> int | None:
        """The length of all files in bytes, or None if it is unknown."""
        return sum(source.size or 0 for source in self.sources) or None

    @property
    def read_bytes(self) -> int:
        with suppress(OSError, ValueError):  # a pipe has no position
            return self._finished_bytes + (self._file.tell() if self._file else 0)
        return self._finished_bytes

    def read_lines(self, *, keeps_calls: bool = False) -> Iterator[Line]:
        """Yield the lines, checked as the server would. `keeps_calls` says that the tenant reads calls of tools."""
        for record in self._read_records():
            match record:
                case Skipped(call=EventLine() as call) if keeps_calls:
                    yield add_time_zone(call, self.options.zone) if self.options.zone else call
                case Skipped():
                    self.skipped.add(record)
                case Notice(text):
                    self.notices[text] = None
                case _:
                    zone = self.options.zone
                    line = check_line(add_time_zone(record, zone) if zone else record, self.options.limits)
                    # These two state their dates on purpose, and may be about any age.
                    yield line if self.format in ("events", "notes") else check_event_time(line)

    def _read_records(self) -> Iterator[Record]:
        yield from (RefusedLine(Location(self.name), problem) for problem in self.problems)
        if self.format:
            sources = [replace(source, open=partial(self._open, source)) for source in self.sources]
            yield from FORMATS[self.format].read(sources, self.options)

    @contextmanager
    def _open(self, source: Source) -> Iterator[BinaryIO]:
        with source.open() as self._file:
            yield self._file
        self._file = None
        self._finished_bytes += source.size or 0


def open_file(source: Source, options: ReadOptions) -> Iterator[InputFile]:
    """Yield the inputs in a file that the user has given: the file, or what it contains if it is a .zip. Each can be
    read until the next is requested. A .zip without any known format yields nothing."""
    is_office_file = options.format in ("docx", "xlsx", "pptx", "odt") and source.path.suffix.lower() != ".zip"
    if (problem := find_unsupported_format(source)) and not (options.format or recognize_format(source)):
        yield InputFile(source.name, options, problems=[problem])
    elif source.read_head().startswith(SIGNATURES) and not (is_office_file or recognize_document(source)):
        yield from _open_archive(source, options, ArchiveReader(options))
    elif TENANT_EXPORT.match(source.head):
        yield InputFile(source.name, options, problems=[_TENANT_EXPORT])
    elif format_ := options.format or recognize_format(source) or assume_format(source):
        yield InputFile(source.name, options, format_, [source])
    elif source.path.suffix.lower() == ".json" and not source.head.lstrip().startswith(("[", "{")):
        yield InputFile(source.name, options, problems=[_NO_JSON])
    else:
        yield InputFile(source.name, options, problems=[_UNKNOWN_FORMAT])


def open_folder(folder: Path, options: ReadOptions) -> Iterator[InputFile]:
    """Yield the inputs in a folder and in those below it, as `open_file` does for a .zip."""
    sources, skipped, unreadable = list_folder(folder, options)
    for line in unreadable:
        yield InputFile(line.location.file, options, problems=[line.problem])
    yield from _open_members(decode_path(folder), sources, options, None, skipped)


def list_folder(folder: Path, options: ReadOptions) -> tuple[list[Source], SkipCounts, list[RefusedLine]]:
    """Return the files in a folder and below it, the folders that are skipped, and those that can't be read. The list
    ends early once it has more files than the limit allows."""
    sources: list[Source] = []
    skipped, errors = SkipCounts(), list[OSError]()
    for directory, folders, names in os.walk(folder, onerror=errors.append):
        entered = sorted(name for name in folders if not is_hidden(name) and not Path(directory, name).is_symlink())
        for name in sorted({*folders} - {*entered}):
            skipped.add(Skipped("hidden or linked folders", location=Location(decode_path(Path(directory, name)))))
        folders[:] = entered
        paths = [Path(directory, name) for name in sorted(names)]
        sources += [create_source(path, PurePosixPath(path.relative_to(folder))) for path in paths]
        if len(sources) > options.import_limits.files:
            break
    return sources, skipped, [RefusedLine(Location(decode_path(e.filename)), _create_read_problem(e)) for e in errors]


def create_source(path: Path, relative_path: PurePosixPath | None = None) -> Source:
    """Return a file on disk as a source."""

    @contextmanager
    def open_() -> Iterator[BinaryIO]:
        try:
            with path.open("rb") as file:
                yield file
        except OSError as error:
            raise RefusedInputError(_create_read_problem(error)) from None

    def read_head() -> bytes:
        if not os.path.isfile(path):  # noqa: PTH113  # Unlike that of Path, it raises nothing.
            return b"\0"  # Opening a pipe would wait for ever. It counts as a file of an unknown format.
        with open_() as file:
            return file.read(HEAD_BYTES)

    size = None
    with suppress(OSError):
        size = path.stat().st_size
    return Source(decode_path(path), PurePosixPath(decode_path(relative_path or path.name)), size, open_, read_head)


def _open_archive(source: Source, options: ReadOptions, archives: ArchiveReader) -> Iterator[InputFile]:
    try:
        with archives.open_members(source) as members:
            yield from _open_members(source.name, remove_common_folder(members), options, archives, SkipCounts())
    except RefusedInputError as error:
        yield InputFile(source.name, options, problems=error.problems)


def _open_members(
    name: str, members: Sequence[Source], options: ReadOptions, archives: ArchiveReader | None, skipped: SkipCounts
) -> Iterator[InputFile]:
    """Yield the inputs among the files of a folder or .zip. One of them also counts the files that are skipped."""
    if len(members) > options.import_limits.files:
        message = f"it contains more than {options.import_limits.files:,} files"
        problem = create_limit_problem(message, "imports.files", "import its parts one by one")
        yield InputFile(name, options, problems=[problem])
        return
    selection = select_members(members, options.format)
    selection.skipped.move_to(skipped)
    inputs = [InputFile(source.name, options, problems=error.problems) for source, error in selection.unreadable]
    for format_, sources in selection.groups:
        inputs.append(InputFile(sources[0].name if len(sources) == 1 else name, options, format_, sources))
    has_inputs = bool(inputs)
    for source in selection.archives:
        input_file = None
        for input_file in _open_archive(source, options, archives or ArchiveReader(options)):
            if not inputs:
                skipped.move_to(input_file.skipped)
            yield input_file
        has_inputs |= input_file is not None
        if input_file is None:
            skipped.add(Skipped(".zip files without a known format", location=source.locate()))
    if has_inputs and skipped:
        inputs = inputs or [InputFile(name, options)]
        skipped.move_to(inputs[0].skipped)
    yield from inputs


def decode_path(path: str | os.PathLike[str]) -> str:
    """Return a path as text that can be stored and printed, whatever bytes its name has."""
    return os.fsencode(path).decode(errors="replace")


def _create_read_problem(error: OSError) -> Problem:
    return Problem("NO_FILE", f"it can't be read: {(error.strerror or 'the disk failed').lower()}")
