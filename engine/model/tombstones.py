"""Tombstones: what an erased message leaves, so that it is recognized when an application sends its history again.

They are state values of the erased event, and of its stream if that is erased too. Each is a digest of 40 bits, salted
with the owner and the key of the conversation. The number in their names is that of the format.
"""

import hashlib
import json
from collections.abc import Mapping
from typing import NamedTuple

from engine.model.documents import is_section
from engine.model.events import ItemRecorded
from engine.model.state import ItemState
from memql.types.values import Value

IDENTITY_STATE, CONTENT_STATE, STREAM_STATE = "tombstone_1_identity", "tombstone_1_content", "tombstone_1_stream"
KEPT_OUT_STATE, FICTIONAL_STATE = "tombstone_2_kept_out", "tombstone_2_fiction"
"""The digest of an erased stream that had this mark. The next stream under its key begins with the mark."""
WITHHELD_STATE = "tombstone_2_withheld"
"""It is 1 for a remaining item that was withheld from prompts for repeating words which are erased now."""
LEFT_STATE = "tombstone_3_left"
"""It is 1 for an erased claim whose value stays in its node, and for a shared node that stays although its owner was
erased. The content that told this is gone, and a repeated request has to name the node again."""
EARLIER_LIFE_STATE = "tombstone_3_earlier_life"
"""For an item that was erased because a selected one had its key, the digest of that one's ID. The key is gone, and a
repeated request has to name what is left of both."""
ECHO_STATE = "tombstone_4_echo"
"""For a remaining message that repeats an erased item, the digest of that one's ID."""
_DIGEST_BYTES = 5


class Fingerprint(NamedTuple):
    """The digests of a message: of its ID or else its key, and of its role and words."""

    identity: float
    content: float


def leaves_tombstone(event: ItemState) -> bool:
    """An event without a key is new each time that it is sent."""
    return not is_section(event) and not event.properties.keys().isdisjoint(("external_key", "message_id"))


def digest_stream(stream: ItemRecorded | ItemState) -> float:
    return digest_stream_key(stream.owner, stream.domain, stream.properties.get("external_key"))


def digest_stream_key(owner: str, domain: str, key: Value) -> float:
    return _digest(owner, domain, key)


def digest_id(item: ItemState) -> float:
    """Return a number that stands for an item. Unlike its root, it is the same after an export or a split."""
    return _digest(item.id)


def take_fingerprint(stream: float, message: Mapping[str, Value]) -> Fingerprint:
    """Return the fingerprint of an event, given the digest of its stream and its properties."""
    salt = stream, message.get("role")
    return Fingerprint(
        _digest(*salt, "identity", message.get("message_id") or message.get("external_key")),
        _digest(*salt, "content", message.get("content") or message.get("payload")),
    )


def _digest(*values: Value) -> float:
    """Return a number above 0, which stands for no tombstone."""
    return float(1 + int.from_bytes(hashlib.sha256(json.dumps(values).encode()).digest()[:_DIGEST_BYTES]))
