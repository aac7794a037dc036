"""The text of a message in ChatGPT's export, as its reader saw it. Pictures, audio and files become a short text.

Answers contain markers for what the application shows as a link, a source or a picture. A marker begins with U+E200
and its type, has U+E202 before each argument, and ends with U+E201. Its words are kept, and the rest is removed.
"""

import json
import re
from collections.abc import Iterator, Mapping
from typing import Any

_MARKER = re.compile("(?P<space> ?)\ue200(?P<type>\\w+)(?:\ue202(?P<arguments>[^\ue200\ue201]*))?\ue201")
_LEFTOVERS = re.compile(" ?\ue200\\w+\ue202[^\ue200\ue201\n]*\\Z|[\ue200-\ue206]| ?【\\d+(?::\\d+)?†[^】\n]*】")
"""The marker in which an answer was stopped, the characters around a cited passage, and citations of an older form."""
_LINK_TYPES = ("url", "link", "link_title", "video")
"""Markers whose first argument is the text of a link."""
_CONTROL_CHARACTER = re.compile(r"[\x00-\x08\x0b\x0c\x0e-\x1f\x7f]")


class MalformedMessageError(Exception):
    """A field of a message has a value of the wrong type."""

    def __init__(self, place: str, expected: str) -> None:
        super().__init__(f"{expected} is expected")
        self.place = place


def join_parts(content: object, metadata: Mapping[str, Any]) -> str:
    """Return the texts of a message and the names of its attachments, with markers. Raise `MalformedMessageError`."""
    if content is None:
        return ""
    if not isinstance(content, dict):
        raise MalformedMessageError("content", "an object")
    attachments = map(_attachment_text, _get_list(metadata, "attachments", "metadata"))
    return replace_surrogates("\n\n".join(filter(None, [*_content_texts(content), *attachments])))


def remove_markers(text: str, role: str) -> str:
    """Return a text with the words of its markers in their place. One that has nothing else becomes the type of its
    first marker, such as `[image group]`."""
    result = _MARKER.sub(_marker_words, text)
    if role == "assistant":  # In pasted text, the same characters may be the icons of a font.
        result = _LEFTOVERS.sub("", result)
    if not result.strip() and text.strip():
        return f"[{marker['type'].replace('_', ' ')}]" if (marker := _MARKER.search(text)) else "[cite]"
    return result.strip()


def remove_control_characters(text: str) -> str:
    """Return a text without control characters, apart from tabs and line breaks."""
    return _CONTROL_CHARACTER.sub("", text).strip()


def replace_surrogates(text: str) -> str:
    """Replace halves of characters, such as of an emoji at which a text was cut: UTF-8 can't encode them."""
    return text.encode("utf-8", "replace").decode()


def _marker_words(marker: re.Match[str]) -> str:
    first, *others = (marker["arguments"] or "").split("\ue202")
    words = ""
    if marker["type"].endswith("entity"):
        words = _entity_name(first)
    elif marker["type"] in _LINK_TYPES:
        words = f"{first} ({others[0]})" if others and others[0].startswith(("http://", "https://")) else first
    if words:
        return marker["space"] + words
    is_before_word = marker.string[marker.end() : marker.end() + 1].isalnum()
    return marker["space"] if is_before_word else ""


def _entity_name(argument: str) -> str:
    """Return the name in the argument of an entity's marker, such as `["city","Porto",0]`."""
    try:
        match json.loads(argument):
            case [_, str(name), *_] | [str(name)] | {"name": str(name)}:
                return replace_surrogates(name)
    except ValueError, RecursionError:
        pass
    return argument


def _content_texts(content: Mapping[str, Any]) -> Iterator[str]:
    match content.get("content_type"):
        case "code" | "execution_output" | "system_error" | "tether_quote":
            yield from (str(content[key]) for key in ("title", "text") if content.get(key))
        case "tether_browsing_display":
            yield str(content.get("result") or "")
        case "thoughts":
            for thought in _get_list(content, "thoughts", "content"):
                yield str(thought.get("content") or thought.get("summary") or "") if isinstance(thought, dict) else ""
        case "reasoning_recap":
            yield str(content.get("content") or "")
        case "user_editable_context" | "model_editable_context":
            # Custom instructions, repeated in every conversation; they are not messages.
            return
        case _:
            yield from map(_part_text, _get_list(content, "parts", "content"))
            if isinstance(text := content.get("text"), str):
                yield text


def _get_list(data: Mapping[str, Any], name: str, place: str) -> list[Any]:
    value = data.get(name) or []
    if not isinstance(value, list):
        raise MalformedMessageError(f"{place}.{name}", "a list")
    return value


def _part_text(part: object) -> str:
    if part is None or isinstance(part, str):
        return part or ""
    if not isinstance(part, dict):
        raise MalformedMessageError("content.parts", "a list of texts and objects")
    kind = str(part.get("content_type") or "")
    if isinstance(text := part.get("text"), str):
        return text
    for media in ("image", "video", "audio"):
        if media in kind:
            return f"[{media}]"
    return f"[{kind.replace('_', ' ')}]" if kind else ""


def _attachment_text(attachment: object) -> str:
    name = attachment.get("name") if isinstance(attachment, dict) else None
    return f"[attachment: {name}]" if name else ""
