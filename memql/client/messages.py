"""Read messages as OpenAI, Anthropic, LangChain and Gemini have them, and convert them to events."""

import base64
import dataclasses
import hashlib
import json
import re
import unicodedata
import warnings
from collections.abc import Callable, Iterable, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass
from datetime import UTC, date, datetime, time, timedelta
from typing import Any

from memql.text.attachments import (
    Attachment,
    find_attachments,
    read_attachment,
    read_fields,
    read_parts,
    read_spoken_reply,
)
from memql.text.call_formats import OFF_RECORD_FIELD, is_off_record, read_calls, read_results

from .unread_parts import OTHER_TIMES, describe_unread_parts
from .variables import check_boolean, to_variable

Messages = str | Mapping[str, Any] | Iterable[Any] | object
"""A text, a message, or a list of them. A message is a dict, a pair of role and text, or an object of an SDK."""

_ROLES = {
    "human": "user", "ai": "assistant", "model": "assistant", "function": "tool", "developer": "system",
    "AIMessageChunk": "assistant", "HumanMessageChunk": "user", "SystemMessageChunk": "system",
}  # fmt: skip
_TEXT_PARTS = (None, "text", "input_text", "output_text", "refusal")
_CALL_IDS = ("id", "call_id", "tool_call_id", "tool_use_id")
_MIN_SECONDS, _MIN_MILLISECONDS = 1e8, 1e11
"""The year 1973 as a Unix time. A smaller number is something else, such as a place in a recording."""
IS_USER_FIELD = "memql_is_user"
"""Tells the server whether a message with a name is the user's own, since only the client knows the user's name. It is
added to the payload, and taken out when that is read."""
RECENT_TURNS, _TURN_CHARACTERS = 4, 2_000
"""How much of a conversation is sent with a question."""
_SURROGATE = re.compile(r"[\ud800-\udfff]")
"""Half of a character, as in output that was cut off. A text can't have it; the payload keeps it."""
_UNREAD = {
    "image": "a picture in a message is read only by a server with `vision.model`",
    "audio": "a recording without a transcript is read only by a server with `transcription.model`",
    "video": "a video in a message is not read; add a text that says what it shows",
    "file": "a file in a message is not read; add its text as a document",
    "link": "a picture or recording that a message only refers to is not fetched, and so not read; pass its data",
}


@dataclass(frozen=True, slots=True)
class Message:
    """What MemQL needs to know of a message. `original` is all of it."""

    role: str
    text: str
    author: str | None
    id: str | None
    time: str | None
    call_ids: tuple[str, ...]
    """The IDs of the tool calls that it makes or answers; without a text, also what tells its attachments apart."""
    original: Mapping[str, Any]
    other_time: str | None = None
    """The time in a field such as `created_at`. Unlike `time` it is not part of the key: messages with such
    a field are stored under keys without it, and must stay known."""
    content: str = ""
    """What is recorded, if that isn't `text`: the transcript of a spoken reply, which later prompts have only by its
    ID, or a mark such as `[image]` for a message without words."""
    earlier: Message | None = None
    """The message without transcripts and attachments, if that has another key, under which it may be stored."""
    consolidate: bool | None = None
    """Whether it may become a memory, if it says so."""
    is_distinct: bool = False
    """Whether its ID or time also tells it from an equal message that was recorded without these."""
    version_id: str | None = None
    """An appended message replaces the earlier one that has this too."""

    @property
    def digest(self) -> str:
        """The same for each form of a message, such as the object of a response and a dict made from it."""
        return hash_values(self.role, self.text, self.author, self.call_ids)

    @property
    def _has_calls(self) -> bool:
        return bool(read_calls(self.original) or read_results(self.original))

    def to_event(self, user_name: str | None) -> dict[str, Any]:
        """Return an `EventInput`. Only what people and assistants say becomes a memory."""
        event: dict[str, Any] = {"content": self.content or self.text, "role": self.role}
        if author := self.author or (user_name if self.role == "user" else None):
            event["author"] = author
        if occurred_at := self.time or self.other_time:
            event["occurredAt"] = occurred_at
        if self.version_id:
            event["messageId"] = self.version_id
        is_skipped_tool = self.role == "tool" and not self.consolidate
        if not event["content"] or self.role == "system" or is_skipped_tool:
            event["consolidate"] = False
        elif self.consolidate is not None:
            event["consolidate"] = self.consolidate
        if not self.text or self.original != {"role": self.role, "content": self.text}:
            is_named = self.role == "user" and self.author and user_name
            mark = {IS_USER_FIELD: _is_same_name(str(self.author), str(user_name))} if is_named else {}
            if self.consolidate is False and not is_off_record(self.original) and self._has_calls:
                mark[OFF_RECORD_FIELD] = True
            event["payload"] = to_payload({**self.original, **mark})
        return event


def read_messages(messages: Messages, warn: Callable[[str], None] | None = None) -> list[Message]:
    """Raise `TypeError` or `ValueError`, with the number of the message, if one can't be read. `warn` is told what is
    ignored."""
    is_single = isinstance(messages, str | bytes | Mapping) or hasattr(messages, "model_dump") or _is_pair(messages)
    entries = messages if isinstance(messages, Iterable) and not is_single else [messages]
    return [
        entry if isinstance(entry, Message) else _read_message(_to_fields(entry, index), index, warn)
        for index, entry in enumerate(entries)
    ]


def read_recent_turns(messages: Messages, question: str) -> list[str]:
    """Return the last texts of people and assistants before a question, with which the messages may end."""
    spoken = (each for each in read_messages(messages, lambda _: None) if each.role not in ("tool", "system"))
    texts = [message.text.strip() for message in spoken if message.text]
    if texts[-1:] == [question.strip()]:
        texts.pop()
    return [text[:_TURN_CHARACTERS] for text in texts[-RECENT_TURNS:]]


def hash_values(*values: object) -> str:
    return hashlib.sha256(json.dumps(values, separators=(",", ":")).encode()).hexdigest()[:20]


def to_payload(value: object) -> str:
    """Return JSON in ASCII, in which any character and any number is valid text."""
    return json.dumps(value, separators=(",", ":"), default=_to_plain)


def replace_surrogates(text: str) -> str:
    """Return a text that can be encoded, and so sent to the server."""
    return _SURROGATE.sub("\ufffd", text)


def _is_same_name(author: str, user_name: str) -> bool:
    """Return whether two names are the same, or the author has the user's first name alone. Some APIs allow only
    letters without accents, digits and `_` in a name."""
    one, other = (
        re.findall(r"[^\W_]+", re.sub("[\u0300-\u036f]", "", unicodedata.normalize("NFKD", name)).lower())
        for name in (author, user_name)
    )
    return author == user_name or bool(one and other and ("".join(one) == "".join(other) or one == other[:1]))


def _is_pair(value: object) -> bool:
    """Return whether this is LangChain's short form of a message, such as `("human", "Hello")`."""
    roles = ("user", "assistant", "tool", "system", *_ROLES)
    return isinstance(value, tuple) and len(value) == 2 and value[0] in roles


def _to_fields(entry: Any, index: int) -> Mapping[str, Any]:
    if isinstance(entry, str):
        return {"role": "user", "content": entry}
    if _is_pair(entry):
        return {"role": entry[0], "content": entry[1]}
    if isinstance(entry, Mapping) or hasattr(entry, "model_dump") or dataclasses.is_dataclass(entry):
        fields: Mapping[str, Any] = json.loads(to_payload(entry))
        return fields
    example = '{"role": "user", "content": "Hello"}'
    raise TypeError(f"messages[{index}] is a {type(entry).__name__}; pass a text, or a message such as {example}")


def _to_plain(value: Any) -> Any:
    if hasattr(value, "model_dump"):
        return value.model_dump(exclude_none=True)
    if dataclasses.is_dataclass(value):
        return {field.name: getattr(value, field.name) for field in dataclasses.fields(value)}
    if isinstance(value, Mapping):
        return dict(value)
    if isinstance(value, bytes):
        return base64.b64encode(value).decode()
    if isinstance(value, date | time):
        return value.isoformat()
    if isinstance(value, Iterable):
        return list(value)
    return str(value)  # Such as the URL of an image, or a UUID.


def _read_message(original: Mapping[str, Any], index: int, warn: Callable[[str], None] | None) -> Message:
    fields = read_fields(original)
    parts = read_parts(fields)
    role = _read_role(fields, parts, index)
    results = [part.get("content") for part in parts if _is_tool_result(part)] if role == "tool" else []
    text = replace_surrogates(_read_text([*parts, *results, fields.get("refusal")]))
    calls = [*(fields.get("tool_calls") or ()), *parts, {**fields, "id": None}]
    call_ids = {str(call[name]) for call in calls if isinstance(call, dict) for name in _CALL_IDS if call.get(name)}
    author = None if role == "tool" else fields.get("author") or fields.get("name")
    message = Message(
        role,
        text if text.strip() else "",
        author if isinstance(author, str) else None,
        str(fields["id"]) if fields.get("id") else None,
        _read_time(fields.get("time"), index),
        tuple(sorted(call_ids)),
        original,
        None if fields.get("time") else _read_other_time(fields, warn or warnings.warn),
        consolidate=_read_consolidate(fields, index),
    )
    if warn and role not in ("tool", "system"):
        for notice in describe_unread_parts(fields, [part for part in parts if not _read_text(part)], role):
            warn(notice)
    attachments = [] if role in ("tool", "system") else find_attachments(fields)
    for attachment in attachments:
        if warn and (problem := _describe_unread(attachment)):
            warn(problem)
    return _add_attachments(message, attachments, read_spoken_reply(fields)) if attachments else message


def _add_attachments(message: Message, attachments: Sequence[Attachment], reply: Attachment | None) -> Message:
    """Return a message with the words of its transcripts. One with typed words keeps its key whatever is attached,
    since applications take pictures out of older turns."""
    spoken = [each for each in attachments if each.transcript]
    is_known_by_id = reply is not None and bool(reply.reference)
    text = _join_words(message.text, [each for each in spoken if not (is_known_by_id and each == reply)])
    marks = (
        [] if text else [each.reference if each == reply and is_known_by_id else each.checksum for each in attachments]
    )
    content = _join_words(message.text, spoken) or " ".join(dict.fromkeys(f"[{each.kind}]" for each in attachments))
    earlier = dataclasses.replace(message, content=content)
    if (text, marks) == (message.text, []):
        return earlier
    return dataclasses.replace(earlier, text=text, call_ids=(*message.call_ids, *marks), earlier=earlier)


def _join_words(text: str, spoken: Sequence[Attachment]) -> str:
    """Some SDKs repeat a transcript as the text."""
    transcripts = (replace_surrogates(each.transcript) for each in spoken)
    return "\n".join(filter(None, [text, *(each for each in transcripts if each.strip() != text.strip())]))


def _describe_unread(attachment: Attachment) -> str:
    if attachment.transcript or attachment.removed_checksum:
        return ""
    return _UNREAD["link" if attachment.kind in ("image", "audio") and not attachment.data else attachment.kind]


def _read_role(fields: Mapping[str, Any], parts: Sequence[Any], index: int) -> str:
    role, kind = fields.get("role"), fields.get("type")
    # Anthropic and Gemini send the results of tools in the name of the user.
    if parts and all(_is_tool_result(part) for part in parts):
        return "tool"
    if isinstance(role, str) and role.strip():
        return _ROLES.get(role, role)
    if isinstance(kind, str):
        # Any other type is an item of OpenAI's Responses API, such as `function_call` or `reasoning`.
        return _ROLES.get(kind, kind) if kind in (*_ROLES, "system") else "tool"
    if "parts" in fields:  # Gemini's default.
        return "user"
    if fields.get("id") and fields.keys() <= {"id", "type"}:  # That API's reference to an item needs no type.
        return "tool"
    raise ValueError(f"messages[{index}] has no `role`; add one, such as `user` or `assistant`")


def _is_tool_result(part: Any) -> bool:
    if not isinstance(part, dict):
        return False
    return part.get("type") == "tool_result" or bool(part.get("function_response") or part.get("functionResponse"))


def _read_text(part: Any) -> str:
    """Return the words of a content part; nothing for an image, a tool call or a model's reasoning."""
    if isinstance(part, str):
        return part
    if isinstance(part, list):
        return "\n".join(filter(None, map(_read_text, part)))
    if not isinstance(part, dict) or part.get("thought") or part.get("type") not in _TEXT_PARTS:
        return ""
    is_placeholder = (attachment := read_attachment(part)) and attachment.removed_checksum
    return "" if is_placeholder else _read_text(part.get("text") or part.get("refusal"))


def _read_consolidate(fields: Mapping[str, Any], index: int) -> bool | None:
    extra = fields.get("additional_kwargs")  # LangChain and LlamaIndex move unknown fields there.
    value = fields.get("consolidate", extra.get("consolidate") if isinstance(extra, dict) else None)
    return None if value is None else check_boolean(value, f"messages[{index}].consolidate")


def _read_time(value: Any, index: int) -> str | None:
    if value is None:
        return None
    try:
        return str(to_variable(datetime.fromisoformat(value)))
    except TypeError, ValueError:
        problem = f"messages[{index}].time is {value!r}"
        raise ValueError(f"{problem}; pass a time with its zone, such as 2026-05-02T09:00:00+02:00") from None


def _read_other_time(fields: Mapping[str, Any], warn: Callable[[str], None]) -> str | None:
    """Return the time that a message has under another name. An application may mean anything by these names, so what
    is no time in the past gives a warning, not an error."""
    for name in (name for name in OTHER_TIMES if fields.get(name) is not None):
        value = fields[name]
        with suppress(TypeError, ValueError, OverflowError, OSError):
            if isinstance(value, int | float) and value >= _MIN_SECONDS:
                moment = datetime.fromtimestamp(value / 1000 if value >= _MIN_MILLISECONDS else value, UTC)
            else:
                moment = datetime.fromisoformat(str(value))
            if moment.tzinfo and moment.timestamp() >= _MIN_SECONDS and moment < datetime.now(UTC) + timedelta(days=1):
                return moment.isoformat()
        warn(f"`{name}` of a message is ignored; pass `time` with its zone, such as 2026-05-02T09:00:00+02:00")
    return None
