"""Prepare a failed call of a tool for the search of its lessons."""

import json
from typing import Any

_ARGUMENT_CHARACTERS = 2_000
_RESULT_CHARACTERS = 20_000


def describe_failure(arguments: Any, result: Any) -> dict[str, Any]:
    """Return the variables `arguments` and `result`, masked and shortened."""
    # The patterns of secrets take long to compile, and most programs never get here.
    from memql.text.call_formats import parse_json
    from memql.text.excerpts import create_excerpt

    def shorten(value: Any, max_characters: int) -> str:
        if isinstance(value, bytes):
            value = value.decode(errors="replace")
        elif isinstance(value, BaseException):
            value = f"{type(value).__name__}: {value}"
        elif not isinstance(value, str):
            value = json.loads(json.dumps(value, default=str, skipkeys=True))
        return create_excerpt(parse_json(value) if isinstance(value, str) else value, max_characters)

    return {
        "arguments": parse_json(shorten(arguments, _ARGUMENT_CHARACTERS)),
        "result": shorten(result, _RESULT_CHARACTERS),
    }
