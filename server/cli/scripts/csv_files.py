"""Find and read the files of LOAD CSV.

As in Neo4j, every field is a string and keeps its spaces. An empty field is null, unless it has quotes.
"""

import csv
import os
import re
from collections import Counter
from collections.abc import Iterator
from dataclasses import dataclass, field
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


@dataclass(slots=True)
class CsvRow:
    """A row, with its number among the rows below the header and that of its first line. Both start at 1."""

    number: int
    line: int
    value: list[str | None] | dict[str, str | None]
    characters: int


class CsvFile:
    """A checked file. `columns` is None without a header. Creating it raises `RefusedInputError`."""

    def __init__(self, path: Path, text: str, delimiter: str, *, has_header: bool) -> None:
        self.path, self._text, self._delimiter = path, text, delimiter
        self.columns: list[str] | None = None
        self.warnings: list[str] = []
        self.row_count = 0
        records = self._read_records()
        if has_header:
            line, names = next(records, (1, []))
            self.columns = [name or "" for name in names]
            for name, count in Counter(self.columns).items():
                if name and count > 1:
                    problem = Problem("INVALID_CSV", f"{count} columns are called `{name}`", hint="rename them")
                    raise RefusedInputError(problem, line=line)
        counts, first_lines = Counter[str](), dict[str, int]()
        usual_length = len(self.columns) if self.columns and all(self.columns) else -1
        for line, fields in records:
            self.row_count += 1
            is_usual = len(fields) == usual_length and fields[0]
            if not is_usual and (mismatch := self._describe_mismatch(fields)):
                counts[mismatch] += 1
                first_lines.setdefault(mismatch, line)
        for mismatch, count in counts.items():
            self.warnings.append(f"{count:,} of its rows, the first in line {first_lines[mismatch]}, had {mismatch}")

    def read_rows(self) -> Iterator[CsvRow]:
        """Yield the rows: maps if the file has a header, else lists."""
        records = self._read_records()
        if self.columns is not None:
            next(records, None)
        header_characters = sum(map(len, self.columns or ()))
        for number, (line, fields) in enumerate(records, 1):
            characters = header_characters + len("".join(filter(None, fields)))
            if self.columns is None:
                yield CsvRow(number, line, fields, characters)
                continue
            if len(fields) < len(self.columns):
                fields.extend([None] * (len(self.columns) - len(fields)))
            value = dict(zip(self.columns, fields, strict=False))
            value.pop("", None)
            yield CsvRow(number, line, value, characters)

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

    def _read_records(self) -> Iterator[tuple[int, list[str | None]]]:
        """Yield the first line and the fields of each record. Empty lines are none."""
        csv.field_size_limit(max(csv.field_size_limit(), len(self._text)))
        return self._read_quoted_records() if '"' in self._text or "\r" in self._text else self._read_plain_records()

    def _read_plain_records(self) -> Iterator[tuple[int, list[str | None]]]:
        """Without quotes, each line is a record, and each empty field is null."""
        lines = map(re.Match.group, _LINE.finditer(self._text))
        records: Iterator[list[Any]] = csv.reader(lines, delimiter=self._delimiter)
        for line, fields in enumerate(records, 1):
            if fields:
                yield line, [text or None for text in fields] if "" in fields else fields

    def _read_quoted_records(self) -> Iterator[tuple[int, list[str | None]]]:
        record_lines: list[str] = []

        def read_lines() -> Iterator[str]:
            for match in _LINE.finditer(self._text):
                record_lines.append(match[0])
                yield match[0]

        line = 1
        try:
            for fields in csv.reader(read_lines(), delimiter=self._delimiter, strict=True):
                if fields:
                    yield line, list(_mark_nulls(fields, "".join(record_lines)) if "" in fields else fields)
                line += len(record_lines)
                record_lines.clear()
        except csv.Error:
            hint = f'write a quote in a text as "", and give FIELDTERMINATOR unless it is {self._delimiter!r}'
            problem = Problem("INVALID_CSV", "a quote in this row doesn't end with its field", hint=hint)
            raise RefusedInputError(problem, line=line) from None


def _mark_nulls(fields: list[str], record: str) -> Iterator[str | None]:
    """Yield the fields, with None for empty ones without quotes. Python's reader can't tell them apart before 3.13."""
    offset = 0
    for text in fields:
        is_quoted = record.startswith('"', offset)
        yield text if text or is_quoted else None
        offset += len(text) + 1 + (text.count('"') + 2 if is_quoted else 0)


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
