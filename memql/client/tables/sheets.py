"""Read the table in one sheet of a workbook. Importing this module needs openpyxl and defusedxml."""

import re
from collections.abc import Sequence
from dataclasses import dataclass, field, replace
from datetime import datetime, time
from decimal import Decimal
from typing import IO, Any, NamedTuple

from defusedxml.ElementTree import iterparse
from openpyxl.utils import coordinate_to_tuple, range_boundaries
from openpyxl.utils.datetime import from_excel

from .cells import BrokenCell, Cells, FormattedCell, NameTest
from .layout import MAX_TITLE_LINES, Record, collect_columns, count_known_names, select_rows
from .results import refuse

_MAX_CELLS = 20_000_000
"""In the rectangle from A1 to the last row and column that have a value."""
_MAX_ROWS = 1_048_576
_MAX_HEADER_ROWS = 5
_KEPT_DIGITS = 15
"""A spreadsheet shows this many digits of a number, and replaces further ones by zeros when they are typed."""
_LOCAL_DATE_FORMATS = frozenset([*range(27, 37), *range(50, 59), *range(71, 82)])
"""The IDs of the built-in formats for East Asian and Thai dates and times, which openpyxl takes for numbers."""
_CODE_FORMAT = re.compile(r"0[0 -]*0")
"""Formats of codes with leading zeros, such as 00000 or 000-0000."""
_CONTROL_CHARACTER = re.compile(r"_x(00[01][0-9A-F])_")
_NOT_AVAILABLE = "#N/A"


class _Range(NamedTuple):
    """Merged cells. Rows and columns count from 1, and both ends belong to it."""

    left: int
    top: int
    right: int
    bottom: int


@dataclass(slots=True)
class _Outline:
    """What openpyxl tells only if it holds all cells in memory. `formulas` has those without a result, by place."""

    height: int = 0
    width: int = 0
    merged_ranges: list[_Range] = field(default_factory=list)
    formulas: dict[tuple[int, int], str] = field(default_factory=dict)
    hidden_rows: set[int] = field(default_factory=set)


def read_sheet(sheet: Any, part: IO[bytes], is_known: NameTest, *, awaits_calculation: bool) -> Cells:
    """Return the table of a sheet, whose XML is `part`. `awaits_calculation`: its writer has calculated nothing."""
    outline = _scan(part, awaits_calculation=awaits_calculation)
    _check_size(outline, sheet.title)

    notices: list[str] = []
    grid = _read_grid(sheet, outline, notices)
    top, bottom = _find_header(grid, outline.merged_ranges, is_known, sheet.title)
    names = _read_names(grid, top, bottom, outline.merged_ranges, is_known)
    if any(map(_has_value, grid[: top - 1])):
        notices.append(f"the names of the columns are in row {top}; what is above was left out")

    records = []
    for number in range(bottom + 1, len(grid) + 1):
        row = grid[number - 1]
        if _has_value(row) and row != grid[bottom - 1]:  # A sheet for printing repeats its header.
            records.append(Record(number, row, follows_gap=not _has_value(grid[number - 2])))

    _fill_merged_cells(grid, [merged for merged in outline.merged_ranges if merged.top > bottom])
    records = select_rows(names, records, "row", notices)
    if hidden := [record.line for record in records if record.line in outline.hidden_rows]:
        notices.append(f"hidden rows were read too, such as row {hidden[0]}")
    return replace(collect_columns(names, records, notices), sheet=sheet.title)


def _scan(part: IO[bytes], *, awaits_calculation: bool) -> _Outline:
    outline = _Outline()
    zero_formulas = {}
    has_results = False
    row = 0
    for _, element in iterparse(part):
        namespace, _, name = element.tag.rpartition("}")
        if name == "mergeCell":
            outline.merged_ranges.append(_Range(*range_boundaries(element.get("ref"))))
        if name != "row":
            continue

        # The places of rows and cells are optional.
        row = int(float(element.get("r", row + 1)))
        if element.get("hidden") in ("1", "true"):
            outline.hidden_rows.add(row)

        column = 0
        for cell in element:
            column = coordinate_to_tuple(cell.get("r"))[1] if cell.get("r") else column + 1
            if len(cell):
                outline.height = max(outline.height, row)
                outline.width = max(outline.width, column)

            formula = cell.findtext(f"{namespace}}}f")
            if formula is None:
                continue
            result = cell.findtext(f"{namespace}}}v")
            if result == "0":
                zero_formulas[row, column] = formula
            elif result or cell.get("t") in ("str", "inlineStr"):
                has_results = True
            else:
                outline.formulas[row, column] = formula
        element.clear()

    # XlsxWriter stores 0 as the result of every formula.
    if awaits_calculation and not has_results:
        outline.formulas |= zero_formulas
    return outline


def _check_size(outline: _Outline, title: str) -> None:
    merged_count = sum(max(0, min(merged.bottom, outline.height) - merged.top + 1) for merged in outline.merged_ranges)
    if outline.height > _MAX_ROWS or max(outline.height * outline.width, merged_count) > _MAX_CELLS:
        message = f"it has more than {_MAX_CELLS:,} cells or {_MAX_ROWS:,} rows, with the empty ones"
        raise refuse("FILE_TOO_LARGE", message, f"sheet `{title}`", "remove stray cells, or save it as CSV")


def _read_grid(sheet: Any, outline: _Outline, notices: list[str]) -> list[list[Any]]:
    """Return the values of all rows, with `""` for an empty cell."""
    if not outline.height:
        return []

    grid = []
    first_unavailable = None
    for row in sheet.iter_rows(max_row=outline.height, max_col=outline.width):
        grid.append([_read_cell(cell, sheet.parent.epoch) for cell in row])
        if first_unavailable is None:
            first_unavailable = next((cell.coordinate for cell in row if _is_unavailable(cell)), None)
    if first_unavailable:
        notices.append(f"cells with {_NOT_AVAILABLE}, such as {first_unavailable}, were read as empty")

    hint = "open the file in a spreadsheet, and save it"
    for (row_number, column), formula in outline.formulas.items():
        grid[row_number - 1][column - 1] = BrokenCell(f"={formula}", "is a formula without a saved result", hint)
    return grid


def _is_unavailable(cell: Any) -> bool:
    return bool(cell.data_type == "e" and cell.value == _NOT_AVAILABLE)


def _read_cell(cell: Any, epoch: datetime) -> Any:
    value = cell.value
    if value is None or _is_unavailable(cell):
        return ""
    if cell.data_type == "e":
        return BrokenCell(value, "is a spreadsheet's error", "correct the formula, or empty the cell")

    if isinstance(value, str):
        text = _CONTROL_CHARACTER.sub(lambda match: chr(int(match[1], 16)), value)
        return text.replace("\r\n", "\n").strip()
    if isinstance(value, bool):
        return FormattedCell(value, str(value).upper())

    if isinstance(value, int | float):
        if cell.style_array.numFmtId not in _LOCAL_DATE_FORMATS:
            return _read_number(value, cell.number_format)
        value = from_excel(value, epoch)

    # A workbook has no dates without a time.
    is_date = isinstance(value, datetime) and value.time() == time.min
    return value.date() if is_date else value


def _read_number(value: float, format_: str) -> Any:
    shown = Decimal(f"{value:.{_KEPT_DIGITS}g}")
    if abs(value) >= 10**_KEPT_DIGITS:
        is_exact = isinstance(value, int) and shown != value  # Only other programs write such a number.
        return value if is_exact else FormattedCell(value, f"{shown:f}", is_rounded=True)

    text = f"{shown:f}"
    code_format = re.sub(r'[\\"]', "", format_)
    if text.isdecimal() and _CODE_FORMAT.fullmatch(code_format):
        text = _format_code(text, code_format)
    return value if text == str(value) else FormattedCell(value, text)


def _format_code(digits: str, format_: str) -> str:
    """Put digits in the places of a format's zeros, as 1234 with `000-000` gives `001-234`."""
    width = format_.count("0")
    digits = digits.zfill(width)
    return digits[:-width] + format_.replace("0", "{}").format(*digits[-width:])


def _has_value(row: Sequence[Any]) -> bool:
    return row.count("") < len(row)


def _find_header(
    grid: Sequence[Sequence[Any]], merged_ranges: Sequence[_Range], is_known: NameTest, title: str
) -> tuple[int, int]:
    """Return the first and the last row of the header. It has several if cells are merged across them."""
    counts = [count_known_names(map(str, row), is_known) for row in grid[: MAX_TITLE_LINES + 1]]
    if not any(counts):
        hint = "name the columns in the first row"
        raise refuse("NO_HEADER", "no column has the name of a field", f"sheet `{title}`", hint)

    row = counts.index(max(counts)) + 1
    low_ranges = [merged for merged in merged_ranges if merged.bottom - merged.top < _MAX_HEADER_ROWS]
    crossing = [merged for merged in low_ranges if merged.top <= row <= merged.bottom]
    top = min((merged.top for merged in crossing), default=row)
    bottom = max((merged.bottom for merged in crossing), default=row)
    return top, min(bottom, len(grid))


def _read_names(
    grid: Sequence[Sequence[Any]], top: int, bottom: int, merged_ranges: Sequence[_Range], is_known: NameTest
) -> list[str]:
    """Return the names of the columns. `Low` below `Price` is `Price Low`, unless only `Low` names a field."""
    rows = [list(map(str, row)) for row in grid[top - 1 : bottom]]
    for merged in merged_ranges:
        if top <= merged.top <= merged.bottom < bottom:  # The name of a group stands above each of its columns.
            row = rows[merged.top - top]
            for column in range(merged.left, min(merged.right, len(row))):
                row[column] = row[merged.left - 1]

    names = []
    for texts in zip(*rows, strict=True):
        parts = [part for part in texts if part]
        name = " ".join(parts)
        names.append(parts[-1] if parts and not is_known(name) and is_known(parts[-1]) else name)
    return names


def _fill_merged_cells(grid: Sequence[list[Any]], merged_ranges: Sequence[_Range]) -> None:
    """Give each row the value that it shares with those above, such as its category."""
    for merged in merged_ranges:
        rows = grid[merged.top - 1 : merged.bottom]
        if rows and merged.left <= len(rows[0]):
            for row in rows[1:]:
                row[merged.left - 1] = rows[0][merged.left - 1]
