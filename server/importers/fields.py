"""Read the fields of objects in other programs' files. A value of the wrong type raises `RefusedInputError`."""

import re
from collections.abc import Callable, Iterable, Iterator, Mapping
from typing import Any

from memql.errors import Problem
from server.importers.lines import Location, Record, RefusedInputError, locate_skipped

Data = Mapping[str, Any]

_INVISIBLE = re.compile(r"[\x00-\x1f\x7f-\x9f\u200e\u200f\u202a-\u202e\u2066-\u2069]")


def get_text(data: Data, *names: str) -> str:
    """Return the first of these fields that is not empty, or an empty text. An id may be a number."""
    for name in names:
        value = data.get(name)
        if isinstance(value, dict | list | bool):
            raise create_type_error("text", name)
        if isinstance(value, float) and value.is_integer():
            return str(int(value))  # pandas writes 2.0 in a column with missing values.
        if value is not None and value != "":
            return str(value)
    return ""


def require_text(data: Data, name: str) -> str:
    if text := get_text(data, name):
        return text
    raise RefusedInputError(Problem("MISSING", "this field is required", name))


def get_list(data: Data, name: str) -> list[Any]:
    value = data.get(name) or []
    if not isinstance(value, list):
        raise create_type_error("a list", name)
    return value


def get_object(data: Data, name: str) -> Data:
    return to_object(data.get(name) or {}, name)


def get_objects(data: Data, name: str) -> list[Data]:
    return [to_object(value, name) for value in get_list(data, name)]


def to_object(value: object, place: str = "") -> Data:
    if not isinstance(value, dict):
        raise create_type_error("an object", place)
    return value


def create_type_error(expected: str, place: str) -> RefusedInputError:
    hint = "correct it in the file, and import that again"
    return RefusedInputError(Problem("INVALID_TYPE", f"{expected} is expected", place, hint))


def convert_each(
    values: Iterable[object], parent: Location, noun: str, convert: Callable[[Data, Location], Iterable[Record]]
) -> Iterator[Record]:
    """Yield the records that `convert` makes of each object of a list, or why one is refused. Its place is `noun` and
    its number."""
    for number, value in enumerate(values, 1):
        location = Location(parent.file, parent.line, part=", ".join(filter(None, (parent.part, f"{noun} {number}"))))
        try:
            yield from locate_skipped(convert(to_object(value), location), location)
        except RefusedInputError as error:
            yield from error.to_lines(location)


def clean_name(text: str) -> str:
    """Return a name or a title in one line, without control characters and marks of the writing direction."""
    return _INVISIBLE.sub("", " ".join(text.split())).strip()
