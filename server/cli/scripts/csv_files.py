"""Find and read the files of LOAD CSV.

As in Neo4j, every field is a string and keeps its spaces. An empty field is null, unless it has quotes.
"""

import csv
import os
import re
from collections import Counter
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, field
from itertools import compress, count, islice, repeat
from pathlib import Path
from typing import Any
from urllib.parse import unquote

from memql.errors import Problem
from server.importers.lines import Notice, RefusedInputError
from server.importers.sources import decode_file
from server.text_files import describe_read_error

_LINE = re.compile(r"[^\n]*\n|[^\n]+")
_URL = re.compile(r"[a-z][a-z0-9+.-]+://", re.IGNORECASE)
_FILE_SCHEME = re.compile(r"file:(?://localhost/)?/*", re.IGNORECASE)
_ARCHIVE_SIGNATURES = (b"PK\x03\x04", b"\x1f\x8b")
_CHUNK_CHARACTERS = 65_536
_CHUNK_RECORDS = 1_000

type _Chunk = tuple[Sequence[int], Sequence[list[Any]], Sequence[int]]
"""Some records: the first line of each, its fields and its characters. A whole chunk is converted in a few calls."""


@dataclass(slots=True)
class CsvRow:
    """The place of a row: its number among the rows below the header and that of its first line. Both start at 1."""

    number: int
    line: int


@dataclass(slots=True)
class CsvRows:
    """Consecutive rows from that with `first_number` on: maps if the file has a header, else lists."""

    first_number: int = 1
    lines: list[int] = field(default_factory=list)
    values: list[Any] = field(default_factory=list)
    characters: list[int] = field(default_factory=list)

    @property
    def first(self) -> CsvRow:
        return CsvRow(self.first_number, self.lines[0])

    def extend(self, following: CsvRows) -> None:
        self.first_number = following.first_number - len(self.values)
        self.lines += following.lines
        self.values += following.values
        self.characters += following.characters

    def drop_first(self, row_count: int) -> None:
        self.first_number += row_count
        for column in (self.lines, self.values, self.characters):
            del column[:row_count]


class CsvFile:
    """A checked file. `columns` is None without a header. Creating it raises `RefusedInputError`."""

    def __init__(self, path: Path, text: str, delimiter: str, *, has_header: bool) -> None:
        self.path, self._text, self._delimiter = path, text, delimiter
        self.columns: list[str] | None = None
        self.warnings: list[str] = []
        self.row_count = 0
        if has_header:
            self.columns = self._read_header()

        counts: Counter[str] = Counter()
        first_lines: dict[str, int] = {}
        for lines, records, _ in self._read_body():
            self.row_count += len(records)
            for line, fields in () if self._are_usual(records) else zip(lines, records, strict=True):
                if mismatch := self._describe_mismatch(fields):
                    counts[mismatch] += 1
                    first_lines.setdefault(mismatch, line)
        for mismatch, rows in counts.items():
            self.warnings.append(f"{rows:,} of its rows, the first in line {first_lines[mismatch]}, had {mismatch}")

    def _read_header(self) -> list[str]:
        lines, records, _ = next(self._read_chunks(), ([1], [[]], [0]))
        columns = [name or "" for name in records[0]]
        for name, uses in Counter(columns).items():
            if name and uses > 1:
                problem = Problem("INVALID_CSV", f"{uses} columns are called `{name}`", hint="rename them")
                raise RefusedInputError(problem, line=lines[0])
        return columns

    def read_rows(self, indexes: range) -> Iterator[CsvRows]:
        """Yield the rows with these indexes, counted from 0, some at a time."""
        header_characters = sum(map(len, self.columns or ()))
        start = 0
        for lines, records, lengths in self._read_body():
            if start >= indexes.stop:
                return
            part = slice(max(0, indexes.start - start), indexes.stop - start)
            if values := self._create_values(records[part]):
                characters = [header_characters + length for length in lengths[part]]
                yield CsvRows(start + part.start + 1, list(lines[part]), values, characters)
            start += len(records)

    def _create_values(self, records: Sequence[list[Any]]) -> list[Any]:
        if self.columns is None:
            return list(records)
        if min(map(len, records), default=0) < len(self.columns):
            records = [fields + [None] * len(self.columns) for fields in records]

        values: list[dict[str, str | None]] = [{} for _ in records]
        for index, name in enumerate(self.columns):
            for value, fields in zip(values, records, strict=True) if name else ():
                value[name] = fields[index]
        return values

    def _are_usual(self, records: Sequence[list[Any]]) -> bool:
        if self.columns is None:
            return True
        return all(self.columns) and set(map(len, records)) == {len(self.columns)} and all(map(any, records))

    def _describe_mismatch(self, fields: list[str | None]) -> str:
        if self.columns is None:
            return ""
        if not any(fields):
            return "no values; WITH row WHERE … leaves them out"
        if any(fields[len(self.columns) :]):
            return f"more fields than the header: the last are left out; quote a text that contains {self._delimiter!r}"
        if len(fields) < len(self.columns):
            return "fewer fields than the header: the missing ones are null"
        if "" in self.columns and any(text and not name for name, text in zip(self.columns, fields, strict=False)):
            return "a value in a column without a name, which is left out"
        return ""

    def _read_body(self) -> Iterator[_Chunk]:
        chunks = self._read_chunks()
        if self.columns is not None:
            for lines, records, lengths in islice(chunks, 1):
                yield lines[1:], records[1:], lengths[1:]
        yield from chunks

    def _read_chunks(self) -> Iterator[_Chunk]:
        """Yield all records, at least one at a time. Empty lines are none."""
        if '"' not in self._text and "\r" not in self._text:
            yield from self._read_plain_chunks()
            return

        csv.field_size_limit(max(csv.field_size_limit(), len(self._text)))
        numbered_records = self._read_quoted_records()
        while chunk := list(islice(numbered_records, _CHUNK_RECORDS)):
            lines, records = zip(*chunk, strict=True)
            yield lines, records, [len("".join(filter(None, fields))) for fields in records]

    def _read_plain_chunks(self) -> Iterator[_Chunk]:
        """Without quotes, each line is a record, and each empty field is null."""
        start = 0
        first_line = 1
        while start < len(self._text):
            end = self._text.find("\n", start + _CHUNK_CHARACTERS) + 1 or len(self._text)
            texts = self._text[start:end].split("\n")
            lines = list(compress(count(first_line), texts))
            start = end
            first_line += len(texts) - 1

            texts = list(filter(None, texts))
            records: list[list[Any]] = list(map(str.split, texts, repeat(self._delimiter)))
            if not all(map(all, records)):
                records = [[text or None for text in fields] for fields in records]
            if records:
                yield lines, records, list(map(len, texts))

    def _read_quoted_records(self) -> Iterator[tuple[int, list[str | None]]]:
        lines = (match[0] for match in _LINE.finditer(self._text))
        # Only an empty field without quotes is null.
        reader = csv.reader(lines, delimiter=self._delimiter, quoting=csv.QUOTE_NOTNULL, strict=True)
        line = 1
        try:
            for fields in reader:
                if fields:
                    yield line, list(fields)
                line = reader.line_num + 1
        except csv.Error:
            hint = f'write a quote in a text as "", and give FIELDTERMINATOR unless it is {self._delimiter!r}'
            problem = Problem("INVALID_CSV", "a quote in this row doesn't end with its field", hint=hint)
            raise RefusedInputError(problem, line=line) from None


@dataclass(slots=True)
class ImportDirectory:
    """The folder in which the addresses of LOAD CSV start. `encoding` is that of files that are not Unicode.

    Each file is read once, so that the rows that are sent are those that were checked.
    """

    path: Path
    encoding: str | None = None
    _texts: dict[Path, tuple[str, list[Notice]]] = field(default_factory=dict)

    def open(self, address: str, delimiter: str, *, has_header: bool) -> CsvFile:
        """Read and check the file at an address. Raise `RefusedInputError`."""
        path = self._resolve(address)
        if path not in self._texts:
            self._texts[path] = decode_file(_read_bytes(path), self.encoding)
        text, notices = self._texts[path]
        file = CsvFile(path, text, delimiter, has_header=has_header)
        file.warnings += [notice.text for notice in notices]
        return file

    def _resolve(self, address: str) -> Path:
        if scheme := _FILE_SCHEME.match(address):
            # Neo4j starts such an address in its import directory, and every other program at the root.
            name = unquote(address[scheme.end() :])
            return next(filter(os.path.exists, (self.path / name, Path("/", name))), self.path / name)
        if _URL.match(address):
            name = address.partition("?")[0].rpartition("/")[2] or "data.csv"
            hint = f"download it into {self.path.absolute()}, and write 'file:///{name}'"
            raise RefusedInputError(Problem("NO_FILE", "LOAD CSV reads local files, and no URLs", hint=hint))
        return self.path / address


def _read_bytes(path: Path) -> bytes:
    try:
        data = path.read_bytes()
    except (OSError, ValueError) as error:
        cause = describe_read_error(error) if isinstance(error, OSError) else "this is not a path"
        hint = "name the folder of the files with --import-dir"
        raise RefusedInputError(Problem("NO_FILE", f"{path.absolute()} can't be read: {cause}", hint=hint)) from None
    if data.startswith(_ARCHIVE_SIGNATURES):
        hint = "unpack it, or save the spreadsheet as CSV"
        raise RefusedInputError(Problem("INVALID_CSV", f"{path} is compressed", hint=hint))
    return data
