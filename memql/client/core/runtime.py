"""Values of MemQL statements: conversion from and to JSON, and the changes of live queries."""

import math
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass
from datetime import date, datetime, time, timedelta
from typing import Any
from uuid import UUID

from .errors import ClientError, Problem, SchemaMismatchError

type Json = bool | int | float | str | list[Json] | dict[str, Json] | None
type Row = Sequence[Any]
"""The values of a row in the order of its columns, as JSON."""
type Duration = str
"""A duration in ISO 8601. Unlike a timedelta, it can have months."""
PROBLEMS = "... on MemqlError { problems { code message place hint rendered } }"
"""The selection that `raise_problems` reads."""


class StatementError(ClientError):
    """A statement has errors."""

    def __init__(self, problems: Sequence[Problem]) -> None:
        super().__init__("\n".join(problem.rendered or str(problem) for problem in problems))
        self.problems = tuple(problems)


def raise_problems(result: Mapping[str, Any]) -> Mapping[str, Any]:
    """Return the result of a statement, or raise its mistakes."""
    if problems := result.get("problems"):
        raise StatementError([Problem(**{name: text or "" for name, text in each.items()}) for each in problems])
    return result


# Graph values without a declared kind


@dataclass(frozen=True, slots=True)
class Node:
    id: str
    kind: str
    labels: tuple[str, ...]
    properties: Mapping[str, Json]

    @classmethod
    def parse(cls, value: Any) -> Node:
        properties = {name: item for name, item in value.items() if name not in ("id", "kind", "labels")}
        return cls(value["id"], value["kind"], tuple(value.get("labels", ())), properties)


@dataclass(frozen=True, slots=True)
class Relation:
    """`source` and `target` are the ids of the connected nodes."""

    id: str
    kind: str
    source: str
    target: str
    weight: float
    properties: Mapping[str, Json]

    @classmethod
    def parse(cls, value: Any) -> Relation:
        fields = ("id", "kind", "source", "target", "weight")
        properties = {name: item for name, item in value.items() if name not in fields}
        return cls(value["id"], value["kind"], value["source"], value["target"], value["weight"], properties)


@dataclass(frozen=True, slots=True)
class Path:
    nodes: tuple[Node, ...]
    relations: tuple[Relation, ...]

    @classmethod
    def parse(cls, value: Any) -> Path:
        return cls(tuple(map(Node.parse, value["nodes"])), tuple(map(Relation.parse, value["relations"])))


# Changes of live queries


@dataclass(frozen=True, slots=True)
class KeyedRow[T]:
    """A row, and the key that identifies it in later changes. `index` is its position if the query sorts."""

    key: str
    row: T
    index: int | None = None


@dataclass(frozen=True, slots=True)
class Snapshot[T]:
    """All rows."""

    cursor: str
    rows: tuple[KeyedRow[T], ...]

    def map[U](self, parse: Callable[[T], U]) -> Snapshot[U]:
        return Snapshot(self.cursor, _map_rows(self.rows, parse))


@dataclass(frozen=True, slots=True)
class Delta[T]:
    """The difference from the rows before. `removed` has the keys of removed rows."""

    cursor: str
    added: tuple[KeyedRow[T], ...]
    changed: tuple[KeyedRow[T], ...]
    removed: tuple[str, ...]

    def map[U](self, parse: Callable[[T], U]) -> Delta[U]:
        return Delta(self.cursor, _map_rows(self.added, parse), _map_rows(self.changed, parse), self.removed)


type Change[T] = Snapshot[T] | Delta[T]


def _map_rows[T, U](rows: tuple[KeyedRow[T], ...], parse: Callable[[T], U]) -> tuple[KeyedRow[U], ...]:
    return tuple(KeyedRow(item.key, parse(item.row), item.index) for item in rows)


# From JSON


def single_row(rows: Sequence[Row]) -> Row:
    if len(rows) != 1:
        raise SchemaMismatchError(f"{len(rows)} rows instead of one; generate the functions again")
    return rows[0]


def optional_row(rows: Sequence[Row]) -> Row | None:
    return single_row(rows) if rows else None


def to_float(value: Any) -> float:
    """Convert a number. JSON has null for NaN."""
    return math.nan if value is None else float(value)


def to_date(value: Any) -> date:
    return date.fromisoformat(value)


def to_time(value: Any) -> time:
    return time.fromisoformat(value)


def to_datetime(value: Any) -> datetime:
    """Convert a datetime. The name of a time zone may follow its offset, in brackets."""
    return datetime.fromisoformat(value.partition("[")[0])


def nullable[T](parse: Callable[[Any], T]) -> Callable[[Any], T | None]:
    return lambda value: None if value is None else parse(value)


def list_of[T](parse: Callable[[Any], T]) -> Callable[[Any], list[T]]:
    return lambda value: [parse(item) for item in value]


def parse_by_kind[T](value: Any, parsers: Mapping[str, Callable[[Any], T]]) -> T:
    parse = parsers.get(value["kind"])
    if parse is None:
        raise SchemaMismatchError(f"{value['kind']} instead of {' or '.join(parsers)}; generate the functions again")
    return parse(value)


# To JSON


def to_json(value: object) -> Json:
    """Convert a parameter to JSON."""
    if value is None or isinstance(value, bool | int | float | str):
        return value
    if isinstance(value, date | time):
        return value.isoformat()
    if isinstance(value, UUID):
        return str(value)
    if isinstance(value, timedelta):
        microseconds = (value.days * 86_400 + value.seconds) * 1_000_000 + value.microseconds
        sign = "-" if microseconds < 0 else ""
        return f"PT{sign}{abs(microseconds) // 1_000_000}.{abs(microseconds) % 1_000_000:06}S"
    if isinstance(value, Mapping):
        return {str(name): to_json(item) for name, item in value.items()}
    if isinstance(value, Sequence):
        return [to_json(item) for item in value]
    raise TypeError(f"can't convert {type(value).__name__} to a MemQL value")
