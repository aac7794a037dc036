"""Recognize the messages that are stored under keys of their typed words alone, without transcripts and attachments.

In such keys, all messages without typed words have the same digest, so only the payload tells which an event is.
"""

from collections.abc import Iterable, Sequence

from .messages import Message, read_messages
from .results import Item


def may_have_earlier_keys(messages: Sequence[Message], keys: Iterable[str | None]) -> bool:
    digests = tuple(message.earlier.digest for message in messages if message.earlier)
    return any(key and key.startswith(digests) for key in keys)


def apply_earlier_keys(messages: Sequence[Message], events: Sequence[Item]) -> list[Message]:
    """Return the messages, with those that are among the events under an earlier key in their earlier form."""
    payloads = [event.message for event in events if may_have_earlier_keys(messages, [event.key])]
    recorded = {message.digest for message in read_messages(payloads, lambda _: None)}
    return [message.earlier if message.earlier and message.digest in recorded else message for message in messages]
