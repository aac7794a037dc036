"""Convert the parameters of a statement to JSON, and note which of its texts are dates, times or durations."""

import math
from collections.abc import Mapping, Sequence, Set
from datetime import date, datetime, time, timedelta
from typing import Any
from uuid import UUID

from .core.runtime import to_json
from .typed_times import TimeText

_TYPES_KEY = "$types"
"""The types are beside the values, so that no map of a user can pass for a time."""


def to_parameters(
    parameters: Mapping[str, object] | None, overrides: Mapping[str, object] | None = None
) -> dict[str, Any]:
    """Return `params` for GraphQL, from both maps. Missing values such as NaN become null, and a data frame a list of
    its rows.

    >>> to_parameters({"days": [None, date(2026, 5, 4)]})
    {'days': [None, '2026-05-04'], '$types': {'days': {'1': 'date'}}}
    """
    if not isinstance(parameters, Mapping | None):
        raise TypeError(f'parameters are a dictionary, such as {{"name": "Ada"}}, not {type(parameters).__name__}')
    values, types = _convert({**(parameters or {}), **(overrides or {})}, "")
    return {**values, _TYPES_KEY: types} if types or _TYPES_KEY in values else dict(values)


def _convert(value: Any, place: str) -> tuple[Any, Any]:
    """Return a value as JSON, and the name of its type or the types of its members, as far as JSON lacks them."""
    if isinstance(value, TimeText):
        return str(value), value.type_name
    if isinstance(value, UUID):
        return str(value), None
    if value is None or isinstance(value, str | int):
        return value, None
    if isinstance(value, float):
        if math.isinf(value):
            raise ValueError(f"the parameter `{place[1:]}` is infinite: pass a finite number, or None")
        return None if math.isnan(value) else float(value), None
    if type(value).__name__ in ("NAType", "NaTType"):  # of pandas, which need not be installed
        return None, None
    if isinstance(value, date | time | timedelta):
        return to_json(value), _name_type(value)
    if not isinstance(value, Mapping | Sequence | Set):
        return _convert(_to_built_in(value, place), place)
    members = value.items() if isinstance(value, Mapping) else enumerate(value)
    pairs = {str(key): _convert(member, f"{place}.{key}") for key, member in members}
    values = {key: member for key, (member, _) in pairs.items()}
    types = {key: type_ for key, (_, type_) in pairs.items() if type_}
    return values if isinstance(value, Mapping) else list(values.values()), types


def _name_type(value: date | time | timedelta) -> str:
    if isinstance(value, datetime | time):
        return ("local" if value.utcoffset() is None else "") + ("time" if isinstance(value, time) else "datetime")
    return "date" if isinstance(value, date) else "duration"


def _to_built_in(value: Any, place: str) -> Any:
    """Return a table, array or number of pandas, NumPy, Polars or Arrow as lists, dicts and values of Python."""
    if hasattr(type(value), "itertuples"):
        return value.to_dict("records")
    if type(value).__module__ == "numpy" and value.dtype.name.endswith("[ns]"):
        value = value.astype(value.dtype.name.replace("[ns]", "[us]"))  # NumPy would return nanoseconds as integers.
    for name in ("to_dicts", "to_pylist", "tolist", "to_list", "as_py"):
        if hasattr(type(value), name) and type(result := getattr(value, name)()) is not type(value):
            return result
    raise TypeError(f"can't convert {type(value).__name__} to a MemQL value, in the parameter `{place[1:]}`")
