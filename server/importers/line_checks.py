"""Check the lines of an import with the engine's own validation, before any is sent."""

from collections.abc import Mapping
from dataclasses import replace
from typing import Any

from engine.database.write.decide.validation import Validator
from engine.limits import Limits
from engine.model.command_parsing import parse_command
from engine.model.commands import AddTask, NameEntity, RecordEvents, Remember, SetGoal
from memql.catalog.catalog import Catalog
from memql.errors import Refusal
from server.importers.lines import EVENT_FIELDS, ITEM_TYPES, EventLine, ItemLine, Line, RefusedLine, to_line_field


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
            checks.check_key(command.stream.key, "stream")
            checks.check_key(event_input.external_key, "external_key")
            if event_input.content or event_input.payload is None:
                checks.check_text(event_input.content, "content")
            for name in ("role", "author"):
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


def _to_engine_names(data: Mapping[str, Any], names: Mapping[str, str]) -> dict[str, Any]:
    return {names[key]: value for key, value in data.items()}
