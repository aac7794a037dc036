"""Divide events into requests, and mend those that the server refuses."""

import json
import re
from collections.abc import Callable, Iterator, Mapping, Sequence
from typing import Any

from memql.text.attachments import read_attachment

from .core.errors import ConflictError, OperationError
from .messages import to_payload

BATCH_EVENTS, BATCH_BYTES = 1_000, 8_000_000
"""Events in one request, and their size: what a server with the default limits accepts."""
PAYLOAD_CHARACTERS = 2_000_000
"""The default of `limits.payload_characters`. It applies only after a refusal, since a server may accept more."""
_DATA = re.compile(r"(?:data:[^,]{0,200};base64,)?[A-Za-z0-9+/_=\r\n-]{1000,}")
_NOT_KEPT = (
    "a message is recorded without a picture, recording or file that is too large; "
    "make it smaller, or raise `limits.payload_characters`"
)
_SHORTENED = (
    "a tool's result is recorded without its middle, since it is too large; "
    "return less, or raise `limits.text_characters` and `limits.payload_characters`"
)
_KEPT_CHARACTERS, _KEPT_MEMBERS = 50_000, 200
"""Of each end of a text, and of a list. In a payload, a character can take twelve."""


def split_batches(events: Sequence[Mapping[str, Any]]) -> Iterator[list[Mapping[str, Any]]]:
    batch: list[Mapping[str, Any]] = []
    batch_size = 0
    for event in events:
        size = len(json.dumps(event))
        if batch and (len(batch) == BATCH_EVENTS or batch_size + size > BATCH_BYTES):
            yield batch
            batch, batch_size = [], 0
        batch.append(event)
        batch_size += size
    if batch:
        yield batch


def without_recorded(events: Sequence[Mapping[str, Any]], error: ConflictError) -> list[Mapping[str, Any]]:
    """Return the events without those whose keys are taken: these are the same messages in another form. Raise the
    error if it has another cause."""
    places = {problem.place.partition(".")[0] for problem in error.problems if problem.code == "EXTERNAL_KEY_TAKEN"}
    remaining = [event for index, event in enumerate(events) if f"events[{index}]" not in places]
    if len(remaining) == len(events):
        raise error
    return remaining


def without_large_data(
    events: Sequence[Mapping[str, Any]], error: OperationError, warn: Callable[[str], None]
) -> list[Mapping[str, Any]]:
    """Return the events, with those that exceed a limit less their largest data, or else less the middle of a tool's
    result. Raise the error if they have neither."""
    places = {problem.place.partition(".")[0] for problem in error.problems}
    is_whole_request = error.status == 413
    for reduce, notice in ((_without_data, _NOT_KEPT), (_shorten_result, _SHORTENED)):
        reduced = [
            reduce(event) if is_whole_request or f"events[{index}]" in places else event
            for index, event in enumerate(events)
        ]
        if reduced != list(events):
            warn(notice)
            return reduced
    raise error


def _without_data(event: Mapping[str, Any]) -> Mapping[str, Any]:
    return {**event, "payload": _reduce_payload(event["payload"])} if "payload" in event else event


def _shorten_result(event: Mapping[str, Any]) -> Mapping[str, Any]:
    """An application can't choose what its tools return, and a refusal would lose the rest of the turn too."""
    if event["role"] != "tool":
        return event
    shortened = {**event, "content": _keep_ends(event["content"])}
    if "payload" in event:
        shortened["payload"] = to_payload(_keep_ends(json.loads(event["payload"])))
    return shortened


def _keep_ends(value: Any) -> Any:
    """Return a value with only the ends of its long texts, and the first members of its long lists."""
    if isinstance(value, dict):
        return {name: _keep_ends(member) for name, member in value.items()}
    if isinstance(value, list):
        notes = [f"[{len(value) - _KEPT_MEMBERS:,} entries not kept]"] if len(value) > 2 * _KEPT_MEMBERS else []
        return [*map(_keep_ends, value[:_KEPT_MEMBERS] if notes else value), *notes]
    if not isinstance(value, str) or len(value) <= 3 * _KEPT_CHARACTERS:
        return value
    note = f"[{len(value) - 2 * _KEPT_CHARACTERS:,} characters not kept]"
    return f"{value[:_KEPT_CHARACTERS]}\n{note}\n{value[-_KEPT_CHARACTERS:]}"


def _reduce_payload(payload: str) -> str:
    """Remove the largest data, and further ones while the payload is longer than a server accepts by default."""
    message, size = json.loads(payload), len(payload)
    for data in sorted(set(_find_data(message)), key=len, reverse=True):
        message, size = _remove_data(message, data), size - len(data)
        if size < PAYLOAD_CHARACTERS:
            break
    return to_payload(message)


def _find_data(value: Any, name: str = "") -> Iterator[str]:
    if isinstance(value, dict):
        for key, member in value.items():
            yield from _find_data(member, key)
    elif isinstance(value, list):
        for member in value:
            yield from _find_data(member, name)
    elif isinstance(value, str) and name not in ("content", "text", "output", "parts") and _DATA.fullmatch(value):
        yield value


def _remove_data(value: Any, data: str) -> Any:
    """Return a value without these data. A part becomes a text, so that a model's API still accepts the message."""
    if isinstance(value, list):
        return [_remove_data(_to_placeholder(member, data), data) for member in value if member != data]
    if isinstance(value, dict):
        return {name: _remove_data(member, data) for name, member in value.items() if member != data}
    return value


def _to_placeholder(part: Any, data: str) -> Any:
    attachment = read_attachment(part)
    if attachment is None or attachment.transcript or not attachment.data or not data.endswith(attachment.data):
        return part
    if "type" not in part:
        return {"text": attachment.placeholder}
    is_item = part["type"] in ("input_image", "input_file") or (part["type"] == "input_audio" and "audio" in part)
    return {"type": "input_text" if is_item else "text", "text": attachment.placeholder}
