"""Choose the reader for a file, a data frame, a cursor or any rows."""

import os
from pathlib import Path
from typing import Any

from .arrow_tables import read_arrow, read_parquet
from .cells import Cells, NameTest
from .csv_files import read_csv
from .records import read_records
from .results import refuse

__all__ = ["Cells", "read_cells"]

_ZIP_SIGNATURE = b"PK\x03\x04"
_OLD_OFFICE_SIGNATURE = b"\xd0\xcf\x11\xe0"
"""The beginning of .xls files, and of newer ones that have a password."""
_OTHER_FORMATS = {
    b"\x1f\x8b": ("an archive", "unpack it"),
    b"SQLite format 3\0": (
        "an SQLite database",
        "in Python, pass `sync_table` the cursor of a SELECT; or export the table as CSV",
    ),
    _OLD_OFFICE_SIGNATURE: ("a file of Office 97–2003, such as .xls", "save it as XLSX"),
}


def read_cells(source: Any, is_known: NameTest, encoding: str | None, sheet: str | None = None) -> Cells:
    """Read a whole table. `is_known` tells the names of columns from a title above them. Raise `TableError`."""
    if isinstance(source, str | os.PathLike):
        return _read_file(Path(source), is_known, encoding, sheet)

    _check_no_sheet(sheet)
    if isinstance(source, Cells):
        return source
    if hasattr(type(source), "itertuples"):  # pandas, where the key is often the index
        has_key_index = any(name is not None and name not in source.columns for name in source.index.names)
        frame = source.reset_index() if has_key_index else source
        return Cells(list(map(str, frame.columns)), [column.tolist() for _, column in frame.items()])
    if hasattr(source, "get_columns"):  # Polars
        return Cells(list(source.columns), [column.to_list() for column in source.get_columns()])
    if hasattr(source, "to_pydict"):
        return read_arrow(source)
    return read_records(source)


def _read_file(path: Path, is_known: NameTest, encoding: str | None, sheet: str | None) -> Cells:
    try:
        data = path.read_bytes()
    except OSError as error:
        raise refuse("NO_FILE", f"it can't be read: {error.strerror}", str(path)[:300], "check the path") from None

    if data.startswith(_ZIP_SIGNATURE):
        from .workbooks import read_workbook  # Its imports would slow down the start of every program.

        return read_workbook(data, str(path), is_known, sheet)

    if data.startswith(_OLD_OFFICE_SIGNATURE) and "EncryptedPackage".encode("utf-16-le") in data:
        raise refuse("INVALID_FILE", "it has a password", str(path), "save a copy without it")
    for signature, (name, hint) in _OTHER_FORMATS.items():
        if data.startswith(signature):
            raise refuse("INVALID_FILE", f"it is {name}", str(path), hint)

    _check_no_sheet(sheet)
    if data.startswith(b"PAR1"):
        return read_parquet(data, str(path), is_known)
    return read_csv(data, is_known, encoding)


def _check_no_sheet(sheet: str | None) -> None:
    if sheet is not None:
        raise refuse("INVALID_OPTION", "only a workbook has sheets", "sheet", "leave this option out")
