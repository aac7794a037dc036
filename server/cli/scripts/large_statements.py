"""Move the data of a statement that is too long for the server into parameters.

    UNWIND [{text: '…'}, {text: '…'}] AS row CREATE …   →   UNWIND $_0 AS row CREATE …

The limit `query_bytes` protects the server's compiler, which parameters don't pass through.
"""

from collections.abc import Iterator, Mapping
from dataclasses import fields
from itertools import count
from typing import Any

from memql.limits import QUERY_BYTES
from memql.syntax import ast
from memql.types.temporal import InvalidTimeError, parse_temporal
from memql.types.temporal.datetimes import UTC
from memql.types.temporal.parsing import parse_datetime
from memql.types.values import TIME_TYPES
from server.cli.scripts.source import Edit, SourceText

_TYPES_KEY = "$types"
_MAX_BYTES = QUERY_BYTES.maximum - 1_000
"""Leaves room for what is added to a statement later, such as the UNWIND of LOAD CSV."""

_Data = tuple[Any, Any]
"""A value as JSON, and its entry in `$types`: which of its texts are times. That is empty if none is."""


def is_too_long(text: str) -> bool:
    return _count_bytes(text) > QUERY_BYTES.maximum


def move_data_to_parameters(source: SourceText, params: Mapping[str, Any]) -> tuple[SourceText, Mapping[str, Any]]:
    """Return the statement with parameters in place of its longest literals, and all its parameters. A statement that
    is short enough stays as it is. Raise `ScriptError`."""
    if not is_too_long(source.text):
        return source, params
    literals = sorted(_find_literals(source.parse(any_length=True), False), key=lambda each: -each[0].span.length)
    names = (name for number in count() if (name := f"_{number}") not in params and f"${name}" not in source.text)
    values, types, edits, size = dict(params), dict(params.get(_TYPES_KEY) or {}), [], _count_bytes(source.text)
    for (literal, (value, value_types)), name in zip(literals, names, strict=False):
        span, reference = literal.span, f" ${name} "
        if size <= _MAX_BYTES or span.length <= len(reference):
            break
        size -= _count_bytes(source.text[span.start : span.end]) - len(reference)
        edits.append(Edit(span.start, span.end, reference))
        values[name] = value
        if value_types:
            types[name] = value_types
    source = source.edit(*edits)
    if is_too_long(source.text):
        message = f"even without its data, this statement has more than {QUERY_BYTES.maximum:,} bytes (`query_bytes`)"
        hint = "split it, or write its pattern once, after UNWIND [{…}, {…}] AS row"
        raise source.create_error("Q402", message, ast.NO_LOCATION, hint)
    return source, values | {_TYPES_KEY: types}


def _count_bytes(text: str) -> int:
    return len(text.encode(errors="replace"))


def _find_literals(tree: object, is_created: bool) -> Iterator[tuple[ast.SyntaxNode, _Data]]:
    """Yield the outermost parts of a tree that a parameter can replace. `is_created`: the tree is a part of CREATE."""
    if isinstance(tree, tuple):
        for member in tree:
            yield from _find_literals(member, is_created)
    elif isinstance(tree, ast.SyntaxNode) and (data := _read_data(tree)):
        yield tree, data
    elif isinstance(tree, ast.SyntaxNode):
        is_element = isinstance(tree, ast.NodePattern | ast.RelationPattern)
        passes_on = is_created and (is_element or isinstance(tree, ast.PathPattern))
        for part in (getattr(tree, field.name) for field in fields(tree)):
            # A pattern that is looked for needs the names of its properties before it runs.
            keeps_names = is_element and not is_created and isinstance(part, ast.MapLiteral)
            yield from _find_literals(part.entries if keeps_names else part, passes_on or isinstance(tree, ast.Create))


def _read_data(node: ast.SyntaxNode) -> _Data | None:
    """Return the value of a literal, which may contain times such as `date('2026-05-04')`; None for other nodes."""
    match node:
        case ast.Literal(value=value):
            return value, None
        case ast.Unary(operator="-", operand=ast.Literal(value=number)) if type(number) in (int, float):
            return -number, None  # type: ignore[operator]
        case ast.Call(name=name, arguments=(ast.Literal(value=str() as text),)) if name.lower() in TIME_TYPES:
            try:
                time = parse_datetime(text, UTC) if name.lower() == "datetime" else parse_temporal(name.lower(), text)
            except InvalidTimeError:
                return None  # The server reports it, with its place.
            return str(time), name.lower()
        case ast.ListLiteral(members=members):
            data = _read_entries({str(index): member for index, member in enumerate(members)})
            return data and (list(data[0].values()), data[1])
        case ast.MapLiteral(entries=entries):
            return _read_entries(dict(entries))
    return None


def _read_entries(entries: Mapping[str, ast.Expression]) -> _Data | None:
    values, types = {}, {}
    for key, entry in entries.items():
        if (data := _read_data(entry)) is None:
            return None
        values[key] = data[0]
        if data[1]:
            types[key] = data[1]
    return values, types
