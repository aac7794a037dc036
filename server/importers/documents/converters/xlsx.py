"""Convert an Excel workbook by openpyxl: each sheet is a heading with its tables."""

import io
import re
from collections.abc import Iterator
from datetime import datetime, time, timedelta
from decimal import ROUND_HALF_UP, Decimal, localcontext
from typing import IO
from zipfile import ZipFile

import openpyxl
from defusedxml.ElementTree import iterparse
from openpyxl.utils import range_boundaries

from server.importers.documents.converters.markup import (
    Conversion,
    format_table,
    is_caption,
    is_number,
    remove_invisible,
)
from server.importers.documents.converters.office import open_package

_FORMAT_TOKEN = re.compile(
    r'"([^"]*)"|\\(.)|\[\$([^\]-]*)[^\]]*\]|\[[^\]]*\]|[_*].|([$€£¥₹% ])|([0#?][0#?,.]*|General)'
)


def convert_xlsx(data: bytes) -> Conversion:
    """Return the visible sheets. A formula gives the result that was saved with it."""
    package = open_package(data, "XLSX")
    workbook = openpyxl.load_workbook(io.BytesIO(data), read_only=True, data_only=True, keep_links=False)
    blocks, notices = [], []
    for sheet in workbook.worksheets:
        if sheet.sheet_state != "visible":
            notices.append(f"the hidden sheet `{sheet.title}` was left out")
            continue
        sheet.reset_dimensions()  # Some programs write wrong ones, and the other cells would be lost.
        rows = [[_format_value(cell.value, cell.number_format or "") for cell in row] for row in sheet.iter_rows()]
        merged_ranges, formulas = _scan_sheet(package.open(sheet._worksheet_path))
        for range_ in merged_ranges:
            _repeat_merged_cell(rows, range_)
        if formulas:
            place = f"`{sheet.title}`, such as {formulas[0]}"
            notices.append(f"formulas of {place}, have no saved result and are empty; open the file and save it")
        if tables := list(map(format_table, _split_tables(rows))):
            blocks += [f"# {sheet.title}", *tables]
    if any(
        re.match(r"xl/(?:comments|charts/|media/)", name) or _has_text_box(package, name) for name in package.namelist()
    ):
        notices.append("comments, charts, text boxes and pictures were left out")
    return Conversion("", "\n\n".join(blocks), notices)


def _has_text_box(package: ZipFile, name: str) -> bool:
    return name.startswith("xl/drawings/") and b"txBody" in package.read(name)


def _scan_sheet(file: IO[bytes]) -> tuple[list[str], list[str]]:
    """Return the merged ranges, and the cells with a formula but no result. openpyxl has these only if it holds all
    cells in memory."""
    merged_ranges, formulas = [], []
    for _, element in iterparse(file):
        namespace, _, name = element.tag.rpartition("}")
        if name == "mergeCell":
            merged_ranges.append(element.get("ref"))
        elif name == "row":
            element.clear()
        elif name == "c" and len(element) and element[0].tag.endswith("}f"):
            has_result = element.get("t") == "str" or element.findtext(f"{namespace}}}v")
            formulas += [] if has_result else [element.get("r", "")]
    return merged_ranges, formulas


def _repeat_merged_cell(rows: list[list[str]], range_: str) -> None:
    """Give each row the value that it shares with those above, such as its category."""
    column, top, _, bottom = range_boundaries(range_)
    if top <= len(rows) and column <= len(rows[top - 1]):
        for row in filter(any, rows[top:bottom]):
            row.extend([""] * (column - len(row)))
            row[column - 1] = rows[top - 1][column - 1]


def _split_tables(rows: list[list[str]]) -> Iterator[list[list[str]]]:
    """Yield the tables of a sheet. After an empty row, another begins if it has a header: words only, which are in
    other columns or below numbers. Otherwise the row merely separates groups."""
    table: list[list[str]] = []
    for index, row in enumerate(rows):
        if not any(row):
            continue
        if table and not any(rows[index - 1]):
            header = next((each for each in rows[index : index + 4] if any(each) and not is_caption(each)), row)
            is_wider = max(_find_columns(header)) > max(max(_find_columns(each)) for each in table[:10])
            is_below_number = any(is_number(above) and cell for above, cell in zip(table[-1], header, strict=False))
            is_other = (
                is_wider
                or is_below_number
                or is_caption(header)
                or not _find_columns(header) & _find_columns(table[-1])
            )
            if is_other and not any(map(is_number, header)):
                yield table
                table = []
        table.append(row)
    if table:
        yield table


def _find_columns(row: list[str]) -> set[int]:
    return {index for index, cell in enumerate(row) if cell}


def _format_value(value: object, format_: str) -> str:
    match value:
        case None:
            return ""
        case bool():
            return str(value).upper()
        case datetime():
            return str(value.date()) if value.time() == time() else value.isoformat(" ", "seconds").removesuffix(":00")
        case time():
            return value.isoformat("seconds").removesuffix(":00")
        case timedelta():
            minutes, seconds = divmod(round(abs(value.total_seconds())), 60)
            return f"{'-' * (value.days < 0)}{minutes // 60}:{minutes % 60:02}:{seconds:02}"
        case int() | float():
            return _format_number(
                Decimal(value if isinstance(value, int) else f"{value:.15g}"), format_.split(";", maxsplit=1)[0]
            )
    return remove_invisible(str(value).replace("_x000D_", "")).strip()


def _format_number(number: Decimal, format_: str) -> str:
    """Apply the percent sign, currency, unit, decimals and leading zeros of a format. Fractions, exponents and
    thousands give the plain number."""
    tokens = list(_FORMAT_TOKEN.finditer(format_))
    patterns = [token[5] for token in tokens if token[5]]
    if len(patterns) != 1 or patterns[0].endswith(","):
        return f"{number:f}"
    number *= 100 if any(token[4] == "%" for token in tokens) else 1
    whole, _, decimals = patterns[0].partition(".")
    with localcontext(rounding=ROUND_HALF_UP):
        digits = format(abs(number), "f" if whole == "General" else f".{len(decimals)}f").zfill(whole.count("0"))
    text = "".join(digits if token[5] else "".join(token.groups("")) for token in tokens)
    return "-" * (number < 0) + text.strip()
