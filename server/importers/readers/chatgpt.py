"""Read ChatGPT's data export: each conversation is a stream, and each message of its current branch an event.

An export is `conversations.json`, or several numbered files, in a .zip or extracted from it. Each file is one list,
often of hundreds of megabytes, so it is read one conversation at a time. Regenerated messages give a conversation
branches; the one that ends at `current_node` is what the user sees, and it is the one imported. A message that can't be
read is reported, and the others are imported.
"""

from collections.abc import Iterator, Mapping
from dataclasses import replace
from datetime import UTC, datetime, tzinfo
from typing import Any, BinaryIO

from memql.errors import Problem
from memql.text.call_formats import ToolCall, ToolResult, parse_json
from server.config.import_limits import ImportLimits
from server.importers.conversations import MAX_TITLE_CHARACTERS
from server.importers.json_objects import read_elements
from server.importers.lines import EventLine, Location, Record, RefusedLine, Skipped
from server.importers.readers.calls import add_calls, hide_reasoning
from server.importers.readers.chatgpt_text import (
    MalformedMessageError,
    join_parts,
    remove_control_characters,
    remove_markers,
    replace_surrogates,
)
from server.importers.times import parse_timestamp


def read_chatgpt(file: BinaryIO, name: str, zone: tzinfo = UTC, limits: ImportLimits | None = None) -> Iterator[Record]:
    """Yield the messages of a file of an export, conversation by conversation, with their times in `zone`."""
    # One damaged byte should not cost a whole conversation.
    for number, element in enumerate(read_elements(file, limits or ImportLimits(), errors="replace"), 1):
        conversation = element if isinstance(element, Problem) else element.value
        location = Location(name, part=f"conversation {number}")
        if isinstance(conversation, Problem):
            yield RefusedLine(location, conversation)
        elif not isinstance(conversation, dict) or not isinstance(conversation.get("mapping"), dict):
            hint = "a JSONL file has one object per line, without a list around them"
            yield RefusedLine(
                location, Problem("NO_CONVERSATION", "this is not a ChatGPT conversation", "mapping", hint)
            )
        else:
            yield from _read_conversation(conversation, location, zone)


def _read_conversation(conversation: Mapping[str, Any], location: Location, zone: tzinfo) -> Iterator[Record]:
    id_ = replace_surrogates(str(conversation.get("conversation_id") or conversation.get("id") or ""))
    title = " ".join(remove_control_characters(replace_surrogates(str(conversation.get("title") or ""))).split())
    location = Location(location.file, part=f"{location.part} “{title[:40]}”" if title else location.part)
    if not id_:
        yield RefusedLine(location, Problem("NO_ID", "this conversation has no id", "conversation_id"))
        return
    sent_at = _read_time(conversation.get("create_time"), zone)
    branch = _current_branch(conversation["mapping"], conversation.get("current_node"))
    other_ids = conversation["mapping"].keys() - {node_id for node_id, _ in branch}
    if count := sum(bool(_get_message(conversation["mapping"][node_id])) for node_id in other_ids):
        yield Skipped("messages of other branches", count, location)
    has_calls = any(not isinstance(message, Problem) and _find_tool(message) for _, message in branch)
    call_id = ""
    for node_id, message in branch:
        key = replace_surrogates(str(node_id if isinstance(message, Problem) else message.get("id") or node_id))
        message_location = Location(location.file, part=f"{location.part}, message {key[:80]}")
        if isinstance(message, Problem):
            yield RefusedLine(message_location, message)
            continue
        sent_at = _read_time(message.get("create_time"), zone) or sent_at
        try:
            line = _to_event(message, key, sent_at, id_, message_location)
        except MalformedMessageError as error:
            hint = "correct it in the file, and import that again"
            yield RefusedLine(message_location, Problem("INVALID_TYPE", str(error), error.place, hint))
            continue

        call_id = key if _find_tool(message) else call_id
        line = _add_call(line, message, call_id) if line and has_calls else line
        yield (
            replace(line, stream_name=title[:MAX_TITLE_CHARACTERS] or id_)
            if line
            else Skipped("hidden or empty messages", location=message_location)
        )


def _current_branch(nodes: Mapping[str, Any], last_id: object) -> list[tuple[str, Mapping[str, Any] | Problem]]:
    """Return the messages from the root to the current node of a conversation, or why one can't be read, each with the
    id of its node."""
    parents = {child: key for key, node in nodes.items() for child in _get_children(node)}
    node_id = last_id if isinstance(last_id, str) and last_id in nodes else _find_latest_leaf(nodes)
    messages: list[tuple[str, Mapping[str, Any] | Problem]] = []
    visited: set[str] = set()
    while node_id is not None and node_id not in visited:
        visited.add(node_id)
        node = nodes.get(node_id)
        message, parent = (node.get("message"), node.get("parent")) if isinstance(node, dict) else (node, None)
        if isinstance(message, dict):
            messages.append((node_id, message))
        elif message is not None:
            messages.append((node_id, Problem("NO_OBJECT", "an object is expected", "message")))
        elif node_id not in nodes and any(_get_message(nodes[key]) for key in nodes.keys() - visited):
            hint = "" if node_id in parents else "the messages before it can't be found, and are not imported"
            messages.append((node_id, Problem("NOT_FOUND", "this message is not in the file", "", hint)))
        # The links in both directions say the same, so one of them may be damaged.
        if isinstance(parent, str) and parent and (parent in nodes or node_id not in parents):
            node_id = parent
        else:
            node_id = parents.get(node_id)
    return messages[::-1]


def _find_latest_leaf(nodes: Mapping[str, Any]) -> str | None:
    """Return the last node of the branch with the latest message."""

    def get_seconds(key: str) -> float:
        moment = _read_time(_get_message(nodes[key]).get("create_time"), UTC)
        return moment.timestamp() if moment else 0

    leaves = [key for key, node in nodes.items() if isinstance(node, dict) and not _get_children(node)]
    return max(leaves, key=get_seconds, default=None)


def _get_children(node: object) -> list[str]:
    children = node.get("children") if isinstance(node, dict) else None
    return [child for child in children if isinstance(child, str)] if isinstance(children, list) else []


def _get_message(node: object) -> Mapping[str, Any]:
    return _get_object(node, "message") if isinstance(node, dict) else {}


def _get_object(data: Mapping[str, Any], name: str) -> Mapping[str, Any]:
    value = data.get(name)
    return value if isinstance(value, dict) else {}


def _read_time(value: object, zone: tzinfo) -> datetime | None:
    moment = parse_timestamp(value, zone)
    return moment and (moment if moment.tzinfo else moment.replace(tzinfo=zone))


def _is_spoken(message: Mapping[str, Any], role: str) -> bool:
    """Return whether the user said a message or was told it, unlike reasoning, tool calls and their results."""
    return (
        role not in ("tool", "system")
        and message.get("recipient") in (None, "", "all")
        and message.get("channel") != "analysis"
        and _get_object(message, "content").get("content_type") not in ("thoughts", "reasoning_recap")
    )


def _find_tool(message: Mapping[str, Any]) -> str:
    """Return the name of the tool that a message calls, or ""."""
    recipient = message.get("recipient")
    is_call = _get_object(message, "author").get("role") == "assistant" and recipient not in (None, "", "all")
    return str(recipient) if is_call else ""


def _add_call(line: EventLine, message: Mapping[str, Any], call_id: str) -> EventLine:
    """Return a line with its call or result. The export has no IDs for these: a result answers the last call."""
    text = line.event["content"]
    if tool := _find_tool(message):
        arguments = value if isinstance(value := parse_json(text), dict) else {"input": text}
        return add_calls(line, [ToolCall(call_id, tool, arguments)], [], has_words=False)

    if line.event["role"] == "tool" and call_id:
        is_error = _get_object(message, "content").get("content_type") == "system_error"
        status = str(_get_object(_get_object(message, "metadata"), "aggregate_result").get("status"))
        result = ToolResult(call_id, "", parse_json(text), is_error or status.startswith("failed"))
        return add_calls(line, [], [result], has_words=False)
    return hide_reasoning(line) if line.event["role"] == "assistant" and not _is_spoken(message, "assistant") else line


def _to_event(
    message: Mapping[str, Any], key: str, sent_at: datetime | None, stream: str, location: Location
) -> EventLine | None:
    """Convert a message to an event. Return None if it has no text or was hidden from the user."""
    metadata, author = _get_object(message, "metadata"), _get_object(message, "author")
    if metadata.get("is_visually_hidden_from_conversation"):
        return None
    role = replace_surrogates(str(author.get("role") or "user"))
    marked_text = join_parts(message.get("content"), metadata)
    text = remove_markers(marked_text, role)
    if not text:
        return None
    if message.get("create_time") and not _read_time(message["create_time"], UTC):
        raise MalformedMessageError("create_time", "a time in seconds since 1970")
    event: dict[str, Any] = {"content": text, "role": role, "externalKey": key}
    if name := author.get("name") or ("ChatGPT" if role == "assistant" else None):
        event["author"] = replace_surrogates(str(name))
    if sent_at:
        event["occurredAt"] = sent_at.isoformat()
    if model := metadata.get("model_slug"):
        event["metadata"] = {"model": replace_surrogates(str(model))}
    if not _is_spoken(message, role):
        event["consolidate"] = False
    earlier_content = remove_control_characters(marked_text)
    size = len(marked_text.encode()) + 300
    return EventLine(location, stream, event, size, earlier_content="" if earlier_content == text else earlier_content)
