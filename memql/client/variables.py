"""Convert the arguments of the client, such as `where`, to variables of GraphQL."""

import re
from collections.abc import Mapping
from datetime import UTC, date, datetime, time, timedelta
from typing import Any
from uuid import UUID

from .typed_times import format_time

Where = Mapping[str, Any]
"""Conditions that must all hold, such as `{"metadata.project": "kiln", "importance": {"gte": 0.5}}`."""
Lifetime = datetime | timedelta
"""The time at which something expires, or how long it lasts from now."""

_LISTS = ("tags", "labels")


def to_filter(where: Where) -> dict[str, Any]:
    """Return the `ItemFilter` for these conditions. The server reports unknown names and operators.

    >>> to_filter({"role": ["user", "assistant"]})
    {'role': {'in': ['user', 'assistant']}}
    """
    item_filter: dict[str, Any] = {}
    for name, value in where.items():
        if name in ("and", "or"):
            item_filter[name] = [to_filter(each) for each in value]
        elif name == "not":
            item_filter[name] = to_filter(value)
        elif name == "conversation":
            item_filter["stream"] = {"key": value}
        elif name.startswith("metadata."):
            item_filter.setdefault("metadata", []).append({"path": name.split(".")[1:], **_to_condition(value)})
        elif name == "metadata":
            if not isinstance(value, Mapping):
                raise TypeError('where["metadata"] must be a dict of the values to find, such as {"project": "kiln"}')
            conditions = ({"path": [key], **_to_condition(each)} for key, each in value.items())
            item_filter.setdefault("metadata", []).extend(conditions)
        elif name in _LISTS and not isinstance(value, Mapping):
            item_filter[name] = {"has": value} if isinstance(value, str) else {"hasAll": list(value)}
        else:
            item_filter["externalKey" if name == "key" else _to_camel_case(name)] = _to_condition(value)
    return item_filter


def _to_condition(value: Any) -> dict[str, Any]:
    if isinstance(value, Mapping):
        return {_to_camel_case(operator): to_variable(operand) for operator, operand in value.items()}
    if value is None:
        return {"isNull": True}
    return {"in" if isinstance(value, list | tuple | set | frozenset) else "eq": to_variable(value)}


def _to_camel_case(name: str) -> str:
    return re.sub(r"_([a-z])", lambda match: match[1].upper(), name)


def to_variable(value: Any) -> Any:
    """Return a value as JSON. Raise `ValueError` for a time without a zone, which the server would have to guess."""
    if isinstance(value, datetime) and value.tzinfo is None:
        raise ValueError(f"{value} has no time zone: use datetime.now(UTC), or value.astimezone() for local time")
    if isinstance(value, date | time | timedelta):
        return format_time(value)
    if isinstance(value, UUID):
        return str(value)
    if isinstance(value, Mapping):
        return {str(name): to_variable(each) for name, each in value.items()}
    if isinstance(value, list | tuple | set | frozenset):
        return [to_variable(each) for each in value]
    return to_variable(value.tolist()) if hasattr(value, "tolist") else value  # arrays and numbers of NumPy


def check_boolean(value: object, place: str) -> bool:
    """Raise `ValueError` for a value such as the text "false", which would count as true."""
    if not isinstance(value, bool):
        raise ValueError(f"{place} is {value!r:.100}; pass true or false")
    return value


def to_expiry(lifetime: Lifetime | None) -> Any:
    return to_variable(datetime.now(UTC) + lifetime if isinstance(lifetime, timedelta) else lifetime)


def without_none(**fields: Any) -> dict[str, Any]:
    """Return the fields that have a value, as JSON."""
    return {name: to_variable(value) for name, value in fields.items() if value is not None}


def to_reference(id: str | None, key: str | None) -> dict[str, Any]:
    if (id is None) == (key is None):
        raise TypeError("pass either the ID of an item or the `key` of a memory")
    return {"id": id} if key is None else {"kind": "Memory", "key": key}


def add_arguments(variables: Mapping[str, Any], **arguments: Any) -> dict[str, Any]:
    """Return the variables of an operation with further ones, which belong to its `input` if it has one."""
    return (
        {**variables, "input": variables["input"] | arguments} if "input" in variables else {**variables, **arguments}
    )
