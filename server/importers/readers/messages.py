"""Read lists of messages: MemQL's own lines, OpenAI's `messages`, and ShareGPT.

One reader has all three, because a file of plain messages looks like MemQL's lines until its first tool call, and its
events must have the same keys before and after that.
"""

from collections import Counter
from collections.abc import Iterator
from contextlib import suppress
from dataclasses import replace
from itertools import islice
from typing import Any

from engine.model.item_names import digest_texts
from memql.text.call_formats import ToolResult, parse_json, read_calls, read_results
from server.importers.conversations import Conversation, join_paragraphs
from server.importers.fields import Data, convert_each, create_type_error, get_list, get_objects, get_text, to_object
from server.importers.json_objects import ObjectLine
from server.importers.jsonl import read_line
from server.importers.lines import Location, Record, RefusedInputError, Skipped
from server.importers.readers.calls import add_calls
from server.importers.readers.content_parts import REASONING, describe_tool_call, join_content
from server.importers.sources import ReadOptions, Source
from server.importers.times import format_timestamp

MESSAGE_FIELDS = frozenset(
    "name tool_calls tool_call_id function_call refusal annotations audio weight reasoning_content".split()
)
"""The fields that a message of OpenAI may have beside `role` and `content`."""
LIST_FIELDS = ("messages", "conversations", "conversation")
"""The names under which a conversation has its messages."""

_SHAREGPT_ROLES = {
    "human": "user", "gpt": "assistant", "chatgpt": "assistant", "bing": "assistant", "bard": "assistant",
    "function_call": "assistant", "observation": "tool", "user": "user", "assistant": "assistant", "system": "system",
    "tool": "tool",
}  # fmt: skip


def read_messages(source: Source, options: ReadOptions) -> Iterator[Record]:
    """Yield the records of a file whose objects are lines of MemQL, single messages, or whole conversations."""
    key_counts, opening_counts = Counter[bytes](), Counter[str]()

    def convert(line: ObjectLine) -> Iterator[Record]:
        if field := next((name for name in LIST_FIELDS if isinstance(line.data.get(name), list)), None):
            yield from _read_conversation(line, get_list(line.data, field), opening_counts, options)
            return
        original = line.data
        if "role" in line.data and (isinstance(line.data.get("content"), list) or MESSAGE_FIELDS & line.data.keys()):
            fields, skipped = _read_message(line.data)
            yield from skipped
            if not fields["content"].strip():
                yield Skipped("messages without text")
                return
            others = {name: value for name, value in line.data.items() if name not in MESSAGE_FIELDS}
            given = {name: value for name, value in fields.items() if value and name != "consolidate"}
            line = replace(
                line, data=others | given | ({"consolidate": False} if fields["consolidate"] is False else {})
            )
        record = read_line(line, options.stream or source.stem, key_counts)
        # A plain line is recorded as it is written.
        yield record if line.data is original else _add_calls(record, original)

    return source.convert_objects(options, convert)


def _read_conversation(
    line: ObjectLine, messages: list[Any], opening_counts: Counter[str], options: ReadOptions
) -> Iterator[Record]:
    """Most such files have no ids, or merely number their conversations. A stream is therefore identified by how it
    opens, which stays the same when the conversation goes on or the file is renamed."""
    id_ = get_text(line.data, "id", "conversation_id", "session_id", "thread_id")
    opening = list(islice(_read_spoken_texts(messages), 1 if id_ else 2))
    key = digest_texts(id_, *opening)
    opening_counts[key] += 1
    key = f"chat:{key}" + (f":{opening_counts[key]}" if opening_counts[key] > 1 else "")
    conversation = Conversation(key, get_text(line.data, "title") or id_ or "".join(opening[:1])[:60])
    is_kept_out = _read_consolidate(line.data) is False

    def convert(message: Data, location: Location) -> Iterator[Record]:
        fields, skipped = _read_message(message)
        yield from skipped
        fields |= {"consolidate": False} if is_kept_out else {}
        time_field = next((name for name in ("occurredAt", "timestamp", "created_at") if name in message), "")
        time = format_timestamp(message.get(time_field), time_field, options.zone)
        yield _add_calls(conversation.create_event(location, **fields, time=time), message, is_kept_out=is_kept_out)

    if system := get_text(line.data, "system"):
        yield conversation.create_event(line.location, system, role="system", consolidate=False)
    if not messages:
        yield Skipped("conversations without messages")
    if line.data.keys() & {"chosen", "rejected"}:
        yield Skipped("pairs of a chosen and a rejected answer")
    yield from convert_each(messages, line.location, "message", convert)


def _add_calls(record: Record, message: Data, *, is_kept_out: bool = False) -> Record:
    """Return the record of a message with its calls of tools and their results."""
    content = message.get("content", message.get("value", message.get("text")))
    speaker = get_text(message, "from").lower()
    if speaker == "function_call":
        entries = parse_json(content)
        calls = read_calls({"tool_calls": entries if isinstance(entries, list) else [entries]})
    else:
        calls = read_calls(message)
    results = [ToolResult("", "", parse_json(content))] if speaker in ("observation", "tool") else read_results(message)

    is_tool = speaker in ("function_call", "observation", "tool") or message.get("role") in ("tool", "function")
    has_words = not is_tool and bool((calls or results) and join_content(content, keeps_tools=False)[0].strip())
    is_off_record = is_kept_out or message.get("consolidate") is False
    return add_calls(record, calls, results, has_words=has_words, is_off_record=is_off_record)


def _read_spoken_texts(messages: list[Any]) -> Iterator[str]:
    for message in messages:
        with suppress(RefusedInputError):  # It is reported when its event is made.
            fields, _ = _read_message(to_object(message))
            if fields["content"] and fields["role"] not in ("system", "developer"):
                yield fields["content"]


def _read_message(message: Data) -> tuple[dict[str, Any], list[Skipped]]:
    """Return the content, role, author and metadata of a message, and its parts that are left out."""
    speaker = get_text(message, "from")
    text, skipped = join_content(message.get("content", message.get("value", message.get("text"))))
    calls = [*get_objects(message, "tool_calls")]
    if function_call := message.get("function_call"):
        calls.append(to_object(function_call, "function_call"))
    if speaker == "function_call":
        text, calls = "", [{"arguments": text}]
    if message.get("reasoning_content"):
        skipped.append(REASONING)
    role = get_text(message, "role") or _SHAREGPT_ROLES.get(speaker.lower(), "")
    call_id = get_text(message, "tool_call_id")
    metadata = to_object(message.get("metadata") or {}, "metadata")
    consolidate = _read_consolidate(message)
    is_spoken = bool(text) and role not in ("tool", "function", "system", "developer")
    return {
        "content": join_paragraphs(text, get_text(message, "refusal"), *map(describe_tool_call, calls)),
        "role": role,
        "author": get_text(message, "author", "name") or ("" if speaker.lower() in _SHAREGPT_ROLES else speaker),
        "metadata": {**metadata, "toolCallId": call_id} if call_id else metadata,
        "consolidate": consolidate if is_spoken else False,
    }, skipped


def _read_consolidate(data: Data) -> bool | None:
    if not isinstance(value := data.get("consolidate"), bool | None):
        raise create_type_error("true or false", "consolidate")
    return value
