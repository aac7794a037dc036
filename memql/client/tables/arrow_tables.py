"""Read a table of Arrow, or a Parquet file."""

from contextlib import suppress
from typing import Any

from .cells import Cells, NameTest
from .results import refuse


def read_arrow(table: Any) -> Cells:
    columns = []
    for name, column in zip(table.schema.names, table.columns, strict=True):
        type_ = _to_microseconds(column.type) if "[ns" in str(column.type) else column.type
        try:
            columns.append((column if type_ == column.type else column.cast(type_, safe=False)).to_pylist())
        except (ValueError, OverflowError, LookupError, NotImplementedError) as error:
            message = f"a value of the type {column.type} can't be read: {error}"
            raise refuse("INVALID_VALUE", message, f"column `{name}`", "correct it, or export it as text") from None
    return Cells(list(table.schema.names), columns)


def _to_microseconds(type_: Any) -> Any:
    """Return a type without nanoseconds, which Python's times lack."""
    import pyarrow

    types = pyarrow.types
    if types.is_timestamp(type_):
        return pyarrow.timestamp("us", type_.tz)
    if types.is_time64(type_):
        return pyarrow.time64("us")
    if types.is_duration(type_):
        return pyarrow.duration("us")

    if types.is_dictionary(type_):
        return _to_microseconds(type_.value_type)
    if types.is_struct(type_):
        return pyarrow.struct([field.with_type(_to_microseconds(field.type)) for field in type_])
    if types.is_map(type_):
        return pyarrow.map_(_to_microseconds(type_.key_type), _to_microseconds(type_.item_type))
    if hasattr(type_, "value_field"):  # Lists of all kinds.
        return pyarrow.large_list(_to_microseconds(type_.value_type))
    return type_


def read_parquet(data: bytes, path: str, is_known: NameTest) -> Cells:
    try:
        import pyarrow.parquet
    except ImportError:
        raise refuse("INVALID_FILE", "Parquet needs PyArrow", path, "pip install pyarrow") from None
    try:
        table = pyarrow.parquet.ParquetFile(pyarrow.BufferReader(data)).read()
    except pyarrow.ArrowException, OSError:
        raise refuse("INVALID_FILE", "this Parquet file is damaged", path, "export it again") from None

    # pandas stores the numbers of a filtered frame's rows.
    row_numbers = [name for name in table.column_names if name.startswith("__index_level_")]
    cells = read_arrow(table.drop_columns(row_numbers))

    if index := _find_range_index(table):
        name, keys = index
        if is_known(name):
            return Cells([name, *cells.names], [keys, *cells.columns])
        cells.notices = [f"the index `{name}` has no field, and was left out"]
    return cells


def _find_range_index(table: Any) -> tuple[str, range] | None:
    """Return the name and the values of an evenly spaced index, which pandas keeps only in the file's metadata."""
    with suppress(ValueError, LookupError, TypeError, OverflowError):  # Without such metadata, there is no index.
        [index] = table.schema.pandas_metadata["index_columns"]
        keys = range(index["start"], index["stop"], index["step"])
        name = index["name"]

        # Programs that filter a table pass its metadata on unchanged.
        if isinstance(name, str) and name not in table.column_names and len(keys) == table.num_rows:
            return name, keys
    return None
