"""Name the fields and content parts of a message that are kept in its transcript, but not read.

clients/typescript/src/unread_parts.ts has the same rules.
"""

import re
from collections.abc import Iterator, Mapping, Sequence
from typing import Any

from memql.text.attachments import read_attachment

OTHER_TIMES = ("created_at", "createdAt", "create_time", "created", "timestamp", "occurred_at", "occurredAt")
_READ_FIELDS = (*"role type content parts output data name author id time consolidate audio".split(), *OTHER_TIMES)
_LIKELY_MEANT = ("metadata", "expires", "importance", "tags", "conversation", "text", "message")
"""The fields that get a notice in a model's message too. Its others are those of its SDK, which has any number."""
_PROTOCOL = re.compile(
    r"tool|function|call|think|thought|reasoning|cache|provider|transcription|execut|^step|^source|^status$|^object$"
    r"|^additional_kwargs$|^response_metadata$",
    re.IGNORECASE,
)
"""In the names of what belongs to the exchange with a model, and is not meant for a memory."""


def describe_unread_parts(fields: Mapping[str, Any], wordless_parts: Sequence[Any], role: str) -> Iterator[str]:
    for name, value in fields.items():
        is_unread = name not in _READ_FIELDS and not _PROTOCOL.search(name) if role == "user" else name in _LIKELY_MEANT
        if is_unread and value not in (None, "", [], {}):
            yield f"the field `{name[:80]}` of a message is kept in the transcript, but has no effect"
    for part in wordless_parts:
        if part in (None, "", [], {}) or read_attachment(part):
            continue
        if isinstance(part, dict) and (part.get("text") == "" or part.get("thought")):
            continue
        name = str(part.get("type") or ", ".join(part)) if isinstance(part, dict) else type(part).__name__
        if not _PROTOCOL.search(name):
            yield f"content of the type `{name[:80]}` is not read; pass its words as text, or add it as a document"
