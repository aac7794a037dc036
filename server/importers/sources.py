"""What a reader gets: a file, wherever it is stored, and the options of the import."""

import codecs
import io
import re
from collections.abc import Callable, Iterator
from contextlib import AbstractContextManager
from dataclasses import dataclass, field
from datetime import tzinfo
from pathlib import PurePosixPath
from typing import BinaryIO, Literal

from engine.limits import Limits
from memql.errors import Problem
from server.config.import_limits import ImportLimits
from server.importers.json_objects import ObjectLine, read_json_objects
from server.importers.lines import (
    Location,
    Notice,
    Record,
    RefusedInputError,
    RefusedLine,
    create_limit_problem,
    locate_skipped,
)
from server.text_files import decode_text, open_as_utf8

HEAD_BYTES = 65_536
"""Bytes from which the format of a file is recognized."""

DateOrder = Literal["dmy", "mdy", "ymd"]

_OTHER_SCRIPT = re.compile(rb"[\x80-\xff]{4}|[\x81\x8d\x8f\x90\x9d]|[\xc2-\xdf][\x80-\xbf]|[\xe0-\xef][\x80-\xbf]{2}")
"""Bytes that hardly are Windows-1252: a word of another alphabet, what it doesn't define, or a character of UTF-8."""


@dataclass(frozen=True, slots=True)
class ReadOptions:
    """What the user has said about the files. `format` is a key of `formats.FORMATS`. `encoding` is that of
    texts that are not Unicode. `is_upload` says that a server reads them, within its lower limits."""

    stream: str | None = None
    zone: tzinfo | None = None
    date_order: DateOrder | None = None
    encoding: str | None = None
    format: str | None = None
    owner: str | None = None
    is_upload: bool = False
    limits: Limits = field(default_factory=Limits)
    import_limits: ImportLimits = field(default_factory=ImportLimits)


@dataclass(frozen=True, slots=True)
class Source:
    """A file to import. `name` is for messages, and `path` is its place in the folder or .zip that was given, or else
    its own name. `open` and `read_head` raise `RefusedInputError` if it can't be read. `size` is in bytes, if known."""

    name: str
    path: PurePosixPath
    size: int | None
    open: Callable[[], AbstractContextManager[BinaryIO]]
    read_head: Callable[[], bytes]

    @property
    def head(self) -> str:
        """The beginning of the file as text. It is read each time: a folder may have more than fit into memory."""
        return open_as_utf8(io.BytesIO(self.read_head())).read().decode(errors="replace")

    @property
    def stem(self) -> str:
        """The name of the file up to its first dot: the stream of events that name none."""
        return self.path.name.split(".")[0]

    @property
    def path_key(self) -> str:
        """The path without its suffix: the stream of a file that is one text."""
        return str(self.path.parent / self.path.stem) if self.path.name else self.name

    @property
    def folder_name(self) -> str:
        """The name of the folder or the .zip that contains the file, if that is known."""
        return PurePosixPath(self.name).parent.name.removeprefix("..")

    def read_objects(self, options: ReadOptions) -> Iterator[ObjectLine | RefusedLine]:
        """Yield the objects of a file of JSON or JSONL."""
        try:
            head = self.head
            with self.open() as file:
                yield from read_json_objects(file, self.name, head, options.import_limits)
        except RefusedInputError as error:
            yield from error.to_lines(self.locate())

    def convert_objects(
        self, options: ReadOptions, convert: Callable[[ObjectLine], Iterator[Record]]
    ) -> Iterator[Record]:
        """Yield the records that `convert` makes of each object, or why it refuses one."""
        for line in self.read_objects(options):
            try:
                yield from [line] if isinstance(line, RefusedLine) else locate_skipped(convert(line), line.location)
            except RefusedInputError as error:
                yield from error.to_lines(line.location)

    def read_bytes(self, options: ReadOptions) -> bytes:
        """Return the whole file, if it is within the limit."""
        max_bytes = options.import_limits.document_bytes
        with self.open() as file:
            data = b"" if (self.size or 0) > max_bytes else file.read((self.size or max_bytes) + 1)
        if max(len(data), self.size or 0) > max_bytes:
            message = f"the file has more than {max_bytes:,} bytes"
            raise RefusedInputError(create_limit_problem(message, "imports.document_bytes", "split it"))
        return data

    def read_text(self, options: ReadOptions) -> tuple[str, list[Notice]]:
        """Return the whole text with LF at the ends of lines, and a notice if it was not Unicode."""
        data = self.read_bytes(options)
        max_lines = options.import_limits.upload_lines
        if options.is_upload and max(data.count(b"\n"), data.count(b"\r")) > max_lines:
            message = f"the file has more than {max_lines:,} lines"
            raise RefusedInputError(create_limit_problem(message, "imports.upload_lines", "use `memql import`"))
        return decode_file(data, options.encoding)

    def locate(self, line: int = 0, part: str = "") -> Location:
        return Location(self.name, line, part=part)


def decode_file(data: bytes, encoding: str | None) -> tuple[str, list[Notice]]:
    """Decode Unicode, or else `encoding`, or else Windows-1252 with a notice. Raise `RefusedInputError`."""
    try:
        return decode_text(data), []
    except UnicodeDecodeError as error:
        is_western = error.encoding == "utf-8" and not _OTHER_SCRIPT.search(data)
        if not (encoding or is_western):
            raise _create_encoding_error(error) from None
    try:
        text = io.TextIOWrapper(io.BytesIO(data), encoding or "cp1252").read()
        text.encode()  # Some codecs let halves of characters pass.
    except UnicodeError as error:
        raise _create_encoding_error(error) from None
    notice = Notice("it is not UTF-8 and was read as Windows-1252; if letters are wrong, save it as UTF-8")
    return text, [] if encoding else [notice]


def is_encoding(name: str) -> bool:
    """Return whether this is the name of a text encoding. Those of host names take quadratic time, and are left out."""
    try:
        return bool("a".encode(name)) and codecs.lookup(name).name not in ("idna", "punycode")
    except LookupError, ValueError:
        return False


def _create_encoding_error(error: UnicodeError) -> RefusedInputError:
    line = error.object[: error.start].count(b"\n") + 1 if isinstance(error, UnicodeDecodeError) else 0
    hint = "save the file as UTF-8, or name its --encoding, such as cp1251 or shift_jis"
    message = "the text is damaged here, or has another encoding; nothing was read from this file"
    return RefusedInputError(Problem("UNKNOWN_ENCODING", message, "", hint), line=line)
