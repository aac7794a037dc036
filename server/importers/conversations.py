"""Make the events of a conversation, with keys that are the same in every export of it."""

from collections import Counter
from collections.abc import Mapping
from typing import Any

from engine.model.item_names import digest_texts
from server.importers.fields import clean_name
from server.importers.lines import EventLine, Location, Skipped

MAX_TITLE_CHARACTERS = 120
"""Characters of a title that become the name of the stream."""
MAX_KEY_CHARACTERS = 200
"""Longest key of a stream: what a tenant accepts by default."""

_EVENT_BYTES = 300
"""About what the fields of an event take beside its content."""


class Conversation:
    """The messages of one stream. `key` identifies the stream, and `title` is its name if the import creates it."""

    def __init__(self, key: str, title: str = "") -> None:
        key = clean_name(key)
        self.key = key if len(key) <= MAX_KEY_CHARACTERS else f"{key[:100]}…{digest_texts(key)}"
        self.title = clean_name(title)[:MAX_TITLE_CHARACTERS]
        self._digest_counts = Counter[str]()
        self._ids: set[str] = set()

    def create_event(
        self,
        location: Location,
        content: str,
        *,
        id_: str = "",
        identity: str = "",
        author: str = "",
        role: str = "",
        time: str | None = None,
        reply_to: str = "",
        metadata: Mapping[str, Any] | None = None,
        consolidate: bool | None = None,
    ) -> EventLine | Skipped:
        """Return the event of a message. Without an `id_`, its key is made from its content, its author and role,
        and `identity`. If `consolidate` is false, it becomes no memory."""
        if not (content := content.strip()):
            return Skipped("messages without text", location=location)
        author = clean_name(author)
        key = id_ or self.create_key(content, author, role, identity)
        if reply_to and reply_to not in self._ids:  # An export of a period lacks the messages before it.
            metadata, reply_to = {**(metadata or {}), "replyTo": reply_to}, ""
        if id_:
            self._ids.add(id_)
        metadata = {name: value for name, value in (metadata or {}).items() if value is not None and value != ""}
        fields = {"author": author, "role": role, "occurredAt": time, "replyTo": reply_to, "metadata": metadata}
        event: dict[str, Any] = {"content": content, "externalKey": key}
        event |= {name: value for name, value in fields.items() if value}
        event |= {} if consolidate is None else {"consolidate": consolidate}
        size = len(content.encode()) + len(str(metadata)) + _EVENT_BYTES
        return EventLine(location, self.key, event, size, self.title, is_editable=bool(id_))

    def create_key(self, *values: str) -> str:
        """Return a digest of these values, with a number if the conversation has had the same ones before."""
        key = digest_texts(*values)
        self._digest_counts[key] += 1
        return f"import:{key}" + (f":{count}" if (count := self._digest_counts[key]) > 1 else "")


def join_paragraphs(*texts: str) -> str:
    return "\n\n".join(filter(None, map(str.strip, texts)))


def describe_attachment(name: str) -> str:
    return f"[attachment: {name}]" if name else "[attachment]"
