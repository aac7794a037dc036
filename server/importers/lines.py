"""The records that the readers of all formats yield.

A line is an event or an item to record, whatever the format of its file. `line_checks` checks lines, and
`recorder` sends them to a server.
"""

from collections.abc import Callable, Iterable, Iterator, Mapping
from dataclasses import dataclass, field, replace
from datetime import datetime, tzinfo
from typing import Any

from memql.errors import Problem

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
    "validTo": "valid_to",
    "payload": "payload",
    "consolidate": "consolidate",
}
"""The fields that a line may have for an event, and their names in the engine."""
TIME_FIELDS = ("occurredAt", "validFrom", "validTo", "dueAt", "remindAt")
"""The fields of all types of lines that contain a time."""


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
    line creates the stream, it gets the name `stream_name`. `earlier_content` is another text that this line may be
    stored with: an event with it is this line's too. `is_editable` says that the message or the name of its
    author can change between two exports: the event with its key is this line's, whatever it contains.

    `call_form` returns the fields that the event has instead in a tenant that reads calls of tools. It masks them,
    which takes time. A line that `is_call` has nothing but a call or a result. `other_form` is the event as an import
    with the other setting has recorded it."""

    location: Location
    stream: str
    event: Mapping[str, Any]
    size: int
    stream_name: str = ""
    earlier_content: str = ""
    is_editable: bool = False
    call_form: Callable[[], Mapping[str, Any]] | None = None
    is_call: bool = False
    other_form: Mapping[str, Any] | None = None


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


@dataclass(frozen=True, slots=True)
class Skipped:
    """Something in a file that is not imported on purpose. `reason` names it in the plural, such as "tool calls".
    `text` may be shown as an example, so it is left out where it could have secrets. `call` is imported in its
    place into a tenant that reads calls of tools."""

    reason: str
    count: int = 1
    location: Location | None = None
    text: str = ""
    call: EventLine | None = None


@dataclass(frozen=True, slots=True)
class Notice:
    """A sentence about how a file was read."""

    text: str


Line = EventLine | ItemLine | RefusedLine
Record = Line | Skipped | Notice
"""What the reader of a format yields."""


class RefusedInputError(Exception):
    """A file, or the record that is being read, can't be imported."""

    def __init__(self, *problems: Problem, line: int = 0) -> None:
        super().__init__(str(problems[0]))
        self.problems, self.line = problems, line

    def to_lines(self, location: Location) -> list[RefusedLine]:
        """Return the problems at `location`, or at the line of the error if it has one."""
        return [RefusedLine(replace(location, line=self.line or location.line), each) for each in self.problems]


def locate_skipped(records: Iterable[Record], location: Location) -> Iterator[Record]:
    """Yield records, and give `location` to what is skipped without a more exact one."""
    for record in records:
        yield replace(record, location=location) if isinstance(record, Skipped) and not record.location else record


def create_limit_problem(message: str, setting: str, remedy: str) -> Problem:
    """Return the problem of a file beyond a limit. `setting` has its group, such as `imports.depth`."""
    return Problem("LIMIT_EXCEEDED", f"{message} (`{setting}`)", "", f"{remedy}, or raise `{setting}`")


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
