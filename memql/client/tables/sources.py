"""Read the cells of a table from a file, a data frame, a cursor or any rows."""

from __future__ import annotations

import csv
import dataclasses
import io
import json
import os
import re
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass
from itertools import chain, islice
from pathlib import Path
from typing import Any

from .results import refuse

_DELIMITERS = ",;\t|"
_MAX_TITLE_LINES = 20
_ARCHIVE_SIGNATURES = (b"PK\x03\x04", b"\x1f\x8b", b"\xd0\xcf\x11\xe0")
_NOT_WESTERN = re.compile(rb"[\x80-\xff]{4}|[\xc2-\xdf][\x80-\xbf]|[\xe0-\xef][\x80-\xbf]{2}")
"""Bytes of another script, or of UTF-8 that is damaged elsewhere."""


@dataclass(slots=True)
class Cells:
    """A table before its values are converted. Only one from CSV has `lines`, one for each row, and a `delimiter`."""

    names: list[str]
    columns: Sequence[Sequence[Any]]
    lines: Sequence[int] = ()
    delimiter: str = ""
    notices: Sequence[str] = ()

    def locate(self, row: int) -> str:
        return f"line {self.lines[row]}" if self.lines else f"row {row + 1}"


def read_cells(source: Any, is_known: Callable[[str], bool], encoding: str | None) -> Cells:
    """Read a whole table. `is_known` tells the names of columns from a title above them. Raise `TableError`."""
    if isinstance(source, str | os.PathLike):
        return _read_file(Path(source), is_known, encoding)
    if hasattr(type(source), "itertuples"):  # pandas, where the key is often the index
        has_key_index = any(name is not None and name not in source.columns for name in source.index.names)
        frame = source.reset_index() if has_key_index else source
        return Cells(list(map(str, frame.columns)), [column.tolist() for _, column in frame.items()])
    if hasattr(source, "get_columns"):  # Polars
        return Cells(list(source.columns), [column.to_list() for column in source.get_columns()])
    if hasattr(source, "to_pydict"):  # Arrow
        return Cells(list(source.schema.names), [column.to_pylist() for column in source.columns])
    return _read_rows(source)


def _read_rows(source: Any) -> Cells:
    if not (hasattr(source, "fetchall") or isinstance(source, Iterable)):
        raise TypeError(f"a table is a path, a data frame, a cursor or rows, not {type(source).__name__}")
    rows = list(source.fetchall() if hasattr(source, "fetchall") else source)
    if rows and getattr(source, "description", None) and not isinstance(rows[0], Mapping):
        return Cells([column[0] for column in source.description], list(zip(*rows, strict=True)))

    records = [row if type(row) is dict else _to_mapping(row, number) for number, row in enumerate(rows, 1)]
    names = dict.fromkeys(chain.from_iterable(records))
    return Cells(list(map(str, names)), [[record.get(name) for record in records] for name in names])


def _to_mapping(row: Any, number: int) -> dict[Any, Any]:
    for method in ("_asdict", "model_dump"):
        if hasattr(row, method):
            return dict(getattr(row, method)())
    if dataclasses.is_dataclass(row):
        return {field.name: getattr(row, field.name) for field in dataclasses.fields(row)}
    if hasattr(row, "keys"):
        return dict(row)
    message = f"a row of the type {type(row).__name__} has no names of columns"
    raise refuse("INVALID_ROW", message, f"row {number}", "pass dictionaries, the cursor itself, or a file's path")


def _read_file(path: Path, is_known: Callable[[str], bool], encoding: str | None) -> Cells:
    try:
        data = path.read_bytes()
    except OSError as error:
        raise refuse("NO_FILE", f"it can't be read: {error.strerror}", str(path)[:300], "check the path") from None
    if data.startswith(_ARCHIVE_SIGNATURES):
        raise refuse("INVALID_FILE", "it is a workbook or an archive", str(path), "unpack it, or save it as CSV")
    if data.startswith(b"SQLite format 3\0"):
        hint = "in Python, pass `sync_table` the cursor of a SELECT; or export the table as CSV"
        raise refuse("INVALID_FILE", "it is an SQLite database", str(path), hint)
    if data.startswith(b"PAR1"):
        return read_cells(_read_parquet(path, data), is_known, encoding)

    text, notices = _decode(data, encoding)
    return _read_csv(text, is_known, notices)


def _read_parquet(path: Path, data: bytes) -> Any:
    try:
        import pyarrow.parquet
    except ImportError:
        raise refuse("INVALID_FILE", "Parquet needs PyArrow", str(path), "pip install pyarrow") from None
    try:
        table = pyarrow.parquet.ParquetFile(pyarrow.BufferReader(data)).read()
    except (pyarrow.ArrowException, OSError):
        raise refuse("INVALID_FILE", "this Parquet file is damaged", str(path), "export it again") from None
    # pandas stores the numbers of a filtered frame's rows.
    return table.drop_columns([name for name in table.column_names if name.startswith("__index_level_")])


def _decode(data: bytes, encoding: str | None) -> tuple[str, list[str]]:
    """Decode Unicode, or else `encoding`, or else Windows-1252 with a notice."""
    try:
        return data.decode(json.detect_encoding(data)), []
    except UnicodeDecodeError as error:
        line = data.count(b"\n", 0, error.start) + 1
        is_western = error.encoding == "utf-8" and not _NOT_WESTERN.search(data)

    with suppress(UnicodeError, LookupError):
        if encoding:
            return data.decode(encoding), []
        if is_western:
            return data.decode("cp1252"), ["the file is not UTF-8 and was read as Windows-1252"]
    hint = "save the file as UTF-8, or name its encoding, such as cp1251"
    raise refuse("UNKNOWN_ENCODING", f"the text is not {encoding or 'Unicode'}", f"line {line}", hint)


def _read_csv(text: str, is_known: Callable[[str], bool], notices: list[str]) -> Cells:
    csv.field_size_limit(max(csv.field_size_limit(), len(text)))
    file_lines = io.StringIO(text.removesuffix("\x1a"), newline=None).readlines()
    start, delimiter = _find_header(file_lines, is_known)
    if start:
        notices.append(f"the names of the columns are in line {start + 1}; what is above was left out")

    records = _read_records(file_lines, start, delimiter)
    _, names = next(records)
    width = max(number for number, name in enumerate(names, 1) if name)
    rows = []
    lines = []
    for line, cells in records:
        if cells == names:  # Files that were joined repeat their header.
            continue
        # A short row may be the end of a file that was cut off, so its missing cells don't count as empty.
        if len(cells) < width or any(cells[len(names) :]):
            message = f"the row has {len(cells)} cells, but there are {width} columns"
            hint = f"give each column a cell, and put quotes around a text with {delimiter!r}"
            raise refuse("INVALID_ROW", message, f"line {line}", hint)
        rows.append(cells if len(cells) == len(names) else (cells + [""] * len(names))[: len(names)])
        lines.append(line)

    columns = list(zip(*rows, strict=True)) or [()] * len(names)
    used = [number for number, name in enumerate(names) if name or any(columns[number])]
    used_names = [names[number] or f"column {number + 1}" for number in used]
    return Cells(used_names, [[cell or None for cell in columns[number]] for number in used], lines, delimiter, notices)


def _find_header(lines: Sequence[str], is_known: Callable[[str], bool]) -> tuple[int, str]:
    """Return the index of the first line that names most fields, and the delimiter with which it does."""
    scores = {}
    for number, line in enumerate(lines[: _MAX_TITLE_LINES + 1]):
        for delimiter in _DELIMITERS:
            names = set(next(csv.reader([line], delimiter=delimiter, skipinitialspace=True), ()))
            scores[number, delimiter] = (sum(is_known(name) for name in names if name.strip()), -number, len(names))

    if not any(count for count, _, _ in scores.values()):
        raise refuse("NO_HEADER", "no column has the name of a field", "line 1", "name the columns in the first line")
    return max(scores, key=scores.__getitem__)


def _read_records(lines: Sequence[str], start: int, delimiter: str) -> Iterator[tuple[int, list[str]]]:
    """Yield the rows that aren't empty, each after the number of its first line."""
    reader = csv.reader(islice(lines, start, None), delimiter=delimiter, skipinitialspace=True, strict=True)
    line = start + 1
    try:
        for record in reader:
            if any(cells := list(map(str.strip, record))):
                yield line, cells
            line = start + reader.line_num + 1
    except csv.Error:
        message = "a quote in this row doesn't end with its cell"
        raise refuse("INVALID_CSV", message, f"line {line}", 'write a quote in a text as ""') from None
