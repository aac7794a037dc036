"""Find out which messages a conversation has already.

Applications pass the whole conversation after each turn, or its last messages, or only the new ones. Most messages have
no ID, and equal words may be said twice. So the external key of an event is `DIGEST-CHAIN`: the digest of the message,
and one of all messages that lead to it. The same messages in the same order get the same keys, whoever adds them, and
the server records each key once.
"""

from __future__ import annotations

from collections.abc import Sequence

from .messages import Message, hash_values


def assign_keys(messages: Sequence[Message], first_key: str | None, last_keys: Sequence[str | None]) -> list[str]:
    """Return the external key of each message, for a conversation with this first event and these last ones."""
    from_start = _chain(messages, None)
    if not last_keys or last_keys[-1] in from_start:
        return from_start
    overlap = _count_overlap([message.digest for message in messages], last_keys)
    # An answer was generated again, or a message was edited. A single message that equals the first one is said again.
    if not overlap and len(messages) > 1 and from_start[0] == first_key:
        return from_start
    known = [str(key) for key in last_keys[len(last_keys) - overlap :]]
    return known + _chain(messages[overlap:], last_keys[-1] or "")


def _chain(messages: Sequence[Message], previous: str | None) -> list[str]:
    keys = []
    for message in messages:
        # With an ID or a time, a message is the same wherever it stands.
        has_identity = message.id or message.time
        previous = message.digest if has_identity else f"{message.digest}-{hash_values(previous)}"
        keys.append(previous)
    return keys


def _count_overlap(digests: Sequence[str], last_keys: Sequence[str | None]) -> int:
    """Return the largest number of first messages that equal the last events."""
    recorded = [(key or "").partition("-")[0] for key in last_keys]
    counts = range(min(len(digests), len(recorded)), 0, -1)
    return next((count for count in counts if recorded[-count:] == list(digests[:count])), 0)
