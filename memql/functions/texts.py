"""Functions of strings, and the operators that search in them."""

import math
from collections.abc import Callable
from functools import lru_cache
from typing import Any

import re2

from memql.functions.function import (
    Function,
    UndefinedResultError,
    check_result_length,
    describe_value,
    null_on_error,
    raise_type_error,
    require_string,
)
from memql.functions.times import is_temporal
from memql.limits import PATTERN_LENGTH, PATTERN_STEPS
from memql.types.comparison import as_text
from memql.types.expression_types import STRING, list_of
from memql.types.graph_values import Datum
from memql.types.temporal import from_python

_PATTERN_OPTIONS = re2.Options()
_PATTERN_OPTIONS.max_mem = 1_048_576  # Bytes per pattern; re2 caches 128 of them.
_PATTERN_OPTIONS.never_capture = True
_PATTERN_OPTIONS.log_errors = False


def _require_count(name: str, value: Datum) -> int:
    if isinstance(value, bool) or not isinstance(value, int):
        raise_type_error(name, "an integer", value)
    if value < 0:
        raise UndefinedResultError("Q213", f"`{name}` takes no negative number, not {value}")
    return value


def _string_test(name: str, test: Callable[[str, str], bool]) -> Callable[[Datum, Datum], bool | None]:
    """Make a test of two strings return null if one of the values is neither a string nor a time."""

    def run(left: Datum, right: Datum) -> bool | None:
        left, right = as_text(left), as_text(right)
        return test(left, right) if isinstance(left, str) and isinstance(right, str) else None

    return run


def matches_pattern(text: Datum, pattern: Datum) -> bool | None:
    """Return whether the whole text matches a regular expression in the syntax of RE2, in linear time."""
    if not isinstance(text := as_text(text), str) or not isinstance(pattern, str):
        return None
    compiled_pattern = _compile_pattern(pattern)
    if len(text) * compiled_pattern.programsize > PATTERN_STEPS.maximum:
        message = f"this pattern could take too long on a string of this length (`{PATTERN_STEPS.name}`)"
        raise UndefinedResultError("Q403", message, "repeat less often, or use CONTAINS")
    return compiled_pattern.fullmatch(text.encode()) is not None


@lru_cache(maxsize=128)
def _compile_pattern(pattern: str) -> Any:
    if len(pattern) > PATTERN_LENGTH.maximum:
        message = f"this pattern is longer than {PATTERN_LENGTH.maximum:,} characters (`{PATTERN_LENGTH.name}`)"
        raise UndefinedResultError("Q403", message, "shorten it, or use CONTAINS")
    try:
        return re2.compile(pattern.encode(), _PATTERN_OPTIONS)
    except re2.error:
        message = f"{describe_value(pattern)} is not a valid regular expression"
        hint = "write it in the syntax of RE2, such as '.*tea.*'; it has no look-around and no backreferences"
        raise UndefinedResultError("Q213", message, hint) from None


def to_string(value: Datum) -> str:
    match value:
        case bool():
            return "true" if value else "false"
        case str():
            return value
        case float() if math.isnan(value):
            return "NaN"
        case float() if math.isinf(value):
            return "Infinity" if value > 0 else "-Infinity"
        case int() | float():
            return str(value)
    if is_temporal(value):
        return str(from_python(value))
    return raise_type_error("toString", "a number, a string, a boolean, a date, a time or a duration", value)


def to_boolean(value: Datum) -> bool | None:
    match value:
        case bool():
            return value
        case int():
            return value != 0
        case str():
            return {"true": True, "false": False}.get(value.strip().lower())
    return raise_type_error("toBoolean", "a string, an integer or a boolean", value)


def _substring(text: Datum, start: Datum, length: Datum = None) -> str:
    start_index = _require_count("substring", start)
    rest = require_string("substring", text)[start_index:]
    return rest if length is None else rest[: _require_count("substring", length)]


def _split(text: Datum, separator: Datum) -> list[str]:
    string, separator_string = require_string("split", text), require_string("split", separator)
    return string.split(separator_string) if separator_string else list(string)


def _join(members: Datum, separator: Datum) -> str:
    if not isinstance(members, list):
        raise_type_error("join", "a list", members)
    texts = [to_string(member) for member in members if member is not None]
    separator_string = require_string("join", separator)
    check_result_length(sum(map(len, texts)) + len(separator_string) * len(texts))
    return separator_string.join(texts)


def _right(text: Datum, count: Datum) -> str:
    length = _require_count("right", count)
    return require_string("right", text)[-length:] if length else ""


def _reverse(value: Datum) -> Datum:
    return value[::-1] if isinstance(value, str | list) else raise_type_error("reverse", "a string or a list", value)


def _replace(text: Datum, old: Datum, new: Datum) -> str:
    string, search, replacement = (require_string("replace", value) for value in (text, old, new))
    if not search:
        return string
    check_result_length(len(string) + string.count(search) * (len(replacement) - len(search)))
    return string.replace(search, replacement)


def _string_function(name: str, operation: Callable[[str], str], doc: str) -> Function:
    return Function(name, ("string",), "string", doc, lambda value: operation(require_string(name, value)))


def _trim_function(name: str, strip: Callable[[str, str | None], str], ends: str) -> Function:
    def trim(value: Datum, characters: Datum = None) -> str:
        return strip(require_string(name, value), None if characters is None else require_string(name, characters))

    doc = f"the string without {ends} white space, or without these characters"
    return Function(name, ("string", "string"), "string", doc, trim, optional_count=1)


OPERATORS = (
    Function("STARTS WITH", ("any", "any"), "boolean", "whether the first string starts with the second",
             _string_test("STARTS WITH", str.startswith)),
    Function("ENDS WITH", ("any", "any"), "boolean", "whether the first string ends with the second",
             _string_test("ENDS WITH", str.endswith)),
    Function("CONTAINS", ("any", "any"), "boolean", "whether the first string contains the second",
             _string_test("CONTAINS", lambda left, right: right in left)),
    Function("=~", ("any", "string"), "boolean", "whether the whole string matches a regular expression (RE2)",
             matches_pattern),
)  # fmt: skip

FUNCTIONS = (
    _string_function("toLower", str.lower, "the string in lower case"),
    _string_function("toUpper", str.upper, "the string in upper case"),
    _trim_function("trim", str.strip, "leading and trailing"),
    _trim_function("btrim", str.strip, "leading and trailing"),
    _trim_function("ltrim", str.lstrip, "leading"),
    _trim_function("rtrim", str.rstrip, "trailing"),
    Function("substring", ("string", "integer", "integer"), "string",
             "the substring from an index, counted from 0, with at most the length of the third argument", _substring,
             optional_count=1),
    Function("split", ("string", "string"), lambda arguments: list_of(STRING.as_non_null()),
             "the parts of the string between the separators", _split),
    Function("join", ("list", "string"), "string", "the members as one string, with the separator between them",
             _join),
    Function("replace", ("string", "string", "string"), "string",
             "the first string, with every occurrence of the second replaced by the third", _replace),
    Function("left", ("string", "integer"), "string", "the first characters of the string",
             lambda text, count: require_string("left", text)[: _require_count("left", count)]),
    Function("right", ("string", "integer"), "string", "the last characters of the string", _right),
    Function("reverse", ("string|list",), lambda arguments: arguments[0], "the string or list in reverse order",
             _reverse),
    Function("toString", ("number|string|boolean|temporal|duration",), "string", "the value as a string", to_string),
    Function("toBoolean", ("string|boolean|integer",), "boolean", "the value as a boolean; null if it is not one",
             to_boolean),
    null_on_error("toStringOrNull", "string", to_string),
    null_on_error("toBooleanOrNull", "boolean", to_boolean),
)  # fmt: skip
