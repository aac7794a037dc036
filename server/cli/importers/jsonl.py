"""Read JSONL files to import: events, entities, memories, goals, tasks, and the errors in other lines.

Each line is an object, and no more than one line is held in memory. `recorder` sends the lines to a server.
"""

import re
from collections import Counter
from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field, replace
from datetime import datetime, tzinfo
from hashlib import blake2b
from typing import Any, BinaryIO, TypeAlias

import orjson

from engine.limits import Limits
from engine.model.command_parsing import parse_command
from engine.model.commands import AddTask, NameEntity, RecordEvents, Remember, SetGoal
from engine.write.decide.validation import Validator
from memql.catalog.catalog import Catalog
from memql.errors import Problem, Refusal, suggest_name
from memql.types.values import parse_instant
from server.json_errors import find_json_problem
from server.text_files import open_as_utf8

LINE_BYTES = 16_777_216
"""Maximum length of a line: as much as a request may have by default."""

EVENT_FIELDS: Mapping[str, str] = {
    "stream": "stream",
    "content": "content",
    "role": "role",
    "author": "author",
    "occurredAt": "occurred_at",
    "externalKey": "external_key",
    "importance": "importance",
    "metadata": "metadata",
    "replyTo": "reply_to",
}
"""The fields that a line may have for an event, and their names in the engine."""
FIELD_ALIASES: Mapping[str, str] = {
    "text": "content", "message": "content", "body": "content", "speaker": "author", "user": "author", "from": "author",
    "time": "occurredAt", "timestamp": "occurredAt", "date": "occurredAt", "createdat": "occurredAt",
    "occurredat": "occurredAt", "id": "externalKey", "key": "externalKey", "externalkey": "externalKey",
    "replyto": "replyTo", "session": "stream", "thread": "stream", "conversation": "stream", "type": "category",
}  # fmt: skip
"""Names that other programs use for a field, in lower case and without underscores. They are only suggested."""
TIME_FIELDS = ("occurredAt", "validFrom", "validTo", "dueAt", "remindAt")
"""The fields of all types of lines that contain a time."""

_KEY_CHARACTERS = 200
"""Longest external key that is made from the text of an item."""
_CONTROL_CHARACTER = re.compile(r"[\x00-\x1f\x7f]")


@dataclass(frozen=True, slots=True)
class ItemType:
    """A type of item that a line can create: its kind, its command and mutation, and the name of the field with its
    text. `fields` are those that the line may have, with their names in the engine."""

    kind: str
    command: str
    mutation: str
    text_field: str
    fields: Mapping[str, str]


_GOAL_FIELDS: Mapping[str, str] = {
    "title": "title",
    "description": "description",
    "status": "status",
    "priority": "priority",
    "progress": "progress",
    "dueAt": "due_at",
    "remindAt": "remind_at",
    "partOf": "part_of",
    "externalKey": "external_key",
    "metadata": "metadata",
}
ITEM_TYPES: Mapping[str, ItemType] = {
    "entity": ItemType(
        "Entity", "NameEntity", "rememberEntity", "name",
        {"name": "name", "category": "category", "aliases": "aliases", "externalKey": "external_key",
         "metadata": "metadata"},
    ),
    "memory": ItemType(
        "Memory", "Remember", "remember", "text",
        {"text": "text", "author": "author", "category": "category", "tags": "tags", "importance": "importance",
         "confidence": "confidence", "validFrom": "valid_from", "validTo": "valid_to", "owner": "owner",
         "externalKey": "external_key", "metadata": "metadata"},
    ),
    "goal": ItemType("Goal", "SetGoal", "rememberGoal", "title", _GOAL_FIELDS),
    "task": ItemType(
        "Task", "AddTask", "rememberTask", "title",
        {**_GOAL_FIELDS, "assignee": "assignee", "result": "result", "dependsOn": "depends_on"},
    ),
}  # fmt: skip
"""The types by the only field of their lines, such as `{"goal": {"title": …}}`."""


@dataclass(frozen=True, slots=True)
class Location:
    """A place in a file, in the notation of compilers and editors."""

    file: str
    line: int = 0
    column: int = 0
    part: str = ""
    """A place in the structure of the file, for files without meaningful line numbers."""

    def __str__(self) -> str:
        numbers = [str(number) for number in (self.line, self.column) if number]
        return ":".join([self.file, *numbers]) + (f": {self.part}" if self.part else "")


@dataclass(frozen=True, slots=True)
class EventLine:
    """An event to record in the stream with the ID or key `stream`. `size` is its approximate size in bytes. If the
    line creates the stream, it gets the name `stream_name`. `earlier_content` is what release 0.1.0 recorded for this
    line, if that differs: an event with it is this line's too."""

    location: Location
    stream: str
    event: Mapping[str, Any]
    size: int
    stream_name: str = ""
    earlier_content: str = ""


@dataclass(frozen=True, slots=True)
class ItemLine:
    """An item to create. `type` is a key of `ITEM_TYPES`.

    If the line gives no external key, `item` has one that is made from its text, and `distinct_key` is the one to use
    if a different item has that. `local_times` are the times that name no time zone, as they are written.
    """

    location: Location
    type: str
    item: Mapping[str, Any]
    distinct_key: str = ""
    local_times: Mapping[str, str] = field(default_factory=dict)


@dataclass(frozen=True, slots=True)
class RefusedLine:
    """A line that can't be recorded, and why. `problem.place` is the field in the line."""

    location: Location
    problem: Problem


Line: TypeAlias = EventLine | ItemLine | RefusedLine


@dataclass(frozen=True, slots=True)
class ObjectLine:
    """A line with an object, and its size in bytes."""

    location: Location
    data: dict[str, Any]
    size: int


def read_objects(file: BinaryIO, name: str, max_bytes: int = LINE_BYTES) -> Iterator[ObjectLine | RefusedLine]:
    """Yield the lines of a file that are not empty. Each is an object, or is refused."""
    number, text = 0, open_as_utf8(file)
    while line := text.readline(max_bytes + 1):
        number += 1
        location = Location(name, number)
        if len(line) > max_bytes:
            while line and not line.endswith(b"\n"):
                line = text.readline(max_bytes)
            problem = Problem(
                "LINE_TOO_LONG", f"a line has {max_bytes:,} bytes at most", "", "split it, or shorten its texts"
            )
            yield RefusedLine(location, problem)
            continue
        line = line.removeprefix(b"\xef\xbb\xbf").strip()  # Files that were joined have a byte order mark each.
        if line:
            yield _parse_object(line, location)


def _parse_object(line: bytes, location: Location) -> ObjectLine | RefusedLine:
    try:
        data = orjson.loads(line)
    except orjson.JSONDecodeError as error:
        json_problem = find_json_problem(line, error)
        hint = json_problem.hint or "write one object per line"
        error_location = Location(location.file, location.line, json_problem.column)
        return RefusedLine(error_location, Problem("INVALID_JSON", json_problem.message, "", hint))
    if not isinstance(data, dict):
        return RefusedLine(location, Problem("NO_OBJECT", "an object is expected", "", 'such as {"content": "…"}'))
    return ObjectLine(location, data, len(line))


def read_jsonl(file: BinaryIO, name: str, stream: str) -> Iterator[Line]:
    """Yield the lines of a file. `stream` is the stream of the events that name none."""
    key_counts = Counter[bytes]()
    for line in read_objects(file, name):
        yield line if isinstance(line, RefusedLine) else _read_line(line, stream, key_counts)


def _read_line(line: ObjectLine, stream: str, key_counts: Counter[bytes]) -> Line:
    location, data = line.location, line.data
    try:
        orjson.dumps([[[[[data]]]]])  # as deep as in a request
    except orjson.JSONEncodeError:
        return RefusedLine(location, Problem("INVALID_VALUE", "its values are nested too deeply", "", "flatten them"))
    if type_ := next((name for name in ITEM_TYPES if name in data), None):
        return _read_item(type_, data, location)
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


def _read_item(type_: str, data: dict[str, Any], location: Location) -> Line:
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


def check_line(line: Line, limits: Limits) -> Line:
    """Check a line as the engine would: its structure and each of its values. Return the line, or the first problem."""
    match line:
        case EventLine(location, stream, event):
            command = parse_command(
                "RecordEvents", {"stream": stream, "events": [_to_engine_names(event, EVENT_FIELDS)]}
            )
        case ItemLine(location, type_, item):
            command = parse_command(ITEM_TYPES[type_].command, _to_engine_names(item, ITEM_TYPES[type_].fields))
        case _:
            return line
    checks = Validator(Catalog(), limits)
    match command:
        case RecordEvents(events=[event_input]):
            checks.check_name(command.stream.key, "stream")
            checks.check_text(event_input.content, "content")
            for name in ("role", "author", "external_key"):
                checks.check_name(getattr(event_input, name), name)
            checks.check_fraction(event_input.importance, "importance")
        case Remember():
            checks.check_text(command.text, "text")
        case NameEntity():
            checks.check_text(command.name, "name")
            for index, alias in enumerate(command.aliases or ()):
                checks.check_name(alias, f"aliases[{index}]")
        case SetGoal() | AddTask():
            checks.check_text(command.title, "title")
    refusal = command if isinstance(command, Refusal) else checks.refusal()
    if not refusal:
        return line
    problem = refusal.problems[0]
    if "has no time zone" in problem.message:
        problem = replace(problem, hint="or give the zone of all such times with --time-zone")
    prefix = f"{line.type}." if isinstance(line, ItemLine) else ""
    return RefusedLine(location, replace(problem, place=prefix + to_line_field(problem.place)))


def add_time_zone(line: Line, zone: tzinfo) -> Line:
    """Return a line with the offset of `zone` added to each time that names no time zone. A date alone is the start of
    that day there."""
    if isinstance(line, RefusedLine):
        return line
    values = line.event if isinstance(line, EventLine) else line.item
    local_times = {name: values[name] for name in TIME_FIELDS if _is_local_time(values.get(name))}
    times = {name: datetime.fromisoformat(text).replace(tzinfo=zone).isoformat() for name, text in local_times.items()}
    if isinstance(line, EventLine):
        return replace(line, event={**values, **times})
    return replace(line, item={**values, **times}, local_times=local_times)


def _is_local_time(value: object) -> bool:
    try:
        return isinstance(value, str) and datetime.fromisoformat(value).tzinfo is None
    except ValueError:
        return False  # It is refused later, with its place.


def to_line_field(place: str) -> str:
    """Convert a place in a command to the field of the line: `events[3].occurred_at` becomes `occurredAt`."""
    inner = place.partition("].")[2] if place.startswith("events[") else place
    head, dot, rest = inner.partition(".")
    first, *words = head.split("_")
    return first + "".join(map(str.capitalize, words)) + dot + rest


def _to_engine_names(data: Mapping[str, Any], names: Mapping[str, str]) -> dict[str, Any]:
    return {names[key]: value for key, value in data.items()}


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
