"""Read MemQL's own lines: events, entities, memories, goals and tasks, each an object with the fields of the API."""

import re
from collections import Counter
from collections.abc import Iterator, Mapping
from dataclasses import replace
from hashlib import blake2b
from typing import Any, BinaryIO

import orjson

from memql.errors import Problem, suggest_name
from memql.types.values import parse_instant
from server.config.import_limits import ImportLimits
from server.importers.json_objects import ObjectLine, read_objects
from server.importers.lines import (
    EVENT_FIELDS,
    ITEM_TYPES,
    TIME_FIELDS,
    EventLine,
    ItemLine,
    Line,
    Location,
    RefusedLine,
)

FIELD_ALIASES: Mapping[str, str] = {
    "text": "content", "message": "content", "body": "content", "speaker": "author", "user": "author", "from": "author",
    "time": "occurredAt", "timestamp": "occurredAt", "date": "occurredAt", "createdat": "occurredAt",
    "occurredat": "occurredAt", "id": "externalKey", "key": "externalKey", "externalkey": "externalKey",
    "replyto": "replyTo", "session": "stream", "thread": "stream", "conversation": "stream", "type": "category",
}  # fmt: skip
"""Names that other programs use for a field, in lower case and without underscores. In JSON they are only suggested."""
_KEY_CHARACTERS = 200
"""Longest external key that is made from the text of an item."""
_CONTROL_CHARACTER = re.compile(r"[\x00-\x1f\x7f]")


def read_jsonl(file: BinaryIO, name: str, stream: str) -> Iterator[Line]:
    """Yield the lines of a file. `stream` is the stream of the events that name none."""
    key_counts = Counter[bytes]()
    for line in read_objects(file, name, max_depth=ImportLimits().depth):
        yield line if isinstance(line, RefusedLine) else read_line(line, stream, key_counts)


def read_line(line: ObjectLine, stream: str, key_counts: Counter[bytes]) -> Line:
    """Convert an object to a line. `key_counts` has the events of its file so far, to tell identical ones apart."""
    location, data = line.location, line.data
    if type_ := next((name for name in ITEM_TYPES if name in data), None):
        return read_item(type_, data, location)
    if problem := _check_fields(data, EVENT_FIELDS):
        return RefusedLine(location, problem)
    stream_name = data.pop("stream", None) or stream
    if not stream_name:
        hint = "add `stream` to the line, or give a stream for all lines with --stream"
        return RefusedLine(location, Problem("NO_STREAM", "the line names no stream", "stream", hint))
    if not isinstance(stream_name, str):
        return RefusedLine(location, Problem("INVALID_TYPE", "text is expected", "stream"))
    event = {key: value for key, value in data.items() if value is not None}
    if "externalKey" not in event:
        event["externalKey"] = _create_key(stream_name, event, key_counts)
    return EventLine(location, stream_name, event, line.size)


def read_item(type_: str, data: dict[str, Any], location: Location) -> Line:
    """Convert an object such as `{"memory": {"text": …}}` to a line."""
    item, fields, text_field = data[type_], ITEM_TYPES[type_].fields, ITEM_TYPES[type_].text_field
    if len(data) > 1:
        return RefusedLine(location, Problem("TWO_IN_ONE", "an item needs a line of its own", type_))
    if not isinstance(item, dict):
        hint = f'such as {{"{text_field}": "…"}}'
        return RefusedLine(location, Problem("NO_OBJECT", "an object is expected", type_, hint))
    if problem := _check_fields(item, fields):
        return RefusedLine(location, replace(problem, place=f"{type_}.{problem.place}"))
    item = {key: value for key, value in item.items() if value is not None}
    if isinstance(priority := item.get("priority"), float) and priority.is_integer():
        item["priority"] = int(priority)  # pandas writes 2.0 in a column with missing values.
    if "externalKey" in item:
        return ItemLine(location, type_, item)
    key = _create_item_key(type_, str(item.get(text_field, "")))
    return ItemLine(location, type_, {"externalKey": key, **item}, f"{key[:100]}#{_digest_item(item)}")


def _check_fields(data: Mapping[str, Any], fields: Mapping[str, str]) -> Problem | None:
    name = next((name for name in data if name not in fields), None)
    if name is None:
        return None
    known_name = FIELD_ALIASES.get(name.lower().replace("_", ""), "")
    hint = f"did you mean `{known_name}`?" if known_name in fields else suggest_name(name, fields)
    hint = hint or f"the fields are {', '.join(fields)}; put other data into `metadata`"
    return Problem("UNKNOWN_FIELD", "there is no such field", name[:80], hint)


def _create_item_key(type_: str, text: str) -> str:
    """Create an external key from the text of an item. Of a long text it contains the beginning and a digest."""
    key = f"{type_}:{text}".casefold()
    if len(key) > _KEY_CHARACTERS:
        key = f"{key[:100]}…{blake2b(key.encode(), digest_size=12).hexdigest()}"
    return _CONTROL_CHARACTER.sub(" ", key)  # A key is a name, which has a single line.


def _digest_item(item: Mapping[str, Any]) -> str:
    """Return a digest of the values of an item, which doesn't depend on their order or on how a time is spelled."""
    values = {name: value for name, value in item.items() if name != "owner" and value not in ([], {})}
    for name in TIME_FIELDS:
        if isinstance(text := values.get(name), str) and isinstance(moment := parse_instant(text), int):
            values[name] = moment
    return blake2b(orjson.dumps(values, option=orjson.OPT_SORT_KEYS), digest_size=12).hexdigest()


def _create_key(stream: str, event: Mapping[str, Any], key_counts: Counter[bytes]) -> str:
    """Create an external key for an event without one, so that importing a file again records nothing. The key is a
    digest of the line, and a number if the file has the same line several times."""
    content = orjson.dumps([stream, event], option=orjson.OPT_SORT_KEYS)
    digest = blake2b(content, digest_size=12).digest()
    key_counts[digest] += 1
    return f"import:{digest.hex()}" + (f":{key_counts[digest]}" if key_counts[digest] > 1 else "")
