"""Read a question that is given as the content of a message."""

from collections.abc import Callable, Mapping, Sequence
from typing import Any

from .messages import read_messages

Question = str | Mapping[str, Any] | Sequence[Any]
"""A text, or content parts such as `[{"type": "text", "text": "Who is this?"}]`."""
_ONLY_WORDS = "only the words of a question are searched for, not its other parts"


def read_question(question: Question, warn: Callable[[str], None] = lambda _: None) -> str:
    """Return the words of a question. Raise `TypeError` for anything else, such as whole messages. `warn` is told
    if it has other parts."""
    if isinstance(question, str):
        return question
    parts = list(question) if isinstance(question, list | tuple) else [question]
    if not all(map(_is_part, parts)):
        example = '[{"type": "text", "text": "Who is this?"}]'
        raise TypeError(f"`question` is a text, or content parts such as {example}; of a message, pass its `content`")
    return read_messages({"role": "user", "content": parts}, lambda _: warn(_ONLY_WORDS))[0].text


def _is_part(part: object) -> bool:
    fields = part.model_dump() if hasattr(part, "model_dump") else part
    return isinstance(part, str) or (isinstance(fields, Mapping) and not fields.keys() & {"role", "content", "parts"})
