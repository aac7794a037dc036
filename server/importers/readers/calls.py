"""Put the calls of tools and their results into the payloads of events, from which a tenant that reads calls derives
its items. Whatever the file's format, a payload is a message with Anthropic's content parts."""

import json
from collections.abc import Mapping, Sequence
from dataclasses import replace
from typing import Any

from memql.text.call_formats import OFF_RECORD_FIELD, ToolCall, ToolResult, parse_json, read_calls, read_results
from memql.text.excerpts import create_excerpt
from server.importers.conversations import Conversation
from server.importers.lines import EventLine, Location

VALUE_CHARACTERS = 20_000
"""What a payload keeps of the arguments of a call, and of its result."""


def add_calls[Record](
    record: Record,
    calls: Sequence[ToolCall],
    results: Sequence[ToolResult],
    *,
    has_words: bool,
    is_off_record: bool = False,
) -> Record | EventLine:
    """Return the line of a message with the form that it has where calls are read. Unless it `has_words`, its text
    only describes the calls or results."""
    if not isinstance(record, EventLine) or not (calls or results) or "payload" in record.event:
        return record

    def create_fields() -> dict[str, Any]:
        words = [{"type": "text", "text": record.event["content"]}] if has_words else []
        role = record.event.get("role") if has_words or calls else "tool"
        message = {"role": role, "content": [*words, *_create_parts(calls, results)]}
        fields = {"payload": json.dumps({**message, OFF_RECORD_FIELD: True} if is_off_record else message)}
        if has_words:
            return fields
        # An assistant's words that become no memory would put the rest of the turn off the record.
        return {**fields, "role": role, "consolidate": False, **({"content": ""} if calls else {})}

    return replace(record, call_form=create_fields)


def hide_reasoning(line: EventLine) -> EventLine:
    """Return the line of a model's reasoning with a form that has it in the payload, and so puts no call off the
    record."""
    message = {"role": "assistant", "content": [{"type": "reasoning", "text": line.event["content"]}]}
    return replace(line, call_form=lambda: {"content": "", "payload": json.dumps(message)})


def create_call_line(
    conversation: Conversation, location: Location, message: Mapping[str, Any], key: str, time: str | None
) -> EventLine | None:
    """Return a line for a message with nothing but calls or results, which is imported only where calls are read."""
    calls = read_calls(message)
    results = read_results(message)
    if not (calls or results):
        return None

    role = "assistant" if calls else "tool"
    event = {"content": "", "role": role, "externalKey": key, "consolidate": False}
    event |= {"occurredAt": time} if time else {}

    def create_fields() -> dict[str, Any]:
        return {"payload": json.dumps({"role": role, "content": _create_parts(calls, results)})}

    return EventLine(
        location,
        conversation.key,
        event,
        0,
        conversation.title,
        is_editable=True,
        call_form=create_fields,
        is_call=True,
    )


def _create_parts(calls: Sequence[ToolCall], results: Sequence[ToolResult]) -> list[dict[str, Any]]:
    parts: list[dict[str, Any]] = []
    for call in calls:
        arguments = parse_json(create_excerpt(call.arguments, VALUE_CHARACTERS))
        parts.append({"type": "tool_use", "id": call.id, "name": call.tool, "input": arguments})

    for result in results:
        output = create_excerpt(result.output, VALUE_CHARACTERS)
        part = {"type": "tool_result", "tool_use_id": result.id, "content": output, "is_error": result.is_error}
        parts.append({**part, "name": result.tool} if result.tool else part)
    return parts
