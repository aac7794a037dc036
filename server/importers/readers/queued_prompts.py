"""Find the prompts in a transcript of Claude Code that were typed while the agent worked.

Such a prompt enters a queue. If it leaves that by `dequeue`, an ordinary message follows. If the running turn takes it,
it leaves by `remove`, and only some versions also write an attachment with its text, before or after that.
"""

import re
from collections import Counter
from collections.abc import Iterator
from dataclasses import replace
from typing import Any

from server.importers.json_objects import ObjectLine
from server.importers.lines import Skipped

_ELEMENT = re.compile(r"\s*<(channel|\w+[-_][\w-]+)[\s>].*</\1>\s*\Z", re.DOTALL)
"""Other agents and programs use the queue too, whose entries don't name a sender. Their texts are in such a tag."""
_UNREAD = "queued prompts that the agent has not read"


class PromptQueue:
    """Turns the entries of one transcript into entries that have each delivered prompt once, as a message."""

    def __init__(self) -> None:
        self._waiting: list[ObjectLine] = []
        self._taken: list[ObjectLine] = []
        """They have left the queue since the agent's last message."""
        self._repeated = Counter[str]()
        """The texts of the attachments and the user's messages since then."""

    def read(self, line: ObjectLine) -> Iterator[ObjectLine | Skipped]:
        """Yield the prompts that are due before this entry, and the entry."""
        entry = _unwrap_attachment(line.data)
        match entry:
            case {"isSidechain": True}:
                pass
            case {"type": "queue-operation", "operation": "enqueue"}:
                self._waiting.append(line)
            case {"type": "queue-operation"}:
                yield from self._leave_queue(line)
            case {"type": "user", "message": {"content": content}}:
                text = _join_texts(content)
                if any(_read_text(queued) == text for queued in (*self._taken, *self._waiting)):
                    self._repeated[text] += 1
                elif text and entry is line.data and not entry.get("isMeta"):  # The user has begun another turn.
                    yield from self._deliver()
            case {"type": "assistant"}:
                yield from self._deliver()
        yield replace(line, data=entry)

    def finish(self) -> Iterator[ObjectLine | Skipped]:
        """Yield what is left at the end of the file. If the session goes on, a later import gets what still waits."""
        yield from self._deliver()
        for line in self._waiting:
            if not self._is_repeated(line):
                yield Skipped(_UNREAD, location=line.location)

    def _leave_queue(self, line: ObjectLine) -> Iterator[Skipped]:
        # Without a text, the operation means the oldest prompt.
        text = _read_text(line)
        queued = next((queued for queued in self._waiting if not text or _read_text(queued) == text), None)
        if queued:
            self._waiting.remove(queued)

        operation = line.data.get("operation")
        if operation == "remove" and line.data.get("reason") in (None, "absorbed_mid_turn"):
            self._taken.append(queued or line)
        elif operation != "dequeue":  # The user has taken it back.
            yield Skipped(_UNREAD, location=(queued or line).location)
        if operation == "popAll" and not text:
            yield from (Skipped(_UNREAD, location=other.location) for other in self._waiting)
            self._waiting.clear()

    def _deliver(self) -> Iterator[ObjectLine]:
        for line in self._taken:
            if (text := _read_text(line)) and not self._is_repeated(line):
                yield replace(line, data=_to_message(line.data, line.data["content"], bool(_ELEMENT.match(text))))
        self._taken.clear()
        self._repeated &= Counter(map(_read_text, self._waiting))

    def _is_repeated(self, line: ObjectLine) -> bool:
        """Return whether another entry has this prompt. Each such entry stands for one prompt only."""
        text = _read_text(line)
        self._repeated[text] -= 1
        return self._repeated[text] >= 0


def _unwrap_attachment(entry: dict[str, Any]) -> dict[str, Any]:
    """Return the attachment of a queued prompt as a message, and any other entry as it is."""
    match entry:
        case {"type": "attachment", "attachment": {"type": "queued_command", "prompt": prompt, **others}}:
            is_added = others.get("commandMode", "prompt") != "prompt" or others.get("isMeta") or entry.get("isMeta")
            return _to_message(entry, prompt, bool(is_added))
    return entry


def _to_message(entry: dict[str, Any], content: object, is_added: bool) -> dict[str, Any]:
    return {**entry, "type": "user", "message": {"content": content}, "isMeta": is_added}


def _read_text(line: ObjectLine) -> str:
    return _join_texts(line.data.get("content"))


def _join_texts(content: object) -> str:
    parts = content if isinstance(content, list) else [content]
    texts = (part.get("text") if isinstance(part, dict) else part for part in parts)
    return "\n".join(text for text in texts if isinstance(text, str)).strip()
