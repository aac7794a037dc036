"""Open an XLSX workbook by openpyxl, and choose the sheet that has the table."""

import io
import re
import warnings
from collections.abc import Sequence
from contextlib import closing
from dataclasses import replace
from typing import Any
from zipfile import ZipFile

from .cells import Cells, NameTest
from .layout import MAX_TITLE_LINES, count_known_names
from .results import TableError, refuse

_MAX_UNPACKED_BYTES = 500_000_000
_MAX_COMPRESSION = 100
"""Sheets shrink to between a fifth and a thirtieth. A file that is made to exhaust memory shrinks to a thousandth."""
_HARMLESS_BYTES = 10_000_000
_WORKBOOK_PART = "xl/workbook.xml"
_OTHER_PACKAGES = {"xl/workbook.bin": "a binary workbook (.xlsb)", "mimetype": "an OpenDocument file, such as .ods"}


def read_workbook(data: bytes, path: str, is_known: NameTest, sheet_name: str | None) -> Cells:
    """Return the table of the sheet `sheet_name`, or else of the visible one whose columns fit. Raise `TableError`."""
    try:
        with ZipFile(io.BytesIO(data)) as package, warnings.catch_warnings():
            # openpyxl warns of each feature that it would lose if it saved the file.
            warnings.filterwarnings("ignore", module="openpyxl")
            _check_package(package, len(data), path)
            return _read_table(data, package, path, is_known, sheet_name)
    except TableError, MemoryError:
        raise
    except Exception as error:  # openpyxl has no error of its own for a damaged file.
        raise refuse("INVALID_FILE", "this workbook is damaged", path, "open it, and save it again") from error


def _check_package(package: ZipFile, size: int, path: str) -> None:
    parts = set(package.namelist())
    for part, name in _OTHER_PACKAGES.items():
        if part in parts:
            raise refuse("INVALID_FILE", f"it is {name}", path, "save it as XLSX")
    if _WORKBOOK_PART not in parts:
        raise refuse("INVALID_FILE", "it is an archive, but no workbook", path, "unpack it, or save it as XLSX")

    # zipfile reads no more of a part than the size that it declares.
    unpacked_size = sum(part.file_size for part in package.infolist())
    max_size = min(_MAX_UNPACKED_BYTES, max(_HARMLESS_BYTES, size * _MAX_COMPRESSION))
    if unpacked_size > max_size:
        message = f"it unpacks to {unpacked_size:,} bytes, and a workbook of its size may have {max_size:,}"
        raise refuse("FILE_TOO_LARGE", message, path, "save the sheet as CSV")

    if b"//purl.oclc.org/ooxml/spreadsheetml/main" in package.read(_WORKBOOK_PART):
        raise refuse("INVALID_FILE", "it is in Strict Open XML", path, 'save it as "Excel Workbook"')


def _read_table(data: bytes, package: ZipFile, path: str, is_known: NameTest, sheet_name: str | None) -> Cells:
    try:
        import openpyxl

        from .sheets import read_sheet
    except ImportError:
        message = "a workbook needs openpyxl and defusedxml"
        raise refuse("INVALID_FILE", message, path, "pip install openpyxl defusedxml") from None

    with closing(openpyxl.load_workbook(io.BytesIO(data), read_only=True, data_only=True, keep_links=False)) as book:
        sheets = book.worksheets
        for each in sheets:
            each.reset_dimensions()  # Some programs write wrong ones, and the other cells would be lost.
        sheet = _choose_sheet(sheets, is_known) if sheet_name is None else _find_sheet(sheets, sheet_name)

        awaits_calculation = re.search(rb'fullCalcOnLoad="(?:1|true)"', package.read(_WORKBOOK_PART)) is not None
        with package.open(sheet._worksheet_path) as part:
            cells = read_sheet(sheet, part, is_known, awaits_calculation=awaits_calculation)

    others = [each for each in sheets if each is not sheet]
    if others and sheet_name is None:
        notice = f"the sheet `{sheet.title}` was read, and not {_list_titles(others)}"
        return replace(cells, notices=[notice, *cells.notices])
    return cells


def _find_sheet(sheets: Sequence[Any], name: str) -> Any:
    # Spreadsheets ignore the case of these names, and don't show a space at their end.
    matches = [sheet for sheet in sheets if sheet.title.strip().casefold() == str(name).strip().casefold()]
    if not matches:
        raise refuse("UNKNOWN_SHEET", f"there is no sheet `{name}`", "sheet", f"use one of {_list_titles(sheets)}")
    return next((sheet for sheet in matches if sheet.title == name), matches[0])


def _choose_sheet(sheets: Sequence[Any], is_known: NameTest) -> Any:
    """Return the only visible sheet whose columns all have fields, or else the only one that names most fields."""
    visible = [sheet for sheet in sheets if sheet.sheet_state == "visible"]
    if len(visible) == 1:
        return visible[0]

    headers = {sheet: _peek_header(sheet, is_known) for sheet in visible}
    counts = {sheet: count_known_names(header, is_known) for sheet, header in headers.items()}
    best_count = max(counts.values(), default=0)
    if not best_count:
        hint = f"name the columns, or name one of {_list_titles(sheets)} with the option `sheet`"
        raise refuse("NO_HEADER", "no column of a visible sheet has the name of a field", "", hint)

    # A cover sheet may have the name of a field in a row of its own.
    complete = [sheet for sheet in visible if counts[sheet] == len(headers[sheet]) > best_count / 2]
    candidates = complete or [sheet for sheet in visible if counts[sheet] == best_count]
    if len(candidates) > 1:
        message = f"the table may be in any of the sheets {_list_titles(candidates)}"
        raise refuse("AMBIGUOUS_SHEET", message, "", "name one with the option `sheet`")
    return candidates[0]


def _peek_header(sheet: Any, is_known: NameTest) -> set[str]:
    rows = sheet.iter_rows(max_row=MAX_TITLE_LINES + 1, values_only=True)
    headers = ({str(value).strip() for value in row if value is not None} - {""} for row in rows)
    return max(headers, key=lambda names: count_known_names(names, is_known), default=set())


def _list_titles(sheets: Sequence[Any]) -> str:
    return ", ".join(f"`{sheet.title}`{'' if sheet.sheet_state == 'visible' else ' (hidden)'}" for sheet in sheets)
