"""Read events from CSV and TSV, as spreadsheets save them: a row for each event, under a row of column names."""

import csv
import io
import re
from collections import Counter
from collections.abc import Iterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, replace
from typing import Any

import orjson

from memql.errors import Problem
from server.importers.fields import create_type_error
from server.importers.json_objects import ObjectLine
from server.importers.jsonl import read_line
from server.importers.lines import EventLine, Line, Notice, Record, RefusedInputError, RefusedLine, Skipped
from server.importers.sources import DateOrder, ReadOptions, Source
from server.importers.times import (
    choose_date_order,
    create_implausible_date_error,
    create_time_error,
    format_written_time,
    has_unclear_year,
    parse_written_time,
)

COLUMN_NAMES: Mapping[str, Sequence[str]] = {
    "content": "content text message body messagetext utterance comment note nachricht inhalt texte mensaje".split(),
    "author": "author speaker sender from sendername authorname username user name autor absender auteur".split(),
    "role": ["role"],
    "stream": "stream conversation conversationid thread threadid session sessionid chat chatid channel".split(),
    "occurredAt": "occurredat timestamp datetime createdat sentat created date datum fecha time".split(),
    "timeOfDay": "time uhrzeit zeit heure hora".split(),
    "externalKey": "externalkey messageid id key".split(),
    "replyTo": ["replyto"],
    "importance": ["importance"],
    "metadata": ["metadata"],
}
"""For each field the names of its column, the best first: in lower case, and only their letters and digits."""
MAX_TITLE_ROWS = 10
"""Rows that may stand above the column names."""

_DELIMITERS = ",;\t|"
_BOOLEANS = {"true": True, "yes": True, "1": True, "false": False, "no": False, "0": False}
_CLOCK_TIME = re.compile(r"\d{1,2}:\d\d")


@dataclass(frozen=True, slots=True)
class Header:
    """The row of column names. `line` counts from 0, and `columns` has the index of each field that has a column."""

    line: int
    delimiter: str
    names: Sequence[str]
    columns: Mapping[str, int]


def find_header(text: str) -> Header | None:
    """Return the row that names a column of texts and most other fields, with the delimiter that makes it so."""
    headers = []
    for number, line in enumerate(text.split("\n", MAX_TITLE_ROWS + 1)[: MAX_TITLE_ROWS + 1]):
        for delimiter in _DELIMITERS:
            with suppress(csv.Error):
                names = [name.strip() for name in next(csv.reader([line], delimiter=delimiter, skipinitialspace=True))]
                if "content" in (columns := _match_columns(names)):
                    headers.append(Header(number, delimiter, names, columns))
    return max(headers, key=lambda header: (len(header.columns), -header.line, len(header.names)), default=None)


def read_table(source: Source, options: ReadOptions) -> Iterator[Record]:
    """Yield an event for each row. Columns without a field become its metadata."""
    text, notices = source.read_text(options)
    yield from notices
    if not (header := find_header(text)):
        hint = f"name one of the columns {', '.join(COLUMN_NAMES['content'][:4])}, in the first row"
        raise RefusedInputError(Problem("NO_COLUMN", "no column has the texts of the events", "", hint))
    fields = {index: field for field, index in header.columns.items()}
    mapping = ", ".join(f"{name} → {fields.get(index, 'metadata')}" for index, name in enumerate(header.names) if name)
    if any(name and name != fields.get(index) for index, name in enumerate(header.names)):
        yield Notice(f"columns: {mapping[:1_000]}")
    if header.line:
        yield Skipped("lines above the column names", header.line, source.locate(1), text.partition("\n")[0])
    # A first pass finds what would make all rows wrong: a quote that never ends, or dates that may be read two ways.
    order = choose_date_order(((line, _get_time(row, header)) for line, row in _read_rows(text, header)), options)
    key_counts = Counter[bytes]()
    for line, row in _read_rows(text, header):
        if not any(cell.strip() for cell in row) or [cell.strip() for cell in row] == header.names:
            yield Skipped("empty rows and repeated column names", location=source.locate(line))
        elif any(cell.strip() for cell in row[len(header.names) :]):
            message = f"the row has {len(row):,} cells, but there are {len(header.names):,} columns"
            hint = f"put quotes around a text that contains {header.delimiter!r}"
            yield RefusedLine(source.locate(line), Problem("TOO_MANY_CELLS", message, "", hint))
        elif has_unclear_year(time := _get_time(row, header), order):
            yield from create_implausible_date_error(time).to_lines(source.locate(line))
        else:
            try:
                event = ObjectLine(source.locate(line), _to_event(row, header, order), 2 * sum(map(len, row)) + 300)
                yield _apply_consolidate(read_line(event, options.stream or source.stem, key_counts), row, header)
            except RefusedInputError as error:
                yield from error.to_lines(source.locate(line))


def _match_columns(names: Sequence[str]) -> dict[str, int]:
    keys = [re.sub(r"[\W_]", "", name.casefold()) for name in names]
    columns: dict[str, int] = {}
    for field, aliases in COLUMN_NAMES.items():
        index = next((keys.index(alias) for alias in aliases if alias in keys), None)
        if index is not None and index not in columns.values():
            columns[field] = index
    return columns


def _read_rows(text: str, header: Header) -> Iterator[tuple[int, list[str]]]:
    """Yield the rows below the header, each with the number of its first line."""
    csv.field_size_limit(max(csv.field_size_limit(), len(text)))
    file = io.StringIO(text)
    for _ in range(header.line + 1):
        file.readline()
    # Programs that write tabs often quote nothing, so a quote there may be part of the text.
    is_unquoted = header.delimiter == "\t" and not _is_quoted_properly(text)
    quote = None if is_unquoted else '"'
    reader = csv.reader(file, delimiter=header.delimiter, quotechar=quote, skipinitialspace=True, strict=True)
    line = header.line + 2
    try:
        for row in reader:
            yield line, row
            line = header.line + 2 + reader.line_num
    except csv.Error:
        message = "a quote in this row doesn't end with its cell, so nothing was read from this file"
        raise RefusedInputError(
            Problem("INVALID_CSV", message, "", 'write a quote in a text as ""'), line=line
        ) from None


def _is_quoted_properly(text: str) -> bool:
    try:
        for _ in csv.reader(io.StringIO(text), delimiter="\t", strict=True):
            pass
    except csv.Error:
        return False
    return True


def _get_cell(row: Sequence[str], index: int | None) -> str:
    return row[index].strip() if index is not None and index < len(row) else ""


def _get_time(row: Sequence[str], header: Header) -> str:
    day, time = (_get_cell(row, header.columns.get(field)) for field in ("occurredAt", "timeOfDay"))
    return f"{day} {time}" if day and time and not _CLOCK_TIME.search(day) else day


def _to_event(row: Sequence[str], header: Header, order: DateOrder) -> dict[str, Any]:
    event: dict[str, Any] = {field: cell for field, index in header.columns.items() if (cell := _get_cell(row, index))}
    event.pop("timeOfDay", None)
    if time := _get_time(row, header):
        if not (moment := parse_written_time(time, order)):
            raise create_time_error(time, header.names[header.columns["occurredAt"]])
        event["occurredAt"] = format_written_time(moment)
    with suppress(KeyError, ValueError):  # The check of the line reports a value that is no number.
        number = event["importance"].replace(",", ".")
        event["importance"] = float(number[:-1]) / 100 if number.endswith("%") else float(number)
    metadata: dict[str, Any] = {}
    if cell := event.pop("metadata", ""):
        metadata = _parse_metadata(cell)
    used_columns = set(header.columns.values())
    for index, name in enumerate(header.names[: len(row)]):
        if index not in used_columns and (cell := _get_cell(row, index)):
            metadata[name if name and name not in metadata else f"column {index + 1}"] = cell
    return event | ({"metadata": metadata} if metadata else {})


def _apply_consolidate(line: Line, row: Sequence[str], header: Header) -> Line:
    """Obey the column `consolidate`. It is also metadata, from which the keys of earlier imports were made."""
    index = next((index for index, name in enumerate(header.names) if name.casefold() == "consolidate"), None)
    if not (cell := _get_cell(row, index).casefold()) or not isinstance(line, EventLine):
        return line
    if cell not in _BOOLEANS:
        raise create_type_error("true or false", "consolidate")
    return replace(line, event={**line.event, "consolidate": _BOOLEANS[cell]})


def _parse_metadata(cell: str) -> dict[str, Any]:
    with suppress(orjson.JSONDecodeError, orjson.JSONEncodeError):
        value = orjson.loads(cell)
        orjson.dumps([[[[[[value]]]]]])  # as deep as in a request
        if isinstance(value, dict):
            return value
    return {"metadata": cell}
