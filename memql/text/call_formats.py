"""Find the calls of tools and their results in a message of OpenAI, Anthropic, Gemini, LangChain or the Vercel AI SDK.

>>> read_calls({"role": "assistant", "content": [{"type": "tool_use", "id": "t1", "name": "ping", "input": {}}]})
[ToolCall(id='t1', tool='ping', arguments={}, is_read_only=None)]
"""

import json
from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any

from .attachments import read_attachment, read_fields, read_parts

OFF_RECORD_FIELD = "memql_off_record"
"""A client adds this to the payload of a call or a result that the application keeps out of memory. The event's own
`consolidate` can't say that: it is false for all of them, since they become no memories."""

_ID_FIELDS = ("tool_call_id", "call_id", "tool_use_id", "toolCallId", "id")
_ARGUMENT_FIELDS = ("arguments", "args", "input", "action", "operation", "queries", "code")
_OUTPUT_FIELDS = ("content", "output", "result", "response", "results", "outputs")
_CALL_PARTS = ("tool_use", "server_tool_use", "mcp_tool_use", "tool_call", "tool-call", "server_tool_call")
_TEXT_PARTS = ("text", "input_text", "output_text")
_FAILED_STATUSES = ("error", "failed")
_VERCEL_OUTPUTS = ("text", "json", "content", "error-text", "error-json")


@dataclass(frozen=True, slots=True)
class ToolCall:
    """`id` is empty in formats without one. `is_read_only` is None unless the message says it."""

    id: str
    tool: str
    arguments: Any
    is_read_only: bool | None = None


@dataclass(frozen=True, slots=True)
class ToolResult:
    """`output` is a text or a value of JSON. `tool` is empty in formats that don't repeat the name."""

    id: str
    tool: str
    output: Any
    is_error: bool = False


def read_calls(message: Mapping[str, Any]) -> list[ToolCall]:
    """Return the calls that a message makes, in their order."""
    fields = read_fields(message)
    extra = _as_map(fields.get("additional_kwargs"))

    # LangChain has each call once in its own form, and again in that of the model's API.
    listed = [*_list_maps(fields.get("tool_calls")), *_list_maps(fields.get("invalid_tool_calls"))]
    entries = listed or _list_call_parts(fields) or _list_maps(extra.get("tool_calls"))
    if not entries:
        entries = _list_maps([fields.get("function_call") or extra.get("function_call")])
    if not entries and _is_call_item(fields):
        entries = [fields]

    return [call for call in map(_read_call, entries) if call.tool]


def read_results(message: Mapping[str, Any]) -> list[ToolResult]:
    """Return the results that a message has, in their order."""
    fields = read_fields(message)
    if parts := _list_result_parts(fields):
        return list(map(_read_result, parts))

    kind = str(fields.get("type"))
    if fields.get("role") in ("tool", "function") or kind in ("tool", "function") or kind.endswith("_call_output"):
        # Here `id` is that of the message. LlamaIndex has the call's among the further fields.
        return [_read_result({**_as_map(fields.get("additional_kwargs")), **fields, "id": None})]

    # A tool that OpenAI runs itself has its call and its result in one item.
    is_hosted = _is_call_item(fields) and any(fields.get(name) for name in (*_OUTPUT_FIELDS, "error"))
    is_finished = kind.endswith("_search_call") and fields.get("status") in ("completed", "failed")
    return [_read_result(fields)] if is_hosted or is_finished else []


def is_off_record(message: Mapping[str, Any]) -> bool:
    """Return whether the application has kept a message out of memory."""
    fields = read_fields(message)
    extra = _as_map(fields.get("additional_kwargs"))
    return fields.get("consolidate", extra.get("consolidate")) is False or message.get(OFF_RECORD_FIELD) is True


def parse_json(value: Any) -> Any:
    """Return the object or list that a text has as JSON, or else the value as it is."""
    if not isinstance(value, str) or not value.lstrip().startswith(("{", "[")):
        return value
    try:
        return json.loads(value)
    except ValueError, RecursionError:
        return value


def _is_call_item(fields: Mapping[str, Any]) -> bool:
    """Return whether this is an item of OpenAI's Responses API, such as `function_call` or `mcp_call`."""
    return str(fields.get("type")).endswith("_call")


def _list_call_parts(fields: Mapping[str, Any]) -> list[Mapping[str, Any]]:
    entries = []
    for part in _list_maps(read_parts(fields)):
        if gemini_call := _as_map(part.get("function_call") or part.get("functionCall")):
            entries.append(gemini_call)
        elif part.get("type") in _CALL_PARTS:
            entries.append(part)
    return entries


def _list_result_parts(fields: Mapping[str, Any]) -> list[Mapping[str, Any]]:
    entries = []
    for part in _list_maps(read_parts(fields)):
        if gemini_result := _as_map(part.get("function_response") or part.get("functionResponse")):
            entries.append(gemini_result)
        elif str(part.get("type")).endswith(("tool_result", "tool-result")):
            entries.append(part)
    return entries


def _read_call(entry: Mapping[str, Any]) -> ToolCall:
    details = _as_map(entry.get("function") or entry.get("custom")) or entry
    tool = _read_name(details)
    if not tool and _is_call_item(entry):
        tool = str(entry["type"]).removesuffix("_call")

    arguments = _select(details, _ARGUMENT_FIELDS)
    hint = entry.get("read_only")
    return ToolCall(_read_id(entry), tool, parse_json(arguments or {}), hint if isinstance(hint, bool) else None)


def _read_result(entry: Mapping[str, Any]) -> ToolResult:
    output = _select(entry, _OUTPUT_FIELDS)
    is_error = entry.get("is_error") is True or entry.get("isError") is True or entry.get("status") in _FAILED_STATUSES
    if entry.get("error"):
        output = output or entry["error"]
        is_error = True

    if isinstance(output, dict) and output.keys() == {"type", "value"} and output["type"] in _VERCEL_OUTPUTS:
        is_error |= output["type"].startswith("error")
        output = output["value"]

    # MCP wraps the parts of a result, and some frameworks pass that on as JSON.
    output = parse_json(output)
    if isinstance(output, dict) and _are_parts(output.get("content")):
        is_error |= output.get("isError") is True
        output = output["content"]

    return ToolResult(_read_id(entry), _read_name(entry), _join_parts(output), is_error)


def _join_parts(output: Any) -> Any:
    """Return the text of content parts, with a mark such as `[image]` for each attachment."""
    if output is None:
        return ""
    parts = output if isinstance(output, list) else [output]
    if not _are_parts(parts):
        return output

    texts = []
    for part in parts:
        attachment = read_attachment(part)
        texts.append(f"[{attachment.kind}]" if attachment else part["text"])
    return parse_json("\n".join(texts))


def _are_parts(value: Any) -> bool:
    return isinstance(value, list) and bool(value) and all(map(_is_part, value))


def _is_part(value: Any) -> bool:
    if not isinstance(value, dict):
        return False
    if value.get("type") in _TEXT_PARTS:
        return isinstance(value.get("text"), str)

    # A listing of a folder has entries of the type "file" too.
    attachment = read_attachment(value)
    return bool(attachment and (attachment.data or attachment.removed_checksum or "image_url" in value))


def _read_id(entry: Mapping[str, Any]) -> str:
    return str(_select(entry, _ID_FIELDS) or "")


def _read_name(entry: Mapping[str, Any]) -> str:
    name = entry.get("name") or entry.get("toolName")
    return name.strip() if isinstance(name, str) else ""


def _select(entry: Mapping[str, Any], names: tuple[str, ...]) -> Any:
    return next((entry[name] for name in names if entry.get(name) is not None), None)


def _as_map(value: Any) -> Mapping[str, Any]:
    return value if isinstance(value, dict) else {}


def _list_maps(value: Any) -> list[Mapping[str, Any]]:
    return [member for member in value if isinstance(member, dict)] if isinstance(value, list) else []
