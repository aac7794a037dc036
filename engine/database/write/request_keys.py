"""Recognize a repeated request by its idempotency key."""

import hashlib

import numpy as np

from engine.database.journal.item_index import ItemIndex
from engine.database.journal.journal import JournalError
from engine.database.journal.provenance import select_by_command
from engine.database.write.erasure.stored_items import StoredItems
from engine.model.commands import CommandRequest, Undo
from engine.model.events import ItemRecorded, ItemRetired, RecordUndone, RelationRecorded, RelationRetired
from engine.model.principal import INTERNAL_PREFIX, Principal
from engine.model.record_format import Record
from memql.errors import Refusal, conflict, invalid

MAX_KEY_CHARACTERS = 200
KEY_REUSED = "KEY_REUSED"
_MAX_TRACED_EVENTS = 10
"""An undo takes all events of a record back, so the first ones lead to it."""


def find_previous(data: StoredItems, request: CommandRequest) -> Record | Refusal | None:
    """Return the record of the same request, if it was already made with the same idempotency key."""
    if not request.key or len(request.key) > MAX_KEY_CHARACTERS:
        return invalid("BAD_KEY", f"an idempotency key has 1 to {MAX_KEY_CHARACTERS} characters", "idempotency_key")

    key = _digest_key(request.principal, request.key)
    if (previous := data.index.find_request(key)) is None:
        return None
    digest, position = previous
    if digest != digest_request(request)[1]:
        message = (
            f"this idempotency key was already used for a different request, which is written at position {position}"
        )
        hint = "if this is its retry, it is done; only a new request needs a new key"
        return conflict(KEY_REUSED, message, "idempotency_key", hint)

    record = data.record(position)
    if record.key != key:
        raise JournalError(f"the index maps an idempotency key to the wrong record, {record.position}")

    # The server's workers must not write again what somebody has undone, so for them it stays done.
    if not request.principal.id.startswith(INTERNAL_PREFIX) and (undo := _find_undo(data, record)):
        message = f"this request was written at position {position}, and undone at position {undo}"
        return conflict("UNDONE", message, "idempotency_key", "to write it again, use a new key")
    return record


def find_key_position(index: ItemIndex, principal: Principal, key: str) -> int:
    """Return the position of the record that has used a key, or 0."""
    previous = index.find_request(_digest_key(principal, key))
    return previous[1] if previous else 0


def digest_request(request: CommandRequest) -> tuple[bytes, bytes]:
    """Return digests of the principal's idempotency key and of the request, by which a repeated one is recognized.
    Neither can be reversed."""
    assert request.key is not None
    # The embedding is left out: a second embedding of the same text differs in its last bits, or uses another model.
    # Default values are left out: a field added by a later version then does not change the digest of old requests.
    command_json = request.command.model_dump_json(exclude={"embedding"}, exclude_defaults=True)
    body = f"{type(request.command).__name__}\0{command_json}"
    return _digest_key(request.principal, request.key), hashlib.sha256(body.encode()).digest()[:16]


def _digest_key(principal: Principal, key: str) -> bytes:
    return hashlib.sha256(f"{principal.id}\0{key}".encode()).digest()[:16]


def _find_undo(data: StoredItems, record: Record) -> int:
    """Return the position of the undo that has taken a record back; 0 if there is none, or if that was undone too."""
    later_changes = [position for position in _list_changes(data, record) if position > record.position]
    last_position = record.position
    is_undone = False
    for position in select_by_command(data.index.db, later_changes, Undo.__name__):
        if RecordUndone(last_position) in data.record(position).other_events:
            last_position = position
            is_undone = not is_undone
    return last_position if is_undone else 0


def _list_changes(data: StoredItems, record: Record) -> list[int]:
    """Return the positions at which the first items and relations of a record have begun or ended a version."""
    events = record.events[:_MAX_TRACED_EVENTS]
    item_roots = [event.root for event in events if isinstance(event, ItemRecorded | ItemRetired)]
    versions = [dense for root in item_roots for dense in data.index.versions(root) if dense < data.columns.count]
    positions = [data.columns.column(name)[versions] for name in ("born", "died")]

    if not item_roots:
        relation_roots = [event.root for event in events if isinstance(event, RelationRecorded | RelationRetired)]
        rows = data.relation_versions(np.array(relation_roots, np.int64))
        positions = [data.relation_column(name)[rows] for name in ("born", "died")]
    changes: list[int] = np.unique(np.concatenate(positions)).tolist()
    return changes
