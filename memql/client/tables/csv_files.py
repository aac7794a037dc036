"""Read a table from text, whatever its encoding and delimiter."""

import csv
import io
import json
import re
from collections.abc import Iterator, Sequence
from contextlib import suppress
from dataclasses import replace
from itertools import islice

from .cells import Cells, NameTest
from .layout import MAX_TITLE_LINES, Record, collect_columns, count_known_names, select_rows
from .results import TableError, refuse

_DELIMITERS = ",;\t|"
_RARE_IN_TEXTS = "\t|"
"""Files with these delimiters often have no quoting, since their writers need none."""
_MAX_HEADER_LINES = 200
_NOT_WESTERN = re.compile(rb"[\x80-\xff]{4}|[\xc2-\xdf][\x80-\xbf]|[\xe0-\xef][\x80-\xbf]{2}")
"""Bytes of another script, or of UTF-8 that is damaged elsewhere."""


def read_csv(data: bytes, is_known: NameTest, encoding: str | None) -> Cells:
    text, notices = _decode(data, encoding)
    csv.field_size_limit(max(csv.field_size_limit(), len(text)))
    lines = io.StringIO(text.removesuffix("\x1a"), newline=None).readlines()

    start, delimiter = _find_header(lines, is_known)
    if start:
        notices.append(f"the names of the columns are in line {start + 1}; what is above was left out")

    header, *records = _read_records(lines, start, delimiter, notices)
    names = header.cells
    records = [record for record in records if record.cells != names]  # Files that were joined repeat their header.
    records = select_rows(names, records, "line", notices)

    width = max(number for number, name in enumerate(names, 1) if name)
    rows = [_fit_row(record, width, len(names), delimiter) for record in records]
    return replace(collect_columns(names, rows, notices), delimiter=delimiter)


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
    hint = "save the file as UTF-8, or name its encoding, such as cp1251 or cp932, with the option `encoding`"
    raise refuse("UNKNOWN_ENCODING", f"the text is not {encoding or 'Unicode'}", f"line {line}", hint)


def _find_header(lines: Sequence[str], is_known: NameTest) -> tuple[int, str]:
    """Return the index of the first line of the row that names most fields, and the delimiter with which it does."""
    scores = {}
    for number in range(min(len(lines), MAX_TITLE_LINES + 1)):
        following = lines[number : number + _MAX_HEADER_LINES]  # A name may have line breaks.
        for delimiter in _DELIMITERS:
            try:
                names = next(csv.reader(following, delimiter=delimiter, skipinitialspace=True, strict=True))
            except csv.Error:  # An open quote in a title must not swallow the header.
                names = next(csv.reader(following[:1], delimiter=delimiter, skipinitialspace=True))
            scores[number, delimiter] = (count_known_names(names, is_known), -number, len(set(names)))

    if not any(count for count, _, _ in scores.values()):
        raise refuse("NO_HEADER", "no column has the name of a field", "line 1", "name the columns in the first line")
    return max(scores, key=scores.__getitem__)


def _read_records(lines: Sequence[str], start: int, delimiter: str, notices: list[str]) -> list[Record]:
    """Return the header and the rows. Quotes are text if they can't be quoting, or if they would swallow whole rows."""
    delimiter_count = lines[start].count(delimiter)
    may_lack_quoting = (
        delimiter in _RARE_IN_TEXTS
        and '"' not in lines[start]
        and all(line.count(delimiter) == delimiter_count for line in islice(lines, start, None) if line.strip())
    )

    try:
        records = list(_parse(lines, start, delimiter, has_quoting=True))
    except TableError as error:
        if not may_lack_quoting:
            raise
        place = error.problems[0].place
    else:
        joined = next((row for row in records[1:] if _joins_rows(row, lines, delimiter, delimiter_count)), None)
        if joined is None:
            return records

        place = f"line {joined.line}"
        if not may_lack_quoting:
            notices.append(f"a quote in {place} joins lines that look like rows; they were read as one row")
            return records

    notices.append(f"a quote in {place} doesn't end with its cell, so all quotes were read as text")
    return list(_parse(lines, start, delimiter, has_quoting=False))


def _joins_rows(record: Record, lines: Sequence[str], delimiter: str, delimiter_count: int) -> bool:
    """Return whether a record has several lines, of which each has as many cells as the header."""
    first_line = lines[record.line - 1]
    if not delimiter_count or '"' not in first_line:
        return False

    break_count = sum(cell.count("\n") for cell in record.cells)
    own_lines = lines[record.line - 1 : record.line + break_count]
    return break_count > 0 and all(line.count(delimiter) == delimiter_count for line in own_lines if line.strip())


def _parse(lines: Sequence[str], start: int, delimiter: str, *, has_quoting: bool) -> Iterator[Record]:
    reader = csv.reader(
        islice(lines, start, None),
        delimiter=delimiter,
        quoting=csv.QUOTE_MINIMAL if has_quoting else csv.QUOTE_NONE,
        skipinitialspace=True,
        strict=True,
    )
    line = start + 1
    follows_gap = False
    try:
        for row in reader:
            cells = list(map(str.strip, row))
            if any(cells):
                yield Record(line, cells, follows_gap)
            follows_gap = not any(cells)
            line = start + reader.line_num + 1
    except csv.Error:
        message = "a quote in this row doesn't end with its cell"
        raise refuse("INVALID_CSV", message, f"line {line}", 'write a quote in a text as ""') from None


def _fit_row(record: Record, width: int, name_count: int, delimiter: str) -> Record:
    """Return a row with `name_count` cells. The columns after `width` have no names, and may lack their cells."""
    cells = record.cells
    if len(cells) == name_count:
        return record

    # A short row may be the end of a file that was cut off, so its missing cells don't count as empty.
    if len(cells) < width or any(cells[name_count:]):
        message = f"the row has {len(cells)} cells, but there are {width} columns"
        hint = f"give each column a cell, and put quotes around a text with {delimiter!r}"
        raise refuse("INVALID_ROW", message, f"line {record.line}", hint)
    return record._replace(cells=[*cells, *[""] * name_count][:name_count])
