"""Split a cell into the members of a list, as people and programs write one."""

import ast
import json
import re
from contextlib import suppress
from typing import Any

from .notation import CellError

_SEPARATORS = re.compile("[;|]")
_POSTGRES_MEMBER = r'"(?:[^"\\]|\\.)*+"|[^",{}\\]++'
_POSTGRES_ARRAY = re.compile(rf"(?s)\{{(?: *+(?:{_POSTGRES_MEMBER}) *+(?:,(?!\}})|(?=\}})))*+\}}")
_PYTHON_MEMBER = r"""'(?:[^'\\]|\\[\\'nrtxuU])*+'|"(?:[^"\\]|\\[\\"nrtxuU])*+"|None|True|False|-?[\d.]++"""
_PYTHON_MEMBERS = re.compile(rf"(?:(?:{_PYTHON_MEMBER})(?:, ?|$))++")
_PYTHON_COLLECTION = re.compile(r"(?s)\[(.*)\]|\{('.*)\}|\(('.*)\)")
"""A set or a tuple counts only if it begins with a text, since other notations have these brackets too."""


def split_list(cell: Any, *, at_commas: bool = False) -> list[Any]:
    """Return the members of a cell. Raise `CellError` if its brackets hold no list."""
    if isinstance(cell, set | frozenset):
        return sorted(cell, key=str)
    if not isinstance(cell, str):
        return list(cell) if isinstance(cell, list | tuple) else [cell]

    members = parse_brackets(cell)
    if members is not None:
        return members
    if cell.startswith("[") or (cell.startswith("{{") and "},{" in cell):
        raise CellError("is not a list", 'write it like a;b or ["a", "b"]')

    parts = cell.split(",") if at_commas else _SEPARATORS.split(cell)
    return [part.strip() for part in parts if part.strip()]


def has_separator(text: str) -> bool:
    return _SEPARATORS.search(text) is not None


def parse_brackets(text: str) -> list[Any] | None:
    """Return the members of a list of JSON or Python, or of an array of PostgreSQL. Return None for any other text."""
    if text.startswith("["):
        with suppress(ValueError, RecursionError):
            return list(json.loads(text))

    # The pattern demands commas: Python would join the texts of NumPy's `['a' 'b']`.
    if (match := _PYTHON_COLLECTION.fullmatch(text)) and _PYTHON_MEMBERS.fullmatch(text[1:-1]):
        with suppress(ValueError, SyntaxError):
            return list(ast.literal_eval(f"[{match[0][1:-1]}]"))

    if _POSTGRES_ARRAY.fullmatch(text):
        members = (member.strip() for member in re.findall(f"(?s){_POSTGRES_MEMBER}", text))
        return [_read_postgres_member(member) for member in members if member]
    return None


def _read_postgres_member(text: str) -> str | None:
    if text.startswith('"'):
        return re.sub(r"(?s)\\(.)", r"\1", text[1:-1])
    return None if text == "NULL" else text
