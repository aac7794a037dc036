"""Check the arguments with which a language model calls a tool, and write the texts that it gets back."""

import hashlib
import json
import math
import re
from collections.abc import Iterable, Mapping, Sequence
from typing import Any

from .core.errors import (
    ConflictError,
    ForbiddenError,
    InvalidInputError,
    LimitExceededError,
    NotFoundError,
    OperationError,
)
from .messages import replace_surrogates
from .tool_definitions import NO_TYPES_NOTE, SHARED_NOTE, TYPES_NOTE, ToolDefinition, replace_synonyms, reword

ROW_CHARACTERS = 20_000
"""Length of the rows that a query returns to a model, whose prompt a whole table would overflow."""
_TYPES = {"string": str, "integer": int, "number": int | float, "boolean": bool, "array": list, "object": dict}
_ARGUMENTS = {
    "id": "item",
    "key": "item",
    "links": "sources",
    "maxTokens": "max_tokens",
    "minRelevance": "min_relevance",
}
"""The arguments of the tools, by the fields of GraphQL that they become."""
_KEY_CODES = ("BAD_KEY", "KEY_REUSED")
"""Mistakes in an idempotency key. They are the application's, and no model can mend them."""


class BadCallError(Exception):
    """A mistake of the model. The message tells it what to do."""


def _advise(names: Iterable[str]) -> str:
    return f"call it again with a JSON object of {', '.join(names) or 'nothing'}"


def parse_arguments(arguments: object, names: Iterable[str]) -> dict[str, Any]:
    """Return the arguments of a call, from a map or its JSON. Null is the same as no value."""
    hint = _advise(names)
    try:
        text = arguments if isinstance(arguments, str) else json.dumps(arguments, default=dict)
        # Python reads more than can be sent: NaN, and halves of characters.
        text = json.dumps(json.loads(text.strip() or "{}"), ensure_ascii=False, allow_nan=False)
        fields = json.loads(replace_surrogates(text))
    except ValueError, TypeError, RecursionError:
        raise BadCallError(f"the arguments are no JSON; {hint}") from None
    if not isinstance(fields, dict | None):
        raise BadCallError(f"the arguments are no object; {hint}")
    return {name: value for name, value in (fields or {}).items() if value is not None}


def read_arguments(definition: ToolDefinition, arguments: object) -> dict[str, Any]:
    """Return the checked arguments of a built-in tool, with their defaults."""
    properties = definition.properties
    values = replace_synonyms(parse_arguments(arguments, properties), definition.synonyms)
    check_arguments(values, definition.schema)
    return {name: schema.get("default") for name, schema in properties.items()} | values


def check_arguments(values: Mapping[str, Any], parameters: Mapping[str, Any]) -> None:
    """Raise `BadCallError` unless the arguments fit the JSON Schema of a built-in tool or a function."""
    properties = parameters["properties"]
    problems = [f"there is no argument `{name[:80]}`" for name in values if name not in properties]
    problems += [f"`{name}` is missing" for name in parameters["required"] if name not in values]
    problems += [
        f"`{name}` must be {_describe_values(schema)}"
        for name, schema in properties.items()
        if name in values and not _is_valid(values[name], schema)
    ]
    if problems:
        raise BadCallError(f"{', '.join(problems)}; {_advise(properties)}")


def _is_valid(value: Any, schema: Mapping[str, Any]) -> bool:
    if schema["type"] == "integer" and isinstance(value, float) and value.is_integer():  # Gemini has only floats.
        value = int(value)
    if not isinstance(value, _TYPES[schema["type"]]) or isinstance(value, bool) != (schema["type"] == "boolean"):
        return False
    if isinstance(value, list):
        return all(_is_valid(member, schema["items"]) for member in value)
    if "enum" in schema:
        return value in schema["enum"]
    if isinstance(value, int | float):
        return bool(schema.get("minimum", -math.inf) <= value <= schema.get("maximum", math.inf))
    return True


def _describe_values(schema: Mapping[str, Any]) -> str:
    if "enum" in schema:
        return f"one of {', '.join(map(str, schema['enum']))}"
    if items := schema.get("items"):
        members = f"which each is {_describe_values(items)}" if "enum" in items else f"{items['type']}s"
        return f"a JSON array of {members}"
    bounds = (f" {word} {schema[name]}" for name, word in (("minimum", "from"), ("maximum", "to")) if name in schema)
    return f"a JSON {schema['type']}{''.join(bounds)}"


def is_mistake(error: OperationError) -> bool:
    """Return whether the server has refused a call because of its arguments."""
    if error.code in _KEY_CODES:
        return False
    is_refused = isinstance(
        error, InvalidInputError | NotFoundError | ConflictError | ForbiddenError | LimitExceededError
    )
    return is_refused or error.code == "LIMIT_EXCEEDED" or "has invalid value" in str(error)


def describe_refusal(error: OperationError) -> str:
    """Return the server's problems, each with the argument that it is about."""
    lines = []
    for problem in error.problems:
        field = re.sub(r"^input\.|\[.*", "", problem.place)
        hint = "a search returns the IDs of items" if problem.code == "NOT_FOUND" else reword(problem.hint)
        lines.append((field and f"`{_ARGUMENTS.get(field, field)}`: ") + problem.message + (hint and f"; {hint}"))
    return "\n".join(lines)


def describe_own_refusal(error: OperationError) -> str:
    """Return the server's problems with a field that has `@tool`, whose messages name its arguments."""
    return "\n".join(problem.message + (problem.hint and f"; {problem.hint}") for problem in error.problems)


def describe_context(context: Mapping[str, Any]) -> str:
    """Return the text of a context, with the ID for each of its labels."""
    lines, count = context["lines"], context["omittedCount"]
    # A sum has many items, of which the model must not take one for all.
    ids = "\n".join(f"[{line['label']}] {line['id']}" for line in lines if len(line["itemIds"]) == 1)
    omitted = f"{count} less relevant hits are omitted." if count else ""
    nothing = "" if count or any(not line["label"].startswith("P") for line in lines) else "Nothing was found."
    return "\n\n".join(filter(None, [context["text"], nothing, ids, omitted, *map(reword, context["notices"])]))


def describe_rows(table: Mapping[str, Any], grant_count: int) -> dict[str, Any]:
    """Return the rows of a query that fit, with the notes on them. `grant_count` is that of the grants to the user."""
    rows: list[dict[str, Any]] = []
    size = 0
    if problems := table.get("problems"):
        raise BadCallError("\n".join(reword(problem["rendered"] or problem["message"]) for problem in problems))
    names, notes = [column["name"] for column in table["columns"]], list(map(reword, table["notices"]))
    for values in table["rows"]:
        row = dict(zip(names, values, strict=True))
        if (size := size + len(to_json(row))) > ROW_CHARACTERS:
            notes.append(f"Only {len(rows)} of {len(table['rows'])} rows fit. Count them, or return less of each.")
            break
        rows.append(row)
    return {"rows": rows, "notes": notes + [SHARED_NOTE] * bool(rows and grant_count)}


def describe_types(summary: str) -> str:
    """Return the text for the server's `typeSummary`. Don't mask it: `password: String` is no secret."""
    return f"{TYPES_NOTE}\n{summary}" if summary else NO_TYPES_NOTE


def describe_agenda(agenda: Mapping[str, Any]) -> dict[str, Any]:
    tasks = [{name: value for name, value in entry.items() if value is not None} for entry in agenda["entries"]]
    return {"tasks": tasks, "total_count": agenda["totalCount"]}


def create_call_key(place: Sequence[object], call_id: str | None, name: str, arguments: object) -> str | None:
    """Return the idempotency key of a model's call, or None if it has no ID. Models repeat their IDs, even within one
    response, so the key also has the call itself and its `place`: the conversation, the turn and the step."""
    if not call_id:
        return None
    text = json.dumps([place, call_id, name, arguments], sort_keys=True, default=str)
    return f"call-{hashlib.sha256(text.encode()).hexdigest()}"


def to_json(value: object) -> str:
    return json.dumps(value, ensure_ascii=False, separators=(",", ":"))
