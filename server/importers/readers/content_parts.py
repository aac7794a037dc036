"""The text of a message whose content is a list of parts, as the APIs of OpenAI and Anthropic have it."""

import json

from server.importers.conversations import describe_attachment, join_paragraphs
from server.importers.fields import Data, create_type_error, get_object, get_text, to_object
from server.importers.lines import Skipped

REASONING = Skipped("blocks of reasoning")

_MEDIA = ("image", "audio", "video")


def join_content(content: object, *, keeps_tools: bool = True) -> tuple[str, list[Skipped]]:
    """Return the text of a content, and the parts that are left out. A picture or a file becomes a short text."""
    if content is None or isinstance(content, str):
        return content or "", []
    if not isinstance(content, list):
        raise create_type_error("text or a list of parts", "content")
    parts = [each if isinstance(each, str) else _read_part(to_object(each, "content"), keeps_tools) for each in content]
    text = join_paragraphs(*(part for part in parts if isinstance(part, str)))
    return text, [part for part in parts if isinstance(part, Skipped)]


def describe_tool_call(call: Data) -> str:
    """Return a call as text, such as `[tool call: price {"item": "tin"}]`."""
    call = get_object(call, "function") or call
    arguments = next((call[name] for name in ("arguments", "input", "args", "value") if call.get(name)), "")
    text = arguments if isinstance(arguments, str) else json.dumps(arguments, ensure_ascii=False)
    return f"[tool call: {' '.join(filter(None, (get_text(call, 'name'), text)))}]"


def _read_part(part: Data, keeps_tools: bool) -> str | Skipped:
    type_ = get_text(part, "type")
    if "thinking" in type_ or "reasoning" in type_:
        return REASONING
    if type_.endswith(("tool_use", "tool_call")):
        return describe_tool_call(part) if keeps_tools else Skipped("tool calls")
    if type_.endswith("tool_result"):
        return join_content(part.get("content"))[0] if keeps_tools else Skipped("tool results")
    if medium := next((name for name in _MEDIA if name in type_), None):
        return f"[{medium}]"
    if type_.endswith(("file", "document")):
        return describe_attachment(get_text(get_object(part, "file") or part, "filename", "title"))
    text = get_text(part, "text", "value", "refusal")
    return text if text or "text" in type_ else Skipped("parts of messages that have no text")
