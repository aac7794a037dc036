"""Convert mem0's filters to an `ItemFilter`, and find the one user that they are about.

    {"AND": [{"user_id": "ann"}, {"created_at": {"gte": "2026-05-01"}}]}
      → "ann", {"validFrom": {"gte": "2026-05-01T00:00:00+00:00"}}

A request acts as that user, so a condition on the user is always true. No filter can reach another one's memories.
Each condition is true or false, never null, so that NOT selects exactly the others.
"""

from collections.abc import Callable
from dataclasses import dataclass, field
from datetime import UTC, date, datetime, time
from typing import Any

from pydantic import TypeAdapter, ValidationError

from memql.client.core.errors import Problem
from server.http.rest.errors import RestError, from_validation, refuse
from server.http.rest.fields import Name
from server.http.rest.mem0.types import ITEM_ID, SCOPES, Selection, Time

Filter = dict[str, Any]
"""An empty one matches all."""

_NOTHING: Filter = {"id": {"in": []}}
_COMPARISONS = ("eq", "gt", "gte", "lt", "lte")
_CONTAINMENTS = {"contains": "contains", "icontains": "containsIgnoreCase"}
_NEGATIONS = {"ne": "eq", "nin": "in"}
_TIMES = {"created_at": "validFrom", "timestamp": "validFrom", "updated_at": "recordedAt"}
_FIELDS = {
    "role": "role", "actor_id": "author", "text": "text", "memory": "text", "id": "id", "expiration_date": "validTo",
}  # fmt: skip
"""Fields of a memory whose names applications also use in the metadata. Where they do, that entry counts."""
_OTHER_NAMES = (
    "and or not metadata filters categories keywords keywords_search memory_id memory_ids hash data score".split()
)
_RESERVED = {name.replace("_", "") for name in (*SCOPES, *_TIMES, *_FIELDS, *_OTHER_NAMES)}
"""What has a meaning of its own to mem0. A name like one of these is unlikely to mean a key of the metadata."""
_DAY = TypeAdapter(date)
_NAME, _TIME = TypeAdapter[str](Name, config={"coerce_numbers_to_str": True}), TypeAdapter[Any](Time)


def read_selection(
    request: Selection, report: Callable[[Problem], None], **conditions: Any
) -> tuple[str | None, Filter]:
    """Return the user that a request names, and the filter of its other fields and of further `conditions`.
    `report` gets the parts that may be misunderstood."""
    fields = {name: getattr(request, name) for name in (*SCOPES, "metadata")} | conditions
    reader = _Reader(report)
    given = {name: value for name, value in fields.items() if value not in (None, {}, [])}
    item_filter = _join("and", [reader.read(given, ""), reader.read(request.filters or {}, "filters.")])
    if len(reader.users) > 1:
        raise _unsupported("filters", "several users in one request", "send a request for each")
    return next(iter(reader.users), None), item_filter


@dataclass(slots=True)
class _Reader:
    report: Callable[[Problem], None]
    users: set[str] = field(default_factory=set)

    def read(self, filters: Any, place: str) -> Filter:
        if not isinstance(filters, dict):
            raise refuse("INVALID_VALUE", place[:-1], 'expected an object of conditions, such as {"user_id": "ann"}')
        return _join("and", [self._read_entry(name, value, place + name[:100]) for name, value in filters.items()])

    def _read_entry(self, name: str, value: Any, place: str) -> Filter:
        if name in ("AND", "OR", "NOT"):
            reader = _Reader(self.report) if name == "NOT" else self
            parts = [reader.read(each, f"{place}.") for each in (value if isinstance(value, list) else [value])]
            if reader is not self and reader.users:
                raise _unsupported(place, "`user_id` within NOT", "name the one user whose memories you want")
            return _negate(_join("or", parts)) if name == "NOT" else _join(name.lower(), parts)
        if name == "user_id":
            self.users.update(_read_users(value, place))
            return {}
        if name == "metadata":
            if not isinstance(value, dict):
                raise refuse("INVALID_VALUE", place, "expected an object of keys and their values")
            return _join("and", [_read_metadata(key, each, f"{place}.{key[:100]}") for key, each in value.items()])
        if name in SCOPES:
            if isinstance(value, str) and value != "*":
                _validate(_NAME, value, place)
            return _read_metadata(name, _to_texts(value), place)
        return _read_property(name, value, place) or self._read_other(name, value, place)

    def _read_other(self, name: str, value: Any, place: str) -> Filter:
        """mem0's server takes any other name for a key of the metadata."""
        in_metadata = _read_metadata(name, value, place)
        if name in _FIELDS and (in_field := _read_field(_FIELDS[name], value)):
            has_key, lacks_key = (_read_metadata(name, each, place) for each in ("*", None))
            return {"or": [has_key | {"and": [in_metadata]}, lacks_key | in_field]}
        if name.startswith("$") or "." in name or name.lower().replace("_", "") in _RESERVED:
            message = "MemQL can read this condition only as one on a key of the metadata"
            self.report(Problem("UNSUPPORTED", message, place, "if you mean that, write it inside `metadata`"))
        return in_metadata


def _to_texts(value: Any) -> Any:
    """Convert the numbers in a condition on an ID, which an addition stores as a text."""
    if isinstance(value, dict):
        return {operator: _to_texts(operand) for operator, operand in value.items()}
    return list(map(_to_texts, value)) if isinstance(value, list) else str(value) if type(value) is int else value


def _read_users(value: Any, place: str) -> list[str]:
    operators = _to_operators(value)
    users = [each for operand in operators.values() for each in (operand if isinstance(operand, list) else [operand])]
    if not users or not operators.keys() <= {"eq", "in"}:
        raise _unsupported(place, "this condition on the user", "name the one user whose memories you want")
    return [_validate(_NAME, user, place) for user in users]


def _read_property(name: str, value: Any, place: str) -> Filter | None:
    operators = _to_operators(value)
    if name in _TIMES:
        _check_operators(operators, _COMPARISONS, place)
        return {_TIMES[name]: {key: _validate(_TIME, each, place).isoformat() for key, each in operators.items()}}
    if name == "categories":
        _check_operators(operators, ("eq", "in", "contains"), place)
        exists = _negate({"tags": {"isEmpty": True}})  # Without tags, the others would be null.
        return _join("and", [exists, *({"tags": {"hasAny": tags}} for tags in operators.values())])
    if name == "keywords":
        _check_operators(operators, ("eq", "contains", "icontains"), place)
        parts = [{"text": {_CONTAINMENTS.get(key, "containsIgnoreCase"): text}} for key, text in operators.items()]
        return _join("and", parts)
    if name == "keywords_search":
        raise _unsupported(place, "this field", "use `keywords` with `contains` or `icontains`")
    if name == "memory_ids":
        _check_operators(operators, ("in",), place)
        return _select_ids(operators["in"])
    return None


def _select_ids(value: Any) -> Filter:
    """Select memories by their IDs. Imported ones have those of mem0 as their keys."""
    ids = [str(each).partition(".")[0] for each in (value if isinstance(value, list) else [value])]
    own, keys = [each for each in ids if ITEM_ID.fullmatch(each)], [each for each in ids if not ITEM_ID.fullmatch(each)]
    return (
        {"or": [{"id": {"in": own}}, {"externalKey": {"isNull": False, "in": keys}}]} if keys else {"id": {"in": own}}
    )


def _read_field(name: str, value: Any) -> Filter | None:
    """Return a condition on one of `_FIELDS`; None if that field can't have it."""
    if value in ("*", None):
        return None if name == "id" else {name: {"isNull": value is None}}
    parts = []
    for operator, operand in _to_operators(value).items():
        if not (condition := _compare_field(name, _NEGATIONS.get(operator, operator), operand)):
            return None
        parts.append(_negate(condition) if operator in _NEGATIONS else condition)
    return _join("and", parts)


def _compare_field(name: str, operator: str, operand: Any) -> Filter | None:
    operands = operand if operator == "in" and isinstance(operand, list) else [operand]
    if not all(isinstance(each, str) for each in operands):
        return None
    if name == "validTo":
        return _compare_last_day(operator, operand) if operator in _COMPARISONS else None
    if name == "id":
        return _select_ids(operand) if operator in ("eq", "in") else None
    is_supported = operator in ("eq", "in", *_CONTAINMENTS)
    return {name: {"isNull": False, _CONTAINMENTS.get(operator, operator): operand}} if is_supported else None


def _compare_last_day(operator: str, text: str) -> Filter | None:
    try:
        day = _DAY.validate_python(text)
    except ValidationError:
        return None
    start, end = (datetime.combine(day, each, UTC).isoformat() for each in (time.min, time.max))
    bounds = {"gte": start, "lte": end} if operator == "eq" else {operator: start if operator in ("gte", "lt") else end}
    return {"validTo": {"isNull": False, **bounds}}


def _read_metadata(key: str, value: Any, place: str) -> Filter:
    if value in ("*", None):
        return {"metadata": [{"path": [key], "isNull": value is None}]}
    operators, parts = _to_operators(value), []
    _check_operators(operators, (*_COMPARISONS, "in", *_NEGATIONS, *_CONTAINMENTS), place)
    for operator, operand in operators.items():
        name = (_NEGATIONS | _CONTAINMENTS).get(operator, operator)
        condition = {"metadata": [{"path": [key], "byElement": True, name: operand}]}
        parts.append(_negate(condition) if operator in _NEGATIONS else condition)
    return _join("and", parts)


def _to_operators(value: Any) -> dict[str, Any]:
    return value if isinstance(value, dict) else {"in" if isinstance(value, list) else "eq": value}


def _check_operators(operators: dict[str, Any], supported: tuple[str, ...], place: str) -> None:
    """Refuse also what GraphQL would take for no condition, since a deletion would then take everything."""
    if unknown := [name for name in operators if name not in supported]:
        raise _unsupported(place, f"the operator `{unknown[0][:100]}` here", f"use one of {', '.join(supported)}")
    if not operators or None in operators.values():
        raise refuse("INVALID_VALUE", place, "this condition has no value")


def _join(operator: str, parts: list[Filter]) -> Filter:
    if operator == "or":
        return {} if {} in parts else {"or": parts} if parts else _NOTHING
    conditions = list(filter(None, parts))
    return {"and": conditions} if len(conditions) > 1 else next(iter(conditions), {})


def _negate(item_filter: Filter) -> Filter:
    return {"not": item_filter} if item_filter else _NOTHING


def _validate(adapter: TypeAdapter[Any], value: Any, place: str) -> Any:
    try:
        return adapter.validate_python(value)
    except ValidationError as error:
        problem = from_validation(error, ()).problems[0]
        raise refuse(problem.code, place, problem.message) from None


def _unsupported(place: str, what: str, hint: str) -> RestError:
    return refuse("UNSUPPORTED", place, f"MemQL doesn't support {what}", hint)
