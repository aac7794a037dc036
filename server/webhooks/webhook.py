"""A webhook with its progress, and the format in which those of a tenant are stored.

They are stored beside the journal and not in it: a record for each delivery would be a change to deliver, and a tenant
that was restored or imported elsewhere would send to the receivers of the original.
"""

from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any

import orjson

from engine.database.journal.feed import RECORD_END
from engine.runtime.refusals import RefusedError
from memql.errors import unavailable

FORMAT = 2
"""Format 1 has no `types`."""

Offset = tuple[int, int]
"""The position of a record, and the index of a change in it."""


@dataclass(frozen=True, slots=True)
class Webhook:
    """The receiver has accepted all changes up to `offset`. `batch_end` is the end of a request that it has not
    accepted yet: a repetition has the same changes and the same id, also after a crash."""

    id: str
    url: str
    kinds: tuple[str, ...]
    includes_texts: bool
    created_by: str
    created_at: int
    offset: Offset
    batch_end: Offset | None = None
    types: tuple[str, ...] = ()
    """Names of the tenant's types."""

    @property
    def position(self) -> int:
        """The position of the last record that was delivered completely."""
        position, index = self.offset
        return position if index >= RECORD_END else position - 1


def encode_webhooks(webhooks: Mapping[str, Webhook]) -> bytes:
    return orjson.dumps({"format": FORMAT, "webhooks": list(webhooks.values())})


def decode_webhook(fields: Mapping[str, Any]) -> Webhook:
    tuples: dict[str, Any] = {name: tuple(value) for name, value in fields.items() if isinstance(value, list)}
    return Webhook(**{**fields, **tuples})


def decode_webhooks(content: bytes) -> dict[str, Webhook]:
    """Return the webhooks by id. Raises `RefusedError` if they are damaged, or have a later format."""
    try:
        document = orjson.loads(content)
        if document["format"] > FORMAT:
            message = "the webhooks of this tenant were written by a newer version of MemQL"
            raise RefusedError(unavailable("WEBHOOKS_NEWER", message, "install that version, or a later one"))
        webhooks = {fields["id"]: decode_webhook(fields) for fields in document["webhooks"]}
    except ValueError, KeyError, TypeError, AttributeError:
        hint = "delete webhooks.json in the tenant's directory, and create them again"
        raise RefusedError(unavailable("WEBHOOKS_UNUSABLE", "the webhooks of this tenant are damaged", hint)) from None
    return webhooks
