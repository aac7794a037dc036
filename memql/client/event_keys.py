"""Find out which messages a conversation has already.

Applications pass the whole conversation after each turn, or its last messages, or only the new ones. Most messages have
no ID, and equal words may be said twice. So the external key of an event is `DIGEST-CHAIN`: the digest of the message,
and one of all messages that lead to it. The same messages in the same order get the same keys, whoever adds them, and
the server records each key once. A message with an ID or a time is the same wherever it stands, and has the key
`DIGEST=IDENTITY`.

The server knows the user's own messages by the form of these keys, whatever the user is called: see
engine/text/speakers.py.
"""

import re
import uuid
from collections import Counter
from collections.abc import Mapping, Sequence
from datetime import timedelta
from itertools import takewhile
from typing import Any

from .messages import Message, hash_values

RETRY_TIME = timedelta(minutes=15)
"""For how long a turn that comes again counts as a retry, if nothing else shows that it is one."""
_PLACEHOLDER_ID = re.compile(r"__\w+__")
"""What an SDK gives to all messages of a provider that has no IDs."""


def assign_keys(messages: Sequence[Message], first_key: str | None, last_keys: Sequence[str | None]) -> list[str]:
    """Return the external key of each message, for a conversation with this first event and these last ones."""
    from_start = chain_keys(messages, None)
    overlap = count_overlap(messages, last_keys)
    if overlap < len(last_keys):
        # Or an answer was generated again, or a message edited. A single message that equals the first is said again.
        is_branch = not overlap and len(messages) > 1 and from_start[0] == first_key
        if last_keys[-1] in from_start or is_branch:
            return from_start
    known = [str(key) for key in last_keys[len(last_keys) - overlap :]]
    return known + chain_keys(messages[overlap:], (last_keys[-1] or "") if last_keys else None)


def find_message_ids(messages: Sequence[Message]) -> list[str | None]:
    """Return the ID by which the server recognizes an edit of each message. One that several have identifies none."""
    counts = Counter((message.role, message.id) for message in messages)
    return [
        each.id if each.id and each.text and counts[each.role, each.id] == 1 and not _PLACEHOLDER_ID.fullmatch(each.id)
        else None
        for each in messages
    ]  # fmt: skip


def find_discarded(messages: Sequence[Message], keys: Sequence[str], events: Sequence[Mapping[str, Any]]) -> list[str]:
    """Return the IDs of the answer among the last `events` in whose place the messages have another one, with its calls
    of tools. What the user said is never discarded: two chats in one conversation may begin alike."""
    places = {event["externalKey"]: place for place, event in enumerate(events)}
    by_identity = {key.partition("=")[2]: place for key, place in places.items() if key and "=" in key}
    for message, key in zip(messages, keys, strict=True):  # The answer to an edited question follows its old version.
        if message.role == "user" and message.id and (identity := key.partition("=")[2]) in by_identity:
            places[key] = by_identity[identity]
    known = [index for index, key in enumerate(keys) if key in places]
    if not known:
        return []
    last = next((index for index in reversed(known) if messages[index].role == "user"), known[0])
    given = list(takewhile(lambda message: message.role != "user", messages[last + 1 :]))
    recorded = takewhile(lambda event: event["role"] != "user", events[places[keys[last]] + 1 :])
    digests, authors = tuple(each.digest for each in given), {each.author for each in given if each.text}
    discarded = [each for each in recorded if each["externalKey"] and each["author"] in (None, *authors)]
    answers = [each["externalKey"] for each in discarded if each["role"] == "assistant"]
    # An application may leave calls of tools out of its history, or pass the first part of a turn again.
    if not answers or answers[-1].startswith(digests) or all(key in places for key in keys[last + 1 :][: len(given)]):
        return []
    return [each["id"] for each in discarded if each["externalKey"] not in keys] if authors else []


def is_one_turn(messages: Sequence[Message]) -> bool:
    """Return whether the user speaks once in these messages, and they don't end in a call of a tool."""
    return sum(message.role == "user" for message in messages) == 1 and bool(messages[-1].text)


def has_other_metadata(stored: Mapping[str, Any] | None, metadata: Mapping[str, Any] | None) -> bool:
    """Return whether an event lacks an entry of this metadata. It may have further ones, from its stream."""
    return any((stored or {}).get(name) != value for name, value in (metadata or {}).items())


def shares_answer(messages: Sequence[Message], events: Sequence[Mapping[str, Any]]) -> bool:
    """Return whether one of the assistant's messages is among the events."""
    digests = tuple(message.digest for message in messages if message.role == "assistant")
    return any((event["externalKey"] or "").startswith(digests) for event in events)


def create_own_key() -> str:
    """Return a key for a message of the user that is never compared with others."""
    return f"own-{uuid.uuid4().hex}"


def chain_keys(messages: Sequence[Message], previous: str | None) -> list[str]:
    """Return the keys of new messages after the event with the key `previous`."""
    keys = []
    for message in messages:
        previous = to_own_key(message) or f"{message.digest}-{hash_values(previous)}"
        keys.append(previous)
    return keys


def to_own_key(message: Message) -> str | None:
    return f"{message.digest}={hash_values(message.id, message.time)}" if message.id or message.time else None


def count_overlap(messages: Sequence[Message], last_keys: Sequence[str | None]) -> int:
    """Return the largest number of first messages that equal the last events. A response may have an ID, and its copy
    in the next prompt none."""
    given = [(message.digest, to_own_key(message), message.is_distinct) for message in messages[: len(last_keys)]]

    def is_same(message: tuple[str, str | None, bool], key: str | None) -> bool:
        digest, own_key, is_distinct = message
        if is_distinct:
            return key == own_key
        return key is not None and key.startswith(digest) and (not own_key or "=" not in key or key == own_key)

    return next(
        (count for count in range(len(given), 0, -1) if all(map(is_same, given, last_keys[-count:], strict=False))), 0
    )
